//! HTTP/1.1 connections to one server, kept for the next request.

use super::{
    stream::{connect, headers},
    url::UpstreamUrl,
};
use http_body_util::{BodyExt as _, Full, LengthLimitError, Limited};
use hyper::{
    Request, StatusCode,
    body::{Body as _, Bytes},
    client::conn::http1::{self, SendRequest},
    header::{self, HeaderValue},
};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use std::{io, time::Duration};

/// The size of the largest answer, bytes.
pub(crate) const ANSWER_BYTES_MAX: usize = 64 << 20;
/// The number of connections that are kept for later requests.
pub(crate) const IDLE_MAX: usize = 16;

type Sender = SendRequest<Full<Bytes>>;

/// The reason for which a request has no answer.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TransportError {
    #[error("{0}")]
    Connect(#[from] io::Error),
    #[error("the connection failed: {0}")]
    Http(#[from] hyper::Error),
    #[error("the WebSocket failed: {0}")]
    WebSocket(String),
    #[error("the request cannot be made: a header or the URL has invalid characters")]
    Request,
    #[error("the connection was cut during the answer")]
    Cut,
    /// A repetition does not help.
    #[error("the answer has more than {ANSWER_BYTES_MAX} bytes; ask for less at once")]
    TooLarge,
}

/// An answer.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: StatusCode,
    /// The time for which the server requests a pause.
    pub(crate) retry_after: Option<Duration>,
    pub(crate) body: Bytes,
}

/// Unused open connections.
#[derive(Debug, Default)]
pub(crate) struct Connections(Mutex<Vec<Sender>>);

impl Connections {
    fn take(&self) -> Option<Sender> {
        let mut idle = self.0.lock();
        std::iter::from_fn(|| idle.pop()).find(Sender::is_ready)
    }

    fn store(&self, sender: Sender) {
        let mut idle = self.0.lock();
        if idle.len() < IDLE_MAX && !sender.is_closed() {
            idle.push(sender);
        }
    }

    /// Posts JSON and returns the whole answer.
    pub(crate) async fn post(
        &self,
        url: &UpstreamUrl,
        lines: &[String],
        body: Bytes,
    ) -> Result<Answer, TransportError> {
        if let Some(sender) = self.take() {
            // The server may have closed it a moment ago. Reads can be repeated.
            let request = request(url, lines, body.clone())?;
            let answer = self.exchange(sender, request).await;
            if matches!(answer, Ok(_) | Err(TransportError::TooLarge)) {
                return answer;
            }
        }
        let (sender, connection) = http1::handshake(TokioIo::new(connect(url).await?)).await?;
        // Requests return its errors.
        tokio::spawn(connection);
        self.exchange(sender, request(url, lines, body)?).await
    }

    async fn exchange(
        &self,
        mut sender: Sender,
        request: Request<Full<Bytes>>,
    ) -> Result<Answer, TransportError> {
        let response = sender.send_request(request).await?;
        let (head, body) = response.into_parts();
        let retry_after = head.headers.get(header::RETRY_AFTER);
        let seconds = retry_after.and_then(|value| value.to_str().ok()?.parse().ok());
        if body.size_hint().lower() > ANSWER_BYTES_MAX as u64 {
            return Err(TransportError::TooLarge);
        }
        let body = Limited::new(body, ANSWER_BYTES_MAX).collect().await;
        let body = match body {
            Ok(body) => body.to_bytes(),
            Err(error) if error.is::<LengthLimitError>() => return Err(TransportError::TooLarge),
            Err(_) => return Err(TransportError::Cut),
        };
        // The connection accepts the next request after the end of this one.
        if sender.ready().await.is_ok() {
            self.store(sender);
        }
        Ok(Answer {
            status: head.status,
            retry_after: seconds.map(Duration::from_secs),
            body,
        })
    }
}

fn request(
    url: &UpstreamUrl,
    lines: &[String],
    body: Bytes,
) -> Result<Request<Full<Bytes>>, TransportError> {
    let mut headers = headers(url, lines).ok_or(TransportError::Request)?;
    let json = HeaderValue::from_static("application/json");
    headers.entry(header::CONTENT_TYPE).or_insert(json);
    let host = HeaderValue::from_str(&url.authority()).map_err(|_| TransportError::Request)?;
    headers.entry(header::HOST).or_insert(host);
    let mut request = Request::post(url.secrets().0)
        .body(Full::new(body))
        .map_err(|_| TransportError::Request)?;
    *request.headers_mut() = headers;
    Ok(request)
}
