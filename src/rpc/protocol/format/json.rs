//! Writes JSON with Ethereum's two encodings of values (EIP-1474: quantity and data).

use crate::protocol::{error::RpcError, response::too_large};
use alloy::primitives::{U256, hex};
use praline_types::memory::{BUDGET, Shortage, User};
use serde::Serialize;
use std::io::{self, Write as _};

/// The JSON text of a response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Json(Vec<u8>);

impl Json {
    /// Returns `null`.
    pub(crate) fn null() -> Self {
        Self(b"null".to_vec())
    }

    /// Returns `true` or `false`.
    pub(crate) fn bool(value: bool) -> Self {
        Self(if value {
            b"true".to_vec()
        } else {
            b"false".to_vec()
        })
    }

    /// Returns a quantity.
    pub(crate) fn quantity(value: impl Quantity) -> Self {
        Self::build(|out| value.write(out))
    }

    /// Returns data.
    pub(crate) fn data(bytes: impl AsRef<[u8]>) -> Self {
        let bytes = bytes.as_ref();
        let mut out = Vec::with_capacity(2 * bytes.len() + r#""0x""#.len());
        write_data(&mut out, bytes);
        Self(out)
    }

    /// Returns a JSON number.
    pub(crate) fn number(value: impl std::fmt::Display) -> Self {
        Self(value.to_string().into_bytes())
    }

    /// Returns a JSON string.
    pub(crate) fn text(text: &str) -> Self {
        Self::build(|out| write_text(out, text))
    }

    /// Returns the JSON value that `write` appends.
    pub(crate) fn build(write: impl FnOnce(&mut Vec<u8>)) -> Self {
        let mut out = Vec::with_capacity(96);
        write(&mut out);
        Self(out)
    }

    /// Returns text that is JSON already.
    pub(crate) fn raw(text: impl Into<Vec<u8>>) -> Self {
        Self(text.into())
    }

    /// Serializes a value to at most `limit` bytes.
    pub(crate) fn of(value: &impl Serialize, limit: usize) -> Result<Self, RpcError> {
        let mut out = Limited::new(User::Responses, limit);
        match serde_json::to_writer(&mut out, value) {
            Ok(()) => Ok(Self(out.bytes)),
            Err(error) if error.is_io() => {
                Err(shortage_in(&error.into()).map_or_else(|| too_large(limit), RpcError::from))
            }
            Err(error) => Err(RpcError::internal(format!(
                "cannot serialize the result: {error}"
            ))),
        }
    }

    /// Returns an object.
    pub(crate) fn object(write: impl FnOnce(&mut Object<'_>)) -> Self {
        Self::build(|out| Object::write(out, write))
    }

    /// Returns a list of data.
    pub(crate) fn data_list<T: AsRef<[u8]>>(values: impl IntoIterator<Item = T>) -> Self {
        Self::build(|out| {
            List::write(out, |list| {
                for value in values {
                    write_data(list.next(), value.as_ref());
                }
            });
        })
    }

    /// Returns the text.
    pub(crate) fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Converts into the text.
    pub(crate) fn into_bytes(self) -> Vec<u8> {
        self.0
    }
}

/// A buffer with a size limit. A larger text is an error of the kind `OutOfMemory`, and so is one
/// for which the process lacks the memory.
#[derive(Debug)]
pub(crate) struct Limited {
    /// The text so far.
    pub(crate) bytes: Vec<u8>,
    user: User,
    limit: usize,
}

/// Returns the shortage of memory for which a [`Limited`] has failed, if that is the reason.
pub(crate) fn shortage_in(error: &io::Error) -> Option<Shortage> {
    error.get_ref()?.downcast_ref().copied()
}

impl Limited {
    /// Creates a buffer for up to `limit` bytes.
    pub(crate) fn new(user: User, limit: usize) -> Self {
        Self {
            bytes: Vec::new(),
            user,
            limit,
        }
    }

    #[cold]
    fn grow(&mut self, more: usize) -> io::Result<()> {
        if self.bytes.len() + more > self.limit {
            return Err(io::ErrorKind::OutOfMemory.into());
        }
        BUDGET
            .grow_buffer(&mut self.bytes, more, self.limit, self.user)
            .map_err(|shortage| io::Error::new(io::ErrorKind::OutOfMemory, shortage))
    }
}

impl io::Write for Limited {
    fn write(&mut self, part: &[u8]) -> io::Result<usize> {
        self.write_all(part)?;
        Ok(part.len())
    }

    #[inline]
    fn write_all(&mut self, part: &[u8]) -> io::Result<()> {
        if self.bytes.len() + part.len() > self.bytes.capacity().min(self.limit) {
            self.grow(part.len())?;
        }
        self.bytes.extend_from_slice(part);
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A number that EIP-1474 writes as a quantity: hex without leading zeros.
pub(crate) trait Quantity {
    /// Appends `"0x…"`.
    fn write(self, out: &mut Vec<u8>);
}

impl Quantity for u128 {
    fn write(self, out: &mut Vec<u8>) {
        // Writing to a Vec cannot fail.
        let _ = write!(out, "\"0x{self:x}\"");
    }
}

impl Quantity for u64 {
    fn write(self, out: &mut Vec<u8>) {
        let _ = write!(out, "\"0x{self:x}\"");
    }
}

impl Quantity for usize {
    fn write(self, out: &mut Vec<u8>) {
        (self as u64).write(out);
    }
}

impl Quantity for U256 {
    fn write(self, out: &mut Vec<u8>) {
        let _ = write!(out, "\"0x{self:x}\"");
    }
}

/// Appends a quantity.
pub(crate) fn write_quantity(out: &mut Vec<u8>, value: impl Quantity) {
    value.write(out);
}

/// Appends `"0x…"` with two digits for each byte.
pub(crate) fn write_data(out: &mut Vec<u8>, bytes: &[u8]) {
    out.extend_from_slice(b"\"0x");
    let start = out.len();
    out.resize(start + 2 * bytes.len(), b'0');
    // The buffer has the right length, so encoding cannot fail.
    let _ = hex::encode_to_slice(bytes, &mut out[start..]);
    out.push(b'"');
}

/// Appends a JSON string.
pub(crate) fn write_text(out: &mut Vec<u8>, text: &str) {
    // Text can always be serialized, and writing to a Vec cannot fail.
    let _ = serde_json::to_writer(out, text);
}

/// Writes an object.
#[derive(Debug)]
pub(crate) struct Object<'a> {
    out: &'a mut Vec<u8>,
    first: bool,
}

impl<'a> Object<'a> {
    /// Appends an object with the fields that `members` writes.
    pub(crate) fn write(out: &'a mut Vec<u8>, members: impl FnOnce(&mut Object<'_>)) {
        out.push(b'{');
        let mut object = Object { out, first: true };
        members(&mut object);
        object.out.push(b'}');
    }

    /// Starts a field and returns the buffer for its value. `name` must not need escapes.
    pub(crate) fn key(&mut self, name: &str) -> &mut Vec<u8> {
        if !std::mem::take(&mut self.first) {
            self.out.push(b',');
        }
        self.out.push(b'"');
        self.out.extend_from_slice(name.as_bytes());
        self.out.extend_from_slice(b"\":");
        self.out
    }

    /// Adds a quantity.
    pub(crate) fn quantity(&mut self, name: &str, value: impl Quantity) {
        value.write(self.key(name));
    }

    /// Adds a quantity, if there is one.
    pub(crate) fn quantity_if<Q: Quantity>(&mut self, name: &str, value: Option<Q>) {
        if let Some(value) = value {
            self.quantity(name, value);
        }
    }

    /// Adds data.
    pub(crate) fn data(&mut self, name: &str, bytes: impl AsRef<[u8]>) {
        write_data(self.key(name), bytes.as_ref());
    }

    /// Adds data or `null`.
    pub(crate) fn data_or_null(&mut self, name: &str, bytes: Option<impl AsRef<[u8]>>) {
        match bytes {
            Some(bytes) => self.data(name, bytes),
            None => self.null(name),
        }
    }

    /// Adds `null`.
    pub(crate) fn null(&mut self, name: &str) {
        self.key(name).extend_from_slice(b"null");
    }

    /// Adds `true` or `false`.
    pub(crate) fn bool(&mut self, name: &str, value: bool) {
        let text: &[u8] = if value { b"true" } else { b"false" };
        self.key(name).extend_from_slice(text);
    }

    /// Adds a JSON number.
    pub(crate) fn number(&mut self, name: &str, value: impl std::fmt::Display) {
        let out = self.key(name);
        let _ = write!(out, "{value}");
    }

    /// Adds a JSON string.
    pub(crate) fn text(&mut self, name: &str, text: &str) {
        write_text(self.key(name), text);
    }

    /// Adds an object.
    pub(crate) fn object(&mut self, name: &str, members: impl FnOnce(&mut Object<'_>)) {
        Object::write(self.key(name), members);
    }

    /// Adds a list.
    pub(crate) fn list(&mut self, name: &str, elements: impl FnOnce(&mut List<'_>)) {
        List::write(self.key(name), elements);
    }
}

/// Writes a list.
#[derive(Debug)]
pub(crate) struct List<'a> {
    out: &'a mut Vec<u8>,
    first: bool,
}

impl<'a> List<'a> {
    /// Appends a list with the elements that `elements` writes.
    pub(crate) fn write(out: &'a mut Vec<u8>, elements: impl FnOnce(&mut List<'_>)) {
        out.push(b'[');
        let mut list = List { out, first: true };
        elements(&mut list);
        list.out.push(b']');
    }

    /// Starts an element and returns the buffer for it.
    pub(crate) fn next(&mut self) -> &mut Vec<u8> {
        if !std::mem::take(&mut self.first) {
            self.out.push(b',');
        }
        self.out
    }
}

/// Joins two lists.
pub(crate) fn joined(first: Json, second: Json) -> Json {
    let (mut text, rest) = (first.into_bytes(), second.into_bytes());
    while text.last().is_some_and(|byte| *byte != b']') {
        text.pop();
    }
    text.pop();
    let is_empty = text
        .iter()
        .all(|byte| *byte == b'[' || byte.is_ascii_whitespace());
    if !is_empty && rest[1..].trim_ascii() != b"]" {
        text.push(b',');
    }
    text.extend_from_slice(&rest[1..]);
    Json::raw(text)
}
