//! `cluster_devKeys`: the private keys that the node prints at its start, for programs on its machine.

use crate::{
    context::call::RpcResult,
    methods::table::{Method, methods},
    protocol::format::{Json, List, Object},
};
use praline_chain::Chain;
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    local secret "cluster_devKeys" => dev_keys;
];

/// Returns the dev accounts as `[{address, privateKey}]`, in order.
async fn dev_keys(chain: Arc<Chain>) -> RpcResult {
    Ok(Json::build(|out| {
        List::write(out, |list| {
            // The config may lack the key of a genesis account.
            for account in chain
                .spec()
                .accounts
                .iter()
                .filter(|account| !account.key.is_zero())
            {
                Object::write(list.next(), |o| {
                    o.data("address", account.address);
                    o.data("privateKey", account.key);
                });
            }
        });
    }))
}
