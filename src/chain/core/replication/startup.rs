//! Records what starts do once for the whole cluster: initialize a new chain, import a file, apply a changed config.
//!
//! A start claims a new chain before it initializes it with a fork, blocks or a dump, and ends the claim afterwards. So
//! no member infers from the chain's content what is left to do, and reverts and resets do not make a flag act again.
//!
//! *Invariant.* A chain is initialized only while it has no writes but those of its claims. Any other write ends the
//! claim, because initializing would remove that write. Facts of a fork and the cluster's housekeeping do not count.

#[cfg(test)]
mod tests;

use crate::{
    ApplyError, Chain, Rejection,
    archive::StateChanges,
    cheats::time::offset,
    command::{Body, Cheat, Entry, Extension, SettingsChange, StartStep},
    facts::FactKey,
    history::History,
    state::StateRead as _,
};
use alloy::primitives::{Address, B256, U256};
use praline_types::{MemberId, RequestId};
use serde::{Deserialize, Serialize};

/// The time without a write after which a claim counts as stalled, milliseconds. Its member may have been killed.
pub const STALLED_MS: u64 = 60_000;

/// What starts have done to a chain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Startup {
    /// The progress of the chain's initialization.
    pub filling: Filling,
    /// The digest of the last file of blocks that a start has imported completely.
    pub imported: Option<B256>,
    /// The digest of the last settings that a start has applied.
    pub settings: Option<B256>,
    /// The chain's version after it last began anew, by a reset or a fork; 0: never. A count would stay different on
    /// members that applied some resets with release 5780f8d, which keeps no record of them.
    pub last_reset: u64,
}

/// The progress of a chain's initialization.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Filling {
    /// No start has claimed the chain.
    #[default]
    Unclaimed,
    /// A start initializes the chain, or did so until it was killed.
    Claimed(Claim),
    /// The last start has failed, and the next one may initialize the chain.
    Abandoned,
    /// The chain is initialized.
    Finished,
    /// A client has written to the chain before it was initialized.
    Overtaken,
}

/// A start's exclusive right to initialize the chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    /// The member that starts.
    pub member: MemberId,
    /// The request that made the claim. The start's other requests have the same origin.
    pub request: RequestId,
    /// The time of the start's last write, Unix milliseconds.
    pub active_at_ms: u64,
}

/// The entries about the cluster's settings and named chains that the main chain has had before its first write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Housekeeping {
    /// Their number.
    entries: u64,
    /// The request of the last one.
    newest: Option<RequestId>,
    /// The version up to which the chain has had only entries about settings, which do not start its clock.
    pub(crate) timeless_until: u64,
}

impl Claim {
    /// Returns whether the start has not written for [`STALLED_MS`].
    pub fn is_stalled(&self, now_ms: u64) -> bool {
        now_ms.saturating_sub(self.active_at_ms) >= STALLED_MS
    }
}

impl Startup {
    /// Returns the claim of an unfinished start.
    pub fn claim(&self) -> Option<Claim> {
        match self.filling {
            Filling::Claimed(claim) => Some(claim),
            _ => None,
        }
    }

    /// Updates the record for an entry, before that is applied to a chain of this version.
    pub(super) fn observe(&mut self, entry: &Entry, version: u64) {
        if matches!(entry.body, Body::Cheat(Cheat::Reset) | Body::Fork(_)) {
            self.last_reset = version + 1;
        }
        if !matches!(self.filling, Filling::Claimed(_) | Filling::Abandoned) {
            return;
        }
        let is_neutral = match &entry.body {
            Body::Facts(_) | Body::Token(_) => true,
            Body::Start(step) => matches!(**step, StartStep::Begin { .. }),
            _ => false,
        };
        for answer in &entry.answers {
            match &mut self.filling {
                Filling::Claimed(claim) if claim.request.has_origin_of(&answer.request) => {
                    claim.active_at_ms = entry.proposed_at_ms;
                }
                filling if !is_neutral => *filling = Filling::Overtaken,
                _ => {}
            }
        }
    }
}

impl Chain {
    /// Returns what starts have done to the chain.
    pub fn startup(&self) -> &Startup {
        &self.startup
    }

    /// Returns whether a start may still initialize the chain. Blocks that were mined at intervals do not prevent that.
    pub fn is_new(&self) -> bool {
        match self.startup.filling {
            Filling::Unclaimed => self.sessions.newest() == self.housekeeping().newest,
            Filling::Claimed(_) | Filling::Abandoned => true,
            Filling::Finished | Filling::Overtaken => false,
        }
    }

    /// Returns whether the chain has had no entries but the cluster's housekeeping, not even blocks at intervals.
    pub fn is_untouched(&self) -> bool {
        self.version == self.housekeeping().entries
    }

    pub(crate) fn housekeeping(&self) -> Housekeeping {
        self.appendix.housekeeping.unwrap_or_default()
    }

    /// Leaves the chain as new as it was `before` an extension whose effect a start would not remove.
    pub(crate) fn stay_new(&mut self, before: &Self, extension: &Extension) {
        let is_setting = matches!(extension, Extension::Policy(change) if !change.has_cheats())
            || matches!(extension, Extension::AdoptHabits(..));
        if !before.is_new()
            || !(is_setting
                || matches!(
                    extension,
                    Extension::Catalogue(_) | Extension::ResumeToken(_)
                ))
        {
            return;
        }
        self.startup.filling = before.startup.filling;
        let record = self.appendix.housekeeping.get_or_insert_default();
        record.entries += 1;
        record.newest = self.sessions.newest();
        if is_setting && record.timeless_until == before.version {
            record.timeless_until = self.version;
            self.settings.time_offset_seconds = before.settings.time_offset_seconds;
        }
    }

