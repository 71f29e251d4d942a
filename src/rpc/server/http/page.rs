//! Serves the page of the cluster: `src/page`, which `build.rs` compresses into the program.
//!
//! `GET` with `Accept: text/html` at the RPC path returns `index.html`. The paths of other files contain a digest of
//! all files, so browsers may cache them forever and never mix two versions.

use super::parts::Parts;
use crate::server::{shared::Shared, socket::websocket};
use flate2::read::GzDecoder;
use hyper::{
    HeaderMap, Method, Request, Response,
    body::{Bytes, Incoming},
    header::{self, HeaderName, HeaderValue},
};
use std::io::Read as _;

/// A file of the page.
#[derive(Debug, PartialEq, Eq)]
pub struct File {
    name: &'static str,
    kind: &'static str,
    gzipped: &'static [u8],
}

include!(concat!(env!("OUT_DIR"), "/page.rs"));

/// Returns the files of the page, for other servers that host it, such as that of a browser node.
pub fn page_files() -> &'static [File] {
    FILES
}

impl File {
    /// Returns the name, such as `pages/block.js`.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Returns whether this is the HTML, which belongs to the URL of a chain.
    pub(super) fn is_index(&self) -> bool {
        self.name == INDEX
    }

    /// Returns the text.
    pub fn text(&self) -> Vec<u8> {
        let mut text = Vec::new();
        // The build script compressed the text, so decoding cannot fail.
        let _ = GzDecoder::new(self.gzipped).read_to_end(&mut text);
        text
    }
}

/// Marks the page's own requests at a chaos URL. `Origin` cannot: an app behind a proxy has the server's origin, too.
pub(super) const QUERY: &str = "page";

const INDEX: &str = "index.html";

/// Scripts and styles come from this server only. The page connects to the ports of all nodes.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src http: ws:; \
                      base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
                      require-trusted-types-for 'script'; trusted-types praline";

const SECURITY: [(HeaderName, &str); 4] = [
    (header::CONTENT_SECURITY_POLICY, POLICY),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::REFERRER_POLICY, "no-referrer"),
    (
        HeaderName::from_static("cross-origin-resource-policy"),
        "same-origin",
    ),
];

/// Returns the file for a request, if it belongs to the page. `is_chain`: its path is the URL of a chain.
pub(super) fn find(
    request: &Request<Incoming>,
    is_chain: bool,
    shared: &Shared,
) -> Option<&'static File> {
    let is_head = *request.method() == Method::HEAD;
    if !shared.settings().page
        || !(is_head || *request.method() == Method::GET)
        || websocket::is_upgrade(request)
    {
        return None;
    }
    let path = request.uri().path();
    // A script's path may look like that of a chain: `/branch/page/…`.
    asset(path).or_else(|| {
        // Tools that wait for a server send `HEAD` and accept any type.
        let is_wanted = is_head || names(request.headers(), &header::ACCEPT, "text/html");
        (FILES.iter()).find(|file| is_chain && is_wanted && file.is_index())
    })
}

/// Returns the script or style at a path. They are the same on every node, so they need no token.
pub(super) fn asset(path: &str) -> Option<&'static File> {
    // Every request asks, and preparing the search costs more than this check.
    let path = Some(path).filter(|path| path.len() > DIGEST.len())?;
    let (before, name) = path.rsplit_once(DIGEST)?;
    let name = name.strip_prefix('/')?;
    (FILES.iter()).find(|file| file.name == name && before.ends_with("/page/"))
}

fn names(headers: &HeaderMap, header: &HeaderName, word: &str) -> bool {
    let mut values = headers.get_all(header).iter();
    values.any(|value| value.to_str().is_ok_and(|value| value.contains(word)))
}

/// Returns the response with a file.
pub(crate) fn respond(file: &'static File, headers: &HeaderMap) -> Response<Parts> {
    let is_gzipped = names(headers, &header::ACCEPT_ENCODING, "gzip");
    let body = if is_gzipped {
        Bytes::from_static(file.gzipped)
    } else {
        file.text().into()
    };
    let mut response = Response::new(Parts::from(body));
    let headers = response.headers_mut();
    for (name, value) in SECURITY {
        headers.insert(name, HeaderValue::from_static(value));
    }
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(file.kind));
    if is_gzipped {
        headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    }
    let (kept, varies) = if file.is_index() {
        ("no-cache", "accept, accept-encoding")
    } else {
        ("public, max-age=31536000, immutable", "accept-encoding")
    };
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static(kept));
    headers.append(header::VARY, HeaderValue::from_static(varies));
    response
}
