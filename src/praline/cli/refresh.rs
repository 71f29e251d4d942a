//! `praline fork refresh`: moves the fork of a running cluster to a newer block, and prints what has become of its changes.

use super::{
    CliError,
    client::{RequestError, call},
    flags::RefreshFlags,
    start, table,
    target::blocks_text,
};
use crate::telemetry::Printer;
use serde::{Deserialize, Serialize};
use serde_json::json;

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
struct Report {
    dry_run: bool,
    from_block: u64,
    to_block: u64,
    kept_accounts: u64,
    kept_slots: u64,
    dropped_blocks: u64,
    dropped_transactions: u64,
    conflicts: Vec<Conflict>,
    added_blocks: u64,
    hardfork: Option<Change<String>>,
    gas_limit: Option<Change<u64>>,
    deployed_on_both_sides: Vec<String>,
}

#[derive(Deserialize, Serialize)]
struct Change<T> {
    from: T,
    to: T,
}

#[derive(Deserialize, Serialize)]
struct Conflict {
    address: String,
    field: String,
    slot: Option<String>,
    before: String,
    network: String,
    kept: String,
}

pub(super) fn run(flags: &RefreshFlags, printer: &Printer) -> Result<(), CliError> {
    start::block_on(async {
        let url = &flags.node.url;
        let options = json!({"forking": {"blockNumber": flags.block}, "keepChanges": true, "dryRun": flags.dry_run});
        let report: Report = call(url, "anvil_reset", json!([options])).await?;
        let url = praline_chain::secrets::hide(url);
        printer.text(text(&report, &url));
        let mut json = json!(report);
        json["url"] = url.into();
        printer.json(&json);
        Ok::<_, RequestError>(())
    })
}

fn text(report: &Report, url: &str) -> String {
    let [moved, kept, gone] = if report.dry_run {
        ["would move", "Would be kept", "Would be removed"]
    } else {
        ["has moved", "Kept", "Gone"]
    };
    let mut text = format!(
        "The fork at {url} {moved} from block {} to block {}.\n{kept}: the changes of {} accounts, with {} slots.\n\
         {gone}: {} with receipts and logs, {} pooled transactions, and all snapshots. Indexers must begin again.",
        report.from_block,
        report.to_block,
        report.kept_accounts,
        report.kept_slots,
        blocks_text(
            report.from_block + 1,
            report.from_block + report.dropped_blocks
        ),
        report.dropped_transactions
    );
    text.extend(notes(report));
    if !report.conflicts.is_empty() {
        let short = |word: &str| {
            word.parse::<alloy::primitives::U256>()
                .map_or_else(|_| word.to_owned(), |value| format!("{value:#x}"))
        };
        let row = |conflict: &Conflict| {
            let place = conflict.slot.as_deref().map_or_else(
                || conflict.field.clone(),
                |slot| format!("slot {}", short(slot)),
            );
            [
                conflict.address.clone(),
                place,
                short(&conflict.before),
                short(&conflict.network),
                short(&conflict.kept),
            ]
        };
        let heading = ["ACCOUNT", "VALUE", "BEFORE", "NETWORK", "KEPT"].map(str::to_owned);
        let rows = [heading]
            .into_iter()
            .chain(report.conflicts.iter().map(row))
            .collect::<Vec<_>>();
        text.extend([
            "\n\nBoth sides have changed these values. Yours stay, or the higher nonce:\n",
            &table::aligned(&rows),
        ]);
    }
    text
}

/// Returns a line for each further effect on contracts, after a line break.
fn notes(report: &Report) -> impl Iterator<Item = String> {
    let added = report.added_blocks;
    let blocks = (added > 0).then(|| {
        format!(
            "\n{added} empty blocks follow, so that the block number and the time do not go back."
        )
    });
    let rules = report.hardfork.iter().map(|Change { from, to }| format!("\nThe rules change from {from} to {to}. A node that runs with `--hardfork {from}` keeps them."));
    let gas = report
        .gas_limit
        .iter()
        .map(|Change { from, to }| format!("\nThe block gas limit changes from {from} to {to}."));
    let contracts = report.deployed_on_both_sides.iter().map(|address| format!("\nBoth sides have deployed {address}. Your contract hides the network's, with all its storage."));
    blocks.into_iter().chain(rules).chain(gas).chain(contracts)
}
