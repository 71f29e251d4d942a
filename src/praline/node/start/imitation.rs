//! Does to a chain what the imitated node does at its start.

use super::settings::write_with_retry;
use crate::{config::Config, node::NodeError, telemetry::Printer};
use praline_chain::{
    Chain,
    command::{Cheat, Write},
};
use praline_replica::api::Backend;
use praline_rpc::Like;

pub(super) async fn complete_new_chain(config: &Config, backend: &dyn Backend, printer: &Printer) {
    let (persona, chain) = (config.server.like.map(Like::persona), backend.local());
    let mut writes = Vec::new();
    if persona.is_some_and(|persona| persona.starts_like_ganache) {
        writes = writes_of_ganache(config, &chain);
    }
    if persona.is_some_and(|persona| persona.starts_like_anvil) {
        writes.extend(chain.return_to_chosen_base_fee());
    }
    for write in writes {
        if let Err(error) = write_with_retry(backend, write).await {
            printer.warning(&format!(
                "the chain does not begin as that of the imitated node would: {error}"
            ));
        }
    }
}

/// Locks the accounts of `--lock`. ganache does that at each start, also of a stored chain.
pub(super) async fn lock_accounts(config: &Config, backend: &dyn Backend) -> Result<(), NodeError> {
    let indexes = config.locked_accounts.iter();
    for account in indexes.filter_map(|index| config.chain.accounts.get(*index)) {
        let address = account.address;
        let lock = Write::Cheat(Cheat::LockAccount { address });
        write_with_retry(backend, lock)
            .await
            .map_err(NodeError::Lock)?;
    }
    Ok(())
}

/// Returns the writes that mine a block on top of a fork.
fn writes_of_ganache(config: &Config, chain: &Chain) -> Vec<Write> {
    let spec = &config.chain;
    let mut writes = Vec::new();
    if chain
        .fork()
        .is_some_and(|fork| fork.point().number == chain.head().header.number)
    {
        // ganache 7 repeats the forked block's base fee, and ganache 6 has none.
        let is_version_6 = config.server.like == Some(Like::Ganache6);
        if let Some(forked) = chain.head().header.base_fee_per_gas
            && !config.is_written("fork", "own_base_fee")
        {
            let base_fee = if is_version_6 { 0 } else { forked };
            writes.push(Write::Cheat(Cheat::SetNextBlockBaseFee { base_fee }));
        }
        // Under Amsterdam, ganache 6's gas limit would not suffice for a deployment.
        if is_version_6
            && chain.head().header.slot_number.is_none()
            && !config.is_written("fork", "own_gas_limit")
        {
            writes.push(Write::Cheat(Cheat::SetBlockGasLimit {
                gas_limit: spec.genesis.gas_limit,
            }));
        }
        // A fork moves to the present, but ganache 6 keeps the time of a block that the user names.
        let keeps_time = is_version_6 && config.fork.target.block.is_some();
        let present = Some(crate::node::clock::now_ms() / 1000)
            .filter(|now| *now > chain.head().header.timestamp && !keeps_time);
        let chosen = spec
            .dev
            .clock_from_genesis
            .then_some(spec.genesis.timestamp);
        writes.push(Write::Mine {
            count: 1,
            interval_seconds: None,
            timestamp: chosen.or(present),
        });
    }
    writes
}
