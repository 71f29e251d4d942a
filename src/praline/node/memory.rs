//! Finds the memory that this process may use, from which the default budget of the named chains follows.

use std::{fs, path::Path};

/// The memory that a system is taken to have if it does not tell.
const ASSUMED_BYTES: u64 = 8 << 30;
/// The memory divided by this is for named chains. The rest is for the main chain, the log and the requests.
const CHAINS_SHARE: u64 = 4;

/// Returns the default budget of each of the `members` that run in this process.
pub(super) fn for_chains(members: usize) -> u64 {
    let of_system = of_system(&|path| fs::read_to_string(path).ok());
    of_system.unwrap_or(ASSUMED_BYTES).min(of_process()) / CHAINS_SHARE / members.max(1) as u64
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
    let machine = read(Path::new("/proc/meminfo"))?;
    let kib: u64 = machine
        .split_once("MemTotal:")?
        .1
        .split_whitespace()
        .next()?
        .parse()
        .ok()?;
    let mut lowest = kib.saturating_mul(1024);
    for line in read(Path::new("/proc/self/cgroup"))
        .unwrap_or_default()
        .lines()
    {
        let (root, file, group) = match line.splitn(3, ':').collect::<Vec<_>>()[..] {
            [_, "", group] => ("/sys/fs/cgroup", "memory.max", group),
            [_, "memory", group] => ("/sys/fs/cgroup/memory", "memory.limit_in_bytes", group),
            _ => continue,
        };
        let limit = |group| {
            read(&Path::new(root).join::<&Path>(group).join(file))?
                .trim()
                .parse()
                .ok()
        };
        lowest = Path::new(group.trim_start_matches('/'))
            .ancestors()
            .filter_map(limit)
            .fold(lowest, u64::min);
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