    /// Returns whether the start that made this request holds the claim.
    pub fn is_claimed_by(&self, request: &RequestId) -> bool {
        let claim = self.startup.claim();
        claim.is_some_and(|claim| claim.request.has_origin_of(request))
    }

    /// Checks a step on the leader, before it is proposed for `request`.
    pub fn check_start(&self, step: &StartStep, request: &RequestId) -> Result<(), Rejection> {
        let is_allowed = match step {
            StartStep::Begin { replaces, .. } => {
                self.is_new() && self.startup.claim().map(|claim| claim.request) == *replaces
            }
            StartStep::Finish | StartStep::Abandon => self.is_claimed_by(request),
            StartStep::Imported { .. } => true,
            StartStep::Configure(change) => return self.check_funding(change),
        };
        is_allowed.then_some(()).ok_or_else(taken)
    }

    /// Checks that a fork knows the accounts that a change funds.
    pub(super) fn check_funding(&self, change: &SettingsChange) -> Result<(), Rejection> {
        let keys = (change.funded.iter()).map(|account| FactKey::Account(account.0));
        let missing: Vec<_> = keys.filter(|key| self.state.lacks(key)).collect();
        missing
            .is_empty()
            .then_some(())
            .ok_or(Rejection::MissingFacts(missing))
    }

    /// Applies a step. `self.version` is already incremented.
    pub(super) fn apply_start(
        &mut self,
        step: &StartStep,
        entry: &Entry,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<(), ApplyError> {
        match step {
            StartStep::Begin { member, resets, .. } => {
                let answer = entry.answers.first();
                let request = answer.ok_or_else(|| ApplyError::Refused(taken()))?.request;
                // Before the first entry the chain is at its genesis already.
                if *resets && self.version > 1 {
                    self.begin_again(entry.proposed_at_ms, history, changes)?;
                }
                self.startup.filling = Filling::Claimed(Claim {
                    member: *member,
                    request,
                    active_at_ms: entry.proposed_at_ms,
                });
            }
            StartStep::Finish => self.startup.filling = Filling::Finished,
            StartStep::Abandon => self.startup.filling = Filling::Abandoned,
            StartStep::Imported { file } => self.startup.imported = Some(*file),
            StartStep::Configure(change) => {
                if self.startup.settings.replace(change.digest) != Some(change.digest) {
                    self.apply_settings(change, history, changes)?;
                }
            }
        }
        Ok(())
    }

    /// Removes the blocks of an interval, and what an interrupted start has left.
    fn begin_again(
        &mut self,
        now_ms: u64,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<(), ApplyError> {
        self.reset(history, changes)?;
        self.startup = Startup::default();
        if self.spec.dev.clock_from_genesis {
            self.settings.time_offset_seconds = offset(self.head.header.timestamp, now_ms);
        }
        Ok(())
    }

    pub(super) fn apply_settings(
        &mut self,
        change: &SettingsChange,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<(), ApplyError> {
        self.configure_baseline(change, history)?;
        let funding = self.funding(change.funded.iter().copied());
        let cheats = change.cheats.iter().cloned().chain(funding);
        self.apply_config_cheats(cheats, history, changes)
    }

    /// Applies those cheats of a changed config that the chain accepts.
    pub(crate) fn apply_config_cheats(
        &mut self,
        cheats: impl IntoIterator<Item = Cheat>,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<(), ApplyError> {
        for cheat in cheats {
            // A revert within the entry would be a second history.
            let reverts = cheat.needs_history() || matches!(cheat, Cheat::Revert { .. });
            if !reverts && self.check_cheat(&cheat).is_ok() {
                self.version += 1;
                self.apply_cheat(&cheat, history, changes)?;
            }
        }
        Ok(())
    }

    /// Returns why the chain skips some cheats of a change. Those about accounts depend on each other, so they cannot be
    /// checked one by one.
    pub fn skipped_settings(&self, change: &SettingsChange) -> impl Iterator<Item = Rejection> {
        let settings = change.cheats.iter().filter(|cheat| {
            !matches!(
                cheat,
                Cheat::AddAccount { .. }
                    | Cheat::UnlockAccount { .. }
                    | Cheat::RemoveAccount { .. }
            )
        });
        settings.filter_map(|cheat| self.check_cheat(cheat).err())
    }

    /// Returns the cheats that fund those new dev accounts that this chain has not used.
    pub(crate) fn funding(&self, funded: impl IntoIterator<Item = (Address, U256)>) -> Vec<Cheat> {
        let is_unused = |address: Address| {
            let account = self.state.account(address);
            account.is_ok_and(|account| account == self.state.network_account(address))
        };
        let unused = funded.into_iter().filter(|account| is_unused(account.0));
        unused
            .map(|(address, balance)| Cheat::SetBalance { address, balance })
            .collect()
    }
}

/// Returns the refusal of a write that only a start with the claim may make.
pub fn taken() -> Rejection {
    Rejection::InvalidValue("another member or a client has written to the chain".to_owned())
}
