//! Sequences of calls: `eth_callMany` (Erigon, reth) and `eth_callBundle` (Flashbots).
//!
//! The limits are those of [`crate::methods::debug::trace`].

use crate::{
    context::{
        call::{Call, RpcResult},
        execution::{at, with_context},
    },
    debugger::{
        failures::report_sequence,
        traces::{run_traced, with_block},
    },
    methods::{
        debug::trace::refuse_gas_above,
        table::{Method, methods},
    },
    protocol::{
        error::RpcError,
        format::{Json, List, Object},
        params::{BundleCall, Bundles, StateContext},
    },
};
use alloy::{
    consensus::Transaction as _, eips::BlockId, primitives::U256, rpc::types::state::StateOverride,
};
use praline_chain::{
    evm::bundle::{BundleResult, Failures, call_bundle, call_many},
    transaction::SignedTransaction,
};

pub(super) const METHODS: &[Method] = methods![
    read state "eth_callMany" => many;
    read state "eth_callBundle" => bundle;
];

/// The seconds between a bundle's state block and the block in which it runs (Flashbots, reth).
const SECONDS_A_BLOCK: u64 = 12;

/// Runs bundles of calls, and returns `{value}` or `{error}` for each call.
async fn many(
    call: Call,
    Bundles(bundles): Bundles,
    place: Option<StateContext>,
    state: Option<StateOverride>,
) -> RpcResult {
    let place = place.unwrap_or_default();
    if bundles.is_empty() {
        return Err(RpcError::invalid_params("bundles are empty."));
    }
    let count: usize = bundles.iter().map(|bundle| bundle.calls.len()).sum();
    call.node
        .limits()
        .bundle_calls(call.group())
        .check(count.max(bundles.len()), "calls")?;
    let (block, is_reported) = (place.block, call.explains_failures());
    let (result, failures) = run_traced(&call, None, move |view, limits, server| {
        at(view, place.block, server.call_gas, |context| {
            let mut failures = Failures::new(is_reported);
            let results = match place.transactions {
                None => call_many(
                    context,
                    &bundles,
                    state.as_ref(),
                    None,
                    limits,
                    &mut failures,
                )?,
                Some(count) => {
                    let record = view.block_and_state(place.block)?.block;
                    with_block(view, &record, |block| {
                        let after = Some((block, count));
                        Ok(call_many(
                            context,
                            &bundles,
                            state.as_ref(),
                            after,
                            limits,
                            &mut failures,
                        )?)
                    })?
                }
            };
            let result = Json::build(|out| {
                List::write(out, |list| {
                    for bundle in &results {
                        List::write(list.next(), |list| {
                            for result in bundle {
                                Object::write(list.next(), |o| match result {
                                    Ok(output) => o.data("value", output),
                                    Err(error) => o.text("error", &error.to_string()),
                                });
                            }
                        });
                    }
                });
            });
            Ok((result, failures))
        })
    })
    .await?;
    report_sequence(&call, failures, block).await;
    Ok(result)
}

