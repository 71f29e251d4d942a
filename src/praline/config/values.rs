//! Defines the types of values in a config. Each reads TOML values and the text of flags.

use super::error::Problem;
use alloy::primitives::{Address, Bytes, hex};
use jiff::{fmt::temporal::Pieces, tz::Offset};
use serde::{Deserialize, Deserializer, de};
use std::{fmt, marker::PhantomData, str::FromStr};

/// Gas fits 63 bits (EIP-1985, geth). A block needs room for one transfer.
pub(super) type GasLimit = Number<21_000, { i64::MAX as u64 }>;

/// A number from `MIN` to `MAX`. Text may be decimal, or hexadecimal with 0x.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Number<const MIN: u64 = 0, const MAX: u64 = { u64::MAX }>(pub(super) u64);

impl<const MIN: u64, const MAX: u64> Number<MIN, MAX> {
    fn checked<E: de::Error>(value: u64) -> Result<Self, E> {
        if (MIN..=MAX).contains(&value) {
            Ok(Self(value))
        } else {
            let (min, max) = (MIN, MAX);
            Err(E::custom(Problem::Range { value, min, max }))
        }
    }
}

impl<'de, const MIN: u64, const MAX: u64> Deserialize<'de> for Number<MIN, MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let number = NumberVisitor {
            word: None,
            what: "a number",
        };
        // Without a special word, there is always a number.
        let value = deserializer.deserialize_any(number)?.unwrap_or_default();
        Self::checked(value)
    }
}

/// Returns the value of an optional key.
pub(super) fn number<const MIN: u64, const MAX: u64>(
    value: Option<Number<MIN, MAX>>,
) -> Option<u64> {
    value.map(|number| number.0)
}

fn parse_number(text: &str) -> Option<u64> {
    match text.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16).ok(),
        None => text.replace('_', "").parse().ok(),
    }
}

/// Reads a number, or `None` for one special word.
struct NumberVisitor {
    word: Option<&'static str>,
    what: &'static str,
}

impl de::Visitor<'_> for NumberVisitor {
    type Value = Option<u64>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.what)?;
        match self.word {
            Some(word) => write!(f, " or \"{word}\""),
            None => write!(f, " from 0 to {}, decimal or with 0x", u64::MAX),
        }
    }

    fn visit_i64<E: de::Error>(self, value: i64) -> Result<Self::Value, E> {
        u64::try_from(value)
            .map(Some)
            .map_err(|_| E::invalid_value(de::Unexpected::Signed(value), &self))
    }

    fn visit_u64<E: de::Error>(self, value: u64) -> Result<Self::Value, E> {
        Ok(Some(value))
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Self::Value, E> {
        if Some(text) == self.word {
            return Ok(None);
        }
        match parse_number(text) {
            Some(value) => Ok(Some(value)),
            None => Err(E::invalid_value(de::Unexpected::Str(text), &self)),
        }
    }
}

/// Defines a type for a number or one special word.
macro_rules! number_or_word {
    ($(#[$doc:meta])* $type:ident, $what:literal, $word:literal => $other:ident) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(super) enum $type {
            Number(u64),
            $other,
        }

        impl<'de> Deserialize<'de> for $type {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let (word, what) = (Some($word), $what);
                let number = deserializer.deserialize_any(NumberVisitor { word, what })?;
                Ok(number.map_or(Self::$other, Self::Number))
            }
        }
    };
}

number_or_word! {
    /// A limit in bytes, or none.
    SizeLimit, "a number of bytes", "none" => Unlimited
}
number_or_word! {
    /// An amount of gas, or the result of an estimate.
    Gas, "an amount of gas", "estimate" => Estimate
}
number_or_word! {
    /// The seconds between blocks, or the time of the clock.
    Increment, "a number of seconds", "clock" => Clock
}

/// The time of the genesis block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum GenesisTimestamp {
    /// Unix seconds.
    At(u64),
    /// The first start of the cluster.
    Start,
}

impl FromStr for GenesisTimestamp {
    type Err = Problem;

