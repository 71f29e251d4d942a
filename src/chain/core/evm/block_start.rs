//! Computes the state that the first transaction of the next block finds.

use super::{
    dao::apply_dao_fork,
    environment::{ValidationMode, block_environment},
    execute::ExecutionError,
    overlay_database::OverlayDatabase,
    strict::{BlockEvm, StrictRules},
};
use crate::{
    cancel::NEVER_CANCELLED,
    spec::ChainSpec,
    state::{BlockHashes, State, StateOverlay, Unknown},
};
use alloy::consensus::Header;
use alloy_evm::block::SystemCaller;
use praline_chain_hot::time_limit::{StopFlag, TimeLimitInspector};
use std::cell::RefCell;

/// Returns `state` after the system calls that begin the block with this header.
pub(crate) fn state_at_start(
    spec: &ChainSpec,
    chain_id: u64,
    header: &Header,
    state: &State,
    block_hash: BlockHashes<'_>,
) -> Result<State, ExecutionError> {
    let rules = spec.rules(header);
    let mut overlay = StateOverlay::new(state.clone());
    overlay.read_unknown(Unknown::Overwritten);
    if rules.is_dao_fork {
        apply_dao_fork(&mut overlay)?;
    }
    let called = {
        let database = RefCell::new(OverlayDatabase::new(
            &mut overlay,
            block_hash,
            &rules,
            &NEVER_CANCELLED,
        ));
        let environment = block_environment(spec, chain_id, header);
        let unlimited = TimeLimitInspector::new(None, false, StopFlag::default());
        let strict = StrictRules::new(ValidationMode::DevChain, spec, &rules);
        let mut evm = BlockEvm::new(&database, environment, unlimited, strict);
        SystemCaller::new(rules).apply_pre_execution_changes(header, &mut evm)
    };
    let missing = overlay.take_missing();
    if !missing.is_empty() {
        return Err(ExecutionError::MissingFacts(missing));
    }
    called.map_err(|error| ExecutionError::Block(error.to_string()))?;
    Ok(overlay.finish().0)
}
