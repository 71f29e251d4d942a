//! Measures a member's directory and the room beside it, and warns before the disk is full.

use crate::telemetry::bytes_text;
use praline_rpc::DiskUsage;
use std::{
    fs::{self, Metadata},
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::sync::watch;

/// The interval between measurements.
const INTERVAL: Duration = Duration::from_secs(1);
/// Less free space than this is low: some days of a block each second.
const LOW_BYTES: u64 = 1 << 30;
/// On a smaller file system, less than this part of it is low.
const LOW_PART: u64 = 5;
/// Other programs change the free space all the time. A change below this part of it is not published.
const NOISE_PART: u64 = 100;

/// Measures a directory until the receiver is dropped. The receiver has the first figures at once.
pub(super) fn watch_disk(member: String, dir: PathBuf) -> watch::Receiver<DiskUsage> {
    let (sender, receiver) = watch::channel(measure(&dir));
    tokio::spawn(async move {
        let mut alarm = Alarm::default();
        while !sender.is_closed() {
            let usage = *sender.borrow();
            if let Some(free) = alarm.after(usage) {
                tracing::warn!(
                    "{member} has {} of disk space left at `{}`, where it uses {}, and stops when the disk is full: free \
                     some space, or bound the chain with `--keep-history` and run `praline compact`",
                    bytes_text(free),
                    dir.display(),
                    bytes_text(usage.used_bytes),
                );
            }
            tokio::time::sleep(INTERVAL).await;
            // It is short. Regular work for the pool of blocking threads would keep the idle ones from ending.
            let measured = measure(&dir);
            if is_news(usage, measured) {
                sender.send_replace(measured);
            }
        }
    });
    receiver
}

fn is_news(known: DiskUsage, measured: DiskUsage) -> bool {
    let [before, now] = [known, measured].map(|usage| usage.free_bytes.unwrap_or_default());
    (known.used_bytes, known.is_low) != (measured.used_bytes, measured.is_low)
        || before.abs_diff(now) > before / NOISE_PART
}

/// Decides when to warn: when the space becomes low, and each time that it has halved.
#[derive(Debug, Default)]
struct Alarm {
    /// The free bytes at the last warning.
    warned_at: Option<u64>,
}

impl Alarm {
    /// Returns the free bytes if a warning is due.
    fn after(&mut self, usage: DiskUsage) -> Option<u64> {
        let free = usage.free_bytes?;
        if !usage.is_low {
            // Space that wavers around the limit is one event.
            self.warned_at = self.warned_at.filter(|at| free / 2 < *at);
            return None;
        }
        let is_due = self.warned_at.is_none_or(|at| free < at / 2);
        is_due.then(|| *self.warned_at.insert(free))
    }
}

/// Returns the free bytes beside a directory, if they are few.
pub(super) fn low_room(dir: &Path) -> Option<u64> {
    let usage = measure(dir);
    usage.free_bytes.filter(|_| usage.is_low)
}

fn measure(dir: &Path) -> DiskUsage {
    let room = room(dir);
    let is_low = room.is_some_and(|(free, all)| free < LOW_BYTES.min(all / LOW_PART));
    DiskUsage::new(used(dir), room.map(|(free, _)| free), is_low)
}

/// Sums the files below a directory. A file that is removed meanwhile counts nothing.
fn used(dir: &Path) -> u64 {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let sizes = entries.map(|entry| match entry.metadata() {
        Ok(metadata) if metadata.is_dir() => used(&entry.path()),
        Ok(metadata) => allocated(&metadata),
        Err(_) => 0,
    });
    sizes.sum()
}

/// Returns the bytes that a file takes, as `du` does. The chain's file has holes.
#[cfg(unix)]
fn allocated(metadata: &Metadata) -> u64 {
    std::os::unix::fs::MetadataExt::blocks(metadata) * 512
}

#[cfg(not(unix))]
fn allocated(metadata: &Metadata) -> u64 {
    metadata.len()
}

/// Returns the bytes that the file system has left for this user, and its size.
fn room(dir: &Path) -> Option<(u64, u64)> {
    let system = fs4::statvfs(dir).ok()?;
    Some((system.available_space(), system.total_space())).filter(|(_, all)| *all > 0)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_warning_comes_when_space_is_low_and_at_each_half() {
        let mut alarm = Alarm::default();
        let free = [2000, 999, 1001, 990, 500, 498, 300, 0, 0, 5000, 900];
        let warnings = free
            .into_iter()
            .filter_map(|free| alarm.after(DiskUsage::new(1, Some(free), free < 1000)));
        assert_eq!(warnings.collect::<Vec<_>>(), [999, 498, 0, 900]);
    }

    #[test]
    fn a_directory_counts_with_its_subdirectories() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("log")).unwrap();
        let before = measure(dir.path());
        // Random bytes, because a file system may compress.
        let mut bytes = vec![0; 1 << 20];
        getrandom::fill(&mut bytes).unwrap();
        fs::write(dir.path().join("log/segment"), bytes).unwrap();
        fs::File::open(dir.path().join("log/segment"))
            .unwrap()
            .sync_all()
            .unwrap();
        let after = measure(dir.path());
        assert!(
            after.used_bytes >= before.used_bytes + (1 << 20),
            "{after:?}"
        );
        assert!(is_news(before, after) && !is_news(after, after));
        assert!(after.free_bytes.is_some());
    }
}
