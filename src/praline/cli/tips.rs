//! Improves clap's tips for an unknown command or flag. clap compares only spellings, and generously: it offers
//! `restore` for `stop`.

use super::flags;
use clap::{
    Command, Error,
    error::{ContextKind, ContextValue, ErrorKind},
};
use std::ffi::OsString;

/// The number of edits up to which a word counts as a misspelling of a command.
const TYPOS_MAX: usize = 2;

/// Replaces the tips of an error. `words` is the command line with the program's name.
pub(super) fn improve(mut error: Error, words: &[OsString]) -> Error {
    let root = flags::command();
    let command = words.iter().skip(1).fold(&root, |command, word| {
        command.find_subcommand(word).unwrap_or(command)
    });
    let tip = match error.kind() {
        ErrorKind::InvalidSubcommand => error
            .get(ContextKind::InvalidSubcommand)
            .map(|word| for_command(command, &word.to_string())),
        ErrorKind::ArgumentConflict if error.get(ContextKind::InvalidSubcommand).is_some() => {
            Some("put a command before its flags, and quote a value that contains spaces, such as a mnemonic".to_owned())
        }
        ErrorKind::UnknownArgument => error
            .get(ContextKind::InvalidArg)
            .and_then(|flag| for_flag(command, &flag.to_string())),
        ErrorKind::InvalidValue | ErrorKind::ValueValidation => for_value(command, &error),
        _ => None,
    };
    if let Some(tip) = tip {
        error.remove(ContextKind::SuggestedSubcommand);
        if error.remove(ContextKind::SuggestedArg).is_some() {
            // The usage line would show the flag that clap has guessed.
            error.remove(ContextKind::Usage);
        }
        let tips = ContextValue::StyledStrs(vec![tip.into()]);
        error.insert(ContextKind::Suggested, tips);
    }
    error
}

/// Names the variable that holds a refused value.
fn for_value(command: &Command, error: &Error) -> Option<String> {
    let flag = error.get(ContextKind::InvalidArg)?.to_string();
    let name = flag.trim_start_matches('-').split(' ').next();
    let variable = command
        .get_arguments()
        .find(|arg| arg.get_long() == name)?
        .get_env()?;
    let value = error.get(ContextKind::InvalidValue)?.to_string();
    (std::env::var(variable) == Ok(value))
        .then(|| format!("the value comes from the variable {}", variable.display()))
}

fn for_command(parent: &Command, word: &str) -> String {
    let tip = match (parent.get_name(), word) {
        ("praline", "start" | "run" | "up" | "serve" | "dev") => {
            "to start a chain, run `praline` without a command; add `--detach` to run it in the background"
        }
        ("praline", "stop" | "down" | "kill") => {
            "press Ctrl+C to stop a chain; if you started it with `--detach`, run `praline instances stop NAME`"
        }
        ("praline", "version") => "to print the version, run `praline --version`",
        ("fork", _) if similar(parent, word).is_empty() => {
            "to start a fork, run `praline --fork-url URL`"
        }
        _ => {
            let similar = similar(parent, word);
            if !similar.is_empty() {
                return format!("did you mean `{}`?", similar.join("` or `"));
            }
            let names: Vec<_> = visible(parent).map(Command::get_name).collect();
            return format!("the commands are {}", names.join(", "));
        }
    };
    tip.to_owned()
}

fn visible(parent: &Command) -> impl Iterator<Item = &Command> {
    parent.get_subcommands().filter(|one| !one.is_hide_set())
}

/// Returns the commands that the word misspells or abbreviates, and the commands of that name one level down.
fn similar(parent: &Command, word: &str) -> Vec<String> {
    let found = visible(parent).filter_map(|command| {
        let name = command.get_name();
        if command.find_subcommand(word).is_some() {
            return Some(format!("{name} {word}"));
        }
        let is_typo = strsim::osa_distance(name, word) <= TYPOS_MAX.min(name.len() / 3);
        (is_typo || name.starts_with(word)).then(|| name.to_owned())
    });
    found.collect()
}

/// Returns a tip for a flag that only the main command has, or that names a part of the node's URL.
fn for_flag(command: &Command, flag: &str) -> Option<String> {
    if flag == "--dev" || flag.starts_with("--dev.") {
        return Some("for a chain like that of `geth --dev`, pass `--nodes 1 --chain-id 1337 --geth-limits`; \
             `--block-time` replaces `--dev.period`, and `--gas-limit` replaces `--dev.gaslimit`".to_owned());
    }
    if command.get_name() == "node" {
        let (table, key) = flags::key_of(flag)?.split_once('.')?;
        return Some(format!(
            "members read this setting from their config file (`--config`): set `{key}` under `[{table}]`"
        ));
    }
    let (what, url) = match flag {
        "--port" | "-p" | "--host" | "--node" | "--rpc" | "-r" => ("select a node", "HOST:PORT"),
        "--chain" | "--chains" | "--chain-id" => ("select a chain", "127.0.0.1:8545/chain/NAME"),
        "--branch" => ("select a branch", "127.0.0.1:8545/branch/NAME"),
        "--token" => ("send a token", "127.0.0.1:8545/t/TOKEN"),
        _ => return None,
    };
    let names = || command.get_arguments().filter_map(clap::Arg::get_long);
    let is_abbreviation = names().any(|name| format!("--{name}").starts_with(flag));
    (names().any(|name| name == "url") && !is_abbreviation)
        .then(|| format!("to {what}, pass `--url http://{url}`"))
}
