//! Does the work that blocks leave for chaos URLs, and removes a URL from the chain once it has
//! ended, or its node is unreachable.
//!
//! *Invariant.* No block and no write comes between a block and its work. While that work lacks
//! facts of a fork, other writes are refused with the keys of these facts, so that their nodes send
//! them again afterwards.

use super::{Committer, waiting::QUORUM_TIMEOUT};
use crate::{
    message::{self, Request, Response},
    producer::{
        plan::{Refusal, chaos, once},
        upkeep::URL_CHECK_MS,
    },
};
use praline_chain::{
    Rejection,
    chaos::{ChaosStep, Due, UrlId},
    facts::FactKey,
};
use praline_types::MemberId;
use std::{collections::BTreeSet, time::Duration};

/// The pause before a member is asked again.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

impl Committer {
    pub(super) fn due_chaos(&self) -> Option<Due> {
        self.chain()?.due_chaos()
    }

    /// Returns the facts for which the due work waits.
    fn lacked_by_chaos(&mut self) -> Vec<FactKey> {
        let leader = self.leader();
        leader.map_or_else(Vec::new, |leader| chaos::lacked(&leader))
    }

    /// Does all work that is due, as far as its facts are known. Work that panics is given up.
    pub(in crate::producer) async fn finish_chaos(&mut self) {
        if self.due_chaos().is_none() {
            return self.notes.chaos_keys.clear();
        }
        let mut mining = chaos::ReleasedMining::default();
        if Box::pin(self.run(&mut mining, Vec::new())).await.is_some() {
            Box::pin(self.give_up("the node panicked".to_owned())).await;
        }
        let keys = self.lacked_by_chaos();
        self.notes.drafts.want(keys);
    }

    /// Does the reorgs and releases that must precede the next entry. Returns the facts that the
    /// due work lacks.
    pub(super) async fn after_block(&mut self) -> Vec<FactKey> {
        while let Some(Due::Reorg(_) | Due::Release) = self.due_chaos()
            && self.lacked_by_chaos().is_empty()
        {
            self.check_urls().await;
            match self.step(&mut once(chaos::due_entry)).await {
                Ok(_) => {}
                Err(Refusal::Rejected(Rejection::MissingFacts(keys))) => {
                    self.notes.chaos_keys = keys;
                    break;
                }
                Err(Refusal::Rejected(reason)) if self.give_up(reason.to_string()).await => {}
                Err(_) => break,
            }
        }
        self.lacked_by_chaos()
    }

    /// Gives up the work that is due, and returns whether that was possible.
    async fn give_up(&mut self, reason: String) -> bool {
        match self.chain().and_then(|chain| chain.giving_up(reason)) {
            Some(step) => self.propose(chaos::entry_of(step)).await.is_ok(),
            None => false,
        }
    }

    /// Checks the URLs of this node, and those of other members unless they were asked lately.
    pub(in crate::producer) async fn check_urls(&mut self) {
        let urls: Vec<UrlId> = match self.chain() {
            Some(chain) if chain.chaos_urls().next().is_some() => chain.chaos_urls().collect(),
            _ => return,
        };
        let now_ms = self.node.monotonic_ms();
        let asks = (self.urls_asked_ms).is_none_or(|asked_ms| now_ms >= asked_ms + URL_CHECK_MS);

        let members: BTreeSet<MemberId> = urls.iter().map(|url| url.node).collect();
        for member in members {
            let alive = if member == self.node.log.id() {
                self.node.shared.chaos_urls.alive()
            } else if asks {
                Box::pin(self.alive_at(member)).await
            } else {
                continue;
            };
            for url in &urls {
                if url.node == member && !alive.contains(&url.number) {
                    // If this fails, the next leader checks the URL again.
                    let _ = Box::pin(self.propose(chaos::entry_of(ChaosStep::End(*url)))).await;
                }
            }
        }
        if asks {
            self.urls_asked_ms = Some(self.node.monotonic_ms());
        }
    }

    /// Returns the URLs that live at a member. One that does not respond has none.
    async fn alive_at(&mut self, member: MemberId) -> Vec<u64> {
        let node = &self.node;
        let request = Request::ChaosUrls {
            index: node.shared.applied.applied().unwrap_or_default(),
            limit_ms: node.build_ms / 2,
        };
        let request = message::encode(&request).unwrap_or_default();
        let began_ms = node.monotonic_ms();
        loop {
            let limit = Duration::from_millis(node.build_ms);
            if let Ok(response) = node.log.call(member, request.clone(), limit).await
                && let Ok(Response::ChaosUrls(alive)) = message::decode(&response)
            {
                return alive;
            }
            // After a change of the leader, the connection may not be open yet.
            let waited_ms = node.monotonic_ms().saturating_sub(began_ms);
            if Duration::from_millis(waited_ms) >= QUORUM_TIMEOUT {
                return Vec::new();
            }
            node.environment.sleep(RETRY_PAUSE).await;
        }
    }
}
