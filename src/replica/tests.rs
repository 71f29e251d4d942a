#![allow(clippy::unwrap_used)]

mod branch_limits;
mod branches;
mod chaos;
mod divergence;
mod extensions;
mod fees;
mod forking;
mod layers;
mod loads;
mod mining;
mod pace;
mod producer;
mod reset;
mod siblings;
mod slow_transactions;
mod steps;
mod trailing;
mod waiting;
mod work;

use crate::{
    MemberParts, MemberSettings,
    api::{Backend, ChainEvent, WriteError},
    message::{self, Request, Response, Submitted},
    prepare,
    testing::{Fault, TestCluster},
    upstream::Upstream,
};
use alloy::{
    primitives::{Address, B256, B512, Bytes, TxKind, U256, hex},
    rpc::types::TransactionRequest,
};
use ed25519_dalek::{Signer as _, SigningKey};
use praline_chain::{
    Rejection,
    archive::{Archive, Checkpoint as _, MemoryStore},
    command::{Body, Cheat, Extension, Outcome, Write},
    spec::Hardfork,
    state::StateRead,
    testing::{entry, spec, transaction},
};
use praline_consensus::{Application as _, MAX_ENTRY_BYTES, Membership};
use praline_types::{LogPosition, Member, Payload, PublicKey, RequestId};
use std::sync::Arc;

const TIMEOUT_MS: u64 = 30_000;

fn cluster() -> TestCluster {
    TestCluster::new(&spec(Hardfork::LATEST), TIMEOUT_MS)
}

fn configured(change: impl Fn(&mut MemberSettings, &mut MemberParts)) -> TestCluster {
    TestCluster::configured(&spec(Hardfork::LATEST), TIMEOUT_MS, |_, _| {}, change)
}

/// Returns a cluster in which one member has the URL of a network.
fn connected(member: u64, network: Arc<dyn Upstream>) -> TestCluster {
    configured(move |settings, parts| {
        parts.upstream = (settings.id == member).then(|| Arc::clone(&network));
    })
}

fn to() -> Address {
    Address::repeat_byte(0xee)
}

fn send(cluster: &TestCluster, from: usize) -> Write {
    let from = cluster.node(1).local().spec().accounts[from].address;
    let request = TransactionRequest::default()
        .from(from)
        .to(to())
        .value(U256::from(1));
    Write::Unsigned(Box::new(request))
}

fn raw(cluster: &TestCluster, from: usize, nonce: u64) -> Write {
    let account = &cluster.node(1).local().spec().accounts[from].clone();
    Write::Transaction(transaction(
        account,
        nonce,
        TxKind::Call(to()),
        1,
        Bytes::new(),
    ))
}

fn received(cluster: &TestCluster, node: u64) -> U256 {
    let chain = cluster.node(node).local();
    chain
        .state()
        .account(to())
        .unwrap()
        .map_or(U256::ZERO, |account| account.balance)
}

fn assert_one_chain(cluster: &TestCluster) {
    for node in 2..=3 {
        assert_eq!(
            cluster.node(node).local().position(),
            cluster.node(1).local().position()
        );
        assert_eq!(
            cluster.node(node).local().head(),
            cluster.node(1).local().head()
        );
    }
}

#[tokio::test]
async fn a_write_on_a_follower_is_there_on_all_when_it_returns() {
    let cluster = cluster();
    let outcome = cluster.node(3).write(raw(&cluster, 0, 0)).await.unwrap();
    assert!(matches!(outcome, Outcome::Transaction(_)));
    for node in 1..=3 {
        assert_eq!(
            cluster
                .node(node)
                .read()
                .await
                .unwrap()
                .head()
                .header
                .number,
            1
        );
        assert_eq!(received(&cluster, node), U256::from(1));
    }
    assert_one_chain(&cluster);
    let events = cluster.events.lock().unwrap();
    let blocks = events
        .iter()
        .filter(|(_, event)| matches!(event, ChainEvent::Block(_)))
        .count();
    assert_eq!(blocks, 3, "one block event on each node");
}

