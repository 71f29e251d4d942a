//! Lets the calls of several clients share a request while many requests are in flight, as for a batch of cold calls.
//!
//! *Invariant.* A shared request only ever brings results. A call without one is sent again by its own client, so the
//! retries and the batch size never depend on the calls of others.

use super::{Endpoint, REQUESTS_MAX, RpcCall};
use crate::batch::{Reply, body, replies};
use futures::future::{BoxFuture, FutureExt as _, Shared};
use parking_lot::Mutex;
use std::{
    ops::Range,
    sync::{Arc, Weak},
};
use tokio::task::JoinSet;

/// The time for which the first shared request waits for further calls.
const GATHERING_STEP: std::time::Duration = std::time::Duration::from_millis(3);

/// The request that calls may still join.
#[derive(Debug, Default)]
pub(super) struct OpenRequest(Weak<SharedRequest>);

/// A request that is cancelled when its last client leaves.
struct SharedRequest {
    queue: Arc<Mutex<Queue>>,
    replies: Shared<BoxFuture<'static, Option<Arc<[Reply]>>>>,
}

struct Queue {
    calls: Vec<RpcCall>,
    is_sent: bool,
}

impl Queue {
    fn ids(&self) -> Vec<usize> {
        (0..self.calls.len()).collect()
    }
}

impl Endpoint {
    /// Returns by how many a further request would exceed half of the connections.
    fn crowding(&self) -> usize {
        // Each request holds a handle to the permits from its creation on.
        Arc::strong_count(&self.permits).saturating_sub(REQUESTS_MAX / 2)
    }

    /// Does what [`Self::send`] does, in a request with other clients' calls if many connections are busy.
    pub(super) async fn send_shared(&self, calls: &[RpcCall], open: &[usize]) -> Vec<Reply> {
        let is_busy = self.crowding() > 0;
        let size = self.batch.lock().size() as usize;
        if is_busy && open.len() <= size / 2 {
            let own: Vec<_> = open.iter().map(|at| calls[*at].clone()).collect();
            let (request, range) = self.join_request(own, size);
            if let Some(all) = request.replies.clone().await {
                let own = &all[range];
                if own.iter().all(Result::is_ok) {
                    return own.to_vec();
                }
            }
        }
        self.send(calls, open).await
    }

    /// Adds calls to a request of up to `size` calls, and returns their places in it.
    fn join_request(&self, calls: Vec<RpcCall>, size: usize) -> (Arc<SharedRequest>, Range<usize>) {
        let OpenRequest(newest) = &mut *self.open_request.lock();
        if let Some(request) = newest.upgrade() {
            let mut queue = request.queue.lock();
            let places = queue.calls.len()..queue.calls.len() + calls.len();
            if !queue.is_sent && places.end <= size {
                queue.calls.extend(calls);
                return (Arc::clone(&request), places);
            }
        }
        let places = 0..calls.len();
        let request = Arc::new(self.begin_request(calls));
        *newest = Arc::downgrade(&request);
        (request, places)
    }

    fn begin_request(&self, calls: Vec<RpcCall>) -> SharedRequest {
        let queue = Arc::new(Mutex::new(Queue {
            calls,
            is_sent: false,
        }));
        let (to_send, sent) = (Arc::clone(&queue), Arc::clone(&queue));
        let mut task = JoinSet::new();
        // The fewer connections are left, the longer each one collects calls, so that a burst fits into one round trip.
        let pause = GATHERING_STEP * self.crowding().min(REQUESTS_MAX / 2) as u32;
        let exchange = self.exchange(move || {
            let mut queue = to_send.lock();
            queue.is_sent = true;
            body(&queue.calls, &queue.ids())
        });
        task.spawn(async move {
            tokio::time::sleep(pause).await;
            exchange.await
        });
        let replies = async move {
            let response = task.join_next().await?.ok()??.ok()?;
            let ids = sent.lock().ids();
            replies(&response, &ids).ok().map(Arc::from)
        };
        SharedRequest {
            queue,
            replies: replies.boxed().shared(),
        }
    }
}
