//! Carries messages between the [observers](crate::observer) of members.

use super::Router;
use crate::message::{self, Request, Response};
use praline_types::{LogIndex, MemberId};
use std::time::Duration;

impl Router {
    /// See `Replica::ask_observer`.
    pub(crate) async fn ask_observer(
        &self,
        member: MemberId,
        message: String,
        limit: Duration,
    ) -> Option<String> {
        if !self.log.reachable(member) {
            return None;
        }
        let request = Request::Observer {
            message,
            index: self.shared.applied.applied().unwrap_or_default(),
            limit_ms: u64::try_from(limit.as_millis() / 2).unwrap_or(u64::MAX),
        };
        let response = self
            .log
            .call(member, message::encode(&request).ok()?, limit);
        match message::decode(&response.await.ok()?) {
            Ok(Response::Observer(response)) => Some(response),
            _ => Some(String::new()),
        }
    }

    /// Returns the response of this member's observer.
    pub(super) async fn serve_observer(
        &self,
        message: String,
        index: LogIndex,
        limit_ms: u64,
    ) -> String {
        let Some(observer) = self.shared.observed.observer() else {
            return String::new();
        };
        self.wait_for(&self.shared.applied, index, limit_ms).await;
        observer.respond(message).await
    }
}
