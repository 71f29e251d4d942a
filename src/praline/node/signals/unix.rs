//! Receives SIGINT, SIGTERM and SIGHUP.

use std::{
    io,
    process::{Command, Stdio},
};
use tokio::signal::unix::{Signal, SignalKind, signal};

/// The signals that stop the process.
#[derive(Debug)]
pub(super) struct System {
    interrupt: Signal,
    terminate: Signal,
    /// The terminal was closed. `None`: the process outlives its terminal (`nohup`).
    hangup: Option<Signal>,
}

impl System {
    pub(super) fn catch() -> io::Result<Self> {
        let ignores_hangup = kernel_ignores_hangup().unwrap_or_else(child_ignores_hangup);
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hangup: (!ignores_hangup)
                .then(|| signal(SignalKind::hangup()))
                .transpose()?,
        })
    }

    /// Resolves at the next signal.
    pub(super) async fn received(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            Some(()) = async { self.hangup.as_mut()?.recv().await } => {}
        }
    }
}

/// Reads from Linux whether SIGHUP is ignored.
fn kernel_ignores_hangup() -> Option<bool> {
    const SIGHUP_BIT: u64 = 1;
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let mask = status
        .lines()
        .find_map(|line| line.strip_prefix("SigIgn:"))?;
    Some(u64::from_str_radix(mask.trim(), 16).ok()? & SIGHUP_BIT != 0)
}

/// Detects the same without `/proc`, as on macOS: a child inherits an ignored signal, and so survives it. Without a
/// shell the signal is left alone.
fn child_ignores_hangup() -> bool {
    let mut shell = Command::new("/bin/sh");
    let ended = shell.args(["-c", "kill -HUP $$"]).stdin(Stdio::null());
    ended.status().map_or(true, |status| status.success())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "needs Linux, for /proc")]
    fn a_child_shows_whether_hangup_is_ignored() {
        let is_ignored = child_ignores_hangup();
        assert_eq!(Some(is_ignored), kernel_ignores_hangup());
        if !is_ignored {
            // The same test under `nohup`.
            let mut nohup = Command::new("nohup");
            nohup.arg(std::env::current_exe().unwrap());
            let ended = nohup.arg("a_child_shows_whether_hangup").output().unwrap();
            assert!(String::from_utf8_lossy(&ended.stdout).contains("ok. 1 passed"));
        }
    }
}
