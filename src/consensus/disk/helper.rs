//! Writes the log on a dedicated thread, so that a slow disk does not block one of the runtime's few threads.
//!
//! On a fast disk a runtime thread writes inline, because waking another thread takes longer than the write. A member
//! with peers always uses the dedicated thread, because its runtime has only one, which must send heartbeats.

use parking_lot::Mutex;
use std::{
    sync::{
        Arc,
        mpsc::{Receiver, SyncSender, TrySendError, sync_channel},
    },
    thread,
};

/// Holds the writer thread, which starts on first use and exits when the log is dropped.
#[derive(Debug, Default)]
pub(super) struct Helper(Mutex<Option<SyncSender<()>>>);

impl Helper {
    /// Wakes the thread to call `write`. Returns `false` if the thread is not available.
    pub(super) fn wake<T: Send + Sync + 'static>(&self, log: &Arc<T>, write: fn(&T)) -> bool {
        let mut orders = self.0.lock();
        if orders.is_none() {
            let (sender, waiting) = sync_channel(1);
            if start(log, write, waiting).is_err() {
                return false;
            }
            *orders = Some(sender);
        }
        let sent = orders.as_ref().map(|orders| orders.try_send(()));
        // A full channel means that a wakeup is pending, which covers these writes too.
        matches!(sent, Some(Ok(()) | Err(TrySendError::Full(()))))
    }
}

fn start<T: Send + Sync + 'static>(
    log: &Arc<T>,
    write: fn(&T),
    waiting: Receiver<()>,
) -> std::io::Result<()> {
    let log = Arc::downgrade(log);
    let thread = thread::Builder::new().name("log writer".to_owned());
    let run = move || {
        for () in waiting {
            let Some(log) = log.upgrade() else { return };
            write(&log);
        }
    };
    thread.spawn(run).map(drop)
}

#[cfg(test)]
mod tests;
