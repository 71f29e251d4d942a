//! Connects a client's WebSocket to a member, and to another member if that one is lost.

use super::{
    forward::{Forwarded, Route},
    retry::PAUSE,
    wire,
};
use crate::server::{
    incoming::Counted,
    socket::{
        connection::{End, Received},
        websocket::{self, CONTROL_HEAD_BYTES},
    },
};
use alloy::primitives::B256;
use futures::{FutureExt as _, SinkExt as _, StreamExt as _, future::BoxFuture};
use hyper::{StatusCode, body::Bytes, header::HeaderValue};
use std::{
    collections::VecDeque,
    future::poll_fn,
    sync::Arc,
    task::{Context, Poll, ready},
};
use tokio::time::sleep;
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{
        self, Message,
        protocol::{Role, frame::coding::Data},
    },
};

/// A WebSocket to a member.
pub(super) struct Uplink {
    pub(super) route: Route,
    stream: WebSocketStream<Counted<reqwest::Upgraded>>,
    unsent: VecDeque<Message>,
    lost: BoxFuture<'static, ()>,
}

impl Uplink {
    pub(super) async fn new(
        request: &Forwarded,
        route: Route,
        accepted: reqwest::Response,
    ) -> Result<Self, End> {
        let is_movable = accepted.headers().contains_key(wire::CHAIN);
        let upgraded = accepted.upgrade().await.or(Err(End::MemberLost))?;
        let counted = Counted::new(upgraded, &request.memory().socket_responses);
        let config = websocket::config(request.gateway.limits.answer_bytes);
        let members = &request.gateway.members;
        let lost = if is_movable {
            members.lost(route.member, true).boxed()
        } else {
            members.gone(route.member).boxed()
        };
        Ok(Self {
            route,
            stream: WebSocketStream::from_raw_socket(counted, Role::Client, Some(config)).await,
            unsent: VecDeque::new(),
            lost,
        })
    }

    /// Connects to a member that can continue these subscriptions, however long that takes.
    pub(super) async fn resume(
        request: Arc<Forwarded>,
        cluster: B256,
        chain: HeaderValue,
        subscriptions: Bytes,
        last_repeated: Option<u64>,
    ) -> Result<Self, End> {
        let members = &request.gateway.members;
        let attempt = async |route| {
            let response = request.send(route, false).await.or(Err(End::MemberLost))?;
            match response.status() {
                StatusCode::UNAUTHORIZED => return Err(End::Revoked),
                StatusCode::SWITCHING_PROTOCOLS
                    if response.headers().get(wire::CHAIN) == Some(&chain) => {}
                StatusCode::SWITCHING_PROTOCOLS | StatusCode::NOT_FOUND => {
                    return Err(End::OtherChain);
                }
                _ => return Err(End::NotResumed),
            }
            let mut uplink = Self::new(&request, route, response).await?;
            uplink.queue(subscriptions.clone());
            // The member's first message confirms that it has all events.
            uplink.receive().await?;
            Ok(uplink)
        };

        loop {
            sleep(PAUSE).await;
            if members.cluster() != Some(cluster) {
                return Err(End::OtherChain);
            }
            let mut refusals = Vec::new();
            for member in members.candidates() {
                let resumed = tokio::select! {
                    () = members.lost(member, true) => Err(End::MemberLost),
                    resumed = attempt(members.route(cluster, member, last_repeated)) => resumed,
                };
                match resumed {
                    Ok(uplink) => return Ok(uplink),
                    Err(end) => refusals.push(end),
                }
            }
            if !refusals.contains(&End::MemberLost)
                && let Some(end) = refusals.pop()
            {
                return Err(end);
            }
        }
    }

    /// Queues a message, which [`Self::next`] sends. A member does not read while it is sending,
    /// so waiting for it here could block both sides.
    pub(super) fn queue(&mut self, message: Bytes) {
        self.unsent
            .extend(websocket::frames([message].into_iter(), Data::Binary));
    }

    pub(super) fn has_unsent(&self) -> bool {
        !self.unsent.is_empty()
    }

    /// Waits for a message. Returns `None` when the queue has become empty. This is cancel safe.
    pub(super) async fn next(&mut self) -> Result<Option<Received>, End> {
        poll_fn(|context| {
            let had_unsent = self.has_unsent();
            // After a failed write, the read still finds the member's last messages and its reason.
            let _ = self.poll_send(context);
            match self.poll_receive(context) {
                Poll::Pending if had_unsent && !self.has_unsent() => Poll::Ready(Ok(None)),
                Poll::Pending => self.lost.poll_unpin(context).map(|()| Err(End::MemberLost)),
                received @ Poll::Ready(_) => received.map_ok(Some),
            }
        })
        .await
    }

    async fn receive(&mut self) -> Result<(), End> {
        while self.next().await?.is_none() {}
        Ok(())
    }

    /// Releases the buffer of the large message that has just arrived, unless a write is blocked.
    pub(super) async fn shrunk(mut self) -> Self {
        if matches!(self.stream.flush().now_or_never(), Some(Ok(()))) {
            self.stream = websocket::with_new_buffers(self.stream, Role::Client).await;
        }
        self
    }

    fn poll_send(&mut self, context: &mut Context<'_>) -> Poll<tungstenite::Result<()>> {
        loop {
            ready!(self.stream.poll_ready_unpin(context))?;
            match self.unsent.pop_front() {
                Some(frame) => self.stream.start_send_unpin(frame)?,
                None => return Poll::Ready(Ok(())),
            }
        }
    }

    fn poll_receive(&mut self, context: &mut Context<'_>) -> Poll<Result<Received, End>> {
        loop {
            let message = ready!(self.stream.poll_next_unpin(context));
            let counted = &mut self.stream.get_mut().message;
            return Poll::Ready(match message {
                Some(Ok(Message::Text(text))) => Ok((text.into(), counted.finish())),
                Some(Ok(Message::Close(Some(frame)))) if frame.code != wire::MOVE => {
                    Err(End::Relayed(frame))
                }
                Some(Err(error)) => Err(End::of_refusal(&error).unwrap_or(End::MemberLost)),
                Some(Ok(Message::Close(_))) | None => Err(End::MemberLost),
                Some(Ok(control)) => {
                    counted.leave_out(control.len() + CONTROL_HEAD_BYTES);
                    continue;
                }
            });
        }
    }
}
