//! Reads an upstream network: the block from which a chain forks, and missing parts of its state.
//!
//! ```text
//! lib     the replica's requests           → start: the block with which a fork begins
//!                                          → cache: values of earlier runs → state: keys → calls → facts
//!                                          → flights: keys that other readers are fetching
//!                                          → searches: pages of logs from this run
//! race    which server's answer counts     → outage: whether a failed server is back
//! rpc     sizes of batches, attempts       → batch, fault: one request → http, websocket, proxy
//! ```
//!
//! *Invariants.* State is read by the hash of its block, so that a reorganisation of the upstream network mixes
//! nothing. The URL often holds a key, so messages show only its scheme and host.
//!
//! *Why no library for JSON-RPC.* Providers rate-limit each call of a batch separately, but existing clients retry a
//! batch as a whole.

mod batch;
mod cache;
mod fault;
mod flights;
mod http;
mod outage;
mod pace;
mod proxy;
mod race;
mod rpc;
mod searches;
mod secrets;
mod sourcify;
mod start;
mod state;
#[cfg(test)]
mod tests;
mod url;
mod websocket;

use alloy::primitives::{B256, keccak256};
use cache::Cache;
use futures::future::BoxFuture;
use parking_lot::RwLock;
use praline_chain::{
    ForkBase, ForkChoices, ForkPoint,
    facts::{FactKey, Facts},
};
use praline_replica::upstream::{ForkTarget, HistoryProof, Upstream, UpstreamError, Worth};
use praline_types::memory::{BUDGET, User};
use race::HEAD_START;
use rpc::{Endpoint, Need, RpcCall};
use searches::{Search, Searches};
use sourcify::Sourcify;
use std::{
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::time::timeout;

pub use http::tls_config;
pub use url::{BadUrl, UpstreamUrl};

/// The number of copies that the cache makes of a response on its way to the disk.
const CACHED_COPIES: usize = 3;

/// The options of requests to an upstream network.
#[derive(Clone, PartialEq, Eq)]
pub struct Options {
    /// Headers of each request, as `name: value`. They may hold keys.
    pub headers: Vec<String>,
    /// The number of retries of a request.
    pub retries: u32,
    /// The backoff before the first retry. Each later one is twice as long.
    pub backoff: Duration,
    /// The timeout of a request.
    pub timeout: Duration,
    /// The provider's limit for a second, in its own units; `None`: no limit.
    pub compute_units: Option<u64>,
    /// The minimum interval between requests; `None`: no limit.
    pub request_interval: Option<Duration>,
    /// The cache for later runs.
    pub cache: CacheUse,
    /// The settings of each fork, also of those that `anvil_reset` makes.
    pub choices: ForkChoices,
}

/// The location of the cache.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum CacheUse {
    /// There is no cache.
    #[default]
    None,
    /// In this directory, unless the network says that it is a dev chain: cheats change its state under the same block
    /// hash.
    OfRemotes(PathBuf),
    /// In this directory.
    OfAll(PathBuf),
}

impl std::fmt::Debug for Options {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let headers = self.headers.len();
        write!(f, "Options({headers} headers, {} retries)", self.retries)
    }
}

impl Default for Options {
    fn default() -> Self {
        Self {
            headers: Vec::new(),
            retries: 5,
            backoff: Duration::from_secs(1),
            timeout: Duration::from_secs(45),
            compute_units: Some(330),
            request_interval: None,
            cache: CacheUse::None,
            choices: ForkChoices::default(),
        }
    }
}

/// The client of an upstream network, whose URLs can change.
#[derive(Debug, Default)]
pub struct Client {
    options: Options,
    /// The hosts of the configured URLs.
    hosts: Vec<String>,
    cache: Option<Cache>,
    sourcify: Option<Sourcify>,
    endpoints: RwLock<Endpoints>,
    flights: flights::Flights,
    searches: Searches,
    /// The number of results that a fallback has given, and that may lack something.
    untrusted_answers: AtomicU64,
}

/// The number of pending forks for which the previous servers are kept. More rarely overlap.
const PREVIOUS_MAX: usize = 16;