#[tokio::test]
async fn concurrent_unsigned_sends_on_all_nodes_get_one_nonce_each() {
    let cluster = Arc::new(cluster());
    let mut tasks = Vec::new();
    for turn in 0..60_u64 {
        let cluster = cluster.clone();
        tasks.push(tokio::spawn(async move {
            let write = send(&cluster, 0);
            cluster.node(turn % 3 + 1).write(write).await.unwrap()
        }));
    }
    let mut hashes = std::collections::BTreeSet::new();
    for task in tasks {
        let Outcome::Transaction(hash) = task.await.unwrap() else {
            panic!("no hash")
        };
        hashes.insert(hash);
    }
    assert_eq!(hashes.len(), 60);
    assert_eq!(received(&cluster, 2), U256::from(60));
    assert_one_chain(&cluster);
}

#[tokio::test]
async fn a_write_lost_with_the_leader_is_done_by_the_next_one_once() {
    let cluster = cluster();
    cluster.break_next(Fault::Lose(2));
    cluster.node(3).write(send(&cluster, 0)).await.unwrap();
    assert_eq!(received(&cluster, 1), U256::from(1));
    assert_eq!(cluster.entries(), 1);
    assert_one_chain(&cluster);
}

#[tokio::test]
async fn a_write_with_an_uncertain_outcome_takes_effect_once() {
    let cluster = cluster();
    cluster.break_next(Fault::CommitAndMove(2));
    cluster.node(3).write(send(&cluster, 0)).await.unwrap();
    let mine = Write::Mine {
        count: 3,
        interval_seconds: None,
        timestamp: None,
    };
    cluster.break_next(Fault::CommitAndMove(1));
    let outcome = cluster.node(3).write(mine).await.unwrap();
    assert_eq!(outcome, Outcome::Mined { first: 2, last: 4 });
    assert_eq!(cluster.node(2).local().head().header.number, 4);
    assert_eq!(received(&cluster, 1), U256::from(1));
    assert_one_chain(&cluster);
}

#[tokio::test]
async fn without_a_leader_writes_and_reads_end_in_time_and_change_nothing() {
    let cluster = TestCluster::new(&spec(Hardfork::LATEST), 1000);
    cluster.move_leader(None);
    let error = cluster.node(2).write(send(&cluster, 0)).await.unwrap_err();
    assert!(matches!(error, WriteError::Unavailable(unavailable) if !unavailable.may_happen));
    assert!(cluster.node(2).read().await.is_err());
    assert_eq!(cluster.entries(), 0);
    cluster.move_leader(Some(3));
    cluster.node(2).write(send(&cluster, 0)).await.unwrap();
    assert_eq!(received(&cluster, 2), U256::from(1));
}

#[tokio::test]
async fn requests_fail_at_once_after_a_long_time_without_a_majority() {
    let cluster = cluster();
    // The write is created first, because a transaction without a nonce needs a read of the leader.
    let write = raw(&cluster, 0, 0);
    cluster.move_leader(None);
    let node = cluster.node(2);
    node.set_outage(Some("waiting for node1".to_owned()));
    let errors = async {
        let written = node.write(write.clone()).await.unwrap_err();
        [
            written.to_string(),
            node.read().await.unwrap_err().to_string(),
        ]
    };
    let limit = std::time::Duration::from_millis(TIMEOUT_MS / 3);
    let errors = tokio::time::timeout(limit, errors).await.unwrap();
    assert_eq!(errors, ["waiting for node1", "waiting for node1"]);
    node.set_outage(None);
    cluster.move_leader(Some(3));
    node.write(write).await.unwrap();
    assert_eq!(received(&cluster, 2), U256::from(1));
}

