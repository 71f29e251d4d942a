//! Takes a chain's file home that `praline compact` has put into the temporary directory, behind a link.

use crate::config::sync_name;
use praline_chain::disk::FILE_NAME;
use std::{
    fs,
    io::{self, Read as _, Seek as _, Write as _},
    path::{Path, PathBuf},
};

/// The beginning of the name of such a directory. A user's own link to another disk is left alone.
pub(crate) const PREFIX: &str = "praline-compact-";

/// The directory for the new file of `praline compact`, in the node's directory.
pub(crate) const WORK_DIR: &str = "compacting";

/// The reason for which a chain's file is not in its directory.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Stranded {
    #[error(
        "`{}` is a link to `{}`, which must stay: `praline compact` has put the chain there, and it cannot be copied \
         back ({source}). Free some space, and start the node or `praline compact` again",
        link.display(),
        file.display()
    )]
    NoRoom {
        link: PathBuf,
        file: PathBuf,
        source: io::Error,
    },
    #[error(
        "`{}` is a link to `{}`, where an interrupted `praline compact` has put the chain, and that file is gone. Put it \
         back, or restore a backup; a member of a cluster can also start with an empty directory",
        link.display(),
        file.display()
    )]
    Gone { link: PathBuf, file: PathBuf },
}

/// Returns the temporary file to which the chain of a directory is linked.
pub(crate) fn linked_file(dir: &Path) -> Option<PathBuf> {
    let file = fs::read_link(dir.join(FILE_NAME)).ok()?;
    let is_temporary = file.parent()?.file_name()?.to_str()?.starts_with(PREFIX);
    is_temporary.then_some(file)
}

/// Fails if that file is missing.
pub(crate) fn check(dir: &Path) -> Result<(), Stranded> {
    match linked_file(dir).filter(|file| !file.exists()) {
        Some(file) => Err(Stranded::Gone {
            link: dir.join(FILE_NAME),
            file,
        }),
        None => Ok(()),
    }
}

/// Replaces such a link by its file, and removes a new file that was never finished.
pub(crate) fn take_home(dir: &Path) -> Result<(), Stranded> {
    let _ = fs::remove_dir_all(dir.join(WORK_DIR));
    check(dir)?;
    let Some(file) = linked_file(dir) else {
        return Ok(());
    };
    let link = dir.join(FILE_NAME);
    let next = link.with_added_extension("new");
    // A link of that name would lead the copy into its own source.
    let _ = fs::remove_file(&next);
    let copied = copy_with_holes(&file, &next).and_then(|()| fs::rename(&next, &link));
    if let Err(source) = copied.and_then(|()| sync_name(&link)) {
        let _ = fs::remove_file(&next);
        return Err(Stranded::NoRoom { link, file, source });
    }
    remove(&file);
    Ok(())
}

/// Removes a temporary file with its directory. If they stay, they do no harm.
pub(crate) fn remove(file: &Path) {
    let _ = fs::remove_file(file);
    let _ = file.parent().map(fs::remove_dir);
}

/// Copies a file durably. Pages of zeros take no space: redb doubles a file's length when it needs one more page.
fn copy_with_holes(from: &Path, to: &Path) -> io::Result<()> {
    const PAGE_BYTES: usize = 4096;
    let (mut source, mut target) = (fs::File::open(from)?, fs::File::create(to)?);
    let (length, mut page) = (source.metadata()?.len(), [0; PAGE_BYTES]);
    target.set_len(length)?;
    for at in (0..length).step_by(PAGE_BYTES) {
        let count = usize::try_from(length - at).map_or(PAGE_BYTES, |left| left.min(PAGE_BYTES));
        let page = &mut page[..count];
        source.read_exact(page)?;
        if page.iter().any(|byte| *byte != 0) {
            target.seek(io::SeekFrom::Start(at))?;
            target.write_all(page)?;
        }
    }
    target.sync_all()
}
