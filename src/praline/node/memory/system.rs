//! Reads the limits on this process's memory, and the usage in the scope of each limit.

use super::to_usize;
use crate::node::engine::REQUEST_STACK_BYTES;
use praline_replica::environment::MemoryUse;
use praline_types::memory::Free;
use std::path::{Path, PathBuf};

/// The memory that a system is taken to have if it does not tell.
const ASSUMED_BYTES: u64 = 8 << 30;
/// The room that must stay free below a `ulimit`, for the work that each thread has begun. Beyond
/// some threads, the others only wait.
const UNMAPPED_BYTES_PER_THREAD: u64 = 5 << 20;
const WORKING_THREADS_MAX: u64 = 22;

type ReadFile<'a> = &'a dyn Fn(&Path) -> Option<String>;

/// The limits of the machine, of the control groups and of `ulimit`.
#[derive(Debug)]
pub(super) struct MemoryLimits {
    pub(super) lowest: u64,
    /// The limit of each control group that has one, with the file that shows the group's usage.
    groups: Vec<(u64, PathBuf)>,
}

impl MemoryLimits {
    pub(super) fn find(read: ReadFile<'_>) -> Self {
        let machine =
            read(Path::new("/proc/meminfo")).and_then(|text| bytes_after("MemTotal:", &text));
        let machine = machine.unwrap_or(ASSUMED_BYTES);
        let mut groups = Vec::new();
        for line in read(Path::new("/proc/self/cgroup"))
            .unwrap_or_default()
            .lines()
        {
            let (root, files, group): (_, &[_], _) = match line.splitn(3, ':').collect::<Vec<_>>()[..]
            {
                [_, "", group] => ("/sys/fs/cgroup", &["memory.max", "memory.high"], group),
                [_, "memory", group] => {
                    ("/sys/fs/cgroup/memory", &["memory.limit_in_bytes"], group)
                }
                _ => continue,
            };
            for group in Path::new(group.trim_start_matches('/')).ancestors() {
                let dir = Path::new(root).join(group);
                let limits = files
                    .iter()
                    .filter_map(|file| read(&dir.join(file))?.trim().parse::<u64>().ok());
                // A container cannot see the groups above its own, such as a task's on ECS.
                let inherited = read(&dir.join("memory.stat"))
                    .and_then(|stat| number_after("hierarchical_memory_limit", &stat));
                let limit = limits
                    .chain(inherited)
                    .min()
                    .filter(|limit| *limit < machine);
                groups.extend(limit.map(|limit| (limit, dir.join("memory.stat"))));
            }
        }
        let limits = groups.iter().map(|(limit, _)| *limit).chain(of_process());
        Self {
            lowest: limits.fold(machine, u64::min),
            groups,
        }
    }

    /// Returns the usage and the limit in the scope that leaves this process the least room.
    /// The system can drop the pages of files on a disk, so those never count.
    pub(super) fn measure(&self, read: ReadFile<'_>) -> Option<MemoryUse> {
        let status = read(Path::new("/proc/self/status"))?;
        let resident = resident_bytes(&status)?;
        let usable = MemoryUse::new(resident, self.lowest).usable();
        let own = MemoryUse::new(under_ulimit(&status, resident, usable), self.lowest);
        self.in_shared_scopes(read, resident)
            .chain([own])
            .min_by_key(MemoryUse::room)
    }

    /// Returns how much the process can allocate before any of the limits stops it.
    pub(super) fn measure_free(&self, read: ReadFile<'_>) -> Option<Free> {
        let status = read(Path::new("/proc/self/status"))?;
        let resident = resident_bytes(&status)?;
        let scopes = self.in_shared_scopes(read, resident);
        let untouched = scopes
            .map(|scope| scope.limit.saturating_sub(scope.used))
            .min();
        let untouched = untouched.unwrap_or(u64::MAX);
        let unmapped = room_below_ulimit(&status)
            .unwrap_or(u64::MAX)
            .min(untouched);

        // The allocator never unmaps the arenas of small objects, but it reuses their free pages.
        let stacks = number_after("Threads:", &status)? * REQUEST_STACK_BYTES as u64;
        let idle = bytes_after("VmData:", &status)?.saturating_sub(resident + stacks);

        Some(Free {
            unmapped: to_usize(unmapped),
            reusable: to_usize(idle.min(untouched - unmapped)),
            used: to_usize(resident),
            ..Free::default()
        })
    }

