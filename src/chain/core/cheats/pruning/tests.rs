#![allow(clippy::unwrap_used)]

mod interleaved;
mod model;

use super::*;
use crate::{
    LaterCheats,
    archive::{Archive, BRANCH_KEPT_BLOCKS, Store as _, Table},
    audit,
    cancel::NEVER_CANCELLED,
    command::{Body, Outcome},
    load::{LoadPart, LoadStep},
    spec::Hardfork,
    testing::{TestNode, assert_same, spec, transaction},
    view::ViewError,
};
use alloy::{
    eips::{BlockId, BlockNumberOrTag},
    primitives::{Address, Bytes, TxKind, U256},
};
use std::sync::Arc;

const RECIPIENT: Address = Address::repeat_byte(0xaa);

/// Mines a block that gives [`RECIPIENT`] one wei, and returns the hash of its transaction.
fn pay(node: &mut TestNode) -> B256 {
    let sender = node.chain.spec().accounts[0].clone();
    let nonce = node.chain.nonce(sender.address).unwrap();
    let sent = transaction(&sender, nonce, TxKind::Call(RECIPIENT), 1, Bytes::new());
    node.mine(std::slice::from_ref(&sent));
    *sent.hash()
}

/// Returns a chain whose blocks each pay once, with the hashes of the transactions.
fn paid(blocks: u64) -> (TestNode, Vec<B256>) {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let hashes = (0..blocks).map(|_| pay(&mut node)).collect();
    (node, hashes)
}

fn mine_empty(node: &mut TestNode, count: u64) {
    for _ in 0..count {
        node.mine(&[]);
    }
}

fn mine_range(node: &mut TestNode, count: u64) {
    node.apply(Body::EmptyBlocks {
        count,
        interval_seconds: 1,
    });
}

/// Keeps the newest blocks, and deletes the others.
fn keep(node: &mut TestNode, blocks: u64) {
    let keep = KeepHistory::new(Some(Window::Blocks(blocks)), None);
    if let Some(extension) = node.chain.due_pruning(keep, &*node.archive).unwrap() {
        node.extend(extension);
    }
    node.archive.swept_snapshot().unwrap();
}

fn branch(node: &TestNode) -> TestNode {
    TestNode {
        chain: node.chain.clone(),
        archive: Arc::new(node.archive.branch().unwrap()),
        store: Arc::clone(&node.store),
    }
}

fn snapshot(node: &mut TestNode) -> u64 {
    let Outcome::Snapshot(id) = node.cheat(Cheat::Snapshot) else {
        panic!("no snapshot")
    };
    id
}

fn rows(node: &TestNode, table: Table) -> usize {
    let snapshot = node.store.snapshot().unwrap();
    snapshot.entries_of(&[table]).unwrap().count()
}

/// Returns the first block that the error of a pruned read names.
fn pruned<T>(result: Result<T, ViewError>) -> Option<u64> {
    match result {
        Err(ViewError::Store(crate::archive::StoreError::Pruned { first_block })) => {
            Some(first_block)
        }
        Err(error) => panic!("{error}"),
        Ok(_) => None,
    }
}

#[test]
fn windows_are_blocks_or_durations() {
    for (text, window) in [
        ("100000", Window::Blocks(100_000)),
        ("90s", Window::Seconds(90)),
        ("5m", Window::Seconds(300)),
        ("36h", Window::Seconds(129_600)),
        ("7d", Window::Seconds(604_800)),
    ] {
        assert_eq!(text.parse(), Ok(window));
        assert_eq!(window.to_string(), text);
    }
    assert_eq!("1w".parse(), Ok(Window::Seconds(604_800)));
    for text in [
        "",
        "0",
        "0d",
        "d",
        "-1",
        "1.5h",
        "7 d",
        "7y",
        "99999999999999999w",
    ] {
        assert!(text.parse::<Window>().is_err(), "{text}");
    }
}

