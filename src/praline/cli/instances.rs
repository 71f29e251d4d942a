//! Runs praline in the background: `--detach`, `praline instances list` and `stop`, as in ganache.
//!
//! A detached program runs in a process group of its own and writes its output to a file. A JSON file beside it
//! describes the program, and is locked while the program runs. An unlocked file belongs to a crashed program and is
//! removed. The directory is `$XDG_STATE_HOME/praline/instances`, by default `~/.local/state/praline/instances`.

use super::CliError;
use crate::{
    cli::flags::InstancesAction,
    config::create_private,
    node::{INSTANCE_VARIABLE, Instance, clock},
    telemetry::{Format, Printer, Target},
};
use praline_chain::accounts::mnemonic_from_entropy;
use serde_json::json;
use std::{
    env, fs, io,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    thread,
    time::{Duration, Instant},
};

/// The time after which a message says that the instance is still starting.
const USUAL_START: Duration = Duration::from_mins(1);
/// The time after which a message says that the instance is still stopping.
const USUAL_STOP: Duration = Duration::from_secs(10);
/// The pause between two checks.
const PAUSE: Duration = Duration::from_millis(20);
/// The lines of its output that are shown if it does not start.
const SHOWN_LINES: usize = 20;

/// Why an operation on a detached program failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum InstanceError {
    #[error("there is no home directory to keep instances in: set XDG_STATE_HOME or HOME")]
    NoHome,
    #[error("cannot use `{}`: {source}", path.display())]
    File { path: PathBuf, source: io::Error },
    #[error("the program did not start; its output:\n{0}")]
    NotReady(String),
    #[error(
        "no instance named `{0}` is running; `praline instances list` shows the running instances"
    )]
    Unknown(String),
    #[error("cannot stop the instance `{0}`: {1}")]
    Signal(String, io::Error),
}

fn file_error(path: &Path) -> impl FnOnce(io::Error) -> InstanceError {
    let path = path.to_owned();
    move |source| InstanceError::File { path, source }
}

/// Returns the directory of the files, and creates it if necessary.
fn instances_dir() -> Result<PathBuf, InstanceError> {
    let state = crate::node::dir::user_state_dir().ok_or(InstanceError::NoHome)?;
    let dir = state.join("instances");
    fs::create_dir_all(&dir).map_err(file_error(&dir))?;
    Ok(dir)
}

/// Starts this program again with the same arguments, and returns when it is ready.
pub(super) fn detach(printer: &Printer) -> Result<(), CliError> {
    let dir = instances_dir()?;
    let name = free_name(&dir)?;
    let (record, log) = (
        dir.join(format!("{name}.json")),
        dir.join(format!("{name}.log")),
    );
    let mut child = spawn(&record, &log)?;
    let mut start = Some(Instant::now());
    loop {
        if Instance::read(&record).is_some() {
            let text = match printer.format() {
                Format::Json => json!({ "event": "detached", "name": name }).to_string(),
                Format::Text | Format::Quiet => name,
            };
            printer.print(Target::Stdout, text);
            return Ok(());
        }
        let ended = child.try_wait().map_err(file_error(&log))?;
        if start.is_some_and(|start| start.elapsed() > USUAL_START) {
            start = None;
            printer.warning(&format!(
                "it is still starting, as `{}` shows; a large chain takes minutes",
                log.display()
            ));
        }
        if ended.is_some() {
            let output = fs::read_to_string(&log).unwrap_or_default();
            let _ = fs::remove_file(&log);
            return Err(InstanceError::NotReady(last_lines(&output)).into());
        }
        thread::sleep(PAUSE);
    }
}

fn spawn(record: &Path, log: &Path) -> Result<Child, InstanceError> {
    let program = env::current_exe().map_err(file_error(Path::new("praline")))?;
    let output = create_private(log).map_err(file_error(log))?;
    let errors = output.try_clone().map_err(file_error(log))?;
    let mut command = Command::new(&program);
    command
        .args(super::like::arguments().iter().skip(1))
        .env(INSTANCE_VARIABLE, record)
        .stdin(Stdio::null())
        .stdout(output)
        .stderr(errors);
    #[cfg(unix)]
    {
        use std::os::unix::process::CommandExt as _;
        // A Ctrl-C in the terminal must not stop it.
        command.process_group(0);
    }
    #[cfg(windows)]
    {
        use std::os::windows::process::CommandExt as _;
        // Without a console, it gets no Ctrl-C and outlives the terminal.
        const DETACHED_PROCESS: u32 = 0x8;
        command.creation_flags(DETACHED_PROCESS);
    }
    command.spawn().map_err(file_error(&program))
}

/// Returns whether this process is a detached program.
pub(super) fn is_instance() -> bool {
    env::var_os(INSTANCE_VARIABLE).is_some()
}

/// Returns two words that are not the name of another instance.
fn free_name(dir: &Path) -> Result<String, CliError> {
    loop {
        let entropy: [u8; 16] = clock::random_bytes()?;
        let phrase = mnemonic_from_entropy(&entropy).unwrap_or_default();
        let name = phrase.split(' ').take(2).collect::<Vec<_>>().join("_");
        if !name.is_empty() && !dir.join(format!("{name}.json")).exists() {
            return Ok(name);
        }
    }
}

