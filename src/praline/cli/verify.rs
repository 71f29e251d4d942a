//! `praline verify`: checks a certificate, a backup or a data directory, and prints one line.
//!
//! The check needs no cluster. Exit code 0 means valid, 1 means invalid or unreadable.

use super::{CliError, backup, flags::VerifyFlags};
use crate::{
    config::{Config, GenesisTime, Settings, parse_public_key, text},
    node::offline::{
        replay::{ReplayStart, StoppedNode},
        verify::{self, Verified},
    },
    telemetry::{Format, Printer, Target},
};
use praline_replica::certificate::{Certificate, CertificateFault};
use praline_types::PublicKey;
use serde::Deserialize;
use serde_json::json;
use std::{
    fs::File,
    io,
    path::{Path, PathBuf},
};

/// The size limit of a certificate. That of the largest cluster has a hundredth of it.
const CERTIFICATE_BYTES_MAX: u64 = 1 << 20;

/// Why the check failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum VerifyError {
    #[error("cannot read `{}`: {source}", path.display())]
    Read { path: PathBuf, source: io::Error },
    #[error(
        "`{}` is not a certificate ({source}); save the result of cluster_getCertificate",
        path.display()
    )]
    NotACertificate {
        path: PathBuf,
        source: serde_json::Error,
    },
    #[error("`{}`: {source}", path.display())]
    Chain {
        path: PathBuf,
        source: Box<verify::VerifyError>,
    },
    #[error("the certificate of block {block} proves nothing: {fault}")]
    Certificate { block: u64, fault: CertificateFault },
    #[error(
        "the certificate of block {block} names its own signers, which proves nothing: name the cluster's config with \
         `--config`, or the keys of all its members with `--public-keys`"
    )]
    NoKeys { block: u64 },
    #[error(
        "the certificate of block {block} is of another cluster: its id is {found}, that of {config} is {wanted}"
    )]
    OtherCluster {
        block: u64,
        config: String,
        found: alloy::primitives::B256,
        wanted: alloy::primitives::B256,
    },
}

pub(super) fn run(flags: &VerifyFlags, printer: &Printer) -> Result<(), CliError> {
    if flags.path.is_dir() {
        for dir in member_dirs(&flags.path) {
            let config = flags.config.as_deref();
            let config = config.map(|path| Config::find(Some(path), &Settings::default()));
            let found = StoppedNode::open(&dir, config.transpose()?)
                .map_err(verify::VerifyError::Replay)
                .and_then(|node| verify::folder(&node, printer));
            print_summary(&dir, found, printer)?;
        }
        Ok(())
    } else if backup::is_backup(&flags.path) {
        let found = verify::backup(&flags.path, printer);
        Ok(print_summary(&flags.path, found, printer)?)
    } else {
        certificate(flags, printer)
    }
}

/// Returns the directory itself, or the directories of all members in it.
pub(super) fn member_dirs(path: &Path) -> Vec<PathBuf> {
    let is_node = |path: &Path| path.join("log").is_dir();
    let below = std::fs::read_dir(path).into_iter().flatten().flatten();
    let mut nodes: Vec<_> = below
        .map(|entry| entry.path())
        .filter(|path| is_node(path))
        .collect();
    nodes.sort();
    if is_node(path) || nodes.is_empty() {
        return vec![path.to_owned()];
    }
    nodes
}

