//! Names the dump files and their errors. `load` reads a dump at the start, `write` writes one, and
//! `changes` decides when.

mod changes;
pub(crate) mod last;
mod load;
mod saved;
mod write;

pub(super) use load::ReadDump;
pub(super) use write::Dumped;

use super::retry::for_a_while;
use super::{NodeError, forking};
use crate::config::{Config, FilesConfig};
use alloy::primitives::B256;
use last::LastDumps;
use praline_chain::{Chain, dump::DumpError};
use praline_replica::{
    api::{Backend, ReadError},
    load::LoadError,
};
use std::{
    io,
    path::{Path, PathBuf},
    sync::{Arc, atomic::AtomicU64},
    time::Duration,
};
use tokio::sync::Mutex;

/// The name of a dump in a given directory, as in anvil.
const FILE_IN_DIR: &str = "state.json";

/// Names the dumps to load and to write.
#[derive(Clone, Debug, Default)]
pub(crate) struct DumpFiles {
    /// The file to load.
    pub(crate) load: Option<PathBuf>,
    /// Whether a missing file is an error.
    pub(crate) must_exist: bool,
    /// The file to write at the end.
    pub(crate) dump: Option<PathBuf>,
    /// The interval of further dumps.
    pub(crate) interval: Option<Duration>,
    /// Whether the dump has the state after every block.
    pub(crate) historical_states: bool,
    /// The file for a fork's facts.
    pub(crate) fork_facts: Option<PathBuf>,
    /// Whether the file is that of `--state`, which follows every change.
    keeps_chain: bool,
    /// The version of the chain that needs no further dump.
    dumped_version: Arc<AtomicU64>,
    /// The digest of this run's fork flags.
    fork_flags: Option<B256>,
    /// The block that those flags name.
    pinned_block: Option<u64>,
    /// The first member's directory, in which a dump waits while it is loaded.
    dir: Option<PathBuf>,
    /// The last dumps. The writer of the next one holds the lock.
    last: Arc<Mutex<LastDumps>>,
}

/// The reason for which a dump was not read, loaded or written.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DumpFileError {
    /// The file cannot be read.
    #[error("cannot read the dump `{}`: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The file is not a dump, or the chain refuses it.
    #[error("the dump `{}` was not loaded: {source}", path.display())]
    Load {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: Box<LoadError>,
    },
    /// A client wrote to the chain through another member before the dump was complete.
    #[error(
        "the dump `{}` was loaded only in part, because a client has used the chain through another member meanwhile, and \
         its writes stay; to load the whole dump, stop all members, remove their data directories, start them again, and let \
         clients wait until all members listen",
        .0.display()
    )]
    Overtaken(PathBuf),
    /// The chain could not be read.
    #[error(transparent)]
    NoAnswer(#[from] ReadError),
    /// The file cannot be written.
    #[error("the chain was not dumped to `{}`: {source}", path.display())]
    Dump {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: DumpError,
    },
    /// Another signal came before the last dump was complete.
    #[error(
        "the chain was not dumped, because another signal came first; the old file is unchanged"
    )]
    Cancelled,
    /// This node has neither loaded nor written the file, so only the last dump may replace it.
    #[error(
        "`{}` gets no dump before the end: this node has neither loaded nor written the file that is there now, so it \
         must not be lost; name another file with `--dump-state`",
        .0.display()
    )]
    Foreign(PathBuf),
    /// The file could not be written at the end.
    #[error(
        "the chain cannot be dumped to `{}`: {source}; make the directory, let this user write there, or name another file",
        path.display()
    )]
    Place {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The thread that read or wrote it panicked.
    #[error("the work on the dump `{}` failed inside the node", .0.display())]
    Panicked(PathBuf),
}

impl From<&FilesConfig> for DumpFiles {
    fn from(files: &FilesConfig) -> Self {
        let both = &files.state;
        let seconds = files.state_interval_seconds;
        Self {
            load: files.load_state.as_ref().or(both.as_ref()).cloned(),
            must_exist: files.load_state.is_some(),
            dump: files.dump_state.as_ref().or(both.as_ref()).cloned(),
            interval: seconds.map(|seconds| Duration::from_secs(seconds.get())),
            historical_states: files.preserve_historical_states,
            fork_facts: files.fork_facts.clone(),
            keeps_chain: both.is_some(),
            dumped_version: Arc::default(),
            fork_flags: None,
            pinned_block: None,
            dir: None,
            last: Arc::default(),
        }
    }
}

impl DumpFiles {
    /// Returns the files of a config. `dir` is that of the first member, which has the records of dumps; they are
    /// removed with its chain.
    pub(super) fn of(config: &Config, dir: Option<&Path>) -> Self {
        Self {
            fork_flags: Some(forking::digest_of_flags(config)),
            pinned_block: (config.fork.target.block.as_ref()).and_then(|block| block.parse().ok()),
            ..Self::from(&config.files).recorded_in(dir)
        }
    }

    fn recorded_in(self, dir: Option<&Path>) -> Self {
        Self {
            dir: dir.map(Path::to_owned),
            last: Arc::new(Mutex::new(LastDumps::read(dir))),
            ..self
        }
    }
}

impl From<DumpFileError> for NodeError {
    fn from(error: DumpFileError) -> Self {
        Self::DumpFile(Box::new(error))
    }
}

fn file_at(path: &Path) -> PathBuf {
    if path.is_dir() {
        path.join(FILE_IN_DIR)
    } else {
        path.to_owned()
    }
}

/// Returns the chain as soon as there is a leader.
pub(super) async fn wait_for_chain(backend: &dyn Backend) -> Result<Arc<Chain>, ReadError> {
    for_a_while(|| backend.read()).await
}

#[cfg(test)]
mod tests;
