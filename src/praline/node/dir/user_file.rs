//! Finds out what a user's path names, so that writing there changes nothing but the content.

use std::{
    fs::{self, File},
    io::{self, Read, Write as _},
    path::{Path, PathBuf},
};

/// The most symbolic links that are followed in a row, as in Linux.
const LINKS_MAX: usize = 40;

/// Returns the file that a path names after following symbolic links. It need not exist yet.
pub(super) fn linked_file(path: &Path) -> PathBuf {
    let mut file = path.to_owned();
    for _ in 0..LINKS_MAX {
        match fs::read_link(&file) {
            Ok(next) if descriptor_of(&file).is_none() => file.set_file_name(next),
            _ => break,
        }
    }
    file
}

/// Returns the number of the open file that a path such as `/dev/fd/1` names.
fn descriptor_of(path: &Path) -> Option<u32> {
    let is_listed = ["/dev/fd", "/proc/self/fd"]
        .iter()
        .any(|dir| path.starts_with(dir));
    path.file_name()?
        .to_str()?
        .parse()
        .ok()
        .filter(|_| is_listed)
}

/// Returns whether a path names a pipe, a device or an open file such as `/dev/stdout`.
pub(crate) fn is_stream(path: &Path) -> bool {
    descriptor_of(&linked_file(path)).is_some()
        || fs::metadata(path).is_ok_and(|found| !found.is_file() && !found.is_dir())
}

/// Writes behind what a stream has had so far.
pub(crate) fn append_to_stream(path: &Path, mut content: impl Read) -> io::Result<()> {
    // A redirected output that is opened again has its own position, and later lines would
    // overwrite this content.
    let mut stream: Box<dyn io::Write> = match descriptor_of(&linked_file(path)) {
        Some(1) => Box::new(io::stdout().lock()),
        Some(2) => Box::new(io::stderr().lock()),
        _ => Box::new(File::options().append(true).open(path)?),
    };
    io::copy(&mut content, &mut stream)?;
    stream.flush()
}

/// Gives a new file the mode and the owner of the old one, if that exists.
pub(super) fn copy_access(old: &Path, new: &File) -> io::Result<()> {
    let Some(old) = fs::metadata(old).ok().filter(fs::Metadata::is_file) else {
        return Ok(());
    };
    new.set_permissions(old.permissions())?;
    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt as _, fchown};
        fchown(new, Some(old.uid()), Some(old.gid()))?;
    }
    Ok(())
}
