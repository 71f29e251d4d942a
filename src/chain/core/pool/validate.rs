//! Rules of admission for transactions: on their own, against the sender's account, and against the next block's fees.
//!
//! The order of the checks and the messages are those of geth's `core/txpool/validation.go` and
//! `core/state_transition.go`. The functions are pure. Callers run them before they insert a transaction into the pool,
//! cheap ones first.

#[cfg(test)]
mod tests;

use super::geth;
use crate::{
    Rejection,
    block::BYTES_ROOM,
    evm::{environment::initcode_limit, intrinsic::intrinsic_gas},
    spec::{ChainSpec, ForkRules, Hardfork},
    state::{AccountInfo, StateError, StateRead},
    transaction::SignedTransaction,
};
use alloy::{
    consensus::{Transaction as _, Typed2718 as _},
    eips::Encodable2718 as _,
    primitives::{KECCAK256_EMPTY, U256},
};

/// The largest transaction in bytes, without its blobs. A block must have room for it and its string header.
const TRANSACTION_BYTES_MAX: usize = BYTES_ROOM - 9;

/// The rules for transactions of all senders.
#[derive(Clone, Copy, Debug)]
pub struct Rules<'a> {
    /// The chain's limits.
    pub spec: &'a ChainSpec,
    /// The rules of the next block.
    pub forks: ForkRules,
    /// The current chain id.
    pub chain_id: u64,
    /// The gas limit of the next block.
    pub block_gas_limit: u64,
    /// The lowest price of a unit of gas, wei.
    pub min_gas_price: u128,
}

/// Checks that need neither a state nor a block: type, chain id, limits, intrinsic gas, and the rules of the type's
/// EIP.
pub fn stateless(transaction: &SignedTransaction, rules: &Rules<'_>) -> Result<(), Rejection> {
    let envelope = &transaction.envelope;
    rules.forks.family.check_type(transaction)?;
    if transaction.is_deposit() {
        return limits(transaction, rules);
    }
    if rules.spec.local.habits.has_geths_limits {
        geth::check_alone(transaction, &rules.forks)?;
    }
    type_allowed(envelope.ty(), &rules.forks)?;
    if let Some(got) = envelope.chain_id()
        && got != rules.chain_id
        && !rules.spec.local.habits.accepts_any_chain_id
        && !rules.spec.local.habits_in_force.contracts_see_chain_one
    {
        return Err(Rejection::WrongChainId {
            got,
            want: rules.chain_id,
        });
    }
    limits(transaction, rules)?;
    if transaction.tip_cap() > transaction.fee_cap() {
        return Err(Rejection::TipAboveFeeCap {
            address: transaction.sender,
            tip: transaction.tip_cap(),
            max_fee: transaction.fee_cap(),
        });
    }
    if transaction.fee_cap() < rules.min_gas_price {
        return Err(Rejection::Underpriced {
            got: transaction.fee_cap(),
            needed: rules.min_gas_price,
        });
    }
    let (gas, needed) = (
        envelope.gas_limit(),
        intrinsic_gas(transaction, &rules.forks),
    );
    if gas < needed.initial {
        return Err(Rejection::IntrinsicGasTooLow {
            gas,
            needed: needed.initial,
        });
    }
    if gas < needed.floor {
        return Err(Rejection::FloorDataGas {
            gas,
            needed: needed.floor,
        });
    }
    // The reservoir pays for state alone (EIP-8037).
    let (least, cap) = (
        needed.initial.max(needed.floor),
        rules.spec.gas_caps(&rules.forks).execution,
    );
    if least > cap {
        return Err(Rejection::InvalidTransaction(format!(
            "intrinsic gas too high: {least} is above the cap of {cap} on execution gas"
        )));
    }
    if rules.spec.local.habits.has_geths_limits && transaction.tip_cap() == 0 {
        return Err(Rejection::InvalidTransaction(
            "transaction gas price below minimum: gas tip cap 0, minimum needed 1".into(),
        ));
    }
    blobs(transaction, &rules.forks)?;
    if envelope.authorization_list().is_some_and(<[_]>::is_empty) {
        return Err(Rejection::InvalidTransaction(
            "set code tx must have at least one authorization tuple".into(),
        ));
    }
    Ok(())
}

/// Checks that the nonce is not used yet.
pub fn against_nonce(
    transaction: &SignedTransaction,
    account: Option<&AccountInfo>,
) -> Result<(), Rejection> {
    let nonce = account.map_or(0, |account| account.nonce);
    if transaction.nonce() < nonce {
        return Err(Rejection::NonceTooLow {
            next: nonce,
            got: transaction.nonce(),
        });
    }
    Ok(())
}

/// Checks that a transaction with blobs and one without do not replace each other. `waiting` is the sender's
/// transaction with the same nonce. geth has one pool for each kind, and an account uses only one of them at a time.
pub fn against_waiting(
    transaction: &SignedTransaction,
    waiting: Option<&SignedTransaction>,
) -> Result<(), Rejection> {
    if waiting.is_some_and(|waiting| waiting.is_blob() != transaction.is_blob()) {
        return Err(Rejection::InvalidTransaction(
            "address already reserved: a transaction with blobs and one without do not replace each other"
                .into(),
        ));
    }
    Ok(())
}

