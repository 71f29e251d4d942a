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
/// The memory divided by this is for branches, and as much for the snapshots of a chain.
const BRANCHES_SHARE: u64 = 8;
/// The memory of a snapshot after which little has changed.
const SNAPSHOT_BYTES: u64 = 8 << 10;
/// The time for which a measurement is used. Each write asks for one.
const SAMPLE_AGE: Duration = Duration::from_millis(20);
/// The shortest time between two warnings in the log.
const WARNING_PAUSE: Duration = Duration::from_mins(1);

static LIMIT: LazyLock<u64> = LazyLock::new(|| {
    of_system(&|path| fs::read_to_string(path).ok())
        .unwrap_or(ASSUMED_BYTES)
        .min(of_process())
});

/// Lowers the budgets that a config leaves at their defaults, for a process with this many members.
pub(super) fn scale_defaults(config: &mut Config, members: usize) {
    (config.chains.memory_bytes_max).get_or_insert(*LIMIT / CHAINS_SHARE / members.max(1) as u64);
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
    memory: Option<MemoryUse>,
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
        return sample.memory;
    }
    // The system can drop the pages of files, so only the others count.
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let memory = bytes_after("RssAnon:", &status).map(|used| MemoryUse::new(used, *LIMIT));
    let mut warned = last
        .as_ref()
        .and_then(|sample| sample.warned)
        .filter(|warned| warned.elapsed() < WARNING_PAUSE);
    if let (None, Some(warning)) = (warned, memory.and_then(|memory| memory.warning())) {
        tracing::warn!("{warning}");
        warned = Some(Instant::now());
    }
    *last = Some(Sample {
        memory,
        taken: Instant::now(),
        warned,
    });
    memory
}

/// Reads a line such as `MemTotal: 2048 kB`.
fn bytes_after(label: &str, text: &str) -> Option<u64> {
    let kib: u64 = text
        .split_once(label)?
        .1
        .split_whitespace()
        .next()?
        .parse()
        .ok()?;
    Some(kib.saturating_mul(1024))
}

/// Returns the lowest limit of `ulimit -d` and `ulimit -v`.
#[cfg(unix)]
fn of_process() -> u64 {
    let limit = |resource: rlimit::Resource| resource.get_soft().unwrap_or(u64::MAX);
    limit(rlimit::Resource::DATA).min(limit(rlimit::Resource::AS))
}

#[cfg(not(unix))]
fn of_process() -> u64 {
    u64::MAX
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
