//! `praline import` and `praline export`: copy blocks between a file and a running chain.

use super::{
    CliError,
    client::{self, CallError, Node},
    departures::Departures,
    flags::{ExportFlags, ForkExportFlags, TransferFlags},
    start,
};
use crate::{
    api::ClusterApiClient as _,
    config::sync_name,
    node::{
        dir::new_file::replace,
        offline::chain_file::{BlockReader, check_file},
    },
    telemetry::{Printer, Progress},
};
use alloy::primitives::{Bytes, U64, hex};
use praline_chain::{dump::DumpError, import::RawBlock};
use serde_json::{Value, json};
use std::{
    fs::{self, File},
    io::{self, BufReader, BufWriter, Write as _},
    path::PathBuf,
};

/// The size of the blocks in a request, bytes.
const REQUEST_BYTES: usize = 1 << 20;

/// Why blocks were not copied.
#[derive(Debug, thiserror::Error)]
pub(super) enum TransferError {
    #[error("cannot use `{}`: {source}", path.display())]
    File { path: PathBuf, source: io::Error },
    #[error("{url}: {source}{}", source.advice())]
    Node { url: String, source: CallError },
    #[error("cannot write `{}`: {source}", path.display())]
    Write { path: PathBuf, source: DumpError },
    #[error("the response of {url} is not that of a Praline node: {response}")]
    UnexpectedResponse { url: String, response: String },
    #[error(
        "there is no block {wanted}: the chain at {url} ends with block {head}; choose another `--last`"
    )]
    BeyondHead { url: String, wanted: u64, head: u64 },
    #[error("block {number} cannot be exported, so no file was written: {source}")]
    FirstBlock { number: u64, source: Box<Self> },
    #[error("`{}` ends before block {number}: {source}", path.display())]
    Incomplete {
        path: PathBuf,
        number: u64,
        source: Box<Self>,
    },
}

pub(super) fn import(flags: &TransferFlags, printer: &Printer) -> Result<(), CliError> {
    start::block_on(import_file(flags, printer))
}

pub(super) fn export(flags: &ExportFlags, printer: &Printer) -> Result<(), CliError> {
    start::block_on(export_file(flags, printer))
}

pub(super) fn export_fork(flags: &ForkExportFlags, printer: &Printer) -> Result<(), CliError> {
    start::block_on(export_facts(flags, printer))
}

async fn export_facts(flags: &ForkExportFlags, printer: &Printer) -> Result<(), TransferError> {
    let url = &flags.node.url;
    let asked = client::ask(url, client::LONG, async |node| node.fork_facts().await).await;
    let facts = asked.map_err(|source| TransferError::Node {
        url: url.clone(),
        source,
    })?;
    replace(&flags.file, |out| Ok(serde_json::to_writer(out, &facts)?)).map_err(|source| {
        TransferError::Write {
            path: flags.file.clone(),
            source,
        }
    })?;
    printer.text(format!(
        "Wrote the state that the fork has fetched from upstream to `{}`",
        flags.file.display()
    ));
    Ok(())
}

async fn import_file(flags: &TransferFlags, printer: &Printer) -> Result<(), TransferError> {
    let unusable = |source| TransferError::File {
        path: flags.file.clone(),
        source,
    };
    check_file(&flags.file).map_err(unusable)?;
    let file = File::open(&flags.file).map_err(unusable)?;
    let size = file.metadata().map_err(unusable)?.len();
    let mut progress = Progress::new(printer.clone(), "Importing", size);
    let node = connect(flags)?;
    let mut reader = BlockReader::new(BufReader::new(file));
    loop {
        let (mut bytes, mut blocks, mut gas) = (Vec::new(), 0, 0);
        while bytes.len() < REQUEST_BYTES
            && let Some(block) = reader.next_block().map_err(unusable)?
        {
            // The node refuses an invalid block with its position.
            gas += RawBlock::decode(&mut &block[..]).map_or(0, |block| block.gas_used());
            bytes.extend_from_slice(&block);
            blocks += 1;
        }
        if bytes.is_empty() {
            break;
        }
        let params = json!([hex::encode_prefixed(&bytes)]);
        work(&node, flags, "cluster_importBlocks", &params).await?;
        progress.advance(bytes.len() as u64, blocks, gas);
    }
    progress.finish();
    Ok(())
}

