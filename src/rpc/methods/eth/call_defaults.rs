//! Completes and checks a call or an estimate by the node's conventions.

use crate::{
    context::{call::Call, execution::at},
    protocol::error::RpcError,
};
use alloy::{
    eips::{BlockId, eip7825::MAX_TX_GAS_LIMIT_OSAKA},
    primitives::U256,
    rpc::types::{TransactionRequest, state::StateOverride},
};
use praline_chain::{
    Rejection,
    evm::{
        call::{CallContext, CallError},
        trace::TracedCall,
    },
};

/// Rejects a call or an estimate above the node's cap, with Hardhat's message.
pub(super) async fn check_call(call: &Call, request: &TransactionRequest) -> Result<(), RpcError> {
    match exceeded_cap(call, request.gas).await? {
        Some((gas, cap)) => Err(RpcError::server(format!(
            "transaction gas limit ({gas}) is greater than the cap ({cap})"
        ))),
        None => Ok(()),
    }
}

/// Returns the gas up to which an estimate may go, if that can be more than its block's limit.
pub(super) async fn raised_estimate_gas(call: &Call, id: BlockId) -> Result<Option<u64>, RpcError> {
    let goes_beyond = call.node.conventions.estimates_beyond_block;
    if !id.is_latest() && !goes_beyond {
        return Ok(None);
    }
    // The transaction will be in the next block, which may have more gas than the latest one.
    let chain = call.chain().await?;
    let [latest, next] = [
        chain.head().header.gas_limit,
        chain.settings().block_gas_limit,
    ]
    .map(|limit| chain.spec().gas_in_block(limit));
    let gas = if goes_beyond {
        next.max(call.node.limits().call_gas.least)
    } else {
        next
    };
    Ok((gas > latest).then_some(gas))
}

/// Gives a request without `from` the node's default sender, if it has one.
pub(super) fn default_sender(call: &Call, request: &mut TransactionRequest) {
    if request.from.is_none() && call.node.conventions.sponsors_calls {
        request.from = call.backend.local().accounts().first().copied();
    }
}

/// Completes a call with the default sender and gas, and with the ether that the sender lacks.
pub(crate) async fn complete_call(
    call: &Call,
    mut asked: TracedCall,
    id: BlockId,
) -> Result<TracedCall, RpcError> {
    let (request, call_gas) = (
        &mut asked.request,
        call.node.limits().call_gas.of(call.group()),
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
    if !call.node.conventions.sponsors_calls || (value.is_zero() && price == 0) {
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

/// Rejects the estimate of a value that a named sender lacks, as geth does. With a price, the
/// estimate itself does that.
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

/// Returns the gas and the hardfork's cap (EIP-7825), if the node enforces the cap and the gas
/// exceeds it.
async fn exceeded_cap(call: &Call, gas: Option<u64>) -> Result<Option<(u64, u64)>, RpcError> {
    let may_exceed = |gas: &u64| *gas > MAX_TX_GAS_LIMIT_OSAKA && call.node.conventions.caps_gas;
    let Some(gas) = gas.filter(may_exceed) else {
        return Ok(None);
    };
    let cap = call
        .chain()
        .await?
        .exceeded_gas_cap(gas, call.backend.now_ms());
    Ok(cap.map(|cap| (gas, cap)))
}
