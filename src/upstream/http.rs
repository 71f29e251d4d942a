//! HTTP to one server, through reqwest.
//!
//! *Invariant.* The URL's user and the config's headers go to the URL's own scheme, host and port alone, also after a
//! redirect.

use super::{proxy::Route, secrets::headers, url::UpstreamUrl};
use alloy::primitives::bytes::Bytes;
use flate2::read::MultiGzDecoder;
use praline_types::memory::{BUDGET, Shortage, User};
use reqwest::{
    Client, RequestBuilder, Response, StatusCode, Url,
    header::{self, HeaderMap, HeaderValue},
    redirect::Policy,
};
use std::{
    env,
    error::Error,
    io::{BufRead as _, BufReader},
    sync::{Arc, LazyLock, OnceLock},
    time::Duration,
};
use tokio_rustls::rustls::{ClientConfig, RootCertStore, crypto::ring};

/// The size of the largest response, bytes.
pub(crate) const RESPONSE_BYTES_MAX: usize = 64 << 20;
/// The number of connections that are kept for later requests.
pub(crate) const IDLE_MAX: usize = 16;
/// The number of redirects that a request follows.
const REDIRECTS_MAX: usize = 10;

/// The reason for which a request has no response.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum TransportError {
    #[error("{0}")]
    Connect(String),
    #[error("the connection failed: {0}")]
    Http(String),
    #[error("the WebSocket failed: {0}")]
    WebSocket(String),
    #[error("the request cannot be made: a header or the URL has invalid characters")]
    Request,
    #[error("the connection was cut during the response")]
    Cut,
    #[error("the response is not valid gzip")]
    Gzip,
    /// A retry cannot succeed.
    #[error("upstream response exceeds {RESPONSE_BYTES_MAX} bytes; narrow the request")]
    TooLarge,
    #[error(transparent)]
    Memory(#[from] Shortage),
}

impl From<reqwest::Error> for TransportError {
    /// Keeps only the root cause: the outer errors repeat the URL.
    fn from(error: reqwest::Error) -> Self {
        let error = error.without_url();
        let mut cause: &dyn Error = &error;
        while let Some(source) = cause.source() {
            cause = source;
        }
        if error.is_connect() {
            Self::Connect(cause.to_string())
        } else {
            Self::Http(cause.to_string())
        }
    }
}

/// A complete response.
#[derive(Debug)]
pub(crate) struct HttpResponse {
    pub(crate) status: StatusCode,
    /// The value of `Retry-After`.
    pub(crate) retry_after: Option<Duration>,
    pub(crate) body: Bytes,
}

impl HttpResponse {
    /// Reads a whole response.
    pub(crate) async fn read(response: Response) -> Result<Self, TransportError> {
        Self::read_within(response, RESPONSE_BYTES_MAX).await
    }

    /// Does the same with another limit on the body, bytes.
    pub(crate) async fn read_within(
        mut response: Response,
        limit: usize,
    ) -> Result<Self, TransportError> {
        let retry_after = response.headers().get(header::RETRY_AFTER);
        let seconds = retry_after.and_then(|value| value.to_str().ok()?.parse().ok());
        if response.content_length() > Some(limit as u64) {
            return Err(TransportError::TooLarge);
        }
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|_| TransportError::Cut)? {
            append(&mut body, &chunk, limit)?;
        }
        let encoding = response.headers().get(header::CONTENT_ENCODING);
        if encoding.is_some_and(|name| name.as_bytes().eq_ignore_ascii_case(b"gzip"))
            && !body.is_empty()
        {
            body = decompressed(&body, limit)?;
        }
        Ok(Self {
            status: response.status(),
            retry_after: seconds.map(Duration::from_secs),
            body: body.into(),
        })
    }
}

/// Decodes all members of a gzip body (RFC 1952, 2.2). reqwest's decoder refuses a second one.
fn decompressed(gzip: &[u8], limit: usize) -> Result<Vec<u8>, TransportError> {
    let mut body = Vec::new();
    let mut decoder = BufReader::new(MultiGzDecoder::new(gzip));
    while let part @ [_, ..] = decoder.fill_buf().map_err(|_| TransportError::Gzip)? {
        append(&mut body, part, limit)?;
        let length = part.len();
        decoder.consume(length);
    }
    Ok(body)
}

fn append(body: &mut Vec<u8>, part: &[u8], limit: usize) -> Result<(), TransportError> {
    if body.len() + part.len() > limit {
        return Err(TransportError::TooLarge);
    }
    BUDGET.grow_buffer(body, part.len(), limit, User::Responses)?;
    body.extend_from_slice(part);
    Ok(())
}

