//! Members in one process.

use super::{assert_one_chain, configured, raw, received, to};
use crate::{
    Siblings,
    api::Backend as _,
    testing::{Fault, TestCluster},
};
use alloy::primitives::U256;
use futures::FutureExt as _;
use praline_chain::{
    command::{Cheat, Command, Extension, Write},
    load::{AccountChange, LoadPart, LoadStep},
    testing::assert_same,
    work::{Work, done},
};
use std::sync::Arc;

fn joined(members: &[u64]) -> TestCluster {
    let siblings = Siblings::default();
    configured(|settings, parts| {
        parts.siblings = members.contains(&settings.id).then(|| siblings.clone());
    })
}

fn set_balance(wei: u64) -> Cheat {
    Cheat::SetBalance {
        address: to(),
        balance: U256::from(wei),
    }
}

#[tokio::test]
async fn siblings_execute_each_kind_of_entry_once_and_hold_one_chain() {
    let cluster = joined(&[1, 2]);
    let removal = LoadStep::Accounts(vec![AccountChange::Removed { address: to() }]);
    let commands: [Command; _] = [
        Write::Cheat(Cheat::Snapshot).into(),
        raw(&cluster, 0, 1).into(),
        Write::Cheat(set_balance(9)).into(),
        Extension::AccountCheats(vec![set_balance(10), set_balance(11)]).into(),
        Write::Load(Arc::new(LoadPart {
            steps: vec![removal],
        }))
        .into(),
        Write::Cheat(Cheat::Reset).into(),
    ];
    // The first write creates the leader's speculative chain.
    cluster.node(1).write(raw(&cluster, 0, 0)).await.unwrap();

    for (index, command) in commands.into_iter().enumerate() {
        let entries = cluster.entries();
        let steps = done(Work::Step);
        cluster.node(2).submit(command, None).await.unwrap();
        let entries = (cluster.entries() - entries) as u64;
        // One step is the leader's, and the other that of the member in its own process.
        assert_eq!(done(Work::Step) - steps, 2 * entries, "{index}");

        let [first, second, apart] = [1, 2, 3].map(|id| cluster.node(id).local());
        assert!(Arc::ptr_eq(&first, &second), "{index}");
        assert!(!first.state().is_shared_with(apart.state()), "{index}");
        assert_same(&second, &apart);
    }
}

#[tokio::test]
async fn siblings_that_execute_an_entry_themselves_still_hold_one_chain() {
    let cluster = joined(&[1, 2]);
    let push = Write::KvPut {
        key: "key".to_owned(),
        value: "1".to_owned(),
    };
    cluster.node(1).write(push).await.unwrap();
    let [first, second] = [1, 2].map(|id| cluster.node(id).local());
    assert!(Arc::ptr_eq(&first, &second));
    assert_eq!(second.kv_entry("key").unwrap().entry.index, 1);
}

#[tokio::test]
async fn the_result_of_an_entry_that_was_lost_with_its_leader_is_not_applied() {
    let cluster = joined(&[1, 2, 3]);
    cluster.break_next(Fault::Lose(2));
    cluster.node(2).write(raw(&cluster, 0, 0)).await.unwrap();
    cluster.node(3).write(raw(&cluster, 0, 1)).await.unwrap();
    assert_one_chain(&cluster);
    assert_eq!(received(&cluster, 1), U256::from(2));
}

#[tokio::test]
async fn a_follower_reads_at_once_only_if_its_leader_confirms_it() {
    let cluster = joined(&[1, 2]);
    cluster.node(1).write(raw(&cluster, 0, 0)).await.unwrap();
    let last = cluster.entries() as u64;
    let reads_at_once = |member, index| {
        cluster.lease(&[index]);
        cluster.node(member).read().now_or_never().is_some()
    };
    assert!(reads_at_once(2, last));
    assert!(!reads_at_once(2, last + 1), "the follower is behind");
    cluster.disconnect(true);
    assert!(!reads_at_once(2, last), "the leader is out of reach");
}
