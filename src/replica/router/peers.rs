//! Serves the requests of other members: forwarded writes, read indexes, signatures and changes of the members.

use super::Router;
use crate::{
    message::{self, Request, Response, Submitted, UpstreamQuery},
    read_index::by_lease,
};
use alloy::primitives::Bytes;
use futures::future::{Either, select};
use praline_chain::{
    command::{Command, WireCommand},
    session::Anchor,
};
use praline_types::{LogIndex, MemberId, RequestId};
use std::{sync::Arc, time::Duration};

/// The bytes of a forwarded write that do not count against the memory budget.
const UNCOUNTED: usize = 64 << 10;

impl Router {
    /// Passes a peer's write to the producer for as long as the peer waits. Afterwards the write must not be proposed,
    /// because the client's error says that it did not happen.
    async fn submit_within(
        &self,
        (request, anchor): (RequestId, Option<Anchor>),
        command: Command,
        bytes: usize,
        limit_ms: u64,
    ) -> Submitted {
        let Some(_room) = self.forwarded.reserve(bytes.saturating_sub(UNCOUNTED)) else {
            // The peer tries again.
            return Submitted::NotLeader {
                leader: None,
                may_happen: false,
            };
        };
        tracing::debug!(?request, "received a write from a peer");
        let view = self.log.view();
        if !view.leads() || self.is_out_of_contact(view) {
            return Submitted::NotLeader {
                leader: view.leader.filter(|leader| *leader != self.log.id()),
                may_happen: false,
            };
        }
        let submitted = self.submissions.submit(request, anchor, Arc::new(command));
        let time_is_over = self.environment.sleep(Duration::from_millis(limit_ms));
        // The next leader may refuse the write.
        let lost = Box::pin(self.wait_leader_lost(self.log.id(), view.term));
        match select(Box::pin(submitted), select(time_is_over, lost)).await {
            Either::Left((submitted, _)) => submitted,
            Either::Right(_) => Submitted::NotLeader {
                leader: None,
                may_happen: true,
            },
        }
    }

    /// Returns the names of the networks for which this member has a URL, once it serves chains.
    pub(crate) fn own_networks(&self) -> Vec<String> {
        match &self.shared.chains {
            Some(chains) if chains.is_running() => self.networks.keys().cloned().collect(),
            _ => Vec::new(),
        }
    }

    /// Returns the leader's read index for a peer, or the leader's id.
    async fn read_index(&self) -> Result<LogIndex, Option<MemberId>> {
        if let Some(index) = by_lease(&*self.log, &self.shared) {
            return Ok(index);
        }
        let asked = self.log.read_index().await;
        asked.map_err(|_| self.log.view().leader)
    }

    /// Asks the upstream network for a peer.
    async fn serve_upstream(&self, query: UpstreamQuery) -> Bytes {
        let (response, data) = match self.fetcher.serve(query).await {
            Ok(response) => (Ok(response), None),
            Err(error) => {
                let (error, data) = error.split_data();
                (Err(error), data)
            }
        };
        message::encode(&(Response::Upstream(response), data)).unwrap_or_default()
    }

    async fn serve_applied(&self, index: LogIndex, limit_ms: u64) -> Bytes {
        self.wait_for(&self.shared.applied, index, limit_ms).await;
        let response = Response::Applied(self.shared.applied.applied());
        let pulse = self.shared.contact.get().map(|contact| contact.pulse());
        let memory = self.environment.memory();
        let largest_user = memory.and_then(|memory| memory.largest);
        message::encode(&(response, pulse, memory, largest_user)).unwrap_or_default()
    }

    async fn serve_chain(&self, number: u64, request: Bytes, encoded: &[u8]) -> Bytes {
        let Some(chains) = &self.shared.chains else {
            return Bytes::new();
        };
        if request.is_empty() && *encoded == *message::watch_report(number) {
            chains.watch(&self.shared, number, &*self.environment).await;
            return Bytes::new();
        }
        if !request.is_empty() && self.shared.head().catalogue().get(number).is_none() {
            // The peer may just have created the chain.
            drop(self.caught_up().await);
        }
        chains
            .serve_peer(&self.shared, (number, request), &*self.environment)
            .await
            .unwrap_or_default()
    }

    /// Serves a peer's request.
    pub(crate) async fn serve(&self, encoded: &[u8]) -> Bytes {
        let (request, anchor) = match message::decode_with(encoded) {
            Ok(decoded) => decoded,
            Err(error) => {
                tracing::warn!(%error, "refused a peer's message");
                return message::encode(&Response::ReadIndex(Err(None))).unwrap_or_default();
            }
        };
        let response = match request {
            Request::Write {
                request,
                write,
                limit_ms,
            } => {
                let command = WireCommand::Write(write).into_command();
                Response::Write(
                    self.submit_within((request, anchor), command, encoded.len(), limit_ms)
                        .await,
                )
            }
            Request::Extension {
                request,
                extension,
                limit_ms,
            } => {
                let command = WireCommand::Extension(extension).into_command();
                Response::Write(
                    self.submit_within((request, anchor), command, encoded.len(), limit_ms)
                        .await,
                )
            }
            Request::ReadIndex => {
                let applied = self.shared.last_point();
                let response = Response::ReadIndex(self.read_index().await);
                return message::encode(&(response, applied)).unwrap_or_default();
            }
            Request::Sign { number, hash } => {
                Response::Signed(self.certifier.sign(&self.shared.archive, number, hash))
            }
            Request::ChangeMembers { change, again } => {
                Response::ChangeMembers(self.log.change_members(change, again).await)
            }
            Request::Upstream(query) => return self.serve_upstream(query).await,
            Request::Applied { index, limit_ms } => {
                return self.serve_applied(index, limit_ms).await;
            }
            Request::Server(message) => Response::Server(match self.shared.listener() {
                Some(listener) => listener.respond(message).await,
                None => Bytes::new(),
            }),
            Request::Networks => Response::Networks(self.own_networks()),
            Request::Chain(id, inner) => {
                return self.serve_chain(id, inner, encoded).await;
            }
            Request::ChaosUrls { index, limit_ms } => {
                self.wait_for(&self.shared.applied, index, limit_ms).await;
                Response::ChaosUrls(self.shared.chaos_urls.alive())
            }
            Request::Observer {
                message,
                index,
                limit_ms,
            } => Response::Observer(self.serve_observer(message, index, limit_ms).await),
        };
        message::encode(&response).unwrap_or_default()
    }
}
