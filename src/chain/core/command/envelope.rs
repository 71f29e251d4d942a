//! Carries the extensions of log entries.
//!
//! [`Write`](super::Write), [`Body`] and [`Cheat`] never grow. A new kind of entry is a variant of
//! [`Extension`], which is logged in an [`Envelope`].

use super::{Body, Cheat, CodecError, Entry, Intent, JointEntry, RuledCommand};
use crate::{
    Applied, ApplyError, BlockRules, Chain, Rejection,
    appendix::identity::Identity,
    archive::{ContractsChange, StateChanges},
    baseline::BaselineChange,
    block::ProposedBlock,
    catalogue::CatalogueChange,
    chaos::ChaosStep,
    facts::FactKey,
    history::{History, NoHistory},
    mocks::MockChange,
    policy::PolicyChange,
    refresh::Refresh,
    spec::habits::LoggedHabits,
    transaction::SignedTransaction,
};
use alloy::primitives::{Address, B256, Bytes};
use praline_types::LogPosition;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The first byte of an entry with an extension. Versions up to 0.2.0 stop at it, and name the format.
const FORMAT: u8 = 3;
/// The first byte of a named chain's entry. The chain's number follows, and then the entry.
const NAMED_FORMAT: u8 = 4;

/// A change of the chain that follows the body of its entry. New variants go to the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Extension {
    /// Cheats that set balances, nonces, code or storage. They take effect in order, and either all or none of them.
    AccountCheats(Vec<Cheat>),
    /// From here on, stores keep the snapshots apart from their checkpoints. It accompanies the first `evm_snapshot`.
    SeparateSnapshots,
    /// Removes the snapshots in a range of ids, without a revert.
    DropSnapshots {
        /// The lowest id that is removed.
        first: u64,
        /// The highest id that is removed.
        last: u64,
    },
    /// Sets where later blocks depart from Ethereum's rules.
    SetBlockRules(BlockRules),
    /// Gives up the history before two blocks. The leader proposes it by its own config, and a pruned dump brings it.
    Prune {
        /// The block from which on blocks, receipts and logs stay.
        first_block: u64,
        /// The block from which on states stay.
        first_state_block: u64,
    },
    /// A part of the chain's identity, which stays unless the chain has one.
    Identity(Identity),
    /// The encoded call traces of loaded blocks, by number. They do not change the chain, and go to its archive.
    Traces(Vec<(u64, Bytes)>),
    /// Replaces as many of the newest blocks. Unlike [`Body::Rewind`], it leaves the settings for
    /// the next block alone. The leader makes it of a [`Write::Reorg`](super::Write::Reorg).
    Reorg(Vec<ProposedBlock>),
    /// A change by a chaos URL.
    Chaos(ChaosStep),
    /// Changes the contracts that the cluster remembers. They are in the archive, so the chain stays as it is.
    Contracts(Arc<ContractsChange>),
    /// Mocks a call, or clears mocks.
    Mocks(MockChange),
    /// Gives up the transactions, receipts and logs before a block. Headers and states stay.
    PruneTransactions {
        /// The block from which on they stay.
        first_block: u64,
    },
    /// Brings the hashes that BLOCKHASH reaches from the first block of a pruned dump.
    EarlierHashes {
        /// That block.
        first_block: u64,
        /// The hashes of the blocks before it, ascending.
        hashes: Vec<B256>,
    },
    /// Removes codes that no kept state has. Only the leader makes this entry.
    FreeCodes(Vec<B256>),
    /// Changes nothing. It shows a message to the servers of all members, at one place among the chain's events.
    Notice(alloy::primitives::Bytes),
    /// Keeps the outcomes of this many requests. Only the leader makes this entry.
    KeepOutcomes(u64),
    /// Changes the named chains of the cluster.
    Catalogue(#[serde(with = "crate::wire::json")] Arc<CatalogueChange>),
    /// Moves a fork to a newer block of its network, and keeps its changes. Only version 0.4.0 writes it.
    Refresh(Arc<Refresh>),
    /// Changes the settings of the cluster, or what a chain has taken from them.
    Policy(Arc<PolicyChange>),
    /// From here on, a load keeps the snapshots whose blocks it does not replace.
    LoadsKeepSnapshots,
    /// Does what [`Self::Refresh`] does, and goes on to the number and the time that the fork had reached.
    RefreshOnward(Arc<Refresh>),
    /// Sets the habits of another dev node that later entries follow.
    SetHabits(#[serde(with = "crate::wire::json")] LoggedHabits),
    /// Replaces the configured default gas price, in wei.
    SetDefaultGasPrice(u64),
    /// Only a [`WireCommand`](super::WireCommand) has this variant and the next two, and no entry.
    Intent(Intent),
    /// See [`Self::Intent`].
    Memo(Bytes),
    /// See [`Self::Intent`].
    Ruled(Box<RuledCommand>),
    /// Adds transactions to the pool, where they replace others at any price. Only the leader makes
    /// this entry.
    Replacements(Vec<Arc<SignedTransaction>>),
    /// Does what [`Self::SetHabits`] and [`Self::SetBlockRules`] do, and leaves a new chain new.
    AdoptHabits(
        #[serde(with = "crate::wire::json")] LoggedHabits,
        BlockRules,
    ),
    /// Lets the next block go back to this time. It accompanies a rollback to a block from before
    /// the clock was set back.
    KeepEarlierTime(u64),
    /// Makes the token with this name valid again after a restore has suspended it.
    ResumeToken(String),
    /// Saves, restores or drops the baseline.
    Baseline(BaselineChange),
    /// Asks the main chain to change the baselines of several chains. The leader makes a
    /// [`Self::Joint`] of it, so no entry has this variant.
    Baselines {
        /// What happens to each of them.
        change: BaselineChange,
        /// Their names, which may include that of the main chain.
        chains: Vec<String>,
    },
    /// Changes several chains at once. Only the leader makes this entry.
    Joint(JointEntry),
}

/// The payload of a log entry. Without an extension it has exactly the bytes of its [`Entry`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Envelope {
    /// The entry.
    pub entry: Entry,
    /// The change that is applied after the entry's body.
    pub extension: Option<Extension>,
}

