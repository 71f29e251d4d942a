//! Searches the chain for the block that made a change, also where old states or blocks are absent.

use crate::{
    debugger::traces::{Tolerance, is_absent, with_calls},
    protocol::error::RpcError,
};
use alloy::{
    eips::BlockId,
    primitives::{Address, KECCAK256_EMPTY},
    rpc::types::trace::otterscan::ContractCreator,
};
use praline_chain::{
    archive::{Order, StoreError},
    block::BlockRecord,
    evm::trace::{TraceLimits, otterscan},
    history::blocks,
    state::AccountInfo,
    view::{View, ViewError},
};
use std::{
    collections::{BTreeMap, HashMap},
    ops::RangeInclusive,
    sync::Arc,
};

/// Returns the numbers of the blocks of which one gave an account a property that it has at the head; `None` if it
/// lacks the property, or had it from the start. With all states, that is one block.
fn blocks_of_change(
    view: &View,
    address: Address,
    has_property: &dyn Fn(&AccountInfo) -> bool,
) -> Result<Option<RangeInclusive<u64>>, RpcError> {
    let probe = |number: u64| -> Result<Option<bool>, RpcError> {
        let at = match view.block_and_state(BlockId::from(number)) {
            Err(ViewError::HeaderNotFound | ViewError::Store(StoreError::Pruned { .. })) => {
                return Ok(None);
            }
            at => at?,
        };
        match at.state.account(address) {
            Err(error) if is_absent(&error) => Ok(None),
            account => Ok(Some(account?.as_ref().is_some_and(has_property))),
        }
    };
    let first = view.chain().spec().genesis.number;
    let (mut low, mut high) = (first, view.chain().head().header.number);
    if probe(high)? != Some(true) || probe(first)? == Some(true) {
        return Ok(None);
    }
    // The newest block that is known to lack the property.
    let mut without = first;
    while high - low > 1 {
        let middle = low + (high - low) / 2;
        match probe(middle)? {
            Some(true) => high = middle,
            Some(false) => (low, without) = (middle, middle),
            None => low = middle,
        }
    }
    Ok(Some(without + 1..=high))
}

/// Returns the blocks with transactions among `numbers`, the newest first.
fn used_blocks(
    view: &View,
    numbers: RangeInclusive<u64>,
) -> impl Iterator<Item = Result<Arc<BlockRecord>, RpcError>> {
    let stored = blocks(&**view.archive(), numbers, Order::Descending);
    stored.filter_map(|block| match block {
        _ if view.cancel_flag().is_cancelled() => Some(Err(ViewError::Cancelled.into())),
        Ok(block) if block.transactions.is_empty() => None,
        block => Some(block.map_err(RpcError::from)),
    })
}

/// Finds a sender's mined transaction with a nonce, and returns its block and its index.
pub(crate) fn transaction_of_nonce(
    view: &View,
    sender: Address,
    nonce: u64,
) -> Result<Option<(Arc<BlockRecord>, usize)>, RpcError> {
    let Some(numbers) = blocks_of_change(view, sender, &|account| account.nonce > nonce)? else {
        return Ok(None);
    };
    let (first, last) = (*numbers.start(), *numbers.end());
    for block in used_blocks(view, numbers) {
        let block = block?;
        let mut transactions = block.transactions.iter();
        if let Some(index) = transactions.position(|tx| tx.sender == sender && tx.nonce() == nonce)
        {
            return Ok(Some((block, index)));
        }
    }
    view.archive().horizon().check_blocks(first, last)?;
    Ok(None)
}

/// Finds the block's number and the transaction that created each existing contract. Those that a cheat or the genesis
/// block made are left out.
pub(crate) fn creations(
    view: &View,
    contracts: impl IntoIterator<Item = Address>,
    limits: TraceLimits<'_>,
) -> Result<HashMap<Address, (u64, ContractCreator)>, RpcError> {
    let has_code = |account: &AccountInfo| account.code_hash != KECCAK256_EMPTY;
    // Contracts with the same candidates share one search.
    let mut searches: BTreeMap<(u64, u64), Vec<Address>> = BTreeMap::new();
    for contract in contracts {
        if let Some(numbers) = blocks_of_change(view, contract, &has_code)? {
            let search = searches.entry(numbers.into_inner()).or_default();
            search.push(contract);
        }
    }
    let mut found = HashMap::new();
    for ((first, last), mut wanted) in searches {
        for block in used_blocks(view, first..=last) {
            let block = block?;
            let mut created = created_directly(&block);
            if !wanted.iter().all(|contract| created.contains_key(contract)) {
                created = with_calls(
                    view,
                    &block,
                    Tolerance::Limits,
                    |traced| otterscan::creations(traced, limits),
                    |recorded| recorded.creations(limits),
                )?;
            }
            for contract in wanted.extract_if(.., |contract| created.contains_key(contract)) {
                found.insert(contract, (block.header.number, created[&contract]));
            }
            if wanted.is_empty() {
                break;
            }
        }
    }
    Ok(found)
}

/// Returns the contracts that a block's receipts name, which need no execution.
fn created_directly(block: &BlockRecord) -> HashMap<Address, ContractCreator> {
    let mined = block.transactions.iter().zip(&block.receipts);
    let created = mined.filter_map(|(transaction, record)| {
        let contract = record
            .contract_address
            .filter(|_| record.receipt.status())?;
        let (hash, creator) = (*transaction.hash(), transaction.sender);
        Some((contract, ContractCreator { hash, creator }))
    });
    created.collect()
}
