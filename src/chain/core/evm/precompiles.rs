//! Lists the precompiled contracts of a fork.

use crate::spec::ForkRules;
use alloy::primitives::Address;
use alloy_evm::spec_by_timestamp_and_block_number;
use revm::precompile::{PrecompileSpecId, Precompiles};
use std::collections::BTreeMap;

/// Returns the fork's precompiles by their names in EIP-7910.
pub fn active_precompiles(rules: &ForkRules) -> BTreeMap<String, Address> {
    // `rules` are those of one block: they ignore the number and the timestamp.
    let spec = spec_by_timestamp_and_block_number(rules, u64::MAX, u64::MAX);
    Precompiles::new(PrecompileSpecId::from_spec_id(spec))
        .inner()
        .iter()
        .map(|(address, precompile)| (precompile.id().name().to_owned(), *address))
        .collect()
}
