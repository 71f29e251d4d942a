//! Builds the caller of a request, and reads the headers and addresses that describe its client.

use super::{
    owner,
    sender::{self, Arrival, Sender, identify},
};
use crate::{
    context::caller::{Caller, Grant},
    protocol::limits::Group,
    server::{
        config::Hosts,
        gateway::wire,
        shared::{Link, Shared},
        socket::websocket,
    },
};
use hyper::{HeaderMap, Method, Request, header};
use std::{
    net::{IpAddr, SocketAddr},
    path::Path,
    sync::{Arc, LazyLock},
};

/// The queries with which a relay asks whether it may serve a request, and a WebSocket.
const ADMIT_HTTP: &str = "admit=http";
const ADMIT_SOCKET: &str = "admit=socket";

/// The origins of browser extensions such as wallets, which users install.
const EXTENSIONS: [&str; 3] = [
    "chrome-extension://",
    "moz-extension://",
    "safari-web-extension://",
];

/// Returns the sender of a request that came over this connection. A token must be gone from its
/// path.
pub(crate) fn sender<B>(request: &Request<B>, link: &Link, shared: &Shared) -> Sender {
    let headers = request.headers();
    let context = shared.main();
    let arrival = Arrival {
        is_local: link.is_local,
        is_socket: websocket::is_upgrade(request) || relay_question(request) == Some(ADMIT_SOCKET),
        has_own_origin: has_own_origin(headers, &shared.hosts, || {
            let members = context.backend.status().members.into_iter();
            members.map(|member| member.member.rpc_address).collect()
        }),
        has_secret: owner::has_secret(request, shared),
        // The member that relays a request has already asked for its own secret.
        is_restricted: link.front.is_none() && context.node.policy().is_restricted(),
    };
    identify(headers, arrival)
}

/// Returns the query of a relay that only asks what the node would do with a client's request.
pub(super) fn relay_question<B>(request: &Request<B>) -> Option<&str> {
    let query = request.uri().query()?;
    let is_asked = [ADMIT_HTTP, ADMIT_SOCKET].contains(&query)
        && request.method() == Method::GET
        && request.headers().contains_key(sender::RELAY);
    is_asked.then_some(query)
}

/// Returns the caller of a request with this sender and this token.
pub(crate) fn caller(
    headers: &HeaderMap,
    sender: Sender,
    grant: Option<Grant>,
    link: &Link,
    shared: &Shared,
) -> Caller {
    let group = sender.group.with_token(grant.is_some());
    let quota = shared.main().node.workers.quota(group);
    let threads = match group {
        Group::ForeignPages => &quota.threads,
        Group::Local | Group::Remote | Group::TokenHolders => &link.threads,
    };
    Caller {
        client: sender.client,
        is_owner: sender.is_owner && grant.is_none(),
        is_remote: sender.is_remote,
        is_relayed: sender.is_relayed,
        grant: grant.map(Arc::new),
        is_quiet: sender.is_quiet,
        threads: Arc::clone(threads),
        quota: Arc::clone(quota),
        session: None,
        server_url: server_url(headers),
        is_forwarded: sender.is_forwarded,
        front: link.front,
        attempt: None,
        gathered: None,
        guest: None,
    }
}

/// Returns the URL to which a request was sent, without its path. A proxy may have terminated TLS.
pub(crate) fn server_url(headers: &HeaderMap) -> Option<Arc<str>> {
    if let Some(url) = headers.get(wire::CLIENT_URL) {
        return url.to_str().ok().map(Arc::from);
    }
    let host = headers.get(header::HOST)?.to_str().ok()?;
    let scheme = if is_secure(headers) { "https" } else { "http" };
    Some([scheme, "://", host].concat().into())
}

/// Returns whether a proxy says that its client used TLS. Of several proxies, the first one has met the client.
fn is_secure(headers: &HeaderMap) -> bool {
    let first = |name: &str| headers.get(name)?.to_str().ok()?.split(',').next();
    // RFC 7239: `for=192.0.2.1;proto=https`.
    let pairs = first("forwarded").unwrap_or_default().split(';');
    let pairs = pairs.filter_map(|pair| pair.trim().split_once('='));
    let forwarded = pairs.filter(|(name, _)| name.eq_ignore_ascii_case("proto"));
    let mut schemes = forwarded
        .map(|(_, scheme)| scheme)
        .chain(first("x-forwarded-proto"));
    schemes.any(|scheme| {
        let scheme = scheme.trim().trim_matches('"');
        scheme.eq_ignore_ascii_case("https") || scheme.eq_ignore_ascii_case("wss")
    })
}

/// The files that Docker and Podman create in containers.
const OF_CONTAINERS: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];

/// Returns whether both ends of a connection are on this machine.
pub(crate) fn is_local(caller: SocketAddr, own: Option<SocketAddr>) -> bool {
    static IN_CONTAINER: LazyLock<bool> =
        LazyLock::new(|| OF_CONTAINERS.iter().any(|file| Path::new(file).exists()));
    is_local_where(*IN_CONTAINER, caller, own)
}

