//! Rehearses a hardfork with all transactions of a directory or a backup.
//!
//! A test suite reverts most of what it sends. So blocks are rehearsed while the log is replayed, before a later
//! entry reverts them. A checkpoint and a backup have only the blocks that were not reverted.

use super::{ReplayError, ReplayStart, Replayed, StoppedNode, of_backup};
use crate::telemetry::{Printer, Progress};
use alloy::primitives::B256;
use praline_chain::{
    Chain,
    archive::{Archive, Order},
    evm::trace::rehearsal::{Change, Comparison, rehearse},
    history,
    transaction::SignedTransaction,
    view::View,
};
use praline_types::LogIndex;
use std::{
    collections::{HashMap, HashSet},
    path::Path,
    sync::Arc,
};

/// A transaction whose outcome changes.
#[derive(Debug)]
pub(crate) struct Finding {
    /// The transaction.
    pub(crate) transaction: Arc<SignedTransaction>,
    /// The number of its block.
    pub(crate) block: u64,
    /// The change.
    pub(crate) change: Change,
}

/// The result of a rehearsal.
#[derive(Debug)]
pub(crate) struct Rehearsal {
    /// The start of the replay.
    pub(crate) beginning: ReplayStart,
    /// The number of different transactions.
    pub(crate) transactions: usize,
    /// The changes, in the order of their transactions.
    pub(crate) findings: Vec<Finding>,
}

/// Rehearses the transactions in the directory of a stopped node.
pub(crate) fn of_node(
    node: &StoppedNode,
    to: Option<LogIndex>,
    comparison: Comparison,
    printer: &Printer,
) -> Result<Rehearsal, ReplayError> {
    let mut rehearser = Rehearser::new(comparison, printer);
    let replayed = node.replay_watched(to, printer, &mut |chain, archive| {
        rehearser.watch(chain, archive)
    })?;
    if replayed.uncommitted > 0 && to.is_none() {
        printer.warning(&format!(
            "the node was killed, and {} entries at the end of its log are not known to be committed, so their \
             transactions are not compared; start the node, and stop it with Ctrl-C",
            replayed.uncommitted
        ));
    }
    rehearser.finish(replayed)
}

/// Rehearses the transactions in a backup.
pub(crate) fn of_file(
    path: &Path,
    to: Option<LogIndex>,
    comparison: Comparison,
    printer: &Printer,
) -> Result<Rehearsal, ReplayError> {
    Rehearser::new(comparison, printer).finish(of_backup(path, to, printer)?)
}

/// The minimum number of new blocks for a progress bar.
const BAR_FROM_BLOCKS: usize = 100;

struct Rehearser<'a> {
    comparison: Comparison,
    printer: &'a Printer,
    /// The hashes of the blocks so far.
    blocks: HashSet<B256>,
    /// The hashes of the transactions so far.
    transactions: HashSet<B256>,
    findings: Vec<Finding>,
    /// The indices into `findings`, by the transactions' hashes.
    found: HashMap<B256, usize>,
}

impl<'a> Rehearser<'a> {
    fn new(comparison: Comparison, printer: &'a Printer) -> Self {
        Self {
            comparison,
            printer,
            blocks: HashSet::new(),
            transactions: HashSet::new(),
            findings: Vec::new(),
            found: HashMap::new(),
        }
    }

    fn watch(&mut self, chain: Arc<Chain>, archive: &Arc<Archive>) -> Result<(), ReplayError> {
        // A dump is loaded by many entries, and its states may follow its blocks.
        let head = archive.block_by_number(chain.head().header.number)?;
        if head.is_some_and(|head| head.from_dump) {
            return Ok(());
        }
        self.catch_up(chain, archive)
    }

    /// Rehearses the chain's blocks that are new.
    fn catch_up(&mut self, chain: Arc<Chain>, archive: &Arc<Archive>) -> Result<(), ReplayError> {
        let all = archive.horizon().first_state_block()..=chain.head().header.number;
        let mut numbers = Vec::new();
        for block in history::blocks(&**archive, all, Order::Descending) {
            let block = block?;
            if !self.blocks.insert(block.hash) {
                break;
            }
            if !block.transactions.is_empty() {
                numbers.push(block.header.number);
            }
        }
        let total = numbers.len();
        let mut progress = (total >= BAR_FROM_BLOCKS)
            .then(|| Progress::new(self.printer.clone(), "Comparing", total as u64).aside());
        let view = View::new(chain, Arc::clone(archive), 0);
        for number in numbers.into_iter().rev() {
            let Some(block) = archive.block_by_number(number)? else {
                continue;
            };
            let changes = rehearse(&view, &block, self.comparison);
            for (index, change) in
                changes.map_err(|source| ReplayError::Rehearsal { number, source })?
            {
                let transaction = Arc::clone(&block.transactions[index]);
                self.add(Finding {
                    transaction,
                    block: number,
                    change,
                });
            }
            self.transactions.extend(
                block
                    .transactions
                    .iter()
                    .map(|transaction| *transaction.hash()),
            );
            if let Some(progress) = &mut progress {
                progress.advance(1, 1, block.header.gas_used);
            }
        }
        if let Some(progress) = progress {
            progress.finish();
        }
        Ok(())
    }

    /// Adds a finding. After a revert a transaction may be mined again: the first run that breaks counts.
    fn add(&mut self, finding: Finding) {
        let breaks = |finding: &Finding| matches!(finding.change, Change::Breaks { .. });
        let index = *self
            .found
            .entry(*finding.transaction.hash())
            .or_insert(self.findings.len());
        match self.findings.get_mut(index) {
            None => self.findings.push(finding),
            Some(earlier) if breaks(&finding) && !breaks(earlier) => *earlier = finding,
            Some(_) => {}
        }
    }

    fn finish(mut self, replayed: Replayed) -> Result<Rehearsal, ReplayError> {
        self.catch_up(replayed.chain, &replayed.archive)?;
        Ok(Rehearsal {
            beginning: replayed.beginning,
            transactions: self.transactions.len(),
            findings: self.findings,
        })
    }
}