#[test]
fn the_entry_and_the_horizon_keep_their_bytes() {
    let extension = Extension::Prune {
        first_block: 1,
        first_state_block: 2,
    };
    assert_eq!(postcard::to_vec(&extension).unwrap(), [4, 1, 2]);
    let (mut node, _) = paid(3);
    node.extend(extension);
    let hash = node.chain.genesis_hash();
    assert_eq!(
        serde_json::to_value(node.chain.appendix()).unwrap()["horizon"],
        serde_json::json!({"origin": 0, "block": 1, "stateBlock": 2, "version": 1, "hashes": hash})
    );
}

#[test]
fn pruned_history_is_deleted_and_its_reads_fail() {
    let (mut node, transactions) = paid(20);
    let old = node.archive.block_by_number(15).unwrap().unwrap();
    keep(&mut node, 5);
    for table in [Table::Blocks, Table::BlockNumbers, Table::LogIndexes] {
        assert_eq!(rows(&node, table), 6, "{table:?}");
    }
    for table in [Table::Transactions, Table::Changes] {
        assert_eq!(rows(&node, table), 5, "{table:?}");
    }
    for node in [node.restarted(), node.copied(), branch(&node), node] {
        let view = node.view();
        assert_eq!(node.chain.first_kept_block(), 16);
        assert_eq!(view.number_of(BlockNumberOrTag::Earliest), 16);
        assert_eq!(pruned(view.block(15.into())), Some(16));
        assert_eq!(pruned(view.block(BlockId::from(old.hash))), Some(16));
        assert_eq!(pruned(view.block_and_state(0.into())), Some(16));
        assert!(view.block(0.into()).unwrap().is_some());
        assert!(node.archive.bloom_candidates(0, 20, |_| true).is_err());
        assert!(node.archive.bloom_candidates(16, 20, |_| true).is_ok());
        assert!(view.transaction(transactions[14]).unwrap().is_none());
        let (first, _) = view.transaction(transactions[15]).unwrap().unwrap();
        let before = view.state_before(&first).unwrap().unwrap();
        let balance = before.account(RECIPIENT).unwrap().unwrap().balance;
        assert_eq!(balance, U256::from(15));
        assert_eq!(node.archive.block_hash(15).unwrap(), Some(old.hash));
        audit::audit_block(&node.archive, &node.chain, 16, None).unwrap();
        let roots = audit::audit_states(&node.chain, &node.archive, |_| {});
        assert_eq!(roots.unwrap(), 5);
    }
}

#[test]
fn a_block_that_is_older_than_its_parent_makes_no_earlier_block_old() {
    let (mut node, _) = paid(1);
    let mut habits = crate::spec::habits::Habits::NONE.logged;
    habits.time_goes_back = true;
    node.extend(Extension::SetHabits(habits));
    mine_range(&mut node, 10);
    let today = node.chain.head().header.timestamp;
    let mine_at = |node: &mut TestNode, timestamp| {
        let built = node.chain.build_block_of(&[], timestamp, None).unwrap();
        node.apply(crate::command::Body::Blocks(vec![built.proposal()]));
    };
    mine_at(&mut node, 1000);
    mine_range(&mut node, 30);
    let keep = KeepHistory::new(Some(Window::Seconds(60)), None);
    let due = |node: &TestNode| node.chain.due_pruning(keep, &*node.archive).unwrap();
    assert_eq!(due(&node), None);
    // The way back to today is a jump, for which the leader waits, although the first and the last block are close in time.
    mine_at(&mut node, today + 1);
    let mut node = node.restarted();
    let jump = node
        .chain
        .recent_jump(0, 60, 86_400, &*node.archive)
        .unwrap()
        .unwrap();
    assert_eq!((jump.block, jump.from), (43, 1030));
    mine_at(&mut node, 2000);
    mine_range(&mut node, 100);
    assert_eq!(
        due(&node),
        Some(Extension::Prune {
            first_block: 84,
            first_state_block: 0
        })
    );
}

