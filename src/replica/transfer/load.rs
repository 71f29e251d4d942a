//! Loads a dump into the cluster, one write for each part.

use crate::api::{Backend, ReadError, Unavailable, WriteError};
use praline_chain::{
    ForkRecord, Rejection,
    archive::Archive,
    command::{Extension, Intent, Outcome, Write},
    dump::{Dump, DumpError, LoadMode},
    facts::Certainty,
    genesis_parts,
    history::History as _,
    load::{LoadPart, STEP_BYTES_MAX},
    startup::taken,
};
use praline_consensus::MAX_ENTRY_BYTES;
use praline_types::{
    memory::{BUDGET, MemoryReservation, Shortage},
    task::block_in_place,
};
use std::sync::Arc;

// A part with one step must fit into an entry.
const _: () = assert!(STEP_BYTES_MAX + (64 << 10) <= MAX_ENTRY_BYTES);

/// How often a start tries to write a part without a leader. Each attempt waits for a write's timeout.
const START_TRIES: usize = 60;
/// A load is faster than the disk, so it waits while more than this is unstored. The limit shrinks
/// to [`UNSTORED_BYTES_MIN`] in a small process.
const UNSTORED_BYTES_MAX: usize = 32 << 20;
const UNSTORED_BYTES_MIN: usize = 4 << 20;

/// The error of loading a dump. Earlier parts stay, and the dump can be loaded again.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// The dump cannot be read.
    #[error(transparent)]
    Dump(#[from] DumpError),
    /// The process lacks the memory for the loaded chain.
    #[error(
        "the dump's state needs about {} MiB, and {shortage}. Raise the memory limit by twice \
         what is missing, because chains may fill as little as half of it",
        state_bytes.div_ceil(1 << 20)
    )]
    TooLarge {
        /// The memory of the accounts and slots that the chain lacks.
        state_bytes: usize,
        /// What is missing for those and for the load itself.
        shortage: Shortage,
    },
    /// The cluster did not accept a write.
    #[error(transparent)]
    Write(#[from] WriteError),
}

impl From<ReadError> for WriteError {
    fn from(ReadError::Unavailable(unavailable): ReadError) -> Self {
        Self::Unavailable(unavailable)
    }
}

/// Asks for the memory of a whole load, because running out of it would leave a part of the dump in
/// place of the chain.
fn reserve_memory(backend: &dyn Backend, dump: &Dump) -> Result<MemoryReservation, LoadError> {
    let is_in_memory = backend.archive().is_in_memory();
    let reserve = |state_bytes| BUDGET.reserve_load(state_bytes, dump.entry_bytes(), is_in_memory);
    if let Ok(memory) = reserve(dump.state_bytes()) {
        return Ok(memory);
    }
    let state_bytes = block_in_place(|| dump.added_state_bytes(&backend.local()))?;
    reserve(state_bytes).map_err(|shortage| LoadError::TooLarge {
        state_bytes,
        shortage,
    })
}

/// Loads a dump at a client's request. A fork of another block of the same network becomes the dump's fork first.
pub async fn load_dump(backend: &dyn Backend, dump: &Dump) -> Result<(), LoadError> {
    let chain = backend.read().await.map_err(WriteError::from)?;
    let Some(record) = dump.fork().filter(|_| dump.needs_own_fork(&chain)) else {
        return load_with(backend, dump, LoadMode::Replace, false).await;
    };
    // A damaged or oversized dump must not replace the chain.
    block_in_place(|| dump.plan(None, LoadMode::Replace))?;
    reserve_memory(backend, dump)?;
    let mut base = record.base.clone();
    if let (Some(present), Some(_)) = (chain.fork(), &base.network) {
        base.chain_id = present.base.chain_id;
    }
    let fork = Write::Fork {
        base: Arc::new(base),
        only_new: false,
    };
    backend.write(fork).await?;
    let loading = async {
        complete_fork(backend, record, Some(dump)).await?;
        load_with(backend, dump, LoadMode::Replace, false).await
    };
    match loading.await {
        Err(LoadError::Write(error)) => Err(interrupted(error, "its fork").into()),
        loaded => loaded,
    }
}

