//! Tests each EIP of Amsterdam with the numbers of its text.

mod calls;
mod chains;

use alloy::{
    consensus::{TxEip1559, TypedTransaction},
    eips::{eip7685::Requests, eip8282::BUILDER_EXIT_CONTRACT_ADDRESS},
    primitives::{Address, B256, TxKind, U256, address, hex, keccak256},
    rpc::types::AccessListItem,
};
use praline_chain_core::{
    Rejection,
    block::BlockRecord,
    pool::validate,
    spec::{ChainSpec, GenesisAccount, Hardfork},
    state::StateRead as _,
    testing::{TestNode, spec},
    transaction::SignedTransaction,
};
use std::sync::Arc;

pub(crate) const CONTRACT: Address = Address::repeat_byte(0xcc);
pub(crate) const CALLER: Address = Address::repeat_byte(0xca);
/// Stores 1 in slot 0, with 5 gas for the operands.
pub(crate) const WRITER: &[u8] = &hex!("60015f55");
const TO: TxKind = TxKind::Call(CONTRACT);
/// The intrinsic gas of a call without value (EIP-2780).
const CALL_GAS: u64 = 15_000;
/// The gas for a byte of state (EIP-8037).
const STATE_BYTE: u64 = 1_530;

/// Returns code that calls `CONTRACT` with this gas, or with all, and reverts if that fails and is not caught.
pub(crate) fn calling(gas: Option<u32>, is_caught: bool) -> Vec<u8> {
    let gas = gas.unwrap_or(u32::MAX).to_be_bytes();
    let end: &[u8] = if is_caught {
        &[]
    } else {
        &hex!("6026575f5ffd5b")
    };
    [
        &hex!("5f5f5f5f5f73")[..],
        CONTRACT.as_slice(),
        &[0x63],
        &gas,
        &[0xf1],
        end,
    ]
    .concat()
}

fn spec_with(fork: Hardfork, codes: &[(Address, &[u8])]) -> ChainSpec {
    let mut spec = (*spec(fork)).clone();
    for (address, code) in codes {
        let account = GenesisAccount {
            code: code.to_vec().into(),
            ..GenesisAccount::default()
        };
        spec.genesis.alloc.insert(*address, account);
    }
    spec
}

pub(crate) fn node_with(fork: Hardfork, codes: &[(Address, &[u8])]) -> TestNode {
    TestNode::new(Arc::new(spec_with(fork, codes)))
}

fn running(code: &[u8]) -> TestNode {
    node_with(Hardfork::Amsterdam, &[(CONTRACT, code)])
}

fn account(node: &TestNode, index: usize) -> Address {
    node.chain.spec().accounts[index].address
}

fn sign(node: &TestNode, transaction: TxEip1559) -> Arc<SignedTransaction> {
    let transaction = TypedTransaction::Eip1559(TxEip1559 {
        chain_id: 31337,
        max_fee_per_gas: 100_000_000_000,
        ..transaction
    });
    Arc::new(
        node.chain.spec().accounts[0]
            .sign_transaction(transaction)
            .unwrap(),
    )
}

/// Signs a transaction of the first account, after `waiting` others.
pub(crate) fn send(
    node: &TestNode,
    waiting: u64,
    to: TxKind,
    value: u64,
    input: &[u8],
    gas_limit: u64,
) -> Arc<SignedTransaction> {
    let nonce = node.chain.nonce(account(node, 0)).unwrap() + waiting;
    let (value, input) = (U256::from(value), input.to_vec().into());
    sign(
        node,
        TxEip1559 {
            nonce,
            gas_limit,
            to,
            value,
            input,
            ..TxEip1559::default()
        },
    )
}

fn admit(node: &TestNode, transaction: &SignedTransaction) -> Result<(), Rejection> {
    let rules = validate::Rules {
        spec: node.chain.spec(),
        forks: node.view().next_rules(),
        chain_id: 31337,
        block_gas_limit: node.chain.settings().block_gas_limit,
        min_gas_price: 0,
    };
    validate::stateless(transaction, &rules)
}

fn mine(node: &mut TestNode, transactions: &[Arc<SignedTransaction>]) -> Arc<BlockRecord> {
    for transaction in transactions {
        admit(node, transaction).unwrap();
    }
    let hash = node.mine(transactions);
    let block = node.archive.block_by_hash(hash).unwrap().unwrap();
    assert_eq!(block.transactions.len(), transactions.len());
    block
}

