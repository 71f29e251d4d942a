//! Writes dumps and a fork's facts.
//!
//! *Invariants.* A file is replaced by a complete dump or not at all (see `new_file`). One dump is written at a time.

use super::{
    DumpFileError, DumpFiles, file_at,
    last::{ExistingFile, LastDumps},
};
use crate::{
    node::{
        dir::{
            new_file::{NewFile, check_target},
            user_file::is_stream,
        },
        forking,
    },
    telemetry::Printer,
};
use praline_chain::{
    Chain,
    archive::Archive,
    cancel::NEVER_CANCELLED,
    dump::{self, DumpError},
    view::View,
};
use praline_replica::api::Backend;
use praline_types::task::block_in_place;
use std::{
    fs::{self, File},
    io::BufWriter,
    path::Path,
    sync::Arc,
};
use tokio::sync::OwnedMutexGuard;

/// A snapshot of a member's chain, with its blocks. It outlives the member.
#[derive(Clone, Debug)]
pub(in crate::node) struct Dumped {
    pub(in crate::node) chain: Arc<Chain>,
    archive: Arc<Archive>,
}

impl Dumped {
    pub(in crate::node) fn of(backend: &dyn Backend) -> Self {
        Self {
            chain: backend.local(),
            archive: Arc::clone(backend.archive()),
        }
    }

    /// Returns a copy that neither a revert nor pruning can disturb, if the store allows one.
    pub(super) fn pinned(self) -> Self {
        let pinned = block_in_place(|| self.archive.pinned());
        Self {
            archive: pinned.map_or(self.archive, Arc::new),
            chain: self.chain,
        }
    }
}

/// A complete new file, and the lock for writing. The fields are dropped in this order, so the temporary file is
/// removed before the next dump is written.
struct Written {
    new: NewFile,
    last: OwnedMutexGuard<LastDumps>,
}

impl DumpFiles {
    /// Checks at the start that the dump can be written when the node stops.
    pub(in crate::node) fn check(&self) -> Result<(), DumpFileError> {
        let Some(path) = self.dump.as_deref().map(file_at) else {
            return Ok(());
        };
        check_target(&path).map_err(|source| DumpFileError::Place { path, source })
    }

    /// Returns whether the end of the run writes a file.
    pub(in crate::node) fn writes_at_end(&self) -> bool {
        self.dump.is_some() || self.fork_facts.is_some()
    }

    /// Writes the last dump. `signal` cancels it, and then the old file is unchanged.
    pub(in crate::node) async fn dump_last(
        &self,
        source: &Dumped,
        printer: &Printer,
        signal: impl Future<Output = ()>,
    ) -> Result<(), DumpFileError> {
        tokio::select! {
            biased;
            dumped = self.dump_from(source, Some(printer)) => dumped,
            () = signal => Err(DumpFileError::Cancelled),
        }
    }

    /// Writes the chain of a member to the file, if there is one. The last dump has a `printer`, which reports it. It
    /// also replaces a file that this node has neither loaded nor written, and keeps that under another name.
    pub(super) async fn dump_from(
        &self,
        source: &Dumped,
        printer: Option<&Printer>,
    ) -> Result<(), DumpFileError> {
        // Try both files: they may be on different file systems, and one may be read-only.
        let dumped = self.dump_chain(source, printer).await;
        let facts = self.write_fork_facts(source, printer).await;
        dumped.and(facts)
    }

