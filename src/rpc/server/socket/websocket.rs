//! Carries the messages of a [`connection`] over a WebSocket (RFC 6455).

use super::{
    connection::{self, End, Received, Transport},
    events::Unread,
    movable::Movable,
};
use crate::{
    context::caller::Caller,
    endpoint::Endpoint,
    protocol::{
        limits::{Group, Limits},
        response::Reply,
    },
    server::{
        fence::{Fence, ticket_of},
        gateway::wire,
        http::{call::IDEMPOTENCY_KEY, parts::Parts},
        incoming::{self, Counted},
        shared::{Link, Shared, stopped},
    },
};
use futures::{SinkExt as _, StreamExt as _};
use hyper::{
    HeaderMap, Request, Response, StatusCode,
    body::{Bytes, Incoming},
    header::{self, HeaderValue},
    upgrade::{OnUpgrade, Upgraded},
};
use hyper_util::rt::TokioIo;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt as _};
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{
        self, Message,
        handshake::derive_accept_key,
        protocol::{
            CloseFrame, Role, WebSocketConfig,
            frame::{
                Frame,
                coding::{CloseCode, Data, OpCode},
            },
        },
    },
};

/// The size of a connection's buffers, in bytes. Most connections are idle.
const BUFFER_BYTES: usize = 16 * 1024;
/// The size of a sent frame, in bytes. The socket copies one at a time.
const FRAME_BYTES: usize = 1024 * 1024;
/// The size of a client's control frame without its payload (RFC 6455, 5.2).
pub(crate) const CONTROL_HEAD_BYTES: usize = 6;

pub(crate) struct Socket {
    stream: WebSocketStream<Counted<TokioIo<Upgraded>>>,
    /// Whether the client has sent anything since the last ping.
    is_alive: bool,
    /// A local program may be compiling or at a breakpoint, and its socket closes when it ends.
    may_be_silent: bool,
    /// The reason of a normal closure, if the node stops with one.
    normal_close: Option<&'static str>,
}

fn has_token(headers: &HeaderMap, name: header::HeaderName, token: &str) -> bool {
    headers
        .get_all(name)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','))
        .any(|item| item.trim().eq_ignore_ascii_case(token))
}

/// Returns whether a request opens a WebSocket.
pub(crate) fn is_upgrade<B>(request: &Request<B>) -> bool {
    let headers = request.headers();
    has_token(headers, header::CONNECTION, "upgrade")
        && has_token(headers, header::UPGRADE, "websocket")
}

/// Accepts a WebSocket, and serves it after the HTTP response.
pub(crate) fn upgrade(
    mut request: Request<Incoming>,
    endpoint: Arc<Endpoint>,
    caller: Caller,
    shared: &Arc<Shared>,
    link: &Arc<Link>,
) -> Response<Parts> {
    let accept = request
        .headers()
        .get(header::SEC_WEBSOCKET_KEY)
        .map(|key| derive_accept_key(key.as_bytes()))
        .and_then(|accept| HeaderValue::try_from(accept).ok());
    let mut response = Response::new(Parts::default());
    let Some(accept) = accept else {
        link.slot.park();
        *response.status_mut() = StatusCode::BAD_REQUEST;
        return response;
    };

    let mut movable = None;
    let mut fence = None;
    if request.headers().contains_key(wire::CLUSTER)
        && endpoint.is_replicated()
        && let Some(key) = request.headers().get(IDEMPOTENCY_KEY)
        && let Some(chain) = endpoint.context().backend.cluster_id()
        && let Ok(chain) = chain.to_string().parse()
    {
        // A gateway repeats no call of other sockets, so they need no fence.
        fence = request.extensions().get::<Fence>().cloned();
        movable = Some(Movable::new(key.as_bytes(), ticket_of(&request)));
        response.headers_mut().insert(wire::CHAIN, chain);
    }

    let upgraded = hyper::upgrade::on(&mut request);
    let serving = serve(
        upgraded,
        endpoint,
        caller,
        movable,
        Arc::clone(shared),
        Arc::clone(link),
    );
    match fence {
        Some(fence) => drop(tokio::spawn(fence.guard(Box::pin(serving)))),
        None => drop(tokio::spawn(serving)),
    }
    *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
    let headers = response.headers_mut();
    headers.insert(header::CONNECTION, HeaderValue::from_static("Upgrade"));
    headers.insert(header::UPGRADE, HeaderValue::from_static("websocket"));
    headers.insert(header::SEC_WEBSOCKET_ACCEPT, accept);
    response
}

