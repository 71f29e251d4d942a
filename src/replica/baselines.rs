//! Changes the baselines of one chain or of several, in one log entry.

use crate::api::{Backend, WriteError};
use praline_chain::{
    baseline::BaselineChange,
    command::{Extension, Outcome},
};

/// Applies a change to all these chains or to none, and returns the names of those that it has
/// affected. `backend` is the chain itself if there is only one, and otherwise the main chain.
pub async fn change<'a>(
    backend: &dyn Backend,
    names: &[&'a str],
    change: BaselineChange,
) -> Result<Vec<&'a str>, WriteError> {
    let extension = match names {
        [_] => Extension::Baseline(change),
        _ => Extension::Baselines {
            change,
            chains: names.iter().map(|&name| name.to_owned()).collect(),
        },
    };
    let effects = match backend.submit(extension.into(), None).await? {
        Outcome::Flags(effects) => effects,
        outcome => vec![outcome == Outcome::Flag(true)],
    };
    let affected = names.iter().zip(effects).filter(|(_, effect)| *effect);
    Ok(affected.map(|(name, _)| *name).collect())
}
