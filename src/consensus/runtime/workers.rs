//! Runs the application's work on dedicated threads, if there are any.
//!
//! openraft must keep sending and receiving heartbeats while an entry is applied or a snapshot is built.

use futures::{
    channel::oneshot,
    future::{BoxFuture, select},
};
use std::{io, pin::pin, sync::Arc};

type Spawn = dyn Fn(BoxFuture<'static, ()>) + Send + Sync;

/// The threads of the application. Without any, its work runs in openraft's tasks. Clones share them.
#[derive(Clone, Default, derive_more::Debug)]
#[debug("Workers({})", _0.is_some())]
pub struct Workers(Option<Arc<Spawn>>);

impl Workers {
    /// Creates workers; `spawn` starts a task on their threads.
    pub fn new(spawn: impl Fn(BoxFuture<'static, ()>) + Send + Sync + 'static) -> Self {
        Self(Some(Arc::new(spawn)))
    }

    /// Runs `work` on the threads. Dropping the returned future cancels the work at its next await.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> io::Result<T> {
        let Some(spawn) = &self.0 else {
            return Ok(work.await);
        };
        let (mut sender, receiver) = oneshot::channel();
        spawn(Box::pin(async move {
            let done = {
                let work = pin!(work);
                match select(work, sender.cancellation()).await {
                    futures::future::Either::Left((done, _)) => Some(done),
                    futures::future::Either::Right(_) => None,
                }
            };
            if let Some(done) = done {
                // The caller may have dropped the future.
                let _ = sender.send(done);
            }
        }));
        let ended = |_| io::Error::other("the node is stopping");
        receiver.await.map_err(ended)
    }
}
