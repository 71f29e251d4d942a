//! Tests a chain's data: directories, backups, dumps and files of blocks.

mod backup;
mod dumps;
mod ranges;
mod replay;
mod rules;
mod starts;
mod transfer;