    /// Returns the usage and the limit of the machine, and of each control group.
    fn in_shared_scopes<'a>(
        &'a self,
        read: ReadFile<'a>,
        resident: u64,
    ) -> impl Iterator<Item = MemoryUse> + 'a {
        let machine = read(Path::new("/proc/meminfo")).and_then(|text| in_machine(&text, resident));
        let groups = self
            .groups
            .iter()
            .filter_map(move |(limit, file)| Some(in_group(&read(file)?, *limit, resident)));
        groups.chain(machine)
    }
}

/// gVisor reports only the resident memory as a whole, which includes the program's file.
fn resident_bytes(status: &str) -> Option<u64> {
    bytes_after("RssAnon:", status).or_else(|| bytes_after("VmRSS:", status))
}

/// On a machine, this process can grow by what neither other programs nor files on tmpfs take.
fn in_machine(meminfo: &str, resident: u64) -> Option<MemoryUse> {
    let free = bytes_after("MemAvailable:", meminfo)? + bytes_after("SwapFree:", meminfo)?;
    Some(MemoryUse::new(resident, resident + free))
}

/// In a group, files on tmpfs count as used, because they may be the chain. The group's other
/// programs lower the limit instead, so that they shrink the reserve too.
fn in_group(stat: &str, limit: u64, resident: u64) -> MemoryUse {
    // Versions 1 and 2 of control groups have different names.
    let [programs, files] = [["total_rss ", "anon "], ["total_shmem ", "shmem "]].map(|names| {
        let value = |name: &&str| {
            stat.lines()
                .find_map(|line| line.strip_prefix(name)?.parse::<u64>().ok())
        };
        names.iter().find_map(value).unwrap_or(0)
    });
    MemoryUse::new(
        resident + files,
        limit.saturating_sub(programs.saturating_sub(resident)),
    )
}

/// A `ulimit` also covers stacks and partly used pages, which are mapped but not resident, so the
/// room below it may run out first.
fn under_ulimit(status: &str, resident: u64, usable: u64) -> u64 {
    let threads = number_after("Threads:", status).unwrap_or(u64::MAX);
    let margin = threads.min(WORKING_THREADS_MAX) * UNMAPPED_BYTES_PER_THREAD;
    let room = room_below_ulimit(status).map(|room| room.saturating_sub(margin));
    // The allocator's first arena is mapped as a whole, which must not keep an empty node from
    // writing.
    usable
        .saturating_sub(room.unwrap_or(usable))
        .clamp(resident, resident + usable / 2)
}

/// Returns how much more the process may map.
pub(super) fn room_below_ulimit(status: &str) -> Option<u64> {
    let limits = ["VmData:", "VmSize:"].into_iter().zip(of_process());
    limits
        .filter_map(|(label, limit)| Some(limit.saturating_sub(bytes_after(label, status)?)))
        .min()
}

