//! Keeps a mistyped URL of a chain, a branch or a chaos URL from reaching the chain that serves all other paths.

use super::route::RouteError;
use crate::server::shared::Shared;
use hyper::{Request, StatusCode};
use percent_encoding::percent_decode_str;

const CHAIN: &str = "chain";
/// The words that precede a name in a path.
const KINDS: [&str; 3] = [CHAIN, "branch", "chaos"];

/// Removes repeated slashes, which come from a base URL that ends with one.
pub(super) fn collapse_slashes<B>(request: &mut Request<B>, endpoint: Option<&str>) {
    let uri = request.uri();
    if !uri.path().contains("//") || endpoint.is_some_and(|own| own.contains("//")) {
        return;
    }
    let mut target = uri.path().as_bytes().to_vec();
    target.dedup_by(|next, last| [*last, *next] == *b"//");
    if let Some(query) = uri.query() {
        target.extend([b"?", query.as_bytes()].concat());
    }
    // Fewer slashes leave a URI valid.
    if let Ok(collapsed) = target.try_into() {
        *request.uri_mut() = collapsed;
    }
}

/// Refuses a path that names nothing, if it was probably meant to.
pub(super) fn check(path: &str, shared: &Shared) -> Result<(), RouteError> {
    let endpoint = shared
        .settings()
        .endpoint
        .as_deref()
        .unwrap_or_default()
        .trim_end_matches('/');
    let is_chain = |name: &str| {
        shared
            .main()
            .backend
            .local()
            .catalogue()
            .find(name)
            .is_some()
    };
    let below = path.strip_prefix(endpoint).filter(|below| below.len() > 1);
    let Some((kind, name)) = below.and_then(|below| intended(below, is_chain)) else {
        return Ok(());
    };
    let chain = shared.main().chain_name().filter(|_| kind != CHAIN);
    let chain = chain.map_or_default(|chain| format!("/{CHAIN}/{chain}"));
    Err(RouteError {
        status: StatusCode::NOT_FOUND,
        message: format!(
            "There is no resource at this path. Did you mean `{endpoint}{chain}/{kind}/{:.64}`?",
            name.escape_debug().to_string()
        ),
    })
}

/// Returns the kind and the name that a path comes close to.
fn intended(path: &str, is_chain: impl Fn(&str) -> bool) -> Option<(&'static str, String)> {
    let path = percent_decode_str(path).decode_utf8_lossy();
    let words = path.split(['/', '\\']).map(str::trim);
    let words: Vec<_> = words
        .filter(|word| !["", ".", ".."].contains(word))
        .collect();
    words.iter().enumerate().find_map(|(index, word)| {
        let word = word.to_ascii_lowercase();
        let kind = KINDS.into_iter().find(|kind| {
            word.strip_suffix("es") == Some(kind) || strsim::osa_distance(&word, kind) <= 1
        })?;
        let name = words.get(index + 1).copied();
        // Clients also send the paths of providers here, such as `/v1/chain/1`.
        let is_meant = index == 0 || name.is_some_and(|name| kind != CHAIN || is_chain(name));
        is_meant.then(|| (kind, name.unwrap_or("NAME").to_owned()))
    })
}
