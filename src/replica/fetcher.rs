//! Fetches state from the upstream network of a fork.
//!
//! Fetched values go into the log, so that all members, restarts and replays share one request. A member without a
//! working URL proxies through its peers.

mod failover;
mod fetches;
mod pooled;
mod responses;

use crate::{
    api::WriteError,
    environment::Environment,
    log::ReplicatedLog,
    message::{self, UpstreamQuery, UpstreamResponse},
    shared::Shared,
    upstream::{ForkTarget, Upstream, UpstreamError, Worth, find_base, with_first_facts},
};
use alloy::primitives::{U64, keccak256};
use futures::future::join_all;
use praline_chain::ForkRecord;
use praline_chain::{
    Chain, ForkBase, ForkPoint, Rejection,
    command::Write,
    facts::{Certainty, FACTS_BYTES_MAX, FactKey, Facts},
};
use praline_types::MemberId;
use responses::ResponseCache;
use std::{collections::BTreeSet, sync::Arc, time::Duration};

pub(crate) use failover::LastServer;
pub(crate) use fetches::Fetches;
pub(crate) use pooled::Pooled;

/// The timeout of a request that is proxied through a peer.
const MEMBER_LIMIT: Duration = Duration::from_mins(1);

/// Reads the upstream network, through this member's connection or through its peers.
#[derive(Clone, Debug)]
pub(crate) struct Fetcher {
    pub(crate) own: Option<Arc<dyn Upstream>>,
    pub(crate) log: Arc<dyn ReplicatedLog>,
    pub(crate) shared: Arc<Shared>,
    pub(crate) responses: Arc<ResponseCache>,
    pub(crate) last_server: Arc<LastServer>,
    pub(crate) environment: Arc<dyn Environment>,
    pub(crate) fetches: Fetches,
    pub(crate) pooled: Pooled,
}

/// Restores the URL of a connection on drop, if a fork has changed it.
struct UndoOnDrop<'a>(Option<(&'a dyn Upstream, ForkPoint)>);

impl Drop for UndoOnDrop<'_> {
    fn drop(&mut self) {
        if let Some((own, at)) = self.0 {
            own.undo_base(at);
        }
    }
}

impl Fetcher {
    /// Creates the fetcher of a chain. A branch reaches the upstream network as its `parent` does, also through other
    /// members.
    pub(crate) fn new(
        own: Option<Arc<dyn Upstream>>,
        parent: Option<&Self>,
        log: &Arc<dyn ReplicatedLog>,
        shared: Arc<Shared>,
        environment: Arc<dyn Environment>,
    ) -> Self {
        Self {
            own: own.or_else(|| parent?.own.clone()),
            log: parent.map_or(log, |parent| &parent.log).clone(),
            shared,
            responses: parent.map_or_default(|parent| parent.responses.clone()),
            last_server: parent.map_or_default(|parent| parent.last_server.clone()),
            environment,
            fetches: Fetches::default(),
            pooled: Pooled::default(),
        }
    }

    /// Returns this member's own connection, if it has a URL.
    fn own(&self) -> Option<&Arc<dyn Upstream>> {
        self.own.as_ref().filter(|own| own.host().is_some())
    }

    /// Serves a query with this member's own connection. The call fails without a URL.
    pub(crate) async fn serve(
        &self,
        query: UpstreamQuery,
    ) -> Result<UpstreamResponse, UpstreamError> {
        let own = self.own().ok_or(UpstreamError::NoUrl)?;
        Ok(match query {
            UpstreamQuery::Facts(at, keys) => UpstreamResponse::Facts(own.facts(at, keys).await?),
            UpstreamQuery::Retired(..) => return Err(UpstreamError::NoUrl),
            UpstreamQuery::Call(at, method, params) => {
                UpstreamResponse::Call(own.call(at, method, params).await?)
            }
            // The client that set the URL is not authenticated here, and the new host would receive this member's keys.
            UpstreamQuery::SetUrl(_) if own.sends_keys_anywhere() => {
                return Err(UpstreamError::NoUrl);
            }
            UpstreamQuery::SetUrl(url) => {
                own.set_url(url, self.fork_point()).await?;
                UpstreamResponse::SetUrl
            }
            UpstreamQuery::FirstBase(block) => self.own_base(block).await?,
            UpstreamQuery::Base(at, block) => {
                // Any forwarded call checks that this member's URL leads to the network of the fork.
                own.call(at, "eth_chainId".to_owned(), "[]".to_owned())
                    .await?;
                self.own_base(block).await?
            }
        })
    }

