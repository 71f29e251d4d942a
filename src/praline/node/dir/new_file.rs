//! Replaces a user's file, such as a dump, in two steps: the caller decides about the old file in between.
//!
//! *Invariants.* The new file is written beside the old one, synced, and then renamed atomically.
//! Where that is impossible, because the old file is a mount point or its directory is not
//! writable, the old file is overwritten from a complete copy. That copy is kept if this fails. A
//! symbolic link stays, and the file that it names is replaced. The file keeps its mode and its
//! owner. A pipe or a device is never replaced, and gets the content once that is complete.

use super::{
    atomic::{Access, TempFile},
    user_file::{append_to_stream, copy_access, is_stream, linked_file},
};
use crate::config::sync_name;
use praline_chain::dump::DumpError;
use std::{
    fs::{self, File},
    hash::{BuildHasher as _, RandomState},
    io::{self, BufWriter},
    path::{Path, PathBuf},
    sync::LazyLock,
};

/// Makes the temporary names of this process. Other processes may write the same file, and process ids are not unique
/// across containers.
static NAMES: LazyLock<RandomState> = LazyLock::new(RandomState::new);

/// The extension of a file that is being written.
const UNFINISHED: &str = "unfinished";

/// A complete file that has not replaced the old one yet. It is removed on drop.
#[derive(Debug)]
pub(crate) struct NewFile {
    /// The temporary name.
    pub(crate) path: PathBuf,
    /// The file to replace.
    pub(crate) target: PathBuf,
    /// Whether it lies beside the old file and has its owner, so that it can take its place.
    may_be_renamed: bool,
}

impl NewFile {
    /// Writes a file beside the one that it will replace, and makes its content durable.
    pub(crate) fn write(
        target: &Path,
        write: impl FnOnce(&mut BufWriter<File>) -> Result<(), DumpError>,
    ) -> Result<Self, DumpError> {
        let old = linked_file(target);
        let (path, access) = staging_path(&old)?;
        let unfinished = path.with_added_extension(UNFINISHED);
        let temp = loop {
            let temp = TempFile::create(unfinished.clone(), access)?;
            // The lock ends with the process. Where the file system has none, no leftover is removed.
            let _ = temp.file().lock();
            // Until it was locked, another process may have taken it for a leftover.
            if unfinished.try_exists()? {
                break temp;
            }
        };
        // Overwriting keeps an owner that this process may not set.
        let may_be_renamed = path.parent() == old.parent()
            && !is_stream(&old)
            && (copy_access(&old, temp.file()).is_ok()
                || File::options().write(true).open(&old).is_err());
        let mut out = BufWriter::new(temp.file().try_clone()?);
        write(&mut out)?;
        let file = out.into_inner().map_err(io::IntoInnerError::into_error)?;
        file.sync_all()?;
        // A pipe waits for its reader, and callers let a signal interrupt only this step.
        if is_stream(&old) {
            append_to_stream(&old, File::open(&unfinished)?)?;
        }
        // Only a complete file may replace an earlier one that was kept after a failed move.
        temp.rename(&path)?;
        let target = target.to_owned();
        Ok(Self {
            path,
            target,
            may_be_renamed,
        })
    }

    /// Moves the file to its final path. A stream already has the content.
    pub(crate) fn put(&self) -> io::Result<()> {
        let file = linked_file(&self.target);
        if self.may_be_renamed {
            self.put_after(fs::rename(&self.path, file))
        } else if is_stream(&file) {
            Ok(())
        } else {
            copy(&self.path, &file)
        }
    }

    /// Handles the result of the rename, and syncs the directory.
    fn put_after(&self, renamed: io::Result<()>) -> io::Result<()> {
        renamed.or_else(|error| match error.kind() {
            // A file that is a mount point (`docker run -v FILE:FILE`) can only be overwritten.
            io::ErrorKind::ResourceBusy => copy(&self.path, &self.target),
            // Never overwrite otherwise: the old file may be a hard link to a user's copy.
            _ => Err(error),
        })?;
        sync_name(&linked_file(&self.target))
    }

    /// Runs `steps`, which move the file. If they fail, the file is kept, and the error names it.
    pub(crate) fn finish<T>(self, steps: impl FnOnce(&Self) -> io::Result<T>) -> io::Result<T> {
        steps(&self).map_err(|error| {
            let (kind, path) = (error.kind(), self.path.display());
            let error = io::Error::new(kind, format!("{error}; the new content is in `{path}`"));
            // Its drop would remove the file.
            std::mem::forget(self);
            error
        })
    }
}

impl Drop for NewFile {
    fn drop(&mut self) {
        // After a successful rename, the temporary file no longer exists.
        let _ = fs::remove_file(&self.path);
    }
}