/// Checks that the sender can pay for gas and value.
pub fn funds(
    transaction: &SignedTransaction,
    account: Option<&AccountInfo>,
) -> Result<(), Rejection> {
    let balance = account.map_or(U256::ZERO, |account| account.balance);
    let cost = transaction.max_cost();
    if balance < cost {
        return Err(Rejection::InsufficientFunds { balance, cost });
    }
    Ok(())
}

/// Returns whether the account is a contract, for which no key exists (EIP-3607). A delegation (EIP-7702) and
/// mocks do not count. Callers skip this check for impersonated accounts.
pub fn sender_has_code(
    state: &dyn StateRead,
    account: Option<&AccountInfo>,
) -> Result<bool, StateError> {
    match account {
        Some(account) if account.code_hash != KECCAK256_EMPTY => {
            let code = state.code(account.code_hash)?;
            let is_mocked = crate::mocks::is_mocked_eoa(code.original_byte_slice());
            Ok(!code.is_empty() && !code.is_eip7702() && !is_mocked)
        }
        _ => Ok(false),
    }
}

/// Checks the fee caps against a block's base fee and blob base fee. With lower caps a transaction can wait in the
/// pool, as in geth, but cannot be mined now.
pub fn against_fees(
    transaction: &SignedTransaction,
    base_fee: u64,
    blob_base_fee: u128,
) -> Result<(), Rejection> {
    if transaction.effective_tip(base_fee).is_none() {
        return Err(Rejection::FeeCapTooLow {
            address: transaction.sender,
            max_fee: transaction.fee_cap(),
            base_fee,
        });
    }
    match transaction.envelope.max_fee_per_blob_gas() {
        Some(max_fee) if max_fee < blob_base_fee => Err(Rejection::BlobFeeCapTooLow {
            address: transaction.sender,
            max_fee,
            base_fee: blob_base_fee,
        }),
        _ => Ok(()),
    }
}

/// Checks that the fork has this EIP-2718 type.
pub(crate) fn type_allowed(tx_type: u8, rules: &ForkRules) -> Result<(), Rejection> {
    let needed = match tx_type {
        0 => Hardfork::Frontier,
        1 => Hardfork::Berlin,
        2 => Hardfork::London,
        3 => Hardfork::Cancun,
        _ => Hardfork::Prague,
    };
    if rules.is_active(needed) {
        return Ok(());
    }
    Err(Rejection::TypeNotSupported {
        tx_type,
        needed: needed.name().into(),
    })
}

fn limits(transaction: &SignedTransaction, rules: &Rules<'_>) -> Result<(), Rejection> {
    let (spec, envelope) = (rules.spec, &transaction.envelope);
    if envelope.is_create() && rules.forks.is_active(Hardfork::Shanghai) {
        let limit = initcode_limit(spec, &rules.forks);
        let size = envelope.input().len();
        if size > limit {
            return Err(Rejection::InitcodeTooLarge { size, limit });
        }
    }
    let size = envelope.encode_2718_len();
    if size > TRANSACTION_BYTES_MAX {
        // The message is geth's.
        return Err(Rejection::InvalidTransaction(format!(
            "oversized data: transaction size {size}, limit {TRANSACTION_BYTES_MAX}"
        )));
    }
    let gas = envelope.gas_limit();
    let cap = spec.gas_caps(&rules.forks).transaction;
    if gas > cap {
        return Err(Rejection::GasLimitTooHigh { cap, gas });
    }
    if gas > spec.gas_in_block(rules.block_gas_limit) {
        return Err(Rejection::ExceedsBlockGasLimit);
    }
    if envelope.nonce() == u64::MAX {
        return Err(Rejection::NonceMax(transaction.sender));
    }
    Ok(())
}

fn blobs(transaction: &SignedTransaction, rules: &ForkRules) -> Result<(), Rejection> {
    let Some(hashes) = transaction.envelope.blob_versioned_hashes() else {
        return Ok(());
    };
    if hashes.is_empty() {
        return Err(Rejection::InvalidTransaction(
            "blobless blob transaction".into(),
        ));
    }
    if transaction.envelope.max_fee_per_blob_gas() == Some(0) {
        return Err(Rejection::InvalidTransaction(
            "transaction gas price below minimum: blob fee cap 0, minimum needed 1".into(),
        ));
    }
    let permitted = rules.blobs.map_or(0, |params| params.max_blobs_per_tx);
    if hashes.len() as u64 > permitted {
        return Err(Rejection::InvalidTransaction(format!(
            "too many blobs in transaction: have {}, permitted {permitted}",
            hashes.len()
        )));
    }
    if !transaction.has_known_blob_version() {
        return Err(Rejection::InvalidTransaction(
            "blob has invalid hash version".into(),
        ));
    }
    Ok(())
}
