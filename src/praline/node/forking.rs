//! Starts a fork (`--fork-url`), before the members of a new chain answer clients.
//!
//! *Invariants.* An existing chain gets only what an interrupted start has left out. Its facts are in its log, so it
//! needs no network. A file with facts that the fork lacks does not disappear.

mod facts_file;

use super::{
    NodeError,
    dump_file::{RETRY_PAUSE, has_begun, wait_for_chain},
    last_dump::keep,
    new_file::NewFile,
};
use crate::{
    config::{ClusterConfig, ForkConfig},
    telemetry::Printer,
};
use facts_file::{AnvilCache, FactsFile};
use praline_chain::{
    Chain, ForkBase, ForkRecord,
    command::Write,
    facts::{FactKey, Facts},
};
use praline_replica::{
    api::{Backend, WriteError},
    upstream::{ForkTarget, Upstream},
};
use std::{collections::BTreeSet, io, iter, path::Path, sync::Arc};

/// Makes the client for the live network, which may have no URL yet.
pub(super) fn upstream(config: &ForkConfig) -> Arc<dyn Upstream> {
    Arc::new(praline_upstream::Client::new(
        config.urls.clone(),
        config.options.clone(),
    ))
}

/// Forks the live network of the config, if the chain is new, and returns the chain.
pub(super) async fn begin(
    config: &ClusterConfig,
    backend: &dyn Backend,
    printer: &Printer,
) -> Result<Arc<Chain>, NodeError> {
    let file = read(config)?;
    if config.fork.urls.is_empty() && file.is_none() {
        return Ok(backend.local());
    }
    let target = &config.fork.target;
    let url = config.fork.urls.first().map(ToString::to_string);
    let failed = |reason: String| NodeError::Fork {
        host: url.clone().unwrap_or_else(|| "a live network".to_owned()),
        reason,
    };
    loop {
        let chain = wait_for_chain(backend)
            .await
            .map_err(|error| failed(error.to_string()))?;
        if chain.fork().is_none() && has_begun(&chain) {
            printer.warning(
                "the data folder has a chain that is no fork, and which continues; use another folder, or `anvil_reset` with `forking`",
            );
            return Ok(chain);
        }
        let begun = match (&file, chain.fork()) {
            (_, Some(fork)) => complete(&chain, &fork.base, file.as_ref(), backend, printer).await,
            (None, None) => backend.fork(target.clone()).await,
            (Some(FactsFile::Record(record)), None) => begin_with(record, backend).await,
            (Some(FactsFile::Anvil(cache)), None) => {
                begin_with_anvil_cache(cache, config, &chain, backend).await?
            }
        };
        match begun {
            Ok(()) => return Ok(backend.local()),
            Err(WriteError::Unavailable(_)) => tokio::time::sleep(RETRY_PAUSE).await,
            Err(error) => {
                // Another member may have created the fork, and this one may not have applied it yet.
                let now = wait_for_chain(backend).await;
                let now = now.map_err(|error| failed(error.to_string()))?;
                match now.fork() {
                    // A list that the chain refuses would be refused again.
                    Some(_) if !now.lacks_replay() => return Ok(now),
                    Some(_) if chain.fork().is_none() => {}
                    _ => return Err(failed(error.to_string())),
                }
            }
        }
    }
}

fn bad_file(config: &ClusterConfig, reason: String) -> NodeError {
    let path = config.files.fork_facts.clone().unwrap_or_default();
    NodeError::ForkFacts { path, reason }
}

/// Reads the file of `--fork-facts`, if it is there. It must be of the block that the flags name.
fn read(config: &ClusterConfig) -> Result<Option<FactsFile>, NodeError> {
    let Some(path) = &config.files.fork_facts else {
        return Ok(None);
    };
    if !path.exists() {
        let reason = "the file does not exist; a run without `--fork-offline` writes it";
        return if config.fork.offline {
            Err(bad_file(config, reason.to_owned()))
        } else {
            Ok(None)
        };
    }
    let file = FactsFile::read(path).map_err(|reason| bad_file(config, reason))?;
    let number = match &file {
        FactsFile::Record(record) => record.base.header.number,
        FactsFile::Anvil(cache) => cache.block().0,
    };
    let wanted = config.fork.target.block.as_deref();
    match wanted.and_then(|wanted| wanted.parse::<u64>().ok()) {
        Some(wanted) if wanted != number => Err(bad_file(
            config,
            format!(
                "it is of block {number}, but the flags name {wanted}; use another file for each block"
            ),
        )),
        _ => Ok(Some(file)),
    }
}

