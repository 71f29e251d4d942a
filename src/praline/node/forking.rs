//! Starts a fork (`--fork-url`), before the members of a new chain serve clients.
//!
//! *Invariants.* An existing chain needs no upstream node, because its facts are in its log. A dump is loaded on the
//! block from which its chain forks, unless the flags name another one. A file with facts that the fork lacks is never
//! deleted.

mod facts_file;

pub(super) use facts_file::FactsFile;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) use facts_file::fuzz as fuzz_facts_file;

use super::{
    NodeError,
    dir::{kept, new_file::NewFile, user_file::is_stream},
    retry::until_available,
};
use crate::{
    config::{Config, ForkConfig},
    telemetry::{Notice, Printer},
};
use alloy::primitives::{B256, keccak256};
use facts_file::AnvilCache;
use praline_chain::{
    Chain, ForkBase, ForkRecord, RulesSource,
    command::Write,
    dump::Dump,
    facts::{FactKey, Facts},
};
use praline_replica::{
    api::{Backend, WriteError},
    load::{add_facts, complete_fork, is_taken},
    upstream::{ForkTarget, Upstream, UpstreamError, find_base, with_first_facts},
};
use std::{borrow::Cow, collections::BTreeSet, io, iter, path::Path, sync::Arc};

/// What a new chain forks.
#[derive(Debug)]
enum Source<'a> {
    /// Nothing.
    None,
    /// The upstream network.
    Network,
    /// The fork of a dump, whose blocks follow.
    Dumped(&'a ForkRecord),
    /// The fork of a dump, which has no way to read the values that it lacks.
    Unreadable(&'a ForkRecord),
    /// The fork of `--fork-facts`.
    Record(&'a ForkRecord),
    /// The block of anvil's cache.
    Anvil(&'a AnvilCache),
}

/// A fork that has been read from the upstream node or a file, and is not in the log yet.
#[derive(Debug)]
pub(super) struct PreparedFork<'a> {
    record: Cow<'a, ForkRecord>,
    /// Whether the record is that of the dump, which has all blocks of the fork.
    is_dumped: bool,
}

/// Makes the client for the upstream network, which may have no URL yet.
pub(super) fn upstream(config: &ForkConfig) -> Arc<dyn Upstream> {
    Arc::new(praline_upstream::Client::new(
        config.urls.clone(),
        config.options.clone(),
    ))
}

/// Returns the digest of the flags that decide what a new chain forks. It has no URL, which may be a secret.
pub(super) fn digest_of_flags(config: &Config) -> B256 {
    keccak256(format!(
        "{:?}",
        config.asks_for_fork().then_some(&config.fork.target)
    ))
}

/// Returns [`praline_chain::dump::Options::fork_provider`] for the first URL.
pub(super) fn digest_of_provider(config: &Config) -> Option<u16> {
    let digest = keccak256(config.fork.urls.first()?.with_secrets());
    Some(u16::from_be_bytes([digest[0], digest[1]]))
}

/// Decides what a new chain forks. With the flags of the run that wrote the dump, the dumped chain continues, even if
/// `anvil_reset` has changed its fork. Otherwise the flags decide.
fn choose<'a>(config: &Config, file: Option<&'a FactsFile>, dump: Option<&'a Dump>) -> Source<'a> {
    if let Some(dump) = dump.filter(|dump| dump.fork_flags() == Some(digest_of_flags(config))) {
        return dump.fork().map_or(Source::None, Source::Dumped);
    }
    match file {
        Some(FactsFile::Record(record)) => Source::Record(record),
        Some(FactsFile::Anvil(cache)) => Source::Anvil(cache),
        None if !config.fork.urls.is_empty() => Source::Network,
        None => match dump.and_then(Dump::fork) {
            Some(record) if config.fork.offline => Source::Dumped(record),
            Some(record) => Source::Unreadable(record),
            None => Source::None,
        },
    }
}

/// Refuses a fork's dump if the flags give no way to continue its fork.
pub(super) fn check_dump(
    config: &Config,
    file: Option<&FactsFile>,
    dump: &Dump,
) -> Result<(), NodeError> {
    let pinned = config.fork.target.block.as_deref();
    let pinned = pinned.and_then(|block| block.parse::<u64>().ok());
    let is_own = dump.fork_flags() == Some(digest_of_flags(config));
    match choose(config, file, Some(dump)) {
        Source::Unreadable(record) => Err(NodeError::DumpNeedsProvider(record.base.header.number)),
        Source::Dumped(record)
            if !is_own && pinned.is_some_and(|block| block != record.base.header.number) =>
        {
            Err(NodeError::DumpNeedsProvider(record.base.header.number))
        }
        _ => Ok(()),
    }
}

/// Returns whether [`prepare`] sends requests to the upstream node.
pub(super) fn reads_upstream(
    config: &Config,
    file: Option<&FactsFile>,
    dump: Option<&Dump>,
) -> bool {
    let source = choose(config, file, dump);
    matches!(source, Source::Network | Source::Anvil(_)) && !config.fork.urls.is_empty()
}

/// Reads the fork that the flags and the dump ask for, if any. The chain is not changed.
pub(super) async fn prepare<'a>(
    config: &Config,
    file: Option<&'a FactsFile>,
    dump: Option<&'a Dump>,
    backend: &dyn Backend,
    printer: &Printer,
) -> Result<Option<PreparedFork<'a>>, NodeError> {
    let _notice = Notice::start(printer, format!("Forking {}", host(config)));
    if let Some(dump) = dump {
        check_dump(config, file, dump)?;
    }
    let source = choose(config, file, dump);
    let mut record = match source {
        Source::None | Source::Unreadable(_) => return Ok(None),
        Source::Network => {
            let target = target(config, dump, backend).await;
            let base = read_base(config, target, backend).await?;
            let added = Vec::new();
            Cow::Owned(ForkRecord { base, added })
        }
        Source::Dumped(record) | Source::Record(record) => Cow::Borrowed(record),
        Source::Anvil(cache) => Cow::Owned(record_of_anvil_cache(cache, config, backend).await?),
    };

    let dumped = dump.and_then(Dump::fork).map(|record| &record.base);
    if let Some(dumped) = dumped
        && dumped.network.is_some()
        && !dumped.has_network_of(&record.base)
    {
        return Err(NodeError::Fork {
            host: host(config),
            reason: format!(
                "it is the network {}, but the dump is of a fork of the network {}",
                record.base.network_chain_id(),
                dumped.network_chain_id()
            ),
        });
    }
    let choices = &config.fork.options.choices;
    let chosen = choices.chain_id_for(record.base.network_chain_id());
    // The oldest forks would lose their network's id with their own.
    if let Some(chain_id) = chosen.or(dumped.map(|dumped| dumped.chain_id))
        && record.base.network.is_some()
        && record.base.chain_id != chain_id
    {
        record.to_mut().base.chain_id = chain_id;
    }
    let is_dumped = matches!(source, Source::Dumped(_));
    Ok(Some(PreparedFork { record, is_dumped }))
}

