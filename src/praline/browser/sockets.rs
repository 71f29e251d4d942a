//! Serves the relay's port: `WebSocket`s of tabs, and connections of native members.
//!
//! *Limits.* A connection has [`PROOF_LIMIT`] to prove its key. At most [`UNPROVEN_MAX`] do so concurrently, and a new
//! one replaces the oldest. A socket without messages for [`IDLE_LIMIT`] is closed; browsers also respond to pings for
//! hidden tabs.

use super::{
    pages::is_local_origin,
    refusals::Refusals,
    relay::{Action, QUEUE_MAX, Relay},
    stores::Stores,
};
use crate::telemetry::Printer;
use ed25519_dalek::{Signature, VerifyingKey};
use futures::{SinkExt as _, StreamExt as _};
use praline_net::{
    limiter::ConnectionLimiter,
    relay::{CREDIT_BYTES, DATA_BYTES_MAX, RELAY_VERSION, RelayMessage, signed_text},
    tcp::RELAY_MAGIC,
};
use praline_types::PublicKey;
use std::{
    collections::BTreeMap,
    io,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    sync::mpsc,
    task::block_in_place,
    time::{interval, timeout},
};
use tokio_tungstenite::{
    WebSocketStream, accept_hdr_async_with_config,
    tungstenite::{
        Message,
        handshake::server::{ErrorResponse, Request, Response},
        http::{StatusCode, header::ORIGIN},
        protocol::WebSocketConfig,
    },
};

const PROOF_LIMIT: Duration = Duration::from_secs(3);
const UNPROVEN_MAX: usize = 64;
const PING_INTERVAL: Duration = Duration::from_secs(2);
const IDLE_LIMIT: Duration = Duration::from_secs(8);

/// The state that all connections of a relay share.
#[derive(Debug)]
pub(super) struct RelayPort {
    pub(super) relay: Relay,
    /// The digest of the config.
    pub(super) cluster: [u8; 32],
    /// The keys of the config, with the addresses of native members.
    pub(super) members: BTreeMap<PublicKey, Option<String>>,
    pub(super) stores: Arc<Stores>,
    pub(super) refusals: Arc<Refusals>,
    pub(super) printer: Printer,
}

type Socket = WebSocketStream<TcpStream>;

/// Accepts connections until the process ends.
pub(super) async fn serve(listener: TcpListener, port: Arc<RelayPort>) {
    let unproven = ConnectionLimiter::default();
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        let slot = unproven.register();
        if unproven.idle_count() > UNPROVEN_MAX {
            unproven.evict_oldest();
        }
        let port = Arc::clone(&port);
        tokio::spawn(async move {
            let greeting = async {
                stream.set_nodelay(true).ok()?;
                let mut first = [0; RELAY_MAGIC.len()];
                while stream.peek(&mut first).await.ok()? < first.len() {
                    tokio::time::sleep(Duration::from_millis(1)).await;
                }
                if first == RELAY_MAGIC {
                    return accept_native(stream, &port).await.map(Accepted::Native);
                }
                let accepted = accept_tab(stream, &port).await;
                accepted.map(|(socket, key)| Accepted::Tab(Box::new(socket), key))
            };
            let accepted = tokio::select! {
                accepted = timeout(PROOF_LIMIT, greeting) => accepted.ok().flatten(),
                () = slot.evicted() => None,
            };
            drop(slot);
            match accepted {
                Some(Accepted::Tab(socket, key)) => serve_tab(*socket, key, &port).await,
                Some(Accepted::Native((stream, key))) => {
                    let (sender, receiver) = mpsc::channel(QUEUE_MAX);
                    if let Some(tunnel) = port.relay.tunnel_to(key, sender) {
                        run_tunnel(stream, tunnel, 0, receiver, &port.relay).await;
                    }
                }
                None => {}
            }
        });
    }
}

enum Accepted {
    Tab(Box<Socket>, PublicKey),
    Native((TcpStream, PublicKey)),
}

/// Reads the target's key from a native member.
async fn accept_native(mut stream: TcpStream, port: &RelayPort) -> Option<(TcpStream, PublicKey)> {
    let mut greeting = [0; RELAY_MAGIC.len() + 32];
    stream.read_exact(&mut greeting).await.ok()?;
    let key = PublicKey(greeting[RELAY_MAGIC.len()..].try_into().ok()?);
    port.members.contains_key(&key).then_some((stream, key))
}

