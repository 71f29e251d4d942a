//! Notices a client that still counts from a block which the chain has lost (`--keep-wallets`).

use crate::{
    context::{Context, access::Access, caller::Caller, wallets::parse_params},
    methods::table::Method,
    protocol::params::FilterCriteria,
};
use alloy::eips::{BlockId, BlockNumberOrTag};
use serde_json::Value;

/// Mines above the lost blocks if a request reads one of them. A client that may not send cannot
/// make the node mine either.
pub(super) async fn restore_height(
    context: &Context,
    method: &Method,
    params: Option<&str>,
    caller: &Caller,
) {
    let may_send = context.node.policy().check("sending", Access::Send, caller);
    if method.access == Access::Read
        && may_send.is_ok()
        && let Some(Value::Array(values)) = params.and_then(parse_params)
    {
        context.restore_height(&named_blocks(method, &values)).await;
    }
}

/// Returns the numbers in the parameters that have the type of a block or of a filter.
fn named_blocks(method: &Method, values: &[Value]) -> Vec<u64> {
    let mut blocks = Vec::new();
    for (parameter, value) in method.parameters.iter().zip(values) {
        if parameter.is::<BlockId>() || parameter.is::<BlockNumberOrTag>() {
            blocks.push(value.get("blockNumber").unwrap_or(value));
        } else if parameter.is::<FilterCriteria>() {
            blocks.extend([&value["fromBlock"], &value["toBlock"]]);
        }
    }
    // A hash has 64 digits, most of which may be zeros.
    let digits = blocks
        .iter()
        .filter_map(|it| it.as_str()?.strip_prefix("0x"));
    let digits = digits.filter(|digits| digits.len() < 64);
    digits
        .filter_map(|digits| u64::from_str_radix(digits, 16).ok())
        .collect()
}
