//! Follows the chain for a provider: triggers its reorgs, and submits its delayed transactions.
//!
//! This runs in its own task, so a client's disconnect cannot interrupt it. A call waits until the task has processed
//! the latest block, so a test that alternates writes and reads sees each reorg at the same point in every run.

use super::{Provider, journal::Subject, script::Reorg};
use crate::{
    context::{Context, call::Call},
    methods,
    protocol::error::RpcError,
};
use futures::future::{Either, select};
use praline_chain::{
    command::{Outcome, Write},
    transaction::SignedTransaction,
};
use praline_replica::api::ChainEvent;
use praline_types::Reservation;
use std::{
    pin::pin,
    sync::{Arc, Weak},
};
use tokio::sync::{
    broadcast::{self, error::RecvError},
    mpsc, oneshot,
};

/// The memory overhead of a delayed transaction on top of its encoding, in bytes.
const HELD_BYTES: usize = 2_048;
/// The maximum number of waiting calls that the task releases per iteration.
const WAITING_MAX: usize = 256;

/// A delayed transaction.
#[derive(Debug)]
pub(super) struct Held {
    transaction: Arc<SignedTransaction>,
    /// The block after which it is sent.
    due: u64,
    subject: Subject,
    _memory: Reservation,
}

/// The handle of the task. Dropping it stops the task.
#[derive(Debug)]
pub(super) struct Follower {
    chain: Weak<Context>,
    waiting: mpsc::Sender<oneshot::Sender<()>>,
}

impl Provider {
    /// Starts the task, unless it runs for this chain. Most providers never need one.
    pub(super) fn follow(self: &Arc<Self>, chain: &Arc<Context>) {
        let mut follower = self.follower.lock();
        let weak = Arc::downgrade(chain);
        if follower
            .as_ref()
            .is_some_and(|follower| follower.chain.ptr_eq(&weak))
        {
            return;
        }
        let (waiting, calls) = mpsc::channel(WAITING_MAX);
        let task = Task {
            provider: Arc::downgrade(self),
            chain: weak.clone(),
            events: chain.events.subscribe(),
            calls,
            known: chain.backend.local().head().header.number,
        };
        chain.node.host.spawn(Box::pin(task.run()));
        *follower = Some(Follower {
            chain: weak,
            waiting,
        });
    }

    /// Waits until the task has processed all blocks so far.
    pub(crate) async fn catch_up(self: &Arc<Self>, chain: &Arc<Context>) {
        if self.follower.lock().is_none() {
            return;
        }
        // A reset may have replaced the branch with another chain.
        self.follow(chain);
        let waiting = self
            .follower
            .lock()
            .as_ref()
            .map(|follower| follower.waiting.clone());
        let (done, is_done) = oneshot::channel();
        if let Some(waiting) = waiting
            && waiting.send(done).await.is_ok()
        {
            // The task signals by dropping the sender, which also happens when it exits.
            let _ = is_done.await;
        }
    }

    /// Holds a transaction back for a number of blocks.
    pub(super) async fn delay(
        self: &Arc<Self>,
        call: &Call,
        transaction: SignedTransaction,
        blocks: u64,
        subject: &Subject,
    ) -> Result<(), RpcError> {
        let bytes = HELD_BYTES + transaction.network_encoding().len();
        let memory = self.memory.reserve(bytes).ok_or_else(|| {
            RpcError::server("the chaos URLs of this node have no memory for more delayed transactions; mine blocks")
        })?;
        self.follow(&call.context);
        let due = call
            .chain()
            .await?
            .head()
            .header
            .number
            .saturating_add(blocks);
        let detail = format!("{} waits for block {due}", transaction.hash());
        self.note(Some(subject), "delayBlocks", detail);
        self.held.lock().push(Held {
            transaction: Arc::new(transaction),
            due,
            subject: subject.clone(),
            _memory: memory,
        });
        Ok(())
    }

    async fn reorg(&self, chain: &Context, Reorg { depth, earlier }: Reorg) {
        let way = if earlier { "earlier" } else { "later" };
        let (fault, detail) = match chain.write(Write::Remine { depth, earlier }).await {
            Ok(Outcome::Mined { first, last }) => (
                "reorg",
                format!(
                    "blocks {first} to {last} were replaced, with their transactions a block {way}"
                ),
            ),
            Ok(outcome) => ("noReorg", format!("unexpected outcome: {outcome:?}")),
            Err(error) => ("noReorg", error.message().to_owned()),
        };
        self.note(None, fault, detail);
    }

    async fn release(&self, chain: &Arc<Context>, head: u64) {
        let due: Vec<_> = self
            .held
            .lock()
            .extract_if(.., |held| held.due <= head)
            .collect();
        for held in due {
            let hash = *held.transaction.hash();
            let write = Write::Transaction(held.transaction);
            if let Err(error) = methods::submit(&Call::own(chain), write).await {
                let detail = format!("{hash} was refused after its delay: {}", error.message());
                self.note(Some(&held.subject), "lose", detail);
            }
        }
    }
}

/// The task keeps neither the provider nor the node alive.
struct Task {
    provider: Weak<Provider>,
    chain: Weak<Context>,
    events: broadcast::Receiver<ChainEvent>,
    calls: mpsc::Receiver<oneshot::Sender<()>>,
    /// The latest block for which a reorg has been drawn.
    known: u64,
}

impl Task {
    async fn run(mut self) {
        let mut waiting = Vec::new();
        while self.woken(&mut waiting).await && self.advance().await.is_some() {
            waiting.clear();
        }
    }

    /// Waits for a new block or for waiting calls. Returns `false` if the task should exit.
    async fn woken(&mut self, waiting: &mut Vec<oneshot::Sender<()>>) -> bool {
        loop {
            let calls = pin!(self.calls.recv_many(waiting, WAITING_MAX));
            match select(calls, pin!(self.events.recv())).await {
                Either::Left((count, _)) => return count > 0,
                Either::Right((Err(RecvError::Closed), _)) => return false,
                Either::Right((Ok(ChainEvent::Block(_)) | Err(_), _)) => return true,
                Either::Right(_) => {}
            }
        }
    }

    async fn advance(&mut self) -> Option<()> {
        let (provider, chain) = (self.provider.upgrade()?, self.chain.upgrade()?);
        // Without a quorum there are no new blocks. The waiting calls hit the same error in their own reads.
        while let Ok(newest) = chain.chain().await {
            let head = newest.head().header.number;
            let known = std::mem::replace(&mut self.known, head);
            let reorg = provider.script.lock().blocks(known, head);
            if let Some(reorg) = reorg {
                provider.reorg(&chain, reorg).await;
            }
            let is_due = provider.held.lock().iter().any(|held| held.due <= head);
            if !is_due {
                break;
            }
            // These transactions may be mined immediately, which can make others due.
            provider.release(&chain, head).await;
        }
        Some(())
    }
}
