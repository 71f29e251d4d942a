//! Turns a dump into the parts of a load, and checks them all before the first one is written.
//!
//! With historical states, each block follows the changes since the block before. Without them, all
//! blocks but the last come first, with unknown states. The accounts and the head come last. A dump
//! without blocks, as older versions of anvil wrote it, still contains the number, time and base
//! fee with which the chain continues.
//!
//! Blocks that begin before a fork's block cannot be a part of that fork. As in anvil, such a dump
//! brings only its accounts.

use super::{
    BlockEnv, Dump, DumpError,
    blocks::Canonical,
    spool::{Place, Spool},
    steps::StepBuilder,
};
use crate::{
    Chain, Rejection,
    command::{
        Extension,
        load::{LoadPart, LoadStep, PART_BYTES, PartBuilder},
    },
};
use alloy::primitives::{B256, Bytes};
use praline_types::memory::{BUDGET, User};
use std::{collections::HashMap, mem::take};

/// The number of aliases in one step.
const ALIASES_PER_STEP: usize = 16_384;
/// The memory of a block or a transaction in the maps that order them.
const INDEX_BYTES: usize = 200;

/// How a dump meets the chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoadMode {
    /// Its accounts and blocks replace the chain's.
    Replace,
    /// The slots that it lacks stay.
    Merge {
        /// The last of the chain's blocks that stays, too.
        last_kept: Option<u64>,
    },
}

/// The entries of a load, which wait in the dump's temporary file.
#[derive(Debug)]
pub struct Plan<'a> {
    spool: &'a Spool,
    parts: Vec<Place>,
    traces: Vec<Place>,
}

impl Plan<'_> {
    /// Returns the parts of the load, in their order.
    pub fn parts(&self) -> impl ExactSizeIterator<Item = Result<LoadPart, DumpError>> + Clone {
        self.parts.iter().map(|place| self.spool.get_entry(*place))
    }

    /// Returns the entries that bring the dump's traces, after the parts.
    pub fn traces(&self) -> impl Iterator<Item = Result<Extension, DumpError>> {
        let read = |place: &Place| self.spool.get_entry(*place).map(Extension::Traces);
        self.traces.iter().map(read)
    }
}

/// Groups steps and traces into the entries of a plan.
pub(super) struct PlanBuilder<'a, 'c> {
    plan: Plan<'a>,
    /// The chain that has to accept each part.
    chain: Option<&'c Chain>,
    part: PartBuilder,
    traces: Vec<(u64, Bytes)>,
    trace_bytes: usize,
}

impl<'a> PlanBuilder<'a, '_> {
    pub(super) fn add_step(&mut self, step: LoadStep) -> Result<(), DumpError> {
        match self.part.add(step)? {
            Some(full) => self.add_part(&full),
            None => Ok(()),
        }
    }

    fn add_part(&mut self, part: &LoadPart) -> Result<(), DumpError> {
        match self.chain.map(|chain| chain.check_load(part)) {
            // A fork fetches what it lacks later.
            None | Some(Ok(()) | Err(Rejection::MissingFacts(_))) => {}
            Some(Err(rejection)) => return Err(rejection.into()),
        }
        self.plan.parts.push(self.plan.spool.put(part)?);
        Ok(())
    }

    fn add_traces(&mut self, number: u64, traces: Bytes) -> Result<(), DumpError> {
        if self.trace_bytes + traces.len() > PART_BYTES {
            self.end_traces()?;
        }
        self.trace_bytes += traces.len();
        self.traces.push((number, traces));
        Ok(())
    }

    fn end_traces(&mut self) -> Result<(), DumpError> {
        if take(&mut self.trace_bytes) > 0 {
            let place = self.plan.spool.put(&take(&mut self.traces))?;
            self.plan.traces.push(place);
        }
        Ok(())
    }

    fn finish(mut self) -> Result<Plan<'a>, DumpError> {
        if let Some(last) = self.part.finish() {
            self.add_part(&last)?;
        }
        self.end_traces()?;
        Ok(self.plan)
    }
}

impl Dump {
    /// Returns the hash of the head after a load, if the dump contains blocks.
    pub fn head(&self) -> Option<B256> {
        let chain = self.canonical(None);
        chain.values().next_back().map(|(hash, _)| *hash)
    }

    /// Returns the numbers and hashes of the blocks with transactions that a load brings to this
    /// chain.
    pub fn blocks_with_transactions(&self, chain: &Chain) -> Vec<(u64, B256)> {
        let blocks = self.blocks_for(chain).into_iter();
        let blocks = blocks.filter(|(_, (_, block))| block.transactions > 0);
        blocks.map(|(number, (hash, _))| (number, hash)).collect()
    }

