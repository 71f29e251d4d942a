//! `anvil_dealERC20` and `anvil_setERC20Allowance`: write the storage slot of a token that `balanceOf` or `allowance`
//! reads (ERC-20).
//!
//! The slot is found by trial, as in anvil: each slot that the call reads is overridden, until the call returns the new
//! value. Only the slot and its value go into the log.

use super::tenderly::Accounts;
use crate::{
    context::{
        call::{Call, RpcResult},
        execution::with_context,
    },
    methods::{
        forked::with_facts,
        table::{Method, methods},
    },
    protocol::{error::RpcError, format::Json, params::Number},
};
use alloy::{
    primitives::{Address, B256, Bytes, U256},
    rpc::types::{
        TransactionRequest,
        state::{AccountOverride, StateOverride},
    },
    sol,
    sol_types::SolCall as _,
};
use praline_chain::{
    command::Cheat,
    evm::call::{CallContext, call as run_call, create_access_list},
    view::View,
};
use serde_json::json;

pub(super) const METHODS: &[Method] = methods![
    cheat "anvil_dealERC20" | "anvil_dealErc20" | "anvil_setERC20Balance" | "hardhat_dealERC20" => deal;
    cheat "tenderly_setErc20Balance" => deal_as_tenderly;
    cheat "anvil_setERC20Allowance" | "anvil_setErc20Allowance" => set_allowance;
];

sol! {
    function balanceOf(address account) external view returns (uint256);
    function allowance(address owner, address spender) external view returns (uint256);
}

async fn deal(
    call: Call,
    account: Address,
    token: Address,
    Number(balance): Number<U256>,
) -> RpcResult {
    let input = balanceOfCall { account }.abi_encode();
    write(&call, token, input.into(), balance, "balance").await
}

/// Does the same with Tenderly's order of parameters, for one account or several.
async fn deal_as_tenderly(
    call: Call,
    token: Address,
    Accounts(accounts): Accounts,
    Number(balance): Number<U256>,
) -> RpcResult {
    for account in accounts {
        deal(call.clone(), account, token, Number(balance)).await?;
    }
    Ok(Json::null())
}

async fn set_allowance(
    call: Call,
    owner: Address,
    spender: Address,
    token: Address,
    Number(allowance): Number<U256>,
) -> RpcResult {
    let input = allowanceCall { owner, spender }.abi_encode();
    write(&call, token, input.into(), allowance, "allowance").await
}

/// Writes the slot that the token reads for `input`.
async fn write(call: &Call, token: Address, input: Bytes, value: U256, what: &str) -> RpcResult {
    let call_gas = call.node.limits.call_gas.of(call.group());
    let hint = json!({ "to": token, "data": input }).to_string();
    let find = move |view: &View| {
        let chain = view.chain();
        let header = &chain.head().header;
        with_context(view, header, chain.state(), call_gas, |context| {
            find_slot(context, token, &input, value)
        })
    };
    let read = |call: Call| {
        let find = find.clone();
        async move { call.run_on_view(find).await }
    };
    let slot = with_facts(call, Some(hint), read).await?.ok_or_else(|| {
        // This is anvil's text.
        RpcError::server(format!("Unable to set ERC20 {what}, no slot found"))
    })?;
    let cheat = Cheat::SetStorageAt {
        address: token,
        slot,
        value,
    };
    call.done(cheat).await
}

/// Finds the slot that determines the result of a call.
fn find_slot(
    context: &CallContext<'_>,
    token: Address,
    input: &Bytes,
    value: U256,
) -> Result<Option<U256>, RpcError> {
    let request = TransactionRequest::default()
        .to(token)
        .input(input.clone().into());
    let (touched, _, _) = create_access_list(context, &request, None)?;
    let own = touched.0.iter().filter(|item| item.address == token);
    for slot in own.flat_map(|item| &item.storage_keys) {
        // A matching value may be a coincidence, so a second one is tested.
        let returns = |wanted: U256| returns_value(context, &request, token, *slot, wanted);
        if returns(value) && returns(value ^ U256::from(1)) {
            return Ok(Some((*slot).into()));
        }
    }
    Ok(None)
}

/// Returns whether the call returns the value of the slot.
fn returns_value(
    context: &CallContext<'_>,
    request: &TransactionRequest,
    token: Address,
    slot: B256,
    wanted: U256,
) -> bool {
    let overridden = AccountOverride {
        state_diff: Some(std::iter::once((slot, B256::from(wanted))).collect()),
        ..AccountOverride::default()
    };
    let overrides: StateOverride = std::iter::once((token, overridden)).collect();
    run_call(context, request, Some(&overrides), None)
        .is_ok_and(|result| result.output.as_ref() == B256::from(wanted).as_slice())
}
