//! Prepares the EVM for a call at a block.

use super::call::Call;
use crate::protocol::{error::RpcError, limits::CallGas};
use alloy::{consensus::Header, eips::BlockId, primitives::B256};
use praline_chain::{
    evm::call::CallContext,
    history::History as _,
    state::{StateError, StateRead},
    view::View,
};

/// Returns the limit on the gas of a call that may name its own.
pub(crate) fn call_gas(call: &Call, named_gas: Option<u64>) -> CallGas {
    let mut limit = call.node.limits().call_gas.of(call.group());
    if call.node.conventions.grants_call_gas && limit.takes_any_block && !limit.is_fixed {
        limit.least = limit.least.max(named_gas.unwrap_or(0));
    }
    limit
}

/// Returns the hash of a block for BLOCKHASH; zero if there is none.
pub(crate) fn block_hash_in(view: &View, number: u64) -> Result<B256, StateError> {
    let recent = view.chain().recent_hash(number);
    if recent != B256::ZERO {
        return Ok(recent);
    }
    let head = view.chain().head().header.number;
    let hash = view.archive().block_hash(number)?;
    match hash.filter(|_| number <= head) {
        Some(hash) => Ok(hash),
        None => view.chain().ancestor_hash(number),
    }
}

/// Calls `run` with the context of a call at a block.
pub(crate) fn with_context<T>(
    view: &View,
    header: &Header,
    state: &dyn StateRead,
    call_gas: CallGas,
    run: impl FnOnce(&CallContext<'_>) -> Result<T, RpcError>,
) -> Result<T, RpcError> {
    let chain = view.chain();
    let block_hash = |number: u64| block_hash_in(view, number);
    // A raised gas limit applies to calls at once, although only the next block carries it.
    let mut gas_cap = call_gas.cap(chain, header.gas_limit);
    if header.number == chain.head().header.number {
        gas_cap = gas_cap.max(call_gas.cap(chain, chain.settings().block_gas_limit));
    }
    run(&CallContext {
        spec: chain.spec(),
        chain_id: chain.settings().chain_id,
        header,
        state,
        block_hash: &block_hash,
        signatures: &chain.settings().signatures,
        min_gas_price: chain.settings().min_gas_price,
        gas_cap,
        cancel: view.cancel_flag(),
    })
}

/// Runs `work` in the EVM context of a block.
pub(crate) fn at<T>(
    view: &View,
    id: BlockId,
    call_gas: CallGas,
    run: impl FnOnce(&CallContext<'_>) -> Result<T, RpcError>,
) -> Result<T, RpcError> {
    if id == BlockId::latest() {
        let chain = view.chain();
        return with_context(view, &chain.head().header, chain.state(), call_gas, run);
    }
    if id == BlockId::pending() {
        let (header, state) = view.next_transaction_base()?;
        return with_context(view, &header, &state, call_gas, run);
    }
    let at = view.block_and_state(id)?;
    let state = at.state.as_ref();
    with_context(view, &at.block.header, state, call_gas, run)
}
