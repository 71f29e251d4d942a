//! Checks docs/methods.md against the methods that no other node has, and generates each entry's first line.
//!
//! The page names the parameters, in the order of its list. The program supplies their number, which of them are
//! optional, and the role. `tests/cluster/manual/transcripts.rs` runs the examples.

use super::{cell, others};
use crate::{context::access::Access, endpoint::registry, methods::table::Method};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

/// The namespaces and methods that neither ganache, anvil nor Hardhat has, but geth, Tenderly or an EIP defines.
const DEFINED_ELSEWHERE: &[&str] = &[
    "debug_getBadBlocks",
    "debug_getModifiedAccountsByHash",
    "debug_getRawBlockAccessList",
    "debug_setHead",
    "eth_capabilities",
    "evm_getLatest",
    "evm_increaseBlocks",
    "personal_ecRecover",
    "tenderly_",
    "testing_buildBlockV1",
    "wallet_",
];
/// The beginning of an entry, before the method's name.
const HEADING: &str = "\n### ";

fn path() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/methods.md")
}

fn own_methods() -> BTreeMap<&'static str, &'static Method> {
    let others = others();
    let is_foreign = |name: &&str| {
        let theirs = others.get(*name).copied().unwrap_or_default();
        let columns = [theirs.ganache, theirs.anvil, theirs.hardhat];
        columns.iter().any(|column| !cell(column).is_empty())
            || DEFINED_ELSEWHERE
                .iter()
                .any(|start| name.starts_with(start))
    };
    let own = registry::all().filter(|method| !method.names.iter().any(is_foreign));
    own.map(|method| (method.names[0], method)).collect()
}

/// Returns the entries of the page, each as the method's name and the text below its heading.
pub(super) fn entries(page: &str) -> impl Iterator<Item = (&str, &str)> {
    let entries = page.split(HEADING).skip(1);
    entries.map(|entry| entry.split_once("\n\n").unwrap())
}

/// Returns a method's parameters with the names that its entry lists, such as `member, voter?`.
fn named_parameters(method: &Method, entry: &str) -> String {
    let items = entry.lines().filter_map(|line| line.strip_prefix("- `"));
    let names: Vec<&str> = items.map(|item| item.split('`').next().unwrap()).collect();
    assert_eq!(
        names.len(),
        method.parameters.len(),
        "the entry of {} must list each parameter, and lists {names:?}",
        method.names[0]
    );
    let parameters = names
        .iter()
        .zip(method.parameters)
        .map(|(name, parameter)| {
            let mark = if parameter.is_optional { "?" } else { "" };
            format!("{name}{mark}")
        });
    parameters.collect::<Vec<_>>().join(", ")
}

/// Returns a link to its entry for each own method and alias. The link's text is the named parameters.
pub(super) fn links() -> BTreeMap<String, String> {
    let (page, own) = (fs::read_to_string(path()).unwrap(), own_methods());
    let mut links = BTreeMap::new();
    for (name, entry) in entries(&page) {
        let Some(method) = own.get(name) else {
            continue;
        };
        let parameters = named_parameters(method, entry);
        let link = format!("[({parameters})](methods.md#{})", name.to_lowercase());
        for name in method.names {
            links.insert((*name).to_owned(), link.clone());
        }
    }
    links
}

fn role(access: Access) -> &'static str {
    match access {
        Access::Read => "role `read`",
        Access::Send => "role `send`",
        Access::Sign => "role `cheat` (works even with `--no-cheats`)",
        Access::Cheat => "role `cheat`",
        Access::Admin => "role `admin`",
        Access::Names => "role `admin`, or a token of any role",
        Access::Tokens => "role `admin` (`--allow-remote-admin` is not enough)",
        Access::Secret => "only on the node's machine, without a token",
    }
}

#[test]
fn each_own_method_has_an_entry_with_its_signature_result_and_example() {
    let (page, own) = (fs::read_to_string(path()).unwrap(), own_methods());
    let listed: BTreeSet<&str> = entries(&page).map(|(name, _)| name).collect();
    let wanted: BTreeSet<&str> = own.keys().copied().collect();
    let different: Vec<_> = listed.symmetric_difference(&wanted).collect();
    assert!(
        different.is_empty(),
        "docs/methods.md needs an entry for each own method, and for no other: {different:?}"
    );

    let mut generated = page.split(HEADING).next().unwrap().to_owned();
    for (name, entry) in entries(&page) {
        assert!(entry.contains("\n- Result: "), "{name} has no result");
        let example = entry.split_once(&format!("cast rpc {name}"));
        let after_call = example.and_then(|(_, rest)| rest.split("```").nth(2));
        assert!(
            after_call.is_some_and(|block| block.starts_with("text\n")),
            "{name} has no example with its result"
        );
        let method = own[name];
        let (parameters, role) = (named_parameters(method, entry), role(method.access));
        let signature = format!("`{name}({parameters})`, {role}.\n");
        let old = entry.strip_prefix(&format!("`{name}("));
        let rest = old.map_or(entry, |old| old.split_once('\n').unwrap().1);
        generated.extend([HEADING, name, "\n\n", &signature, rest]);
    }
    if std::env::var_os("PRALINE_REWRITE").is_some() {
        return fs::write(path(), generated).unwrap();
    }
    assert!(
        page == generated,
        "docs/methods.md is outdated; `PRALINE_REWRITE=1 cargo test -p praline-rpc method_table` writes it"
    );
}
