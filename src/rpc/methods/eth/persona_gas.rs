//! Applies the gas estimate, its check of the value and the gas cap of `--like` to requests.
//!
//! These settings are not part of the chain spec, so an existing chain can start with any persona.

use super::transactions::next_rules;
use crate::{
    context::{call::Call, execution::at},
    methods::forked::with_facts,
    protocol::{error::RpcError, limits::CallGas},
};
use alloy::{
    consensus::Transaction as _,
    eips::{BlockId, eip7825::MAX_TX_GAS_LIMIT_OSAKA},
    primitives::U256,
    rpc::types::{TransactionRequest, state::StateOverride},
};
use praline_chain::{
    Rejection,
    command::Write,
    evm::{
        call::{CallContext, CallError, Precision, estimate_gas_to},
        trace::TracedCall,
    },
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

/// Returns the limit on the gas of a call that may name its own.
pub(super) fn call_gas(call: &Call, named_gas: Option<u64>) -> CallGas {
    let mut limit = call.node.limits.call_gas.of(call.group());
    if call.node.persona().grants_call_gas && limit.takes_any_block && !limit.is_fixed {
        limit.least = limit.least.max(named_gas.unwrap_or(0));
    }
    limit
}

/// Gives a request without `from` the persona's default sender, if it has one.
pub(super) fn default_sender(call: &Call, request: &mut TransactionRequest) {
    if request.from.is_none() && call.node.persona().sponsors_calls {
        request.from = call.backend.local().accounts().first().copied();
    }
}

/// Completes a call as the persona does: with its default sender and gas, and with the ether that the sender lacks.
pub(crate) async fn complete_call(
    call: &Call,
    mut asked: TracedCall,
    id: BlockId,
) -> Result<TracedCall, RpcError> {
    let (request, call_gas) = (
        &mut asked.request,
        call.node.limits.call_gas.of(call.group()),
    );
    default_sender(call, request);
    if request.gas.is_none() && !call_gas.is_fixed {
        request.gas = exceeded_cap(call, Some(call_gas.least))
            .await?
            .map(|(_, cap)| cap);
    }
    let (value, price) = (
        request.value.unwrap_or_default(),
        request.fee_cap().unwrap_or_default(),
    );
    if !call.node.persona().sponsors_calls || (value.is_zero() && price == 0) {
        return Ok(asked);
    }
    let (sender, gas) = (request.from.unwrap_or_default(), request.gas);
    let read = move |context: &CallContext<'_>| {
        let account = context.state.account(sender)?.unwrap_or_default();
        Ok((account.balance, gas.unwrap_or(context.gas_cap)))
    };
    let (balance, gas) = call
        .run_on_view(move |view| at(view, id, call_gas, read))
        .await?;
    let cost = value.saturating_add(U256::from(gas) * U256::from(price));
    if balance < cost {
        let overrides = asked.state.get_or_insert_default();
        overrides
            .entry(sender)
            .or_default()
            .balance
            .get_or_insert(cost);
    }
    Ok(asked)
}

/// Rejects the estimate of a value that a named sender lacks, as geth does. With a price, the estimate itself does that.
pub(super) fn check_value(
    context: &CallContext<'_>,
    request: &TransactionRequest,
    overrides: Option<&StateOverride>,
) -> Result<(), RpcError> {
    let value = request.value.filter(|value| !value.is_zero());
    let (Some(address), Some(want), None) = (request.from, value, request.fee_cap()) else {
        return Ok(());
    };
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
    let default_gas = chain.spec().dev.default_transaction_gas;
    if let Some(gas) = default_gas
        && !is_outdated(call, gas).await?
    {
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
        estimated => Ok(estimated.ok().max(default_gas)),
    }
}

/// Returns whether `gas` is the persona's default, and the rules have the higher prices of new state (EIP-8037).
async fn is_outdated(call: &Call, gas: u64) -> Result<bool, RpcError> {
    let mut defaults = call.node.persona().defaults.iter();
    let is_default = defaults
        .any(|(key, text)| *key == "chain.default_transaction_gas" && text.parse() == Ok(gas));
    Ok(is_default && next_rules(call).await?.has_state_gas())
}
