//! `praline chain`: creates, lists and deletes the named chains of a running cluster.

use super::{
    CliError,
    client::{RequestError, call},
    flags::ChainAction,
    start, table,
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
        ChainAction::Delete { name, node } => {
            let deleted: bool = call(&node.url, "chain_delete", json!([name])).await?;
            let name = praline_chain::secrets::hide(name);
            printer.text(if deleted {
                format!("Deleted the chain `{name}`")
            } else {
                format!("There is no chain `{name}`")
            });
            printer.json(&json!({"name": name, "deleted": deleted}));
        }
    }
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
