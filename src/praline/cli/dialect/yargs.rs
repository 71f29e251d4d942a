//! Reads ganache's options as its parser, yargs, does, and settles their conflicts as ganache does.

use super::{interval, split};
use crate::cli::ganache::{
    options::{GanacheOption, Kind, OPTIONS},
    plain,
    values::without_exponent,
};
use alloy::primitives::U256;
use std::{collections::VecDeque, net::ToSocketAddrs as _};

/// The short names. Several of them mean something else to Praline's own command.
const SHORT_NAMES: &str = "a=accounts b=blockTime d=deterministic D=detach e=defaultBalanceEther \
    f=fork g=gasPrice h=host i=networkId k=hardfork l=gasLimit m=mnemonic n=lock p=port q=quiet \
    s=seed t=time u=unlock v=verbose db=db_path";

/// An option with one value.
type Given = (&'static GanacheOption, String);

pub(super) fn rewrite(
    typed: &[&str],
    is_version_6: bool,
    warnings: &mut Vec<String>,
) -> Vec<String> {
    let mut rest: VecDeque<String> = typed.iter().map(|word| (*word).to_owned()).collect();
    let (mut words, mut given, mut strays) = (Vec::new(), Vec::new(), 0);
    let writes_dumps = typed
        .iter()
        .any(|word| word.starts_with("--") && word.contains("-state"));
    while let Some(word) = rest.pop_front() {
        let next = rest
            .front()
            .map(String::as_str)
            .filter(|next| is_value(next));
        let is_own = match (word.as_str(), next) {
            ("-h", None) | ("-n", Some("ethereum" | "optimism")) => true,
            ("-s", _) => writes_dumps,
            _ => word.starts_with("-vv"),
        };
        if !is_own && let Some((option, values)) = take_option(&word, &mut rest) {
            words.extend((word == "-v").then(|| word.clone()));
            add(&mut given, option, &values, is_version_6, warnings);
        } else if word == "ethereum"
            || word.starts_with("ganache")
            || (is_version_6 && is_value(&word))
        {
            strays += usize::from(word != "ethereum");
        } else if let Some(flavor) = word.strip_prefix("--flavor=") {
            words.push(format!("--flavor={}", unquoted(flavor)));
        } else if word == "--" {
            strays += rest.drain(..).count();
        } else {
            let values = match word.as_str() {
                "--fund-accounts" => usize::MAX,
                _ => usize::from(!word.contains('=')),
            };
            words.push(word);
            words.extend(take_values(&mut rest, values));
        }
    }
    if strays > 0 {
        // The words may be part of a mnemonic, so they are not printed.
        warnings.push(format!(
            "words that belong to no flag are ignored ({strays} in all)"
        ));
    }
    drop_overruled(&mut given, is_version_6);
    words.extend(
        given
            .iter()
            .map(|(option, value)| format!("--{}={value}", option.name)),
    );
    words
}

fn is_value(word: &str) -> bool {
    !word.starts_with('-') || word.parse::<i64>().is_ok()
}

fn take_values(rest: &mut VecDeque<String>, most: usize) -> Vec<String> {
    let count = rest
        .iter()
        .take(most)
        .take_while(|word| is_value(word))
        .count();
    rest.drain(..count).collect()
}

fn is_switch(option: &GanacheOption) -> bool {
    matches!(option.kind, Kind::Switch | Kind::Opposite) || option.unless == Some("true")
}

/// Finds an option by any of its names, in camel case or in kebab case.
fn find(name: &str) -> Option<&'static GanacheOption> {
    let long = SHORT_NAMES
        .split(' ')
        .map(split)
        .find(|(short, _)| *short == name);
    let name = plain(long.and_then(|(_, long)| long).unwrap_or(name));
    OPTIONS.iter().find(|option| {
        let shared = option.flag.filter(|_| !is_switch(option));
        option
            .spellings()
            .chain(shared)
            .any(|known| plain(known) == name)
    })
}

/// Returns the option that a word names, and takes its values from the following words.
fn take_option(
    word: &str,
    rest: &mut VecDeque<String>,
) -> Option<(&'static GanacheOption, Vec<String>)> {
    let (option, attached) = if let Some(long) = word.strip_prefix("--") {
        let (name, attached) = split(long);
        let negated = name
            .strip_prefix("no-")
            .and_then(find)
            .filter(|option| is_switch(option));
        match negated {
            Some(option) => (
                option,
                Some(if attached == Some("false") {
                    "true"
                } else {
                    "false"
                }),
            ),
            None => (find(name)?, attached),
        }
    } else {
        let (letter, tail) = word.strip_prefix('-')?.split_at_checked(1)?;
        let option = find(letter)?;
        if is_switch(option) && tail.starts_with(char::is_alphabetic) {
            rest.push_front(format!("-{tail}"));
            (option, None)
        } else {
            (
                option,
                tail.strip_prefix('=')
                    .or(Some(tail).filter(|tail| !tail.is_empty())),
            )
        }
    };
    let wanted = match attached {
        _ if option.kind == Kind::List => usize::MAX,
        Some(_) => 0,
        None if is_switch(option) => rest
            .front()
            .filter(|next| ["true", "false"].contains(&next.as_str()))
            .iter()
            .len(),
        None => 1,
    };
    let mut values = Vec::from_iter(attached.map(str::to_owned));
    values.extend(take_values(rest, wanted));
    if values.is_empty() {
        values.push(if is_switch(option) { "true" } else { "" }.to_owned());
    }
    Some((option, values))
}

