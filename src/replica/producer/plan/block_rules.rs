//! Logs the rules and habits of the leader's config before the blocks that follow them.

use super::{Leader, Need, Refusal};
use praline_chain::{command::Extension, import::ImportedBlock};
use std::sync::Arc;

/// Refuses to go on until the log has the rules and habits that the next blocks need.
pub(super) fn adopt_block_rules(
    leader: &Leader<'_>,
    imported: &[Arc<ImportedBlock>],
) -> Result<(), Refusal> {
    let chain = leader.chain;
    let rules = chain.wanted_block_rules(imported);
    let missing = if rules != chain.appendix().block_rules {
        Extension::SetBlockRules(rules)
    } else if let Some(habits @ Extension::SetHabits(_)) = chain.unlogged_habits(imported) {
        habits
    } else {
        return Ok(());
    };
    Err(Refusal::NotYet(Need::Entry(Box::new(missing))))
}
