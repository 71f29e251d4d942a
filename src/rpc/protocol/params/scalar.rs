//! Reads single values: quantities, data, blocks and flags.

use super::{Budget, Input};
use crate::protocol::jsonrpc::string;
use alloy::{
    eips::BlockNumberOrTag,
    primitives::{Address, B256, Bytes, U256, hex},
};
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use std::borrow::Cow;

/// A value that can be read from JSON text. The error describes the problem, without a full stop.
pub(crate) trait Argument: Sized {
    /// Reads the value.
    fn read(json: Input<'_>) -> Result<Self, String>;

    /// Reads the name of a field of an object.
    fn read_key(name: &str, budget: &Budget<'_>) -> Result<Self, String> {
        Self::read(budget.input(&format!("\"{name}\"")))
    }
}

/// Returns the kind of a JSON value, for messages.
pub(crate) fn json_kind(json: &str) -> &'static str {
    match json.as_bytes().first() {
        Some(b'{') => "an object",
        Some(b'[') => "an array",
        Some(b'"') => "a string",
        Some(b't' | b'f') => "a boolean",
        Some(b'n') => "null",
        _ => "a number",
    }
}

/// Returns at most 80 characters of a value, for messages.
pub(super) fn shown(text: &str) -> Cow<'_, str> {
    match text.char_indices().nth(80) {
        Some((end, _)) => Cow::Owned(format!("{}…", &text[..end])),
        None => Cow::Borrowed(text),
    }
}

fn expect_string<'a>(json: &'a str, what: &str) -> Result<Cow<'a, str>, String> {
    string(json).ok_or_else(|| format!("{} where {what} is expected", json_kind(json)))
}

/// Returns the error message for a missing `0x` prefix. For a decimal number, it also shows the hex form.
fn without_prefix(text: &str) -> String {
    if text.is_empty() {
        return "empty hex string".to_owned();
    }
    let problem = format!("hex string without 0x prefix: \"{}\"", shown(text));
    match text.parse::<u128>() {
        Ok(number) => format!("{problem}; {text} is \"{number:#x}\""),
        Err(_) => problem,
    }
}

/// Reads a quantity in geth's form: hex with `0x`. Leading zeros are accepted, as in ganache and anvil.
fn hex_quantity(text: &str) -> Result<U256, String> {
    let Some(digits) = text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) else {
        return Err(without_prefix(text));
    };
    if digits.is_empty() {
        return Err(r#"hex string "0x""#.to_owned());
    }
    if !digits.bytes().all(|b| b.is_ascii_hexdigit()) {
        return Err(format!("invalid hex string \"{}\"", shown(text)));
    }
    U256::from_str_radix(digits, 16).map_err(|_| "hex number > 256 bits".to_owned())
}

/// Reads a quantity in hex, or as a whole JSON number.
fn quantity(json: &str) -> Result<U256, String> {
    if json.starts_with('"') {
        return hex_quantity(&expect_string(json, "a quantity")?);
    }
    whole_number(json)
}

fn whole_number(json: &str) -> Result<U256, String> {
    if !json.starts_with(|c: char| c.is_ascii_digit() || c == '-') {
        return Err(format!("{} where a quantity is expected", json_kind(json)));
    }
    if json.bytes().all(|b| b.is_ascii_digit()) {
        return U256::from_str_radix(json, 10).map_err(|_| "number > 256 bits".to_owned());
    }
    // JavaScript writes large numbers as 1e+21.
    match json.parse::<f64>() {
        Ok(value) if value >= 0.0 && value.fract() == 0.0 && value < 1e30 =>
        {
            #[allow(clippy::cast_sign_loss)]
            Ok(U256::from(value as u128))
        }
        _ => Err(format!("{json} is not a whole number of 0 or more")),
    }
}

fn narrow<T: TryFrom<U256>>(value: U256, bits: u32) -> Result<T, String> {
    T::try_from(value).map_err(|_| format!("hex number > {bits} bits"))
}

impl Argument for U256 {
    fn read(json: Input<'_>) -> Result<Self, String> {
        quantity(json.text)
    }
}

impl Argument for u128 {
    fn read(json: Input<'_>) -> Result<Self, String> {
        narrow(quantity(json.text)?, 128)
    }
}

impl Argument for u64 {
    fn read(json: Input<'_>) -> Result<Self, String> {
        narrow(quantity(json.text)?, 64)
    }
}

impl Argument for u8 {
    fn read(json: Input<'_>) -> Result<Self, String> {
        narrow(quantity(json.text)?, 8)
    }
}

/// A number, or its decimal text, which users of anvil, Hardhat and ganache pass to cheats.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Number<T>(pub(crate) T);

