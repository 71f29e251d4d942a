//! The files of a member's data directory.

pub(crate) mod atomic;
pub(crate) mod data_dir;
pub(crate) mod first_start;
mod foreign;
pub(crate) mod generated;
pub(crate) mod identity;
pub(crate) mod instance;
pub(crate) mod kept;
pub(crate) mod mnemonic;
pub(crate) mod new_file;
mod protocols;
mod root;
pub(crate) mod state_dir;
pub(crate) mod stranded;
pub(crate) mod survey;
pub(crate) mod user_file;

/// Returns the directory in which the program keeps what it remembers for the user.
pub(crate) fn user_state_dir() -> Option<std::path::PathBuf> {
    crate::config::user_dir("XDG_STATE_HOME", &[".local", "state"])
}
