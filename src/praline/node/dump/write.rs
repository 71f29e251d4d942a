//! Writes dumps and a fork's facts.
//!
//! *Invariants.* A file is replaced by a complete dump or not at all (see `new_file`). One dump is written at a time.

use super::{
    DumpFileError, DumpFiles, file_at,
    last::{ExistingFile, LastDumps, Stamp},
};
use crate::{
    node::{
        clock,
        dir::{
            kept,
            new_file::{NewFile, check_target},
            state_dir::{Run, StateDir},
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
    fs::File,
    io::BufWriter,
    path::{Path, PathBuf},
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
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

/// When a dump is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Occasion {
    /// Another one may follow.
    Running,
    /// The node stops, so the dump is reported.
    Last,
}

/// A complete new file, and the lock for writing. The fields are dropped in this order, so the temporary file is
/// removed before the next dump is written.
struct Written {
    new: NewFile,
    last: OwnedMutexGuard<LastDumps>,
    stamp: Stamp,
    cpu_time: Duration,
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
        let dumped = tokio::select! {
            biased;
            dumped = self.dump_from(source, printer, Occasion::Last) => dumped.map(drop),
            () = signal => Err(DumpFileError::Cancelled),
        };
        match (&self.state_dir, &dumped) {
            // If this fails, the next start finds nothing to recover, and removes the directory.
            (Some(dir), Ok(())) => drop(Run::store(dir, None)),
            (Some(dir), Err(_)) if dir.exists() => printer.warning(&format!(
                "`{}` still has the chain, and the next start completes the file from there",
                dir.display()
            )),
            _ => {}
        }
        dumped
    }

    /// Writes the chain of a member and a fork's facts to their files. Returns the CPU time.
    pub(super) async fn dump_from(
        &self,
        source: &Dumped,
        printer: &Printer,
        occasion: Occasion,
    ) -> Result<Duration, DumpFileError> {
        // Try both files: they may be on different file systems, and one may be read-only.
        let dumped = self.dump_chain(source, printer, occasion).await;
        let printer = (occasion == Occasion::Last).then_some(printer);
        let facts = self.write_fork_facts(source, printer).await;
        Ok(dumped? + facts?)
    }

    /// Writes the dump, unless its file has a newer one. A copy is kept of a file that carries the
    /// chain from run to run, if this node has neither loaded nor written its content.
    pub(super) async fn dump_chain(
        &self,
        source: &Dumped,
        printer: &Printer,
        occasion: Occasion,
    ) -> Result<Duration, DumpFileError> {
        let Some(path) = self.target(source, printer, occasion)? else {
            return Ok(Duration::ZERO);
        };
        let Dumped { chain, archive } = source.clone();
        let log_index = chain.last_entry().index;
        let options = self.options;
        let writing = self.write(&path, move |out| {
            let view = View::new(chain, archive, 0);
            dump::write_traced(&view, options, &NEVER_CANCELLED, out)
        });
        let mut written = writing.await?;
        written.stamp.log_index = Some(log_index);

        // There is no `await` from here on, so a signal cannot interrupt the replacement of the file.
        let found = if is_stream(&path) {
            ExistingFile::Replaceable
        } else {
            block_in_place(|| written.last.find(&path, log_index))
        };
        if found == ExistingFile::Newer {
            // At intervals, this is usual: the members write one after the other.
            if occasion == Occasion::Last {
                printer.warning(&format!(
                    "the chain was not dumped to `{}`, because another member has dumped a newer state of it there",
                    path.display()
                ));
            }
            return Ok(written.cpu_time);
        }
        // With `--dump-state` alone, any file may be replaced.
        let is_written_back = self.written_back().is_some();
        let must_keep = found == ExistingFile::Foreign && is_written_back;
        let finished = block_in_place(|| {
            written.new.finish(|new| {
                let kept = must_keep.then(|| written.last.keep_foreign(&path));
                let kept = kept.transpose()?;
                written.last.put(new, written.stamp)?;
                Ok(kept)
            })
        });
        let kept = finished.map_err(|error| unwritten(&path, error))?;

        let path = path.display();
        if occasion == Occasion::Last {
            printer.text(format!("Dumped the chain to `{path}`"));
        }
        if let Some(kept) = kept {
            printer.warning(&format!(
                "the file that was at `{path}` is `{}` now, because this node had neither loaded nor written it",
                kept.display()
            ));
        }
        // A run whose file is written back refuses what it could not keep beyond the last dump.
        if let Some(warning) = dump::omissions(&source.chain)
            && (occasion == Occasion::Last
                || !(is_written_back || self.has_named_omissions.swap(true, Relaxed)))
        {
            printer.warning(&format!("`{path}`: {warning}"));
        }
        Ok(written.cpu_time)
    }

    /// Returns the file for a dump, if one is needed. While another process has the directory
    /// beside the state file, a change of that file would prevent its recovery. The last dump then
    /// gets the name of a copy.
    fn target(
        &self,
        source: &Dumped,
        printer: &Printer,
        occasion: Occasion,
    ) -> Result<Option<PathBuf>, DumpFileError> {
        let Some(path) = self.written_back() else {
            return Ok(self.dump.as_deref().map(file_at));
        };
        let dir = StateDir::path_for(&path);
        if self.state_dir.is_some() || !dir.is_dir() {
            return Ok(Some(path));
        }

        if occasion == Occasion::Running {
            return Err(DumpFileError::Shared { path, dir });
        }
        if source.chain.version() == self.dumped_version.load(Relaxed) {
            return Ok(None);
        }
        let free = kept::free_name(&path).map_err(|error| unwritten(&path, error))?;
        printer.warning(&DumpFileError::Shared { path, dir }.to_string());
        Ok(Some(free))
    }

    /// Writes a fork's facts, if there is a file for them.
    async fn write_fork_facts(
        &self,
        source: &Dumped,
        printer: Option<&Printer>,
    ) -> Result<Duration, DumpFileError> {
        let (Some(path), Some(record)) = (&self.fork_facts, source.chain.fork_record()) else {
            return Ok(Duration::ZERO);
        };
        let number = record.base.header.number;
        if let Some(pinned) = self.pinned_block.filter(|pinned| *pinned != number) {
            // The next start with these flags would refuse the file.
            if let Some(printer) = printer {
                printer.warning(&format!("`{}` was not updated: it is for block {pinned}, and the fork has moved to block {number}", path.display()));
            }
            return Ok(Duration::ZERO);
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
        let (finished, cpu_time) =
            block_in_place(|| clock::timed(|| forking::put_record(written.new, &record, printer)));
        finished.map_err(|error| unwritten(path, error))?;
        Ok(written.cpu_time + cpu_time)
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
        let work = move || -> Result<Written, DumpError> {
            let (new, cpu_time) = clock::timed(|| NewFile::write(&target, write));
            let new = new?;
            Ok(Written {
                stamp: Stamp::of(&new.path)?,
                new,
                last,
                cpu_time,
            })
        };
        let written = tokio::task::spawn_blocking(work).await;
        written
            .map_err(|_| DumpFileError::Panicked(path.to_owned()))?
            .map_err(|error| unwritten(path, error))
    }
}

/// Returns the error for a file that was not written.
fn unwritten(path: &Path, error: impl Into<DumpError>) -> DumpFileError {
    DumpFileError::Dump {
        path: path.to_owned(),
        source: error.into(),
    }
}
