//! Names the dump files and their errors. `load` reads a dump at the start, `write` writes one,
//! `changes` decides when, and `recovery` completes the file of a killed process.

mod changes;
mod last;
mod load;
mod recovery;
mod saved;
mod write;

pub(super) use load::ReadDump;
pub(crate) use recovery::{recover_state, temporary_root};
pub(super) use write::Dumped;

use super::retry::for_a_while;
use super::{
    NodeError,
    dir::{data_dir::DataRoot, user_file::is_stream},
    forking,
};
use crate::config::{Config, FilesConfig};
use last::LastDumps;
use praline_chain::{
    Chain,
    dump::{DumpError, Options},
};
use praline_replica::{
    api::{Backend, ReadError},
    load::LoadError,
};
use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64},
    },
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
    /// What the dumps hold beside the chain.
    pub(crate) options: Options,
    /// The file for a fork's facts.
    pub(crate) fork_facts: Option<PathBuf>,
    /// Whether the file is that of `--state`, which follows every change.
    keeps_chain: bool,
    /// The version of the chain that needs no further dump.
    dumped_version: Arc<AtomicU64>,
    /// Whether a dump during the run has named what it leaves out.
    has_named_omissions: Arc<AtomicBool>,
    /// The block that the fork flags name.
    pinned_block: Option<u64>,
    /// The first member's directory, in which a dump waits while it is loaded.
    dir: Option<PathBuf>,
    /// The directory beside the state file, if the members' logs are there.
    state_dir: Option<PathBuf>,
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
    /// The directory beside the file belongs to another process, which runs or was killed.
    #[error(
        "`{}` belongs to another Praline as long as `{}` exists, so this node does not write it",
        path.display(), dir.display()
    )]
    Shared {
        /// The file.
        path: PathBuf,
        /// The directory.
        dir: PathBuf,
    },
    /// The file will be written back, and the flags name another fork than its chain is.
    #[error(
        "the chain in `{0}` was made with {what} {made}, and {asker} asks for {asked}. To continue \
         that chain, use the flags and variables that it was made with. To start another chain from \
         it, use `--load-state {0}`, and write to another file",
        path.display()
    )]
    OtherFork {
        /// The file.
        path: PathBuf,
        /// The config or the command.
        asker: String,
        /// "the fork block", …
        what: &'static str,
        /// The value of the chain.
        made: String,
        /// The value of the flags.
        asked: String,
    },
    /// The file would lose something, and cannot be copied.
    #[error("cannot keep a copy of `{}`: {source}", path.display())]
    Keep {
        /// The file.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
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
            options: Options {
                historical_states: files.preserve_historical_states,
                ..Options::default()
            },
            fork_facts: files.fork_facts.clone(),
            keeps_chain: both.is_some(),
            ..Self::default()
        }
    }
}

impl DumpFiles {
    /// Returns the files of a config. `dir` is that of the first member.
    pub(super) fn of(config: &Config, root: Option<&DataRoot>, dir: Option<&Path>) -> Self {
        let mut files = Self::from(&config.files);
        files.options.fork_flags = Some(forking::digest_of_flags(config));
        files.options.fork_provider = forking::digest_of_provider(config);
        files.pinned_block =
            (config.fork.target.block.as_ref()).and_then(|block| block.parse().ok());
        files.dir = dir.map(Path::to_owned);
        match root {
            Some(DataRoot::BesideState(state_dir)) => files.recorded_beside(state_dir.path()),
            _ => files.recorded_in(dir),
        }
    }

    /// Keeps the record of dumps in a member's directory, so that it is removed with the chain.
    fn recorded_in(self, dir: Option<&Path>) -> Self {
        let last = LastDumps::read(dir, dir.and_then(Path::parent));
        Self {
            last: Arc::new(Mutex::new(last)),
            ..self
        }
    }

    /// Keeps that record in the directory beside the state file, where it outlives any one member.
    fn recorded_beside(self, state_dir: &Path) -> Self {
        Self {
            state_dir: Some(state_dir.to_owned()),
            last: Arc::new(Mutex::new(LastDumps::read(Some(state_dir), None))),
            ..self
        }
    }

    /// Returns the file that is both loaded and replaced, and so carries the chain from run to run.
    pub(super) fn written_back(&self) -> Option<PathBuf> {
        let loaded = file_at(self.load.as_ref()?);
        let written = file_at(self.dump.as_ref()?);
        let is_one_file = loaded == written
            || fs::canonicalize(loaded)
                .is_ok_and(|loaded| fs::canonicalize(&written).is_ok_and(|path| path == loaded));
        (is_one_file && !is_stream(&written)).then_some(written)
    }

    /// Returns that file if it is the one of `--state`, which follows every change.
    fn state_file(&self) -> Option<PathBuf> {
        if self.keeps_chain {
            self.written_back()
        } else {
            None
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
