//! Records the clients' operations and their responses.

use crate::world::executor;
use alloy::primitives::B256;
use parking_lot::{Mutex, MutexGuard};
use praline_chain::command::Outcome;
use praline_types::MemberId;
use std::{sync::Arc, time::Duration};

/// The response to a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    /// The write succeeded.
    Done(Outcome),
    /// The write was rejected without effect.
    Refused(String),
    /// The write did not succeed in time.
    Unavailable {
        /// Whether the write may still take effect.
        may_happen: bool,
    },
    /// The chain that a read saw.
    Read {
        /// The chain's position.
        position: B256,
        /// The value under the key.
        value: Option<String>,
    },
    /// The read failed.
    ReadFailed,
}

/// An operation of a client.
#[derive(Clone, Debug)]
pub(crate) struct Record {
    pub(crate) node: MemberId,
    /// The request.
    pub(crate) request: Request,
    pub(crate) from: Duration,
    /// The time and content of the response; `None` if the node stopped or the client disconnected first.
    pub(crate) reply: Option<(Duration, Reply)>,
}

/// The part of an operation that the checks use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Request {
    /// Write a value under a key.
    Push { key: u64, value: String },
    /// Read the value under a key.
    Get { key: u64 },
    /// Send any other write.
    Write,
}

/// All operations in order. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct History(Arc<Mutex<Vec<Record>>>);

impl History {
    pub(crate) fn records(&self) -> MutexGuard<'_, Vec<Record>> {
        self.0.lock()
    }

    /// Records the beginning of an operation and returns its number, which is at least 1.
    pub(crate) fn begin(&self, node: MemberId, request: impl FnOnce(u64) -> Request) -> u64 {
        let mut records = self.records();
        let number = records.len() as u64 + 1;
        records.push(Record {
            node,
            request: request(number),
            from: executor::now(),
            reply: None,
        });
        number
    }

    /// Records the response to an operation.
    pub(crate) fn end(&self, number: u64, reply: Reply) {
        executor::record_event(
            "reply",
            &[number, executor::digest(format!("{reply:?}").as_bytes())],
            || format!("operation {number}: {reply:?}"),
        );
        let index = usize::try_from(number).unwrap_or_default();
        if let Some(record) = self.records().get_mut(index.wrapping_sub(1)) {
            record.reply = Some((executor::now(), reply));
        }
    }
}
