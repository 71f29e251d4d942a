//! Translates ganache's spellings before the flags are parsed: dotted names, deprecated aliases, and yargs' booleans
//! (`--flag`, `--flag true`, `--flag=false`, `--no-flag`), also in kebab-case.
//!
//! All other words stay unchanged.

pub(super) mod options;
pub(super) mod values;

use options::{GanacheOption, Kind, OPTIONS};
use std::{ffi::OsString, net::IpAddr};

/// Translates the words after the program's name.
pub(super) fn translate(words: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let words: Vec<OsString> = words.into_iter().collect();
    // After a subcommand such as `praline node`, short flags belong to the command.
    let is_plain = words
        .first()
        .is_none_or(|first| first.to_string_lossy().starts_with('-'));
    let mut out = Vec::with_capacity(words.len());
    let mut rest = words.into_iter();
    while let Some(word) = rest.next() {
        let Some(text) = word.to_str() else {
            out.push(word);
            continue;
        };
        // `praline chain create` has a `--fork` of its own.
        if text == "--" || (text == "create" && out.last().is_some_and(|last| last == "chain")) {
            out.push(word);
            out.extend(rest);
            return out;
        }
        let later: Vec<_> = rest
            .as_slice()
            .iter()
            .map_while(|word| word.to_str())
            .collect();
        // The later words of a subcommand may be its arguments, so a list has only one value there.
        let later = if is_plain {
            &later[..]
        } else {
            &later[..later.len().min(1)]
        };
        let translated = match text.strip_prefix("--") {
            Some(name) => long(name, later),
            None if is_plain => short(text, later),
            None => None,
        };
        match translated {
            Some(Translated { words, used }) => {
                rest.by_ref().take(used).for_each(drop);
                out.extend(words.into_iter().map(OsString::from));
            }
            None => out.push(word),
        }
    }
    out
}

/// The translation of a flag with its values.
struct Translated {
    words: Vec<String>,
    /// The number of words after the flag that it replaces.
    used: usize,
}

fn long(word: &str, later: &[&str]) -> Option<Translated> {
    let (name, attached) = match word.split_once('=') {
        Some((name, value)) => (name, Some(value)),
        None => (word, None),
    };
    let (option, is_negated) = match find(name) {
        Some(option) => (option, false),
        None => (find(name.strip_prefix("no-")?)?, true),
    };
    let flag = format!("--{}", option.flag?);
    if matches!(option.kind, Kind::Switch | Kind::Opposite) {
        let next = later
            .first()
            .copied()
            .filter(|next| attached.is_none() && matches!(*next, "true" | "false"));
        let is_on = (attached.or(next) != Some("false")) != is_negated;
        // All other switches are off by default, whichever node is imitated.
        let off = (flag == "--vm-errors-on-rpc-response").then(|| "--no-vm-errors".to_owned());
        let words = Vec::from_iter(
            (is_on == (option.kind == Kind::Switch))
                .then_some(flag)
                .or(off),
        );
        return Some(Translated {
            words,
            used: next.iter().len(),
        });
    }
    let used = match option.kind {
        Kind::List => later
            .iter()
            .take_while(|word| !word.starts_with('-'))
            .count(),
        _ => usize::from(attached.is_none() && !later.is_empty()),
    };
    // A single word keeps a value that begins with a dash.
    let joined = |value| format!("{flag}={}", values::convert(option, value));
    let mut words: Vec<_> = attached
        .iter()
        .chain(&later[..used])
        .copied()
        .map(joined)
        .collect();
    if words.is_empty() {
        words.push(flag);
    }
    Some(Translated { words, used })
}

/// Translates short flags. Where anvil has the same letter, the next word distinguishes them.
fn short(word: &str, later: &[&str]) -> Option<Translated> {
    let renamed = |flag: &str| {
        Some(Translated {
            words: vec![flag.to_owned()],
            used: 0,
        })
    };
    match (word, later.first().copied()) {
        // `-h` without a host means help.
        ("-h", Some(host)) if host == "localhost" || host.parse::<IpAddr>().is_ok() => {
            long("host", later)
        }
        ("-?", _) => renamed("--help"),
        // anvil's `-n` names a network, ganache's locks accounts.
        ("-n", Some("ethereum" | "optimism" | "base" | "tempo")) => renamed("--network"),
        ("-n", _) => long("lock", later),
        // anvil's `-s` is a number of seconds, ganache's a text.
        ("-s", Some(seed)) if seed.parse::<f64>().is_err() => long("wallet.seed", later),
        _ => {
            let letter = word.strip_prefix('-')?.parse().ok()?;
            long(
                OPTIONS
                    .iter()
                    .find(|option| option.short == Some(letter))?
                    .name,
                later,
            )
        }
    }
}

/// Finds an option by one of its names. As in yargs, a name with a group may also be in kebab-case.
fn find(name: &str) -> Option<&'static GanacheOption> {
    let is_meant =
        |known: &str| known == name || (name.contains('.') && plain(known) == plain(name));
    OPTIONS
        .iter()
        .find(|option| option.spellings().any(is_meant))
}

/// Returns a name without its case, dashes and underscores.
pub(super) fn plain(name: &str) -> String {
    name.replace(['-', '_'], "").to_ascii_lowercase()
}
