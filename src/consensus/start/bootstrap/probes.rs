//! Probes the other members for their status, and discovers more members from their responses.

use super::{Bootstrap, ROUND_PAUSE};
use crate::network::message::{PROBE_TIMEOUT, Probe};
use futures::{StreamExt as _, stream::FuturesUnordered};
use openraft::{AsyncRuntime, Instant as _, async_runtime::WatchReceiver as _};
use praline_types::{
    MemberId,
    failpoint::{self, Failpoint},
};
use std::collections::BTreeSet;

impl<RT: AsyncRuntime> Bootstrap<RT> {
    /// Probes a member, retrying until the timeout while there is no connection.
    async fn probe(&self, id: MemberId) -> Option<Probe> {
        let start = RT::Instant::now();
        loop {
            let response = Probe::request::<RT>(&*self.transport, id).await;
            if response.is_some() || start.elapsed() >= PROBE_TIMEOUT {
                return response;
            }
            RT::sleep(ROUND_PAUSE).await;
        }
    }

    /// Probes all other members and returns their responses. Returns as soon as `is_enough` holds, so an unresponsive
    /// member causes no delay.
    pub(super) async fn probe_all(
        &self,
        is_enough: impl Fn(&[(MemberId, Probe)]) -> bool,
    ) -> Vec<(MemberId, Probe)> {
        // Reconnect: an older membership in the log may have closed the connections to members added later.
        let named_members = self.named_members.lock().clone();
        if named_members
            .keys()
            .any(|id| !self.transport.reachable(*id))
        {
            self.transport.connect_members(&named_members);
        }
        let responses = self.others().into_iter().map(async |id| {
            let response = self.probe(id).await;
            response.map(|probe| (id, probe))
        });
        let mut responses: FuturesUnordered<_> = responses.collect();
        let mut peers = Vec::new();
        while (!is_enough(&peers) || failpoint::is_enabled(Failpoint::SilentMembersAwaited))
            && let Some(response) = responses.next().await
        {
            if let Some((_, probe)) = &response {
                self.add_named(probe);
            }
            peers.extend(response);
        }
        peers
    }

    /// Stores and connects to the members that a peer reports. They may be voters, and one of them may be the leader.
    fn add_named(&self, probe: &Probe) {
        if failpoint::is_enabled(Failpoint::ConfigOnlyAsked) {
            return;
        }
        let mut named_members = self.named_members.lock();
        for (id, member) in &probe.details.members {
            if *id != self.id {
                named_members.insert(*id, member.clone());
            }
        }
        self.transport.connect_members(&named_members);
    }

    /// Returns all other members: those in the log (or in the config, if the log has none), and those that peers have
    /// reported.
    fn others(&self) -> BTreeSet<MemberId> {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let mut all: BTreeSet<MemberId> = metrics
            .membership_config
            .nodes()
            .map(|(id, _)| *id)
            .collect();
        if all.is_empty() {
            all.extend(self.members.keys());
        }
        all.extend(self.named_members.lock().keys());
        all.remove(&self.id);
        all
    }
}
