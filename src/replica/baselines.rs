//! Changes the baselines of several chains, one after the other.
//!
//! *Invariant.* The first chain, which is usually the main chain, changes last. So if it has a
//! baseline, all of them were saved, and a call that was interrupted can be repeated.

use crate::api::{Backend, WriteError};
use praline_chain::{
    baseline::BaselineChange,
    command::{Extension, Outcome},
};
use praline_types::failpoint::{self, Failpoint};

/// A chain with its name.
pub type Named<'a> = (&'a str, &'a dyn Backend);

/// A change that has stopped at one of the chains.
#[derive(Debug)]
pub struct Stopped<'a> {
    /// The name of that chain.
    pub at: &'a str,
    /// The reason.
    pub error: WriteError,
    /// The names of the chains that have changed before it.
    pub changed: Vec<&'a str>,
}

/// Applies a change to all these chains, and returns the names of those that it has affected.
/// A restore passes over a further chain without a baseline, which a config may have added since.
pub async fn change_all<'a>(
    chains: &[Named<'a>],
    change: BaselineChange,
) -> Result<Vec<&'a str>, Stopped<'a>> {
    let Some((&first, further)) = chains.split_first() else {
        return Ok(Vec::new());
    };
    let along = match change {
        BaselineChange::Save { replaces, .. } => BaselineChange::Save {
            replaces,
            is_along: true,
        },
        other => other,
    };
    let mut steps = Vec::new();
    for &(name, backend) in further {
        let chain = backend.read().await.map_err(|error| Stopped {
            at: name,
            error: error.into(),
            changed: Vec::new(),
        })?;
        if chain.baseline().is_some() || matches!(change, BaselineChange::Save { .. }) {
            steps.push(((name, backend), along));
        }
    }
    steps.push((first, change));
    // A chain that is going to refuse is asked before all others, so that nothing changes. Only
    // the leader can tell a conflict from the repetition of a request.
    steps.sort_by_key(|((name, backend), change)| {
        let is_accepted = backend.local().check_baseline(*change).is_ok();
        (is_accepted, is_accepted == (*name == first.0))
    });

    let mut changed = Vec::new();
    for (index, ((name, backend), change)) in steps.into_iter().enumerate() {
        if index == 1
            && change == BaselineChange::Restore
            && failpoint::is_enabled(Failpoint::AnsweredBeforeSecondRestore)
        {
            changed.push(name);
            continue;
        }
        match backend
            .submit(Extension::Baseline(change).into(), None)
            .await
        {
            Ok(Outcome::Flag(false)) => {}
            Ok(_) => changed.push(name),
            Err(error) => {
                return Err(Stopped {
                    at: name,
                    error,
                    changed,
                });
            }
        }
    }
    changed.sort_by_key(|name| *name != first.0);
    Ok(changed)
}
