//! Chooses the entries that all members understand. No other part of the producer knows that a
//! member may run an older version.
//!
//! The router has already fitted each client's command to the members. What remains are the entries
//! whose form the leader chooses, and those that it adds by itself.

use super::plan::{Leader, Need, Node, Proposal, Refusal};
use praline_chain::{
    BlockRules, LaterCheats,
    block::{BlockRecord, ProposedBlock},
    command::{Body, Cheat, Command, Extension, Write},
    import::ImportedBlock,
};
use std::sync::Arc;

/// The pause between two questions about the rules of blocks, while a member is too old for them.
const PROBE_PAUSE_MS: u64 = 5_000;
/// The first protocol that can decode a rollback which keeps the cheats since its block.
const REWIND_PROTOCOL: u32 = 1;

/// What the members have said about their versions.
#[derive(Debug, Default)]
pub(super) struct Versions {
    /// The protocols that the running task has asked for, and whether all members know them.
    answers: Vec<(u32, bool)>,
    /// The protocol that a member has lacked last, and until when that answer is reused.
    lacked: Option<(u32, u64)>,
}

impl Versions {
    pub(super) async fn ask(&mut self, node: &Node, protocol: u32) {
        let all_know = node.log.members_before(protocol).await.is_empty();
        self.answers.push((protocol, all_know));
        if !all_know {
            self.lacked = Some((protocol, node.monotonic_ms() + PROBE_PAUSE_MS));
        }
    }

    pub(super) fn forget_answers(&mut self) {
        self.answers.clear();
    }
}

fn all_know(leader: &Leader<'_>, protocol: u32) -> Result<bool, Refusal> {
    let answers = &leader.notes.versions.answers;
    match answers.iter().find(|(asked, _)| *asked == protocol) {
        Some((_, all_know)) => Ok(*all_know),
        None if protocol == 0 => Ok(true),
        None => Err(Refusal::NotYet(Need::Versions(protocol))),
    }
}

/// Returns whether all members understand an extension.
pub(super) fn is_understood(leader: &Leader<'_>, extension: &Extension) -> Result<bool, Refusal> {
    all_know(leader, extension.protocol())
}

/// Does the same for a question that comes with each block, and so reuses a recent "no".
fn was_understood(leader: &Leader<'_>, extension: &Extension) -> Result<bool, Refusal> {
    let is_recent = |(lacked, until_ms)| {
        extension.protocol() >= lacked && leader.node.monotonic_ms() < until_ms
    };
    if leader.notes.versions.lacked.is_some_and(is_recent) {
        return Ok(false);
    }
    is_understood(leader, extension)
}

/// Has the rules and habits logged that the next blocks need, as far as the members know them.
pub(super) fn adopt_block_rules(
    leader: &Leader<'_>,
    imported: &[Arc<ImportedBlock>],
) -> Result<(), Refusal> {
    let chain = leader.chain;
    let adopt = |extension: Extension| {
        if was_understood(leader, &extension)? {
            return Err(Refusal::NotYet(Need::Entry(Box::new(extension))));
        }
        Ok(())
    };

    let rules = chain.wanted_block_rules(imported);
    if rules != chain.appendix().block_rules {
        adopt(Extension::SetBlockRules(rules))?;
    }
    if let Some(Extension::SetHabits(habits)) = chain.unlogged_habits(imported) {
        adopt(Extension::SetHabits(habits))?;
        // A habit that a member lacks must not hold back those that it knows.
        let known = habits.without_newest();
        if known != chain.spec().local.habits_in_force.without_newest() {
            adopt(Extension::SetHabits(known))?;
        }
    }
    Ok(())
}

/// Returns the seconds between the blocks of a range. An older member refuses a range within one
/// second.
pub(super) fn step_of_range(leader: &Leader<'_>, seconds: u64) -> Result<u64, Refusal> {
    let rules = Extension::SetBlockRules(BlockRules::default());
    let is_known = seconds > 0 || was_understood(leader, &rules)?;
    Ok(if is_known { seconds } else { 1 })
}

/// Returns the extension for the first snapshot since all members can store snapshots apart.
pub(super) fn beside_cheat(
    leader: &Leader<'_>,
    cheat: &Cheat,
) -> Result<Option<Extension>, Refusal> {
    let is_due = matches!(cheat, Cheat::Snapshot | Cheat::FurtherSnapshot)
        && !leader.chain.appendix().separate_snapshots
        && is_understood(leader, &Extension::SeparateSnapshots)?;
    Ok(is_due.then_some(Extension::SeparateSnapshots))
}

/// Returns whether all members understand the entries of a write.
pub(super) fn knows_write(leader: &Leader<'_>, write: Write) -> Result<bool, Refusal> {
    all_know(leader, Command::from(write).requirement().protocol())
}

/// Returns the entry that removes the `depth` blocks after `target`.
pub(super) fn rollback(
    leader: &Leader<'_>,
    depth: u64,
    target: &BlockRecord,
) -> Result<Proposal, Refusal> {
    let blocks = Vec::new();
    let body = if all_know(leader, REWIND_PROTOCOL)? {
        Body::Rewind { depth, blocks }
    } else {
        Body::Cheat(Cheat::Rollback { depth })
    };
    let extension = match leader.chain.keeping_earlier_time(target) {
        Some(extension) if was_understood(leader, &extension)? => Some(extension),
        _ => None,
    };
    Ok(Proposal::from(body).with(extension))
}

/// The three forms in which the log stores a reorg.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReorgForm {
    /// Removes the cheats since the block that stays, and uses up the settings for the next block.
    Oldest,
    /// Keeps those cheats.
    Rewind,
    /// Keeps those cheats, and leaves the settings for the next block alone.
    Newest,
}

impl ReorgForm {
    pub(super) fn understood(leader: &Leader<'_>) -> Result<Self, Refusal> {
        Ok(if is_understood(leader, &Extension::Reorg(Vec::new()))? {
            Self::Newest
        } else if all_know(leader, REWIND_PROTOCOL)? {
            Self::Rewind
        } else {
            Self::Oldest
        })
    }

    pub(super) fn later_cheats(self) -> LaterCheats {
        match self {
            Self::Oldest => LaterCheats::Removed,
            Self::Rewind | Self::Newest => LaterCheats::Kept,
        }
    }

    pub(super) fn keeps_next_block(self) -> bool {
        self == Self::Newest
    }

    pub(super) fn entry(self, depth: u64, blocks: Vec<ProposedBlock>) -> Proposal {
        match self {
            Self::Oldest => Body::Reorg { depth, blocks }.into(),
            Self::Rewind => Body::Rewind { depth, blocks }.into(),
            Self::Newest => Extension::Reorg(blocks).into(),
        }
    }
}
