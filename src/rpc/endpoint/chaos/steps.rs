//! Hands a provider's reorgs to the leader of its chain, and records in the journal what the leader has done.

use super::Provider;
use crate::{context::Context, protocol::error::RpcError};
use praline_chain::{
    chaos::{ChaosStep, Reorgs},
    command::Extension,
};
use praline_replica::chaos::ChaosUrl;
use std::sync::{Arc, atomic::Ordering::SeqCst};

impl Provider {
    /// Returns whether the chain has its reorgs, or has had a delayed transaction of it.
    pub(super) fn is_listed(&self, chain: &Context) -> bool {
        chain.backend.local().chaos_urls().any(|id| id == self.id)
    }

    /// Waits until the journal has the steps of all acknowledged writes, so that its order repeats at any node.
    pub(super) async fn read_steps(&self, chain: &Context) {
        if self.is_listed(chain) {
            // Without a majority there are no new steps.
            let _ = chain.chain().await;
        }
    }

    /// Sets the reorgs from the next block on. With `orders_one`, one more block has a reorg for certain.
    pub(super) async fn plan(&self, reorgs: Reorgs, orders_one: bool) -> Result<(), RpcError> {
        self.write(ChaosStep::Plan {
            url: self.id,
            reorgs,
            orders_one,
        })
        .await?;
        self.is_planned.store(true, SeqCst);
        Ok(())
    }

    /// Hands its reorgs, if it has any, to a chain that lacks them.
    pub(crate) async fn resume(&self) -> Result<(), RpcError> {
        let reorgs = {
            let script = self.script.lock();
            (script.faults.reorg_rate > 0.0).then(|| script.reorgs())
        };
        match reorgs {
            Some(reorgs) => self.plan(reorgs, false).await,
            None => Ok(()),
        }
    }

    /// Resumes if a leader has dropped the URL because it did not reach this node.
    pub(super) fn restore_reorgs(self: Arc<Self>) {
        // In this order: a plan sets the flag after the chain lists it.
        let is_dropped = self.is_planned.load(SeqCst)
            && (self.chain.upgrade()).is_some_and(|chain| !self.is_listed(&chain));
        if is_dropped && self.is_planned.swap(false, SeqCst) {
            let host = Arc::clone(&self.origin.host);
            host.spawn(Box::pin(async move {
                if self.resume().await.is_err() {
                    self.is_planned.store(true, SeqCst);
                }
            }));
        }
    }

    /// Removes its reorgs and delayed transactions from the chain.
    pub(super) async fn leave(&self) {
        if (self.chain.upgrade()).is_some_and(|chain| self.is_listed(&chain)) {
            // After an error the leader removes them by itself.
            let _ = self.write(ChaosStep::End(self.id)).await;
        }
    }

    async fn write(&self, step: ChaosStep) -> Result<(), RpcError> {
        let chain = self.chain.upgrade();
        let chain = chain.ok_or_else(|| super::unknown(&self.name))?;
        let extension = Extension::Chaos(step);
        chain.backend.submit(extension.into(), None).await?;
        Ok(())
    }
}

impl ChaosUrl for Provider {
    fn is_alive(&self) -> bool {
        !self.has_ended()
    }

    fn applied(&self, step: &ChaosStep) {
        match step {
            ChaosStep::Reorg { reorg, blocks } if reorg.url == self.id => {
                let [first, last] = [blocks.first(), blocks.last()]
                    .map(|block| block.map_or(0, |block| block.header.number));
                let way = if reorg.earlier { "earlier" } else { "later" };
                let detail = format!(
                    "blocks {first} to {last} were replaced, with their transactions a block {way}"
                );
                self.note(None, "reorg", detail);
            }
            ChaosStep::NoReorg { url, reason } if *url == self.id => {
                self.note(None, "noReorg", reason.clone());
            }
            ChaosStep::Release { refused, .. } => {
                for refusal in refused.iter().filter(|refusal| refusal.url == self.id) {
                    let hash = refusal.hash.to_string();
                    let subject = self.script.lock().journal.subject_of(&hash);
                    let detail = format!("{hash} was refused after its delay: {}", refusal.reason);
                    self.note(subject.as_ref(), "lose", detail);
                }
            }
            ChaosStep::End(url) if *url == self.id => {
                let detail = "the leader did not reach this node, and dropped the URL's delayed transactions and \
                              ordered reorgs";
                self.note(None, "noReorg", detail.to_owned());
            }
            _ => {}
        }
    }
}
