//! Keeps a copy of a user's file, as `FILE.kept-N`, before the file is replaced.

use super::{
    new_file::{replace, staging_path},
    user_file::{copy_access, linked_file},
};
use flate2::CrcReader;
use praline_chain::dump::DumpError;
use serde::{Deserialize, Serialize};
use std::{
    fs::File,
    io::{self, BufReader},
    path::{Path, PathBuf},
};

const READ_BYTES: usize = 256 << 10;

/// Identifies the content of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Checksum {
    bytes: u64,
    crc: u32,
}

impl Checksum {
    pub(crate) fn of(path: &Path) -> io::Result<Self> {
        let mut reader = CrcReader::new(BufReader::with_capacity(READ_BYTES, File::open(path)?));
        let bytes = io::copy(&mut reader, &mut io::sink())?;
        let crc = reader.crc().sum();
        Ok(Self { bytes, crc })
    }
}

/// Returns the names of a file's copies that exist, and the first free one.
fn names(path: &Path) -> io::Result<(Vec<PathBuf>, PathBuf)> {
    let file = linked_file(path);
    let (staged, _) = staging_path(&file)?;
    // In the temporary directory, other users could prepare a name that is easy to guess.
    let base = if staged.parent() == file.parent() {
        file
    } else {
        staged
    };
    let mut taken = Vec::new();
    loop {
        let name = base.with_added_extension(format!("kept-{}", taken.len() + 1));
        if name.symlink_metadata().is_err() {
            return Ok((taken, name));
        }
        taken.push(name);
    }
}

/// Returns the name for the next copy of a file.
pub(crate) fn free_name(path: &Path) -> io::Result<PathBuf> {
    Ok(names(path)?.1)
}

/// Copies a file, unless an earlier copy has the same content. Returns the copy's name.
pub(crate) fn keep(path: &Path) -> io::Result<PathBuf> {
    let (taken, free) = names(path)?;
    let content = Checksum::of(path)?;
    let is_equal = |copy: &PathBuf| copy.is_file() && Checksum::of(copy).ok() == Some(content);
    if let Some(copy) = taken.into_iter().find(is_equal) {
        return Ok(copy);
    }

    let copied = replace(&free, |out| {
        // The copy stays this user's if only root could give it the file's owner.
        let _ = copy_access(path, out.get_ref());
        io::copy(&mut File::open(path)?, out)?;
        Ok(())
    });
    match copied {
        Ok(()) => Ok(free),
        Err(DumpError::Write(error)) => Err(error),
        Err(error) => Err(io::Error::other(error)),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use std::fs;

    #[test]
    fn each_content_is_kept_once_and_outlives_an_overwrite() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("chain.json");
        for (content, number) in [("one", 1), ("two", 2), ("one", 1)] {
            fs::write(&file, content).unwrap();
            let kept = keep(&file).unwrap();
            assert_eq!(kept, dir.path().join(format!("chain.json.kept-{number}")));
            fs::write(&file, "overwritten").unwrap();
            assert_eq!(fs::read_to_string(kept).unwrap(), content);
        }
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 3);
    }
}
