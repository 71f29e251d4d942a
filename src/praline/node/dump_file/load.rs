//! Loads a dump at the start.
//!
//! *Invariants.* A dump is loaded into a new chain only, never over the chain of a data folder. It is read as a whole
//! before that, and loaded by one member: the one that made the chain's first request. The load stops when another
//! member or a client writes to the chain.

use super::{DumpFileError, DumpFiles, RETRY_PAUSE, TRIES_MAX, file_at, has_begun, wait_for_chain};
use crate::{
    node::{NodeError, last_dump::Stamp, load_mark::LoadMark},
    telemetry::Printer,
};
use flate2::read::GzDecoder;
use praline_chain::{Chain, Rejection, command::Write, dump::Dump, load::LoadPart};
use praline_replica::{
    api::{Backend, ReadError, WriteError},
    load::{LoadError, check, prepare},
};
use praline_types::task::block_in_place;
use std::{
    fs::File,
    io::{self, BufReader, Read as _},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};
use tokio::time::timeout;

/// The time for which a member without a readable dump waits for a running cluster. It is limited, because the dump may
/// be unreadable for all members.
const JOIN_LIMIT: Duration = Duration::from_secs(10);
/// The magic bytes of gzip (RFC 1952).
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// A dump in memory.
#[derive(Debug)]
pub(in crate::node) struct ReadDump {
    pub(super) path: PathBuf,
    /// The file when it was read.
    pub(super) stamp: Option<Stamp>,
    pub(super) parts: Vec<Arc<LoadPart>>,
    pub(super) blocks: usize,
    pub(super) accounts: usize,
}

/// The dump for data folders without a chain, if there is one.
pub(in crate::node) type FirstDump = Option<Result<ReadDump, DumpFileError>>;

/// The action for the dump at the start.
#[derive(Debug)]
pub(in crate::node) enum LoadPlan {
    /// There is none.
    None,
    /// Load it.
    Load(ReadDump),
    /// The chain has begun without it. The sentence tells the user.
    Skip(String),
}

impl DumpFiles {
    /// Returns the dump to load, if there is one.
    fn to_load(&self) -> Option<PathBuf> {
        let path = file_at(self.load.as_ref()?);
        (self.must_exist || path.exists()).then_some(path)
    }

    /// Reads the dump for a new chain, before any member runs: so no blocks are mined meanwhile.
    pub(in crate::node) async fn read(&self) -> FirstDump {
        Some(read(self.to_load()?).await)
    }

    /// Returns whether the chain began before this start. A new cluster waits for all its members, so its leader can have
    /// mined blocks only at the intervals since then.
    pub(super) fn is_older(&self, chain: &Chain) -> bool {
        let ran_ms = self.started.map_or(0, |start| start.elapsed().as_millis());
        let interval_ms = u128::from(chain.settings().interval_mining_ms);
        u128::from(chain.version()) > ran_ms.checked_div(interval_ms).unwrap_or_default()
    }

