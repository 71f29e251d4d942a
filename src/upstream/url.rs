//! The URL of an upstream network. Path, query and user often hold a key, so only scheme and host are shown.

use std::{fmt, str::FromStr};

/// A URL whose secret parts are never shown.
#[derive(Clone, PartialEq, Eq)]
pub struct UpstreamUrl {
    scheme: Scheme,
    host: String,
    port: u16,
    /// The path and the query.
    target: String,
    /// `user:password`.
    user: Option<String>,
    /// The Sourcify that knows the network's contracts.
    pub(crate) sourcify: Option<Box<Self>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Scheme {
    Http,
    Https,
    Ws,
    Wss,
}

impl Scheme {
    const ALL: [Self; 4] = [Self::Http, Self::Https, Self::Ws, Self::Wss];

    fn name(self) -> &'static str {
        match self {
            Self::Http => "http",
            Self::Https => "https",
            Self::Ws => "ws",
            Self::Wss => "wss",
        }
    }

    fn is_secure(self) -> bool {
        matches!(self, Self::Https | Self::Wss)
    }

    fn default_port(self) -> u16 {
        if self.is_secure() { 443 } else { 80 }
    }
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
        let scheme = if self.scheme.is_secure() {
            Scheme::Https
        } else {
            Scheme::Http
        };
        format!("{}://{}{}", scheme.name(), self.authority(), self.target)
    }

    /// Returns the URL as the user gave it.
    pub(crate) fn with_secrets(&self) -> String {
        let user = self.user.as_ref().map_or_default(|user| format!("{user}@"));
        let target = if self.target == "/" { "" } else { &self.target };
        format!(
            "{}://{user}{}{target}",
            self.scheme.name(),
            self.authority()
        )
    }

    /// Returns whether requests use a WebSocket.
    pub(crate) fn is_websocket(&self) -> bool {
        matches!(self.scheme, Scheme::Ws | Scheme::Wss)
    }

    /// Returns host and port as the header `Host` has them.
    fn authority(&self) -> String {
        let port = Some(self.port).filter(|port| *port != self.scheme.default_port());
        let port = port.map_or_default(|port| format!(":{port}"));
        if self.host.contains(':') {
            format!("[{}]{port}", self.host)
        } else {
            format!("{}{port}", self.host)
        }
    }

    /// Returns whether the server is on this machine.
    pub(crate) fn is_local(&self) -> bool {
        praline_types::is_loopback_host(&self.host)
    }

    /// Returns the secret parts, for the request alone: the path with the query, and `user:password`.
    pub(crate) fn secrets(&self) -> (&str, Option<&str>) {
        (&self.target, self.user.as_deref())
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
        // A colon ends the name.
        let escaped = |text: &str| text.replace('%', "%25").replace(':', "%3A");
        self.user = Some(format!("{}:{}", escaped(name), escaped(password)));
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
        let (scheme, rest) = text.trim().split_once("://").ok_or(BadUrl::Scheme)?;
        let mut schemes = Scheme::ALL.into_iter();
        let scheme = schemes.find(|known| scheme.eq_ignore_ascii_case(known.name()));
        let scheme = scheme.ok_or(BadUrl::Scheme)?;
        let rest = rest.split('#').next().unwrap_or_default();
        let end = rest.find(['/', '?']).unwrap_or(rest.len());
        let (authority, target) = rest.split_at(end);
        let (user, address) = match authority.rsplit_once('@') {
            Some((user, address)) => (Some(user.to_owned()), address),
            None => (None, authority),
        };
        let (host, port) = match address.rsplit_once(':') {
            // The last colon of `[::1]` belongs to the address.
            Some((host, port)) if !port.ends_with(']') => {
                (host, port.parse().map_err(|_| BadUrl::Host)?)
            }
            _ => (address, scheme.default_port()),
        };
        let host = host.trim_matches(['[', ']']);
        if host.is_empty()
            || host.contains(|character: char| character.is_whitespace() || character.is_control())
        {
            return Err(BadUrl::Host);
        }
        Ok(Self {
            scheme,
            host: host.to_owned(),
            port,
            target: if target.starts_with('/') {
                target.to_owned()
            } else {
                format!("/{target}")
            },
            user,
            sourcify: None,
        })
    }
}

impl fmt::Display for UpstreamUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.scheme.name(), self.authority())
    }
}

impl fmt::Debug for UpstreamUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "UpstreamUrl({self})")
    }
}
