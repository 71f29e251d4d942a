//! Applies the OP Stack's rules to a transaction that enters the pool.

use super::Pool;
use crate::{
    Chain, Rejection,
    l2::{Family, L1_BLOCK, L1Prices},
    state::StateRead as _,
    transaction::SignedTransaction,
};
use alloy::consensus::Transaction as _;
use std::sync::Arc;

impl Chain {
    /// Prepares a transaction for `pool`. A deposit gets its sender's next nonce. The sender of any other transaction
    /// must also be able to pay the L1 fee.
    pub fn for_pool(
        &self,
        transaction: Arc<SignedTransaction>,
        pool: &Pool,
    ) -> Result<Arc<SignedTransaction>, Rejection> {
        let Family::Optimism(rules) = self.spec.forks.family else {
            return Ok(transaction);
        };
        let sender = transaction.sender;
        if let Some(deposit) = transaction.deposit() {
            // Its hash has no nonce, so a second copy would leave a gap.
            if pool.is_delayed(transaction.hash()) {
                return Err(Rejection::AlreadyKnown);
            }
            let nonce = pool.free_nonce(sender, self.nonce(sender)?);
            return Ok(Arc::new(SignedTransaction::of_deposit(&deposit, nonce)));
        }
        let read = |slot| self.state.storage(L1_BLOCK, slot);
        let fee = L1Prices::read(rules.upgrade, read)?.fee(&transaction.encode_2718());
        let cost = transaction.max_cost();
        let cost = cost.saturating_add(fee.total(transaction.envelope.gas_limit()));
        let balance = self.state.account(sender)?.unwrap_or_default().balance;
        if balance < cost && self.spec.dev.pool_balance_checks {
            return Err(Rejection::InsufficientFunds { balance, cost });
        }
        Ok(transaction)
    }
}
