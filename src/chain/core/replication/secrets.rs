//! Hides the secrets in a text that is printed: tokens, and the keys of providers.
//!
//! A user may type a provider's URL in any place, so no list of places is kept. Of each URL, only its host and a path
//! of Praline's own are shown.

use crate::tokens;

/// The first segments of the paths that a node serves.
const OWN_SEGMENTS: [&str; 5] = ["t", "chain", "branch", "chaos", "backup"];

/// Returns a text without tokens, and without the credentials, paths and queries of URLs.
pub fn hide(text: &str) -> String {
    let (text, mut shown) = (tokens::hide(text), String::new());
    let mut rest = text.as_str();
    while let Some((before, after)) = rest.split_once("://") {
        let url = after
            .split(|sign: char| sign.is_whitespace() || "\"'`\\\u{1b}".contains(sign))
            .next()
            .unwrap_or_default();
        let url = url.trim_end_matches([':', ',', ';', '.', ')']);
        let (authority, path) = url.split_at(url.find(['/', '?', '#']).unwrap_or(url.len()));
        let host = authority.rsplit('@').next().unwrap_or_default();
        shown.extend([before, "://", host, if is_own(path) { path } else { "/…" }]);
        rest = &after[url.len()..];
    }
    shown + rest
}

fn is_own(path: &str) -> bool {
    let first = path.split('/').nth(1).unwrap_or_default();
    // A list of URLs has a further colon.
    matches!(path, "" | "/") || (OWN_SEGMENTS.contains(&first) && !path.contains(['?', '#', ':']))
}

#[cfg(test)]
mod tests {
    use super::hide;

    #[test]
    fn a_key_is_hidden_in_each_part_of_a_url() {
        for (text, shown) in [
            (
                r#"{"network":"https://a.example/v2/KEY"}"#,
                r#"{"network":"https://a.example/…"}"#,
            ),
            (
                "`wss://me:KEY@a.example:1?id=KEY`, or",
                "`wss://a.example:1/…`, or",
            ),
            (
                "http://a.example,http://b.example/KEY@5.",
                "http://a.example,http:/….",
            ),
            (
                "at http://127.0.0.1:8545/chain/a: no",
                "at http://127.0.0.1:8545/chain/a: no",
            ),
        ] {
            assert_eq!(hide(text), shown);
        }
    }
}
