//! Generates `docs/options.md` from the parser of the command line, and from the comments of the built-in config.

use super::{
    flags,
    ganache::options::{Kind, OPTIONS},
    surface::config_keys,
};
use crate::{
    cli::compat,
    config::{BUILTIN_CONFIG, Config, Settings},
};
use clap::{Arg, Command};
use std::{fmt::Write as _, fs, path::Path};

const BEGIN: &str = "<!-- options: begin -->";
const END: &str = "<!-- options: end -->";
/// The heading of the flags that every command takes.
const OF_ALL_COMMANDS: &str = "Display";
/// The length from which a value is abbreviated, such as a key of 64 digits.
const VALUE_CHARS_MAX: usize = 64;

fn table(out: &mut String, titles: &[&str], rows: impl IntoIterator<Item = Vec<String>>) {
    let rule = " --- |".repeat(titles.len());
    writeln!(out, "\n| {} |\n|{rule}", titles.join(" | ")).unwrap();
    for row in rows {
        let cells: Vec<String> = row.iter().map(|cell| cell.replace('|', "\\|")).collect();
        writeln!(out, "| {} |", cells.join(" | ")).unwrap();
    }
}

fn code_list(words: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let words = words.into_iter();
    let words: Vec<String> = words.map(|word| format!("`{}`", word.as_ref())).collect();
    words.join(", ")
}

/// Returns the commands that have no subcommands, each with its words.
fn leaves<'a>(command: &'a Command, path: &str) -> Vec<(String, &'a Command)> {
    let mut found = Vec::new();
    for inner in command.get_subcommands() {
        let path = format!("{path} {}", inner.get_name());
        if inner.has_subcommands() {
            found.extend(leaves(inner, &path));
        } else {
            found.push((path, inner));
        }
    }
    found
}

fn visible_args(command: &Command) -> impl Iterator<Item = &Arg> {
    let args = command.get_arguments();
    args.filter(|arg| !arg.is_hide_set() && !matches!(arg.get_id().as_str(), "help" | "version"))
}

fn help(arg: &Arg) -> String {
    let mut help = arg.get_help().unwrap().to_string();
    if arg.get_action().takes_values() {
        let values = arg.get_possible_values();
        if !values.is_empty() {
            let names = code_list(values.iter().map(clap::builder::PossibleValue::get_name));
            write!(help, " ({names})").unwrap();
        }
        for default in arg.get_default_values() {
            write!(help, " [default: {}]", default.display()).unwrap();
        }
    }
    help
}

fn flag_table<'a>(out: &mut String, command: &Command, args: impl Iterator<Item = &'a Arg>) {
    let rows = args.map(|arg| {
        let short = arg.get_short().map(|short| format!("-{short}"));
        let aliases = arg.get_all_aliases().unwrap_or_default();
        let aliases = aliases.into_iter().map(|alias| format!("--{alias}"));
        let names = [arg.to_string()].into_iter().chain(short).chain(aliases);
        let mut others = flags::variable_and_keys(command.get_name(), arg.get_id().as_str());
        others.extend(arg.get_env().map(|name| name.display().to_string()));
        vec![code_list(names), help(arg), code_list(others)]
    });
    table(out, &["flag", "meaning", "variable, config key"], rows);
}

