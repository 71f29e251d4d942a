//! Gives the readers of parameters the limits of their caller. Reading never pauses, so the thread holds them.

use crate::{
    context::quota::{Group, Quota},
    protocol::{
        error::RpcError,
        limits::{Limit, Limits},
    },
};
use praline_types::{Reservation, parsed_json_bytes};
use std::{
    cell::RefCell,
    sync::{Arc, LazyLock},
};

/// The memory of lists that needs no part of the group's, so that large calls cannot stop usual ones, bytes.
const UNCOUNTED_BYTES: usize = 1 << 20;
/// The most memory that a byte of JSON takes.
const BYTES_PER_BYTE: usize = 512;

thread_local! {
    /// The quota of the caller whose parameters are being read, and the memory of their lists so far.
    static READING: RefCell<Option<(Arc<Quota>, usize)>> = const { RefCell::new(None) };
}

/// Reads parameters within the limits of a quota. Their lists count for it until the reservation is dropped.
pub(crate) fn limited<T>(
    quota: &Arc<Quota>,
    read: impl FnOnce() -> Result<T, RpcError>,
) -> Result<(T, Option<Reservation>), RpcError> {
    READING.set(Some((Arc::clone(quota), 0)));
    let read = read();
    let bytes = READING.take().map_or(0, |(_, bytes)| bytes);
    let read = read?;
    if bytes <= UNCOUNTED_BYTES {
        return Ok((read, None));
    }
    let Some(reservation) = quota.lists.reserve(bytes) else {
        return Err(RpcError::limit_exceeded(format!(
            "the node is busy: the lists of all calls in progress may take {} bytes; ask again",
            quota.limits.list_bytes(quota.group)
        )));
    };
    Ok((read, Some(reservation)))
}

/// Returns the caller's limit in a row of the table; the default outside of [`limited`].
pub(crate) fn limit(row: fn(&Limits, Group) -> Limit) -> Limit {
    static DEFAULT: LazyLock<Limits> = LazyLock::new(Limits::default);
    READING.with_borrow(|reading| match reading {
        Some((quota, _)) => row(&quota.limits, quota.group),
        None => row(&DEFAULT, Group::Local),
    })
}

/// Counts the memory of a list before it is built. An element without content may take hundreds of times its text.
pub(crate) fn count_list<T>(length: usize) -> Result<(), String> {
    let own = length.saturating_mul(size_of::<T>());
    let bytes = READING.with_borrow_mut(|reading| match reading {
        Some((_, bytes)) => {
            *bytes = bytes.saturating_add(own);
            *bytes
        }
        None => own,
    });
    Ok(limit(Limits::list_bytes).check(bytes, "bytes of memory in lists")?)
}

/// Refuses JSON that takes more memory than the limit as a tree of values.
pub(crate) fn check_values(json: &str, limit: Limit, what: &str) -> Result<(), String> {
    if parsed_json_bytes(json.as_bytes()) <= limit.value {
        return Ok(());
    }
    Err(format!(
        "too many values in {what}: the limit in bytes of memory is {limit}"
    ))
}

/// Refuses parameters that would take too much memory.
pub(crate) fn check_parameters(json: &str, limit: Limit) -> Result<(), RpcError> {
    if json.len() <= limit.value / BYTES_PER_BYTE {
        return Ok(());
    }
    check_values(json, limit, "the parameters").map_err(RpcError::invalid_params)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn large_lists_of_calls_in_progress_share_one_limit_and_small_ones_pass() {
        let quota = Arc::new(Quota::new(Group::Remote, &Limits::default()));
        let read = |bytes| {
            limited(&quota, || {
                count_list::<u8>(bytes).map_err(RpcError::invalid_params)
            })
        };
        assert_eq!(read(33 << 20).unwrap_err().code(), -32602);
        let first = read(32 << 20).unwrap();
        let busy = read(2 << 20).unwrap_err();
        assert_eq!(busy.code(), -32005);
        assert!(busy.message().contains("`server.list_bytes_max`"));
        read(UNCOUNTED_BYTES).unwrap();
        drop(first);
        read(2 << 20).unwrap();
    }
}
