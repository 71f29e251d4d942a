//! Reads the fields of a JSON object.

use super::{Argument, Budget, Input, json_kind};
use crate::protocol::raw::Raw;
use std::collections::BTreeMap;

/// The fields of an object by name. Unknown ones are ignored, as in all nodes. As in geth, a name
/// matches in any letter case, because Go's clients capitalize some.
#[derive(Debug)]
pub(crate) struct Fields<'a> {
    members: BTreeMap<String, Raw<'a>>,
    pub(crate) budget: &'a Budget<'a>,
}

impl<'a> Fields<'a> {
    /// Reads an object from JSON text.
    pub(crate) fn parse(Input { text: json, budget }: Input<'a>) -> Result<Self, String> {
        if !json.starts_with('{') {
            return Err(format!("{} where an object is expected", json_kind(json)));
        }
        serde_json::from_str(json)
            .map(|members| Self { members, budget })
            .map_err(|_| "not a JSON object".to_owned())
    }

    fn member(&self, name: &str) -> Option<&'a str> {
        let in_any_case = || {
            self.members
                .iter()
                .find(|(key, _)| key.eq_ignore_ascii_case(name))
        };
        let (_, Raw(text)) = self.members.get_key_value(name).or_else(in_any_case)?;
        Some(text)
    }

    /// Rejects fields with other names. Use this where a misspelled field would silently change the result.
    pub(crate) fn only(&self, names: &[&str]) -> Result<(), String> {
        match self
            .members
            .keys()
            .find(|name| !names.iter().any(|known| known.eq_ignore_ascii_case(name)))
        {
            Some(name) => Err(format!(
                "unknown key \"{name:.80}\"; the keys are {}",
                names.join(", ")
            )),
            None => Ok(()),
        }
    }

    /// Returns the first of `names` that exists and is not `null`, as JSON text.
    pub(crate) fn raw(&self, names: &[&str]) -> Option<&'a str> {
        names
            .iter()
            .filter_map(|name| self.member(name))
            .find(|json| *json != "null")
    }

    /// Like [`Self::raw`], but returns the text with its budget.
    pub(crate) fn input(&self, names: &[&str]) -> Option<Input<'a>> {
        self.raw(names).map(|text| self.budget.input(text))
    }

    /// Reads the first of `names` that exists and is not `null`. An error names the field.
    pub(crate) fn get<T: Argument>(&self, names: &[&str]) -> Result<Option<T>, String> {
        for name in names {
            if let Some(value) = self.member(name).filter(|value| *value != "null") {
                return T::read(self.budget.input(value))
                    .map(Some)
                    .map_err(|problem| format!("{name}: {problem}"));
            }
        }
        Ok(None)
    }

    /// Reads a required field.
    pub(crate) fn need<T: Argument>(&self, name: &str) -> Result<T, String> {
        self.get(&[name])?
            .ok_or_else(|| format!("{name} is missing"))
    }

    /// Reads an optional flag.
    pub(crate) fn flag(&self, name: &str) -> Result<bool, String> {
        Ok(self.get(&[name])?.unwrap_or_default())
    }

    /// Returns all fields, ordered by name.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, Input<'a>)> {
        self.members
            .iter()
            .map(|(name, Raw(value))| (name.as_str(), self.budget.input(value)))
    }
}
