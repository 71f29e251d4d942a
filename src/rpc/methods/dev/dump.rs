//! `anvil_dumpState` and `anvil_loadState`: the chain in anvil's JSON format, compressed (RFC 1952) and in hex.

mod read;

use crate::{
    context::call::{Call, RpcResult},
    debugger::traces::Deadline,
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{Json, Limited, shortage_in},
        limits::Limit,
        response::too_large,
    },
};
use alloy::primitives::Bytes;
use flate2::{Compression, write::GzEncoder};
use praline_chain::{
    Chain, ForkBase,
    archive::{Order, StoreError},
    cancel::CancelFlag,
    dump::{self, Dump, DumpError},
    history::blocks,
};
use praline_replica::{
    api::WriteError,
    load::{LoadError, load_dump, merge_dump},
};
use praline_types::memory::{BUDGET, User};
use std::{io, sync::Arc};

pub(super) const METHODS: &[Method] = methods![
    read "anvil_dumpState" | "hardhat_dumpState" => dump_state;
    cheat "anvil_loadState" | "hardhat_loadState" => load_state;
];

/// The default level takes up to four times as long, and saves a twentieth of the size.
const COMPRESSION: Compression = Compression::new(2);

/// Creates a dump; `true` adds the state after every block.
async fn dump_state(call: Call, historical: Option<bool>) -> RpcResult {
    let historical = historical.unwrap_or_default();
    let limit = call.node.limits().response_bytes;
    let blocks_max = call.node.limits().dump_blocks(call.group());
    let view = call.view().await?;
    let host = Arc::clone(&call.node.host);
    let cancel = call.cancel_flag().clone();
    // The dump is worth more than its traces, so they get half of the time.
    let mut for_traces = call.node.limits().clone();
    for_traces.run /= 2;
    let is_main_chain = call.backend.chains().is_some();
    let method = call.method;
    let work = move || {
        let chain = view.chain();
        if historical && blocks_max.value < Limit::NONE {
            let all = chain.spec().genesis.number..=chain.head().header.number;
            refuse_long_history(
                blocks(&**view.archive(), all, Order::Descending),
                blocks_max,
            )?;
        }
        // The response has two digits for each byte, in quotation marks.
        let out = Limited::new(User::Responses, limit / 2 - 4);
        let encoder = GzEncoder::new(out, COMPRESSION);
        let mut out = Cancellable {
            out: encoder,
            cancel: cancel.clone(),
        };
        let stopwatch = Deadline::new(host, &for_traces, Some(for_traces.run), cancel.clone());
        let options = dump::Options {
            historical_states: historical,
            ..dump::Options::default()
        };
        let written = dump::write_traced(&view, options, &stopwatch, &mut out)
            .and_then(|()| Ok(out.out.finish()?.bytes));
        match written {
            Ok(bytes) => {
                let _memory = BUDGET.reserve(User::Responses, 2 * bytes.len())?;
                if is_main_chain && let Some(warning) = dump::omissions(chain) {
                    tracing::warn!("`{method}`: {warning}");
                }
                Ok(Json::data(bytes))
            }
            Err(DumpError::Write(error)) if error.kind() == io::ErrorKind::OutOfMemory => {
                Err(shortage_in(&error).map_or_else(|| too_large(limit), RpcError::from))
            }
            Err(DumpError::Changed) => Err(StoreError::Stale.into()),
            Err(DumpError::Store(error)) => Err(error.into()),
            Err(error) => Err(RpcError::internal(error.to_string())),
        }
    };
    call.run(work).await
}

/// Rejects historical states for too many blocks. The blocks are counted one by one, because a loaded dump may leave a
/// gap in their numbers.
fn refuse_long_history(mut blocks: impl Iterator, most: Limit) -> Result<(), RpcError> {
    if blocks.nth(most.value).is_none() {
        return Ok(());
    }
    Err(RpcError::server(format!(
        "the chain has more blocks than {most}, the limit for historical states in an answer; dump it \
         without them, or start the node with `--dump-state FILE --preserve-historical-states`"
    )))
}

/// A writer that fails once the client has disconnected or the time limit has expired.
struct Cancellable<W> {
    out: W,
    cancel: CancelFlag,
}

