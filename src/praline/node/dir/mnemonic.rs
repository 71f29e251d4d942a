//! Stores the chain's random mnemonic in a member's directory, where a start reads it before it opens the chain.

use super::atomic::{self, Access};
use crate::node::NodeError;
use std::{fs, io, path::Path};

/// The file with the phrase, on one line.
pub(crate) const MNEMONIC_FILE: &str = "mnemonic";

/// Reads the phrase in a member's directory, if there is one.
pub(crate) fn read(dir: &Path) -> Result<Option<String>, NodeError> {
    let path = dir.join(MNEMONIC_FILE);
    match fs::read_to_string(&path) {
        Ok(text) => Ok(Some(text.trim().to_owned()).filter(|phrase| !phrase.is_empty())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(NodeError::io("read", path)(error)),
    }
}

/// Stores a phrase in a locked directory, for its owner alone.
pub(crate) fn store(dir: &Path, phrase: &str) -> Result<(), NodeError> {
    if read(dir)?.as_deref() == Some(phrase) {
        return Ok(());
    }
    let (path, line) = (dir.join(MNEMONIC_FILE), format!("{phrase}\n"));
    atomic::write(&path, line.as_bytes(), Access::Private).map_err(NodeError::io("write", &path))
}
