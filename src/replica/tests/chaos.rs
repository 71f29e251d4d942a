//! Tests the reorgs and delays of a chaos URL at a follower, while leaders and nodes go.

use super::*;
use crate::chaos::ChaosUrl;
use parking_lot::Mutex;
use praline_chain::chaos::{ChaosStep, Reorgs, UrlId};
use std::sync::Weak;

const URL: UrlId = UrlId { node: 2, number: 1 };

/// A URL that records the numbers of the last blocks of its reorgs.
#[derive(Default)]
struct Journal(Mutex<Vec<u64>>);

impl ChaosUrl for Journal {
    fn is_alive(&self) -> bool {
        true
    }

    fn applied(&self, step: &ChaosStep) {
        if let ChaosStep::Reorg { blocks, .. } = step {
            self.0.lock().push(blocks.last().unwrap().header.number);
        }
    }
}

async fn order(cluster: &TestCluster, step: ChaosStep) -> Result<Outcome, WriteError> {
    let node = cluster.node(URL.node);
    node.submit(Extension::Chaos(step).into(), None).await
}

fn plan() -> ChaosStep {
    ChaosStep::Plan {
        url: URL,
        reorgs: Reorgs::new(7, 1.0, 2),
        orders_one: false,
    }
}

/// Starts a cluster in which each block has a reorg.
async fn with_reorgs() -> (TestCluster, Arc<Journal>) {
    let (cluster, journal) = (cluster(), Arc::new(Journal::default()));
    let weak: Weak<Journal> = Arc::downgrade(&journal);
    cluster.node(URL.node).add_chaos_url(URL.number, weak);
    let finality = Write::Cheat(Cheat::SetFinality {
        slots_in_an_epoch: Some(4),
        halted: None,
    });
    cluster.node(1).write(finality).await.unwrap();
    order(&cluster, plan()).await.unwrap();
    (cluster, journal)
}

fn mine(count: u64) -> Write {
    Write::Mine {
        count,
        interval_seconds: None,
        timestamp: None,
    }
}

#[tokio::test(start_paused = true)]
async fn a_block_has_its_reorg_before_the_response_whoever_leads() {
    for fault in [Fault::Lose(3), Fault::CommitAndMove(3), Fault::Overtake] {
        let (cluster, journal) = with_reorgs().await;
        cluster.node(2).write(mine(2)).await.unwrap();
        cluster.break_next(fault);
        cluster.node(2).write(raw(&cluster, 0, 0)).await.unwrap();
        assert_eq!(*journal.0.lock(), [1, 2, 3], "{fault:?}");
        assert_eq!(received(&cluster, 2), U256::from(1), "{fault:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_reorg_stops_at_the_baseline() {
    let (cluster, journal) = with_reorgs().await;
    let node = cluster.node(2);
    node.write(mine(3)).await.unwrap();
    let save = Extension::Baseline(praline_chain::baseline::BaselineChange::Save {
        replaces: false,
        is_along: false,
    });
    node.submit(save.into(), None).await.unwrap();
    let saved = node.local().baseline().unwrap();

    node.write(mine(4)).await.unwrap();
    assert_eq!(*journal.0.lock(), [1, 2, 3, 4, 5, 6, 7]);
    assert_eq!(node.local().baseline(), Some(saved));
    assert_eq!(node.local().recent_hash(3), saved.hash);
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_mines_a_delayed_transaction_before_the_response() {
    let (cluster, journal) = with_reorgs().await;
    let (write, blocks) = (Box::new(raw(&cluster, 0, 0)), Some(1));
    let url = URL;
    let sent = order(&cluster, ChaosStep::Send { url, write, blocks }).await;
    assert!(matches!(sent, Ok(Outcome::Transaction(_))), "{sent:?}");
    cluster.break_next(Fault::CommitAndMove(3));
    cluster.node(2).write(mine(1)).await.unwrap();
    assert_eq!(*journal.0.lock(), [1, 2]);
    assert_eq!(received(&cluster, 2), U256::from(1));
}

#[tokio::test]
async fn nothing_goes_on_after_a_restart_or_the_loss_of_the_node() {
    for is_restart in [false, true] {
        let (cluster, journal) = with_reorgs().await;
        let (write, blocks) = (Box::new(raw(&cluster, 0, 0)), Some(1));
        let url = URL;
        (order(&cluster, ChaosStep::Send { url, write, blocks }).await).unwrap();
        let _kept = (!is_restart).then_some(journal);
        cluster.disconnect(!is_restart);
        let entries = cluster.entries();
        cluster.node(1).write(mine(1)).await.unwrap();
        let chain = cluster.node(1).local();
        assert_eq!((chain.chaos_urls().count(), chain.pool().bytes()), (0, 0));
        // The end of the URL, and the block.
        assert_eq!(cluster.entries(), entries + 2);
    }
}

#[tokio::test(start_paused = true)]
async fn a_range_stops_for_a_delayed_transaction() {
    let (cluster, journal) = with_reorgs().await;
    let (write, blocks) = (Box::new(raw(&cluster, 0, 0)), Some(500));
    let url = URL;
    (order(&cluster, ChaosStep::Send { url, write, blocks }).await).unwrap();
    let range = Write::MineRange {
        count: 1_000_000,
        interval_seconds: None,
        timestamp: None,
    };
    cluster.node(2).write(range).await.unwrap();
    let drawn = journal.0.lock().clone();
    assert!(drawn.contains(&501) && !drawn.contains(&400), "{drawn:?}");
    assert_eq!(drawn.last(), Some(&1_000_000));
    assert_eq!(received(&cluster, 2), U256::from(1));
}
