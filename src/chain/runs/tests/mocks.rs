#![allow(clippy::unwrap_used)]

use crate::call::{CallContext, CallError, call};
use alloy::primitives::{Address, Bytes};
use alloy::{
    eips::{eip4788::BEACON_ROOTS_ADDRESS, eip7002::WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS},
    primitives::{B256, TxKind, U256, bytes, hex},
    rpc::types::TransactionRequest,
};
use praline_chain_core::{
    command::{Cheat, Extension},
    holder::holder,
    l2::FamilyName,
    mocks::{MOCK_BYTES_MAX, MOCKS_MAX, Mock, MockChange, dispatcher_code, unmocked_code},
    pool::validate::sender_has_code,
    spec::Hardfork,
    state::{AccountInfo, StateRead as _},
    testing::{TestNode, assert_same, spec, transaction},
};

const CONTRACT: Address = Address::repeat_byte(0xc0);
const CALLER: Address = Address::repeat_byte(0xca);
const EMPTY: Address = Address::repeat_byte(0xee);
/// Returns slot 0.
const GETTER: Bytes = bytes!("600054" "600052" "60206000f3");

fn word(value: u64) -> Bytes {
    B256::from(U256::from(value)).into()
}

fn set_code(node: &mut TestNode, address: Address, code: Bytes) {
    node.cheat(Cheat::SetCode { address, code });
}

/// Returns a chain on which `CONTRACT` returns 7.
fn with_contract(hardfork: Hardfork) -> TestNode {
    let mut node = TestNode::new(spec(hardfork));
    set_code(&mut node, CONTRACT, GETTER);
    node.cheat(Cheat::SetStorageAt {
        address: CONTRACT,
        slot: U256::ZERO,
        value: U256::from(7),
    });
    node
}

fn returning(address: Address, prefix: &[u8], output: &[u8]) -> MockChange {
    let mock = Mock {
        prefix: Bytes::copy_from_slice(prefix),
        output: Bytes::copy_from_slice(output),
        reverts: false,
    };
    MockChange::Set(address, mock)
}

fn change(node: &mut TestNode, change: MockChange) {
    let extension = Extension::Mocks(change);
    node.chain.check_extension(&extension).unwrap();
    node.extend(extension);
}

fn mock(node: &mut TestNode, address: Address, prefix: &[u8], output: &[u8]) {
    change(node, returning(address, prefix, output));
}

fn clear_all(node: &mut TestNode) {
    let addresses = node.chain.mocked_addresses();
    change(node, MockChange::Clear(addresses));
}

fn refusal(node: &TestNode, change: &MockChange) -> String {
    let refused = node
        .chain
        .check_extension(&Extension::Mocks(change.clone()));
    refused.unwrap_err().to_string()
}

/// Returns the return data of a call, or its revert data as the error.
fn run(node: &TestNode, to: Address, input: &[u8]) -> Result<Bytes, Bytes> {
    let chain = &node.chain;
    let context = CallContext {
        spec: chain.spec(),
        chain_id: 31337,
        header: &chain.head().header,
        state: chain.state(),
        block_hash: &|_| Ok(B256::ZERO),
        signatures: &chain.settings().signatures,
        min_gas_price: 0,
        gas_cap: 10_000_000,
        cancel: &praline_chain_core::cancel::NEVER_CANCELLED,
    };
    let request = TransactionRequest {
        to: Some(to.into()),
        input: Bytes::copy_from_slice(input).into(),
        ..TransactionRequest::default()
    };
    match call(&context, &request, None, None, false).result {
        Ok(result) => Ok(result.output),
        Err(CallError::Reverted { data, .. }) => Err(data),
        Err(error) => panic!("{error}"),
    }
}

/// Returns code that passes its input to `to` by `STATICCALL` or `DELEGATECALL`, and returns the output.
fn forwarder(opcode: u8, to: Address) -> Bytes {
    let (before, after) = (
        hex!("3660008037" "600080368173"),
        hex!("3d6000803e" "3d6000f3"),
    );
    [&before[..], to.as_slice(), &[0x5a, opcode], &after]
        .concat()
        .into()
}