/// The connections to a server.
#[derive(derive_more::Debug)]
#[debug("Http({url})")]
pub(crate) struct Http {
    url: UpstreamUrl,
    pub(crate) route: Route,
    /// The headers with keys; `None`: one is malformed.
    headers: Option<HeaderMap>,
    /// Made at the first request, because it reads the system's certificates.
    client: OnceLock<Result<Client, TransportError>>,
}

impl Http {
    pub(crate) fn new(url: &UpstreamUrl, lines: &[String]) -> Self {
        Self {
            url: url.clone(),
            route: Route::of(url),
            headers: headers(url, lines),
            client: OnceLock::new(),
        }
    }

    /// Posts JSON and returns the whole response.
    pub(crate) async fn post(&self, body: Bytes) -> Result<HttpResponse, TransportError> {
        #[cfg(test)]
        if let Some(provider) = crate::tests::simulated::provider_at(&self.url) {
            return provider.respond(&body).await;
        }
        let request = |client: &Client, url| {
            let request = client.post(url).body(body.clone());
            request.header(header::CONTENT_TYPE, "application/json")
        };
        let response = match self.send(request).await {
            // The server may have closed a pooled connection a moment ago. All requests are reads, so a retry is safe.
            Err(TransportError::Http(_)) => self.send(request).await,
            response => response,
        };
        HttpResponse::read(response?).await
    }

    /// Sends a request, and follows redirects. reqwest's own policy would forward custom headers, which may hold keys,
    /// to another host, and would drop the body after status 301.
    pub(crate) async fn send(
        &self,
        request: impl Fn(&Client, Url) -> RequestBuilder,
    ) -> Result<Response, TransportError> {
        let client = self.client.get_or_init(|| client(&self.route)).clone()?;
        let keys = self.headers.as_ref().ok_or(TransportError::Request)?;
        let first = Url::parse(&self.url.for_http()).map_err(|_| TransportError::Request)?;
        let (mut url, mut redirects) = (first.clone(), 0);
        loop {
            let mut request = request(&client, url.clone());
            if url.origin() == first.origin() {
                request = request.headers(keys.clone());
            }
            let response = request.send().await?;
            match redirected(&response, &url) {
                Some(next) if redirects < REDIRECTS_MAX => url = next,
                _ => return Ok(response),
            }
            redirects += 1;
        }
    }
}

/// Returns the target of a redirect, unless it downgrades HTTPS to HTTP.
fn redirected(response: &Response, from: &Url) -> Option<Url> {
    let location = response.headers().get(header::LOCATION);
    let location = location.filter(|_| response.status().is_redirection())?;
    let next = from.join(location.to_str().ok()?).ok()?;
    (next.scheme() == "https" || next.scheme() == from.scheme()).then_some(next)
}

fn client(route: &Route) -> Result<Client, TransportError> {
    let accepted = (header::ACCEPT_ENCODING, HeaderValue::from_static("gzip"));
    let builder = Client::builder()
        .no_gzip()
        .default_headers(HeaderMap::from_iter([accepted]))
        .user_agent(concat!("praline/", env!("CARGO_PKG_VERSION")))
        .redirect(Policy::none())
        .pool_max_idle_per_host(IDLE_MAX)
        .tls_backend_preconfigured(tls_config().map_err(TransportError::Connect)?);
    let builder = if *route == Route::Direct {
        builder.no_proxy()
    } else {
        builder
    };
    Ok(builder.build()?)
}

/// Returns the settings of TLS for a client of reqwest, or why there are none.
pub fn tls_config() -> Result<ClientConfig, String> {
    TLS.clone()
}

/// Trusts the system's authorities, or those that `SSL_CERT_FILE` names, and Mozilla's list: a container often has
/// none.
static TLS: LazyLock<Result<ClientConfig, String>> = LazyLock::new(|| {
    let mut roots: RootCertStore = webpki_roots::TLS_SERVER_ROOTS.iter().cloned().collect();
    let own = rustls_native_certs::load_native_certs();
    if let (Some(error), Some(_)) = (own.errors.first(), env::var_os("SSL_CERT_FILE")) {
        tracing::warn!(%error, "cannot read SSL_CERT_FILE");
    }
    roots.add_parsable_certificates(own.certs);
    #[expect(
        deprecated,
        reason = "aws-lc, which has post-quantum algorithms, is much larger"
    )]
    let config = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()));
    let config = config.with_safe_default_protocol_versions();
    let config = config.map_err(|error| error.to_string())?;
    Ok(config.with_root_certificates(roots).with_no_client_auth())
});
