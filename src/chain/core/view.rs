//! A consistent view of a head and its archive: resolves block tags, and reads blocks and states.

mod last_change;

pub use last_change::{LastChange, StoredBits};

use crate::{
    Chain,
    archive::{Archive, Order, store::StoreError},
    block::BlockRecord,
    build::BuiltBlock,
    cancel::{CancelFlag, NEVER_CANCELLED},
    evm::execute::ExecutionError,
    history::History as _,
    spec::ForkRules,
    state::{AccountInfo, State, StateError, StateRead, hashed_address},
};
use alloy::{
    consensus::Header,
    eips::{BlockId, BlockNumberOrTag},
    primitives::{Address, B256, U256},
};
use revm::bytecode::Bytecode;
use std::{cmp::Ordering, collections::BTreeSet, sync::Arc};

/// A failed read.
#[derive(Debug, thiserror::Error)]
pub enum ViewError {
    /// The block does not exist (geth's words).
    #[error("header not found")]
    HeaderNotFound,
    /// The block with this hash is not in the chain (EIP-1898).
    #[error("hash is not currently canonical")]
    NotCanonical,
    /// The client has disconnected, or the request timed out (geth's words).
    #[error("execution aborted")]
    Cancelled,
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The state could not be read.
    #[error(transparent)]
    State(#[from] StateError),
    /// The pending block could not be built.
    #[error(transparent)]
    Execution(#[from] ExecutionError),
}

/// A consistent view of one head and the archive behind it.
#[derive(Clone, Debug)]
pub struct View {
    chain: Arc<Chain>,
    archive: Arc<Archive>,
    now_ms: u64,
    cancel: CancelFlag,
}

/// A block and the state after it. A `pending` block is not sealed yet.
#[derive(Clone, derive_more::Debug)]
#[debug("BlockAndState({})", block.header.number)]
pub struct BlockAndState {
    /// The block.
    pub block: Arc<BlockRecord>,
    /// The state after the block and the cheats before the next one, on which that block was built.
    pub state: Arc<dyn StateRead + Send + Sync>,
    /// Whether this is the block being built.
    pub pending: bool,
}

impl View {
    /// Creates a view of `chain`. The pending block is built for `now_ms`, real time in Unix milliseconds.
    pub fn new(chain: Arc<Chain>, archive: Arc<Archive>, now_ms: u64) -> Self {
        Self {
            chain,
            archive,
            now_ms,
            cancel: NEVER_CANCELLED.clone(),
        }
    }
    /// Sets the flag that cancels executions for readers of this view.
    #[must_use]
    pub fn cancelled_by(self, cancel: CancelFlag) -> Self {
        Self { cancel, ..self }
    }
    /// Returns the flag that cancels executions for readers of this view.
    pub fn cancel_flag(&self) -> &CancelFlag {
        &self.cancel
    }
    /// Returns the chain at the head.
    pub fn chain(&self) -> &Arc<Chain> {
        &self.chain
    }
    /// Returns the archive.
    pub fn archive(&self) -> &Arc<Archive> {
        &self.archive
    }
    /// Returns the block from which on all transactions, receipts and logs are kept.
    pub fn first_transaction_block(&self) -> u64 {
        self.within_chain(self.archive.horizon().first_transaction_block())
    }
    /// Returns the block from which on all blocks are kept.
    pub fn first_block(&self) -> u64 {
        self.within_chain(self.archive.horizon().first_block())
    }
    /// Returns the block from which on all states are kept.
    pub fn first_state_block(&self) -> u64 {
        self.within_chain(self.archive.horizon().first_state_block())
    }
    /// Limits a number of the archive, which may be ahead of the chain.
    fn within_chain(&self, number: u64) -> u64 {
        let number = number.min(self.chain.head().header.number);
        number.max(self.chain.spec().genesis.number)
    }
    /// Resolves a tag to a block number; `pending` is the number after the head.
    pub fn number_of(&self, tag: BlockNumberOrTag) -> u64 {
        let head = self.chain.head().header.number;
        match tag {
            BlockNumberOrTag::Latest => head,
            // No rollback reaches below the kept states, so their first block is final.
            BlockNumberOrTag::Safe => self.chain.safe_number().max(self.first_state_block()),
            BlockNumberOrTag::Finalized => {
                self.chain.finalized_number().max(self.first_state_block())
            }
            BlockNumberOrTag::Pending => head + 1,
            BlockNumberOrTag::Earliest => self.first_block(),
            BlockNumberOrTag::Number(number) => number,
        }
    }

    /// Returns the block with this tag or hash. The `pending` block is built from the pool.
    pub fn block(&self, id: BlockId) -> Result<Option<Arc<BlockRecord>>, ViewError> {
        // This check makes loops over many blocks cancellable.
        if self.cancel.is_cancelled() {
            return Err(ViewError::Cancelled);
        }
        match id {
            BlockId::Number(BlockNumberOrTag::Pending) => Ok(Some(self.build_pending()?.block)),
            BlockId::Number(tag @ (BlockNumberOrTag::Safe | BlockNumberOrTag::Finalized)) => {
                let number = self.number_of(tag);
                if let Some(block) = self.block_by_number(number)? {
                    return Ok(Some(block));
                }
                // The number is in a gap.
                let before = self.archive.nearest_block(number, Order::Descending)?;
                self.block_by_number(before.unwrap_or(number))
            }
            BlockId::Number(tag) => self.block_by_number(self.number_of(tag)),
            BlockId::Hash(hash) => {
                let block = self.archive.block_by_hash(hash.block_hash)?;
                Ok(block.filter(|block| block.header.number <= self.chain.head().header.number))
            }
        }
    }

    /// Returns a block and the state after it, or an error if the block does not exist.
    pub fn block_and_state(&self, id: BlockId) -> Result<BlockAndState, ViewError> {
        if matches!(id, BlockId::Number(BlockNumberOrTag::Pending)) {
            let built = self.build_pending()?;
            return Ok(BlockAndState {
                block: built.block,
                state: Arc::new(built.state),
                pending: true,
            });
        }
        let block = self.known_block(id)?;
        let state = self.state_after(&block)?;
        Ok(BlockAndState {
            block,
            state,
            pending: false,
        })
    }

    /// Returns a block and the whole state on which the next block is built, with its trie. Its values are those that
    /// [`View::block_and_state`] reads.
    pub fn block_and_base(&self, id: BlockId) -> Result<(Arc<BlockRecord>, State), ViewError> {
        let chain = &self.chain;
        if matches!(id, BlockId::Number(BlockNumberOrTag::Pending)) {
            return self.block_and_whole_state(id);
        }
        let block = self.known_block(id)?;
        if block.hash == chain.head().hash || !block.has_state() {
            let state = self.whole_state_after(&block)?;
            return Ok((block, state));
        }
        self.archive.horizon().check_state(block.header.number)?;
        let version = self.archive.last_version(&block)?;
        let base = self
            .archive
            .rewind(chain.state(), chain.version(), version)?;
        Ok((block, base))
    }

    /// Returns a block and the whole state after it, whose trie has the root in the block's header.
    pub fn block_and_whole_state(
        &self,
        id: BlockId,
    ) -> Result<(Arc<BlockRecord>, State), ViewError> {
        if matches!(id, BlockId::Number(BlockNumberOrTag::Pending)) {
            let built = self.build_pending()?;
            return Ok((built.block, built.state));
        }
        let block = self.known_block(id)?;
        let state = self.whole_state_after(&block)?;
        Ok((block, state))
    }

    /// Returns the block of a mined transaction, and the transaction's index in it.
    pub fn transaction(&self, hash: B256) -> Result<Option<(Arc<BlockRecord>, usize)>, ViewError> {
        let network = self
            .chain()
            .fork()
            .and_then(|fork| fork.base.network.as_ref());
        let alias = network.and_then(|network| {
            network
                .aliases
                .iter()
                .find(|(upstream, _)| *upstream == hash)
        });
        let hash = alias.map_or(hash, |(_, own)| *own);
        let Some((number, index)) = self.archive.transaction(hash)? else {
            return Ok(None);
        };
        Ok(self.block_by_number(number)?.map(|block| (block, index)))
    }

    /// Returns the state on which a block was executed: that after its parent and the cheats between the two. Returns
    /// `None` for the genesis block, which was not executed.
    pub fn state_before(
        &self,
        block: &BlockRecord,
    ) -> Result<Option<Arc<dyn StateRead + Send + Sync>>, StoreError> {
        // Every change has its own version, and the block took the one after this.
        let (Some(version), Some(parent)) = (
            block.version.checked_sub(1),
            block.header.number.checked_sub(1),
        ) else {
            return Ok(None);
        };
        if !self.knows_state_before(block)? {
            return Ok(Some(Arc::new(UnknownState(parent))));
        }
        self.archive.horizon().check_version(version)?;
        let chain = &self.chain;
        let state = self
            .archive
            .state_at(chain.state(), chain.version(), version);
        Ok(Some(state))
    }

    /// Returns whether the version before a block is the state on which it was executed.
    fn knows_state_before(&self, block: &BlockRecord) -> Result<bool, StoreError> {
        let parent = self.archive.block(block.header.number.saturating_sub(1))?;
        Ok(block.has_state()
            && match parent {
                // A dump may lack states, and the parent of its first block.
                Some(parent) => {
                    parent.has_state()
                        && (!block.from_dump || parent.hash == block.header.parent_hash)
                }
                None => !block.from_dump,
            })
    }

    /// Returns the whole state after a block, with its trie, for proofs.
    pub fn whole_state_after(&self, block: &BlockRecord) -> Result<State, ViewError> {
        let chain = &self.chain;
        if block.hash == chain.head().hash {
            return Ok(chain.state().clone());
        }
        if !block.has_state() {
            return Err(StateError::Unknown(block.header.number).into());
        }
        Ok(self
            .archive
            .rewind(chain.state(), chain.version(), block.version)?)
    }

    /// Returns the whole state whose root is in the block's header, without the cheats since then, and on a fork
    /// without what was added later.
    pub fn rooted_state(&self, block: &BlockRecord) -> Result<State, ViewError> {
        if !block.has_state() {
            return Err(StateError::Unknown(block.header.number).into());
        }
        let chain = &self.chain;
        let (head, version) = (chain.state(), chain.version());
        Ok(self.archive.rewind(head, version, block.version)?)
    }

    /// Returns the whole state on which a block was executed, with its trie; see [`View::state_before`].
    pub fn whole_state_before(&self, block: &BlockRecord) -> Result<Option<State>, ViewError> {
        let Some(version) = block.version.checked_sub(1) else {
            return Ok(None);
        };
        if !self.knows_state_before(block)? {
            return Err(StateError::Unknown(block.header.number.saturating_sub(1)).into());
        }
        let chain = &self.chain;
        let state = self
            .archive
            .rewind(chain.state(), chain.version(), version)?;
        Ok(Some(state))
    }

    /// Returns the accounts that exist after block `to` and differ, or whose storage differs, from those after the
    /// earlier block `from`. They are in the order of their hashed addresses.
    pub fn modified_accounts(
        &self,
        from: &BlockRecord,
        to: &BlockRecord,
    ) -> Result<Vec<Address>, ViewError> {
        let chain = &self.chain;
        let diff = self
            .archive
            .changed_between(chain.version(), from.version, to.version)?;
        let after = self
            .archive
            .state_at(chain.state(), chain.version(), to.version);
        let mut modified = BTreeSet::new();
        for (address, before) in &diff.accounts {
            let now = after.account(*address)?;
            if now.is_some() && now != *before {
                modified.insert((hashed_address(address), *address));
            }
        }
        for ((address, slot), before) in &diff.storage {
            if after.storage(*address, *slot)? != *before && after.account(*address)?.is_some() {
                modified.insert((hashed_address(address), *address));
            }
        }
        Ok(modified.into_iter().map(|(_, address)| address).collect())
    }

    /// Returns the sum of the difficulties up to a block of the chain, or up to the pending block.
    pub fn total_difficulty(&self, block: &BlockRecord) -> Result<U256, ViewError> {
        let head = self.chain.head();
        Ok(match block.header.number.cmp(&head.header.number) {
            Ordering::Less => self.chain.total_difficulty_at(block, &*self.archive)?,
            Ordering::Equal => head.total_difficulty,
            Ordering::Greater => head
                .total_difficulty
                .saturating_add(block.header.difficulty),
        })
    }

    /// Returns the rules of a block that is mined now.
    pub fn next_rules(&self) -> ForkRules {
        let timestamp = self.chain.next_timestamp(self.now_ms);
        self.chain.next_rules(timestamp)
    }

    /// Returns the header of the block that would be mined now, and the state that a new transaction finds in it.
    pub fn next_transaction_base(&self) -> Result<(Header, State), ViewError> {
        if !self.chain.pool().is_empty() {
            let built = self.build_pending()?;
            return Ok((built.block.header.clone(), built.state));
        }
        let timestamp = self.chain.next_timestamp(self.now_ms);
        let header = self.chain.next_header(timestamp);
        let state = self.chain.state_at_start_of(&header)?;
        Ok((header, state))
    }

    /// Builds the block that would be mined now.
    pub fn build_pending(&self) -> Result<BuiltBlock, ViewError> {
        let timestamp = self.chain.next_timestamp(self.now_ms);
        let pending = self.archive.pending_block();
        Ok(pending.block(&self.chain, timestamp, &self.cancel)?)
    }

    fn known_block(&self, id: BlockId) -> Result<Arc<BlockRecord>, ViewError> {
        self.block(id)?.ok_or(match id {
            BlockId::Hash(hash) if hash.require_canonical == Some(true) => ViewError::NotCanonical,
            _ => ViewError::HeaderNotFound,
        })
    }

    fn block_by_number(&self, number: u64) -> Result<Option<Arc<BlockRecord>>, ViewError> {
        if number > self.chain.head().header.number {
            return Ok(None);
        }
        Ok(self.archive.block_by_number(number)?)
    }

    /// Returns the state after a block and the cheats before the next one.
    fn state_after(
        &self,
        block: &BlockRecord,
    ) -> Result<Arc<dyn StateRead + Send + Sync>, ViewError> {
        let chain = &self.chain;
        Ok(if block.hash == chain.head().hash {
            Arc::new(chain.state().clone())
        } else if !block.has_state() {
            Arc::new(UnknownState(block.header.number))
        } else {
            let version = self.archive.last_version(block)?;
            let horizon = self.archive.horizon();
            horizon.check_state(block.header.number)?;
            horizon.check_version(version)?;
            self.archive
                .state_at(chain.state(), chain.version(), version)
        })
    }
}

/// The state after a block that was loaded from a dump without states: every read fails.
struct UnknownState(u64);

impl StateRead for UnknownState {
    fn account(&self, _: Address) -> Result<Option<AccountInfo>, StateError> {
        Err(StateError::Unknown(self.0))
    }
    fn storage(&self, _: Address, _: U256) -> Result<U256, StateError> {
        Err(StateError::Unknown(self.0))
    }
    fn code(&self, _: B256) -> Result<Bytecode, StateError> {
        Err(StateError::Unknown(self.0))
    }
}
