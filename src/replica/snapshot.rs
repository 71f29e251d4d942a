//! Encodes snapshots of the archive for peers, and the data beside the chain in a checkpoint. Loads the stored chain.

use crate::chains::ChainSet;
use alloy::primitives::Bytes;
use praline_chain::{
    Chain, ChainPoint, CheckpointError, Positions,
    archive::{Archive, ArchiveSnapshot, Batch, Checkpoint, Retention, Store, StoreError},
    spec::ChainSpec,
};
use praline_consensus::{AppliedState, SnapshotSource};
use praline_types::{
    LogPosition,
    failpoint::{self, Failpoint},
    task::block_in_place,
};
use serde::{Deserialize, Serialize};
use std::{io, sync::Arc};

/// The error of loading a stored chain.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The stored chain is not valid.
    #[error(transparent)]
    Checkpoint(#[from] CheckpointError),
    /// The archive failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The data beside the stored chain is not valid.
    #[error(
        "the stored chain cannot be read ({0}). If a majority of the other members runs, remove this node's data directory \
         and start the node again: the chain is recovered from them. Otherwise keep the directory and restore a backup"
    )]
    Malformed(String),
}

/// The encoded chain with its log record.
#[derive(Debug)]
pub(crate) struct StoredChain {
    pub(crate) chain: Arc<Chain>,
    pub(crate) stored: AppliedState,
    pub(crate) positions: Positions,
    /// The named chains, if this is the main chain. They are flushed before it.
    pub(crate) chains: Option<Arc<ChainSet>>,
}

/// The wire form of a checkpoint. New fields belong at the end of [`Trailer`]: release 9bdc5ad writes none, and ignores
/// them.
#[derive(Serialize, Deserialize)]
pub(crate) struct WireStored {
    position: Option<LogPosition>,
    record: Vec<u8>,
    /// Has the wire form of a `Vec<u8>`, but is copied as a whole.
    pub(crate) chain: Bytes,
}

/// The data behind a [`WireStored`], except in a backup.
#[derive(Default, Serialize, Deserialize)]
struct Trailer {
    positions: Vec<ChainPoint>,
}

impl WireStored {
    /// Encodes a checkpoint.
    pub(super) fn encoded(
        position: Option<LogPosition>,
        record: Vec<u8>,
        chain: Vec<u8>,
    ) -> Vec<u8> {
        let wire = Self {
            position,
            record,
            chain: chain.into(),
        };
        // Encoding to memory cannot fail. An empty checkpoint would be refused at the next start.
        postcard::to_vec(&wire).unwrap_or_default()
    }

    /// Decodes a checkpoint and the positions of its chain.
    pub(crate) fn decode(
        bytes: &[u8],
    ) -> Result<(Self, Positions), praline_consensus::DecodeError> {
        let (wire, rest) = postcard::take_from_bytes::<Self>(bytes)?;
        let trailer = if rest.is_empty() {
            Trailer::default()
        } else {
            postcard::from_bytes(rest)?
        };
        Ok((wire, trailer.positions.into_iter().collect()))
    }

    /// Encodes a checkpoint without the record of the consensus, which names the members of one cluster.
    pub(super) fn portable(position: LogPosition, chain: Vec<u8>) -> Vec<u8> {
        Self::encoded(Some(position), Vec::new(), chain)
    }

    /// Returns the position of the checkpoint in the log.
    pub(crate) fn applied_state(&self) -> AppliedState {
        AppliedState {
            position: self.position,
            record: self.record.clone(),
        }
    }
}

impl Checkpoint for StoredChain {
    fn encode(&self) -> Vec<u8> {
        self.around(self.chain.encode())
    }

    fn encode_without_parts(&self) -> Vec<u8> {
        self.around(self.chain.encode_without_parts())
    }

    fn write_parts(&self, store: &dyn Store, batch: &mut Batch) -> Result<(), StoreError> {
        if let (Some(chains), Some(at)) = (&self.chains, self.stored.position) {
            chains.flush(self.chain.catalogue(), at.index, batch)?;
        }
        self.chain.write_parts(store, batch)
    }

    fn retention(&self) -> Option<&dyn Retention> {
        self.chain.retention()
    }
}

impl StoredChain {
    /// Returns the checkpoint of a chain that no entry has made.
    pub(crate) fn unapplied(chain: Arc<Chain>, positions: Positions) -> Self {
        Self {
            chain,
            stored: AppliedState::default(),
            positions,
            chains: None,
        }
    }

    /// Returns the checkpoint around an encoded chain.
    fn around(&self, chain: Vec<u8>) -> Vec<u8> {
        let bytes = WireStored::encoded(self.stored.position, self.stored.record.clone(), chain);
        let trailer = Trailer {
            positions: self.positions.to_list(),
        };
        postcard::serialize_with_flavor(&trailer, bytes).unwrap_or_default()
    }
}

/// Returns the stored chain, its position in the log, and its earlier positions.
pub(crate) fn load(
    spec: &Arc<ChainSpec>,
    archive: &Archive,
) -> Result<Option<(Chain, AppliedState, Positions)>, StartError> {
    let Some((state, checkpoint)) = archive.load()? else {
        return Ok(None);
    };
    let (wire, mut positions) = WireStored::decode(&checkpoint)
        .map_err(|error| StartError::Malformed(error.to_string()))?;
    let chain = Chain::restore(spec.clone(), &wire.chain, state, archive)?;
    let stored = wire.applied_state();
    if let Some(at) = stored.position {
        // Release 9bdc5ad and backups store no earlier positions.
        positions.put(ChainPoint {
            index: at.index,
            position: chain.position(),
        });
    }
    Ok(Some((chain, stored, positions)))
}

/// Flushes the archive, and returns a snapshot of it with its position: `begun`, or that of an entry applied since.
pub(crate) fn take(
    archive: &Archive,
    begun: AppliedState,
) -> Result<(AppliedState, Arc<dyn SnapshotSource>), StartError> {
    if !failpoint::is_enabled(Failpoint::CheckpointNotFlushed) {
        archive.flush()?;
    }
    let snapshot = archive.snapshot()?;
    let stored = snapshot
        .checkpoint()?
        .map(|bytes| WireStored::decode(&bytes));
    let stored = stored.transpose();
    let stored = stored.map_err(|error| StartError::Malformed(error.to_string()))?;
    let index = |state: &AppliedState| state.position.map(|at| at.index);
    let stored = stored.map(|(wire, _)| wire.applied_state());
    let later = stored.filter(|stored| index(stored) > index(&begun));
    Ok((later.unwrap_or(begun), Arc::new(PeerSnapshot(snapshot))))
}

/// A snapshot of the archive for a peer.
#[derive(Debug)]
struct PeerSnapshot(ArchiveSnapshot);

impl SnapshotSource for PeerSnapshot {
    fn chunks(&self) -> io::Result<Box<dyn Iterator<Item = io::Result<Vec<u8>>> + Send>> {
        let Some(stored) = self.0.checkpoint().map_err(io::Error::other)? else {
            return self.0.chunks();
        };
        let (mut wire, trailer) =
            postcard::take_from_bytes::<WireStored>(&stored).map_err(io::Error::other)?;
        let whole = block_in_place(|| self.0.whole_checkpoint(&wire.chain));
        wire.chain = whole.map_err(io::Error::other)?.into();
        let mut checkpoint = postcard::to_vec(&wire).map_err(io::Error::other)?;
        checkpoint.extend_from_slice(trailer);
        self.0.peer_chunks(checkpoint)
    }
}
