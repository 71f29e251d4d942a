//! Finds the declarations that a name means in its place, through bases and imports.

use super::{Declared, Definition, Meaning, NameScope, NamedTypes};
use crate::outline::Source;
use std::{collections::HashSet, ptr};

impl<'a> NamedTypes<'a> {
    /// Returns the only meaning of a path such as `Checkpoints.Trace`.
    pub(crate) fn find(&self, path: &[&'a str], user: NameScope<'a>) -> Option<Meaning<'_, 'a>> {
        let meanings = self.meanings(path, user);
        let first = *meanings.first()?;
        let is_only = meanings.iter().all(|other| ptr::eq(other.1, first.1));
        is_only.then_some(first)
    }

    /// Returns what a path may mean. That is several things for an overloaded function, or if an
    /// import cannot be followed.
    pub(crate) fn meanings(&self, path: &[&'a str], user: NameScope<'a>) -> Vec<Meaning<'_, 'a>> {
        match *path {
            [name] => Some(self.members(name, user))
                .filter(|members| !members.is_empty())
                .unwrap_or_else(|| self.globals(name, Some(user.source))),
            [ref outer @ .., ".", name] if outer.len() <= 3 => match self.find(outer, user) {
                Some((_, (_, Definition::File(file)))) => self.globals(name, *file),
                Some((contract, (file, Definition::Contract(_)))) => {
                    let contract = Some(contract);
                    self.members(name, NameScope { contract, ..*file })
                }
                _ => Vec::new(),
            },
            _ => Vec::new(),
        }
    }

    /// Returns what a contract declares or inherits under a name.
    fn members(&self, name: &'a str, contract: NameScope<'a>) -> Vec<Meaning<'_, 'a>> {
        let members = self
            .named(name)
            .filter(|(scope, _)| scope.contract.is_some());
        let mut found: Vec<_> = members.map(|declared| (name, declared)).collect();
        if contract.contract.is_none() || found.is_empty() {
            return Vec::new();
        }

        // A base may have a private constant of the same name.
        if let Some(own) = found.iter().find(|(_, (scope, _))| *scope == contract) {
            return vec![*own];
        }
        if let Some(lineage) = self.lineage(contract) {
            found.retain(|(_, (scope, _))| lineage.contains(scope));
        } else {
            let bases = self.names_of_bases(contract.contract);
            found.retain(|(_, (scope, _))| scope.contract.is_some_and(|own| bases.contains(&own)));
        }
        found
    }

    /// Returns a contract's name with those of all that may be its bases.
    fn names_of_bases(&self, contract: Option<&'a str>) -> Vec<&'a str> {
        let mut waiting = Vec::from_iter(contract);
        let mut found = Vec::new();
        while let Some(name) = waiting.pop() {
            if !found.contains(&name) {
                found.push(name);
                for (_, definition) in self.named(name) {
                    match definition {
                        Definition::Contract(bases) => waiting.extend(bases),
                        Definition::Alias(original, _) => waiting.push(original),
                        _ => {}
                    }
                }
            }
        }
        found
    }

    /// Returns what a file declares or imports under a name. If an import cannot be followed, any
    /// file may have declared it.
    pub(crate) fn globals(&self, name: &'a str, file: Option<&'a Source>) -> Vec<Meaning<'_, 'a>> {
        let mut found = Vec::new();
        let mut waiting = Vec::from_iter(self.named(name).next().map(|_| (name, file)));
        let mut visited = HashSet::new();
        let mut lacks_file = false;
        while let Some((name, file)) = waiting.pop() {
            let key = file.map(ptr::from_ref);
            if !visited.insert((name, key)) {
                continue;
            }
            let is_visible = |(scope, _): &&Declared<'a>| {
                scope.contract.is_none() && key.is_none_or(|key| ptr::eq(key, scope.source))
            };
            for declared in self.named(name).filter(is_visible) {
                match declared.1 {
                    Definition::Alias(original, file) => waiting.push((original, file)),
                    _ => found.push((name, declared)),
                }
            }
            for included in key
                .and_then(|key| self.included.get(&key))
                .into_iter()
                .flatten()
            {
                lacks_file |= included.is_none();
                waiting.extend(included.map(|file| (name, Some(file))));
            }
        }

        // Only a function can have further overloads in the missing file.
        let may_have_more = found
            .first()
            .is_none_or(|(_, (_, first))| lacks_file && matches!(first, Definition::Function));
        if file.is_some() && may_have_more {
            return self.globals(name, None);
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Remapping;

    const POOL: &str = "contract Pool { struct Key { uint a; } } function clamp(uint a) {}";

    /// Returns the files of what a path means in the contract `C` of a text.
    fn files_of(text: &str, path: &[&'static str]) -> Vec<String> {
        let texts = [
            ("src/C.sol", text),
            ("lib/a/src/Pool.sol", POOL),
            ("lib/b/src/Pool.sol", POOL),
            (
                "src/All.sol",
                r#"import {Pool as Second} from "b/Pool.sol";"#,
            ),
        ];
        let sources = texts.map(|(path, text)| Source::new(path, text.to_owned()));
        let remappings = ["a/=lib/a/src/", "b/=lib/a/src/", "src/:b/=lib/b/src/"];
        let remappings = Vec::from_iter(remappings.into_iter().filter_map(Remapping::parse));
        let types = NamedTypes::new(sources.iter().collect(), &remappings);

        let user = NameScope {
            source: &sources[0],
            contract: Some("C"),
        };
        let meanings = types.meanings(path, user).into_iter();
        meanings
            .map(|(_, (scope, _))| scope.source.path[4..5].to_owned())
            .collect()
    }

    #[test]
    fn a_name_means_what_its_file_imports() {
        for (text, path) in [
            (r#"import "b/Pool.sol";"#, &["clamp"][..]),
            (r#"import "b/Pool.sol"; contract C is Pool {}"#, &["Key"]),
            (
                r#"import "a/Pool.sol"; import "b/Pool.sol" as B;"#,
                &["B", ".", "clamp"],
            ),
            (
                r#"import "a/Pool.sol"; import {clamp as own} from "b/Pool.sol";"#,
                &["own"],
            ),
            (
                r#"import "a/Pool.sol"; import "./All.sol";"#,
                &["Second", ".", "Key"],
            ),
        ] {
            assert_eq!(files_of(text, path), ["b"], "{text}");
        }
    }

    #[test]
    fn an_import_that_fits_several_files_leaves_all_possible() {
        assert_eq!(files_of(r#"import "c/Pool.sol";"#, &["clamp"]), ["a", "b"]);
        let overloaded = r#"import "a/Pool.sol"; import "c/Pool.sol";"#;
        assert_eq!(files_of(overloaded, &["clamp"]), ["a", "b"]);
    }
}
