#![allow(clippy::unwrap_used)]

use super::*;
use crate::{context::access::Client, server::Tokio};
use futures::{FutureExt as _, future::join_all};
use praline_chain::cancel::NEVER_CANCELLED;
use std::{
    sync::atomic::{AtomicUsize, Ordering},
    thread,
};
use tokio::sync::mpsc;

fn host() -> Arc<dyn Host> {
    Arc::new(Tokio::default())
}

const LONG: Duration = Duration::from_mins(1);

fn workers(evm_runs: usize, run: Duration) -> Workers {
    let limits = Limits {
        run,
        evm_runs,
        ..Limits::default()
    };
    Workers::new(host(), &limits)
}

/// Returns a caller on a connection of its own, which may use this number of threads.
fn connection(workers: &Workers, group: Group, threads: usize) -> Caller {
    Caller {
        client: Client::Local,
        is_owner: false,
        is_remote: false,
        is_relayed: false,
        grant: None,
        is_quiet: false,
        quota: Arc::clone(workers.quota(group)),
        threads: Arc::new(Semaphore::new(threads)),
        session: None,
        server_url: None,
        is_forwarded: false,
        front: None,
        attempt: None,
        gathered: None,
        guest: None,
    }
}

/// The current and the peak number of running jobs.
#[derive(Default)]
struct Load {
    now: AtomicUsize,
    most: AtomicUsize,
}

/// Works until it is cancelled.
fn until_cancelled(load: &Load, cancel: &CancelFlag) {
    let now = load.now.fetch_add(1, Ordering::SeqCst) + 1;
    load.most.fetch_max(now, Ordering::SeqCst);
    while !cancel.is_cancelled() {
        thread::yield_now();
    }
    load.now.fetch_sub(1, Ordering::SeqCst);
}

