//! Keeps what the transactions of a block have read and written, so that a database can begin before any of them.

use super::StateDatabase;
use alloy::primitives::{
    Address, B256, U256,
    map::{AddressMap, B256Map, HashMap},
};
use parking_lot::RwLock;
use revm::{bytecode::Bytecode, state::AccountInfo};
use std::{mem, sync::Arc};

/// The values of a key, each with the step from which it holds, ascending. Step `n` follows `n` transactions.
type Values<T> = Vec<(usize, T)>;

fn at<T>(values: Option<&Values<T>>, step: usize) -> Option<&(usize, T)> {
    let values = values?;
    values[..values.partition_point(|(from, _)| *from <= step)].last()
}

fn push<T>(values: &mut Values<T>, step: usize, value: T) {
    // Most keys have one value, and a vector would begin with room for four.
    if values.is_empty() {
        values.reserve_exact(1);
    }
    values.push((step, value));
}

/// The changes of a state, step by step.
#[derive(Debug, Default)]
pub(crate) struct Timeline {
    accounts: AddressMap<Values<Option<AccountInfo>>>,
    slots: HashMap<(Address, U256), Values<U256>>,
    emptied: AddressMap<Values<()>>,
    codes: B256Map<Bytecode>,
    /// The approximate memory.
    pub(crate) bytes: usize,
}

/// One step of a timeline. Its methods return `None` where the state below the timeline has the value.
#[derive(Debug)]
pub(super) struct Moment {
    timeline: Arc<RwLock<Timeline>>,
    step: usize,
}

impl Moment {
    #[allow(clippy::option_option)] // an account may be known not to exist
    pub(super) fn account(&self, address: Address) -> Option<Option<AccountInfo>> {
        Some(
            at(self.timeline.read().accounts.get(&address), self.step)?
                .1
                .clone(),
        )
    }

    pub(super) fn slot(&self, address: Address, slot: U256) -> Option<U256> {
        let timeline = self.timeline.read();
        let emptied = at(timeline.emptied.get(&address), self.step).map(|(from, ())| *from);
        match at(timeline.slots.get(&(address, slot)), self.step) {
            Some((from, value)) if Some(*from) >= emptied => Some(*value),
            _ => emptied.map(|_| U256::ZERO),
        }
    }

    pub(super) fn code(&self, hash: B256) -> Option<Bytecode> {
        self.timeline.read().codes.get(&hash).cloned()
    }
}

impl StateDatabase<'_> {
    /// Forgets all that was read or written, and continues from a step of a timeline.
    pub(crate) fn continue_from(&mut self, timeline: &Arc<RwLock<Timeline>>, step: usize) {
        *self = Self {
            earlier: Some(Moment {
                timeline: Arc::clone(timeline),
                step,
            }),
            keeps_empty: self.keeps_empty,
            ..self.fresh()
        };
    }

    /// Moves all that was read or written to a timeline, as its next step.
    pub(crate) fn record(&mut self, timeline: &Arc<RwLock<Timeline>>, step: usize) {
        let mut kept = timeline.write();
        kept.bytes += self.memory_bytes();
        for (address, account) in mem::take(&mut self.accounts) {
            push(kept.accounts.entry(address).or_default(), step, account);
        }
        for (address, slots) in &self.slots {
            for (slot, value) in slots {
                push(
                    kept.slots.entry((*address, *slot)).or_default(),
                    step,
                    *value,
                );
            }
        }
        for address in &self.emptied {
            push(kept.emptied.entry(*address).or_default(), step, ());
        }
        kept.codes.extend(mem::take(&mut self.codes));
        self.continue_from(timeline, step);
    }
}
