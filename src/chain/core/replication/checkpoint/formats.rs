//! Writes the bytes of a checkpoint, and reads those of every release.
//!
//! Each release has appended its new parts, so an older checkpoint simply ends earlier.

use super::{CheckpointError, HeadHashes, WireChain, malformed};
use crate::{
    ForkBase,
    cheats::finality::Finality,
    replication::{
        appendix::{Appendix, identity::Instance},
        startup::Startup,
    },
};
use alloy::primitives::Address;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub(super) const FORMAT: u8 = 3;
/// The format of a fork's checkpoint, which appends the block from which it forks.
const FORK_FORMAT: u8 = 4;
/// What is added to either format if the snapshots are [stored apart](super::snapshots).
const SEPARATE_SNAPSHOTS: u8 = 2;
/// What is added if the outcomes of requests and the pushed values are
/// [stored apart](super::requests).
const SEPARATE_REQUESTS: u8 = 4;
pub(super) const LAST_FORMAT: u8 = FORK_FORMAT + SEPARATE_SNAPSHOTS + SEPARATE_REQUESTS;

/// The last part of a checkpoint since version 0.2.0.
#[derive(Serialize, Deserialize)]
struct Trailer {
    hashes: Vec<Option<HeadHashes>>,
    startup: Startup,
    listed: Vec<Address>,
    finality: Finality,
}

pub(super) fn encode(
    wire: &WireChain,
    fork: Option<&Arc<ForkBase>>,
) -> Result<Vec<u8>, Box<dyn std::error::Error>> {
    let format = fork.map_or(FORMAT, |_| FORK_FORMAT)
        + u8::from(wire.lacks_snapshots) * SEPARATE_SNAPSHOTS
        + u8::from(wire.lacks_requests) * SEPARATE_REQUESTS;
    let mut bytes = postcard::serialize_with_flavor(wire, vec![format])?;
    if let Some(base) = fork {
        bytes = postcard::serialize_with_flavor(base, bytes)?;
    }
    let increases: Vec<_> = wire.heads().map(|head| head.increased_to).collect();
    let trailer = Trailer {
        hashes: wire.heads().map(|head| head.hashes.clone()).collect(),
        startup: wire.startup,
        listed: wire.settings.listed.iter().copied().collect(),
        finality: wire.settings.finality,
    };
    let bytes = postcard::serialize_with_flavor(&(increases, trailer), bytes)?;
    let has_appendix = wire.appendix != Appendix::default();
    if wire.tokens.is_empty() && !has_appendix {
        return Ok(bytes);
    }
    let mut bytes = postcard::serialize_with_flavor(&wire.tokens, bytes)?;
    if has_appendix {
        serde_json::to_writer(&mut bytes, &wire.appendix)?;
    }
    Ok(bytes)
}

pub(super) fn decode(
    checkpoint: &[u8],
) -> Result<(WireChain, Option<Arc<ForkBase>>), CheckpointError> {
    let (format, rest) = checkpoint
        .split_first()
        .ok_or_else(|| malformed("the checkpoint is empty"))?;
    if !(FORMAT..=LAST_FORMAT).contains(format) {
        return Err(CheckpointError::Format(*format));
    }
    let (mut wire, rest) = postcard::take_from_bytes::<WireChain>(rest).map_err(malformed)?;
    let has = |addition: u8| (format - FORMAT) & addition != 0;
    (wire.lacks_snapshots, wire.lacks_requests) = (has(SEPARATE_SNAPSHOTS), has(SEPARATE_REQUESTS));
    let (fork, rest) = if has(FORK_FORMAT - FORMAT) {
        let (base, rest) = postcard::take_from_bytes(rest).map_err(malformed)?;
        (Some(base), rest)
    } else {
        (None, rest)
    };
    // Releases before 0.2.0 write no trailer.
    wire.appendix.instance = Some(Instance::before_0_2(wire.genesis));
    if rest.is_empty() {
        return Ok((wire, fork));
    }
    let (increases, rest): (Vec<_>, _) = postcard::take_from_bytes(rest).map_err(malformed)?;
    for (head, increased_to) in wire.heads_mut().zip(increases) {
        head.increased_to = increased_to;
    }
    if !rest.is_empty() {
        let (trailer, rest): (Trailer, _) = postcard::take_from_bytes(rest).map_err(malformed)?;
        wire.appendix.instance = None;
        if !rest.is_empty() {
            let (tokens, rest) = postcard::take_from_bytes(rest).map_err(malformed)?;
            wire.tokens = tokens;
            if !rest.is_empty() {
                wire.appendix = serde_json::from_slice(rest).map_err(malformed)?;
            }
        }
        for (head, hashes) in wire.heads_mut().zip(trailer.hashes) {
            head.hashes = hashes;
        }
        wire.startup = trailer.startup;
        wire.settings.listed = trailer.listed.into_iter().collect();
        wire.settings.finality = trailer.finality;
    }
    Ok((wire, fork))
}
