//! Decides who has sent a request. All guards and the terminal follow the result of [`identify`].
//!
//! A browser sends a page's `Origin` with every `POST` and WebSocket, and the page cannot change
//! it. Some programs send that header too, so it marks a page only where a browser could have sent
//! it. A same-origin `GET` has none. After DNS rebinding, a request to this server is same-origin,
//! and only `Host` reveals that.
//!
//! *Invariant.* Only the owner's proof adds rights. Any other header can only take some away.

use super::client::{host, is_browser, is_extension, is_loopback_origin};
use crate::{context::access::Client, protocol::limits::Group};
use hyper::{
    HeaderMap,
    header::{self, HeaderName, HeaderValue},
};

/// Marks the request of a relay's client, and has the IP address at which the relay listens.
pub(super) const RELAY: HeaderName = HeaderName::from_static("sec-praline-relay");
/// Marks a connection that a relay shares among its clients, and has their [`Sender::kind`].
const KIND: HeaderName = HeaderName::from_static("sec-praline-client");
/// Keeps the calls of a local program out of the terminal.
const QUIET: HeaderName = HeaderName::from_static("sec-praline-quiet");

/// The beginnings of the headers that proxies add. A proxy may forward clients from anywhere, even
/// if it runs on this machine.
const OF_PROXIES: [&str; 4] = ["forwarded", "via", "x-forwarded-", "x-real-ip"];

/// What a server knows of a request besides its headers.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Arrival {
    /// Whether the connection comes from this machine.
    pub(crate) is_local: bool,
    /// Whether the request opens a WebSocket.
    pub(crate) is_socket: bool,
    /// Whether its `Origin` is that of a member's own page.
    pub(crate) has_own_origin: bool,
    /// Whether it has the owner's secret.
    pub(crate) has_secret: bool,
    /// Whether it needs that secret for the rights of a local program, too.
    pub(crate) is_restricted: bool,
}

/// The kind of software that has sent a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// Anything but a browser.
    Program,
    /// The page that a member serves.
    OwnPage,
    /// A browser extension, such as a wallet.
    Extension,
    /// A page on loopback, such as a dapp in development.
    LocalPage,
    /// Any other page.
    ForeignPage,
}

/// The sender of a request, regardless of its token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Sender {
    pub(crate) source: Source,
    /// The rights that it has without a token.
    pub(crate) client: Client,
    /// The quota that it uses without a token.
    pub(crate) group: Group,
    /// Whether its address, or else its proof, gives it the rights of this machine.
    pub(crate) is_trusted: bool,
    /// Whether it has proved to be the node's owner.
    pub(crate) is_owner: bool,
    /// Whether it is on another machine, or its request says that it was forwarded.
    pub(crate) is_remote: bool,
    /// Whether a proxy has forwarded its request.
    pub(crate) is_forwarded: bool,
    /// Whether a server of the npm packages has passed its request on.
    pub(crate) is_relayed: bool,
    /// Whether its calls are left out of the terminal.
    pub(crate) is_quiet: bool,
}

/// Returns the sender of a request.
pub(crate) fn identify(headers: &HeaderMap, arrival: Arrival) -> Sender {
    let (relayed_source, is_relayed_from_afar) = relayed_kind(headers);
    let source = match source_of(headers, arrival) {
        Source::Program => relayed_source,
        browser => browser,
    };
    let is_relayed = headers.contains_key(RELAY) || headers.contains_key(KIND);
    let is_forwarded = headers.keys().any(|name| {
        let mut starts = OF_PROXIES.iter();
        starts.any(|start| name.as_str().starts_with(start))
    });
    let is_remote = !arrival.is_local || is_forwarded || is_relayed_from_afar;

    // A relay knows the secret path, but its clients have proved nothing.
    let has_proof = arrival.has_secret && !is_relayed;
    let is_trusted = !is_remote && (has_proof || !arrival.is_restricted);
    let client = match source {
        Source::Program | Source::OwnPage if is_trusted => Client::Local,
        Source::Program | Source::OwnPage => Client::Remote,
        Source::Extension | Source::LocalPage | Source::ForeignPage => Client::Page,
    };
    let group = match source {
        Source::ForeignPage => Group::ForeignPages,
        _ if is_trusted => Group::Local,
        _ => Group::Remote,
    };
    let asks_for_quiet = client == Client::Local && !is_relayed && headers.contains_key(QUIET);
    Sender {
        source,
        client,
        group,
        is_trusted,
        is_owner: has_proof && client == Client::Local,
        is_remote,
        is_forwarded,
        is_relayed,
        is_quiet: source == Source::OwnPage || asks_for_quiet,
    }
}

fn source_of(headers: &HeaderMap, arrival: Arrival) -> Source {
    let Some(origin) = headers.get(header::ORIGIN) else {
        // Browsers send this header also without an `Origin`, for example with images.
        return match headers.get("sec-fetch-site").map(HeaderValue::as_bytes) {
            Some(b"cross-site" | b"same-site") => Source::ForeignPage,
            _ => Source::Program,
        };
    };
    let origin = String::from_utf8_lossy(origin.as_bytes());
    let Some((_, authority)) = origin.split_once("://") else {
        // A browser's origin is a URL, or `null` for a file or a sandboxed frame.
        return match &*origin {
            "null" => Source::ForeignPage,
            _ => Source::Program,
        };
    };

    // Some libraries derive an `Origin` from the node's URL, as a page with a rebound name does. A
    // page can change its `User-Agent`, but not that of a socket.
    let is_derived = arrival.is_socket && authority.eq_ignore_ascii_case(host(headers));
    if (is_derived || arrival.has_own_origin) && !is_browser(headers) {
        Source::Program
    } else if arrival.has_own_origin {
        Source::OwnPage
    } else if is_extension(&origin) {
        Source::Extension
    } else if is_loopback_origin(&origin) {
        Source::LocalPage
    } else {
        Source::ForeignPage
    }
}

/// Reads a [`Sender::kind`]: the source, and whether that is on another machine.
fn relayed_kind(headers: &HeaderMap) -> (Source, bool) {
    match headers.get(KIND).map(HeaderValue::as_bytes) {
        None | Some(b"local") => (Source::Program, false),
        Some(b"remote") => (Source::Program, true),
        Some(b"page") => (Source::LocalPage, false),
        Some(b"remote-page") => (Source::LocalPage, true),
        Some(b"foreign-page") => (Source::ForeignPage, false),
        Some(_) => (Source::ForeignPage, true),
    }
}

impl Sender {
    /// Returns the word with which a relay gets this sender's rights on a connection of its own.
    pub(super) fn kind(&self, has_token: bool) -> &'static str {
        match (self.source, self.is_remote) {
            // A relay does for a local program what only that may do, and a token may allow less.
            _ if self.client == Client::Local && !has_token => "local",
            (Source::Program | Source::OwnPage, _) => "remote",
            (Source::Extension | Source::LocalPage, false) => "page",
            (Source::Extension | Source::LocalPage, true) => "remote-page",
            (Source::ForeignPage, false) => "foreign-page",
            (Source::ForeignPage, true) => "remote-foreign-page",
        }
    }
}

#[cfg(test)]
mod tests;
