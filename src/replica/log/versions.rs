//! Converts writes for members that run an older version.
//!
//! A member stops at an entry that it cannot decode. So a new write is converted to its old form, or refused, while a
//! member runs the old version.

use praline_chain::{
    Rejection,
    block::BlockRecord,
    command::{Cheat, Write},
    load::{AccountChange, LoadPart, LoadStep},
    spec::Hardfork,
};
use std::sync::Arc;

/// The version of the protocol that knows the rules of other networks.
pub(crate) const NETWORKS: u32 = 2;

/// Returns the version of the protocol that all members need for a write without an older form, and what it does.
pub(crate) fn protocol_of(write: &Write) -> Option<(u32, &'static str)> {
    match write {
        Write::Fork { base, .. } if base.hardfork >= Hardfork::Amsterdam => {
            Some((2, "fork a network with the rules of amsterdam"))
        }
        Write::Load(part) | Write::LoadFirst { part, .. }
            if part.steps.iter().any(has_access_list) =>
        {
            Some((2, "load blocks of amsterdam"))
        }
        Write::Load(part) | Write::LoadFirst { part, .. }
            if part.steps.iter().any(has_empty_account) =>
        {
            Some((2, "load an empty account"))
        }
        Write::Load(part) | Write::LoadFirst { part, .. } if part.steps.iter().any(has_range) => {
            Some((2, "load a range of empty blocks"))
        }
        Write::Start(_) => Some((2, "record the steps of a start")),
        Write::Load(part) | Write::LoadFirst { part, .. } if part.steps.iter().any(is_of_l2) => {
            Some((NETWORKS, "load blocks of the OP Stack or Arbitrum"))
        }
        Write::Fork { base, .. } if base.network.is_some() => {
            Some((NETWORKS, "fork with this network's rules or these settings"))
        }
        Write::Cheat(Cheat::SetFinality { .. }) => Some((2, "let finality lag")),
        Write::Remine { .. } => Some((2, "make the reorgs of a chaos URL")),
        Write::Token(_) => Some((2, "keep tokens")),
        Write::Cheat(Cheat::FurtherSnapshot) => Some((2, "keep more than 16,384 snapshots")),
        _ => None,
    }
}

fn has_access_list(step: &LoadStep) -> bool {
    matches!(step, LoadStep::Block { record, .. } if BlockRecord::has_access_list(record))
}

fn has_range(step: &LoadStep) -> bool {
    matches!(step, LoadStep::Block { record, .. } if BlockRecord::has_range(record))
}

fn is_of_l2(step: &LoadStep) -> bool {
    matches!(step, LoadStep::Block { record, .. } if BlockRecord::is_of_l2(record))
}

fn has_empty_account(step: &LoadStep) -> bool {
    let is_empty = |change| matches!(change, &AccountChange::Empty { .. });
    matches!(step, LoadStep::Accounts(changes) if changes.iter().any(is_empty))
}

/// Returns the version of the protocol that all members need for a write with an older form, and that form.
pub(crate) fn fallback_of(write: &Write) -> Option<(u32, Write)> {
    match *write {
        Write::Cheat(Cheat::ImpersonateListed { address }) => {
            Some((2, Write::Cheat(Cheat::Impersonate { address })))
        }
        Write::MineRange {
            count,
            interval_seconds,
            timestamp,
        } => Some((
            2,
            Write::Mine {
                count,
                interval_seconds,
                timestamp,
            },
        )),
        _ => None,
    }
}

/// Returns the refusal of a write that does `what`. `outdated` has the names of the members that cannot read it.
pub(crate) fn unreadable(what: &str, outdated: &[String]) -> Rejection {
    Rejection::InvalidValue(format!(
        "{} runs an older version, which cannot {what}: upgrade all members first",
        outdated.join(" and ")
    ))
}

/// Returns whether version 0.1.0 cannot decode the write.
pub(crate) fn is_new(write: &Write) -> bool {
    match write {
        Write::Permitted { .. }
        | Write::Fork { .. }
        | Write::Facts(_)
        | Write::Replay
        | Write::LoadFirst { .. } => true,
        Write::Cheat(cheat) => is_new_cheat(cheat),
        Write::Load(part) => part.steps.iter().any(is_new_step),
        _ => false,
    }
}

/// Returns whether version 0.1.0 cannot decode the cheat.
pub(crate) fn is_new_cheat(cheat: &Cheat) -> bool {
    matches!(
        cheat,
        Cheat::ImpersonateSigner { .. } | Cheat::SetMixedMining { .. } | Cheat::SetPriceBump { .. }
    )
}

fn is_new_step(step: &LoadStep) -> bool {
    matches!(
        step,
        LoadStep::Resume { .. }
            | LoadStep::Aliases(_)
            | LoadStep::ResumeAt { .. }
            | LoadStep::IncreaseTo { .. }
    )
}

/// Returns the write in the form of version 0.1.0. `outdated` has the names of the members that run it.
pub(crate) fn downgraded(write: Write, outdated: &[String]) -> Result<Write, Rejection> {
    Ok(match write {
        Write::Permitted { .. } => {
            return Err(Rejection::InvalidTransaction(format!(
                "{} runs version 0.1.0, which cannot read this kind of transaction: upgrade all members first, or unlock \
                 or impersonate the account",
                outdated.join(" and ")
            )));
        }
        Write::Fork { .. } | Write::Facts(_) | Write::Replay => {
            return Err(Rejection::InvalidValue(format!(
                "{} runs version 0.1.0, which cannot fork a live network: upgrade all members first",
                outdated.join(" and ")
            )));
        }
        Write::Cheat(Cheat::SetMixedMining { .. } | Cheat::SetPriceBump { .. }) => {
            return Err(Rejection::InvalidValue(format!(
                "{} runs version 0.1.0, which cannot change `--mixed-mining` or `--price-bump`: upgrade all members first",
                outdated.join(" and ")
            )));
        }
        Write::Cheat(Cheat::ImpersonateSigner { signature, address }) => {
            Write::Cheat(Cheat::ImpersonateSignature { signature, address })
        }
        Write::Load(part) | Write::LoadFirst { part, .. } => {
            let steps = part.steps.iter().filter(|step| !is_new_step(step));
            Write::Load(Arc::new(LoadPart {
                steps: steps.cloned().collect(),
            }))
        }
        write => write,
    })
}
