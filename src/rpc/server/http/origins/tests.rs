#![allow(clippy::unwrap_used)]

use super::{
    super::sender::{Arrival, identify},
    *,
};

fn admits(origins: &Origins, host: &str, origin: &str, has_token: bool) -> bool {
    let pairs = [(header::HOST, host), (header::ORIGIN, origin)];
    let headers = pairs.map(|(name, value)| (name, value.parse().unwrap()));
    let headers = HeaderMap::from_iter(headers);
    let sender = identify(&headers, Arrival::default());
    origins.admit(sender.source, &headers, has_token)
}

#[test]
fn by_default_only_local_pages_extensions_and_tokens_are_admitted() {
    for (host, origin, expected) in [
        ("127.0.0.1:8545", "http://localhost:3000", true),
        ("127.0.0.1:8545", "https://app.localhost", true),
        ("127.0.0.1:8545", "http://127.0.0.7:5173", true),
        ("127.0.0.1:8545", "http://[::1]:3000", true),
        ("127.0.0.1:8545", "http://0.0.0.0:8000", true),
        ("127.0.0.1:8545", "moz-extension://0af", true),
        ("192.168.0.7:8545", "http://192.168.0.7:3000", true),
        ("[fd00::7]:8545", "http://[fd00::7]:3000", true),
        ("127.0.0.1:8545", "http://203.0.113.7:3000", false),
        ("203.0.113.7:8545", "http://203.0.113.70", false),
        ("127.0.0.1:8545", "https://evil.example", false),
        ("127.0.0.1:8545", "http://localhost.evil.example", false),
        ("127.0.0.1:8545", "http://evillocalhost", false),
        ("evil.example:8545", "http://evil.example:8545", false),
        ("127.0.0.1:8545", "null", false),
        ("", "file://", false),
    ] {
        let origins = Origins::default();
        assert_eq!(admits(&origins, host, origin, false), expected, "{origin}");
        assert!(admits(&origins, host, origin, true), "{origin}");
    }
}

#[test]
fn a_list_adds_to_the_local_pages_unless_it_names_one_of_them() {
    let pages = [
        "https://app.example",
        "http://localhost:3000",
        "http://localhost:3001",
    ];
    for (list, expected) in [
        ("", [false, true, true]),
        ("https://App.example:443/#home", [true, true, true]),
        ("http://localhost:3000/", [false, true, false]),
        (
            "https://app.example, http://localhost:3001",
            [true, false, true],
        ),
        ("http://localhost:3000,*", [true, true, true]),
    ] {
        let origins = Origins::parse(list);
        let admitted = pages.map(|page| admits(&origins, "localhost", page, false));
        assert_eq!(admitted, expected, "{list}");
        assert_eq!(
            Origins::parse(&origins.setting().unwrap_or_default()),
            origins
        );
    }
    assert!(!admits(&Origins::None, "localhost", pages[1], true));
}

#[test]
fn a_page_at_any_address_of_this_machine_is_local() {
    let interfaces = if_addrs::get_if_addrs().unwrap();
    assert!(!interfaces.is_empty());
    let strict = Origins::parse("http://localhost:3000");
    for interface in interfaces {
        let origin = format!("http://{}", std::net::SocketAddr::new(interface.ip(), 5173));
        assert!(admits(
            &Origins::default(),
            "127.0.0.1:8545",
            &origin,
            false
        ));
        assert!(!admits(&strict, "127.0.0.1:8545", &origin, false));
    }
}

#[test]
fn an_entry_is_what_a_browser_sends_or_is_refused_with_the_right_form() {
    for (entry, expected) in [
        ("null", Ok("null")),
        ("file://", Ok("file://")),
        (
            "https://B\u{fc}cher.example:443/a",
            Ok("https://xn--bcher-kva.example"),
        ),
        ("http://[fd00::7]:3000/", Ok("http://[fd00::7]:3000")),
        ("vscode-webview://1a2b/", Ok("vscode-webview://1a2b")),
        ("app://.", Ok("app://.")),
        ("remix.example", Err("`https://remix.example`")),
        ("localhost:3000", Err("`http://localhost:3000`")),
        ("wss://app.example", Err("`https://app.example`")),
        ("https://*.app.example", Err("in full")),
        ("http://localhost:*", Err("in full")),
        ("'*'", Err("in full")),
        ("https://.app.example", Err("`https://app.example`")),
        (
            "https://a.example https://b.example",
            Err("`https://app.example`"),
        ),
        ("file:///home/me/index.html", Err("`null`")),
    ] {
        match (origin_of(entry), expected) {
            (Ok(origin), Ok(expected)) => assert_eq!(origin, expected),
            (Err(message), Err(part)) => assert!(message.contains(part), "{message}"),
            (got, _) => panic!("{entry}: {got:?}"),
        }
    }
}
