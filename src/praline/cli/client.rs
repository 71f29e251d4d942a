//! Connects the commands to a running node, and formats their errors.

use http_body_util::{BodyExt as _, Empty, Limited};
use hyper::body::{Bytes, Incoming};
use hyper_util::{client::legacy::Client, rt::TokioExecutor};
use jsonrpsee::{
    core::{ClientError, client::ClientT as _},
    http_client::{HttpClient, transport},
};
use praline_types::split_address;
use serde_json::Value;
use std::{error::Error, io, iter::successors, time::Duration};

/// The timeout of quick calls; a slower node counts as down.
pub(super) const QUICK: Duration = Duration::from_secs(2);
/// The timeout of long-running calls.
pub(super) const LONG: Duration = Duration::from_mins(5);
/// The size of the largest message: a block in hex.
const MESSAGE_BYTES_MAX: u32 = 128 << 20;
/// The size limit of an HTTP error's body.
const ERROR_BODY_BYTES_MAX: usize = 4096;

/// Why a call has no result.
#[derive(Debug, thiserror::Error)]
pub(super) enum CallError {
    #[error("`{0}` is not a URL of a node; write it as http://host:port")]
    Url(String),
    #[error("no response within {0} s")]
    Timeout(u64),
    #[error("{0}")]
    Connect(String),
    #[error("{0}")]
    Http(String),
    #[error("the address is not that of a JSON-RPC server: {0}")]
    Json(String),
    #[error("the node responded: {message}")]
    Rpc { code: i32, message: String },
    #[error("the node responded with HTTP status {status}: {message}")]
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

    /// Describes a connection failure by its root cause.
    pub(super) fn of_transport(error: &(dyn Error + 'static)) -> Self {
        let causes = || successors(Some(error), |&error| error.source());
        let first = causes().last().unwrap_or(error);
        if causes().any(<dyn Error>::is::<io::Error>) {
            Self::Connect(first.to_string())
        } else {
            Self::Http(first.to_string())
        }
    }

    fn of(error: ClientError, limit: Duration) -> Self {
        match error {
            ClientError::Call(error) => Self::Rpc {
                code: error.code(),
                message: error.message().to_owned(),
            },
            ClientError::RequestTimeout => Self::Timeout(limit.as_secs()),
            ClientError::Transport(error) => match error.downcast_ref() {
                Some(&transport::Error::Rejected { status_code }) => Self::Refused {
                    status: status_code,
                    message: match status_code {
                        401 => "it needs a valid token, as in http://HOST:PORT/t/TOKEN",
                        _ => "it does not serve this client at this path",
                    }
                    .to_owned(),
                },
                Some(transport::Error::Http(
                    jsonrpsee::core::http_helpers::HttpError::Malformed,
                )) => Self::Json(error.to_string()),
                _ => Self::of_transport(&*error),
            },
            error => Self::Json(error.to_string()),
        }
    }
}

/// Makes calls at `http://host:port/path`, each within `limit`.
pub(super) async fn ask<T>(
    url: &str,
    limit: Duration,
    calls: impl AsyncFnOnce(&HttpClient) -> Result<T, ClientError>,
) -> Result<T, CallError> {
    let client = HttpClient::builder()
        .request_timeout(limit)
        .max_request_size(MESSAGE_BYTES_MAX)
        .max_response_size(MESSAGE_BYTES_MAX)
        .build(checked(url)?)
        .map_err(|_| CallError::Url(url.to_owned()))?;
    let response = calls(&client).await;
    response.map_err(|error| CallError::of(error, limit))
}

/// Calls a method without a typed form, which may take long. `params` is a list.
pub(super) async fn work(url: &str, method: &str, params: &Value) -> Result<Value, CallError> {
    let params = params.as_array().map(Vec::as_slice).unwrap_or_default();
    ask(url, LONG, async |node| node.request(method, params).await).await
}

/// Requests a resource of any length; `page` follows the path of the URL.
pub(super) async fn download(url: &str, page: &str) -> Result<Incoming, CallError> {
    let uri = format!("{}{page}", checked(url)?.trim_end_matches('/')).parse();
    let client = Client::builder(TokioExecutor::new()).build_http::<Empty<Bytes>>();
    let request = client.get(uri.map_err(|_| CallError::Url(url.to_owned()))?);
    let response = tokio::time::timeout(LONG, request)
        .await
        .map_err(|_| CallError::Timeout(LONG.as_secs()))?
        .map_err(|error| CallError::of_transport(&error))?;
    let status = response.status();
    if status.is_success() {
        return Ok(response.into_body());
    }
    let text = Limited::new(response.into_body(), ERROR_BODY_BYTES_MAX).collect();
    let text = text
        .await
        .map_err(|error| CallError::of_transport(&*error))?;
    Err(CallError::Refused {
        status: status.as_u16(),
        message: String::from_utf8_lossy(&text.to_bytes()).trim().to_owned(),
    })
}

/// Refuses a URL without `http://` or a port.
fn checked(url: &str) -> Result<&str, CallError> {
    let rest = url.strip_prefix("http://");
    let address = rest.and_then(|rest| split_address(rest.split('/').next()?));
    address
        .map(|_| url)
        .ok_or_else(|| CallError::Url(url.to_owned()))
}
