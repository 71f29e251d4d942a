#![allow(clippy::unwrap_used)]
use super::*;
use crate::{
    Entry, EntryContent, LeaderId, LogId, MemorySpool, PeerService, SnapshotSpool as _,
    config::MAX_APPEND_BYTES,
};
use futures::{channel::oneshot, future, stream};
use openraft::storage::SnapshotMeta;
use openraft_rt_tokio::TokioRuntime as Tokio;
use praline_types::Payload;
use std::sync::{Mutex, atomic::AtomicBool};

type Config = TypeConfig<Tokio>;
type PeerResult = Result<Bytes, PeerError>;

const LEADER: LeaderId = LeaderId {
    term: 1,
    node_id: 1,
};

/// A peer whose responses the test sends by hand.
#[derive(Debug, Default)]
struct Manual {
    sent: Mutex<Vec<(MessageKind, Option<oneshot::Sender<PeerResult>>)>>,
    /// Whether the peer accepts everything at once.
    agrees: bool,
    is_away: AtomicBool,
}

impl Manual {
    fn kinds(&self) -> Vec<MessageKind> {
        self.sent
            .lock()
            .unwrap()
            .iter()
            .map(|sent| sent.0)
            .collect()
    }

    fn respond_to_append(&self, index: usize, response: Appended) {
        self.respond(index, &Response::Append(response));
    }

    fn respond(&self, index: usize, response: &Response) {
        let sender = self.sent.lock().unwrap()[index].1.take().unwrap();
        // The receiver may be dropped.
        let _ = sender.send(Ok(encode(response, SMALL_MESSAGE_BYTES)));
    }
}

impl Transport for Manual {
    fn send(
        &self,
        to: MemberId,
        kind: MessageKind,
        _request: Bytes,
    ) -> BoxFuture<'static, PeerResult> {
        let (sender, response) = oneshot::channel();
        let index = {
            let mut sent = self.sent.lock().unwrap();
            sent.push((kind, Some(sender)));
            sent.len() - 1
        };
        if self.agrees {
            self.respond_to_append(index, Appended::Success);
        }
        async move { response.await.unwrap_or(Err(PeerError::Lost(to))) }.boxed()
    }

    fn reachable(&self, _id: MemberId) -> bool {
        !self.is_away.load(Ordering::Relaxed)
    }

    fn serve(&self, _kind: MessageKind, _service: Option<Arc<dyn PeerService>>) {}
}

/// Returns the clients of member 1 and their record of acknowledgements.
fn peers(transport: &Arc<Manual>, append_timeout: Duration) -> (Peers<Tokio>, Acks<Tokio>) {
    let acks = Acks::default();
    let peers = Peers::new(Outgoing {
        transport: Arc::clone(transport) as Arc<dyn Transport>,
        id: 1,
        heartbeat: Duration::from_millis(2),
        append_timeout,
        advertised: AdvertisedCommit::default(),
        acks: acks.clone(),
        workers: Workers::default(),
        transfers: 0.into(),
        election: None.into(),
    });
    (peers, acks)
}

fn member() -> Member {
    Member {
        name: "node2".to_owned(),
        public_key: praline_types::PublicKey([2; 32]),
        peer_address: String::new(),
        rpc_address: String::new(),
    }
}

fn log_id(index: u64) -> LogId {
    LogId::new(LEADER, index)
}

/// Returns an append without entries.
fn empty(previous: u64, committed: u64) -> AppendEntriesRequest<Config> {
    AppendEntriesRequest {
        vote: Vote::new_committed(1, 1),
        prev_log_id: Some(log_id(previous)),
        entries: Vec::new(),
        leader_commit: Some(log_id(committed)),
    }
}

/// Returns the number of acknowledged appends, and whether the stream ended with an error.
async fn replicate(appends: Vec<AppendEntriesRequest<Config>>) -> (usize, bool) {
    let transport = Arc::new(Manual {
        agrees: true,
        ..Manual::default()
    });
    let (mut peers, _) = peers(&transport, Duration::from_secs(1));
    let mut peer = peers.new_client(2, &member()).await;
    let option = RPCOption::new(Duration::from_secs(1));
    let responses = peer.stream_append(stream::iter(appends), option).await;
    let Ok(responses) = responses else {
        return (0, true);
    };
    let responses: Vec<_> = responses.collect().await;
    let failed = responses
        .iter()
        .filter(|response| response.is_err())
        .count();
    assert!(failed <= 1 && responses.iter().rev().skip(1).all(Result::is_ok));
    (responses.len() - failed, failed == 1)
}