impl<T: TryFrom<U256>> Argument for Number<T> {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let value = match string(json.text) {
            Some(text) if !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit()) => {
                U256::from_str_radix(&text, 10).map_err(|_| "number > 256 bits".to_owned())?
            }
            Some(text) if !text.is_empty() && !text.starts_with("0x") => {
                return Err(format!(
                    "\"{}\" is not a whole number: write it in decimal, or in hex with 0x",
                    shown(&text)
                ));
            }
            _ => quantity(json.text)?,
        };
        T::try_from(value)
            .map(Self)
            .map_err(|_| format!("{} is too large", shown(json.text)))
    }
}

/// Seconds as milliseconds. The value may have a fraction, as a JSON number or decimal text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Seconds(pub(crate) u64);

impl Argument for Seconds {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let text = string(json.text).unwrap_or(Cow::Borrowed(json.text));
        let Some((whole, fraction)) = text.split_once('.') else {
            let Number(seconds) = Number::<u64>::read(json)?;
            return Ok(Self(seconds.saturating_mul(1000)));
        };
        let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit());
        if !is_digits(whole) || !is_digits(fraction) {
            return Err(format!("{} is not a number of seconds", shown(json.text)));
        }
        let whole: u64 = whole
            .parse()
            .map_err(|_| format!("{} is too large", shown(json.text)))?;
        // Fractions of a millisecond are dropped.
        let digits = fraction.bytes().chain(std::iter::repeat(b'0')).take(3);
        let milliseconds = digits.fold(0, |sum, digit| sum * 10 + u64::from(digit - b'0'));
        Ok(Self(
            whole.saturating_mul(1000).saturating_add(milliseconds),
        ))
    }
}

/// Reads whole seconds, which may be negative: a JSON number, hex or decimal text.
impl Argument for i128 {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let text = string(json.text).unwrap_or(Cow::Borrowed(json.text));
        let (negative, digits) = match text.strip_prefix('-') {
            Some(digits) => (true, digits),
            None => (false, text.as_ref()),
        };
        let problem = || format!("{} is not a number of seconds", shown(json.text));
        let value = match digits.strip_prefix("0x") {
            Some(hex) => u64::from_str_radix(hex, 16).map_err(|_| problem())?,
            None => match digits.parse::<u64>() {
                Ok(value) => value,
                // Fractions of a second are dropped, as in ganache.
                Err(_) => match digits.parse::<f64>() {
                    #[allow(clippy::cast_sign_loss)]
                    Ok(value) if (0.0..1e15).contains(&value) => value as u64,
                    _ => return Err(problem()),
                },
            },
        };
        let value = Self::from(value);
        Ok(if negative { -value } else { value })
    }
}

impl Argument for bool {
    fn read(json: Input<'_>) -> Result<Self, String> {
        match json.text {
            "true" => Ok(true),
            "false" => Ok(false),
            _ => Err(format!(
                "{} where true or false is expected",
                json_kind(json.text)
            )),
        }
    }
}

/// Reads any JSON number.
impl Argument for f64 {
    fn read(json: Input<'_>) -> Result<Self, String> {
        serde_json::from_str(json.text)
            .map_err(|_| format!("{} where a number is expected", json_kind(json.text)))
    }
}

/// Any JSON value, as text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Anything(pub(crate) String);

impl Argument for Anything {
    fn read(json: Input<'_>) -> Result<Self, String> {
        Ok(Self(json.text.to_owned()))
    }
}

impl Argument for String {
    fn read(json: Input<'_>) -> Result<Self, String> {
        Ok(expect_string(json.text, "a string")?.into_owned())
    }
}

/// Returns the text of a string without its `0x`.
fn hex_digits<'t>(text: &'t str, json: Input<'_>) -> Result<&'t str, String> {
    let digits = text.strip_prefix("0x").or_else(|| text.strip_prefix("0X"));
    digits
        .or(json.budget.conventions.accepts_bare_hex.then_some(text))
        .ok_or_else(|| "hex string without 0x prefix".to_owned())
}

/// Reads exactly `N` bytes.
fn fixed<const N: usize>(json: Input<'_>, what: &str) -> Result<[u8; N], String> {
    let text = expect_string(json.text, what)?;
    let digits = hex_digits(&text, json)?;
    let mut bytes = [0; N];
    if digits.len() == 2 * N && hex::decode_to_slice(digits, &mut bytes).is_ok() {
        return Ok(bytes);
    }
    if !digits.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Err(format!("invalid hex string \"{}\"", shown(&text)));
    }
    Err(format!(
        "hex string has length {}, want {} for {what}",
        digits.len(),
        2 * N
    ))
}

impl Argument for Address {
    fn read(json: Input<'_>) -> Result<Self, String> {
        fixed(json, "an address").map(Self::new)
    }
}

