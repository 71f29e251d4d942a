//! Derives `--like` from the program's name (`argv[0]`), and prints the imitated node's version.

use super::{CliError, flags::random_phrase};
use crate::{config::Settings, node::clock};
use praline_rpc::Persona;
use std::{env, ffi::OsString, path::Path};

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
    let persona =
        name.and_then(|name| Persona::all().find(|persona| persona.programs.contains(&name)));
    // Commands such as `ganache instances list` do not have the flag.
    let starts = (words.get(1)).is_none_or(|word| word.to_string_lossy().starts_with('-'));
    if let Some(persona) = persona.filter(|_| starts && flag_in(&words).is_none()) {
        words.insert(1, format!("--like={}", persona.name).into());
    }
    // anvil's `-s` is the interval of dumps, which means nothing without a file for them.
    let names_dump = |word: &OsString| word.to_string_lossy().contains("-state");
    let persona = flag_in(&words).and_then(|name| Persona::named(&name));
    if persona.is_some_and(|persona| persona.starts_like_ganache)
        && !words.iter().any(names_dump)
        && let Some(word) = words.iter_mut().find(|word| *word == "-s")
    {
        *word = "--seed".into();
    }
    words
}

/// Returns the output of `--version` with `--like`: that node's lines, which tools read, and then ours.
pub(super) fn version(words: &[OsString]) -> Option<String> {
    words
        .iter()
        .find(|word| *word == "--version" || *word == "-V")?;
    let theirs = persona_of(words)?;
    Some(format!(
        "{}\n{}praline {}",
        theirs.version,
        theirs.build_lines,
        env!("CARGO_PKG_VERSION")
    ))
}

/// The keys of a chain that may have accounts which an earlier start or a file has funded.
const STORED_KEYS: [&str; 4] = [
    "chain.genesis_file",
    "storage.data_dir",
    "files.state",
    "files.load_state",
];
/// The keys of a chain that continues blocks in which the dev accounts play no part.
const CONTINUED_KEYS: [&str; 4] = [
    "files.import_chain",
    "files.fork_facts",
    "fork.url",
    "fork.url_file",
];

/// Returns whether this start creates a chain from nothing, even if it then stores that chain.
fn begins_at_genesis(settings: &Settings) -> bool {
    let is_empty = |dir| {
        Path::new(dir)
            .read_dir()
            .map_or(true, |mut all| all.next().is_none())
    };
    STORED_KEYS.iter().chain(&CONTINUED_KEYS).all(|key| {
        settings
            .get(key)
            .is_none_or(|value| *key == "storage.data_dir" && value.as_str().is_some_and(is_empty))
    })
}

/// Sets what the imitated node chooses anew for each chain, unless a flag or the chain itself has
/// it. ganache draws its accounts, and takes the time as its network id, because Truffle takes an
/// equal id to mean that its earlier deployments still exist.
pub(super) fn add_defaults_of_new_chain(
    settings: &mut Settings,
    is_restored: bool,
) -> Result<(), CliError> {
    let name = settings.get("server.like").and_then(|value| value.as_str());
    let Some(persona) = name.and_then(Persona::named) else {
        return Ok(());
    };
    let (flag, mut defaults) = ("--like", Vec::new());
    let is_stored = is_restored || STORED_KEYS.iter().any(|key| settings.get(key).is_some());
    if persona.has_random_accounts && !is_stored && settings.get("account").is_none() {
        let phrase = random_phrase("12").map_err(|reason| CliError::Flag { flag, reason })?;
        defaults.push(("accounts.mnemonic", phrase));
    }
    if persona.starts_like_ganache && !is_restored && begins_at_genesis(settings) {
        defaults.push(("chain.network_id", clock::now_ms().to_string()));
        let difficulty = u8::from(!persona.starts_like_ganache_6);
        defaults.push(("chain.difficulty", difficulty.to_string()));
    }
    for (key, value) in defaults {
        if settings.get(key).is_none() {
            settings.set_text(key, &value, flag);
        }
    }
    Ok(())
}

/// Returns the node that a command line or the environment asks Praline to imitate.
pub(super) fn persona_of(words: &[OsString]) -> Option<&'static Persona> {
    Persona::named(&flag_in(words).or_else(|| env::var("PRALINE_LIKE").ok())?)
}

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