fn write_commands(out: &mut String) {
    let mut root = flags::command();
    root.build();
    let commands = leaves(&root, "praline");
    out.push_str("\n## Commands\n");
    let rows = commands.iter().map(|(path, command)| {
        let link = format!("[`{path}`](#{})", path.replace(' ', "-"));
        vec![link, command.get_about().unwrap().to_string()]
    });
    let first = [
        "[`praline`](#praline)",
        "Run all nodes of a cluster in one process",
    ];
    let rows = [first.map(str::to_owned).to_vec()].into_iter().chain(rows);
    table(out, &["command", "meaning"], rows);

    out.push_str("\n## `praline`\n");
    let mut headings = Vec::new();
    for heading in visible_args(&root).map(Arg::get_help_heading) {
        if !headings.contains(&heading) {
            headings.push(heading);
        }
    }
    for heading in headings {
        writeln!(out, "\n### {}", heading.unwrap()).unwrap();
        if heading == Some(OF_ALL_COMMANDS) {
            out.push_str("\nEvery command takes these flags, but those about requests and traces affect only nodes.\n");
        }
        let args = visible_args(&root).filter(|arg| arg.get_help_heading() == heading);
        flag_table(out, &root, args);
    }

    out.push_str("\n## Other commands\n");
    let is_shared = |arg: &&Arg| {
        visible_args(&root).any(|own| own.get_id() == arg.get_id() && help(own) == help(arg))
    };
    for (path, command) in commands {
        writeln!(out, "\n### `{path}`\n\n{}.", command.get_about().unwrap()).unwrap();
        let args = visible_args(command);
        let args = args.filter(|arg| arg.get_help_heading() != Some(OF_ALL_COMMANDS));
        let (shared, own): (Vec<&Arg>, Vec<&Arg>) = args.partition(is_shared);
        if !own.is_empty() {
            flag_table(out, command, own.into_iter());
        }
        if !shared.is_empty() {
            let names = shared.iter().filter_map(|arg| arg.get_long());
            let names = code_list(names.map(|name| format!("--{name}")));
            writeln!(
                out,
                "\nThis command also takes these flags of [`praline`](#praline): {names}."
            )
            .unwrap();
        }
    }
}

/// A table of the built-in config, with the comment above its header.
struct ConfigTable {
    header: &'static str,
    comment: String,
    keys: Vec<ConfigKey>,
}

/// A line of the built-in config, commented out or not, with the comment that follows it.
struct ConfigKey {
    name: &'static str,
    value: &'static str,
    comment: String,
}

impl ConfigTable {
    fn name(&self) -> &'static str {
        self.header.trim_matches(['[', ']'])
    }
}

/// Reads the built-in config up to its second member.
fn config_tables() -> Vec<ConfigTable> {
    let mut tables: Vec<ConfigTable> = Vec::new();
    let mut above = Vec::new();
    for line in BUILTIN_CONFIG.lines() {
        let text = line.trim_start().trim_start_matches("# ");
        let is_key = |(name, _): &(&str, &str)| !name.contains([' ', '`']);
        if line.starts_with(' ') {
            let key = tables.last_mut().unwrap().keys.last_mut().unwrap();
            key.comment = format!("{} {text}", key.comment).trim().to_owned();
        } else if text.starts_with('[') {
            if tables.iter().any(|table| table.header == text) {
                break;
            }
            tables.push(ConfigTable {
                header: text,
                comment: above.join(" "),
                keys: Vec::new(),
            });
        } else if let Some((name, rest)) = text.split_once(" = ").filter(is_key) {
            let (value, comment) = rest.split_once(" # ").unwrap_or((rest, ""));
            tables.last_mut().unwrap().keys.push(ConfigKey {
                name,
                value: value.trim(),
                comment: comment.to_owned(),
            });
        } else if text.is_empty() {
            above.clear();
        } else {
            above.push(text);
        }
    }
    tables
}

fn write_config_keys(out: &mut String, limits_page: &str) {
    out.push_str(
        "\n## Config keys\n\nThe value is the default, unless the meaning names another. The values of \
         `[[account]]` and `[[member]]` are examples.\n",
    );
    let mut undocumented = config_keys();
    // The main chain's name of `fork.network`.
    undocumented.remove("chains.NAME.fork.url");
    for section in config_tables() {
        writeln!(out, "\n### `{}`\n\n{}", section.header, section.comment).unwrap();
        let rows = section.keys.iter().map(|key| {
            let name = format!("{}.{}", section.name(), key.name);
            assert!(undocumented.remove(&name), "`{name}` is not a key");
            assert!(!key.comment.is_empty(), "`{name}` has no comment");
            let value = if key.value.len() > VALUE_CHARS_MAX {
                format!("{}…\"", &key.value[..9])
            } else {
                key.value.to_owned()
            };
            vec![code_list([name]), code_list([value]), key.comment.clone()]
        });
        table(out, &["key", "value", "meaning"], rows);
        if section.name() == "server" {
            let is_limit = |name: &String| {
                let key = name.strip_prefix("server.");
                key.is_some_and(|key| limits_page.contains(&format!("| `{key}` |")))
            };
            let limits = code_list(undocumented.extract_if(.., is_limit));
            writeln!(
                out,
                "\n[Limits](limits.md) explains the other keys: {limits}."
            )
            .unwrap();
        }
    }
    assert!(
        undocumented.is_empty(),
        "neither chain-config/cluster.toml nor docs/limits.md has {undocumented:?}"
    );
}

