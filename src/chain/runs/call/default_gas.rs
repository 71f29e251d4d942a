//! Chooses the gas of a transaction that names none, whether it is sent, signed or filled in.

use super::Precision;
use praline_chain_core::{
    Chain,
    command::{Rule, SendRule},
};

/// Returns the chain's default gas, or what `estimate` finds on the pending block. `is_failure`
/// tells a transaction that reverts or halts from other errors of the estimate.
pub fn default_gas<E>(
    chain: &Chain,
    rules: &[Rule],
    now_ms: u64,
    estimate: impl FnOnce(Precision) -> Result<u64, E>,
    is_failure: impl FnOnce(&E) -> bool,
) -> Result<u64, E> {
    let forks = chain.next_rules(chain.next_timestamp(now_ms));
    let precision = if SendRule::EstimatesExactly.is_in(rules) {
        Precision::Exact
    } else if SendRule::EstimatesSpentGas.is_in(rules) {
        Precision::SpentFirst
    } else {
        Precision::Tolerant
    };
    let caps = chain.spec().gas_caps(&forks);
    let configured = chain.spec().dev.default_transaction_gas;
    match configured.map(|gas| gas.min(caps.transaction)) {
        gas if SendRule::ServesAsEstimate.is_in(rules) => {
            Ok(estimate(precision)?.max(gas.unwrap_or_default()))
        }
        Some(gas) if SendRule::RaisesOutdatedGas(gas).is_in(rules) && forks.has_state_gas() => {
            Ok(estimate(precision).unwrap_or(gas).max(gas))
        }
        Some(gas) => Ok(gas),
        None => estimate(precision).or_else(|error| {
            if !SendRule::SurvivesFailedEstimate.is_in(rules) || !is_failure(&error) {
                return Err(error);
            }
            let whole_block = chain.usable_gas_limit(chain.settings().block_gas_limit);
            // The fee for a whole block of Amsterdam can exceed geth's cap on fees.
            Ok(whole_block.min(if chain.habits().has_geths_limits {
                forks.gas_caps().execution
            } else {
                caps.transaction
            }))
        }),
    }
}
