//! Walks through the objects and lists of a JSON stream, and parses one small value at a time.
//!
//! `serde_json` parses a slice several times as fast as a reader, so each value gets a slice of a
//! buffer that moves through the stream.

use super::{
    DumpError,
    quoting::{excerpt, reserve_parse},
};
use praline_types::memory::{BUDGET, User};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::Deserializer;
use std::io::Read;

/// The least number of bytes that is read at a time.
const READ_BYTES: usize = 256 << 10;
/// A value of up to this length is parsed without asking for its memory.
const SMALL_BYTES: usize = 32 << 10;

/// A line and a column, from 1 and from 0.
type Position = (usize, usize);

pub(super) struct JsonStream<'a> {
    input: &'a mut dyn Read,
    buffer: Vec<u8>,
    /// The number of bytes in the buffer that have been parsed.
    parsed: usize,
    has_ended: bool,
    /// The position of the buffer's first byte.
    position: Position,
}

impl<'a> JsonStream<'a> {
    pub(super) fn new(input: &'a mut dyn Read) -> Self {
        Self {
            input,
            buffer: Vec::new(),
            parsed: 0,
            has_ended: false,
            position: (1, 0),
        }
    }

    /// Returns the text from the next token on, as far as it is in the buffer. That is at least a
    /// small value's worth, unless the stream ends.
    pub(super) fn rest(&mut self) -> Result<&[u8], DumpError> {
        loop {
            let rest = self.buffer[self.parsed..].trim_ascii_start().len();
            self.parsed = self.buffer.len() - rest;
            if rest > SMALL_BYTES || self.has_ended {
                return Ok(&self.buffer[self.parsed..]);
            }
            self.read_more()?;
        }
    }

    /// Drops the parsed text, and at least doubles the rest.
    fn read_more(&mut self) -> Result<(), DumpError> {
        self.position = after(self.position, &self.buffer[..self.parsed]);
        self.buffer.drain(..std::mem::take(&mut self.parsed));

        let wanted = self.buffer.len().max(READ_BYTES);
        BUDGET.grow_buffer(&mut self.buffer, wanted, usize::MAX, User::Dumps)?;
        let mut limited = self.input.take(wanted as u64);
        let read = limited.read_to_end(&mut self.buffer);
        self.has_ended = read.map_err(DumpError::Read)? < wanted;
        Ok(())
    }

    pub(super) fn value<T: DeserializeOwned>(&mut self) -> Result<T, DumpError> {
        Ok(self.value_with_text()?.0)
    }

    pub(super) fn value_with_text<T: DeserializeOwned>(&mut self) -> Result<(T, &[u8]), DumpError> {
        let small = self.rest()?.len().min(SMALL_BYTES);
        let (value, length) = match self.parse(small)? {
            Some(parsed) => parsed,
            None => self.parse_large()?,
        };
        let start = self.parsed;
        self.parsed += length;
        Ok((value, &self.buffer[start..self.parsed]))
    }

    #[cold]
    fn parse_large<T: DeserializeOwned>(&mut self) -> Result<(T, usize), DumpError> {
        let length = loop {
            match self.parse(self.buffer.len() - self.parsed)? {
                Some((IgnoredAny, length)) => break length,
                None => self.read_more()?,
            }
        };
        let text = &self.buffer[self.parsed..][..length];
        let _memory = reserve_parse(text)?;
        let value = serde_json::from_slice(text).map_err(|error| self.placed(&error))?;
        Ok((value, length))
    }

    /// Parses a value among the next `bytes`, and returns it with its length. Returns `None` if it
    /// may go on behind them.
    fn parse<T: DeserializeOwned>(&self, bytes: usize) -> Result<Option<(T, usize)>, DumpError> {
        let is_all = self.has_ended && self.parsed + bytes == self.buffer.len();
        let mut values = Deserializer::from_slice(&self.buffer[self.parsed..][..bytes]).into_iter();
        match values.next() {
            Some(Ok(value)) if is_all || values.byte_offset() < bytes => {
                Ok(Some((value, values.byte_offset())))
            }
            Some(Err(error)) if is_all || !error.is_eof() => Err(self.placed(&error)),
            None if is_all => Err(self.malformed("the text ends before a value")),
            _ => Ok(None),
        }
    }

