//! Prints what a slow startup step is waiting for.

use super::Printer;
use serde_json::json;
use std::{
    sync::mpsc::{self, RecvTimeoutError, Sender},
    thread,
    time::Duration,
};

/// The delay before the notice. Two silent steps in a row take less than two seconds.
const SILENCE: Duration = Duration::from_millis(900);

/// A guard that prints the notice unless it is dropped before the delay ends.
#[derive(Debug)]
pub(crate) struct Notice {
    _running: Sender<()>,
}

impl Notice {
    /// Begins a step. The timer has its own thread, because the step may block the runtime.
    pub(crate) fn start(printer: &Printer, step: String) -> Self {
        let (running, ended) = mpsc::channel();
        let printer = printer.clone();
        // Without the thread there is no notice, and the start still works.
        let _ = thread::Builder::new()
            .name("notice".to_owned())
            .spawn(move || {
                if ended.recv_timeout(SILENCE) == Err(RecvTimeoutError::Timeout) {
                    printer.text(format!("{step} …"));
                    printer.json(&json!({ "event": "starting", "message": step }));
                }
            });
        Self { _running: running }
    }
}
