//! Tests resets that one leader begins and another one completes.

use super::*;
use praline_chain::policy::{Declaration, names};

/// Lets these members fund an account after each reset. Node 2 leads after the next entry.
fn interrupted(funding: &[u64]) -> TestCluster {
    let cluster = cluster();
    let funded = serde_json::json!([(to(), U256::from(5))]);
    for node in funding {
        cluster.node(*node).complete(Some(Declaration {
            members: vec![*node],
            mentioned: [(names::FUNDED.to_owned(), funded.clone())].into(),
            ..Declaration::default()
        }));
    }
    cluster.break_next(Fault::CommitAndMove(2));
    cluster
}

/// Resets the chain at node 1, whose retry reaches the next leader after a transfer of 1 wei.
async fn reset_around_a_transfer(cluster: &TestCluster) {
    cluster.disconnect(true);
    let transfer = async {
        while cluster.entries() == 0 {
            tokio::task::yield_now().await;
        }
        cluster.node(2).write(raw(cluster, 0, 0)).await.unwrap();
        cluster.disconnect(false);
    };
    let reset = cluster.node(1).write(Write::Cheat(Cheat::Reset));
    futures::future::join(reset, transfer).await.0.unwrap();
    assert_one_chain(cluster);
}

#[tokio::test]
async fn a_leader_without_cheats_does_not_repeat_a_reset() {
    let cluster = interrupted(&[1]);
    reset_around_a_transfer(&cluster).await;
    assert_eq!(received(&cluster, 1), U256::from(1));
}

#[tokio::test]
async fn the_rest_of_a_reset_does_not_overwrite_a_transfer() {
    let cluster = interrupted(&[1, 2]);
    reset_around_a_transfer(&cluster).await;
    assert_eq!(received(&cluster, 1), U256::from(1));
    let reset = Write::Cheat(Cheat::Reset);
    cluster.node(1).write(reset).await.unwrap();
    assert_eq!(received(&cluster, 1), U256::from(5));
}
