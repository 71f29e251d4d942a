//! `praline gateway`: finds the members, and serves one URL in front of them until a signal comes.

use super::{CliError, client, flags::GatewayFlags, start, status};
use crate::{node::signals::Signals, telemetry::Printer};
use praline_rpc::gateway::{Gateway, GatewayMember};
use reqwest::Url;
use serde_json::json;
use std::net::SocketAddr;
use tokio::net::TcpListener;

pub(super) fn run(flags: &GatewayFlags, printer: &Printer) -> Result<(), CliError> {
    // Passing a message between threads would take longer than forwarding it.
    start::block_on_threads(Some(1), async {
        let signals = Signals::catch(flags.embedding.exit_with_stdin)?;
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
        let (listener, address) = listen(SocketAddr::new(flags.host, flags.port), &members).await?;
        printer.text(format!("A gateway to {}", urls.join(", ")));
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

async fn listen(
    address: SocketAddr,
    members: &[GatewayMember],
) -> Result<(TcpListener, SocketAddr), CliError> {
    let refuse = |problem: &dyn std::fmt::Display| CliError::Flag {
        flag: "--port",
        reason: format!("the gateway cannot listen on {address}: {problem}; choose another port"),
    };
    if members
        .iter()
        .any(|member| member.origin == format!("http://{address}"))
    {
        return Err(refuse(&"that is the address of a member"));
    }

    let listener = TcpListener::bind(address)
        .await
        .map_err(|error| refuse(&error))?;
    let bound = listener.local_addr().map_err(|error| refuse(&error))?;
    Ok((listener, bound))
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
