//! Connections to one server over `WebSocket` (RFC 6455), kept for the next request. Each carries one request at a
//! time.

use super::http::{Http, HttpResponse, IDLE_MAX, RESPONSE_BYTES_MAX, TransportError};
use alloy::primitives::bytes::Bytes;
use futures::{SinkExt as _, StreamExt as _};
use parking_lot::Mutex;
use praline_types::memory::{BUDGET, User};
use reqwest::{StatusCode, Upgraded, header};
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{
        self, Message, Utf8Bytes,
        error::CapacityError,
        handshake::{client::generate_key, derive_accept_key},
        protocol::{Role, WebSocketConfig},
    },
};

/// Bytes of a socket's buffer for reading.
const BUFFER_BYTES: usize = 16 << 10;
/// The size up to which even a small process takes a response without asking for its memory.
const UNRESERVED_BYTES: usize = 1 << 20;

type Socket = WebSocketStream<Upgraded>;

/// The open sockets without a request.
#[derive(Default, derive_more::Debug)]
#[debug("Sockets")]
pub(crate) struct Sockets(Mutex<Vec<Socket>>);

impl Sockets {
    /// Sends JSON and returns the whole response. A small process asks again for a large response,
    /// after it has reserved the memory.
    pub(crate) async fn send(
        &self,
        http: &Http,
        body: Bytes,
    ) -> Result<HttpResponse, TransportError> {
        let text = Utf8Bytes::try_from(body).map_err(|_| TransportError::Request)?;
        let mut limit = BUDGET.cache_bytes(RESPONSE_BYTES_MAX).max(UNRESERVED_BYTES);
        let mut memory = None;
        let mut idle = self.0.lock().pop();
        loop {
            let is_reused = idle.is_some();
            let mut socket = match idle.take() {
                Some(socket) => socket,
                None => match open(http, limit).await? {
                    Ok(socket) => socket,
                    Err(refused) => return Ok(refused),
                },
            };
            // All requests are reads, so a retry is safe.
            match exchange(&mut socket, text.clone()).await {
                Ok(Ok(body)) => {
                    let mut idle = self.0.lock();
                    if idle.len() < IDLE_MAX && body.len() <= UNRESERVED_BYTES {
                        idle.push(socket);
                    }
                    return Ok(HttpResponse {
                        status: StatusCode::OK,
                        retry_after: None,
                        body,
                    });
                }
                Ok(Err(bytes)) if bytes > RESPONSE_BYTES_MAX => {
                    return Err(TransportError::TooLarge);
                }
                Ok(Err(bytes)) => {
                    // A socket allocates a whole frame at once, and then copies it.
                    limit = bytes.max(4 * limit).min(RESPONSE_BYTES_MAX);
                    drop(memory.take());
                    memory = Some(BUDGET.reserve(User::Responses, 2 * limit)?);
                }
                // The server may have closed it long ago.
                Err(_) if is_reused => {}
                Err(error) => return Err(error),
            }
        }
    }
}

/// Sends a request, and returns the response. The inner error is the least size of one that exceeds
/// the socket's limit.
async fn exchange(
    socket: &mut Socket,
    text: Utf8Bytes,
) -> Result<Result<Bytes, usize>, TransportError> {
    let failed = |error: tungstenite::Error| TransportError::WebSocket(error.to_string());
    socket.send(Message::Text(text)).await.map_err(failed)?;
    loop {
        match socket.next().await {
            Some(Ok(Message::Text(text))) => return Ok(Ok(text.into())),
            Some(Ok(Message::Binary(bytes))) => return Ok(Ok(bytes)),
            Some(Ok(Message::Close(_))) | None => {
                let reason = "the server closed it without a response";
                return Err(TransportError::WebSocket(reason.to_owned()));
            }
            Some(Ok(_)) => {}
            Some(Err(tungstenite::Error::Capacity(CapacityError::MessageTooLong {
                size, ..
            }))) => {
                return Ok(Err(size));
            }
            Some(Err(error)) => return Err(failed(error)),
        }
    }
}

/// Opens a socket for responses of up to `limit` bytes. The inner error is the HTTP response of a
/// server that refuses.
async fn open(http: &Http, limit: usize) -> Result<Result<Socket, HttpResponse>, TransportError> {
    let key = generate_key();
    let response = http.send(|client, url| {
        client
            .get(url)
            .header(header::CONNECTION, "Upgrade")
            .header(header::UPGRADE, "websocket")
            .header(header::SEC_WEBSOCKET_VERSION, "13")
            .header(header::SEC_WEBSOCKET_KEY, &key)
    });
    let response = response.await?;
    if response.status() != StatusCode::SWITCHING_PROTOCOLS {
        return HttpResponse::read(response).await.map(Err);
    }
    let accepted = response.headers().get(header::SEC_WEBSOCKET_ACCEPT);
    if accepted.is_none_or(|accepted| *accepted != derive_accept_key(key.as_bytes())) {
        let reason = "the server's handshake is wrong".to_owned();
        return Err(TransportError::WebSocket(reason));
    }
    let config = WebSocketConfig::default()
        .read_buffer_size(BUFFER_BYTES)
        .max_message_size(Some(limit))
        .max_frame_size(Some(limit));
    let stream = response.upgrade().await?;
    let socket = WebSocketStream::from_raw_socket(stream, Role::Client, Some(config));
    Ok(Ok(socket.await))
}