/// In a rootless container, all clients of a published port appear with the container's own address, even remote ones.
fn is_local_where(in_container: bool, caller: SocketAddr, own: Option<SocketAddr>) -> bool {
    let caller = caller.ip().to_canonical();
    let has_own_address = || own.is_some_and(|own| own.ip().to_canonical() == caller);
    caller.is_loopback() || (!in_container && has_own_address())
}

/// Returns whether an address is that of one of this machine's interfaces.
pub(super) fn is_of_this_machine(address: IpAddr) -> bool {
    // A laptop's addresses change while a node runs.
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    interfaces.iter().any(|interface| interface.ip() == address)
}

pub(super) fn is_extension(origin: &str) -> bool {
    EXTENSIONS.iter().any(|prefix| origin.starts_with(prefix))
}

/// Returns whether a page comes from the browser's own machine. Browsers resolve the names below
/// `localhost` themselves, and some servers print the address 0.0.0.0.
pub(super) fn is_loopback_origin(origin: &str) -> bool {
    let host = origin_host(origin);
    praline_types::is_loopback_host(host) || host.ends_with(".localhost") || host == "0.0.0.0"
}

/// Returns the name or the address in an origin.
pub(super) fn origin_host(origin: &str) -> &str {
    host_name(origin.split_once("://").map_or("", |(_, address)| address))
}

/// Returns whether an address, with or without a port, is a loopback address.
fn is_loopback(address: &str) -> bool {
    praline_types::is_loopback_host(host_name(address))
}

/// Returns whether `Origin` is that of a member's page. `hosts` are this server's names, and
/// `members` returns the addresses of all members' servers.
fn has_own_origin(
    headers: &HeaderMap,
    hosts: &Hosts,
    members: impl FnOnce() -> Vec<String>,
) -> bool {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
    let Some(origin) = text(header::ORIGIN) else {
        return false;
    };
    let authority = origin.strip_prefix("http://");
    let Some(authority) = authority.or_else(|| origin.strip_prefix("https://")) else {
        return false;
    };
    if text(header::HOST) == Some(authority) {
        // Under DNS rebinding, `Origin` also equals `Host`, so check the name itself.
        return hosts.is_own(authority);
    }
    // Members that listen on all interfaces have loopback addresses. Their pages have the name that reached this one.
    let is_this_machine = text(header::HOST)
        .is_some_and(|host| host_name(host) == host_name(authority) && hosts.is_own(host));
    members().iter().any(|member| {
        is_same_server(member, authority)
            || (is_this_machine && is_loopback(member) && port(member) == port(authority))
    })
}

fn port(address: &str) -> Option<&str> {
    address.rsplit_once(':').map(|(_, port)| port)
}

/// Returns whether two addresses belong to the same server, such as `localhost:8545` and `127.0.0.1:8545`.
fn is_same_server(one: &str, other: &str) -> bool {
    one.eq_ignore_ascii_case(other)
        || (is_loopback(one) && is_loopback(other) && port(one) == port(other))
}

/// Returns the `Host` of a request, which is empty if there is none.
pub(super) fn host(headers: &HeaderMap) -> &str {
    let host = headers.get(header::HOST);
    host.and_then(|host| host.to_str().ok()).unwrap_or_default()
}

/// Returns whether the `Host` of a request is accepted. A relay that listens for other machines
/// knows its names no better than an open server does.
pub(super) fn has_accepted_host(headers: &HeaderMap, hosts: &Hosts) -> bool {
    let is_of_open_relay = || {
        let address = headers.get(sender::RELAY)?.to_str().ok()?;
        Some(!address.parse::<IpAddr>().ok()?.to_canonical().is_loopback())
    };
    hosts.accept(host(headers)) || (!hosts.is_chosen && is_of_open_relay() == Some(true))
}

/// Returns whether `User-Agent` names a browser. A page can change that header on requests whose response it may read,
/// so `false` does not prove that the client is a program.
pub(super) fn is_browser(headers: &HeaderMap) -> bool {
    let agent = headers.get(header::USER_AGENT);
    agent.is_some_and(|agent| agent.as_bytes().starts_with(b"Mozilla/"))
}

/// Returns whether a `GET` may come from a page whose host name was rebound to this server. Such a
/// page sends no `Origin`, and is not restricted by CORS. Only `Host` reveals it, so a program that
/// uses an unlisted name looks the same.
pub(super) fn may_be_rebound(headers: &HeaderMap, hosts: &Hosts) -> bool {
    !headers.contains_key(header::ORIGIN)
        && headers.contains_key(header::HOST)
        && !hosts.is_own(host(headers))
}

/// Returns the name in `name:port` or `[address]:port`.
pub(crate) fn host_name(host: &str) -> &str {
    if let Some(rest) = host.strip_prefix('[') {
        return rest.split(']').next().unwrap_or(rest);
    }
    host.split(':').next().unwrap_or(host)
}

#[cfg(test)]
pub(super) mod tests;
