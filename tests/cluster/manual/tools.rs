//! Finds the pages of the manual, and the programs that their commands call.

use crate::harness::{program_under_test, skip};
use std::{
    env,
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
};

/// Reads a file of the repository.
pub(super) fn read(path: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).unwrap()
}

/// Returns the directory with `cast` and `solcjs`; `None` skips the test.
pub(super) fn client_tools() -> Option<PathBuf> {
    let tools = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/clients/node_modules/.bin");
    if tools.join("cast").exists() {
        return Some(tools);
    }
    assert!(
        env::var_os("CI").is_none_or(|value| value.is_empty()),
        "cast is missing, and with `CI` set this test must run: `scripts/test.sh clients-install`"
    );
    skip("needs cast: `scripts/test.sh clients-install`");
    None
}

/// Returns a `PATH` that begins with the program under test and these tools.
pub(super) fn path_with(tools: &Path) -> OsString {
    let program = program_under_test();
    let first = [program.parent().unwrap(), tools].map(Path::to_owned);
    let rest = env::var_os("PATH").unwrap();
    env::join_paths(first.into_iter().chain(env::split_paths(&rest))).unwrap()
}
