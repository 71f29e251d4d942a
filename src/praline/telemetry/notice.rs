//! Says what a start waits for, if that takes longer than users wait without a word.

use super::Printer;
use serde_json::json;
use std::{
    sync::mpsc::{self, RecvTimeoutError, Sender},
    thread,
    time::Duration,
};

/// The time for which a step is silent. Two short steps in a row stay below two seconds.
const SILENCE: Duration = Duration::from_millis(900);

/// Prints a line if it is not dropped soon.
#[derive(Debug)]
pub(crate) struct Notice {
    _running: Sender<()>,
}

impl Notice {
    /// Begins a step. The timer has a thread, because the step may block that of its task.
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
