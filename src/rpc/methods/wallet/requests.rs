//! `wallet_*`: the requests of dapps to a wallet. The node has unlocked accounts, so it acts as one.
//!
//! Sources: EIP-3326 and EIP-3085 (chains), EIP-2255 (permissions), EIP-5792 (capabilities), EIP-747 (tokens).

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{Json, List, Object, write_data},
        params::{Anything, Argument, Fields, Input, Number},
    },
};
use alloy::primitives::Address;
use praline_chain::Chain;
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    read "wallet_switchEthereumChain" | "wallet_addEthereumChain" => switch_chain;
    read "wallet_getPermissions" => permissions;
    read "wallet_requestPermissions" => request_permissions;
    read "wallet_revokePermissions" => revoke_permissions;
    read "wallet_getCapabilities" => capabilities;
    read object "wallet_watchAsset" => watch_asset;
];

/// The requested chain: `{chainId, …}`.
struct RequestedChain(u64);

impl Argument for RequestedChain {
    fn read(json: Input<'_>) -> Result<Self, String> {
        Fields::parse(json)?.need("chainId").map(Self)
    }
}

/// The chains that a dapp asks about.
struct ChainIds(Vec<Number<u64>>);

impl Argument for ChainIds {
    fn read(json: Input<'_>) -> Result<Self, String> {
        Argument::read(json).map(Self)
    }
}

/// Accepts the chain of this node, and refuses every other one.
async fn switch_chain(chain: Arc<Chain>, RequestedChain(requested): RequestedChain) -> RpcResult {
    let own = chain.settings().chain_id;
    if requested != own {
        return Err(RpcError::unknown_chain(requested, own));
    }
    Ok(Json::null())
}

/// Returns the permissions of a dapp: it can use all accounts.
async fn permissions(chain: Arc<Chain>) -> RpcResult {
    let accounts = chain.accounts();
    Ok(Json::build(|out| {
        List::write(out, |list| {
            Object::write(list.next(), |o| {
                o.text("parentCapability", "eth_accounts");
                o.list("caveats", |list| {
                    Object::write(list.next(), |o| {
                        o.text("type", "restrictReturnedAccounts");
                        o.list("value", |list| {
                            for account in accounts {
                                write_data(list.next(), account.as_slice());
                            }
                        });
                    });
                });
            });
        });
    }))
}

async fn request_permissions(chain: Arc<Chain>, _wanted: Anything) -> RpcResult {
    permissions(chain).await
}

/// Does nothing, because the accounts stay unlocked.
async fn revoke_permissions(_: Call, _given: Anything) -> RpcResult {
    Ok(Json::null())
}

/// Reports that atomic batches are not supported. Chains other than the node's are omitted.
async fn capabilities(chain: Arc<Chain>, _: Address, chains: Option<ChainIds>) -> RpcResult {
    let id = chain.settings().chain_id;
    Ok(Json::object(|o| {
        if chains.is_none_or(|ChainIds(ids)| {
            ids.is_empty() || ids.iter().any(|requested| requested.0 == id)
        }) {
            o.object(&format!("{id:#x}"), |o| {
                o.object("atomic", |o| o.text("status", "unsupported"));
            });
        }
    }))
}

/// Returns `false`: the node has no list of tokens.
async fn watch_asset(_: Call, _token: Anything) -> RpcResult {
    Ok(Json::bool(false))
}
