//! Asks the servers of a network in turn, and chooses among their answers.
//!
//! Availability decides who is asked first: a server that has failed waits at the end. Trust
//! decides whose answer counts, and always follows a server's *rank* in the user's list.

use super::{Client, fault::asks_for_less, outage::probe_if_due, rpc::Endpoint, start};
use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use praline_chain::ForkPoint;
use praline_replica::upstream::{UpstreamError, Worth};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

/// The time after which the next server is asked beside a silent one. Clients give up long before
/// a request times out.
pub(crate) const HEAD_START: Duration = Duration::from_secs(4);

/// What a result from a fallback may lack, from the best case to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Gaps {
    /// Every server that has the result gives the same one.
    None,
    /// It is a list, from which a pruned node leaves out items without a sign.
    Possible,
    /// It is [doubtful](Worth::Doubtful).
    Likely,
}

impl Client {
    /// Returns the best answer, with the server that gave it. A server without the block of the
    /// fork is skipped.
    ///
    /// A refusal counts only if no server does better. A fallback's result that may have gaps first
    /// gives the servers that could do better another [`HEAD_START`].
    pub(crate) async fn try_each<'a, T>(
        &'a self,
        at: Option<ForkPoint>,
        gaps_of: impl Fn(&T) -> Gaps,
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
        let (mut candidates, mut errors) = (BTreeMap::new(), BTreeMap::new());
        let (winner, answer) = loop {
            let best = candidates.keys().next().copied();
            let may_do_better =
                |rank: &usize| best.is_none_or(|best| (Gaps::Possible, *rank) < best);
            if let Some(next) = unasked.iter().position(may_do_better) {
                silent.insert(unasked[next]);
                running.push(attempt(unasked.remove(next)));
            }
            let is_open = silent.iter().any(may_do_better);
            let answered = if is_open {
                tokio::time::timeout(HEAD_START, running.next())
                    .await
                    .ok()
                    .flatten()
            } else {
                None
            };
            let Some((rank, answer)) = answered else {
                match candidates.pop_first() {
                    Some(((_, rank), result)) => break (rank, Ok(result)),
                    None if is_open => continue,
                    None => return Err(combined(errors, ranked)),
                }
            };
            silent.remove(&rank);
            match answer {
                Ok(result) if rank > 0 && gaps_of(&result) > Gaps::None => {
                    candidates.insert((gaps_of(&result), rank), result);
                }
                // The caller divides a search that is too large for the most trusted server that
                // responds. A fallback might return only the part that it has.
                Err(error) if asks_for_less(&error) && may_win_alone(rank, &silent, best) => {
                    break (rank, Err(error));
                }
                Err(error) if Worth::of_error(&error) == Worth::Refusal => {
                    errors.insert(rank, error);
                }
                answer => break (rank, answer),
            }
        };
        ranked[winner].outage.end();
        let slow = UpstreamError::Failed("it is slow to respond".to_owned());
        errors.extend(silent.range(..winner).map(|rank| (*rank, slow.clone())));
        // A server that has refused one method may be the best one for others.
        for (rank, error) in errors {
            if error.refusal().is_none() && ranked[rank].outage.begin() {
                tracing::warn!(host = %ranked[rank].url, %error, "a server of the upstream network has failed; the others are asked first until it is back");
            }
        }
        for rank in unasked.into_iter().filter(|rank| *rank < winner) {
            probe_if_due(&ranked[rank], at);
        }
        answer.map(|result| (result, Arc::clone(&ranked[winner])))
    }
}

/// Returns whether no more trusted server has answered, or is still being waited for.
fn may_win_alone(rank: usize, silent: &BTreeSet<usize>, best: Option<(Gaps, usize)>) -> bool {
    silent.range(..rank).next().is_none() && best.is_none_or(|(_, other)| rank < other)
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
