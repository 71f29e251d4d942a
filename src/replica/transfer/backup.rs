//! Writes and reads backups: a chain as one stream of bytes for `praline backup`, `restore`, `replay` and `verify`.
//!
//! ```text
//! "PRALINE BACKUP 4\n"; earlier versions wrote 1, 2 or 3
//! frame: the manifest, JSON on one line: the chain spec, its head, the log index
//! frames: the archive's canonical snapshot (see `chain::archive`), pieces of at most 1 MiB, each with its own checksum
//! frame of length 0
//! Keccak-256 of everything before it, 32 bytes: the backup's hash
//!
//! frame = length: u32 big-endian, bytes
//! ```
//!
//! *Invariants.* Equal chains at equal log indexes give equal bytes on every node, because parts that differ between
//! nodes are left out and created again: the indexes of blocks and the record of the consensus. Named chains are
//! copied as the node stores them, so their bytes differ. Memory holds only a few
//! chunks at a time. A backup's only readable secret is a random mnemonic, which no config has. Clients' keys are
//! encrypted (`chain::keyring`). A truncated or changed backup is detected before it is used. Files and sockets do not
//! belong here.

use crate::chains::cluster_id_of;
use crate::snapshot::{StartError, WireStored, load};
use alloy::primitives::{B256, Keccak256};
use praline_chain::{
    Chain, CheckpointError, CheckpointSummary,
    appendix::identity::Instance,
    archive::{Archive, ArchiveSnapshot, Nest, StoreError},
    catalogue::Catalogue,
    spec::ChainSpec,
    with_suspended_tokens, without_plain_keys,
};
use praline_consensus::AppliedState;
use praline_types::{LogIndex, LogPosition, Term};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    io::{self, Read},
    iter,
    sync::Arc,
};

const MAGIC: &[u8; 17] = b"PRALINE BACKUP 4\n";
const OLDEST_MAGIC: &[u8; 17] = b"PRALINE BACKUP 1\n";
/// The oldest backups that may hold named chains.
const MAGIC_WITH_CHAINS: &[u8; 17] = b"PRALINE BACKUP 3\n";
/// The magic bytes of a backup of any version.
pub const FILE_BEGINNING: &[u8; 14] = b"PRALINE BACKUP";
const HASH_BYTES: usize = 32;
/// The size of the largest chunk.
const FRAME_BYTES_MAX: usize = 1 << 20;
/// The size of the largest manifest. A genesis state may have many accounts.
const MANIFEST_BYTES_MAX: usize = 256 << 20;

/// The description of a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Manifest {
    /// The last log entry in the backup.
    pub log_index: LogIndex,
    /// The term of that entry.
    pub log_term: Term,
    /// The hash of the first block.
    pub genesis_hash: B256,
    /// The number of the last block.
    pub head_number: u64,
    /// The hash of the last block.
    pub head_hash: B256,
    /// The number of blocks, with the genesis block and pruned ones.
    pub blocks: u64,
    /// The chain spec, without the dev accounts and their keys.
    pub rules: ChainSpec,
}

