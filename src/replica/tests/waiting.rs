//! Tests clients whose time limit has passed.

use super::*;
use std::time::Duration;

/// Regression (simulator): a write was applied while the leader was asked for it.
#[tokio::test]
async fn a_write_that_is_applied_during_the_request_returns_its_outcome() {
    let cluster = Arc::new(TestCluster::new(&spec(Hardfork::LATEST), 200));
    cluster.halt(3);
    cluster.hold_read_index();
    let waiting = {
        let cluster = cluster.clone();
        tokio::spawn(async move {
            let write = Write::KvPut {
                key: "key".to_owned(),
                value: "1".to_owned(),
            };
            cluster.node(3).write(write).await
        })
    };
    // The request arrives after the time limit.
    cluster.read_index_requested().await;
    cluster.copy(1, 3);
    waiting.await.unwrap().unwrap();
}

/// A busy leader takes long to confirm. The error must not say that no leader is elected.
#[tokio::test]
async fn the_error_of_an_unconfirmed_leadership_names_the_leader() {
    let cluster = TestCluster::new(&spec(Hardfork::LATEST), 200);
    cluster.hold_read_index();
    cluster.break_next(Fault::Stall);
    let node = cluster.node(3);
    let cheat = Cheat::IncreaseTime { seconds: 1 };
    let written = node.write(Write::Cheat(cheat)).await.unwrap_err();
    let read = node.read().await.unwrap_err();
    for (message, end) in [
        (written.to_string(), "; the write may still happen"),
        (read.to_string(), " that it leads a majority"),
    ] {
        assert!(
            message.starts_with("node1 is the last known leader, but has not confirmed within "),
            "{message}"
        );
        assert!(message.ends_with(end), "{message}");
    }
}

/// The sender is paused after its first attempt, while the others serve so many requests that its session is evicted.
#[tokio::test(start_paused = true)]
async fn a_retry_whose_outcome_was_dropped_does_not_happen_again() {
    let cluster = Arc::new(cluster());
    let add = || {
        let (address, amount) = (to(), U256::ONE);
        Write::Cheat(Cheat::AddBalance { address, amount })
    };
    cluster.node(3).write(add()).await.unwrap();
    cluster.halt(3);
    cluster.break_next(Fault::CommitAndForget(2));
    let error = cluster.node(3).write(add()).await.unwrap_err();
    assert!(
        matches!(&error, WriteError::Unavailable(unavailable) if unavailable.may_happen),
        "{error}"
    );
    assert_eq!(received(&cluster, 2), U256::from(2));
    // A new write of that member waits until it has caught up.
    let mut new = Box::pin(cluster.node(3).write(add()));
    let early = tokio::time::timeout(Duration::from_millis(100), &mut new).await;
    assert!(early.is_err());
    cluster.copy(2, 3);
    new.await.unwrap();
    assert_eq!(received(&cluster, 3), U256::from(3));
}

/// The lease lets a read pass as if it had begun just before the block was committed.
#[tokio::test]
async fn a_read_does_not_see_a_block_before_its_event_is_published() {
    use futures::FutureExt as _;
    use std::sync::{OnceLock, Weak};

    fn height_without_waiting(cluster: &TestCluster) -> Option<u64> {
        cluster.lease(&[0, 0]);
        let chain = cluster.node(1).read().now_or_never()?;
        Some(chain.unwrap().head().header.number)
    }

    let during_event = Arc::new(OnceLock::new());
    let cluster = Arc::new_cyclic(|cluster: &Weak<TestCluster>| {
        let (cluster, seen) = (cluster.clone(), Arc::clone(&during_event));
        TestCluster::with_sink(&spec(Hardfork::LATEST), 60_000, move |node, event| {
            if let (1, ChainEvent::Block(_)) = (node, event) {
                seen.get_or_init(|| height_without_waiting(&cluster.upgrade().unwrap()));
            }
        })
    });
    let cheat = Write::Cheat(Cheat::IncreaseTime { seconds: 1 });
    cluster.node(1).write(cheat).await.unwrap();
    assert_eq!(height_without_waiting(&cluster), Some(0));
    let mine = Write::Mine {
        count: 1,
        interval_seconds: None,
        timestamp: None,
    };
    cluster.node(1).write(mine).await.unwrap();
    assert_eq!(during_event.get(), Some(&None));
    assert_eq!(height_without_waiting(&cluster), Some(1));
}
