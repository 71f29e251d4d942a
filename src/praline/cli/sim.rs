//! Implements `praline sim`, which starts the simulator. That is a binary of its own, so that building a node does not
//! build it.

use super::{CliError, flags::SimFlags};
use std::{env, io, path::PathBuf, process::Command};

/// The simulator's name in released packages, and the one that cargo gives it.
const NAMES: [&str; 2] = ["praline-simulator", "simulator"];

/// Why the simulator did not start.
#[derive(Debug, thiserror::Error)]
pub(super) enum SimError {
    #[error(
        "the simulator is not beside this program; in a clone, run `cargo run --release --bin simulator -- --seed 7`, or \
         install it with `cargo install --locked --path src/simulator`"
    )]
    Missing,
    #[error("cannot start `{}`: {source}", path.display())]
    Start { path: PathBuf, source: io::Error },
}

/// Ends this process with the simulator's exit code, or returns an error.
pub(super) fn run(flags: SimFlags) -> Result<(), CliError> {
    let path = find().ok_or(SimError::Missing)?;
    let mut command = Command::new(&path);
    for (name, value) in [
        ("seed", flags.seed),
        ("steps", flags.steps),
        ("count", flags.count),
        ("only", flags.only),
    ] {
        command.args(value.map(|value| format!("--{name}={value}")));
    }
    command.args(flags.trace.then_some("--trace"));
    #[cfg(unix)]
    let source = std::os::unix::process::CommandExt::exec(&mut command);
    #[cfg(not(unix))]
    let source = match command.status() {
        Ok(status) => std::process::exit(status.code().unwrap_or(1)),
        Err(error) => error,
    };
    Err(SimError::Start { path, source }.into())
}

fn find() -> Option<PathBuf> {
    // On macOS, the path of the program may be that of a link to it.
    let program = env::current_exe().and_then(std::fs::canonicalize).ok()?;
    let beside = |name| program.with_file_name(format!("{name}{}", env::consts::EXE_SUFFIX));
    NAMES.into_iter().map(beside).find(|path| path.is_file())
}
