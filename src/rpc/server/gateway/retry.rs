//! Decides how long a message is repeated, and writes its errors when the gateway gives up.

use super::{Gateway, members::Members};
use crate::{
    endpoint::calls_in,
    methods::table::Method,
    protocol::{
        error::RpcError,
        limits::Limits,
        response::{Reply, ResponsePayload},
    },
};
use praline_replica::api::{Unavailable, WriteError};
use std::time::Duration;
use tokio::time::Instant;

/// The pause after all members have failed a message.
pub(super) const PAUSE: Duration = Duration::from_millis(25);
/// How long a message is repeated if it keeps failing although a member seems ready.
const RETRY_LIMIT: Duration = Duration::from_secs(10);

/// The failed attempts of one message.
#[derive(Debug, Default)]
pub(super) struct Retry {
    first_failure: Option<Instant>,
    may_happen: bool,
    /// Whether the cluster that may have taken the message has been replaced.
    has_lost_cluster: bool,
}

impl Retry {
    pub(super) fn note_failure(&mut self, may_happen: bool) {
        self.first_failure.get_or_insert_with(Instant::now);
        self.may_happen |= may_happen;
    }

    pub(super) fn may_happen(&self) -> bool {
        self.may_happen
    }

    /// Returns whether the message may go to the cluster that has replaced its first one. A write
    /// that may have happened must not, because a restored backup could already contain it.
    pub(super) fn follow_new_cluster(&mut self, message: &[u8], limits: &Limits) -> bool {
        let mut methods = calls_in(message, limits).into_iter();
        self.has_lost_cluster =
            self.may_happen && methods.any(|(_, method)| method.is_some_and(Method::writes));
        !self.has_lost_cluster
    }

    pub(super) fn is_over(&self, members: &Members) -> bool {
        members.is_outage()
            || self
                .first_failure
                .is_some_and(|first| first.elapsed() > RETRY_LIMIT)
    }

    /// Returns an error for each call of the message. Their code is that of an outage, because
    /// libraries repeat a request after other codes, and it would then get a new key.
    pub(super) fn errors(&self, message: &[u8], gateway: &Gateway) -> Reply {
        let is_batch = message.trim_ascii_start().starts_with(b"[");
        let no_majority = "the gateway reaches no working majority of the cluster";
        let problem = match gateway.members.explanation() {
            _ if self.has_lost_cluster => {
                "the members have started a new cluster during this request".to_owned()
            }
            Some(explanation) => format!("{no_majority}; {explanation}"),
            None => format!("{no_majority} (see `praline status`)"),
        };

        let mut reply = Reply::default();
        for (id, method) in calls_in(message, &gateway.limits) {
            let Some(id) = id else { continue };
            let writes = method.is_some_and(Method::writes);
            let outcome = match (writes, self.may_happen) {
                (true, true) if self.has_lost_cluster => "; the earlier one may have the write",
                (true, true) => "; the write may still happen",
                (true, false) => "; the write will not happen",
                (false, _) => "",
            };
            let error = RpcError::from(WriteError::Unavailable(Unavailable {
                outage: Some(format!("{problem}{outcome}")),
                may_happen: writes && self.may_happen,
                retry_after_ms: 1_000,
                ..Unavailable::default()
            }));

            if is_batch {
                reply.write(if reply.is_empty() { b"[" } else { b"," });
            }
            reply.add(id, ResponsePayload::from(Err(error)));
        }
        if is_batch && !reply.is_empty() {
            reply.write(b"]");
        }
        reply
    }
}
