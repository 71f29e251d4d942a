//! Members in one process.

use super::{cluster, configured, raw, to};
use crate::{Siblings, api::Backend as _, testing::TestCluster};
use alloy::primitives::U256;
use futures::FutureExt as _;
use praline_chain::{
    Chain,
    command::{Cheat, Write},
};

fn joined(members: &[u64]) -> TestCluster {
    let siblings = Siblings::default();
    configured(|settings, parts| {
        parts.siblings = members.contains(&settings.id).then(|| siblings.clone());
    })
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

#[tokio::test]
async fn a_member_with_another_state_is_caught_although_it_has_the_leaders_hashes() {
    use praline_chain::{
        ApplyError,
        command::{Body, Entry},
    };
    let [leader, other] = [1, 2].map(|value| {
        let mut node = praline_chain::testing::TestNode::new(praline_chain::testing::spec(
            praline_chain::spec::Hardfork::LATEST,
        ));
        node.cheat(Cheat::SetStorageAt {
            address: to(),
            slot: U256::ZERO,
            value: U256::from(value),
        });
        node.chain
    });
    let built = leader
        .build_block_of(&[], leader.head().header.timestamp + 1, None)
        .unwrap();
    let [same, different] = [leader, other].map(|mut chain| {
        chain.expect_states(Some(std::sync::Arc::new([built.numbered_state()].into())));
        let entry = Entry {
            base: chain.position(),
            proposed_at_ms: 0,
            answers: Vec::new(),
            body: Body::Blocks(vec![built.proposal()]),
            applied: None,
        };
        chain.apply(&entry, entry.base, praline_types::LogPosition::default())
    });
    assert!(
        same.unwrap()
            .chain
            .state()
            .is_shared_with(&built.numbered_state().1)
    );
    assert!(matches!(different, Err(ApplyError::Divergence(_))));
}
