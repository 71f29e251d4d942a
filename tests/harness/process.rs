//! Runs a process of the program under test, and records its output. Dropping it ends the process.

use std::{
    ffi::OsStr,
    path::{Path, PathBuf},
    process::{ExitStatus, Stdio},
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncRead, BufReader},
    process::{Child, Command},
    sync::watch,
    task::JoinHandle,
    time::timeout,
};

/// The time limit of each step that is not measured, on a busy machine.
pub(crate) const PATIENCE: Duration = Duration::from_mins(1);

/// The most recorded output of one program, bytes; of more, the last part is kept.
const KEPT_BYTES_MAX: usize = 32 << 20;

/// The most lines of standard error that a failing test shows for one program.
const SHOWN_LINES_MAX: usize = 60;

#[derive(Debug, Default)]
struct Output {
    stdout: String,
    stderr: String,
}

/// A failing test shows the end of each program's standard error, because a client only sees a
/// closed connection when a node aborts.
impl Drop for Output {
    #[allow(clippy::print_stderr)] // the test runner captures this
    fn drop(&mut self) {
        if std::thread::panicking() && !self.stderr.is_empty() {
            let lines: Vec<_> = self.stderr.lines().collect();
            let last_lines = &lines[lines.len().saturating_sub(SHOWN_LINES_MAX)..];
            eprintln!("--- a program's stderr:\n{}", last_lines.join("\n"));
        }
    }
}

/// A started program.
#[derive(Debug)]
pub(crate) struct Program {
    child: Child,
    output: Arc<Mutex<Output>>,
    changed: watch::Receiver<u64>,
    readers: Vec<JoinHandle<()>>,
}

/// The exit status and the output of a program.
#[derive(Debug)]
pub(crate) struct Ended {
    pub(crate) status: ExitStatus,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Program {
    /// Starts the program under test in a directory, without the `PRALINE_…` variables of this process.
    pub(crate) fn start<A: AsRef<OsStr>>(dir: &Path, args: impl IntoIterator<Item = A>) -> Self {
        Self::start_with(dir, args, &[])
    }

    /// Starts the program like [`Program::start`], with environment variables.
    pub(crate) fn start_with<A: AsRef<OsStr>>(
        dir: &Path,
        args: impl IntoIterator<Item = A>,
        environment: &[(&str, &str)],
    ) -> Self {
        Self::start_through(&[], dir, args, environment)
    }

    /// Starts the program under test through another one, which replaces itself by it. `through`: its name and
    /// arguments.
    pub(crate) fn start_through<A: AsRef<OsStr>>(
        through: &[String],
        dir: &Path,
        args: impl IntoIterator<Item = A>,
        environment: &[(&str, &str)],
    ) -> Self {
        let own = program_under_test();
        let mut command = match through {
            [] => Command::new(&own),
            [program, first @ ..] => {
                let mut command = Command::new(program);
                command.args(first).arg(&own);
                command
            }
        };
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("PRALINE") || name == "RUST_LOG" {
                command.env_remove(name);
            }
        }
        let mut child = command
            .args(args)
            .env_remove("RUST_MIN_STACK")
            .envs(environment.iter().copied())
            .current_dir(dir)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .expect("the program starts");
        let output = Arc::new(Mutex::new(Output::default()));
        let (tell, changed) = watch::channel(0);
        let stdout = child.stdout.take().expect("stdout is piped");
        let stderr = child.stderr.take().expect("stderr is piped");
        let readers = vec![
            tokio::spawn(keep_lines(
                stdout,
                Arc::clone(&output),
                |output| &mut output.stdout,
                tell.clone(),
            )),
            tokio::spawn(keep_lines(
                stderr,
                Arc::clone(&output),
                |output| &mut output.stderr,
                tell,
            )),
        ];
        Self {
            child,
            output,
            changed,
            readers,
        }
    }

    /// Returns the output so far, for failure messages.
    pub(crate) fn printed(&self) -> String {
        let output = self.output.lock().expect("no panic while locked");
        format!(
            "--- stdout:\n{}--- stderr:\n{}",
            output.stdout, output.stderr
        )
    }

    /// Returns the standard output so far.
    pub(crate) fn stdout(&self) -> String {
        self.output
            .lock()
            .expect("no panic while locked")
            .stdout
            .clone()
    }

    /// Returns the standard error so far.
    pub(crate) fn stderr(&self) -> String {
        self.output
            .lock()
            .expect("no panic while locked")
            .stderr
            .clone()
    }

