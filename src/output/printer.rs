//! Writes to stdout and stderr, through a queue and a thread of its own.
//!
//! A harness may stop reading our stdout once it has seen `Listening on`. A blocking write would then stop the node,
//! and `println!` would panic when the pipe closes. So lines wait in a queue with a limit in lines and in bytes. Lines
//! beyond it are dropped and counted, and write errors are ignored. A file may get the same lines, each with its time.

use super::{
    burst::{Burst, GATHER_TIME},
    clean::printable,
    folding::{Folding, RecentFailures},
    log_file::LogFile,
    queue,
    style::{Mark, Style},
};
use praline_types::{ByteBudget, Reservation};
use std::{
    fmt,
    io::{self, Write},
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
        mpsc::{Sender, channel},
    },
    thread,
    time::{Duration, Instant},
};

/// The capacity of the queue in lines; the rest are dropped.
const QUEUE_LINES_MAX: usize = 8192;

/// The capacity of the queue in bytes.
const QUEUE_BYTES_MAX: usize = 16 * 1024 * 1024;

/// The size of one write.
const BATCH_BYTES_MAX: usize = 64 * 1024;

/// The number of lines that end the gathering, so that a burst does not fill the queue meanwhile.
const GATHERED_LINES_MAX: u64 = 512;

/// Selects the form of the output.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Format {
    /// Text for people, and for harnesses that parse anvil's output.
    #[default]
    Text,
    /// Each line is a JSON object.
    Json,
    /// No output.
    Quiet,
}

/// The output for a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// Standard output.
    Stdout,
    /// Standard error.
    Stderr,
}

enum Job {
    Line(Target, Text),
    /// The line of a request on a terminal, where requests are folded, and the length of the part
    /// that names its node and its chain.
    Request(Text, usize),
    /// A failure, the keys by which a repetition is known, and the text for a repetition.
    Failure(Text, Vec<String>, String),
    /// A line for the program that reads standard output, which the file does not get.
    Mark(Text),
    Flush(Sender<()>),
}

/// A queued text with its reserved line and bytes.
struct Text {
    text: String,
    _room: (Reservation, Reservation),
}

/// A handle to the output. Clones are cheap.
#[derive(Clone)]
pub struct Printer {
    format: Format,
    style: Style,
    /// The two budgets bound it. A bounded channel would allocate all its slots at once.
    queue: queue::Sender<Job>,
    writer: Option<thread::Thread>,
    lines: ByteBudget,
    bytes: ByteBudget,
    sent: Arc<AtomicU64>,
    dropped: Arc<AtomicU64>,
    /// How many of the dropped lines a warning has named.
    reported: Arc<AtomicU64>,
    /// Whether it has said how to get the sources of forked contracts.
    has_hinted: Arc<AtomicBool>,
    /// Whether only the file receives lines.
    is_muted: bool,
}

impl fmt::Debug for Printer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Printer")
            .field("format", &self.format)
            .field("dropped", &self.dropped_lines())
            .finish_non_exhaustive()
    }
}

impl Printer {
    /// Starts the thread that writes to the process's own stdout and stderr.
    pub fn start(format: Format, style: Style) -> Self {
        Self::with_outputs(format, style, io::stdout(), io::stderr())
    }

    /// Does the same, and appends everything to a file. With the quiet format, the file alone gets the text.
    pub fn start_with_file(format: Format, style: Style, path: &Path) -> io::Result<Self> {
        let file = LogFile::open(path)?;
        let file: Option<Box<dyn Write + Send>> = Some(Box::new(file));
        Ok(match format {
            Format::Quiet => Self {
                is_muted: true,
                ..Self::with_file(Format::Text, style, io::sink(), io::stderr(), file)
            },
            format => Self::with_file(format, style, io::stdout(), io::stderr(), file),
        })
    }

    /// Does the same for other outputs.
    pub fn with_outputs(
        format: Format,
        style: Style,
        stdout: impl Write + Send + 'static,
        stderr: impl Write + Send + 'static,
    ) -> Self {
        Self::with_file(format, style, stdout, stderr, None)
    }

