//! The capabilities of the chain and the node: EIP-7910's `eth_config`, and `eth_capabilities`.

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::format::{Json, Object},
};
use praline_chain::{Chain, ForkConfig, pruning::Window};
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    read "eth_config" => config;
    read "eth_capabilities" => capabilities;
];

async fn config(chain: Arc<Chain>) -> RpcResult {
    let configs = chain.fork_configs();
    Ok(Json::object(|o| {
        o.object("current", |o| fork(o, &configs.current));
        for (name, config) in [("next", &configs.next), ("last", &configs.last)] {
            match config {
                Some(config) => o.object(name, |o| fork(o, config)),
                None => o.null(name),
            }
        }
    }))
}

fn fork(o: &mut Object<'_>, config: &ForkConfig) {
    o.number("activationTime", config.activation_time);
    match &config.blobs {
        Some(blobs) => o.object("blobSchedule", |o| {
            o.number("baseFeeUpdateFraction", blobs.update_fraction);
            o.number("max", blobs.max_blob_count);
            o.number("target", blobs.target_blob_count);
        }),
        None => o.null("blobSchedule"),
    }
    o.quantity("chainId", config.chain_id);
    o.data("forkId", config.fork_id);
    o.object("precompiles", |o| {
        for (name, address) in &config.precompiles {
            o.data(name, address);
        }
    });
    o.object("systemContracts", |o| {
        for (name, address) in &config.system_contracts {
            o.data(name, address);
        }
    });
}

/// Reports the first block for which the node keeps each kind of data, and whether that block moves.
async fn capabilities(call: Call) -> RpcResult {
    let (view, keep) = (call.view().await?, call.backend.kept_history());
    let chain = view.chain();
    let kept = |first: u64, own: Option<Window>| {
        let blocks = |window| match window {
            Window::Blocks(count) => count,
            // A time has as many blocks as it has now.
            Window::Seconds(_) => chain.head().header.number.saturating_sub(first) + 1,
        };
        (first, own.into_iter().chain(keep.blocks).map(blocks).min())
    };
    let states = kept(view.first_state_block(), keep.states);
    let transactions = kept(view.first_transaction_block(), keep.transactions);
    Ok(Json::object(|o| {
        o.object("head", |o| {
            o.quantity("number", chain.head().header.number);
            o.data("hash", chain.head().hash);
        });
        for (resource, (oldest, window)) in [
            ("state", states),
            ("tx", transactions),
            ("logs", transactions),
            ("receipts", transactions),
            ("blocks", kept(view.first_block(), None)),
            ("stateproofs", states),
        ] {
            o.object(resource, |o| {
                o.bool("disabled", false);
                o.quantity("oldestBlock", oldest);
                if let Some(blocks) = window {
                    o.object("deleteStrategy", |o| {
                        o.text("type", "window");
                        o.quantity("retentionBlocks", blocks);
                    });
                }
            });
        }
    }))
}