#[tokio::test]
async fn a_write_that_never_left_the_node_fails_definitely() {
    let cluster = TestCluster::new(&spec(Hardfork::LATEST), 1000);
    // The write is created first, because a transaction without a nonce needs a read of the leader.
    let write = raw(&cluster, 0, 0);
    cluster.disconnect(true);
    let error = cluster.node(2).write(write.clone()).await.unwrap_err();
    assert!(
        matches!(&error, WriteError::Unavailable(unavailable) if !unavailable.may_happen),
        "{error:?}"
    );
    assert_eq!(cluster.entries(), 0);
    cluster.disconnect(false);
    cluster.node(2).write(write).await.unwrap();
    assert_eq!(received(&cluster, 2), U256::from(1));
}

#[tokio::test]
async fn a_write_waits_for_a_leader() {
    let cluster = Arc::new(cluster());
    cluster.move_leader(None);
    let waiting = {
        let cluster = cluster.clone();
        tokio::spawn(async move {
            let write = send(&cluster, 0);
            cluster.node(2).write(write).await
        })
    };
    tokio::task::yield_now().await;
    cluster.move_leader(Some(3));
    waiting.await.unwrap().unwrap();
    assert_eq!(received(&cluster, 2), U256::from(1));
}

#[tokio::test]
async fn a_follower_returns_the_refusal_of_the_leader_unchanged() {
    let cluster = cluster();
    cluster.node(1).write(raw(&cluster, 0, 0)).await.unwrap();
    let again = cluster
        .node(3)
        .write(raw(&cluster, 0, 0))
        .await
        .unwrap_err();
    assert_eq!(again.to_string(), "nonce too low: next nonce 1, tx nonce 0");
    let stranger = TransactionRequest::default().from(to()).to(to());
    let unknown = cluster
        .node(2)
        .write(Write::Unsigned(Box::new(stranger)))
        .await
        .unwrap_err();
    assert!(matches!(
        unknown,
        WriteError::Rejected(Rejection::UnknownAccount(_))
    ));
    assert_eq!(cluster.entries(), 1);
}

#[tokio::test]
async fn a_nonce_gap_waits_in_every_pool_until_it_closes() {
    let cluster = cluster();
    cluster.node(2).write(raw(&cluster, 0, 1)).await.unwrap();
    for node in 1..=3 {
        assert_eq!(cluster.node(node).local().pool().len(), 1);
        assert_eq!(cluster.node(node).local().head().header.number, 0);
    }
    cluster.node(3).write(raw(&cluster, 0, 0)).await.unwrap();
    assert_eq!(received(&cluster, 1), U256::from(2));
    assert!(cluster.node(2).local().pool().is_empty());
    assert_one_chain(&cluster);
}

#[tokio::test]
async fn cheats_are_the_same_on_all_nodes() {
    let cluster = cluster();
    let node = cluster.node(2);
    let address = Address::repeat_byte(5);
    assert_eq!(
        node.write(Write::Cheat(Cheat::Snapshot)).await.unwrap(),
        Outcome::Snapshot(1)
    );
    let balance = U256::from(7);
    node.write(Write::Cheat(Cheat::SetBalance { address, balance }))
        .await
        .unwrap();
    assert_eq!(
        node.write(Write::Cheat(Cheat::IncreaseTime { seconds: 60 }))
            .await
            .unwrap(),
        Outcome::Seconds(60)
    );
    node.write(Write::Cheat(Cheat::Impersonate { address }))
        .await
        .unwrap();
    let request = TransactionRequest::default()
        .from(address)
        .to(to())
        .gas_limit(21_000);
    let poor = cluster
        .node(3)
        .write(Write::Unsigned(Box::new(request)))
        .await
        .unwrap_err();
    assert!(
        poor.to_string()
            .starts_with("insufficient funds for gas * price + value"),
        "{poor}"
    );
    assert_one_chain(&cluster);
    assert_eq!(
        cluster
            .node(3)
            .write(Write::Cheat(Cheat::Revert { id: 1 }))
            .await
            .unwrap(),
        Outcome::Flag(true)
    );
    assert_eq!(
        cluster.node(1).local().state().account(address).unwrap(),
        None
    );
    assert_eq!(
        cluster
            .node(3)
            .write(Write::Cheat(Cheat::Revert { id: 1 }))
            .await
            .unwrap(),
        Outcome::Flag(false)
    );
    assert_one_chain(&cluster);
}

