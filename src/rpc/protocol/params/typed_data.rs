//! Reads typed data (EIP-712), and measures its types before they are hashed.
//!
//! The client controls the types. A long chain of types or dimensions would overflow the stack, which aborts the whole
//! process.
//!
//! *Invariant.* No recursive code sees a client's types before [`Types::check`] has limited them.

mod hash;

use super::{Argument, Budget, Input, check_values};
use crate::protocol::limits::Limits;
use alloy::primitives::B256;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// The maximum depth of types and array dimensions. JSON itself is limited to a depth of 128.
const MAX_DEPTH: usize = 128;

/// The hash that is signed for typed data.
#[derive(Debug)]
pub(crate) struct TypedDataHash(pub(crate) B256);

/// The data as the client sent it.
#[derive(Deserialize)]
struct Written {
    #[serde(default)]
    domain: serde_json::Value,
    types: Types,
    #[serde(rename = "primaryType")]
    primary_type: String,
    #[serde(default)]
    message: serde_json::Value,
}

#[derive(Deserialize)]
struct Types(BTreeMap<String, Vec<Property>>);

#[derive(Deserialize)]
struct Property {
    #[serde(rename = "type")]
    kind: String,
    name: String,
}

/// The expanded size of a type.
#[derive(Clone, Copy, Default)]
struct Size {
    depth: usize,
    expanded: usize,
}

impl Types {
    /// Refuses invalid names.
    fn check_names(&self) -> Result<(), String> {
        for (name, members) in &self.0 {
            let mut seen = BTreeSet::new();
            // alloy would parse the brackets of a tuple recursively, and EIP-712 has no tuples.
            if name.contains('(') || members.iter().any(|member| member.kind.contains('(')) {
                return Err(format!("types: {}: no type has a `(`", brief(name)));
            }
            // Otherwise an object could be read once for each repeated member.
            if let Some(twice) = members.iter().find(|member| !seen.insert(&member.name)) {
                let (name, twice) = (brief(name), brief(&twice.name));
                return Err(format!("types: {name} has two members named {twice}"));
            }
        }
        Ok(())
    }

    /// Refuses a type if those that it uses are too many, too deep or too large.
    fn check(&self, primary: &str, objects: usize, budget: &Budget<'_>) -> Result<(), String> {
        let mut known = HashMap::new();
        let size = self.measure(primary, 0, &mut known, budget)?;
        budget
            .limit(Limits::typed_data_type_bytes)
            .check(size.expanded, "bytes where each type is written out")?;
        let definitions: usize = known
            .keys()
            .filter_map(|name| self.0.get(*name).map(|members| text_len(name, members)))
            .sum();
        let hashed = definitions.saturating_mul(objects);
        Ok(budget
            .limit(Limits::typed_data_hashed_bytes)
            .check(hashed, "bytes of definitions for all objects")?)
    }

    /// Returns the expanded size of a type. Each type is measured once; `None` in `known` marks one in progress.
    fn measure<'a>(
        &'a self,
        name: &'a str,
        level: usize,
        known: &mut HashMap<&'a str, Option<Size>>,
        budget: &Budget<'_>,
    ) -> Result<Size, String> {
        let Some(members) = self.0.get(name) else {
            return Ok(Size::default());
        };
        // Only values expand a type that contains itself, and JSON bounds their depth.
        if let Some(size) = known.get(name) {
            return Ok(size.unwrap_or_default());
        }
        budget
            .limit(Limits::typed_data_types)
            .check(known.len() + 1, "types in one message")?;
        let too_deep = || Err(format!("types: more than {MAX_DEPTH} in one another"));
        if level > MAX_DEPTH {
            return too_deep();
        }
        known.insert(name, None);
        let mut size = Size {
            depth: 0,
            expanded: text_len(name, members),
        };
        for member in members {
            let (root, dimensions) = match member.kind.split_once('[') {
                Some((root, rest)) => (root, 1 + rest.matches('[').count()),
                None => (member.kind.as_str(), 0),
            };
            let inner = self.measure(root, level + 1, known, budget)?;
            size.depth = size.depth.max(1 + dimensions + inner.depth);
            size.expanded = size.expanded.saturating_add(inner.expanded);
        }
        if size.depth > MAX_DEPTH {
            return too_deep();
        }
        known.insert(name, Some(size));
        Ok(size)
    }
}

/// Returns the length of a type's definition in EIP-712's form.
fn text_len(name: &str, members: &[Property]) -> usize {
    let members = members
        .iter()
        .map(|member| member.kind.len() + member.name.len() + 2);
    name.len() + 2 + members.sum::<usize>()
}

/// Shortens a client-supplied name for an error message.
fn brief(name: &str) -> String {
    format!("{:?}", name.chars().take(40).collect::<String>())
}

const EXPECTED: &str =
    "not typed data: an object with types, primaryType, domain and message is expected";

impl Argument for TypedDataHash {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if !json.trim_start().starts_with('{') {
            return Err(EXPECTED.to_owned());
        }
        check_values(
            json.text,
            json.budget.limit(Limits::typed_data_bytes),
            "typed data",
        )?;
        let mut written: Written =
            serde_json::from_str(json.text).map_err(|_| EXPECTED.to_owned())?;
        written.types.complete(&written.domain);
        written.types.check_names()?;
        let objects = json.matches('{').count();
        for name in [written.primary_type.as_str(), hash::DOMAIN] {
            written.types.check(name, objects, json.budget)?;
        }
        hash::signing_hash(&written).map(Self)
    }
}

#[cfg(test)]
mod tests;
