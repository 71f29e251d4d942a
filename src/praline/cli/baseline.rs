//! `praline baseline`: saves a point of the running chains, and returns them to it.

use super::{
    CliError,
    client::{RequestError, call},
    flags::BaselineAction,
    start,
    target::blocks_text,
};
use crate::{
    api::{Baseline, ChainInfo},
    telemetry::Printer,
};
use alloy::primitives::U64;
use praline_chain::secrets::hide;
use serde::Deserialize;
use serde_json::json;

/// Why a baseline command failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum BaselineError {
    #[error(transparent)]
    Request(#[from] RequestError),
    #[error("the chain has no baseline; save one with `praline baseline save`")]
    Missing,
}

/// The result of `baseline_get`.
#[derive(Deserialize)]
struct Baselines {
    chains: Vec<OfChain>,
}

#[derive(Deserialize)]
struct OfChain {
    name: String,
    #[serde(flatten)]
    baseline: Option<Baseline>,
}

pub(super) fn run(action: &BaselineAction, printer: &Printer) -> Result<(), CliError> {
    start::block_on(ask(action, printer))
}

async fn ask(action: &BaselineAction, printer: &Printer) -> Result<(), BaselineError> {
    let (node, method, params, verb) = match action {
        BaselineAction::Show { node } => return show(&node.url, printer).await,
        BaselineAction::Save { replace, node } => (
            node,
            "baseline_save",
            json!([{"replace": replace}]),
            "Saved",
        ),
        BaselineAction::Restore { node } => return restore(&node.url, printer).await,
        BaselineAction::Drop { node } => (node, "baseline_drop", json!([]), "Dropped"),
    };
    let names: Vec<String> = call(&node.url, method, params).await?;
    let url = hide(&node.url);
    printer.text(if names.is_empty() {
        format!("There is no baseline to drop at {url}")
    } else {
        format!("{verb} the baseline of {} at {url}", names.join(", "))
    });
    printer.json(&json!({"chains": names, "url": url}));
    Ok(())
}

async fn restore(url: &str, printer: &Printer) -> Result<(), BaselineError> {
    // A token may reach only one of these.
    let own_head = call::<U64>(url, "eth_blockNumber", json!([])).await.ok();
    let listed = call::<Vec<ChainInfo>>(url, "chain_list", json!([])).await;
    let listed = listed.unwrap_or_default();
    let names: Vec<String> = call(url, "baseline_restore", json!([])).await?;
    let shown_url = hide(url);
    printer.text(format!(
        "Restored the baseline of {} at {shown_url}",
        names.join(", ")
    ));

    let all: Option<Baselines> = call(url, "baseline_get", json!([])).await?;
    let chains = all.map_or_default(|all| all.chains);
    let mut removed = Vec::new();
    for (index, OfChain { name, baseline }) in chains.iter().enumerate() {
        let Some(baseline) = baseline else {
            printer.warning(&format!(
                "the chain `{name}` has no baseline, so it stays as it is"
            ));
            continue;
        };
        let head = match own_head {
            Some(head) if index == 0 => Some(head.to()),
            _ => (listed.iter().find(|chain| chain.name == *name)).map(|chain| chain.block_number),
        };
        let first = baseline.block_number + 1;
        let blocks = head.map_or_else(
            || format!("the blocks from {first} on"),
            |last| blocks_text(first, last),
        );
        printer.text(format!("  {name}: removed {blocks}"));
        if head.is_none_or(|last| last >= first) {
            removed.push(json!({"name": name, "first": first, "last": head}));
        }
    }
    printer.json(&json!({"chains": names, "url": shown_url, "removedBlocks": removed}));
    Ok(())
}

async fn show(url: &str, printer: &Printer) -> Result<(), BaselineError> {
    let shown: Option<Baselines> = call(url, "baseline_get", json!([])).await?;
    for OfChain { name, baseline } in shown.ok_or(BaselineError::Missing)?.chains {
        let text = baseline.map_or_else(|| "no baseline".to_owned(), |it| describe(&it));
        printer.text(format!("{name}: {text}"));
        printer.json(&json!({"name": name, "baseline": baseline}));
    }
    Ok(())
}

pub(super) fn describe(baseline: &Baseline) -> String {
    let saved_at = jiff::Timestamp::from_second(baseline.saved_at.cast_signed());
    format!(
        "block {}, saved at {}",
        baseline.block_number,
        saved_at.unwrap_or_default()
    )
}