    /// Creates a printer for these outputs, which also appends everything to `file`.
    pub fn with_file(
        format: Format,
        style: Style,
        stdout: impl Write + Send + 'static,
        stderr: impl Write + Send + 'static,
        file: Option<Box<dyn Write + Send>>,
    ) -> Self {
        let (queue, jobs) = queue::channel();
        let dropped = Arc::new(AtomicU64::new(0));
        // Without the thread there is no output, and the node still works.
        let writer = thread::Builder::new()
            .name("printer".to_owned())
            .spawn(move || write_all(jobs, style, stdout, stderr, file));
        Self {
            format,
            style,
            queue,
            writer: writer.ok().map(|writer| writer.thread().clone()),
            lines: ByteBudget::new(QUEUE_LINES_MAX),
            bytes: ByteBudget::new(QUEUE_BYTES_MAX),
            sent: Arc::default(),
            dropped,
            reported: Arc::default(),
            has_hinted: Arc::default(),
            is_muted: false,
        }
    }

    /// Returns the form of the output.
    pub fn format(&self) -> Format {
        self.format
    }

    /// Returns whether text is coloured.
    pub fn style(&self) -> Style {
        self.style
    }

    /// Returns the number of lines that were dropped because the reader was too slow.
    pub fn dropped_lines(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }

    /// Prints text with a line break in every format.
    pub fn print(&self, target: Target, text: impl Into<String>) {
        self.send(text.into(), |text| Job::Line(target, text));
        self.hurry();
    }

    /// Returns a printer whose lines appear before all that are printed from now on. Those wait
    /// until it is dropped.
    #[must_use]
    pub fn reserve(&self) -> Self {
        Self {
            queue: self.queue.reserve(),
            ..self.clone()
        }
    }

    /// Says how to get the sources of forked contracts, only the first time.
    pub fn hint_at_sources(&self) {
        if !self.has_hinted.swap(true, Ordering::Relaxed) {
            self.text(praline_rpc::SOURCES_HINT);
        }
    }

    /// Prints a line at once, and only to standard output.
    pub fn mark(&self, line: String) {
        self.send(line, Job::Mark);
        self.hurry();
    }

    /// Prints a text that may wait for [`GATHER_TIME`] during a long burst.
    pub(super) fn routine(&self, text: String) {
        self.send(text, |text| Job::Line(Target::Stdout, text));
    }

    fn hurry(&self) {
        if let Some(writer) = &self.writer {
            writer.unpark();
        }
    }

    /// Prints the line of a request. `origin` names its node and its chain.
    pub(super) fn request_line(&self, origin: String, method: &str) {
        let origin_bytes = origin.len();
        let line = origin + method;
        if self.style.is_watched() {
            self.send(line, |text| Job::Request(text, origin_bytes));
        } else {
            self.routine(line);
        }
    }

    /// Prints a failure, or the text `repeated` if a recent failure had one of its keys.
    pub(super) fn failure(&self, text: String, keys: Vec<String>, repeated: String) {
        self.send(text, |text| Job::Failure(text, keys, printable(repeated)));
        self.hurry();
    }

