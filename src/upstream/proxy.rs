//! Finds the proxy that the environment names for a server.
//!
//! reqwest reads the same variables with the same matcher, but does not tell which proxy it has chosen.

use super::url::UpstreamUrl;
use hyper_util::client::proxy::matcher::Matcher;
use std::env;

/// How requests reach a server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Route {
    /// No proxy is used, even after a redirect.
    Direct,
    /// The environment decides for each request. For the server itself it names this proxy, or none. The text has no
    /// user or password.
    ByEnvironment(Option<String>),
}

impl Route {
    pub(crate) fn of(url: &UpstreamUrl) -> Self {
        let no_proxy = env::var("NO_PROXY").or_else(|_| env::var("no_proxy"));
        Self::with(url, &Matcher::from_system(), &no_proxy.unwrap_or_default())
    }

    fn with(url: &UpstreamUrl, proxies: &Matcher, no_proxy: &str) -> Self {
        // A proxy would resolve a loopback address to its own machine. The matcher applies `*` to names only.
        if url.is_local() || no_proxy.split(',').any(|host| host.trim() == "*") {
            return Self::Direct;
        }
        let name = || {
            let proxy = proxies.intercept(&url.for_http().parse().ok()?)?;
            // The authority keeps the rest of a password with an `@`.
            let (scheme, host) = (proxy.uri().scheme_str()?, proxy.uri().host()?);
            let port = proxy.uri().port().map(|port| format!(":{port}"));
            Some(format!("{scheme}://{host}{}", port.unwrap_or_default()))
        };
        Self::ByEnvironment(name())
    }

    /// Returns the proxy as messages may show it.
    pub(crate) fn proxy(&self) -> Option<&str> {
        match self {
            Self::Direct => None,
            Self::ByEnvironment(proxy) => proxy.as_deref(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn route(url: &str, proxy: &str, no_proxy: &str) -> Route {
        let proxies = Matcher::builder().all(proxy).no(no_proxy).build_lossy();
        Route::with(&url.parse().unwrap(), &proxies, no_proxy)
    }

    #[test]
    fn a_proxy_is_named_without_its_password() {
        for (proxy, name) in [
            ("proxy.example:3128", "http://proxy.example:3128"),
            ("http://me:canary@proxy.example", "http://proxy.example"),
            ("socks5h://me:a@canary@[::1]:1080", "socks5h://[::1]:1080"),
        ] {
            assert_eq!(
                route("wss://eth.example/key", proxy, "").proxy(),
                Some(name)
            );
        }
    }

    #[test]
    fn no_proxy_covers_names_and_addresses() {
        let proxy = "http://proxy.example";
        for url in [
            "https://eth.example",
            "http://192.0.2.1:8545",
            "http://[2001:db8::1]",
        ] {
            assert_eq!(route(url, proxy, "other.example, *"), Route::Direct);
            assert_eq!(route(url, proxy, "other.example").proxy(), Some(proxy));
            assert_eq!(
                route(url, proxy, ".example,192.0.2.0/24,2001:db8::1").proxy(),
                None
            );
        }
        assert_eq!(route("http://localhost:8545", proxy, ""), Route::Direct);
    }
}
