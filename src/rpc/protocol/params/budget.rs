//! Carries the limits of a caller to the readers of its parameters.

use crate::protocol::{
    conventions::Conventions,
    error::RpcError,
    limits::{Group, Limit, Limits},
};
use praline_types::{
    memory::{BUDGET, MemoryReservation, User},
    parsed_json_bytes,
};
use std::{
    fmt,
    ops::Deref,
    sync::atomic::{AtomicUsize, Ordering},
};

/// An upper bound on the memory needed per byte of JSON.
const BYTES_PER_BYTE: usize = 512;
/// Parameters up to this length do not ask for their memory.
const UNCOUNTED_BYTES: usize = 64 << 10;
/// The number of further copies that a read makes of the data in its parameters.
const DATA_COPIES: usize = 2;

/// The limits for one call's parameters, and the memory used by their lists so far.
#[derive(Debug)]
pub(crate) struct Budget<'a> {
    limits: &'a Limits,
    group: Group,
    list_bytes: AtomicUsize,
    /// Decides which spellings are read.
    pub(crate) conventions: Conventions,
}

impl<'a> Budget<'a> {
    pub(crate) fn new(limits: &'a Limits, group: Group) -> Self {
        Self {
            limits,
            group,
            list_bytes: AtomicUsize::new(0),
            conventions: Conventions::OWN,
        }
    }

    /// Returns JSON text that is read within this budget.
    pub(crate) fn input(&'a self, text: &'a str) -> Input<'a> {
        Input { text, budget: self }
    }

    /// Returns the caller's limit in a row of the table.
    pub(crate) fn limit(&self, row: fn(&Limits, Group) -> Limit) -> Limit {
        row(self.limits, self.group)
    }

    /// Charges a list's memory before it is built. An empty element may need hundreds of times the size of its text.
    pub(crate) fn count_list<T>(&self, length: usize) -> Result<(), String> {
        let bytes = self
            .list_bytes()
            .saturating_add(length.saturating_mul(size_of::<T>()));
        self.list_bytes.store(bytes, Ordering::Relaxed);
        Ok(self
            .limit(Limits::list_bytes)
            .check(bytes, "bytes of memory in lists")?)
    }

    /// Returns the memory of the lists that were read.
    pub(crate) fn list_bytes(&self) -> usize {
        self.list_bytes.load(Ordering::Relaxed)
    }
}

/// The JSON text of a parameter or of a part of one, with the budget of its call.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Input<'a> {
    pub(crate) text: &'a str,
    pub(crate) budget: &'a Budget<'a>,
}

impl Deref for Input<'_> {
    type Target = str;

    fn deref(&self) -> &str {
        self.text
    }
}

impl fmt::Display for Input<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.text.fmt(formatter)
    }
}

/// Rejects JSON that would exceed the memory limit once it is parsed.
pub(crate) fn check_values(json: &str, limit: Limit, what: &str) -> Result<(), String> {
    if parsed_json_bytes(json.as_bytes()) <= limit.value {
        return Ok(());
    }
    Err(format!(
        "too many values in {what}: the limit in bytes of memory is {limit}"
    ))
}

/// Refuses parameters that would take too much memory, and holds the memory of large ones. The call
/// may put up to `entry_bytes_max` of them into one entry of the log.
pub(crate) fn admit_parameters(
    json: &str,
    limit: Limit,
    entry_bytes_max: impl FnOnce() -> usize,
) -> Result<Option<MemoryReservation>, RpcError> {
    if json.len() > limit.value / BYTES_PER_BYTE {
        check_values(json, limit, "the parameters").map_err(RpcError::invalid_params)?;
    }
    if json.len() <= UNCOUNTED_BYTES {
        return Ok(None);
    }

    // Two hex digits make a byte of data. The size of the parsed JSON includes two copies of it.
    let data_bytes = json.len() / 2;
    let parsed_bytes = parsed_json_bytes(json.as_bytes()).min(limit.value);
    let written_bytes = BUDGET.write_bytes(data_bytes.min(entry_bytes_max()));
    let bytes = parsed_bytes + written_bytes.max(DATA_COPIES * data_bytes);
    Ok(Some(BUDGET.reserve(User::Requests, bytes)?))
}