/// Refuses pages of other machines. The keys of the default config are public, so such a page could run a member.
#[allow(clippy::result_large_err)]
fn refuse_foreign_pages(
    request: &Request,
    response: Response,
    refusals: &Refusals,
) -> Result<Response, ErrorResponse> {
    let origin = request.headers().get(ORIGIN);
    let Some(foreign) = origin.filter(|origin| !is_local_origin(origin.as_bytes())) else {
        return Ok(response);
    };
    refusals.report(foreign.as_bytes());
    let mut forbidden = ErrorResponse::new(None);
    *forbidden.status_mut() = StatusCode::FORBIDDEN;
    Err(forbidden)
}

/// Verifies the key of a tab.
async fn accept_tab(stream: TcpStream, port: &RelayPort) -> Option<(Socket, PublicKey)> {
    // A message of the protocol fits, with its overhead.
    let config = WebSocketConfig::default()
        .max_message_size(Some(DATA_BYTES_MAX + 64))
        .max_frame_size(Some(DATA_BYTES_MAX + 64));
    let mut after = None;
    #[allow(clippy::result_large_err)]
    let read_request = |request: &Request, response| {
        let query = request.uri().query().unwrap_or_default();
        after = query.strip_prefix("after=").map(str::to_owned);
        refuse_foreign_pages(request, response, &port.refusals)
    };
    let socket = accept_hdr_async_with_config(stream, read_request, Some(config));
    let mut socket = socket.await.ok()?;
    let register = next(&mut socket).await?;
    let RelayMessage::Register {
        version,
        cluster,
        key,
    } = register
    else {
        return None;
    };
    let refusal = if version != RELAY_VERSION {
        Some("the page is of another version than the relay: reload it")
    } else if cluster != port.cluster {
        Some("the page is of another cluster than the relay: reload it")
    } else if port.members.get(&key).is_none_or(Option::is_some) {
        Some("no tab of this cluster has this key")
    } else {
        None
    };
    if let Some(reason) = refusal {
        send(&mut socket, &RelayMessage::Refused(reason.to_owned())).await?;
        return None;
    }
    let mut challenge = [0; 32];
    getrandom::fill(&mut challenge).ok()?;
    send(&mut socket, &RelayMessage::Challenge(challenge)).await?;
    let RelayMessage::Proof(signature) = next(&mut socket).await? else {
        return None;
    };
    let text = signed_text(&challenge, &cluster, &key);
    let signature = Signature::from_bytes(&signature);
    let verified = VerifyingKey::from_bytes(&key.0)
        .and_then(|verifying| verifying.verify_strict(&text, &signature));
    if verified.is_err() {
        let reason = "the signature does not prove the key".to_owned();
        send(&mut socket, &RelayMessage::Refused(reason)).await?;
        return None;
    }
    match block_in_place(|| port.stores.admit(key, after.as_deref())) {
        Ok(None) => {}
        Ok(Some(aside)) => port.printer.text(format!(
            "A member has moved to a tab, and recovers from the others. Its old data is in `{}`.",
            aside.display()
        )),
        Err(error) => {
            send(&mut socket, &RelayMessage::Refused(error.to_string())).await?;
            return None;
        }
    }
    Some((socket, key))
}

async fn next(socket: &mut Socket) -> Option<RelayMessage> {
    loop {
        match socket.next().await?.ok()? {
            Message::Binary(bytes) => return RelayMessage::decode(&bytes),
            Message::Close(_) => return None,
            _ => {}
        }
    }
}

async fn send(socket: &mut Socket, message: &RelayMessage) -> Option<()> {
    socket
        .send(Message::Binary(message.encode().into()))
        .await
        .ok()
}

