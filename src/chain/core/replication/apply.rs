//! Applies log entries, the only way to change a chain.

use super::{
    divergence::{self, Divergence},
    kv::KvEntry,
    session::Session,
};
use crate::{
    Chain, Head,
    archive::StateChanges,
    block::{BlockRecord, HASHES, ProposedBlock},
    build::BuiltBlock,
    cheats::rewind::{LaterCheats, RewindError},
    command::{Answer, Body, Entry, EntryInfo, Outcome},
    evm::execute::ExecutionError,
    history::{History, NoHistory},
    rejection::BadBlock,
    state::{StateError, StateRead as _},
    work::{self, Work},
};
use alloy::primitives::{Address, B256, U256, keccak256};
use praline_types::{
    LogPosition, RequestId,
    failpoint::{self, Failpoint},
};
use std::sync::Arc;

/// The result of applying an entry.
#[derive(Clone, Debug)]
pub struct Applied {
    /// The chain after the entry.
    pub chain: Chain,
    /// The changes for the archive.
    pub changes: StateChanges,
    /// The requests that the entry finished, with their outcomes.
    pub answers: Vec<(RequestId, Outcome)>,
    /// The hashes of transactions that entered the pool.
    pub admitted: Vec<B256>,
    /// Whether the entry was built on another chain than this one, so that nothing changed.
    pub skipped: bool,
}

