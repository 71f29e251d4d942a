//! Waits for work, for the leadership, and for room in the log.

use super::Committer;
use crate::producer::{
    PIPELINE_MAX,
    submission::{Queue, Submission},
    tip::Tip,
    upkeep,
};
use futures::{
    FutureExt as _, StreamExt as _,
    future::{Either, pending, select},
};
use praline_chain::{BuiltBlock, command::Body};
use praline_consensus::ProposeError;
use praline_types::{
    Term,
    failpoint::{self, Failpoint},
};
use std::{pin::pin, sync::Arc, time::Duration};
use tokio::sync::OwnedSemaphorePermit;

/// The maximum age of a majority's acknowledgement. Without it, an isolated leader could accept
/// writes that take effect long after they were refused.
const QUORUM_AGE: Duration = Duration::from_millis(20);
/// The timeout of a majority's acknowledgement.
pub(super) const QUORUM_TIMEOUT: Duration = Duration::from_secs(1);

impl Committer {
    /// Waits for a decided entry, a write or the timer, and adds the write to `batch`. Returns
    /// `false` if no more writes can come, because the node stops or the chain closes.
    pub(in crate::producer) async fn idle(
        &mut self,
        queue: &mut Queue,
        timer: impl Future<Output = ()>,
        batch: &mut Vec<Submission>,
    ) -> bool {
        let is_full = self.in_flight.len() >= PIPELINE_MAX;
        let next_write = async {
            if is_full {
                pending::<()>().await;
            }
            queue.next().await
        };
        futures::select_biased! {
            done = self.in_flight.select_next_some() => self.finished(&done),
            submission = next_write.fuse() => match submission {
                Some(submission) => batch.push(submission),
                None if self.in_flight.is_empty() => return false,
                None => self.wait_for_fewer_than(self.in_flight.len()).await,
            },
            () = timer.fuse() => {}
        }
        true
    }

    /// Drops the tip after a lost leadership, and creates one for a new leadership. Returns whether
    /// it has created one.
    pub(in crate::producer) async fn follow_leadership(&mut self) -> bool {
        let view = self.node.log.view();
        match &mut self.tip {
            Some(_) if keeps_stale_tip() => return false,
            Some(tip) if view.leads() && tip.term == view.term => {
                if self.in_flight.is_empty() {
                    // The applied chain is authoritative, and differs from the tip if an entry was
                    // skipped.
                    tip.settle(&self.node.shared.head());
                }
                return false;
            }
            _ => self.tip = None,
        }

        self.notes.end_leadership();
        if view.leads() {
            self.tip = Box::pin(self.first_tip(view.term)).await;
        }
        self.tip.is_some()
    }

    /// Returns the tip of a new leadership, with all entries of earlier leaders applied.
    async fn first_tip(&mut self, term: Term) -> Option<Tip> {
        // This node's proposals of an earlier term must be decided first.
        self.wait_for_fewer_than(1).await;
        let shared = Arc::clone(&self.node.shared);
        let index = self.in_time(self.node.log.read_index()).await?.ok()?;
        self.in_time(shared.applied.wait(index)).await?.ok()?;
        if let Some(contact) = shared.contact.get() {
            contact.compare_clocks().await;
        }
        let view = self.node.log.view();
        (view.leads() && view.term == term).then(|| Tip::new(&shared.head(), term))
    }

    /// Returns whether a majority supports this leader. An old confirmation is renewed.
    pub(super) async fn leads_a_majority(&mut self) -> bool {
        self.tip.is_some()
            && (self.node.log.quorum_is_fresh(QUORUM_AGE)
                || matches!(self.in_time(self.node.log.read_index()).await, Some(Ok(_))))
    }

    /// Returns the result of a future, if it resolves within [`QUORUM_TIMEOUT`].
    fn in_time<F: Future>(&self, future: F) -> impl Future<Output = Option<F::Output>> + use<F> {
        let timer = self.node.environment.sleep(QUORUM_TIMEOUT);
        select(Box::pin(future), timer).map(|first| match first {
            Either::Left((value, _)) => Some(value),
            Either::Right(_) => None,
        })
    }

    /// Waits for one of the node's permits to run the EVM, if a branch is about to execute much.
    pub(in crate::producer) fn turn(
        &mut self,
        batch: &[Submission],
    ) -> impl Future<Output = Option<OwnedSemaphorePermit>> + use<> {
        let has_long_request = !self.postponed.is_empty();
        let runs = self.leader().and_then(|leader| {
            let runs = leader.node.shared.branch.as_ref()?.runs.as_ref()?;
            (has_long_request || upkeep::executes_much(&leader, batch)).then(|| Arc::clone(runs))
        });
        async move { runs?.acquire_owned().await.ok() }
    }

    /// Waits until fewer than `count` entries are in flight.
    pub(super) async fn wait_for_fewer_than(&mut self, count: usize) {
        while self.in_flight.len() >= count
            && let Some(done) = self.in_flight.next().await
        {
            self.finished(&done);
        }
    }

    /// Waits until the log and the followers can take an entry, and returns its share of their
    /// [window](crate::pace).
    pub(super) async fn wait_for_room(
        &mut self,
        in_flight_max: usize,
        body: &Body,
        built: &[BuiltBlock],
    ) -> Option<OwnedSemaphorePermit> {
        self.wait_for_fewer_than(in_flight_max).await;
        let pace = self.node.pace.as_ref()?;
        let mut share = pin!(pace.share(body, built, self.node.shared.is_named).fuse());
        loop {
            futures::select_biased! {
                share = share => return share,
                done = self.in_flight.select_next_some() => self.finished(&done),
            }
        }
    }

    /// Collects the results of the entries that are decided already.
    pub(super) fn take_finished(&mut self) {
        while !self.in_flight.is_empty()
            && let Some(Some(done)) = self.in_flight.next().now_or_never()
        {
            self.finished(&done);
        }
    }

    fn finished(&mut self, result: &Result<(), ProposeError>) {
        self.notes.has_committed |= result.is_ok();
        if result.is_err() && !keeps_stale_tip() {
            self.tip = None;
        }
    }
}

fn keeps_stale_tip() -> bool {
    failpoint::is_enabled(Failpoint::SpeculativeChainKept)
        || failpoint::is_enabled(Failpoint::StaleEntryApplied)
}
