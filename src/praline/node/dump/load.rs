//! Reads and loads the dump of a start.

use super::{
    DumpFileError, DumpFiles, file_at,
    last::{ExistingFile, Stamp},
    saved,
};
use crate::{
    node::{NodeError, dir::kept},
    telemetry::{Notice, Printer},
};
use praline_chain::{
    dump::{Dump, Scratch},
    startup::Filling,
};
use praline_replica::{
    api::Backend,
    load::{LoadError, is_taken, load_first},
};
use praline_types::task::block_in_place;
use std::{
    fs::File,
    io::{self, BufReader},
    path::{Path, PathBuf},
};

/// A dump that is ready to be loaded.
#[derive(Debug)]
pub(in crate::node) struct ReadDump {
    pub(in crate::node) path: PathBuf,
    /// The file when it was read, if it will be written back.
    stamp: Option<Stamp>,
    pub(in crate::node) dump: Dump,
    /// What the start has removed from the dump, as the reason for a copy of its file.
    pub(in crate::node) loss: Option<&'static str>,
}

impl DumpFiles {
    /// Returns the dump to load, if there is one.
    pub(in crate::node) fn to_load(&self) -> Option<PathBuf> {
        let path = file_at(self.load.as_ref()?);
        (self.must_exist || path.exists()).then_some(path)
    }

    /// Loads a dump through a member that has claimed the chain.
    pub(in crate::node) async fn load_into(
        &self,
        backend: &dyn Backend,
        read: &ReadDump,
        printer: &Printer,
    ) -> Result<(), NodeError> {
        let ReadDump { path, dump, .. } = read;
        let _notice = Notice::start(printer, format!("Loading `{}`", path.display()));
        match load_first(backend, dump).await {
            Ok(()) => {}
            Err(LoadError::Write(error)) if is_taken(&error) => return Err(NodeError::Taken),
            Err(_) if is_overtaken(backend).await => {
                return Err(DumpFileError::Overtaken(path.clone()).into());
            }
            Err(error) => return Err(unloadable(path, error).into()),
        }
        let has_blocks = dump.height_without_blocks(&backend.local()).is_none();
        let blocks = if has_blocks { dump.blocks() } else { 0 };
        printer.text(format!(
            "Loaded {blocks} blocks and {} accounts from `{}`",
            dump.accounts(),
            path.display()
        ));
        for warning in dump.warnings(&backend.local()) {
            printer.warning(&format!("`{}`: {warning}", path.display()));
        }

        let Some(stamp) = &read.stamp else {
            return Ok(());
        };
        let loss = || dump.loss_by_rewriting(&backend.local(), self.options);
        if let Some(reason) = read.loss.or_else(loss) {
            let kept = block_in_place(|| kept::keep(path));
            let kept = kept.map_err(|source| DumpFileError::Keep {
                path: path.clone(),
                source,
            })?;
            printer.warning(&format!(
                "`{}` will be replaced, and is kept as `{}`, because {reason}",
                path.display(),
                kept.display()
            ));
        }
        self.last.lock().await.store(vec![stamp.clone()]);
        Ok(())
    }

    /// Returns whether `path` is the file of `--state`, and holds a dump of this directory's chain.
    pub(in crate::node) async fn is_own_state(&self, path: &Path) -> bool {
        self.written_back().is_some()
            && self.last.lock().await.find(path, 0) != ExistingFile::Foreign
    }
}

async fn is_overtaken(backend: &dyn Backend) -> bool {
    let chain = backend.read().await;
    chain.is_ok_and(|chain| chain.startup().filling == Filling::Overtaken)
}

fn unloadable(path: &Path, error: impl Into<LoadError>) -> DumpFileError {
    DumpFileError::Load {
        path: path.to_owned(),
        source: Box::new(error.into()),
    }
}

impl ReadDump {
    /// Reads a dump, plain or compressed.
    pub(in crate::node) async fn read(
        path: PathBuf,
        files: &DumpFiles,
        printer: &Printer,
    ) -> Result<Self, DumpFileError> {
        let _notice = Notice::start(printer, format!("Reading `{}`", path.display()));
        let of = path.clone();
        let scratch = files.dir.as_deref().map(praline_rpc::scratch_in);
        let is_written_back = files.written_back().is_some();
        let work = move || Self::read_blocking(of, is_written_back, scratch);
        let read = tokio::task::spawn_blocking(work).await;
        read.unwrap_or(Err(DumpFileError::Panicked(path)))
    }

    fn read_blocking(
        path: PathBuf,
        is_written_back: bool,
        scratch: Option<Box<dyn Scratch>>,
    ) -> Result<Self, DumpFileError> {
        let unreadable = |source: io::Error| DumpFileError::Read {
            path: path.clone(),
            source,
        };
        // Take the stamp first, so that a change during the read makes the file foreign.
        let stamp = is_written_back.then(|| Stamp::of(&path));
        let stamp = stamp.transpose().map_err(unreadable)?;
        let file = BufReader::new(File::open(&path).map_err(unreadable)?);
        // It may be what a crash has left of a dump, so it does not count as a missing file.
        if path
            .metadata()
            .is_ok_and(|found| found.is_file() && found.len() == 0)
        {
            let advice = r#"the file is empty; to start a new chain, delete it or write {"accounts": {}} to it"#;
            return Err(unreadable(io::Error::other(advice)));
        }
        let mut json = saved::json(Box::new(file)).map_err(unreadable)?;
        let parsed = Dump::read(&mut json, scratch);
        let dump = parsed.map_err(|error| unloadable(&path, error))?;
        Ok(Self {
            path,
            stamp,
            dump,
            loss: None,
        })
    }
}
