#![allow(clippy::unwrap_used)]

use super::*;
use crate::{context::session::Topic, server::Tokio};
use futures::FutureExt as _;
use std::future::pending;
use tokio::sync::broadcast;

fn event(byte: u8) -> ChainEvent {
    ChainEvent::Transaction(alloy::primitives::B256::repeat_byte(byte))
}

/// Returns the events of a connection that has room for `room` unread ones.
fn connection(room: usize) -> (broadcast::Sender<ChainEvent>, Events, Arc<Session>) {
    let session = Arc::new(Session::new(2, Arc::new(Tokio::default())));
    let (sender, queue) = broadcast::channel(64);
    let budget = ByteBudget::new(room * size_of::<Held>());
    let events = Events::new(queue, &session, &budget, &Limits::default());
    (sender, events, session)
}

fn subscribe(session: &Session) {
    let memory = ByteBudget::new(0).reserve(0).unwrap();
    session.subscribe(Topic::TransactionHashes, memory).unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_client_that_does_not_read_leaves_nothing_in_the_common_queue() {
    let (sender, mut events, session) = connection(2);
    for is_subscribed in [false, true] {
        for byte in 0..2 {
            let _ = sender.send(event(byte));
        }
        // The client reads nothing, and is disconnected after the time limit.
        let sending = pending::<Result<(), ()>>();
        assert!(events.while_sending(sending).await.is_err());
        assert_eq!(sender.len(), 0);
        if is_subscribed {
            for byte in 0..2 {
                let next = events.next().now_or_never().unwrap().unwrap();
                assert!(matches!(next, ChainEvent::Transaction(hash) if hash[0] == byte));
            }
        }
        assert!(events.next().now_or_never().is_none());
        subscribe(&session);
    }
}

#[tokio::test(start_paused = true)]
async fn a_subscriber_with_too_many_unread_events_is_disconnected_at_once() {
    let (sender, mut events, session) = connection(2);
    subscribe(&session);
    for byte in 0..3 {
        let _ = sender.send(event(byte));
    }
    let sending = pending::<Result<(), ()>>();
    let given_up = events.while_sending(sending).now_or_never();
    assert!(given_up.unwrap().is_err());
}
