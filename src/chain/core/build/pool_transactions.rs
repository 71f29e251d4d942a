//! Sources of a block's transactions: the pool on the leader, the proposed block on followers.

use crate::{
    evm::execute::{Exclusion, ExecutionError, TransactionSource},
    facts::FactKey,
    pool::ReadyTransactions,
    spec::ChainSpec,
    transaction::SignedTransaction,
};
use alloy::{
    consensus::{Header, Transaction as _},
    eips::Encodable2718 as _,
    primitives::B256,
};
use std::sync::Arc;

/// The best transactions of the pool, as many as fit.
#[derive(Debug)]
pub(crate) struct PoolTransactions {
    ready: ReadyTransactions,
    /// The number of transactions that the block can still take.
    room: usize,
    /// The gas limit of the whole block. Transactions with more wait for a higher one.
    gas_limit: u64,
    /// The blob gas that the block can still take (EIP-4844).
    blob_gas_room: u64,
    /// The bytes that the block's RLP can still take (EIP-7934).
    bytes_room: usize,
    /// The price of blob gas. Transactions that offer less wait.
    blob_base_fee: u128,
    /// The number of transactions that may still fail to fit before the block counts as full.
    misfits_left: usize,
    evicted: Vec<B256>,
    too_slow: Option<B256>,
    exceeding: Vec<(B256, String)>,
    missing_facts: Vec<(B256, Vec<FactKey>)>,
    /// Whether transactions whose sender cannot pay stay in the pool.
    keeps_unfunded: bool,
}

/// Returns the bytes of a transaction in a block's RLP, with an upper bound for its string header.
fn bytes_of(transaction: &SignedTransaction) -> usize {
    transaction.envelope.encode_2718_len() + 9
}

/// The number of transactions that may fail to fit before the block counts as full.
const MISFITS_MAX: usize = 64;

impl PoolTransactions {
    pub(crate) fn new(
        ready: ReadyTransactions,
        room: usize,
        blob_gas_room: u64,
        bytes_room: usize,
    ) -> Self {
        Self {
            ready,
            room,
            gas_limit: u64::MAX,
            blob_gas_room,
            bytes_room,
            blob_base_fee: 0,
            misfits_left: MISFITS_MAX,
            evicted: Vec::new(),
            too_slow: None,
            exceeding: Vec::new(),
            missing_facts: Vec::new(),
            keeps_unfunded: false,
        }
    }

    /// Sets the gas limit to the block's, if the chain enforces it.
    pub(crate) fn with_gas_limit(mut self, spec: &ChainSpec, header: &Header) -> Self {
        self.gas_limit = spec.gas_in_block(header.gas_limit);
        self
    }

    /// Sets the price of blob gas.
    pub(crate) fn with_blob_base_fee(mut self, fee: u128) -> Self {
        self.blob_base_fee = fee;
        self
    }

    /// Sets whether transactions whose sender cannot pay stay in the pool.
    pub(crate) fn keep_unfunded(mut self, keeps: bool) -> Self {
        self.keeps_unfunded = keeps;
        self
    }

    /// Takes the hashes of transactions that read unknown values of the upstream network, with the keys of those.
    pub(crate) fn take_missing_facts(&mut self) -> Vec<(B256, Vec<FactKey>)> {
        std::mem::take(&mut self.missing_facts)
    }

    /// Returns the hashes of transactions that can never be mined on this state, the one among them that is too slow,
    /// and those that exceed other limits.
    pub(crate) fn into_evicted(self) -> (Vec<B256>, Option<B256>, Vec<(B256, String)>) {
        (self.evicted, self.too_slow, self.exceeding)
    }
}

impl TransactionSource for PoolTransactions {
    fn next(&mut self) -> Option<Arc<SignedTransaction>> {
        while self.room > 0 && self.misfits_left > 0 {
            let transaction = self.ready.next()?;
            let blob_gas = transaction.envelope.blob_gas_used().unwrap_or_default();
            let bytes = bytes_of(&transaction);
            let blob_fee = transaction.envelope.max_fee_per_blob_gas();
            let is_too_cheap = blob_fee.is_some_and(|fee| fee < self.blob_base_fee);
            let is_too_large = transaction.envelope.gas_limit() > self.gas_limit
                || blob_gas > self.blob_gas_room
                || bytes > self.bytes_room;
            if is_too_cheap || is_too_large {
                self.ready.skip_sender(transaction.sender);
                continue;
            }
            self.blob_gas_room -= blob_gas;
            self.bytes_room -= bytes;
            self.room -= 1;
            return Some(transaction);
        }
        None
    }

    fn refused(
        &mut self,
        transaction: &Arc<SignedTransaction>,
        exclusion: Exclusion,
    ) -> Result<(), ExecutionError> {
        self.room += 1;
        self.blob_gas_room += transaction.envelope.blob_gas_used().unwrap_or_default();
        self.bytes_room += bytes_of(transaction);
        self.ready.skip_sender(transaction.sender);
        match exclusion {
            Exclusion::Unfunded(_) if self.keeps_unfunded => {}
            Exclusion::Invalid(_) | Exclusion::Unfunded(_) => {
                self.evicted.push(*transaction.hash());
            }
            Exclusion::DoesNotFit | Exclusion::Late(_) => self.misfits_left -= 1,
            Exclusion::Exceeds(reason) => {
                self.evicted.push(*transaction.hash());
                self.exceeding.push((*transaction.hash(), reason));
            }
            Exclusion::MissingFacts(keys) => {
                self.missing_facts.push((*transaction.hash(), keys));
            }
            Exclusion::TooSlow => {
                self.evicted.push(*transaction.hash());
                self.too_slow = Some(*transaction.hash());
            }
        }
        Ok(())
    }
}
