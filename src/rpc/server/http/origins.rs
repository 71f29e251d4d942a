//! Decides which web pages may use a server, and adds the headers that let them read its responses.
//!
//! CORS only hides a response from a page, and does not apply to WebSockets. A page that is not
//! admitted is therefore refused before its request has any effect.

use super::{
    client::{host, host_name, is_loopback_origin, is_of_this_machine, origin_host},
    sender::Source,
};
use hyper::{
    HeaderMap,
    header::{self, HeaderValue},
};
use reqwest::Url;

/// The time for which browsers may cache a preflight's response, in seconds.
const PREFLIGHT_SECONDS: HeaderValue = HeaderValue::from_static("600");

/// The web pages that may use a server, besides wallet extensions and the members' own pages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origins {
    /// No page.
    None,
    /// The pages with these origins, and those with a token.
    Only(Vec<String>),
    /// The same, and the pages at an address of this machine.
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
    /// Refuses a list with commas if one of its entries can match no page.
    pub(crate) fn check(list: &str) -> Result<(), String> {
        entries(list).try_for_each(|entry| entry.map(drop))
    }

    /// Parses a checked list. An origin on loopback is only worth naming to exclude the others.
    pub(crate) fn parse(list: &str) -> Self {
        let origins: Vec<_> = entries(list).flatten().collect();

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
    pub(super) fn admit(&self, source: Source, headers: &HeaderMap, has_token: bool) -> bool {
        let (Source::LocalPage | Source::ForeignPage, Some(origin)) =
            (source, headers.get(header::ORIGIN))
        else {
            return true;
        };
        let origin = origin.to_str().unwrap_or_default();
        let is_in = |list: &[String]| has_token || list.iter().any(|listed| listed == origin);
        match self {
            Self::None => false,
            Self::Only(list) => is_in(list),
            Self::LocalAnd(list) => {
                source == Source::LocalPage || is_in(list) || is_at_own_address(origin, headers)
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

/// Returns the entries of a list with commas, in the form in which browsers send them.
fn entries(list: &str) -> impl Iterator<Item = Result<String, String>> {
    let entries = list.split(',').map(str::trim);
    entries.filter(|text| !text.is_empty()).map(origin_of)
}

/// Returns the origin that an entry means. Users paste the URL of their page.
fn origin_of(text: &str) -> Result<String, String> {
    const EXAMPLE: &str = "https://app.example";
    // Some browsers send `file://` for a file.
    if ["*", "null", "file://"].contains(&text) {
        return Ok(text.to_owned());
    }
    if text.contains('*') {
        return Err(format!(
            "`{text}` is a pattern, which matches no page; name each origin in full, as in \
             `{EXAMPLE}`"
        ));
    }

    let with_host = |text: &str| {
        let url = Url::parse(text).ok()?;
        let name = url.host_str()?;
        let is_name = |c: char| c.is_ascii_alphanumeric() || "-_.:[]".contains(c);
        let is_hidden = name.starts_with('.') && url.origin().is_tuple();
        (name.chars().all(is_name) && !is_hidden).then_some(url)
    };
    let address = |url: &Url| {
        let port = url.port().map_or_default(|port| format!(":{port}"));
        format!("{}{port}", url.host_str().unwrap_or_default())
    };
    let example = match with_host(text) {
        _ if text.starts_with("file:") => {
            return Err(format!(
                "`{text}` is a file, which has no origin; serve it from localhost, or write `null`"
            ));
        }
        Some(url) if !["ws", "wss"].contains(&url.scheme()) => {
            return Ok(format!("{}://{}", url.scheme(), address(&url)));
        }
        Some(url) => format!(
            "{}://{}",
            url.scheme().replacen("ws", "http", 1),
            address(&url)
        ),
        None if text.contains("://") => EXAMPLE.to_owned(),
        None => with_host(&format!("https://{text}")).map_or(EXAMPLE.to_owned(), |url| {
            let is_local = is_loopback_origin(url.as_str().trim_end_matches('/'));
            let scheme = if is_local { "http" } else { "https" };
            format!("{scheme}://{}", address(&url))
        }),
    };
    Err(format!(
        "`{text}` is not the origin of a web page; write it as `{example}`"
    ))
}

/// Returns whether a page comes from an IP address of this machine, as an app that a phone opens on
/// the developer's machine does. Behind a container's published port, only `Host` has that address.
/// A name would not do, because it may have been rebound.
fn is_at_own_address(origin: &str, headers: &HeaderMap) -> bool {
    let name = origin_host(origin);
    name.parse()
        .is_ok_and(|address| name == host_name(host(headers)) || is_of_this_machine(address))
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

#[cfg(test)]
mod tests;
