//! Sends an upstream query to the members in turn, until one of them has a URL that works.
//!
//! The member that has served the last query of this fork comes first, then this member, then the others. A member
//! that is not known to work gets [`HEDGE_DELAY`] before the next one is asked, too. So a URL that hangs delays one
//! query, not each query by all its timeouts.
//!
//! The first member that has a URL, beginning with this one, is trusted. Any other member's
//! provider is a fallback, and must prove that its answer is complete.

use super::{Fetcher, MEMBER_LIMIT, unexpected_response};
use crate::{
    message::{self, UpstreamQuery, UpstreamResponse},
    upstream::{HistoryProof, UpstreamError, Worth},
};
use futures::{
    FutureExt as _, StreamExt as _,
    future::{Either, pending, select},
    stream::FuturesUnordered,
};
use parking_lot::Mutex;
use praline_chain::ForkPoint;
use praline_types::MemberId;
use std::{collections::BTreeSet, time::Duration};

/// The time after which a query also goes to the next member.
const HEDGE_DELAY: Duration = Duration::from_secs(3);

/// The member whose URL has last served a fork.
#[derive(Debug, Default)]
pub(crate) struct LastServer {
    member: Mutex<Option<(ForkPoint, MemberId)>>,
    /// The members that have said that they have no URL when last asked.
    without_url: Mutex<BTreeSet<MemberId>>,
    history: HistoryProof,
}

impl LastServer {
    pub(super) fn of(&self, at: ForkPoint) -> Option<MemberId> {
        let last = *self.member.lock();
        last.filter(|(fork, _)| *fork == at).map(|(_, id)| id)
    }
}

impl Fetcher {
    /// Queries the upstream network of the fork at `at`, through another member if this one has no URL that works.
    pub(super) async fn query(
        &self,
        at: impl Into<Option<ForkPoint>>,
        query: UpstreamQuery,
    ) -> Result<UpstreamResponse, UpstreamError> {
        let at = at.into();
        let last_server = at.and_then(|at| self.last_server.of(at));
        let own = self.own().map(|_| self.log.id());
        let others = self.others();
        let mut responding = others.len() + 1;
        let mut members: Vec<MemberId> = own.into_iter().chain(others).collect();
        // The own URL may lead to another network, which a new fork is then meant to take.
        if !matches!(query, UpstreamQuery::Base(..)) {
            members.sort_by_key(|id| Some(*id) != last_server);
        }
        let mut members = members.into_iter();
        let (mut running, mut failure) = (FuturesUnordered::new(), UpstreamError::NoUrl);
        let (mut refusal, mut has_own_failure) = (None, false);
        loop {
            // Most members have the same provider, so a refusal only waits for those that were asked before.
            let next = members.next().filter(|_| refusal.is_none());
            running.extend(next.map(|id| {
                self.ask_for_complete(id, &query)
                    .map(move |result| (id, result))
            }));
            let hedge = if members.len() > 0 && next != last_server {
                self.environment.sleep(HEDGE_DELAY)
            } else {
                pending().boxed()
            };
            let (id, result) = match select(running.next(), hedge).await {
                Either::Left((Some((id, Some(result))), _)) => (id, result),
                Either::Left((Some((_, None)), _)) => {
                    responding -= 1;
                    continue;
                }
                Either::Left((None, _)) => break,
                Either::Right(_) => continue,
            };
            match result {
                Err(UpstreamError::NoUrl) => {}
                // This member's own failure says more than a fallback's.
                Err(UpstreamError::Failed(_)) if has_own_failure => {}
                Err(error @ UpstreamError::Failed(_)) => {
                    has_own_failure = Some(id) == own && matches!(query, UpstreamQuery::Call(..));
                    failure = error;
                }
                // A forwarded call may revert, but a server that refuses to read state does not work.
                Err(error) if matches!(query, UpstreamQuery::Facts(..)) => failure = error,
                Err(error) if Worth::of_error(&error) == Worth::Refusal && !running.is_empty() => {
                    refusal = Some(error);
                }
                // A new block does not show that the URL serves this fork.
                Ok(response @ UpstreamResponse::Base(_)) => return Ok(response),
                result => {
                    *self.last_server.member.lock() = at.map(|at| (at, id));
                    return result;
                }
            }
        }

        // Only if all have responded is the fork offline, so that a reset may stay at its block.
        let may_be_online = responding < self.log.status().membership.members.len()
            && matches!(query, UpstreamQuery::Base(..) | UpstreamQuery::Facts(..));
        Err(match refusal.unwrap_or(failure) {
            error @ UpstreamError::NoUrl if may_be_online => UpstreamError::Failed(format!(
                "a member that may have a URL is down, and apart from it, {error}"
            )),
            error => error,
        })
    }

    /// Sends a query to one member, and fails if it is a fallback whose answer may have gaps.
    async fn ask_for_complete(
        &self,
        id: MemberId,
        query: &UpstreamQuery,
    ) -> Option<Result<UpstreamResponse, UpstreamError>> {
        let response = self.ask(id, query).await;
        if id == self.log.id() {
            return response;
        }
        let is_fallback = {
            let (others, mut without_url) = (self.others(), self.last_server.without_url.lock());
            match &response {
                Some(Err(UpstreamError::NoUrl)) => without_url.insert(id),
                _ => without_url.remove(&id),
            };
            let has_url = |other: &MemberId| *other < id && !without_url.contains(other);
            self.own().is_some() || others.iter().any(has_url)
        };
        if is_fallback
            && let UpstreamQuery::Call(at, method, params) = query
            && let Some(Ok(UpstreamResponse::Call(json))) = &response
        {
            let ask = |method: &'static str, params: serde_json::Value| {
                let query = UpstreamQuery::Call(*at, method.to_owned(), params.to_string());
                let asked = async move {
                    match self.ask(id, &query).await.ok_or(UpstreamError::NoUrl)?? {
                        UpstreamResponse::Call(json) => Ok(json),
                        _ => Err(unexpected_response()),
                    }
                };
                asked.boxed()
            };
            let history = &self.last_server.history;
            if let Err(error) = history.check(&ask, *at, method, params, json).await {
                let reason = format!("the provider of member {id} cannot be used: {error}");
                return Some(Err(UpstreamError::Failed(reason)));
            }
        }
        response
    }

    /// Sends a query to one member. Returns `None` if that does not respond.
    async fn ask(
        &self,
        id: MemberId,
        query: &UpstreamQuery,
    ) -> Option<Result<UpstreamResponse, UpstreamError>> {
        if id == self.log.id() {
            return Some(match query.clone() {
                UpstreamQuery::Base(_, block) => self.own_base(block).await,
                query => self.serve(query).await,
            });
        }
        let request = message::encode(&message::Request::Upstream(query.clone())).ok()?;
        let response = self.log.call(id, request, MEMBER_LIMIT).await.ok()?;
        Some(match message::decode_with(&response) {
            Ok((message::Response::Upstream(result), data)) => {
                result.map_err(|error| error.with_data(data))
            }
            _ => Err(UpstreamError::NoUrl),
        })
    }
}
