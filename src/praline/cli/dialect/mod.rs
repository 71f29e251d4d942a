//! Reads a command line as the node that `--like` names would read it, and rewrites it for
//! Praline's own parser, which stays strict. `tests/projects/commands` compares the results with
//! the real tools.

mod anvil;
mod hardhat;
mod network;
mod stored;
#[cfg(test)]
mod tests;
mod yargs;

use super::{ganache, like};
use std::ffi::OsString;

/// A command line in Praline's own flags, with warnings about what it leaves out.
pub(super) struct Reading {
    pub(super) words: Vec<OsString>,
    pub(super) warnings: Vec<String>,
}

/// Reads the program's name and its arguments.
pub(super) fn read(typed: &[OsString]) -> Reading {
    let mut reading = read_dialect(typed);
    let first_argument = typed.get(1).and_then(|word| word.to_str());
    if first_argument.is_some_and(|word| word.starts_with('-')) {
        network::split_hardfork(&mut reading.words, &mut reading.warnings);
    }
    reading
}

fn read_dialect(typed: &[OsString]) -> Reading {
    let (program, arguments) = typed.split_at(typed.len().min(1));
    let translated = |arguments: Vec<OsString>| [program, &ganache::translate(arguments)].concat();
    let mut literal = Reading {
        words: translated(arguments.to_vec()),
        warnings: Vec::new(),
    };
    let texts: Option<Vec<_>> = arguments.iter().map(|word| word.to_str()).collect();
    // A subcommand has only Praline's own flags.
    let texts = texts.filter(|texts| texts.first().is_none_or(|word| word.starts_with('-')));
    let Some((persona, texts)) = like::persona_of(typed).zip(texts) else {
        return literal;
    };
    let mut warnings = Vec::new();
    let words = if persona.starts_like_ganache {
        yargs::rewrite(&texts, persona.starts_like_ganache_6, &mut warnings)
    } else if persona.starts_like_anvil {
        anvil::rewrite(&texts, &mut warnings)
    } else {
        hardhat::rewrite(&texts, &mut warnings)
    };
    let words = translated(words.into_iter().map(OsString::from).collect());
    if persona.starts_like_ganache && stored::was_made_by(&literal.words, &words) {
        literal.warnings.push(
            "the stored chain keeps the accounts and the path that an earlier version of Praline \
             read from these flags; a new chain gets those of ganache"
                .to_owned(),
        );
        return literal;
    }
    Reading { words, warnings }
}

/// Splits `--name=value`.
fn split(word: &str) -> (&str, Option<&str>) {
    word.split_once('=')
        .map_or((word, None), |(name, value)| (name, Some(value)))
}

/// Rounds any number of seconds to a mining interval. Other text stays, so the flag reports it.
fn interval(text: &str) -> String {
    match text.parse::<f64>() {
        Ok(seconds) if seconds > 0.0 => format!("{:.3}", seconds.clamp(0.001, 1e9)),
        _ => text.to_owned(),
    }
}
