#![allow(clippy::unwrap_used)]
use super::*;
use crate::{
    spec::Hardfork,
    testing::{NOW_MS, TestNode, spec},
};

const NOW: u64 = NOW_MS / 1000;

fn node() -> TestNode {
    TestNode::new(spec(Hardfork::LATEST))
}

impl TestNode {
    /// Applies a cheat as a leader proposes it at this time.
    fn settle(&mut self, cheat: Cheat, now_ms: u64) {
        let (cheat, _) = self.chain.resolve_cheat(cheat, now_ms).unwrap();
        self.cheat(cheat);
    }

    fn newest(&self) -> u64 {
        self.chain.head().header.timestamp
    }
}

#[test]
fn an_increase_counts_from_a_newest_block_that_is_ahead_of_the_clock() {
    let mut node = node();
    for _ in 0..31 {
        node.mine(&[]);
    }
    assert_eq!(node.newest(), NOW + 30);
    for node in [&mut node.copied(), &mut node.restarted(), &mut node] {
        node.settle(Cheat::IncreaseTime { seconds: 20 }, NOW_MS);
        assert_eq!(node.chain.next_timestamp(NOW_MS), NOW + 50);
        // Increases add up, and the clock continues.
        node.settle(Cheat::IncreaseTime { seconds: 5 }, NOW_MS);
        assert_eq!(node.chain.next_timestamp(NOW_MS + 2000), NOW + 57);
    }
}

#[test]
fn an_increase_after_a_revert_counts_from_the_block_that_came_back() {
    let mut node = node();
    for _ in 0..10 {
        node.mine(&[]);
    }
    node.cheat(Cheat::Snapshot);
    node.settle(Cheat::IncreaseTime { seconds: 1000 }, NOW_MS);
    node.mine(&[]);
    node.cheat(Cheat::Revert { id: 1 });
    node.settle(Cheat::IncreaseTime { seconds: 20 }, NOW_MS);
    assert_eq!(node.chain.next_timestamp(NOW_MS), NOW + 9 + 20);
}

#[test]
fn an_increase_moves_the_next_block_also_where_blocks_have_a_fixed_interval() {
    let mut node = node();
    node.mine(&[]);
    let seconds = Some(12);
    node.cheat(Cheat::SetBlockTimestampInterval { seconds });
    for seconds in [100, 20] {
        node.settle(Cheat::IncreaseTime { seconds }, NOW_MS);
    }
    node.mine(&[]);
    assert_eq!(node.newest(), NOW + 120);
    node.mine(&[]);
    assert_eq!(node.newest(), NOW + 132);
}

#[test]
fn an_increase_below_the_fixed_interval_makes_no_block_earlier() {
    let mut node = node();
    node.mine(&[]);
    node.cheat(Cheat::SetBlockTimestampInterval { seconds: Some(12) });
    node.settle(Cheat::IncreaseTime { seconds: 5 }, NOW_MS);
    assert_eq!(node.chain.next_timestamp(NOW_MS), NOW + 12);
}

#[test]
fn a_fixed_interval_keeps_an_increase_that_no_block_has_used() {
    let mut node = node();
    node.mine(&[]);
    node.settle(Cheat::IncreaseTime { seconds: 100 }, NOW_MS);
    node.cheat(Cheat::Snapshot);
    node.settle(Cheat::IncreaseTime { seconds: -30 }, NOW_MS);
    for node in [&mut node.copied(), &mut node.restarted(), &mut node] {
        node.cheat(Cheat::SetBlockTimestampInterval { seconds: Some(12) });
        assert_eq!(node.chain.next_timestamp(NOW_MS), NOW + 70);
        node.cheat(Cheat::Revert { id: 1 });
        assert_eq!(node.chain.next_timestamp(NOW_MS), NOW + 100);
        node.settle(Cheat::IncreaseTime { seconds: 5 }, NOW_MS);
        node.mine(&[]);
        assert_eq!(node.newest(), NOW + 105);
        // Time that only passes does not count.
        assert_eq!(node.chain.next_timestamp(NOW_MS + 60_000), NOW + 117);
    }
}