    /// Returns the number of the dump's head if this chain is a fork that takes only the dump's
    /// accounts.
    pub fn height_without_blocks(&self, chain: &Chain) -> Option<u64> {
        let fork = chain.fork().filter(|_| self.fork().is_none())?;
        let blocks = self.canonical(Some(&fork.base));
        let (first, last) = blocks.keys().next().zip(blocks.keys().next_back())?;
        (*first < fork.base.header.number).then_some(*last)
    }

    /// Returns the blocks that a load brings to this chain.
    pub(super) fn blocks_for(&self, chain: &Chain) -> Canonical<'_> {
        match self.height_without_blocks(chain) {
            Some(_) => Canonical::new(),
            None => self.canonical(chain.fork().map(|fork| &*fork.base)),
        }
    }

    /// Returns the entries that load the dump into a chain. Without a chain, this only shows
    /// whether the dump is intact.
    pub fn plan(&self, chain: Option<&Chain>, mode: LoadMode) -> Result<Plan<'_>, DumpError> {
        let indexed = self.blocks.len() + self.transactions.len();
        BUDGET.reserve(User::Dumps, indexed * INDEX_BYTES)?;
        let plan = PlanBuilder {
            plan: Plan {
                spool: &self.spool,
                parts: Vec::new(),
                traces: Vec::new(),
            },
            chain,
            part: PartBuilder::default(),
            traces: Vec::new(),
            trace_bytes: 0,
        };
        let fork = chain.filter(|chain| chain.fork().is_some());
        let mut steps = StepBuilder::new(plan, fork.map(Chain::state), mode != LoadMode::Replace);

        if fork.is_some_and(|fork| self.height_without_blocks(fork).is_some()) {
            steps.add_final_state(self)?;
        } else {
            let blocks = self.canonical(fork.and_then(Chain::fork).map(|fork| &*fork.base));
            let last_kept = match mode {
                LoadMode::Replace => None,
                LoadMode::Merge { last_kept } => last_kept,
            };
            self.add_chain(&blocks, last_kept, &mut steps)?;
        }
        steps.finish()?.finish()
    }

    /// Adds the blocks after `last_kept`, the accounts, and the settings.
    fn add_chain(
        &self,
        blocks: &Canonical<'_>,
        last_kept: Option<u64>,
        steps: &mut StepBuilder<'_, '_>,
    ) -> Result<(), DumpError> {
        let mined = self.mined();
        let states: HashMap<B256, Place> = self.historical_states.iter().copied().collect();
        let head = blocks.keys().next_back();
        let mut aliases = Vec::new();
        let mut left_out_head = None;
        for (number, (hash, outline)) in blocks {
            let state = states.get(hash);
            if Some(number) == head {
                steps.add_final_state(self)?;
            } else if let Some(state) = state {
                steps.add_historical_state(&self.spool.bytes(*state)?)?;
            }

            let (block, traces) = self.record((*hash, outline), &mined, &mut aliases)?;
            if let Some(traces) = traces
                && Some(*number) > last_kept
            {
                steps.plan.add_traces(*number, traces)?;
            }
            if Some(block.first_number()) > last_kept {
                steps.add(LoadStep::Block {
                    record: block.encode().into(),
                    has_state: Some(number) == head || state.is_some(),
                })?;
            } else if Some(number) == head {
                left_out_head = Some(block.header);
            }
        }
        if blocks.is_empty() {
            steps.add_final_state(self)?;
        }

        for aliases in aliases.chunks(ALIASES_PER_STEP) {
            steps.add(LoadStep::Aliases(aliases.to_vec()))?;
        }
        if let Some(block) = &self.block {
            if blocks.is_empty() {
                steps.add(self.resume_step(block))?;
            }
            steps.add(LoadStep::Finish {
                gas_limit: block.gas_limit.filter(|limit| *limit > 0),
                coinbase: block.beneficiary,
            })?;
        }
        if let Some(timestamp) = self.earliest_next_timestamp {
            steps.add(LoadStep::IncreaseTo { timestamp })?;
        }
        // The dump's contracts may have stored the number and the time of its head.
        if let Some(head) = left_out_head {
            steps.add(LoadStep::Resume {
                number: head.number,
                timestamp: head.timestamp,
                base_fee: None,
            })?;
        }
        Ok(())
    }

    /// Returns the step that takes the place of the blocks in a dump without any.
    fn resume_step(&self, block: &BlockEnv) -> LoadStep {
        let number = self.best_block_number.or(block.number).unwrap_or_default();
        let base_fee = block.basefee;
        match block.timestamp {
            Some(timestamp) => LoadStep::ResumeAt {
                number,
                timestamp,
                base_fee,
            },
            None => LoadStep::Resume {
                number,
                timestamp: 0,
                base_fee,
            },
        }
    }
}
