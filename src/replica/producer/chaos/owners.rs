//! Removes a chaos URL from the replicated chain once it has ended, or its node is unreachable.

use crate::{
    message::{self, Request, Response},
    producer::{Producer, QUORUM_TIMEOUT},
};
use futures::future::{BoxFuture, FutureExt as _, select};
use praline_chain::chaos::{ChaosStep, UrlId};
use praline_types::MemberId;
use std::{collections::BTreeSet, time::Duration};

/// The time after which the URLs are checked again without a write.
const CHECK_MS: u64 = 200;
/// The pause before a member is asked again.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

impl Producer {
    /// Returns a timer that also ends when the URLs are to be checked.
    pub(in crate::producer) fn until_url_check(
        &self,
        timer: impl Future + Send + Unpin + 'static,
    ) -> BoxFuture<'static, ()> {
        if self.urls().is_empty() {
            return timer.map(drop).boxed();
        }
        let check = self.environment.sleep(Duration::from_millis(CHECK_MS));
        select(timer, check).map(drop).boxed()
    }

    fn urls(&self) -> Vec<UrlId> {
        let chain = self.tip_chain();
        chain.map_or_else(Vec::new, |chain| chain.chaos_urls().collect())
    }

    /// Checks all URLs, so that a write sees nothing of one that had ended before it.
    pub(in crate::producer) async fn check_all_urls(&mut self) {
        self.chaos.asked_ms = None;
        self.check_urls().await;
    }

    /// Checks the URLs of this node, and those of other members unless they were asked lately.
    pub(in crate::producer) async fn check_urls(&mut self) {
        let (urls, own) = (self.urls(), self.log.id());
        if urls.is_empty() {
            return;
        }
        let now_ms = self.environment.monotonic_ms();
        let asks = (self.chaos.asked_ms).is_none_or(|asked_ms| now_ms >= asked_ms + CHECK_MS);
        let nodes: BTreeSet<MemberId> = urls.iter().map(|url| url.node).collect();
        for node in nodes {
            let alive = if node == own {
                self.shared.chaos_urls.alive()
            } else if asks {
                self.alive_at(node).await
            } else {
                continue;
            };
            for url in &urls {
                if url.node == node && !alive.contains(&url.number) {
                    self.log_step(ChaosStep::End(*url)).await;
                }
            }
        }
        if asks {
            self.chaos.asked_ms = Some(self.environment.monotonic_ms());
        }
    }

    /// Returns the URLs that live at a member. One that does not respond has none.
    async fn alive_at(&mut self, node: MemberId) -> Vec<u64> {
        let request = Request::ChaosUrls {
            index: self.shared.applied.applied().unwrap_or_default(),
            limit_ms: self.build_ms / 2,
        };
        let request = message::encode(&request).unwrap_or_default();
        let began_ms = self.environment.monotonic_ms();
        loop {
            let limit = Duration::from_millis(self.build_ms);
            if let Ok(response) = self.log.call(node, request.clone(), limit).await
                && let Ok(Response::ChaosUrls(alive)) = message::decode(&response)
            {
                return alive;
            }
            // After a change of the leader, the connection may not be open yet.
            let waited_ms = self.environment.monotonic_ms().saturating_sub(began_ms);
            if Duration::from_millis(waited_ms) >= QUORUM_TIMEOUT {
                return Vec::new();
            }
            self.environment.sleep(RETRY_PAUSE).await;
        }
    }
}
