//! Tests faults between two ends in memory, with a clock that the test controls.
#![allow(clippy::unwrap_used)]

use super::{Control, EdgeFault, Faults, FaultyTransport, command::FaultCommand};
use crate::testing::TestEnvironment;
use alloy::primitives::Bytes;
use futures::{
    FutureExt,
    future::{BoxFuture, join_all, ready},
};
use praline_consensus::{MessageKind, PeerError, PeerService, Transport};
use praline_types::MemberId;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

/// A transport whose peers echo each request. The requests are recorded.
#[derive(Default)]
struct Echo {
    sent: Mutex<Vec<u8>>,
    service: Mutex<Option<Arc<dyn PeerService>>>,
}

impl Transport for Echo {
    fn send(
        &self,
        _to: MemberId,
        _kind: MessageKind,
        request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        self.sent.lock().unwrap().extend_from_slice(&request);
        ready(Ok(request)).boxed()
    }
    fn reachable(&self, _id: MemberId) -> bool {
        true
    }
    fn serve(&self, _kind: MessageKind, service: Option<Arc<dyn PeerService>>) {
        *self.service.lock().unwrap() = service;
    }
}

struct EchoService;

impl PeerService for EchoService {
    fn handle(&self, _from: MemberId, request: Bytes) -> BoxFuture<'static, Bytes> {
        ready(request).boxed()
    }
}

fn ends() -> (Arc<Echo>, FaultyTransport, Faults) {
    let (echo, faults) = (
        Arc::new(Echo::default()),
        Faults::new(Arc::new(TestEnvironment::new(1))),
    );
    let transport = FaultyTransport::new(echo.clone(), faults.clone());
    (echo, transport, faults)
}

fn apply(faults: &Faults, command: &FaultCommand) {
    faults.apply(command);
}

fn cut(peer: MemberId, limit_ms: u64) -> FaultCommand {
    FaultCommand::Cut {
        peers: vec![peer],
        limit_ms,
    }
}

fn delay(delay_ms: u64, jitter_ms: u64) -> FaultCommand {
    FaultCommand::Delay {
        peers: vec![2],
        delay_ms,
        jitter_ms,
        limit_ms: 60_000,
    }
}

#[tokio::test]
async fn a_cut_closes_one_link_both_ways_but_not_for_commands() {
    let (echo, transport, faults) = ends();
    transport.serve(MessageKind::Consensus, Some(Arc::new(EchoService)));
    let gate = echo.service.lock().unwrap().clone().unwrap();
    apply(&faults, &cut(2, 60_000));
    let kind = MessageKind::Consensus;
    let sent = transport.send(2, kind, Bytes::from_static(b"a")).await;
    assert_eq!(sent, Err(PeerError::Unreachable(2)));
    assert!(!transport.reachable(2));
    assert!(gate.handle(2, Bytes::new()).now_or_never().is_none());
    // Other members and fault commands are not affected.
    assert!(
        transport
            .send(3, kind, Bytes::from_static(b"b"))
            .await
            .is_ok()
    );
    assert!(gate.handle(3, Bytes::new()).now_or_never().is_some());
    let fault = transport.send(2, MessageKind::Fault, Bytes::from_static(b"c"));
    assert!(fault.await.is_ok());
    assert_eq!(*echo.sent.lock().unwrap(), b"bc");
    apply(&faults, &FaultCommand::Heal);
    assert!(transport.reachable(2));
    assert!(transport.send(2, kind, Bytes::new()).await.is_ok());
}

#[tokio::test]
async fn a_cut_ends_at_its_limit_and_loses_earlier_requests() {
    let (_, transport, faults) = ends();
    apply(&faults, &delay(60_000, 0));
    let asked = transport.send(2, MessageKind::Application, Bytes::from_static(b"a"));
    apply(&faults, &cut(2, 50));
    assert_eq!(asked.await, Err(PeerError::Lost(2)));
    faults.joined(2).await;
    assert!(transport.reachable(2));
    assert!(faults.active().len() == 1, "the delay is left");
}