/// Checks that a new file can be written at this path.
pub(crate) fn check_target(target: &Path) -> io::Result<()> {
    // The path of an existing directory has had a file name appended, so this directory does not exist.
    if target.as_os_str().as_encoded_bytes().ends_with(b"/") {
        return Err(io::ErrorKind::NotADirectory.into());
    }
    let file = linked_file(target);
    let probe = staging_path(&file)?.0.with_added_extension("link");
    // Opening a pipe would wait for its reader, and closing it would end that reader.
    if is_stream(&file) {
        return Ok(());
    }
    let linked = fs::hard_link(&file, &probe);
    check_after(&file, linked.and_then(|()| fs::remove_file(&probe)))
}

/// Returns where the new content of a file is prepared. That is beside the file, or in the
/// temporary directory if only the file itself is writable.
pub(super) fn staging_path(file: &Path) -> io::Result<(PathBuf, Access)> {
    use io::ErrorKind::{PermissionDenied, ReadOnlyFilesystem};
    let try_at = |dir: &Path, access| {
        let path = dir.join(temporary_path(file).file_name().unwrap_or_default());
        remove_leftovers(&dir.join(file.file_name().unwrap_or_default()));
        TempFile::create(path.with_added_extension(UNFINISHED), access).map(|_| (path, access))
    };
    if is_stream(file) {
        return try_at(&std::env::temp_dir(), Access::Private);
    }
    // The new content is private until it has the old file's mode.
    let access = if file.is_file() {
        Access::Private
    } else {
        Access::Default
    };
    try_at(file.parent().unwrap_or(file), access).or_else(|error| {
        let is_locked_out = matches!(error.kind(), PermissionDenied | ReadOnlyFilesystem);
        if !is_locked_out || !file.is_file() || File::options().write(true).open(file).is_err() {
            return Err(error);
        }
        try_at(&std::env::temp_dir(), Access::Private).map_err(|error| {
            let advice = "its directory or the temporary directory (TMPDIR) must be writable";
            io::Error::new(error.kind(), format!("{error}; {advice}"))
        })
    })
}

/// Handles the result of hard-linking the old file, which detects a mount point.
fn check_after(target: &Path, linked: io::Result<()>) -> io::Result<()> {
    linked.or_else(|error| match error.kind() {
        // The file is a mount point, so it will be overwritten.
        io::ErrorKind::CrossesDevices => File::options().write(true).open(target).map(drop),
        // There is no file, or the system allows no link to it.
        _ => Ok(()),
    })
}

/// Returns the temporary name for a complete file. It is always the same, so that repeated failures leave one file.
fn temporary_path(target: &Path) -> PathBuf {
    let mut name = target.file_name().unwrap_or_default().to_owned();
    name.push(format!(".part-{:016x}", NAMES.hash_one(target)));
    target.with_file_name(name)
}

/// Removes the incomplete files that killed processes have left beside `target`.
fn remove_leftovers(target: &Path) {
    let name = target.file_name().unwrap_or_default().to_string_lossy();
    let (prefix, suffix) = (format!("{name}.part-"), format!(".{UNFINISHED}"));
    let Ok(siblings) = fs::read_dir(target.with_file_name(".")) else {
        return;
    };
    for sibling in siblings.flatten() {
        let name = sibling.file_name().to_string_lossy().into_owned();
        let id = name.strip_prefix(&prefix);
        let id = id.and_then(|rest| rest.strip_suffix(&suffix));
        let is_ours = id.is_some_and(|id| id.len() == 16 && u64::from_str_radix(id, 16).is_ok());
        if is_ours
            && let Ok(file) = File::open(sibling.path())
            && file.try_lock_shared().is_ok()
        {
            // A leftover that stays does no harm.
            let _ = fs::remove_file(sibling.path());
        }
    }
}

/// Writes the content of a file to another one, and makes it durable.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    let mut from = File::open(from)?;
    let mut to = File::create(to)?;
    io::copy(&mut from, &mut to)?;
    to.sync_all()
}

