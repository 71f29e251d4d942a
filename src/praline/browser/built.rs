//! Finds the node for tabs, which `scripts/browser.sh` builds: files in a directory, or embedded in this binary.

use hyper::body::Bytes;
use std::{
    collections::BTreeMap,
    env, fs, io,
    path::{Path, PathBuf},
};

/// The files embedded in this binary; see `src/praline/build.rs`.
const EMBEDDED: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/tab.rs"));
/// The environment variable that overrides the location of the files.
const DIR_VARIABLE: &str = "PRALINE_TAB";
/// The node's module.
const NODE: &str = "praline_bg.wasm";

/// The reason for which there is no node for tabs.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BuiltError {
    /// The node was not built.
    #[error(
        "this program has no node for browser tabs: build it with `scripts/browser.sh` in a clone of the sources, which \
         starts it, too (looked for `{}`)", .0.display()
    )]
    Missing(PathBuf),
    /// A file cannot be read.
    #[error("cannot read `{}`: {source}", path.display())]
    Read {
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
}

/// Returns the files by their names. Compressed forms have the suffixes `.br` and `.gz`.
pub(super) fn read() -> Result<BTreeMap<String, Bytes>, BuiltError> {
    if let Some(dir) = env::var_os(DIR_VARIABLE) {
        return read_dir(Path::new(&dir));
    }
    if !EMBEDDED.is_empty() {
        let files = EMBEDDED.iter();
        return Ok(files
            .map(|(name, bytes)| ((*name).to_owned(), Bytes::from_static(bytes)))
            .collect());
    }
    // `scripts/browser.sh` writes to a sibling of the binary's directory.
    let program = env::current_exe().unwrap_or_default();
    let target = program.ancestors().nth(2).unwrap_or(Path::new("target"));
    read_dir(&target.join("tab").join("web"))
}

fn read_dir(dir: &Path) -> Result<BTreeMap<String, Bytes>, BuiltError> {
    if !dir.join(NODE).is_file() {
        return Err(BuiltError::Missing(dir.join(NODE)));
    }
    let failed = |path: &Path| {
        let path = path.to_owned();
        move |source| BuiltError::Read { path, source }
    };
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(dir).map_err(failed(dir))? {
        let path = entry.map_err(failed(dir))?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let bytes = fs::read(&path).map_err(failed(&path))?;
        files.insert(name.into_owned(), bytes.into());
    }
    Ok(files)
}
