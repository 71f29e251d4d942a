//! Creates the data directories of a cluster from a backup.
//!
//! The chain is written once and copied to the others; each member gets an empty log that ends where the backup does
//! (`consensus::init_log_at`) and its `cluster.json`. The directories are marked until all of them are complete. No
//! node starts in a marked directory, and the next restoration begins again.
//!
//! A restored member belongs to no cluster yet, and contacts the others at its first start. If none of them has had a
//! leader, they start a new cluster from the backup. If a cluster runs, the member gets everything from it: the backup
//! may be old, and the member may have voted before.
//!
//! *Invariants.* An incomplete file is refused before anything is created. A directory with a chain is never changed.
//! After an error, all created files are removed.

use crate::{
    config::{Config, Resumed},
    node::{
        NodeError,
        dir::{data_dir::NodeDir, generated::store_keys, mnemonic, survey::DirSurvey},
        start::{
            earlier_meaning::keep_earlier_meaning,
            fork_flags::record_restored,
            settings::{self, Difference, difference, follow_config},
        },
    },
    telemetry::{Printer, Progress},
};
use alloy::primitives::B256;
use praline_chain::{
    Chain,
    accounts::DevAccount,
    archive::{Archive, StoreError},
    disk::{ChainStore, FILE_NAME, OpenError},
    spec::ChainSpec,
};
use praline_consensus::{
    disk::{DiskLog, LogError},
    init_log_at, restored_record,
};
use praline_net::Tokio;
use praline_replica::backup::{BackupError, BackupHasher, BackupReader, Manifest, stored_chain};
use praline_types::LogPosition;
use praline_types::memory::{BUDGET, Shortage, User};
use std::{
    fs::{self, File},
    io::{self, BufReader, Read},
    path::{Path, PathBuf},
    sync::Arc,
};

const READ_BYTES: usize = 1 << 20;

/// The reason for which a backup was not restored.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RestoreError {
    /// The file.
    #[error("`{}`: {source}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The problem of the file.
        source: BackupError,
    },
    /// A file or directory.
    #[error("cannot use `{}`: {source}", path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The reason.
        source: io::Error,
    },
    /// The config asks for another kind of chain.
    #[error(
        "the chain in `{}` was made with {what} {made}, and {config} asks for {asked}: ask for the same",
        path.display()
    )]
    OtherRules {
        /// The file.
        path: PathBuf,
        /// The config's name.
        config: String,
        /// The first property that differs.
        what: &'static str,
        /// Its value in the file.
        made: String,
        /// Its value in the config.
        asked: String,
    },
    /// A directory that is in use.
    #[error(
        "`{}` holds a chain already: choose another `--data-dir`, or remove that directory first",
        .0.display()
    )]
    Used(PathBuf),
    /// The directory of another member, which would refuse the restored one.
    #[error(
        "the chain in `{}` began with other rules, accounts or members than the restored one would have: start the member \
         without a backup, and it gets everything from the others; or choose another `--data-dir`",
        .0.display()
    )]
    OtherSibling(PathBuf),
    /// The process lacks the memory for the backup's state.
    #[error(
        "`{}` was not restored, because its state needs about {state_mib} MiB, and {shortage}",
        path.display()
    )]
    TooLarge {
        /// The backup.
        path: PathBuf,
        /// The memory of its state.
        state_mib: usize,
        /// What is missing.
        shortage: Shortage,
    },
    /// The directory or the config.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// The chain's store.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// The log.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The chain's store.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// A backup and its new cluster.
#[derive(Debug)]
pub(crate) struct Restore {
    /// The backup.
    pub(crate) file: PathBuf,
    /// The cluster to start from the backup.
    pub(crate) config: Config,
    /// The parent of the members' directories.
    pub(crate) data_root: PathBuf,
    /// One member; `None`: all.
    pub(crate) node: Option<String>,
}

