//! Keeps the text of a config file and locates its keys.
//!
//! A file may be parsed twice: first by serde for the values, and after an error again for the line and the key.

use super::{
    error::{ConfigError, Place, Problem},
    file::File,
    original, text,
};
use std::{borrow::Cow, ops::Range, path::Path};
use toml::{
    Spanned, Table,
    de::{DeTable, DeValue},
};

/// A key of the file. Each key belongs to a table, or to a table of an array.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Key {
    /// `chain`, `member`.
    pub(super) table: &'static str,
    /// The table's index in an array, from 0.
    pub(super) index: Option<usize>,
    /// The key in the table; empty for the table itself.
    pub(super) name: &'static str,
}

impl Key {
    /// Creates a key of a plain table.
    pub(super) const fn of(table: &'static str, name: &'static str) -> Self {
        Self {
            table,
            index: None,
            name,
        }
    }

    /// Creates a key of a table in an array.
    pub(super) const fn in_item(table: &'static str, index: usize, name: &'static str) -> Self {
        Self {
            table,
            index: Some(index),
            name,
        }
    }

    fn dotted(self) -> String {
        if self.name.is_empty() {
            self.table.to_owned()
        } else {
            format!("{}.{}", self.table, self.name)
        }
    }
}

/// The text of a config file.
#[derive(Clone, Debug)]
pub(super) struct Document {
    name: String,
    text: String,
}

/// The innermost value at a position of the text.
struct KeySpan {
    keys: Vec<String>,
    span: Range<usize>,
}

impl Document {
    pub(super) fn new(path: Option<&Path>, text: &str) -> Self {
        let name = path.map_or_else(
            || "the built-in config".to_owned(),
            |path| path.display().to_string(),
        );
        Self {
            name,
            text: text.to_owned(),
        }
    }

    /// Takes a config in TOML, or the original cluster's in JSON.
    pub(super) fn of_file(path: Option<&Path>, text: &str) -> Result<Self, ConfigError> {
        if text == super::BUILTIN_CONFIG {
            // It only shows these defaults. In a user's file, a written key counts as set.
            let unset = |text: String, key: &&str| {
                text.replacen(&format!("\n{key} = "), &format!("\n# {key} = "), 1)
            };
            return Ok(Self::new(
                path,
                &["chain_id", "base_fee"].iter().fold(text.to_owned(), unset),
            ));
        }
        let document = Self::new(path, text);
        if !text.trim_start().starts_with('{') {
            return Ok(document);
        }
        let name = document.name;
        match original::to_toml(text) {
            Ok(text) => Ok(Self {
                name: format!("{name} (converted to TOML)"),
                text,
            }),
            Err(reason) => Err(ConfigError::Json { name, reason }),
        }
    }

    /// Returns the values of the file.
    pub(super) fn read(&self) -> Result<File, ConfigError> {
        toml::from_str(&self.text).map_err(|error| self.explain(&error))
    }

    /// Returns the unchecked table of the file.
    pub(super) fn table(&self) -> Result<Table, ConfigError> {
        toml::from_str(&self.text).map_err(|error| self.explain(&error))
    }

    /// Returns the location of a key. For a missing key, this is the nearest table above it.
    pub(super) fn place(&self, key: Key) -> Place {
        let offset = DeTable::parse(&self.text)
            .ok()
            .and_then(|table| offset_of(table.get_ref(), key))
            .unwrap_or(0);
        Place::Line {
            file: self.name.clone(),
            line: self.line_at(offset),
            key: key.dotted(),
        }
    }

    fn line_at(&self, offset: usize) -> usize {
        let end = offset.min(self.text.len());
        self.text
            .get(..end)
            .map_or(1, |before| before.matches('\n').count() + 1)
    }

