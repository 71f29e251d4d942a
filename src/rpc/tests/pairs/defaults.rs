//! Applies the config defaults of a persona, as `--like` does.

use crate::{Persona, RpcSettings, protocol::error::Failures};
use praline_chain::{
    spec::{ChainSpec, Hardfork},
    testing::spec,
};
use std::{collections::BTreeMap, sync::Arc};

pub(super) fn defaults_of(persona: Option<&str>) -> (Arc<ChainSpec>, RpcSettings) {
    let mut server = RpcSettings::default();
    let Some(persona) = persona.map(|name| Persona::named(name).unwrap()) else {
        return (spec(Hardfork::LATEST), server);
    };
    let mut defaults: BTreeMap<_, _> = persona.all_defaults().into_iter().collect();
    let hardfork = defaults.remove("chain.hardfork");
    let mut shared = spec(hardfork.map_or(Hardfork::LATEST, |name| name.parse().unwrap()));
    let spec = Arc::make_mut(&mut shared);
    spec.local.habits = persona.habits;
    for (key, value) in defaults {
        let number = || value.parse::<u64>().unwrap();
        match (key, value) {
            ("server.errors", _) => server.errors = serde_json::from_value(value.into()).unwrap(),
            ("server.throw_on_transaction_failures", "true") => {
                server.failures = Failures::AsHardhat;
            }
            ("server.vm_errors_on_rpc_response", "true") => server.failures = Failures::AsGanache,
            ("server.real_blocks_max", _) => server.limits.real_blocks = number(),
            ("mining.share_timestamps", "true") => spec.local.shares_seconds = Some(true),
            ("chain.chain_id", _) => spec.chain_id = number(),
            ("chain.gas_limit", _) => spec.genesis.gas_limit = number(),
            ("chain.default_gas_price", _) => spec.dev.default_gas_price = Some(number().into()),
            ("chain.default_transaction_gas", _) => {
                spec.dev.default_transaction_gas = Some(number());
            }
            // These only choose addresses, balances and the settings of a new fork.
            _ if ["accounts.", "fork.", "chain.coinbase"]
                .iter()
                .any(|start| key.starts_with(start)) => {}
            _ => panic!("the pairs do not apply the default {key} = {value} yet"),
        }
    }
    (shared, server)
}