/// Loads a dump as anvil does: accounts keep the slots that it lacks, and the snapshots stay, with their blocks.
pub async fn merge_dump(backend: &dyn Backend, dump: &Dump) -> Result<(), LoadError> {
    let chain = backend.read().await.map_err(WriteError::from)?;
    if dump.fork().is_some() && dump.needs_own_fork(&chain) {
        return load_dump(backend, dump).await;
    }
    let last_kept = chain.live_snapshots().map(|(_, number, _)| number).max();
    if last_kept.is_some() {
        backend
            .submit(Extension::LoadsKeepSnapshots.into(), None)
            .await?;
    }
    load_with(backend, dump, LoadMode::Merge { last_kept }, false).await?;
    let is_left_out = |(number, hash): &(u64, _)| {
        Some(*number) <= last_kept
            && backend.archive().block_hash(*number).ok().flatten() != Some(*hash)
    };
    if last_kept.is_some()
        && let Some((number, _)) = block_in_place(|| {
            dump.blocks_with_transactions(&chain)
                .into_iter()
                .rfind(is_left_out)
        })
    {
        tracing::warn!(
            "the dump's state is loaded, but not its transactions up to block {number}, because a snapshot needs the chain's own blocks"
        );
    }
    Ok(())
}

/// Completes a fork that has just begun from `record`: adds its facts, and the accounts of the genesis file, if there
/// is one. `dump` is loaded afterwards.
pub async fn complete_fork(
    backend: &dyn Backend,
    record: &ForkRecord,
    dump: Option<&Dump>,
) -> Result<(), WriteError> {
    add_facts(backend, record).await?;
    let parts = genesis_parts(&backend.local(), dump)?;
    write_parts(backend, parts.into_iter().map(Ok), false).await
}

/// Returns whether a start's write was refused because the start has no claim on the chain.
pub fn is_taken(error: &WriteError) -> bool {
    matches!(error, WriteError::Rejected(rejection) if *rejection == taken())
}

/// Loads a dump at a start that has claimed the chain.
pub async fn load_first(backend: &dyn Backend, dump: &Dump) -> Result<(), LoadError> {
    load_with(backend, dump, LoadMode::Replace, true).await
}

async fn load_with(
    backend: &dyn Backend,
    dump: &Dump,
    mode: LoadMode,
    is_start: bool,
) -> Result<(), LoadError> {
    if let Some(record) = dump.fork() {
        add_facts(backend, record).await?;
    }
    let chain = backend.read().await.map_err(WriteError::from)?;
    // Planning is slow, so an oversized dump is refused first. It also needs memory of its own,
    // which is free again when the load begins.
    reserve_memory(backend, dump)?;
    let plan = block_in_place(|| dump.plan(Some(&chain), mode))?;

    let _memory = reserve_memory(backend, dump)?;
    write_parts(backend, plan.parts(), is_start).await?;
    for traces in plan.traces() {
        let writing = async {
            let traces = traces.map_err(unreadable)?;
            retried(is_start, || backend.submit(traces.clone().into(), None)).await
        };
        let written = writing.await;
        written.map_err(|error| interrupted(error, "its blocks"))?;
        wait_for_disk(backend.archive());
    }
    // They would prune the blocks that stay.
    let keeps_blocks = matches!(mode, LoadMode::Merge { last_kept: Some(_) });
    let marks = (!keeps_blocks).then(|| marks_of_pruning(backend, dump));
    for mark in marks.unwrap_or_default() {
        match retried(is_start, || backend.submit(mark.clone().into(), None)).await {
            // A chain that cannot be pruned that far keeps its gap.
            Ok(_) | Err(WriteError::Rejected(_)) => {}
            Err(error) => return Err(interrupted(error, "its blocks").into()),
        }
    }
    if let Some(height) = block_in_place(|| dump.height_without_blocks(&chain)) {
        // The dump's contracts may have stored block numbers.
        let mined = backend.submit(Intent::MineTo(height).into(), None).await;
        mined.map_err(|error| interrupted(error, "its accounts"))?;
    }
    let settings = [
        dump.clock_setting(backend.now_ms()),
        backend.local().return_to_chosen_base_fee(),
    ];
    for write in settings.into_iter().flatten() {
        let written = retried(is_start, || backend.write(write.clone())).await;
        written.map_err(|error| interrupted(error, "its accounts"))?;
    }
    Ok(())
}