fn run(node: &mut TestNode, to: TxKind, value: u64, input: &[u8], gas: u64) -> Arc<BlockRecord> {
    let sent = send(node, 0, to, value, input, gas);
    mine(node, &[sent])
}

/// Returns the gas of a block's first transaction, if that succeeded.
fn paid(block: &BlockRecord) -> Option<u64> {
    let first = &block.receipts[0];
    first.receipt.status().then_some(first.gas_used)
}

fn stored(node: &TestNode) -> u64 {
    node.chain
        .state()
        .storage(CONTRACT, U256::ZERO)
        .unwrap()
        .to()
}

/// Returns init code for a contract of this size.
fn deploying(bytes: u32) -> Vec<u8> {
    [&[0x63][..], &bytes.to_be_bytes(), &hex!("5ff3")].concat()
}

#[test]
fn eip_2780_prices_a_transaction_by_its_parties() {
    let mut node = running(&[0]);
    let (own, other) = (account(&node, 0), account(&node, 1));
    for (to, value, gas) in [(own, 1, 12_000), (other, 0, 15_000), (other, 1, 21_000)] {
        let short = send(&node, 0, to.into(), value, &[], gas - 1);
        let refusal = Rejection::IntrinsicGasTooLow {
            gas: gas - 1,
            needed: gas,
        };
        assert_eq!(admit(&node, &short), Err(refusal));
        assert_eq!(paid(&run(&mut node, to.into(), value, &[], gas)), Some(gas));
    }
    let gas = 21_000 + 120 * STATE_BYTE;
    assert_eq!(paid(&run(&mut node, CALLER.into(), 1, &[], gas - 1)), None);
    assert_eq!(paid(&run(&mut node, CALLER.into(), 1, &[], gas)), Some(gas));
}

#[test]
fn eip_7708_logs_a_transfer() {
    let mut node = running(&[0]);
    let block = run(&mut node, TO, 5, &[], 21_000);
    let [log] = block.receipts[0].receipt.logs() else {
        panic!("{block:?}")
    };
    assert_eq!(
        log.address,
        address!("fffffffffffffffffffffffffffffffffffffffe")
    );
    let event = keccak256("Transfer(address,address,uint256)");
    assert_eq!(
        log.topics(),
        [event, account(&node, 0).into_word(), CONTRACT.into_word()]
    );
    assert_eq!(log.data.data[..], B256::with_last_byte(5)[..]);
}

#[test]
fn eip_8037_counts_the_larger_kind_of_gas_and_eip_7778_no_refunds() {
    // Stores the call's value.
    let mut node = running(&hex!("345f55"));
    let block = run(&mut node, TO, 1, &[], 200_000);
    assert_eq!(
        paid(&block),
        Some(21_000 + 4 + 2_100 + 10_000 + 64 * STATE_BYTE)
    );
    assert_eq!(block.header.gas_used, 64 * STATE_BYTE);
    let block = run(&mut node, TO, 0, &[], 200_000);
    let spent = CALL_GAS + 4 + 2_100 + 10_000;
    assert_eq!(
        (paid(&block), block.header.gas_used),
        (Some(spent - spent / 5), spent)
    );
    for number in [1, 2] {
        let parent = node.archive.block_by_number(number - 1).unwrap();
        praline_chain_core::audit::audit_block(
            &node.archive,
            &node.chain,
            number,
            parent.as_deref(),
        )
        .unwrap();
    }
}

#[test]
fn eip_8037_makes_gas_above_the_cap_a_reservoir() {
    for is_enforced in [false, true] {
        let codes = [
            (CONTRACT, WRITER),
            (CALLER, &calling(Some(50_000), false)[..]),
        ];
        let mut spec = spec_with(Hardfork::Amsterdam, &codes);
        spec.limits.transaction_gas_limit = is_enforced;
        spec.genesis.gas_limit = 1 << 33;
        let mut node = TestNode::new(Arc::new(spec));
        assert_eq!(paid(&run(&mut node, CALLER.into(), 0, &[], 1 << 24)), None);
        assert!(paid(&run(&mut node, CALLER.into(), 0, &[], 25_000_000)).is_some());
        admit(&node, &send(&node, 0, TO, 0, &[], (1 << 32) - 1)).unwrap();
        assert_eq!(
            admit(&node, &send(&node, 0, TO, 0, &[], 1 << 32)).is_err(),
            is_enforced
        );
        // The reservoir does not pay for data.
        let large = send(&node, 0, TO, 0, &vec![1; (1 << 24) / 64], 25_000_000);
        let refusal = admit(&node, &large).unwrap_err().to_string();
        assert!(refusal.contains("cap of 16777216"), "{refusal}");
    }
}

