//! Tests commands that the leader turns into several entries.

use super::*;
use praline_chain::command::{Command, Rule};

/// Returns a command that adds 5 wei, and then mines a block.
fn gift_with_block() -> Command {
    let (address, amount) = (to(), U256::from(5));
    Command::from(Write::Cheat(Cheat::AddBalance { address, amount }))
        .with_rules(vec![Rule::ThenMinesEmptyBlock])
}

async fn assert_each_step_happens_once(cluster: &TestCluster) {
    for node in [3, 2] {
        let written = cluster
            .node(node)
            .submit(gift_with_block(), Some(praline_types::RequestId([9; 16])));
        assert_eq!(written.await.unwrap(), Outcome::Mined { first: 1, last: 1 });
        assert_eq!(received(cluster, node), U256::from(5));
        assert_eq!(cluster.node(node).local().head().header.number, 1);
    }
}

#[tokio::test]
async fn the_next_leader_continues_at_the_right_step() {
    for fault in [
        Fault::Lose(2),
        Fault::CommitAndMove(2),
        Fault::Overtake,
        Fault::Depose,
    ] {
        let cluster = cluster();
        cluster.break_next(fault);
        assert_each_step_happens_once(&cluster).await;
    }
}

#[tokio::test]
async fn nothing_follows_a_refused_step() {
    let (cluster, address, balance) = (cluster(), to(), U256::MAX);
    let node = cluster.node(2);
    node.write(Write::Cheat(Cheat::SetBalance { address, balance }))
        .await
        .unwrap();
    let refused = node
        .submit(gift_with_block(), Some(praline_types::RequestId([9; 16])))
        .await;
    assert!(refused.unwrap_err().to_string().contains("overflow"));
    assert_eq!(node.local().head().header.number, 0);
}
