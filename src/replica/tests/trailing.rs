//! Tests the blocks that follow the last transaction.

use super::*;
use crate::{environment::Environment, testing::TestEnvironment};
use futures::future::BoxFuture;
use praline_chain::baseline::BaselineChange;
use std::time::Duration;
use tokio::time::Instant;

/// An environment whose monotonic clock is the paused one of the test.
#[derive(Debug)]
struct PausedClock(TestEnvironment, Instant);

impl Environment for PausedClock {
    fn now_ms(&self) -> u64 {
        self.0.now_ms()
    }
    fn monotonic_ms(&self) -> u64 {
        u64::try_from(self.1.elapsed().as_millis()).unwrap()
    }
    fn request_id(&self) -> RequestId {
        self.0.request_id()
    }
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        self.0.sleep(duration)
    }
    fn spawn(&self, task: BoxFuture<'static, ()>) {
        self.0.spawn(task);
    }
}

fn trailing_three() -> TestCluster {
    configured(|settings, parts| {
        settings.trailing_blocks = 3;
        let clock = PausedClock(TestEnvironment::new(settings.id), Instant::now());
        parts.environment = Arc::new(clock);
    })
}

/// Returns the height after some milliseconds of the paused clock.
async fn height_after(cluster: &TestCluster, ms: u64) -> u64 {
    tokio::time::sleep(Duration::from_millis(ms)).await;
    cluster.node(2).local().head().header.number
}

async fn cheat(cluster: &TestCluster, cheat: Cheat) {
    cluster.node(2).write(Write::Cheat(cheat)).await.unwrap();
}

async fn pay(cluster: &TestCluster) {
    cluster.node(2).write(send(cluster, 0)).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn they_follow_the_last_transaction_one_a_second_whoever_leads() {
    let cluster = trailing_three();
    assert_eq!(height_after(&cluster, 5_000).await, 0);
    pay(&cluster).await;
    assert_eq!(height_after(&cluster, 900).await, 1);
    assert_eq!(height_after(&cluster, 600).await, 2);

    pay(&cluster).await;
    assert_eq!(height_after(&cluster, 900).await, 3);
    assert_eq!(height_after(&cluster, 200).await, 4);
    cluster.move_leader(Some(3));
    assert_eq!(height_after(&cluster, 60_000).await, 6);
}

#[tokio::test(start_paused = true)]
async fn going_back_cancels_the_rest() {
    let save = BaselineChange::save(false);
    for (point, back) in [
        (
            Write::Cheat(Cheat::Snapshot).into(),
            Write::Cheat(Cheat::Revert { id: 1 }).into(),
        ),
        (
            Extension::Baseline(save).into(),
            Extension::Baseline(BaselineChange::Restore).into(),
        ),
    ] {
        let cluster = trailing_three();
        pay(&cluster).await;
        cluster.node(2).submit(point, None).await.unwrap();
        assert_eq!(height_after(&cluster, 1_500).await, 2);
        cluster.node(2).submit(back, None).await.unwrap();
        assert_eq!(height_after(&cluster, 60_000).await, 1);
    }
}

#[tokio::test(start_paused = true)]
async fn they_take_neither_a_chosen_timestamp_nor_transactions_that_wait_for_a_request() {
    let timestamp = 4_000_000_000;
    let cluster = trailing_three();
    pay(&cluster).await;
    cheat(&cluster, Cheat::SetNextBlockTimestamp { timestamp }).await;
    assert_eq!(height_after(&cluster, 5_000).await, 1);
    pay(&cluster).await;
    assert_eq!(cluster.node(2).local().head().header.timestamp, timestamp);

    cheat(&cluster, Cheat::SetAutomine { enabled: false }).await;
    pay(&cluster).await;
    assert_eq!(height_after(&cluster, 5_000).await, 2);
}