#[tokio::test]
async fn interval_mining_mines_on_the_leader_for_all() {
    let cluster = cluster();
    let interval = Write::Cheat(Cheat::SetIntervalMining { interval_ms: 20 });
    cluster.node(3).write(interval).await.unwrap();
    cluster.node(2).write(raw(&cluster, 0, 0)).await.unwrap();
    tokio::time::timeout(std::time::Duration::from_mins(1), async {
        while cluster.node(2).local().head().header.number < 3 {
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        }
    })
    .await
    .unwrap();
    let stop = Write::Cheat(Cheat::SetIntervalMining { interval_ms: 0 });
    cluster.node(3).write(stop).await.unwrap();
    assert_eq!(received(&cluster, 1), U256::from(1));
    assert_one_chain(&cluster);
}

/// Regression (simulator): a node with a broken connection sends a write again while the first attempt still waits.
#[tokio::test]
async fn a_request_that_comes_twice_at_once_happens_once() {
    let cluster = cluster();
    for (number, write) in [send(&cluster, 0), raw(&cluster, 1, 0)]
        .into_iter()
        .enumerate()
    {
        let encoded = message::encode(&Request::Write {
            request: RequestId([u8::try_from(number).unwrap(); 16]),
            write,
            limit_ms: TIMEOUT_MS,
        })
        .unwrap();
        let leader = cluster.node(1);
        let both = [encoded.clone(), encoded].map(|bytes| leader.serve_peer(bytes));
        let responses = futures::future::join_all(both).await;
        let responses: Vec<Response> = responses
            .iter()
            .map(|response| message::decode(response).unwrap())
            .collect();
        assert!(
            matches!(responses[1], Response::Write(Submitted::Done)),
            "{responses:?}"
        );
        assert!(
            matches!(
                responses[0],
                Response::Write(Submitted::NotLeader {
                    may_happen: true,
                    ..
                })
            ),
            "{responses:?}"
        );
        assert_eq!(received(&cluster, 1), U256::from(number + 1));
    }
    assert_one_chain(&cluster);
}

/// Regression (simulator): the node stopped, because it looked for the older snapshot's state under a wrong version.
#[test]
fn a_snapshot_of_a_chain_with_two_evm_snapshots_can_be_installed() {
    let spec = spec(Hardfork::LATEST);
    let applier = || {
        let archive = Arc::new(Archive::new(Arc::new(MemoryStore::default())));
        let prepared = prepare(spec.clone(), archive, Box::new(|_| {})).unwrap();
        prepared.applier()
    };
    let mut one = applier();
    let grow = || Cheat::AddBalance {
        address: to(),
        amount: U256::from(1),
    };
    let cheats = [Cheat::Snapshot, grow(), Cheat::Snapshot, grow()];
    for (index, cheat) in (1..).zip(cheats) {
        let (entry, _) = entry(&one.chain(), Body::Cheat(cheat));
        let payload = Payload(entry.encode().unwrap().into());
        let at = LogPosition { term: 1, index };
        one.apply(at, Arc::default(), Some(&payload)).unwrap();
    }
    let (stored, copy) = one.checkpoint().unwrap();
    let mut other = applier();
    other.install(stored, copy).unwrap();
    assert_eq!(other.chain().position(), one.chain().position());
    assert_eq!(other.chain().encode(), one.chain().encode());
    assert_eq!(other.chain().live_snapshots().count(), 2);
}

#[tokio::test]
async fn the_error_of_an_unfinished_write_names_the_leader() {
    let cluster = TestCluster::new(&spec(Hardfork::LATEST), 200);
    for node in [1, 3] {
        cluster.break_next(Fault::Stall);
        let cheat = Cheat::IncreaseTime { seconds: 1 };
        let error = cluster.node(node).write(Write::Cheat(cheat)).await;
        let message = error.unwrap_err().to_string();
        assert!(
            message.starts_with("node1 leads, but has not finished this write within "),
            "{message}"
        );
        assert!(
            message.ends_with("; the write may still happen"),
            "{message}"
        );
    }
    // Without a leader, the error is this one.
    cluster.move_leader(None);
    let error = cluster.node(3).write(send(&cluster, 0)).await.unwrap_err();
    assert_eq!(error.to_string(), "no leader is currently elected");
}