#[test]
fn the_longest_prefix_wins_and_other_calls_reach_the_contract() {
    let long = [&[1, 2, 3, 4][..], &[9; 70]].concat();
    for hardfork in [Hardfork::Byzantium, Hardfork::LATEST, Hardfork::Amsterdam] {
        let mut node = with_contract(hardfork);
        mock(&mut node, CONTRACT, &[1, 2, 3, 4], b"replaced");
        mock(&mut node, CONTRACT, &long, b"long");
        mock(&mut node, CONTRACT, &[1], b"");
        mock(&mut node, CONTRACT, &[1, 2, 3, 4], b"selector");
        mock(&mut node, CONTRACT, &[5, 0, 0, 0], b"zeros");
        let reverting = Mock {
            prefix: bytes!("06"),
            output: bytes!("bad0"),
            reverts: true,
        };
        change(&mut node, MockChange::Set(CONTRACT, reverting));
        let longer = [&long[..], &[0]].concat();
        let cases: [(&[u8], &[u8]); 8] = [
            (&long, b"long"),
            (&longer, b"long"),
            (&long[..73], b"selector"),
            (&[1, 2, 3], b""),
            (&[5, 0, 0, 0], b"zeros"),
            (&[5, 0, 0], &word(7)),
            (&[2], &word(7)),
            (&[], &word(7)),
        ];
        for (input, output) in cases {
            let actual = run(&node, CONTRACT, input).unwrap();
            assert_eq!(&actual[..], output, "{hardfork:?} {input:?}");
        }
        assert_eq!(run(&node, CONTRACT, &[6, 6]), Err(bytes!("bad0")));
        mock(&mut node, CONTRACT, &[], b"all");
        for input in [&[][..], &[2]] {
            assert_eq!(&run(&node, CONTRACT, input).unwrap()[..], b"all");
        }
        assert_eq!(&run(&node, CONTRACT, &long).unwrap()[..], b"long");
    }
}

#[test]
fn contracts_see_a_mock_by_each_kind_of_call() {
    let delegation = [&hex!("ef0100")[..], CONTRACT.as_slice()].concat();
    // With a delegation and with `DELEGATECALL`, the storage is the caller's.
    for (code, unmatched) in [
        (forwarder(0xfa, CONTRACT), 7),
        (forwarder(0xf4, CONTRACT), 0),
        (delegation.into(), 0),
    ] {
        let mut node = with_contract(Hardfork::LATEST);
        set_code(&mut node, CALLER, code.clone());
        mock(&mut node, CONTRACT, &[1], &word(1));
        mock(&mut node, CALLER, &[2], &word(2));
        for (input, output) in [(1, 1), (2, 2), (3, unmatched)] {
            assert_eq!(run(&node, CALLER, &[input]), Ok(word(output)), "{code}");
        }
        assert_eq!(unmocked_code(node.chain.state(), CALLER).unwrap(), code);
    }
}

#[test]
fn the_revert_data_of_the_contract_passes_through() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    set_code(&mut node, CONTRACT, bytes!("60095f5260205ffd"));
    mock(&mut node, CONTRACT, &[1], &[]);
    assert_eq!(run(&node, CONTRACT, &[2]), Err(word(9)));
}

#[test]
fn a_mocked_address_without_code_takes_transfers_and_value() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    for length in 1..150 {
        mock(&mut node, EMPTY, &vec![1; length], b"mocked");
    }
    assert_eq!(run(&node, EMPTY, &[2]), Ok(Bytes::new()));
    // Passes on 1 wei with no more gas than the stipend.
    let pays = [&hex!("5f5f5f5f600173")[..], EMPTY.as_slice(), &hex!("5ff1")];
    set_code(&mut node, CALLER, pays.concat().into());
    let sender = node.chain.spec().accounts[0].clone();
    node.mine(&[
        transaction(&sender, 0, TxKind::Call(CALLER), 1, Bytes::new()),
        transaction(&sender, 1, TxKind::Call(EMPTY), 10, bytes!("01")),
    ]);
    clear_all(&mut node);
    let paid = AccountInfo {
        balance: U256::from(11),
        ..AccountInfo::default()
    };
    assert_eq!(node.chain.state().account(EMPTY).unwrap(), Some(paid));
}

#[test]
fn a_mock_does_not_change_whether_an_account_can_send() {
    let mut node = with_contract(Hardfork::LATEST);
    let delegation = [&hex!("ef0100")[..], CONTRACT.as_slice()].concat();
    set_code(&mut node, CALLER, delegation.into());
    for (address, is_contract) in [(EMPTY, false), (CALLER, false), (CONTRACT, true)] {
        mock(&mut node, address, &[1], &[]);
        let state = node.chain.state();
        let account = state.account(address).unwrap();
        let has_code = sender_has_code(state, account.as_ref()).unwrap();
        assert_eq!(has_code, is_contract, "{address}");
    }
}

#[test]
fn clearing_restores_the_state_root_also_after_a_revert_and_a_restart() {
    let mut node = with_contract(Hardfork::LATEST);
    let root = node.chain.state().root();
    for id in 1..=2 {
        mock(&mut node, CONTRACT, &[1], b"one");
        mock(&mut node, EMPTY, &[], b"two");
        node.cheat(Cheat::Snapshot);
        change(&mut node, MockChange::Clear(vec![EMPTY, EMPTY, CALLER]));
        assert_eq!(node.chain.mocked_addresses(), [CONTRACT]);
        node.cheat(Cheat::Revert { id });
        let restarted = node.restarted();
        assert_same(&node.chain, &restarted.chain);
        node = restarted;
        assert_eq!(node.chain.mocked_addresses(), [CONTRACT, EMPTY]);
        clear_all(&mut node);
        assert_eq!(node.chain.state().root(), root);
        assert!(node.chain.mocked_addresses().is_empty());
        assert_eq!(node.chain.head().header.number, 0);
    }
}

