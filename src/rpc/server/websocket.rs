//! Serves WebSocket connections (RFC 6455): concurrent calls, and the events of subscriptions.
//!
//! One task reads calls, runs them concurrently, and writes answers and events. So the answer to `eth_subscribe`
//! precedes its first event. A client that does not read is disconnected.

use super::{
    super::{answers::Reply, call::Connection, dispatch::Dispatcher, session::Session},
    calls::Calls,
    client::Sender,
    events::{Events, Unread},
    incoming::{Counted, Unfinished},
    outlet::{Interrupted, Outlet, notify, send_all},
    parts::Parts,
    shared::{EVICTION_TIME, Link, Shared, stopped},
};
use futures::{SinkExt as _, StreamExt as _};
use hyper::{
    HeaderMap, Request, Response, StatusCode,
    body::{Bytes, Incoming},
    header::{self, HeaderValue},
    upgrade::{OnUpgrade, Upgraded},
};
use hyper_util::rt::TokioIo;
use praline_types::Reservation;
use std::{io::ErrorKind, sync::Arc};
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

/// The size of a connection's buffers, bytes. Most connections are idle.
const BUFFER_BYTES: usize = 16 * 1024;
/// The size of a sent frame, bytes. The socket copies one at a time.
const FRAME_BYTES: usize = 1024 * 1024;
/// The size of a client's control frame beside its payload (RFC 6455, 5.2).
const CONTROL_HEAD_BYTES: usize = 6;

type Socket = WebSocketStream<Counted<TokioIo<Upgraded>>>;

fn has_token(headers: &HeaderMap, name: header::HeaderName, token: &str) -> bool {
    headers
        .get_all(name)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','))
        .any(|one| one.trim().eq_ignore_ascii_case(token))
}

/// Returns whether a request opens a WebSocket.
pub(super) fn is_upgrade(request: &Request<Incoming>) -> bool {
    let headers = request.headers();
    has_token(headers, header::CONNECTION, "upgrade")
        && has_token(headers, header::UPGRADE, "websocket")
}

/// Accepts a WebSocket, and serves it after the HTTP response.
pub(super) fn upgrade(
    mut request: Request<Incoming>,
    sender: Sender,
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
    let upgraded = hyper::upgrade::on(&mut request);
    tokio::spawn(serve(
        upgraded,
        sender,
        Arc::clone(shared),
        Arc::clone(link),
    ));
    *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
    let headers = response.headers_mut();
    headers.insert(header::CONNECTION, HeaderValue::from_static("Upgrade"));
    headers.insert(header::UPGRADE, HeaderValue::from_static("websocket"));
    headers.insert(header::SEC_WEBSOCKET_ACCEPT, accept);
    response
}

