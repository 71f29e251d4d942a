//! Connects the commands to a running node, by HTTP or HTTPS, and formats their errors.
//!
//! *Invariants.* A URL may hold a token, so no redirect is followed, and only HTTPS goes through a proxy. No error
//! message of this module shows a token, or lets a server's text control the terminal.

use super::owner::Standing;
use jsonrpsee::{
    core::{
        ClientError,
        client::{BatchResponse, ClientT},
        params::BatchRequestBuilder,
        traits::ToRpcParams,
    },
    types::ErrorObjectOwned,
};
use praline_chain::tokens::hide;
use praline_output::quoted;
use praline_rpc::UNAUTHORIZED;
use praline_types::is_loopback_host;
use reqwest::{
    Client, RequestBuilder, Response, StatusCode, Url, header::CONTENT_TYPE, redirect::Policy,
};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json, value::RawValue};
use std::{error::Error, fmt, io, iter::successors, time::Duration};
use tokio::sync::OnceCell;

/// The timeout of quick calls; a slower node counts as down.
pub(super) const QUICK: Duration = Duration::from_secs(2);
/// The timeout of long-running calls.
pub(super) const LONG: Duration = Duration::from_mins(5);
/// The size of the largest message: a block in hex.
const MESSAGE_BYTES_MAX: usize = 128 << 20;
/// The size limit of an HTTP error's body.
const ERROR_BODY_BYTES_MAX: usize = 4096;

/// Why a call has no result.
#[derive(Debug, thiserror::Error)]
pub(super) enum CallError {
    #[error("`{}` is not a URL of a node; write it as http://host:port or https://host", hide(.0))]
    Url(String),
    #[error("no response within {0} s")]
    Timeout(u64),
    #[error("{0}")]
    Connect(String),
    #[error("{}; to trust a private authority, set `SSL_CERT_FILE` to its certificate", quoted(.0))]
    Certificate(String),
    #[error("{0}")]
    Http(String),
    #[error("the address is not that of a JSON-RPC server: {}", quoted(.0))]
    Json(String),
    #[error("the node responded: {}", quoted(message))]
    Rpc { code: i32, message: String },
    #[error("the node responded with HTTP status {status}: {}", quoted(message))]
    Refused { status: u16, message: String },
}

impl CallError {
    /// Returns the remedy for a node that does not respond.
    pub(super) fn advice(&self) -> &'static str {
        match self {
            Self::Connect(_) => "; name a running node with `--url http://HOST:PORT`",
            _ => "",
        }
    }

    /// Describes a connection failure by its root cause. The outer errors repeat the URL.
    fn of_transport(error: &(dyn Error + 'static)) -> Self {
        let causes = || successors(Some(error), |&error| error.source());
        let first = hide(&causes().last().unwrap_or(error).to_string());
        // `io::Error` keeps the type of rustls's error out of the causes.
        if first.contains("certificate") {
            Self::Certificate(first)
        } else if causes().any(<dyn Error>::is::<io::Error>) {
            Self::Connect(first)
        } else {
            Self::Http(first)
        }
    }

    /// Explains a status, in the node's own words if the body has them. A proxy responds with a page.
    fn of_status(status: StatusCode, body: &[u8]) -> Self {
        let said = match serde_json::from_slice::<Value>(body) {
            Ok(json) => json["error"]["message"].as_str().map(hide),
            Err(_) => Some(hide(String::from_utf8_lossy(body).trim())),
        };
        let said = said.filter(|text| !text.is_empty() && !text.starts_with('<'));
        let message = match status.as_u16() {
            300..=399 => "it redirects; name the final URL, which may begin with https://",
            _ if let Some(said) = &said => said,
            401 => "it needs a valid token, as in http://HOST:PORT/t/TOKEN",
            502..=504 => "the node is not ready, or its proxy does not reach it",
            _ => "it does not serve this client at this path",
        };
        Self::Refused {
            status: status.as_u16(),
            message: message.to_owned(),
        }
    }
}

impl From<reqwest::Error> for CallError {
    fn from(error: reqwest::Error) -> Self {
        Self::of_transport(&error.without_url())
    }
}

