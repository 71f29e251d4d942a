//! Plans the simulated blocks: checks the order of numbers and timestamps, and fills gaps (geth's `sanitizeChain`).

use super::{BlockStateCalls, HeaderOverrides, SimulateError};
use alloy::{consensus::Header, primitives::U256};
use praline_chain_core::limits::Limit;
use std::borrow::Cow;

/// The default time between two blocks, seconds: a slot of the beacon chain.
const SLOT_SECONDS: u64 = 12;

/// A block to simulate.
#[derive(Debug)]
pub(super) struct Planned<'a> {
    pub(super) number: u64,
    pub(super) timestamp: u64,
    pub(super) wanted: Cow<'a, BlockStateCalls>,
}

/// Returns the blocks to simulate on top of `base`.
pub(super) fn plan<'a>(
    base: &Header,
    blocks: &'a [BlockStateCalls],
    limit: Limit,
) -> Result<Vec<Planned<'a>>, SimulateError> {
    if blocks.is_empty() {
        return Err(SimulateError::EmptyInput);
    }
    if blocks.len() > limit.value {
        return Err(too_many_blocks(limit));
    }
    let mut planned = Vec::with_capacity(blocks.len());
    let (mut number, mut timestamp) = (base.number, base.timestamp);
    for wanted in blocks {
        let next = number_of(&wanted.block, number, base.number, limit)?;
        for empty in number + 1..next {
            timestamp = later(timestamp)?;
            planned.push(Planned {
                number: empty,
                timestamp,
                wanted: Cow::Owned(BlockStateCalls::default()),
            });
        }
        number = next;
        timestamp = match wanted.block.time {
            Some(time) if time <= timestamp => {
                return Err(SimulateError::BlockTimestampOrder {
                    time,
                    previous: timestamp,
                });
            }
            Some(time) => time,
            None => later(timestamp)?,
        };
        planned.push(Planned {
            number,
            timestamp,
            wanted: Cow::Borrowed(wanted),
        });
    }
    Ok(planned)
}

/// Returns the number of a block whose predecessor has the number `previous`.
fn number_of(
    block: &HeaderOverrides,
    previous: u64,
    base: u64,
    limit: Limit,
) -> Result<u64, SimulateError> {
    let number = block
        .number
        .unwrap_or_else(|| U256::from(previous) + U256::ONE);
    if number <= U256::from(previous) {
        return Err(SimulateError::BlockNumberOrder { number, previous });
    }
    if number - U256::from(base) > U256::from(limit.value) {
        return Err(too_many_blocks(limit));
    }
    u64::try_from(number).map_err(|_| too_many_blocks(limit))
}

/// Returns the timestamp of the next slot.
fn later(timestamp: u64) -> Result<u64, SimulateError> {
    timestamp
        .checked_add(SLOT_SECONDS)
        .ok_or(SimulateError::BlockTimestampOrder {
            time: timestamp.wrapping_add(SLOT_SECONDS),
            previous: timestamp,
        })
}

/// Returns the refusal at a limit. Programs for release 5780f8d match the variant without a field.
fn too_many_blocks(limit: praline_chain_core::limits::Limit) -> SimulateError {
    if limit == praline_chain_core::limits::DEFAULT.simulated_blocks {
        SimulateError::TooManyBlocks
    } else {
        SimulateError::BlockLimit(limit)
    }
}
