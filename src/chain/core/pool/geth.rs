//! Refuses what geth's pool refuses by default, in its order and with its messages.
//!
//! geth's limits for delegated accounts are absent, because geth accepts such transactions from its
//! own clients and retries them later.

use super::Pool;
use crate::{
    Rejection,
    spec::{ForkRules, Hardfork},
    state::AccountInfo,
    transaction::SignedTransaction,
};
use alloy::{consensus::Transaction as _, eips::Encodable2718 as _, primitives::U256};

/// The number of blob transactions that one account may have in the pool.
const BLOB_TRANSACTIONS_MAX: usize = 16;

fn refuse(reason: String) -> Result<(), Rejection> {
    Err(Rejection::InvalidTransaction(reason))
}

/// Checks a transaction's fee, replay protection and size.
pub(super) fn check_alone(
    transaction: &SignedTransaction,
    forks: &ForkRules,
) -> Result<(), Rejection> {
    const ETHER: u128 = 1_000_000_000_000_000_000;
    let (envelope, gas) = (&transaction.envelope, transaction.envelope.gas_limit());
    let fee = transaction.fee_cap().saturating_mul(gas.into());
    if fee > ETHER {
        #[allow(clippy::cast_precision_loss)] // the message has two decimals
        let fee = fee as f64 / ETHER as f64;
        return refuse(format!(
            "tx fee ({fee:.2} ether) exceeds the configured cap (1.00 ether)"
        ));
    }
    if envelope.chain_id().is_none() && forks.is_active(Hardfork::SpuriousDragon) {
        return refuse("only replay-protected (EIP-155) transactions allowed over RPC".to_owned());
    }
    let (size, limit) = match transaction.sidecar {
        Some(_) => (transaction.network_encoding().len(), 1 << 20),
        None => (envelope.encode_2718_len(), 128 << 10),
    };
    if size > limit {
        return refuse(format!(
            "oversized data: transaction size {size}, limit {limit}"
        ));
    }
    Ok(())
}

impl Pool {
    /// Checks a transaction against its sender's waiting ones, for `--geth-limits`.
    pub fn check_as_geth(
        &self,
        transaction: &SignedTransaction,
        account: &AccountInfo,
    ) -> Result<(), Rejection> {
        let (nonce, is_blob) = (transaction.nonce(), transaction.is_blob());
        // geth has one pool for each kind, and an account may use only one of them at a time.
        let (same_kind, other_kind): (Vec<_>, Vec<_>) = self
            .of_sender(transaction.sender)
            .map(|waiting| &**waiting)
            .partition(|waiting| waiting.is_blob() == is_blob);
        let in_order = same_kind.iter().zip(account.nonce..u64::MAX);
        let count = in_order
            .take_while(|(waiting, next)| waiting.nonce() == *next)
            .count();
        let (pending, gapped) = same_kind.split_at(count);
        let first_gap = account.nonce + count as u64;
        if is_blob && nonce > first_gap {
            // The longer an account's history, the more of its blobs may arrive out of order.
            let allowance = account.nonce.saturating_add(1).ilog10() as usize;
            if gapped.len() < allowance && same_kind.len() < BLOB_TRANSACTIONS_MAX {
                return Ok(());
            }
            return refuse(format!(
                "nonce too high: tx nonce {nonce}, gapped nonce {first_gap}"
            ));
        }
        check_overdraft(transaction, pending, account.balance)?;
        if is_blob && nonce == first_gap && count >= BLOB_TRANSACTIONS_MAX {
            return refuse(format!("account limit exceeded: pooled {count} txs"));
        }
        if !other_kind.is_empty() {
            return refuse("address already reserved".to_owned());
        }
        Ok(())
    }
}

/// Checks that the balance pays for a transaction and for the pending ones that it leaves in place.
fn check_overdraft(
    transaction: &SignedTransaction,
    pending: &[&SignedTransaction],
    balance: U256,
) -> Result<(), Rejection> {
    let costs = pending.iter().map(|waiting| waiting.max_cost());
    let spent = costs.fold(U256::ZERO, U256::saturating_add);
    let replaced = pending
        .iter()
        .find(|waiting| waiting.nonce() == transaction.nonce());
    let (label, freed) = replaced.map_or(("cost", U256::ZERO), |old| ("bumped", old.max_cost()));
    let cost = transaction.max_cost();
    let overshot = (spent - freed).saturating_add(cost).saturating_sub(balance);
    if overshot.is_zero() {
        return Ok(());
    }
    refuse(format!(
        "insufficient funds for gas * price + value: balance {balance}, queued cost {spent}, \
         tx {label} {}, overshot {overshot}",
        cost.saturating_sub(freed)
    ))
}
