//! Gathers the consecutive account cheats of a batch, so that they share one entry of the log.
//!
//! *Invariant.* Each cheat has the result that it would have alone. The shared entry takes effect whole or not at all,
//! and after a refusal each call sends its own.

use super::{Context, writes::until_partition};
use alloy::primitives::Keccak256;
use futures::channel::oneshot;
use parking_lot::Mutex;
use praline_chain::command::{Cheat, Command, Extension, Outcome, Rule};
use praline_replica::api::WriteError;
use praline_types::RequestId;

type Written = Result<Outcome, WriteError>;

/// The cheats that wait for their commit, in the order of their calls.
#[derive(Debug, Default)]
pub(crate) struct GatheredCheats(Mutex<Vec<Waiting>>);

#[derive(Debug)]
struct Waiting {
    cheat: Cheat,
    /// These can only refuse a cheat, so the shared entry can take the rules of all its cheats.
    rules: Vec<Rule>,
    /// The id that it has in all attempts of its request.
    id: Option<RequestId>,
    result: oneshot::Sender<Written>,
}

impl GatheredCheats {
    pub(crate) fn count(&self) -> usize {
        self.0.lock().len()
    }

    /// Adds a cheat, and waits for [`Self::commit`]. `None`: nothing was written, so the call must send the cheat itself.
    pub(super) async fn add(
        &self,
        cheat: Cheat,
        rules: &[Rule],
        id: Option<RequestId>,
    ) -> Option<Written> {
        let (result, received) = oneshot::channel();
        self.0.lock().push(Waiting {
            cheat,
            rules: rules.to_vec(),
            id,
            result,
        });
        received.await.ok()
    }

    /// Writes the cheats, and wakes their calls.
    pub(crate) async fn commit(&self, context: &Context) {
        let waiting = std::mem::take(&mut *self.0.lock());
        if waiting.len() < 2 {
            return;
        }
        let has_key = waiting.iter().any(|call| call.id.is_some());
        let written = if has_key && context.branch.is_none() {
            until_partition(&context.node, write(context, &waiting)).await
        } else {
            write(context, &waiting).await
        };
        match written {
            Ok(None) | Err(WriteError::Rejected(_)) => {}
            written => {
                for call in waiting {
                    drop(call.result.send(written.clone().map(|_| Outcome::Done)));
                }
            }
        }
    }
}

/// Writes one entry; `None` if an earlier attempt has begun to send the cheats one by one.
async fn write(context: &Context, waiting: &[Waiting]) -> Result<Option<Outcome>, WriteError> {
    let extension =
        Extension::AccountCheats(waiting.iter().map(|call| call.cheat.clone()).collect());
    let ids: Vec<_> = waiting.iter().filter_map(|call| call.id).collect();
    let mut rules: Vec<_> = waiting
        .iter()
        .flat_map(|call| call.rules.clone())
        .filter(|rule| !matches!(rule, Rule::Send(_)))
        .collect();
    rules.dedup();
    let command = Command::from(extension).with_rules(rules);
    if ids.is_empty() {
        return context.backend.submit(command, None).await.map(Some);
    }
    let (chain, mut hasher) = (context.backend.read().await?, Keccak256::new());
    for id in &ids {
        if chain.sessions().get(id).is_some() {
            return Ok(None);
        }
        hasher.update(id.0);
    }
    let hash = hasher.finalize();
    let id = RequestId(std::array::from_fn(|index| hash[index]));
    context.backend.submit(command, Some(id)).await.map(Some)
}
