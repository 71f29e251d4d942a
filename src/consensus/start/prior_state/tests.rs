//! Tests of a member's state after an interrupted start.

#![allow(clippy::unwrap_used)]

use super::*;
use crate::{
    MemoryLog, restored_record,
    type_config::{Entry, LeaderId, LogId, StoredMembership},
};
use openraft::{async_runtime::Oneshot, entry::RaftEntry, storage::IOFlushed};
use openraft_rt_tokio::TokioRuntime as Tokio;
use praline_types::{LogPosition, Member, PublicKey};
use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicBool, Ordering},
};

#[derive(Debug, Default)]
struct TestMark(AtomicBool);

impl RecoveryMarker for TestMark {
    fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    fn set(&self, recovering: bool) -> io::Result<()> {
        self.0.store(recovering, Ordering::Relaxed);
        Ok(())
    }
}

/// A member with a new directory may get its cluster id at once, if one process starts all members. If it exits before
/// it has probed the others, the next start must still treat its disk as new.
#[tokio::test]
async fn a_member_that_ends_before_it_reaches_the_others_is_new_again() {
    let (mut log, marker, stored) = (
        MemoryLog::default(),
        TestMark::default(),
        AppliedState::default(),
    );
    for _ in 0..3 {
        let prior = determine::<Tokio, _>(&mut log, &stored, &marker, None, (2, false)).await;
        assert_eq!(prior.unwrap(), PriorState::New);
    }
    // The members have agreed on a cluster.
    marker.set(false).unwrap();
    let prior = determine::<Tokio, _>(&mut log, &stored, &marker, None, (2, false)).await;
    assert_eq!(prior.unwrap(), PriorState::Unused);
    // The member followed a leader, and lost its log again.
    marker.set(true).unwrap();
    let vote = Vote::new(1, 3);
    let saved = RaftLogStorage::<TypeConfig<Tokio>>::save_vote(&mut log, &vote);
    saved.await.unwrap();
    let prior = determine::<Tokio, _>(&mut log, &stored, &marker, None, (2, false)).await;
    assert_eq!(prior.unwrap(), PriorState::Lost);
}

fn log_id(term: u64, index: u64) -> LogId {
    LogId::new(LeaderId { term, node_id: 1 }, index)
}

/// Returns the state of an application that has applied this entry.
fn applied(last: LogId) -> AppliedState {
    let record = postcard::to_vec(&(Some(last), StoredMembership::default())).unwrap();
    AppliedState {
        position: Some(LogPosition {
            term: last.leader_id.term,
            index: last.index,
        }),
        record,
    }
}

async fn last_of(log: &mut MemoryLog) -> Option<LogId> {
    let state = RaftLogStorage::<TypeConfig<Tokio>>::get_log_state(log).await;
    state.unwrap().last_log_id
}

/// A leader of term 6 has replaced the entries from 10 on. The chain was flushed before the log.
#[tokio::test]
async fn a_crash_may_leave_entries_that_were_replaced() {
    let mut log = MemoryLog::default();
    let entries = (0..30).map(|index| Entry::new_blank(log_id(5, index)));
    let (sender, _flushed) = <<Tokio as AsyncRuntime>::Oneshot as Oneshot>::channel();
    let flushed = IOFlushed::<TypeConfig<Tokio>>::signal(sender);
    log.append(entries, flushed).await.unwrap();
    let marker = TestMark::default();
    for stored in [applied(log_id(5, 12)), applied(log_id(6, 12))] {
        assert_eq!(last_of(&mut log).await, Some(log_id(5, 29)));
        let prior = determine::<Tokio, _>(&mut log, &stored, &marker, None, (2, false)).await;
        assert_eq!(prior.unwrap(), PriorState::Complete);
    }
    assert_eq!(last_of(&mut log).await, Some(log_id(5, 11)));
}

/// This member led term 3 without a majority. The leader of term 4 replaced its entries with those of term 2.
#[tokio::test]
async fn a_crash_may_leave_replaced_entries_of_a_later_term() {
    for last in [5, 10, 12] {
        let mut log = MemoryLog::default();
        let entries = (0..=last).map(|at| Entry::new_blank(log_id(if at < 5 { 1 } else { 3 }, at)));
        let flushed = IOFlushed::<TypeConfig<Tokio>>::noop();
        log.append(entries, flushed).await.unwrap();
        let stored = applied(log_id(2, 10));
        remove_replaced_entries::<Tokio, _>(&mut log, &stored)
            .await
            .unwrap();
        assert_eq!(last_of(&mut log).await, Some(log_id(1, 4)));
    }
}

/// Regression (simulator seed 401697): openraft stops if a restored entry and one of the cluster have the same index.
#[tokio::test]
async fn a_restored_backup_gets_its_log_back() {
    let at = LogPosition { term: 3, index: 25 };
    let member = Member {
        name: "node1".to_owned(),
        public_key: PublicKey::default(),
        peer_address: "node1:1".to_owned(),
        rpc_address: "node1:2".to_owned(),
    };
    let restored = AppliedState {
        position: Some(at),
        record: restored_record(at, &BTreeMap::from([(1, member)])).unwrap(),
    };
    let mut log = MemoryLog::default();
    let other = recreate_restored_log::<Tokio, _>(&mut log, &applied(log_id(3, 25))).await;
    assert!(!other.unwrap(), "the log of a member is not made up");
    assert_eq!(last_of(&mut log).await, None);
    let recreated = recreate_restored_log::<Tokio, _>(&mut log, &restored).await;
    assert!(recreated.unwrap());
    let prior =
        determine::<Tokio, _>(&mut log, &restored, &TestMark::default(), None, (2, false)).await;
    assert_eq!(prior.unwrap(), PriorState::New);
}