/// Adds what an interrupted start has left out of a fork: facts of the file, and the live block.
async fn complete(
    chain: &Chain,
    base: &ForkBase,
    file: Option<&FactsFile>,
    backend: &dyn Backend,
    printer: &Printer,
) -> Result<(), WriteError> {
    let block = (base.header.number, base.header.timestamp);
    let found: Vec<Facts> = match file {
        None => Vec::new(),
        Some(FactsFile::Record(record)) if record.base.hash == base.hash => {
            lists(record).cloned().collect()
        }
        Some(FactsFile::Anvil(cache)) if cache.block() == block => cache.facts(base.hash),
        Some(_) => {
            printer.warning(
                "the file of `--fork-facts` was not used: the chain is a fork of another block, and continues; use \
                 another folder to start from the file",
            );
            Vec::new()
        }
    };
    for facts in found {
        let facts = lacked(facts, chain);
        if !facts.is_empty() {
            backend.write(Write::Facts(Arc::new(facts))).await?;
        }
    }
    if chain.lacks_replay() {
        backend.write(Write::Replay).await?;
    }
    Ok(())
}

/// Leaves only the facts that a chain lacks, so that its log does not grow at each start.
fn lacked(mut facts: Facts, chain: &Chain) -> Facts {
    let lacks = |key: FactKey| chain.state().lacks(&key);
    facts.accounts.retain(|it| lacks(FactKey::Account(it.0)));
    facts.slots.retain(|it| lacks(FactKey::Slot(it.0, it.1)));
    let hashes = &mut facts.block_hashes;
    hashes.retain(|it| lacks(FactKey::BlockHash(it.0)));
    facts
}

/// Returns all facts of a record.
fn lists(record: &ForkRecord) -> impl Iterator<Item = &Facts> {
    iter::once(&*record.base.facts).chain(&record.added)
}

/// Returns the keys of a record's facts.
fn keys(record: &ForkRecord) -> BTreeSet<FactKey> {
    let mut keys = BTreeSet::new();
    for facts in lists(record) {
        keys.extend(facts.accounts.iter().map(|it| FactKey::Account(it.0)));
        keys.extend(facts.slots.iter().map(|it| FactKey::Slot(it.0, it.1)));
        let hashes = facts.block_hashes.iter();
        keys.extend(hashes.map(|it| FactKey::BlockHash(it.0)));
    }
    keys
}

/// Returns whether data would be lost if a record replaced the existing file, which may be anvil's.
fn has_more(place: &Path, record: &ForkRecord) -> bool {
    let Ok(FactsFile::Record(old)) = FactsFile::read(place) else {
        return place.exists();
    };
    old.base.hash != record.base.hash || !keys(&old).is_subset(&keys(record))
}

/// Moves a fork's record to its path. Only the last write has a `printer`. That write also replaces a file with more
/// facts, and keeps the old file under another name.
pub(super) fn put_record(
    new: NewFile,
    record: &ForkRecord,
    printer: Option<&Printer>,
) -> io::Result<()> {
    let is_needed = has_more(&new.place, record);
    if is_needed && printer.is_none() {
        // Keeping the old file at each interval could fill the disk.
        return Ok(());
    }
    let place = new.place.clone();
    let kept = new.finish(|new| {
        let kept = is_needed.then(|| keep(&new.place)).transpose()?;
        new.put()?;
        Ok(kept)
    })?;
    if let (Some(kept), Some(printer)) = (kept, printer) {
        printer.warning(&format!(
            "the file that was at `{}` is `{}` now, because it has values that this fork lacks",
            place.display(),
            kept.display()
        ));
    }
    Ok(())
}

/// Starts a fork with the facts of an earlier one.
async fn begin_with(record: &ForkRecord, backend: &dyn Backend) -> Result<(), WriteError> {
    let base = Arc::new(record.base.clone());
    backend
        .write(Write::Fork {
            base,
            only_new: true,
        })
        .await?;
    for facts in &record.added {
        backend.write(Write::Facts(Arc::new(facts.clone()))).await?;
    }
    if record.base.replay.is_some() {
        backend.write(Write::Replay).await?;
    }
    Ok(())
}

/// Begins a fork with anvil's cache: at its block of the network, or without the network.
async fn begin_with_anvil_cache(
    cache: &AnvilCache,
    config: &ClusterConfig,
    chain: &Chain,
    backend: &dyn Backend,
) -> Result<Result<(), WriteError>, NodeError> {
    let refuse = |reason| bad_file(config, reason);
    if config.fork.urls.is_empty() {
        let record = cache.record(&config.fork.target, chain).map_err(refuse)?;
        return Ok(begin_with(&record, backend).await);
    }
    let (number, timestamp) = cache.block();
    let target = ForkTarget {
        block: Some(number.to_string()),
        ..config.fork.target.clone()
    };
    if let Err(error) = backend.fork(target).await {
        return Ok(Err(error));
    }
    let chain = backend.local();
    let fork = chain.fork().map(|fork| &fork.base);
    let Some(base) = fork.filter(|base| base.header.timestamp == timestamp) else {
        let reason = format!("block {number} of the network is not that of this file");
        return Err(refuse(reason));
    };
    for facts in cache.facts(base.hash) {
        if let Err(error) = backend.write(Write::Facts(Arc::new(facts))).await {
            return Ok(Err(error));
        }
    }
    Ok(Ok(()))
}

#[cfg(test)]
mod tests;
