//! Plans the commands that take one entry.

use super::block_rules::adopt_block_rules;
use super::{Decision, Leader, Proposal, Refusal, Task, baselines, chaos, cheats, rewind};
use praline_chain::{
    Chain, ForkBase, Rejection,
    catalogue::CatalogueChange,
    chaos::ChaosStep,
    command::{Action, Body, Cheat, Command, Extension, Outcome, StartStep, Write},
    facts::Facts,
    import::ImportedBlock,
    load::LoadPart,
    policy::PolicyChange,
    startup::{Filling, taken},
    tokens::TokenChange,
};
use praline_types::{RequestId, task::block_in_place};
use std::sync::Arc;

const HAS_OWN_TASK: &str = "this write has a task of its own, so this is a bug in Praline";

/// An entry, and the outcome for its request unless that is what applying the entry gives.
pub(super) type Planned = Result<(Proposal, Option<Outcome>), Refusal>;

pub(super) struct Single {
    request: RequestId,
    /// `None` once it has its entry.
    command: Option<Arc<Command>>,
}

impl Single {
    pub(super) fn new(request: RequestId, command: Arc<Command>) -> Self {
        let command = Some(command);
        Self { request, command }
    }
}

impl Task for Single {
    fn next(&mut self, leader: &mut Leader<'_>) -> Result<Decision, Refusal> {
        let Some(command) = &self.command else {
            return Ok(Decision::Done);
        };
        let (mut proposal, outcome) = plan(leader, self.request, command)?;
        if proposal.answers.is_empty() {
            proposal = proposal.completing(self.request, outcome);
        }
        self.command = None;
        Ok(Decision::Propose(proposal))
    }

    fn passes_chaos(&self) -> bool {
        match self.command.as_ref().map(|command| &command.action) {
            Some(Action::Write(Write::Facts(_) | Write::Fork { .. })) => true,
            Some(Action::Extension(Extension::Chaos(step))) => {
                !matches!(step, ChaosStep::Send { .. })
            }
            _ => false,
        }
    }
}

fn plan(leader: &mut Leader<'_>, request: RequestId, command: &Command) -> Planned {
    leader.chain.check_keeps_baseline(&command.action)?;
    let write = match &command.action {
        Action::Write(write) => write,
        Action::Extension(Extension::Baseline(change)) => {
            return baselines::of_one(leader, request, *change);
        }
        Action::Extension(Extension::Baselines { change, chains }) => {
            return baselines::of_several(leader, *change, chains);
        }
        Action::Extension(Extension::Chaos(ChaosStep::Send { url, write, blocks })) => {
            return chaos::delay(leader, *url, write, command.rules(), *blocks);
        }
        Action::Extension(other) => return extension(leader, other),
        Action::Memo(memo) => {
            let mut proposal = Proposal::empty();
            proposal.answers = praline_chain::memo::answers(request, memo);
            return Ok((proposal, None));
        }
        Action::Intent(_) => return Err(Refusal::invalid(HAS_OWN_TASK)),
    };
    check_first_data(leader.chain, request, write)?;
    let proposal = match write {
        Write::Cheat(Cheat::Rollback { depth }) => rewind::roll_back(leader, *depth)?,
        Write::Cheat(cheat) => return cheats::cheat(leader, cheat),
        Write::Import(blocks) => return import(leader, blocks),
        Write::Reorg {
            depth,
            transactions,
        } => rewind::reorg(leader, *depth, transactions)?,
        Write::Retired => return Err(Refusal::invalid("no member sends this write")),
        Write::Load(part) | Write::LoadFirst { part, .. } => load(leader, part)?,
        Write::Fork { base, .. } => fork(leader, base)?,
        Write::Start(step) => start_step(leader, request, step)?,
        Write::Facts(facts) => add_facts(leader, facts)?,
        Write::Replay => replay(leader)?,
        Write::Token(change) => change_token(leader, change)?,
        Write::KvPut { key, value } => put_kv(leader, key, value)?,
        Write::Transaction(_)
        | Write::Unsigned(_)
        | Write::Permitted { .. }
        | Write::Mine { .. }
        | Write::MineRange { .. } => return Err(Refusal::invalid(HAS_OWN_TASK)),
    };
    Ok((proposal, None))
}

fn extension(leader: &Leader<'_>, extension: &Extension) -> Planned {
    // Pruning reads the archive, and nodes fetch facts for their applied chain.
    if let Extension::Prune { .. } | Extension::Refresh(_) | Extension::RefreshOnward(_) = extension
    {
        leader.history()?;
    }
    block_in_place(|| match extension {
        Extension::Contracts(change) => leader.node.shared.archive.check_contracts(change),
        _ => leader.chain.check_extension(extension),
    })?;
    if let Extension::Policy(change) = extension
        && let PolicyChange::Adopt { change, .. } = &**change
    {
        cheats::catch_up_before(leader, &change.cheats)?;
    }

    let outcome = match extension {
        // Of two clients that delete a chain at once, only one has found it.
        Extension::Catalogue(change) if let CatalogueChange::Delete(number) = **change => {
            Outcome::Flag(leader.chain.catalogue().get(number).is_some())
        }
        _ => Outcome::Done,
    };
    Ok((extension.clone().into(), Some(outcome)))
}

