//! Decides what becomes of a dump whose chain is another fork than the flags name.
//!
//! A load onto another fork mixes two states or leaves out the blocks. That is refused if the
//! result would replace the file. anvil loads any dump, so `--like anvil` keeps a copy instead.

use super::{fork_flags::difference_from_dump, settings::Difference};
use crate::{
    config::Config,
    node::{DumpFileError, DumpFiles, NodeError, dump::ReadDump, forking::FactsFile},
    telemetry::Printer,
};
use praline_rpc::Like;
use std::path::PathBuf;

/// Refuses `--drop-fork` where it can have no effect.
pub(super) fn check_drop_fork(config: &Config, dumps: &DumpFiles) -> Result<(), NodeError> {
    if !config.files.drop_fork {
        Ok(())
    } else if dumps.load.is_none() {
        Err(NodeError::DropFork(
            "there is no dump; name one with `--state` or `--load-state`",
        ))
    } else if config.asks_for_fork() || config.fork.offline {
        Err(NodeError::DropFork(
            "`--fork-url`, `--fork-facts` or `--fork-offline` asks for a fork; remove that flag or \
             its variable",
        ))
    } else {
        Ok(())
    }
}

/// Reads a dump, and fits it to the fork of the flags.
pub(super) async fn read(
    path: PathBuf,
    config: &Config,
    facts: Option<&FactsFile>,
    dumps: &DumpFiles,
    printer: &Printer,
) -> Result<ReadDump, DumpFileError> {
    let mut read = ReadDump::read(path, dumps, printer).await?;
    let is_like_anvil = config.server.like == Some(Like::Anvil);
    let has_fork_flags = config.asks_for_fork() || config.fork.offline;
    if read.dump.fork().is_some() && !has_fork_flags && (config.files.drop_fork || is_like_anvil) {
        read.dump.drop_fork();
        if !config.files.drop_fork {
            read.dump.drop_rules();
            printer.warning(&format!(
                "`{}` is the dump of a fork, and continues as a plain chain, as in anvil. The values \
                 that the fork never read are zero; to read them, add `--fork-url`",
                read.path.display()
            ));
        }
        read.loss = Some("a plain chain cannot become that fork again");
        return Ok(read);
    }

    if dumps.written_back().is_none() || !read.dump.is_from_praline() {
        return Ok(read);
    }
    match difference_from_dump(config, facts, &read.dump).await {
        None => {}
        Some(_) if is_like_anvil && config.asks_for_fork() => {
            read.dump.drop_fork();
            read.loss = Some("the flags name another fork than its chain is");
        }
        Some(Difference { what, made, asked }) => {
            return Err(DumpFileError::OtherFork {
                path: read.path,
                asker: config.asker_of_fork(),
                what,
                made,
                asked,
            });
        }
    }
    Ok(read)
}