/// Reads the block of a fork and its first facts through this member's own URL.
async fn read_base(
    config: &Config,
    target: ForkTarget,
    backend: &dyn Backend,
) -> Result<ForkBase, NodeError> {
    if forks_itself(config) {
        return Err(NodeError::Fork {
            host: host(config),
            reason: "this URL leads to the chain itself; to fork another node, start this one with a different `--port`".to_owned(),
        });
    }
    let reading = async {
        let upstream = backend.upstream().ok_or(UpstreamError::NoUrl)?;
        let chain = backend.local();
        let base = find_base(&*upstream, target, &chain).await?;
        with_first_facts(&chain, base, |at, keys| upstream.facts(at, keys)).await
    };
    let base = reading
        .await
        .map_err(|error| failed(config, &error.into()))?;
    Ok(Arc::unwrap_or_clone(base))
}

/// Makes a claimed chain the prepared fork, if there is one. `dump` is loaded afterwards.
pub(super) async fn begin(
    config: &Config,
    fork: Option<&PreparedFork<'_>>,
    (file, dump): (Option<&FactsFile>, Option<&Dump>),
    backend: &dyn Backend,
    printer: &Printer,
) -> Result<(), NodeError> {
    let Some(fork) = fork else {
        if !config.fork.urls.is_empty() {
            printer.warning(
                "the dumped chain was reset and is not a fork, and it continues; remove the dump, or call `anvil_reset` with `forking`",
            );
        }
        return Ok(());
    };
    let _notice = Notice::start(printer, "Writing the fork to the log".to_owned());
    // Retrying is safe, because this start holds the claim.
    let written = until_available(|| fork.write(dump, backend)).await;
    written.map_err(|error| failed(config, &error))?;
    if fork.is_dumped {
        resume(config, file, backend, printer).await?;
    }
    Ok(())
}