/// The servers of an upstream network, in the user's order.
#[derive(Clone, Debug, Default)]
struct Endpoints {
    list: Vec<Arc<Endpoint>>,
    /// The servers that each recent fork with a URL replaced, oldest first, for `undo_base`.
    previous: Vec<(ForkPoint, Vec<Arc<Endpoint>>)>,
}

impl Client {
    /// Creates a client. Without a URL, all requests fail until [`Upstream::set_url`]. A later URL is used where an
    /// earlier one fails.
    pub fn new(mut urls: Vec<UpstreamUrl>, options: Options) -> Self {
        let named = urls.iter_mut().map(|url| url.sourcify.take());
        let sourcify = named.fold(None, Option::or).map(|url| Sourcify::new(&url));
        let cache = match &options.cache {
            CacheUse::None => None,
            CacheUse::OfRemotes(dir) | CacheUse::OfAll(dir) => Some(Cache::new(dir.clone())),
        };
        let client = Self {
            hosts: urls.iter().map(ToString::to_string).collect(),
            options,
            cache,
            sourcify,
            ..Self::default()
        };
        let endpoint = |url| Arc::new(Endpoint::new(url, client.options.clone()));
        let list = urls.into_iter().map(endpoint).collect();
        client.change(|endpoints| endpoints.list = list);
        client
    }

    /// Returns an endpoint for a URL from a client. The configured headers may hold keys, so only configured hosts get
    /// them. Without a configured host every URL gets them, and only local clients may name one.
    fn endpoint_of(&self, url: UpstreamUrl) -> Arc<Endpoint> {
        let mut options = self.options.clone();
        if !self.hosts.is_empty() && !self.hosts.contains(&url.to_string()) {
            options.headers.clear();
        }
        let mut endpoint = Endpoint::new(url, options);
        endpoint.may_start_late = false;
        Arc::new(endpoint)
    }

    /// Returns the servers, with those that have failed at the end.
    fn endpoints(&self) -> Result<Vec<Arc<Endpoint>>, UpstreamError> {
        let mut endpoints = self.ranked()?;
        endpoints.sort_by_cached_key(|endpoint| endpoint.outage.is_on());
        Ok(endpoints)
    }

    /// Returns the servers, with the most trusted one first.
    fn ranked(&self) -> Result<Vec<Arc<Endpoint>>, UpstreamError> {
        let endpoints = self.endpoints.read();
        if endpoints.list.is_empty() {
            return Err(UpstreamError::NoUrl);
        }
        Ok(endpoints.list.clone())
    }

    fn change(&self, change: impl FnOnce(&mut Endpoints)) {
        change(&mut self.endpoints.write());
    }

    /// Returns the cache, if it is used for the first server.
    async fn cache(&self) -> Option<&Cache> {
        let first = self.endpoints().ok()?.swap_remove(0);
        let is_excluded =
            matches!(self.options.cache, CacheUse::OfRemotes(_)) && first.is_dev().await;
        self.cache.as_ref().filter(|_| !is_excluded)
    }

    /// Returns the cache, if it may keep what a server has answered.
    async fn cache_for(&self, endpoint: &Endpoint) -> Option<&Cache> {
        let is_excluded = matches!(self.options.cache, CacheUse::OfRemotes(_))
            && endpoint
                .identify()
                .await
                .is_none_or(|identity| identity.is_dev);
        self.cache.as_ref().filter(|_| !is_excluded)
    }

    async fn find(&self, target: ForkTarget) -> Result<ForkBase, UpstreamError> {
        let Some(url) = &target.url else {
            return self
                .try_each(None, |endpoint| {
                    let target = target.clone();
                    Box::pin(async move { start::find(&endpoint, target).await })
                })
                .await
                .map(|(base, _)| base);
        };
        let endpoint = self.endpoint_of(parsed(url)?);
        let base = start::find(&endpoint, target).await?;
        // Facts come from this server from now on.
        self.change(|endpoints| {
            let before = std::mem::replace(&mut endpoints.list, vec![endpoint]);
            if endpoints.previous.len() == PREVIOUS_MAX {
                endpoints.previous.remove(0);
            }
            endpoints.previous.push((base.point(), before));
        });
        Ok(base)
    }

