//! Implements `eth_createAccessList` (EIP-2930) after geth's `AccessList`.

use super::{CallContext, CallError, WithConsole, executor::CallExecutor};
use alloy::rpc::types::{AccessList, TransactionRequest, state::StateOverride};
use revm::context::result::ExecutionResult;
use revm_inspectors::access_list::AccessListInspector;

/// An access list, the gas used with it, and the call's error.
type Listed = (AccessList, u64, Option<String>);

/// Returns a call's access list, the gas used with it, and the error if the call failed.
///
/// Repeats the call until a run with the list accesses exactly what is in the list. The sender, the called contract and
/// the precompiles are always warm, so they are listed only with storage slots.
/// `record_console` adds the console's lines.
pub fn create_access_list(
    context: &CallContext<'_>,
    request: &TransactionRequest,
    state_overrides: Option<&StateOverride>,
    record_console: bool,
) -> WithConsole<Result<Listed, CallError>> {
    let executor = CallExecutor::new(context, request, state_overrides, None);
    WithConsole::record(executor, record_console, |executor| {
        list_with(executor, context, request)
    })
}

fn list_with<'a>(
    executor: &mut CallExecutor<'a>,
    context: &CallContext<'a>,
    request: &TransactionRequest,
) -> Result<Listed, CallError> {
    executor.imitate_transaction(context, request, None)?;
    let gas = context.gas_limit(request);
    // A legacy transaction has no list.
    executor.transaction.tx_type = executor.transaction.tx_type.max(1);
    let mut list = AccessListInspector::new(request.access_list.clone().unwrap_or_default());
    let mut runs = 0;
    loop {
        let before = list.into_access_list();
        executor.transaction.access_list = before.clone();
        let (result, found) = executor.inspect(gas, AccessListInspector::new(before.clone()))?;
        runs += 1;
        if found.access_list() == before || runs == context.cancel.limits().access_list_runs.value {
            let gas_used = result.gas().tx_gas_used();
            let error = match &result {
                ExecutionResult::Success { .. } => None,
                ExecutionResult::Revert { .. } => Some("execution reverted".to_owned()),
                ExecutionResult::Halt { reason, .. } => Some(executor.explain(reason, gas)),
            };
            return Ok((before, gas_used, error));
        }
        list = found;
    }
}
