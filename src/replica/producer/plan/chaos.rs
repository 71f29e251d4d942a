//! Plans the entries of chaos URLs: delayed transactions, their release, and reorgs.

use super::{
    BATCH_BYTES, Decision, Leader, Proposal, Refusal, Sends, Task, admission::admit, rewind,
    single::Planned,
};
use praline_chain::{
    RewindError,
    chaos::{self, ChaosStep, Due, UrlId},
    command::{Body, Extension, Outcome, Rule, SendRule, Write},
    facts::FactKey,
    pool::Delayed,
};

pub(in crate::producer) fn entry_of(step: ChaosStep) -> Proposal {
    Extension::Chaos(step).into()
}

/// Returns the facts for which the due work waits.
pub(in crate::producer) fn lacked(leader: &Leader<'_>) -> Vec<FactKey> {
    if leader.chain.due_chaos().is_none() {
        return Vec::new();
    }
    let keys = leader.notes.chaos_keys.iter().copied();
    keys.filter(|key| leader.chain.state().lacks(key)).collect()
}

/// Checks and signs a transaction like any other, and delays it by `blocks`, or drops it.
pub(super) fn delay(
    leader: &Leader<'_>,
    url: UrlId,
    write: &Write,
    rules: &[Rule],
    blocks: Option<u64>,
) -> Planned {
    // The rules are gone when the transaction is released, so it must outbid as the pool asks.
    let mut rules = rules.to_vec();
    rules.retain(|rule| *rule != Rule::Send(SendRule::BidsByFeeCap));
    let mut pool = leader.chain.pool().clone();
    let transaction = admit(leader, &mut pool, Some(write), &rules)?;
    pool.check_delay(&transaction)?;

    let outcome = Outcome::Transaction(*transaction.hash());
    let proposal = blocks.map_or_else(Proposal::empty, |blocks| {
        entry_of(ChaosStep::Delay(Delayed {
            transaction,
            url,
            due: leader.chain.head().header.number.saturating_add(blocks),
        }))
    });
    Ok((proposal, Some(outcome)))
}

/// Returns the reorg or the release that the newest block has made due.
pub(in crate::producer) fn due_entry(leader: &mut Leader<'_>) -> Result<Option<Proposal>, Refusal> {
    match leader.chain.due_chaos() {
        Some(Due::Reorg(reorg)) => {
            let history = leader.history()?;
            match rewind::moved_blocks(leader, history, reorg.depth, reorg.earlier) {
                Ok(blocks) => Ok(Some(entry_of(ChaosStep::Reorg { reorg, blocks }))),
                // A rejection gives the reorg up, whereas another attempt would hold up all writes.
                Err(error @ RewindError::Store(_)) => Err(Refusal::invalid(error.to_string())),
                Err(error) => Err(error.into()),
            }
        }
        Some(Due::Release) => Ok(Some(release(leader))),
        _ => Ok(None),
    }
}

/// Sends delayed transactions that are due to the pool, as many as fit into an entry.
fn release(leader: &mut Leader<'_>) -> Proposal {
    let mut pool = leader.chain.pool().clone();
    let mut admitted = Vec::new();
    let mut refused = Vec::new();
    let mut bytes = 0;
    while bytes < BATCH_BYTES
        && let Some(delayed) = pool.take_delayed()
        && delayed.due <= leader.chain.head().header.number
    {
        let hash = *delayed.transaction.hash();
        bytes += delayed.transaction.size();
        let write = Write::Transaction(delayed.transaction);
        match admit(leader, &mut pool, Some(&write), &[]) {
            Ok(transaction) => admitted.push(transaction),
            Err(rejection) => refused.push(chaos::Refusal {
                url: delayed.url,
                hash,
                reason: rejection.to_string(),
            }),
        }
    }

    leader.notes.releases += 1;
    let count = (admitted.len() + refused.len()) as u64;
    let step = ChaosStep::Release { count, refused };
    Proposal::from(Body::Admit(admitted)).with(Some(Extension::Chaos(step)))
}

/// Mines the released transactions, as automine would have done when they were sent.
#[derive(Default)]
pub(in crate::producer) struct ReleasedMining(Option<Sends>);

impl Task for ReleasedMining {
    fn next(&mut self, leader: &mut Leader<'_>) -> Result<Decision, Refusal> {
        let is_due = leader.chain.due_chaos() == Some(Due::Mining);
        if self.0.is_none() && !is_due {
            return Ok(Decision::Done);
        }
        let decision = self.0.get_or_insert_with(Sends::of_pool).next(leader)?;
        if !matches!(decision, Decision::Done) || !is_due {
            return Ok(decision);
        }

        self.0 = None;
        leader.notes.chaos_keys = leader.notes.drafts.keys_of_pool();
        let waits = !lacked(leader).is_empty() && leader.notes.drafts.may_retry(leader.node);
        Ok((!waits).then(|| entry_of(ChaosStep::Mined)).into())
    }
}
