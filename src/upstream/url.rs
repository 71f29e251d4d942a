//! The URL of an upstream network. Path, query and user often hold a key, so only scheme and host are shown.

use std::{cell::Cell, fmt, str::FromStr};
use url::{ParseError, Position, SyntaxViolation, Url};

/// A URL whose secret parts are never shown.
#[derive(Clone, PartialEq, Eq)]
pub struct UpstreamUrl {
    url: Url,
    /// The Sourcify that knows the network's contracts.
    pub(crate) sourcify: Option<Box<Self>>,
}

/// An invalid upstream URL. The error omits the input, which may contain a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadUrl {
    /// The URL has another scheme, or none.
    #[error("the URL of an upstream network must begin with http://, https://, ws:// or wss://")]
    Scheme,
    /// Host or port are wrong.
    #[error(
        "the URL of an upstream network has no valid host and port; write it as https://host/…"
    )]
    Host,
}

impl UpstreamUrl {
    /// Returns the URL of requests, without the user. A WebSocket begins as HTTP, too.
    pub(crate) fn for_http(&self) -> String {
        let scheme = self.url.scheme().replacen("ws", "http", 1);
        format!("{scheme}://{}{}", self.authority(), self.target())
    }

    /// Returns the whole URL, which no message may show.
    pub fn with_secrets(&self) -> String {
        let whole = self.url.as_str();
        let end = whole.len() - usize::from(self.target() == "/");
        whole[..end].to_owned()
    }

    /// Returns whether requests use a WebSocket.
    pub(crate) fn is_websocket(&self) -> bool {
        self.url.scheme().starts_with("ws")
    }

    /// Returns host and port as the header `Host` has them.
    fn authority(&self) -> &str {
        &self.url[Position::BeforeHost..Position::AfterPort]
    }

    /// Returns the path and the query.
    fn target(&self) -> &str {
        &self.url[Position::BeforePath..]
    }

    /// Returns whether the server is on this machine.
    pub(crate) fn is_local(&self) -> bool {
        let host = self.url.host_str().unwrap_or_default();
        praline_types::is_loopback_host(host.trim_matches(['[', ']']))
    }

    /// Returns the secret parts, for the request alone: the path with the query, and `user:password`.
    pub(crate) fn secrets(&self) -> (&str, Option<&str>) {
        let user = self.url[Position::BeforeUsername..Position::BeforeHost].strip_suffix('@');
        (self.target(), user)
    }

    /// Returns the same URL with that of a Sourcify, which knows the network's contracts.
    #[must_use]
    pub fn with_sourcify(mut self, sourcify: Option<Self>) -> Self {
        self.sourcify = sourcify.map(Box::new);
        self
    }

    /// Returns the same URL with another user.
    #[must_use]
    pub fn with_user(mut self, name: &str, password: &str) -> Self {
        // These setters leave a percent sign alone, and fail only for a URL without a host.
        let _ = self.url.set_username(&name.replace('%', "%25"));
        let _ = self.url.set_password(Some(&password.replace('%', "%25")));
        self
    }

    /// Splits `URL@BLOCK`.
    pub fn split_block(text: &str) -> (&str, Option<&str>) {
        let is_block = |text: &str| {
            let is_hex = text.strip_prefix("0x").is_some_and(|hex| {
                !hex.is_empty() && hex.chars().all(|digit| digit.is_ascii_hexdigit())
            });
            is_hex
                || text.parse::<i64>().is_ok()
                || matches!(text, "latest" | "safe" | "finalized" | "earliest")
        };
        match text.rsplit_once('@') {
            Some((url, block)) if is_block(block) => (url, Some(block)),
            _ => (text, None),
        }
    }
}

impl FromStr for UpstreamUrl {
    type Err = BadUrl;

    fn from_str(text: &str) -> Result<Self, BadUrl> {
        // Browsers would take the key in `https:///KEY` for the host, which messages show.
        let lacks_host = Cell::new(false);
        let note = |violation| {
            lacks_host.update(|lacks| lacks || violation == SyntaxViolation::ExpectedDoubleSlash);
        };
        let mut url = match Url::options()
            .syntax_violation_callback(Some(&note))
            .parse(text)
        {
            Ok(url) if !matches!(url.scheme(), "http" | "https" | "ws" | "wss") => {
                Err(BadUrl::Scheme)
            }
            Ok(url) if !lacks_host.get() => Ok(url),
            Err(ParseError::RelativeUrlWithoutBase) => Err(BadUrl::Scheme),
            _ => Err(BadUrl::Host),
        }?;
        url.set_fragment(None);
        Ok(Self {
            url,
            sourcify: None,
        })
    }
}

impl fmt::Display for UpstreamUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.url.scheme(), self.authority())
    }
}

impl fmt::Debug for UpstreamUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "UpstreamUrl({self})")
    }
}
