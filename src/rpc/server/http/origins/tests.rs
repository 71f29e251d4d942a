#![allow(clippy::unwrap_used)]

use super::*;

fn admits(origins: &Origins, host: &str, origin: &str, has_token: bool) -> bool {
    let pairs = [(header::HOST, host), (header::ORIGIN, origin)];
    let headers = pairs.map(|(name, value)| (name, value.parse().unwrap()));
    origins.admit(&HeaderMap::from_iter(headers), has_token)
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
        ("127.0.0.1:8545", "http://192.168.0.7:3000", false),
        ("192.168.0.7:8545", "http://192.168.0.70", false),
        ("127.0.0.1:8545", "https://evil.example", false),
        ("127.0.0.1:8545", "http://localhost.evil.example", false),
        ("127.0.0.1:8545", "http://evillocalhost", false),
        ("evil.example:8545", "http://evil.example:8545", false),
        ("127.0.0.1:8545", "null", false),
        ("", "", false),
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
fn an_origin_is_named_once_and_never_as_a_command() {
    let mut named = BTreeSet::new();
    let mut warning = |origin: &str| first_warning(origin.as_bytes(), &mut named);
    let first = warning("https://app.example").unwrap();
    assert!(first.ends_with("`--allow-origin https://app.example`"));
    assert_eq!(warning("https://app.example"), None);
    assert!(
        warning("http://$(id).example")
            .unwrap()
            .ends_with("`--allow-origin`")
    );

    let more = (0..100).filter_map(|number| warning(&format!("https://{number}.example")));
    assert_eq!(more.count(), NAMED_MAX - 1);
}
