//! Plans the changes of baselines: of one chain, or of several in a joint entry.

use super::{Leader, Need, Proposal, Refusal, block_rules::adopt_block_rules, single::Planned};
use alloy::primitives::Bytes;
use praline_chain::{
    Rejection,
    baseline::{BaselineChange, no_baseline},
    catalogue::MAIN,
    command::{Extension, JointEntry, Outcome},
};
use praline_types::RequestId;

/// Plans the change of this chain. The outcome says whether it has found something to do.
pub(super) fn of_one(
    leader: &mut Leader<'_>,
    request: RequestId,
    change: BaselineChange,
) -> Planned {
    if leader.is_part(&request) {
        // An entry in flight may yet change the chain, and then it alone would skip its part.
        leader.history()?;
        // So may an entry from before the chain last slept, until a later one is committed.
        if leader.node.shared.policy.is_on_demand() && !leader.notes.has_committed {
            let barrier = Extension::Notice(Bytes::new());
            return Err(Refusal::NotYet(Need::Entry(Box::new(barrier))));
        }
        // The config may have added this chain since the save.
        if change == BaselineChange::Restore && leader.chain.baseline().is_none() {
            return Ok((Proposal::empty(), Some(Outcome::Flag(false))));
        }
    }
    let has_effect = prepare(leader, change)?;
    let proposal = Extension::Baseline(change).into();
    Ok((proposal, Some(Outcome::Flag(has_effect))))
}

/// Plans the change of several chains, as an entry of the main chain. The outcome says for each
/// of them whether the change has found something to do.
pub(super) fn of_several(
    leader: &mut Leader<'_>,
    change: BaselineChange,
    names: &[String],
) -> Planned {
    let main = names.iter().any(|name| name == MAIN).then_some(change);
    let changes_main = main.is_some() && prepare(leader, change)?;

    let mut named: Vec<(u64, String)> = Vec::new();
    for name in names.iter().filter(|name| *name != MAIN) {
        let Some((number, _)) = leader.chain.catalogue().find(name) else {
            return Err(Refusal::invalid(format!("there is no chain `{name}`")));
        };
        // A chain that waits with its part cannot plan a second one.
        if named.iter().any(|(other, _)| *other == number) {
            return Err(Refusal::invalid(format!("`{name}` is named twice")));
        }
        named.push((number, name.clone()));
    }
    let Some(gathered) = &leader.notes.gathered else {
        return Err(Refusal::NotYet(Need::Parts(change, named)));
    };

    let mut of_parts = gathered.parts.iter().map(|(_, part)| part.has_effect);
    let has_effect = |name: &String| match name.as_str() {
        MAIN => changes_main,
        _ => of_parts.next() == Some(true),
    };
    let effects: Vec<bool> = names.iter().map(has_effect).collect();
    if change == BaselineChange::Restore && !effects.contains(&true) {
        return Err(no_baseline().into());
    }
    let parts = gathered.parts.iter();
    let joint = JointEntry {
        term: gathered.term,
        main,
        parts: parts
            .map(|(number, part)| (*number, part.payload.0.clone()))
            .collect(),
    };
    Ok((
        Extension::Joint(joint).into(),
        Some(Outcome::Flags(effects)),
    ))
}

/// Checks that this chain accepts a change, and returns whether there is something to do.
fn prepare(leader: &mut Leader<'_>, change: BaselineChange) -> Result<bool, Refusal> {
    let Leader { chain, node, .. } = *leader;
    chain.check_baseline(change)?;
    match change {
        BaselineChange::Save { .. } => {
            if let Some(reason) = &node.baseline_refusal
                && node.shared.branch.is_none()
            {
                return Err(Rejection::InvalidValue(reason.clone()).into());
            }
            chain.check_snapshot_room(node.limits.snapshot_pool_bytes)?;
        }
        BaselineChange::Restore => {
            adopt_block_rules(leader, &[])?;
            if chain.has_pruned_baseline() {
                leader.history()?;
            }
            leader.notes.next_interval_ms = None;
        }
        BaselineChange::Drop => return Ok(chain.baseline().is_some()),
    }
    Ok(true)
}