/// An error after which a node must stop.
#[derive(Debug, thiserror::Error)]
pub enum ApplyError {
    /// This node's execution of a block differs from the block in the log.
    #[error(transparent)]
    Divergence(#[from] Box<Divergence>),
    /// The archive failed.
    #[error(transparent)]
    Store(#[from] crate::archive::StoreError),
    /// The state lacks a value that the entry needs.
    #[error("log entry cannot be applied: {0}")]
    State(#[from] StateError),
    /// The leader accepted the entry, but this chain rejects it, so the two chains differ.
    #[error("log entry is rejected on this node, so its chain differs from the leader's: {0}")]
    Refused(crate::Rejection),
    /// The leader accepted an imported block, but this chain rejects it.
    #[error("imported block in the log is invalid on this node: {0}")]
    Import(#[from] BadBlock),
    /// A block cannot be executed on this node.
    #[error("block {number} in the log cannot be executed: {source}")]
    Execution {
        /// The block's number.
        number: u64,
        /// The reason.
        source: ExecutionError,
    },
}

impl From<RewindError> for ApplyError {
    fn from(error: RewindError) -> Self {
        match error {
            // The leader checked this before it proposed the entry, so its chain differs from this one.
            RewindError::Rejected(rejection) => Self::Refused(rejection),
            RewindError::Store(error) => Self::Store(error),
        }
    }
}

impl StateChanges {
    /// Adds a new head and its changes.
    fn add_block(&mut self, built: BuiltBlock) {
        self.diffs.push((built.block.version, built.diff));
        self.console_callers.extend(built.console_callers);
        self.blocks.push(built.block);
    }
}

impl Chain {
    /// Applies an entry that needs no history; see [`Chain::apply_with`].
    pub fn apply(
        &self,
        entry: &Entry,
        digest: B256,
        at: LogPosition,
    ) -> Result<Applied, ApplyError> {
        self.apply_with(entry, digest, at, &NoHistory)
    }

    /// Applies an entry. `digest` is the Keccak-256 of its bytes, `at` its position in the log, and `history` holds
    /// this chain's old blocks and states.
    pub fn apply_with(
        &self,
        entry: &Entry,
        digest: B256,
        at: LogPosition,
        history: &dyn History,
    ) -> Result<Applied, ApplyError> {
        let is_stale = entry.base != self.position;
        if is_stale
            && !failpoint::is_enabled(Failpoint::StaleEntryApplied)
            && !failpoint::is_enabled(Failpoint::AppliedTwice)
        {
            return Ok(self.skip());
        }
        let mut next = self.begin(entry, digest);
        next.set_log_position(at);
        let mut changes = StateChanges::default();
        let mut admitted = Vec::new();
        let outcome = next.apply_body(entry, history, &mut changes, &mut admitted)?;
        if let Some(point) = changes.revert
            && !matches!(entry.body, Body::Load(_))
        {
            next.revert_horizon(point, history)?;
        }
        if changes.revert.is_some() {
            next.appendix.last_busy_block = None;
        }
        changes.version = next.version;
        let answers = next.record_outcomes(entry, &outcome);
        next.follow_logged_habits();
        Ok(Applied {
            chain: next,
            changes,
            answers,
            admitted,
            skipped: false,
        })
    }

    /// Applies the entry's body.
    #[allow(clippy::too_many_lines)] // an arm for each kind of entry
    fn apply_body(
        &mut self,
        entry: &Entry,
        history: &dyn History,
        changes: &mut StateChanges,
        admitted: &mut Vec<B256>,
    ) -> Result<Outcome, ApplyError> {
        Ok(match &entry.body {
            Body::Blocks(blocks) => self.apply_blocks(blocks, entry.proposed_at_ms, changes)?,
            Body::EmptyBlocks {
                count,
                interval_seconds,
            } => {
                self.add_empty_blocks(*count, *interval_seconds, entry.proposed_at_ms, changes)
                    .map_err(ApplyError::Refused)?;
                Outcome::Done
            }
            Body::Import(blocks) => {
                for block in blocks {
                    let built = self.import_block(block)?;
                    self.append_block(&built, entry.proposed_at_ms)?;
                    changes.add_block(built);
                }
                Outcome::Done
            }
            Body::Admit(transactions) => {
                self.version += 1;
                for transaction in transactions {
                    let nonce = self.nonce(transaction.sender)?;
                    // The leader accepted the transaction on this very chain. A rejection is impossible, and would be
                    // the same on every node.
                    if self.pool.insert(transaction.clone(), nonce).is_ok() {
                        admitted.push(*transaction.hash());
                    }
                }
                Outcome::Done
            }
            Body::Cheat(cheat) => {
                self.version += 1;
                self.apply_cheat(cheat, history, changes)?
            }
            Body::Reorg { depth, blocks } => {
                self.version += 1;
                self.roll_back(*depth, LaterCheats::Removed, history, changes)?;
                self.apply_blocks(blocks, entry.proposed_at_ms, changes)?
            }
            Body::Rewind { depth, blocks } => {
                self.version += 1;
                self.roll_back(*depth, LaterCheats::Kept, history, changes)?;
                self.apply_blocks(blocks, entry.proposed_at_ms, changes)?
            }
            Body::Load(part) => {
                self.load(part, entry.proposed_at_ms, history, changes)?;
                Outcome::Done
            }
            Body::KvPut { key, value } => {
                self.version += 1;
                self.put_kv(key, value)
            }
            Body::Token(change) => {
                self.version += 1;
                self.change_token(change).map_err(ApplyError::Refused)?;
                Outcome::Done
            }
            Body::Fork(base) => {
                self.version += 1;
                self.fork_from(base, entry.proposed_at_ms, changes);
                Outcome::Done
            }
            Body::Replay => {
                let number = self.head.header.number + 1;
                let built = self.replay_block(None);
                let built = built.map_err(|source| ApplyError::Execution { number, source })?;
                self.append_block(&built, entry.proposed_at_ms)?;
                changes.add_block(built);
                Outcome::Done
            }
            Body::Facts(facts) => {
                self.version += 1;
                self.add_facts(facts, changes);
                Outcome::Done
            }
            Body::Start(step) => {
                self.version += 1;
                self.apply_start(step, entry, history, changes)?;
                Outcome::Done
            }
        })
    }

    /// Applies blocks that were just built on this chain, without executing them again. The result equals that of
    /// [`Chain::apply`] for the entry.
    pub fn apply_built(
        &self,
        entry: &Entry,
        built: Vec<BuiltBlock>,
        digest: B256,
    ) -> Result<Applied, StateError> {
        if entry.base != self.position {
            return Ok(self.skip());
        }
        let mut chain = self.begin(entry, digest);
        let mut changes = StateChanges::default();
        for block in built {
            chain.append_block(&block, entry.proposed_at_ms)?;
            changes.add_block(block);
        }
        changes.version = chain.version;
        Ok(Applied {
            answers: chain.record_outcomes(entry, &Outcome::Done),
            chain,
            changes,
            admitted: Vec::new(),
            skipped: false,
        })
    }

    /// Sets the log position of the newest entry, which is only known once the entry is committed.
    pub fn set_log_position(&mut self, at: LogPosition) {
        self.last_entry.index = at.index;
        self.last_entry.term = at.term;
    }

    /// Returns the result of an entry that changes nothing: one for another chain, or one of consensus itself.
    pub fn skip(&self) -> Applied {
        Applied {
            chain: self.clone(),
            changes: StateChanges {
                version: self.version,
                ..StateChanges::default()
            },
            answers: Vec::new(),
            admitted: Vec::new(),
            skipped: true,
        }
    }

    /// Returns the chain with the entry's position and time, before the changes of its body.
    fn begin(&self, entry: &Entry, digest: B256) -> Self {
        work::count(Work::Step);
        let mut next = self.clone();
        next.start_clock(entry.proposed_at_ms);
        next.startup.observe(entry, self.version);
        next.position = keccak256([self.position.0, digest.0].concat());
        next.last_entry = EntryInfo {
            hash: next.position,
            created_at_ms: entry.proposed_at_ms,
            ..self.last_entry
        };
        next
    }

    /// Stores the outcomes of the entry's requests, and returns those that it finished.
    fn record_outcomes(&mut self, entry: &Entry, outcome: &Outcome) -> Vec<(RequestId, Outcome)> {
        let mut answers = Vec::new();
        for Answer {
            request,
            outcome: known,
            complete,
        } in &entry.answers
        {
            let outcome = known.clone().unwrap_or_else(|| outcome.clone());
            if *complete {
                answers.push((*request, outcome.clone()));
            }
            self.sessions.put(
                *request,
                Session {
                    outcome,
                    complete: *complete,
                },
            );
        }
        answers
    }

    /// Executes proposed blocks, each on the one before, and makes the last one the head.
    pub(crate) fn apply_blocks(
        &mut self,
        blocks: &[ProposedBlock],
        proposed_at_ms: u64,
        changes: &mut StateChanges,
    ) -> Result<Outcome, ApplyError> {
        for block in blocks {
            let built = self.execute_proposed(block)?;
            self.append_block(&built, proposed_at_ms)?;
            changes.add_block(built);
        }
        Ok(Outcome::Done)
    }

    fn execute_proposed(&self, proposed: &ProposedBlock) -> Result<BuiltBlock, ApplyError> {
        let number = proposed.header.number;
        let mut built = self
            .build_block_of(&proposed.transactions, proposed.header.timestamp, None)
            .map_err(|source| ApplyError::Execution { number, source })?;
        divergence::check(&built, proposed)?;
        built.evicted.clone_from(&proposed.evicted);
        built.timestamp_named = proposed.timestamp_named;
        Ok(built)
    }

    /// Makes a built block the head.
    pub fn append_block(
        &mut self,
        built: &BuiltBlock,
        proposed_at_ms: u64,
    ) -> Result<(), StateError> {
        let block = &built.block;
        if !block.transactions.is_empty() && !built.imported && !self.lacks_replay() {
            self.appendix.last_busy_block = Some(block.header.number);
        }
        // The leader builds the blocks of an entry before there is one, and their times follow the clock, too.
        self.start_clock(proposed_at_ms);
        self.version += 1;
        self.state = built.state.clone();
        let before = self.head.header.base_fee_per_gas;
        let is_first_london = before.is_none() && block.header.base_fee_per_gas.is_some();
        if built.imported || is_first_london {
            self.settings.block_gas_limit = block.header.gas_limit;
        }
        self.set_next_head(block, proposed_at_ms);
        self.appendix.chaos.draw(block.header.number);
        self.pool.follow(&self.state, &built.diff);
        for hash in &built.evicted {
            self.pool.remove(hash);
        }
        for transaction in &block.transactions {
            let nonce = self.nonce(transaction.sender)?;
            self.pool.remove_stale(transaction.sender, nonce);
        }
        let settings = &mut self.settings;
        if settings.next_block_timestamp.take().is_some() || built.timestamp_named {
            settings.time_offset_seconds =
                crate::cheats::time::offset(block.header.timestamp, proposed_at_ms);
        }
        settings.next_base_fee = None;
        settings.next_prev_randao = None;
        Ok(())
    }

    /// Returns how many blocks follow the newest one that was mined with transactions. It is `None`
    /// if the chain has gone back since.
    pub fn blocks_since_transactions(&self) -> Option<u64> {
        self.head
            .header
            .number
            .checked_sub(self.appendix.last_busy_block?)
    }

    /// Makes a block that follows the head the new head, without changing the state.
    pub(crate) fn set_next_head(&mut self, block: &BlockRecord, built_at_ms: u64) {
        let header = &block.header;
        // A dump can bring such a block to any chain, but its first one has another parent.
        let is_older = header.timestamp < self.head.header.timestamp
            && header.number > self.head.header.number
            && (self.appendix.habits.time_goes_back || header.parent_hash == self.head.hash);
        if is_older || self.appendix.times_ascend_from > Some(header.number) {
            self.appendix.times_ascend_from = Some(header.number);
        }
        self.settings.finality.add_block(block.first_number());
        self.pass_range(block);
        self.hashes.insert(header.number, block.hash);
        if let Some(old) = header.number.checked_sub(HASHES + 1) {
            self.hashes.remove(&old);
        }
        // The first block of a loaded dump replaces the genesis block.
        let before = if header.number == self.spec.genesis.number {
            U256::ZERO
        } else {
            self.head.total_difficulty
        };
        self.head = Arc::new(Head {
            header: header.clone(),
            hash: block.hash,
            total_difficulty: before.saturating_add(header.difficulty),
            ancestors: self.head.ancestors.with(block.hash, header, &block.ommers),
            built_at_ms,
            increased_to: None,
        });
    }

    fn put_kv(&mut self, key: &str, value: &str) -> Outcome {
        let entry = KvEntry {
            value: value.to_owned(),
            entry: self.last_entry,
        };
        self.kv_entries.insert(key.to_owned(), entry, self.version);
        Outcome::KvPut {
            index: self.last_entry.index,
        }
    }

    /// Returns the next nonce of an account in the state.
    pub fn nonce(&self, address: Address) -> Result<u64, StateError> {
        let account = self.state.account(address)?;
        Ok(account.map_or(0, |account| account.nonce))
    }
}
