//! Computes the state that the first transaction of the next block finds.

use super::{
    dao::apply_dao_fork,
    environment::{ValidationMode, block_environment},
    execute::ExecutionError,
    overlay_database::OverlayDatabase,
    strict::{BlockEvm, CollisionInspector, StrictRules},
    time_limit::{StopFlag, TimeLimitInspector},
};
use crate::{
    Chain,
    cancel::NEVER_CANCELLED,
    state::{State, StateOverlay, Unknown},
};
use alloy::consensus::Header;
use alloy_evm::{EthEvmFactory, EvmFactory as _, block::SystemCaller};

impl Chain {
    /// Returns the state after the system calls that begin the block with this header (EIP-2935, EIP-4788).
    ///
    /// The state after an empty block differs: it has the miner's reward, and lower fees in the queues of requests.
    pub fn state_at_start_of(&self, header: &Header) -> Result<State, ExecutionError> {
        let (spec, rules) = (self.spec(), self.spec().rules(header));
        let mut overlay = StateOverlay::new(self.state().clone());
        overlay.read_unknown(Unknown::Overwritten);
        if rules.is_dao_fork {
            apply_dao_fork(&mut overlay)?;
        }
        let block_hash = |number| self.ancestor_hash(number);
        let called = {
            let evm = EthEvmFactory::default().create_evm_with_inspector(
                OverlayDatabase::new(&mut overlay, &block_hash, &rules, &NEVER_CANCELLED),
                block_environment(spec, self.settings().chain_id, header),
                (
                    TimeLimitInspector::new(None, false, StopFlag::default()),
                    CollisionInspector::default(),
                ),
            );
            let strict = StrictRules::new(ValidationMode::DevChain, spec, &rules);
            let mut evm = BlockEvm::new(evm, strict);
            SystemCaller::new(rules).apply_pre_execution_changes(header, &mut evm)
        };
        let missing = overlay.take_missing();
        if !missing.is_empty() {
            return Err(ExecutionError::MissingFacts(missing));
        }
        called.map_err(|error| ExecutionError::Block(error.to_string()))?;
        Ok(overlay.finish().0)
    }
}
