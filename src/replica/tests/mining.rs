//! The times of several blocks that one request mines.

use super::*;

/// Mines three blocks on a new chain, and returns how many seconds after the genesis block the last one is.
async fn time_of_third(clock_from_genesis: bool, first: Option<u64>) -> u64 {
    let mut spec = Arc::unwrap_or_clone(spec(Hardfork::LATEST));
    spec.dev.clock_from_genesis = clock_from_genesis;
    let start = spec.genesis.timestamp;
    let cluster = TestCluster::new(&Arc::new(spec), TIMEOUT_MS);
    let mine = Write::Mine {
        count: 3,
        interval_seconds: None,
        timestamp: first.map(|seconds| start + seconds),
    };
    cluster.node(2).write(mine).await.unwrap();
    assert_one_chain(&cluster);
    cluster.node(1).local().head().header.timestamp - start
}

#[tokio::test]
async fn the_first_blocks_follow_a_clock_that_starts_with_the_genesis_block() {
    assert_eq!(time_of_third(true, None).await, 3);
}

#[tokio::test]
async fn blocks_follow_the_time_that_was_named_for_the_first_one() {
    assert_eq!(time_of_third(false, Some(500)).await, 502);
}

#[tokio::test(start_paused = true)]
async fn a_long_run_waits_for_a_follower_that_is_behind_but_not_for_ever() {
    const COUNT: u64 = 1500;
    let cluster = cluster();
    cluster.set_membership(Membership {
        members: (1..=3).map(|id| (id, Member::default())).collect(),
        ..Membership::default()
    });
    cluster.halt(3);
    let mine = cluster.node(1).write(Write::Mine {
        count: COUNT,
        interval_seconds: None,
        timestamp: None,
    });
    let height = || cluster.node(2).local().head().header.number;
    let when_all_wait = async {
        // The paused clock moves only then.
        tokio::time::sleep(std::time::Duration::from_millis(100)).await;
        height()
    };
    let (mined, meanwhile) = futures::join!(mine, when_all_wait);
    mined.unwrap();
    assert!((1..=256).contains(&meanwhile), "{meanwhile}");
    assert_eq!(height(), COUNT);
}
