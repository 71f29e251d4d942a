//! Names the slots of a contract's storage.
//!
//! ```text
//! derive      declarations → variables and types     constants   expressions → their values
//! namespaces  structs that assembly points to a slot places      a slot → the variables in it
//! keys        a slot without a layout → its keys
//! ```
//!
//! *Invariant.* A layout ends before the first variable of unknown size, and only a matching hash
//! leads into a mapping or an array. So a slot has its right name or none.

mod constants;
mod derive;
mod keys;
mod namespaces;
mod places;
#[cfg(test)]
mod tests;

pub use places::{Place, Preimages, Step};

use alloy::primitives::{U256, hex};
use serde::{Deserialize, Serialize, Serializer};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::OnceLock,
};

pub(crate) use constants::number;

/// The compiler's storage layout, completed from the sources or derived from them alone.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Layout {
    /// The variables, with the members of namespaces.
    storage: Vec<Variable>,
    types: BTreeMap<String, Type>,
    /// The names of constants by their values, which may be slots or keys.
    constants: BTreeMap<U256, String>,
    /// Sentences about namespaces whose slots the code does not confirm.
    warnings: Vec<String>,
    /// Whether the artifact had no layout.
    is_derived: bool,
    /// Whether it has all declared variables.
    is_complete: bool,
    /// The addresses and indexes that the sources spell out, which may be keys.
    likely_keys: Vec<U256>,
    /// The names of the contract's constants and immutables.
    #[serde(skip)]
    pub(crate) fixed_names: BTreeSet<String>,
    #[serde(skip)]
    constant_hashes: OnceLock<Preimages>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Variable {
    label: String,
    #[serde(serialize_with = "decimal")]
    slot: U256,
    offset: u8,
    #[serde(rename = "type")]
    kind: String,
    /// Whether only a comment states its slot.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_unsure: bool,
}

/// A type as solc writes it, except for the last two fields.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Type {
    label: String,
    encoding: Encoding,
    #[serde(serialize_with = "decimal")]
    number_of_bytes: U256,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    members: Vec<Variable>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    base: Option<String>,
    /// The members of an enum.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    choices: Vec<String>,
    /// The type behind a user-defined value type.
    #[serde(skip_serializing_if = "Option::is_none")]
    underlying: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Encoding {
    #[default]
    Inplace,
    Mapping,
    DynamicArray,
    Bytes,
}

fn decimal<S: Serializer>(number: &U256, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(number)
}

impl Layout {
    /// Removes what no compiler writes. Every place repeats names and types, so a layout from a
    /// file or a client could otherwise fill the memory.
    #[must_use]
    pub fn bounded(mut self) -> Self {
        const NAME_MAX: usize = 256;
        const TYPE_BYTES_MAX: usize = 16 << 10;
        let is_short = |variable: &Variable| variable.label.len() <= NAME_MAX;
        let counts = (self.storage.len(), self.types.len());
        self.storage.retain(is_short);
        self.constants.retain(|_, name| name.len() <= NAME_MAX);
        self.types.retain(|_, kind| {
            kind.members.iter().all(is_short)
                && serde_json::to_vec(kind).is_ok_and(|json| json.len() <= TYPE_BYTES_MAX)
        });
        self.is_complete &= counts == (self.storage.len(), self.types.len());
        self
    }

    /// Returns the name of a constant. A small value has none, because it may match by chance.
    pub(crate) fn constant_name(&self, value: U256) -> Option<&str> {
        let name = self.constants.get(&value)?;
        let digits = hex::encode(value.to_be_bytes::<32>());
        let mut runs = digits.as_bytes().chunk_by(u8::eq);
        runs.all(|run| run.len() < 12).then_some(name)
    }

    /// Returns its rough size in memory, bytes.
    pub(crate) fn bytes(&self) -> usize {
        let hashes = self.constant_hashes.get().map_or(0, Preimages::len);
        200 * (self.storage.len() + 2 * self.types.len() + self.constants.len() + hashes)
    }
}

impl Type {
    fn sized(label: impl Into<String>, bytes: usize) -> Self {
        Self {
            label: label.into(),
            number_of_bytes: U256::from(bytes),
            ..Self::default()
        }
    }

    /// Returns the type of the ABI in which a value is shown.
    pub(crate) fn abi_type(&self) -> &str {
        let label = self.underlying.as_ref().unwrap_or(&self.label);
        match label.split(' ').next() {
            _ if matches!(self.encoding, Encoding::DynamicArray | Encoding::Bytes) => "uint256",
            Some("contract" | "address") => "address",
            Some("enum") => "uint256",
            _ => label,
        }
    }

    /// Returns an enum's member as `Phase.Open`.
    pub(crate) fn choice(&self, value: U256) -> Option<String> {
        let member = self.choices.get(usize::try_from(value).ok()?)?;
        Some(format!(
            "{}.{member}",
            self.label.rsplit([' ', '.']).next()?
        ))
    }

    fn slots(&self) -> U256 {
        self.number_of_bytes.div_ceil(U256::from(32)).max(U256::ONE)
    }

    /// Returns how many items of this type an array packs into a slot.
    fn per_slot(&self) -> usize {
        32 / self.number_of_bytes.saturating_to::<usize>().clamp(1, 32)
    }
}
