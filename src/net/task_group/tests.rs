#![allow(clippy::unwrap_used)]

use super::TaskGroup;
use crate::Tokio;
use futures::{channel::oneshot, future::select};
use openraft::AsyncRuntime as _;
use praline_types::task::yield_now;
use std::pin::pin;
use tokio::task::id;

#[tokio::test(flavor = "multi_thread")]
async fn futures_that_a_group_spawns_share_its_task() {
    let ids = async || {
        let outer = Tokio::spawn(async { (id(), Tokio::spawn(async { id() }).await.unwrap()) });
        outer.await.unwrap()
    };
    let group = TaskGroup::default();
    // The group's task exits and restarts during these rounds.
    for _ in 0..1_000 {
        let (outer, inner) = group.scope(ids()).await;
        assert_eq!(outer, inner);
    }
    let (outer, inner) = ids().await;
    assert_ne!(outer, inner);
}

#[tokio::test]
async fn a_panic_ends_one_future_of_a_group() {
    let spawned = async { [0, 1].map(|number| Tokio::spawn(async move { assert_eq!(number, 1) })) };
    let [first, second] = TaskGroup::default().scope(spawned).await;
    assert!(Tokio::is_panic(&first.await.unwrap_err()));
    assert!(second.await.is_ok());
}

#[tokio::test]
async fn a_busy_group_yields_to_other_tasks() {
    let (stop, stopped) = oneshot::channel();
    TaskGroup::default().spawn(Box::pin(async {
        let busy = async {
            loop {
                yield_now().await;
            }
        };
        select(stopped, pin!(busy)).await;
    }));
    assert_eq!(tokio::spawn(async { stop.send(()) }).await.unwrap(), Ok(()));
}
