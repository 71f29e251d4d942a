#![allow(clippy::unwrap_used)]
use super::*;
use crate::{
    audit::{audit_block, audit_states},
    cancel::{CancelFlag, NEVER_CANCELLED},
    command::{Body, Cheat},
    spec::Hardfork,
    state::StateRead as _,
    testing::{NOW_MS, TestNode, assert_same, spec, transaction},
};
use alloy::primitives::{Bytes, TxKind, U256, address, b256, bytes};
use serde_json::{Value, value::RawValue};
use std::sync::Arc;

/// The output of anvil 1.7.1 with `--dump-state --preserve-historical-states` after three transactions and a cheat. The
/// transactions are a transfer, a contract creation, and a transfer of an impersonated account.
const ANVIL: &[u8] = include_bytes!("tests/anvil-1.7.1.json");
const TO: Address = Address::repeat_byte(0xbb);
/// Stores its input's first word at slot 0 and logs it: `PUSH0 CALLDATALOAD DUP1 PUSH0 SSTORE PUSH0 PUSH0 LOG1 STOP`.
const CODE: Bytes = bytes!("5f35805f555f5fa100");

/// Returns a chain with transfers, a contract whose slot is set and cleared, and cheats between blocks.
fn source() -> TestNode {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let contract = Address::repeat_byte(0xc0);
    let account = node.chain.spec().accounts[0].clone();
    node.cheat(Cheat::SetCode {
        address: contract,
        code: CODE,
    });
    for (nonce, word) in [(0, 5_u64), (1, 6), (2, 0), (3, 9)] {
        let input = B256::from(U256::from(word));
        let call = transaction(&account, nonce, TxKind::Call(contract), 0, input.into());
        node.mine(&[call]);
        node.cheat(Cheat::AddBalance {
            address: TO,
            amount: U256::from(nonce + 1),
        });
    }
    let transfer = transaction(&account, 4, TxKind::Call(TO), 3, Bytes::new());
    node.mine(&[transfer]);
    node
}

fn dumped(node: &TestNode, historical: bool) -> Vec<u8> {
    let mut out = Vec::new();
    write(
        &node.chain,
        &node.archive,
        historical,
        &NEVER_CANCELLED,
        &mut out,
    )
    .unwrap();
    out
}

fn load(node: &mut TestNode, json: &[u8]) {
    let dump = Dump::parse(json).unwrap();
    let plan = dump.plan(Some(&node.chain), LoadMode::Replace).unwrap();
    for part in plan.parts() {
        node.apply(Body::Load(Arc::new(part.unwrap())));
    }
}

#[test]
fn a_loaded_chain_passes_an_audit() {
    for historical in [true, false] {
        let mut loaded = TestNode::new(spec(Hardfork::LATEST));
        load(&mut loaded, &dumped(&source(), historical));
        loaded.mine(&[]);
        let mut parent = None;
        for number in 0..=6 {
            let block = audit_block(&loaded.archive, &loaded.chain, number, parent.as_deref());
            let block = block.unwrap();
            assert_eq!(block.from_dump, number < 6);
            parent = Some(block);
        }
        let roots = audit_states(&loaded.chain, &loaded.archive, |_| ());
        assert_eq!(roots.unwrap(), 1, "the other blocks came from the dump");
    }
}

#[test]
fn a_dumped_chain_is_the_same_after_a_load() {
    let source = source();
    let json = dumped(&source, true);
    let mut loaded = TestNode::new(spec(Hardfork::LATEST));
    load(&mut loaded, &json);
    for node in [&loaded, &loaded.restarted(), &loaded.copied()] {
        assert_eq!(node.chain.head().hash, source.chain.head().hash);
        assert_eq!(node.chain.state().root(), source.chain.state().root());
        for number in 0..=5_u64 {
            let (old, new) = (source.view(), node.view());
            let (old, new) = (
                old.block_and_base(number.into()).unwrap(),
                new.block_and_base(number.into()).unwrap(),
            );
            assert_eq!(old.0.receipts, new.0.receipts);
            assert_eq!(old.0.transactions, new.0.transactions);
            assert_eq!(old.0.header, new.0.header);
            assert_eq!(old.1.root(), new.1.root(), "state of block {number}");
            assert_eq!(source.balance_at(number, TO), node.balance_at(number, TO));
        }
        // foundry#11367: two dumps of a chain are the same bytes.
        assert!(dumped(node, true) == json);
        assert!(dumped(node, false) == dumped(&source, false));
    }
    assert_same(&loaded.restarted().chain, &loaded.chain);
}

