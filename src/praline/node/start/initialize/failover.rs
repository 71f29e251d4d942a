//! Leaves the start of a fork to a member whose URL works.
//!
//! All members with a URL read the upstream node at once, and the first one that has succeeded claims the chain. While
//! a member reads, it writes a heartbeat to the log. A member whose URL has failed waits until the chain is
//! initialized, or until the heartbeats have stopped. So the upstream client's timeouts bound the start, too.

use super::{InitialData, Initializer, JOIN_LIMIT};
use crate::node::{DumpFileError, NodeError, retry::RETRY_PAUSE};
use praline_chain::{Rejection, startup::Filling};
use praline_replica::{api::WriteError, load::LoadError};
use std::{collections::BTreeSet, pin::pin, time::Duration};
use tokio::time::{Instant, sleep, timeout};

/// The interval between heartbeats, well below [`JOIN_LIMIT`].
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(3);
/// Replaces [`JOIN_LIMIT`] while a member has not started yet. Its URL may work.
const ABSENT_LIMIT: Duration = Duration::from_secs(45);

impl InitialData {
    /// Awaits `reading`, with heartbeats. Returns `None` as soon as the chain is not new.
    pub(super) async fn while_new<T>(
        &self,
        initializer: Initializer<'_>,
        reading: impl Future<Output = T>,
    ) -> Result<Option<T>, NodeError> {
        let mut reading = pin!(reading);
        loop {
            // Without a leader the heartbeat is skipped, so that `reading` can still fail.
            let heartbeat = timeout(HEARTBEAT_INTERVAL, self.heartbeat(initializer));
            heartbeat.await.unwrap_or(Ok(()))?;
            let initialized = async {
                while initializer.backend.local().is_new() {
                    sleep(RETRY_PAUSE).await;
                }
            };
            tokio::select! {
                read = &mut reading => return Ok(Some(read)),
                waited = timeout(HEARTBEAT_INTERVAL, initialized) => if waited.is_ok() {
                    return Ok(None);
                },
            }
        }
    }

    /// Shows in the log that this member is still trying. The entries also keep the chain new for the next start,
    /// although other members mine at intervals.
    async fn heartbeat(&self, initializer: Initializer<'_>) -> Result<(), NodeError> {
        let chain = initializer.backend.local();
        let has_blocks = chain.startup().filling == Filling::Unclaimed && !chain.is_untouched();
        let is_free = chain.is_new() && self.foreign_claim(initializer.backend, &chain).is_none();
        if is_free && (has_blocks || !self.has_all_members) {
            initializer.mark_abandoned(&chain).await?;
        }
        Ok(())
    }

    /// After an error of the upstream node, waits until another member has initialized the chain. Returns the error if
    /// it has another cause, or if no member succeeds.
    pub(super) async fn leave_to_others(
        &self,
        initializer: Initializer<'_>,
        error: NodeError,
    ) -> Result<(), NodeError> {
        let backend = initializer.backend;
        if !is_upstream(&error) || self.has_all_members || backend.status().members.len() == 1 {
            return Err(error);
        }
        let warning = format!("{error}; waiting for a member whose URL works");
        initializer.printer.warning(&warning);
        let (mut started, mut progress, mut since) = (BTreeSet::new(), None, Instant::now());
        loop {
            // A linearizable read would block once the other members have given up, too.
            let (chain, members) = (backend.local(), backend.status().members);
            if !chain.is_new() {
                return Ok(());
            }
            let reachable = members.iter().filter(|member| member.reachable);
            started.extend(reachable.map(|member| member.id));
            let current = Some((started.len(), chain.sessions().newest()));
            if current != progress || self.foreign_claim(backend, &chain).is_some() {
                (progress, since) = (current, Instant::now());
            }
            let is_complete = members.iter().all(|member| started.contains(&member.id));
            let limit = if is_complete {
                JOIN_LIMIT
            } else {
                ABSENT_LIMIT
            };
            if since.elapsed() >= limit {
                return Err(error);
            }
            sleep(RETRY_PAUSE).await;
        }
    }
}

/// Returns whether the upstream node has caused an error, during the fork or during the load of a dump.
fn is_upstream(error: &NodeError) -> bool {
    match error {
        NodeError::Fork { .. } => true,
        NodeError::DumpFile(error) => matches!(
            &**error,
            DumpFileError::Load { source, .. }
                if matches!(**source, LoadError::Write(WriteError::Rejected(Rejection::Upstream { .. })))
        ),
        _ => false,
    }
}
