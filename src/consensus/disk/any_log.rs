//! Wraps the durable and the in-memory log in one type, so that openraft is monomorphized only once.

use super::DiskLog;
use crate::{Entry, LogId, MemoryLog, TypeConfig, Vote};
use openraft::{
    AsyncRuntime, LogState, OptionalSend, RaftLogReader,
    storage::{IOFlushed, RaftLogStorage},
};
use std::{fmt::Debug, io, ops::RangeBounds};

/// A log of either kind.
#[derive(Debug)]
pub enum AnyLog<RT: AsyncRuntime> {
    /// A durable log.
    Disk(DiskLog<RT>),
    /// An in-memory log, which is lost when the process exits.
    Memory(MemoryLog),
}

/// Calls a method of the inner log.
macro_rules! forward {
    ($any:ident, $trait:ident::$method:ident($($argument:ident),*)) => {
        match $any {
            Self::Disk(log) => log.$method($($argument),*).await,
            Self::Memory(log) => $trait::<TypeConfig<RT>>::$method(log, $($argument),*).await,
        }
    };
}

impl<RT: AsyncRuntime> RaftLogReader<TypeConfig<RT>> for AnyLog<RT> {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> io::Result<Vec<Entry>> {
        forward!(self, RaftLogReader::try_get_log_entries(range))
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        forward!(self, RaftLogReader::limited_get_log_entries(start, end))
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        forward!(self, RaftLogReader::read_vote())
    }
}

impl<RT: AsyncRuntime> RaftLogStorage<TypeConfig<RT>> for AnyLog<RT> {
    type LogReader = Self;

    async fn get_log_reader(&mut self) -> Self {
        match self {
            Self::Disk(log) => Self::Disk(log.clone()),
            Self::Memory(log) => Self::Memory(log.clone()),
        }
    }

    async fn get_log_state(&mut self) -> io::Result<LogState<TypeConfig<RT>>> {
        forward!(self, RaftLogStorage::get_log_state())
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        forward!(self, RaftLogStorage::save_vote(vote))
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        forward!(self, RaftLogStorage::save_committed(committed))
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        forward!(self, RaftLogStorage::read_committed())
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig<RT>>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        forward!(self, RaftLogStorage::append(entries, callback))
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        forward!(self, RaftLogStorage::truncate_after(last))
    }

    async fn purge(&mut self, log_id: LogId) -> io::Result<()> {
        forward!(self, RaftLogStorage::purge(log_id))
    }
}
