//! Connections to one server over `WebSocket` (RFC 6455), kept for the next request. Each carries one request at a
//! time.

use super::http::{Http, HttpResponse, IDLE_MAX, RESPONSE_BYTES_MAX, TransportError};
use alloy::primitives::bytes::Bytes;
use futures::{SinkExt as _, StreamExt as _};
use parking_lot::Mutex;
use reqwest::{StatusCode, Upgraded, header};
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{
        self, Message, Utf8Bytes,
        handshake::{client::generate_key, derive_accept_key},
        protocol::{Role, WebSocketConfig},
    },
};

/// Bytes of a socket's buffer for reading.
const BUFFER_BYTES: usize = 16 << 10;

type Socket = WebSocketStream<Upgraded>;

/// The open sockets without a request.
#[derive(Default, derive_more::Debug)]
#[debug("Sockets")]
pub(crate) struct Sockets(Mutex<Vec<Socket>>);

impl Sockets {
    /// Sends JSON and returns the whole response.
    pub(crate) async fn send(
        &self,
        http: &Http,
        body: Bytes,
    ) -> Result<HttpResponse, TransportError> {
        let text = Utf8Bytes::try_from(body).map_err(|_| TransportError::Request)?;
        let idle = self.0.lock().pop();
        if let Some(socket) = idle {
            // The server may have closed it long ago. All requests are reads, so a retry is safe.
            let response = self.exchange(socket, text.clone()).await;
            if matches!(response, Ok(_) | Err(TransportError::TooLarge)) {
                return response;
            }
        }
        match open(http).await? {
            Ok(socket) => self.exchange(socket, text).await,
            Err(refused) => Ok(refused),
        }
    }

    async fn exchange(
        &self,
        mut socket: Socket,
        text: Utf8Bytes,
    ) -> Result<HttpResponse, TransportError> {
        let failed = |error: tungstenite::Error| TransportError::WebSocket(error.to_string());
        socket.send(Message::Text(text)).await.map_err(failed)?;
        let body = loop {
            match socket.next().await {
                Some(Ok(Message::Text(text))) => break Bytes::from(text),
                Some(Ok(Message::Binary(bytes))) => break bytes,
                Some(Ok(Message::Close(_))) | None => {
                    let reason = "the server closed it without a response";
                    return Err(TransportError::WebSocket(reason.to_owned()));
                }
                Some(Ok(_)) => {}
                Some(Err(tungstenite::Error::Capacity(_))) => return Err(TransportError::TooLarge),
                Some(Err(error)) => return Err(failed(error)),
            }
        };
        let mut idle = self.0.lock();
        if idle.len() < IDLE_MAX {
            idle.push(socket);
        }
        Ok(HttpResponse {
            status: StatusCode::OK,
            retry_after: None,
            body,
        })
    }
}

/// Opens a socket. The inner error is the HTTP response of a server that refuses.
async fn open(http: &Http) -> Result<Result<Socket, HttpResponse>, TransportError> {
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
        .max_message_size(Some(RESPONSE_BYTES_MAX))
        .max_frame_size(Some(RESPONSE_BYTES_MAX));
    let stream = response.upgrade().await?;
    let socket = WebSocketStream::from_raw_socket(stream, Role::Client, Some(config));
    Ok(Ok(socket.await))
}
