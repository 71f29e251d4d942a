//! Gives a new chain the chain id and the rules of its dump, unless the config names others.
//!
//! The rules are a part of the digest on which members agree before they connect. A member in a
//! process of its own may be the only one with the dump, so it adopts nothing here.

use super::genesis;
use crate::config::Config;
use praline_chain::{
    dump::{Dump, DumpedRules},
    spec::{ChainSpec, GenesisAccount},
};

/// Adopts the rules for a new chain whose members all run in this process.
pub(super) fn adopt(config: &mut Config, dump: &Dump) {
    let recorded = dump.rules();
    if dump.fork().is_some() {
        // The fork itself has the other rules.
        let code_size = recorded.code_size;
        fill_in(
            config,
            DumpedRules {
                code_size,
                ..DumpedRules::default()
            },
        );
    } else if !config.asks_for_fork() {
        fill_in(config, recorded);
        genesis::settle_new(config);
    }
}

/// Lets the config of a later start mean the chain that was `made` from a dump. Every stored chain
/// keeps its hardfork anyway.
pub(super) fn keep(config: &mut Config, made: &ChainSpec) {
    let rules = DumpedRules {
        chain_id: Some(made.chain_id),
        hardfork: None,
        family: Some(made.forks.family),
        code_size: made.limits.code_size,
    };
    fill_in(config, rules);
}

fn fill_in(config: &mut Config, rules: DumpedRules) {
    if config.is_written("chain", "genesis_file") {
        return;
    }
    config.has_dumped_rules = true;

    if !config.is_written("chain", "chain_id")
        && let Some(chain_id) = rules.chain_id
        && chain_id != config.chain.chain_id
    {
        if !config.is_written("chain", "network_id") {
            config.chain.network_id = chain_id;
        }
        config.chain.chain_id = chain_id;
        config.local.habits.logged.contracts_see_chain_one = false;
    }
    if !config.is_written("chain", "code_size_limit") && rules.code_size.is_some() {
        config.chain.limits.code_size = rules.code_size;
    }

    let family = match rules.family {
        Some(family) if !config.is_written("chain", "network") => family,
        _ => config.chain.forks.family,
    };
    if !config.is_written("chain", "hardfork")
        && let Some(hardfork) = rules.hardfork
    {
        config.chain.begin_at(hardfork);
    }
    config.chain.forks.set_family(family);
    if let Some((address, code)) = family.predeploy() {
        let account = GenesisAccount {
            code,
            ..GenesisAccount::default()
        };
        config.chain.genesis.alloc.entry(address).or_insert(account);
    }
}