impl From<ClientError> for CallError {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Call(error) => Self::Rpc {
                code: error.code(),
                message: hide(error.message()),
            },
            ClientError::Transport(error) => match error.downcast::<Self>() {
                Ok(own) => *own,
                Err(other) => Self::of_transport(&*other),
            },
            error => Self::Json(hide(&error.to_string())),
        }
    }
}

/// The client of one node. It keeps its connection between calls.
pub(super) struct Node {
    http: Client,
    url: Url,
    /// The timeout of each call.
    limit: Duration,
    /// Found before the first request.
    standing: OnceCell<Standing>,
}

/// A response of JSON-RPC.
#[derive(Deserialize)]
struct Envelope {
    /// Other JSON lacks this member.
    #[serde(rename = "jsonrpc")]
    _version: String,
    result: Option<Box<RawValue>>,
    error: Option<ErrorObjectOwned>,
}

/// Parses a node's URL, and returns it with a client for HTTP that can reach it.
pub(super) fn connector(url: &str) -> Result<(Client, Url), CallError> {
    let is_fit = |url: &Url| matches!(url.scheme(), "http" | "https");
    let parsed = Url::parse(url).ok().filter(is_fit);
    let url = parsed.ok_or_else(|| CallError::Url(url.to_owned()))?;
    let tls = praline_upstream::tls_config().map_err(CallError::Http)?;
    let mut builder = Client::builder()
        .redirect(Policy::none())
        .tls_backend_preconfigured(tls);
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    if url.scheme() == "http" || is_loopback_host(host) {
        builder = builder.no_proxy();
    }
    Ok((builder.build()?, url))
}

impl Node {
    /// Creates the client for `http://host:port/path` or `https://host/path`.
    pub(super) fn new(url: &str, limit: Duration) -> Result<Self, CallError> {
        let (http, url) = connector(url)?;
        Ok(Self {
            http,
            url,
            limit,
            standing: OnceCell::new(),
        })
    }

    async fn standing(&self) -> &Standing {
        let find = || Standing::at(&self.http, &self.url);
        self.standing.get_or_init(find).await
    }

    /// Sends a request, as the node's owner if possible. A status other than success is an error.
    async fn send(&self, request: RequestBuilder) -> Result<Response, CallError> {
        let standing = self.standing().await;
        let response = request.headers(standing.headers.clone()).send().await?;
        let status = response.status();
        if status.is_success() {
            return Ok(response);
        }

        let body = body(response, ERROR_BODY_BYTES_MAX).await;
        let mut error = CallError::of_status(status, &body.unwrap_or_default());
        if let CallError::Refused {
            status: 401 | 403,
            message,
        } = &mut error
        {
            *message = [message.trim_end_matches('.'), &standing.advice].concat();
        }
        Err(error)
    }

    /// Calls a method without a typed form. `params` is a list.
    pub(super) async fn work(&self, method: &str, params: &Value) -> Result<Value, CallError> {
        let params = params.as_array().map_or_default(Vec::as_slice);
        Ok(self.request(method, params).await?)
    }

    /// Posts a message, and returns the body of the response.
    async fn post(&self, message: Value) -> Result<Vec<u8>, ClientError> {
        let exchange = async {
            let request = self.http.post(self.url.clone()).body(message.to_string());
            let request = request.header(CONTENT_TYPE, "application/json");
            body(self.send(request).await?, MESSAGE_BYTES_MAX).await
        };
        let body = tokio::time::timeout(self.limit, exchange).await;
        let body = body.unwrap_or(Err(CallError::Timeout(self.limit.as_secs())));
        body.map_err(|error| ClientError::Transport(Box::new(error)))
    }

    /// Makes a call, and returns the text of its result.
    async fn call(
        &self,
        method: &str,
        params: Option<Box<RawValue>>,
    ) -> Result<Result<Box<RawValue>, ErrorObjectOwned>, ClientError> {
        let mut message = message(method, params.as_deref())?;
        message["id"] = 0.into();
        let Envelope { result, error, .. } = serde_json::from_slice(&self.post(message).await?)?;
        Ok(match error {
            Some(error) if error.code() == UNAUTHORIZED => {
                let message = [error.message(), &self.standing().await.advice].concat();
                Err(ErrorObjectOwned::owned(UNAUTHORIZED, message, error.data()))
            }
            Some(error) => Err(error),
            None => Ok(result.unwrap_or_default()),
        })
    }
}

