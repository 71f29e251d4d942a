//! Determines which protocol versions the members run.
//!
//! A member must stop at an entry that it cannot decode. So entries of a new version are proposed only when no member
//! is known to run an older one. A silent member counts with the version with which it was last seen, by this member
//! or by another one. At the upgrade of a member, all others count with its earlier version until they are seen.
//!
//! *Invariant.* The versions are stored and passed on from the time at which one of them is older. In a cluster that
//! has had no older member nothing is stored, and a silent member counts as upgraded.

use super::{
    message::{OLDEST_PROTOCOL, PROTOCOL, Probe},
    peers::Transport,
};
use crate::start::identity::ClusterRecord;
use futures::future::join_all;
use openraft::AsyncRuntime;
use parking_lot::Mutex;
use praline_types::MemberId;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// The protocol of each member.
pub(crate) type Versions = BTreeMap<MemberId, u32>;

/// What a member has stored about the versions of the others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct KnownProtocols {
    /// The protocol that this member ran before an upgrade, until its first start after it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub earlier: Option<u32>,
    /// The protocol with which each member was last seen.
    pub members: BTreeMap<MemberId, u32>,
}

/// The versions of the other members. Clones share them.
#[derive(Clone, Debug)]
pub(crate) struct Protocols {
    known: Arc<Mutex<Versions>>,
    record: Arc<dyn ClusterRecord>,
}

impl Protocols {
    /// Loads the stored versions.
    pub(crate) fn new(record: Arc<dyn ClusterRecord>) -> Self {
        let known = Arc::new(Mutex::new(record.protocols().members));
        Self { known, record }
    }

    /// After an upgrade of this member, gives its earlier version to those of `members` that it has never seen.
    pub(crate) fn assume_earlier(&self, members: &[MemberId]) {
        if let Some(earlier) = self.record.protocols().earlier {
            self.change(|known| {
                for id in members {
                    known.entry(*id).or_insert(earlier);
                }
            });
        }
    }

    /// Returns those of `members` that run a version below `protocol`. Probes each member that has not announced at
    /// least that version.
    pub(crate) async fn older<RT: AsyncRuntime>(
        &self,
        transport: &dyn Transport,
        members: Vec<MemberId>,
        protocol: u32,
    ) -> Vec<MemberId> {
        let is_older = |id: &MemberId| self.version(*id).is_some_and(|own| own < protocol);
        // Any member may have seen the upgrade of one that is silent now.
        let asks_all = members.iter().any(is_older);
        let asked = members.iter().copied();
        let asked = asked.filter(|id| asks_all || self.version(*id).is_none());
        let probe = async |id| Some((id, Probe::request::<RT>(transport, id).await?));
        let probes = join_all(asked.map(probe)).await;
        let probes: Vec<_> = probes.into_iter().flatten().collect();
        if !probes.is_empty() {
            self.change(|known| learn(known, &members, &probes));
        }
        members.into_iter().filter(is_older).collect()
    }

    /// Returns whether a member has been seen with this version, or a later one.
    pub(crate) fn is_current(&self, id: MemberId) -> bool {
        self.version(id) >= Some(PROTOCOL)
    }

    fn version(&self, id: MemberId) -> Option<u32> {
        self.known.lock().get(&id).copied()
    }

    /// Changes the versions, and stores them if that is needed.
    fn change(&self, change: impl FnOnce(&mut Versions)) {
        let mut known = self.known.lock();
        change(&mut known);
        // An even older member gets no entry, and can only return after its upgrade.
        for protocol in known.values_mut() {
            *protocol = OLDEST_PROTOCOL.max(*protocol);
        }
        let stored = self.record.protocols();
        let has_older = known.values().any(|protocol| *protocol < PROTOCOL);
        let next = KnownProtocols {
            earlier: None,
            members: known.clone(),
        };
        if (has_older || stored != KnownProtocols::default())
            && next != stored
            && let Err(error) = self.record.store_protocols(&next)
        {
            tracing::warn!(%error, "cannot store the versions of the members");
        }
    }
}

/// Adds what some members say about the others, and then what they announce themselves.
fn learn(known: &mut Versions, members: &[MemberId], probes: &[(MemberId, Probe)]) {
    let reported = probes.iter().flat_map(|(_, probe)| &probe.protocols);
    for (id, protocol) in reported.filter(|(id, _)| members.contains(id)) {
        // No directory goes back to an older version.
        let own = known.entry(*id).or_insert(*protocol);
        *own = (*protocol).max(*own);
    }
    for (id, probe) in probes {
        known.insert(*id, probe.details.protocol);
    }
}

#[cfg(test)]
pub(super) mod tests;
