//! Makes file names durable. Until its directory is synced, a synced file can still vanish in a power loss.

use std::{fs::File, io, path::Path};

/// Makes the name of the file or directory at `path` durable.
pub fn sync_name(path: &Path) -> io::Result<()> {
    // Other systems cannot open a directory.
    if cfg!(unix) {
        let dir = path
            .parent()
            .filter(|parent| !parent.as_os_str().is_empty());
        File::open(dir.unwrap_or(Path::new(".")))?.sync_all()?;
    }
    Ok(())
}
