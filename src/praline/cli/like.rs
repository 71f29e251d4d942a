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
    let name = flag_in(words).or_else(|| env::var("PRALINE_LIKE").ok())?;
    let theirs = Persona::named(&name)?;
    Some(format!(
        "{}\n{}praline {}",
        theirs.version,
        theirs.build_lines,
        env!("CARGO_PKG_VERSION")
    ))
}

/// Where a chain comes from, ordered by how much of it is given.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    /// It begins and ends with this process.
    New,
    /// It continues blocks in which the dev accounts play no part.
    OtherBlocks,
    /// It may have accounts that an earlier start or a file has funded.
    Stored,
}

const ORIGIN_BY_KEY: [(&str, Origin); 8] = [
    ("chain.genesis_file", Origin::Stored),
    ("storage.data_dir", Origin::Stored),
    ("files.state", Origin::Stored),
    ("files.load_state", Origin::Stored),
    ("files.import_chain", Origin::OtherBlocks),
    ("files.fork_facts", Origin::OtherBlocks),
    ("fork.url", Origin::OtherBlocks),
    ("fork.url_file", Origin::OtherBlocks),
];

impl Origin {
    fn of(settings: &Settings, is_restored: bool) -> Self {
        let given = ORIGIN_BY_KEY
            .into_iter()
            .filter_map(|(key, origin)| settings.get(key).map(|_| origin));
        given
            .chain(is_restored.then_some(Self::Stored))
            .max()
            .unwrap_or(Self::New)
    }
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
    let (flag, origin, mut defaults) = ("--like", Origin::of(settings, is_restored), Vec::new());
    if persona.has_random_accounts && origin < Origin::Stored && settings.get("account").is_none() {
        let phrase = random_phrase("12").map_err(|reason| CliError::Flag { flag, reason })?;
        defaults.push(("accounts.mnemonic", phrase));
    }
    if persona.starts_like_ganache && origin == Origin::New {
        defaults.push(("chain.network_id", clock::now_ms().to_string()));
        let difficulty = u8::from(!persona.habits.is_of_older_release);
        defaults.push(("chain.difficulty", difficulty.to_string()));
    }
    for (key, value) in defaults {
        if settings.get(key).is_none() {
            settings.set_text(key, &value, flag);
        }
    }
    Ok(())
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
