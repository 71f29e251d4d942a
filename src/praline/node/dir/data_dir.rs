//! Manages a member's data directory.
//!
//! ```text
//! ROOT/                 --data-dir, `.praline` beside the config, or a temporary directory
//!   node1/              one directory a member, mode 0700
//!     lock              held as long as a process uses the directory; the system releases it when the process ends
//!     cluster.json      the cluster's id, the digest of the config that it began with, its genesis time, and the key
//!                       of the directory's member: a copy of another member's directory has that member's votes
//!     rules.json        the initial chain spec, without keys
//!     settings.json     the settings of the last start (see `start::settings`)
//!     first-start.json  the fork that the first start has named (see `start::fork_flags`)
//!     protocols.json    the versions of the other members, once one of them has been older
//!     .gitignore        excludes the directory from repositories
//!     restoring         exists until a backup is restored completely (see `restore`)
//!     node.keys         the secret keys of all members, if `praline --nodes N` generated them (mode 0600)
//!     mnemonic          the phrase of `--mnemonic-random` (mode 0600)
//!     last-dump.json    the files that the member has loaded or dumped last
//!     …                 the files of `storage`
//! ```
//!
//! *Invariant.* A directory is written only while its lock is held.

pub(crate) use super::root::{DataRoot, TemporaryRoot};

use super::{
    atomic::{self, Access},
    first_start::FIRST_START_FILE,
    mnemonic::MNEMONIC_FILE,
    protocols::{self, PROTOCOLS_FILE},
    survey::{Content, DirSurvey},
};
use crate::{
    config::{Config, sync_name},
    node::NodeError,
};
use alloy::primitives::{B256, hex};
use praline_chain::Divergence;
use praline_consensus::ClusterId;
use praline_replica::backup::public_rules;
use praline_types::PublicKey;
use serde::{Deserialize, Serialize};
use std::{
    fs::{self, DirBuilder, File, TryLockError},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

/// The format of a whole directory. It is raised before anything is written that an older version must not open.
/// It is the protocol of the version that writes it, plus one: format 10 is that of 0.12.0.
const IDENTITY_FORMAT: u32 = 10;
pub(super) const IDENTITY_FILE: &str = "cluster.json";
/// The settings of the last start.
pub(crate) const SETTINGS_FILE: &str = "settings.json";
/// The record of the last dumps, for later starts and other members.
pub(crate) const LAST_DUMP_FILE: &str = "last-dump.json";
/// The file whose lock a working process holds.
pub(crate) const LOCK_FILE: &str = "lock";
/// The initial chain spec as JSON.
pub(crate) const RULES_FILE: &str = "rules.json";
/// The file that exists while a backup is being restored. It is empty until the directory is complete.
pub(super) const RESTORING_FILE: &str = "restoring";
pub(super) const RESTORED: &[u8] = b"complete";

/// The location of a member's data.
#[derive(Debug)]
pub(crate) enum DataLocation {
    /// In memory, until the process ends.
    Memory,
    /// In a directory.
    Disk(NodeDir),
}

impl DataLocation {
    /// Returns the directory, if there is one.
    pub(crate) fn path(&self) -> Option<&Path> {
        match self {
            Self::Memory => None,
            Self::Disk(dir) => Some(dir.path()),
        }
    }

    /// Returns the locked directory, if there is one.
    pub(crate) fn dir(&self) -> Option<&NodeDir> {
        match self {
            Self::Memory => None,
            Self::Disk(dir) => Some(dir),
        }
    }
}

/// Identifies the cluster of a member's directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Identity {
    pub(crate) format: u32,
    /// `None` before the member belongs to a cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) cluster_id: Option<ClusterId>,
    /// See [`Config::cluster_id`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) config_id: Option<B256>,
    /// The public key of the directory's member. Release 9bdc5ad does not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) member_key: Option<B256>,
    /// See [`Config::initial_members_digest`]. Release 9bdc5ad does not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) founders: Option<B256>,
    /// Whether the directory began with a backup.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_restored: bool,
    /// Whether version 0.3.0 or a later one began the chain, so that anvil's flags may prune it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_prunable: bool,
    /// Unix seconds.
    pub(crate) genesis_timestamp: u64,
}

/// The field that all formats have.
#[derive(Deserialize)]
struct Format {
    format: u32,
}

impl Identity {
    pub(crate) fn config_id(&self) -> Option<B256> {
        self.config_id.or(self.cluster_id)
    }

    /// Returns whether the member has joined a cluster or was restored. Otherwise its chain spec is not binding yet.
    pub(crate) fn has_chain(&self) -> bool {
        self.cluster_id.is_some() || self.is_restored
    }

    /// Stores it in a directory.
    fn write(&self, dir: &Path) -> Result<(), NodeError> {
        let text = serde_json::to_string_pretty(self).unwrap_or_default();
        write_durably(&dir.join(IDENTITY_FILE), text.as_bytes())
    }