/// Returns the entries that make what a loaded dump lacks pruned history. That replaces the chain's own earlier blocks, as
/// a whole dump would, unless the dump continues them.
fn marks_of_pruning(backend: &dyn Backend, dump: &Dump) -> Vec<Extension> {
    let (chain, archive) = (backend.local(), backend.archive());
    let block = |number: u64| archive.block(number).ok().flatten();
    let lacks_parent = |first: &u64| {
        let parent = block(first.saturating_sub(1)).map(|parent| parent.hash);
        block(*first).is_some_and(|first| Some(first.header.parent_hash) != parent)
    };
    let first = dump.first_kept_block().filter(lacks_parent);
    let prune = first.filter(|first| *first > archive.horizon().first_block());
    let prune = prune.map(|first| Extension::Prune {
        first_block: first,
        first_state_block: first,
    });
    // A fork takes only the accounts of a plain chain.
    let has_blocks = chain.fork().is_none() || dump.fork().is_some();
    let deletions = prune.into_iter().chain(dump.lost_transactions(&chain));
    // A branch keeps all that it adds.
    let deletions = deletions.filter(|_| has_blocks && !archive.is_branch());
    deletions
        .chain(first.and_then(|_| dump.earlier_hashes()))
        .collect()
}

/// Adds those facts of a record that the chain lacks, if it is a fork of the same block.
pub async fn add_facts(backend: &dyn Backend, record: &ForkRecord) -> Result<(), WriteError> {
    for facts in std::iter::once(&*record.base.facts).chain(&record.added) {
        let chain = backend.read().await?;
        if chain
            .fork()
            .is_none_or(|fork| fork.base.hash != record.base.hash)
        {
            break;
        }
        let lacked = chain.state().lacked(facts);
        if !lacked.is_empty() {
            backend.write(Write::Facts(Arc::new(lacked))).await?;
        }
    }
    Ok(())
}

/// Loads the parts of a dump. Each write has its time limit.
async fn write_parts(
    backend: &dyn Backend,
    parts: impl ExactSizeIterator<Item = Result<LoadPart, DumpError>> + Clone,
    is_start: bool,
) -> Result<(), WriteError> {
    // The first round brings the accounts, and the second one their slots. A part that cannot be
    // read fails below.
    for _ in 0..2 {
        let missing = backend.local().missing_for_load(parts.clone().flatten());
        if !missing.is_empty() {
            backend.fetch_facts(missing, Certainty::Exact).await?;
        }
    }

    let count = parts.len();
    for (done, part) in parts.enumerate() {
        let writing = async {
            let part = Arc::new(part.map_err(unreadable)?);
            let write = if is_start {
                Write::LoadFirst { part, newest: None }
            } else {
                Write::Load(part)
            };
            retried(is_start, || backend.write(write.clone())).await
        };
        match writing.await {
            Ok(_) => wait_for_disk(backend.archive()),
            Err(error) if done == 0 => return Err(error),
            Err(error) => return Err(interrupted(error, &format!("{done} of its {count} parts"))),
        }
    }
    Ok(())
}

/// Returns the error for an entry that cannot be read from the dump's temporary file.
#[expect(clippy::needless_pass_by_value, reason = "it is passed to `map_err`")]
fn unreadable(error: DumpError) -> WriteError {
    Rejection::InvalidValue(error.to_string()).into()
}

fn wait_for_disk(archive: &Archive) {
    let bytes_max = BUDGET.cache_bytes(UNSTORED_BYTES_MAX);
    if archive.pending_bytes() > bytes_max.max(UNSTORED_BYTES_MIN) && !archive.is_in_memory() {
        // The member's own flushes meet the same error, and report it.
        let _ = block_in_place(|| archive.flush());
    }
}

/// Makes a write. A start retries it, because it has no client that would; loading a part twice is harmless.
async fn retried<F: Future<Output = Result<Outcome, WriteError>>>(
    is_start: bool,
    write: impl Fn() -> F,
) -> Result<Outcome, WriteError> {
    if is_start {
        for _ in 1..START_TRIES {
            match write().await {
                Err(WriteError::Unavailable(_)) => {}
                decided => return decided,
            }
        }
    }
    write().await
}

/// Returns the error of a load that has already changed the chain; `done` names the change.
fn interrupted(error: WriteError, done: &str) -> WriteError {
    let advice = format!("the chain has {done} already, so load the dump again");
    match error {
        WriteError::Rejected(rejection) => {
            let reason = rejection.to_string();
            let reason = reason.trim_end_matches("; nothing was changed");
            Rejection::InvalidValue(format!("{reason}; {advice}")).into()
        }
        WriteError::Unavailable(unavailable) => WriteError::Unavailable(Unavailable {
            may_happen: true,
            outage: (unavailable.outage.as_ref()).map(|reason| {
                format!("the load was interrupted, and {advice}. The reason: {reason}")
            }),
            ..unavailable
        }),
    }
}