#[test]
fn without_historical_states_old_blocks_are_there_and_old_states_are_not() {
    let source = source();
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    load(&mut node, &dumped(&source, false));
    assert_eq!(node.chain.head().hash, source.chain.head().hash);
    assert_eq!(node.chain.state().root(), source.chain.state().root());
    let third = node.archive.block_by_number(3).unwrap().unwrap();
    assert_eq!(third.hash, source.chain.recent_hash(3));
    assert_eq!(third.receipts[0].receipt.logs().len(), 1);
    let at = node.view().block_and_state(3_u64.into()).unwrap();
    assert!(at.state.account(TO).is_err());
    node.mine(&[]);
    let at_head = node.balance_at(5, TO);
    assert_eq!(at_head, U256::from(13));
}

#[test]
fn the_search_for_historical_states_is_cancelled() {
    let (node, cancel) = (source(), CancelFlag::new());
    cancel.cancel();
    let written = write(&node.chain, &node.archive, true, &cancel, &mut Vec::new());
    assert!(matches!(written, Err(DumpError::Write(_))));
}

#[test]
fn a_dump_of_anvil_is_read() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    load(&mut node, ANVIL);
    let head = node.chain.head();
    let hash = b256!("b045a2c5a7dabd7d73eda59567a79bc9232577d801a73fca6190e9e328800747");
    assert_eq!((head.header.number, head.hash), (3, hash));
    let state = node.chain.state();
    let contract = address!("e7f1725e7734ce288f8367e1bb143e90bb3f0512");
    assert_eq!(state.storage(contract, U256::ZERO).unwrap(), U256::from(1));
    let first = address!("f39fd6e51aad88f6f4ce6ab8827279cfffb92266");
    assert_eq!(state.account(first).unwrap().unwrap().nonce, 2);
    let cheated = address!("00000000000000000000000000000000000000ab");
    assert!(state.account(cheated).unwrap().is_some());
    // Blocks, receipts and old states.
    let sender = address!("00000000000000000000000000000000000000aa");
    let third = node.archive.block_by_hash(hash).unwrap().unwrap();
    assert_eq!(third.transactions[0].sender, sender);
    assert_eq!(third.receipts[0].gas_used, 21_000);
    let creation = node.archive.block_by_number(2).unwrap().unwrap();
    assert_eq!(creation.receipts[0].contract_address, Some(contract));
    assert_eq!(creation.receipts[0].receipt.logs().len(), 1);
    let to = address!("70997970c51812dc3a010c7d01b50e0d17dc79c8");
    let rich = U256::from(10_000) * U256::from(10).pow(U256::from(18));
    for (number, more) in [(0_u64, 0), (1, 1), (2, 1), (3, 2)] {
        assert_eq!(node.balance_at(number, to), rich + U256::from(more));
    }
    // anvil identifies the transaction by another hash,
    let hash_there = records::anvil_hash(&third.transactions[0]);
    let wanted = b256!("49bdbd45edaaa716b2d63f8c1ac4aecf46233ad27cd6bae1a8d9d0a9aea72b0b");
    assert_eq!(hash_there, wanted);
    // which works here, too, also after a restart.
    for node in [&node, &node.restarted()] {
        assert_eq!(node.archive.transaction(wanted).unwrap(), Some((3, 0)));
    }
    // A second dump equals the loaded one.
    let again = Dump::parse(&dumped(&node, true)).unwrap();
    assert_eq!(again.head(), Some(hash));
    assert_same(&node.restarted().chain, &node.chain);
}

