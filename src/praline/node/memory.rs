//! Measures the memory that this process uses and may use, and scales the default budgets to it.

use crate::config::Config;
use parking_lot::Mutex;
use praline_replica::environment::MemoryUse;
use std::{
    fs,
    num::NonZeroU32,
    path::Path,
    sync::LazyLock,
    time::{Duration, Instant},
};

/// The memory that a system is taken to have if it does not tell.
const ASSUMED_BYTES: u64 = 8 << 30;
/// The memory divided by this is for named chains. The rest is for the main chain, the log and the requests.
const CHAINS_SHARE: u64 = 4;
/// In a process below [`SMALL_PROCESS_BYTES`], the reserve and the caches take most of the memory. Named chains get only
/// this share there, so that a full budget leaves room for the main chain.
const SMALL_CHAINS_SHARE: u64 = 10;
const SMALL_PROCESS_BYTES: u64 = 1 << 30;
/// The memory divided by this is for branches, and as much for the snapshots of a chain.
const BRANCHES_SHARE: u64 = 8;
/// The memory of a snapshot after which little has changed.
const SNAPSHOT_BYTES: u64 = 8 << 10;
/// The room that must stay free below a `ulimit`, for the work that each thread has begun. Beyond some threads, the
/// others only wait.
const UNMAPPED_BYTES_PER_THREAD: u64 = 5 << 20;
const WORKING_THREADS_MAX: u64 = 22;
/// The time for which a measurement is used. Each write asks for one.
const SAMPLE_AGE: Duration = Duration::from_millis(20);
/// The shortest time between two warnings in the log.
const WARNING_PAUSE: Duration = Duration::from_mins(1);

static LIMIT: LazyLock<u64> = LazyLock::new(|| {
    let of_system = of_system(&|path| fs::read_to_string(path).ok());
    of_process()
        .into_iter()
        .fold(of_system.unwrap_or(ASSUMED_BYTES), u64::min)
});

/// Lowers the budgets that a config leaves at their defaults, for a process with this many members.
pub(super) fn scale_defaults(config: &mut Config, members: usize) {
    let chains_share = if *LIMIT < SMALL_PROCESS_BYTES {
        SMALL_CHAINS_SHARE
    } else {
        CHAINS_SHARE
    };
    (config.chains.memory_bytes_max).get_or_insert(*LIMIT / chains_share / members.max(1) as u64);
    let (share, defaults) = (*LIMIT / BRANCHES_SHARE, praline_rpc::Limits::default());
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

#[derive(Debug)]
struct Sample {
    memory: MemoryUse,
    taken: Instant,
    warned: Option<Instant>,
}

/// Returns the memory of this process, and warns in the log if it is near the limit. Only Linux tells it.
pub(super) fn in_use() -> Option<MemoryUse> {
    static LAST: Mutex<Option<Sample>> = Mutex::new(None);
    let mut last = LAST.lock();
    if let Some(sample) = last
        .as_ref()
        .filter(|sample| sample.taken.elapsed() < SAMPLE_AGE)
    {
        return Some(sample.memory);
    }
    if !cfg!(target_os = "linux") {
        return None;
    }
    // The system can drop the pages of files, so only the others count.
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let resident = bytes_after("RssAnon:", &status)?;
    let memory = MemoryUse::new(counted_bytes(&status, resident), *LIMIT);
    let mut warned = last
        .as_ref()
        .and_then(|sample| sample.warned)
        .filter(|warned| warned.elapsed() < WARNING_PAUSE);
    if let (None, Some(warning)) = (warned, memory.warning()) {
        tracing::warn!("{warning}");
        warned = Some(Instant::now());
    }
    *last = Some(Sample {
        memory,
        taken: Instant::now(),
        warned,
    });
    Some(memory)
}

/// Returns the bytes that count as used. A `ulimit` also covers stacks and partly used pages, which are mapped but not
/// resident, so the room below it may run out first.
fn counted_bytes(status: &str, resident: u64) -> u64 {
    let threads = number_after("Threads:", status).unwrap_or(u64::MAX);
    let margin = threads.min(WORKING_THREADS_MAX) * UNMAPPED_BYTES_PER_THREAD;
    let limits = ["VmData:", "VmSize:"].into_iter().zip(of_process());
    let rooms = limits.filter_map(|(label, limit)| {
        Some(limit.saturating_sub(bytes_after(label, status)? + margin))
    });
    let usable = MemoryUse::new(resident, *LIMIT).usable();
    // The allocator's first arena is mapped as a whole, which must not keep an empty node from writing.
    usable
        .saturating_sub(rooms.min().unwrap_or(usable))
        .clamp(resident, resident + usable / 2)
}

/// Reads a line such as `MemTotal: 2048 kB`.
fn bytes_after(label: &str, text: &str) -> Option<u64> {
    Some(number_after(label, text)?.saturating_mul(1024))
}

fn number_after(label: &str, text: &str) -> Option<u64> {
    text.split_once(label)?
        .1
        .split_whitespace()
        .next()?
        .parse()
        .ok()
}

/// Returns the limits of `ulimit -d` and `ulimit -v`.
#[cfg(unix)]
fn of_process() -> [u64; 2] {
    let limit = |resource: rlimit::Resource| resource.get_soft().unwrap_or(u64::MAX);
    [rlimit::Resource::DATA, rlimit::Resource::AS].map(limit)
}

#[cfg(not(unix))]
fn of_process() -> [u64; 2] {
    [u64::MAX; 2]
}

/// Returns the memory of a Linux machine, or the lower limit of a container or of a systemd unit.
fn of_system(read: &dyn Fn(&Path) -> Option<String>) -> Option<u64> {
    let mut lowest = bytes_after("MemTotal:", &read(Path::new("/proc/meminfo"))?)?;
    for line in read(Path::new("/proc/self/cgroup"))
        .unwrap_or_default()
        .lines()
    {
        let (root, files, group): (_, &[_], _) = match line.splitn(3, ':').collect::<Vec<_>>()[..] {
            [_, "", group] => ("/sys/fs/cgroup", &["memory.max", "memory.high"], group),
            [_, "memory", group] => ("/sys/fs/cgroup/memory", &["memory.limit_in_bytes"], group),
            _ => continue,
        };
        for group in Path::new(group.trim_start_matches('/')).ancestors() {
            let limit = |file: &&str| {
                read(&Path::new(root).join(group).join(file))?
                    .trim()
                    .parse()
                    .ok()
            };
            lowest = files.iter().filter_map(limit).fold(lowest, u64::min);
        }
    }
    Some(lowest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_of_the_machine_and_the_control_groups_counts() {
        for (groups, file, content, expected) in [
            ("0::/", "memory.max", "max\n", 2048),
            ("0::/", "memory.max", "512\n", 512),
            ("0::/", "memory.high", "384\n", 384),
            ("0::/a.slice/b.service", "a.slice/memory.max", "256\n", 256),
            (
                "5:cpu:/\n4:memory:/docker/1",
                "memory/memory.limit_in_bytes",
                "128\n",
                128,
            ),
        ] {
            let file = format!("/sys/fs/cgroup/{file}");
            let files = [
                ("/proc/meminfo", "MemTotal:  2 kB\n"),
                ("/proc/self/cgroup", groups),
                (&file, content),
            ];
            let read = |path: &Path| {
                Some(
                    files
                        .iter()
                        .find(|(known, _)| Path::new(known) == path)?
                        .1
                        .to_owned(),
                )
            };
            assert_eq!(of_system(&read), Some(expected), "{groups}");
        }
    }
}
