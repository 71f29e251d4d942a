//! Paces long runs of blocks, so that the followers keep up.
//!
//! Raft commits an entry when a majority has stored it, whether or not they have executed it. A follower with less
//! processor time than the leader would fall behind without bound, and its reads wait for all that is committed.

use crate::{
    log::ReplicatedLog,
    message::{self, Request, Response},
    producer::Producer,
};
use futures::future::join_all;
use praline_chain::command::{Answer, Outcome};
use praline_types::{LogIndex, MemberId};
use std::time::Duration;

/// The number of blocks after which a request is a long run.
const LONG_RUN_BLOCKS: u64 = 512;
/// The number of entries by which a follower may be behind. The leader then waits until it has applied half of them.
const BEHIND_MAX: u64 = 4;
/// The longest wait for a follower.
const WAIT_MS: u64 = 500;
/// The number of entries for which the leader does not wait for a follower that has timed out.
const SKIPPED_ENTRIES: u64 = 256;

/// Returns whether an entry for these requests is a part of a long run, and not its last.
pub(super) fn is_long_run(answers: &[Answer]) -> bool {
    answers.iter().any(|answer| match answer.outcome {
        Some(Outcome::Mined { first, last }) => !answer.complete && last - first >= LONG_RUN_BLOCKS,
        _ => false,
    })
}

impl Producer {
    /// Waits for the followers that are too far behind.
    pub(super) async fn wait_for_followers(&mut self) {
        let (Some(tip), Some(own)) = (&mut self.tip, self.shared.applied.applied()) else {
            return;
        };
        let (log, limit_ms) = (&self.log, WAIT_MS.min(self.build_ms));
        let is_behind = |id: &MemberId| {
            let known = tip.followers.get(id).copied().unwrap_or_default();
            *id != log.id() && known + BEHIND_MAX < own && log.reachable(*id)
        };
        let index = own.saturating_sub(BEHIND_MAX / 2);
        let members = log.status().membership.members;
        let behind: Vec<MemberId> = members.into_keys().filter(is_behind).collect();
        let mut asked = Vec::new();
        for id in &behind {
            asked.push(applied_by(&**log, *id, index, limit_ms));
        }
        let responses = join_all(asked).await;
        for (id, applied) in behind.into_iter().zip(responses) {
            let applied = applied.map_or(own + SKIPPED_ENTRIES, |applied| applied.min(own));
            tip.followers.insert(id, applied);
        }
    }
}

/// Waits until a member has applied an entry, and returns its last one; `None` after a timeout.
async fn applied_by(
    log: &dyn ReplicatedLog,
    id: MemberId,
    index: LogIndex,
    limit_ms: u64,
) -> Option<LogIndex> {
    let request = message::encode(&Request::Applied { index, limit_ms }).ok()?;
    let response = log.call(id, request, Duration::from_millis(limit_ms)).await;
    match message::decode(&response.ok()?) {
        Ok(Response::Applied(applied)) => applied.filter(|applied| *applied >= index),
        _ => None,
    }
}
