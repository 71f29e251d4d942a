//! Opens files that may hold keys or mnemonics, so that only their owner can read them.

use std::{
    fs::{File, OpenOptions},
    io,
    path::Path,
};

/// Opens a file. A new one is readable by its owner only (mode 0600).
pub fn open_private(options: &mut OpenOptions, path: &Path) -> io::Result<File> {
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(options, 0o600);
    options.open(path)
}

/// Creates a file, or empties the existing one and removes the access of other users.
pub fn create_private(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    let file = open_private(options.write(true).create(true).truncate(true), path)?;
    make_private(&file)?;
    Ok(file)
}

/// Opens a file for appending, and removes the access of other users if possible: the file may have another owner.
pub fn append_private(path: &Path) -> io::Result<File> {
    let file = open_private(File::options().create(true).append(true), path)?;
    let _ = make_private(&file);
    Ok(file)
}

/// Removes the access of other users from a regular file.
#[cfg_attr(not(unix), allow(unused_variables, clippy::unnecessary_wraps))]
fn make_private(file: &File) -> io::Result<()> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;
        let metadata = file.metadata()?;
        // Other kinds, such as `/dev/stdout`, belong to the system.
        if metadata.is_file() && metadata.permissions().mode() & 0o077 != 0 {
            file.set_permissions(std::fs::Permissions::from_mode(0o600))?;
        }
    }
    Ok(())
}

#[cfg(all(test, unix))]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;
    use std::{fs, os::unix::fs::PermissionsExt as _};

    #[test]
    fn new_and_replaced_files_are_private() {
        let dir = tempfile::tempdir().unwrap();
        let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        let (new, old) = (dir.path().join("new"), dir.path().join("old"));
        create_private(&new).unwrap();
        assert_eq!(mode(&new), 0o600);
        fs::write(&old, "readable").unwrap();
        fs::set_permissions(&old, fs::Permissions::from_mode(0o644)).unwrap();
        create_private(&old).unwrap();
        assert_eq!((mode(&old), fs::read(&old).unwrap()), (0o600, Vec::new()));
        let appended = dir.path().join("log");
        open_private(File::options().append(true).create(true), &appended).unwrap();
        assert_eq!(mode(&appended), 0o600);
    }

    #[test]
    fn an_existing_log_becomes_private_and_keeps_its_lines() {
        let log = tempfile::NamedTempFile::new().unwrap();
        fs::write(&log, "line").unwrap();
        fs::set_permissions(&log, fs::Permissions::from_mode(0o644)).unwrap();
        let metadata = append_private(log.path()).unwrap().metadata().unwrap();
        assert_eq!(metadata.permissions().mode() & 0o777, 0o600);
        assert_eq!(fs::read(&log).unwrap(), b"line");
    }
}
