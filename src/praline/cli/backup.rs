//! `praline backup` and `praline restore`: copy a chain between a running cluster and a file.
//!
//! *Invariant.* A backup gets its name when it is complete. Until then it is called `….part`, and a failure removes it.

use super::{
    CliError,
    client::{self, CallError},
    flags::{BackupFlags, RestoreFlags},
    start,
};
use crate::{
    config::{Config, Settings},
    node::{
        self,
        dir::atomic::{Access, TempFile},
        offline::restore::{self, Restore, RestoreError},
    },
    telemetry::{Format, Printer, Progress, Target},
};
use alloy::primitives::{B256, hex};
use praline_replica::backup::{BackupError, BackupHasher, FILE_BEGINNING};
use serde_json::json;
use std::{
    fs::{self, File},
    io::{self, Read as _, Write as _},
    path::{Path, PathBuf},
    time::Duration,
};

/// The time limit for the next chunk of a backup.
const PIECE_TIME_LIMIT: Duration = Duration::from_mins(1);

/// Why a backup was not made.
#[derive(Debug, thiserror::Error)]
pub(super) enum TransferError {
    #[error("cannot write `{}`: {source}", path.display())]
    File { path: PathBuf, source: io::Error },
    #[error("`{}` exists: choose another name, or a directory, in which the backup is named by its hash", .0.display())]
    Exists(PathBuf),
    #[error("{url}: {source}{}", source.advice())]
    Node { url: String, source: CallError },
    #[error("the backup from {url} is incomplete: {source}")]
    Broken { url: String, source: BackupError },
}

pub(super) fn backup(flags: &BackupFlags, printer: &Printer) -> Result<(), CliError> {
    start::block_on(async {
        let (path, hash) = fetch(flags, printer).await?;
        print_summary("Saved", &path, hash, "", printer)
    })
}

pub(super) fn restore(flags: RestoreFlags, printer: &Printer) -> Result<(), CliError> {
    let settings = Settings::default();
    let mut config = match flags.nodes {
        Some(_) => Config::parse("", None, &settings)?,
        None => Config::find(flags.config.as_deref(), &settings)?,
    };
    if flags.data_dir.is_some() {
        config.storage.data_dir.clone_from(&flags.data_dir);
    }
    if let Some(nodes) = flags.nodes {
        config = node::generated(config, usize::from(nodes))?;
        config.listen_from(start::DEFAULT_PORT)?;
    }
    let data_root = start::data_root(&config);
    let restore = Restore {
        file: flags.file.clone(),
        config,
        data_root: data_root.clone(),
        node: flags.node,
    };
    start::block_on(async {
        let restored = restore::restore(restore, printer).await?;
        let into = format!(
            " into {} of `{}`",
            restored.members.join(", "),
            data_root.display()
        );
        print_summary("Restored", &flags.file, restored.hash, &into, printer)
    })
}

/// Returns whether a file has the magic bytes of a backup.
pub(super) fn is_backup(path: &Path) -> bool {
    let mut beginning = [0; FILE_BEGINNING.len()];
    let read = File::open(path).and_then(|mut file| file.read_exact(&mut beginning));
    read.is_ok() && beginning == *FILE_BEGINNING
}

/// Prints a line about a backup and its main chain, and one for each named chain.
fn print_summary(
    verb: &str,
    path: &Path,
    hash: B256,
    more: &str,
    printer: &Printer,
) -> Result<(), CliError> {
    let reader = restore::open(path)?;
    let manifest = reader.manifest().clone();
    let heads = reader.named_heads().map_err(|source| RestoreError::File {
        path: path.to_owned(),
        source,
    })?;
    let text = if printer.format() == Format::Json {
        let chains = heads
            .iter()
            .map(|(name, head)| json!({"name": name, "blockNumber": head}));
        json!({
            "event": verb.to_lowercase(), "file": path, "hash": hash, "logIndex": manifest.log_index,
            "head": { "number": manifest.head_number, "hash": manifest.head_hash }, "chains": chains.collect::<Vec<_>>(),
        })
        .to_string()
    } else {
        let chains = heads
            .iter()
            .map(|(name, head)| format!("\n  chain `{name}`: blocks up to {head}"));
        format!(
            "{verb} `{}`{more}: blocks up to {} ({}), log entry {}, hash {hash}",
            path.display(),
            manifest.head_number,
            manifest.head_hash,
            manifest.log_index
        ) + &chains.collect::<Vec<_>>().concat()
    };
    printer.print(Target::Stdout, text);
    Ok(())
}

/// Fetches the backup, and returns its file and its hash.
async fn fetch(flags: &BackupFlags, printer: &Printer) -> Result<(PathBuf, B256), TransferError> {
    if flags
        .path
        .to_string_lossy()
        .ends_with(std::path::is_separator)
    {
        fs::create_dir_all(&flags.path).map_err(|source| TransferError::File {
            path: flags.path.clone(),
            source,
        })?;
    }
    let is_dir = flags.path.is_dir();
    if flags.path.exists() && !is_dir {
        return Err(TransferError::Exists(flags.path.clone()));
    }
    let path = if is_dir {
        flags
            .path
            .join(format!("praline-{}.part", std::process::id()))
    } else {
        flags.path.with_added_extension("part")
    };
    let (part, hash) = stream(&flags.node.url, &path, printer).await?;
    let path = if is_dir {
        let name = format!("praline-{}.backup", hex::encode(&hash[..8]));
        flags.path.join(name)
    } else {
        flags.path.clone()
    };
    part.persist(&path).map_err(|source| TransferError::File {
        path: path.clone(),
        source,
    })?;
    Ok((path, hash))
}

/// Downloads the backup to a temporary file at `path`, and returns it with its hash.
async fn stream(
    url: &str,
    path: &Path,
    printer: &Printer,
) -> Result<(TempFile, B256), TransferError> {
    let of_node = |source| TransferError::Node {
        url: url.to_owned(),
        source,
    };
    let unwritable = |source| TransferError::File {
        path: path.to_owned(),
        source,
    };
    let mut body = client::download(url, "/backup").await.map_err(of_node)?;
    let part = TempFile::create(path.to_owned(), Access::Private).map_err(unwritable)?;
    let mut progress = Progress::new(printer.clone(), "Saving", 0);
    let mut hasher = BackupHasher::default();
    loop {
        let chunk = tokio::time::timeout(PIECE_TIME_LIMIT, body.chunk()).await;
        let chunk = chunk.map_err(|_| of_node(CallError::Timeout(PIECE_TIME_LIMIT.as_secs())))?;
        let Some(bytes) = chunk.map_err(|error| of_node(error.into()))? else {
            break;
        };
        part.file().write_all(&bytes).map_err(unwritable)?;
        hasher.update(&bytes);
        progress.advance(bytes.len() as u64, 0, 0);
    }
    let hash = hasher.finish();
    let hash = hash.map_err(|source| TransferError::Broken {
        url: url.to_owned(),
        source,
    })?;
    progress.finish();
    Ok((part, hash))
}