    /// Reads an object. `read_value` gets each key, and has to read its value.
    pub(super) fn each_member<K: DeserializeOwned>(
        &mut self,
        mut read_value: impl FnMut(&mut Self, K) -> Result<(), DumpError>,
    ) -> Result<(), DumpError> {
        self.each_between(*b"{}", |json| {
            if !json.rest()?.starts_with(b"\"") {
                return Err(json.unexpected("a key in quotation marks"));
            }
            let key = json.value()?;
            json.expect(b':')?;
            read_value(json, key)
        })
    }

    /// Reads a list, or `null`. `read_element` has to read one value.
    pub(super) fn each_element(
        &mut self,
        read_element: impl FnMut(&mut Self) -> Result<(), DumpError>,
    ) -> Result<(), DumpError> {
        if self.rest()?.starts_with(b"null") {
            return self.value();
        }
        self.each_between(*b"[]", read_element)
    }

    fn each_between(
        &mut self,
        [open, close]: [u8; 2],
        mut read_item: impl FnMut(&mut Self) -> Result<(), DumpError>,
    ) -> Result<(), DumpError> {
        self.expect(open)?;
        if self.accept(close)? {
            return Ok(());
        }
        loop {
            read_item(self)?;
            if self.accept(close)? {
                return Ok(());
            }
            if !self.accept(b',')? {
                return Err(self.unexpected(&format!("`,` or `{}`", char::from(close))));
            }
        }
    }

    /// Checks that only whitespace is left.
    pub(super) fn end(&mut self) -> Result<(), DumpError> {
        if self.rest()?.is_empty() {
            return Ok(());
        }
        Err(self.malformed("trailing characters"))
    }

    fn accept(&mut self, mark: u8) -> Result<bool, DumpError> {
        let is_next = self.rest()?.first() == Some(&mark);
        self.parsed += usize::from(is_next);
        Ok(is_next)
    }

    fn expect(&mut self, mark: u8) -> Result<(), DumpError> {
        if self.accept(mark)? {
            return Ok(());
        }
        Err(self.unexpected(&format!("`{}`", char::from(mark))))
    }

    fn unexpected(&self, expected: &str) -> DumpError {
        if self.parsed == self.buffer.len() {
            return self.malformed(&format!("the text ends before {expected}"));
        }
        self.malformed(&format!("expected {expected}"))
    }

    /// Returns the error for a problem at the next byte.
    pub(super) fn malformed(&self, problem: &str) -> DumpError {
        self.malformed_at(problem, (1, 1))
    }

    /// Gives an error in the next value its position in the whole text.
    fn placed(&self, error: &serde_json::Error) -> DumpError {
        let message = excerpt(error);
        let problem = message.rsplit_once(" at line ");
        let problem = problem.map_or(&message[..], |(problem, _)| problem);
        self.malformed_at(problem, (error.line().max(1), error.column()))
    }

    fn malformed_at(&self, problem: &str, (lines, columns): Position) -> DumpError {
        let (line, column) = after(self.position, &self.buffer[..self.parsed]);
        let line = line + lines - 1;
        let column = if lines == 1 {
            column + columns
        } else {
            columns
        };
        DumpError::Malformed(format!("{problem} at line {line} column {column}"))
    }
}

/// Returns the position behind a text.
fn after((line, column): Position, text: &[u8]) -> Position {
    // Most dumps are one line, and this search is vectorized.
    if !text.contains(&b'\n') {
        return (line, column + text.len());
    }
    let lines = text.split(|byte| *byte == b'\n');
    lines.fold((line - 1, 0), |(line, _), text| (line + 1, text.len()))
}

#[cfg(test)]
mod tests;