#[tokio::test]
async fn a_write_above_the_entry_limit_is_refused() {
    let cluster = cluster();
    let set_code = |bytes: usize| {
        Write::Cheat(Cheat::SetCode {
            address: to(),
            code: vec![0; bytes].into(),
        })
    };
    for node in [1, 3] {
        for bytes in [MAX_ENTRY_BYTES, 3 * MAX_ENTRY_BYTES] {
            let error = cluster.node(node).write(set_code(bytes)).await.unwrap_err();
            let message = error.to_string();
            assert!(
                message.contains("an entry of the cluster's log takes at most 12582912"),
                "{message}"
            );
        }
    }
    assert_eq!(cluster.entries(), 0);
    let fits = set_code(MAX_ENTRY_BYTES - 1_000);
    cluster.node(3).write(fits).await.unwrap();
    assert_eq!(cluster.entries(), 1);
}

/// A halted node lacks entries that are purged from the log. The clients' outcomes are in the snapshot.
#[tokio::test]
async fn a_write_whose_entry_arrives_in_a_snapshot_returns_its_outcome() {
    let cluster = Arc::new(cluster());
    cluster.halt(3);
    let waiting = {
        let cluster = cluster.clone();
        tokio::spawn(async move {
            let write = raw(&cluster, 0, 0);
            cluster.node(3).write(write).await
        })
    };
    while received(&cluster, 1).is_zero() {
        tokio::task::yield_now().await;
    }
    cluster.copy(1, 3);
    let outcome = waiting.await.unwrap().unwrap();
    assert!(matches!(outcome, Outcome::Transaction(_)));
    assert_one_chain(&cluster);
}

/// All nodes skip the last entry of a request whose first entries are in the chain.
#[tokio::test]
async fn blocks_whose_last_entry_is_skipped_are_mined_to_the_end() {
    let cluster = cluster();
    cluster.break_next(Fault::Overtake);
    let mine = Write::Mine {
        count: 200,
        interval_seconds: None,
        timestamp: None,
    };
    let outcome = cluster.node(3).write(mine).await.unwrap();
    assert_eq!(
        outcome,
        Outcome::Mined {
            first: 1,
            last: 200
        }
    );
    assert_eq!(cluster.node(3).local().head().header.number, 200);
    assert!(cluster.node(3).local().kv_entry("other").is_some());
    assert_one_chain(&cluster);
}

#[tokio::test]
async fn a_certificate_is_made_anew_when_the_voters_have_changed() {
    let key = |id: u64| SigningKey::from_bytes(&[u8::try_from(id).unwrap(); 32]);
    let member = |id: u64| Member {
        name: format!("node{id}"),
        public_key: PublicKey(key(id).verifying_key().to_bytes()),
        ..Member::default()
    };
    let cluster = configured(|settings, parts| {
        let key = key(settings.id);
        settings.config_id = B256::repeat_byte(1);
        parts.sign = Some(Arc::new(move |bytes| B512::new(key.sign(bytes).to_bytes())));
    });
    cluster.node(1).write(raw(&cluster, 0, 0)).await.unwrap();
    let block = cluster.node(1).archive().block_by_number(1);
    let block = block.unwrap().unwrap();
    for voters in [1, 3, 1] {
        let keys: Vec<PublicKey> = (1..=voters).map(|id| member(id).public_key).collect();
        cluster.set_membership(Membership {
            members: (1..=voters).map(|id| (id, member(id))).collect(),
            voters: (1..=voters).collect(),
            index: Some(1),
        });
        let certificate = cluster.node(1).certificate(block.clone()).await.unwrap();
        assert_eq!(certificate.members.len(), keys.len());
        certificate.check(&keys).unwrap();
    }
}
