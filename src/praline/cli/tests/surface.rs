//! Compares the methods, commands, flags, variables and keys with `tests/surface.txt`. Its routes are checked by
//! `tests/cluster/cli/earlier_programs.rs`, and its npm exports by `tests/npm/surface.test.mjs`.

use super::{flags, ganache};
use crate::config::{Config, Settings};
use clap::Command;
use std::{collections::BTreeSet, fs, path::Path};

/// Adds a command with its flags, variables and subcommands. Hidden ones and aliases count.
fn add_command(command: &Command, path: &str, names: &mut BTreeSet<String>) {
    names.insert(format!("command {path}"));
    for arg in command.get_arguments() {
        let longs = arg
            .get_long()
            .into_iter()
            .chain(arg.get_all_aliases().unwrap_or_default());
        names.extend(longs.map(|long| format!("flag {path} --{long}")));
        let shorts = arg
            .get_short()
            .into_iter()
            .chain(arg.get_all_short_aliases().unwrap_or_default());
        names.extend(shorts.map(|short| format!("flag {path} -{short}")));
        names.extend(
            arg.get_env()
                .map(|name| format!("variable {}", name.display())),
        );
    }
    names.extend(flags::variables(command.get_name()).map(|name| format!("variable {name}")));
    for inner in command.get_subcommands() {
        for name in std::iter::once(inner.get_name()).chain(inner.get_all_aliases()) {
            add_command(inner, &format!("{path} {name}"), names);
        }
    }
}

/// Returns the keys that the config accepts below a header, from its error about an unknown one.
fn keys_below(header: &str) -> Option<Vec<String>> {
    let text = format!("{header}\nunknown = 1\n");
    let error = Config::parse(&text, None, &Settings::default()).unwrap_err();
    let error = error.to_string();
    let (_, expected) = error.split_once("there is no such key; expected")?;
    let keys = expected.lines().next()?.split('`').skip(1).step_by(2);
    Some(keys.map(str::to_owned).collect())
}

/// Returns all keys of a config as `table.key`.
pub(super) fn config_keys() -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for table in keys_below("").unwrap() {
        // The keys of these tables are free names.
        if table == "networks" {
            names.insert("networks.NAME".to_owned());
            continue;
        }
        if table == "chains" {
            for key in keys_below("[chains.NAME]").unwrap() {
                let name = format!("chains.NAME.{key}");
                match keys_below(&format!("[{name}]")) {
                    Some(inner) => {
                        names.extend(inner.iter().map(|inner| format!("{name}.{inner}")));
                    }
                    None => names.extend([name]),
                }
            }
            continue;
        }
        let keys =
            keys_below(&format!("[{table}]")).or_else(|| keys_below(&format!("[[{table}]]")));
        names.extend(keys.unwrap().iter().map(|key| format!("{table}.{key}")));
    }
    names
}

fn offered(root: &Path) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    add_command(&flags::command(), "praline", &mut names);
    names.extend(
        ganache::options::OPTIONS
            .iter()
            .flat_map(ganache::options::GanacheOption::spellings)
            .map(|name| format!("flag praline --{name}")),
    );
    names.extend(config_keys().iter().map(|key| format!("key {key}")));
    // A test of `praline-rpc` keeps this table equal to the methods.
    let page = fs::read_to_string(root.join("docs/rpc.md")).unwrap();
    for row in page.lines().filter(|line| line.starts_with("| `")) {
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        if cells.get(6) == Some(&"✓") {
            names.insert(format!("method {}", cells[1].trim_matches('`')));
        }
    }
    names
}

#[test]
fn no_name_leaves_the_public_surface() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let path = root.join("tests/surface.txt");
    let text = fs::read_to_string(&path).unwrap();
    let (comments, listed): (Vec<&str>, Vec<&str>) =
        text.lines().partition(|line| line.starts_with('#'));
    let offered = offered(root);
    let is_gone = |name: &&&str| {
        !name.starts_with("route ") && !name.starts_with("npm ") && !offered.contains(**name)
    };
    let gone: Vec<_> = listed.iter().filter(is_gone).collect();
    assert!(gone.is_empty(), "programs rely on {gone:?}");

    let mut all: BTreeSet<&str> = listed.into_iter().collect();
    let new: Vec<&String> = offered.iter().filter(|name| all.insert(name)).collect();
    if std::env::var_os("PRALINE_REWRITE").is_some() {
        let lines: Vec<&str> = comments.into_iter().chain(all).collect();
        fs::write(path, lines.join("\n") + "\n").unwrap();
    } else {
        assert!(
            new.is_empty(),
            "`PRALINE_REWRITE=1 cargo test -p praline --lib surface` adds {new:?}"
        );
    }
}