    /// Finds a block for a new fork with this member's own connection.
    async fn own_base(&self, block: Option<String>) -> Result<UpstreamResponse, UpstreamError> {
        let own = self.own().ok_or(UpstreamError::NoUrl)?;
        let base = find_base(&**own, block_target(block), &self.shared.head()).await?;
        Ok(UpstreamResponse::Base(Box::new(base)))
    }

    /// Returns the block from which this node's chain forks, if it does.
    pub(crate) fn fork_point(&self) -> Option<ForkPoint> {
        self.shared.head().fork().map(|fork| fork.point())
    }

    /// Sends another URL to all members. The URL is a secret, so it is not in the log, and a member that is down keeps
    /// the URL of its config.
    pub(crate) async fn set_url(&self, url: String) -> Result<(), UpstreamError> {
        let own = self.own.as_ref().ok_or(UpstreamError::NoUrl)?;
        own.set_url(url.clone(), self.fork_point()).await?;
        let request = message::encode(&message::Request::Upstream(UpstreamQuery::SetUrl(url)));
        let request = request.map_err(|error| UpstreamError::Failed(error.to_string()))?;
        let others = self.others().into_iter();
        let calls = others.map(|id| self.log.call(id, request.clone(), MEMBER_LIMIT));
        // Ignore failures: a member without a working URL proxies through its peers.
        let _ = join_all(calls).await;
        Ok(())
    }

    /// Returns the members that can be reached.
    pub(crate) fn others(&self) -> Vec<MemberId> {
        let members = self.log.status().membership.members.into_keys();
        let own_id = self.log.id();
        members
            .filter(|id| *id != own_id && self.log.reachable(*id))
            .collect()
    }

    pub(crate) async fn facts(
        &self,
        at: ForkPoint,
        keys: Vec<FactKey>,
    ) -> Result<Facts, UpstreamError> {
        if keys.is_empty() {
            return Ok(Facts::default());
        }
        match self.query(at, UpstreamQuery::Facts(at, keys)).await? {
            UpstreamResponse::Facts(facts) => Ok(self.with_marked_precompiles(facts)),
            _ => Err(unexpected_response()),
        }
    }

    /// Marks the network's own precompiles, and warns, because a contract may hide their errors.
    fn with_marked_precompiles(&self, mut facts: Facts) -> Facts {
        if let Some(fork) = self.shared.head().fork() {
            for message in fork.mark_own_precompiles(&mut facts) {
                tracing::warn!("{message}");
            }
        }
        facts
    }

    /// Returns the present fork with all its facts, if an offline cluster can serve `target` with
    /// it.
    pub(crate) fn offline_fork(&self, target: &ForkTarget) -> Option<ForkRecord> {
        let record = self
            .shared
            .head()
            .fork_record()
            .filter(|_| target.url.is_none())?;
        let point = record.base.point();
        let is_same = |block: &str| {
            block.parse() == Ok(point.hash) || block.parse() == Ok(U64::from(point.number))
        };
        target
            .block
            .as_deref()
            .is_none_or(is_same)
            .then_some(record)
    }

    /// Forwards a call to the upstream network. It must concern blocks up to the fork, because its response is cached.
    pub(crate) async fn call(
        &self,
        method: String,
        params: String,
    ) -> Result<String, UpstreamError> {
        let at = self.fork_point().ok_or(UpstreamError::NoUrl)?;
        let (query, source) = ((method, params), self.source(at));
        if let Some(response) = self.responses.get(source, &query) {
            return Ok(response);
        }
        let (method, params) = query.clone();
        let count_untrusted = || self.own().map(|own| own.untrusted_answers());
        let untrusted = count_untrusted();
        match self
            .query(at, UpstreamQuery::Call(at, method, params))
            .await?
        {
            UpstreamResponse::Call(json) => {
                // This member would not notice that another one changes its provider.
                let is_own = self.last_server.of(at) == Some(self.log.id());
                if is_own
                    && count_untrusted() == untrusted
                    && Worth::of_result(&query.0, &json, at) == Worth::Final
                {
                    self.responses.insert(source, query, &json);
                }
                Ok(json)
            }
            _ => Err(unexpected_response()),
        }
    }

    /// Returns what remembered responses depend on: the block, the providers, and the last reset. A dev chain may have
    /// changed by then under the same hash.
    fn source(&self, at: ForkPoint) -> alloy::primitives::B256 {
        let providers = self.own().map_or_default(|own| own.providers());
        keccak256(
            [
                at.hash,
                providers,
                self.shared.head().instance_id(at.hash, 0),
            ]
            .concat(),
        )
    }

