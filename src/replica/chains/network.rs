//! Shows a named chain its upstream network by the operator's name. Its clients neither see nor change the URL.

use super::ledger::Ledger;
use crate::upstream::{ForkTarget, Upstream, UpstreamError};
use futures::future::{BoxFuture, FutureExt as _, TryFutureExt as _, ready};
use praline_chain::{
    ForkBase, ForkPoint,
    catalogue::{MAIN, Recipe},
    facts::{FactKey, Facts},
};
use std::{sync::Arc, time::Duration};

/// What the errors of an upstream client recommend for a URL that fails.
const MAIN_REMEDY: &str = "`--fork-url`, `anvil_setRpcUrl`";

/// The greatest chain id that wallets accept.
const WALLET_CHAIN_ID_MAX: u64 = 4_503_599_627_370_476;

/// A named network, with a chain's own choices for its forks.
#[derive(Debug)]
pub(super) struct Network {
    inner: Arc<dyn Upstream>,
    label: String,
    recipe: Recipe,
    /// The ledger with the chain's number in it.
    account: (Arc<Ledger>, u64),
}

impl Network {
    pub(super) fn new(
        inner: Arc<dyn Upstream>,
        recipe: &Recipe,
        account: (Arc<Ledger>, u64),
    ) -> Self {
        Self {
            inner,
            label: format!(
                "the network `{}`",
                recipe.network.as_deref().unwrap_or_default()
            ),
            recipe: recipe.clone(),
            account,
        }
    }

    fn count(&self, calls: usize) {
        let (ledger, number) = &self.account;
        ledger.change(*number, |account| {
            account.cost.upstream_calls += calls as u64;
        });
    }

    /// Returns where the operator sets the network's URL.
    fn remedy(&self) -> &'static str {
        match self.recipe.network.as_deref() {
            Some(MAIN) => "the main chain's `--fork-url`",
            _ => "`--networks`, or `[networks]` in the config",
        }
    }

    fn hiding<'a, T: Send + 'a>(
        &'a self,
        request: BoxFuture<'a, Result<T, UpstreamError>>,
    ) -> BoxFuture<'a, Result<T, UpstreamError>> {
        let hidden = |mut error| {
            match &mut error {
                UpstreamError::Failed(message)
                | UpstreamError::Refused { message, .. }
                | UpstreamError::RefusedWithData { message, .. } => {
                    *message =
                        without_urls(message, &self.label).replace(MAIN_REMEDY, self.remedy());
                }
                UpstreamError::NoUrl => {}
            }
            error
        };
        request.map_err(hidden).boxed()
    }
}

/// Replaces each word that has a URL, and keeps the punctuation behind it.
fn without_urls(message: &str, label: &str) -> String {
    let hide = |word: &str| match word.trim_end_matches([':', ',', ';', '.']) {
        url if url.contains("://") => [label, &word[url.len()..]].concat(),
        _ => word.to_owned(),
    };
    message.split(' ').map(hide).collect::<Vec<_>>().join(" ")
}

impl Upstream for Network {
    fn host(&self) -> Option<String> {
        self.inner.host().map(|_| self.label.clone())
    }

    fn providers(&self) -> alloy::primitives::B256 {
        self.inner.providers()
    }

    fn retry_backoff(&self) -> Duration {
        self.inner.retry_backoff()
    }

    fn set_url(
        &self,
        _url: String,
        _fork: Option<ForkPoint>,
    ) -> BoxFuture<'_, Result<(), UpstreamError>> {
        ready(Err(UpstreamError::NoUrl)).boxed()
    }

    fn default_chain_id(&self, own: u64, network: u64) -> Option<u64> {
        if self.recipe.chain_id.is_some() {
            return None;
        }
        let own = self.inner.default_chain_id(own, network)?;
        let joined = format!("{own}{network}").parse().ok();
        Some(
            joined
                .filter(|id| *id <= WALLET_CHAIN_ID_MAX)
                .unwrap_or(own),
        )
    }

    fn base(&self, target: ForkTarget) -> BoxFuture<'_, Result<ForkBase, UpstreamError>> {
        self.count(1);
        self.hiding(self.inner.base(ForkTarget {
            url: None,
            chain_id: self.recipe.chain_id,
            hardfork: self.recipe.hardfork,
            ..target
        }))
    }

    fn facts(
        &self,
        at: ForkPoint,
        keys: Vec<FactKey>,
    ) -> BoxFuture<'_, Result<Facts, UpstreamError>> {
        self.count(keys.len());
        self.hiding(self.inner.facts(at, keys))
    }

    fn cached_facts(&self, at: ForkPoint, keys: Vec<FactKey>) -> BoxFuture<'_, Facts> {
        self.inner.cached_facts(at, keys)
    }

    fn call(
        &self,
        at: ForkPoint,
        method: String,
        params: String,
    ) -> BoxFuture<'_, Result<String, UpstreamError>> {
        self.count(1);
        self.hiding(self.inner.call(at, method, params))
    }
}
