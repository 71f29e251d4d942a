//! Keeps a command that removes blocks or a baseline from guessing its target.
//!
//! cast and forge follow `ETH_RPC_URL`. If that names another chain on this machine than the one
//! that the command has found by itself, the user may mean either.

use super::client;
use crate::api::{ClusterApiClient as _, Status};
use alloy::primitives::B256;
use jsonrpsee::{core::client::ClientT as _, rpc_params};
use praline_chain::secrets::hide;
use reqwest::Url;
use serde::Deserialize;
use std::{cmp::Ordering, net::UdpSocket};
use tokio::{net::lookup_host, time::timeout};

const VARIABLE: &str = "ETH_RPC_URL";

/// The refusal of a command that may mean two chains.
#[derive(Debug, thiserror::Error)]
#[error(
    "this command would change the chain at {chosen}, but {VARIABLE} names {other}; nothing was \
     changed, so choose one with `--url`"
)]
pub(super) struct TwoTargets {
    chosen: String,
    other: String,
}

/// What the URL of a command stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Target {
    /// The chain at that URL.
    Chain,
    /// Its cluster, in which the command names a chain.
    Cluster,
}

/// Refuses the plain URL that a command has chosen, if the variable names something else here.
pub(super) async fn check(chosen: &str, target: Target) -> Result<(), TwoTargets> {
    let other = std::env::var(VARIABLE).unwrap_or_default();
    let url = http_url(&other);
    // `hide` finds the secrets of a URL by its scheme, which cast does not need.
    let shown = match &url {
        Some(url) if !other.contains("://") => hide(url.as_str()),
        _ => hide(&other),
    };
    let is_clear = match url {
        Some(url) => !is_on_this_machine(&url).await || is_same(chosen, url, target).await,
        // A socket's path is on this machine. Any other word is the name of a network.
        None => !is_path(&other),
    };
    if is_clear {
        return Ok(());
    }
    Err(TwoTargets {
        chosen: chosen.to_owned(),
        other: shown,
    })
}

/// Names the blocks from `first` to `last`, for the report of a command.
pub(super) fn blocks_text(first: u64, last: u64) -> String {
    match last.cmp(&first) {
        Ordering::Less => "no blocks".to_owned(),
        Ordering::Equal => format!("block {first}"),
        Ordering::Greater => format!("blocks {first} to {last}"),
    }
}

fn is_path(text: &str) -> bool {
    !text.contains("://") && (text.contains(['/', '\\']) || text.contains(".ipc"))
}

/// Reads a URL as cast does, which needs no scheme. A node serves HTTP and WebSockets at one port.
fn http_url(text: &str) -> Option<Url> {
    let url = match text.split_once("://") {
        Some(("ws", rest)) => format!("http://{rest}"),
        Some(("wss", rest)) => format!("https://{rest}"),
        Some(_) => text.to_owned(),
        None if text.contains(':') && !text.contains('\\') => format!("http://{text}"),
        None => return None,
    };
    url.parse().ok()
}

/// Returns whether the URL's host has an address of this machine, without contacting it.
async fn is_on_this_machine(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    if host == "localhost" || host.ends_with(".localhost") {
        return true;
    }
    let Ok(Ok(mut addresses)) = timeout(client::QUICK, lookup_host((host, 0))).await else {
        return false;
    };
    addresses.any(|address| address.ip().is_loopback() || UdpSocket::bind(address).is_ok())
}

/// Returns whether another URL leads to the same target, as a member's or a gateway's does.
async fn is_same(chosen: &str, mut other: Url, target: Target) -> bool {
    let path = other.path().to_owned();
    let of_chain = ["/chain/", "/branch/"].map(|segment| path.find(segment));
    if let Some(start) = of_chain.into_iter().flatten().min() {
        if target == Target::Chain {
            return false;
        }
        other.set_path(&path[..start]);
    }
    if is_at(&other, chosen.trim_start_matches("http://")) {
        return true;
    }
    let Some(own) = Identity::at(chosen).await else {
        return false;
    };
    match Identity::at(other.as_str()).await {
        // A copy of a data directory has the same id, but its members have other ports.
        Some(Identity { id, status }) => {
            let port = |of: &Status| Some(port_of(of, &status.node)?.to_owned());
            id == own.id && port(&status) == port(&own.status)
        }
        // The member that the variable names may be down.
        None => (own.status.members.iter()).any(|member| is_at(&other, &member.rpc_address)),
    }
}

/// Returns whether a URL has the address `host:port`.
fn is_at(url: &Url, address: &str) -> bool {
    let spelled = |authority: &str| authority.replace("localhost:", "127.0.0.1:");
    let host = url.host_str().unwrap_or_default();
    let port = url.port_or_known_default().unwrap_or_default();
    spelled(&format!("{host}:{port}")) == spelled(address)
}

fn port_of<'a>(status: &'a Status, name: &str) -> Option<&'a str> {
    let member = status.members.iter().find(|member| member.name == name)?;
    member.rpc_address.rsplit(':').next()
}

/// What tells a cluster from others.
struct Identity {
    id: B256,
    status: Status,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Metadata {
    instance_id: B256,
}

impl Identity {
    async fn at(url: &str) -> Option<Self> {
        let asked = client::ask(url, client::QUICK, async |node| {
            let status = node.status().await?;
            let metadata: Metadata = node.request("anvil_metadata", rpc_params![]).await?;
            let id = metadata.instance_id;
            Ok(Self { id, status })
        });
        asked.await.ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_variable_is_read_as_cast_reads_it() {
        for (text, wanted) in [
            ("localhost:8545", Some("http://localhost:8545/")),
            ("ws://[::1]:1/chain/7", Some("http://[::1]:1/chain/7")),
            ("mainnet", None),
            ("", None),
            ("/tmp/anvil.ipc", None),
            (r"\\.\pipe\anvil.ipc", None),
        ] {
            assert_eq!(http_url(text).as_ref().map(Url::as_str), wanted);
            assert_eq!(is_path(text), text.contains("anvil"));
        }
    }
}