impl<W: io::Write> io::Write for Cancellable<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.cancel.is_cancelled() {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
        self.out.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

/// Loads compressed or plain JSON in hex.
async fn load_state(call: Call, bytes: Bytes) -> RpcResult {
    let text_limit = call.node.limits().dump_bytes(call.group());
    let memory_limit = call.node.limits().dump_memory_bytes(call.group());
    let scratch = call.node.host.scratch();
    let work = move || read::read(&bytes, scratch, text_limit, memory_limit);
    let mut dump = call.run(work).await?;

    if let Err(refusal) = check_network(&dump, &*call.chain().await?) {
        // anvil takes the dump of any fork.
        if !call.node.conventions.merges_dumps {
            return Err(refusal);
        }
        dump.drop_fork();
        tracing::warn!(
            "`{}`: the dump is of another fork, and lacks the values that it never read",
            call.method
        );
    }
    let had_snapshots = has_snapshots(&call.backend.local());
    if call.node.conventions.merges_dumps {
        merge_dump(&call.writer()?, &dump).await?;
    } else {
        load_dump(&call.writer()?, &dump).await?;
    }
    let chain = call.backend.local();
    if had_snapshots && !has_snapshots(&chain) {
        tracing::warn!(
            "`{}`: the dump's blocks have replaced the chain's, so its snapshots have ended; take a new one",
            call.method
        );
    }
    // The load has happened, so a busy node must not turn it into an error.
    let warnings = call.run(move || Ok(dump.warnings(&chain))).await;
    for warning in warnings.unwrap_or_default() {
        tracing::warn!("`{}`: {warning}", call.method);
    }
    Ok(Json::bool(true))
}

/// Refuses a fork's dump unless the chain can read the values that the dump lacks.
fn check_network(dump: &Dump, chain: &Chain) -> Result<(), RpcError> {
    let Some(dumped) = dump.fork().map(|record| &record.base) else {
        return Ok(());
    };
    let is_readable = |own: &ForkBase| {
        own.has_network_of(dumped) || own.network.is_none() || dumped.network.is_none()
    };
    if chain.fork().is_some_and(|fork| is_readable(&fork.base)) {
        return Ok(());
    }
    Err(RpcError::invalid_params(format!(
        "the dump is of a fork of the network {}, and holds only the values that this fork has \
         read; load it into a fork of that network, or start Praline with `--load-state FILE` and \
         either `--fork-offline` or `--drop-fork`, which takes the other values as zero",
        dumped.network_chain_id()
    )))
}

fn has_snapshots(chain: &Chain) -> bool {
    chain.live_snapshots().next().is_some()
}

impl From<LoadError> for RpcError {
    fn from(error: LoadError) -> Self {
        match error {
            LoadError::Dump(DumpError::Memory(_)) | LoadError::TooLarge { .. } => {
                Self::limit_exceeded(format!(
                    "the dump was not loaded, and nothing was changed: {error}"
                ))
            }
            LoadError::Dump(DumpError::Rejected(rejection)) => rejection.into(),
            LoadError::Dump(error @ DumpError::Scratch(_)) => Self::server(error.to_string()),
            LoadError::Dump(error) => Self::invalid_params(error.to_string()),
            LoadError::Write(WriteError::Unavailable(fault))
                if fault.may_happen && fault.outage.is_none() =>
            {
                let message =
                    format!("{fault}. The chain may have a part of the dump, so load it again");
                let error = Self::from(WriteError::Unavailable(fault));
                let code = error.code();
                error.reworded(code, message)
            }
            LoadError::Write(error) => error.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn historical_states_of_a_long_chain_are_refused() {
        let limits = crate::protocol::limits::Limits {
            dump_blocks: 20,
            ..crate::protocol::limits::Limits::default()
        };
        let most = limits.dump_blocks(crate::protocol::limits::Group::Remote);
        assert!(refuse_long_history(0..20, most).is_ok());
        let refused = refuse_long_history(0..=20, most);
        assert!(
            refused.is_err_and(
                |error| error.code() == -32000 && error.message().contains("--dump-state")
            )
        );
    }
}