#[test]
fn code_has_the_form_of_anvils() {
    let dump: Value = serde_json::from_slice(ANVIL).unwrap();
    let mut seen = 0;
    for state in dump["historical_states"].as_array().unwrap() {
        for account in state[1]["accounts"].as_object().unwrap().values() {
            let code = bytecode::from_json(&account["code"].to_string()).unwrap();
            assert_eq!(bytecode::to_json(&code), account["code"]);
            seen += 1;
        }
    }
    assert!(seen > 30);
    let delegation = bytes!("ef0100aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa");
    let json = bytecode::to_json(&delegation);
    assert_eq!(json["Eip7702"]["version"], 0);
    assert_eq!(bytecode::from_json(&json.to_string()).unwrap(), delegation);
    assert!(bytecode::from_json(r#"{"New": 1}"#).is_err());
}

#[test]
fn older_forms_are_read() {
    let old = br#"{"block": {"number": "0x2", "coinbase": "0x00000000000000000000000000000000000000aa", "gas_limit": "0x1c9c380",
        "timestamp": "0x77359400", "basefee": "0x7"},
        "accounts": {"0x00000000000000000000000000000000000000ab": {"nonce": 4, "balance": "0x10", "code": "0x", "storage": {"0x1": "0x2"}}},
        "best_block_number": "0x2"}"#;
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    load(&mut node, old);
    let account = address!("00000000000000000000000000000000000000ab");
    assert_eq!(node.chain.nonce(account).unwrap(), 4);
    assert_eq!(
        node.chain.state().storage(account, U256::from(1)).unwrap(),
        U256::from(2)
    );
    // The chain continues from the dump's head.
    let head = &node.chain.head().header;
    assert_eq!((head.number, head.timestamp), (2, 2_000_000_000));
    assert_eq!(head.state_root, node.chain.state().root());
    assert_same(&node.restarted().chain, &node.chain);
    node.mine(&[]);
    let next = &node.chain.head().header;
    assert_eq!((next.number, next.base_fee_per_gas), (3, Some(7)));
    assert!(next.timestamp > 2_000_000_000);
    assert_eq!(node.chain.settings().block_gas_limit, 30_000_000);
    for wrong in ["", "{}", "[1]", r#"{"accounts": {"0x1": 2}}"#] {
        assert!(Dump::parse(wrong.as_bytes()).is_err(), "{wrong}");
    }
}

#[test]
fn a_dump_without_blocks_keeps_a_time_before_the_genesis_block() {
    let old = br#"{"block": {"number": 2, "timestamp": 1600000000}, "accounts": {}}"#;
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    load(&mut node, old);
    let head = &node.chain.head().header;
    assert_eq!((head.number, head.timestamp), (2, 1_600_000_000));
    node.mine(&[]);
    assert_eq!(node.chain.head().header.timestamp, NOW_MS / 1000);
    let resumed = audit_block(&node.archive, &node.chain, 2, None).unwrap();
    audit_block(&node.archive, &node.chain, 3, Some(&resumed)).unwrap();
    audit_states(&node.chain, &node.archive, |_| ()).unwrap();
}

#[test]
fn a_dump_keeps_an_increase_that_no_block_has_used() {
    let mut source = TestNode::new(spec(Hardfork::LATEST));
    source.mine(&[]);
    source.cheat(Cheat::IncreaseTime { seconds: 86_400 });
    let json = dumped(&source, false);
    assert!(dumped(&source.restarted(), false) == json);
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    load(&mut node, &json);
    assert!(dumped(&node, false) == json);
    node.mine(&[]);
    assert_eq!(node.chain.head().header.timestamp, NOW_MS / 1000 + 86_400);
    let used = Dump::parse(&dumped(&node, false)).unwrap();
    assert_eq!(used.earliest_next_timestamp, None);
}

