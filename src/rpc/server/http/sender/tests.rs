use super::{super::client::tests::headers, *};

const HERE: Arrival = Arrival {
    is_local: true,
    is_socket: false,
    has_own_origin: false,
    has_secret: false,
    is_restricted: false,
};
const SOCKET: Arrival = Arrival {
    is_socket: true,
    ..HERE
};
const OWN: Arrival = Arrival {
    has_own_origin: true,
    ..HERE
};
const PROVED: Arrival = Arrival {
    has_secret: true,
    ..HERE
};

#[test]
fn only_what_a_browser_can_send_marks_a_page() {
    use Source::{Extension, ForeignPage, LocalPage, OwnPage, Program};
    #[rustfmt::skip]
    let cases = [
        ("", HERE, Program),
        ("origin: localhost", HERE, Program),
        ("origin: frame|user-agent: Mozilla/5.0", SOCKET, Program),
        ("origin: null", SOCKET, ForeignPage),
        ("origin: file://", SOCKET, ForeignPage),
        ("sec-fetch-site: cross-site", HERE, ForeignPage),
        ("origin: http://localhost:3000", HERE, LocalPage),
        ("origin: http://[::1]:3000", HERE, LocalPage),
        ("origin: http://localhost.evil.example", HERE, ForeignPage),
        ("origin: chrome-extension://abc", HERE, Extension),
        // Only the agent of a socket tells a library from a page whose name was rebound.
        ("origin: http://chain:8545", SOCKET, Program),
        ("origin: http://chain:8545|user-agent: okhttp/4", SOCKET, Program),
        ("origin: http://chain:8545|user-agent: Mozilla/5.0", SOCKET, ForeignPage),
        ("origin: http://chain:8545", HERE, ForeignPage),
        ("origin: http://chain:3000", SOCKET, ForeignPage),
        ("origin: https://evil.example", SOCKET, ForeignPage),
        ("origin: http://chain:8545", OWN, Program),
        ("origin: http://chain:8545|user-agent: Mozilla/5.0", OWN, OwnPage),
    ];
    for (lines, arrival, source) in cases {
        let sender = identify(&headers(&format!("host: chain:8545|{lines}")), arrival);
        assert_eq!(sender.source, source, "{lines}");
        let is_program = matches!(source, Program | OwnPage);
        assert_eq!(sender.client == Client::Local, is_program, "{lines}");
        assert_eq!(sender.group == Group::ForeignPages, source == ForeignPage);
        assert_eq!(sender.is_quiet, source == OwnPage, "{lines}");
        assert!(!sender.is_owner, "{lines}");
    }
}

#[test]
fn a_secret_counts_only_for_a_local_program_that_nothing_has_passed_on() {
    assert!(identify(&headers(""), PROVED).is_owner);
    let from_afar = Arrival {
        is_local: false,
        ..PROVED
    };
    assert!(!identify(&headers(""), from_afar).is_owner);
    for (line, is_remote) in [
        ("origin: http://localhost:3000", false),
        ("sec-praline-relay: 127.0.0.1", false),
        ("sec-praline-client: local", false),
        ("sec-praline-client: unknown", true),
        ("forwarded: for=192.0.2.1", true),
        ("via: 1.1 proxy", true),
        ("x-forwarded-for: 192.0.2.1", true),
        ("x-forwarded-host: chain.example", true),
        ("x-forwarded-proto: https", true),
        ("x-real-ip: 192.0.2.1", true),
    ] {
        let sender = identify(&headers(line), PROVED);
        assert!(!sender.is_owner, "{line}");
        assert_eq!(sender.is_remote, is_remote, "{line}");

        let restricted = Arrival {
            is_restricted: true,
            ..PROVED
        };
        let sender = identify(&headers(line), restricted);
        assert_ne!(sender.client, Client::Local, "{line}");
    }
}

#[test]
fn only_a_local_program_can_ask_for_quiet() {
    for (line, is_quiet) in [
        ("", true),
        ("x-forwarded-for: 192.0.2.1", false),
        ("sec-praline-relay: 127.0.0.1", false),
    ] {
        let headers = headers(&format!("sec-praline-quiet: 1|{line}"));
        assert_eq!(identify(&headers, HERE).is_quiet, is_quiet, "{line}");
    }
}

#[test]
fn a_relay_s_connection_has_the_rights_of_the_client_whose_kind_it_names() {
    let rights = |sender: Sender| (sender.client, sender.group, sender.is_remote);
    for origin in [
        "",
        "origin: moz-extension://abc",
        "origin: http://localhost:3000",
        "origin: https://app.example",
    ] {
        for proxy in ["", "x-forwarded-for: 192.0.2.1"] {
            let direct = identify(&headers(&format!("{origin}|{proxy}")), HERE);
            let named = format!("sec-praline-client: {}", direct.kind(false));
            let relayed = identify(&headers(&named), PROVED);
            assert_eq!(rights(relayed), rights(direct), "{origin} {proxy}");
            assert_ne!(direct.kind(true), "local");
        }
    }
}
