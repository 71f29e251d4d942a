//! Writes the dump of a running chain again when the chain has changed.

use super::{DumpFileError, DumpFiles, Dumped, file_at};
use crate::{node::dir::user_file::is_stream, telemetry::Printer};
use praline_chain::{archive::StoreError, dump::DumpError};
use praline_replica::api::{Backend, ChainEvent};
use std::{sync::atomic::Ordering::Relaxed, time::Duration};
use tokio::{
    sync::broadcast::{Receiver, error::RecvError},
    time::{Instant, sleep},
};

/// A pause of this many times a dump's duration keeps the dumps within a tenth of a core.
const PAUSE_FACTOR: u32 = 9;
/// Spares the disk while a small chain changes all the time.
const PAUSE_MIN: Duration = Duration::from_millis(100);
/// The pause after a failure, such as a full disk.
const FAILURE_PAUSE: Duration = Duration::from_secs(1);

impl DumpFiles {
    /// Takes the chain of a finished start as dumped.
    pub(in crate::node) fn begin_with(&self, backend: &dyn Backend) {
        self.dumped_version
            .store(backend.local().version(), Relaxed);
    }

    /// Dumps changes while the future is polled, and no other program writes to the file.
    pub(in crate::node) async fn dump_changes(
        &self,
        backend: &dyn Backend,
        mut events: Receiver<ChainEvent>,
        printer: &Printer,
    ) {
        let Some(path) = self.dump.as_deref().map(file_at) else {
            return;
        };
        let is_prompt = self.keeps_chain && !is_stream(&path);
        let mut pause = match self.interval {
            _ if is_prompt => Duration::ZERO,
            Some(interval) => interval,
            None => return,
        };
        let mut last_warning = None;
        loop {
            // A subscriber that does not read would hold the events of the whole pause.
            let discard = async { while !matches!(events.recv().await, Err(RecvError::Closed)) {} };
            tokio::select! {
                () = sleep(pause) => {}
                () = discard => return,
            }
            while backend.local().version() == self.dumped_version.load(Relaxed) {
                if let Err(RecvError::Closed) = events.recv().await {
                    return;
                }
            }

            let began = Instant::now();
            let source = Dumped::of(backend).pinned();
            let dumped = self.dump_from(&source, None).await;
            let allowed = (began.elapsed() * PAUSE_FACTOR).max(PAUSE_MIN);
            pause = match self.interval {
                Some(interval) if is_prompt => interval.min(allowed),
                Some(interval) => interval,
                None => allowed,
            };
            match dumped {
                Ok(()) => {
                    self.dumped_version.store(source.chain.version(), Relaxed);
                    last_warning = None;
                }
                // A revert came just before the archive was pinned.
                Err(DumpFileError::Dump {
                    source: DumpError::Changed | DumpError::Store(StoreError::Stale),
                    ..
                }) => {}
                Err(error @ DumpFileError::Foreign(_)) => {
                    return printer.warning(&error.to_string());
                }
                Err(error) => {
                    let warning = error.to_string();
                    if last_warning.as_ref() != Some(&warning) {
                        printer.warning(&warning);
                    }
                    last_warning = Some(warning);
                    pause = pause.max(FAILURE_PAUSE);
                }
            }
        }
    }
}