#[test]
fn a_new_leader_with_a_slower_clock_takes_nothing_of_an_increase() {
    let mut node = node();
    node.mine(&[]);
    node.settle(Cheat::IncreaseTime { seconds: 20 }, NOW_MS);
    assert_eq!(node.chain.next_timestamp(NOW_MS - 3000), NOW + 20);
    // A clock that is wrong by an hour is not corrected.
    assert_eq!(node.chain.real_time(NOW_MS - 3_600_000), NOW_MS - 3_600_000);
}

#[test]
fn the_last_time_can_be_reached_and_not_be_passed() {
    let mut node = node();
    let timestamp = u64::MAX;
    node.settle(Cheat::SetNextBlockTimestamp { timestamp }, NOW_MS);
    node.mine(&[]);
    assert_eq!(node.newest(), u64::MAX);
    let refused = node.chain.mining_timestamp(NOW_MS).unwrap_err();
    assert!(
        refused.to_string().contains("18446744073709551615"),
        "{refused}"
    );
    let increase = Cheat::IncreaseTime { seconds: 1 };
    assert!(node.chain.resolve_cheat(increase, NOW_MS).is_err());
    assert!(node.chain.timestamp_after(0, true, NOW_MS).is_err());
    // The clock stands still, also after a restart, and goes back no further than the newest block.
    let mut again = node.restarted();
    assert_eq!(again.chain.settings(), node.chain.settings());
    let later = NOW_MS + 60_000;
    assert_eq!(again.chain.settings().clock(later), None);
    again.settle(Cheat::IncreaseTime { seconds: -100 }, later);
    assert_eq!(again.chain.settings().clock(later), Some(u64::MAX));
}

#[test]
fn an_increase_out_of_the_clocks_range_is_refused() {
    let chain = node().chain;
    for seconds in [i128::from(u64::MAX), i128::from(i64::MIN), i128::MAX] {
        let refused = chain.resolve_cheat(Cheat::IncreaseTime { seconds }, NOW_MS);
        let message = refused.unwrap_err().to_string();
        assert!(message.contains(&seconds.to_string()), "{message}");
    }
}

#[test]
fn seconds_of_version_0_1_0_are_the_same_bytes() {
    for seconds in [0, 1, -1, 86_400, -300, i64::MAX, i64::MIN] {
        let old = postcard::to_vec(&seconds).unwrap();
        assert_eq!(postcard::to_vec(&i128::from(seconds)).unwrap(), old);
        assert_eq!(postcard::from_bytes::<i128>(&old).unwrap(), seconds.into());
    }
}

#[test]
fn blocks_share_a_second_only_where_that_is_asked_for() {
    for (cheat, ahead) in [
        (Cheat::SetIntervalMining { interval_ms: 999 }, 0),
        (Cheat::SetMixedMining { interval_ms: 100 }, 0),
        (Cheat::SetBlockTimestampInterval { seconds: Some(0) }, 0),
        (Cheat::SetIntervalMining { interval_ms: 1000 }, 3),
        (Cheat::SetAutomine { enabled: true }, 3),
    ] {
        let mut node = node();
        node.mine(&[]);
        node.cheat(cheat.clone());
        let mut node = node.restarted();
        for _ in 0..3 {
            node.mine(&[]);
        }
        assert_eq!(node.newest(), NOW + ahead, "{cheat:?}");
        node.settle(Cheat::IncreaseTime { seconds: 20 }, NOW_MS);
        node.mine(&[]);
        assert_eq!(node.newest(), NOW + ahead + 20, "{cheat:?}");
    }
}

#[test]
fn the_parents_own_time_holds_for_one_block() {
    let mut node = node();
    node.mine(&[]);
    assert!(node.chain.check_timestamp(NOW - 1).is_err());
    node.settle(Cheat::SetNextBlockTimestamp { timestamp: NOW }, NOW_MS);
    assert_eq!(node.chain.next_timestamp(NOW_MS + 5000), NOW);
    node.mine(&[]);
    assert_eq!(node.newest(), NOW);
    node.mine(&[]);
    assert_eq!((node.newest(), node.chain.clock_lead(NOW_MS)), (NOW + 1, 1));
}
