//! Completes the transactions that clients send, and applies the [`SendRule`]s that come with them.

use super::Pool;
use crate::{
    Chain, Rejection,
    command::{Rule, SendRule},
    spec::PRICE_BUMP_PERCENT,
    transaction::fill::{Defaults, fill_with},
};
use alloy::{
    consensus::{Transaction, TypedTransaction},
    primitives::Address,
    rpc::types::TransactionRequest,
};

impl Chain {
    /// Returns the sender of a request. Without `from`, this is the first dev account, as in anvil.
    pub fn sender_of(&self, request: &TransactionRequest) -> Address {
        let first = || self.accounts().first().copied();
        request.from.or_else(first).unwrap_or_default()
    }

    /// Completes a request for sending, signing or filling, as the next transaction after those of
    /// `pool`. Its gas comes from `default_gas` in the crate of runs, because that may execute it.
    pub fn complete_transaction(
        &self,
        mut request: TransactionRequest,
        pool: &Pool,
        rules: &[Rule],
        now_ms: u64,
    ) -> Result<TypedTransaction, Rejection> {
        let sender = self.sender_of(&request);
        request.from = Some(sender);
        self.fill_price(&mut request, rules, now_ms);
        let defaults = Defaults {
            chain_id: self.settings.chain_id,
            nonce: pool.free_nonce(sender, self.nonce(sender)?),
            gas: self.usable_gas_limit(self.settings.block_gas_limit),
            base_fee: self.next_base_fee(),
            tip: self.suggested_tip(),
            blob_base_fee: self.next_blob_base_fee().unwrap_or_default(),
            fork: self.next_rules(self.next_timestamp(now_ms)).fork,
        };
        fill_with(request, &defaults, self.habits())
    }

    /// Gives a request without a price the one that the config or a rule chooses, if there is one.
    pub fn fill_price(&self, request: &mut TransactionRequest, rules: &[Rule], now_ms: u64) {
        let fork = self.next_rules(self.next_timestamp(now_ms)).fork;
        request.gas_price = self.default_gas_price(request, fork).or(request.gas_price);
        let is_dynamic = self.head.header.base_fee_per_gas.is_some()
            && request.transaction_type.is_none_or(|tx_type| tx_type >= 2);
        if !is_dynamic || request.fee_cap().is_some() {
            return;
        }
        let (base_fee, tip) = (
            u128::from(self.next_base_fee()),
            request.max_priority_fee_per_gas,
        );
        if SendRule::CapsFeeAtGasPrice.is_in(rules) {
            let price = self.suggested_gas_price();
            let higher_tip = tip.filter(|tip| *tip > price);
            request.max_fee_per_gas =
                Some(higher_tip.map_or(price, |tip| tip.saturating_add(base_fee)));
        } else if SendRule::CapsFeeForThreeBlocks.is_in(rules) {
            let raised = |fee: u128| fee + fee / 8;
            let cap = raised(raised(base_fee)).max(self.settings.min_gas_price);
            request.max_fee_per_gas = Some(cap);
            // Ethereum forbids a tip above the cap, and the lower tip costs the same.
            request.max_priority_fee_per_gas = tip.map(|tip| tip.min(cap));
        }
    }

    /// Returns the suggested price of a legacy transaction: the chosen default, or else the next
    /// base fee with the suggested tip. It is always high enough for the pool and the next block.
    pub fn suggested_gas_price(&self) -> u128 {
        let base_fee = u128::from(self.next_base_fee());
        let price = match self.chosen_gas_price() {
            Some(price) => price.max(base_fee),
            None => base_fee.saturating_add(self.suggested_tip()),
        };
        price.max(self.settings.min_gas_price)
    }