    async fn dump_chain(
        &self,
        source: &Dumped,
        printer: Option<&Printer>,
    ) -> Result<(), DumpFileError> {
        let Some(path) = self.dump.as_deref().map(file_at) else {
            return Ok(());
        };
        let Dumped { chain, archive } = source.clone();
        let log_index = chain.last_entry().index;
        let options = dump::Options {
            historical_states: self.historical_states,
            fork_flags: self.fork_flags,
        };
        let writing = self.write(&path, move |out| {
            let view = View::new(chain, archive, 0);
            dump::write_traced(&view, options, &NEVER_CANCELLED, out)
        });
        let mut written = writing.await?;
        // There is no `await` from here on, so a signal cannot interrupt the replacement of the file.
        let found = written.last.find(&path, log_index);
        if found == ExistingFile::Newer {
            // At intervals, this is usual: the members write one after the other.
            if let Some(printer) = printer {
                printer.warning(&format!(
                    "the chain was not dumped to `{}`, because another member has dumped a newer state of it there",
                    path.display()
                ));
            }
            return Ok(());
        }
        // With `--dump-state` alone, any file may be replaced.
        let loaded = self.load.as_deref().map(file_at);
        let is_read_too = loaded.is_some_and(|loaded| is_one_file(&loaded, &path));
        let is_foreign = found == ExistingFile::Foreign && is_read_too && !is_stream(&path);
        if is_foreign && printer.is_none() {
            return Err(DumpFileError::Foreign(path));
        }
        let finished = block_in_place(|| {
            written.new.finish(|new| {
                let kept = is_foreign.then(|| new.keep_old()).transpose()?;
                written.last.put(new, log_index)?;
                Ok(kept)
            })
        });
        let kept = finished.map_err(|error| unwritten(&path, error))?;
        if let Some(printer) = printer {
            report(printer, &path, kept.as_deref());
        }
        Ok(())
    }

    /// Writes a fork's facts, if there is a file for them.
    async fn write_fork_facts(
        &self,
        source: &Dumped,
        printer: Option<&Printer>,
    ) -> Result<(), DumpFileError> {
        let (Some(path), Some(record)) = (&self.fork_facts, source.chain.fork_record()) else {
            return Ok(());
        };
        let number = record.base.header.number;
        if let Some(pinned) = self.pinned_block.filter(|pinned| *pinned != number) {
            // The next start with these flags would refuse the file.
            if let Some(printer) = printer {
                printer.warning(&format!("`{}` was not updated: it is for block {pinned}, and the fork has moved to block {number}", path.display()));
            }
            return Ok(());
        }
        let record = Arc::new(record);
        let shared = Arc::clone(&record);
        let writing = self.write(path, move |out| {
            Ok(serde_json::to_writer(
                out,
                &dump::FactsFile::from(&*shared),
            )?)
        });
        let written = writing.await?;
        let finished = block_in_place(|| forking::put_record(written.new, &record, printer));
        finished.map_err(|error| unwritten(path, error))
    }

    /// Writes a complete file beside another one, when no other file is being written. A signal drops the future, but
    /// not its thread.
    async fn write(
        &self,
        path: &Path,
        write: impl FnOnce(&mut BufWriter<File>) -> Result<(), DumpError> + Send + 'static,
    ) -> Result<Written, DumpFileError> {
        let last = Arc::clone(&self.last).lock_owned().await;
        let target = path.to_owned();
        let work = move || NewFile::write(&target, write).map(|new| Written { new, last });
        let written = tokio::task::spawn_blocking(work).await;
        written
            .map_err(|_| DumpFileError::Panicked(path.to_owned()))?
            .map_err(|error| unwritten(path, error))
    }
}

/// Returns whether two names are of one file, which exists.
pub(super) fn is_one_file(one: &Path, other: &Path) -> bool {
    let [one, other] = [one, other].map(|path| fs::canonicalize(path).ok());
    one.is_some() && one == other
}

/// Returns the error for a file that was not written.
fn unwritten(path: &Path, error: impl Into<DumpError>) -> DumpFileError {
    DumpFileError::Dump {
        path: path.to_owned(),
        source: error.into(),
    }
}

/// Prints the path of the dump, and that of the kept old file.
fn report(printer: &Printer, path: &Path, kept: Option<&Path>) {
    let path = path.display();
    printer.text(format!("Dumped the chain to `{path}`"));
    if let Some(kept) = kept {
        printer.warning(&format!(
            "the file that was at `{path}` is `{}` now, because this node had neither loaded nor written it",
            kept.display()
        ));
    }
}
