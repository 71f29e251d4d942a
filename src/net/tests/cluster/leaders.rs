//! Tests handovers, and the watches of the leader.

use super::*;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leadership_can_be_transferred() {
    let cluster = Cluster::new(3, false, slow_machine()).await;
    let old = cluster.leader().await;
    let mut watch = cluster.at(old).watch_leader();
    let to = (1..=3).find(|id| *id != old).unwrap();
    cluster.at(old).transfer_leadership_to(to).await.unwrap();
    let limit = STEP_TIMEOUT;
    tokio::time::timeout(limit, async {
        while watch.changed().await.unwrap().leader != Some(to) {}
    })
    .await
    .unwrap();
    cluster.write("there".to_owned()).await;
    cluster.all_hold(1).await;
    cluster.stop().await;
}

#[tokio::test]
async fn a_successor_first_gets_the_proposals_that_were_still_queued() {
    let cluster = Cluster::new(3, false, slow_machine()).await;
    let old = cluster.leader().await;
    let to = (1..=3).find(|id| *id != old).unwrap();
    let (leader, mut proposals) = (cluster.at(old), Vec::new());
    let term = leader.leader().term;
    let transfer = async {
        // A stalled machine may miss the successor's deadline, which begins no election.
        while leader.transfer_leadership_to(to).await.is_err() && leader.leader().term == term {}
    };
    let mut transfer = Box::pin(transfer);
    // On one thread, these are in Raft's queue at whichever step the transfer pauses.
    let with_load = std::future::poll_fn(|context| {
        proposals.extend((0..10).map(|_| leader.propose(payload("queued"))));
        transfer.as_mut().poll(context)
    });
    tokio::time::timeout(STEP_TIMEOUT, with_load).await.unwrap();
    drop(transfer);
    let view = leader.leader();
    assert_eq!((view.leader, view.term), (Some(to), term + 1));
    cluster.stop().await;
}

#[tokio::test]
async fn writes_do_not_wake_the_watches_of_a_follower() {
    const WRITES: usize = 50;
    let cluster = Cluster::new(3, false, one_leader()).await;
    cluster.write("first".to_owned()).await;
    cluster.all_hold(1).await;
    let follower = cluster.at(cluster.leader().await % 3 + 1).clone();
    let (mut leader, mut members) = (follower.watch_leader(), follower.watch_membership());
    let mut watching = Box::pin(async move {
        tokio::join!(
            async { while leader.changed().await.is_some() {} },
            async { while members.changed().await.is_some() {} },
            follower.stopped(),
        )
    });
    let polls = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&polls);
    let task = tokio::spawn(std::future::poll_fn(move |context| {
        counter.fetch_add(1, Relaxed);
        watching.poll_unpin(context)
    }));
    for write in 0..WRITES {
        cluster.write(write.to_string()).await;
        cluster.all_hold(write + 2).await;
    }
    assert!(polls.load(Relaxed) < WRITES / 5, "{polls:?}");
    cluster.stop().await;
    let ended = tokio::time::timeout(STEP_TIMEOUT, task).await;
    assert_eq!(ended.unwrap().unwrap().2, None);
}
