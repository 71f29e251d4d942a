//! Measures the cost of a durable write on this machine, and controls the page cache.

use std::{fs::File, io::Write as _, path::Path, time::Instant};

/// Removes a program from the page cache. Linux caches a file that was just written in larger pieces, and counts all of
/// a piece as resident: that adds several MiB to each process.
#[cfg(target_os = "linux")]
pub(crate) fn evict(program: &Path) {
    let file = File::open(program).unwrap();
    file.sync_data().unwrap();
    rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed).unwrap();
}

/// Returns the time of an appended block of 4 KiB with fdatasync, in microseconds (p50, p99).
pub(crate) fn fsync_microseconds(dir: &Path) -> (f64, f64) {
    let mut file = tempfile::Builder::new().tempfile_in(dir).unwrap();
    let block = [0x5a_u8; 4096];
    let write = |file: &mut File| {
        let start = Instant::now();
        file.write_all(&block).unwrap();
        file.sync_data().unwrap();
        start.elapsed().as_secs_f64() * 1e6
    };
    let mut times: Vec<f64> = (0..300).map(|_| write(file.as_file_mut())).collect();
    (
        crate::report::percentile(&mut times, 50),
        crate::report::percentile(&mut times, 99),
    )
}
