//! Tests what branches cost their node: memory, mining without a client, and runs of the EVM.

use super::*;
use crate::{
    Replica,
    branch::{BranchHandle, BranchMemory},
};
use futures::FutureExt as _;
use std::time::Duration;
use tokio::{sync::Semaphore, task::yield_now, time::sleep};

const LIMIT: usize = 1 << 20;

async fn named(name: &str, parent: &Replica, memory: &BranchMemory) -> (Replica, BranchHandle) {
    let point = parent.branch_point().await.unwrap();
    let started = point.start_named(name, Box::new(drop), memory, None);
    started.unwrap()
}

fn push(key: usize, bytes: usize) -> Write {
    let (key, value) = (key.to_string(), "1".repeat(bytes));
    Write::KvPut { key, value }
}

/// Pushes values until the branch is refused, and returns the error message.
async fn fill(branch: &Replica) -> String {
    for key in 0..100 {
        if let Err(error) = branch.write(push(key, LIMIT / 64)).await {
            return error.to_string();
        }
    }
    panic!("the branch has passed the limit");
}

fn height(chain: &Replica) -> u64 {
    chain.local().head().header.number
}

#[tokio::test]
async fn the_largest_branch_is_refused_by_name_and_the_sum_stays_bounded() {
    let (cluster, memory) = (cluster(), BranchMemory::new(LIMIT));
    let mut full = Vec::new();
    for name in ["first", "second", "third"] {
        let (branch, handle) = named(name, cluster.node(1), &memory).await;
        branch.write(raw(&cluster, 0, 0)).await.unwrap();
        let error = fill(&branch).await;
        assert!(error.contains(&format!("`{name}` holds")), "{error}");
        full.push((branch, handle));
    }
    let sizes: Vec<_> = full.iter().map(|(_, handle)| handle.bytes()).collect();
    assert!(sizes[0] >= LIMIT && sizes[1] > sizes[2], "{sizes:?}");
    assert_eq!(sizes.iter().sum::<usize>(), memory.used());
    assert!(memory.used() <= LIMIT + LIMIT / 4 + LIMIT / 32);
}

#[tokio::test]
async fn pool_and_snapshots_count_and_can_be_freed_at_the_limit() {
    let (cluster, memory) = (cluster(), BranchMemory::new(16 << 10));
    let (branch, handle) = named("a", cluster.node(1), &memory).await;
    // The gap keeps them in the pool.
    let mut nonce = 1;
    while branch.write(raw(&cluster, 0, nonce)).await.is_ok() {
        nonce += 1;
        assert!(nonce < 20);
    }
    let empty = Write::Cheat(Cheat::DropAllTransactions);
    branch.write(empty).await.unwrap();
    let snapshot = || branch.write(Write::Cheat(Cheat::Snapshot));
    snapshot().await.unwrap();
    snapshot().await.unwrap();
    assert!(snapshot().await.is_err());
    let drop_all = Extension::DropSnapshots { first: 0, last: 9 };
    branch.submit(drop_all.into(), None).await.unwrap();
    assert!(handle.bytes() < 8 << 10);
}

#[tokio::test]
async fn memory_that_a_deleted_branch_leaves_to_its_children_counts_once() {
    let (cluster, memory) = (cluster(), BranchMemory::new(usize::MAX));
    let (parent, handle) = named("parent", cluster.node(1), &memory).await;
    parent.write(push(0, 100_000)).await.unwrap();
    let bytes = handle.bytes();
    let first = named("a", &parent, &memory).await;
    let second = named("b", &parent, &memory).await;
    assert_eq!((first.1.bytes(), memory.used()), (0, bytes));
    drop((parent, handle));
    while first.1.bytes() == 0 {
        yield_now().await;
    }
    assert_eq!((second.1.bytes(), memory.used()), (bytes / 2, bytes));
    drop((first, second));
    while memory.used() > 0 {
        yield_now().await;
    }
}

#[tokio::test]
async fn an_unused_branch_gets_its_missed_blocks_at_the_next_read() {
    let (cluster, memory) = (cluster(), BranchMemory::new(usize::MAX));
    let (branch, handle) = named("a", cluster.node(1), &memory).await;
    for cheat in [
        Cheat::SetIntervalMining { interval_ms: 1 },
        Cheat::SetAutomine { enabled: false },
    ] {
        branch.write(Write::Cheat(cheat)).await.unwrap();
    }
    branch.write(raw(&cluster, 0, 0)).await.unwrap();
    let (before, bytes) = (height(&branch), handle.bytes());
    sleep(Duration::from_millis(300)).await;
    assert_eq!((height(&branch), handle.bytes()), (before, bytes));

    let read = branch.read().await.unwrap().head().header.number;
    assert!(read >= before + 299, "{before}, {read}");
    let block = |number| branch.archive().block_by_number(number).unwrap().unwrap();
    assert_eq!(block(before + 1).transactions.len(), 1);
    assert!(block(before + 100).range.is_some() && block(read).range.is_none());
    assert!(handle.bytes() < bytes + (128 << 10));

    let watcher = handle.watch();
    let watched = branch.read().await.unwrap().head().header.number;
    while height(&branch) < watched + 100 {
        sleep(Duration::from_millis(1)).await;
    }
    assert!(block(watched + 99).range.is_none());
    drop(watcher);
}

#[tokio::test]
async fn a_long_execution_in_a_branch_waits_for_a_permit_of_the_node() {
    let (cluster, runs) = (cluster(), Arc::new(Semaphore::new(0)));
    let point = cluster.node(1).branch_point().await.unwrap();
    let (memory, permits) = (BranchMemory::new(usize::MAX), Some(Arc::clone(&runs)));
    let started = point.start_named("a", Box::new(drop), &memory, permits);
    let (branch, _handle) = started.unwrap();
    branch.write(push(0, 1)).await.unwrap();

    let from = branch.local().spec().accounts[0].address;
    let request = TransactionRequest::default().from(from).to(to());
    let mut long = branch.write(Write::Unsigned(Box::new(request.gas_limit(5_000_000))));
    for _ in 0..100 {
        assert!((&mut long).now_or_never().is_none());
        yield_now().await;
    }
    runs.add_permits(1);
    long.await.unwrap();
    assert_eq!(height(&branch), 1);
}