    /// Reads the identity of a directory, if it has one.
    pub(crate) fn read(dir: &Path) -> Result<Option<Self>, NodeError> {
        let path = dir.join(IDENTITY_FILE);
        let text = match fs::read_to_string(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(NodeError::io("read", path)(error)),
        };
        let refuse = |reason| NodeError::Identity {
            path: path.clone(),
            reason,
        };
        // The format comes first, because newer ones may have other fields.
        let format: Format =
            serde_json::from_str(&text).map_err(|error| refuse(error.to_string()))?;
        if format.format > IDENTITY_FORMAT {
            return Err(NodeError::Newer {
                folder: dir.to_owned(),
                found: format.format,
                known: IDENTITY_FORMAT,
            });
        }
        let identity: Self =
            serde_json::from_str(&text).map_err(|error| refuse(error.to_string()))?;
        if identity.config_id().is_none() {
            return Err(refuse("it names no config".to_owned()));
        }
        Ok(Some(identity))
    }
}

/// Stores the key of a member that has started, if release 9bdc5ad has left it out.
pub(crate) fn add_key(dir: &Path, key: PublicKey) -> Result<(), NodeError> {
    match Identity::read(dir)? {
        Some(found) if found.member_key.is_none() => Identity {
            member_key: Some(B256::new(key.0)),
            ..found
        }
        .write(dir),
        _ => Ok(()),
    }
}

/// Stores the id of a member's cluster in its directory.
pub(crate) fn join(dir: &Path, cluster: ClusterId) -> Result<(), NodeError> {
    match Identity::read(dir)? {
        Some(found) if found.cluster_id != Some(cluster) => Identity {
            format: IDENTITY_FORMAT,
            cluster_id: Some(cluster),
            config_id: found.config_id(),
            ..found
        }
        .write(dir),
        _ => Ok(()),
    }
}

/// Stores both blocks of a divergence for a bug report.
pub(crate) fn write_divergence(divergence: &Divergence, dir: &Path) {
    let path = dir.join(format!("divergence-{}.json", divergence.number));
    match fs::write(&path, &divergence.report) {
        Ok(()) => tracing::error!("stored both blocks in {}", path.display()),
        Err(error) => tracing::error!("cannot store both blocks in {}: {error}", path.display()),
    }
}

/// The directory of one member, locked.
#[derive(Debug)]
pub(crate) struct NodeDir {
    path: PathBuf,
    _lock: File,
}

impl NodeDir {
    /// Creates the directory if necessary, and locks it.
    pub(crate) fn open(root: &Path, name: &str) -> Result<Self, NodeError> {
        let path = root.join(name);
        super::foreign::refuse_other_database(root)?;
        create_private_dir(&path)?;
        let lock_path = path.join(LOCK_FILE);
        let lock = File::options()
            .create(true)
            .truncate(false)
            .write(true)
            .open(&lock_path)
            .map_err(NodeError::io("create", &lock_path))?;
        match lock.try_lock() {
            Ok(()) => Ok(Self { path, _lock: lock }),
            Err(TryLockError::WouldBlock) => Err(NodeError::DataInUse(path)),
            Err(TryLockError::Error(error)) => Err(NodeError::io("lock", lock_path)(error)),
        }
    }

    /// Returns the directory.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Reads the directory's identity; `None` for a new directory.
    pub(crate) fn identity(&self) -> Result<Option<Identity>, NodeError> {
        Identity::read(&self.path)
    }

    /// Returns the initial chain spec, as JSON.
    pub(crate) fn rules(&self) -> Option<String> {
        fs::read_to_string(self.path.join(RULES_FILE)).ok()
    }

    /// Checks that the directory belongs to this config, and marks a new directory. `cluster` is the cluster's id where
    /// this process runs all members; otherwise they agree on one when they connect.
    pub(crate) fn claim(
        &self,
        config: &Config,
        cluster: Option<ClusterId>,
    ) -> Result<(), NodeError> {
        let survey = DirSurvey::read(&self.path)?;
        check_owner(config, &survey)?;
        self.mark(config, cluster, &survey)
    }

    /// Writes the identity and the chain spec where `survey` shows them missing, and upgrades the format.
    pub(crate) fn mark(
        &self,
        config: &Config,
        cluster: Option<ClusterId>,
        survey: &DirSurvey,
    ) -> Result<(), NodeError> {
        // The file may exist. A node also works without it.
        let _ = File::create_new(self.path.join(".gitignore"))
            .and_then(|mut file| file.write_all(b"*\n"));
        // Keep a stored key: a start with a wrong config must change nothing (see `check_key`).
        let found = survey.identity.unwrap_or_else(|| Identity {
            format: IDENTITY_FORMAT,
            cluster_id: None,
            config_id: Some(config.cluster_id()),
            member_key: own_key(config, &self.path),
            founders: Some(config.initial_members_digest()),
            is_restored: survey.content == Content::HalfRestored,
            is_prunable: config.history.is_new_chain,
            genesis_timestamp: config.chain.genesis.timestamp,
        });
        // A process that runs all members upgrades them together.
        if found.format < IDENTITY_FORMAT && cluster.is_none() {
            protocols::note_upgrade(&self.path, found.format)?;
        }
        let identity = Identity {
            format: IDENTITY_FORMAT,
            cluster_id: cluster.or(found.cluster_id),
            config_id: found.config_id(),
            ..found
        };
        if survey.identity != Some(identity) {
            identity.write(&self.path)?;
        }
        if survey.spec.is_some() {
            return Ok(());
        }
        let text = serde_json::to_string(&public_rules(&config.rules())).unwrap_or_default();
        write_durably(&self.path.join(RULES_FILE), text.as_bytes())
    }