    /// Checks a transaction against its rules. Returns whether they let it replace a transaction of
    /// `pool`, whatever the pool's own price bump asks for.
    pub fn check_send_rules(
        &self,
        (sender, transaction): (Address, &dyn Transaction),
        pool: &Pool,
        rules: &[Rule],
        now_ms: u64,
    ) -> Result<bool, Rejection> {
        // A wrong chain id is the better reason for a refusal.
        if rules.is_empty()
            || transaction
                .chain_id()
                .is_some_and(|id| id != self.settings.chain_id)
        {
            return Ok(false);
        }
        let (nonce, max_fee, gas) = (
            transaction.nonce(),
            transaction.max_fee_per_gas(),
            transaction.gas_limit(),
        );
        let (automine, bids_by_fee_cap) =
            (self.settings.automine, SendRule::BidsByFeeCap.is_in(rules));
        let never_waits = automine && SendRule::NeverWaits.is_in(rules);
        let next = pool.free_nonce(sender, self.nonce(sender)?);
        if never_waits && nonce > next {
            // `Rejection` cannot get another variant, so this has the words that clients know.
            return Err(Rejection::InvalidTransaction(format!(
                "Nonce too high. Expected nonce to be {next} but got {nonce}. Note that \
                 transactions can't be queued when automining."
            )));
        }
        let base_fee = self.next_base_fee();
        // Automine has its own check of the fee cap, which allows for concurrent clients.
        if (never_waits || (bids_by_fee_cap && !automine)) && max_fee < base_fee.into() {
            return Err(Rejection::FeeCapTooLow {
                address: sender,
                max_fee,
                base_fee,
            });
        }
        if SendRule::CapsGas.is_in(rules)
            && self.spec.dev.default_transaction_gas != Some(gas)
            && let Some(cap) = self.exceeded_gas_cap(gas, now_ms)
        {
            return Err(Rejection::GasLimitTooHigh { cap, gas });
        }
        // A `--price-bump` asks for geth's rule instead.
        let has_own_bump = ![0, PRICE_BUMP_PERCENT].contains(&pool.price_bump_percent());
        let old = pool
            .by_nonce(sender, nonce)
            .filter(|_| bids_by_fee_cap && !has_own_bump);
        Ok(old.is_some_and(|old| max_fee > old.fee_cap() && !old.is_deposit()))
    }

    /// Returns the next block's cap on a transaction's gas (EIP-7825), if `gas` is above it.
    pub fn exceeded_gas_cap(&self, gas: u64, now_ms: u64) -> Option<u64> {
        let cap = self
            .next_rules(self.next_timestamp(now_ms))
            .gas_caps()
            .transaction;
        (self.spec.limits.block_gas_limit && gas > cap).then_some(cap)
    }

    /// Returns the pooled transaction that `request` describes, with another price and gas limit.
    pub(crate) fn resent(
        &self,
        request: &TransactionRequest,
        price: Option<u128>,
        gas: Option<u64>,
    ) -> Result<TransactionRequest, Rejection> {
        let (sender, nonce) = (self.sender_of(request), request.nonce.unwrap_or_default());
        let to = request.to.and_then(|kind| kind.to().copied());
        let waiting = self
            .pool
            .by_nonce(sender, nonce)
            .map(|waiting| &waiting.envelope);
        let described = waiting.filter(|&waiting| {
            (to.is_none() || to == waiting.to())
                && request.value.is_none_or(|value| value == waiting.value())
                && request
                    .input
                    .input()
                    .is_none_or(|input| input == waiting.input())
        });
        let waiting = described.ok_or_else(|| {
            Rejection::InvalidValue(format!(
                "transaction of {sender} with nonce {nonce} not found in the pool"
            ))
        })?;
        let mut again = TransactionRequest::from_transaction(waiting.clone());
        (again.from, again.gas) = (Some(sender), gas.or(again.gas));
        if again.gas_price.is_some() {
            again.gas_price = price.or(again.gas_price);
        } else if price.is_some() {
            (again.max_fee_per_gas, again.max_priority_fee_per_gas) = (price, price);
        }
        Ok(again)
    }
}
