//! The files of a member's data directory.

pub mod data_dir;
pub(crate) mod generated;
pub(crate) mod identity;
pub(crate) mod instance;
pub(crate) mod new_file;
pub(crate) mod survey;
