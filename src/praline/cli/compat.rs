//! Accepts or refuses flags of anvil and ganache that have no meaning here. Accepted ones give a warning. The help does
//! not show them.

use super::ganache::options::{Kind, OPTIONS};
use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};
use std::sync::LazyLock;

/// The effect of a flag.
#[derive(Clone, Copy)]
enum Action {
    /// The flag is accepted with this warning.
    Warn(&'static str),
    /// The flag is refused with this reason.
    Refuse(&'static str),
    /// One value is the actual behaviour; others are refused.
    Only(&'static str, &'static str),
    /// One value is the actual behaviour; others are accepted with a warning.
    Unless(&'static str, &'static str),
}

/// The number of values that follow the flag.
#[derive(Clone, Copy)]
enum Values {
    None,
    One,
}

#[derive(Clone, Copy)]
struct CompatFlag {
    name: &'static str,
    aliases: &'static [&'static str],
    short: Option<char>,
    values: Values,
    verdict: Action,
}

const fn flag(name: &'static str, values: Values, verdict: Action) -> CompatFlag {
    CompatFlag {
        name,
        aliases: &[],
        short: None,
        values,
        verdict,
    }
}

const OTHER_NETWORK: &str = "praline has the rules of Ethereum, and with `--network` those of the OP Stack and Arbitrum; leave the flag out";

/// The flags that are not in the table of ganache's options.
const WITHOUT_OPTION: &[CompatFlag] = &[
    flag("celo", Values::None, Action::Refuse(OTHER_NETWORK)),
    flag("tempo", Values::None, Action::Refuse(OTHER_NETWORK)),
    flag(
        "flavor",
        Values::One,
        Action::Only("ethereum", OTHER_NETWORK),
    ),
    flag(
        "max-persisted-states",
        Values::One,
        Action::Warn("all old states are kept on disk; `--keep-history` bounds them"),
    ),
    flag(
        "cache-path",
        Values::One,
        Action::Warn("`--data-dir` selects the data directory"),
    ),
    CompatFlag {
        aliases: &["tracing"],
        ..flag(
            "steps-tracing",
            Values::None,
            Action::Warn("debug_trace… always has the steps, by executing the transaction again"),
        )
    },
    flag(
        "md",
        Values::None,
        Action::Warn("output is text, or JSON with `--json`"),
    ),
    flag(
        "no-fork-node-info",
        Values::None,
        Action::Warn("a fork takes its chain spec from the upstream blocks"),
    ),
    flag(
        "fork-state-by-number",
        Values::None,
        Action::Warn(
            "state is requested by the block's hash, and by its number if the upstream node refuses that",
        ),
    ),
    flag(
        "no-bal",
        Values::None,
        Action::Warn("a fork fetches each value when it is needed, and no block access lists"),
    ),
];

/// All flags that are ignored or refused.
static TABLE: LazyLock<Vec<CompatFlag>> = LazyLock::new(|| {
    let of_ganache = OPTIONS.iter().filter_map(|option| {
        let values = if option.kind == Kind::Switch {
            Values::None
        } else {
            Values::One
        };
        let verdict = match (option.refused, option.unless) {
            (Some(reason), Some(value)) => Action::Only(value, reason),
            (Some(reason), None) => Action::Refuse(reason),
            (None, Some(value)) => Action::Unless(value, option.ignored?),
            (None, None) => Action::Warn(option.ignored?),
        };
        Some(flag(option.flag?, values, verdict))
    });
    WITHOUT_OPTION.iter().copied().chain(of_ganache).collect()
});

/// Returns the names of each flag, its effect in Markdown, and the reason.
#[cfg(test)]
pub(super) fn effects() -> impl Iterator<Item = (Vec<&'static str>, String, &'static str)> {
    TABLE.iter().map(|flag| {
        let (effect, reason) = match flag.verdict {
            Action::Warn(reason) => ("a warning".to_owned(), reason),
            Action::Refuse(reason) => ("an error".to_owned(), reason),
            Action::Only("", reason) => ("an error, unless it is empty".to_owned(), reason),
            Action::Only(value, reason) => (format!("an error, unless it is `{value}`"), reason),
            Action::Unless(value, reason) => (format!("a warning, unless it is `{value}`"), reason),
        };
        ([&[flag.name][..], flag.aliases].concat(), effect, reason)
    })
}

/// The given flags with their values.
#[derive(Clone, Debug, Default)]
pub(super) struct CompatFlags {
    given: Vec<(usize, Option<String>)>,
}

impl CompatFlags {
    /// Returns the warnings about accepted flags.
    pub(super) fn warnings(&self) -> Vec<String> {
        self.each(|verdict, value| match verdict {
            Action::Warn(message) => Some(message),
            Action::Unless(same, message) if value != Some(same) => Some(message),
            _ => None,
        })
        .map(|(name, message)| format!("`--{name}` changes nothing: {message}"))
        .collect()
    }

    /// Returns the error message for the first refused flag.
    pub(super) fn rejection(&self) -> Option<String> {
        self.each(|verdict, value| match verdict {
            Action::Refuse(message) => Some(message),
            Action::Only(same, message) if value != Some(same) => Some(message),
            _ => None,
        })
        .map(|(name, message)| format!("`--{name}`: {message}"))
        .next()
    }

    fn each<'a>(
        &'a self,
        check: impl Fn(Action, Option<&str>) -> Option<&'static str> + 'a,
    ) -> impl Iterator<Item = (&'static str, &'static str)> + 'a {
        self.given.iter().filter_map(move |(index, value)| {
            let flag = TABLE.get(*index)?;
            check(flag.verdict, value.as_deref()).map(|message| (flag.name, message))
        })
    }
}

impl Args for CompatFlags {
    fn augment_args(command: Command) -> Command {
        TABLE.iter().fold(command, |command, flag| {
            let mut arg = Arg::new(flag.name)
                .long(flag.name)
                .aliases(flag.aliases)
                .hide(true);
            if let Some(short) = flag.short {
                arg = arg.short(short);
            }
            command.arg(match flag.values {
                Values::None => arg.action(ArgAction::SetTrue),
                Values::One => arg.action(ArgAction::Append).allow_hyphen_values(true),
            })
        })
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for CompatFlags {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut flags = Self::default();
        flags.update_from_arg_matches(matches)?;
        Ok(flags)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.given = TABLE
            .iter()
            .enumerate()
            .filter_map(|(index, flag)| match flag.values {
                Values::None => matches.get_flag(flag.name).then_some((index, None)),
                Values::One => matches
                    .get_one::<String>(flag.name)
                    .map(|value| (index, Some(value.clone()))),
            })
            .collect();
        Ok(())
    }
}
