//! Rebuilds the chain of a stopped node from its log, or that of a backup, on any machine and without a cluster.
//!
//! The log is executed again, entry by entry, from the genesis block on; each block is compared with the leader's in
//! the log. Where the log was purged, the replay starts at the checkpoint. A backup has no log: its state is taken as
//! it is, and the state's root is recomputed.
//!
//! *Invariants.* Nothing is written to the directory or the file. A replay applies only entries
//! that are known to be committed. The same entries give the same chain, on any machine. *Limit.*
//! The chain is in memory.

pub(crate) mod rehearsal;

use super::restore;
use crate::{
    config::Config,
    node::{
        NodeError,
        dir::{data_dir::RULES_FILE, survey::DirSurvey},
        start::{
            genesis,
            settings::{InitialSpec, resume},
        },
    },
    telemetry::{Printer, Progress},
};
use futures::future::BoxFuture;
use praline_chain::{
    Chain, Rejection,
    archive::{Archive, MemoryStore, Store, StoreError},
    command::{Command, Outcome},
    disk::{ChainStore, FILE_NAME, OpenError},
    evm::trace::TraceError,
    facts::{Certainty, FactKey},
    refresh::RefreshReport,
    spec::{ChainSpec, Hardfork},
};
use praline_consensus::{
    Application as _, ApplicationError,
    disk::{LogError, LogReader},
    payload_of,
};
use praline_replica::{
    Prepared, Replica, StartError,
    api::{Backend, ClusterStatus, ReadError, WriteError},
    backup::BackupError,
    upstream::{ForkTarget, UpstreamError},
};
use praline_types::RequestId;
use praline_types::{LogIndex, Role};
use std::{
    fs::{File, TryLockError},
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

/// The reason for which a chain was not rebuilt.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReplayError {
    /// The directory is not that of a node.
    #[error(
        "`{}` is no data directory of a node: it has no {missing}; name the directory of one member, such as .praline/node1",
        path.display()
    )]
    NotAFolder {
        /// The directory.
        path: PathBuf,
        /// The missing file.
        missing: &'static str,
    },
    /// The chain spec is unknown.
    #[error(
        "the spec of the chain in `{}` is not in the directory ({reason}): pass the `--config` that it was made with",
        path.display()
    )]
    Rules {
        /// The directory.
        path: PathBuf,
        /// The reason.
        reason: String,
    },
    /// A node uses the directory.
    #[error("a node works on `{}`: stop it first", .0.display())]
    InUse(PathBuf),
    /// The replay cannot stop at this index.
    #[error("cannot stop at entry {wanted}: {reason}")]
    Index {
        /// The requested index.
        wanted: LogIndex,
        /// The reason.
        reason: String,
    },
    /// An entry is missing.
    #[error("entry {0} is missing in the log: it is damaged")]
    Missing(LogIndex),
    /// The log and the executed entry differ.
    #[error("entry {index} of the log: {source}")]
    Entry {
        /// The entry.
        index: LogIndex,
        /// The difference.
        source: ApplicationError,
    },
    /// A block cannot be rehearsed.
    #[error("cannot compare block {number}: {source}")]
    Rehearsal {
        /// The block's number.
        number: u64,
        /// The reason.
        source: TraceError,
    },
    /// The rehearsal of a hardfork found transactions that break.
    #[error("{count} of the transactions would break under {}", hardfork.name())]
    Breaks {
        /// Their number.
        count: usize,
        /// The hardfork.
        hardfork: Hardfork,
    },
    /// The file or directory.
    #[error("cannot read `{}`: {source}", path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The log.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The store.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// The chain.
    #[error(transparent)]
    Start(#[from] StartError),
    /// The chain.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The backup.
    #[error(transparent)]
    Restore(#[from] restore::RestoreError),
    /// The config.
    #[error(transparent)]
    Node(#[from] NodeError),
}

/// Observes a chain while it is rebuilt.
type Watch<'a> = dyn FnMut(Arc<Chain>, &Arc<Archive>) -> Result<(), ReplayError> + 'a;

/// The start of a replay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplayStart {
    /// At its genesis block: everything was executed.
    Genesis,
    /// At the checkpoint of this entry; the log before it was purged.
    Checkpoint(LogIndex),
    /// At the state of a backup, which ends with this entry.
    Backup(LogIndex),
}

/// A rebuilt chain; a [`Backend`] that only reads.
#[derive(Debug)]
pub(crate) struct Replayed {
    /// The start of the replay.
    pub(crate) beginning: ReplayStart,
    /// The last entry in it.
    pub(crate) last_index: LogIndex,
    /// The number of applied entries.
    pub(crate) entries: u64,
    /// Entries at the log's end that are not known to be committed.
    pub(crate) uncommitted: u64,
    chain: Arc<Chain>,
    archive: Arc<Archive>,
}

/// Reads the data directory of one node without changing it, and keeps nodes from starting on it.
#[derive(Debug)]
pub(crate) struct StoppedNode {
    path: PathBuf,
    /// The chain spec.
    pub(crate) spec: Arc<ChainSpec>,
    /// Its log.
    pub(crate) log: LogReader,
    lock: Option<File>,
}

impl StoppedNode {
    /// Opens a directory. The chain spec comes from the directory, or from the config if that file is missing.
    pub(crate) fn open(path: &Path, config: Option<Config>) -> Result<Self, ReplayError> {
        let not_a_dir = |missing| ReplayError::NotAFolder {
            path: path.to_owned(),
            missing,
        };
        if crate::node::dir::stranded::check(path).is_err() {
            return Err(not_a_dir(
                "chain.redb: an interrupted `praline compact` has left a link, whose file is gone",
            ));
        }
        if !path.join("log").is_dir() {
            return Err(not_a_dir("log"));
        }
        if !path.join(FILE_NAME).is_file() {
            return Err(not_a_dir(FILE_NAME));
        }
        let lock = lock(path, File::try_lock_shared)?;
        let spec = initial_spec(&DirSurvey::read(path)?, config)?;
        Ok(Self {
            path: path.to_owned(),
            spec: Arc::new(spec),
            log: LogReader::open(&path.join("log"))?,
            lock,
        })
    }

    /// Opens the chain's file. Changes stay in memory.
    pub(crate) fn archive(&self) -> Result<Arc<Archive>, ReplayError> {
        let store = ChainStore::open_read_only(&self.path)?;
        Ok(Arc::new(Archive::new(Arc::new(store))))
    }

    /// Closes the log, and returns the chain spec with a lock that keeps all other commands from the directory.
    pub(super) fn into_exclusive(self) -> Result<(Arc<ChainSpec>, Option<File>), ReplayError> {
        // Not all systems let a handle change the kind of its lock.
        drop(self.lock);
        Ok((self.spec, lock(&self.path, File::try_lock)?))
    }

    /// Returns whether the log reaches back to the first entry.
    pub(crate) fn is_complete(&self) -> bool {
        self.log.purged().is_none()
    }

    /// Rebuilds the chain up to `to`, or up to the last entry that is known to be committed.
    pub(crate) fn replay(
        &self,
        to: Option<LogIndex>,
        printer: &Printer,
    ) -> Result<Replayed, ReplayError> {
        self.replay_watched(to, printer, &mut |_, _| Ok(()))
    }

    /// Does the same, and calls `watch` with the chain at the start and after each entry.
    fn replay_watched(
        &self,
        to: Option<LogIndex>,
        printer: &Printer,
        watch: &mut Watch<'_>,
    ) -> Result<Replayed, ReplayError> {
        let stored = self.archive()?;
        let prepared = prepare(&self.spec, &stored)?;
        let stored_index = prepared.stored_index();
        let (prepared, archive, beginning) = if self.is_complete() {
            let store: Arc<dyn Store> = Arc::new(MemoryStore::default());
            let archive = Arc::new(Archive::new(store));
            let prepared = prepare(&self.spec, &archive)?;
            (prepared, archive, ReplayStart::Genesis)
        } else {
            let at = stored_index.unwrap_or_default();
            (prepared, stored, ReplayStart::Checkpoint(at))
        };
        // A stored chain is always committed, also if the log has no record of this yet.
        let committed = self.log.committed().max(stored_index);
        let last = bound(to, beginning, committed.unwrap_or_default())?;
        let mut replayed = self.apply(&prepared, archive, last, printer, watch)?;
        let logged = self.log.last().unwrap_or(last);
        replayed.beginning = beginning;
        replayed.uncommitted = logged.saturating_sub(last.max(committed.unwrap_or(0)));
        Ok(replayed)
    }

    /// Continues the stored chain with the rest of the log, as the node would if it became the
    /// leader. That includes the entries which are not known to be committed.
    pub(crate) fn resume(&self, printer: &Printer) -> Result<Replayed, ReplayError> {
        let archive = self.archive()?;
        let prepared = prepare(&self.spec, &archive)?;
        let last = self.log.last().max(prepared.stored_index());
        let last = last.ok_or(ReplayError::Missing(0))?;
        self.apply(&prepared, archive, last, printer, &mut |_, _| Ok(()))
    }

    /// Applies the entries after those of a chain, up to `last`.
    fn apply(
        &self,
        prepared: &Prepared,
        archive: Arc<Archive>,
        last: LogIndex,
        printer: &Printer,
        watch: &mut Watch<'_>,
    ) -> Result<Replayed, ReplayError> {
        let first = prepared.stored_index().map_or(0, |index| index + 1);
        watch(prepared.chain(), &archive)?;
        let mut applier = prepared.applier();
        let total = (last + 1).saturating_sub(first);
        let mut progress = Progress::new(printer.clone(), "Replaying", total).aside();
        let mut shown = prepared.chain().head().header.number;
        for index in first..=last {
            let entry = self.log.entry(index)?;
            let entry = entry.ok_or(ReplayError::Missing(index))?;
            let (position, payload) = payload_of(&entry);
            let result = applier.apply(position, Arc::default(), payload);
            result.map_err(|source| ReplayError::Entry { index, source })?;
            watch(prepared.chain(), &archive)?;
            let head = prepared.chain().head().header.number;
            progress.advance(1, head.saturating_sub(shown), 0);
            shown = head;
        }
        progress.finish();
        Ok(Replayed {
            beginning: ReplayStart::Checkpoint(first.saturating_sub(1)),
            last_index: last,
            entries: total,
            uncommitted: 0,
            chain: prepared.chain(),
            archive,
        })
    }
}

/// Returns the last entry to apply, where `last` is the last committed one.
fn bound(
    to: Option<LogIndex>,
    beginning: ReplayStart,
    last: LogIndex,
) -> Result<LogIndex, ReplayError> {
    let Some(wanted) = to else { return Ok(last) };
    let refuse = |reason| Err(ReplayError::Index { wanted, reason });
    if wanted > last {
        return refuse(format!(
            "the log is known to be committed up to entry {last}"
        ));
    }
    match beginning {
        ReplayStart::Checkpoint(at) if wanted < at => refuse(format!(
            "the log was purged, and the checkpoint from which the chain is rebuilt is at entry {at}"
        )),
        _ => Ok(wanted),
    }
}

fn prepare(spec: &Arc<ChainSpec>, archive: &Arc<Archive>) -> Result<Prepared, StartError> {
    praline_replica::prepare(Arc::clone(spec), Arc::clone(archive), Box::new(|_| {}))
}

/// Reads the chain in a backup.
pub(crate) fn of_backup(
    path: &Path,
    to: Option<LogIndex>,
    printer: &Printer,
) -> Result<Replayed, ReplayError> {
    let (_, manifest) = restore::check(path, printer)?;
    let index = manifest.log_index;
    if let Some(wanted) = to.filter(|wanted| *wanted != index) {
        let reason = format!("a backup holds no log, only the chain at entry {index}");
        return Err(ReplayError::Index { wanted, reason });
    }
    let store: Arc<dyn Store> = Arc::new(MemoryStore::default());
    let archive = Arc::new(Archive::new(store));
    let reader = restore::open(path)?;
    let installed = reader.install(&archive, &[]);
    installed.map_err(|source| restore::RestoreError::File {
        path: path.to_owned(),
        source,
    })?;
    let prepared = prepare(&Arc::new(manifest.rules), &archive)?;
    let chain = prepared.chain();
    if chain.head().hash != manifest.head_hash {
        let source = BackupError::Malformed("its head is not the one that it names".to_owned());
        let path = path.to_owned();
        return Err(restore::RestoreError::File { path, source }.into());
    }
    Ok(Replayed {
        beginning: ReplayStart::Backup(index),
        last_index: index,
        entries: 0,
        uncommitted: 0,
        chain,
        archive,
    })
}

/// Locks the directory; `None`: no node ever used it.
fn lock(
    path: &Path,
    take: fn(&File) -> Result<(), TryLockError>,
) -> Result<Option<File>, ReplayError> {
    let unreadable = |source| ReplayError::Io {
        path: path.to_owned(),
        source,
    };
    match File::open(path.join("lock")) {
        Ok(file) => match take(&file) {
            Ok(()) => Ok(Some(file)),
            Err(TryLockError::WouldBlock) => Err(ReplayError::InUse(path.to_owned())),
            Err(TryLockError::Error(error)) => Err(unreadable(error)),
        },
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(unreadable(error)),
    }
}

/// Returns the initial chain spec. A config may have changed since, so it is used only if the directory has no spec.
fn initial_spec(survey: &DirSurvey, config: Option<Config>) -> Result<ChainSpec, ReplayError> {
    let refuse = |reason| ReplayError::Rules {
        path: survey.path.clone(),
        reason: format!("{RULES_FILE}: {reason}"),
    };
    let first = InitialSpec::of(survey);
    let Some(config) = config else {
        let text = survey.spec.as_ref();
        let text = text.ok_or_else(|| refuse("the file cannot be read".to_owned()))?;
        let bare = serde_json::from_str(text).map_err(|error| refuse(error.to_string()))?;
        return Ok(match first {
            Some(first) => first.spec(&bare)?,
            None => bare,
        });
    };
    let mut config = config;
    if let Some(seconds) = survey.genesis_time() {
        config.settle_genesis_time(seconds);
    }
    if let Some(first) = first.filter(|first| first.spec(&config.chain).is_ok()) {
        resume(&mut config, &first)?;
    } else {
        genesis::settle_by_digest(&mut config, survey);
    }
    Ok((*config.rules()).clone())
}

impl Replayed {
    /// Returns the chain.
    pub(crate) fn chain(&self) -> &Arc<Chain> {
        &self.chain
    }
}

fn refuse_change<T: Send + 'static>() -> BoxFuture<'static, Result<T, WriteError>> {
    let message = "this chain is a replay, which is only read".to_owned();
    Box::pin(async { Err(Rejection::InvalidValue(message).into()) })
}

impl Backend for Replayed {
    fn submit(
        &self,
        _: Command,
        _: Option<RequestId>,
    ) -> BoxFuture<'_, Result<Outcome, WriteError>> {
        refuse_change()
    }

    fn fetch_facts(&self, _: Vec<FactKey>, _: Certainty) -> BoxFuture<'_, Result<(), WriteError>> {
        Box::pin(async { Err(UpstreamError::NoUrl.into()) })
    }

    fn fork(&self, _: ForkTarget, _: Option<RequestId>) -> BoxFuture<'_, Result<(), WriteError>> {
        refuse_change()
    }

    fn refresh(
        &self,
        _: Option<String>,
        _: bool,
        _: Option<RequestId>,
    ) -> BoxFuture<'_, Result<RefreshReport, WriteError>> {
        refuse_change()
    }

    fn member(&self) -> Option<&Replica> {
        None
    }

    fn read(&self) -> BoxFuture<'_, Result<Arc<Chain>, ReadError>> {
        Box::pin(async { Ok(Arc::clone(&self.chain)) })
    }

    fn local(&self) -> Arc<Chain> {
        Arc::clone(&self.chain)
    }

    fn archive(&self) -> &Arc<Archive> {
        &self.archive
    }

    fn status(&self) -> ClusterStatus {
        ClusterStatus {
            node: 0,
            name: "replay".to_owned(),
            role: Role::Learner,
            votes: false,
            leader: None,
            term: self.chain.last_entry().term,
            commit_index: self.last_index,
            applied_index: self.last_index,
            blocked: None,
            members: Vec::new(),
        }
    }

    fn now_ms(&self) -> u64 {
        // The time must not depend on the replay.
        self.chain.head().header.timestamp.saturating_mul(1000)
    }
}