/// Runs signed transactions in a hypothetical block.
async fn bundle(call: Call, asked: BundleCall) -> RpcResult {
    if asked.transactions.is_empty() {
        return Err(RpcError::invalid_params("bundle missing txs"));
    }
    if asked.block_number == 0 {
        return Err(RpcError::invalid_params("bundle missing blockNumber"));
    }
    call.node
        .limits()
        .bundle_calls(call.group())
        .check(asked.transactions.len(), "calls")?;
    let (block, is_reported) = (BlockId::Number(asked.state_block), call.explains_failures());
    let (result, failures) = run_traced(&call, None, move |view, limits, server| {
        let transactions = asked.transactions.iter();
        let transactions: Vec<_> = transactions
            .map(|raw| SignedTransaction::decode_network(raw).map_err(RpcError::from))
            .collect::<Result<_, _>>()?;
        let at = view.block_and_state(block)?;
        let mut header = at.block.header.clone();
        let state_block_number = header.number;
        header.number = asked.block_number;
        let usual_time = header.timestamp.saturating_add(SECONDS_A_BLOCK);
        header.timestamp = asked.timestamp.unwrap_or(usual_time);
        let most = server.call_gas.cap(view.chain(), header.gas_limit);
        header.gas_limit = asked.gas_limit.map_or(most, |limit| limit.min(most));
        let mut envelopes = transactions.iter().map(|transaction| &transaction.envelope);
        envelopes.try_for_each(|envelope| refuse_gas_above(most, envelope))?;
        if let Some(coinbase) = asked.coinbase {
            header.beneficiary = coinbase;
        }
        if let Some(difficulty) = asked.difficulty {
            header.difficulty = difficulty;
        }
        if let Some(base_fee) = asked.base_fee {
            header.base_fee_per_gas = Some(base_fee);
        }
        refuse_blobs(view, &header, &transactions)?;
        with_context(
            view,
            &header,
            at.state.as_ref(),
            server.call_gas,
            |context| {
                let mut failures = Failures::new(is_reported);
                let bundled = call_bundle(context, &transactions, limits, &mut failures)?;
                Ok((bundle_json(&bundled, state_block_number), failures))
            },
        )
    })
    .await?;
    report_sequence(&call, failures, block).await;
    Ok(result)
}

/// Refuses more blobs than a block may have (EIP-4844).
fn refuse_blobs(
    view: &praline_chain::view::View,
    header: &alloy::consensus::Header,
    transactions: &[SignedTransaction],
) -> Result<(), RpcError> {
    let used = transactions
        .iter()
        .filter_map(|tx| tx.envelope.blob_gas_used());
    let used: u64 = used.sum();
    let blobs = view.chain().spec().rules(header).blobs;
    let limit = blobs.map_or(0, |params| params.max_blob_gas_per_block());
    if used > limit {
        return Err(RpcError::invalid_params(format!(
            "blob gas usage exceeds the limit of {limit} gas per block."
        )));
    }
    Ok(())
}

/// Writes Flashbots' form: amounts as decimal text, gas as numbers.
fn bundle_json(bundled: &BundleResult, state_block_number: u64) -> Json {
    let results = &bundled.results;
    let gas_used: u64 = results.iter().map(|result| result.gas_used).sum();
    let gain: U256 = results.iter().map(|result| result.author_gain).sum();
    let tips: U256 = results.iter().map(|result| result.tips).sum();
    let amount = |o: &mut Object<'_>, name: &str, value: U256| o.text(name, &value.to_string());
    Json::object(|o| {
        let price = gain.checked_div(U256::from(gas_used)).unwrap_or_default();
        amount(o, "bundleGasPrice", price);
        o.data("bundleHash", bundled.hash);
        amount(o, "coinbaseDiff", gain);
        amount(o, "ethSentToCoinbase", gain.saturating_sub(tips));
        amount(o, "gasFees", tips);
        o.list("results", |list| {
            for result in results {
                Object::write(list.next(), |o| {
                    amount(o, "coinbaseDiff", result.author_gain);
                    let sent = result.author_gain.saturating_sub(result.tips);
                    amount(o, "ethSentToCoinbase", sent);
                    o.data("fromAddress", result.from);
                    amount(o, "gasFees", result.tips);
                    amount(o, "gasPrice", U256::from(result.tip));
                    o.number("gasUsed", result.gas_used);
                    o.data_or_null("toAddress", result.to);
                    o.data("txHash", result.hash);
                    match &result.outcome {
                        Ok(output) => o.data("value", output),
                        Err((reason, data)) => {
                            let reason = reason.as_deref().unwrap_or("execution reverted");
                            o.text("error", reason);
                            o.data("revert", data);
                        }
                    }
                });
            }
        });
        o.number("stateBlockNumber", state_block_number);
        o.number("totalGasUsed", gas_used);
    })
}
