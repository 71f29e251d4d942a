//! Asks the servers of a network in turn, and chooses among their answers by their [`Worth`].

use super::{Client, fault::asks_for_less, rpc::Endpoint, start};
use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use praline_chain::ForkPoint;
use praline_replica::upstream::{UpstreamError, Worth};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

/// The time after which the next server is asked beside a silent one. Clients give up long before a request times out.
const HEAD_START: Duration = Duration::from_secs(4);

impl Client {
    /// Returns the best answer, with the server that gave it. A server without the block of the fork is skipped.
    ///
    /// A refusal counts only if no server does better. A doubtful result first gives the slower servers before it
    /// another [`HEAD_START`].
    pub(crate) async fn try_each<'a, T>(
        &'a self,
        at: Option<ForkPoint>,
        worth: impl Fn(&T) -> Worth,
        ask: impl Fn(Arc<Endpoint>) -> BoxFuture<'a, Result<T, UpstreamError>>,
    ) -> Result<(T, Arc<Endpoint>), UpstreamError> {
        let (ask, endpoints) = (&ask, &self.endpoints()?);
        let attempt = |place: usize| async move {
            let endpoint = &endpoints[place];
            if let Some(at) = at.filter(|_| endpoints.len() > 1)
                && let Err(error) = start::check(endpoint, at).await
            {
                tracing::warn!(host = %endpoint.url, %error, "skipping a server of the upstream network");
                return (place, Err(error));
            }
            (place, ask(Arc::clone(endpoint)).await)
        };
        let (mut unasked, mut running, mut silent) =
            (0..endpoints.len(), FuturesUnordered::new(), BTreeSet::new());
        let (mut doubtful, mut refusals) = (None, BTreeMap::new());
        let mut failure = UpstreamError::Failed("it is slow to respond".to_owned());
        let (winner, answer) = loop {
            if let Some(place) = doubtful.is_none().then(|| unasked.next()).flatten() {
                running.push(attempt(place));
                silent.insert(place);
            }
            let (place, answer) = match (
                tokio::time::timeout(HEAD_START, running.next()).await,
                doubtful.take(),
            ) {
                (Ok(Some(answered)), kept) => {
                    doubtful = kept;
                    answered
                }
                (_, Some(kept)) => break kept,
                (Ok(None), None) => return Err(refusals.into_values().next().unwrap_or(failure)),
                (Err(_), None) => continue,
            };
            silent.remove(&place);
            let is_first = silent.first().is_none_or(|first| place < *first);
            match answer {
                Ok(result) if worth(&result) == Worth::Doubtful && !is_first => {
                    doubtful = doubtful.or(Some((place, Ok(result))));
                }
                Err(error @ UpstreamError::Failed(_)) => failure = error,
                // The caller divides a search that is too large. A fallback might return only the part that it has.
                Err(error)
                    if Worth::of_error(&error) == Worth::Refusal
                        && !(is_first && asks_for_less(&error)) =>
                {
                    refusals.insert(place, error);
                }
                answer => break (place, answer),
            }
        };
        // A server that has refused one method may be the best one for others.
        let failed: Vec<_> = (0..winner)
            .filter(|place| !refusals.contains_key(place))
            .map(|place| &endpoints[place])
            .collect();
        self.demote(&failed, &failure);
        answer.map(|result| (result, Arc::clone(&endpoints[winner])))
    }

    /// Moves servers that have failed behind the others, so that they delay one request and not each.
    fn demote(&self, failed: &[&Arc<Endpoint>], error: &UpstreamError) {
        let Some(first) = failed.first() else { return };
        let has_failed =
            |endpoint: &Arc<Endpoint>| failed.iter().any(|other| Arc::ptr_eq(other, endpoint));
        self.change(|endpoints| {
            if endpoints.list.first().is_some_and(has_failed) {
                tracing::warn!(host = %first.url, %error, "a server of the upstream network has failed; the next one is asked first from now on");
                endpoints.list.sort_by_key(has_failed);
            }
        });
    }
}