    /// Reads values from the cache, from other readers that are fetching them, or from the network.
    async fn read(&self, at: ForkPoint, keys: Vec<FactKey>) -> Result<Facts, UpstreamError> {
        let (cache, mut flight) = (self.cache().await, self.flights.begin(at.hash));
        let (mut missing, awaited) = flight.claim(keys);
        let (own, mut found, mut likely) = (
            missing.iter().copied().collect(),
            Facts::default(),
            Vec::new(),
        );
        if let Some(cache) = cache {
            (found, missing) = cache.read_facts(at.hash, missing).await;
            if !missing.is_empty() {
                let host = self.host().unwrap_or_default();
                (likely, _) = flight.claim(cache.likely_keys(at.hash, host, missing.clone()).await);
            }
        }
        found.extend(self.read_network(at, missing, &likely).await?);
        let (mut facts, shared) = (flights::selected(&found, &own), awaited.keys());
        flight.land(found);
        let missed = awaited.collect(&mut facts).await;
        facts.extend(self.read_network(at, missed, &[]).await?);
        if let Some(cache) = cache.filter(|_| !shared.is_empty()) {
            // This marks the other readers' guesses as used, so that they are stored.
            cache.read_facts(at.hash, shared).await;
        }
        facts.block = at.hash;
        Ok(facts)
    }

    async fn read_network(
        &self,
        at: ForkPoint,
        wanted: Vec<FactKey>,
        likely: &[FactKey],
    ) -> Result<Facts, UpstreamError> {
        if wanted.is_empty() {
            return Ok(Facts::default());
        }
        let keys = &[&wanted[..], likely].concat();
        let read = self.try_each(Some(at), |endpoint| {
            Box::pin(async move { state::facts(&endpoint, at, keys).await })
        });
        let (facts, endpoint) = read.await?;
        if let Some(cache) = self.cache_for(&endpoint).await {
            cache.add(facts.clone(), wanted).await;
        }
        Ok(facts)
    }

    async fn forward(&self, at: ForkPoint, call: &RpcCall) -> Result<String, UpstreamError> {
        // This method is only forwarded to find out whether the URL works.
        let is_cached = call.method != "eth_chainId";
        // Any other server may be a pruned one, so only this one's answers are kept or looked up.
        let trusted = self.ranked()?.swap_remove(0);
        let key = keccak256(
            [
                &trusted.tag(),
                call.method.as_bytes(),
                call.params.as_bytes(),
            ]
            .concat(),
        );
        let search = Search::of(call, &[&trusted.tag(), at.hash.as_slice()].concat());
        let remember = |response: &str| {
            if let Some(search) = search {
                self.searches.insert(search, response);
            }
        };
        if let Some(logs) = search.and_then(|search| self.searches.get(search)) {
            return Ok(logs);
        }
        if let Some(cache) = self.cache().await.filter(|_| is_cached)
            && let Some(response) = cache.response(at.hash, key).await
        {
            remember(&response);
            return Ok(response);
        }
        let had_failed = trusted.outage.is_on();
        let asked = self.try_each(Some(at), |endpoint| {
            let trusted = Arc::clone(&trusted);
            Box::pin(async move { endpoint.complete_answer(call, at, &trusted).await })
        });
        let (response, endpoint) = asked.await?;
        let response = response?;
        if !Arc::ptr_eq(&endpoint, &trusted) {
            // Behind a load balancer, the proof may come from another node than the list. So the
            // list is not kept, and the first server is preferred as soon as it is back.
            let may_have_gaps = HistoryProof::is_needed(&call.method, &response);
            self.untrusted_answers
                .fetch_add(may_have_gaps.into(), Relaxed);
            if may_have_gaps
                && had_failed
                && trusted.works_now().await
                && let Ok(Ok(Ok(own))) =
                    timeout(HEAD_START, trusted.complete_answer(call, at, &trusted)).await
            {
                trusted.outage.end();
                return Ok(own);
            }
            return Ok(response);
        }
        remember(&response);
        if is_cached
            && Worth::of_result(&call.method, &response, at) == Worth::Final
            && let Some(cache) = self.cache_for(&endpoint).await
            && let Ok(_memory) = BUDGET.reserve(User::Responses, CACHED_COPIES * response.len())
        {
            cache.add_response(at.hash, key, response.clone()).await;
        }
        Ok(response)
    }