    /// Waits until the chain is older than this start, or another member or a client has written to it.
    async fn wait_until_in_use(&self, backend: &dyn Backend, mark: &LoadMark) {
        loop {
            let chain = wait_for_chain(backend).await;
            if chain.is_ok_and(|chain| self.is_older(&chain) || mark.is_taken(&chain)) {
                return;
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Decides whether the dump is loaded. The call precedes all other changes of the chain.
    pub(in crate::node) async fn plan(
        &self,
        backend: &dyn Backend,
        dump: FirstDump,
        mark: &mut LoadMark,
    ) -> Result<LoadPlan, NodeError> {
        let dump = match (dump, self.to_load()) {
            (Some(Ok(dump)), _) => {
                let chain = wait_for_chain(backend).await;
                let chain = chain.map_err(DumpFileError::from)?;
                if self.is_older(&chain) {
                    return Ok(LoadPlan::Skip(begun_without(&dump.path)));
                }
                dump
            }
            (Some(Err(error)), _) => {
                // A new cluster may mine blocks meanwhile, which must not keep the next start from loading the repaired file.
                mark.set(None)?;
                let joining = timeout(JOIN_LIMIT, self.wait_until_in_use(backend, mark));
                if joining.await.is_err() {
                    return Err(error.into());
                }
                let sentence = format!("{error}; the chain has begun, and does not need it");
                return Ok(LoadPlan::Skip(sentence));
            }
            (None, None) => return Ok(LoadPlan::None),
            (None, Some(path)) => {
                let chain = wait_for_chain(backend).await;
                let chain = chain.map_err(DumpFileError::from)?;
                let stamp = Stamp::of(&path).map_err(unreadable(&path))?;
                if has_begun(&chain) && !mark.is_repeated(stamp.as_ref(), &chain) {
                    return Ok(LoadPlan::Skip(format!(
                        "`{}` was not loaded: the data folder has a chain, which continues; use another folder to \
                         start from the dump",
                        path.display()
                    )));
                }
                read(path).await?
            }
        };
        mark.set(dump.stamp.clone())?;
        Ok(LoadPlan::Load(dump))
    }

    /// Loads the dump through a member, unless another one is faster.
    pub(in crate::node) async fn load_into(
        &self,
        backend: &dyn Backend,
        plan: LoadPlan,
        mark: &LoadMark,
        printer: &Printer,
    ) -> Result<(), DumpFileError> {
        let dump = match plan {
            LoadPlan::None => return Ok(()),
            LoadPlan::Load(dump) => dump,
            LoadPlan::Skip(sentence) => {
                printer.warning(&sentence);
                return Ok(());
            }
        };
        let path = dump.path;
        let failed = |source: LoadError| DumpFileError::Load {
            path: path.clone(),
            source: Box::new(source),
        };
        let chain = wait_for_chain(backend).await?;
        if !mark.is_taken(&chain) {
            block_in_place(|| check(&chain, &dump.parts)).map_err(|error| failed(error.into()))?;
        }
        for (index, part) in dump.parts.into_iter().enumerate() {
            let loaded = load_part(backend, &part, mark).await;
            let is_loaded = loaded.map_err(|error| failed(error.into()))?;
            if !is_loaded && index > 0 {
                return Err(DumpFileError::Overtaken(path.clone()));
            }
            if !is_loaded {
                printer.warning(&begun_without(&path));
                return Ok(());
            }
        }
        if let Some(stamp) = dump.stamp {
            self.last.lock().await.add(stamp);
        }
        printer.text(format!(
            "Loaded {} blocks and {} accounts from `{}`",
            dump.blocks,
            dump.accounts,
            path.display()
        ));
        Ok(())
    }
}

/// Says that another member or a client was faster than the dump.
fn begun_without(path: &Path) -> String {
    format!(
        "`{}` was not loaded: the chain has begun, by another member's dump, a fork or a client",
        path.display()
    )
}

/// Loads a part of a dump. Returns `false` if another member or a client has written to the chain, because the part could
/// remove that. A part whose write failed may still have taken effect, and is loaded again.
pub(super) async fn load_part(
    backend: &dyn Backend,
    part: &Arc<LoadPart>,
    mark: &LoadMark,
) -> Result<bool, WriteError> {
    let mut tries = 0;
    loop {
        let chain = wait_for_chain(backend).await;
        let chain = chain.map_err(|ReadError::Unavailable(fault)| fault)?;
        if mark.is_taken(&chain) {
            return Ok(false);
        }
        let write = Write::LoadFirst {
            part: Arc::clone(part),
            newest: chain.sessions().newest(),
        };
        match backend.write(write).await {
            Ok(_) => return Ok(true),
            // The part was checked before, so the chain has had another request: by a client, or for facts that a fork needs
            // for the part.
            Err(WriteError::Unavailable(_) | WriteError::Rejected(Rejection::InvalidValue(_)))
                if tries < TRIES_MAX =>
            {
                tries += 1;
                tokio::time::sleep(RETRY_PAUSE).await;
            }
            Err(error) => return Err(error),
        }
    }
}

fn unreadable(path: &Path) -> impl FnOnce(io::Error) -> DumpFileError + '_ {
    |source| DumpFileError::Read {
        path: path.to_owned(),
        source,
    }
}

/// Reads a dump, plain or compressed, and divides it into parts.
async fn read(path: PathBuf) -> Result<ReadDump, DumpFileError> {
    let of = path.clone();
    let work = move || -> Result<ReadDump, DumpFileError> {
        // A file that changes from now on is another one.
        let stamp = Stamp::of(&of).map_err(unreadable(&of))?;
        let mut file = BufReader::new(File::open(&of).map_err(unreadable(&of))?);
        let mut magic = [0; 2];
        let length = file.read(&mut magic).map_err(unreadable(&of))?;
        let whole = io::Read::chain(&magic[..length], file);
        let parsed = if magic == GZIP_MAGIC {
            Dump::read(BufReader::new(GzDecoder::new(whole)))
        } else {
            Dump::read(whole)
        };
        let read = |dump: Dump| Ok((prepare(&dump)?, dump.blocks(), dump.accounts()));
        let divided = parsed.map_err(LoadError::from).and_then(read);
        let (parts, blocks, accounts) = divided.map_err(|source| DumpFileError::Load {
            path: of.clone(),
            source: Box::new(source),
        })?;
        Ok(ReadDump {
            path: of,
            stamp,
            parts,
            blocks,
            accounts,
        })
    };
    match tokio::task::spawn_blocking(work).await {
        Ok(result) => result,
        Err(_) => Err(DumpFileError::Panicked(path)),
    }
}
