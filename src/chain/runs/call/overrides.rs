//! Applies a caller's overrides to one call: fields of the block, accounts, storage, addresses of precompiles
//! (geth's `internal/ethapi/override`).

use super::{super::database::StateDatabase, CallError};
use alloy::{
    consensus::Header,
    primitives::{Address, U256},
    rpc::types::{
        BlockOverrides,
        state::{AccountOverride, StateOverride},
    },
};
use alloy_evm::{EvmEnv, precompiles::PrecompilesMap};
use praline_chain_core::spec::ChainSpec;
use revm::{
    Database as _,
    bytecode::Bytecode,
    context_interface::block::BlobExcessGasAndPrice,
    precompile::{PrecompileSpecId, Precompiles},
    primitives::hardfork::SpecId,
    state::AccountInfo as RevmAccountInfo,
};
use std::{borrow::Cow, collections::BTreeMap};

/// The new addresses of moved precompiles; `None` if an account override replaces the precompile.
pub(crate) type MovedPrecompiles = BTreeMap<Address, Option<Address>>;

/// Returns the header whose rules a call has. As in geth, a later number or time brings the hardforks up to there.
pub(super) fn header_for_rules<'h>(
    spec: &ChainSpec,
    header: &'h Header,
    overrides: Option<&BlockOverrides>,
) -> Cow<'h, Header> {
    let Some(overrides) = overrides else {
        return Cow::Borrowed(header);
    };
    let mut later = header.clone();
    let number = overrides.number.unwrap_or_default().saturating_to();
    later.number = header.number.max(number);
    later.timestamp = header.timestamp.max(overrides.time.unwrap_or_default());
    if spec.rules(&later).blobs.is_some() {
        later.excess_blob_gas.get_or_insert(0);
    }
    Cow::Owned(later)
}

/// Overrides fields of the block. The parent's beacon root is ignored: only `eth_simulateV1` uses it.
pub(super) fn apply_block(
    overrides: &BlockOverrides,
    environment: &mut EvmEnv<SpecId>,
    database: &mut StateDatabase<'_>,
) {
    let block = &mut environment.block_env;
    if let Some(number) = overrides.number {
        block.number = number;
    }
    if let Some(difficulty) = overrides.difficulty {
        block.difficulty = difficulty;
    }
    if let Some(time) = overrides.time {
        block.timestamp = U256::from(time);
    }
    if let Some(gas_limit) = overrides.gas_limit {
        block.gas_limit = gas_limit;
    }
    if let Some(coinbase) = overrides.coinbase {
        block.beneficiary = coinbase;
    }
    if let Some(random) = overrides.random {
        block.prevrandao = Some(random);
    }
    if let Some(base_fee) = overrides.base_fee {
        block.basefee = base_fee.saturating_to();
    }
    if let Some(blob_base_fee) = overrides.blob_base_fee
        && let Some(BlobExcessGasAndPrice { blob_gasprice, .. }) =
            &mut block.blob_excess_gas_and_price
    {
        *blob_gasprice = blob_base_fee.saturating_to();
    }
    for (number, hash) in overrides.block_hash.iter().flatten() {
        database.override_block_hash(*number, *hash);
    }
}

/// Overrides accounts, and returns the moved precompiles.
pub(super) fn apply_state(
    overrides: &StateOverride,
    spec: SpecId,
    database: &mut StateDatabase<'_>,
) -> Result<MovedPrecompiles, CallError> {
    let moved = moved_precompiles(overrides, spec).map_err(CallError::InvalidOverride)?;
    // The order makes the error deterministic if there are several.
    for (address, account) in overrides.iter().collect::<BTreeMap<_, _>>() {
        apply_account(*address, account, database)?;
    }
    Ok(moved)
}

/// Returns the precompiles that the overrides move or replace. If two move to one address, the later one wins.
///
/// # Errors
/// The overrides are invalid; the message is geth's.
pub(crate) fn moved_precompiles(
    overrides: &StateOverride,
    spec: SpecId,
) -> Result<MovedPrecompiles, String> {
    let precompiles = Precompiles::new(PrecompileSpecId::from_spec_id(spec));
    let mut moved = MovedPrecompiles::new();
    for (address, account) in overrides.iter().collect::<BTreeMap<_, _>>() {
        let is_precompile = precompiles.contains(address);
        if let Some(target) = account.move_precompile_to {
            if !is_precompile {
                return Err(format!("account {address} is not a precompile"));
            }
            if overrides.contains_key(&target) {
                return Err(format!("account {target} is already overridden"));
            }
        }
        if account.state.is_some() && account.state_diff.is_some() {
            return Err(format!(
                "account {address} has both 'state' and 'stateDiff'"
            ));
        }
        if is_precompile {
            moved.insert(*address, account.move_precompile_to);
        }
    }
    Ok(moved)
}

fn apply_account(
    address: Address,
    account: &AccountOverride,
    database: &mut StateDatabase<'_>,
) -> Result<(), CallError> {
    let mut info: RevmAccountInfo = database
        .basic(address)
        .map_err(|error| error.0)?
        .unwrap_or_default();
    if let Some(nonce) = account.nonce {
        info.nonce = nonce;
    }
    if let Some(balance) = account.balance {
        info.balance = balance;
    }
    if let Some(code) = &account.code {
        // Code that begins like a delegation (EIP-7702) but is none is plain code.
        let code = Bytecode::new_raw_checked(code.clone())
            .unwrap_or_else(|_| Bytecode::new_legacy(code.clone()));
        info.code_hash = code.hash_slow();
        info.code = Some(code);
    }
    database.override_account(address, info);
    if account.state.is_some() {
        database.empty_storage(address);
    }
    for (slot, value) in account.state.iter().chain(&account.state_diff).flatten() {
        database.override_slot(address, (*slot).into(), (*value).into());
    }
    Ok(())
}

/// Returns the fork's precompiles at their new addresses.
pub(crate) fn precompiles(spec: SpecId, moved: &MovedPrecompiles) -> PrecompilesMap {
    let fork = Precompiles::new(PrecompileSpecId::from_spec_id(spec));
    let mut map = PrecompilesMap::from_static(fork);
    let mut placed = Vec::new();
    for (from, to) in moved {
        map.apply_precompile(from, |precompile| {
            placed.extend(to.zip(precompile));
            None
        });
    }
    map.extend_precompiles(placed);
    map
}
