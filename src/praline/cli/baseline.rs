//! `praline baseline`: saves a point of the running chains, and returns them to it.

use super::{
    CliError,
    client::{RequestError, call},
    flags::BaselineAction,
    start,
};
use crate::{api::Baseline, telemetry::Printer};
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
        BaselineAction::Restore { node } => (node, "baseline_restore", json!([]), "Restored"),
        BaselineAction::Drop { node } => (node, "baseline_drop", json!([]), "Dropped"),
    };
    let names: Vec<String> = call(&node.url, method, params).await?;
    printer.text(if names.is_empty() {
        "There is no baseline to drop".to_owned()
    } else {
        format!("{verb} the baseline of {}", names.join(", "))
    });
    printer.json(&json!({"chains": names}));
    if matches!(action, BaselineAction::Restore { .. }) {
        let all: Option<Baselines> = call(&node.url, "baseline_get", json!([])).await?;
        for OfChain { name, .. } in all.into_iter().flat_map(|all| all.chains) {
            if !names.contains(&name) {
                printer.warning(&format!(
                    "the chain `{name}` has no baseline, so it stays as it is"
                ));
            }
        }
    }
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