/// Describes a restored backup.
#[derive(Debug)]
pub(crate) struct Restored {
    /// Its hash.
    pub(crate) hash: B256,
    /// The members' names.
    pub(crate) members: Vec<String>,
}

/// Checks that a backup is complete, and returns its hash and manifest.
pub(crate) fn check(path: &Path, printer: &Printer) -> Result<(B256, Manifest), RestoreError> {
    let of_file = |source| RestoreError::File {
        path: path.to_owned(),
        source,
    };
    let unreadable = |source| of_file(BackupError::Io(source));
    let mut file = File::open(path).map_err(unreadable)?;
    let size = file.metadata().map_err(unreadable)?.len();
    let mut progress = Progress::new(printer.clone(), "Checking", size).aside();
    let mut hasher = BackupHasher::default();
    let mut bytes = vec![0; READ_BYTES];
    loop {
        let count = file.read(&mut bytes).map_err(unreadable)?;
        if count == 0 {
            break;
        }
        hasher.update(&bytes[..count]);
        progress.advance(count as u64, 0, 0);
    }
    let hash = hasher.finish().map_err(of_file)?;
    progress.finish();
    let reader = open(path)?;
    Ok((hash, reader.manifest().clone()))
}

/// Opens a backup that was checked.
pub(crate) fn open(path: &Path) -> Result<BackupReader<BufReader<File>>, RestoreError> {
    let of_file = |source| RestoreError::File {
        path: path.to_owned(),
        source,
    };
    let file = File::open(path).map_err(|source| of_file(BackupError::Io(source)))?;
    BackupReader::open(BufReader::with_capacity(READ_BYTES, file)).map_err(of_file)
}

/// Restores a backup as the module describes.
pub(crate) async fn restore(restore: Restore, printer: &Printer) -> Result<Restored, RestoreError> {
    let (hash, manifest) = check(&restore.file, printer)?;
    let mut config = restore.config;
    let config = &mut config;
    if config.file.is_none() {
        // Without a config file, the backup's chain spec applies.
        config.chain = ChainSpec {
            accounts: first_accounts(&config.chain, &manifest),
            ..manifest.rules.clone()
        };
    }
    let other_id = adopt_spec(&restore.file, config, &manifest)?;
    let names: Vec<String> = match &restore.node {
        None => config
            .members
            .iter()
            .map(|member| member.member.name.clone())
            .collect(),
        Some(name) if config.member_named(name).is_some() => vec![name.clone()],
        Some(name) => {
            let names: Vec<_> = config
                .members
                .iter()
                .map(|member| &*member.member.name)
                .collect();
            return Err(RestoreError::Node(NodeError::UnknownMember {
                config: config.name(),
                name: name.clone(),
                names: names.join(", "),
            }));
        }
    };
    let mut dirs = Vec::new();
    for name in &names {
        let dir = NodeDir::open(&restore.data_root, name)?;
        if dir.is_used() {
            return Err(RestoreError::Used(dir.path().to_owned()));
        }
        dirs.push(dir);
    }
    if let Some(sibling) = sibling_with_other_digest(config, &restore.data_root) {
        return Err(RestoreError::OtherSibling(sibling));
    }
    let dirs: Vec<&NodeDir> = dirs.iter().collect();
    write_or_clean_up(&restore.file, config, &dirs, &manifest, other_id, printer).await?;
    Ok(Restored {
        hash,
        members: names,
    })
}

/// Returns the directory in `root` of a member that has a chain and would refuse one with the digest of this config.
fn sibling_with_other_digest(config: &Config, root: &Path) -> Option<PathBuf> {
    let mut others = DirSurvey::of_members(config, root)
        .into_iter()
        .filter(|survey| {
            let identity = survey
                .identity
                .filter(|identity| survey.is_used() && identity.has_chain());
            identity.is_some_and(|identity| identity.config_id() != Some(config.cluster_id()))
        });
    others.next().map(|survey| survey.path)
}

