//! Reads the command line, checks the config, and calls `node` or one of the tools.
//!
//! Exit codes: 0 after SIGINT or SIGTERM, 1 for an error (`Error: …` on stderr, one line), 2 for a wrong flag
//! (clap's message on stderr).
//!
//! ```text
//! ganache   ganache's spellings → ours        flags/     the flags by group
//! compat    flags without a meaning here      start      praline, praline node
//! foreground   signals, banner, end of a run
//! keys, status, transfer, instances, …   the other commands
//! ```
//!
//! *Invariants.* A flag has anvil's name where anvil has it, a `PRALINE_…` variable, and an effect. Flags without an
//! effect are refused, or accepted with a warning.

mod backup;
mod baseline;
mod browser;
mod chain;
mod client;
mod compact;
mod compat;
mod completions;
mod coverage;
mod departures;
mod dialect;
mod flags;
pub(crate) mod foreground;
mod ganache;
mod gas;
mod gateway;
mod health;
mod init;
mod instances;
mod keys;
mod like;
mod member;
mod node_choice;
mod owner;
mod project;
mod publish;
mod refresh;
mod replay;
mod shutdown;
mod sim;
mod snapshot;
mod start;
mod status;
mod table;
mod target;
mod tips;
mod token;
mod trace;
mod transfer;
mod verify;

#[cfg(test)]
mod tests;

use crate::{
    config::{ConfigError, DisplayConfig, Place, Settings},
    node::NodeError,
    telemetry::{Format, Printer, Style, start_tracing},
};
use clap::FromArgMatches as _;
use flags::{Cli, Command, ForkAction};
use std::{
    io::{self, Write as _},
    path::PathBuf,
    process::ExitCode,
    time::Duration,
};

/// The time limit for printing the last lines.
const FLUSH_LIMIT: Duration = Duration::from_millis(200);

