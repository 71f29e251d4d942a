//! Decides what becomes of a request. These functions look at the chain, and return a proposal or
//! a refusal.
//!
//! *Invariant.* No code here waits or replies. A plan that cannot be made yet returns
//! [`Refusal::NotYet`] before it has changed anything, and is called again once its need is met.
//! Nor does it wait for a fork's provider: it refuses a write with the keys of the unknown facts,
//! and the node that received the write fetches them and sends it again.

mod admission;
mod baselines;
mod block_rules;
pub(super) mod chaos;
mod cheats;
mod leader;
pub(super) mod mine;
mod rewind;
mod sends;
mod single;
mod steps;

use praline_chain::{
    BuiltBlock, Rejection, RewindError,
    baseline::BaselineChange,
    command::{Answer, Body, Cheat, Command, Extension, Outcome, Write},
};
use praline_types::RequestId;
use std::sync::Arc;

pub use mine::MINE_COUNT_MAX;
pub(super) use {
    leader::{Leader, Node, Notes},
    mine::BLOCKS_PER_ENTRY_MAX,
    sends::Sends,
};

/// The size of the transactions in a full entry. With the largest block on top, the entry is still
/// below [`praline_consensus::MAX_ENTRY_BYTES`].
const BATCH_BYTES: usize = 1 << 20;

/// Work that takes any number of entries. No other write comes between them.
pub(super) trait Task: Send {
    /// Decides on the next entry. The chain has all entries that the task has returned before.
    fn next(&mut self, leader: &mut Leader<'_>) -> Result<Decision, Refusal>;

    /// Returns whether the task may run while the work of a chaos URL waits for facts.
    fn passes_chaos(&self) -> bool {
        false
    }
}

pub(super) enum Decision {
    Propose(Proposal),
    /// Refuses one of the task's requests, and goes on with the others.
    Refuse(RequestId, Refusal),
    Done,
}

/// The content of an entry.
pub(super) struct Proposal {
    pub(super) body: Body,
    pub(super) extension: Option<Extension>,
    /// The executed blocks of the body, which spare the leader a second execution.
    pub(super) built: Vec<BuiltBlock>,
    pub(super) answers: Vec<Answer>,
}

/// Why a task gives no entry. It concerns all requests of the task that have no answer yet.
#[derive(Clone, Debug)]
pub(super) enum Refusal {
    Rejected(Rejection),
    /// This node cannot decide, but another attempt may succeed, here or at the next leader.
    Unavailable,
    /// This node leads, and the sender should try again later.
    Busy,
    /// A long request lets other writes in, and then continues.
    Postponed,
    /// The write waits for the end of a fork's [pause](super::drafts).
    Paused,
    NotYet(Need),
}

/// What must happen before a plan can be made.
#[derive(Clone, Debug)]
pub(super) enum Need {
    /// Fewer than this many entries are in flight.
    FewerInFlight(usize),
    /// The chain has an entry with this extension.
    Entry(Box<Extension>),
    /// The chain has an entry with this cheat.
    Cheat(Box<Cheat>),
    /// The named chains with these numbers and names have planned their parts of a joint entry.
    Parts(BaselineChange, Vec<(u64, String)>),
}

/// Returns the task for a command. Its entries answer `request`, which is either the client's
/// request `origin` or a step of it.
pub(super) fn task_for(
    request: RequestId,
    origin: RequestId,
    command: Arc<Command>,
) -> Box<dyn Task> {
    if command.has_steps() {
        return Box::new(steps::Steps::new(request, command));
    }
    if let Some(plan) = command.as_write().and_then(mine::MiningPlan::of) {
        return Box::new(mine::Mining::requested(plan, request, origin));
    }
    match command.as_write() {
        Some(Write::Transaction(_) | Write::Unsigned(_) | Write::Permitted { .. }) => {
            Box::new(Sends::new([(request, command)]))
        }
        Some(Write::Cheat(Cheat::Reset)) => Box::new(cheats::Reset::new(request)),
        _ => Box::new(single::Single::new(request, command)),
    }
}

/// Makes a task of a function that returns one entry at most.
pub(super) fn once(
    mut plan: impl FnMut(&mut Leader<'_>) -> Result<Option<Proposal>, Refusal> + Send,
) -> impl Task {
    let mut is_done = false;
    from_fn(move |leader| {
        let proposal = if is_done { None } else { plan(leader)? };
        is_done = true;
        Ok(proposal.into())
    })
}

/// Makes a task of a function.
pub(super) fn from_fn(
    next: impl FnMut(&mut Leader<'_>) -> Result<Decision, Refusal> + Send,
) -> impl Task {
    FromFn(next)
}

struct FromFn<F>(F);

impl<F: FnMut(&mut Leader<'_>) -> Result<Decision, Refusal> + Send> Task for FromFn<F> {
    fn next(&mut self, leader: &mut Leader<'_>) -> Result<Decision, Refusal> {
        self.0(leader)
    }
}

impl Proposal {
    fn of_blocks(built: Vec<BuiltBlock>) -> Self {
        let body = Body::Blocks(built.iter().map(BuiltBlock::proposal).collect());
        Self {
            built,
            ..body.into()
        }
    }

    /// Returns an entry that changes nothing, and can carry answers.
    fn empty() -> Self {
        Body::Admit(Vec::new()).into()
    }

    pub(super) fn with(self, extension: Option<Extension>) -> Self {
        Self { extension, ..self }
    }

    /// Lets the entry complete a request. Without an outcome, that is what applying it gives.
    fn completing(mut self, request: RequestId, outcome: Option<Outcome>) -> Self {
        self.answers.push(Answer {
            request,
            outcome,
            complete: true,
        });
        self
    }
}

impl From<Body> for Proposal {
    fn from(body: Body) -> Self {
        Self {
            body,
            extension: None,
            built: Vec::new(),
            answers: Vec::new(),
        }
    }
}

impl From<Extension> for Proposal {
    fn from(extension: Extension) -> Self {
        Self::empty().with(Some(extension))
    }
}

impl From<Option<Proposal>> for Decision {
    fn from(proposal: Option<Proposal>) -> Self {
        proposal.map_or(Self::Done, Self::Propose)
    }
}

impl Refusal {
    pub(super) fn lacks_facts(&self) -> bool {
        matches!(self, Self::Rejected(Rejection::MissingFacts(_)))
    }

    fn invalid(reason: impl Into<String>) -> Self {
        Rejection::InvalidValue(reason.into()).into()
    }
}

impl From<Rejection> for Refusal {
    fn from(rejection: Rejection) -> Self {
        Self::Rejected(rejection)
    }
}

impl From<RewindError> for Refusal {
    fn from(error: RewindError) -> Self {
        match error {
            RewindError::Rejected(rejection) => Self::Rejected(rejection),
            RewindError::Store(error) => {
                tracing::error!(%error, "cannot read the blocks to replace");
                Self::Unavailable
            }
        }
    }
}