async fn export_file(flags: &ExportFlags, printer: &Printer) -> Result<(), TransferError> {
    let to = &flags.transfer;
    let node = connect(to)?;
    let head = number(&node, to, "eth_blockNumber").await?;
    let first = match flags.first {
        Some(first) => first,
        None => default_first(&node, to, head, printer).await,
    };
    let last = flags.last.unwrap_or(head);
    if last > head {
        return Err(TransferError::BeyondHead {
            url: to.node.url.clone(),
            wanted: last,
            head,
        });
    }
    let unusable = |source| TransferError::File {
        path: to.file.clone(),
        source,
    };
    let file = File::options()
        .write(true)
        .create_new(true)
        .open(&to.file)
        .map_err(unusable)?;
    let mut out = BufWriter::new(file);
    let mut progress = Progress::new(printer.clone(), "Exporting", 0);
    let mut departures = Departures::default();
    // The chain may lack the first block's parent.
    if let Some(parent) = first.checked_sub(1)
        && let Ok(block) = raw_block(&node, to, parent).await
    {
        departures.follow(&block);
    }
    for number in first..=last {
        let block = match raw_block(&node, to, number).await.map_err(Box::new) {
            Ok(block) => block,
            Err(source) if number == first => {
                drop(out);
                // An empty file would look like an export, and make the next one fail.
                fs::remove_file(&to.file).map_err(unusable)?;
                return Err(TransferError::FirstBlock { number, source });
            }
            Err(source) => {
                let path = to.file.clone();
                return Err(TransferError::Incomplete {
                    path,
                    number,
                    source,
                });
            }
        };
        departures.add(&block);
        out.write_all(&block).map_err(unusable)?;
        progress.advance(block.len() as u64, 1, 0);
    }
    let file = out
        .into_inner()
        .map_err(|error| unusable(error.into_error()))?;
    file.sync_all().map_err(unusable)?;
    sync_name(&to.file).map_err(unusable)?;
    progress.finish();
    for warning in departures.warnings() {
        printer.warning(&warning);
    }
    Ok(())
}

async fn raw_block(
    node: &Node,
    flags: &TransferFlags,
    number: u64,
) -> Result<Bytes, TransferError> {
    let params = json!([format!("0x{number:x}")]);
    let response = work(node, flags, "debug_getRawBlock", &params).await?;
    serde_json::from_value(response.clone()).map_err(|_| unexpected(flags, &response))
}

/// Returns the block with which an export begins: the first kept one after the genesis block, or after a gap there.
async fn default_first(node: &Node, flags: &TransferFlags, head: u64, printer: &Printer) -> u64 {
    let is_missing = async |number: u64| {
        let params = json!([format!("{number:#x}"), false]);
        let block = work(node, flags, "eth_getBlockByNumber", &params).await;
        block.is_ok_and(|block| block.is_null())
    };
    let mut missing = first_kept(node, flags).await.max(1);
    if missing >= head || !is_missing(missing).await {
        return missing;
    }
    let mut present = head;
    while missing + 1 < present {
        let middle = missing.midpoint(present);
        if is_missing(middle).await {
            missing = middle;
        } else {
            present = middle;
        }
    }
    printer.warning(&format!(
        "the chain lacks block {missing}, so the export begins with block {present}"
    ));
    present
}

/// Returns the first block that a node has not pruned; 0 if it does not tell.
async fn first_kept(node: &Node, flags: &TransferFlags) -> u64 {
    let response = work(node, flags, "eth_capabilities", &json!([]))
        .await
        .unwrap_or_default();
    let oldest = |kind: &str| {
        serde_json::from_value::<U64>(response[kind]["oldestBlock"].clone())
            .map_or(0, |number| number.to())
    };
    // A fork serves earlier blocks from its network.
    if oldest("tx") == oldest("blocks") && raw_block(node, flags, 1).await.is_ok() {
        return 0;
    }
    oldest("tx").max(oldest("blocks"))
}

async fn number(node: &Node, flags: &TransferFlags, method: &str) -> Result<u64, TransferError> {
    let response = work(node, flags, method, &json!([])).await?;
    let text = response.as_str().and_then(|text| text.strip_prefix("0x"));
    text.and_then(|digits| u64::from_str_radix(digits, 16).ok())
        .ok_or_else(|| unexpected(flags, &response))
}

fn connect(flags: &TransferFlags) -> Result<Node, TransferError> {
    Node::new(&flags.node.url, client::LONG).map_err(|source| failed(flags, source))
}

async fn work(
    node: &Node,
    flags: &TransferFlags,
    method: &str,
    params: &Value,
) -> Result<Value, TransferError> {
    let response = node.work(method, params).await;
    response.map_err(|source| failed(flags, source))
}

fn failed(flags: &TransferFlags, source: CallError) -> TransferError {
    let url = flags.node.url.clone();
    TransferError::Node { url, source }
}

fn unexpected(flags: &TransferFlags, response: &Value) -> TransferError {
    TransferError::UnexpectedResponse {
        url: flags.node.url.clone(),
        response: response.to_string(),
    }
}
