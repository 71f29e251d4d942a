//! Chooses the node that the program stands in for by the name that it is called by, and prints that node's version.

use praline_rpc::{Like, Persona};
use std::{env, ffi::OsString, path::Path};

fn personas() -> impl Iterator<Item = &'static Persona> {
    Like::ALL.into_iter().map(Like::persona)
}

/// Returns the words of the command line, with `--like` for a program that is called `anvil` or `ganache`.
pub(super) fn arguments() -> Vec<OsString> {
    let mut words: Vec<_> = env::args_os().collect();
    let name = words
        .first()
        .and_then(|it| Path::new(it).file_stem()?.to_str());
    let persona = name.and_then(|name| personas().find(|it| it.programs.contains(&name)));
    // Commands such as `ganache instances list` do not have the flag.
    let starts = (words.get(1)).is_none_or(|word| word.to_string_lossy().starts_with('-'));
    if let Some(persona) = persona.filter(|_| starts && flag_in(&words).is_none()) {
        words.insert(1, format!("--like={}", persona.name).into());
    }
    words
}

/// Returns the answer to `--version` with `--like`: that node's line, which tools read, and then ours.
pub(super) fn version(words: &[OsString]) -> Option<String> {
    words.iter().find(|it| *it == "--version" || *it == "-V")?;
    let name = flag_in(words).or_else(|| env::var("PRALINE_LIKE").ok())?;
    let theirs = personas().find(|it| it.name == name)?.version;
    Some(format!("{theirs}\npraline {}", env!("CARGO_PKG_VERSION")))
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