/// Restores a backup for a cluster that is about to start, and sets its genesis time. If a directory has a chain, the
/// backup was restored earlier, and nothing happens.
pub(in crate::node) async fn restore_for_start(
    file: &Path,
    config: &mut Config,
    dirs: &[&NodeDir],
    printer: &Printer,
) -> Result<(), RestoreError> {
    if let Some(used) = dirs.iter().find(|dir| dir.is_used()) {
        let has_chain = |dir: &&NodeDir| dir.path().join(FILE_NAME).exists();
        if dirs.iter().all(|dir| dir.rules().is_none()) && !dirs.iter().any(has_chain) {
            // A start that joined no cluster has left its log. There is no chain that could continue.
            return Err(RestoreError::Used(used.path().to_owned()));
        }
        printer.warning(&format!(
            "`{}` has a chain already, which continues: `{}` is not restored again",
            used.path().display(),
            file.display()
        ));
        return Ok(());
    }
    let (_, manifest) = check(file, printer)?;
    let other_id = adopt_spec(file, config, &manifest)?;
    write_or_clean_up(file, config, dirs, &manifest, other_id, printer).await
}

async fn write_or_clean_up(
    file: &Path,
    config: &Config,
    dirs: &[&NodeDir],
    manifest: &Manifest,
    other_id: Option<u64>,
    printer: &Printer,
) -> Result<(), RestoreError> {
    for dir in dirs {
        dir.begin_restoration()?;
    }
    if let Err(error) = write_dirs(file, config, dirs, manifest, other_id, printer).await {
        // The next restoration removes remaining files.
        let _ = dirs.iter().try_for_each(|dir| {
            dir.remove_restored()?;
            dir.end_restoration()
        });
        return Err(error);
    }
    // After an interruption either all directories can be started, or all can be restored again.
    for dir in dirs {
        dir.complete_restoration()?;
    }
    for dir in dirs {
        dir.end_restoration()?;
    }
    Ok(())
}

/// Gives the config the chain spec of the backup, or refuses a config for another chain. Settings that may change from
/// start to start follow the config from the first start on; see `start::settings`.
///
/// Returns the config's chain id if that is not the spec's. It may be the one in force, which only
/// the restored chain can show.
fn adopt_spec(
    path: &Path,
    config: &mut Config,
    manifest: &Manifest,
) -> Result<Option<u64>, RestoreError> {
    config.settle_genesis_time(manifest.rules.genesis.timestamp);
    keep_earlier_meaning(config, &manifest.rules);
    let asked_id = std::mem::replace(&mut config.chain.chain_id, manifest.rules.chain_id);
    if let Some(Difference { what, made, asked }) = difference(&manifest.rules, &config.chain) {
        return Err(RestoreError::OtherRules {
            path: path.to_owned(),
            config: config.name(),
            what,
            made,
            asked,
        });
    }
    let mut spec = ChainSpec {
        accounts: first_accounts(&config.chain, manifest),
        ..manifest.rules.clone()
    };
    follow_config(&mut spec, &config.chain);
    config.resumed = Some(Resumed {
        // Members with equal digests must execute the log with the same chain spec.
        config_id: config.digest_with(&spec),
        rules: Arc::new(spec),
    });
    Ok((asked_id != manifest.rules.chain_id).then_some(asked_id))
}

/// Returns the accounts of a config without those that only the config funds: the first start adds and funds these.
fn first_accounts(asked: &ChainSpec, manifest: &Manifest) -> Vec<DevAccount> {
    let is_first = |account: &&DevAccount| {
        let is_funded = |spec: &ChainSpec| spec.genesis.alloc.contains_key(&account.address);
        is_funded(&manifest.rules) || !is_funded(asked)
    };
    asked.accounts.iter().filter(is_first).cloned().collect()
}

