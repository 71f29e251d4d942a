//! Applies the gas estimate, its check of the value and the gas cap of `--like` to requests.
//!
//! These settings are not part of the chain spec, so an existing chain can start with any persona.

use super::transactions::next_rules;
use crate::{
    context::{call::Call, execution::at},
    methods::forked::with_facts,
    protocol::error::RpcError,
};
use alloy::{
    consensus::Transaction as _,
    eips::{BlockId, eip7825::MAX_TX_GAS_LIMIT_OSAKA},
    rpc::types::{TransactionRequest, state::StateOverride},
};
use praline_chain::{
    Rejection,
    command::Write,
    evm::call::{CallContext, CallError, Precision, estimate_gas_to},
    view::View,
};
use std::sync::Arc;

/// Gives a transaction without `gas` the persona's estimate, and checks its gas against the persona's cap.
pub(super) async fn prepare(call: &Call, write: &mut Write) -> Result<(), RpcError> {
    let gas = match write {
        Write::Unsigned(request) | Write::Permitted { request, .. } => {
            if request.gas.is_none() {
                request.gas = estimate(call, request).await?;
            }
            request.gas
        }
        Write::Transaction(signed) if !signed.is_deposit() => Some(signed.envelope.gas_limit()),
        _ => None,
    };
    match exceeded_cap(call, gas).await? {
        Some((gas, cap)) => Err(Rejection::GasLimitTooHigh { cap, gas }.into()),
        None => Ok(()),
    }
}

/// Rejects a call or an estimate above the persona's cap, with Hardhat's message.
pub(super) async fn check_call(call: &Call, request: &TransactionRequest) -> Result<(), RpcError> {
    match exceeded_cap(call, request.gas).await? {
        Some((gas, cap)) => Err(RpcError::server(format!(
            "transaction gas limit ({gas}) is greater than the cap ({cap})"
        ))),
        None => Ok(()),
    }
}

/// Rejects the estimate of a value that the sender lacks, as geth does. With a price, the estimate itself does that.
pub(super) fn check_value(
    context: &CallContext<'_>,
    request: &TransactionRequest,
    overrides: Option<&StateOverride>,
) -> Result<(), RpcError> {
    let value = request.value.filter(|value| !value.is_zero());
    let (Some(want), None) = (value, request.fee_cap()) else {
        return Ok(());
    };
    let address = request.from.unwrap_or_default();
    let have = match overrides.and_then(|overrides| overrides.get(&address)?.balance) {
        Some(balance) => balance,
        None => context.state.account(address)?.unwrap_or_default().balance,
    };
    if have < want {
        return Err(CallError::Rejected(Rejection::InsufficientFundsForCall {
            address,
            have,
            want,
        })
        .into());
    }
    Ok(())
}

/// Returns the gas and the hardfork's cap (EIP-7825), if the persona enforces the cap and the gas exceeds it.
async fn exceeded_cap(call: &Call, gas: Option<u64>) -> Result<Option<(u64, u64)>, RpcError> {
    let may_exceed = |gas: &u64| *gas > MAX_TX_GAS_LIMIT_OSAKA && call.node.persona().caps_gas;
    let Some(gas) = gas.filter(may_exceed) else {
        return Ok(None);
    };
    let cap = next_rules(call).await?.gas_caps().transaction;
    let has_limits = call.backend.local().spec().limits.block_gas_limit;
    Ok((has_limits && gas > cap).then_some((gas, cap)))
}

/// Returns `None` if the replica chooses the gas: it has the default precision, and reports a failed estimate.
async fn estimate(call: &Call, request: &TransactionRequest) -> Result<Option<u64>, RpcError> {
    let precision = call.node.persona().estimates;
    if precision == Precision::Tolerant {
        return Ok(None);
    }
    let chain = call.chain().await?;
    if chain.spec().dev.default_transaction_gas.is_some() {
        return Ok(None);
    }
    let request = Arc::new(TransactionRequest {
        from: request.from.or_else(|| chain.accounts().first().copied()),
        ..request.clone()
    });
    let hint = chain
        .fork()
        .and_then(|_| serde_json::to_string(&request).ok());
    let call_gas = call.node.limits.call_gas.of(call.group());
    let run = |call: Call| {
        let request = Arc::clone(&request);
        let run = move |view: &View| {
            at(view, BlockId::pending(), call_gas, |context| {
                Ok(estimate_gas_to(precision, context, &request, None, None, false).result?)
            })
        };
        async move { call.run_on_view(run).await }
    };
    match with_facts(call, hint, run).await {
        Err(error) if error.is_outage() => Err(error),
        estimated => Ok(estimated.ok()),
    }
}
