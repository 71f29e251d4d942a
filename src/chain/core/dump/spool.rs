//! Keeps the content of a dump outside the memory, between reading and loading it.
//!
//! A dump lists its accounts before its blocks, and anvil lists blocks in any order. A load needs
//! them in another order, and a compressed stream cannot be read out of order.

use super::DumpError;
use parking_lot::Mutex;
use praline_types::memory::{BUDGET, User};
use serde::{Serialize, de::DeserializeOwned};
use std::io::{self, Read, Seek, SeekFrom, Write};

/// The size up to which a [`Scratch`] should stay in memory.
pub const SCRATCH_MEMORY_BYTES: usize = 1 << 20;
/// The memory of a decoded record beside its bytes, as a multiple of them.
const DECODED_FACTOR: usize = 3;

/// An empty temporary file.
pub trait Scratch: Read + Write + Seek + Send {}

impl<T: Read + Write + Seek + Send> Scratch for T {}

/// The place of a record in a [`Spool`].
#[derive(Clone, Copy, Debug, Serialize, serde::Deserialize)]
pub(super) struct Place {
    start: u64,
    pub(super) length: usize,
}

/// Records that are appended once, and read in any order.
#[derive(derive_more::Debug)]
#[debug("Spool")]
pub(super) struct Spool(Mutex<Kept>);

enum Kept {
    InFile(Box<dyn Scratch>),
    /// A node without a directory keeps its whole chain in memory, too.
    InMemory(Vec<u8>),
}

impl Spool {
    pub(super) fn new(file: Option<Box<dyn Scratch>>) -> Self {
        let kept = file.map_or(Kept::InMemory(Vec::new()), Kept::InFile);
        Self(Mutex::new(kept))
    }

    pub(super) fn put_bytes(&self, bytes: &[u8]) -> Result<Place, DumpError> {
        let length = bytes.len();
        let start = match &mut *self.0.lock() {
            Kept::InFile(file) => file
                .seek(SeekFrom::End(0))
                .and_then(|start| file.write_all(bytes).map(|()| start))
                .map_err(DumpError::Scratch)?,
            Kept::InMemory(all) => {
                BUDGET.grow_buffer(all, length, usize::MAX, User::Dumps)?;
                all.extend_from_slice(bytes);
                (all.len() - length) as u64
            }
        };
        Ok(Place { start, length })
    }

    pub(super) fn bytes(&self, place: Place) -> Result<Vec<u8>, DumpError> {
        let _memory = BUDGET.reserve(User::Dumps, DECODED_FACTOR * place.length)?;
        self.read(place)
    }

    fn read(&self, Place { start, length }: Place) -> Result<Vec<u8>, DumpError> {
        match &mut *self.0.lock() {
            Kept::InFile(file) => {
                let mut bytes = vec![0; length];
                file.seek(SeekFrom::Start(start))
                    .and_then(|_| file.read_exact(&mut bytes))
                    .map_err(DumpError::Scratch)?;
                Ok(bytes)
            }
            Kept::InMemory(all) => Ok(all[start as usize..][..length].to_vec()),
        }
    }

    pub(super) fn put(&self, record: &impl Serialize) -> Result<Place, DumpError> {
        self.put_bytes(&postcard::to_vec(record).map_err(damaged)?)
    }

    pub(super) fn get<T: DeserializeOwned>(&self, place: Place) -> Result<T, DumpError> {
        postcard::from_bytes(&self.bytes(place)?).map_err(damaged)
    }

    /// Returns an entry of a load, whose reservation covers it. A refusal would interrupt the load.
    pub(super) fn get_entry<T: DeserializeOwned>(&self, place: Place) -> Result<T, DumpError> {
        postcard::from_bytes(&self.read(place)?).map_err(damaged)
    }
}

/// Returns the error for a record that does not come back as it was put.
pub(super) fn damaged(error: impl std::error::Error) -> DumpError {
    DumpError::Scratch(io::Error::other(error.to_string()))
}