/// Returns the settings of a socket that reads messages of at most `limit` bytes.
pub(crate) fn config(limit: usize) -> WebSocketConfig {
    WebSocketConfig::default()
        .read_buffer_size(BUFFER_BYTES)
        .write_buffer_size(0)
        // Each frame is flushed before the next one, so only unread pongs fill the rest.
        .max_write_buffer_size(FRAME_BYTES + BUFFER_BYTES)
        .max_message_size(Some(limit))
        .max_frame_size(Some(limit))
}

async fn serve(
    upgraded: OnUpgrade,
    endpoint: Arc<Endpoint>,
    caller: Caller,
    movable: Option<Movable>,
    shared: Arc<Shared>,
    link: Arc<Link>,
) {
    let Ok(upgraded) = upgraded.await else {
        return;
    };
    let node = endpoint.node();
    let mut socket = Socket::new(
        upgraded,
        shared.incoming(&caller),
        node.limits(),
        caller.quota.group,
    )
    .await;
    socket.normal_close = node.conventions.normal_close;

    let mut stop = shared.stop.clone();
    let ended = async {
        tokio::select! {
            () = stopped(&mut stop) => End::Stopping,
            closed = endpoint.closed() => End::Closed(closed),
        }
    };
    connection::serve(
        socket,
        &endpoint,
        caller,
        movable.as_ref(),
        &link.slot,
        ended,
    )
    .await;
}

/// Divides a message into frames, so that a long one is never copied as a whole.
pub(crate) fn frames(
    pieces: impl Iterator<Item = Bytes>,
    mut kind: Data,
) -> impl Iterator<Item = Message> {
    let mut pieces = pieces.filter(|piece| !piece.is_empty()).peekable();
    std::iter::from_fn(move || {
        let rest = pieces.peek_mut()?;
        let part = rest.split_to(rest.len().min(FRAME_BYTES));
        pieces.next_if(Bytes::is_empty);
        let opcode = OpCode::Data(std::mem::replace(&mut kind, Data::Continue));
        Some(Message::Frame(Frame::message(
            part,
            opcode,
            pieces.peek().is_none(),
        )))
    })
}

/// Replaces a flushed codec right after a large message. Its enlarged buffer would otherwise stay
/// allocated, and uncounted, until the connection closes.
pub(in crate::server) async fn with_new_buffers<S: AsyncRead + AsyncWrite + Unpin>(
    stream: WebSocketStream<Counted<S>>,
    role: Role,
) -> WebSocketStream<Counted<S>> {
    let config = *stream.get_config();
    let mut io = stream.into_inner();
    let mut behind = std::mem::take(&mut io.behind);
    // The codec gives later buffers the capacity of the first one.
    behind.reserve(BUFFER_BYTES);
    WebSocketStream::from_partially_read(io, behind, role, Some(config)).await
}

impl Socket {
    pub(crate) async fn new(
        upgraded: Upgraded,
        memory: &incoming::Incoming,
        limits: &Limits,
        group: Group,
    ) -> Self {
        let io = Counted::new(TokioIo::new(upgraded), memory);
        let config = config(limits.request_bytes);
        Self {
            stream: WebSocketStream::from_raw_socket(io, Role::Server, Some(config)).await,
            is_alive: true,
            may_be_silent: group == Group::Local,
            normal_close: None,
        }
    }

