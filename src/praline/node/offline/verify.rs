//! Checks a whole data directory or a backup: first the stored data by itself, then against the log, which is executed
//! again.
//!
//! 1. The log's frames and entries have the checksums that were written with them, and none is missing.
//! 2. The accounts and slots at the head have the state root that was stored with them.
//! 3. Each block: hash, parent link, roots of transactions, ommers, withdrawals and receipts, bloom, gas, signatures,
//!    indexes.
//! 4. Each block's state root is recomputed from the history of the state, from the head back to the first kept one.
//! 5. The log is executed again, from the genesis block or, where it was purged, from the checkpoint; each block must
//!    be what the leader put into the log, and what the archive holds.
//!
//! A backup has no log: its hash is checked, then steps 2 to 4. *Limit.* A history whose log and archive were forged
//! alike passes; certificates expose it (`praline_replica::certificate`). *Invariant.* Nothing is written to the
//! directory.

use super::replay::{ReplayError, ReplayStart, Replayed, StoppedNode, of_backup};
use crate::telemetry::{Printer, Progress, Target};
use praline_chain::{
    Chain,
    archive::{Archive, Order},
    audit::{AuditError, audit_block, audit_states, same_block},
    history,
};
use praline_replica::{
    api::Backend as _,
    backup::{stored_chain, stored_named_chain},
};
use praline_types::LogIndex;
use std::{path::Path, sync::Arc};

/// The reason for which a check failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum VerifyError {
    /// The data cannot be read, or the log does not produce a chain.
    #[error(transparent)]
    Replay(#[from] ReplayError),
    /// A block.
    #[error(transparent)]
    Audit(#[from] AuditError),
    /// The chain's file and the log differ.
    #[error(
        "the chain's file ends with entry {stored} of the log, but the log executed again gives another chain there: \
         {field} is {found}, and must be {must_be}"
    )]
    OtherChain {
        /// The entry.
        stored: LogIndex,
        /// The differing field.
        field: &'static str,
        /// In the file.
        found: String,
        /// By the log.
        must_be: String,
    },
}

/// The numbers of checked items.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Verified {
    /// Blocks that were checked, from the first kept one on.
    pub(crate) blocks: u64,
    /// The number of blocks with a confirmed state root. Blocks from dumps have no comparable one.
    pub(crate) state_roots: u64,
    /// The number of the newest one.
    pub(crate) head: u64,
    /// Entries of the log that were executed again.
    pub(crate) entries: u64,
    /// The start of the replay.
    pub(crate) beginning: ReplayStart,
    /// The last of them.
    pub(crate) last_index: LogIndex,
    /// Blocks of the archive that the replay has reproduced.
    pub(crate) executed_blocks: u64,
}

/// Checks the directory of a stopped node.
pub(crate) fn folder(node: &StoppedNode, printer: &Printer) -> Result<Verified, VerifyError> {
    let archive = node.archive()?;
    let stored = stored_chain(&node.spec, &archive).map_err(ReplayError::Start)?;
    let replayed = node.replay(None, printer)?;
    if replayed.uncommitted > 0 {
        // With `--json`, the standard output has one line for each directory.
        let warning = format!(
            "Warning: {} entries at the end of the log are not known to be committed, as after a kill. They are \
             not checked here; a start applies those that were acknowledged",
            replayed.uncommitted
        );
        printer.print(Target::Stderr, warning);
    }
    let Some((chain, stored)) = stored else {
        // The node was killed before it flushed its chain, so only the log is checked.
        let chain = Arc::clone(replayed.chain());
        let (blocks, state_roots) = audit(&chain, replayed.archive(), printer)?;
        return Ok(Verified {
            blocks,
            state_roots,
            head: chain.head().header.number,
            entries: replayed.entries,
            beginning: replayed.beginning,
            last_index: replayed.last_index,
            executed_blocks: blocks,
        });
    };
    let (blocks, state_roots) = audit(&chain, &archive, printer)?;
    audit_named(&chain, &archive, printer)?;
    let executed_blocks = if replayed.beginning == ReplayStart::Genesis {
        let index = stored.position.map_or(0, |position| position.index);
        let earlier;
        let at_checkpoint = if replayed.last_index == index {
            &replayed
        } else {
            // Later entries may have reverted blocks that are in the archive.
            earlier = node.replay(Some(index), printer)?;
            &earlier
        };
        same_chain(&chain, index, at_checkpoint.chain())?;
        same_blocks(&chain, &archive, at_checkpoint)?
    } else {
        // Blocks after the checkpoint are not in the archive yet.
        let new = replayed.chain().head().header.number;
        new.saturating_sub(chain.head().header.number)
    };
    Ok(Verified {
        blocks,
        state_roots,
        head: chain.head().header.number,
        entries: replayed.entries,
        beginning: replayed.beginning,
        last_index: replayed.last_index,
        executed_blocks,
    })
}

