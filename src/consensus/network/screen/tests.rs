use super::*;
use crate::{
    network::{message::encode, protocol::tests::Members},
    start::identity::ClusterId,
};
use openraft_rt_tokio::TokioRuntime as Tokio;

/// Connects to member 2 of version 0.6.0 and member 3 of 0.7.0. Member 4 is down.
fn members() -> Arc<Members> {
    let versions = [(2, OLDEST_PROTOCOL - 1), (3, OLDEST_PROTOCOL)];
    Arc::new(Members(Mutex::new(versions.into()), [].into()))
}

fn proposal() -> Bytes {
    encode(&Request::Propose(ClusterId::ZERO), 0)
}

#[tokio::test]
async fn an_outdated_member_is_only_probed_until_its_upgrade() {
    let members = members();
    let node2 = Member {
        name: "node2".to_owned(),
        ..Member::default()
    };
    let transport = screened::<Tokio>(members.clone(), [(2, node2)].into());
    for kind in [MessageKind::Consensus, MessageKind::Bulk] {
        let refused = transport.send(2, kind, proposal()).await;
        assert_eq!(refused, Err(PeerError::Unreachable(2)));
        transport.send(3, kind, proposal()).await.unwrap();
    }
    assert!(Probe::request::<Tokio>(&*transport, 2).await.is_some());
    let outdated = transport.outdated();
    assert_eq!(
        Waiting::Upgrade { outdated }.to_string(),
        "node2 runs Praline 0.6.0 or earlier: stop all members, replace the binary, and start them again"
    );

    members.0.lock().insert(2, OLDEST_PROTOCOL);
    let sent = transport.send(2, MessageKind::Consensus, proposal());
    sent.await.unwrap();
    assert!(transport.outdated().is_empty());
}

#[tokio::test]
async fn the_requests_of_an_outdated_member_are_not_served() {
    struct Echo;
    impl PeerService for Echo {
        fn handle(&self, _from: MemberId, request: Bytes) -> BoxFuture<'static, Bytes> {
            Box::pin(async { request })
        }
    }
    let service = ScreenedService {
        screen: Arc::new(Screen::new::<Tokio>(members(), [].into())),
        inner: Arc::new(Echo),
    };
    for (from, expected) in [(2, Bytes::new()), (3, proposal()), (4, proposal())] {
        assert_eq!(service.handle(from, proposal()).await, expected, "{from}");
    }
}
