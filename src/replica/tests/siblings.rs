//! Members in one process.

use super::{cluster, raw, to};
use crate::{Siblings, api::Backend as _, testing::TestCluster};
use alloy::primitives::U256;
use futures::FutureExt as _;
use praline_chain::{
    Chain,
    command::{Cheat, Write},
};

fn joined(members: &[u64]) -> TestCluster {
    let (cluster, siblings) = (cluster(), Siblings::default());
    for member in members {
        cluster.node(*member).join(&siblings);
    }
    cluster
}

#[tokio::test]
async fn equal_states_are_in_memory_once() {
    let cluster = joined(&[1, 2]);
    let cheat = Cheat::SetBalance {
        address: to(),
        balance: U256::from(9),
    };
    for write in [raw(&cluster, 0, 0), Write::Cheat(cheat)] {
        cluster.node(1).write(write).await.unwrap();
        let [first, second, apart] = [1, 2, 3].map(|id| cluster.node(id).local());
        assert!(first.state().is_shared_with(second.state()));
        assert!(!first.state().is_shared_with(apart.state()));
        assert_eq!(first.state().root(), apart.state().root());
    }
}

#[tokio::test]
async fn a_state_with_another_root_is_not_taken() {
    let cluster = cluster();
    let mut before = Chain::clone(&cluster.node(1).local());
    let root = before.state().root();
    cluster.node(1).write(raw(&cluster, 0, 0)).await.unwrap();
    before.share_state(cluster.node(1).local().state());
    assert_eq!(before.state().root(), root);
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
