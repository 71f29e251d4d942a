//! `cluster_devKeys`: the test keys for programs on the node's machine, and all keys for its owner.

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::format::{Json, List, Object},
};

pub(super) const METHODS: &[Method] = methods![
    local secret "cluster_devKeys" => dev_keys;
];

/// Returns the dev accounts as `[{address, privateKey}]`, in order.
async fn dev_keys(call: Call) -> RpcResult {
    let chain = call.chain().await?;
    // The config may lack the key of a genesis account.
    let mut accounts = chain.spec().accounts.clone();
    accounts.retain(|account| !account.key.is_zero());
    // A chain of separate processes begins without the accounts of its random mnemonic.
    let mut random = chain.random_accounts().to_vec();
    random.retain(|account| chain.has_account(account.address) && !accounts.contains(account));
    accounts.append(&mut random);
    accounts.retain(|account| call.may_read_key(&chain, account.address));
    Ok(Json::build(|out| {
        List::write(out, |list| {
            for account in &accounts {
                Object::write(list.next(), |o| {
                    o.data("address", account.address);
                    o.data("privateKey", account.key);
                });
            }
        });
    }))
}
