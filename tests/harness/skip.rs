//! Records tests that cannot run on this machine. Rust's test runner can only pass or fail a test that has started.

use std::{
    fs::OpenOptions,
    io::{self, Write as _},
};

/// Reports that the running test ends without its checks. `scripts/test.sh` names a file in `PRALINE_SKIPS`, and counts
/// the tests in it as skipped instead of passed.
#[allow(clippy::explicit_write)] // `eprint!` is captured
pub(crate) fn skip(reason: &str) {
    let thread = std::thread::current();
    let line = format!("{}: {reason}\n", thread.name().unwrap_or("a test"));
    write!(io::stderr(), "skipped {line}").unwrap();
    if let Some(path) = std::env::var_os("PRALINE_SKIPS") {
        let file = OpenOptions::new().create(true).append(true).open(path);
        file.unwrap().write_all(line.as_bytes()).unwrap();
    }
}

/// Returns whether the running test must end, because it needs a `feature` that only Linux has.
pub(crate) fn lacks_linux(feature: &str) -> bool {
    let is_lacking = !cfg!(target_os = "linux");
    if is_lacking {
        skip(&format!("needs Linux, for {feature}"));
    }
    is_lacking
}
