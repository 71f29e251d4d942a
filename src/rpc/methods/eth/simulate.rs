//! `eth_simulateV1`: blocks of calls with overrides, on top of any block.

use crate::{
    context::{
        call::{Call, RpcResult},
        execution::block_hash_in,
    },
    debugger::{failures::report_sequence, traces::run_traced},
    methods::table::{Method, methods},
    protocol::{
        error,
        format::{self, BlockBody, Json, LogPlace, Object},
        params::Simulation,
    },
};
use alloy::eips::BlockId;
use praline_chain::evm::{
    bundle::Failures,
    simulate::{self, CallFailure, CallOutcome, SimulateContext, SimulatedBlock},
};

pub(super) const METHODS: &[Method] = methods![
    read state "eth_simulateV1" => simulate_v1;
];

async fn simulate_v1(call: Call, asked: Simulation, block: Option<BlockId>) -> RpcResult {
    let call_gas = call.node.limits().call_gas.of(call.group());
    let (block, is_reported) = (block.unwrap_or_default(), call.explains_failures());
    let (result, failures) = run_traced(&call, None, move |view, limits, _| {
        let (base, state) = view.block_and_base(block)?;
        let chain = view.chain();
        let overridden = asked
            .request
            .blocks
            .iter()
            .filter_map(|simulated| simulated.block.gas_limit);
        let gas_limit = overridden.fold(chain.usable_gas_limit(base.header.gas_limit), u64::max);
        let context = SimulateContext {
            spec: chain.spec(),
            chain_id: chain.settings().chain_id,
            base: &base.header,
            base_hash: base.hash,
            state,
            block_hash: &|number| block_hash_in(view, number),
            signatures: &chain.settings().signatures,
            gas_cap: call_gas.cap(chain, gas_limit),
            first_gas_cap: call_gas.least_on(chain),
            cancel: view.cancel_flag(),
            limits,
        };
        let mut failures = Failures::new(is_reported);
        let blocks = simulate::simulate(&context, &asked.request, &mut failures)?;
        Ok((blocks_json(&blocks, asked.full_transactions), failures))
    })
    .await?;
    report_sequence(&call, failures, block).await;
    Ok(result)
}

fn blocks_json(blocks: &[SimulatedBlock], full_transactions: bool) -> Json {
    let body = if full_transactions {
        BlockBody::Transactions
    } else {
        BlockBody::Hashes
    };
    Json::build(|out| {
        format::List::write(out, |list| {
            for block in blocks {
                Object::write(list.next(), |o| {
                    format::block_fields(o, &block.block, body, false);
                    o.list("calls", |calls| {
                        for (index, outcome) in block.calls.iter().enumerate() {
                            Object::write(calls.next(), |o| call_fields(o, block, index, outcome));
                        }
                    });
                });
            }
        });
    })
}

fn call_fields(o: &mut Object<'_>, block: &SimulatedBlock, index: usize, outcome: &CallOutcome) {
    o.data("returnData", &outcome.output);
    o.list("logs", |list| {
        let transaction = &block.block.transactions[index];
        for log in &outcome.logs {
            let place = LogPlace {
                block: &block.block,
                transaction_hash: transaction.envelope.hash(),
                transaction_index: index,
                log_index: log.index,
                removed: false,
            };
            format::log(list.next(), &log.log, &place);
        }
    });
    o.quantity("gasUsed", outcome.gas_used);
    o.quantity("maxUsedGas", outcome.max_used_gas);
    o.quantity("status", u64::from(outcome.failure.is_none()));
    if let Some(failure) = &outcome.failure {
        o.object("error", |o| failure_fields(o, failure));
    }
}

/// Writes the error of a call. The rest of the simulation is not affected.
fn failure_fields(o: &mut Object<'_>, failure: &CallFailure) {
    let (code, message) = error::simulated_failure(failure);
    o.text("message", &message);
    o.number("code", code);
    if let CallFailure::Reverted { data, .. } = failure {
        o.data("data", data);
    }
}
