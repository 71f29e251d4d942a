//! Computes a transaction's intrinsic gas (Yellow Paper 6.2; EIP-2028, 2780, 2930, 3860, 7623, 7702, 7976, 7981).

use super::environment::spec_id;
use crate::{spec::ForkRules, transaction::SignedTransaction};
use alloy::{
    consensus::Transaction as _,
    primitives::{Address, TxKind, U256},
};
use revm::context_interface::cfg::{GasParams, gas_params::Eip2780TxInfo};

/// The least gas that a transaction costs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IntrinsicGas {
    /// The gas charged before the first instruction.
    pub initial: u64,
    /// The least gas charged in total (EIP-7623); 0 before Prague.
    pub(crate) floor: u64,
}

/// Returns the transaction's intrinsic gas by these rules.
pub fn intrinsic_gas(signed: &SignedTransaction, rules: &ForkRules) -> IntrinsicGas {
    let (params, transaction) = (GasParams::new_spec(spec_id(rules)), &signed.envelope);
    let (accounts, slots) = transaction.access_list().map_or((0, 0), |list| {
        (
            list.len() as u64,
            list.iter().map(|item| item.storage_keys.len() as u64).sum(),
        )
    });
    let authorizations = transaction.authorization_list().map_or(0, <[_]>::len) as u64;
    let gas = params.initial_tx_gas(
        transaction.input(),
        transaction.is_create(),
        accounts,
        slots,
        authorizations,
        transfer(
            rules,
            signed.sender,
            transaction.kind(),
            transaction.value(),
        ),
    );
    IntrinsicGas {
        initial: gas.initial_total_gas(),
        floor: gas.floor_gas(),
    }
}

/// Returns the intrinsic gas of a call without data and lists: the least that any call with these parties costs.
pub fn transfer_gas(rules: &ForkRules, from: Address, to: TxKind, value: U256) -> u64 {
    let params = GasParams::new_spec(spec_id(rules));
    let gas = params.initial_tx_gas(&[], false, 0, 0, 0, transfer(rules, from, to, value));
    gas.initial_total_gas()
}

/// Returns what the base cost depends on, where the rules have EIP-2780.
fn transfer(rules: &ForkRules, from: Address, to: TxKind, value: U256) -> Option<Eip2780TxInfo> {
    rules.has_state_gas().then_some(Eip2780TxInfo {
        value,
        is_self_transfer: to == TxKind::Call(from),
    })
}
