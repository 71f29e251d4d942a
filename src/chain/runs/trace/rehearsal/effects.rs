//! Lists all that a transaction changes in the state, apart from its fee.
//!
//! Fees are paid before the outermost frame, and refunded and distributed after it. So the ether that moves during that
//! frame is independent of how a network charges them.

use crate::database::StateDatabase;
use alloy::primitives::{Address, B256, KECCAK256_EMPTY, U256, map::AddressMap};
use alloy_evm::eth::EthEvmContext;
use praline_chain_core::state::StateError;
use revm::{
    Database, Inspector,
    interpreter::{CallInputs, CallOutcome, CreateInputs, CreateOutcome},
    state::EvmState,
};
use std::collections::BTreeMap;

/// An inspector that records the balances at the start and at the end of the outermost frame.
#[derive(Debug, Default)]
pub(super) struct Balances {
    /// The number of open frames.
    depth: usize,
    /// The accounts that were loaded by then, among them the sender after its prepayment.
    at_start: AddressMap<U256>,
    at_end: AddressMap<U256>,
}

impl Balances {
    fn enter(&mut self, state: &EvmState) {
        if self.depth == 0 {
            self.at_start = balances(state);
        }
        self.depth += 1;
    }

    fn exit(&mut self, state: &EvmState) {
        self.depth = self.depth.saturating_sub(1);
        if self.depth == 0 {
            self.at_end = balances(state);
        }
    }
}

fn balances(state: &EvmState) -> AddressMap<U256> {
    let accounts = state.iter();
    accounts
        .map(|(address, account)| (*address, account.info.balance))
        .collect()
}

impl<D: Database> Inspector<EthEvmContext<D>> for Balances {
    fn call(&mut self, context: &mut EthEvmContext<D>, _: &mut CallInputs) -> Option<CallOutcome> {
        self.enter(&context.journaled_state.inner.state);
        None
    }

    fn call_end(&mut self, context: &mut EthEvmContext<D>, _: &CallInputs, _: &mut CallOutcome) {
        self.exit(&context.journaled_state.inner.state);
    }

    fn create(
        &mut self,
        context: &mut EthEvmContext<D>,
        _: &mut CreateInputs,
    ) -> Option<CreateOutcome> {
        self.enter(&context.journaled_state.inner.state);
        None
    }

    fn create_end(
        &mut self,
        context: &mut EthEvmContext<D>,
        _: &CreateInputs,
        _: &mut CreateOutcome,
    ) {
        self.exit(&context.journaled_state.inner.state);
    }
}

/// The changes of one account. A destroyed account counts as one that is set to empty.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct AccountEffect {
    /// The ether that it gained, in wei modulo 2^256.
    gain: U256,
    /// Its new nonce.
    nonce: Option<u64>,
    /// The hash of its new code or delegation.
    code: Option<B256>,
    /// The new values of its slots.
    slots: BTreeMap<U256, U256>,
}

/// Returns the accounts that a run has changed. `before` is the state on which it ran.
pub(super) fn effects(
    state: &EvmState,
    balances: &Balances,
    before: &mut StateDatabase<'_>,
) -> Result<BTreeMap<Address, AccountEffect>, StateError> {
    let mut effects = BTreeMap::new();
    for (address, account) in state.iter().filter(|(_, account)| account.is_touched()) {
        let old = before.basic(*address).map_err(|error| error.0)?;
        let old = old.unwrap_or_default();
        let start = *balances.at_start.get(address).unwrap_or(&old.balance);
        let (end, nonce, code, slots) = if account.is_selfdestructed() {
            (U256::ZERO, 0, KECCAK256_EMPTY, BTreeMap::new())
        } else {
            let slots = account.changed_storage_slots();
            let slots = slots.map(|(slot, value)| (*slot, value.present_value()));
            let end = *balances.at_end.get(address).unwrap_or(&start);
            let info = &account.info;
            (end, info.nonce, info.code_hash, slots.collect())
        };
        let effect = AccountEffect {
            gain: end.wrapping_sub(start),
            nonce: (nonce != old.nonce).then_some(nonce),
            code: (code != old.code_hash).then_some(code),
            slots,
        };
        if effect != AccountEffect::default() {
            effects.insert(*address, effect);
        }
    }
    Ok(effects)
}
