//! Determines which protocol versions the members run.
//!
//! A member must stop at an entry that it cannot decode. So entries of a new version are proposed only when no member
//! is known to run an older one. A member that has not responded since this node started is not counted. If it is
//! older, it stops at the new entry and resumes after its upgrade.

use super::{message::Probe, peers::Transport};
use futures::future::join_all;
use openraft::AsyncRuntime;
use parking_lot::Mutex;
use praline_types::MemberId;
use std::{collections::BTreeMap, sync::Arc};

/// The versions that members have announced. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Protocols(Arc<Mutex<BTreeMap<MemberId, u32>>>);

impl Protocols {
    /// Returns those of `members` that run a version below `protocol`. Probes each member that has not announced at
    /// least that version.
    pub(crate) async fn older<RT: AsyncRuntime>(
        &self,
        transport: &dyn Transport,
        members: Vec<MemberId>,
        protocol: u32,
    ) -> Vec<MemberId> {
        let version = |id: &MemberId| self.0.lock().get(id).copied();
        let unknown = members.iter().filter(|id| version(id) < Some(protocol));
        join_all(unknown.map(async |id| {
            if let Some(probe) = Probe::request::<RT>(transport, *id).await {
                // Release 9bdc5ad announces none.
                let announced = probe.details.map_or(0, |details| details.protocol);
                self.0.lock().insert(*id, announced);
            }
        }))
        .await;
        let is_older = |id: &MemberId| version(id).is_some_and(|announced| announced < protocol);
        members.into_iter().filter(is_older).collect()
    }
}

#[cfg(test)]
mod tests;
