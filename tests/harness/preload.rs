//! Builds libraries that replace functions of the C library in a process under test.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

/// Builds a source below `tests/cluster` into `dir`. Skips the test without a C compiler, or if the system cannot preload it.
pub(crate) fn preloaded(source: &str, dir: &Path) -> Option<PathBuf> {
    let source = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/cluster")
        .join(source);
    let library = dir.join("preloaded.so");
    let built = Command::new("cc")
        .args(["-shared", "-fPIC", "-O1", "-o"])
        .arg(&library)
        .arg(source)
        .status();
    if cfg!(target_os = "linux") && built.is_ok_and(|status| status.success()) {
        return Some(library);
    }
    super::skip("a preloaded library needs Linux and a C compiler");
    None
}
