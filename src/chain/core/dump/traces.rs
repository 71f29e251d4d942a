//! Call traces as a dump has them: a list of revm-inspectors' `CallTraceNode` for each transaction, without steps.

use super::{
    DumpError,
    json::{Out, Separator, data, field, quantity, quoted},
};
use crate::dump::recorded::{Call, Kind, LogPlace, Trace, result_named};
use alloy::primitives::{Address, Bytes, Log, U256};
use revm_inspectors::tracing::types::TraceMemberOrder;
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use std::io::Write as _;

/// What a reader needs of a call. It takes the tree from the depths.
#[derive(Deserialize)]
struct Node {
    trace: NodeCall,
    #[serde(default)]
    logs: Vec<NodeLog>,
    #[serde(default)]
    ordering: Vec<TraceMemberOrder>,
}

#[derive(Deserialize)]
struct NodeCall {
    depth: usize,
    success: bool,
    caller: Address,
    address: Address,
    selfdestruct_address: Option<Address>,
    selfdestruct_refund_target: Option<Address>,
    selfdestruct_transferred_value: Option<U256>,
    kind: Kind,
    value: U256,
    data: Bytes,
    output: Bytes,
    gas_used: u64,
    gas_limit: u64,
    status: Option<String>,
    /// Only Praline writes this field and the next one.
    error: Option<String>,
    #[serde(default)]
    precompile: bool,
}

/// A log. A reader takes its content from the receipt.
#[derive(Deserialize)]
struct NodeLog {
    position: Option<usize>,
}

/// Writes the nodes of a transaction with this input and these logs. Each `decoded` is an empty object, because older
/// versions of anvil refuse `null`.
pub(super) fn write(
    trace: &Trace,
    input: &Bytes,
    logs: &[Log],
    out: &mut Out<'_>,
) -> Result<(), DumpError> {
    let parents = trace.parents();
    let mut children = vec![Vec::new(); parents.len()];
    for (index, parent) in parents.iter().enumerate() {
        if let Some(parent) = parent {
            children[*parent].push(index);
        }
    }
    let mut list = Separator::default();
    for (index, call) in trace.calls.iter().enumerate() {
        list.next(out)?;
        field(r#"{"parent":"#, &parents[index], out)?;
        field(r#","children":"#, &children[index], out)?;
        field(r#","idx":"#, &index, out)?;
        write_call(call, if index == 0 { input } else { &call.input }, out)?;
        write_logs(call, children[index].len(), logs, out)?;
        out.write_all(b"}")?;
    }
    Ok(())
}

fn write_call(call: &Call, input: &Bytes, out: &mut Out<'_>) -> Result<(), DumpError> {
    field(r#","trace":{"depth":"#, &call.depth, out)?;
    field(r#","success":"#, &call.result().is_ok(), out)?;
    quoted(r#","caller":"#, &call.from.0.0, out)?;
    quoted(r#","address":"#, &call.to.0.0, out)?;
    if let Some((contract, recipient, amount)) = &call.destruction {
        field(r#","selfdestruct_address":"#, contract, out)?;
        field(r#","selfdestruct_refund_target":"#, recipient, out)?;
        field(r#","selfdestruct_transferred_value":"#, amount, out)?;
    }
    field(r#","kind":"#, &call.kind, out)?;
    quantity(r#","value":"#, call.value, out)?;
    data(r#","data":"#, input, out)?;
    data(r#","output":"#, &call.output, out)?;
    field(r#","gas_used":"#, &call.gas_used, out)?;
    field(r#","gas_limit":"#, &call.gas, out)?;
    field(r#","gas_refund_counter":0,"status":"#, &call.status, out)?;
    out.write_all(br#","steps":[],"decoded":{}"#)?;
    if let Some(error) = &call.error {
        field(r#","error":"#, error, out)?;
    }
    if call.is_precompile {
        out.write_all(br#","precompile":true"#)?;
    }
    Ok(out.write_all(b"}")?)
}

/// Writes the logs of a call, and their order among its own calls.
fn write_logs(call: &Call, calls: usize, logs: &[Log], out: &mut Out<'_>) -> Result<(), DumpError> {
    let (mut calls, mut ordering) = ((0..calls).peekable(), Vec::new());
    let own = call.logs.iter();
    let own = own.filter_map(|place| Some((place, logs.get(place.index)?)));
    let mut list = Separator::default();
    out.write_all(br#","logs":["#)?;
    for (index, (place, log)) in own.enumerate() {
        list.next(out)?;
        quoted(r#"{"address":"#, &log.address.0.0, out)?;
        field(r#","raw_log":"#, &log.data, out)?;
        field(r#","decoded":{},"position":"#, &place.position, out)?;
        field(r#","index":"#, &place.index, out)?;
        out.write_all(b"}")?;
        while let Some(call) = calls.next_if(|call| *call < place.position) {
            ordering.push(TraceMemberOrder::Call(call));
        }
        ordering.push(TraceMemberOrder::Log(index));
    }
    ordering.extend(calls.map(TraceMemberOrder::Call));
    field(r#"],"ordering":"#, &ordering, out)
}

impl From<Node> for Call {
    fn from(node: Node) -> Self {
        // In older dumps, only the order of calls and logs has the positions.
        let (mut ordered, mut calls) = (Vec::new(), 0);
        for member in node.ordering {
            match member {
                TraceMemberOrder::Call(_) => calls += 1,
                TraceMemberOrder::Log(_) => ordered.push(calls),
                TraceMemberOrder::Step(_) => {}
            }
        }
        let logs = node.logs.iter().enumerate().map(|(index, log)| LogPlace {
            position: log.position.or(ordered.get(index).copied()).unwrap_or(0),
            index: 0,
        });
        let call = node.trace;
        // The failures that revm has dropped or renamed are all about opcodes.
        let other = if call.success {
            "Stop"
        } else {
            "OpcodeNotFound"
        };
        let status = call.status.filter(|name| result_named(name).is_some());
        let contract = call.selfdestruct_address.unwrap_or(call.address);
        let amount = call.selfdestruct_transferred_value.unwrap_or_default();
        let recipient = call.selfdestruct_refund_target;
        Self {
            depth: call.depth,
            kind: call.kind,
            from: call.caller,
            to: call.address,
            value: call.value,
            input: call.data,
            output: call.output,
            gas: call.gas_limit,
            gas_used: call.gas_used,
            status: status.unwrap_or_else(|| other.to_owned()),
            error: call.error,
            is_precompile: call.precompile,
            logs: logs.collect(),
            destruction: recipient.map(|recipient| (contract, recipient, amount)),
        }
    }
}

/// Parses the nodes of a transaction. A form that is not understood gives no trace, because the chain needs none.
pub(super) fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Trace>, D::Error> {
    let text = Box::<RawValue>::deserialize(deserializer)?;
    let nodes: Vec<Node> = serde_json::from_str(text.get()).unwrap_or_default();
    Ok(Trace::new(nodes.into_iter().map(Call::from).collect()))
}