/// Returns the fork of the flags, at the block of a fork's dump if they pin none.
async fn target(config: &Config, dump: Option<&Dump>, backend: &dyn Backend) -> ForkTarget {
    let mut target = config.fork.target.clone();
    if let Some(base) = dump.and_then(Dump::fork).map(|record| &record.base)
        && (base.network.as_ref()).is_some_and(|network| network.source == RulesSource::Flag)
    {
        target.hardfork.get_or_insert(base.hardfork);
    }
    let is_fixed = |block: &String| block.starts_with(|first: char| first.is_ascii_digit());
    let is_pinned = target.transaction.is_some() || target.block.as_ref().is_some_and(is_fixed);
    let at = |number: u64| ForkTarget {
        block: Some(number.to_string()),
        ..target.clone()
    };
    let Some(dump) = dump.filter(|dump| !is_pinned && !dump.is_standalone()) else {
        return target.clone();
    };
    if let Some(record) = dump.fork() {
        return at(record.base.header.number);
    }
    // Dumps of format 1 begin with the network's block, and anvil's with the one after it.
    let (Some(first), Some(network)) = (dump.first_header(), backend.upstream()) else {
        return target.clone();
    };
    let remote = network.base(at(first.number)).await;
    if remote.is_ok_and(|remote| remote.header == first) {
        return at(first.number);
    }
    first.number.checked_sub(1).map_or(target.clone(), at)
}

/// Continues a chain that exists: a fork gets the facts of the file that it lacks.
pub(super) async fn resume(
    config: &Config,
    file: Option<&FactsFile>,
    backend: &dyn Backend,
    printer: &Printer,
) -> Result<(), NodeError> {
    let chain = backend.local();
    let Some(base) = chain.fork().map(|fork| &fork.base) else {
        printer.warning(
            "the data directory has a chain that is not a fork, and which continues; use another directory, or `anvil_reset` with `forking`",
        );
        return Ok(());
    };
    let record = match file {
        None => return Ok(()),
        Some(FactsFile::Record(record)) if record.base.hash == base.hash => (**record).clone(),
        Some(FactsFile::Anvil(cache))
            if cache.block() == (base.header.number, base.header.timestamp) =>
        {
            ForkRecord {
                base: (**base).clone(),
                added: cache.facts(base.hash),
            }
        }
        Some(_) => {
            printer.warning(
                "the file of `--fork-facts` was not used: the chain is a fork of another block, and continues; use \
                 another directory to start from the file",
            );
            return Ok(());
        }
    };
    if let Err(error) = until_available(|| add_facts(backend, &record)).await {
        // A list that the chain refuses would be refused again, and the network has the values, too.
        printer.warning(&failed(config, &error).to_string());
    }
    Ok(())
}

/// Compares addresses, because a starting member cannot be asked: it serves no request before its fork is ready.
fn forks_itself(config: &Config) -> bool {
    let normalized = |address: &str| match address.rsplit_once(':') {
        Some(("localhost" | "0.0.0.0", port)) => format!("127.0.0.1:{port}"),
        _ => address.to_owned(),
    };
    host(config).split_once("://").is_some_and(|(_, upstream)| {
        config
            .members
            .iter()
            .any(|own| normalized(&own.member.rpc_address) == normalized(upstream))
    })
}