#[tokio::test]
async fn delayed_messages_keep_their_order_also_past_the_end_of_the_delay() {
    let (echo, transport, faults) = ends();
    apply(&faults, &delay(20, 20));
    let kind = MessageKind::Application;
    let first: Vec<_> = (0..50)
        .map(|i| transport.send(2, kind, vec![i].into()))
        .collect();
    apply(&faults, &FaultCommand::Heal);
    let rest: Vec<_> = (50..100)
        .map(|i| transport.send(2, kind, vec![i].into()))
        .collect();
    for (i, response) in join_all(first.into_iter().chain(rest))
        .await
        .into_iter()
        .enumerate()
    {
        assert_eq!(response.unwrap()[0], u8::try_from(i).unwrap());
    }
    let in_order: Vec<u8> = (0..100).collect();
    assert_eq!(*echo.sent.lock().unwrap(), in_order);
}

#[tokio::test]
async fn a_message_is_late_by_at_least_the_delay() {
    let (_, transport, faults) = ends();
    apply(&faults, &delay(30, 0));
    let start = Instant::now();
    transport
        .send(2, MessageKind::Consensus, Bytes::new())
        .await
        .unwrap();
    assert!(start.elapsed() >= Duration::from_millis(30));
}

#[tokio::test]
async fn lost_messages_are_never_sent() {
    let (echo, transport, faults) = ends();
    let all = FaultCommand::Drop {
        peers: vec![2],
        per_mille: 1000,
        limit_ms: 60_000,
    };
    apply(&faults, &all);
    let sent = transport.send(2, MessageKind::Consensus, Bytes::from_static(b"a"));
    assert_eq!(sent.await, Err(PeerError::Lost(2)));
    assert!(echo.sent.lock().unwrap().is_empty());
}

#[tokio::test]
async fn a_paused_member_neither_sends_nor_receives() {
    let (echo, transport, faults) = ends();
    transport.serve(MessageKind::Consensus, Some(Arc::new(EchoService)));
    let gate = echo.service.lock().unwrap().clone().unwrap();
    apply(&faults, &FaultCommand::Pause { limit_ms: 60_000 });
    let mut asked = transport.send(2, MessageKind::Consensus, Bytes::from_static(b"a"));
    let mut heard = gate.handle(2, Bytes::from_static(b"b"));
    assert!((&mut asked).now_or_never().is_none());
    assert!((&mut heard).now_or_never().is_none());
    assert!(faults.answering().now_or_never().is_none());
    apply(&faults, &FaultCommand::Resume);
    assert_eq!(asked.await.unwrap(), Bytes::from_static(b"a"));
    assert_eq!(heard.await, Bytes::from_static(b"b"));
    faults.answering().await;
}

#[tokio::test]
async fn clients_hang_until_the_limit() {
    let (_, _, faults) = ends();
    let hang = FaultCommand::Edge {
        fault: EdgeFault::Hang,
        limit_ms: 40,
    };
    let start = Instant::now();
    apply(&faults, &hang);
    assert!(faults.hold_clients());
    faults.answering().await;
    assert!(start.elapsed() >= Duration::from_millis(40));
    assert!(!faults.hold_clients());
}

/// A peer that is connected from a moment on, and whose connection ends before each response.
struct Dying {
    connected: tokio::time::Instant,
}

impl Transport for Dying {
    fn send(
        &self,
        to: MemberId,
        _kind: MessageKind,
        _request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        if self.reachable(to) {
            return ready(Err(PeerError::Lost(to))).boxed();
        }
        ready(Err(PeerError::Unreachable(to))).boxed()
    }
    fn reachable(&self, _id: MemberId) -> bool {
        tokio::time::Instant::now() >= self.connected
    }
    fn serve(&self, _kind: MessageKind, _service: Option<Arc<dyn PeerService>>) {}
}

#[tokio::test(start_paused = true)]
async fn a_kill_waits_for_a_new_connection_and_needs_no_response() {
    for (command, connected_ms, is_applied) in [
        (FaultCommand::Kill, 0, true),
        (FaultCommand::Kill, 300, true),
        (FaultCommand::Kill, 60_000, false),
        (FaultCommand::Heal, 0, false),
    ] {
        let connected = tokio::time::Instant::now() + Duration::from_millis(connected_ms);
        let faults = Faults::new(Arc::new(TestEnvironment::new(1)));
        let peer = Arc::new(Dying { connected });
        let control = Control::start(1, BTreeMap::new(), peer, faults, Arc::new(|| ()));
        let report = control.send(vec![(2, command)]).await;
        assert_eq!(report.applied == ["2"], is_applied, "{connected_ms}");
    }
}