#[test]
fn a_storage_of_any_size_is_loaded_whole_in_any_order_of_fields() {
    use crate::command::load::SLOTS_PER_CHANGE;
    for count in [SLOTS_PER_CHANGE, 5 * SLOTS_PER_CHANGE + 1] {
        let slots = (0..count).rev().map(|slot| format!(r#""{slot:#x}":"0x7""#));
        let slots = slots.collect::<Vec<_>>().join(",");
        let account = format!(r#"{{"storage":{{{slots}}},"x":[1],"balance":"0x5","nonce":"0x2"}}"#);
        let json = format!(r#"{{"accounts":{{"{TO}":{account}}}}}"#);
        let mut node = TestNode::new(spec(Hardfork::LATEST));
        let dump = Dump::parse(json.as_bytes()).unwrap();
        assert_eq!(
            dump.added_state_bytes(&node.chain).unwrap(),
            dump.state_bytes()
        );

        load(&mut node, json.as_bytes());
        assert_eq!(node.chain.state().storage_of(TO).count(), count);
        assert_eq!(node.chain.nonce(TO).unwrap(), 2);
        assert_eq!(dump.added_state_bytes(&node.chain).unwrap(), 0);
    }
}

#[test]
fn a_full_disk_is_named() {
    let full = io::Cursor::new([0; 1000]);
    let error = Dump::read(&mut { ANVIL }, Some(Box::new(full))).unwrap_err();
    assert!(error.to_string().contains("temporary file"), "{error}");
}

#[test]
fn a_transaction_that_would_take_much_memory_is_refused() {
    let json = format!("[{}]", vec![r#"{"a":0}"#; 200_000].join(","));
    let json = serde_json::value::RawValue::from_string(json).unwrap();
    let refusal = blocks::transaction(&json, None, 7).unwrap_err();
    let message = refusal.to_string();
    assert!(
        message.contains("block 7") && message.contains("too many values"),
        "{message}"
    );
}

#[test]
fn text_before_the_json_is_named() {
    for (start, problem) in [
        ("```json\n", "Markdown fence"),
        ("\n  // state.json\n", "a comment"),
        ("/* made by anvil */", "a comment"),
        ("# state\n", "a comment"),
        ("\u{feff}", "a byte order mark"),
        (
            "version https://git-lfs.github.com/spec/v1\n",
            "git lfs pull",
        ),
    ] {
        let text = [start.as_bytes(), ANVIL].concat();
        let error = Dump::parse(&text).unwrap_err().to_string();
        assert!(error.contains(problem), "{error}");
    }
}

#[test]
fn a_load_under_other_rules_warns() {
    let warnings = |json: &[u8], hardfork| {
        let chain = TestNode::new(spec(hardfork)).chain;
        Dump::parse(json).unwrap().warnings(&chain)
    };
    let json = dumped(&source(), true);
    assert_eq!(warnings(&json, Hardfork::LATEST), [""; 0]);
    let other = warnings(&json, Hardfork::Amsterdam).concat();
    assert!(
        other.contains("(`--hardfork` was bpo2, and is amsterdam)"),
        "{other}"
    );
    // anvil's dumps name no rules.
    assert_eq!(warnings(ANVIL, Hardfork::Amsterdam), [""; 0]);
    let without = warnings(&dumped(&source(), false), Hardfork::LATEST).concat();
    assert!(
        without.contains("no call traces of 5 transactions"),
        "{without}"
    );
}

/// anvil drops the fields that it does not know.
#[test]
fn blocks_before_a_range_survive_a_dump_that_anvil_has_written_again() {
    let mut source = source();
    for _ in 0..2 {
        source.apply(Body::EmptyBlocks {
            count: 1000,
            interval_seconds: 1,
        });
        source.mine(&[]);
    }
    let mut json: Value = serde_json::from_slice(&dumped(&source, false)).unwrap();
    json.as_object_mut().unwrap().remove("praline");
    for block in json["blocks"].as_array_mut().unwrap() {
        let block = block.as_object_mut().unwrap();
        block.retain(|name, _| name != "hash" && name != "range");
    }
    let json = json.to_string().into_bytes();
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    load(&mut node, &json);
    for number in [0, 1, 5, 1005, 1006, 2006, 2007] {
        let [old, new] = [&source, &node].map(|node| {
            let block = node.archive.block_by_number(number).unwrap().unwrap();
            (block.hash, block.receipts.clone())
        });
        assert_eq!(old, new, "block {number}");
    }
    let warnings = Dump::parse(&json).unwrap().warnings(&node.chain).concat();
    assert!(
        warnings.contains("blocks 6 to 1004 and 1 more"),
        "{warnings}"
    );
}

#[test]
fn transactions_before_a_missing_block_are_reported() {
    let mut json: Value = serde_json::from_slice(ANVIL).unwrap();
    let blocks = json["blocks"].as_array_mut().unwrap();
    blocks.retain(|block| block["header"]["number"] != "0x2");
    let dump = Dump::parse(json.to_string().as_bytes()).unwrap();
    let warnings = dump.warnings(&source().chain).concat();
    assert!(
        warnings.contains("1 transactions of the dump were not loaded"),
        "{warnings}"
    );
}

/// The dump replaces the first block by one without a state.
#[test]
fn after_a_load_and_a_reset_the_first_state_is_known_again() {
    let mut node = source();
    let json = dumped(&node, false);
    load(&mut node, &json);
    node.cheat(Cheat::Reset);
    node.mine(&[]);
    let account = node.chain.spec().accounts[0].address;
    let balance = node
        .chain
        .state()
        .account(account)
        .unwrap()
        .unwrap()
        .balance;
    assert_eq!(node.balance_at(0, account), balance);
    assert_eq!(node.restarted().balance_at(0, account), balance);
}

#[test]
fn a_receipt_of_nested_lists_is_refused_before_it_is_built() {
    let nested = format!("{}{}", "[".repeat(100), "]".repeat(100));
    let lists = vec![nested; 10_000].join(",");
    let dump = format!(r#"{{"accounts":{{}},"transactions":[{{"receipt":{{"x":[{lists}]}}}}]}}"#);
    let error = Dump::parse(dump.as_bytes()).unwrap_err();
    assert!(error.to_string().contains("too many values"), "{error}");
}

#[test]
fn an_old_form_of_a_transaction_that_is_no_object_is_refused() {
    let json = RawValue::from_string(r#"{"Legacy":1}"#.to_owned()).unwrap();
    let error = blocks::transaction(&json, None, 1).unwrap_err();
    assert!(error.to_string().contains("not an object"), "{error}");
}

#[test]
fn older_forms_of_anvils_transactions_are_read() {
    let read = |json: serde_json::Value| {
        let json = serde_json::value::to_raw_value(&json).unwrap();
        blocks::transaction(&json, Some(TO), 1).unwrap()
    };
    for (chain_id, parity, v) in [(Some("0x1"), "0x0", "0x25"), (None, "0x1", "0x1c")] {
        let fields = |v| {
            serde_json::json!({
                "chainId": chain_id, "nonce": "0x0", "gasPrice": "0x1", "gas": "0x5208", "to": TO,
                "value": "0x0", "input": "0x", "r": "0x1", "s": "0x1", "v": v, "hash": B256::ZERO,
            })
        };
        let old = read(serde_json::json!({"transaction": {"Legacy": fields(parity)}}));
        assert_eq!(old.hash(), read(fields(v)).hash());
    }
    let deposit = read(serde_json::json!({"transaction": {"Deposit": {
        "sourceHash": B256::ZERO, "from": TO, "to": TO, "mint": "0x7", "value": "0x0",
        "gas": "0x10000", "input": "0x",
    }}}));
    assert_eq!(deposit.deposit().unwrap().mint, 7);
}
