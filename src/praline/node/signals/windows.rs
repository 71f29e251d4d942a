//! Receives the events of a Windows console, and the request of `praline instances stop`.

use crate::node::{INSTANCE_VARIABLE, Instance};
use std::{env, fs, io, path::PathBuf, time::Duration};
use tokio::signal::windows::{CtrlBreak, CtrlC, CtrlClose, ctrl_break, ctrl_c, ctrl_close};

/// The pause between two checks for a request to stop.
const PAUSE: Duration = Duration::from_millis(100);

/// The events that stop the process.
#[derive(Debug)]
pub(super) struct System {
    interrupt: CtrlC,
    pause: CtrlBreak,
    /// The console's window was closed.
    close: CtrlClose,
    /// The file that stops a detached program, which has no console.
    request: Option<PathBuf>,
}

impl System {
    pub(super) fn catch() -> io::Result<Self> {
        let record = env::var_os(INSTANCE_VARIABLE).map(PathBuf::from);
        Ok(Self {
            interrupt: ctrl_c()?,
            pause: ctrl_break()?,
            close: ctrl_close()?,
            request: record.as_deref().map(Instance::stop_request),
        })
    }

    /// Resolves at the next event.
    pub(super) async fn received(&mut self) {
        let requested = async {
            let request = self.request.as_ref()?;
            // The removal makes one request count once.
            while fs::remove_file(request).is_err() {
                tokio::time::sleep(PAUSE).await;
            }
            Some(())
        };
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.pause.recv() => {}
            _ = self.close.recv() => {}
            Some(()) = requested => {}
        }
    }
}