fn host(config: &Config) -> String {
    let url = config.fork.urls.first();
    url.map_or_else(|| "a remote network".to_owned(), ToString::to_string)
}

fn failed(config: &Config, error: &WriteError) -> NodeError {
    if is_taken(error) {
        return NodeError::Taken;
    }
    NodeError::Fork {
        host: host(config),
        reason: error.to_string(),
    }
}

fn bad_file(config: &Config, reason: String) -> NodeError {
    let path = config.files.fork_facts.clone().unwrap_or_default();
    NodeError::ForkFacts { path, reason }
}

/// Reads the file of `--fork-facts`, if it is there. It must be of the block that the flags name.
pub(super) fn read(config: &Config) -> Result<Option<FactsFile>, NodeError> {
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
    let number = file.block_number();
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

/// Returns all facts of a record.
fn lists(record: &ForkRecord) -> impl Iterator<Item = &Facts> {
    iter::once(&*record.base.facts).chain(&record.added)
}

/// Returns the keys of a record's facts.
fn keys(record: &ForkRecord) -> BTreeSet<FactKey> {
    let mut keys = BTreeSet::new();
    for facts in lists(record) {
        keys.extend(facts.accounts.iter().map(|fact| FactKey::Account(fact.0)));
        keys.extend(facts.slots.iter().map(|fact| FactKey::Slot(fact.0, fact.1)));
        let hashes = facts.block_hashes.iter();
        keys.extend(hashes.map(|fact| FactKey::BlockHash(fact.0)));
    }
    keys
}

/// Returns whether data would be lost if a record replaced the existing file, which may be anvil's.
fn has_more(target: &Path, record: &ForkRecord) -> bool {
    let Ok(FactsFile::Record(old)) = FactsFile::read(target) else {
        return target.exists();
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
    let is_needed = !is_stream(&new.target) && has_more(&new.target, record);
    if is_needed && printer.is_none() {
        // Keeping the old file at each interval could fill the disk.
        return Ok(());
    }
    let target = new.target.clone();
    let kept = new.finish(|new| {
        let kept = is_needed.then(|| kept::keep(&target)).transpose()?;
        new.put()?;
        Ok(kept)
    })?;
    if let (Some(kept), Some(printer)) = (kept, printer) {
        printer.warning(&format!(
            "the file that was at `{}` is `{}` now, because it has values that this fork lacks",
            target.display(),
            kept.display()
        ));
    }
    Ok(())
}

impl PreparedFork<'_> {
    /// Writes the fork, its facts, the accounts of a genesis file, and the block of `--fork-transaction-hash`.
    async fn write(&self, dump: Option<&Dump>, backend: &dyn Backend) -> Result<(), WriteError> {
        let (base, only_new) = (Arc::new(self.record.base.clone()), true);
        backend.write(Write::Fork { base, only_new }).await?;
        complete_fork(backend, &self.record, dump).await?;
        if !self.is_dumped && self.record.base.replay.is_some() {
            backend.write(Write::Replay).await?;
        }
        Ok(())
    }
}

/// Returns the fork of anvil's cache: at its block of the network, or without the network.
async fn record_of_anvil_cache(
    cache: &AnvilCache,
    config: &Config,
    backend: &dyn Backend,
) -> Result<ForkRecord, NodeError> {
    let refuse = |reason| bad_file(config, reason);
    if config.fork.urls.is_empty() {
        let (new, _) = Chain::genesis(config.rules());
        return cache.record(&config.fork, &new).map_err(refuse);
    }
    let (number, timestamp) = cache.block();
    let target = ForkTarget {
        block: Some(number.to_string()),
        ..config.fork.target.clone()
    };
    let base = read_base(config, target, backend).await?;
    if base.header.timestamp != timestamp {
        let reason = format!("block {number} of the network is not that of this file");
        return Err(refuse(reason));
    }
    let added = cache.facts(base.hash);
    Ok(ForkRecord { base, added })
}

#[cfg(test)]
mod tests;