/// Prints one line about a directory or a backup.
fn print_summary(
    path: &Path,
    found: Result<Verified, verify::VerifyError>,
    printer: &Printer,
) -> Result<(), VerifyError> {
    let found = found.map_err(|source| VerifyError::Chain {
        path: path.to_owned(),
        source: Box::new(source),
    })?;
    let log = match found.beginning {
        ReplayStart::Genesis => format!(
            "entries 0 to {} of the log executed again from the genesis block gave {} of these blocks",
            found.last_index, found.executed_blocks
        ),
        ReplayStart::Checkpoint(index) if found.entries == 0 => {
            format!("no entries of the log follow the checkpoint at entry {index}")
        }
        ReplayStart::Checkpoint(index) => format!(
            "entries {} to {} of the log executed again from the checkpoint (what was before is purged) gave {} more",
            index + 1,
            found.last_index,
            found.executed_blocks
        ),
        ReplayStart::Backup(index) => format!("it ends with entry {index} of the log"),
    };
    let dumped = match found.blocks - found.state_roots {
        0 => String::new(),
        count => format!(
            " (the other {count} blocks have pruned states, or came from a dump or a fork, whose \
             hashes, links and states are taken as they are)"
        ),
    };
    let text = if printer.format() == Format::Json {
        json!({
            "verified": true, "path": path, "blocks": found.blocks, "stateRoots": found.state_roots, "head": found.head, "entries": found.entries,
            "logIndex": found.last_index, "executedBlocks": found.executed_blocks,
        })
        .to_string()
    } else {
        format!(
            "`{}` is whole: {} blocks up to {} with their hashes, links, transactions, signatures, receipts and indexes; \
             {} state roots recomputed from the history of the state{dumped}; {log}.",
            path.display(),
            found.blocks,
            found.head,
            found.state_roots,
        )
    };
    printer.print(Target::Stdout, text);
    Ok(())
}

/// A certificate, or a JSON-RPC response that contains one.
#[derive(Deserialize)]
#[serde(untagged)]
enum Wrapped {
    Response { result: Certificate },
    Bare(Certificate),
}

fn certificate(flags: &VerifyFlags, printer: &Printer) -> Result<(), CliError> {
    let certificate = read_certificate(&flags.path)?;
    let keys = keys(flags, &certificate)?;
    let block = certificate.block_number;
    let signed = certificate
        .check(&keys)
        .map_err(|fault| VerifyError::Certificate { block, fault })?;
    let text = if printer.format() == Format::Json {
        json!({ "verified": true, "certificate": certificate, "signed": signed, "members": keys.len() }).to_string()
    } else {
        format!(
            "Block {block} ({}) with state root {} was committed by entry {} of the log: {signed} of {} members have \
             signed it.",
            certificate.block_hash,
            certificate.state_root,
            certificate.index,
            keys.len(),
        )
    };
    printer.print(Target::Stdout, text);
    Ok(())
}

fn read_certificate(path: &Path) -> Result<Certificate, VerifyError> {
    let text = File::open(path)
        .and_then(|file| text::read_from(file, CERTIFICATE_BYTES_MAX))
        .map_err(|source| VerifyError::Read {
            path: path.to_owned(),
            source,
        })?;
    let refuse = |source| VerifyError::NotACertificate {
        path: path.to_owned(),
        source,
    };
    match serde_json::from_str(&text) {
        Ok(Wrapped::Response { result } | Wrapped::Bare(result)) => Ok(result),
        // serde's error for the untagged type has no detail, so the type itself is parsed again.
        Err(_) => serde_json::from_str(&text).map_err(refuse),
    }
}

/// Returns the trusted keys. Keys in the certificate itself prove nothing about the cluster.
fn keys(flags: &VerifyFlags, certificate: &Certificate) -> Result<Vec<PublicKey>, CliError> {
    if !flags.public_keys.is_empty() {
        let keys = flags.public_keys.iter().map(|text| {
            parse_public_key(text).map_err(|problem| CliError::Flag {
                flag: "--public-keys",
                reason: problem.to_string(),
            })
        });
        return keys.collect();
    }
    if let Some(path) = &flags.config {
        let config = Config::find(Some(path), &Settings::default())?;
        check_cluster(&config, certificate)?;
        let keys = config.members.iter().map(|entry| entry.member.public_key);
        return Ok(keys.collect());
    }
    let block = certificate.block_number;
    Err(VerifyError::NoKeys { block }.into())
}

/// Compares the clusters' ids. The comparison needs a fixed genesis time, on which the id depends.
fn check_cluster(config: &Config, certificate: &Certificate) -> Result<(), VerifyError> {
    let wanted = config.cluster_id();
    if wanted == certificate.cluster_id || config.genesis_time == GenesisTime::Start {
        return Ok(());
    }
    Err(VerifyError::OtherCluster {
        block: certificate.block_number,
        config: config.name(),
        found: certificate.cluster_id,
        wanted,
    })
}
