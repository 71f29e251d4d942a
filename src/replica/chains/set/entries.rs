//! Passes the log's entries on to the named chains, and lets the main chain's producer reach
//! theirs.

use super::{ChainSet, Need};
use crate::{
    StartError, chains::named::HeldChain, environment::Environment, producer::Submissions,
    shared::Shared,
};
use alloy::primitives::Bytes;
use praline_chain::command::JointEntry;
use praline_consensus::ApplicationError;
use praline_types::{
    LogPosition, Payload, Term,
    failpoint::{self, Failpoint},
    task::block_in_place,
};
use std::sync::{
    Arc,
    atomic::Ordering::{Relaxed, SeqCst},
};

impl ChainSet {
    /// Applies an entry of a named chain, and returns whether it has had an effect. That of a
    /// deleted chain has none.
    pub(crate) fn apply(
        &self,
        main: &Shared,
        (number, entry): (u64, Bytes),
        term: Term,
    ) -> Result<bool, ApplicationError> {
        loop {
            let found = self.peek(number).map_or_else(
                || {
                    block_in_place(|| {
                        Ok::<_, StartError>(self.open_always(main, number)?.as_deref().cloned())
                    })
                },
                |chain| Ok(Some(chain)),
            );
            let failed = |error: &dyn std::fmt::Display| {
                let head = main.head();
                let name = head
                    .catalogue()
                    .get(number)
                    .map_or("", |listing| &listing.name);
                ApplicationError(format!("the chain `{name}`: {error}"))
            };
            let Some(chain) = found.map_err(|error| failed(&error))? else {
                return Ok(false);
            };
            let mut applier = chain.applier.lock();
            // It may have fallen asleep meanwhile.
            if !chain.store.is_closed() {
                chain.marks.has_entries.store(true, Relaxed);
                let newest_request = || chain.shared.head().sessions().newest();
                let before = newest_request();
                let has_effect = applier
                    .apply_named(&Payload(entry), term)
                    .map_err(|error| failed(&error))?;
                // A client's write through another member is a use, and an interval block is none.
                if newest_request() != before {
                    self.ledger.touch(number);
                }
                chain.measure_state();
                drop(applier);
                self.trim(Some(number));
                return Ok(has_effect);
            }
        }
    }

    /// Applies the parts of a joint entry, before the main chain shows it. After a restart, some
    /// chains may have stored their parts already, and those skip them.
    pub(crate) fn apply_parts(
        &self,
        main: &Shared,
        joint: &JointEntry,
        at: LogPosition,
    ) -> Result<(), ApplicationError> {
        main.passed_on.store(at.index, SeqCst);
        self.joint_index.store(at.index, SeqCst);
        for (number, entry) in &joint.parts {
            let has_effect = self.apply(main, (*number, entry.clone()), at.term)?;
            if !has_effect && failpoint::is_enabled(Failpoint::JointEntryReplayedOnce) {
                break;
            }
        }
        Ok(())
    }

    /// Returns whether some chains may show a joint entry that the main chain does not show yet.
    pub(in crate::chains) fn is_within_joint_entry(&self, main: &Shared) -> bool {
        self.joint_index.load(SeqCst) > main.head_index.load(SeqCst)
    }

    /// Wakes a chain, and returns the way to its producer with what keeps the chain awake.
    pub(crate) async fn submissions_of(
        self: &Arc<Self>,
        main: &Arc<Shared>,
        number: u64,
        environment: &dyn Environment,
    ) -> Option<(Submissions, HeldChain)> {
        let woken = self.wake(main, (number, Need::Always), environment).await;
        let chain = woken.ok()?;
        let submissions = chain.replica().ok()?.0.router.submissions.clone();
        Some((submissions, chain))
    }
}