/// The reason for the end of a connection.
#[derive(Debug)]
enum End {
    /// The client left, or the socket failed.
    Gone,
    /// The server closes the connection.
    Close(CloseCode, &'static str),
}

/// Returns the settings of a socket that reads messages of at most `limit` bytes.
fn config(limit: usize) -> WebSocketConfig {
    WebSocketConfig::default()
        .read_buffer_size(BUFFER_BYTES)
        .write_buffer_size(0)
        // Each frame is flushed before the next one, so only unread pongs fill the rest.
        .max_write_buffer_size(FRAME_BYTES + BUFFER_BYTES)
        .max_message_size(Some(limit))
        .max_frame_size(Some(limit))
}

async fn serve(upgraded: OnUpgrade, sender: Sender, shared: Arc<Shared>, link: Arc<Link>) {
    let Ok(upgraded) = upgraded.await else {
        return;
    };
    let config = config(shared.dispatcher.context().limits.request_bytes);
    let io = Counted::new(TokioIo::new(upgraded), link.incoming_of(sender, &shared));
    let socket = WebSocketStream::from_raw_socket(io, Role::Server, Some(config)).await;
    let (mut socket, end) = serve_messages(socket, sender, &shared, &link).await;
    match end {
        End::Gone => {}
        End::Close(code, reason) => {
            let frame = CloseFrame {
                code,
                reason: reason.into(),
            };
            // Another client may wait for this connection's permit.
            let _ = tokio::time::timeout(EVICTION_TIME, socket.close(Some(frame))).await;
        }
    }
}

#[allow(clippy::too_many_lines)] // a branch for each thing that may happen
async fn serve_messages(
    mut socket: Socket,
    sender: Sender,
    shared: &Shared,
    link: &Link,
) -> (Socket, End) {
    let dispatcher = &shared.dispatcher;
    let context = dispatcher.context();
    let session = Session::new(
        context.limits.subscriptions_per_connection,
        Arc::clone(&context.host),
    );
    let session = Arc::new(session);
    let mut stopping = shared.stop.clone();
    let share = link.share_of(sender, &context.workers);
    let queue = context.events.subscribe();
    let mut events = Events::new(queue, &session, &share.memory.events, &context.limits);
    let mut states = context.cluster.states();
    let mut calls = Calls::default();
    let mut ping = tokio::time::interval(context.limits.ping);
    ping.reset();
    let closed_by_fault = async {
        match dispatcher.faults() {
            Some(faults) => faults.websockets_closed().await,
            None => std::future::pending().await,
        }
    };
    tokio::pin!(closed_by_fault);
    let connection = Connection {
        client: sender.client,
        is_quiet: sender.is_own_page,
        session: Some(&session),
        share: Some(share),
    };
    let mut is_alive = true;
    // The last message, until it may begin. Meanwhile no other one is read.
    let mut next = None;
    loop {
        let can_read = next.is_none() && calls.len() < context.limits.calls_per_connection;
        let is_first = calls.len() == 0;
        // A connection without a running call may be evicted.
        if is_first && next.is_none() {
            link.slot.park_as(session.is_subscribed());
        }
        let wants_cluster = session.wants_cluster();
        if !wants_cluster {
            states.resend();
        }
        let step = tokio::select! {
            biased;
            () = stopped(&mut stopping) => Err(End::STOPPING),
            () = &mut closed_by_fault => Err(End::STOPPING),
            () = link.slot.evicted() => Err(End::CROWDED),
            permit = share.extra(is_first), if next.is_some() => {
                if let Some(text) = next.take() {
                    calls.push(answer(dispatcher, text, connection), permit);
                }
                Ok(())
            }
            answer = calls.next(), if !is_first => match answer {
                Some(reply) => calls.during(socket.send_reply(&mut events, reply)).await.map_err(End::from),
                None => Ok(()),
            },
            state = states.next(), if wants_cluster => {
                let messages = session.cluster_messages(&state);
                calls.during(send_all(&mut socket, &mut events, messages)).await.map_err(End::from)
            }
            event = events.next() => {
                let sending = notify(&mut socket, (context, &session), &mut events, event);
                calls.during(sending).await.map_err(End::from)
            }
            message = socket.next(), if can_read => {
                is_alive = true;
                match read(message, &mut socket.get_mut().message) {
                    Ok(Some(_)) if !link.slot.activate() => Err(End::CROWDED),
                    Ok(text) => {
                        let is_large = matches!(text, Some((_, Some(_))));
                        next = text;
                        if is_large {
                            // The old codec may still have the answer to a ping.
                            let flushed = calls.during(events.while_sending(socket.flush())).await;
                            socket = with_new_buffer(socket).await;
                            flushed.map_err(End::from)
                        } else {
                            Ok(())
                        }
                    }
                    Err(end) => Err(end),
                }
            }
            _ = ping.tick() => {
                let is_late = socket.get_ref().message.is_overdue();
                if is_late || (!std::mem::take(&mut is_alive) && is_first) {
                    Err(End::Gone)
                } else {
                    let sending = events.while_sending(socket.send(Message::Ping(Bytes::new())));
                    calls.during(sending).await.map_err(End::from)
                }
            }
        };
        if let Err(end) = step {
            return (socket, end);
        }
    }
}

/// Replaces the buffer of a socket after a large message. The old one would keep as much memory until the connection
/// ends, without a reservation.
async fn with_new_buffer(socket: Socket) -> Socket {
    let config = *socket.get_config();
    let mut stream = socket.into_inner();
    let mut behind = std::mem::take(&mut stream.behind);
    // The codec gives later buffers the capacity of the first one.
    behind.reserve(BUFFER_BYTES);
    WebSocketStream::from_partially_read(stream, behind, Role::Server, Some(config)).await
}

/// Returns the answer to a message, or the effect of an injected fault.
async fn answer(
    dispatcher: &Dispatcher,
    (text, _room): Received,
    connection: Connection<'_>,
) -> Option<Reply> {
    dispatcher.answer_client(&text, connection).await
}

impl From<Unread> for End {
    fn from(_: Unread) -> Self {
        Self::Gone
    }
}

impl End {
    const CROWDED: Self = Self::Close(CloseCode::Again, "there are too many connections");
    const STOPPING: Self = Self::Close(CloseCode::Away, "the node is stopping");
}

impl From<Interrupted> for End {
    fn from(reason: Interrupted) -> Self {
        match reason {
            Interrupted::Unread => Self::Gone,
            Interrupted::Busy => Self::Close(CloseCode::Again, "too many large events are unread"),
            Interrupted::Skipped => Self::Close(
                CloseCode::Again,
                "this node has skipped events: subscribe again",
            ),
            Interrupted::Lagged => {
                Self::Close(CloseCode::Policy, "the client reads its events too slowly")
            }
            Interrupted::Stopping => Self::STOPPING,
        }
    }
}

/// The text of a message with its reserved memory.
type Received = (Bytes, Option<Reservation>);

/// Reads a message; `None` if it needs no answer.
fn read(
    message: Option<Result<Message, tungstenite::Error>>,
    counted: &mut Unfinished,
) -> Result<Option<Received>, End> {
    match message {
        Some(Ok(Message::Text(text))) => Ok(Some((text.into(), counted.finish()))),
        Some(Ok(Message::Binary(bytes))) => Ok(Some((bytes, counted.finish()))),
        Some(Ok(other)) => {
            // A control frame may arrive inside a large message.
            counted.leave_out(other.len() + CONTROL_HEAD_BYTES);
            Ok(None)
        }
        Some(Err(tungstenite::Error::Io(error))) if error.kind() == ErrorKind::OutOfMemory => Err(
            End::Close(CloseCode::Again, "too many large messages are in progress"),
        ),
        Some(Err(tungstenite::Error::Capacity(_))) => Err(End::Close(
            CloseCode::Size,
            "the message is above the size limit",
        )),
        Some(Err(_)) | None => Err(End::Gone),
    }
}

impl Outlet for Socket {
    /// Sends an answer in frames, so that a long one is never copied as a whole.
    async fn send_reply(&mut self, events: &mut Events, reply: Reply) -> Result<(), Unread> {
        let sending = async {
            let mut pieces = reply.into_pieces().peekable();
            let mut kind = Data::Text;
            while let Some(piece) = pieces.next() {
                let mut rest = Bytes::from_owner(piece);
                while !rest.is_empty() {
                    let part = rest.split_to(rest.len().min(FRAME_BYTES));
                    let is_last = rest.is_empty() && pieces.peek().is_none();
                    let frame = Frame::message(part, OpCode::Data(kind), is_last);
                    self.send(Message::Frame(frame)).await?;
                    kind = Data::Continue;
                }
            }
            Result::<(), tungstenite::Error>::Ok(())
        };
        events.while_sending(sending).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Cursor;

    #[test]
    fn unsent_bytes_are_limited_and_the_largest_frame_fits() {
        // The stream takes no bytes, so they stay in the buffer.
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
