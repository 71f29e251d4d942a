//! Reads the members of a JSON object.

use super::{Argument, json_kind};
use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// The members of an object by name. Unknown ones are ignored, as in all nodes.
#[derive(Debug)]
pub(crate) struct Fields<'a>(BTreeMap<String, &'a RawValue>);

impl<'a> Fields<'a> {
    /// Reads an object from JSON text.
    pub(crate) fn parse(json: &'a str) -> Result<Self, String> {
        if !json.starts_with('{') {
            return Err(format!("{} where an object is expected", json_kind(json)));
        }
        serde_json::from_str(json)
            .map(Self)
            .map_err(|_| "not a JSON object".to_owned())
    }

    /// Refuses members with other names, for an object in which a misspelt one would change the result unnoticed.
    pub(crate) fn only(&self, names: &[&str]) -> Result<(), String> {
        match self.0.keys().find(|name| !names.contains(&name.as_str())) {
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
            .filter_map(|name| self.0.get(*name))
            .map(|value| value.get())
            .find(|json| *json != "null")
    }

    /// Reads the first of `names` that exists and is not `null`. An error names the member.
    pub(crate) fn get<T: Argument>(&self, names: &[&str]) -> Result<Option<T>, String> {
        for name in names {
            if let Some(value) = self.0.get(*name).filter(|value| value.get() != "null") {
                return T::read(value.get())
                    .map(Some)
                    .map_err(|problem| format!("{name}: {problem}"));
            }
        }
        Ok(None)
    }

    /// Reads a required member.
    pub(crate) fn need<T: Argument>(&self, name: &str) -> Result<T, String> {
        self.get(&[name])?
            .ok_or_else(|| format!("{name} is missing"))
    }

    /// Reads an optional flag.
    pub(crate) fn flag(&self, name: &str) -> Result<bool, String> {
        Ok(self.get(&[name])?.unwrap_or_default())
    }

    /// Returns all members as JSON text, ordered by name.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &'a str)> {
        self.0
            .iter()
            .map(|(name, value)| (name.as_str(), value.get()))
    }
}
