//! `praline chain`: creates, lists and deletes the named chains of a running cluster.

use super::{
    CliError,
    client::{RequestError, call},
    flags::ChainAction,
    start, table,
    target::blocks_text,
};
use crate::{
    api::{ChainInfo, CreatedChain},
    node::clock,
    telemetry::{Printer, bytes_text},
};
use praline_chain::tokens::hide;
use serde_json::{Value, json};

pub(super) fn run(action: &ChainAction, printer: &Printer) -> Result<(), CliError> {
    start::block_on(ask(action, printer))
}

async fn ask(action: &ChainAction, printer: &Printer) -> Result<(), RequestError> {
    match action {
        ChainAction::Create(flags) => {
            let fork = flags
                .fork
                .as_ref()
                .map(|network| json!({"network": network, "block": flags.block}));
            let options = json!({
                "name": flags.name, "fork": fork, "from": flags.from, "chainId": flags.chain_id, "hardfork": flags.hardfork,
                "blockTime": flags.block_time, "ttl": flags.ttl,
            });
            let CreatedChain {
                name,
                url,
                chain_id,
            } = call(&flags.node.url, "chain_create", json!([options])).await?;
            // The URL is the whole output, so that a script can capture it.
            printer.text(if flags.env {
                format!("ETH_RPC_URL={url}\nCHAIN_ID={chain_id}")
            } else {
                url.clone()
            });
            printer.json(&json!({"name": name, "url": url, "chainId": chain_id}));
        }
        ChainAction::List { node } => {
            let chains: Vec<ChainInfo> = call(&node.url, "chain_list", json!([])).await?;
            let heading = [
                "NAME", "CHAIN ID", "FORK", "BLOCK", "SIZE", "ENDS", "MEMORY", "REQUESTS", "GAS",
                "UPSTREAM", "CREATOR", "URL",
            ]
            .map(str::to_owned);
            let rows = [heading]
                .into_iter()
                .chain(chains.iter().map(row))
                .collect::<Vec<_>>();
            printer.text(if chains.is_empty() {
                "There are no named chains".to_owned()
            } else {
                table::aligned(&rows)
            });
            for chain in &chains {
                printer.json(&serde_json::to_value(chain).unwrap_or(Value::Null));
            }
        }
        ChainAction::Delete { name, node } => delete(name, &node.url, printer).await?,
    }
    Ok(())
}

async fn delete(name: &str, url: &str, printer: &Printer) -> Result<(), RequestError> {
    // The list fails if a chain is damaged, and such a chain must be deletable.
    let listed = call::<Vec<ChainInfo>>(url, "chain_list", json!([])).await;
    let listed = listed.unwrap_or_default();
    let deleted: bool = call(url, "chain_delete", json!([name])).await?;

    let chain = listed.iter().find(|chain| deleted && chain.name == name);
    let blocks = chain.map(|chain| {
        let first = chain.fork_block.map_or(0, |number| number + 1);
        (first, chain.block_number)
    });
    let [name, url] = [name, url].map(praline_chain::secrets::hide);
    printer.text(if deleted {
        let blocks = blocks.map_or_else(
            || "all its blocks".to_owned(),
            |(first, last)| blocks_text(first, last),
        );
        format!("Deleted the chain `{name}` at {url}, with {blocks}")
    } else {
        format!("There is no chain `{name}` at {url}")
    });
    let removed = blocks.filter(|(first, last)| first <= last);
    let removed = removed.map(|(first, last)| json!({"name": name, "first": first, "last": last}));
    printer.json(&json!({
        "name": name, "deleted": deleted, "url": url, "removedBlocks": removed.as_slice(),
    }));
    Ok(())
}

fn row(chain: &ChainInfo) -> [String; 12] {
    let or_dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
    let count = |count: Option<u64>| or_dash(count.map(|count| count.to_string()));
    let fork = chain.network.as_ref().zip(chain.fork_block);
    let left = chain
        .expires_at
        .map(|at| at.saturating_sub(clock::now_seconds()));
    [
        chain.name.clone(),
        chain.chain_id.to_string(),
        fork.map_or_else(
            || "-".to_owned(),
            |(network, block)| format!("{network}@{block}"),
        ),
        chain.block_number.to_string(),
        bytes_text(chain.bytes),
        match left {
            None => "never".to_owned(),
            Some(seconds @ ..7_200) => format!("in {} min", seconds.div_ceil(60)),
            Some(seconds @ ..172_800) => format!("in {} h", seconds / 3_600),
            Some(seconds) => format!("in {} days", seconds / 86_400),
        },
        if chain.asleep {
            "asleep".to_owned()
        } else {
            or_dash(chain.memory_bytes.map(bytes_text))
        },
        count(chain.requests),
        count(chain.gas_used),
        count(chain.upstream_calls),
        or_dash(chain.creator.clone()),
        hide(&chain.url),
    ]
}
