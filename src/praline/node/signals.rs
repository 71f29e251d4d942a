//! Stops the process at SIGINT, SIGTERM or SIGHUP; a second signal shortens the shutdown, unless it only repeats the
//! first one. An embedding program holds a pipe open, and its end also stops the node.

#[cfg_attr(unix, path = "signals/unix.rs")]
#[cfg_attr(windows, path = "signals/windows.rs")]
mod system;

use self::system::System;
use super::NodeError;
use crate::telemetry::{Following, Printer};
use std::{
    future::Future,
    io,
    io::{BufRead as _, Read as _},
    time::Duration,
};
use tokio::{
    sync::{oneshot, watch},
    time::Instant,
};

/// The time limit for finishing the calls in flight. Docker kills a program after ten seconds.
pub(crate) const ANSWER_LIMIT: Duration = Duration::from_secs(6);
/// The time limit for the rest of a shutdown. Acknowledged writes are on disk already, so a shorter one loses nothing.
pub(crate) const STOP_LIMIT: Duration = Duration::from_millis(900);
/// The time in which further signals repeat the last one. A terminal sends Ctrl-C to all its programs, and `npm run`
/// passes it on to those that it has started.
const REPEAT_TIME: Duration = Duration::from_secs(1);
/// An input that ends within this time was never open. Some parents provide none, and still expect the start to complete.
const NO_INPUT_TIME: Duration = Duration::from_millis(250);

/// The start of a line that asks for a mark in the output. A number follows.
const MARK: &str = "praline-mark ";

/// Receives the signals of this process.
#[derive(Debug)]
pub(crate) struct Signals {
    system: System,
    /// `None`: standard input has no effect, or has ended.
    input: Option<oneshot::Receiver<Instant>>,
    /// Whether the input's end has to wait for the end of the start.
    is_input_held: bool,
    /// The number of the last mark that standard input has asked for.
    marks: watch::Receiver<u64>,
    caught: Instant,
    has_started: bool,
    /// The time of the last signal that was no repetition.
    last: Option<Instant>,
}

impl Signals {
    /// Catches signals, and with `exit_with_stdin` the end of standard input. The call needs a tokio runtime.
    pub(crate) fn catch(exit_with_stdin: bool) -> Result<Self, NodeError> {
        let (asked, marks) = watch::channel(0);
        Ok(Self {
            marks,
            system: System::catch().map_err(NodeError::Signals)?,
            input: exit_with_stdin
                .then(|| end_of_input(asked))
                .transpose()
                .map_err(NodeError::Signals)?,
            is_input_held: false,
            caught: Instant::now(),
            has_started: false,
            last: None,
        })
    }

    /// Repeats each mark from standard input once all that happened before it has been printed. The
    /// npm package thus delivers a request's lines before its response.
    pub(crate) fn echo_marks(&self, following: Following, printer: Printer) {
        let mut marks = self.marks.clone();
        tokio::spawn(async move {
            while marks.changed().await.is_ok() {
                let number = *marks.borrow_and_update();
                following.catch_up().await;
                printer.mark(format!("{MARK}{number}"));
            }
        });
    }

    /// Lets a standard input that was never open count from now on.
    pub(crate) fn end_start(&mut self) {
        self.has_started = true;
    }

    /// Resolves when a server that has completed its start should stop.
    pub(crate) async fn stop_requested(mut self) {
        self.end_start();
        self.next().await;
    }

    /// Resolves at the next signal that does not repeat the last one.
    pub(crate) async fn next(&mut self) {
        loop {
            self.received().await;
            if is_new(&mut self.last) {
                return;
            }
        }
    }

    /// Resolves at the next signal.
    async fn received(&mut self) {
        while !(self.has_started && std::mem::take(&mut self.is_input_held)) {
            let at = tokio::select! {
                () = self.system.received() => return,
                at = ended(&mut self.input) => at,
            };
            if at.is_some_and(|at| at > self.caught + NO_INPUT_TIME) {
                return;
            }
            self.is_input_held = true;
        }
    }

    /// Awaits `stop`, until the time limit or another signal.
    pub(crate) async fn finish(&mut self, limit: Duration, stop: impl Future<Output = ()>) {
        tokio::select! {
            () = stop => {}
            () = tokio::time::sleep(limit) => {}
            () = self.next() => {}
        }
    }
}

/// Returns whether a signal that arrives now is no repetition of the `last` one, which it then replaces.
fn is_new(last: &mut Option<Instant>) -> bool {
    let is_new = last.is_none_or(|last| last.elapsed() >= REPEAT_TIME);
    if is_new {
        *last = Some(Instant::now());
    }
    is_new
}

/// Reads standard input to its end on a thread of its own, which may never return and does not delay the exit.
fn end_of_input(marks: watch::Sender<u64>) -> io::Result<oneshot::Receiver<Instant>> {
    let (sender, end) = oneshot::channel();
    std::thread::Builder::new()
        .name("praline-stdin".to_owned())
        .spawn(move || {
            let mut input = io::stdin().lock();
            let mut line = Vec::new();
            while let Ok(1..) = input.by_ref().take(512).read_until(b'\n', &mut line) {
                let text = String::from_utf8_lossy(&line);
                if let Some(Ok(number)) = text.trim_end().strip_prefix(MARK).map(str::parse) {
                    marks.send_replace(number);
                }
                line.clear();
            }
            // The node may have stopped by itself.
            let _ = sender.send(Instant::now());
        })?;
    Ok(end)
}

/// Resolves once, with the time at which the input has ended.
async fn ended(input: &mut Option<oneshot::Receiver<Instant>>) -> Option<Instant> {
    match input {
        Some(end) => {
            // An error means that the thread has ended.
            let at = end.await.ok();
            *input = None;
            at
        }
        None => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::advance;

    #[tokio::test(start_paused = true)]
    async fn a_signal_that_npm_passes_on_does_not_count_twice() {
        let mut last = None;
        for _ in 0..2 {
            assert!(is_new(&mut last));
            for _ in 0..2 {
                advance(REPEAT_TIME / 4).await;
                assert!(!is_new(&mut last));
            }
            advance(REPEAT_TIME / 2).await;
        }
    }
}
