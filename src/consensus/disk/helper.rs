//! A thread that writes the log when the disk is slow, because a runtime with few threads has other work than waiting.
//!
//! On a fast disk the runtime's own thread writes: it is awake already, and to wake another one takes longer than the
//! write. A member with peers always uses this thread, because the runtime's only one must send heartbeats.

use parking_lot::Mutex;
use std::{
    sync::{
        Arc,
        mpsc::{Receiver, SyncSender, TrySendError, sync_channel},
    },
    thread,
};

/// Holds the thread, which starts when it is needed and ends with the log.
#[derive(Debug, Default)]
pub(super) struct Helper(Mutex<Option<SyncSender<()>>>);

impl Helper {
    /// Wakes the thread to call `write`. Returns `false` if there is no thread.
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
        // A full channel holds a pending wakeup, after which the thread writes this queue, too.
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