    /// Uses another URL, if it leads to the same network.
    async fn change_url(&self, url: &str, fork: Option<ForkPoint>) -> Result<(), UpstreamError> {
        let endpoint = self.endpoint_of(parsed(url)?);
        if let Some(at) = fork {
            start::check(&endpoint, at).await?;
        }
        self.change(|endpoints| endpoints.list = vec![endpoint]);
        Ok(())
    }
}

fn parsed(url: &str) -> Result<UpstreamUrl, UpstreamError> {
    url.parse()
        .map_err(|error: BadUrl| UpstreamError::Failed(error.to_string()))
}

impl Upstream for Client {
    fn default_chain_id(&self, own: u64, network: u64) -> Option<u64> {
        let chosen = self.options.choices.chain_id_for(network);
        chosen.is_none().then_some(own)
    }

    fn has_sourcify(&self) -> bool {
        self.sourcify.is_some()
    }

    fn ask_sourcify(&self, target: String) -> BoxFuture<'_, Result<Option<String>, UpstreamError>> {
        Box::pin(async move {
            match &self.sourcify {
                Some(sourcify) => sourcify.get(&target).await,
                None => Ok(None),
            }
        })
    }

    fn providers(&self) -> B256 {
        let tags: Vec<_> = self
            .endpoints
            .read()
            .list
            .iter()
            .map(|endpoint| endpoint.tag())
            .collect();
        keccak256(tags.concat())
    }

    fn untrusted_answers(&self) -> u64 {
        self.untrusted_answers.load(Relaxed)
    }

    fn instance_at(&self, url: String) -> BoxFuture<'_, Option<B256>> {
        Box::pin(async move {
            self.endpoint_of(parsed(&url).ok()?)
                .identify()
                .await?
                .instance
        })
    }

    fn uses(&self, url: &str) -> bool {
        let endpoints = self.endpoints.read();
        parsed(url).is_ok_and(|url| endpoints.list.iter().any(|endpoint| endpoint.url == url))
    }

    fn host(&self) -> Option<String> {
        let endpoints = self.endpoints().ok()?;
        Some(endpoints.first()?.url.to_string())
    }

    fn secret_url(&self) -> Option<String> {
        let endpoints = self.endpoints().ok()?;
        Some(endpoints.first()?.url.with_secrets())
    }

    fn sends_keys_anywhere(&self) -> bool {
        self.hosts.is_empty() && !self.options.headers.is_empty()
    }

    fn retry_backoff(&self) -> Duration {
        self.options.backoff
    }

    fn set_url(
        &self,
        url: String,
        fork: Option<ForkPoint>,
    ) -> BoxFuture<'_, Result<(), UpstreamError>> {
        Box::pin(async move { self.change_url(&url, fork).await })
    }

    fn base(&self, target: ForkTarget) -> BoxFuture<'_, Result<ForkBase, UpstreamError>> {
        Box::pin(self.find(target))
    }

    fn undo_base(&self, at: ForkPoint) {
        self.change(|endpoints| {
            let Endpoints { list, previous } = endpoints;
            let Some(index) = previous.iter().rposition(|(point, _)| *point == at) else {
                return;
            };
            let (_, before) = previous.remove(index);
            // If a later fork is undone as well, it restores these servers.
            let after = previous.get_mut(index).map_or(list, |(_, after)| after);
            *after = before;
        });
    }

    fn facts(
        &self,
        at: ForkPoint,
        keys: Vec<FactKey>,
    ) -> BoxFuture<'_, Result<Facts, UpstreamError>> {
        Box::pin(self.read(at, keys))
    }

    fn cached_facts(&self, at: ForkPoint, keys: Vec<FactKey>) -> BoxFuture<'_, Facts> {
        Box::pin(async move {
            match self.cache().await {
                Some(cache) => cache.read_facts(at.hash, keys).await.0,
                None => Facts::default(),
            }
        })
    }

    fn call(
        &self,
        at: ForkPoint,
        method: String,
        params: String,
    ) -> BoxFuture<'_, Result<String, UpstreamError>> {
        let call = RpcCall {
            method,
            params,
            need: Need::Value,
        };
        Box::pin(async move { self.forward(at, &call).await })
    }
}
