//! Asks the other members for their state, and learns of further members from their answers.

use super::{Bootstrap, ROUND_PAUSE};
use crate::network::message::{ANSWER_TIMEOUT, Probe};
use futures::{StreamExt as _, stream::FuturesUnordered};
use openraft::{AsyncRuntime, Instant as _, async_runtime::WatchReceiver as _};
use praline_types::{
    MemberId,
    failpoint::{self, Failpoint},
};
use std::collections::BTreeSet;

impl<RT: AsyncRuntime> Bootstrap<RT> {
    /// Asks a member, and repeats the request while there is no connection.
    async fn probe(&self, id: MemberId) -> Option<Probe> {
        let start = RT::Instant::now();
        loop {
            let answer = Probe::request::<RT>(&*self.transport, id).await;
            if answer.is_some() || start.elapsed() >= ANSWER_TIMEOUT {
                return answer;
            }
            RT::sleep(ROUND_PAUSE).await;
        }
    }

    /// Asks all other members and returns their answers. The wait ends as soon as `is_enough` holds, so a silent member
    /// delays nothing.
    pub(super) async fn probe_all(
        &self,
        is_enough: impl Fn(&[(MemberId, Probe)]) -> bool,
    ) -> Vec<(MemberId, Probe)> {
        // A membership in the log may have ended the connections to members that it does not name yet.
        let named_members = self.named_members.lock().clone();
        if named_members
            .keys()
            .any(|id| !self.transport.reachable(*id))
        {
            self.transport.connect_members(&named_members);
        }
        let answers = self.others().into_iter().map(async |id| {
            let answer = self.probe(id).await;
            answer.map(|probe| (id, probe))
        });
        let mut answers: FuturesUnordered<_> = answers.collect();
        let mut peers = Vec::new();
        while (!is_enough(&peers) || failpoint::is_enabled(Failpoint::SilentMembersAwaited))
            && let Some(answer) = answers.next().await
        {
            if let Some((_, probe)) = &answer {
                self.add_named(probe);
            }
            peers.extend(answer);
        }
        peers
    }

    /// Stores and connects the members that a peer names. They may have votes, and one of them may lead.
    fn add_named(&self, probe: &Probe) {
        let Some(details) = &probe.details else {
            return;
        };
        if failpoint::is_enabled(Failpoint::ConfigOnlyAsked) {
            return;
        }
        let mut named_members = self.named_members.lock();
        for (id, member) in &details.members {
            if *id != self.id {
                named_members.insert(*id, member.clone());
            }
        }
        self.transport.connect_members(&named_members);
    }

    /// Returns all other members: those of the log, or of the config if the log has none, and those that peers have
    /// named.
    fn others(&self) -> BTreeSet<MemberId> {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let mut all: BTreeSet<MemberId> =
            metrics.membership_config.nodes().map(|it| *it.0).collect();
        if all.is_empty() {
            all.extend(self.members.keys());
        }
        all.extend(self.named_members.lock().keys());
        all.remove(&self.id);
        all
    }
}
