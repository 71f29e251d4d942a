//! Finds out why a transaction stays in the pool under automine, and whether empty blocks would let it out.

use super::{Pool, validate};
use crate::{
    Chain, Rejection,
    build::{expected_base_fee, next_excess_blob_gas},
    state::StateRead as _,
    transaction::SignedTransaction,
};
use alloy::{
    consensus::Transaction as _,
    primitives::{Address, B256, U256},
    rpc::types::{BlockOverrides, TransactionRequest},
};
use std::sync::Arc;

/// The number of empty blocks that automine adds for one transaction. Ethereum's highest base fee needs 320.
const EMPTY_BLOCKS_MAX: u64 = 1024;

impl Pool {
    /// Returns the senders' next transactions that pay this base fee, and the best one of the others.
    fn best_payers(&self, base_fee: u64) -> impl Iterator<Item = &Arc<SignedTransaction>> {
        let border = (u128::from(base_fee), Address::ZERO);
        let below = self.ready.get_prev(&border);
        let payers = below.into_iter().chain(self.ready.range(border..));
        payers.filter_map(|(_, sender)| self.senders.get(sender)?.next_transaction())
    }
}

impl Chain {
    /// Returns the number of empty blocks after which a transaction of `pool` can pay fees that are too high for it at
    /// present; `None` if there is no such transaction.
    pub fn empty_blocks_for_pool(&self, pool: &Pool, now_ms: u64) -> Option<u64> {
        let payers = pool.best_payers(self.next_base_fee());
        let counts = payers.filter_map(|transaction| self.empty_blocks_for(transaction, now_ms));
        counts.filter(|count| *count > 0).min()
    }

    /// Returns the number of blocks up to the first one whose fees a pooled transaction pays.
    pub fn blocks_to_next_transaction(&self, now_ms: u64) -> Option<u64> {
        let mut payers = self.pool.best_payers(self.next_base_fee());
        if payers.any(|transaction| self.check_next_fees(transaction).is_ok()) {
            return Some(1);
        }
        Some(self.empty_blocks_for_pool(&self.pool, now_ms)? + 1)
    }

    /// Returns the number of empty blocks after which the fees are within the transaction's caps.
    fn empty_blocks_for(&self, transaction: &SignedTransaction, now_ms: u64) -> Option<u64> {
        let timestamp = self.next_timestamp(now_ms);
        let (mut header, blobs) = (
            self.next_header(timestamp),
            self.next_rules(timestamp).blobs,
        );
        for count in 0..=EMPTY_BLOCKS_MAX {
            let fees = (header.base_fee_per_gas, header.excess_blob_gas);
            let blob_fee = blobs.zip(header.excess_blob_gas);
            let blob_fee = blob_fee.map_or(0, |(params, excess)| params.calc_blob_fee(excess));
            if validate::against_fees(transaction, header.base_fee_per_gas?, blob_fee).is_ok() {
                return Some(count);
            }
            let lower = (
                Some(expected_base_fee(&header, &self.spec)),
                blobs.map(|params| next_excess_blob_gas(&header, params)),
            );
            if lower == fees {
                break;
            }
            (header.base_fee_per_gas, header.excess_blob_gas) = lower;
        }
        None
    }

    /// Checks a new transaction's fee caps under automine. A cap that paid for the newest block is enough, because a
    /// script prices all its transactions before the first of them raises the base fee.
    pub fn check_automine_fees(
        &self,
        transaction: &SignedTransaction,
        now_ms: u64,
    ) -> Result<(), Rejection> {
        let was_enough = (self.waitable_base_fee())
            .is_some_and(|base_fee| transaction.effective_tip(base_fee).is_some());
        match self.check_next_fees(transaction) {
            Err(Rejection::FeeCapTooLow { .. })
                if was_enough && self.empty_blocks_for(transaction, now_ms).is_some() =>
            {
                Ok(())
            }
            checked => checked,
        }
    }

    /// Returns the base fee with which to estimate a request for which automine would first mine empty blocks.
    pub fn lowered_fee_for(&self, request: &TransactionRequest) -> Option<BlockOverrides> {
        let cap = u64::try_from(request.fee_cap()?).ok()?;
        let waits = (self.waitable_base_fee()?..self.next_base_fee()).contains(&cap);
        (waits && self.settings.automine).then(|| BlockOverrides {
            base_fee: Some(U256::from(cap)),
            ..BlockOverrides::default()
        })
    }

    /// Returns the lowest fee cap that may wait for empty blocks; `None` if a cheat has set the next base fee.
    fn waitable_base_fee(&self) -> Option<u64> {
        let newest = self.head.header.base_fee_per_gas;
        newest.filter(|_| self.settings.next_base_fee.is_none())
    }

    fn check_next_fees(&self, transaction: &SignedTransaction) -> Result<(), Rejection> {
        let blob_base_fee = self.next_blob_base_fee().unwrap_or_default();
        validate::against_fees(transaction, self.next_base_fee(), blob_base_fee)
    }

    /// Returns what keeps a pooled transaction out of the next block, with the remedy. Returns `None` if nothing does,
    /// or only its predecessor in the pool.
    pub fn obstacle_of(&self, hash: &B256) -> Option<String> {
        let transaction = self.pool.get(hash)?;
        let (sender, nonce) = (transaction.sender, transaction.nonce());
        let account = self.state.account(sender).ok()?;
        let next = account.map_or(0, |account| account.nonce);
        if nonce > next {
            let gap = self.pool.next_nonce(sender, next);
            let is_first = self.pool.by_nonce(sender, nonce - 1).is_none();
            return is_first.then(|| {
                format!(
                    "its nonce is {nonce}, and {sender} has not sent nonce {gap}; send that one, or reset a wallet \
                     that remembers an earlier chain"
                )
            });
        }
        let room = self.spec.gas_in_block(self.settings.block_gas_limit);
        if transaction.envelope.gas_limit() > room {
            let reason = Rejection::ExceedsBlockGasLimit;
            return Some(format!("{reason}; raise it with `evm_setBlockGasLimit`"));
        }
        if let Err(reason) = validate::funds(transaction, account.as_ref()) {
            return Some(format!("{reason}; fund {sender}, then call `evm_mine`"));
        }
        let reason = self.check_next_fees(transaction).err()?;
        Some(format!("{reason}; replace it by one that pays more"))
    }
}
