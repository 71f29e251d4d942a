//! Tests members whose chains have different histories.

use super::*;
use crate::Applier;
use praline_chain::{
    ChainPoint,
    command::{Answer, Entry},
};
use praline_consensus::ApplicationError;
use std::sync::atomic::{AtomicBool, Ordering};

/// A member without a log.
struct Standalone {
    applier: Applier,
    archive: Arc<Archive>,
    store: Arc<MemoryStore>,
    diverged: Arc<AtomicBool>,
}

impl Standalone {
    fn new(store: Arc<MemoryStore>) -> Self {
        let archive = Arc::new(Archive::new(store.clone()));
        let diverged = Arc::new(AtomicBool::new(false));
        let seen = diverged.clone();
        let sink = Box::new(move |event| {
            if matches!(event, ChainEvent::Diverged(_)) {
                seen.store(true, Ordering::Relaxed);
            }
        });
        let prepared = prepare(spec(Hardfork::LATEST), archive.clone(), sink).unwrap();
        Self {
            applier: prepared.applier(),
            archive,
            store,
            diverged,
        }
    }

    /// Restarts the member.
    fn restarted(&self) -> Self {
        self.archive.flush().unwrap();
        Self::new(self.store.clone())
    }

    fn apply(&mut self, index: u64, entry: &Entry) -> Result<(), ApplicationError> {
        let payload = Payload(entry.encode().unwrap().into());
        let at = LogPosition { term: 1, index };
        self.applier.apply(at, Arc::default(), Some(&payload))
    }

    /// Proposes a change of the chain as a leader would that has applied the given number of entries.
    fn propose(&self, applied: u64, amount: u64) -> Entry {
        let cheat = Cheat::AddBalance {
            address: to(),
            amount: U256::from(amount),
        };
        let chain = self.applier.chain();
        let applied = (applied > 0).then(|| ChainPoint {
            index: applied,
            position: chain.position(),
        });
        let mut request = [0; 16];
        request[..8].copy_from_slice(&chain.version().to_be_bytes());
        request[8..].copy_from_slice(&amount.to_be_bytes());
        let answer = Answer {
            request: RequestId(request),
            outcome: None,
            complete: true,
        };
        Entry {
            applied,
            answers: vec![answer],
            ..entry(&chain, Body::Cheat(cheat)).0
        }
    }
}

/// Returns two members whose third entries differ.
fn forked() -> (Standalone, Standalone) {
    let (mut leader, mut other) = (
        Standalone::new(Arc::default()),
        Standalone::new(Arc::default()),
    );
    for index in 1..=2 {
        let entry = leader.propose(index - 1, 1);
        leader.apply(index, &entry).unwrap();
        other.apply(index, &entry).unwrap();
    }
    leader.apply(3, &leader.propose(2, 1)).unwrap();
    other.apply(3, &other.propose(2, 2)).unwrap();
    (leader, other)
}

#[test]
fn a_member_with_a_diverged_history_stops_at_the_next_entry() {
    for restarts in [false, true] {
        let (mut leader, mut other) = forked();
        if restarts {
            other = other.restarted();
        }
        let next = leader.propose(3, 1);
        leader.apply(4, &next).unwrap();
        assert!(!other.diverged.load(Ordering::Relaxed));
        let error = other.apply(4, &next).unwrap_err().to_string();
        assert!(
            error.contains("another chain than the leader: its position after log entry 3 is"),
            "{error}"
        );
        assert!(other.diverged.load(Ordering::Relaxed));
    }
}

/// The entry's parent was lost with its leader, and no member must stop for it.
#[test]
fn an_entry_that_all_members_skip_stops_no_member() {
    let mut members = [
        Standalone::new(Arc::default()),
        Standalone::new(Arc::default()),
    ];
    let first = members[0].propose(0, 1);
    for member in &mut members {
        member.apply(1, &first).unwrap();
    }
    let next = members[0].propose(1, 1);
    let lost = Entry {
        base: B256::repeat_byte(9),
        ..next.clone()
    };
    for member in &mut members {
        let before = member.applier.chain().position();
        member.apply(2, &lost).unwrap();
        assert_eq!(member.applier.chain().position(), before);
        member.apply(3, &next).unwrap();
        assert_ne!(member.applier.chain().position(), before);
    }
}