pub(super) fn has_ulimit() -> bool {
    of_process() != [u64::MAX; 2]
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

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// Returns the usage and the limit in MiB of a process with 100 MiB, on a machine with 2 GiB.
    fn measured(groups: &str, files: &[(&str, String)], available_mib: u64) -> (u64, u64) {
        let read = |path: &Path| match path.to_str()? {
            "/proc/meminfo" => Some(format!(
                "MemTotal: 2097152 kB\nMemAvailable: {} kB\nSwapFree: 0 kB\n",
                available_mib << 10
            )),
            "/proc/self/status" => Some("RssAnon: 102400 kB\n".to_owned()),
            "/proc/self/cgroup" => Some(groups.to_owned()),
            path => {
                let name = path.strip_prefix("/sys/fs/cgroup/")?;
                Some(files.iter().find(|(known, _)| *known == name)?.1.clone())
            }
        };
        let memory = MemoryLimits::find(&read)
            .measure(&read)
            .expect("the status is there");
        (memory.used / MIB, memory.limit / MIB)
    }

    #[test]
    fn the_lowest_limit_of_the_machine_and_the_control_groups_counts() {
        assert_eq!(
            measured("0::/", &[("memory.max", "max\n".to_owned())], 1948),
            (100, 2048)
        );
        for (groups, file) in [
            ("0::/", "memory.max"),
            ("0::/", "memory.high"),
            ("0::/a.slice/b.service", "a.slice/memory.max"),
            (
                "5:cpu:/\n4:memory:/docker/1",
                "memory/memory.limit_in_bytes",
            ),
        ] {
            let files = [(file, format!("{}\n", 512 * MIB))];
            assert_eq!(measured(groups, &files, 1948), (100, 512), "{file}");
        }
    }

    #[test]
    fn files_on_tmpfs_and_other_programs_count_in_the_scope_of_their_limit() {
        for (programs, tmpfs, figures) in [
            (100, 0, (100, 512)),
            (100, 150, (250, 512)),
            (300, 0, (100, 312)),
        ] {
            let (limit, programs, tmpfs) = ((512 * MIB).to_string(), programs * MIB, tmpfs * MIB);
            let stat = format!("inactive_anon 1\nanon {programs}\nfile {limit}\nshmem {tmpfs}\n");
            let files = [("memory.max", limit.clone()), ("memory.stat", stat)];
            assert_eq!(measured("0::/", &files, 1948), figures);
            let stat = format!("shmem 0\ntotal_rss {programs}\ntotal_shmem {tmpfs}\n");
            let files = [
                ("memory/memory.limit_in_bytes", limit),
                ("memory/memory.stat", stat),
            ];
            assert_eq!(measured("4:memory:/", &files, 1948), figures);
        }
    }

    #[test]
    fn the_short_status_of_gvisor_is_enough() {
        let read = |path: &Path| {
            let status = "VmSize:\t900000 kB\nVmRSS:\t102400 kB\nVmData:\t300000 kB\nThreads:\t9\n";
            (path == "/proc/self/status").then(|| status.to_owned())
        };
        let limits = MemoryLimits::find(&read);
        let used = limits.measure(&read).map(|memory| memory.used);
        assert_eq!(used, Some(100 * MIB));
        let used = limits.measure_free(&read).map(|free| free.used);
        assert_eq!(used, Some(100 << 20));
    }

    #[test]
    fn a_limit_of_a_hidden_parent_group_counts() {
        let stat = format!("hierarchical_memory_limit {}\n", 512 * MIB);
        let files = [("memory/memory.stat", stat)];
        assert_eq!(measured("4:memory:/ecs/task/1", &files, 1948), (100, 512));
    }

    #[test]
    fn a_busy_machine_is_judged_by_the_bytes_that_are_left() {
        for (total, available, resident, expected) in [
            (65_536, 7_000, 14, "ample"),
            (16_384, 3_500, 14, "ample"),
            (16_384, 1_900, 14, "ample"),
            (65_536, 20_000, 40_000, "ample"),
            (2_048, 300, 100, "ample"),
            (65_536, 110, 100, "tight"),
            (65_536, 90, 100, "full"),
        ] {
            let read = |path: &Path| match path.to_str()? {
                "/proc/meminfo" => Some(format!(
                    "MemTotal: {} kB\nMemAvailable: {} kB\nSwapFree: 0 kB\n",
                    total << 10,
                    available << 10
                )),
                "/proc/self/status" => Some(format!("RssAnon: {} kB\n", resident << 10)),
                _ => None,
            };
            let memory = MemoryLimits::find(&read)
                .measure(&read)
                .expect("it has a status");
            assert_eq!(
                memory,
                MemoryUse::new(resident * MIB, (resident + available) * MIB)
            );
            let state = match (memory.is_tight(), memory.warning(), memory.is_full()) {
                (false, None, false) => "ample",
                (true, Some(_), false) => "tight",
                (true, Some(_), true) => "full",
                _ => "mixed",
            };
            assert_eq!(state, expected, "{memory}");
        }
    }
}
