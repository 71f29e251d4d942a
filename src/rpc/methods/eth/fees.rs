//! Fees: suggestions for transactions, and the history (geth's `eth_feeHistory`).

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{
        error::{Cause, RpcError},
        format::{Json, List, Quantity, write_quantity},
    },
};
use alloy::eips::{BlockId, BlockNumberOrTag};
use praline_chain::{
    Chain,
    block::BlockRecord,
    l2::L2Rules,
    spec::ChainSpec,
    transaction::fill::suggested_tip,
    view::{View, ViewError},
};
use std::{cmp::Ordering, sync::Arc};

pub(super) const METHODS: &[Method] = methods![
    read "eth_gasPrice" => gas_price;
    read "eth_maxPriorityFeePerGas" => priority_fee;
    read "eth_baseFee" => base_fee;
    read "eth_blobBaseFee" => blob_base_fee;
    read fees "eth_feeHistory" => fee_history;
];

async fn gas_price(chain: Arc<Chain>) -> RpcResult {
    Ok(Json::quantity(chain.suggested_gas_price()))
}

async fn priority_fee(chain: Arc<Chain>) -> RpcResult {
    Ok(Json::quantity(chain.suggested_tip()))
}

async fn base_fee(chain: Arc<Chain>) -> RpcResult {
    Ok(Json::quantity(chain.next_base_fee()))
}

async fn blob_base_fee(chain: Arc<Chain>) -> RpcResult {
    Ok(Json::quantity(
        chain.next_blob_base_fee().unwrap_or_default(),
    ))
}

async fn fee_history(
    call: Call,
    count: u64,
    newest: BlockNumberOrTag,
    percentiles: Option<Vec<f64>>,
) -> RpcResult {
    let percentiles = percentiles.unwrap_or_default();
    let limit = call.node.limits().percentiles(call.group());
    limit.check(percentiles.len(), "percentiles")?;
    check_percentiles(&percentiles)?;
    let count = count.min(call.node.limits().fee_history_blocks);
    if count == 0 {
        return Ok(Json::object(|o| {
            o.quantity("oldestBlock", 0_u64);
            o.null("gasUsedRatio");
        }));
    }
    let ranks_by_gas_limit = call.node.conventions.ranks_tips_by_gas_limit;
    call.run_on_view(move |view| history(view, count, newest, &percentiles, ranks_by_gas_limit))
        .await
}

/// Refuses percentiles that are not ascending numbers from 0 to 100.
fn check_percentiles(values: &[f64]) -> Result<(), RpcError> {
    let mut previous = 0.0;
    for (index, value) in values.iter().enumerate() {
        if !(0.0..=100.0).contains(value) {
            return Err(RpcError::invalid_params(format!(
                "invalid reward percentile: {value}"
            )));
        }
        if *value < previous {
            return Err(RpcError::invalid_params(format!(
                "invalid reward percentile: #{}:{previous} >= #{index}:{value}",
                index - 1
            )));
        }
        previous = *value;
    }
    Ok(())
}

/// One block of the history.
struct Line {
    base_fee: u128,
    blob_base_fee: u128,
    gas_used_ratio: f64,
    blob_gas_used_ratio: f64,
    rewards: Vec<u128>,
}

fn history(
    view: &View,
    count: u64,
    newest: BlockNumberOrTag,
    percentiles: &[f64],
    ranks_by_gas_limit: bool,
) -> RpcResult {
    let head = view.chain().head().header.number;
    let last = match newest {
        BlockNumberOrTag::Number(number) if number > head => {
            return Err(RpcError::server(format!(
                "request beyond head block: requested {number}, head {head}"
            ))
            .because(Cause::BeyondHead { number, head }));
        }
        tag => view.number_of(tag),
    };
    let oldest = (last + 1)
        .saturating_sub(count)
        .max(view.first_block().min(last));
    // Wallets use these rewards as tips, so none is below the pool's minimum.
    let least = suggested_tip(
        0,
        view.chain().settings().min_gas_price,
        view.chain().next_base_fee(),
    );
    let block = |number: u64| {
        view.block(if number > head {
            BlockId::from(BlockNumberOrTag::Pending)
        } else {
            BlockId::from(number)
        })
    };
    let newest_block = block(last)?.ok_or(ViewError::HeaderNotFound)?;
    let mut lines = Vec::new();
    // The history begins after the newest gap, as it does after the genesis block.
    for number in (oldest..=last).rev() {
        let Some(block) = block(number)? else { break };
        let mut line = line(&block, view.chain().spec(), percentiles, ranks_by_gas_limit);
        for reward in &mut line.rewards {
            *reward = least.max(*reward);
        }
        lines.push(line);
    }
    lines.reverse();
    let oldest = last + 1 - lines.len() as u64;
    let next = match last.cmp(&head) {
        Ordering::Less => match block(last + 1)? {
            Some(next) => {
                let next = line(&next, view.chain().spec(), &[], ranks_by_gas_limit);
                (next.base_fee, next.blob_base_fee)
            }
            None => fees_after(&newest_block, view.chain().spec()),
        },
        Ordering::Equal => {
            let chain = view.chain();
            (
                chain.next_base_fee().into(),
                chain.next_blob_base_fee().unwrap_or_default(),
            )
        }
        Ordering::Greater => fees_after(&newest_block, view.chain().spec()),
    };
    Ok(write_history(oldest, &lines, next, !percentiles.is_empty()))
}

