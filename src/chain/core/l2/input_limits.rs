//! Limits the input of precompiles on the OP Stack, where a fault proof must be able to repeat each call on L1.

use super::OpHardfork;
use alloy::primitives::Address;
use alloy_evm::precompiles::{DynPrecompile, Precompile as _, PrecompileInput, PrecompilesMap};
use revm::precompile::{PrecompileHalt, PrecompileOutput};
use serde::{Deserialize, Serialize};

/// The largest input of each precompile, bytes; `None`: no limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct InputLimits {
    bn254_pairing: Option<usize>,
    bls12_g1_msm: Option<usize>,
    bls12_g2_msm: Option<usize>,
    bls12_pairing: Option<usize>,
}

impl InputLimits {
    /// Returns the limits of an upgrade, from the specification of its execution engine.
    pub(crate) fn of(upgrade: OpHardfork) -> Self {
        use OpHardfork::{
            Azul, Canyon, Ecotone, Fjord, Granite, Isthmus, Jovian, Karst, Lagoon, Regolith,
        };
        let bn254_pairing = match upgrade {
            Regolith | Canyon | Ecotone | Fjord => None,
            Granite | Isthmus => Some(112_687),
            Jovian | Azul => Some(81_984),
            Karst | Lagoon => Some(57_600),
        };
        let [bls12_g1_msm, bls12_g2_msm, bls12_pairing] = match upgrade {
            Regolith | Canyon | Ecotone | Fjord | Granite => [None; 3],
            Isthmus => [513_760, 488_448, 235_008].map(Some),
            Jovian | Azul | Karst => [288_960, 278_784, 156_672].map(Some),
            Lagoon => [130_720, 130_752, 130_560].map(Some),
        };
        Self {
            bn254_pairing,
            bls12_g1_msm,
            bls12_g2_msm,
            bls12_pairing,
        }
    }

    /// Makes the precompiles halt on a larger input.
    pub(super) fn apply(self, precompiles: &mut PrecompilesMap) {
        for (address, limit) in [
            (0x08, self.bn254_pairing),
            (0x0c, self.bls12_g1_msm),
            (0x0e, self.bls12_g2_msm),
            (0x0f, self.bls12_pairing),
        ] {
            if let Some(limit) = limit {
                precompiles.map_precompile(&Address::with_last_byte(address), move |real| {
                    limited(real, limit)
                });
            }
        }
    }
}

fn limited(real: DynPrecompile, limit: usize) -> DynPrecompile {
    let id = real.precompile_id().clone();
    DynPrecompile::new(id, move |input: PrecompileInput<'_>| {
        if input.data.len() <= limit {
            return real.call(input);
        }
        let reason = PrecompileHalt::other_static("the input exceeds the network's limit");
        Ok(PrecompileOutput::halt(reason, input.reservoir))
    })
}
