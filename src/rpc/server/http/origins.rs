//! Decides which web pages may use a server, and adds the headers that let them read its responses.
//!
//! CORS only hides a response from a page, and does not apply to WebSockets. A page that is not
//! admitted is therefore refused before its request has any effect.

use super::client::{host, host_name, is_extension, is_loopback_origin, origin_host};
use hyper::{
    HeaderMap,
    header::{self, HeaderValue},
};
use parking_lot::Mutex;
use reqwest::Url;
use std::{collections::BTreeSet, net::IpAddr};

/// The time for which browsers may cache a preflight's response, in seconds.
const PREFLIGHT_SECONDS: HeaderValue = HeaderValue::from_static("600");
/// The number of refused origins that the terminal names. One site can have endless subdomains.
const NAMED_MAX: usize = 32;
/// The length of the longest origin that a browser sends: a scheme, a DNS name and a port.
const ORIGIN_BYTES_MAX: usize = 300;

/// The origins that the terminal has named. All members of a process share that terminal.
static NAMED: Mutex<BTreeSet<Vec<u8>>> = Mutex::new(BTreeSet::new());

/// The web pages that may use a server, besides wallet extensions and the members' own pages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origins {
    /// No page.
    None,
    /// The pages with these origins, and those with a token.
    Only(Vec<String>),
    /// The same, and the pages on loopback or at the IP address that their request names.
    LocalAnd(Vec<String>),
    /// Every page.
    Any,
}

impl Default for Origins {
    fn default() -> Self {
        Self::LocalAnd(Vec::new())
    }
}

impl Origins {
    /// Parses a list with commas. An origin on loopback is only worth naming to exclude the others.
    pub(crate) fn parse(list: &str) -> Self {
        // Users paste the URL of their page, while browsers send only its origin.
        let origin_of = |text: &str| match Url::parse(text).map(|url| url.origin()) {
            Ok(origin) if origin.is_tuple() => origin.ascii_serialization(),
            _ => text.to_owned(),
        };
        let entries = list.split(',').map(str::trim);
        let origins: Vec<_> = entries
            .filter(|text| !text.is_empty())
            .map(origin_of)
            .collect();

        if origins.iter().any(|origin| origin == "*") {
            Self::Any
        } else if origins.iter().any(|origin| is_loopback_origin(origin)) {
            Self::Only(origins)
        } else {
            Self::LocalAnd(origins)
        }
    }

    /// Returns the value of `server.allow_origin` that gives these origins.
    pub(crate) fn setting(&self) -> Option<String> {
        match self {
            Self::Any => Some("*".to_owned()),
            Self::Only(list) | Self::LocalAnd(list) if !list.is_empty() => Some(list.join(",")),
            _ => None,
        }
    }

    /// Returns whether the user has excluded even local pages.
    pub(super) fn is_strict(&self) -> bool {
        matches!(self, Self::None | Self::Only(_))
    }

    /// Returns whether a request is admitted. One without an `Origin` always is.
    pub(super) fn admit(&self, headers: &HeaderMap, has_token: bool) -> bool {
        let Some(origin) = headers.get(header::ORIGIN) else {
            return true;
        };
        let origin = origin.to_str().unwrap_or_default();
        let is_in = |list: &[String]| has_token || list.iter().any(|listed| listed == origin);
        is_extension(origin)
            || match self {
                Self::None => false,
                Self::Only(list) => is_in(list),
                Self::LocalAnd(list) => {
                    is_in(list) || is_loopback_origin(origin) || is_at_host(origin, headers)
                }
                Self::Any => true,
            }
    }

    /// Adds the headers with which an admitted page may read a response.
    pub(super) fn allow_reading(&self, headers: &mut HeaderMap, admitted: Option<HeaderValue>) {
        let allowed = if *self == Self::Any {
            Some(HeaderValue::from_static("*"))
        } else {
            headers.append(header::VARY, HeaderValue::from_static("origin"));
            admitted
        };
        headers.extend(allowed.map(|origin| (header::ACCESS_CONTROL_ALLOW_ORIGIN, origin)));
    }
}

/// Returns whether a page comes from the IP address that its request names, as an app that a phone
/// opens on the developer's machine does. A name would not do, because it may have been rebound.
fn is_at_host(origin: &str, headers: &HeaderMap) -> bool {
    let host = host_name(host(headers));
    host.parse::<IpAddr>().is_ok() && origin_host(origin) == host
}

/// Returns whether a preflight asks to send a token in a header.
pub(super) fn announces_token(headers: &HeaderMap) -> bool {
    let wanted = headers.get(header::ACCESS_CONTROL_REQUEST_HEADERS);
    let wanted = wanted.and_then(|names| names.to_str().ok());
    let mut names = wanted.unwrap_or_default().split(',');
    names.any(|name| name.trim().eq_ignore_ascii_case("authorization"))
}

/// Adds the headers of a preflight that asks for the `wanted` request headers.
pub(super) fn allow_preflight(headers: &mut HeaderMap, wanted: Option<HeaderValue>) {
    let methods = HeaderValue::from_static("POST, GET, OPTIONS");
    headers.insert(header::ACCESS_CONTROL_ALLOW_METHODS, methods);
    let wanted = wanted.unwrap_or(HeaderValue::from_static("content-type"));
    headers.insert(header::ACCESS_CONTROL_ALLOW_HEADERS, wanted);
    headers.insert(header::ACCESS_CONTROL_MAX_AGE, PREFLIGHT_SECONDS);
}

/// Names the origin of a refused request in the terminal, because its page cannot read the refusal.
pub(super) fn report_refusal(headers: &HeaderMap) {
    let origin = headers.get(header::ORIGIN).map(HeaderValue::as_bytes);
    let warning = origin.and_then(|origin| first_warning(origin, &mut NAMED.lock()));
    if let Some(warning) = warning {
        tracing::warn!("{warning}");
    }
}

/// Returns the warning about an origin, unless it is among those that were `named` before.
fn first_warning(origin: &[u8], named: &mut BTreeSet<Vec<u8>>) -> Option<String> {
    let origin = &origin[..origin.len().min(ORIGIN_BYTES_MAX)];
    if named.len() > NAMED_MAX || !named.insert(origin.to_vec()) {
        return None;
    }
    if named.len() > NAMED_MAX {
        return Some("refused web pages of further origins, which are not listed".to_owned());
    }

    // A host name may contain `$(`, and users paste the flag into a shell.
    let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || b":/.-_".contains(byte);
    let shown = origin.escape_ascii();
    Some(if origin == b"null" {
        "refused a web page without an origin, such as a local file; serve it from localhost, or \
         pass `--allow-origin null`, which also admits the sandboxed frames of any site"
            .to_owned()
    } else if origin.iter().all(is_plain) {
        format!("refused a web page; if you trust it, pass `--allow-origin {shown}`")
    } else {
        format!("refused the web page \"{shown}\"; if you trust it, name it with `--allow-origin`")
    })
}

#[cfg(test)]
mod tests;