    /// Fetches facts. If some guessed keys are cached, only their facts are returned: with those,
    /// the run may not reach the others.
    pub(crate) async fn fetch(
        &self,
        keys: Vec<FactKey>,
        certainty: Certainty,
    ) -> Result<Facts, WriteError> {
        let chain = self.shared.head();
        let at = chain.fork().ok_or(UpstreamError::NoUrl)?.point();
        let wanted = Vec::from_iter(with_accounts(&chain, keys));
        if certainty == Certainty::Guessed
            && let Some(own) = self.own()
        {
            let cached = own.cached_facts(at, wanted.clone()).await;
            if is_progress(&chain, &cached) {
                return Ok(self.with_marked_precompiles(cached));
            }
        }
        self.facts(at, wanted.clone()).await.map_err(|error| {
            WriteError::Rejected(Rejection::Upstream {
                reason: error.to_string(),
                keys: wanted,
            })
        })
    }

    /// Prepares a fork: finds the block and reads the facts for its first blocks.
    pub(crate) async fn base(&self, target: ForkTarget) -> Result<Arc<ForkBase>, UpstreamError> {
        let chain = self.shared.head();
        // Any member can read another block of the same network, and the first one for a member without a URL.
        let at = self.fork_point();
        if target == block_target(target.block.clone()) && (at.is_some() || self.own().is_none()) {
            let query = match at {
                Some(at) => UpstreamQuery::Base(at, target.block),
                None => UpstreamQuery::FirstBase(target.block),
            };
            let response = self.query(at, query).await?;
            let UpstreamResponse::Base(base) = response else {
                return Err(unexpected_response());
            };
            return with_first_facts(&chain, *base, |at, keys| self.facts(at, keys)).await;
        }
        let own = self.own.as_ref().ok_or(UpstreamError::NoUrl)?;
        let has_url = target.url.is_some();
        let base = find_base(&**own, target, &chain).await?;
        // The guard also restores the URL if the client disconnects before the facts are read.
        let mut undo = UndoOnDrop(has_url.then(|| (&**own, base.point())));
        let found = with_first_facts(&chain, base, |at, keys| own.facts(at, keys)).await?;
        undo.0 = None;
        Ok(found)
    }

    /// Restores the URL from before [`Self::base`], because the fork at this block failed.
    pub(crate) fn undo_base(&self, at: ForkPoint) {
        if let Some(own) = self.own.as_ref() {
            own.undo_base(at);
        }
    }
}

/// Returns the target that names only a block.
fn block_target(block: Option<String>) -> ForkTarget {
    ForkTarget {
        block,
        ..ForkTarget::default()
    }
}

fn unexpected_response() -> UpstreamError {
    UpstreamError::Failed("a member answered another request".to_owned())
}

/// Adds the accounts of slots, and removes known keys.
fn with_accounts(chain: &Chain, keys: Vec<FactKey>) -> BTreeSet<FactKey> {
    let account_of = |key: &FactKey| match key {
        FactKey::Slot(address, _) => Some(FactKey::Account(*address)),
        _ => None,
    };
    let accounts: Vec<_> = keys.iter().filter_map(account_of).collect();
    let all = accounts.into_iter().chain(keys);
    all.filter(|key| chain.state().lacks(key)).collect()
}

/// Returns whether a chain can use any of these facts, which it lacks. A slot needs its account.
pub(crate) fn is_progress(chain: &Chain, facts: &Facts) -> bool {
    let mut owners = facts.slots.iter().map(|slot| FactKey::Account(slot.0));
    !facts.accounts.is_empty()
        || !facts.block_hashes.is_empty()
        || owners.any(|owner| !chain.state().lacks(&owner))
}

/// Divides facts into writes that fit into log entries.
pub(crate) fn writes(lists: Vec<Facts>) -> Vec<Write> {
    let mut parts: Vec<Facts> = Vec::new();
    let lists = lists
        .into_iter()
        .flat_map(|facts| facts.split(FACTS_BYTES_MAX / 2));
    for facts in lists.filter(|facts| !facts.is_empty()) {
        match parts.last_mut() {
            Some(last) if last.size() + facts.size() < FACTS_BYTES_MAX / 2 => last.extend(facts),
            _ => parts.push(facts),
        }
    }
    parts
        .into_iter()
        .map(|facts| Write::Facts(Arc::new(facts)))
        .collect()
}
