//! Converts requests to revm's transactions, and revm's errors to geth's messages.

use super::{CallContext, CallError};
use alloy::{
    primitives::{Address, B256, TxKind, U256},
    rpc::types::TransactionRequest,
};
use praline_chain_core::{rejection::Rejection, spec::Hardfork, transaction::fill};
use revm::{
    context::{TxEnv, result::InvalidTransaction},
    context_interface::either::Either,
};

/// Converts a request to a transaction without gas and nonce, which the executor sets. Missing fees are zero.
pub(crate) fn transaction(request: &TransactionRequest, chain_id: u64) -> Result<TxEnv, Rejection> {
    fill::check(request, chain_id)?;
    let blob_hashes: Vec<B256> = match (&request.blob_versioned_hashes, &request.sidecar) {
        (Some(hashes), _) => hashes.clone(),
        (None, Some(sidecar)) => sidecar.versioned_hashes().collect(),
        (None, None) => Vec::new(),
    };
    let tx_type = if request.authorization_list.is_some() {
        4
    } else if !blob_hashes.is_empty() {
        3
    } else if request.has_eip1559_fields() {
        2
    } else {
        u8::from(request.access_list.is_some())
    };
    let kind = request.to.unwrap_or(TxKind::Create);
    if kind.is_create() && tx_type >= 3 {
        return Err(Rejection::InvalidTransaction(
            if tx_type == 3 {
                "blob transaction of type create"
            } else {
                "EIP-7702 transaction cannot be used to create contract"
            }
            .into(),
        ));
    }
    let tip = request.max_priority_fee_per_gas.or(request.gas_price);
    Ok(TxEnv {
        tx_type,
        caller: request.from.unwrap_or_default(),
        gas_limit: 0,
        gas_price: request.fee_cap().unwrap_or_default(),
        kind,
        value: request.value.unwrap_or_default(),
        data: request.input.input().cloned().unwrap_or_default(),
        nonce: 0,
        chain_id: Some(chain_id),
        access_list: request.access_list.clone().unwrap_or_default(),
        gas_priority_fee: (tx_type >= 2).then(|| tip.unwrap_or_default()),
        blob_hashes,
        max_fee_per_blob_gas: request.max_fee_per_blob_gas.unwrap_or_default(),
        authorization_list: request
            .authorization_list
            .iter()
            .flatten()
            .map(|authorization| Either::Left(authorization.clone()))
            .collect(),
    })
}

/// Returns the nonce for a run that checks none: the sender's own, or the highest that revm accepts.
///
/// Under EIP-8037 a creation pays for a new account, and revm derives its address from the transaction's nonce.
pub(crate) fn unchecked_nonce(sender_nonce: u64) -> u64 {
    sender_nonce.min(u64::MAX - 1)
}

/// Returns the gas price that [`fill::fill`] gives to a transaction without a fee cap. `base_fee`: that of its block.
pub(super) fn default_price(
    context: &CallContext<'_>,
    request: &TransactionRequest,
    base_fee: u64,
) -> u128 {
    let dev = &context.spec.dev;
    let has_london = context
        .spec
        .rules(context.header)
        .is_active(Hardfork::London);
    let is_old = match request.transaction_type {
        Some(tx_type) => tx_type < 2,
        None => !has_london,
    };
    let tip = request
        .max_priority_fee_per_gas
        .unwrap_or_else(|| fill::suggested_tip(dev.suggested_tip, context.min_gas_price, base_fee));
    match dev.default_gas_price {
        Some(price) if is_old => price.max(base_fee.into()).max(context.min_gas_price),
        _ => tip.saturating_add(base_fee.into()),
    }
}

/// The values of the block that appear in error messages.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    pub(crate) base_fee: u64,
    pub(crate) initcode_size: usize,
}

/// Converts revm's error for an invalid transaction to geth's.
pub(crate) fn refusal(error: InvalidTransaction, transaction: &TxEnv, limits: Limits) -> CallError {
    let address = transaction.caller;
    let refused = |reason: &str| Rejection::InvalidTransaction(reason.to_owned());
    CallError::Rejected(match error {
        InvalidTransaction::PriorityFeeGreaterThanMaxFee => Rejection::TipAboveFeeCap {
            address,
            tip: transaction.gas_priority_fee.unwrap_or_default(),
            max_fee: transaction.gas_price,
        },
        InvalidTransaction::GasPriceLessThanBasefee => Rejection::FeeCapTooLow {
            address,
            max_fee: transaction.gas_price,
            base_fee: limits.base_fee,
        },
        InvalidTransaction::CallGasCostMoreThanGasLimit {
            initial_gas,
            gas_limit,
        } => Rejection::IntrinsicGasTooLow {
            gas: gas_limit,
            needed: initial_gas,
        },
        InvalidTransaction::GasFloorMoreThanGasLimit {
            gas_floor,
            gas_limit,
        } => Rejection::FloorDataGas {
            gas: gas_limit,
            needed: gas_floor,
        },
        InvalidTransaction::LackOfFundForMaxFee { fee, balance } => {
            insufficient_funds(address, *balance, *fee)
        }
        InvalidTransaction::OverflowPaymentInTransaction => {
            refused("insufficient funds for gas * price + value: the cost exceeds 256 bits")
        }
        InvalidTransaction::CreateInitCodeSizeLimit => Rejection::InitcodeTooLarge {
            size: transaction.data.len(),
            limit: limits.initcode_size,
        },
        InvalidTransaction::BlobGasPriceGreaterThanMax {
            block_blob_gas_price,
            tx_max_fee_per_blob_gas,
        } => Rejection::BlobFeeCapTooLow {
            address,
            max_fee: tx_max_fee_per_blob_gas,
            base_fee: block_blob_gas_price,
        },
        InvalidTransaction::TooManyBlobs { max, have } => refused(&format!(
            "too many blobs in transaction: have {have}, permitted {max}"
        )),
        InvalidTransaction::BlobVersionNotSupported => refused("blob has invalid hash version"),
        InvalidTransaction::EmptyAuthorizationList => {
            refused("EIP-7702 transaction with empty auth list")
        }
        InvalidTransaction::Eip4844NotSupported => not_supported(3, "cancun"),
        InvalidTransaction::Eip7702NotSupported => not_supported(4, "prague"),
        other => refused(&other.to_string()),
    })
}

/// Returns the error for a sender that has less than the call may cost.
pub(super) fn insufficient_funds(address: Address, have: U256, want: U256) -> Rejection {
    Rejection::InsufficientFundsForCall {
        address,
        have,
        want,
    }
}

fn not_supported(tx_type: u8, needed: &str) -> Rejection {
    Rejection::TypeNotSupported {
        tx_type,
        needed: needed.to_owned(),
    }
}
