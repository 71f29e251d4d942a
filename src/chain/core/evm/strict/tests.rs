#![allow(clippy::unwrap_used)]
use super::*;
use crate::{
    BuiltBlock, Chain,
    block::ImportedBlock,
    build::Template,
    evm::{environment::ValidationMode, given_transactions::GivenTransactions},
    spec::GenesisAccount,
    testing::{legacy_transaction, spec, transaction},
};
use alloy::primitives::{LogData, TxKind, bytes};
use std::sync::Arc;

/// Creates a chain with these accounts, and runs a block with one transaction by Ethereum's rules.
fn run(
    accounts: impl IntoIterator<Item = (Address, GenesisAccount)>,
    to: TxKind,
    input: Bytes,
) -> (Chain, BuiltBlock) {
    let mut spec = (*spec(Hardfork::Prague)).clone();
    spec.genesis.alloc.extend(accounts);
    let chain = Chain::genesis(Arc::new(spec)).0;
    let sent = transaction(&chain.spec().accounts[0], 0, to, 0, input);
    let header = chain.next_header(chain.head().header.timestamp + 1);
    let template = Template {
        transactions_root: None,
        withdrawals: Some(alloy::eips::eip4895::Withdrawals::default()),
        header,
        ommers: &[],
        validation: ValidationMode::Ethereum,
        limit: None,
    };
    let built = chain.run_block(template, &mut GivenTransactions([sent].iter()));
    let built = built.unwrap();
    (chain, built)
}

/// Converts the block to an imported one.
fn imported(built: &BuiltBlock) -> ImportedBlock {
    let block = &built.block;
    ImportedBlock {
        header: block.header.clone(),
        transactions: block.transactions.clone(),
        ommers: Vec::new(),
        withdrawals: block.withdrawals.clone(),
    }
}

fn code(code: Bytes) -> GenesisAccount {
    GenesisAccount {
        code,
        ..GenesisAccount::default()
    }
}

#[test]
fn a_creation_at_an_address_with_storage_collides() {
    let sender = spec(Hardfork::Prague).accounts[0].address;
    let created = sender.create(0);
    let with_storage = GenesisAccount {
        balance: U256::from(1),
        storage: [(B256::ZERO, B256::repeat_byte(1))].into_iter().collect(),
        ..GenesisAccount::default()
    };
    // Init code that returns nothing.
    let input = bytes!("5f5ff3");
    let (chain, built) = run([(created, with_storage)], TxKind::Create, input.clone());
    let receipt = &built.block.receipts[0];
    assert!(!receipt.receipt.is_success());
    assert_eq!(receipt.gas_used, 1_000_000);
    assert_eq!(built.state.account(sender).unwrap().unwrap().nonce, 1);
    assert_eq!(built.state.storage_of(created).count(), 1);
    chain.import_new_block(&imported(&built), None).unwrap();
    let (_, free) = run([], TxKind::Create, input);
    assert!(free.block.receipts[0].receipt.is_success());
}

#[test]
fn constantinople_before_petersburg_pays_for_what_changes_in_the_end() {
    // SSTORE(0, 1), SSTORE(0, 0): PUSH1 PUSH1 SSTORE twice.
    let contract = Address::repeat_byte(9);
    let gas = |petersburg: Option<u64>| {
        let mut spec = (*spec(Hardfork::Constantinople)).clone();
        if let Some(number) = petersburg {
            spec.forks.activate(Hardfork::Petersburg, number);
        }
        let churn = code(bytes!("60016000556000600055"));
        spec.genesis.alloc.insert(contract, churn);
        let chain = Chain::genesis(Arc::new(spec)).0;
        let account = &chain.spec().accounts[0];
        let sent = legacy_transaction(account, 0, TxKind::Call(contract), 0, Bytes::new());
        let template = Template {
            transactions_root: None,
            withdrawals: None,
            header: chain.next_header(chain.head().header.timestamp + 1),
            ommers: &[],
            validation: ValidationMode::Ethereum,
            limit: None,
        };
        let built = chain.run_block(template, &mut GivenTransactions([sent].iter()));
        built.unwrap().block.receipts[0].gas_used
    };
    let stack = 4 * 3;
    // EIP-1283: 20,000 and 200, with a refund of 19,800, but at most half of all gas.
    let spent = 21_000 + stack + 20_000 + 200;
    assert_eq!(gas(Some(9)), spent - 19_800);
    // Petersburg: 20,000 and 5,000, with a refund of 15,000.
    let spent = 21_000 + stack + 20_000 + 5_000;
    for petersburg in [None, Some(0)] {
        assert_eq!(gas(petersburg), spent - 15_000);
    }
}

#[test]
fn a_system_call_has_30_million_gas() {
    // `GAS PUSH0 SSTORE`; the first instruction costs 2.
    let contract = WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS;
    let accounts = [(contract, code(bytes!("5a5f55")))];
    let (_, built) = run(
        accounts,
        TxKind::Call(Address::repeat_byte(9)),
        Bytes::new(),
    );
    let seen = built.state.storage(contract, U256::ZERO).unwrap();
    assert_eq!(seen, U256::from(30_000_000 - 2));
}

