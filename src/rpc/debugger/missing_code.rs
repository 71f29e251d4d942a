//! Warns when a known function is called at an address without code. Such a call succeeds and does
//! nothing, so no other report shows that a deployment is missing.

use super::printer::CAN_PRINT;
use crate::{
    context::{Context, execution::at},
    debugger::contracts::Lookup,
    protocol::limits::CallGas,
};
use alloy::{
    eips::BlockId,
    primitives::{Address, KECCAK256_EMPTY, U256},
};
use praline_chain::view::View;
use praline_solidity::Decoder;

/// The number of addresses about which a chain warns. `docs/limits.md` states it.
const WARNINGS_MAX: usize = 100;

/// Returns whether a successful call deserves a look at its recipient. One that has used more gas
/// than its data can cost has run some code, unless its ether has created an account (EIP-8037).
pub(crate) fn is_suspect(
    context: &Context,
    to: Address,
    input: &[u8],
    value: U256,
    gas_used: u64,
) -> bool {
    const BASE_GAS: u64 = 21_000;
    // No hardfork has charged more for a byte of data.
    const BYTE_GAS_MAX: u64 = 68;
    let is_precompile = || to[..16] == [0; 16] && !to.is_zero();
    CAN_PRINT
        && input.len() >= 4
        && (gas_used <= BASE_GAS + BYTE_GAS_MAX * input.len() as u64 || !value.is_zero())
        && context.printer.prints_failures()
        && !is_precompile()
        && {
            let warned = context.printer.without_code.lock();
            warned.len() < WARNINGS_MAX && !warned.contains(&to)
        }
}

/// Returns whether an address is known to have no code after a block.
pub(crate) fn lacks_code(view: &View, block: BlockId, to: Address) -> bool {
    let account = at(view, block, CallGas::default(), |evm| {
        Ok(evm.state.account(to)?)
    });
    account.is_ok_and(|account| account.is_none_or(|it| it.code_hash == KECCAK256_EMPTY))
}

/// Warns about a call of an address without code, if its function is known. This blocks.
pub(crate) fn warn(context: &Context, view: &View, to: Address, input: &[u8]) {
    let project = Lookup::new(&context.node.debugger.contracts, None).project(view);
    let called = at(view, BlockId::latest(), CallGas::default(), |evm| {
        Ok(Decoder::new(&project, evm).call(to, input, None))
    });
    if let Ok(Some(function)) = called
        && context.printer.without_code.lock().insert(to)
    {
        let chain = context.branch.as_deref().or(context.chain_name());
        tracing::warn!(
            "`{}` was called at {to}, which has no code{}, so the call did nothing; deploy the \
             contract, or check its address",
            function.name,
            chain.map_or_default(|name| format!(" on `{name}`")),
        );
    }
}