    /// Sends the pieces of a text as one message.
    pub(crate) async fn send_pieces(
        &mut self,
        pieces: impl Iterator<Item = Bytes>,
    ) -> Result<(), Unread> {
        for frame in frames(pieces, Data::Text) {
            self.stream.send(frame).await.or(Err(Unread))?;
        }
        Ok(())
    }
}

impl Transport for Socket {
    async fn receive(&mut self) -> Result<Option<Received>, End> {
        let message = self.stream.next().await;
        self.is_alive = true;
        let limit = self.stream.get_config().max_message_size;
        let counted = &mut self.stream.get_mut().message;
        match message {
            Some(Ok(Message::Text(text))) => Ok(Some((text.into(), counted.finish()))),
            Some(Ok(Message::Binary(bytes))) => Ok(Some((bytes, counted.finish()))),
            Some(Ok(other)) => {
                // A control frame may arrive inside a large message.
                counted.leave_out(other.len() + CONTROL_HEAD_BYTES);
                Ok(None)
            }
            Some(Err(tungstenite::Error::Capacity(_))) => {
                Err(End::TooLarge(limit.unwrap_or_default()))
            }
            Some(Err(error)) => Err(End::of_refusal(&error).unwrap_or(End::Gone)),
            None => Err(End::Gone),
        }
    }

    async fn send(&mut self, reply: Reply) -> Result<(), Unread> {
        self.send_pieces(reply.into_pieces().map(Bytes::from_owner))
            .await
    }

    async fn shrunk(mut self) -> Result<Self, Unread> {
        // The old codec may still hold an unsent pong.
        self.stream.flush().await.or(Err(Unread))?;
        self.stream = with_new_buffers(self.stream, Role::Server).await;
        Ok(self)
    }

    async fn probe(&mut self, is_idle: bool) -> Result<(), Unread> {
        let is_silent = !std::mem::take(&mut self.is_alive) && is_idle && !self.may_be_silent;
        if is_silent || self.stream.get_ref().message.is_overdue() {
            return Err(Unread);
        }
        let ping = Message::Ping(Bytes::new());
        self.stream.send(ping).await.or(Err(Unread))
    }

    async fn close(mut self, end: &End) -> impl AsyncRead + Send + Unpin {
        let code = match end {
            End::Gone | End::Stopping | End::Closed(_) | End::MemberLost | End::OtherChain => {
                CloseCode::Away
            }
            End::Move => wire::MOVE,
            End::Relayed(frame) => frame.code,
            End::TooLarge(_) => CloseCode::Size,
            End::Lagged | End::Revoked => CloseCode::Policy,
            End::Crowded
            | End::Busy
            | End::ShortOfMemory
            | End::EventsUnread
            | End::CutOff
            | End::Skipped
            | End::NotResumed
            | End::Pruned => CloseCode::Again,
        };
        let (code, reason) = match (end, self.normal_close) {
            (End::Stopping, Some(reason)) => (CloseCode::Normal, reason.into()),
            _ => (code, end.to_string().into()),
        };
        let _ = self.stream.close(Some(CloseFrame { code, reason })).await;
        let mut io = self.stream.into_inner().into_inner();
        let _ = io.shutdown().await;
        io
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Cursor;

    #[test]
    fn unsent_bytes_are_limited_and_the_largest_frame_fits() {
        // This stream accepts no bytes, so they stay in the codec's buffer.
        let stream = Cursor::new([0_u8; 0]);
        let mut socket =
            tungstenite::WebSocket::from_raw_socket(stream, Role::Server, Some(config(1)));
        let mut is_refused = |bytes| {
            let written = socket.write(Message::binary(vec![0_u8; bytes]));
            matches!(written, Err(tungstenite::Error::WriteBufferFull(_)))
        };
        assert!(!is_refused(FRAME_BYTES));
        assert!(is_refused(BUFFER_BYTES));
    }
}