fn last_lines(text: &str) -> String {
    let lines: Vec<&str> = text.trim_end().lines().collect();
    lines[lines.len().saturating_sub(SHOWN_LINES)..].join("\n")
}

/// Runs `praline instances …`.
pub(super) fn run(action: &InstancesAction, printer: &Printer) -> Result<(), CliError> {
    let dir = instances_dir()?;
    match action {
        InstancesAction::List => list(&dir, printer),
        InstancesAction::Stop(flags) => stop(&dir, &flags.name, printer),
    }
    .map_err(CliError::from)
}

/// Returns the running instances, and removes the files of dead ones.
fn running(dir: &Path) -> Result<Vec<(String, Instance)>, InstanceError> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir).map_err(file_error(dir))? {
        let path = entry.map_err(file_error(dir))?.path();
        if path.extension().is_none_or(|extension| extension != "json") {
            continue;
        }
        let name = path
            .file_stem()
            .map_or_else(String::new, |name| name.to_string_lossy().into_owned());
        match Instance::read(&path) {
            Some(instance) => found.push((name, instance)),
            None => Instance::remove_left_over(&path),
        }
    }
    found.sort_by(|left, right| left.0.cmp(&right.0));
    Ok(found)
}

fn list(dir: &Path, printer: &Printer) -> Result<(), InstanceError> {
    let instances = running(dir)?;
    if printer.format() == Format::Json {
        for (name, instance) in &instances {
            let text = json!({
                "name": name,
                "pid": instance.pid,
                "version": instance.version,
                "startedAt": instance.started_at,
                "rpc": instance.rpc,
            });
            printer.print(Target::Stdout, text.to_string());
        }
        return Ok(());
    }
    if instances.is_empty() {
        printer.print(Target::Stdout, "No instance is running.");
        return Ok(());
    }
    let width = instances
        .iter()
        .map(|(name, _)| name.len())
        .max()
        .unwrap_or(0)
        .max("NAME".len());
    printer.print(
        Target::Stdout,
        format!("{:width$}  {:>8}  {:>10}  RPC", "NAME", "PID", "UPTIME"),
    );
    let now = clock::now_seconds();
    for (name, instance) in &instances {
        let uptime = uptime(now.saturating_sub(instance.started_at));
        let rpc = instance.rpc.join(" ");
        printer.print(
            Target::Stdout,
            format!("{name:width$}  {:>8}  {uptime:>10}  {rpc}", instance.pid),
        );
    }
    Ok(())
}

fn uptime(seconds: u64) -> String {
    let (days, hours, minutes) = (seconds / 86_400, seconds / 3600 % 24, seconds / 60 % 60);
    match (days, hours, minutes) {
        (0, 0, 0) => format!("{seconds}s"),
        (0, 0, minutes) => format!("{minutes}m {}s", seconds % 60),
        (0, hours, minutes) => format!("{hours}h {minutes}m"),
        (days, hours, _) => format!("{days}d {hours}h"),
    }
}

fn stop(dir: &Path, name: &str, printer: &Printer) -> Result<(), InstanceError> {
    let instances = running(dir)?;
    let (_, instance) = instances
        .iter()
        .find(|(known, _)| known == name)
        .ok_or_else(|| InstanceError::Unknown(name.to_owned()))?;
    let record = dir.join(format!("{name}.json"));
    terminate(instance.pid, &record)
        .map_err(|error| InstanceError::Signal(name.to_owned(), error))?;
    let mut start = Some(Instant::now());
    while Instance::read(&record).is_some() {
        if start.is_some_and(|start| start.elapsed() > USUAL_STOP) {
            start = None;
            printer.warning(&format!(
                "`{name}` (process {}) is still stopping; a large dump takes minutes, and `kill -9` would lose it",
                instance.pid
            ));
        }
        thread::sleep(PAUSE);
    }
    Instance::remove_left_over(&record);
    // The log file is obsolete, and may already be deleted.
    let _ = fs::remove_file(dir.join(format!("{name}.log")));
    printer.text(format!("The instance `{name}` has stopped."));
    printer.json(&json!({ "event": "stopped", "name": name }));
    Ok(())
}

/// Requests a graceful shutdown, so that the instance writes its dump. Rust has no safe API to send SIGTERM, and slim
/// images have `kill` only as a shell builtin. Windows cannot signal a windowless process, so there it watches a file.
fn terminate(pid: u32, record: &Path) -> io::Result<()> {
    if cfg!(windows) {
        return fs::write(Instance::stop_request(record), "");
    }
    let script = format!("kill -TERM {pid}");
    let output = Command::new("/bin/sh").args(["-c", &script]).output()?;
    if output.status.success() {
        Ok(())
    } else {
        let output = String::from_utf8_lossy(&output.stderr);
        Err(io::Error::other(output.trim().to_owned()))
    }
}

#[cfg(test)]
mod tests;