impl Argument for B256 {
    fn read(json: Input<'_>) -> Result<Self, String> {
        fixed(json, "a 32-byte hash").map(Self::new)
    }
}

impl Argument for Bytes {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let text = expect_string(json.text, "hex data")?;
        if text.is_empty() {
            return Ok(Self::new());
        }
        let digits = hex_digits(&text, json)?;
        if digits.len() % 2 == 1 {
            return Err("hex string of odd length".to_owned());
        }
        hex::decode(digits)
            .map(Self::from)
            .map_err(|_| format!("invalid hex string \"{}\"", shown(&text)))
    }
}

/// A message to sign: hex data, or the UTF-8 bytes of any other text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Message(pub(crate) Bytes);

impl Argument for Message {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if let Ok(bytes) = Bytes::read(json) {
            return Ok(Self(bytes));
        }
        let text = expect_string(json.text, "a message")?;
        Ok(Self(Bytes::copy_from_slice(text.as_bytes())))
    }
}

/// The key of a storage slot: up to 32 bytes of hex, padded with zeros as in geth.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Slot(pub(crate) U256);

impl Argument for Slot {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if !json.starts_with('"') {
            return whole_number(json.text).map(Self);
        }
        let text = expect_string(json.text, "a storage key")?;
        let digits = text
            .strip_prefix("0x")
            .or_else(|| text.strip_prefix("0X"))
            .unwrap_or(&text);
        // Decoding a padded word is much faster than parsing a number digit by digit.
        let mut padded = [b'0'; 64];
        if let Some(start) = padded.len().checked_sub(digits.len()) {
            padded[start..].copy_from_slice(digits.as_bytes());
            if let Ok(word) = hex::decode_to_array::<_, 32>(padded) {
                return Ok(Self(U256::from_be_bytes(word)));
            }
        }
        if !digits.bytes().all(|b| b.is_ascii_hexdigit()) {
            return Err(format!("invalid hex in storage key: \"{}\"", shown(&text)));
        }
        Err(format!(
            "storage key too long (want at most 32 bytes): \"{}\"",
            shown(&text)
        ))
    }
}

/// The key of a slot, with the form in which it was given. A proof repeats this form.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ProofKey {
    /// The slot.
    pub(crate) slot: U256,
    /// Whether all 64 digits were given.
    pub(crate) full: bool,
}

impl Argument for ProofKey {
    fn read(json: Input<'_>) -> Result<Self, String> {
        // The text has 64 digits, an optional `0x`, and two quotation marks.
        Slot::read(json).map(|slot| Self {
            slot: slot.0,
            full: json.len() >= 66,
        })
    }
}

/// A 32-byte word given in full, or as a shorter number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Word(pub(crate) B256);

impl Argument for Word {
    fn read(json: Input<'_>) -> Result<Self, String> {
        Slot::read(json)
            .map(|slot| Self(B256::from(slot.0)))
            .map_err(|problem| problem.replace("storage key", "32-byte value"))
    }
}

impl Argument for BlockNumberOrTag {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if !json.starts_with('"') {
            return narrow(quantity(json.text)?, 64).map(Self::Number);
        }
        let text = expect_string(json.text, "a block number or tag")?;
        Ok(match text.as_ref() {
            "latest" => Self::Latest,
            "pending" => Self::Pending,
            "earliest" => Self::Earliest,
            "safe" => Self::Safe,
            "finalized" => Self::Finalized,
            other if other.starts_with(|first: char| first.is_alphabetic()) => {
                return Err(format!(
                    "\"{}\" is not a block: write latest, pending, safe, finalized, earliest or a number in hex",
                    shown(other)
                ));
            }
            _ => Self::Number(narrow(hex_quantity(&text)?, 64)?),
        })
    }
}

/// Reads a list. An error names the position.
impl<T: Argument> Argument for Vec<T> {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if !json.starts_with('[') {
            return Err(format!(
                "{} where an array is expected",
                json_kind(json.text)
            ));
        }
        let is_wrong = |_| "not a JSON array".to_owned();
        // Counting takes no memory.
        let count = serde_json::from_str::<Vec<IgnoredAny>>(json.text).map_err(is_wrong)?;
        json.budget.count_list::<(T, &RawValue)>(count.len())?;
        let values: Vec<&RawValue> = serde_json::from_str(json.text).map_err(is_wrong)?;
        let mut elements = Self::with_capacity(values.len());
        for (i, value) in values.into_iter().enumerate() {
            elements.push(
                T::read(json.budget.input(value.get()))
                    .map_err(|problem| format!("element {i}: {problem}"))?,
            );
        }
        Ok(elements)
    }
}