/// Returns the fees after a block that has no child in the chain.
fn fees_after(block: &BlockRecord, spec: &ChainSpec) -> (u128, u128) {
    let base = spec.forks.l2().next_base_fee(&block.header);
    let blob = spec
        .rules(&block.header)
        .blobs
        .and_then(|params| block.header.next_block_blob_fee(params));
    (base.unwrap_or_default().into(), blob.unwrap_or_default())
}

fn line(
    block: &BlockRecord,
    spec: &ChainSpec,
    percentiles: &[f64],
    ranks_by_gas_limit: bool,
) -> Line {
    let header = &block.header;
    let blobs = spec.rules(header).blobs;
    let max_blob_gas = blobs.map_or(0, |params| params.max_blob_gas_per_block());
    Line {
        base_fee: header.base_fee_per_gas.unwrap_or_default().into(),
        blob_base_fee: blobs
            .and_then(|params| header.blob_fee(params))
            .unwrap_or_default(),
        gas_used_ratio: ratio(header.gas_used, header.gas_limit),
        blob_gas_used_ratio: ratio(header.blob_gas_used.unwrap_or_default(), max_blob_gas),
        rewards: rewards(block, spec.forks.l2(), percentiles, ranks_by_gas_limit),
    }
}

#[allow(clippy::cast_precision_loss)]
fn ratio(used: u64, limit: u64) -> f64 {
    if limit == 0 {
        return 0.0;
    }
    used as f64 / limit as f64
}

/// Returns the effective tips at percentiles of the block's gas. Each transaction has the weight of its used gas.
fn rewards(
    block: &BlockRecord,
    l2: L2Rules,
    percentiles: &[f64],
    ranks_by_gas_limit: bool,
) -> Vec<u128> {
    let base_fee = block.header.base_fee_per_gas.unwrap_or_default();
    let mut tips: Vec<(u128, u64)> = block
        .transactions
        .iter()
        .zip(&block.receipts)
        .map(|(tx, receipt)| (l2.tip(&tx.envelope, base_fee), receipt.gas_used))
        .collect();
    tips.sort_by_key(|(tip, _)| *tip);
    // Sum the transactions' gas: since Amsterdam, the header's `gasUsed` differs from it (EIP-7778, EIP-8037).
    let paid: u64 = tips.iter().map(|(_, gas)| gas).sum();
    let whole = if ranks_by_gas_limit {
        block.header.gas_limit
    } else {
        paid
    };
    let Some((first, rest)) = tips.split_first() else {
        return vec![0; percentiles.len()];
    };
    let mut rest = rest.iter();
    let (mut tip, mut sum) = *first;
    percentiles
        .iter()
        .map(|percentile| {
            #[allow(clippy::cast_precision_loss, clippy::cast_sign_loss)]
            let threshold = (whole as f64 * percentile / 100.0) as u64;
            while sum < threshold
                && let Some((next_tip, gas)) = rest.next()
            {
                tip = *next_tip;
                sum += gas;
            }
            tip
        })
        .collect()
}

fn write_history(oldest: u64, lines: &[Line], next: (u128, u128), with_rewards: bool) -> Json {
    Json::object(|o| {
        o.quantity("oldestBlock", oldest);
        if with_rewards {
            o.list("reward", |list| {
                for line in lines {
                    quantities(list.next(), line.rewards.iter().copied());
                }
            });
        }
        let base_fees = lines.iter().map(|line| line.base_fee);
        quantities(o.key("baseFeePerGas"), base_fees.chain([next.0]));
        let ratios: Vec<f64> = lines.iter().map(|line| line.gas_used_ratio).collect();
        numbers(o.key("gasUsedRatio"), &ratios);
        let blob_fees = lines.iter().map(|line| line.blob_base_fee);
        quantities(o.key("baseFeePerBlobGas"), blob_fees.chain([next.1]));
        let ratios: Vec<f64> = lines.iter().map(|line| line.blob_gas_used_ratio).collect();
        numbers(o.key("blobGasUsedRatio"), &ratios);
    })
}

fn quantities<Q: Quantity>(out: &mut Vec<u8>, values: impl Iterator<Item = Q>) {
    List::write(out, |list| {
        for value in values {
            write_quantity(list.next(), value);
        }
    });
}

/// Writes the shortest decimal forms, and integers without a point, as Go does.
fn numbers(out: &mut Vec<u8>, values: &[f64]) {
    List::write(out, |list| {
        for value in values {
            list.next().extend_from_slice(value.to_string().as_bytes());
        }
    });
}

#[cfg(test)]
mod tests;