impl Envelope {
    /// The number of bytes that [`Self::of_named`] adds.
    pub const NAMED_BYTES: usize = 9;

    /// Encodes the envelope: the format byte and the extension, if there is one, then the entry.
    pub fn encode(&self) -> Result<Vec<u8>, CodecError> {
        let entry = self.entry.encode()?;
        let Some(extension) = &self.extension else {
            return Ok(entry);
        };
        let mut bytes = postcard::serialize_with_flavor(extension, vec![FORMAT])
            .map_err(|error| malformed(&error))?;
        bytes.extend(entry);
        Ok(bytes)
    }

    /// Decodes the payload of any version.
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        let (extension, entry) = match bytes.strip_prefix(&[FORMAT]) {
            Some(rest) => {
                let (extension, entry) =
                    postcard::take_from_bytes(rest).map_err(|error| malformed(&error))?;
                (Some(extension), entry)
            }
            None => (None, bytes),
        };
        let entry = Entry::decode(entry)?;
        Ok(Self { entry, extension })
    }

    /// Returns the payload with which the log carries an entry of a named chain.
    pub fn of_named(number: u64, entry: &[u8]) -> Vec<u8> {
        [&[NAMED_FORMAT], &number.to_be_bytes()[..], entry].concat()
    }

    /// Returns the chain's number and the entry in such a payload.
    pub fn named_in(bytes: &[u8]) -> Option<(u64, &[u8])> {
        let (number, entry) = bytes.strip_prefix(&[NAMED_FORMAT])?.split_first_chunk()?;
        Some((u64::from_be_bytes(*number), entry))
    }

    /// Returns the change of the remembered contracts in a payload, which the applier passes to the archive.
    pub fn contracts_in(bytes: &[u8]) -> Option<Arc<ContractsChange>> {
        match postcard::take_from_bytes(bytes.strip_prefix(&[FORMAT])?) {
            Ok((Extension::Contracts(change), _)) => Some(change),
            _ => None,
        }
    }

    /// Returns the message of a payload with a [notice](Extension::Notice).
    pub fn notice_in(bytes: &[u8]) -> Option<alloy::primitives::Bytes> {
        match postcard::take_from_bytes(bytes.strip_prefix(&[FORMAT])?) {
            Ok((Extension::Notice(message), _)) => Some(message),
            _ => None,
        }
    }

    /// Returns whether applying the envelope may take more than some milliseconds.
    pub fn is_long(&self) -> bool {
        let is_long = |extension: &Extension| extension.kind().is_long;
        self.entry.body.is_long() || self.extension.as_ref().is_some_and(is_long)
    }
}

