//! Keeps the one memory budget of this process, and scales the caches, the traces and the default
//! limits to it.

mod system;

use crate::config::Config;
use parking_lot::Mutex;
use praline_replica::environment::MemoryUse;
use praline_types::memory::{set_shares, take_trace_peak};
use std::{
    collections::VecDeque,
    fs,
    num::NonZeroU32,
    path::Path,
    sync::LazyLock,
    time::{Duration, Instant},
};
use system::MemoryLimits;

/// The memory divided by this is for named chains. The rest is for the main chain, the log and the
/// requests.
const CHAINS_SHARE: u64 = 4;
/// In a process below [`SMALL_PROCESS_BYTES`], the reserve and the caches take most of the memory.
/// Named chains get only this share there, so that a full budget leaves room for the main chain.
const SMALL_CHAINS_SHARE: u64 = 10;
const SMALL_PROCESS_BYTES: u64 = 1 << 30;
/// The memory divided by this is for branches, and as much for the snapshots of a chain.
const BRANCHES_SHARE: u64 = 8;
/// The memory of a snapshot after which little has changed.
const SNAPSHOT_BYTES: u64 = 8 << 10;
/// The memory for each member from which its caches have their full size.
const FULL_CACHES_BYTES: u64 = 2 << 30;
/// The memory that traces may always use, so that stack traces work on a full node.
const TRACE_BYTES_MIN: u64 = 16 << 20;
/// The time after the end of a trace within which the allocator returns its memory.
const TRACE_LINGERS: Duration = Duration::from_secs(3);
/// The fastest growth that the guard expects. A measurement holds until that could use up the room.
const GROWTH_BYTES_PER_MS: u64 = 2 << 20;
/// The shortest time between two warnings in the log.
const WARNING_PAUSE: Duration = Duration::from_mins(1);

static LIMITS: LazyLock<MemoryLimits> = LazyLock::new(|| MemoryLimits::find(&read_file));
static GAUGE: LazyLock<Mutex<Gauge>> = LazyLock::new(Mutex::default);

fn read_file(path: &Path) -> Option<String> {
    fs::read_to_string(path).ok()
}

/// Lowers the budgets that a config leaves at their defaults, for a process with this many members.
pub(super) fn scale_defaults(config: &mut Config, members: usize) {
    *GAUGE.lock() = Gauge {
        members: members as u64,
        ..Gauge::default()
    };
    // The first measurement sets the shares of caches and traces.
    in_use();
    let limit = LIMITS.lowest;
    let chains_share = if limit < SMALL_PROCESS_BYTES {
        SMALL_CHAINS_SHARE
    } else {
        CHAINS_SHARE
    };
    (config.chains.memory_bytes_max).get_or_insert(limit / chains_share / members.max(1) as u64);
    let (share, defaults) = (limit / BRANCHES_SHARE, praline_rpc::Limits::default());
    if !config.is_written("server", "branch_bytes_max")
        && config.server.branch_bytes_max == defaults.branch_bytes as u64
    {
        config.server.branch_bytes_max = config.server.branch_bytes_max.min(share);
    }
    if !config.is_written("server", "snapshots_max")
        && let Some(count) = u32::try_from(share / SNAPSHOT_BYTES)
            .ok()
            .and_then(NonZeroU32::new)
    {
        config.server.snapshots_max = config.server.snapshots_max.min(count);
    }
}

/// Returns the memory that counts against writes. Only Linux tells it.
pub(super) fn in_use() -> Option<MemoryUse> {
    if !cfg!(target_os = "linux") {
        return None;
    }
    let (mut gauge, now) = (GAUGE.lock(), Instant::now());
    match gauge.last {
        Some((memory, valid_until)) if now < valid_until => Some(memory),
        _ => gauge.measure(now),
    }
}

#[derive(Debug, Default)]
struct Gauge {
    members: u64,
    /// The last measurement, and the time until which it holds.
    last: Option<(MemoryUse, Instant)>,
    /// The recent peaks of the traces' memory, oldest first.
    trace_peaks: VecDeque<(Instant, u64)>,
    warned: Option<Instant>,
}

impl Gauge {
    fn measure(&mut self, now: Instant) -> Option<MemoryUse> {
        let mut memory = LIMITS.measure(&read_file)?;
        // The reserve exists for traces, so they do not count as long as half of it stays free.
        let reserve = memory.limit - memory.usable();
        memory.used = memory
            .used
            .saturating_sub(self.recent_trace_bytes(now).min(reserve / 2));
        self.share(memory);
        if self
            .warned
            .is_none_or(|warned| now - warned >= WARNING_PAUSE)
            && let Some(warning) = memory.warning()
        {
            tracing::warn!("{warning}");
            self.warned = Some(now);
        }
        let valid = Duration::from_millis((memory.room() / GROWTH_BYTES_PER_MS).clamp(20, 1_000));
        self.last = Some((memory, now + valid));
        Some(memory)
    }

    fn recent_trace_bytes(&mut self, now: Instant) -> u64 {
        self.trace_peaks.retain(|(at, _)| now - *at < TRACE_LINGERS);
        self.trace_peaks.push_back((now, take_trace_peak() as u64));
        self.trace_peaks
            .iter()
            .map(|(_, bytes)| *bytes)
            .fold(0, u64::max)
    }

    /// Sets the shares of caches and traces, which both give way before a write is refused.
    fn share(&self, memory: MemoryUse) {
        let cache_percent = if memory.is_tight() {
            0
        } else {
            memory.limit / self.members.max(1) / (FULL_CACHES_BYTES / 100)
        };
        // A growing trace is copied, so for a moment it needs more than it has reserved.
        let trace_bytes = if memory.warning().is_some() {
            TRACE_BYTES_MIN
        } else {
            (memory.limit - memory.used) / 4
        };
        let [cache_percent, trace_bytes] =
            [cache_percent, trace_bytes].map(|share| usize::try_from(share).unwrap_or(usize::MAX));
        set_shares(cache_percent, trace_bytes);
    }
}