    /// Returns whether it holds a chain, or the beginning of one. A chain that was restored, and has never been
    /// started, does not count.
    pub(crate) fn is_used(&self) -> bool {
        Content::of(&self.path) == Content::Used
    }

    /// Marks the directory as complete. The directories of a cluster are complete when all have this mark.
    pub(crate) fn complete_restoration(&self) -> Result<(), NodeError> {
        let path = self.path.join(RESTORING_FILE);
        sync_name(&path).map_err(NodeError::io("write", &path))?;
        write_durably(&path, RESTORED)
    }

    /// Marks the directory until [`NodeDir::end_restoration`], and removes the files of an interrupted restoration.
    pub(crate) fn begin_restoration(&self) -> Result<(), NodeError> {
        write_durably(&self.path.join(RESTORING_FILE), b"")?;
        self.remove_restored()
    }

    /// Removes the restored files.
    pub(crate) fn remove_restored(&self) -> Result<(), NodeError> {
        let log = self.path.join("log");
        if log.exists() {
            fs::remove_dir_all(&log).map_err(NodeError::io("remove", &log))?;
        }
        self.remove_chain()
    }

    /// Removes the chain and its spec. The identity is removed last, so that the next start repeats an interrupted
    /// removal.
    pub(super) fn remove_chain(&self) -> Result<(), NodeError> {
        let chain = praline_chain::disk::FILE_NAME;
        for name in [
            chain,
            FIRST_START_FILE,
            LAST_DUMP_FILE,
            MNEMONIC_FILE,
            PROTOCOLS_FILE,
            SETTINGS_FILE,
            RULES_FILE,
            IDENTITY_FILE,
        ] {
            let path = self.path.join(name);
            if path.exists() {
                let removed = fs::remove_file(&path).and_then(|()| sync_name(&path));
                removed.map_err(NodeError::io("remove", &path))?;
            }
        }
        Ok(())
    }

    /// Removes the mark, if there is one. All changes before it are durable first.
    pub(crate) fn end_restoration(&self) -> Result<(), NodeError> {
        let path = self.path.join(RESTORING_FILE);
        if !path.exists() {
            return Ok(());
        }
        let end = || {
            sync_name(&path)?;
            fs::remove_file(&path)?;
            sync_name(&path)
        };
        end().map_err(NodeError::io("remove", &path))
    }
}

/// Refuses a directory of another cluster, and the copy of another member's directory.
pub(crate) fn check_owner(config: &Config, survey: &DirSurvey) -> Result<(), NodeError> {
    let Some(found) = survey.identity else {
        return Ok(());
    };
    let (path, wanted) = (survey.path.clone(), config.cluster_id());
    if found.config_id() != Some(wanted) {
        return Err(NodeError::OtherCluster {
            path,
            config: config.name(),
            expected: short(wanted),
            found: found.config_id().map_or_default(short),
        });
    }
    let mut members = config.members.iter().map(|config| &config.member);
    let owner = members.find(|member| Some(B256::new(member.public_key.0)) == found.member_key);
    // Without an owner, the member has a new key (see `check_key`).
    match owner.filter(|_| found.member_key != own_key(config, &path)) {
        Some(other) => Err(NodeError::CopiedFolder {
            path,
            member: other.name.clone(),
        }),
        None => Ok(()),
    }
}

/// Returns the key of the member after which a directory is named.
fn own_key(config: &Config, dir: &Path) -> Option<B256> {
    let own = config.member_named(dir.file_name()?.to_str()?)?;
    Some(B256::new(own.member.public_key.0))
}

fn short(id: B256) -> String {
    hex::encode(&id[..4])
}

/// Creates a directory with mode 0700, and its missing parents.
pub(super) fn create_private_dir(path: &Path) -> Result<(), NodeError> {
    let mut builder = DirBuilder::new();
    builder.recursive(true);
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    let new: Vec<&Path> = path.ancestors().take_while(|dir| !dir.exists()).collect();
    let create = || -> io::Result<()> {
        builder.create(path)?;
        // Unless its parent is synced, a power loss can remove a new directory with all its synced files.
        new.into_iter().try_for_each(sync_name)
    };
    create().map_err(NodeError::io("create the directory", path))
}

/// Replaces a file of a member's directory atomically and durably.
pub(crate) fn write_durably(path: &Path, bytes: &[u8]) -> Result<(), NodeError> {
    atomic::write(path, bytes, Access::Default).map_err(NodeError::io("write", path))
}
