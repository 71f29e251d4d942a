use super::*;
use crate::{
    network::{
        message::{Details, PROTOCOL, PeerStatus},
        peers::{MessageKind, PeerError, PeerService},
    },
    type_config::Vote,
};
use alloy::primitives::Bytes;
use futures::{
    FutureExt as _,
    future::{BoxFuture, ready},
};
use openraft_rt_tokio::TokioRuntime as Tokio;
use std::collections::BTreeSet;

/// A transport to members that announce these versions; other members are unreachable.
struct Versions(Mutex<BTreeMap<MemberId, Option<u32>>>);

impl Transport for Versions {
    fn send(
        &self,
        to: MemberId,
        _kind: MessageKind,
        _request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        let version = self.0.lock().get(&to).copied();
        let response = version.map(|version| {
            let probe = Probe {
                status: PeerStatus {
                    last_log_index: None,
                    leads: false,
                    votes: true,
                    vote: Vote::new(0, to),
                    membership_at: None,
                    voters: BTreeSet::new(),
                },
                details: version.map(|protocol| Details {
                    protocol,
                    ..Details::default()
                }),
                voter_sets: Vec::new(),
                membership_leader: None,
            };
            probe.encode::<Tokio>()
        });
        ready(response.ok_or(PeerError::Unreachable(to))).boxed()
    }

    fn reachable(&self, _id: MemberId) -> bool {
        true
    }

    fn serve(&self, _kind: MessageKind, _service: Option<Arc<dyn PeerService>>) {}
}

#[tokio::test]
async fn a_member_that_names_no_version_is_old_and_a_silent_one_is_not() {
    let transport = Versions(Mutex::new([(1, None), (2, Some(PROTOCOL))].into()));
    let protocols = Protocols::default();
    let before = async |protocol| {
        let members = vec![1, 2, 3];
        protocols
            .older::<Tokio>(&transport, members, protocol)
            .await
    };
    assert_eq!(before(1).await, [1]);
    transport.0.lock().insert(1, Some(1));
    assert!(before(1).await.is_empty());
    assert_eq!(before(2).await, [1]);
    transport.0.lock().insert(1, Some(PROTOCOL));
    assert!(before(PROTOCOL).await.is_empty());
}