/// The error of creating or using a backup.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The node has not stored anything yet.
    #[error("the node has not stored anything yet; try again later")]
    Empty,
    /// The file is of another kind.
    #[error("not a Praline backup (bad magic bytes)")]
    NotABackup,
    /// The file is truncated.
    #[error("the backup is truncated; create or copy it again")]
    Truncated,
    /// The hash at the end does not match the content.
    #[error(
        "the backup was changed or cut short: its hash is {found}, but {written} is written at its end"
    )]
    Changed {
        /// The hash of the content.
        found: B256,
        /// The hash at the end.
        written: B256,
    },
    /// The backup is complete, but its content is not valid.
    #[error("the backup cannot be decoded ({0}); use the version of Praline that created it")]
    Malformed(String),
    /// The chain in the backup is not valid.
    #[error(transparent)]
    Chain(#[from] CheckpointError),
    /// The archive failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The chain in the backup cannot start.
    #[error(transparent)]
    Start(#[from] StartError),
    /// The file or connection failed.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Returns a chain spec without the accounts' keys. The result is equal on all nodes, and public.
pub fn public_rules(spec: &ChainSpec) -> ChainSpec {
    ChainSpec {
        accounts: Vec::new(),
        ..spec.clone()
    }
}

/// Returns a backup in chunks. It has all entries applied before this call. `spec` is the configured chain spec, also
/// on a fork.
///
/// With the id of the chain's cluster, a restored chain keeps its [instance id](Chain::instance_id).
pub fn backup(
    snapshot: &ArchiveSnapshot,
    spec: &ChainSpec,
    cluster: Option<B256>,
) -> Result<impl Iterator<Item = io::Result<Vec<u8>>> + Send + use<>, BackupError> {
    let checkpoint = snapshot.checkpoint()?.ok_or(BackupError::Empty)?;
    let (stored, _) = WireStored::decode(&checkpoint).map_err(malformed)?;
    let position = stored.applied_state().position.unwrap_or_default();
    let summary = CheckpointSummary::read(&stored.chain)?;
    let head = &summary.head.header;
    let first = summary.fork_number.unwrap_or(spec.genesis.number);
    let manifest = Manifest {
        log_index: position.index,
        log_term: position.term,
        genesis_hash: summary.genesis,
        head_number: head.number,
        head_hash: summary.head.hash,
        blocks: (head.number - first) + 1,
        rules: public_rules(spec),
    };
    let manifest = serde_json::to_vec(&manifest).map_err(malformed)?;
    let chain = portable(&snapshot.whole_checkpoint(&stored.chain)?, cluster)?;
    let catalogue = Catalogue::read(&chain)?;
    let listed = move |number| {
        catalogue
            .as_ref()
            .is_some_and(|catalogue| catalogue.get(number).is_some())
    };
    let chunks = snapshot.backup_chunks(
        WireStored::portable(position, chain),
        listed,
        move |number, stored| portable_named(stored, cluster.map(|id| cluster_id_of(id, number))),
    )?;
    Ok(sealed(*MAGIC, manifest, chunks))
}

/// Returns a chain's checkpoint without readable keys, and with what it needs in another cluster.
fn portable(chain: &[u8], cluster: Option<B256>) -> Result<Vec<u8>, CheckpointError> {
    let chain = without_plain_keys(chain)?;
    match cluster {
        Some(cluster) => Instance::carry(&chain, cluster),
        None => Ok(chain),
    }
}

/// Does the same within the stored checkpoint of a named chain.
fn portable_named(stored: &[u8], cluster: Option<B256>) -> Result<Vec<u8>, StoreError> {
    let damaged = |error: &dyn std::fmt::Display| {
        StoreError::Backend(format!("a named chain cannot be read: {error}"))
    };
    let (wire, _) = WireStored::decode(stored).map_err(|error| damaged(&error))?;
    let chain = portable(&wire.chain, cluster).map_err(|error| damaged(&error))?;
    Ok(WireStored::encoded(
        wire.applied_state().position,
        Vec::new(),
        chain,
    ))
}

/// Frames the chunks and appends their hash.
fn sealed(
    magic: [u8; MAGIC.len()],
    manifest: Vec<u8>,
    chunks: impl Iterator<Item = io::Result<Vec<u8>>> + Send,
) -> impl Iterator<Item = io::Result<Vec<u8>>> + Send {
    let mut hasher = Keccak256::new();
    let mut ended = false;
    let frames = iter::once(Ok(manifest))
        .chain(chunks)
        .map(|chunk| chunk.map(|chunk| frame(&chunk)));
    let pieces = iter::once(Ok(magic.to_vec()))
        .chain(frames)
        .chain(iter::once(Ok(frame(&[]))));
    let mut pieces = pieces.map(Some).chain(iter::once(None));
    iter::from_fn(move || {
        if ended {
            return None;
        }
        match pieces.next()? {
            Some(Ok(piece)) => {
                hasher.update(&piece);
                Some(Ok(piece))
            }
            Some(Err(error)) => {
                // A backup without its hash is not valid.
                ended = true;
                Some(Err(error))
            }
            None => {
                ended = true;
                Some(Ok(hasher.clone().finalize().to_vec()))
            }
        }
    })
}

fn frame(content: &[u8]) -> Vec<u8> {
    let mut frame = (content.len() as u32).to_be_bytes().to_vec();
    frame.extend_from_slice(content);
    frame
}

/// Hashes a backup's bytes, and checks at the end that they are complete.
#[derive(Debug)]
pub struct BackupHasher {
    hasher: Keccak256,
    /// The last bytes so far, which may be the hash.
    tail: Vec<u8>,
    has_magic: bool,
    bytes: u64,
}

impl Default for BackupHasher {
    fn default() -> Self {
        Self {
            hasher: Keccak256::new(),
            tail: Vec::new(),
            has_magic: true,
            bytes: 0,
        }
    }
}

impl BackupHasher {
    /// Adds bytes.
    pub fn update(&mut self, bytes: &[u8]) {
        let already = usize::try_from(self.bytes).unwrap_or(usize::MAX);
        if let Some(due) = FILE_BEGINNING.get(already..) {
            let common = due.len().min(bytes.len());
            self.has_magic &= due[..common] == bytes[..common];
        }
        self.bytes += bytes.len() as u64;
        self.tail.extend_from_slice(bytes);
        let over = self.tail.len().saturating_sub(HASH_BYTES);
        self.hasher.update(&self.tail[..over]);
        self.tail.drain(..over);
    }

    /// Returns the hash of a complete backup.
    pub fn finish(self) -> Result<B256, BackupError> {
        if !self.has_magic {
            return Err(BackupError::NotABackup);
        }
        let written = B256::try_from(&self.tail[..]).map_err(|_| BackupError::Truncated)?;
        let found = self.hasher.finalize();
        if found == written {
            Ok(found)
        } else {
            Err(BackupError::Changed { found, written })
        }
    }
}

/// Reads a backup whose hash has been checked with [`BackupHasher`].
#[derive(Debug)]
pub struct BackupReader<R> {
    input: R,
    manifest: Manifest,
    ended: bool,
    may_have_chains: bool,
}

impl<R: Read> BackupReader<R> {
    /// Reads the magic bytes and the manifest.
    pub fn open(mut input: R) -> Result<Self, BackupError> {
        let mut magic = [0; MAGIC.len()];
        read_exact(&mut input, &mut magic)?;
        if !magic.starts_with(FILE_BEGINNING) {
            return Err(BackupError::NotABackup);
        }
        if !(*OLDEST_MAGIC..=*MAGIC).contains(&magic) {
            return Err(malformed("a newer version has written it"));
        }
        let manifest = read_frame(&mut input, MANIFEST_BYTES_MAX)?;
        let manifest = serde_json::from_slice(&manifest).map_err(malformed)?;
        Ok(Self {
            input,
            manifest,
            ended: false,
            may_have_chains: magic >= *MAGIC_WITH_CHAINS,
        })
    }

    /// Returns the manifest.
    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    /// Replaces the content of an archive with the backup's chain, whose tokens it suspends.
    /// `record` is the record of the consensus for this node.
    pub fn install(self, archive: &Archive, record: &[u8]) -> Result<(), BackupError> {
        let position = self.position();
        let record = record.to_vec();
        let chunks = self.map(|chunk| chunk.map_err(into_io));
        archive.install_canonical(chunks, move |checkpoint| {
            let (stored, _) = WireStored::decode(&checkpoint)
                .map_err(|error| StoreError::DamagedSnapshot(error.to_string()))?;
            let chain = with_suspended_tokens(&stored.chain)
                .map_err(|error| StoreError::DamagedSnapshot(error.to_string()))?;
            Ok(WireStored::encoded(Some(position), record.clone(), chain))
        })?;
        Ok(())
    }

    /// Returns the number of the newest block of each named chain, by name. This reads the rest of the backup.
    pub fn named_heads(self) -> Result<BTreeMap<String, u64>, BackupError> {
        let (mut catalogue, mut heads, first) =
            (None, BTreeMap::new(), self.manifest.rules.genesis.number);
        if self.may_have_chains {
            for checkpoint in Nest::checkpoints(self.map(|chunk| chunk.map_err(into_io))) {
                let (number, stored) = checkpoint?;
                let chain = WireStored::decode(&stored).map_err(malformed)?.0.chain;
                match number {
                    Some(number) => drop(
                        heads.insert(number, CheckpointSummary::read(&chain)?.head.header.number),
                    ),
                    None => catalogue = Catalogue::read(&chain)?,
                }
            }
        }
        let listings = catalogue.iter().flat_map(|catalogue| catalogue.iter());
        Ok(listings
            .filter(|(_, listing)| listing.is_published)
            .map(|(number, listing)| (listing.name.clone(), *heads.get(&number).unwrap_or(&first)))
            .collect())
    }

    /// Returns the last log position in the backup.
    pub fn position(&self) -> LogPosition {
        LogPosition {
            term: self.manifest.log_term,
            index: self.manifest.log_index,
        }
    }
}

impl<R: Read> Iterator for BackupReader<R> {
    type Item = Result<Vec<u8>, BackupError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.ended {
            return None;
        }
        let frame = read_frame(&mut self.input, FRAME_BYTES_MAX);
        match frame {
            Ok(frame) if frame.is_empty() => {
                self.ended = true;
                None
            }
            Ok(frame) => Some(Ok(frame)),
            Err(error) => {
                self.ended = true;
                Some(Err(error))
            }
        }
    }
}

/// Returns the stored chain and its position in the log; `None`: the archive is empty.
pub fn stored_chain(
    spec: &Arc<ChainSpec>,
    archive: &Archive,
) -> Result<Option<(Chain, AppliedState)>, StartError> {
    let loaded = load(spec, archive)?;
    Ok(loaded.map(|(chain, stored, _)| (chain, stored)))
}

/// Returns a named chain of a stored main chain with its archive; `None` if nothing of it is stored.
pub fn stored_named_chain(
    main: &Chain,
    archive: &Archive,
    number: u64,
) -> Result<Option<(Chain, Archive)>, StartError> {
    let Some(listing) = main.catalogue().get(number) else {
        return Ok(None);
    };
    let own = Archive::new(archive.nest().store(number)?);
    let loaded = load(&Arc::new(listing.spec(main.configured_spec())), &own)?;
    Ok(loaded.map(|(chain, ..)| (chain, own)))
}

fn read_frame(input: &mut impl Read, limit: usize) -> Result<Vec<u8>, BackupError> {
    let mut length = [0; 4];
    read_exact(input, &mut length)?;
    let length = u32::from_be_bytes(length) as usize;
    if length > limit {
        return Err(malformed(format!(
            "a chunk has {length} bytes, and the limit is {limit}"
        )));
    }
    // The length may be wrong, so the buffer grows with the input.
    let mut frame = Vec::new();
    input.take(length as u64).read_to_end(&mut frame)?;
    if frame.len() < length {
        return Err(BackupError::Truncated);
    }
    Ok(frame)
}

fn read_exact(input: &mut impl Read, bytes: &mut [u8]) -> Result<(), BackupError> {
    input.read_exact(bytes).map_err(|error| match error.kind() {
        io::ErrorKind::UnexpectedEof => BackupError::Truncated,
        _ => BackupError::Io(error),
    })
}

fn into_io(error: BackupError) -> io::Error {
    match error {
        BackupError::Io(error) => error,
        error => io::Error::new(io::ErrorKind::InvalidData, error),
    }
}

fn malformed(problem: impl std::fmt::Display) -> BackupError {
    BackupError::Malformed(problem.to_string())
}

#[cfg(test)]
mod tests;
