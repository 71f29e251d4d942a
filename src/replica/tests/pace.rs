//! Tests for which followers a leader waits. The paused clock moves only while all tasks wait.

use super::*;
use tokio::time::Instant;

/// Returns whether the leader waits during this number of writes.
async fn waits(cluster: &TestCluster, writes: u64) -> bool {
    let begun = Instant::now();
    for nonce in 0..writes {
        let cheat = Cheat::SetNonce {
            address: Address::ZERO,
            nonce,
        };
        cluster.node(1).write(Write::Cheat(cheat)).await.unwrap();
    }
    !begun.elapsed().is_zero()
}

#[tokio::test(start_paused = true)]
async fn a_follower_that_applies_nothing_is_waited_for_once() {
    let cluster = cluster();
    cluster.set_membership(Membership {
        members: (1..=3).map(|id| (id, Member::default())).collect(),
        ..Membership::default()
    });
    waits(&cluster, 1).await;
    assert!(!waits(&cluster, 200).await);
    cluster.halt(3);
    assert!(waits(&cluster, 100).await);
    assert!(!waits(&cluster, 400).await);
}