/// Regression (simulator): openraft requested purged entries forever, although it had sent a snapshot.
#[tokio::test]
async fn a_stream_that_repeats_a_request_for_purged_entries_ends() {
    assert_eq!(replicate(vec![empty(27, 40); 5]).await, (1, true));
    // A single empty append is a probe. Empty appends at the commit index only announce commits.
    assert_eq!(replicate(vec![empty(27, 40)]).await, (1, false));
    assert_eq!(
        replicate(vec![empty(40, 39), empty(40, 40), empty(40, 40)]).await,
        (3, false)
    );
}

/// Returns an append with one entry of a size.
fn with_entry(index: u64, bytes: usize) -> AppendEntriesRequest<Config> {
    let payload = Payload(vec![0; bytes].into());
    AppendEntriesRequest {
        entries: vec![Entry {
            log_id: log_id(index),
            payload: EntryContent::Normal(payload),
        }],
        ..empty(index - 1, index - 1)
    }
}

fn option() -> RPCOption {
    RPCOption::new(Duration::from_secs(1))
}

/// Returns the last append that both of two members have acknowledged.
fn acked(acks: &Acks<Tokio>) -> Option<u64> {
    acks.of_quorum(LEADER, &[[1, 2].into()])
        .map(|sent| sent.number())
}

/// Two appends end at the same entry; the second one only announces a commit. openraft credits the first response to
/// both, so a suspended leader could serve stale reads.
#[tokio::test]
async fn a_response_confirms_nothing_that_was_sent_later() {
    let transport = Arc::new(Manual::default());
    let (mut peers, acks) = peers(&transport, Duration::from_mins(1));
    let mut peer = peers.new_client(2, &member()).await;
    let appends = stream::iter([with_entry(10, 1), empty(10, 10)]).chain(stream::pending());
    let mut responses = peer.stream_append(appends, option()).await.unwrap();
    assert!(responses.next().now_or_never().is_none());
    assert_eq!(acks.last_sent(), 2);
    transport.respond_to_append(0, Appended::Success);
    assert_eq!(
        responses.next().await.unwrap().unwrap(),
        Ok(Some(log_id(10)))
    );
    assert_eq!(acked(&acks), Some(1));
    transport.respond_to_append(1, Appended::Success);
    assert_eq!(
        responses.next().await.unwrap().unwrap(),
        Ok(Some(log_id(10)))
    );
    assert_eq!(acked(&acks), Some(2));
}

#[tokio::test]
async fn a_member_that_follows_another_leader_confirms_nothing() {
    let transport = Arc::new(Manual::default());
    let (mut peers, acks) = peers(&transport, Duration::from_mins(1));
    let mut peer = peers.new_client(2, &member()).await;
    let appends = stream::iter([empty(10, 10)]);
    let mut responses = peer.stream_append(appends, option()).await.unwrap();
    assert!(responses.next().now_or_never().is_none());
    transport.respond_to_append(0, Appended::HigherVote(Vote::new(2, 2)));
    assert!(responses.next().await.unwrap().unwrap().is_err());
    assert_eq!(acked(&acks), None);
}

#[tokio::test]
async fn a_large_entry_is_sent_alone_and_does_not_delay_heartbeats() {
    let transport = Arc::new(Manual::default());
    let (mut peers, _) = peers(&transport, Duration::from_mins(1));
    let mut peer = peers.new_client(2, &member()).await;
    let large = with_entry(11, MAX_APPEND_BYTES);
    let appends = stream::iter([with_entry(10, 1), large, with_entry(12, 1)]);
    let mut responses = peer.stream_append(appends, option()).await.unwrap();
    let mut expected = Vec::new();
    let kinds = [
        MessageKind::Consensus,
        MessageKind::Bulk,
        MessageKind::Consensus,
    ];
    for (index, kind) in kinds.into_iter().enumerate() {
        expected.push(kind);
        assert!(responses.next().now_or_never().is_none());
        assert_eq!(transport.kinds(), expected);
        transport.respond_to_append(index, Appended::Success);
        assert!(responses.next().await.unwrap().unwrap().is_ok());
    }
    assert!(responses.next().await.is_none());
}

/// Sends a heartbeat and returns the result that openraft gets.
async fn heartbeat(peer: &mut Peer<Tokio>) -> AppendResult<Config> {
    let heartbeat = stream::iter([empty(10, 10)]);
    let mut responses = peer.stream_append(heartbeat, option()).await.unwrap();
    responses.next().await.unwrap().unwrap()
}