fn write_foreign_flags(out: &mut String) {
    out.push_str(
        "\n## Flags of ganache\n\n`praline` takes each option of ganache as a flag, such as `--chain.time`, and the npm package takes it in \
         JavaScript. Switches accept `true` and `false`, and the prefix `--no-`. On the command line, a time may be in seconds, in \
         milliseconds or in words, and a date without a time zone is in UTC.\n",
    );
    let rows = OPTIONS.iter().map(|option| {
        let meaning = match (option.flag, option.kind) {
            (None, _) => option
                .refused
                .or(option.ignored)
                .unwrap_or("only in JavaScript")
                .to_owned(),
            (Some(flag), Kind::Opposite) => format!("the opposite of `--{flag}`"),
            (Some(flag), Kind::Header) => format!("`--{flag} '{}VALUE'`", option.prefix),
            (Some(flag), Kind::Depth) => format!("`--{flag}=-VALUE`"),
            (Some(flag), _) => format!("`--{flag}`"),
        };
        let aliases = option.aliases.iter().map(|name| format!("--{name}"));
        vec![
            format!("`{}`", option.name),
            code_list(aliases),
            code_list(option.flat.iter().map(ToString::to_string)),
            meaning,
        ]
    });
    table(
        out,
        &[
            "option",
            "other flags",
            "flat names in JavaScript",
            "Praline",
        ],
        rows,
    );

    out.push_str("\n## Flags that are ignored or refused\n\nThese flags of anvil and ganache have no meaning here.\n");
    let rows = compat::effects().map(|(names, effect, reason)| {
        let names = code_list(names.iter().map(|name| format!("--{name}")));
        vec![names, effect, reason.to_owned()]
    });
    table(out, &["flag", "effect", "reason"], rows);
}

#[test]
fn the_manual_lists_each_command_flag_variable_and_key() {
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs");
    let mut generated = format!("{BEGIN}\n");
    write_commands(&mut generated);
    let limits_page = fs::read_to_string(docs.join("limits.md")).unwrap();
    write_config_keys(&mut generated, &limits_page);
    write_foreign_flags(&mut generated);
    generated.push('\n');

    let path = docs.join("options.md");
    let mut page = fs::read_to_string(&path).unwrap();
    let range = page.find(BEGIN).unwrap()..page.find(END).unwrap();
    if std::env::var_os("PRALINE_REWRITE").is_some() {
        page.replace_range(range, &generated);
        return fs::write(&path, page).unwrap();
    }
    assert!(
        page[range] == generated,
        "docs/options.md is outdated; `PRALINE_REWRITE=1 cargo test -p praline --lib reference` writes it"
    );
}

#[test]
fn the_listed_values_are_the_defaults() {
    let effective = |text: &str| {
        let mut config = Config::parse(text, None, &Settings::default()).unwrap();
        // A fork warns of these keys even where they have their defaults.
        config.fork.options.choices.unapplied = None;
        // The defaults of these limits are the cluster's, so a config does not have them.
        config.chains = crate::config::chains::ChainsConfig::default();
        format!("{config:?} {:?}", config.member_settings(1))
    };
    let defaults = effective("");
    let (mut count, mut wrong) = (0, Vec::new());
    for table in config_tables() {
        let is_default = |key: &&ConfigKey| {
            !table.header.starts_with("[[") && !key.comment.contains("(default: ")
        };
        for key in table.keys.iter().filter(is_default) {
            let text = format!("{}\n{} = {}", table.header, key.name, key.value);
            count += 1;
            if effective(&text) != defaults {
                wrong.push(text);
            }
        }
    }
    assert!(
        wrong.is_empty(),
        "end the comments of {wrong:?} with `(default: …)`"
    );
    assert!(count > 50, "{count}");
}
