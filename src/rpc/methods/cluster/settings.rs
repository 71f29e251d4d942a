//! `cluster_settings`: all settings made by cheats. They are part of the chain, and equal on all nodes.

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::format::{Json, Object, write_data},
};
use praline_chain::spec::Instamine;

pub(super) const METHODS: &[Method] = methods![
    read "cluster_settings" => settings;
];

async fn settings(call: Call) -> RpcResult {
    let chain = call.chain().await?;
    let now_ms = call.backend.now_ms();
    let settings = chain.settings();
    Ok(Json::object(|o| {
        o.number("chainId", settings.chain_id);
        let base = chain.fork().map(|fork| &fork.base);
        let network = base.map(|base| {
            base.network
                .as_ref()
                .map_or(base.chain_id, |network| network.chain_id)
        });
        number_or_null(o, "forkChainId", network);
        number_or_null(o, "forkBlockNumber", base.map(|base| base.header.number));
        o.number("genesisNumber", chain.spec().genesis.number);
        o.bool("automine", settings.automine);
        o.number("intervalMiningMs", settings.interval_mining_ms);
        o.text(
            "instamine",
            match settings.instamine {
                Instamine::Eager => "eager",
                Instamine::Strict => "strict",
            },
        );
        o.number("timeOffsetSeconds", settings.time_offset_seconds);
        number_or_null(o, "nextBlockTimestamp", settings.next_block_timestamp);
        number_or_null(
            o,
            "blockTimestampInterval",
            settings.block_timestamp_interval,
        );
        number_or_null(o, "nextBlockBaseFee", settings.next_base_fee);
        o.data_or_null("nextPrevRandao", settings.next_prev_randao);
        o.number("blockGasLimit", settings.block_gas_limit);
        o.text("minGasPrice", &settings.min_gas_price.to_string());
        o.data("coinbase", settings.coinbase);
        o.data("extraData", &settings.extra_data);
        o.bool("autoImpersonate", settings.auto_impersonate);
        o.list("impersonated", |list| {
            for address in &settings.impersonated {
                write_data(list.next(), address.as_slice());
            }
        });
        o.list("impersonatedSignatures", |list| {
            // Each signature is also stored in a second form, for EIP-7702 authorizations. List only the 65-byte form.
            let signatures = settings.signatures.iter();
            for (signature, address) in signatures.filter(|(signature, _)| signature.len() == 65) {
                Object::write(list.next(), |o| {
                    o.data("signature", signature);
                    o.data("address", address);
                });
            }
        });
        o.list("accounts", |list| {
            for address in chain.accounts() {
                Object::write(list.next(), |o| {
                    o.data("address", address);
                    o.bool("unlocked", chain.can_send(address, now_ms).is_ok());
                });
            }
        });
    }))
}

fn number_or_null(o: &mut Object<'_>, name: &str, number: Option<u64>) {
    match number {
        Some(number) => o.number(name, number),
        None => o.null(name),
    }
}
