//! `praline replay`: rebuilds a chain from a log or a backup, prints its blocks, and serves reads.
//!
//! The output depends on the chain alone, so all machines print the same lines.

mod compare;

use super::{CliError, flags::ReplayFlags, start};
use crate::{
    config::{Config, Settings},
    node::{
        NodeError,
        offline::replay::{ReplayError, ReplayStart, Replayed, StoppedNode, of_backup},
        signals::Signals,
    },
    telemetry::{Format, Printer, Target},
};
use praline_chain::{
    archive::{Archive, Order},
    history,
};
use praline_replica::api::Backend;
use praline_rpc::{Listen, RpcConfig};
use serde_json::json;
use std::{net::SocketAddr, sync::Arc, time::Duration};
use tokio::sync::broadcast;

/// The printer's queue is bounded and drops further lines, so the output is flushed after so many blocks.
const FLUSH_BLOCKS: u64 = 1000;
const FLUSH_LIMIT: Duration = Duration::from_mins(1);

pub(super) fn run(flags: &ReplayFlags, printer: &Printer) -> Result<(), CliError> {
    let mut node = None;
    if flags.path.is_dir() {
        let config = flags.config.as_deref();
        let config = config.map(|path| Config::find(Some(path), &Settings::default()));
        node = Some(StoppedNode::open(&flags.path, config.transpose()?)?);
    }
    if let Some(hardfork) = flags.compare {
        return compare::run(flags, node.as_ref(), hardfork, printer);
    }
    let replayed = match node {
        Some(node) => node.replay(flags.to, printer)?,
        None => of_backup(&flags.path, flags.to, printer)?,
    };
    print(&replayed, printer)?;
    match flags.serve {
        None => Ok(()),
        Some(port) => start::block_on(serve(
            replayed,
            port,
            flags.embedding.exit_with_stdin,
            printer,
        )),
    }
}

fn print(replayed: &Replayed, printer: &Printer) -> Result<(), ReplayError> {
    let is_json = printer.format() == Format::Json;
    let chain = replayed.chain();
    let archive: &Archive = replayed.archive();
    let all = chain.first_kept_block()..=chain.head().header.number;
    for block in history::blocks(archive, all, Order::Ascending) {
        let block = block?;
        let header = &block.header;
        let number = header.number;
        let index = archive.log_index(number)?;
        let text = if is_json {
            json!({
                "event": "block", "number": number, "hash": block.hash, "stateRoot": header.state_root,
                "transactionsRoot": header.transactions_root, "receiptsRoot": header.receipts_root,
                "gasUsed": header.gas_used, "transactions": block.transactions.len(), "logIndex": index,
            })
            .to_string()
        } else {
            let entry = index.map_or_else(|| "?".to_owned(), |index| index.to_string());
            format!(
                "block {number} {} state {} transactions {} receipts {} gas {} entry {entry}",
                block.hash,
                header.state_root,
                header.transactions_root,
                header.receipts_root,
                header.gas_used
            )
        };
        printer.print(Target::Stdout, text);
        if number % FLUSH_BLOCKS == 0 {
            printer.flush(FLUSH_LIMIT);
        }
    }
    let head = chain.head();
    let text = if is_json {
        json!({
            "event": "replayed", "head": { "number": head.header.number, "hash": head.hash },
            "logIndex": replayed.last_index, "entries": replayed.entries, "digest": chain.position(),
        })
        .to_string()
    } else {
        let uncommitted = match replayed.uncommitted {
            0 => String::new(),
            more => format!("; {more} more in the log are not known to be committed"),
        };
        format!(
            "Replayed {} to entry {}: head {} ({}), digest of all entries {}{uncommitted}",
            from(replayed),
            replayed.last_index,
            head.header.number,
            head.hash,
            chain.position()
        )
    };
    printer.print(Target::Stdout, text);
    Ok(())
}

fn from(replayed: &Replayed) -> String {
    match replayed.beginning {
        ReplayStart::Genesis => "from the genesis block".to_owned(),
        ReplayStart::Checkpoint(index) => {
            format!("from the checkpoint at entry {index} (the log before it was purged)")
        }
        ReplayStart::Backup(_) => "a backup, which holds no log,".to_owned(),
    }
}

/// Serves reads until a signal arrives.
async fn serve(
    replayed: Replayed,
    port: u16,
    exit_with_stdin: bool,
    printer: &Printer,
) -> Result<(), NodeError> {
    let signals = Signals::catch(exit_with_stdin)?;
    let address = SocketAddr::from(([127, 0, 0, 1], port));
    let (events, _) = broadcast::channel(1);
    let config = RpcConfig::new(Listen::Address(address));
    let backend: Arc<dyn Backend> = Arc::new(replayed);
    let server = praline_rpc::serve(config, backend, events).await;
    let server = server.map_err(|error| NodeError::Start {
        member: format!("the server at {address}"),
        source: Box::new(error),
    })?;
    let line = format!("Listening on {}", server.local_addr());
    printer.print(Target::Stdout, line);
    signals.stop_requested().await;
    server.stop().await;
    Ok(())
}
