//! The files of a member's data directory.

pub(crate) mod atomic;
pub(crate) mod data_dir;
pub(crate) mod first_start;
mod foreign;
pub(crate) mod generated;
pub(crate) mod identity;
pub(crate) mod instance;
pub(crate) mod mnemonic;
pub(crate) mod new_file;
mod protocols;
mod root;
pub(crate) mod stranded;
pub(crate) mod survey;
pub(crate) mod user_file;

/// Returns the directory in which the program keeps what it remembers for the user.
pub(crate) fn user_state_dir() -> Option<std::path::PathBuf> {
    let absolute = |name: &str| {
        let path = std::env::var_os(name).map(std::path::PathBuf::from);
        path.filter(|path| path.is_absolute())
    };
    let state = absolute("XDG_STATE_HOME")
        .or_else(|| absolute("HOME").map(|home| home.join(".local").join("state")))
        .or_else(|| absolute("LOCALAPPDATA"))?;
    Some(state.join("praline"))
}
