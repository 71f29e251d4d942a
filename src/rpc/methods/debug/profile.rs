//! `debug_gasProfile`: the gas of a transaction by calls and internal functions. It shows names of a project that may be
//! private, so it needs the same rights as the artifacts.

use crate::{
    context::call::{Call, RpcResult},
    debugger::traces::{find_transaction, run_traced, with_block},
    methods::{
        forked::with_facts,
        table::{Method, methods},
    },
    protocol::{
        error::RpcError,
        format::{Json, Object},
    },
};
use alloy::primitives::B256;
use praline_chain::evm::trace::costs;
use praline_solidity::{Profile, ProfileNode, profile};

/// The choice keeps the profiler out of the node for tabs.
pub(super) const METHODS: &[Method] = if cfg!(feature = "server") {
    methods![names beside_reads own "debug_gasProfile" => gas_profile;]
} else {
    methods![names beside_reads own "debug_gasProfile" => refuse_in_tab;]
};

const NOT_OF_FORK: &str = "transaction not found in the fork's own blocks; to profile one of the upstream node, \
                           start with `--fork-transaction-hash`";

async fn refuse_in_tab(_: Call, _: B256) -> RpcResult {
    Err(RpcError::server(
        "a node in a browser tab has no gas profiles",
    ))
}

/// A fork fetches facts, but never forwards this call, because the upstream node lacks the artifacts.
async fn gas_profile(call: Call, hash: B256) -> RpcResult {
    with_facts(&call, |call| async move {
        let lookup = call.lookup();
        let is_fork = call.backend.local().fork().is_some();
        run_traced(&call, None, move |view, limits, _| {
            if is_fork && view.transaction(hash)?.is_none() {
                return Err(RpcError::server(NOT_OF_FORK));
            }
            let (record, index) = find_transaction(view, hash, limits)?;
            let costs = with_block(view, &record, |block| {
                Ok(costs::of_transaction(block, index, limits)?)
            })?;
            Ok(json(&profile(&costs, &lookup.project(view))))
        })
        .await
    })
    .await
}

fn json(profile: &Profile) -> Json {
    Json::object(|o| {
        o.number("gasUsed", profile.gas_used);
        o.number("intrinsicGas", profile.intrinsic);
        o.number("floorGas", profile.floor);
        o.number("refund", profile.refund);
        o.bool("truncated", profile.is_truncated);
        o.list("nodes", |list| {
            for node in &profile.nodes {
                Object::write(list.next(), |o| node_fields(o, node));
            }
        });
    })
}

fn node_fields(o: &mut Object<'_>, node: &ProfileNode) {
    o.number("depth", node.depth);
    o.text("kind", node.kind);
    for (key, name) in [("contract", &node.contract), ("function", &node.function)] {
        if let Some(name) = name {
            o.text(key, name);
        }
    }
    if let Some(address) = node.address {
        o.data("address", address);
    }
    if let Some(selector) = node.selector {
        o.data("selector", selector);
    }
    if let Some((path, line)) = &node.declaration {
        o.text("file", path);
        o.number("line", line);
    }
    if node.has_failed {
        o.bool("failed", true);
    }
    o.number("count", node.count);
    o.number("gas", node.gas);
    o.number("ownGas", node.own_gas);
}
