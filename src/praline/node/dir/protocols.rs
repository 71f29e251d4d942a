//! Stores the versions with which a member has last seen the others, once one of them has been older.

use super::data_dir::write_durably;
use crate::node::NodeError;
use praline_consensus::KnownProtocols;
use std::{fs, io, path::Path};

pub(super) const PROTOCOLS_FILE: &str = "protocols.json";

/// Reads the versions in a member's directory.
pub(super) fn read(dir: &Path) -> Result<KnownProtocols, NodeError> {
    let path = dir.join(PROTOCOLS_FILE);
    match fs::read(&path) {
        Ok(bytes) => serde_json::from_slice(&bytes).map_err(|error| NodeError::Identity {
            path,
            reason: error.to_string(),
        }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(KnownProtocols::default()),
        Err(error) => Err(NodeError::io("read", path)(error)),
    }
}

/// Stores the versions in a locked directory.
pub(super) fn store(dir: &Path, known: &KnownProtocols) -> Result<(), NodeError> {
    let bytes = serde_json::to_vec(known).unwrap_or_default();
    write_durably(&dir.join(PROTOCOLS_FILE), &bytes)
}

/// Notes that a directory of an earlier format is upgraded, while the other members may still run its version.
pub(super) fn note_upgrade(dir: &Path, format: u32) -> Result<(), NodeError> {
    let mut known = read(dir)?;
    // Each release has raised both numbers, and the format is one ahead.
    known.earlier = Some(format.saturating_sub(1));
    store(dir, &known)
}