#[test]
fn a_duration_counts_from_the_timestamp_of_the_head() {
    let (mut node, _) = paid(1);
    mine_range(&mut node, 1000);
    let due = |node: &TestNode, blocks, states| {
        let keep = KeepHistory::new(blocks, states);
        node.chain.due_pruning(keep, &*node.archive).unwrap()
    };
    let minute = Some(Window::Seconds(60));
    let prune = |first_block, first_state_block| {
        Some(Extension::Prune {
            first_block,
            first_state_block,
        })
    };
    assert_eq!(due(&node, None, None), None);
    assert_eq!(due(&node, Some(Window::Seconds(86_400)), None), None);
    assert_eq!(due(&node, minute, None), prune(941, 0));
    assert_eq!(due(&node, None, minute), prune(0, 941));
    node.cheat(Cheat::SetFinality {
        slots_in_an_epoch: Some(50),
        halted: None,
    });
    assert_eq!(due(&node, minute, None), prune(901, 0));
}

#[test]
fn a_rollback_ends_at_the_horizon_and_has_the_hashes_before_it() {
    let (mut node, _) = paid(1);
    mine_range(&mut node, 300);
    mine_empty(&mut node, 10);
    let whole = node.chain.rolled_back(4, LaterCheats::Kept, &*node.archive);
    keep(&mut node, 5);
    let refused = node.chain.rollback_target(5, "Rollback", &*node.archive);
    let message = refused.unwrap_err().to_string();
    assert!(message.contains("pruned history unavailable"), "{message}");
    node.apply(Body::Rewind {
        depth: 4,
        blocks: Vec::new(),
    });
    let whole = whole.unwrap();
    assert_eq!(node.chain.state().root(), whole.state().root());
    for number in 52..=307 {
        assert!(!whole.recent_hash(number).is_zero());
        assert_eq!(node.chain.recent_hash(number), whole.recent_hash(number));
    }
}

#[test]
fn an_old_snapshot_keeps_one_block_and_one_value_of_each_key() {
    let (mut node, transactions) = paid(3);
    let id = snapshot(&mut node);
    let taken = node.chain.clone();
    for _ in 0..20 {
        pay(&mut node);
    }
    keep(&mut node, 1);
    assert_eq!(rows(&node, Table::Blocks), 3);
    // The sender, the recipient and the coinbase: in the snapshot's block, after it, and in the head.
    assert_eq!(rows(&node, Table::AccountHistory), 9);
    assert_eq!(pruned(node.view().block(3.into())), Some(23));

    let mut reverted = node.copied();
    assert_eq!(reverted.cheat(Cheat::Revert { id }), Outcome::Flag(true));
    assert_eq!(reverted.chain.state().root(), taken.state().root());
    pay(&mut reverted);
    let reverted = reverted.restarted();
    assert_eq!(reverted.chain.first_kept_block(), 3);
    assert_eq!(reverted.balance_at(3, RECIPIENT), U256::from(3));
    assert!(
        reverted
            .archive
            .transaction(transactions[2])
            .unwrap()
            .is_some()
    );
    let hash = reverted.archive.block_hash(1).unwrap();
    assert_eq!(hash, Some(taken.recent_hash(1)));

    assert!(node.chain.reverts_to_pruned(&Cheat::Revert { id }));
    let (mut early, heir) = (branch(&node), branch(&node));
    early
        .chain
        .check_kept(&Cheat::Revert { id }, &*early.archive)
        .unwrap();
    early.cheat(Cheat::Revert { id });
    assert_eq!(early.chain.state().root(), taken.state().root());
    node.extend(Extension::DropSnapshots {
        first: id,
        last: id,
    });
    keep(&mut node, 1);
    assert_eq!(
        (rows(&node, Table::Blocks), rows(&node, Table::Changes)),
        (2, 1)
    );
    assert!(early.view().block(3.into()).unwrap().is_some());
    assert!(
        heir.chain
            .check_kept(&Cheat::Revert { id }, &*heir.archive)
            .is_err()
    );
}

