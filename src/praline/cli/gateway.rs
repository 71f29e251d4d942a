//! Serves one URL in front of the members: as `praline gateway`, which finds running ones, or as
//! `praline --gateway`, beside those of its own process.

use super::{CliError, client, flags::GatewayFlags, start, status};
use crate::{
    config::Config,
    node::{NodeError, signals::Signals},
    telemetry::{NodeRow, Printer},
};
use praline_rpc::gateway::{Gateway, GatewayMember};
use reqwest::Url;
use serde_json::json;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use tokio::net::TcpListener;

pub(super) fn run(flags: &GatewayFlags, printer: &Printer) -> Result<(), CliError> {
    // Passing a message between threads would take longer than forwarding it.
    start::block_on_threads(Some(1), async {
        let signals = Signals::catch(flags.embedding.exit_with_stdin)?;
        // A script may connect at once. Its connection then waits while the members are sought.
        let wanted = SocketAddr::new(flags.host, flags.port);
        let listener = TcpListener::bind(wanted).await;
        let mut urls = flags.urls.clone();
        if urls.is_empty() {
            urls = status::member_urls(&flags.config).await?;
        }
        let members = urls
            .iter()
            .map(|url| member_at(url))
            .collect::<Result<Vec<_>, _>>()?;

        let report = {
            let printer = printer.clone();
            move |line: &str| {
                printer.text(line);
                printer.json(&json!({ "event": "cluster", "message": line }));
            }
        };
        let refuse = |problem: &dyn std::fmt::Display| cannot_listen("--port", wanted, problem);
        let origin = format!("http://{wanted}");
        if members.iter().any(|member| member.origin == origin) {
            return Err(refuse(&"that is the address of a member"));
        }
        let listener = listener.map_err(|error| refuse(&error))?;
        let address = listener.local_addr().map_err(|error| refuse(&error))?;
        printer.text(format!("A gateway to {}", urls.join(", ")));
        crate::node::memory::start_measuring(0);
        Gateway::start(members, Box::new(report))
            .await?
            .serve(listener);

        if !flags.host.is_loopback() {
            printer.warning("other machines can now reach the cluster, with the rights that its members give to remote clients");
        }
        printer.text(format!("Listening on {address}"));
        printer.json(&json!({ "event": "listening", "address": address.to_string() }));
        signals.stop_requested().await;
        Ok::<_, CliError>(())
    })
}

/// The gateway of `praline --gateway`. It has its port before any member starts, so that a busy
/// port is refused before anything is written.
pub(super) struct OwnGateway {
    listener: std::net::TcpListener,
    address: SocketAddr,
}

impl OwnGateway {
    /// Listens on the same host as the members.
    pub(super) fn bind(config: &Config, port: u16) -> Result<Self, CliError> {
        let host = config.server.host.first().copied();
        let address = SocketAddr::new(host.unwrap_or(Ipv4Addr::LOCALHOST.into()), port);
        let refuse = |problem: &dyn std::fmt::Display| cannot_listen("--gateway", address, problem);
        let mut members = config.members.iter();
        if port != 0 && members.any(|member| config.rpc_bind(member) == address) {
            return Err(refuse(&"that is the address of a member"));
        }

        let listener = std::net::TcpListener::bind(address).map_err(|error| refuse(&error))?;
        let address = listener.local_addr().map_err(|error| refuse(&error))?;
        listener
            .set_nonblocking(true)
            .map_err(|error| refuse(&error))?;
        Ok(Self { listener, address })
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }

    /// Serves clients for as long as the runtime lives. It prints nothing, because the members
    /// already report each other's losses.
    pub(super) async fn serve(self, nodes: &[NodeRow]) -> Result<(), NodeError> {
        let serving = async {
            let members = nodes.iter().map(|node| member_at(&local_url(node.rpc)));
            let members = members.collect::<Result<Vec<_>, _>>()?;
            let listener = TcpListener::from_std(self.listener).map_err(CliError::Runtime)?;
            Gateway::start(members, Box::new(|_| {}))
                .await?
                .serve(listener);
            Ok::<_, CliError>(())
        };
        serving.await.map_err(|error| NodeError::Start {
            member: "the gateway".to_owned(),
            source: error.to_string().into(),
        })
    }
}

/// Returns the URL at which this machine reaches a socket, which may listen on all addresses.
fn local_url(mut address: SocketAddr) -> String {
    if address.ip().is_unspecified() {
        address.set_ip(match address {
            SocketAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
            SocketAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
        });
    }
    format!("http://{address}")
}

fn cannot_listen(
    flag: &'static str,
    address: SocketAddr,
    problem: &dyn std::fmt::Display,
) -> CliError {
    CliError::Flag {
        flag,
        reason: format!(
            "the gateway cannot listen on {address}: {problem}; stop the program that uses it, or choose another port"
        ),
    }
}

/// Refuses a URL with credentials or a path, because every client would get a token in it.
fn member_at(text: &str) -> Result<GatewayMember, CliError> {
    let refuse = |reason| CliError::Flag {
        flag: "URL",
        reason,
    };
    let (client, url) = client::connector(text).map_err(|error| refuse(error.to_string()))?;
    let origin = url.origin().ascii_serialization();
    if Url::parse(&origin) != Ok(url) {
        return Err(refuse(format!(
            "name the member as {origin}, and append a token or a chain's path to the gateway's URL in your app"
        )));
    }
    Ok(GatewayMember { origin, client })
}
