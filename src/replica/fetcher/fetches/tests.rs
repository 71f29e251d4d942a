#![allow(clippy::unwrap_used)]

use super::*;
use crate::testing::TestEnvironment;
use alloy::primitives::{Address, B256};
use futures::{FutureExt as _, channel::oneshot, future::ready};

const KEYS: [FactKey; 2] = [
    FactKey::BlockHash(1),
    FactKey::Account(Address::repeat_byte(1)),
];

fn fork(number: u64) -> ForkPoint {
    let hash = B256::ZERO;
    ForkPoint { number, hash }
}

/// Begins a fetch that ends when the channel's sender sends or is dropped.
fn begin(response: oneshot::Receiver<()>) -> BoxFuture<'static, Fetched> {
    response.map(|_| Ok(())).boxed()
}

#[tokio::test]
async fn equal_keys_are_fetched_once() {
    let (fetches, environment) = (Fetches::default(), TestEnvironment::new(1));
    let (response, received) = oneshot::channel();
    let mut first =
        Box::pin(fetches.join(&environment, (Some(fork(1)), &KEYS[..]), || begin(received)));
    assert!((&mut first).now_or_never().is_none());
    let shares = || panic!("this key is under way");
    let mut second = Box::pin(fetches.join(&environment, (Some(fork(1)), &KEYS[1..]), shares));
    assert!((&mut second).now_or_never().is_none());
    // Neither another key nor another fork shares it.
    let more = [KEYS[0], FactKey::BlockHash(2)];
    for asked in [(Some(fork(1)), &more[..]), (Some(fork(2)), &KEYS[..])] {
        let other = || ready(Ok(())).boxed();
        fetches.join(&environment, asked, other).await.unwrap();
    }
    response.send(()).unwrap();
    // The first client stops reading.
    second.await.unwrap();
    drop(first);
}

#[tokio::test]
async fn a_fetch_ends_with_its_last_client() {
    let (fetches, environment) = (Fetches::default(), TestEnvironment::new(1));
    let (mut response, received) = oneshot::channel();
    let asked = (Some(fork(1)), &KEYS[..]);
    let mut first = Box::pin(fetches.join(&environment, asked, || begin(received)));
    assert!((&mut first).now_or_never().is_none());
    let mut second = Box::pin(fetches.join(&environment, asked, || panic!("it is under way")));
    assert!((&mut second).now_or_never().is_none());
    drop(first);
    tokio::task::yield_now().await;
    assert!(!response.is_canceled());
    drop(second);
    response.cancellation().await;
}

#[tokio::test]
async fn a_finished_fetch_is_not_joined_while_its_task_still_exists() {
    let fetches = Fetches::default();
    let environment = TestEnvironment::new(1);
    let (response, received) = oneshot::channel();
    let asked = (Some(fork(1)), &KEYS[..]);
    let mut first = Box::pin(fetches.join(&environment, asked, || begin(received)));
    assert!((&mut first).now_or_never().is_none());
    let _held_by_task = fetches.0.lock()[0].result.upgrade().unwrap();
    response.send(()).unwrap();
    first.await.unwrap();

    let mut has_begun = false;
    let again = || {
        has_begun = true;
        ready(Ok(())).boxed()
    };
    fetches.join(&environment, asked, again).await.unwrap();
    assert!(has_begun);
}
