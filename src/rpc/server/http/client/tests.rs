#![allow(clippy::unwrap_used)]

use super::*;
use hyper::header::{HeaderName, HeaderValue};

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
pub(crate) fn headers(lines: &str) -> HeaderMap {
    let pairs = lines.split('|').filter(|line| !line.is_empty());
    let pairs = pairs.map(|line| line.split_once(": ").unwrap());
    pairs
        .map(|(name, value)| -> (HeaderName, HeaderValue) {
            (name.parse().unwrap(), value.parse().unwrap())
        })
        .collect()
}

#[test]
fn the_origin_of_this_server_is_an_own_one_unless_its_name_may_be_rebound() {
    let any = Hosts::default();
    let named = Hosts {
        own: vec!["dev.example".to_owned()],
        accepts_others: false,
        is_chosen: true,
    };
    for (host, origin, hosts, expected) in [
        ("localhost:8545", "http://localhost:8545", &any, true),
        ("127.0.0.1:8545", "http://127.0.0.1:8545", &any, true),
        ("[::1]:8545", "http://[::1]:8545", &any, true),
        ("localhost:8545", "http://localhost:3000", &any, false),
        ("dev.example", "https://dev.example", &named, true),
        ("dev.example", "https://dev.example", &any, false),
        (
            "evil.example:8545",
            "http://evil.example:8545",
            &named,
            false,
        ),
    ] {
        let headers = headers(&format!("host: {host}|origin: {origin}"));
        let is_own = has_own_origin(&headers, hosts, Vec::new);
        assert_eq!(is_own, expected, "{origin} {hosts:?}");
    }
}

#[test]
fn an_open_relay_admits_any_host_unless_the_user_has_listed_them() {
    for (relay, is_chosen, expected) in [
        ("0.0.0.0", false, true),
        ("::", false, true),
        ("0.0.0.0", true, false),
        ("127.0.0.1", false, false),
        ("::1", false, false),
        ("somewhere", false, false),
    ] {
        let hosts = Hosts {
            accepts_others: false,
            is_chosen,
            ..Hosts::default()
        };
        let headers = headers(&format!("host: chain:8545|sec-praline-relay: {relay}"));
        assert_eq!(has_accepted_host(&headers, &hosts), expected, "{relay}");
    }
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
        let is_own = has_own_origin(&headers, &Hosts::default(), members);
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
        let is_own = has_own_origin(&headers, &Hosts::default(), members);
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
