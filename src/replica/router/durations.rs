//! Estimates how long a slow machine executes a write, which extends the write's timeout.

use alloy::consensus::Transaction as _;
use praline_chain::{command::Write, load::LoadStep};

/// The longest execution time of a transaction, whatever its gas limit.
const EXECUTION_MS_MAX: u64 = 60_000;
/// The gas that a slow machine executes in a millisecond.
const GAS_PER_MS_LEAST: u64 = 5_000;
/// The bytes of a dump that a slow machine loads in a millisecond.
const LOAD_BYTES_PER_MS_LEAST: u64 = 500;
/// The time that a slow machine needs for an almost empty block.
const MINING_MS_PER_BLOCK: u64 = 10;

/// Returns the execution time of a write that mines. A client that requests many blocks waits
/// longer.
pub(super) fn mining_ms(write: &Write) -> u64 {
    let execution = |gas: u64| (gas / GAS_PER_MS_LEAST).min(EXECUTION_MS_MAX);
    match write {
        Write::Transaction(transaction) => execution(transaction.envelope.gas_limit()),
        Write::Unsigned(request) | Write::Permitted { request, .. } => {
            execution(request.gas.unwrap_or_default())
        }
        Write::Mine { count, .. } => count.saturating_mul(MINING_MS_PER_BLOCK),
        Write::MineRange { .. } => EXECUTION_MS_MAX,
        Write::Import(blocks) => {
            // The headers come from outside and have not been checked.
            let gas = blocks.iter().map(|block| block.header.gas_used);
            let gas = gas.fold(0, u64::saturating_add);
            let empty = (blocks.len() as u64).saturating_mul(MINING_MS_PER_BLOCK);
            empty.saturating_add(gas / GAS_PER_MS_LEAST)
        }
        Write::Reorg { depth, .. } => depth.saturating_mul(MINING_MS_PER_BLOCK),
        Write::Load(part) | Write::LoadFirst { part, .. } => {
            let bytes: usize = part.steps.iter().map(LoadStep::size).sum();
            bytes as u64 / LOAD_BYTES_PER_MS_LEAST
        }
        _ => 0,
    }
}

#[cfg(test)]
mod tests;
