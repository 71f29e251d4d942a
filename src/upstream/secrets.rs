//! The keys in a URL and in headers: sent with each request, and removed from a server's messages.

use super::url::UpstreamUrl;
use base64::{Engine as _, prelude::BASE64_STANDARD};
use percent_encoding::percent_decode_str;
use reqwest::header::{self, HeaderMap, HeaderName, HeaderValue};

/// The shortest text that counts as a key. Shorter ones are words such as `v2`.
const LENGTH_MIN: usize = 6;

/// Returns the URL's user and the config's lines as headers. `None`: one of them is malformed.
pub(crate) fn headers(url: &UpstreamUrl, lines: &[String]) -> Option<HeaderMap> {
    let mut headers = HeaderMap::new();
    if let (_, Some(user)) = url.secrets() {
        let user = format!("Basic {}", basic(user));
        headers.insert(header::AUTHORIZATION, HeaderValue::from_str(&user).ok()?);
    }
    for line in lines {
        let (name, value) = line.split_once(':')?;
        let name = HeaderName::from_bytes(name.trim().as_bytes()).ok()?;
        headers.insert(name, HeaderValue::from_str(value.trim()).ok()?);
    }
    Some(headers)
}

/// Encodes the user of a URL (RFC 7617).
fn basic(user: &str) -> String {
    let mut credentials: Vec<u8> = percent_decode_str(user).collect();
    // A URL drops the colon before an empty password.
    if !user.contains(':') {
        credentials.push(b':');
    }
    BASE64_STANDARD.encode(credentials)
}

/// Texts that no message may contain, in lower case, the longest first.
#[derive(derive_more::Debug)]
#[debug("{} secrets", _0.len())]
pub(crate) struct Secrets(Vec<String>);

impl Secrets {
    /// Collects the parts that may be keys. A server may repeat one decoded or escaped, which changes its punctuation
    /// alone. So each run of letters and digits counts, too.
    pub(crate) fn new(url: &UpstreamUrl, headers: &[String]) -> Self {
        let (target, user) = url.secrets();
        let values = headers.iter().filter_map(|line| line.split_once(':'));
        let values = values.flat_map(|(_, value)| value.split([' ', '\t', ';', ',']));
        let encoded = user.map(basic);
        let parts = target.split(['/', '?', '&', '=']);
        let parts = parts.chain(user.into_iter().flat_map(|user| user.split(':')));
        let mut secrets = Vec::new();
        for part in parts.chain(values).chain(encoded.as_deref()) {
            let mut spellings = vec![percent_decode_str(part).decode_utf8_lossy().into_owned()];
            let decoded = BASE64_STANDARD.decode(part).ok();
            spellings.extend(decoded.and_then(|bytes| String::from_utf8(bytes).ok()));
            for text in &spellings {
                secrets.extend(text.split(['=', ':']).map(str::to_owned));
                secrets.extend(
                    text.split(|character: char| !character.is_alphanumeric())
                        .map(str::to_owned),
                );
            }
            secrets.extend(spellings);
            secrets.push(part.to_owned());
        }
        secrets.retain(|secret| secret.len() >= LENGTH_MIN);
        for secret in &mut secrets {
            secret.make_ascii_lowercase();
        }
        // A secret that is a part of another one must not be removed first: the rest would stay.
        secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
        Self(secrets)
    }

    /// Replaces each key in a text.
    pub(crate) fn hidden(&self, text: &str) -> String {
        let hide = |text: String, secret: &String| {
            let (mut shown, mut end) = (String::new(), 0);
            for (at, _) in text.to_ascii_lowercase().match_indices(secret.as_str()) {
                shown.push_str(&text[end..at]);
                shown.push('…');
                end = at + secret.len();
            }
            shown + &text[end..]
        };
        self.0.iter().fold(text.to_owned(), hide)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_user_of_a_url_is_encoded() {
        let url = "https://Aladdin:open%20sesame@eth.example".parse().unwrap();
        let headers = headers(&url, &["user-agent: own".to_owned()]).unwrap();
        assert_eq!(
            headers["authorization"],
            "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ=="
        );
        assert_eq!(headers["user-agent"], "own");
    }

    #[test]
    fn a_malformed_header_is_found() {
        let url = "https://eth.example".parse().unwrap();
        for line in ["no colon", "two words: x", "name: line\nbreak"] {
            assert_eq!(headers(&url, &[line.to_owned()]), None, "{line}");
        }
    }

    #[test]
    fn a_key_is_hidden_in_each_spelling() {
        let url = "https://me:CANARY1%40pass@eth.example/v2?key=CANARY2%2Bquery";
        let lines = ["Cookie: a=CANARY3; b=CANARY4/x".to_owned()];
        let secrets = Secrets::new(&url.parse().unwrap(), &lines);
        let encoded = basic("me:CANARY1%40pass");
        for (said, shown) in [
            ("CANARY1@pass", "…"),
            ("CANARY2+query", "…"),
            ("canary2%2bquery", "…"),
            ("CANARY2 query", "… query"),
            ("cookie CANARY3 is old", "cookie … is old"),
            ("CANARY4%2Fx", "…%2Fx"),
            (&format!("Basic {encoded}"), "Basic …"),
            ("v2 is gone", "v2 is gone"),
        ] {
            assert_eq!(secrets.hidden(said), shown);
        }
    }
}
