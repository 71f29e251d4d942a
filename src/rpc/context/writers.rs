//! Finds what last changed the variables that a failed check has read.

use crate::debugger::traces::with_block;
use alloy::{
    consensus::Transaction as _,
    eips::BlockId,
    primitives::{Address, B256},
};
use praline_chain::{
    block::{BlockRecord, SlotChange},
    evm::trace::{TraceLimits, TracedCall, failed_run::Frame, slot_changes},
    view::{LastChange, StoredBits, View},
};
use praline_solidity::{
    Narrative, Project, StackTrace,
    check::{Surroundings, Writer},
    explain_with_caught, explain_with_values,
};
use std::sync::Arc;

/// Where in its chain an execution has run.
#[derive(Clone, Copy)]
pub(crate) enum Start<'a> {
    /// It is the transaction with an index in a block.
    Transaction(&'a BlockRecord, usize),
    /// It is a call on a version of the state, if the chain still has that.
    Call(&'a TracedCall, Option<u64>),
}

/// Returns the version of the state on which a call at a block runs.
pub(crate) fn version_at(view: &View, id: BlockId) -> Option<u64> {
    let chain = view.chain();
    if id.is_latest() || id.is_pending() {
        return Some(chain.version());
    }
    match view.block(id).ok()?? {
        block if block.hash == chain.head().hash => Some(chain.version()),
        block => view.archive().last_version(&block).ok(),
    }
}

/// The history before one execution.
pub(crate) struct Writers<'a> {
    view: &'a View,
    limits: TraceLimits<'a>,
    start: Start<'a>,
}

impl<'a> Writers<'a> {
    pub(crate) fn new(view: &'a View, limits: TraceLimits<'a>, start: Start<'a>) -> Self {
        Self {
            view,
            limits,
            start,
        }
    }

    /// Returns the execution's stack trace with its values.
    pub(crate) fn explain(
        self,
        frame: &Frame,
        project: &Project,
        names: &Narrative<'_>,
        with_caught: bool,
    ) -> StackTrace {
        let writer = &|bits: &StoredBits| self.writer_of(bits);
        let explain = if with_caught {
            explain_with_caught
        } else {
            explain_with_values
        };
        explain(frame, project, Surroundings { names, writer })
    }

    fn writer_of(&self, bits: &StoredBits) -> Option<Writer> {
        let version = match self.start {
            Start::Call(call, version) => version.filter(|_| !is_overridden(call, bits))?,
            Start::Transaction(block, index) => {
                let before = || {
                    self.view
                        .state_before(block)
                        .ok()??
                        .storage(bits.address, bits.slot)
                        .ok()
                };
                if index > 0 && !bits.are_in(before()?) {
                    return self.writer_among(block, index, bits);
                }
                block.version.checked_sub(1)?
            }
        };
        Some(match self.view.last_change(bits, version).ok()?? {
            LastChange::Block(block) => {
                self.writer_among(&block, block.transactions.len(), bits)?
            }
            LastChange::Cheat(block) => Writer::Cheat(block),
            LastChange::Dump => Writer::Dump,
            LastChange::Pruned(block) => Writer::Pruned(block),
            LastChange::Fork => Writer::Fork,
            LastChange::Genesis if (bits.word & bits.mask).is_zero() => Writer::NeverSet,
            LastChange::Genesis => Writer::Genesis,
        })
    }

    /// Returns the last of a block's first transactions that has changed some bits.
    fn writer_among(&self, block: &BlockRecord, count: usize, bits: &StoredBits) -> Option<Writer> {
        let mut succeeded = (0..count).filter(|index| block.receipts[*index].receipt.status());
        let mut index = succeeded.next()?;
        if succeeded.next().is_some() || may_be_of_protocol(bits.address) {
            let changes = self.changes_in(block)?;
            let earlier = &changes[..changes.partition_point(|change| change.transaction < count)];
            let last = earlier.iter().rfind(|change| {
                change.slot == bits.slot
                    && change.address == bits.address
                    && !((change.before ^ change.after) & bits.mask).is_zero()
            });
            index = last.filter(|change| bits.are_in(change.after))?.transaction;
        }
        let transaction = &block.transactions[index];
        Some(Writer::Transaction {
            block: block.header.number,
            hash: *transaction.hash(),
            to: transaction.envelope.to(),
            input: transaction.envelope.input().clone(),
        })
    }

    /// Returns what a block's transactions have changed. An older block is executed again.
    fn changes_in(&self, block: &BlockRecord) -> Option<Arc<[SlotChange]>> {
        let cache = self.view.chain().slot_changes();
        cache.get(block).or_else(|| {
            let changes = with_block(self.view, block, |block| {
                Ok(slot_changes::of_block(block, self.limits)?)
            });
            let changes = changes.ok()?;
            cache.insert(block, &changes);
            Some(changes.into())
        })
    }
}

/// Returns whether a block may write an account's storage without a transaction. The addresses of
/// Ethereum's system contracts begin with zeros, and those of the OP Stack's with 0x4200.
fn may_be_of_protocol(address: Address) -> bool {
    matches!(address.0.0, [0, ..] | [0x42, 0, ..])
}

fn is_overridden(call: &TracedCall, bits: &StoredBits) -> bool {
    let account = call
        .state
        .as_ref()
        .and_then(|state| state.get(&bits.address));
    account.is_some_and(|account| {
        account.state.is_some()
            || account
                .state_diff
                .as_ref()
                .is_some_and(|slots| slots.contains_key(&B256::from(bits.slot)))
    })
}