fn malformed(error: &impl std::fmt::Display) -> CodecError {
    CodecError::Malformed(format!("{error}; a newer version may have written it"))
}

impl Chain {
    /// Checks that an extension can be applied to this chain. The leader calls this before it proposes the extension.
    pub fn check_extension(&self, extension: &Extension) -> Result<(), Rejection> {
        if extension.kind().is_leaders_own {
            let reason = "only the leader makes this entry";
            return Err(Rejection::InvalidValue(reason.to_owned()));
        }
        match extension {
            Extension::AccountCheats(cheats) => self.check_account_cheats(cheats),
            Extension::Chaos(step) => self.check_chaos(step),
            Extension::Mocks(change) => self.check_mocks(change),
            Extension::Catalogue(change) => self.check_catalogue(change),
            Extension::Policy(change) => self.check_policy(change),
            Extension::ResumeToken(name) => self.tokens.check_exists(name),
            Extension::Baseline(change) => self.check_baseline(*change),
            Extension::Refresh(refresh) | Extension::RefreshOnward(refresh) => {
                self.try_refresh(refresh).map(drop)
            }
            Extension::SeparateSnapshots
            | Extension::DropSnapshots { .. }
            | Extension::SetBlockRules(_)
            | Extension::Prune { .. }
            | Extension::Identity(_)
            | Extension::Traces(_)
            | Extension::Reorg(_)
            | Extension::Contracts(_)
            | Extension::PruneTransactions { .. }
            | Extension::EarlierHashes { .. }
            | Extension::FreeCodes(_)
            | Extension::Notice(_)
            | Extension::KeepOutcomes(_)
            | Extension::LoadsKeepSnapshots
            | Extension::SetHabits(_)
            | Extension::SetDefaultGasPrice(_)
            | Extension::Intent(_)
            | Extension::Memo(_)
            | Extension::Ruled(_)
            | Extension::Replacements(_)
            | Extension::AdoptHabits(..)
            | Extension::Baselines { .. }
            | Extension::Joint(_)
            | Extension::KeepEarlierTime(_) => Ok(()),
        }
    }

    /// Returns whether applying an envelope to this chain may take more than some milliseconds.
    pub fn takes_long(&self, envelope: &Envelope) -> bool {
        let snapshot = match (&envelope.entry.body, &envelope.extension) {
            (Body::Cheat(Cheat::Revert { id }), None) => self.snapshot_key(*id),
            (_, Some(Extension::Baseline(BaselineChange::Restore))) => self.baseline_key(),
            _ => return envelope.is_long(),
        };
        snapshot.is_some_and(|key| !self.is_recent_snapshot(key))
    }

    /// Puts transactions in the place of pooled ones, and returns the hashes of those that fit.
    fn replace_pooled(
        &mut self,
        transactions: &[Arc<SignedTransaction>],
    ) -> Result<Vec<B256>, ApplyError> {
        let mut admitted = Vec::new();
        for transaction in transactions {
            let nonce = self.nonce(transaction.sender)?;
            if self.pool.replace(Arc::clone(transaction), nonce).is_ok() {
                admitted.push(*transaction.hash());
            }
        }
        Ok(admitted)
    }

