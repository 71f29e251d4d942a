//! Seals a block: writes the results of its execution, above all the roots, into the header.
//!
//! *Two threads.* The roots are most of the work for a full block. Both threads hash the state trie, one from each end,
//! and each node is hashed once. The second thread also computes the roots of transactions and receipts. The result
//! does not depend on the division of work.

use crate::{evm::execute::ExecutionOutput, l2, state::State};
use alloy::{
    consensus::{Header, TxReceipt as _},
    primitives::{B256, Bloom, keccak256},
};
use std::{panic::resume_unwind, thread};

/// The number of transactions from which a second thread pays off.
const SHARED_FROM_TRANSACTIONS: usize = 24;

/// Writes the results of the execution into the header; `state` is the state after it. `transactions_root`: the root of
/// the transactions, if it is known.
pub(super) fn seal(
    header: &mut Header,
    executed: &ExecutionOutput,
    state: &State,
    transactions_root: Option<B256>,
) {
    let lists = || Lists::of(executed, transactions_root);
    let (state_root, lists) = if executed.transactions.len() < SHARED_FROM_TRANSACTIONS {
        (state.root(), lists())
    } else {
        shared(state, &lists)
    };
    header.state_root = state_root;
    header.transactions_root = lists.transactions_root;
    header.receipts_root = lists.receipts_root;
    header.logs_bloom = lists.logs_bloom;
    header.gas_used = executed.gas_used;
    if header.blob_gas_used.is_some() {
        header.blob_gas_used = Some(executed.blob_gas_used);
    }
    if header.requests_hash.is_some() {
        header.requests_hash = Some(executed.requests.requests_hash());
    }
    if let Some(list) = &executed.access_list {
        header.block_access_list_hash = Some(keccak256(list));
    }
}

/// Returns the hash of a header. `Header::hash_slow` grows its buffer from nothing, which takes as long as the hash.
pub(super) fn hash_of(header: &Header) -> B256 {
    keccak256(alloy_rlp::encode(header))
}

/// The header fields that follow from the block's transactions and receipts.
struct Lists {
    transactions_root: B256,
    receipts_root: B256,
    logs_bloom: Bloom,
}

impl Lists {
    fn of(executed: &ExecutionOutput, transactions_root: Option<B256>) -> Self {
        let (transactions, receipts) = (&executed.transactions, &executed.receipts);
        Self {
            transactions_root: transactions_root
                .unwrap_or_else(|| l2::transactions_root(transactions)),
            receipts_root: l2::receipts_root(transactions, receipts),
            logs_bloom: receipts
                .iter()
                .fold(Bloom::ZERO, |bloom, record| bloom | record.receipt.bloom()),
        }
    }
}

/// Computes the state root and the lists on two threads.
fn shared(state: &State, lists: &(dyn Fn() -> Lists + Sync)) -> (B256, Lists) {
    thread::scope(|scope| {
        let builder = thread::Builder::new().name("seal".to_owned());
        let second = builder.spawn_scoped(scope, || {
            let lists = lists();
            state.hash_backwards();
            lists
        });
        let root = state.root();
        let lists = match second {
            Ok(second) => second.join().unwrap_or_else(|panic| resume_unwind(panic)),
            // The platform has no threads, or the limit of threads is reached.
            Err(_) => lists(),
        };
        (root, lists)
    })
}