#[tokio::test(flavor = "multi_thread")]
async fn abandoned_work_holds_its_permit_until_it_ends_and_is_cancelled() {
    let workers = Arc::new(workers(4, LONG));
    let load = Arc::new(Load::default());
    let (begun, mut begins) = mpsc::unbounded_channel();
    for _ in 0..40 {
        let (workers, load, begun) = (Arc::clone(&workers), Arc::clone(&load), begun.clone());
        let client = tokio::spawn(async move {
            let guard = CancelOnDrop(CancelFlag::new());
            let cancel = guard.0.clone();
            let work = move || {
                begun.send(()).unwrap();
                until_cancelled(&load, &cancel);
                Ok(())
            };
            // Each has a connection of its own.
            workers
                .run(&connection(&workers, Group::Local, 2), &guard.0, work)
                .await
        });
        begins.recv().await.unwrap();
        client.abort();
    }
    // All permits are released, so no work is still running.
    let all = Arc::clone(&workers.permits).acquire_many_owned(4).await;
    assert!(all.is_ok());
    assert_eq!(load.now.load(Ordering::SeqCst), 0);
    assert!(load.most.load(Ordering::SeqCst) <= 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn one_connection_leaves_half_of_the_permits_to_others() {
    let workers = Arc::new(workers(4, LONG));
    let mut greedy = connection(&workers, Group::Local, 0);
    greedy.threads = Arc::clone(&greedy.quota.threads);
    let load = Arc::new(Load::default());
    let cancel = CancelFlag::new();
    let calls: Vec<_> = (0..20)
        .map(|_| {
            let (workers, share) = (Arc::clone(&workers), greedy.clone());
            let (load, cancel) = (Arc::clone(&load), cancel.clone());
            tokio::spawn(async move {
                let watched = cancel.clone();
                let work = move || {
                    until_cancelled(&load, &watched);
                    Ok(())
                };
                workers.run(&share, &cancel, work).await
            })
        })
        .collect();
    while load.now.load(Ordering::SeqCst) < 2 {
        tokio::task::yield_now().await;
    }
    for _ in 0..10 {
        let share = connection(&workers, Group::Local, 2);
        let other = workers.run(&share, &NEVER_CANCELLED, || Ok(7));
        assert_eq!(other.await.unwrap(), 7);
    }
    cancel.cancel();
    for call in calls {
        call.await.unwrap().unwrap();
    }
    assert_eq!(load.most.load(Ordering::SeqCst), 2);
}

#[tokio::test]
async fn other_machines_and_pages_together_leave_a_permit_to_this_machine() {
    let workers = workers(4, LONG);
    let (load, guard) = (Arc::new(Load::default()), CancelOnDrop(CancelFlag::new()));
    let (begun, mut begins) = mpsc::unbounded_channel();
    let mut shares: Vec<_> = (0..4)
        .map(|_| connection(&workers, Group::Remote, 2))
        .collect();
    shares.insert(0, connection(&workers, Group::ForeignPages, 2));
    let mut calls = Box::pin(join_all(shares.iter().map(|share| {
        let (load, cancel, begun) = (Arc::clone(&load), guard.0.clone(), begun.clone());
        workers.run(share, &guard.0, move || {
            begun.send(()).unwrap();
            until_cancelled(&load, &cancel);
            Ok(())
        })
    })));
    // The runtime has one thread, so all calls ask for their permits before this task continues.
    assert!(calls.as_mut().now_or_never().is_none());
    for _ in 0..3 {
        begins.recv().await.unwrap();
    }
    assert_eq!(workers.permits.available_permits(), 1);
    let local = connection(&workers, Group::Local, 2);
    let call = workers.run(&local, &NEVER_CANCELLED, || Ok(7));
    assert_eq!(call.await.unwrap(), 7);
    guard.0.cancel();
    assert!(calls.await.iter().all(Result::is_ok));
    assert!(load.most.load(Ordering::SeqCst) <= 3);
}

/// From inside a container, all clients count as remote machines.
#[tokio::test]
async fn by_default_pages_leave_a_permit_to_other_machines() {
    let workers = Workers::new(host(), &Limits::default());
    let of_pages = workers
        .quota(Group::ForeignPages)
        .threads
        .available_permits();
    let outside = workers.outside.available_permits();
    assert!(of_pages < outside, "{of_pages} of {outside}");
    assert!(outside < workers.permits.available_permits());
}

/// A WebSocket's calls are not polled while it is sending. That must not block other calls.
#[tokio::test(flavor = "multi_thread")]
async fn a_call_that_is_not_polled_takes_no_permit() {
    let workers = workers(2, LONG);
    let (first, second) = (
        connection(&workers, Group::Local, 1),
        connection(&workers, Group::Local, 1),
    );
    // No work ends before each call has had its only poll.
    let polled = Arc::new(std::sync::OnceLock::new());
    let mut asleep: Vec<_> = [&first, &second, &first, &second]
        .map(|share| {
            let polled = Arc::clone(&polled);
            Box::pin(workers.run(share, &NEVER_CANCELLED, move || {
                polled.wait();
                Ok(vec![0; 1000])
            }))
        })
        .into();
    for call in &mut asleep {
        assert!(call.as_mut().now_or_never().is_none());
    }
    polled.set(()).unwrap();
    for _ in 0..10 {
        let share = connection(&workers, Group::Local, 2);
        let other = workers.run(&share, &NEVER_CANCELLED, || Ok(7));
        assert_eq!(other.await.unwrap(), 7);
    }
    for result in join_all(asleep).await {
        assert_eq!(result.unwrap().len(), 1000);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn work_ends_when_its_time_is_over() {
    let workers = workers(2, Duration::from_millis(10));
    let cancel = CancelFlag::new();
    let watched = cancel.clone();
    let work = move || {
        until_cancelled(&Load::default(), &watched);
        Ok(())
    };
    let call = workers
        .run(&connection(&workers, Group::Local, 2), &cancel, work)
        .await;
    let error = call.unwrap_err();
    assert!(error.message().starts_with("execution aborted"));
    assert!(workers.permits.acquire_many(2).await.is_ok());
}

#[tokio::test]
async fn other_machines_and_pages_take_turns_at_the_upstream_node() {
    let workers = workers(2, LONG);
    let turn = |group| workers.quota(group).upstream.acquire().now_or_never();
    let mut held = Vec::new();
    for group in [Group::Remote, Group::ForeignPages] {
        held.extend((0..4).map(|_| turn(group).unwrap()));
        assert!(turn(group).is_none(), "{group:?}");
    }
    assert!(turn(Group::Local).is_some());
    held.clear();
    assert!(turn(Group::Remote).is_some());
}
