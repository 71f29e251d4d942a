use super::*;
use crate::{
    network::{
        message::{Details, PeerStatus},
        peers::{MessageKind, PeerError, PeerService},
    },
    start::identity::MemoryRecord,
    type_config::Vote,
};
use alloy::primitives::Bytes;
use futures::{
    FutureExt as _,
    future::{BoxFuture, ready},
};
use openraft_rt_tokio::TokioRuntime as Tokio;
use std::collections::BTreeSet;

/// A transport to members that announce these versions, and report those of the second list. Other members are
/// unreachable.
pub(in crate::network) struct Members(
    pub(in crate::network) Mutex<Versions>,
    pub(in crate::network) Versions,
);

impl Transport for Members {
    fn send(
        &self,
        to: MemberId,
        _kind: MessageKind,
        _request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        let version = self.0.lock().get(&to).copied();
        let response = version.map(|protocol| {
            let probe = Probe {
                status: PeerStatus {
                    last_log_index: None,
                    leads: false,
                    votes: true,
                    vote: Vote::new(0, to),
                    membership_at: None,
                    voters: BTreeSet::new(),
                },
                details: Details {
                    protocol,
                    ..Details::default()
                },
                voter_sets: Vec::new(),
                membership_leader: None,
                protocols: self.1.clone(),
            };
            probe.encode()
        });
        ready(response.ok_or(PeerError::Unreachable(to))).boxed()
    }

    fn reachable(&self, _id: MemberId) -> bool {
        true
    }

    fn serve(&self, _kind: MessageKind, _service: Option<Arc<dyn PeerService>>) {}
}

#[tokio::test]
async fn a_member_is_older_until_its_upgrade_and_a_silent_one_is_not() {
    let transport = Members(
        Mutex::new([(1, OLDEST_PROTOCOL), (2, PROTOCOL)].into()),
        [].into(),
    );
    let protocols = Protocols::new(Arc::new(MemoryRecord::default()));
    let older = || protocols.older::<Tokio>(&transport, vec![1, 2, 3], PROTOCOL);
    assert_eq!(older().await, [1]);
    transport.0.lock().insert(1, PROTOCOL);
    assert!(older().await.is_empty());
}

#[tokio::test]
async fn a_silent_member_has_the_newest_version_that_another_one_has_seen() {
    let protocols = Protocols::new(Arc::new(MemoryRecord::default()));
    for (reported, older) in [(2, vec![3]), (PROTOCOL, vec![]), (2, vec![])] {
        let present = Mutex::new([(2, PROTOCOL)].into());
        let transport = Members(present, [(3, reported)].into());
        let found = protocols.older::<Tokio>(&transport, vec![2, 3], PROTOCOL);
        assert_eq!(found.await, older);
    }
}