#[test]
fn eip_7954_allows_code_of_64_kib_within_the_default_gas_limit() {
    let mut node = running(&[0]);
    let gas = node.chain.settings().block_gas_limit;
    let block = run(&mut node, TxKind::Create, 0, &deploying(65_536), gas);
    assert_eq!(block.header.gas_used, (120 + 65_536) * STATE_BYTE);
    assert_eq!(
        paid(&run(&mut node, TxKind::Create, 0, &deploying(65_537), gas)),
        None
    );
    assert!(paid(&run(&mut node, TxKind::Create, 0, &vec![0; 131_072], gas)).is_some());
    let long = send(&node, 0, TxKind::Create, 0, &vec![0; 131_073], gas);
    let refusal = Rejection::InitcodeTooLarge {
        size: 131_073,
        limit: 131_072,
    };
    assert_eq!(admit(&node, &long), Err(refusal));
}

#[test]
fn eip_7976_and_7981_price_each_byte_at_64() {
    let mut node = running(&[0]);
    let floor = CALL_GAS + 64 * 1_000;
    assert!(admit(&node, &send(&node, 0, TO, 0, &[0; 1_000], floor - 1)).is_err());
    assert_eq!(
        paid(&run(&mut node, TO, 0, &[0; 1_000], floor)),
        Some(floor)
    );
    let gas = CALL_GAS + 2_900 + 2_000 + 64 * (20 + 32);
    let item = AccessListItem {
        address: CALLER,
        storage_keys: vec![B256::ZERO],
    };
    let listing = TxEip1559 {
        nonce: 1,
        gas_limit: gas,
        to: TO,
        access_list: vec![item].into(),
        ..TxEip1559::default()
    };
    let sent = sign(&node, listing);
    assert_eq!(paid(&mine(&mut node, &[sent])), Some(gas));
}

#[test]
fn eip_8038_prices_a_cold_account_at_3000() {
    let block = run(&mut running(&hex!("607731")), TO, 0, &[], 100_000);
    assert_eq!(paid(&block), Some(CALL_GAS + 3 + 3_000));
}

#[test]
fn eip_8024_reaches_below_the_sixteenth_word() {
    // The immediate 0x80 of DUPN stands for 17.
    let mut node = running(&[&hex!("6007")[..], &[0x5f; 16], &hex!("e6805f55")].concat());
    run(&mut node, TO, 0, &[], 200_000);
    assert_eq!(stored(&node), 7);
}

#[test]
fn eip_8246_burns_no_ether() {
    let mut node = running(&[0]);
    // The new contract destroys itself, and names itself as the heir.
    assert!(paid(&run(&mut node, TxKind::Create, 5, &hex!("30ff"), 1_000_000)).is_some());
    assert_eq!(
        node.balance_at(1, account(&node, 0).create(0)),
        U256::from(5)
    );
}

#[test]
fn eip_7997_has_the_factory() {
    let mut node = running(&[0]);
    let factory = address!("4e59b44847b379578588920ca78fbf26c0b4956c");
    run(
        &mut node,
        factory.into(),
        0,
        &[&[0; 32][..], &deploying(1)].concat(),
        1_000_000,
    );
    let created = factory.create2_from_code(B256::ZERO, deploying(1));
    assert_eq!(node.chain.nonce(created).unwrap(), 1);
}

#[test]
fn eip_8282_turns_an_exit_into_a_request() {
    let mut node = running(&[0]);
    let block = run(
        &mut node,
        BUILDER_EXIT_CONTRACT_ADDRESS.into(),
        1,
        &[7; 48],
        1_000_000,
    );
    let mut requests = Requests::default();
    requests.push_request_with_type(4, [account(&node, 0).as_slice(), &[7; 48]].concat());
    assert_eq!(block.header.requests_hash, Some(requests.requests_hash()));
}