/// Refuses the fork or the dump of a start if it could remove other writes.
fn check_first_data(chain: &Chain, request: RequestId, write: &Write) -> Result<(), Rejection> {
    let newest = match write {
        Write::Fork { only_new: true, .. } => None,
        Write::LoadFirst { newest, .. } => *newest,
        _ => return Ok(()),
    };
    let is_allowed = if chain.startup().filling == Filling::Unclaimed {
        // Members before version 0.2.0 make no claim.
        chain.sessions().newest() == newest
    } else {
        chain.is_claimed_by(&request)
    };
    is_allowed.then_some(()).ok_or_else(taken)
}

fn start_step(
    leader: &Leader<'_>,
    request: RequestId,
    step: &Arc<StartStep>,
) -> Result<Proposal, Refusal> {
    // A claim may reset the chain, which needs its history.
    leader.history()?;
    leader.chain.check_start(step, &request)?;
    if let StartStep::Configure(change) = &**step {
        cheats::catch_up_before(leader, &change.cheats)?;
    }
    Ok(Body::Start(Arc::clone(step)).into())
}

fn load(leader: &Leader<'_>, part: &Arc<LoadPart>) -> Result<Proposal, Refusal> {
    leader.history()?;
    leader.chain.check_load(part)?;
    Ok(Body::Load(Arc::clone(part)).into())
}

fn fork(leader: &Leader<'_>, base: &Arc<ForkBase>) -> Result<Proposal, Refusal> {
    leader.history()?;
    if !base.is_encodable() {
        return Err(Refusal::invalid(format!(
            "block {} of the network has a header that no Ethereum block has",
            base.header.number
        )));
    }
    Ok(Body::Fork(Arc::clone(base)).into())
}

fn add_facts(leader: &Leader<'_>, facts: &Arc<Facts>) -> Result<Proposal, Refusal> {
    let checked = leader.chain.check_facts(facts);
    checked.map_err(|error| Refusal::invalid(error.to_string()))?;
    Ok(Body::Facts(Arc::clone(facts)).into())
}

/// Executes the beginning of the upstream network's next block.
fn replay(leader: &Leader<'_>) -> Result<Proposal, Refusal> {
    if !leader.chain.lacks_replay() {
        return Err(Refusal::invalid("the chain has changed since it forked"));
    }
    let built = block_in_place(|| {
        leader
            .node
            .limited(|limit| leader.chain.replay_block(limit))
    });
    Ok(Proposal {
        built: vec![built.map_err(Rejection::from)?],
        ..Body::Replay.into()
    })
}

/// Imports the blocks before the first one that is not valid, or as many as the time to build a
/// block allows. Clients send the others again.
fn import(leader: &mut Leader<'_>, blocks: &[Arc<ImportedBlock>]) -> Planned {
    adopt_block_rules(leader, blocks)?;
    leader.before_execution()?;

    let node = leader.node;
    let now_ms = leader.now_ms();
    let is_enough = node.time_to_build();
    let mut chain = leader.chain.clone();
    let mut built = Vec::with_capacity(blocks.len());
    let mut refused = None;
    for block in blocks {
        match block_in_place(|| node.limited(|limit| chain.import_new_block(block, limit))) {
            Ok(imported) => {
                chain
                    .append_block(&imported, now_ms)
                    .map_err(Rejection::from)?;
                built.push(imported);
            }
            Err(bad) if built.is_empty() => return Err(Rejection::BadBlock(Box::new(bad)).into()),
            Err(bad) => refused = Some(Box::new(bad)),
        }
        if refused.is_some() || is_enough() {
            break;
        }
    }

    let count = built.len() as u64;
    let body = Body::Import(blocks[..built.len()].to_vec());
    let proposal = Proposal {
        built,
        ..body.into()
    };
    Ok((proposal, Some(Outcome::Imported { count, refused })))
}

fn change_token(leader: &Leader<'_>, change: &TokenChange) -> Result<Proposal, Rejection> {
    let tokens = leader.chain.tokens();
    tokens.check(change)?;
    if let TokenChange::Create(_) = change {
        let count = tokens.iter().count() + 1;
        leader.node.limits.tokens.check(count, "tokens")?;
    }
    Ok(Body::Token(change.clone()).into())
}

fn put_kv(leader: &Leader<'_>, key: &str, value: &str) -> Result<Proposal, Rejection> {
    let Leader { chain, node, .. } = leader;
    let size = key.len() + value.len();
    let limits = &node.limits;
    limits
        .kv_entry_bytes
        .check(size, "bytes in key and value")?;

    let old_size = if let Some(old) = chain.kv_entry(key) {
        key.len() + old.value.len()
    } else {
        limits.kv_entries.check(chain.kv_len() + 1, "keys")?;
        0
    };
    if size > old_size {
        let bytes = chain.kv_bytes() - old_size + size;
        limits.kv_bytes.check(bytes, "bytes in all values")?;
    }
    let body = Body::KvPut {
        key: key.to_owned(),
        value: value.to_owned(),
    };
    Ok(body.into())
}
