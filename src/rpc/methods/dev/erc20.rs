//! `anvil_dealERC20` and `anvil_setERC20Allowance`: write the storage slot of a token that `balanceOf` or `allowance`
//! reads (ERC-20).
//!
//! The slot is found by trial, as in anvil: each slot that the call reads is overridden, until the call returns the new
//! value. Only the slot and its value go into the log.

use crate::{
    context::{
        call::{Call, RpcResult},
        execution::with_context,
    },
    methods::{
        forked::with_facts,
        table::{Method, methods},
    },
    protocol::{error::RpcError, params::Number},
};
use alloy::{
    primitives::{Address, B256, Bytes, U256},
    rpc::types::{
        TransactionRequest,
        state::{AccountOverride, StateOverride},
    },
    sol,
    sol_types::{SolCall as _, SolValue as _},
};
use praline_chain::{
    command::Cheat,
    evm::call::{CallContext, call as run_call, create_access_list},
    spec::{ForkSchedule, Hardfork},
    view::View,
};
use std::borrow::Cow;

pub(super) const METHODS: &[Method] = methods![
    cheat "anvil_dealERC20" | "anvil_dealErc20" | "anvil_setERC20Balance" | "hardhat_dealERC20" => deal;
    cheat "anvil_setERC20Allowance" | "anvil_setErc20Allowance" => set_allowance;
];

sol! {
    function balanceOf(address account) external view returns (uint256);
    function allowance(address owner, address spender) external view returns (uint256);
}

/// The new value of a balance or an allowance.
#[derive(Clone, Copy, Debug)]
pub(super) enum Amount {
    Exact(U256),
    /// The current value plus this one.
    Added(U256),
    /// The largest value that the token returns. Some keep 96 bits, or use the top bit as a flag.
    Max,
}

async fn deal(
    call: Call,
    account: Address,
    token: Address,
    Number(balance): Number<U256>,
) -> RpcResult {
    call.done(balance_change(&call, token, account, Amount::Exact(balance)).await?)
        .await
}

/// Returns the cheat for a balance. With [`Amount::Added`], its value is the amount to add.
pub(super) async fn balance_change(
    call: &Call,
    token: Address,
    account: Address,
    amount: Amount,
) -> Result<Cheat, RpcError> {
    let input = balanceOfCall { account }.abi_encode();
    slot_change(call, token, input.into(), amount, "balance").await
}

async fn set_allowance(
    call: Call,
    owner: Address,
    spender: Address,
    token: Address,
    Number(allowance): Number<U256>,
) -> RpcResult {
    let input = allowanceCall { owner, spender }.abi_encode();
    let amount = Amount::Exact(allowance);
    call.done(slot_change(&call, token, input.into(), amount, "allowance").await?)
        .await
}

/// Returns the cheat for the slot that the token reads for `input`.
async fn slot_change(
    call: &Call,
    token: Address,
    input: Bytes,
    amount: Amount,
    what: &str,
) -> Result<Cheat, RpcError> {
    let call_gas = call.node.limits().call_gas.of(call.group());
    let find = move |view: &View| {
        let chain = view.chain();
        let header = &chain.head().header;
        with_context(view, header, chain.state(), call_gas, |context| {
            find_slot(context, token, &input, amount)
        })
    };
    let read = |call: Call| {
        let find = find.clone();
        async move { call.run_on_view(find).await }
    };
    let (slot, value) = with_facts(call, read).await?.ok_or_else(|| {
        // This is anvil's text.
        RpcError::server(format!("Unable to set ERC20 {what}, no slot found"))
    })?;
    let value = match amount {
        Amount::Added(amount) => amount,
        Amount::Exact(_) | Amount::Max => value,
    };
    Ok(Cheat::SetStorageAt {
        address: token,
        slot,
        value,
    })
}

/// Finds the slot that determines the result of a call, and returns it with its new value.
fn find_slot(
    context: &CallContext<'_>,
    token: Address,
    input: &Bytes,
    amount: Amount,
) -> Result<Option<(U256, U256)>, RpcError> {
    let request = TransactionRequest::default()
        .to(token)
        .input(input.clone().into());
    let value = match amount {
        Amount::Exact(value) => value,
        Amount::Added(more) => {
            let output = run_call(context, &request, None, None, false)
                .result?
                .output;
            let Ok(current) = U256::abi_decode(&output) else {
                return Ok(None);
            };
            current.checked_add(more).ok_or_else(|| {
                RpcError::invalid_params(format!("adding {more} to {current} overflows uint256"))
            })?
        }
        Amount::Max => U256::from(1),
    };
    // Access lists exist only from Berlin on. Each slot is then tested under the chain's own rules.
    let mut spec = Cow::Borrowed(context.spec);
    if !spec.rules(context.header).is_active(Hardfork::Berlin) {
        spec.to_mut().forks = ForkSchedule::at_genesis(Hardfork::Berlin);
    }
    let with_lists = CallContext {
        spec: &spec,
        ..*context
    };
    let (touched, _, _) = create_access_list(&with_lists, &request, None, false).result?;
    let own = touched.0.iter().filter(|item| item.address == token);
    for slot in own.flat_map(|item| &item.storage_keys) {
        // One match may be a coincidence, so test a second value.
        let returns = |wanted: U256| returns_value(context, &request, token, *slot, wanted);
        if returns(value) && returns(value ^ U256::from(1)) {
            let value = match amount {
                Amount::Max => largest(returns),
                _ => value,
            };
            return Ok(Some(((*slot).into(), value)));
        }
    }
    Ok(None)
}

/// Returns the largest `2^n - 1` that `fits`, by binary search. Assumes that 1 fits.
fn largest(fits: impl Fn(U256) -> bool) -> U256 {
    let values: Vec<_> = (0..256_usize).map(|shift| U256::MAX >> shift).collect();
    let first = values.partition_point(|value| !fits(*value));
    values.get(first).copied().unwrap_or(U256::from(1))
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
    run_call(context, request, Some(&overrides), None, false)
        .result
        .is_ok_and(|result| result.output.as_ref() == B256::from(wanted).as_slice())
}