    fn from_str(text: &str) -> Result<Self, Problem> {
        match parse_number(text).or_else(|| parse_date(text)) {
            Some(seconds) => Ok(Self::At(seconds)),
            None if text == "start" => Ok(Self::Start),
            None => Err(Problem::GenesisTime(text.to_owned())),
        }
    }
}

impl<'de> Deserialize<'de> for GenesisTimestamp {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(TextVisitor(PhantomData))
    }
}

/// Reads text, or a number as its text.
struct TextVisitor<T>(PhantomData<T>);

impl<T: FromStr<Err: fmt::Display>> de::Visitor<'_> for TextVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("text or a number")
    }

    fn visit_i64<E: de::Error>(self, value: i64) -> Result<T, E> {
        self.visit_str(&value.to_string())
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<T, E> {
        text.parse().map_err(E::custom)
    }
}

/// Reads text with [`FromStr`], and reports its error.
pub(super) fn parsed<'de, D, T>(deserializer: D) -> Result<Option<T>, D::Error>
where
    D: Deserializer<'de>,
    T: FromStr<Err: fmt::Display>,
{
    let text = String::deserialize(deserializer)?;
    text.parse().map(Some).map_err(de::Error::custom)
}

/// Reads a list, or text with commas between its items.
pub(super) fn list<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Vec<String>>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected a list of texts")]
    enum List {
        Items(Vec<String>),
        Text(String),
    }
    Ok(Some(match List::deserialize(deserializer)? {
        List::Items(items) => items,
        List::Text(text) => text.split(',').map(|item| item.trim().to_owned()).collect(),
    }))
}

/// The beneficiary of blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Coinbase {
    Address(Address),
    /// The index of a dev account, as in ganache.
    DevAccount(u16),
}

impl FromStr for Coinbase {
    type Err = Problem;

    fn from_str(text: &str) -> Result<Self, Problem> {
        match text.parse() {
            Ok(index) => Ok(Self::DevAccount(index)),
            Err(_) => text
                .parse()
                .map(|AccountAddress(address)| Self::Address(address)),
        }
    }
}

/// The address of an account. With mixed case, EIP-55's checksum must match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct AccountAddress(pub(super) Address);

impl FromStr for AccountAddress {
    type Err = Problem;

    fn from_str(text: &str) -> Result<Self, Problem> {
        let refuse = || Problem::AccountAddress(text.to_owned());
        let digits = text.strip_prefix("0x").ok_or_else(refuse)?;
        let is_mixed = digits.contains(|c: char| c.is_ascii_uppercase())
            && digits.contains(|c: char| c.is_ascii_lowercase());
        let address = if is_mixed {
            Address::parse_checksummed(text, None).map_err(|_| refuse())?
        } else {
            text.parse().map_err(|_| refuse())?
        };
        Ok(Self(address))
    }
}

/// At most 32 bytes as hex.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ExtraData(pub(super) Bytes);

impl FromStr for ExtraData {
    type Err = Problem;

    fn from_str(text: &str) -> Result<Self, Problem> {
        match hex::decode(text) {
            Ok(bytes) if bytes.len() <= 32 => Ok(Self(bytes.into())),
            _ => Err(Problem::ExtraData(text.to_owned())),
        }
    }
}

/// Reads a date in the format of RFC 3339 as Unix seconds. Time and zone are optional.
fn parse_date(text: &str) -> Option<u64> {
    let pieces = Pieces::parse(text).ok()?;
    let offset = pieces.to_numeric_offset().unwrap_or(Offset::UTC);
    let civil = pieces.date().to_datetime(pieces.time().unwrap_or_default());
    u64::try_from(offset.to_timestamp(civil).ok()?.as_second()).ok()
}

#[cfg(test)]
mod tests {
    use super::parse_date;

    #[test]
    fn only_dates_and_zones_that_exist_are_read() {
        for (text, seconds) in [
            ("2024-02-29", Some(1_709_164_800)),
            ("2024-02-29 01:30", Some(1_709_170_200)),
            ("2024-02-29T01:30:00.9+01:30", Some(1_709_164_800)),
            ("2026-02-31", None),
            ("2026-01-01T00:00:00+99:99", None),
            ("1969-12-31", None),
        ] {
            assert_eq!(parse_date(text), seconds, "{text}");
        }
    }
}
