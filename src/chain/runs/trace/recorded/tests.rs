#![allow(clippy::unwrap_used)]
use crate::trace::{Stopwatch, write_traced};
use alloy::primitives::{Address, B256, Bytes, TxKind, U256, bytes, hex};
use praline_chain_core::dump::recorded::{Call, Encoder, Kind, LogPlace, Trace, decode, loaded};
use praline_chain_core::{
    cancel::{CancelFlag, NEVER_CANCELLED},
    command::{Body, Cheat, Extension},
    dump::{Dump, LoadMode, Options},
    spec::Hardfork,
    testing::{TestNode, spec, transaction},
};
use std::sync::Arc;

fn call(depth: usize, status: &str, positions: &[usize]) -> Call {
    let place = |position: &usize| LogPlace {
        position: *position,
        index: 0,
    };
    Call {
        depth,
        kind: Kind::DelegateCall,
        from: Address::repeat_byte(0xaa),
        to: Address::repeat_byte(0xbb),
        value: U256::from(7),
        input: bytes!("01"),
        output: bytes!("02"),
        gas: 100,
        gas_used: 5,
        status: status.to_owned(),
        error: None,
        is_precompile: false,
        logs: positions.iter().map(place).collect(),
        destruction: None,
    }
}

#[test]
fn logs_are_numbered_in_the_order_of_the_receipt() {
    let trace = Trace::new(vec![
        call(0, "Stop", &[0, 1, 2]),
        call(1, "Revert", &[0]),
        call(2, "Stop", &[0]),
        call(1, "Return", &[1]),
        call(2, "Stop", &[0, 0]),
    ])
    .unwrap();
    let indices = |call: &Call| call.logs.iter().map(|log| log.index).collect::<Vec<_>>();
    let indices: Vec<_> = trace.calls.iter().map(indices).collect();
    assert_eq!(
        indices,
        [vec![0, 1, 5], vec![], vec![], vec![4], vec![2, 3]]
    );
    assert_eq!(trace.parents(), [None, Some(0), Some(1), Some(0), Some(3)]);
}

#[test]
fn depths_that_are_no_tree_give_no_trace() {
    for depths in [&[][..], &[1], &[0, 0], &[0, 2], &[0, 1, usize::MAX]] {
        let calls = depths.iter().map(|depth| call(*depth, "Stop", &[]));
        assert_eq!(Trace::new(calls.collect()), None, "{depths:?}");
    }
}

#[test]
fn stored_traces_keep_their_bytes() {
    let (hash, mut encoder) = (B256::repeat_byte(0xcc), Encoder::default());
    let trace = Trace::new(vec![call(0, "Stop", &[0])]);
    encoder.push(None);
    encoder.push(trace.as_ref());
    let bytes = encoder.finish(hash);
    let (from, to, value) = ("aa".repeat(20), "bb".repeat(20), format!("{:064x}", 7));
    let call = format!("000314{from}14{to}20{value}00010264050453746f70000001000000");
    assert_eq!(hex::encode(&bytes), format!("{hash:x}02005f01{call}00"));
    assert_eq!(decode(&bytes, hash), Some(vec![None, trace]));
    assert_eq!(decode(&bytes, B256::ZERO), None);
}

/// Returns a chain of three blocks, each with a transaction whose contract calls another account.
fn source() -> TestNode {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let address = Address::repeat_byte(0xc0);
    let code = bytes!("5f5f5f5f5f60ee5af100");
    node.cheat(Cheat::SetCode { address, code });
    let account = node.chain.spec().accounts[0].clone();
    for nonce in 0..3 {
        let call = transaction(&account, nonce, TxKind::Call(address), 0, Bytes::new());
        node.mine(&[call]);
    }
    node
}

fn dumped(node: &TestNode, stopwatch: &dyn Stopwatch) -> Vec<u8> {
    let mut out = Vec::new();
    write_traced(&node.view(), Options::default(), stopwatch, &mut out).unwrap();
    out
}

fn load(node: &mut TestNode, json: &[u8]) {
    let dump = Dump::parse(json).unwrap();
    let plan = dump.plan(None, LoadMode::Replace).unwrap();
    for part in plan.parts().map(Result::unwrap) {
        node.apply(Body::Load(Arc::new(part)));
    }
    for extension in plan.traces().map(Result::unwrap) {
        let Extension::Traces(traces) = extension else {
            panic!("{extension:?}");
        };
        node.archive.add_traces(&traces);
        node.apply(Body::Admit(Vec::new()));
    }
}

fn calls_in(node: &TestNode, number: u64) -> Option<usize> {
    let block = node.archive.block_by_number(number).unwrap().unwrap();
    let trace = loaded(&node.archive, &block).unwrap().pop().unwrap();
    trace.map(|trace| trace.calls.len())
}

#[test]
fn loaded_traces_survive_restarts_snapshots_and_further_dumps() {
    let json = dumped(&source(), &NEVER_CANCELLED);
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    load(&mut node, &json);
    assert_eq!(calls_in(&node, 2), Some(2));
    for node in [node.restarted(), node.copied()] {
        assert_eq!(calls_in(&node, 2), Some(2));
        assert!(dumped(&node, &NEVER_CANCELLED) == json);
    }
}

#[test]
fn a_revert_removes_loaded_traces_before_and_after_a_flush() {
    let json = dumped(&source(), &NEVER_CANCELLED);
    for flushes in [false, true] {
        let mut node = TestNode::new(spec(Hardfork::LATEST));
        load(&mut node, &json);
        if flushes {
            node.archive.flush().unwrap();
        }
        assert!(node.archive.loaded_traces(2).unwrap().is_some());
        node.cheat(Cheat::Reset);
        assert_eq!(node.archive.loaded_traces(2).unwrap(), None);
        assert_eq!(node.restarted().archive.loaded_traces(2).unwrap(), None);
    }
}

#[test]
fn pruning_deletes_loaded_traces_with_their_blocks() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    load(&mut node, &dumped(&source(), &NEVER_CANCELLED));
    node.extend(Extension::Prune {
        first_block: 3,
        first_state_block: 3,
    });
    node.archive.swept_snapshot().unwrap();
    assert_eq!(node.archive.loaded_traces(2).unwrap(), None);
    assert_eq!(calls_in(&node, 3), Some(2));
}

#[test]
fn a_branch_keeps_loaded_traces_that_the_main_chain_removes() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    load(&mut node, &dumped(&source(), &NEVER_CANCELLED));
    node.archive.flush().unwrap();
    let branch = node.archive.branch().unwrap();
    node.cheat(Cheat::Reset);
    node.archive.flush().unwrap();
    assert!(branch.loaded_traces(2).unwrap().is_some());
}

#[test]
fn a_second_dump_executes_only_new_blocks() {
    let (mut node, over) = (source(), CancelFlag::new());
    over.cancel();
    let traced = |json: &[u8]| {
        String::from_utf8_lossy(json)
            .matches(r#""depth":1"#)
            .count()
    };
    assert_eq!(traced(&dumped(&node, &over)), 0);
    assert_eq!(traced(&dumped(&node, &NEVER_CANCELLED)), 3);
    // The last block is replaced by another one.
    node.cheat(Cheat::Rollback { depth: 1 });
    let (account, to) = (
        node.chain.spec().accounts[1].clone(),
        Address::repeat_byte(0xc0),
    );
    node.mine(&[transaction(&account, 0, TxKind::Call(to), 0, Bytes::new())]);
    assert_eq!(traced(&dumped(&node, &over)), 2);
    assert_eq!(traced(&dumped(&node, &NEVER_CANCELLED)), 3);
}