#[test]
fn a_snapshot_does_not_replace_a_chain_with_a_diverged_history() {
    let (mut leader, mut other) = forked();
    for index in 4..100 {
        leader.apply(index, &leader.propose(index - 1, 1)).unwrap();
    }
    let before = other.applier.chain().position();
    let (stored, copy) = leader.applier.checkpoint().unwrap();
    let error = other.applier.install(stored, copy).unwrap_err();
    let error = error.to_string();
    assert!(error.contains("another chain than the leader"), "{error}");
    assert_eq!(other.applier.chain().position(), before);
    let again = other.restarted();
    assert_eq!(again.applier.chain().position(), before, "nothing is lost");
    // A member that is only behind applies the entry.
    let mut behind = Standalone::new(Arc::default());
    behind.apply(1, &behind.propose(0, 1)).unwrap();
    let (stored, copy) = leader.applier.checkpoint().unwrap();
    behind.applier.install(stored, copy).unwrap();
    let (one, two) = (behind.applier.chain(), leader.applier.chain());
    assert_eq!(one.position(), two.position());
}

#[tokio::test]
async fn a_member_with_another_chain_serves_no_read() {
    let cluster = cluster();
    cluster.halt(3);
    cluster.node(1).write(raw(&cluster, 0, 0)).await.unwrap();
    cluster.fork(3);
    cluster.node(2).read().await.unwrap();
    cluster.node(3).read().await.unwrap_err();
    let events = cluster.events.lock().unwrap();
    let diverged = events
        .iter()
        .filter(|(_, event)| matches!(event, ChainEvent::Diverged(_)));
    let diverged: Vec<_> = diverged.map(|(id, _)| *id).collect();
    assert_eq!(diverged, [3]);
}

/// The chain has an entry shortly before the log reports it as applied, so a busy leader's lease may lag its chain.
#[tokio::test]
async fn a_leader_whose_lease_is_behind_its_chain_does_not_stop() {
    let cluster = cluster();
    for nonce in 0..3 {
        let write = raw(&cluster, 0, nonce);
        cluster.node(1).write(write).await.unwrap();
    }
    let last = cluster.entries() as u64;
    // The first lease is too old, so the read waits for the leader's response.
    cluster.lease(&[last + 1, last - 1]);
    cluster.node(1).read().await.unwrap();
    let events = cluster.events.lock().unwrap();
    let diverged = |(_, event): &(_, ChainEvent)| matches!(event, ChainEvent::Diverged(_));
    assert!(!events.iter().any(diverged));
}

#[tokio::test]
async fn a_follower_does_not_read_behind_what_the_leader_has_returned() {
    let cluster = TestCluster::new(&spec(Hardfork::LATEST), 200);
    cluster.halt(2);
    cluster.node(1).write(raw(&cluster, 0, 0)).await.unwrap();
    cluster.lease(&[cluster.entries() as u64 - 1]);
    cluster.node(2).read().await.unwrap_err();
}

#[test]
fn a_checkpoint_names_the_entries_that_were_applied_while_it_was_taken() {
    let [mut leader, mut late] = [(); 2].map(|()| Standalone::new(Arc::default()));
    leader.apply(1, &leader.propose(0, 1)).unwrap();
    let work = leader.applier.begin_checkpoint();
    leader.apply(2, &leader.propose(1, 2)).unwrap();
    let (stored, copy) = work().unwrap();
    assert_eq!(stored.position.unwrap().index, 2);
    late.applier.install(stored, copy).unwrap();
    let [one, other] = [leader, late].map(|member| member.applier.chain().position());
    assert_eq!(one, other);
}