    fn send(&self, text: String, job: impl FnOnce(Text) -> Job) {
        self.warn_of_gap();
        if self
            .sent
            .fetch_add(1, Ordering::Relaxed)
            .is_multiple_of(GATHERED_LINES_MAX)
        {
            self.hurry();
        }
        let text = printable(text);
        if let Some(room) = self.lines.reserve(1).zip(self.bytes.reserve(text.len())) {
            // Without the thread there is no output.
            self.queue.send(job(Text { text, _room: room }));
        } else {
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Reports dropped lines once the reader has caught up.
    fn warn_of_gap(&self) {
        let dropped = self.dropped_lines();
        let is_half_empty = |budget: &ByteBudget| budget.reserve(budget.limit() / 2).is_some();
        if dropped > self.reported.load(Ordering::Relaxed)
            && is_half_empty(&self.lines)
            && is_half_empty(&self.bytes)
            && let count @ 1.. =
                dropped.saturating_sub(self.reported.fetch_max(dropped, Ordering::Relaxed))
        {
            self.warning(&format!(
                "the output was not read in time, so {count} of its messages had to be left out"
            ));
        }
    }

    /// Prints text in the text format.
    pub fn text(&self, text: impl Into<String>) {
        if self.format == Format::Text {
            self.print(Target::Stdout, text);
        }
    }

    /// Prints a JSON object in the JSON format.
    pub fn json(&self, object: &serde_json::Value) {
        if self.format == Format::Json {
            self.print(Target::Stdout, object.to_string());
        }
    }

    /// Prints a warning on one line. Harnesses look for the word "Warning".
    pub fn warning(&self, message: &str) {
        match self.format {
            Format::Text => {
                let target = if self.is_muted {
                    Target::Stdout
                } else {
                    Target::Stderr
                };
                self.print(
                    target,
                    format!(
                        "{} {message}",
                        self.style.of_stderr().mark(Mark::Warning, "Warning:")
                    ),
                );
            }
            Format::Json => {
                self.json(&serde_json::json!({ "event": "warning", "message": message }));
            }
            Format::Quiet => {}
        }
    }

    /// Prints the failure that ends the program, even with `--quiet`: an exit code alone explains nothing.
    pub fn error(&self, message: &str) {
        self.print(
            Target::Stderr,
            format!(
                "{} {message}",
                self.style.of_stderr().mark(Mark::Failure, "Error:")
            ),
        );
    }

    /// Waits until all earlier lines are written, or until `limit`.
    pub fn flush(&self, limit: Duration) {
        self.warn_of_gap();
        let (done, written) = channel();
        let has_room = self.lines.reserve(1).is_some();
        if has_room && self.queue.send(Job::Flush(done)) {
            self.hurry();
            // The output may have no reader.
            let _ = written.recv_timeout(limit);
        }
    }
}

fn write_all(
    mut jobs: queue::Receiver<Job>,
    style: Style,
    mut stdout: impl Write,
    mut stderr: impl Write,
    mut file: Option<Box<dyn Write + Send>>,
) {
    let mut batch = Vec::with_capacity(BATCH_BYTES_MAX);
    let mut folding = Folding::new(style);
    let mut failures = RecentFailures::default();
    let (mut burst, mut idle_since) = (Burst::default(), Instant::now());
    while let Some(first) = jobs.recv() {
        let should_gather = burst.count_write(idle_since.elapsed());
        let mut next = Some(first);
        while let Some(job) = next.take() {
            if let (
                Some(file),
                Job::Line(_, line) | Job::Request(line, _) | Job::Failure(line, ..),
            ) = (&mut file, &job)
            {
                put(file, &mut with_times(&line.text));
            }
            let is_repeated =
                matches!(&job, Job::Failure(_, keys, _) if failures.repeats(keys, Instant::now()));
            if !is_repeated && !matches!(job, Job::Request(..)) {
                folding.end(&mut batch);
            }
            match job {
                Job::Request(line, origin_bytes) => {
                    folding.request(&line.text, origin_bytes, &mut batch);
                }
                Job::Failure(_, _, text) if is_repeated && style.is_watched() => {
                    folding.request(&text, 0, &mut batch);
                }
                Job::Failure(_, _, text) if is_repeated => batch.extend(text.bytes().chain(*b"\n")),
                Job::Line(Target::Stdout, line) | Job::Failure(line, ..) | Job::Mark(line) => {
                    batch.extend_from_slice(line.text.as_bytes());
                    batch.push(b'\n');
                }
                Job::Line(Target::Stderr, mut line) => {
                    put(&mut stdout, &mut batch);
                    line.text.push('\n');
                    // Each line is written separately, so that readers of chunks see whole lines.
                    put(&mut stderr, &mut line.text.into_bytes());
                }
                Job::Flush(done) => {
                    put(&mut stdout, &mut batch);
                    let _ = done.send(());
                }
            }
            if batch.len() < BATCH_BYTES_MAX {
                next = jobs.try_recv();
            }
        }
        let has_more = batch.len() >= BATCH_BYTES_MAX;
        put(&mut stdout, &mut batch);
        if should_gather && !has_more {
            thread::park_timeout(GATHER_TIME);
        }
        idle_since = Instant::now();
    }
}

/// Writes and empties the batch; ignores a closed output.
fn put(output: &mut impl Write, batch: &mut Vec<u8>) {
    if !batch.is_empty() {
        let _ = output.write_all(batch).and_then(|()| output.flush());
        batch.clear();
    }
}

/// Puts the time before each line of a text, and removes colours.
fn with_times(text: &str) -> Vec<u8> {
    let time = format!("{:.3}", jiff::Timestamp::now());
    let plain = anstream::adapter::strip_str(text).to_string();
    let mut out = String::with_capacity(plain.len() + 32);
    for line in plain.split('\n') {
        out.push_str(&time);
        out.push(' ');
        out.push_str(line);
        out.push('\n');
    }
    out.into_bytes()
}
