//! Reads a dump from a stream of JSON, one account, slot, block or receipt at a time.

use super::{
    Dump, DumpError,
    accounts::Accounts,
    blocks::DumpedBlock,
    mined::MinedTransaction,
    numbers::Number,
    spool::{Scratch, Spool},
    stream::JsonStream,
};
use alloy::primitives::B256;
use praline_types::memory::{BUDGET, User};
use serde::de::IgnoredAny;
use std::io::Read;

impl Dump {
    /// Reads a dump from JSON text, and keeps its content in memory.
    pub fn parse(mut json: &[u8]) -> Result<Self, DumpError> {
        Self::read(&mut json, None)
    }

    /// Reads a dump from a stream of JSON text, and keeps its content in `scratch` or in memory.
    pub fn read(json: &mut dyn Read, scratch: Option<Box<dyn Scratch>>) -> Result<Self, DumpError> {
        let mut json = JsonStream::new(json);
        refuse_wrapping(json.rest()?)?;

        let mut dump = Self {
            block: None,
            accounts: Accounts::default(),
            best_block_number: None,
            earliest_next_timestamp: None,
            blocks: Vec::new(),
            transactions: Vec::new(),
            historical_states: Vec::new(),
            praline: None,
            spool: Spool::new(scratch),
        };
        let mut has_accounts = false;
        json.each_member(|json, field: String| {
            has_accounts |= field == "accounts";
            dump.read_field(json, &field)
        })?;
        if !has_accounts {
            return Err(json.malformed("missing field `accounts`"));
        }
        json.end()?;
        Ok(dump)
    }

    fn read_field(&mut self, json: &mut JsonStream<'_>, field: &str) -> Result<(), DumpError> {
        let number = |json: &mut JsonStream<'_>| {
            let number: Option<Number> = json.value()?;
            Ok::<_, DumpError>(number.map(|Number(number)| number))
        };
        let spool = &self.spool;
        match field {
            "block" => self.block = json.value()?,
            "best_block_number" => self.best_block_number = number(json)?,
            "earliest_next_timestamp" => self.earliest_next_timestamp = number(json)?,
            "praline" => self.praline = json.value()?,
            "accounts" => self.accounts = Accounts::read(json, spool)?,
            "blocks" => json.each_element(|json| {
                let (block, text) = json.value_with_text::<DumpedBlock>()?;
                push(&mut self.blocks, block.outline(spool.put_bytes(text)?))
            })?,
            "transactions" => json.each_element(|json| {
                let mined: MinedTransaction = json.value()?;
                push(&mut self.transactions, mined.put_into(spool)?)
            })?,
            "historical_states" => json.each_element(|json| {
                let ((hash, _), text) = json.value_with_text::<(B256, IgnoredAny)>()?;
                push(&mut self.historical_states, (hash, spool.put_bytes(text)?))
            })?,
            _ => drop(json.value::<IgnoredAny>()?),
        }
        Ok(())
    }
}

/// Adds to a list of a dump's outline, and asks for the memory whenever the list doubles.
pub(super) fn push<T>(list: &mut Vec<T>, item: T) -> Result<(), DumpError> {
    if list.len() == list.capacity() {
        let _memory = BUDGET.reserve(User::Dumps, 2 * size_of_val(&list[..]))?;
        list.reserve(1);
    }
    list.push(item);
    Ok(())
}

/// Refuses the forms in which dumps are copied from pages and repositories, for which JSON's errors
/// say nothing.
fn refuse_wrapping(start: &[u8]) -> Result<(), DumpError> {
    let problem = match start {
        [] => "it is empty",
        [0xef, 0xbb, 0xbf, ..] | [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => {
            "it begins with a byte order mark; save it as UTF-8 without one"
        }
        [b'`', b'`', b'`', ..] | [b'~', b'~', b'~', ..] => {
            "it begins with a Markdown fence; remove that line, and the fence at the end"
        }
        [b'/', b'/' | b'*', ..] | [b'#', ..] | [b'<', b'!', b'-', b'-', ..] => {
            "it begins with a comment, which JSON does not allow; remove everything before the dump's first `{`"
        }
        text if text.starts_with(b"version https://git-lfs") => {
            "it is a pointer of Git LFS; get its content with `git lfs pull`"
        }
        _ => return Ok(()),
    };
    Err(DumpError::Malformed(problem.to_owned()))
}