    /// Applies an envelope, as [`Chain::apply_with`] applies an entry.
    #[expect(clippy::too_many_lines, reason = "one arm for each extension")]
    pub fn apply_envelope(
        &self,
        envelope: &Envelope,
        digest: B256,
        at: LogPosition,
        history: &dyn History,
    ) -> Result<Applied, ApplyError> {
        let mut applied = self.apply_with(&envelope.entry, digest, at, history)?;
        let Some(extension) = envelope.extension.as_ref().filter(|_| !applied.skipped) else {
            return Ok(applied);
        };
        let Applied {
            chain,
            changes,
            admitted,
            ..
        } = &mut applied;
        match extension {
            Extension::Identity(identity) => chain.keep_identity(identity),
            Extension::Contracts(_)
            | Extension::Traces(_)
            | Extension::Notice(_)
            | Extension::Intent(_)
            | Extension::Ruled(_)
            | Extension::Memo(_)
            | Extension::Baselines { .. }
            | Extension::Joint(JointEntry { main: None, .. }) => {}
            Extension::Replacements(transactions) => {
                admitted.extend(chain.replace_pooled(transactions)?);
            }
            Extension::AdoptHabits(habits, rules) => {
                chain.set_habits(*habits);
                chain.appendix.block_rules = *rules;
            }
            Extension::KeepEarlierTime(timestamp) => chain.record_increase(*timestamp),
            Extension::AccountCheats(cheats) => {
                for cheat in cheats {
                    chain.apply_account_cheat(cheat, changes)?;
                }
            }
            Extension::Prune {
                first_block,
                first_state_block,
            } => chain.prune(*first_block, *first_state_block, history)?,
            Extension::PruneTransactions { first_block } => chain.prune_transactions(*first_block),
            Extension::EarlierHashes {
                first_block,
                hashes,
            } => chain.add_earlier_hashes(*first_block, hashes),
            Extension::KeepOutcomes(count) => chain.sessions.keep_newest(*count),
            Extension::FreeCodes(hashes) => chain.state.remove_codes(hashes),
            Extension::Reorg(blocks) => chain.replace_blocks(blocks, history, changes)?,
            Extension::Chaos(step) => chain.apply_chaos(step, history, changes)?,
            Extension::Mocks(change) => chain.apply_mocks(change, changes)?,
            Extension::Policy(change) => chain.apply_policy(change, history, changes)?,
            Extension::Catalogue(change) => {
                chain.apply_catalogue(change).map_err(ApplyError::Refused)?;
            }
            Extension::Refresh(refresh) => {
                chain
                    .refresh(refresh, envelope.entry.proposed_at_ms, changes)
                    .map_err(ApplyError::Refused)?;
            }
            Extension::RefreshOnward(refresh) => {
                chain
                    .refresh_onward(refresh, envelope.entry.proposed_at_ms, changes)
                    .map_err(ApplyError::Refused)?;
            }
            Extension::ResumeToken(name) => {
                Arc::make_mut(&mut chain.appendix.suspended_tokens).remove(name);
            }
            Extension::Baseline(change)
            | Extension::Joint(JointEntry {
                main: Some(change), ..
            }) => chain.apply_baseline(*change, history, changes)?,
            Extension::LoadsKeepSnapshots => chain.appendix.loads_keep_snapshots = true,
            Extension::SeparateSnapshots => chain.appendix.separate_snapshots = true,
            Extension::DropSnapshots { first, last } => chain.drop_snapshots(*first, *last),
            Extension::SetBlockRules(rules) => chain.appendix.block_rules = *rules,
            Extension::SetHabits(habits) => chain.set_habits(*habits),
            Extension::SetDefaultGasPrice(price) => chain.appendix.default_gas_price = Some(*price),
        }
        chain.follow_logged_habits();
        chain.stay_new(self, extension);
        changes.version = chain.version;
        Ok(applied)
    }

    /// Checks each cheat on the chain that the earlier ones leave.
    fn check_account_cheats(&self, cheats: &[Cheat]) -> Result<(), Rejection> {
        // A fork fetches all accounts in one round.
        let mut missing = Vec::new();
        for cheat in cheats {
            let key = FactKey::Account(changed_account(cheat)?);
            if self.state.lacks(&key) {
                missing.push(key);
            }
        }
        if !missing.is_empty() {
            return Err(Rejection::MissingFacts(missing));
        }
        let mut chain = self.clone();
        for cheat in cheats {
            chain.check_cheat(cheat)?;
            chain
                .apply_account_cheat(cheat, &mut StateChanges::default())
                .map_err(|error| Rejection::InvalidValue(error.to_string()))?;
        }
        Ok(())
    }

    fn apply_account_cheat(
        &mut self,
        cheat: &Cheat,
        changes: &mut StateChanges,
    ) -> Result<(), ApplyError> {
        self.version += 1;
        self.apply_cheat(cheat, &NoHistory, changes).map(drop)
    }
}

/// Returns the account that a cheat changes, and refuses a cheat of another sort.
fn changed_account(cheat: &Cheat) -> Result<Address, Rejection> {
    match cheat {
        Cheat::SetBalance { address, .. }
        | Cheat::AddBalance { address, .. }
        | Cheat::SetNonce { address, .. }
        | Cheat::SetCode { address, .. }
        | Cheat::SetStorageAt { address, .. } => Ok(*address),
        _ => Err(Rejection::InvalidValue(
            "only balances, nonces, code and storage can be set together".to_owned(),
        )),
    }
}
