//! Builds the genesis block: its state, with the system contracts of the fork, and its header.
//!
//! The system contracts are those of the fork's EIPs, as on mainnet: EIP-4788 from Cancun; EIP-2935, 7002 and 7251
//! from Prague; EIP-8282 from Amsterdam. A geth genesis file specifies the whole state instead.

use super::{ChainSpec, ForkRules, GenesisAccount, Hardfork};
use crate::{
    block::BlockRecord,
    state::{AccountInfo, State, StateDiff, StateOverlay},
};
use alloy::{
    consensus::{EMPTY_OMMER_ROOT_HASH, EMPTY_ROOT_HASH, Header, constants::EMPTY_WITHDRAWALS},
    eips::{
        eip2935, eip4788, eip7002, eip7251, eip7685::EMPTY_REQUESTS_HASH,
        eip7928::EMPTY_BLOCK_ACCESS_LIST_HASH, eip8282,
    },
    primitives::{Address, B256, Bytes, KECCAK256_EMPTY, U256},
};

/// Builds the genesis block, the state after it, and the difference from an empty state.
pub(crate) fn genesis(spec: &ChainSpec) -> (BlockRecord, State, StateDiff) {
    let mut overlay = StateOverlay::new(State::default());
    let rules = spec.genesis_rules();
    let added = if spec.genesis.system_contracts {
        system_contracts(spec, &rules)
    } else {
        Vec::new()
    };
    for (address, code) in added {
        let account = GenesisAccount {
            nonce: 1,
            code,
            ..GenesisAccount::default()
        };
        put(&mut overlay, address, &account);
    }
    for (address, account) in &spec.genesis.alloc {
        put(&mut overlay, *address, account);
    }
    let (state, diff) = overlay.finish();
    let header = header(spec, &rules, state.root());
    let hash = header.hash_slow();
    let block = BlockRecord::without_transactions(header, hash, 0);
    (block, state, diff)
}

fn put(overlay: &mut StateOverlay, address: Address, account: &GenesisAccount) {
    let code_hash = if account.code.is_empty() {
        KECCAK256_EMPTY
    } else {
        overlay.add_code(account.code.clone())
    };
    overlay.set_account(
        address,
        AccountInfo {
            nonce: account.nonce,
            balance: account.balance,
            code_hash,
        },
    );
    for (slot, value) in &account.storage {
        overlay.set_storage(
            address,
            U256::from_be_bytes(slot.0),
            U256::from_be_bytes(value.0),
        );
    }
}

/// Returns the code of EIP-7251, exactly or with the two zero bytes that alloy-eips 2.5 has behind it.
pub(crate) fn consolidation_code(is_exact: bool) -> Bytes {
    const LENGTH: usize = 414;
    let mut code = eip7251::CONSOLIDATION_REQUEST_PREDEPLOY_CODE.to_vec();
    code.resize(if is_exact { LENGTH } else { LENGTH + 2 }, 0);
    code.into()
}

pub(crate) fn system_contracts(spec: &ChainSpec, rules: &ForkRules) -> Vec<(Address, Bytes)> {
    let mut contracts = Vec::new();
    if spec.dev.create2_deployer {
        contracts.push((DETERMINISTIC_DEPLOYER, DETERMINISTIC_DEPLOYER_CODE));
    }
    if rules.is_active(Hardfork::Cancun) {
        contracts.push((
            eip4788::BEACON_ROOTS_ADDRESS,
            eip4788::BEACON_ROOTS_CODE.clone(),
        ));
    }
    if rules.is_active(Hardfork::Prague) {
        contracts.extend([
            (
                eip2935::HISTORY_STORAGE_ADDRESS,
                eip2935::HISTORY_STORAGE_CODE.clone(),
            ),
            (
                eip7002::WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS,
                eip7002::WITHDRAWAL_REQUEST_PREDEPLOY_CODE.clone(),
            ),
            (
                eip7251::CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS,
                consolidation_code(spec.forks.has_exact_consolidation_code()),
            ),
        ]);
    }
    if rules.is_active(Hardfork::Amsterdam) {
        contracts.extend([
            (
                eip8282::BUILDER_DEPOSIT_CONTRACT_ADDRESS,
                eip8282::BUILDER_DEPOSIT_CONTRACT_CODE.clone(),
            ),
            (
                eip8282::BUILDER_EXIT_CONTRACT_ADDRESS,
                eip8282::BUILDER_EXIT_CONTRACT_CODE.clone(),
            ),
        ]);
    }
    contracts
}

/// The address of the CREATE2 deployer that Foundry's scripts need. anvil has it from the start, too.
pub const DETERMINISTIC_DEPLOYER: Address =
    alloy::primitives::address!("4e59b44847b379578588920ca78fbf26c0b4956c");
/// The deployer's code: CREATE2 with the first word as salt and the rest as init code.
const DETERMINISTIC_DEPLOYER_CODE: Bytes = alloy::primitives::bytes!(
    "7fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffe03601600081602082378035828234f58015156039578182fd5b8082525050506014600cf3"
);

fn header(spec: &ChainSpec, rules: &ForkRules, state_root: B256) -> Header {
    let genesis = &spec.genesis;
    let from = |fork: Hardfork| rules.is_active(fork);
    Header {
        parent_hash: genesis.parent_hash,
        ommers_hash: EMPTY_OMMER_ROOT_HASH,
        beneficiary: genesis.coinbase,
        state_root,
        transactions_root: EMPTY_ROOT_HASH,
        receipts_root: EMPTY_ROOT_HASH,
        difficulty: genesis.difficulty,
        number: genesis.number,
        gas_limit: genesis.gas_limit,
        timestamp: genesis.timestamp,
        extra_data: genesis.extra_data.clone(),
        mix_hash: genesis.mix_hash,
        nonce: genesis.nonce,
        base_fee_per_gas: from(Hardfork::London).then_some(genesis.base_fee),
        withdrawals_root: from(Hardfork::Shanghai).then_some(EMPTY_WITHDRAWALS),
        blob_gas_used: from(Hardfork::Cancun).then_some(genesis.blob_gas_used),
        excess_blob_gas: from(Hardfork::Cancun).then_some(genesis.excess_blob_gas),
        parent_beacon_block_root: from(Hardfork::Cancun).then_some(B256::ZERO),
        requests_hash: from(Hardfork::Prague).then_some(EMPTY_REQUESTS_HASH),
        block_access_list_hash: from(Hardfork::Amsterdam).then_some(EMPTY_BLOCK_ACCESS_LIST_HASH),
        slot_number: from(Hardfork::Amsterdam).then(|| genesis.slot_number.unwrap_or_default()),
        ..Header::default()
    }
}
