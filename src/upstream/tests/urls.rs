//! The URLs of upstream networks.

use super::*;

#[test]
fn a_url_shows_no_secret() {
    for (text, shown) in [
        ("ws://eth.example:80/canary", "ws://eth.example"),
        ("wss://eth.example:8546", "wss://eth.example:8546"),
        ("HTTP://[::1]:8545", "http://[::1]:8545"),
    ] {
        assert_eq!(text.parse::<UpstreamUrl>().unwrap().to_string(), shown);
    }
    let text = "https://me:canary@eth.example/v2/canary?key=canary";
    let url: UpstreamUrl = text.parse().unwrap();
    assert_eq!(url.to_string(), "https://eth.example");
    assert!(!format!("{url:?}").contains("canary"));
    assert_eq!(url.secrets(), ("/v2/canary?key=canary", Some("me:canary")));
    let url: UpstreamUrl = "http://[::1]:8545".parse().unwrap();
    assert_eq!(url.for_http(), "http://[::1]:8545/");
    assert_eq!("mainnet".parse::<UpstreamUrl>(), Err(BadUrl::Scheme));
    assert_eq!("http://:1".parse::<UpstreamUrl>(), Err(BadUrl::Host));
    assert_eq!("https:///canary".parse::<UpstreamUrl>(), Err(BadUrl::Host));
    assert_eq!("localhost:8545".parse::<UpstreamUrl>(), Err(BadUrl::Scheme));
}

#[test]
fn a_user_arrives_as_it_was_given() {
    let url: UpstreamUrl = "wss://eth.example".parse().unwrap();
    for (name, password, header) in [
        ("me", "", "Basic bWU6"),
        ("", "key", "Basic OmtleQ=="),
        ("m%41", "p@:/", "Basic bSU0MTpwQDov"),
    ] {
        let headers = crate::secrets::headers(&url.clone().with_user(name, password), &[]);
        assert_eq!(headers.unwrap()["authorization"], header);
    }
}

#[test]
fn a_block_may_follow_the_url() {
    let split = UpstreamUrl::split_block;
    assert_eq!(split("http://a:1/b@17"), ("http://a:1/b", Some("17")));
    assert_eq!(split("http://a@0x1f"), ("http://a", Some("0x1f")));
    assert_eq!(split("http://a@-5"), ("http://a", Some("-5")));
    assert_eq!(split("http://a@safe"), ("http://a", Some("safe")));
    assert_eq!(split("http://user@host"), ("http://user@host", None));
}
