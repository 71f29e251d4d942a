#![allow(clippy::unwrap_used)]

use super::*;
use hyper::header::HeaderName;

#[test]
fn the_name_of_a_host() {
    for (host, name) in [
        ("localhost:8545", "localhost"),
        ("localhost", "localhost"),
        ("127.0.0.1:1", "127.0.0.1"),
        ("[::1]:8545", "::1"),
        ("", ""),
    ] {
        assert_eq!(host_name(host), name);
    }
}

/// Headers from lines.
fn headers(lines: &str) -> HeaderMap {
    let pairs = lines.split('|').filter(|line| !line.is_empty());
    let pairs = pairs.map(|line| line.split_once(": ").unwrap());
    pairs
        .map(|(name, value)| -> (HeaderName, HeaderValue) {
            (name.parse().unwrap(), value.parse().unwrap())
        })
        .collect()
}

#[test]
#[allow(clippy::too_many_lines)] // a table
fn pages_and_proxies_are_distinguished_from_programs() {
    let any = Hosts::default();
    let named = Hosts {
        own: vec!["dev.example".to_owned()],
        accepts_others: false,
    };
    for (lines, hosts, client) in [
        ("host: localhost:8545", &any, Client::Local),
        ("host: x", &any, Client::Local),
        ("", &any, Client::Local),
        // A dapp, and a page without an origin (a local file or a sandboxed frame).
        (
            "host: localhost:8545|origin: http://localhost:3000",
            &named,
            Client::Page,
        ),
        ("host: localhost:8545|origin: null", &named, Client::Page),
        (
            "host: localhost:8545|origin: chrome-extension://abc",
            &named,
            Client::Page,
        ),
        (
            "host: localhost:8545|sec-fetch-site: cross-site",
            &named,
            Client::Page,
        ),
        // A page that this server has served.
        (
            "host: localhost:8545|origin: http://localhost:8545",
            &any,
            Client::Local,
        ),
        (
            "host: 127.0.0.1:8545|origin: http://127.0.0.1:8545",
            &any,
            Client::Local,
        ),
        (
            "host: [::1]:8545|origin: http://[::1]:8545",
            &any,
            Client::Local,
        ),
        (
            "host: dev.example|origin: https://dev.example",
            &named,
            Client::Local,
        ),
        // A rebound name looks the same.
        (
            "host: dev.example|origin: https://dev.example",
            &any,
            Client::Page,
        ),
        (
            "host: evil.example:8545|origin: http://evil.example:8545",
            &named,
            Client::Page,
        ),
        // Behind a proxy, all requests come from its address.
        (
            "host: localhost|x-forwarded-for: 203.0.113.7",
            &named,
            Client::Remote,
        ),
        (
            "host: localhost|forwarded: for=203.0.113.7",
            &named,
            Client::Remote,
        ),
    ] {
        let headers = headers(lines);
        let is_own = is_own_page(&headers, hosts, Vec::new);
        assert_eq!(of(&headers, true, is_own), client, "{lines} {hosts:?}");
        if client == Client::Local {
            assert_eq!(of(&headers, false, is_own), Client::Remote, "{lines}");
        }
    }
}

#[test]
fn pages_on_this_machine_and_extensions_are_the_users_own() {
    for (origin, expected) in [
        ("https://evil.example", true),
        ("http://192.168.0.7:3000", true),
        ("http://localhost.evil.example:3000", true),
        ("null", true),
        ("http://localhost:3000", false),
        ("http://127.0.0.1:5173", false),
        ("http://[::1]:3000", false),
        ("chrome-extension://abc", false),
    ] {
        let headers = headers(&format!("host: localhost:8545|origin: {origin}"));
        assert_eq!(is_foreign(&headers, Client::Page), expected, "{origin}");
    }
    // An image, for example, has no `Origin`.
    let headers = headers("host: localhost:8545");
    assert!(is_foreign(&headers, Client::Page));
    assert!(!is_foreign(&headers, Client::Local) && !is_foreign(&headers, Client::Remote));
}

#[test]
fn this_machine_is_known_by_each_of_its_addresses() {
    let address = |text: &str| text.parse::<SocketAddr>().unwrap();
    let lan = Some(address("192.168.0.7:8545"));
    for (caller, own, expected) in [
        ("127.0.0.1:5000", None, true),
        ("127.0.0.9:5000", lan, true),
        ("[::1]:5000", None, true),
        ("[::ffff:127.0.0.1]:5000", None, true),
        ("192.168.0.7:5000", lan, true),
        ("192.168.0.8:5000", lan, false),
        ("192.168.0.7:5000", None, false),
    ] {
        assert_eq!(
            is_local_where(false, address(caller), own),
            expected,
            "{caller} {own:?}"
        );
    }
}

#[test]
fn the_page_of_another_member_is_an_own_one() {
    let members = || vec!["127.0.0.1:8546".to_owned(), "node3.lab:8547".to_owned()];
    for (origin, expected) in [
        ("http://127.0.0.1:8546", true),
        ("http://localhost:8546", true),
        ("http://[::1]:8546", true),
        ("https://node3.lab:8547", true),
        ("http://127.0.0.1:3000", false),
        ("http://192.168.0.7:8546", false),
        ("http://node3.lab", false),
        ("http://evil.example:8546", false),
        ("http://127.0.0.1:8546.evil.example", false),
        ("null", false),
    ] {
        let headers = headers(&format!("host: 127.0.0.1:8545|origin: {origin}"));
        let is_own = is_own_page(&headers, &Hosts::default(), members);
        assert_eq!(is_own, expected, "{origin}");
    }
    // Members on all interfaces, seen from another machine.
    for (host, origin, expected) in [
        ("192.168.0.7", "192.168.0.7:8546", true),
        ("192.168.0.7", "192.168.0.7:3000", false),
        ("192.168.0.7", "192.168.0.7:8547", false),
        ("evil.example", "evil.example:8546", false),
    ] {
        let headers = headers(&format!("host: {host}:8545|origin: http://{origin}"));
        let is_own = is_own_page(&headers, &Hosts::default(), members);
        assert_eq!(is_own, expected, "{origin}");
    }
}

#[test]
fn only_loopback_addresses_are_local_in_a_container() {
    let address = |text: &str| text.parse::<SocketAddr>().unwrap();
    let own = Some(address("10.0.2.100:8545"));
    let (same, loopback) = (address("10.0.2.100:40000"), address("127.0.0.1:40000"));
    assert!(is_local_where(false, same, own));
    assert!(!is_local_where(true, same, own));
    assert!(is_local_where(true, loopback, own));
}