/// Checks a backup.
pub(crate) fn backup(path: &Path, printer: &Printer) -> Result<Verified, VerifyError> {
    let replayed = of_backup(path, None, printer)?;
    let chain = Arc::clone(replayed.chain());
    let (blocks, state_roots) = audit(&chain, replayed.archive(), printer)?;
    audit_named(&chain, replayed.archive(), printer)?;
    Ok(Verified {
        blocks,
        state_roots,
        head: chain.head().header.number,
        entries: 0,
        beginning: replayed.beginning,
        last_index: replayed.last_index,
        executed_blocks: 0,
    })
}

/// Does steps 2 to 4 for the named chains. Step 5 has executed their entries with those of the main chain.
fn audit_named(main: &Chain, archive: &Archive, printer: &Printer) -> Result<(), VerifyError> {
    for (number, listing) in main.catalogue().iter() {
        let check = || {
            let stored = stored_named_chain(main, archive, number).map_err(ReplayError::Start)?;
            let audited = stored
                .map(|(chain, archive)| audit(&chain, &archive, printer))
                .transpose()?;
            Ok(audited.unwrap_or_default())
        };
        let name = &listing.name;
        let (blocks, roots) = check().inspect_err(|_: &VerifyError| {
            printer.warning(&format!("the error is in the chain `{name}`"));
        })?;
        printer.text(format!(
            "The chain `{name}` is whole: {blocks} blocks, with {roots} state roots recomputed"
        ));
    }
    Ok(())
}

/// Does steps 3 and 4, and returns the numbers of blocks and of state roots.
fn audit(chain: &Chain, archive: &Archive, printer: &Printer) -> Result<(u64, u64), AuditError> {
    let first = archive
        .horizon()
        .first_block()
        .max(chain.spec().genesis.number);
    let last = chain.head().header.number;
    let mut progress = Progress::new(printer.clone(), "Checking blocks", last - first + 1);
    let (mut blocks, mut parent, mut expected) = (0, None, first);
    for found in history::blocks(archive, first..=last, Order::Ascending) {
        let found = found?;
        // The first kept block may be in a range.
        let start = found.first_number().max(first);
        let (number, is_next) = (found.header.number, start == expected);
        if !is_next {
            parent = None;
        }
        let block = audit_block(archive, chain, number, parent.as_deref())?;
        // Only a dump may leave out blocks, and only before its first one.
        if !is_next && !block.from_dump {
            return Err(AuditError::Missing(expected));
        }
        expected = number + 1;
        progress.advance(expected - start, 1, block.header.gas_used);
        blocks += 1;
        parent = Some(block);
    }
    if expected != last + 1 {
        return Err(AuditError::Missing(expected));
    }
    progress.finish();
    let mut progress = Progress::new(printer.clone(), "Recomputing states", blocks);
    let state_roots = audit_states(chain, archive, |_| progress.advance(1, 1, 0))?;
    progress.finish();
    Ok((blocks, state_roots))
}

/// Checks that the stored chain equals that of the log at the same entry.
fn same_chain(stored: &Chain, index: LogIndex, executed: &Chain) -> Result<(), VerifyError> {
    let differs = |field, found: String, must_be: String| {
        Err(VerifyError::OtherChain {
            stored: index,
            field,
            found,
            must_be,
        })
    };
    let (found, must_be) = (stored.head().hash, executed.head().hash);
    if found != must_be {
        return differs("the head's hash", found.to_string(), must_be.to_string());
    }
    let (found, must_be) = (stored.state().root(), executed.state().root());
    if found != must_be {
        return differs("the state's root", found.to_string(), must_be.to_string());
    }
    let (found, must_be) = (stored.position(), executed.position());
    if found != must_be {
        return differs(
            "the digest of all entries",
            found.to_string(),
            must_be.to_string(),
        );
    }
    Ok(())
}

/// Checks that the archive holds the blocks that the log gives, and returns their number.
fn same_blocks(chain: &Chain, archive: &Archive, replayed: &Replayed) -> Result<u64, AuditError> {
    let all = || chain.first_kept_block()..=chain.head().header.number;
    let mut executed = history::blocks(&**replayed.archive(), all(), Order::Ascending);
    let mut same = 0;
    for stored in history::blocks(archive, all(), Order::Ascending) {
        let (stored, executed) = (stored?, executed.next().transpose()?);
        let number = stored.header.number;
        let executed = executed.filter(|block| block.header.number == number);
        same_block(&stored, &*executed.ok_or(AuditError::Missing(number))?)?;
        same += 1;
    }
    match executed.next().transpose()? {
        Some(missing) => Err(AuditError::Missing(missing.header.number)),
        None => Ok(same),
    }
}
