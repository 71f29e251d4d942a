//! Applies the DAO fork's irregular state change (EIP-779): the balances of the DAO's accounts go to a refund contract.
//!
//! As in geth, this happens before the block's first transaction.

use super::overlay_database::DatabaseError;
use crate::state::{AccountInfo, StateOverlay, StateRead};
use alloy::primitives::{Address, KECCAK256_EMPTY, U256};
use alloy_evm::eth::dao_fork::{DAO_HARDFORK_ACCOUNTS, DAO_HARDFORK_BENEFICIARY};

/// Moves the balances to the refund contract.
pub(super) fn apply_dao_fork(overlay: &mut StateOverlay) -> Result<(), DatabaseError> {
    let mut drained = U256::ZERO;
    for address in DAO_HARDFORK_ACCOUNTS {
        if let Some(account) = overlay.account(address)? {
            drained = drained.saturating_add(account.balance);
            set_balance(overlay, address, account, U256::ZERO);
        }
    }
    let beneficiary = overlay
        .account(DAO_HARDFORK_BENEFICIARY)?
        .unwrap_or(AccountInfo {
            nonce: 0,
            balance: U256::ZERO,
            code_hash: KECCAK256_EMPTY,
        });
    let balance = beneficiary.balance.saturating_add(drained);
    set_balance(overlay, DAO_HARDFORK_BENEFICIARY, beneficiary, balance);
    Ok(())
}

fn set_balance(overlay: &mut StateOverlay, address: Address, account: AccountInfo, balance: U256) {
    overlay.set_account(address, AccountInfo { balance, ..account });
}
