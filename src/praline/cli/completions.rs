//! `praline completions`: prints a completion script for a shell.

use super::{CliError, flags};
use clap::Command;
use clap_complete::Shell;
use std::io::{self, Write as _};

pub(super) fn run(shell: Shell) -> Result<(), CliError> {
    match io::stdout().write_all(&script(shell)) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(CliError::Stdout(error)),
        _ => Ok(()),
    }
}

/// Offers the values of the flags that parse their own text, for which a shell would offer file names.
fn with_choices(arg: clap::Arg) -> clap::Arg {
    let choices: Vec<_> = match arg.get_long() {
        Some("hardfork") => praline_chain::spec::Hardfork::ALL
            .iter()
            .map(|fork| fork.name())
            .collect(),
        Some("like") => praline_rpc::Persona::all()
            .map(|persona| persona.name)
            .collect(),
        _ => return arg,
    };
    arg.value_parser(choices)
}

pub(super) fn script(shell: Shell) -> Vec<u8> {
    // The generator would also offer the hidden flags, which Praline ignores or refuses.
    let all = flags::command();
    let args = all.get_arguments().filter(|arg| !arg.is_hide_set());
    let commands = all.get_subcommands().filter(|inner| !inner.is_hide_set());
    let mut visible = Command::new("praline")
        .version(env!("CARGO_PKG_VERSION"))
        .disable_help_subcommand(true)
        .args(args.cloned().map(with_choices))
        .subcommands(commands.cloned());
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut visible, "praline", &mut script);
    script
}
