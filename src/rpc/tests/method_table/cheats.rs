//! Checks docs/cheats.md against the methods, so that no cheat, alias or parameter is missing.
//!
//! An entry begins with a line such as `` `evm_revert(id)`, also `anvil_revert`. ``, which names the parameters.
//! `tests/cluster/manual/transcripts.rs` runs the examples.

use super::own;
use crate::{endpoint::registry, method_names};
use std::{collections::BTreeMap, fs, path::Path};

const NAMESPACES: [&str; 5] = ["anvil_", "evm_", "hardhat_", "miner_", "tenderly_"];

fn page() -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/cheats.md");
    fs::read_to_string(path).unwrap()
}

/// Returns the named parameters and the aliases in an entry's first line.
fn signature<'a>(name: &str, entry: &'a str) -> (&'a str, Vec<&'a str>) {
    let mut code = entry.lines().next().unwrap().split('`').skip(1).step_by(2);
    let call = code.next().unwrap_or_default();
    let parameters = call
        .strip_prefix(&format!("{name}("))
        .and_then(|rest| rest.strip_suffix(')'))
        .unwrap_or_else(|| panic!("the entry of {name} must begin with its signature"));
    (parameters, code.collect())
}

/// Returns a link to its entry for each cheat and alias. The link's text is the named parameters.
pub(super) fn links() -> BTreeMap<String, String> {
    let (page, mut links) = (page(), BTreeMap::new());
    for (name, entry) in own::entries(&page) {
        let (parameters, aliases) = signature(name, entry);
        let link = format!("[({parameters})](cheats.md#{})", name.to_lowercase());
        for name in aliases.into_iter().chain([name]) {
            let earlier = links.insert(name.to_owned(), link.clone());
            assert!(earlier.is_none(), "{name} has two entries");
        }
    }
    links
}

#[test]
fn each_cheat_has_an_entry_or_a_link_to_one() {
    let (page, links, own) = (page(), links(), own::links());
    let is_linked = |name: &str| {
        let target = own.get(name).and_then(|link| link.split_once(']'));
        target.is_some_and(|(_, target)| page.contains(target))
    };
    let missing: Vec<_> = method_names()
        .filter(|name| NAMESPACES.iter().any(|start| name.starts_with(start)))
        .filter(|name| !links.contains_key(*name) && !is_linked(name))
        .collect();
    assert!(missing.is_empty(), "docs/cheats.md lacks {missing:?}");
}

#[test]
fn each_entry_has_the_parameters_of_its_methods_and_an_example() {
    let (page, methods) = (page(), registry::by_name());
    for (name, entry) in own::entries(&page) {
        let method = methods.get(name).expect(name);
        let (parameters, aliases) = signature(name, entry);
        let named = parameters.split_terminator(", ");
        let shown: Vec<bool> = named.map(|name| name.ends_with('?')).collect();
        let wanted: Vec<bool> = method.parameters.iter().map(|it| it.is_optional).collect();
        assert_eq!(shown, wanted, "which parameters of {name} are optional");
        for alias in &aliases {
            let theirs = super::parameters(methods.get(alias).expect(alias));
            assert_eq!(theirs, super::parameters(method), "{alias} as {name}");
        }
        let example = entry.split_once(&format!("\ncast rpc {name}"));
        let example = example.and_then(|(_, rest)| rest.split("```").nth(2));
        assert!(
            example.is_some_and(|example| example.starts_with("text\n")),
            "{name} has no example with its result"
        );
    }
}
