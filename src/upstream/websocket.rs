//! Connections to one server over `WebSocket` (RFC 6455), kept for the next request. Each carries one request at a time.

use super::{
    http::{ANSWER_BYTES_MAX, Answer, IDLE_MAX, TransportError},
    stream::{Stream, connect, headers},
    url::UpstreamUrl,
};
use futures::{SinkExt as _, StreamExt as _};
use hyper::{StatusCode, body::Bytes};
use parking_lot::Mutex;
use tokio_tungstenite::{
    WebSocketStream, client_async_with_config,
    tungstenite::{
        self, Message, Utf8Bytes, client::IntoClientRequest as _, protocol::WebSocketConfig,
    },
};

/// Bytes of a socket's buffer for reading.
const BUFFER_BYTES: usize = 16 << 10;

type Socket = WebSocketStream<Box<dyn Stream>>;

/// The open sockets without a request.
#[derive(Default, derive_more::Debug)]
#[debug("Sockets")]
pub(crate) struct Sockets(Mutex<Vec<Socket>>);

impl Sockets {
    /// Sends JSON and returns the whole answer.
    pub(crate) async fn send(
        &self,
        url: &UpstreamUrl,
        lines: &[String],
        body: Bytes,
    ) -> Result<Answer, TransportError> {
        let text = Utf8Bytes::try_from(body).map_err(|_| TransportError::Request)?;
        let idle = self.0.lock().pop();
        if let Some(socket) = idle {
            // The server may have closed it long ago. Reads can be repeated.
            let answer = self.exchange(socket, text.clone()).await;
            if matches!(answer, Ok(_) | Err(TransportError::TooLarge)) {
                return answer;
            }
        }
        match open(url, lines).await? {
            Ok(socket) => self.exchange(socket, text).await,
            Err(refused) => Ok(refused),
        }
    }

    async fn exchange(
        &self,
        mut socket: Socket,
        text: Utf8Bytes,
    ) -> Result<Answer, TransportError> {
        let failed = |error: tungstenite::Error| TransportError::WebSocket(error.to_string());
        socket.send(Message::Text(text)).await.map_err(failed)?;
        let body = loop {
            match socket.next().await {
                Some(Ok(Message::Text(text))) => break Bytes::from(text),
                Some(Ok(Message::Binary(bytes))) => break bytes,
                Some(Ok(Message::Close(_))) | None => {
                    let reason = "the server closed it without an answer";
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
        Ok(Answer {
            status: StatusCode::OK,
            retry_after: None,
            body,
        })
    }
}

/// Opens a socket. The inner error is the HTTP answer of a server that refuses.
async fn open(
    url: &UpstreamUrl,
    lines: &[String],
) -> Result<Result<Socket, Answer>, TransportError> {
    let target = format!("ws://{}{}", url.authority(), url.secrets().0);
    // An error of this library may hold the URL.
    let request = target.into_client_request();
    let mut request = request.map_err(|_| TransportError::Request)?;
    let own = headers(url, lines).ok_or(TransportError::Request)?;
    request.headers_mut().extend(own);
    let config = WebSocketConfig::default()
        .read_buffer_size(BUFFER_BYTES)
        .max_message_size(Some(ANSWER_BYTES_MAX))
        .max_frame_size(Some(ANSWER_BYTES_MAX));
    match client_async_with_config(request, connect(url).await?, Some(config)).await {
        Ok((socket, _)) => Ok(Ok(socket)),
        Err(tungstenite::Error::Http(response)) => Ok(Err(Answer {
            status: response.status(),
            retry_after: None,
            body: Bytes::new(),
        })),
        Err(error) => Err(TransportError::WebSocket(error.to_string())),
    }
}
