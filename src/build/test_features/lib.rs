//! Lets the tests of all members share one build, and a few helpers.
//!
//! Cargo resolves features for the packages that a command names, so `cargo test -p X` would build
//! alloy and revm anew for each member. As a dev-dependency of all of them, this crate prevents it.
//!
//! `src/build/one_build` gives `cargo run` the same features. `cargo install` and released binaries
//! do not get them.

pub mod layers;

use std::{env, io};
use tempfile::TempDir;

/// Creates a temporary directory for Unix sockets, whose paths may have only about 100 bytes.
pub fn socket_dir() -> io::Result<TempDir> {
    const PARENT_BYTES_MAX: usize = 60;
    if cfg!(unix) && env::temp_dir().canonicalize()?.as_os_str().len() > PARENT_BYTES_MAX {
        return tempfile::tempdir_in("/tmp");
    }
    tempfile::tempdir()
}

/// Returns one in `stride` cases of a slow sweep, or every case if `PRALINE_SIM_SAMPLE` is `all`.
/// A number in that variable chooses the first case, so that several runs cover the whole sweep.
///
/// # Panics
///
/// If the variable has any other value.
pub fn sample<T>(sweep: impl Iterator<Item = T>, stride: usize) -> impl Iterator<Item = T> {
    let (first, stride) = match env::var("PRALINE_SIM_SAMPLE").as_deref() {
        Ok("all") => (0, 1),
        Ok(text) => match text.parse::<usize>() {
            Ok(number) => (number % stride, stride),
            Err(error) => {
                panic!("PRALINE_SIM_SAMPLE is `{text}`, and must be a number or `all`: {error}")
            }
        },
        Err(_) => (0, stride),
    };
    sweep.skip(first).step_by(stride)
}
