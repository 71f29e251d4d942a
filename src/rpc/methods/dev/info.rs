//! Describes the node and its fork. Foundry, Hardhat's plugins and other frameworks choose their behaviour by these fields.

use crate::{
    context::call::{Call, RpcResult},
    methods::{
        eth::web3,
        table::{Method, methods},
    },
    protocol::format::{Json, write_data},
};
use alloy::primitives::B256;
use praline_chain::{
    Chain,
    l2::{Family, OpUpgrade},
    spec::{Hardfork, Order},
};

pub(super) const METHODS: &[Method] = methods![
    read "anvil_nodeInfo" => node_info;
    read "anvil_metadata" | "hardhat_metadata" => metadata;
];

/// Returns Foundry's names for the chain's kind of network and for its next hardfork. Foundry 1.8 refuses a node whose
/// hardfork does not belong to its network.
pub(crate) fn rules_name(chain: &Chain) -> (&'static str, String) {
    let hardfork = chain
        .next_rules(chain.head().header.timestamp.saturating_add(1))
        .fork;
    let Family::Optimism(rules) = chain.spec().forks.family else {
        let capitalized = |word: &str| word[..1].to_uppercase() + &word[1..];
        return (
            "ethereum",
            hardfork.name().split('-').map(capitalized).collect(),
        );
    };
    // Foundry derives the EVM from this name, so the hardfork decides, and the fees only choose among equals.
    let upgrade = match rules.upgrade {
        _ if hardfork < Hardfork::Shanghai => "Regolith",
        _ if hardfork < Hardfork::Cancun => "Canyon",
        OpUpgrade::Bedrock | OpUpgrade::Ecotone if hardfork < Hardfork::Prague => "Ecotone",
        _ if hardfork < Hardfork::Prague => "Fjord",
        OpUpgrade::Jovian => "Jovian",
        _ => "Isthmus",
    };
    ("optimism", upgrade.to_owned())
}

async fn node_info(call: Call) -> RpcResult {
    let chain = call.chain().await?;
    let head = chain.head();
    Ok(Json::object(|o| {
        o.quantity("currentBlockNumber", head.header.number);
        o.number("currentBlockTimestamp", head.header.timestamp);
        o.data("currentBlockHash", head.hash);
        let (network, hardfork) = rules_name(&chain);
        o.text("hardFork", &hardfork.to_lowercase());
        o.text("network", network);
        o.text(
            "transactionOrder",
            match chain.spec().order {
                Order::Fees | Order::FeeCaps => "fees",
                Order::Fifo => "fifo",
            },
        );
        o.object("environment", |o| {
            o.quantity("baseFee", chain.next_base_fee());
            o.number("chainId", chain.settings().chain_id);
            o.quantity("gasLimit", chain.settings().block_gas_limit);
            o.quantity("gasPrice", chain.suggested_gas_price());
        });
        o.object("forkConfig", |o| {
            let upstream = call.backend.upstream().filter(|_| chain.fork().is_some());
            // The URL usually holds a provider's key, so it is as secret as the user's own keys.
            let url = upstream.as_ref().and_then(|upstream| {
                if call.caller.is_owner {
                    upstream.secret_url()
                } else {
                    upstream.host()
                }
            });
            match url {
                Some(url) => o.text("forkUrl", &url),
                None => o.null("forkUrl"),
            }
            match chain.fork() {
                Some(fork) => o.number("forkBlockNumber", fork.point().number),
                None => o.null("forkBlockNumber"),
            }
            match upstream {
                Some(upstream) => {
                    o.number("forkRetryBackoff", upstream.retry_backoff().as_millis());
                }
                None => o.null("forkRetryBackoff"),
            }
        });
    }))
}

/// Identifies a chain's history. Hardhat Ignition discards its journal when the id changes.
pub(super) fn instance_id(call: &Call, chain: &Chain) -> B256 {
    let cluster = call.backend.cluster_id().unwrap_or_default();
    chain.instance_id(cluster, call.branch_started.as_nanos())
}

/// Returns the union of anvil's and Hardhat's metadata fields.
async fn metadata(call: Call) -> RpcResult {
    let chain = call.chain().await?;
    let head = chain.head();
    Ok(Json::object(|o| {
        o.text("clientVersion", &web3::version(&call));
        o.text("clientSemver", env!("CARGO_PKG_VERSION"));
        o.null("clientCommitSha");
        o.number("chainId", chain.settings().chain_id);
        o.data("instanceId", instance_id(&call, &chain));
        o.number("latestBlockNumber", head.header.number);
        o.data("latestBlockHash", head.hash);
        match chain.fork() {
            Some(fork) => o.object("forkedNetwork", |o| {
                let point = fork.point();
                let network = fork.base.network.as_ref();
                o.number(
                    "chainId",
                    network.map_or(fork.base.chain_id, |network| network.chain_id),
                );
                o.number("forkBlockNumber", point.number);
                o.data("forkBlockHash", point.hash);
            }),
            None => o.null("forkedNetwork"),
        }
        o.object("snapshots", |o| {
            for (id, number, hash) in chain.live_snapshots() {
                o.list(&format!("0x{id:x}"), |list| {
                    list.next().extend_from_slice(number.to_string().as_bytes());
                    write_data(list.next(), hash.as_slice());
                });
            }
        });
    }))
}