async fn write_dirs(
    file: &Path,
    config: &Config,
    dirs: &[&NodeDir],
    manifest: &Manifest,
    other_id: Option<u64>,
    printer: &Printer,
) -> Result<(), RestoreError> {
    let position = LogPosition {
        term: manifest.log_term,
        index: manifest.log_index,
    };
    let mut progress = Progress::new(printer.clone(), "Restoring", dirs.len() as u64);
    let Some((first, others)) = dirs.split_first() else {
        return Ok(());
    };
    let chain = write_chain(file, config, first.path(), position)?;
    let in_force = chain.settings().chain_id;
    if let Some(asked) = other_id.filter(|asked| *asked != in_force) {
        return Err(RestoreError::OtherRules {
            path: file.to_owned(),
            config: config.name(),
            what: "chain id",
            made: in_force.to_string(),
            asked: asked.to_string(),
        });
    }
    record_restored(&chain, dirs);
    warn_of_tokens(&chain, printer);
    let random = chain.appendix().random_accounts.clone();
    drop(chain);
    progress.advance(1, manifest.blocks, 0);
    let written = first.path().join(FILE_NAME);
    for dir in others {
        let path = dir.path().join(FILE_NAME);
        let copy = || -> io::Result<()> {
            fs::copy(&written, &path)?;
            File::options().write(true).open(&path)?.sync_all()
        };
        copy().map_err(|source| RestoreError::Io {
            path: path.clone(),
            source,
        })?;
        progress.advance(1, 0, 0);
    }
    for dir in dirs {
        let path = dir.path().join("log");
        let mut log = DiskLog::<Tokio>::open(&path)?;
        let seeded = init_log_at(&mut log, position).await;
        seeded.map_err(|source| RestoreError::Io { path, source })?;
        let closed = tokio::task::spawn_blocking(move || {
            log.close();
            log.failure()
        });
        if let Ok(Some(failure)) = closed.await {
            return Err(RestoreError::Io {
                path: dir.path().to_owned(),
                source: io::Error::other(failure),
            });
        }
        store_keys(config, dir)?;
        if let Some(random) = &random {
            mnemonic::store(dir.path(), &random.mnemonic)?;
        }
        let spec = config.rules();
        settings::begin(&spec, &spec, dir.path());
        dir.claim(config, None)?;
    }
    progress.finish();
    Ok(())
}

/// Names the tokens of a backup, and says how to resume them.
fn warn_of_tokens(chain: &Chain, printer: &Printer) {
    let names: Vec<&str> = chain.tokens().iter().map(|token| &*token.name).collect();
    if !names.is_empty() {
        printer.warning(&format!(
            "the backup's tokens are suspended, because you may have revoked them since: {}. Once \
             the chain runs with `--anonymous`, resume each one with `praline token resume NAME`",
            names.join(", ")
        ));
    }
}

/// Writes the chain's store in a directory, closes it, and returns the chain.
fn write_chain(
    file: &Path,
    config: &Config,
    dir: &Path,
    position: LogPosition,
) -> Result<Chain, RestoreError> {
    let of_file = |source| RestoreError::File {
        path: file.to_owned(),
        source,
    };
    let archive = Archive::new(Arc::new(ChainStore::open(dir)?));
    let record = restored_record(position, &config.membership());
    let record = record.map_err(|source| RestoreError::Io {
        path: dir.to_owned(),
        source,
    })?;
    open(file)?.install(&archive, &record).map_err(of_file)?;
    let state_bytes = archive.stored_state_bytes()?;
    crate::node::memory::start_measuring(1);
    let memory = BUDGET.reserve_small_objects(User::Dumps, state_bytes);
    let _memory = memory.map_err(|shortage| RestoreError::TooLarge {
        path: file.to_owned(),
        state_mib: state_bytes.div_ceil(1 << 20),
        shortage,
    })?;
    // Recomputes the state's root.
    let stored = stored_chain(&config.rules(), &archive).map_err(|error| of_file(error.into()))?;
    match stored {
        Some((chain, _)) => Ok(chain),
        None => Err(of_file(BackupError::Empty)),
    }
}
