//! Converts the config of the cluster that Praline replaces, "decentralized ganache", from JSON to TOML. The result is
//! the cluster of `chain-config/decentralized-ganache.toml`, with the file's nodes.

use alloy::primitives::{U256, utils::format_ether};
use serde::Deserialize;
use serde_json::value::RawValue;
use std::fmt::Write as _;

/// The settings that the original has in its code.
const SETTINGS: &str = "\
cluster = { heartbeat_interval_ms = 200, election_timeout_min_ms = 300, election_timeout_max_ms = 1000 }
chain = { chain_id = 86, network_id = 86, genesis_timestamp = 1_544_572_800, clock = 'genesis' }
";

#[derive(Deserialize)]
struct Original {
    nodes: Vec<Node>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Node {
    public_key: String,
    secret_key: String,
    /// The port for clients.
    ganache: u16,
    /// The port for peers.
    port: u16,
    /// Wei, with or without quotes.
    balance: Box<RawValue>,
}

/// Returns the config as TOML, or the reason why it is not the original's.
pub(super) fn to_toml(json: &str) -> Result<String, String> {
    let Original { nodes } = serde_json::from_str(json).map_err(|error| error.to_string())?;
    if nodes.is_empty() {
        return Err("`nodes` is empty".to_owned());
    }
    let mut text = SETTINGS.to_owned();
    for (number, node) in (1..).zip(nodes) {
        let wei = node.balance.get().trim_matches('"').parse::<U256>();
        let wei =
            wei.map_err(|_| format!("`balance` of node {number} is not a whole number of wei"))?;
        let [public, secret] = [node.public_key, node.secret_key].map(toml::Value::from);
        // As in the original, a node's public key is the private key of its account.
        let _ = write!(
            text,
            "[[member]]\nname = 'node{number}'\npeer = '127.0.0.1:{}'\nrpc = '127.0.0.1:{}'\n\
             public_key = {public}\nsecret_key = {secret}\n\
             [[account]]\nprivate_key = {public}\nbalance_ether = '{}'\n",
            node.port,
            node.ganache,
            format_ether(wei),
        );
    }
    Ok(text)
}
