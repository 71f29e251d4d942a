//! Measures this process for [its memory budget](praline_types::memory), and scales the caches and
//! the default limits to it.

mod system;

use crate::config::Config;
use parking_lot::Mutex;
use praline_replica::environment::MemoryUse;
use praline_types::memory::{BUDGET, Free, Pressure, User};
use std::{
    collections::VecDeque,
    fs,
    num::NonZeroU32,
    path::Path,
    sync::{LazyLock, Once},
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
/// Up to this limit, the memory that the allocator keeps for later would be missed.
const SCARCE_BYTES: u64 = 2 << 30;
/// With this much free memory, executions need not measure the process before they begin.
const RELAXED_BYTES: u64 = 768 << 20;
/// What the members of a process map at once for a block full of logs.
const MAPPED_OUT_BYTES: u64 = 128 << 20;
/// The part of the reserve that a load may use, so that it ends even if its estimate was too low.
const LOAD_SLACK_BYTES: u64 = 24 << 20;
/// The time after the end of a request within which the allocator returns its memory.
const WORK_LINGERS: Duration = Duration::from_secs(3);
/// The fastest growth that the guard expects. A measurement holds until that could use up the room.
const GROWTH_BYTES_PER_MS: u64 = 2 << 20;
/// The shortest time between two warnings in the log.
const WARNING_PAUSE: Duration = Duration::from_mins(1);

static LIMITS: LazyLock<MemoryLimits> = LazyLock::new(|| MemoryLimits::find(&read_file));
static GAUGE: LazyLock<Mutex<Gauge>> = LazyLock::new(Mutex::default);

fn read_file(path: &Path) -> Option<String> {
    fs::read_to_string(path).ok()
}

/// Returns whether a `ulimit` applies, or the process may use only little memory.
pub(crate) fn is_scarce() -> bool {
    system::has_ulimit() || LIMITS.lowest <= SCARCE_BYTES
}

/// Returns whether a `ulimit` leaves too little to map the large objects of a few writes.
pub(crate) fn is_mapped_out() -> bool {
    let status = read_file(Path::new("/proc/self/status"));
    let room = status.and_then(|status| system::room_below_ulimit(&status));
    room.is_some_and(|room| room < MAPPED_OUT_BYTES)
}

/// Lets large requests ask for their memory, in a process that runs this many members.
pub(crate) fn start_measuring(members: usize) {
    static CHECKED: Once = Once::new();
    if !cfg!(target_os = "linux") {
        return;
    }
    BUDGET.measure_with(measure_free, members);
    CHECKED.call_once(|| {
        if measure_free().is_none() {
            tracing::warn!(
                "`/proc/self/status` does not show the memory of this process, so it cannot keep \
                 within a limit; mount `/proc` to change that"
            );
        }
    });
}

fn measure_free() -> Option<Free> {
    let mut free = LIMITS.measure_free(&read_file)?;
    free.for_data = to_usize(LIMITS.measure(&read_file)?.room());
    Some(free)
}

fn to_usize(bytes: u64) -> usize {
    usize::try_from(bytes).unwrap_or(usize::MAX)
}

/// Lowers the budgets that a config leaves at their defaults, for a process with this many members.
pub(super) fn scale_defaults(config: &mut Config, members: usize) {
    *GAUGE.lock() = Gauge {
        members: members as u64,
        ..Gauge::default()
    };
    start_measuring(members);
    // The first measurement sets the share of the caches.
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
    GAUGE.lock().current()
}

#[derive(Debug, Default)]
struct Gauge {
    members: u64,
    /// The last measurement, and the time until which it holds.
    last: Option<(MemoryUse, Instant)>,
    /// The recent peaks of the requests' memory, oldest first.
    work_peaks: VecDeque<(Instant, u64)>,
    warned: Option<Instant>,
}

impl Gauge {
    fn current(&mut self) -> Option<MemoryUse> {
        let now = Instant::now();
        match self.last {
            Some((memory, valid_until)) if now < valid_until => Some(memory),
            _ => self.measure(now),
        }
    }

    fn measure(&mut self, now: Instant) -> Option<MemoryUse> {
        let mut memory = LIMITS.measure(&read_file)?;
        memory.largest = Some(BUDGET.largest_user(to_usize(memory.used)));

        // The reserve exists for requests, so they do not count as long as half of it stays free.
        let slack = (BUDGET.held_by(User::Dumps) as u64).min(LOAD_SLACK_BYTES);
        let work_bytes = self.recent_work_bytes(now) + slack;
        let reserve = memory.limit - memory.usable();
        memory.used = memory.used.saturating_sub(work_bytes.min(reserve / 2));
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

    fn recent_work_bytes(&mut self, now: Instant) -> u64 {
        self.work_peaks.retain(|(at, _)| now - *at < WORK_LINGERS);
        self.work_peaks
            .push_back((now, BUDGET.take_work_peak() as u64));
        let peaks = self.work_peaks.iter().map(|(_, bytes)| *bytes);
        peaks.fold(0, u64::max)
    }

    /// Decides what shrinks before a write is refused. Caches go first, and large traces and
    /// unread events follow.
    fn share(&self, memory: MemoryUse) {
        let cache_percent = if memory.is_tight() {
            0
        } else {
            memory.limit / self.members.max(1) / (FULL_CACHES_BYTES / 100)
        };
        let is_short = memory.warning().is_some();
        let trace_bytes = if is_short { 0 } else { usize::MAX };
        BUDGET.set_shares(to_usize(cache_percent), trace_bytes);

        BUDGET.set_pressure(if is_short {
            Pressure::High
        } else if memory.limit.saturating_sub(memory.used) < RELAXED_BYTES {
            Pressure::Low
        } else {
            Pressure::None
        });
    }
}
