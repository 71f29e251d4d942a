//! Wakes a branch for a request, and gives it the upstream network of the main chain. A value is fetched into the main
//! chain and copied from there, so it is fetched once for all branches, and stored.

use super::Router;
use crate::{
    api::WriteError,
    fetcher::is_progress,
    upstream::{ForkTarget, UpstreamError},
};
use futures::future::{BoxFuture, FutureExt as _};
use praline_chain::{
    Chain, Rejection,
    facts::{Certainty, FactKey, Facts},
};
use std::collections::BTreeSet;

/// Why a branch refuses another URL.
const ONE_URL: &str = "a branch uses the main chain's URL of the live network; change it there";

/// Why a named chain does.
const NO_URL: &str = "a named chain forks the network that it was created with, whose URL only the operator sets; create another chain";

impl Router {
    /// Returns why this chain cannot have another URL, if it cannot.
    fn fixed_url(&self) -> Option<&'static str> {
        let is_named = self.main.as_deref().unwrap_or(self).shared.is_named;
        is_named
            .then_some(NO_URL)
            .or(self.main.as_ref().map(|_| ONE_URL))
    }

    /// Waits for the interval blocks that a branch has missed while it was unused.
    pub(crate) async fn mine_missed(&self) {
        if let Some(branch) = &self.shared.branch {
            let activity = &branch.activity;
            activity.catch_up(&*self.environment, self.timeout_ms).await;
        }
    }

    /// Returns facts for this branch. The future is boxed, because the main chain runs the code that calls it.
    pub(super) fn facts_through<'a>(
        &'a self,
        main: &'a Self,
        keys: Vec<FactKey>,
        certainty: Certainty,
    ) -> BoxFuture<'a, Result<Vec<Facts>, WriteError>> {
        async move {
            let branch = self.shared.head();
            let keys = lacked(&branch, keys);
            let (mut facts, mut unknown) = shared_facts(main, &branch, &keys);
            let has_one_fork = main.fetcher.fork_point() == self.fetcher.fork_point();
            // With the known values, a call may not reach its other keys.
            let is_enough =
                |facts: &Facts| certainty == Certainty::Guessed && is_progress(&branch, facts);
            if has_one_fork && !unknown.is_empty() && !is_enough(&facts) {
                match main.fetch_facts(unknown, certainty).await {
                    // A branch needs no majority.
                    Ok(()) | Err(WriteError::Unavailable(_)) => {}
                    Err(error) => return Err(error),
                }
                (facts, unknown) = shared_facts(main, &branch, &keys);
            }
            let mut lists = vec![facts];
            // The main chain has left the fork, or needs no facts about a storage that it has replaced.
            if !unknown.is_empty() && !is_enough(&lists[0]) {
                lists.push(self.fetcher.fetch(unknown, certainty).await?);
            }
            Ok(lists)
        }
        .boxed()
    }

    /// Refuses to change the URL of the upstream network from a branch, because all chains of the node use it.
    pub(crate) fn check_url_change(&self) -> Result<(), UpstreamError> {
        self.fixed_url().map_or(Ok(()), |reason| {
            Err(UpstreamError::Failed(reason.to_owned()))
        })
    }

    /// Returns the target of a fork. A branch may name the URL that is in use, as scripts for anvil do.
    pub(super) fn allowed_target(&self, target: ForkTarget) -> Result<ForkTarget, Rejection> {
        let (Some(url), Some(reason)) = (&target.url, self.fixed_url()) else {
            return Ok(target);
        };
        if !self.fetcher.own.as_ref().is_some_and(|own| own.uses(url)) {
            // No error of the upstream node, which a client would retry.
            return Err(Rejection::InvalidValue(reason.to_owned()));
        }
        Ok(ForkTarget {
            url: None,
            ..target
        })
    }
}

/// Returns the keys that a chain lacks, with the accounts of slots.
fn lacked(chain: &Chain, keys: Vec<FactKey>) -> BTreeSet<FactKey> {
    let with_account = |key: FactKey| match key {
        FactKey::Slot(address, _) => [FactKey::Account(address), key],
        _ => [key; 2],
    };
    let all = keys.into_iter().flat_map(with_account);
    all.filter(|key| chain.state().lacks(key)).collect()
}

/// Returns the facts that the main chain has about a branch's fork, and the other keys.
fn shared_facts(main: &Router, branch: &Chain, keys: &BTreeSet<FactKey>) -> (Facts, Vec<FactKey>) {
    let main = main.shared.head();
    let point = |chain: &Chain| chain.fork().map(|fork| fork.point());
    match point(&main) {
        Some(at) if Some(at) == point(branch) => main.state().known_facts(at.hash, keys),
        _ => (Facts::default(), keys.iter().copied().collect()),
    }
}
