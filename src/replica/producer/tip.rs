//! Keeps the leader's speculative chain.

use crate::results::Computed;
use alloy::primitives::B256;
use praline_chain::{ApplyError, BuiltBlock, Chain, command::Envelope, history::History};
use praline_types::{LogPosition, Term};

/// The chain after all entries in flight.
#[derive(Debug)]
pub(super) struct Tip {
    chain: Chain,
    /// Whether the chain holds log positions that are not known yet.
    lacks_positions: bool,
    /// The term of this leadership.
    pub(super) term: Term,
}

impl Tip {
    /// Begins at the applied chain.
    pub(super) fn new(applied: &Chain, term: Term) -> Self {
        Self {
            chain: applied.clone(),
            lacks_positions: false,
            term,
        }
    }

    pub(super) fn chain(&self) -> &Chain {
        &self.chain
    }

    /// Continues from the applied chain. No entry may be in flight.
    pub(super) fn settle(&mut self, applied: &Chain) {
        if self.lacks_positions || self.chain.position() != applied.position() {
            (self.chain, self.lacks_positions) = (applied.clone(), false);
        }
    }

    /// Executes the next entry, and returns what the appliers can use of that. The entry's log
    /// position is not known yet, and no block depends on it.
    pub(super) fn advance(
        &mut self,
        envelope: &Envelope,
        built: Vec<BuiltBlock>,
        digest: B256,
        history: &dyn History,
    ) -> Result<Option<Computed>, ApplyError> {
        let entry = &envelope.entry;
        self.lacks_positions |= entry.body.keeps_position();
        let mut blocks = None;
        let applied = if built.is_empty() {
            let at = LogPosition::default();
            self.chain.apply_envelope(envelope, digest, at, history)?
        } else {
            if self.lacks_positions {
                blocks = Some(Computed::Blocks(built.clone(), digest));
            }
            self.chain.apply_built(entry, built, digest)?
        };
        self.chain = applied.chain.clone();
        if self.lacks_positions {
            return Ok(blocks);
        }
        Ok(Some(Computed::Applied(applied)))
    }
}
