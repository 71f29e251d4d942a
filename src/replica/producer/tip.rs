//! Keeps the leader's speculative chain.

use crate::shared::Next;
use alloy::primitives::B256;
use praline_chain::{
    ApplyError, BuiltBlock, Chain,
    command::{Body, Envelope, Extension},
    history::History,
};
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

    /// Executes the next entry. Its log position is not known yet, and nothing on the tip depends on it. Returns the
    /// result if the applier can use it.
    pub(super) fn advance(
        &mut self,
        envelope: &Envelope,
        built: &[BuiltBlock],
        digest: B256,
        history: &dyn History,
    ) -> Result<Option<Next>, ApplyError> {
        let entry = &envelope.entry;
        if built.is_empty() {
            let at = LogPosition::default();
            let applied = self.chain.apply_envelope(envelope, digest, at, history)?;
            self.chain = applied.chain.clone();
            self.lacks_positions |= entry.body.keeps_position();
            // These entries are long, and applying them changes nothing but the chain.
            let is_reused = matches!(entry.body, Body::Load(_))
                || matches!(envelope.extension, Some(Extension::AccountCheats(_)));
            let is_usable = is_reused && !self.lacks_positions;
            return Ok(is_usable.then(|| Next::Loaded(Box::new(applied))));
        }
        let next = self.chain.advance(entry, built, digest)?;
        if let Some((chain, _)) = &next {
            self.chain = chain.clone();
        }
        Ok(next.filter(|_| !self.lacks_positions).map(Next::Mined))
    }
}
