//! The files of a member's data directory.

pub(crate) mod atomic;
pub mod data_dir;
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
