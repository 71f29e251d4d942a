//! Tests a producer that cannot finish a write.

use super::*;

/// Forwards one attempt to mine to a leader with a fault. Returns whether the refusal says that the write may happen,
/// and the number of mined blocks.
async fn interrupted_mining(count: u64, fault: Fault) -> (bool, u64) {
    let cluster = cluster();
    cluster.break_next(fault);
    let question = Request::Write {
        request: RequestId([1; 16]),
        write: Arc::new(Write::Mine {
            count,
            interval_seconds: None,
            timestamp: None,
        }),
        limit_ms: u64::from(u32::MAX),
    };
    let leader = cluster.node(1);
    let answer = leader.serve_peer(message::encode(&question).unwrap()).await;
    match message::decode(&answer).unwrap() {
        Response::Write(Submitted::NotLeader { may_happen, .. }) => {
            (may_happen, leader.local().head().header.number)
        }
        other => panic!("no refusal: {other:?}"),
    }
}

#[tokio::test]
async fn mining_whose_last_entry_is_refused_may_happen_only_after_earlier_entries() {
    let (may_happen, mined) = interrupted_mining(200, Fault::Depose).await;
    assert!((1..200).contains(&mined), "{mined}");
    assert!(may_happen);
    assert_eq!(interrupted_mining(1, Fault::Depose).await, (false, 0));
}

/// A long request pauses for other writes, and needs a majority to continue.
#[tokio::test]
async fn mining_that_loses_its_majority_after_earlier_entries_may_happen() {
    let count = 1 << 20;
    let (may_happen, mined) = interrupted_mining(count, Fault::CommitAndIsolate).await;
    assert!((1..count).contains(&mined), "{mined}");
    assert!(may_happen);
}

#[tokio::test]
async fn a_panic_of_the_producer_stops_the_node() {
    let cluster = cluster();
    cluster.break_next(Fault::Panic);
    let reason = tokio::select! {
        biased;
        reason = cluster.stopped() => reason,
        result = cluster.node(1).write(raw(&cluster, 0, 0)) => panic!("the node still runs: {result:?}"),
    };
    assert_eq!(reason, "the block producer panicked: an injected fault");
}