#[test]
fn new_code_replaces_the_mocks_and_survives_their_clearing() {
    let (mut node, mut plain) = (
        with_contract(Hardfork::LATEST),
        with_contract(Hardfork::LATEST),
    );
    let other = bytes!("60095f5260205ff3");
    set_code(&mut plain, CONTRACT, other.clone());
    for mocks_again in [false, true] {
        set_code(&mut node, CONTRACT, GETTER);
        mock(&mut node, CONTRACT, &[1], b"old");
        set_code(&mut node, CONTRACT, other.clone());
        if mocks_again {
            mock(&mut node, CONTRACT, &[2], b"new");
        }
        assert_eq!(run(&node, CONTRACT, &[1]), Ok(word(9)));
        clear_all(&mut node);
        assert_eq!(node.chain.state().root(), plain.chain.state().root());
    }
}

#[test]
fn blocks_are_mined_while_system_contracts_are_mocked() {
    for hardfork in [Hardfork::LATEST, Hardfork::Amsterdam] {
        let mut node = TestNode::new(spec(hardfork));
        for address in [BEACON_ROOTS_ADDRESS, WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS] {
            let refused = refusal(&node, &returning(address, &[], &[]));
            assert!(refused.contains("system contract"), "{refused}");
            mock(&mut node, address, &word(5), &word(6));
        }
        node.mine(&[]);
        assert_eq!(run(&node, BEACON_ROOTS_ADDRESS, &word(5)), Ok(word(6)));
        let header = &node.chain.head().header;
        let root = header.parent_beacon_block_root.unwrap();
        let stored = run(&node, BEACON_ROOTS_ADDRESS, &word(header.timestamp));
        assert_eq!(stored, Ok(root.into()));
    }
}

#[test]
fn what_cannot_be_mocked_is_refused_with_the_reason() {
    let node = TestNode::new(spec(Hardfork::LATEST));
    let old = TestNode::new(spec(Hardfork::SpuriousDragon));
    for (node, address, reason) in [
        (&node, Address::with_last_byte(1), "it is a precompile"),
        (&node, holder(CONTRACT), "use that contract's address"),
        (&old, CONTRACT, "byzantium or a later one"),
    ] {
        let refused = refusal(node, &returning(address, &[1], &[]));
        assert!(refused.contains(reason), "{refused}");
    }
    let p256 = Address::left_padding_from(&[1, 0]);
    assert!(praline_chain_core::l2::Family::from(FamilyName::Optimism).adds_precompile(p256));
}

#[test]
fn the_mocks_of_an_address_have_limits() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let mocks = (0..MOCKS_MAX as u64).map(|number| Mock {
        prefix: word(number),
        output: word(number + 1),
        reverts: false,
    });
    set_code(&mut node, EMPTY, dispatcher_code(EMPTY, mocks));
    mock(&mut node, EMPTY, &word(0), &word(5));
    assert_eq!(run(&node, EMPTY, &word(0)), Ok(word(5)));
    assert_eq!(run(&node, EMPTY, &word(1_023)), Ok(word(1_024)));
    let refused = refusal(&node, &returning(EMPTY, &[1], &[]));
    assert!(
        refused.contains("1025 mocks, and the limit is 1024"),
        "{refused}"
    );

    let largest = vec![0x5b; MOCK_BYTES_MAX - 1];
    mock(&mut node, CONTRACT, &[1], &largest);
    assert_eq!(run(&node, CONTRACT, &[1]), Ok(largest.into()));
    let refused = refusal(&node, &returning(CONTRACT, &[2], &[]));
    assert!(refused.contains("1048577 bytes"), "{refused}");
}

#[test]
fn entries_and_dispatchers_keep_their_bytes() {
    let set = Extension::Mocks(returning(CONTRACT, &[1], &[2, 3]));
    let clear = Extension::Mocks(MockChange::Clear(vec![CONTRACT]));
    let address = "c0".repeat(20);
    let encoded = |extension| {
        hex::encode(postcard::serialize_with_flavor(extension, Vec::<u8>::new()).unwrap())
    };
    assert_eq!(encoded(&set), format!("0a0014{address}010102020300"));
    assert_eq!(encoded(&clear), format!("0a010114{address}"));

    let mut node = with_contract(Hardfork::LATEST);
    node.extend(set);
    let state = node.chain.state();
    let code = state
        .code(state.account(CONTRACT).unwrap().unwrap().code_hash)
        .unwrap()
        .original_bytes();
    let parts = [
        "7f6d6f636b73203102000000b5c0c0c0c0c0c0c0c0c0c0c0c0c0c0c0c0c0c0c0c050",
        "3615630000006f5763000000013610630000006e5763000000018060008037600020",
        "807f5fe7f977e71dba2ea1a68e21057beebb9be2ac30c6410aa38d4f3fbe41dcffd21463000000a357505b",
        "5b36600080376000803681736d6f636b656400006643650e7a0cccf0e55074cc5af4",
        "3d6000803e3d60008263000000a157fd5bf3",
        "5b63000000028063000000bf6000396000f3",
        "000000000100000002010203",
    ];
    assert_eq!(hex::encode(code), parts.concat());
}