    /// Converts an error of the TOML parser or serde to a one-line message.
    fn explain(&self, error: &toml::de::Error) -> ConfigError {
        let offset = error.span().map_or(0, |span| span.start);
        let found = DeTable::parse(&self.text)
            .ok()
            .map(|table| find_in_table(table.get_ref(), offset));
        let is_syntax = found.is_none();
        let key = found
            .flatten()
            .map_or_else(String::new, |found| found.keys.join("."));
        let message = error.message().replace('\n', "; ");
        let problem = if is_syntax {
            let line = self.text.lines().nth(self.line_at(offset) - 1);
            let hint = line.and_then(|line| text::hint(line, &message));
            Problem::Syntax(format!("this is not TOML: {}", hint.unwrap_or(&message)))
        } else if let Some(rest) = message.strip_prefix("unknown field ") {
            // The text of serde is: unknown field `x`, expected one of `a`, `b`.
            let expected = rest.split_once(", ").map_or("", |(_, expected)| expected);
            Problem::UnknownKey(expected.to_owned())
        } else if let Some(field) = message.strip_prefix("missing field ") {
            Problem::MissingKey(field.trim_matches('`').to_owned())
        } else {
            Problem::Type(without_value(message))
        };
        let place = Place::Line {
            file: self.name.clone(),
            line: self.line_at(offset),
            key,
        };
        ConfigError::Invalid { place, problem }
    }
}

/// Removes the value from serde's `invalid type: string "x", expected y`. A value in the wrong
/// place may be any secret, and the error names its line.
fn without_value(message: String) -> String {
    let parts = message.strip_prefix("invalid type: ");
    let Some((found, expected)) = parts.and_then(|parts| parts.rsplit_once(", expected ")) else {
        return message;
    };
    let kind = found.split(['"', '`']).next().unwrap_or_default();
    format!("invalid type: {}, expected {expected}", kind.trim_end())
}

/// Returns the start of a key, or of the nearest table above it.
fn offset_of(root: &DeTable<'_>, key: Key) -> Option<usize> {
    let (table_key, value) = entry(root, key.table)?;
    let value = match (value.get_ref(), key.index) {
        (DeValue::Array(items), Some(index)) => items.get(index)?,
        _ => value,
    };
    let inner = value
        .get_ref()
        .as_table()
        .and_then(|table| entry(table, key.name));
    let above = if key.index.is_some() {
        value.span().start
    } else {
        table_key.span().start
    };
    Some(inner.map_or(above, |(key, _)| key.span().start))
}

type Entry<'a, 'i> = (&'a Spanned<Cow<'i, str>>, &'a Spanned<DeValue<'i>>);

fn entry<'a, 'i>(table: &'a DeTable<'i>, name: &str) -> Option<Entry<'a, 'i>> {
    table.iter().find(|(key, _)| key.get_ref() == name)
}

/// Returns the innermost key whose text or value contains `offset`.
fn find_in_table(table: &DeTable<'_>, offset: usize) -> Option<KeySpan> {
    table
        .iter()
        .filter_map(|(key, value)| {
            let mut found = match find_in_value(value, offset) {
                Some(found) => found,
                None if holds(&key.span(), offset) => KeySpan {
                    keys: Vec::new(),
                    span: key.span(),
                },
                None => return None,
            };
            found.keys.insert(0, key.get_ref().to_string());
            Some(found)
        })
        .min_by_key(|found| found.span.len())
}

fn find_in_value(value: &Spanned<DeValue<'_>>, offset: usize) -> Option<KeySpan> {
    let inner = match value.get_ref() {
        DeValue::Table(table) => find_in_table(table, offset),
        DeValue::Array(array) => array.iter().find_map(|item| find_in_value(item, offset)),
        _ => None,
    };
    let itself = || {
        holds(&value.span(), offset).then(|| KeySpan {
            keys: Vec::new(),
            span: value.span(),
        })
    };
    inner.or_else(itself)
}

fn holds(span: &Range<usize>, offset: usize) -> bool {
    span.contains(&offset)
}
