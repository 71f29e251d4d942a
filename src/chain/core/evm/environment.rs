//! Creates the environment of an EVM run from the chain spec and a block's header.

use crate::{
    limits::{Exceeded, NodeLimits},
    spec::{ChainSpec, ForkRules, Hardfork},
};
use alloy::consensus::Header;
use alloy_evm::{EvmEnv, spec_by_timestamp_and_block_number};
use praline_chain_hot::time_limit::{MEMORY, memory_gas};
use revm::{
    context::{
        Cfg as _, CfgEnv,
        result::{ExecutionResult, HaltReason, OutOfGasError},
    },
    primitives::hardfork::SpecId,
};

/// The set of rules that a block is validated against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValidationMode {
    /// Uses the limits of the chain's configuration. Contracts may send transactions, because a cheat can impersonate
    /// them; the pool enforces EIP-3607.
    DevChain,
    /// Uses the rules with which every client validates a block of another node.
    Ethereum,
    /// The same with EIP-7610 under Amsterdam, too. Logs of version 0.2.0 may have blocks that were imported so.
    EarlierImport,
}

impl ValidationMode {
    /// Returns whether the block comes from another node.
    pub(crate) fn is_import(self) -> bool {
        self != Self::DevChain
    }

    /// Returns whether a creation at an address with storage collides (EIP-7610). Amsterdam has dropped this rule.
    pub(super) fn has_storage_collisions(self, rules: &ForkRules) -> bool {
        match self {
            Self::DevChain => false,
            Self::Ethereum => !rules.is_active(Hardfork::Amsterdam),
            Self::EarlierImport => true,
        }
    }
}

/// Returns the environment for a block's transactions by [`ValidationMode::DevChain`].
pub fn block_environment(spec: &ChainSpec, chain_id: u64, header: &Header) -> EvmEnv<SpecId> {
    let mut environment = strict_environment(spec, chain_id, header);
    let config = &mut environment.cfg_env;
    config.disable_eip3607 = true;
    config.tx_chain_id_check = !spec.local.habits.accepts_any_chain_id;
    if spec.local.habits_in_force.contracts_see_chain_one {
        (config.chain_id, config.tx_chain_id_check) = (1, false);
    }
    limit_code(spec, config);
    if let Some(bytes) = spec.dev.memory_bytes {
        config.memory_limit = bytes;
    }
    config.tx_gas_limit_cap = Some(spec.gas_caps(&spec.rules(header)).execution);
    if !spec.limits.block_gas_limit {
        config.disable_block_gas_limit = true;
    }
    environment
}

/// Returns the environment for calls at a block. As in geth, a call may spend all of its gas on
/// execution, so it has no reservoir (EIP-8037).
pub fn call_environment(
    spec: &ChainSpec,
    chain_id: u64,
    header: &Header,
    limits: &NodeLimits,
) -> EvmEnv<SpecId> {
    let mut environment = block_environment(spec, chain_id, header);
    let config = &mut environment.cfg_env;
    config.disable_block_gas_limit = true;
    config.memory_limit = config
        .memory_limit
        .min(limits.call_memory_bytes.value as u64);
    config.tx_gas_limit_cap = Some(u64::MAX);
    environment
}

/// Gives a call the cap on execution that a transaction has, so that it predicts that transaction.
pub fn cap_execution(config: &mut CfgEnv, spec: &ChainSpec, rules: &ForkRules) {
    if rules.is_active(Hardfork::Amsterdam) {
        config.tx_gas_limit_cap = Some(spec.gas_caps(rules).execution);
    }
}

/// Refuses a call that has ended at this node's limit on memory, though its gas would pay for more.
pub fn check_memory(
    result: &ExecutionResult,
    spec: &ChainSpec,
    limits: &NodeLimits,
) -> Result<(), Exceeded> {
    let limit = limits.call_memory_bytes;
    let bytes = limit.value as u64;
    match result {
        ExecutionResult::Halt {
            reason: HaltReason::OutOfGas(OutOfGasError::MemoryLimit),
            gas,
            ..
        } if gas.total_gas_spent() > memory_gas(bytes)
            && spec.dev.memory_bytes.is_none_or(|own| own > bytes) =>
        {
            Err(limit.reached(MEMORY))
        }
        _ => Ok(()),
    }
}

/// Sets the chain's own limits on the size of code.
fn limit_code(spec: &ChainSpec, config: &mut CfgEnv) {
    config.limit_contract_code_size = spec.limits.code_size;
    config.limit_contract_initcode_size = spec.dev.initcode_size;
}

/// Returns the largest init code in bytes (EIP-3860, EIP-7954).
pub(crate) fn initcode_limit(spec: &ChainSpec, rules: &ForkRules) -> usize {
    let mut config = CfgEnv::new_with_spec(spec_id(rules));
    limit_code(spec, &mut config);
    config.max_initcode_size()
}

/// Returns revm's name for the rules.
pub(super) fn spec_id(rules: &ForkRules) -> SpecId {
    // `rules` are those of one block: they ignore the number and the timestamp.
    spec_by_timestamp_and_block_number(rules, 0, 0)
}

/// Returns the environment for a block's transactions by [`ValidationMode::Ethereum`].
pub(crate) fn strict_environment(
    spec: &ChainSpec,
    chain_id: u64,
    header: &Header,
) -> EvmEnv<SpecId> {
    #[cfg(feature = "native-crypto")]
    super::crypto::install();
    let rules = spec.rules(header);
    EvmEnv::for_eth_block(header, rules, chain_id, rules.blobs)
}
