//! The log of a branch. It has one member, which always leads, and it applies each entry instead of keeping it.

use super::memory::Account;
use crate::{
    Applier,
    log::{LogStatus, PeerFailure, ReplicatedLog},
};
use alloy::primitives::Bytes;
use futures::future::{BoxFuture, FutureExt as _, pending, ready};
use parking_lot::Mutex;
use praline_chain::Rejection;
use praline_consensus::{Application as _, LeaderView, Membership, ProposeError};
use praline_types::{LogIndex, LogPosition, MemberId, Payload, Role, Term};
use std::{
    collections::BTreeMap,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

/// The log of a branch.
#[derive(Debug)]
pub(super) struct BranchLog {
    id: MemberId,
    term: Term,
    /// The last applied entry.
    index: AtomicU64,
    applier: Mutex<Applier>,
    account: Arc<Account>,
    /// Why the branch accepts no more writes.
    failure: OnceLock<String>,
}

impl BranchLog {
    /// Creates a log that continues after the entry `last`.
    pub(super) fn new(
        id: MemberId,
        last: LogPosition,
        applier: Applier,
        account: Arc<Account>,
    ) -> Self {
        Self {
            id,
            term: last.term,
            index: AtomicU64::new(last.index),
            applier: Mutex::new(applier),
            account,
            failure: OnceLock::new(),
        }
    }

    fn index(&self) -> LogIndex {
        self.index.load(Ordering::Acquire)
    }

    fn apply(&self, payload: &Payload) -> Result<LogPosition, ProposeError> {
        let mut applier = self.applier.lock();
        let at = LogPosition {
            term: self.term,
            index: self.index() + 1,
        };
        if let Err(error) = applier.apply(at, Arc::default(), Some(payload)) {
            self.stop(error.to_string());
            return Err(ProposeError::Stopped(error.to_string()));
        }
        self.index.store(at.index, Ordering::Release);
        self.account.update(&applier.chain());
        Ok(at)
    }
}

impl ReplicatedLog for BranchLog {
    fn id(&self) -> MemberId {
        self.id
    }

    fn propose(&self, payload: Payload) -> BoxFuture<'static, Result<LogPosition, ProposeError>> {
        ready(self.apply(&payload)).boxed()
    }

    fn check_room(&self) -> Result<(), Rejection> {
        match self.waiting() {
            Some(failure) => Err(Rejection::InvalidValue(failure)),
            None => self.account.check(),
        }
    }

    fn read_index(&self) -> BoxFuture<'static, Result<LogIndex, ProposeError>> {
        ready(Ok(self.index())).boxed()
    }

    fn read_index_by_lease(&self) -> Option<LogIndex> {
        Some(self.index())
    }

    fn quorum_is_fresh(&self, _age: Duration) -> bool {
        true
    }

    fn waiting(&self) -> Option<String> {
        let failure = self.failure.get()?;
        Some(format!("this branch has failed: {failure}; reset it"))
    }

    fn status(&self) -> LogStatus {
        let index = self.index();
        LogStatus {
            view: self.view(),
            votes: true,
            committed: index,
            applied: index,
            matched: BTreeMap::from([(self.id, index)]),
            membership: Membership::default(),
        }
    }

    fn view(&self) -> LeaderView {
        LeaderView {
            role: Role::Leader,
            leader: Some(self.id),
            term: self.term,
        }
    }

    fn changed(&self) -> BoxFuture<'static, ()> {
        pending().boxed()
    }

    /// Stops only this branch: the node and its other chains keep running.
    fn stop(&self, reason: String) {
        tracing::error!(reason, "a branch has failed");
        self.failure.get_or_init(|| reason);
    }

    fn call(
        &self,
        to: MemberId,
        _request: Bytes,
        _timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, PeerFailure>> {
        let failure = PeerFailure {
            to,
            may_have_happened: false,
            reason: "a branch has no other members".to_owned(),
        };
        ready(Err(failure)).boxed()
    }

    fn reachable(&self, member: MemberId) -> bool {
        member == self.id
    }
}