/// Writes a file and replaces another one with it.
pub(crate) fn replace(
    target: &Path,
    write: impl FnOnce(&mut BufWriter<File>) -> Result<(), DumpError>,
) -> Result<(), DumpError> {
    Ok(NewFile::write(target, write)?.finish(NewFile::put)?)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use std::io::Write as _;

    fn new(target: &Path) -> NewFile {
        NewFile::write(target, |out| Ok(out.write_all(b"new")?)).unwrap()
    }

    #[test]
    fn a_file_that_is_a_mount_point_is_overwritten() {
        let dir = tempfile::tempdir().unwrap();
        let target = dir.path().join("chain.json");
        fs::write(&target, "a longer old one").unwrap();
        let busy = Err(io::ErrorKind::ResourceBusy.into());
        new(&target).finish(|new| new.put_after(busy)).unwrap();
        assert_eq!(fs::read(&target).unwrap(), b"new");
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 1);
    }

    #[cfg(unix)]
    #[test]
    fn a_replaced_file_keeps_its_mode_and_its_owner() {
        use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
        let dir = tempfile::tempdir().unwrap();
        let target = dir.path().join("chain.json");
        let access = || {
            target
                .metadata()
                .map(|file| (file.mode(), file.uid(), file.gid()))
                .unwrap()
        };
        for mode in [0o600, 0o664] {
            fs::write(&target, "old").unwrap();
            fs::set_permissions(&target, fs::Permissions::from_mode(mode)).unwrap();
            // Only root can give a file away.
            let _ = chown(&target, Some(1234), Some(5678));
            let before = access();
            new(&target).finish(NewFile::put).unwrap();
            assert_eq!(
                (access(), fs::read(&target).unwrap()),
                (before, b"new".to_vec())
            );
        }
    }

    #[cfg(unix)]
    #[test]
    fn a_pipe_and_a_redirected_output_are_written_to() {
        use std::os::{fd::AsRawFd as _, unix::fs::symlink};
        let dir = tempfile::tempdir().unwrap();
        let [pipe, log, link] = ["pipe", "log", "stdout"].map(|name| dir.path().join(name));
        std::process::Command::new("mkfifo")
            .arg(&pipe)
            .status()
            .unwrap();
        check_target(&pipe).unwrap();
        let source = pipe.clone();
        let reader = std::thread::spawn(move || fs::read(source).unwrap());
        new(&pipe).finish(NewFile::put).unwrap();
        assert!(pipe.exists() && !pipe.is_file());
        assert_eq!(reader.join().unwrap(), b"new");

        let mut output = File::create(&log).unwrap();
        output.write_all(b"old ").unwrap();
        symlink(format!("/dev/fd/{}", output.as_raw_fd()), &link).unwrap();
        new(&link).finish(NewFile::put).unwrap();
        assert_eq!(fs::read(log).unwrap(), b"old new");
    }

    #[test]
    fn leftovers_of_killed_writers_are_removed() {
        let dir = tempfile::tempdir().unwrap();
        let target = dir.path().join("chain.json");
        let [left, complete, foreign] = [
            "chain.json.part-00000000000000aa.unfinished",
            "chain.json.part-00000000000000bb",
            "chain.json.part-mine.unfinished",
        ]
        .map(|name| dir.path().join(name));
        for path in [&left, &complete, &foreign] {
            // A writer may be killed before its first byte.
            fs::write(path, "").unwrap();
        }
        check_target(&target).unwrap();
        assert!(!left.exists() && complete.exists() && foreign.exists());
        // A file that is being written stays.
        let written = NewFile::write(&target, |out| {
            out.write_all(b"new")?;
            out.flush()?;
            remove_leftovers(&target);
            Ok(())
        });
        written.unwrap().finish(NewFile::put).unwrap();
        assert_eq!(fs::read(&target).unwrap(), b"new");
    }

    /// In a container, the user often has no write permission.
    #[test]
    fn a_file_that_is_a_mount_point_must_be_writable() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("chain.json");
        fs::write(&file, "old").unwrap();
        let check = |target: &Path, kind: io::ErrorKind| check_after(target, Err(kind.into()));
        check(&file, io::ErrorKind::CrossesDevices).unwrap();
        assert_eq!(fs::read(&file).unwrap(), b"old");
        // Not even root can write to a directory.
        assert!(check(dir.path(), io::ErrorKind::CrossesDevices).is_err());
        check(dir.path(), io::ErrorKind::PermissionDenied).unwrap();
    }

    #[test]
    fn a_kept_file_is_not_overwritten_after_another_error() {
        let dir = tempfile::tempdir().unwrap();
        let [target, kept] = ["chain.json", "kept"].map(|name| dir.path().join(name));
        fs::write(&target, "old").unwrap();
        fs::hard_link(&target, &kept).unwrap();
        let denied = Err(io::ErrorKind::PermissionDenied.into());
        let put = new(&target).finish(|new| new.put_after(denied));
        assert!(put.is_err());
        assert_eq!(fs::read(&kept).unwrap(), b"old");
        assert_eq!(fs::read(temporary_path(&target)).unwrap(), b"new");
    }

    #[test]
    fn a_complete_file_that_cannot_be_moved_stays_under_the_name_in_the_error() {
        let dir = tempfile::tempdir().unwrap();
        let target = dir.path().join("chain.json");
        // A directory can be neither replaced by a file nor overwritten.
        fs::create_dir(&target).unwrap();
        for _ in 0..2 {
            let error = new(&target).finish(NewFile::put).unwrap_err().to_string();
            let left = temporary_path(&target);
            assert!(error.contains(left.to_str().unwrap()), "{error}");
            // A later one that remains incomplete does not take this name.
            assert!(NewFile::write(&target, |_| Err(DumpError::Changed)).is_err());
            assert_eq!(fs::read(left).unwrap(), b"new");
        }
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 2);
    }
}
