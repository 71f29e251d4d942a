//! Tests that traces and witnesses of imported blocks have the rules of their import.

use crate::trace::{
    Stopwatch, StructLogOptions, TraceLimits, TracedBlock, TracerOptions, replay_to,
    trace_transaction,
};
use alloy::primitives::{Address, B256, Bytes, TxKind, U256, bytes};
use praline_chain_core::{
    BuiltBlock, Chain,
    cancel::NEVER_CANCELLED,
    evm::environment::ValidationMode,
    spec::{GenesisAccount, Hardfork},
    testing::{block_by_rules, legacy_transaction, spec, transaction},
    transaction::SignedTransaction,
};
use revm::DatabaseRef as _;
use serde_json::Value;
use std::sync::Arc;

struct Endless;

impl Stopwatch for Endless {
    fn restart(&self) {}
    fn is_over(&self) -> bool {
        false
    }
}

/// Runs a block, checks that its traces and its replay agree with the execution, and returns each transaction's gas.
fn traced_gas(
    chain: &Chain,
    validation: ValidationMode,
    sent: &[Arc<SignedTransaction>],
) -> Vec<u64> {
    let BuiltBlock { block, state, .. } = block_by_rules(chain, validation, sent);
    let traced = TracedBlock {
        spec: chain.spec(),
        chain_id: chain.settings().chain_id,
        header: &block.header,
        hash: Some(block.hash),
        transactions: &block.transactions,
        receipts: &block.receipts,
        state: chain.state(),
        block_hash: &|number| Ok(chain.recent_hash(number)),
        signatures: &chain.settings().signatures,
        cancel: &NEVER_CANCELLED,
    };
    let limits = TraceLimits {
        bytes: 1 << 20,
        stopwatch: &Endless,
        memory: None,
    };
    let options = TracerOptions::StructLogs(StructLogOptions::default());
    for (index, record) in block.receipts.iter().enumerate() {
        let text = trace_transaction(&traced, index, &options, limits).unwrap();
        let trace: Value = serde_json::from_str(&text).unwrap();
        assert_eq!(trace["gas"], record.gas_used, "{text}");
        assert_eq!(trace["failed"], !record.receipt.is_success(), "{text}");
    }
    let replayed = replay_to(&traced, sent.len(), limits).unwrap();
    // A replay does not pay the block's reward.
    for (address, wanted) in state.accounts() {
        if address != block.header.beneficiary {
            let got = replayed.basic_ref(address).unwrap().unwrap();
            assert_eq!((got.nonce, got.balance), (wanted.nonce, wanted.balance));
        }
    }
    block
        .receipts
        .iter()
        .map(|receipt| receipt.gas_used)
        .collect()
}

#[test]
fn the_trace_of_a_creation_collides_only_in_an_imported_block() {
    let mut spec = (*spec(Hardfork::Prague)).clone();
    let account = spec.accounts[0].clone();
    let funded = GenesisAccount {
        balance: U256::from(1),
        ..GenesisAccount::default()
    };
    let with_storage = GenesisAccount {
        storage: [(B256::ZERO, B256::repeat_byte(1))].into_iter().collect(),
        ..funded.clone()
    };
    let alloc = &mut spec.genesis.alloc;
    alloc.insert(account.address.create(0), funded.clone());
    alloc.insert(account.address.create(1), with_storage);
    alloc.insert(account.address.create(2), funded);
    let chain = Chain::genesis(Arc::new(spec)).0;
    // Init code that returns nothing.
    let create = |nonce| transaction(&account, nonce, TxKind::Create, 0, bytes!("5f5ff3"));
    let sent = [create(0), create(1), create(2)];
    let free = traced_gas(&chain, ValidationMode::DevChain, &sent);
    assert_eq!(free, [free[0]; 3]);
    let imported = traced_gas(&chain, ValidationMode::Ethereum, &sent);
    assert_eq!(imported, [free[0], 1_000_000, free[0]]);
    let built = block_by_rules(&chain, ValidationMode::Ethereum, &sent);
    let witness = crate::witness::witness(
        chain.spec(),
        chain.settings().chain_id,
        &chain.settings().signatures,
        &built.block,
        chain.state(),
        &|number| Ok(chain.recent_hash(number)),
        praline_chain_core::evm::time_limit::TimeLimit::new(&|| false),
    );
    witness.unwrap();
}

#[test]
fn a_trace_before_petersburg_has_net_gas_only_in_an_imported_block() {
    let mut spec = (*spec(Hardfork::Constantinople)).clone();
    spec.forks.activate(Hardfork::Petersburg, 9);
    // SSTORE(0, 1), SSTORE(0, 0).
    let contract = Address::repeat_byte(9);
    let churn = GenesisAccount {
        code: bytes!("60016000556000600055"),
        ..GenesisAccount::default()
    };
    spec.genesis.alloc.insert(contract, churn);
    let chain = Chain::genesis(Arc::new(spec)).0;
    let account = &chain.spec().accounts[0];
    let call = |nonce, to| legacy_transaction(account, nonce, TxKind::Call(to), 0, Bytes::new());
    let sent = [
        call(0, contract),
        call(1, account.address),
        call(2, contract),
    ];
    let gas = |validation| traced_gas(&chain, validation, &sent);
    assert_eq!(gas(ValidationMode::Ethereum), [21_412, 21_000, 21_412]);
    assert_eq!(gas(ValidationMode::DevChain), [31_012, 21_000, 31_012]);
}
