//! Creates execution witnesses: the parts of state and chain with which a stateless client can execute a block
//! (`debug_executionWitness`, in the form of reth and geth).

use alloy::{
    consensus::Transaction as _,
    primitives::{B256, Bytes, KECCAK256_EMPTY, U256},
};
use praline_chain_core::{
    block::BlockRecord,
    evm::{
        ecrecover::Signatures,
        environment::ValidationMode,
        execute::{BlockInput, ExecutionError, execute_recording},
        given_transactions::GivenTransactions,
        overlay_database::AccessRecord,
        time_limit::TimeLimit,
    },
    spec::ChainSpec,
    state::{BlockHashes, State, StateOverlay, StateRead as _, Touched},
};
use std::collections::BTreeSet;

/// The execution witness of a block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Witness {
    /// The trie nodes, in RLP.
    pub nodes: Vec<Bytes>,
    /// The codes that were executed or read.
    pub codes: Vec<Bytes>,
    /// Addresses and slots: the preimages of the trie's keys.
    pub keys: Vec<Bytes>,
    /// The number of the first needed header. All headers from there to the parent are needed.
    pub oldest_block: u64,
}

/// Replays a block on `before`, the state before it, and returns its witness.
///
/// # Errors
/// The block cannot be executed on that state, or the replay ends with another state root.
pub fn witness(
    spec: &ChainSpec,
    chain_id: u64,
    signatures: &Signatures,
    block: &BlockRecord,
    before: &State,
    block_hash: BlockHashes<'_>,
    limit: TimeLimit<'_>,
) -> Result<Witness, ExecutionError> {
    let mut signed_for = block.transactions.iter();
    let mut input = BlockInput {
        spec,
        chain_id: signed_for
            .find_map(|transaction| transaction.envelope.chain_id())
            .unwrap_or(chain_id),
        header: &block.header,
        ommers: &block.ommers,
        withdrawals: block.withdrawals.as_ref(),
        block_hash,
        validation: ValidationMode::DevChain,
        limit: Some(limit),
        signatures,
    };
    // A stored block does not say whether it was imported, but its state root shows which rules it had.
    replay(&input, block, before).or_else(|error| {
        let imported = [ValidationMode::Ethereum, ValidationMode::EarlierImport];
        let witness = imported.into_iter().find_map(|validation| {
            input.validation = validation;
            replay(&input, block, before).ok()
        });
        witness.ok_or(error)
    })
}

/// Replays a block by the rules of `input`, and returns its witness.
fn replay(
    input: &BlockInput<'_>,
    block: &BlockRecord,
    before: &State,
) -> Result<Witness, ExecutionError> {
    let mut accesses = AccessRecord {
        touched: Touched::default(),
        codes: BTreeSet::new(),
        oldest_block: block.header.number,
    };
    let mut overlay = StateOverlay::new(before.clone());
    let mut source = GivenTransactions(block.transactions.iter());
    execute_recording(input, &mut overlay, &mut source, Some(&mut accesses))?;
    let (after, diff) = overlay.finish();
    if after.root() != block.header.state_root {
        return Err(ExecutionError::Block(format!(
            "the replay of block {} ends with another state root",
            block.header.number
        )));
    }
    // Rewards and the DAO fork write accounts without an EVM read.
    for address in diff.accounts.keys() {
        accesses.touched.account(*address);
    }
    for (address, slot) in diff.storage.keys() {
        accesses.touched.slot(*address, *slot);
    }
    let known = |hash: &&B256| **hash != KECCAK256_EMPTY && before.has_code(hash);
    let codes = accesses.codes.iter().filter(known).map(|hash| {
        let code = before.code(*hash)?;
        Ok::<_, ExecutionError>(code.original_bytes())
    });
    Ok(Witness {
        nodes: before
            .witness(&accesses.touched, &after)
            .into_iter()
            .collect(),
        codes: codes.collect::<Result<_, _>>()?,
        keys: keys(&accesses.touched),
        oldest_block: accesses
            .oldest_block
            .min(block.header.number.saturating_sub(1)),
    })
}

fn keys(touched: &Touched) -> Vec<Bytes> {
    let mut slots = BTreeSet::<U256>::new();
    let mut keys = Vec::new();
    for (address, of_account) in touched.iter() {
        keys.push(Bytes::copy_from_slice(address.as_slice()));
        slots.extend(of_account);
    }
    keys.extend(
        slots
            .iter()
            .map(|slot| Bytes::from(slot.to_be_bytes::<32>())),
    );
    keys
}

#[cfg(test)]
mod tests;