/// The error of a command, printed as one line.
#[derive(Debug, thiserror::Error)]
enum CliError {
    #[error(transparent)]
    Node(#[from] NodeError),
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Parent(#[from] crate::config::ParentError),
    #[error(transparent)]
    Transfer(#[from] transfer::TransferError),
    #[error(transparent)]
    Status(#[from] status::StatusError),
    #[error(transparent)]
    Gateway(#[from] praline_rpc::gateway::GatewayError),
    #[error(transparent)]
    Health(#[from] health::HealthError),
    #[error(transparent)]
    Request(#[from] client::RequestError),
    #[error(transparent)]
    Target(#[from] target::TwoTargets),
    #[error(transparent)]
    Snapshot(#[from] snapshot::SnapshotError),
    #[error(transparent)]
    Baseline(#[from] baseline::BaselineError),
    #[error(transparent)]
    Publish(#[from] publish::PublishError),
    #[error(transparent)]
    Coverage(#[from] coverage::CoverageError),
    #[error(transparent)]
    Gas(#[from] gas::GasError),
    #[error(transparent)]
    Instance(#[from] instances::InstanceError),
    #[error(transparent)]
    Backup(#[from] backup::TransferError),
    #[error(transparent)]
    Restore(#[from] crate::node::offline::restore::RestoreError),
    #[error(transparent)]
    Replay(#[from] crate::node::offline::replay::ReplayError),
    #[error(transparent)]
    Verify(#[from] verify::VerifyError),
    #[error(transparent)]
    Compact(#[from] crate::node::offline::compact::CompactError),
    #[error(transparent)]
    Member(#[from] member::MemberError),
    #[error(transparent)]
    Browser(#[from] crate::browser::BrowserError),
    #[error(transparent)]
    Sim(#[from] sim::SimError),
    #[error("the runtime cannot start: {0}")]
    Runtime(io::Error),
    #[error("cannot write to standard output: {0}")]
    Stdout(io::Error),
    #[error("cannot write `{}`: {source}; choose a path that does not exist yet", path.display())]
    Write { path: PathBuf, source: io::Error },
    #[error("`--log-file`: cannot append to `{}`: {source}; choose another file", path.display())]
    LogFile { path: PathBuf, source: io::Error },
    #[error("`{flag}`: {reason}")]
    Flag { flag: &'static str, reason: String },
}

impl CliError {
    /// Returns the flag whose value is wrong.
    fn flag(&self) -> Option<&'static str> {
        match self {
            Self::Flag { flag, .. } => Some(flag),
            Self::Config(error) | Self::Node(NodeError::Config(error)) => match error {
                ConfigError::Invalid {
                    place: Place::Flag(flag),
                    ..
                } => Some(flag),
                _ => None,
            },
            _ => None,
        }
    }

    /// Returns the exit code: 2 for a wrong flag, as clap does.
    fn code(&self) -> u8 {
        if self.flag().is_some() { 2 } else { 1 }
    }
}

/// Returns whether the program's allocator should give back large objects at once.
pub fn has_scarce_memory() -> bool {
    cfg!(target_os = "linux") && crate::node::memory::is_scarce()
}

/// Returns whether a `ulimit` leaves the program's allocator little more to map.
pub fn is_mapped_out() -> bool {
    crate::node::memory::is_mapped_out()
}

/// Runs the program.
pub fn main() -> ExitCode {
    praline_chain::state::limit_hash_cache();
    shutdown::hide_cancellations();
    let words = like::arguments();
    if let Some(version) = like::version(&words) {
        let written = writeln!(io::stdout(), "{version}");
        return ExitCode::from(u8::from(written.is_err()));
    }
    let dialect::Reading { words, warnings } = dialect::read(&words);
    let matches = match flags::command_for(&words).try_get_matches_from(&words) {
        Ok(matches) => matches,
        Err(error) => return refuse(&tips::improve(error, &words)),
    };
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    if let Some(message) = cli.run.compat.rejection() {
        flags::command()
            .error(clap::error::ErrorKind::UnknownArgument, message)
            .exit();
    }
    let (display, task) = match flags::settings(&matches) {
        Ok(settings) => plan(cli, &settings),
        Err(error) => (DisplayConfig::default(), Err(error)),
    };
    let printer = match start_output(&display, task.as_ref().is_ok_and(Task::imitates)) {
        Ok(printer) => printer,
        Err(error) => {
            let printer = Printer::start(Format::Text, Style::default());
            printer.error(&error.to_string());
            printer.flush(FLUSH_LIMIT);
            return ExitCode::FAILURE;
        }
    };
    for warning in &warnings {
        printer.warning(warning);
    }
    let result = task.and_then(|task| run(task, &printer));
    if let Err(error) = &result {
        let mut message = error.to_string();
        let variable = error
            .flag()
            .and_then(|flag| flags::variable_behind(flag, &matches));
        if let Some(variable) = variable.filter(|variable| !message.contains(variable)) {
            message = format!("{message} (the value comes from the variable {variable})");
        }
        // An error may name a URL.
        printer.error(&praline_chain::secrets::hide(&message));
    }
    printer.flush(FLUSH_LIMIT);
    result.map_or_else(|error| error.code().into(), |()| ExitCode::SUCCESS)
}

/// Prints clap's message or help. A message repeats the wrong word, which may be a URL with a token.
fn refuse(error: &clap::Error) -> ExitCode {
    let message = error.to_string();
    let shown = praline_chain::secrets::hide(&message);
    if shown == message || !error.use_stderr() {
        error.exit();
    }
    // Nothing can report a failure of stderr.
    let _ = write!(io::stderr(), "{shown}");
    ExitCode::from(2)
}

/// The work to do, with the config of nodes.
enum Task {
    Cluster(Box<start::Cluster>),
    Member(Box<start::Member>),
    Detach,
    Tool(Command),
}

impl Task {
    /// Returns whether the nodes imitate another program.
    fn imitates(&self) -> bool {
        match self {
            Self::Cluster(cluster) => cluster.config.server.like.is_some(),
            Self::Member(member) => member.config.server.like.is_some(),
            Self::Detach | Self::Tool(_) => false,
        }
    }
}

/// Reads the config, if there is one, before anything is printed.
fn plan(cli: Cli, settings: &Settings) -> (DisplayConfig, Result<Task, CliError>) {
    let task = match cli.command {
        None if cli.run.detach && !instances::is_instance() => Ok(Task::Detach),
        None => {
            start::Cluster::new(*cli.run, settings).map(|cluster| Task::Cluster(Box::new(cluster)))
        }
        Some(Command::Node(node)) => {
            start::Member::new(*node, settings).map(|member| Task::Member(Box::new(member)))
        }
        Some(tool) => Ok(Task::Tool(tool)),
    };
    let display = match &task {
        Ok(Task::Cluster(cluster)) => cluster.config.display.clone(),
        Ok(Task::Member(member)) => member.config.display.clone(),
        _ => settings.display(),
    };
    (display, task)
}

fn start_output(display: &DisplayConfig, imitates: bool) -> Result<Printer, CliError> {
    let format = match (display.quiet, display.json) {
        (true, _) => Format::Quiet,
        (false, true) => Format::Json,
        (false, false) => Format::Text,
    };
    let mut style = Style::for_stdout(display.color);
    // A log file gets the same lines as the terminal, and tools may parse it.
    if !imitates && display.log_file.is_none() {
        style = style.compact();
    }
    let printer = match &display.log_file {
        None => Printer::start(format, style),
        Some(path) => {
            Printer::start_with_file(format, style, path).map_err(|source| CliError::LogFile {
                path: path.clone(),
                source,
            })?
        }
    };
    start_tracing(&printer, display.verbosity);
    Ok(printer)
}

fn run(task: Task, printer: &Printer) -> Result<(), CliError> {
    let mut tool = match task {
        Task::Cluster(cluster) => return cluster.run(printer),
        Task::Member(member) => return member.run(printer),
        Task::Detach => return instances::detach(printer),
        Task::Tool(tool) => tool,
    };
    node_choice::choose_node(&mut tool)?;
    match tool {
        // `plan` turns this command into `Task::Member`.
        Command::Node(_) => Ok(()),
        Command::Browser(browser) => browser::run(&browser, printer),
        Command::Init(flags) => init::run(&flags, printer),
        Command::Keys(keys) => keys::run(&keys, printer),
        Command::Status(status) => status::run(&status, printer),
        Command::Gateway(flags) => gateway::run(&flags, printer),
        Command::Health => health::run(printer),
        Command::Member(member) => member::run(member, printer),
        Command::Baseline(action) => baseline::run(&action, printer),
        Command::Snapshot(action) => snapshot::run(&action, printer),
        Command::Publish(flags) => publish::run(&flags, printer),
        Command::Coverage(flags) => coverage::run(&flags, printer),
        Command::Trace(flags) => trace::run(&flags, printer),
        Command::Gas(flags) => gas::run(&flags, printer),
        Command::Token(action) => token::run(&action, printer),
        Command::Import(import) => transfer::import(&import, printer),
        Command::Export(export) => transfer::export(&export, printer),
        Command::Fork(ForkAction::Export(export)) => transfer::export_fork(&export, printer),
        Command::Fork(ForkAction::Refresh(flags)) => refresh::run(&flags, printer),
        Command::Chain(action) => chain::run(&action, printer),
        Command::Verify(verify) => verify::run(&verify, printer),
        Command::Compact(flags) => compact::run(flags, printer),
        Command::Replay(replay) => replay::run(&replay, printer),
        Command::Backup(backup) => backup::backup(&backup, printer),
        Command::Restore(restore) => backup::restore(*restore, printer),
        Command::Instances(instances) => instances::run(&instances, printer),
        Command::Completions { shell } => completions::run(shell),
        Command::Sim(flags) => sim::run(flags),
    }
}

/// Reads a command line, with one word on each line, as far as that starts nothing.
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) fn fuzz_command_line(data: &[u8]) {
    let typed: Vec<_> = String::from_utf8_lossy(data)
        .split('\n')
        .map(Into::into)
        .collect();
    let words = dialect::read(&typed).words;
    match flags::command_for(&words).try_get_matches_from(&words) {
        Ok(matches) => drop(flags::settings(&matches)),
        Err(error) => drop(tips::improve(error, &words)),
    }
}
