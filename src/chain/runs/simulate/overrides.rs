//! Applies a caller's account overrides to the state before a block (geth's `StateOverride.Apply`).
//!
//! An overridden account exists from then on, even if it is empty: EIP-161 removes only accounts that a transaction
//! touches.

use super::SimulateError;
use alloy::{
    primitives::{Address, KECCAK256_EMPTY, U256},
    rpc::types::state::{AccountOverride, StateOverride},
};
use praline_chain_core::state::{AccountInfo, StateOverlay, StateRead as _};

/// Applies the overrides to `overlay`.
pub(super) fn apply(
    overrides: &StateOverride,
    overlay: &mut StateOverlay,
) -> Result<(), SimulateError> {
    for (address, account) in overrides {
        apply_account(*address, account, overlay)?;
    }
    Ok(())
}

fn apply_account(
    address: Address,
    account: &AccountOverride,
    overlay: &mut StateOverlay,
) -> Result<(), SimulateError> {
    let diff = account.state_diff.iter().flatten();
    let touched = account.nonce.is_some()
        || account.balance.is_some()
        || account.code.is_some()
        || account.state.is_some()
        || diff.clone().next().is_some();
    if !touched {
        return Ok(());
    }
    let mut info = overlay.account(address)?.unwrap_or(AccountInfo {
        nonce: 0,
        balance: U256::ZERO,
        code_hash: KECCAK256_EMPTY,
    });
    if let Some(nonce) = account.nonce {
        info.nonce = nonce;
    }
    if let Some(balance) = account.balance {
        info.balance = balance;
    }
    if let Some(code) = &account.code {
        info.code_hash = overlay.add_code(code.clone());
    }
    overlay.set_account(address, info);
    if account.state.is_some() {
        overlay.clear_storage(address);
    }
    for (slot, value) in account.state.iter().flatten().chain(diff) {
        overlay.set_storage(address, (*slot).into(), (*value).into());
    }
    Ok(())
}