#[test]
fn a_system_call_that_needs_more_gas_fails_its_block() {
    // `PUSH3 0x3c8000 MLOAD`: 123,905 words of memory cost 30,356,967 gas, which is within revm's own limit.
    let mut spec = (*spec(Hardfork::Prague)).clone();
    let contract = WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS;
    spec.genesis
        .alloc
        .insert(contract, code(bytes!("623c800051")));
    let chain = Chain::genesis(Arc::new(spec)).0;
    let header = chain.next_header(chain.head().header.timestamp + 1);
    let template = Template {
        transactions_root: None,
        withdrawals: Some(alloy::eips::eip4895::Withdrawals::default()),
        header,
        ommers: &[],
        validation: ValidationMode::Ethereum,
        limit: None,
    };
    let error = chain
        .run_block(template, &mut GivenTransactions([].iter()))
        .unwrap_err();
    assert!(error.to_string().contains("halted"), "{error}");
}

#[test]
fn a_block_of_the_draft_of_amsterdam_is_not_imported() {
    let chain = Chain::genesis(spec(Hardfork::AmsterdamDraft)).0;
    let built = crate::testing::block(&chain, &[]).2;
    let bad = chain.import_new_block(&imported(&built), None).unwrap_err();
    assert!(bad.got.contains("EIP-7928"), "{bad}");
}

#[test]
fn prague_needs_its_contracts() {
    let (chain, built) = run([], TxKind::Call(Address::repeat_byte(9)), Bytes::new());
    chain.import_new_block(&imported(&built), None).unwrap();
    for contract in [
        WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS,
        CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS,
    ] {
        let none = [(contract, code(Bytes::new()))];
        let (chain, built) = run(none, TxKind::Call(Address::repeat_byte(9)), Bytes::new());
        let block = imported(&built);
        let bad = chain.import_new_block(&block, None).unwrap_err();
        assert!(bad.got.contains(&contract.to_string()), "{bad}");
        // Such a block stays valid in the log of an older version.
        chain.import_block(&block).unwrap();
    }
}

#[test]
fn a_deposits_log_has_one_layout() {
    let mut data = vec![0; DEPOSIT_BYTES];
    for (at, word) in DEPOSIT_LAYOUT {
        data[at..at + 32].copy_from_slice(&U256::from(word).to_be_bytes::<32>());
    }
    let rules = spec(Hardfork::Prague).genesis_rules();
    let (_, built) = run([], TxKind::Call(Address::repeat_byte(9)), Bytes::new());
    let check = |data: &[u8]| {
        let log = Log {
            address: MAINNET_DEPOSIT_CONTRACT_ADDRESS,
            data: LogData::new_unchecked(vec![DEPOSIT_EVENT], Bytes::copy_from_slice(data)),
        };
        check_prague(&rules, &built.state, [log].iter())
    };
    check(&data).unwrap();
    for (at, _) in DEPOSIT_LAYOUT {
        let mut wrong = data.clone();
        wrong[at + 31] ^= 1;
        assert!(check(&wrong).unwrap_err().contains("EIP-6110"));
    }
    data.push(0);
    check(&data).unwrap_err();
}

#[test]
fn amsterdam_creates_a_contract_over_storage_and_old_logs_keep_their_collision() {
    let mut spec = (*spec(Hardfork::Amsterdam)).clone();
    let sender = spec.accounts[0].clone();
    let created = sender.address.create(0);
    let with_storage = GenesisAccount {
        balance: U256::ONE,
        storage: [(B256::ZERO, B256::repeat_byte(1))].into_iter().collect(),
        ..GenesisAccount::default()
    };
    spec.genesis.alloc.insert(created, with_storage);
    let chain = Chain::genesis(Arc::new(spec)).0;
    let sent = [transaction(&sender, 0, TxKind::Create, 0, bytes!("5f5ff3"))];
    let build = |validation| {
        let template = Template {
            transactions_root: None,
            withdrawals: Some(alloy::eips::eip4895::Withdrawals::default()),
            header: chain.next_header(chain.head().header.timestamp + 1),
            ommers: &[],
            validation,
            limit: None,
        };
        let built = chain.run_block(template, &mut GivenTransactions(sent.iter()));
        built.unwrap()
    };
    let mined = build(ValidationMode::DevChain);
    assert!(mined.block.receipts[0].receipt.is_success());
    assert_eq!(mined.state.storage_of(created).count(), 0);
    chain.import_new_block(&imported(&mined), None).unwrap();
    chain.import_block(&imported(&mined)).unwrap();

    let collided = build(ValidationMode::EarlierImport);
    assert!(!collided.block.receipts[0].receipt.is_success());
    assert!(chain.import_new_block(&imported(&collided), None).is_err());
    let from_log = chain.import_block(&imported(&collided)).unwrap();
    assert_eq!(from_log.block.hash, collided.block.hash);
}