#[tokio::test]
async fn a_late_heartbeat_response_keeps_the_leadership_and_confirms_no_read() {
    let transport = Arc::new(Manual::default());
    let (mut peers, acks) = peers(&transport, Duration::from_mins(1));
    let mut peer = peers.new_heartbeat_client(2, &member()).await;
    // Without any response, only a timeout ends the wait.
    let limit = Duration::from_millis(50);
    assert!(
        tokio::time::timeout(limit, heartbeat(&mut peer))
            .await
            .is_err()
    );
    transport.respond_to_append(0, Appended::Success);
    assert_eq!(heartbeat(&mut peer).await, Ok(Some(log_id(10))));
    assert_eq!(acked(&acks), Some(1));
    assert_eq!(acks.last_sent(), 2);
    // A new leader is reported even by a late response.
    transport.respond_to_append(1, Appended::HigherVote(Vote::new(2, 2)));
    assert!(heartbeat(&mut peer).await.is_err());
}

#[tokio::test]
async fn responses_beyond_the_election_timeout_do_not_count() {
    let transport = Arc::new(Manual::default());
    let timeout = Duration::from_millis(20);
    let (mut peers, acks) = peers(&transport, timeout);
    let mut peer = peers.new_heartbeat_client(2, &member()).await;
    let limit = Duration::from_millis(50);
    assert!(
        tokio::time::timeout(limit, heartbeat(&mut peer))
            .await
            .is_err()
    );
    transport.respond_to_append(0, Appended::Success);
    assert!(
        tokio::time::timeout(limit, heartbeat(&mut peer))
            .await
            .is_err()
    );
    assert!(!acks.is_recent(LEADER, 2, timeout));
}

/// Member 2 votes, and may lose its disk before member 3 votes.
#[tokio::test]
async fn a_vote_that_was_lost_meanwhile_completes_no_majority() {
    let (vote, limit) = (Vote::new(5, 1), Duration::from_mins(1));
    let granted = Response::Vote(VoteResponse::<Config>::new(vote, None, true).into());
    let recovering = Response::Failed("vote state lost".into());
    for (second_response, is_counted) in [(&granted, true), (&recovering, false)] {
        let transport = Arc::new(Manual::default());
        let (peers, _) = peers(&transport, limit);
        let mut responses = [&granted, &granted, second_response, &granted]
            .into_iter()
            .enumerate();
        for (voter, expected) in [(2, true), (3, is_counted)] {
            let mut peer = peers.0.client(voter);
            let mut asked =
                Box::pin(peer.vote(VoteRequest::new(vote, None), RPCOption::new(limit)));
            let response = loop {
                if let Some(response) = asked.as_mut().now_or_never() {
                    break response.unwrap();
                }
                let (index, response) = responses.next().unwrap();
                transport.respond(index, response);
            };
            assert_eq!(response.vote_granted, expected, "member {voter}");
        }
    }
}

/// Regression: the leader took and read a new snapshot twelve times a second while a member was down.
#[tokio::test(start_paused = true)]
async fn a_snapshot_is_neither_read_nor_kept_while_its_peer_is_away() {
    let transport = Arc::new(Manual {
        is_away: true.into(),
        ..Manual::default()
    });
    let (mut peers, _) = peers(&transport, Duration::from_secs(1));
    let mut peer = peers.new_client(2, &member()).await;
    let source = MemorySpool.create().unwrap().finish().unwrap();
    let kept = Arc::downgrade(&source);
    let snapshot = Snapshot {
        meta: SnapshotMeta::default(),
        snapshot: SnapshotData(source),
    };
    let (vote, option) = (Vote::new_committed(1, 1), RPCOption::new(Duration::ZERO));
    let mut sending = Box::pin(peer.full_snapshot(vote, snapshot, future::pending(), option));
    let early = tokio::time::timeout(Duration::from_mins(1), &mut sending).await;
    assert!(early.is_err());
    assert!(kept.upgrade().is_none());
    transport.is_away.store(false, Ordering::Relaxed);
    assert!(matches!(sending.await, Err(StreamingError::Timeout(_))));
    assert_eq!(transport.kinds(), []);
}

#[tokio::test(start_paused = true)]
async fn a_lost_heartbeat_does_not_hold_up_the_next_one() {
    let (mut peers, _) = peers(&Arc::default(), Duration::from_mins(1));
    let mut peer = peers.new_heartbeat_client(2, &member()).await;
    let mut responses = peer
        .stream_append(stream::iter([empty(10, 10)]), option())
        .await
        .unwrap();
    let ended = tokio::time::timeout(option().hard_ttl() * 2, responses.next()).await;
    assert!(matches!(ended, Ok(Some(Err(RPCError::Timeout(_))))));
}