/// Returns a request without an id.
fn message(method: &str, params: Option<&RawValue>) -> Result<Value, serde_json::Error> {
    let params: Value = serde_json::from_str(params.map_or("[]", RawValue::get))?;
    Ok(json!({ "jsonrpc": "2.0", "method": method, "params": params }))
}

/// Gives [`Node`] the typed methods of [`crate::api`]. jsonrpsee's own client would bring a second stack for TLS.
impl ClientT for Node {
    async fn notification<Params>(&self, method: &str, params: Params) -> Result<(), ClientError>
    where
        Params: ToRpcParams + Send,
    {
        let message = message(method, params.to_rpc_params()?.as_deref())?;
        self.post(message).await.map(drop)
    }

    async fn request<R, Params>(&self, method: &str, params: Params) -> Result<R, ClientError>
    where
        R: DeserializeOwned,
        Params: ToRpcParams + Send,
    {
        let params = params.to_rpc_params()?;
        let result = self.call(method, params).await??;
        Ok(serde_json::from_str(result.get())?)
    }

    /// Makes the calls one after the other.
    async fn batch_request<'a, R>(
        &self,
        batch: BatchRequestBuilder<'a>,
    ) -> Result<BatchResponse<'a, R>, ClientError>
    where
        R: DeserializeOwned + fmt::Debug + 'a,
    {
        let mut texts = Vec::new();
        for (method, params) in batch.build()? {
            texts.push(self.call(method, params).await?);
        }
        let failed = texts.iter().filter(|text| text.is_err()).count();
        let mut entries = Vec::new();
        for text in texts {
            entries.push(match text {
                Ok(text) => Ok(serde_json::from_str(text.get())?),
                Err(error) => Err(error),
            });
        }
        Ok(BatchResponse::new(entries.len() - failed, entries, failed))
    }
}

/// Makes calls at a URL, each within `limit`.
pub(super) async fn ask<T>(
    url: &str,
    limit: Duration,
    calls: impl AsyncFnOnce(&Node) -> Result<T, ClientError>,
) -> Result<T, CallError> {
    Ok(calls(&Node::new(url, limit)?).await?)
}

/// Calls a method without a typed form, which may take long. `params` is a list.
pub(super) async fn work(url: &str, method: &str, params: &Value) -> Result<Value, CallError> {
    Node::new(url, LONG)?.work(method, params).await
}

/// Why [`call`] failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum RequestError {
    #[error("{url}: {source}{}", source.advice())]
    Node { url: String, source: CallError },
    #[error("the response of {url} is not that of a Praline node")]
    UnexpectedResponse { url: String },
}

/// Calls a method as [`work`] does, and reads its result. An error names the node.
pub(super) async fn call<T: DeserializeOwned>(
    url: &str,
    method: &str,
    params: Value,
) -> Result<T, RequestError> {
    let result = work(url, method, &params).await;
    let url = hide(url);
    match result {
        Ok(result) => {
            serde_json::from_value(result).or(Err(RequestError::UnexpectedResponse { url }))
        }
        Err(source) => Err(RequestError::Node { url, source }),
    }
}

/// Requests a resource of any length; `page` follows the path of the URL.
pub(super) async fn download(url: &str, page: &str) -> Result<Response, CallError> {
    let node = Node::new(url, LONG)?;
    let mut url = node.url.clone();
    url.set_path(&format!("{}{page}", node.url.path().trim_end_matches('/')));
    let response = tokio::time::timeout(LONG, node.send(node.http.get(url))).await;
    response.unwrap_or(Err(CallError::Timeout(LONG.as_secs())))
}

/// Reads a body of at most `bytes_max` bytes.
async fn body(mut response: Response, bytes_max: usize) -> Result<Vec<u8>, CallError> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        if body.len() + chunk.len() > bytes_max {
            let message = format!("the response has more than {bytes_max} bytes");
            return Err(CallError::Http(message));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}
