//! Asks the servers of a network in turn, and chooses among their answers.
//!
//! A server that has failed is asked last. Only complete results take part in the race, so its
//! timers and its order decide how soon an answer comes, and never what it contains.

use super::{Client, outage::probe_if_due, rpc::Endpoint, start};
use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use praline_chain::ForkPoint;
use praline_replica::upstream::UpstreamError;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};
use tokio::time::timeout;

/// The time after which the next server is asked beside a silent one. Clients give up long before
/// a request times out.
pub(crate) const HEAD_START: Duration = Duration::from_secs(4);

impl Client {
    /// Returns the first answer, with the server that gave it. A server without the block of the
    /// fork is skipped. `ask` wraps an error in `Ok` if no other server should be waited for.
    pub(crate) async fn try_each<'a, T>(
        &'a self,
        at: Option<ForkPoint>,
        ask: impl Fn(Arc<Endpoint>) -> BoxFuture<'a, Result<T, UpstreamError>>,
    ) -> Result<(T, Arc<Endpoint>), UpstreamError> {
        let (ask, ranked) = (&ask, &self.ranked()?);
        let attempt = |rank: usize| async move {
            let endpoint = &ranked[rank];
            if let Some(at) = at.filter(|_| ranked.len() > 1)
                && let Err(error) = start::check(endpoint, at).await
            {
                if !endpoint.outage.is_on() {
                    tracing::warn!(host = %endpoint.url, %error, "skipping a server of the upstream network");
                }
                return (rank, Err(error));
            }
            (rank, ask(Arc::clone(endpoint)).await)
        };
        let mut unasked: Vec<usize> = (0..ranked.len()).collect();
        unasked.sort_by_cached_key(|rank| ranked[*rank].outage.is_on());
        let (mut running, mut silent) = (FuturesUnordered::new(), BTreeSet::new());
        let (mut errors, mut unasked) = (BTreeMap::new(), unasked.into_iter());
        let (winner, answer) = loop {
            let answered = if let Some(rank) = unasked.next() {
                silent.insert(rank);
                running.push(attempt(rank));
                tokio::select! {
                    biased;
                    _ = timeout(HEAD_START, ranked[rank].failed_again.notified()) => continue,
                    answered = running.next() => answered,
                }
            } else {
                running.next().await
            };
            let Some((rank, answer)) = answered else {
                return Err(combined(errors, ranked));
            };
            silent.remove(&rank);
            match answer {
                Ok(answer) => break (rank, answer),
                Err(error) => errors.insert(rank, error),
            };
        };
        ranked[winner].outage.end();
        let slow = UpstreamError::Failed("it has not answered in time".to_owned());
        errors.extend(silent.range(..winner).map(|rank| (*rank, slow.clone())));
        // A server that has refused one method may be the best one for others.
        for (rank, error) in errors {
            if error.refusal().is_none() && ranked[rank].outage.begin() {
                tracing::warn!(host = %ranked[rank].url, %error, "a server of the upstream network has failed; the others are asked first until it is back");
            }
        }
        for rank in unasked.filter(|rank| *rank < winner) {
            probe_if_due(&ranked[rank], at);
        }
        Ok((answer, Arc::clone(&ranked[winner])))
    }
}

/// Returns the error that names each server. It has the code of the most trusted refusal, if there
/// is one, because clients and the division of searches go by that.
fn combined(errors: BTreeMap<usize, UpstreamError>, ranked: &[Arc<Endpoint>]) -> UpstreamError {
    let named = errors.iter().map(|(rank, error)| match error.refusal() {
        Some(message) if errors.len() > 1 => format!("{message} ({})", ranked[*rank].url),
        _ => error.to_string(),
    });
    let all = named.collect::<Vec<_>>().join("; ");
    match errors.into_values().find(|error| error.refusal().is_some()) {
        Some(UpstreamError::Refused { code, .. }) => UpstreamError::Refused { code, message: all },
        Some(UpstreamError::RefusedWithData { code, data, .. }) => UpstreamError::RefusedWithData {
            code,
            message: all,
            data,
        },
        _ => UpstreamError::Failed(all),
    }
}