#[test]
fn a_forgotten_branch_keeps_its_last_blocks_until_it_ends() {
    let (mut node, _) = paid(5);
    mine_range(&mut node, BRANCH_KEPT_BLOCKS - 10);
    let transactions: Vec<_> = (0..10).map(|_| pay(&mut node)).collect();
    node.archive.flush().unwrap();
    let without_attic = rows(&node, Table::Meta);
    let forgotten = branch(&node);
    mine_empty(&mut node, 20);
    keep(&mut node, 2);
    assert_eq!(rows(&node, Table::Blocks), 3);
    node.cheat(Cheat::Reset);
    keep(&mut node, 2);

    let view = forgotten.view();
    assert_eq!(view.first_block(), 6);
    assert_eq!(pruned(view.block(5.into())), Some(6));
    assert!(forgotten.archive.block_hash(5).unwrap().is_some());
    assert_eq!(forgotten.balance_at(6, RECIPIENT), U256::from(5));
    assert_eq!(forgotten.balance_at(253, RECIPIENT), U256::from(7));
    assert!(view.transaction(transactions[0]).unwrap().is_some());
    assert!(rows(&node, Table::Meta) > without_attic);
    assert_eq!(rows(&node.copied(), Table::Meta), without_attic);

    // A restart ends the branch, too.
    let restarted = node.restarted();
    while restarted.archive.sweep().unwrap() {}
    assert_eq!(rows(&node, Table::Meta), without_attic);
}

#[test]
fn a_reset_of_a_pruned_chain_leaves_the_genesis_alone() {
    let fresh = TestNode::new(spec(Hardfork::LATEST)).restarted();
    let (mut node, _) = paid(10);
    keep(&mut node, 2);
    node.cheat(Cheat::Reset);
    let node = node.restarted();
    assert_eq!(node.view().first_state_block(), 0);
    for table in Table::ALL.into_iter().filter(|table| *table != Table::Meta) {
        assert_eq!(rows(&node, table), rows(&fresh, table), "{table:?}");
    }
}

#[test]
fn a_dump_has_the_kept_blocks_and_may_replace_pruned_ones() {
    let (mut node, _) = paid(10);
    let steps = (3..=4).map(|number| {
        let block = node.archive.block_by_number(number).unwrap().unwrap();
        LoadStep::Block {
            record: block.encode().into(),
            has_state: true,
        }
    });
    let part = Arc::new(LoadPart {
        steps: steps.collect(),
    });
    let mut unswept = node.copied();
    unswept.extend(Extension::Prune {
        first_block: 8,
        first_state_block: 0,
    });
    keep(&mut node, 3);

    let mut bytes = Vec::new();
    crate::dump::write(
        &node.chain,
        &node.archive,
        true,
        &NEVER_CANCELLED,
        &mut bytes,
    )
    .unwrap();
    let dump: serde_json::Value = serde_json::from_slice(&bytes).unwrap();
    let count = |key: &str| dump[key].as_array().unwrap().len();
    assert_eq!((count("blocks"), count("historical_states")), (3, 2));

    for node in [&mut node, &mut unswept] {
        node.apply(Body::Load(Arc::clone(&part)));
        assert_eq!(node.view().first_block(), 3);
        assert_eq!(pruned(node.view().block(2.into())), Some(3));
        assert!(node.view().block(3.into()).unwrap().is_some());
    }
    assert_same(&node.restarted().chain, &unswept.chain);
}

/// Returns what a backup holds of an archive, besides the checkpoint.
fn canonical(archive: &Archive) -> Vec<Vec<u8>> {
    let snapshot = archive.swept_snapshot().unwrap();
    let chunks = snapshot.canonical_chunks(Vec::new()).unwrap();
    chunks.map(Result::unwrap).collect()
}

#[test]
fn a_retry_whose_outcome_may_be_dropped_is_known_as_such() {
    use crate::session::{Session, Sessions};
    let (mut sessions, mut anchors) = (Sessions::default(), Vec::new());
    for number in 0..2000_u128 {
        anchors.push(sessions.anchor());
        let session = Session {
            outcome: crate::command::Outcome::Done,
            complete: true,
        };
        sessions.put(praline_types::RequestId(number.to_be_bytes()), session);
    }
    assert_eq!(sessions.worth_keeping(100), None);
    sessions.keep_newest(sessions.worth_keeping(2000).unwrap());
    let stored = Sessions::from_list(sessions.to_list());
    assert!(!stored.has_all_since(anchors[500]) && stored.has_all_since(anchors[1500]));
    assert!(stored.has_all_since(stored.anchor()));
}