    /// Waits until `count` lines of its output start with `start`.
    pub(crate) async fn until_printed(&mut self, start: &str, count: usize) {
        let output = Arc::clone(&self.output);
        let is_there = move |_: &u64| {
            let output = output.lock().expect("no panic while locked");
            output
                .stdout
                .lines()
                .filter(|line| line.starts_with(start))
                .count()
                >= count
        };
        let is_printed = matches!(
            timeout(PATIENCE, self.changed.wait_for(is_there)).await,
            Ok(Ok(_))
        );
        assert!(
            is_printed,
            "no {count} lines `{start}…` were printed:\n{}",
            self.printed()
        );
    }

    /// Returns the id of the process.
    pub(crate) fn id(&self) -> u32 {
        self.child.id().unwrap()
    }

    /// Sends a signal by name (`KILL`, `TERM`, `INT`, `STOP`, `CONT`).
    pub(crate) fn signal(&self, name: &str) {
        let Some(pid) = self.child.id() else { return };
        let status = std::process::Command::new("kill")
            .args([format!("-{name}"), pid.to_string()])
            .status();
        assert!(
            status.expect("`kill` is there").success(),
            "SIG{name} to {pid}"
        );
    }

    /// Returns the peak memory of the process, bytes. Only Linux reports it; elsewhere this marks the test as skipped
    /// and returns 0.
    pub(crate) fn peak_memory(&self) -> u64 {
        if super::lacks_linux("the peak memory of a process") {
            return 0;
        }
        let pid = self.child.id().expect("it runs");
        let status = std::fs::read_to_string(format!("/proc/{pid}/status"));
        let status = status.expect("/proc is readable");
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
        let kib = peak.and_then(|peak| peak.trim().strip_suffix(" kB"));
        1024 * kib.and_then(|kib| kib.parse::<u64>().ok()).expect("VmHWM")
    }

    /// Waits until the program ends.
    pub(crate) async fn ended(mut self) -> Ended {
        let waited = timeout(PATIENCE, self.child.wait()).await.ok();
        let Some(status) = waited else {
            panic!("the program does not end:\n{}", self.printed());
        };
        let status = status.expect("a child can be waited for");
        for reader in self.readers.drain(..) {
            reader.await.expect("reading a pipe does not panic");
        }
        Ended {
            status,
            stdout: self.stdout(),
            stderr: self.stderr(),
        }
    }

    /// Kills the program, as in a crash, and waits until it has ended.
    pub(crate) async fn kill(self) -> Ended {
        self.signal("KILL");
        self.ended().await
    }
}

/// Returns the path of the program that cargo built, or of the one that `PRALINE_TEST_PROGRAM` names (an optimised
/// build).
pub(crate) fn program_under_test() -> PathBuf {
    match std::env::var_os("PRALINE_TEST_PROGRAM") {
        Some(path) => std::path::absolute(path).expect("a path"),
        None => PathBuf::from(env!("CARGO_BIN_EXE_praline")),
    }
}

async fn keep_lines(
    pipe: impl AsyncRead + Unpin,
    output: Arc<Mutex<Output>>,
    part: fn(&mut Output) -> &mut String,
    tell: watch::Sender<u64>,
) {
    let mut lines = BufReader::new(pipe).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        {
            let mut output = output.lock().expect("no panic while locked");
            let kept = part(&mut output);
            kept.push_str(&line);
            kept.push('\n');
            if kept.len() > KEPT_BYTES_MAX {
                let half = kept.ceil_char_boundary(KEPT_BYTES_MAX / 2);
                kept.drain(..half);
            }
        }
        tell.send_modify(|count| *count += 1);
    }
}

/// Runs the program until it ends.
pub(crate) async fn run<A: AsRef<OsStr>>(dir: &Path, args: impl IntoIterator<Item = A>) -> Ended {
    Program::start(dir, args).ended().await
}

/// Asserts that a program failed with a short message on stderr, without a backtrace.
pub(crate) fn assert_refused(ended: &Ended, code: i32, words: &[&str]) {
    assert_eq!(
        ended.status.code(),
        Some(code),
        "exit code\n{}\n{}",
        ended.stdout,
        ended.stderr
    );
    let said = ended.stderr.trim();
    assert!(
        !said.contains("panicked") && !said.contains("RUST_BACKTRACE"),
        "a panic: {said}"
    );
    assert!(said.to_lowercase().contains("error"), "{said}");
    assert!(
        said.lines().count() <= 12,
        "a short message, not a report: {said}"
    );
    for word in words {
        assert!(said.contains(word), "`{word}` is not in: {said}");
    }
}
