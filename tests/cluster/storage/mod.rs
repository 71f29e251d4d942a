//! Tests a chain's data: directories, backups, dumps and files of blocks.

pub(crate) mod backup;
mod dumps;
mod ranges;
mod replay;
mod rules;
mod starts;
mod transfer;
