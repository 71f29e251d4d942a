//! Reads a config as the release did that began a stored chain.
//!
//! This cannot be a migration of the data, because the user's unchanged flags are read again at
//! each start.

use super::settings::difference;
use crate::{
    config::Config,
    node::{NodeError, dir::survey::DirSurvey},
};
use praline_chain::spec::{ChainSpec, GenesisSpec, Hardfork};

/// Lets a config mean what it meant when the chain `made` began, although defaults may have
/// changed since.
pub(in crate::node) fn keep_earlier_meaning(config: &mut Config, made: &ChainSpec) {
    keep_hardfork(config, made);
    keep_earlier_reading(config, made);
    keep_stored_values(config, made);
    keep_real_clock(config, made);
}

/// Lets a config name the id that a stored chain has now. A fork or a cheat may have replaced the
/// id of its chain spec.
pub(super) fn accept_chain_id_in_force(
    config: &mut Config,
    surveys: &[DirSurvey],
) -> Result<(), NodeError> {
    let asked = config.chain.chain_id;
    let mut used = surveys.iter().filter(|survey| survey.is_used());
    let Some((survey, first)) = used.find_map(|survey| Some((survey, survey.first_chain_id()?)))
    else {
        return Ok(());
    };
    if first == asked || !config.is_written("chain", "chain_id") {
        return Ok(());
    }
    match survey.chain_id_in_force() {
        Some(in_force) if in_force == asked => config.chain.chain_id = first,
        Some(in_force) if in_force != first => {
            return Err(NodeError::OtherChain {
                path: survey.path.clone(),
                config: config.asker(),
                what: "chain id",
                made: in_force.to_string(),
                asked: asked.to_string(),
            });
        }
        // The plan refuses it.
        _ => {}
    }
    Ok(())
}

/// Lets a chain that began with the real clock keep it, because its time cannot return to that of
/// the genesis block. Version 0.9.0 began such chains from `decentralized-ganache.toml`.
fn keep_real_clock(config: &mut Config, made: &ChainSpec) {
    if config.chain.dev.clock_from_genesis && !made.dev.clock_from_genesis {
        config.chain.dev.clock_from_genesis = false;
        config.keeps_real_clock = true;
    }
}

/// Gives a config that names no hardfork the stored one, with the defaults that follow from it.
fn keep_hardfork(config: &mut Config, made: &ChainSpec) {
    let [has_hardfork, has_gas_limit, has_difficulty] =
        ["hardfork", "gas_limit", "difficulty"].map(|key| config.is_written("chain", key));
    let is_imitated = config.is_written("server", "like");
    let asked = &mut config.chain;
    let stored = made.genesis_rules().fork;
    // A genesis file in geth's format has a schedule of its own.
    let is_default = !has_hardfork
        && asked.genesis.system_contracts
        && (is_imitated || asked.genesis_rules().fork == Hardfork::LATEST);
    if !is_default
        || stored == asked.genesis_rules().fork
        || !made.genesis.system_contracts
        || asked.forks.family != made.forks.family
    {
        return;
    }
    asked.forks.clone_from(&made.forks);
    if !has_gas_limit {
        asked.genesis.gas_limit = GenesisSpec::gas_limit_at(stored);
    }
    // The default hardfork has ignored a written difficulty.
    asked.genesis.difficulty = if has_difficulty {
        made.genesis.difficulty
    } else {
        GenesisSpec::difficulty_at(stored)
    };
}

/// Gives the genesis file the meaning that it had in version 0.2.0, if the chain `made` began
/// with that.
fn keep_earlier_reading(config: &mut Config, made: &ChainSpec) {
    if made.genesis.system_contracts {
        return;
    }
    let asked = &config.chain;
    let is_earlier = |earlier: &&ChainSpec| {
        asked.genesis.system_contracts
            || (difference(made, asked).is_some() && difference(made, earlier).is_none())
    };
    let Some(earlier) = config.earlier_reading().filter(is_earlier).cloned() else {
        return;
    };
    // The chain's random mnemonic may have replaced the accounts since the file was read.
    let accounts = asked.accounts.clone();
    let funded: Vec<_> = (accounts.iter())
        .filter(|account| !earlier.accounts.contains(account))
        .filter_map(|account| asked.genesis.alloc.get_key_value(&account.address))
        .map(|(address, funded)| (*address, funded.clone()))
        .collect();
    config.read_as(earlier);
    config.chain.genesis.alloc.extend(funded);
    config.chain.accounts = accounts;
}

/// Lets the values with which the chain was `made` beat the defaults of `--like`.
fn keep_stored_values(config: &mut Config, made: &ChainSpec) {
    if !config.is_written("server", "like") || config.is_written("chain", "genesis_file") {
        return;
    }
    if !config.is_written("chain", "chain_id") {
        config.local.habits.logged.contracts_see_chain_one &=
            config.chain.chain_id == made.chain_id;
        config.chain.chain_id = made.chain_id;
    }
    if !config.is_written("chain", "network_id") {
        config.chain.network_id = made.network_id;
    }
    if !config.is_written("chain", "difficulty") {
        config.chain.genesis.difficulty = made.genesis.difficulty;
    }
}