/// Adds an option's values. A value replaces an earlier one for the same thing.
fn add(
    given: &mut Vec<Given>,
    option: &'static GanacheOption,
    values: &[String],
    is_version_6: bool,
    warnings: &mut Vec<String>,
) {
    let name = option.name;
    for value in values {
        let keeps_quotes =
            is_version_6 && matches!(name, "database.dbPath" | "wallet.accountKeysPath");
        let value = if keeps_quotes { value } else { unquoted(value) };
        let Some(value) = convert(option, value, is_version_6) else {
            warnings.push(format!("`--{name}` has no usable value, so it is ignored"));
            continue;
        };
        let is_same = |(other, old): &&mut Given| {
            other.name == name
                && match name {
                    "wallet.accounts" => old.split(',').next() == value.split(',').next(),
                    "fork.url" | "server.host" => *old == value,
                    _ => option.kind != Kind::List,
                }
        };
        match given.iter_mut().find(is_same) {
            Some((_, old)) if *old == value => {}
            Some((_, old)) => {
                warnings.push(format!(
                    "`--{name}` has several values, and the last one counts"
                ));
                *old = value;
            }
            None => given.push((option, value)),
        }
    }
}

/// Removes the quotes that reach a program from a list, such as `command` in a compose file.
fn unquoted(value: &str) -> &str {
    let inner = |quote| value.strip_prefix(quote)?.strip_suffix(quote);
    inner('"').or_else(|| inner('\'')).unwrap_or(value)
}

/// Writes a number with decimal digits, whichever form JavaScript has read.
fn decimal(text: &str) -> String {
    let text = text.trim();
    let hex = text
        .strip_prefix("0x")
        .and_then(|digits| U256::from_str_radix(digits, 16).ok());
    hex.map(|number| number.to_string())
        .or_else(|| without_exponent(text))
        .unwrap_or_else(|| text.to_owned())
}

/// Returns a value as Praline's flag reads it, or `None` if ganache takes it for a missing one.
fn convert(option: &GanacheOption, text: &str, is_version_6: bool) -> Option<String> {
    Some(match option.name {
        // Without a URL, ganache 7 forks mainnet, so an empty chain would be wrong.
        "fork.url" if text.is_empty() && !is_version_6 => "mainnet".to_owned(),
        _ if text.is_empty() => return None,
        "chain.networkId" => decimal(text).parse::<u64>().ok()?.to_string(),
        "miner.blockTime" => interval(&decimal(text)),
        "wallet.accounts" if let [key, wei, ..] = text.split(',').collect::<Vec<_>>()[..] => {
            format!("{},{}", key.trim().to_lowercase(), decimal(wei))
        }
        // ganache 6 appends an account's index to the text, so a final 0 becomes a leading zero.
        "wallet.hdPath" if is_version_6 && text.ends_with("/0") => {
            text.trim_end_matches('0').to_owned()
        }
        // ganache 7 reads the empty part after a final slash as 0.
        "wallet.hdPath" if !is_version_6 && text.ends_with('/') => format!("{text}0"),
        "server.host" => {
            let addresses = (text.trim(), 0).to_socket_addrs().into_iter().flatten();
            let address = addresses.map(|address| address.ip()).min();
            address.map_or_else(|| text.to_owned(), |address| address.to_string())
        }
        name if option.kind == Kind::Integer || name == "server.port" => decimal(text),
        _ => text.to_owned(),
    })
}

/// Removes the options that have no effect beside another one.
fn drop_overruled(given: &mut Vec<Given>, is_version_6: bool) {
    let value_of = |name| {
        given
            .iter()
            .find(|(option, _)| option.name == name)
            .map(|(_, value)| value)
    };
    let has = |name| value_of(name).is_some();
    let mut overruled = Vec::new();
    if has("wallet.mnemonic") {
        overruled.extend(["wallet.seed", "wallet.deterministic"]);
    }
    // ganache 7 refuses a number of accounts beside a list of them, and Praline then creates both.
    if has("wallet.accounts") && (is_version_6 || !has("wallet.totalAccounts")) {
        overruled.extend(["wallet.mnemonic", "wallet.seed", "wallet.deterministic"]);
        overruled.extend([
            "wallet.totalAccounts",
            "wallet.defaultBalance",
            "wallet.hdPath",
        ]);
    }
    let url = value_of("fork.url").map(|url| praline_upstream::UpstreamUrl::split_block(url));
    let block = value_of("fork.blockNumber")
        .map(String::as_str)
        .or(url.and_then(|(_, block)| block));
    if url.is_none() || block.is_some_and(|block| block != "latest") {
        overruled.push("fork.preLatestConfirmations");
    } else if has("fork.preLatestConfirmations") {
        overruled.push("fork.blockNumber");
    }
    given.retain(|(option, _)| !overruled.contains(&option.name));
}
