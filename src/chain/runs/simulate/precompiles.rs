//! Provides the fork's precompiles at the addresses to which overrides move them.
//!
//! Moving a precompile does not change the cost of an access (EIP-2929): the original addresses are warm, the new ones
//! are not.

use crate::call::overrides::{self, MovedPrecompiles};
use alloy::primitives::map::AddressSet;
use alloy_evm::precompiles::PrecompilesMap;
use praline_chain_core::{
    evm::ecrecover::{self, Signatures},
    l2::L2Rules,
};
use revm::{
    context::{Cfg, ContextTr},
    handler::PrecompileProvider,
    interpreter::{CallInputs, InterpreterResult},
    primitives::hardfork::SpecId,
};

/// Precompiles at their new addresses.
#[derive(Debug)]
pub(super) struct PlacedPrecompiles {
    placed: PrecompilesMap,
    warm: AddressSet,
}

impl PlacedPrecompiles {
    pub(super) fn new(
        spec: SpecId,
        moved: &MovedPrecompiles,
        signatures: &Signatures,
        l2: L2Rules,
    ) -> Self {
        let mut placed = overrides::precompiles(spec, moved);
        ecrecover::impersonate(&mut placed, signatures);
        l2.add_precompiles(&mut placed);
        let mut unmoved = overrides::precompiles(spec, &MovedPrecompiles::new());
        l2.add_precompiles(&mut unmoved);
        Self {
            placed,
            warm: unmoved.addresses().copied().collect(),
        }
    }
}

impl<C> PrecompileProvider<C> for PlacedPrecompiles
where
    C: ContextTr,
    PrecompilesMap: PrecompileProvider<C, Output = InterpreterResult>,
{
    type Output = InterpreterResult;

    fn set_spec(&mut self, spec: <C::Cfg as Cfg>::Spec) -> bool {
        PrecompileProvider::<C>::set_spec(&mut self.placed, spec)
    }

    fn run(
        &mut self,
        context: &mut C,
        inputs: &CallInputs,
    ) -> Result<Option<InterpreterResult>, String> {
        self.placed.run(context, inputs)
    }

    fn warm_addresses(&self) -> &AddressSet {
        &self.warm
    }
}
