//! Derives `--like` from the program's name (`argv[0]`), and prints the imitated node's version.

use super::{CliError, flags::random_phrase};
use crate::{config::Settings, node::clock};
use praline_rpc::{Like, Persona};
use std::{env, ffi::OsString, path::Path};

fn personas() -> impl Iterator<Item = &'static Persona> {
    Like::ALL.into_iter().map(Like::persona)
}

/// Returns the words of the command line, with `--like` for a program that is called `anvil` or `ganache`.
pub(super) fn arguments() -> Vec<OsString> {
    let mut words: Vec<_> = env::args_os().collect();
    // ganache names the kind of chain in an optional command.
    if words.get(1).is_some_and(|word| word == "ethereum") {
        words.remove(1);
    }
    let name = words
        .first()
        .and_then(|program| Path::new(program).file_stem()?.to_str());
    let persona = name.and_then(|name| personas().find(|persona| persona.programs.contains(&name)));
    // Commands such as `ganache instances list` do not have the flag.
    let starts = (words.get(1)).is_none_or(|word| word.to_string_lossy().starts_with('-'));
    if let Some(persona) = persona.filter(|_| starts && flag_in(&words).is_none()) {
        words.insert(1, format!("--like={}", persona.name).into());
    }
    words
}

/// Returns the output of `--version` with `--like`: that node's lines, which tools read, and then ours.
pub(super) fn version(words: &[OsString]) -> Option<String> {
    words
        .iter()
        .find(|word| *word == "--version" || *word == "-V")?;
    let name = flag_in(words).or_else(|| env::var("PRALINE_LIKE").ok())?;
    let theirs = personas().find(|persona| persona.name == name)?;
    Some(format!(
        "{}\n{}praline {}",
        theirs.version,
        theirs.build_lines,
        env!("CARGO_PKG_VERSION")
    ))
}

/// The keys that rule out random accounts: they set the accounts, or load a chain that funds those of earlier starts.
const WITH_ACCOUNTS: [&str; 6] = [
    "accounts.mnemonic",
    "account",
    "chain.genesis_file",
    "storage.data_dir",
    "files.state",
    "files.load_state",
];

/// Sets a random mnemonic, if the imitated node uses one and no flag sets the accounts.
pub(super) fn draw_accounts(settings: &mut Settings) -> Result<(), CliError> {
    let name = settings.get("server.like").and_then(|value| value.as_str());
    let is_random =
        personas().any(|persona| Some(persona.name) == name && persona.has_random_accounts);
    if is_random && WITH_ACCOUNTS.iter().all(|key| settings.get(key).is_none()) {
        let flag = "--like";
        let phrase = random_phrase("12").map_err(|reason| CliError::Flag { flag, reason })?;
        settings.set_text("accounts.mnemonic", &phrase, flag);
    }
    Ok(())
}

/// Gives a chain that ends with its process ganache's difficulty, and the time as its network id. Truffle takes an equal
/// id to mean that its earlier deployments still exist. A stored chain keeps the values with which it began.
pub(super) fn add_ephemeral_defaults(settings: &mut Settings) {
    let name = settings.get("server.like").and_then(|value| value.as_str());
    let is_ganache =
        personas().any(|persona| Some(persona.name) == name && persona.starts_like_ganache);
    if !is_ganache || WITH_HISTORY.iter().any(|key| settings.get(key).is_some()) {
        return;
    }
    for (key, value) in [
        ("chain.network_id", clock::now_ms()),
        ("chain.difficulty", 1),
    ] {
        if settings.get(key).is_none() {
            settings.set_text(key, &value.to_string(), "--like");
        }
    }
}

/// The keys with which a chain continues an earlier one.
const WITH_HISTORY: [&str; 8] = [
    "chain.genesis_file",
    "storage.data_dir",
    "files.state",
    "files.load_state",
    "files.import_chain",
    "files.fork_facts",
    "fork.url",
    "fork.url_file",
];

fn flag_in(words: &[OsString]) -> Option<String> {
    let mut words = words.iter().filter_map(|word| word.to_str());
    while let Some(word) = words.next() {
        match word.split_once('=') {
            Some(("--like", name)) => return Some(name.to_owned()),
            None if word == "--like" => return words.next().map(str::to_owned),
            _ => {}
        }
    }
    None
}