/// Serves a tab until its socket closes.
async fn serve_tab(mut socket: Socket, key: PublicKey, port: &Arc<RelayPort>) {
    let (sender, mut receiver) = mpsc::channel(QUEUE_MAX);
    let Some(connection) = port.relay.register(key, sender) else {
        let reason = "another tab runs this member, perhaps in another browser".to_owned();
        send(&mut socket, &RelayMessage::Refused(reason)).await;
        return;
    };
    port.printer.text(format!("client registered: {key}"));
    send(&mut socket, &RelayMessage::Welcome).await;
    let mut ping = interval(PING_INTERVAL);
    let mut last_message = Instant::now();
    let reason = loop {
        tokio::select! {
            message = receiver.recv() => {
                let Some(message) = message else {
                    break "the tab reads too slowly".to_owned();
                };
                let sent = timeout(IDLE_LIMIT, send(&mut socket, &message)).await;
                if sent.ok().flatten().is_none() {
                    break "the socket is closed".to_owned();
                }
            }
            message = socket.next() => {
                last_message = Instant::now();
                match message {
                    Some(Ok(Message::Binary(bytes))) => {
                        let Some(message) = RelayMessage::decode(&bytes) else {
                            break "the tab sent an unreadable message".to_owned();
                        };
                        match port.relay.received(connection, message) {
                            Ok(Action::Nothing) => {}
                            Ok(Action::Dial { circuit, key }) => {
                                // The tunnel must exist before the tab's next message.
                                let (sender, receiver) = mpsc::channel(QUEUE_MAX);
                                let tunnel = port.relay.join(connection, circuit, sender);
                                tokio::spawn(dial(tunnel, key, receiver, Arc::clone(port)));
                            }
                            Err(violation) => break violation.to_string(),
                        }
                    }
                    Some(Ok(Message::Close(_))) | None => break "the tab was closed".to_owned(),
                    Some(Ok(_)) => {}
                    Some(Err(error)) => break error.to_string(),
                }
            }
            _ = ping.tick() => {
                if last_message.elapsed() > IDLE_LIMIT {
                    break "the tab does not respond".to_owned();
                }
                // The idle timeout detects a broken socket.
                let _ = socket.send(Message::Ping(Vec::new().into())).await;
            }
        }
    };
    port.relay.remove(connection);
    port.printer
        .text(format!("client ({key}) disconnected: {reason}"));
}

/// Connects a tunnel, whose circuit a tab has opened, to a native member.
async fn dial(
    tunnel: u64,
    key: PublicKey,
    mut messages: mpsc::Receiver<RelayMessage>,
    port: Arc<RelayPort>,
) {
    let address = port.members.get(&key).cloned().flatten();
    let stream = match address {
        Some(address) => timeout(PROOF_LIMIT, TcpStream::connect(address)).await.ok(),
        None => None,
    };
    let (Some(Ok(stream)), Some(RelayMessage::Open { circuit, .. })) =
        (stream, messages.recv().await)
    else {
        return port.relay.remove(tunnel);
    };
    // The connection also works without this option.
    let _ = stream.set_nodelay(true);
    run_tunnel(stream, tunnel, circuit, messages, &port.relay).await;
}

/// Forwards between a native member's stream and a circuit, until one of them closes.
async fn run_tunnel(
    stream: TcpStream,
    tunnel: u64,
    circuit: u32,
    mut messages: mpsc::Receiver<RelayMessage>,
    relay: &Relay,
) {
    let (mut reader, mut writer) = stream.into_split();
    let mut credit = CREDIT_BYTES;
    let mut buffer = vec![0; DATA_BYTES_MAX];
    let run = async {
        loop {
            let limit = credit.min(DATA_BYTES_MAX);
            tokio::select! {
                read = reader.read(&mut buffer[..limit]), if limit > 0 => {
                    let count = read?;
                    if count == 0 {
                        return Ok(());
                    }
                    credit -= count;
                    let bytes = buffer[..count].to_vec();
                    let sent = relay.received(tunnel, RelayMessage::Data { circuit, bytes });
                    sent.map_err(io::Error::other)?;
                }
                message = messages.recv() => match message {
                    Some(RelayMessage::Data { bytes, .. }) => {
                        writer.write_all(&bytes).await?;
                        let bytes = bytes.len() as u32;
                        let taken = relay.received(tunnel, RelayMessage::Credit { circuit, bytes });
                        taken.map_err(io::Error::other)?;
                    }
                    Some(RelayMessage::Credit { bytes, .. }) => {
                        credit = (credit + bytes as usize).min(CREDIT_BYTES);
                    }
                    Some(RelayMessage::Close { .. }) | None => return Ok(()),
                    Some(_) => {}
                },
            }
        }
    };
    let ended: io::Result<()> = run.await;
    if let Err(error) = ended {
        tracing::debug!("a tunnel to a native member ended: {error}");
    }
    relay.remove(tunnel);
}
