//! Implements EIP-7610, which revm lacks.

use alloy::primitives::{Bytes, map::AddressSet};
use revm::{
    Inspector,
    context::{ContextTr, JournalTr as _},
    context_interface::journaled_state::account::JournaledAccountTr as _,
    interpreter::{CreateInputs, CreateOutcome, Gas, InstructionResult, InterpreterResult},
};

/// Reports a collision for creations at addresses with storage (EIP-7610).
#[derive(Debug, Default)]
pub struct CollisionInspector {
    /// Addresses with storage, without nonce and code.
    pub occupied: AddressSet,
}

impl<C: ContextTr> Inspector<C> for CollisionInspector {
    fn create(&mut self, context: &mut C, inputs: &mut CreateInputs) -> Option<CreateOutcome> {
        let journal = context.journal_mut();
        let created = {
            let mut caller = journal.load_account_mut(inputs.caller()).ok()?;
            let nonce = caller.nonce();
            // revm reports these failures itself, and they come first.
            if *caller.balance() < inputs.value() || nonce == u64::MAX {
                return None;
            }
            let created = inputs.created_address(nonce);
            if !self.occupied.contains(&created) {
                return None;
            }
            caller.bump_nonce();
            created
        };
        // This makes the address warm (EIP-2929).
        journal.load_account(created).ok()?;
        let result = InterpreterResult::new(
            InstructionResult::CreateCollision,
            Bytes::new(),
            Gas::new(inputs.gas_limit()),
        );
        Some(CreateOutcome::new(result, None))
    }
}
