//! Sends requests to a Sourcify. It gets none of the upstream node's headers.

use super::{
    http::{Http, HttpResponse, TransportError},
    url::UpstreamUrl,
};
use praline_replica::upstream::UpstreamError;
use reqwest::{Client, StatusCode, Url};
use std::time::Duration;

/// The timeout of a request.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The limit on a response, bytes.
const BYTES_MAX: usize = 16 << 20;

/// The connections to a Sourcify.
#[derive(Debug)]
pub(crate) struct Sourcify {
    url: UpstreamUrl,
    http: Http,
}

impl Sourcify {
    pub(crate) fn new(url: &UpstreamUrl) -> Self {
        Self {
            url: url.clone(),
            http: Http::new(url, &[]),
        }
    }

    /// Returns the body at a path and query below the URL, or `None` if there is nothing.
    pub(crate) async fn get(&self, target: &str) -> Result<Option<String>, UpstreamError> {
        let failed = |reason: String| UpstreamError::Failed(format!("{}: {reason}", self.url));
        let response = self.exchange(target).await;
        let HttpResponse { status, body, .. } = response.map_err(|error| match error {
            TransportError::TooLarge => failed(format!("its response exceeds {BYTES_MAX} bytes")),
            error => failed(error.to_string()),
        })?;
        match status {
            StatusCode::OK => Ok(Some(String::from_utf8_lossy(&body).into_owned())),
            // A site's page for a wrong path is no JSON.
            StatusCode::NOT_FOUND
                if matches!(body.trim_ascii_start().first(), None | Some(b'{')) =>
            {
                Ok(None)
            }
            _ => Err(failed(format!("it responded with HTTP status {status}"))),
        }
    }

    async fn exchange(&self, target: &str) -> Result<HttpResponse, TransportError> {
        let base = Url::parse(&self.url.for_http()).map_err(|_| TransportError::Request)?;
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let mut first = base.clone();
        first.set_path(&format!("{}{path}", base.path().trim_end_matches('/')));
        let queries: Vec<_> = base.query().into_iter().chain([query]).collect();
        first.set_query(Some(&queries.join("&")));
        // Any other URL is the target of a redirect.
        let request = |client: &Client, url: Url| {
            let url = if url == base { first.clone() } else { url };
            client.get(url).timeout(TIMEOUT)
        };
        HttpResponse::read_within(self.http.send(request).await?, BYTES_MAX).await
    }
}
