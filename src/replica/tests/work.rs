//! Measures the work of a write by counters, which do not depend on the machine's load.

use super::{cluster, raw, received, send};
use crate::api::Backend as _;
use alloy::primitives::{Bytes, TxKind, U256};
use praline_chain::{
    command::Write,
    load::{AccountChange, LoadPart, LoadStep},
    spec::Hardfork,
    testing::{TestNode, spec, transaction},
    work::{Work, done},
};

/// Members of the test's cluster. All of them work on the test's thread.
const MEMBERS: u64 = 3;

#[tokio::test]
async fn a_transfer_is_one_block_and_one_step_on_each_member() {
    let cluster = cluster();
    // The first write creates the leader's speculative chain.
    cluster.node(1).write(raw(&cluster, 0, 0)).await.unwrap();
    let before = [done(Work::Block), done(Work::Step)];
    cluster.node(1).write(raw(&cluster, 0, 1)).await.unwrap();
    let after = [done(Work::Block), done(Work::Step)];
    assert_eq!(after, before.map(|count| count + MEMBERS));
}

#[tokio::test]
async fn a_part_of_a_dump_is_one_step_on_each_member() {
    let cluster = cluster();
    cluster.node(1).write(raw(&cluster, 0, 0)).await.unwrap();
    let address = super::to();
    let steps = vec![LoadStep::Accounts(vec![AccountChange::Removed { address }])];
    let before = done(Work::Step);
    let load = Write::Load(LoadPart { steps }.into());
    cluster.node(1).write(load).await.unwrap();
    assert_eq!(done(Work::Step), before + MEMBERS);
    assert_eq!([1, 2].map(|id| received(&cluster, id)), [U256::ZERO; 2]);
    super::assert_one_chain(&cluster);
}

#[tokio::test]
async fn a_transaction_that_waits_for_an_earlier_one_builds_no_blocks() {
    let cluster = cluster();
    cluster.node(1).write(raw(&cluster, 0, 5)).await.unwrap();
    let before = done(Work::Block);
    cluster.node(1).write(raw(&cluster, 1, 0)).await.unwrap();
    assert_eq!(done(Work::Block), before + MEMBERS);
    assert_eq!(cluster.node(1).local().pool().len(), 1);
}

#[tokio::test]
async fn a_value_keeps_its_log_position_when_a_block_follows_at_once() {
    let cluster = cluster();
    let note = Write::KvPut {
        key: "key".to_owned(),
        value: "1".to_owned(),
    };
    let node = cluster.node(1);
    let (noted, sent) = futures::join!(node.write(note), node.write(send(&cluster, 0)));
    noted.unwrap();
    sent.unwrap();
    assert_eq!(received(&cluster, 1), U256::from(1));
    let places = [1, 2, 3].map(|id| {
        let chain = cluster.node(id).local();
        chain.kv_entry("key").unwrap().entry
    });
    assert_eq!(places[0].index, 1);
    assert_eq!(places, [places[0]; 3]);
}

/// Returns the size of everything in a node's archive.
fn archived_bytes(node: &TestNode) -> usize {
    node.archive.flush().unwrap();
    let chunks = node.archive.snapshot().unwrap().chunks().unwrap();
    chunks.map(|chunk| chunk.unwrap().len()).sum()
}

#[tokio::test]
async fn a_transfer_takes_few_bytes_on_disk() {
    const TRANSFERS: u64 = 50;
    let cluster = cluster();
    cluster.node(1).write(raw(&cluster, 0, 0)).await.unwrap();
    let in_log = cluster.last_entry().encode().unwrap().len();
    assert!(in_log <= 1000, "{in_log} bytes in the log");

    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let sender = node.chain.spec().accounts[0].clone();
    let mut mine = |nonces: std::ops::Range<u64>| {
        for nonce in nonces {
            let to = TxKind::Call(super::to());
            node.mine(&[transaction(&sender, nonce, to, 1, Bytes::new())]);
        }
        archived_bytes(&node)
    };
    let first = mine(0..TRANSFERS);
    let each = (mine(TRANSFERS..2 * TRANSFERS) - first) / TRANSFERS as usize;
    assert!(each <= 2500, "{each} bytes in the archive");
}
