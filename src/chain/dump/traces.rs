//! Call traces as a dump has them: a list of revm-inspectors' `CallTraceNode` for each transaction, without steps.

use super::Dump;
use crate::{
    Chain,
    command::{Extension, load::PART_BYTES},
    evm::trace::recorded::{Call, Encoder, Kind, LogPlace, Trace, result_named},
};
use alloy::primitives::{Address, Bytes, Log, LogData, U256};
use revm_inspectors::tracing::types::TraceMemberOrder;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;

/// A call with its place in the tree. A reader takes the tree from the depths.
#[derive(Serialize, Deserialize)]
pub(super) struct Node {
    #[serde(skip_deserializing)]
    parent: Option<usize>,
    #[serde(skip_deserializing)]
    children: Vec<usize>,
    #[serde(skip_deserializing)]
    idx: usize,
    trace: NodeCall,
    #[serde(default)]
    logs: Vec<NodeLog>,
    #[serde(default)]
    ordering: Vec<TraceMemberOrder>,
}

#[derive(Serialize, Deserialize)]
struct NodeCall {
    depth: usize,
    success: bool,
    caller: Address,
    address: Address,
    #[serde(skip_serializing_if = "Option::is_none")]
    selfdestruct_address: Option<Address>,
    #[serde(skip_serializing_if = "Option::is_none")]
    selfdestruct_refund_target: Option<Address>,
    #[serde(skip_serializing_if = "Option::is_none")]
    selfdestruct_transferred_value: Option<U256>,
    kind: Kind,
    value: U256,
    data: Bytes,
    output: Bytes,
    gas_used: u64,
    gas_limit: u64,
    #[serde(skip_deserializing)]
    gas_refund_counter: u64,
    status: Option<String>,
    #[serde(skip_deserializing)]
    steps: [(); 0],
    #[serde(skip_deserializing)]
    decoded: Undecoded,
    /// Only Praline writes this field and the next one.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    precompile: bool,
}

/// A log. A reader takes its content from the receipt.
#[derive(Serialize, Deserialize)]
struct NodeLog {
    #[serde(skip_deserializing)]
    address: Address,
    #[serde(skip_deserializing)]
    raw_log: LogData,
    #[serde(skip_deserializing)]
    decoded: Undecoded,
    position: Option<usize>,
    #[serde(skip_deserializing)]
    index: usize,
}

/// An empty object, because older versions of anvil refuse `null`.
#[derive(Default, Serialize)]
struct Undecoded {}

/// Converts the trace of a transaction with this input and these logs.
pub(super) fn nodes(trace: Trace, input: &Bytes, logs: &[Log]) -> Vec<Node> {
    let parents = trace.parents();
    let mut nodes: Vec<Node> = Vec::with_capacity(parents.len());
    for (mut call, parent) in trace.calls.into_iter().zip(parents) {
        let idx = nodes.len();
        match parent {
            Some(parent) => nodes[parent].children.push(idx),
            None => call.input = input.clone(),
        }
        let log_at = |place: &LogPlace| {
            logs.get(place.index).map(|log| NodeLog {
                address: log.address,
                raw_log: log.data.clone(),
                decoded: Undecoded {},
                position: Some(place.position),
                index: place.index,
            })
        };
        let logs = call.logs.iter().filter_map(log_at).collect();
        nodes.push(Node {
            parent,
            children: Vec::new(),
            idx,
            trace: call.into(),
            logs,
            ordering: Vec::new(),
        });
    }
    for node in &mut nodes {
        let mut calls = (0..node.children.len()).peekable();
        for (index, log) in node.logs.iter().enumerate() {
            while let Some(call) = calls.next_if(|call| Some(*call) < log.position) {
                node.ordering.push(TraceMemberOrder::Call(call));
            }
            node.ordering.push(TraceMemberOrder::Log(index));
        }
        node.ordering.extend(calls.map(TraceMemberOrder::Call));
    }
    nodes
}

impl From<Call> for NodeCall {
    fn from(call: Call) -> Self {
        Self {
            depth: call.depth,
            success: call.result().is_ok(),
            caller: call.from,
            address: call.to,
            selfdestruct_address: call.destruction.map(|(contract, ..)| contract),
            selfdestruct_refund_target: call.destruction.map(|(_, recipient, _)| recipient),
            selfdestruct_transferred_value: call.destruction.map(|(.., amount)| amount),
            kind: call.kind,
            value: call.value,
            data: call.input,
            output: call.output,
            gas_used: call.gas_used,
            gas_limit: call.gas,
            gas_refund_counter: 0,
            status: Some(call.status),
            steps: [],
            decoded: Undecoded {},
            error: call.error,
            precompile: call.is_precompile,
        }
    }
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

impl Dump {
    /// Returns the entries that bring the dump's traces to a chain, after the steps of [`Dump::steps_for`].
    pub fn traces_for(&self, chain: &Chain) -> Vec<Extension> {
        let mined = self.mined();
        let (mut parts, mut bytes) = (Vec::<Vec<(u64, Bytes)>>::new(), 0);
        for (number, (hash, block)) in self.blocks_for(chain) {
            let mut encoder = Encoder::default();
            for (index, _) in (0..).zip(&block.transactions) {
                let trace = mined.get(&(hash, index)).and_then(|mined| {
                    Some(Trace {
                        gas_by_kind: mined.info.gas_by_kind,
                        ..mined.info.traces.clone()?
                    })
                });
                encoder.push(trace.as_ref());
            }
            if encoder.is_empty() {
                continue;
            }
            let traces = encoder.finish(hash);
            bytes += traces.len();
            match parts.last_mut() {
                Some(part) if bytes <= PART_BYTES => part.push((number, traces)),
                _ => {
                    bytes = traces.len();
                    parts.push(vec![(number, traces)]);
                }
            }
        }
        parts.into_iter().map(Extension::Traces).collect()
    }
}
