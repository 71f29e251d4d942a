//! Writes the dump of a running chain again when the chain has changed.

use super::{DumpFileError, DumpFiles, Dumped, file_at, write::Occasion};
use crate::{
    node::{
        NodeError,
        dir::{
            state_dir::{Run, Serving},
            user_file::is_stream,
        },
    },
    telemetry::Printer,
};
use futures::future::select_all;
use praline_chain::{archive::StoreError, dump::DumpError};
use praline_replica::{
    Replica,
    api::{Backend, ChainEvent},
};
use std::{sync::atomic::Ordering::Relaxed, time::Duration};
use tokio::{
    sync::broadcast::{Receiver, error::RecvError},
    time::sleep,
};

/// A pause of this many times a dump's CPU time keeps the dumps within a tenth of a core.
const PAUSE_FACTOR: u32 = 9;
/// Spares the disk while a small chain changes all the time.
const PAUSE_MIN: Duration = Duration::from_millis(100);
/// The pause after a failure, such as a full disk.
const FAILURE_PAUSE: Duration = Duration::from_secs(1);

impl DumpFiles {
    /// Takes the chain of a finished start as dumped. From now on, a recovery must be possible.
    pub(in crate::node) async fn begin_with(
        &self,
        backend: &dyn Backend,
        printer: &Printer,
    ) -> Result<(), NodeError> {
        let source = Dumped::of(backend);
        let began_at = source.chain.last_entry().index;
        self.dumped_version.store(source.chain.version(), Relaxed);
        let Some(path) = self.state_file() else {
            return Ok(());
        };

        let stamp = self.last.lock().await.recognize(&path).ok().flatten();
        let written_at = stamp.as_ref().and_then(|stamp| stamp.log_index);
        if written_at.is_some_and(|index| index < began_at) {
            // The last run on this data directory was killed before its dump.
            self.dumped_version.store(0, Relaxed);
        }

        let Some(dir) = &self.state_dir else {
            return Ok(());
        };
        // A recovery takes a missing or unknown file for the user's choice.
        if stamp.is_none() {
            self.dump_chain(&source.pinned(), printer, Occasion::Running)
                .await?;
        }
        let options = self.options;
        Run::store(dir, Some(Serving { began_at, options })).map_err(NodeError::io("write to", dir))
    }

    /// Dumps the changes of the member that is furthest ahead, while the future is polled. `events`
    /// has a receiver for each member.
    pub(in crate::node) async fn dump_changes(
        &self,
        members: &[Replica],
        mut events: Vec<Receiver<ChainEvent>>,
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
            let discard = async { while next_event(&mut events).await {} };
            tokio::select! {
                () = sleep(pause) => {}
                () = discard => return,
            }
            let source = loop {
                let ahead = members.iter().max_by_key(|member| member.local().version());
                if let Some(ahead) = ahead
                    && ahead.local().version() > self.dumped_version.load(Relaxed)
                {
                    break Dumped::of(ahead).pinned();
                }
                if !next_event(&mut events).await {
                    return;
                }
            };

            let dumped = self.dump_from(&source, printer, Occasion::Running).await;
            let cpu_time = dumped.as_ref().copied().unwrap_or_default();
            let allowed = (cpu_time * PAUSE_FACTOR).max(PAUSE_MIN);
            pause = match self.interval {
                Some(interval) if is_prompt => interval.min(allowed),
                Some(interval) => interval,
                None => allowed,
            };
            match dumped {
                Ok(_) => {
                    self.dumped_version.store(source.chain.version(), Relaxed);
                    last_warning = None;
                }
                // A revert came just before the archive was pinned.
                Err(DumpFileError::Dump {
                    source: DumpError::Changed | DumpError::Store(StoreError::Stale),
                    ..
                }) => {}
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

/// Waits for an event of any member. Returns `false` if one of them has ended, or there is none.
async fn next_event(events: &mut [Receiver<ChainEvent>]) -> bool {
    if events.is_empty() {
        return false;
    }
    let waiting = events.iter_mut().map(|member| Box::pin(member.recv()));
    !matches!(select_all(waiting).await.0, Err(RecvError::Closed))
}
