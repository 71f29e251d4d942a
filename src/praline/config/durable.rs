//! Makes file names durable. Until its directory is synced, a synced file can still vanish in a power loss.

use praline_types::volatile::is_volatile;
use std::{fs::File, io, path::Path};

/// Makes the content of the file at `path` durable.
pub(crate) fn sync_content(file: &File, path: &Path) -> io::Result<()> {
    if is_volatile(path) {
        Ok(())
    } else {
        file.sync_all()
    }
}

/// Makes the name of the file or directory at `path` durable.
pub(crate) fn sync_name(path: &Path) -> io::Result<()> {
    // Other systems cannot open a directory.
    if cfg!(unix) && !is_volatile(path) {
        let dir = path
            .parent()
            .filter(|parent| !parent.as_os_str().is_empty());
        File::open(dir.unwrap_or(Path::new(".")))?.sync_all()?;
    }
    Ok(())
}
