//! Parses the numbers of a dump, which anvil's versions write as JSON numbers or as hex text.

use alloy::primitives::U256;
use serde::{Deserialize, Deserializer, de};
use serde_json::{Value, value::RawValue};

/// The longest text of a number.
const NUMBER_BYTES_MAX: usize = 100;

/// A number as a value of its own.
#[derive(Deserialize)]
pub(super) struct Number(#[serde(deserialize_with = "number")] pub(super) u64);

pub(super) fn number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    optional_number(deserializer)?.ok_or_else(|| de::Error::custom("a number is missing"))
}

pub(super) fn optional_number<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<u64>, D::Error> {
    let text = Option::<Box<RawValue>>::deserialize(deserializer)?;
    let Some(text) = text else { return Ok(None) };
    if text.get().len() > NUMBER_BYTES_MAX {
        return Err(de::Error::custom("a number is too long"));
    }
    if let Ok(number) = text.get().parse() {
        return Ok(Some(number));
    }
    let value: Value = serde_json::from_str(text.get()).map_err(de::Error::custom)?;
    let wide: U256 = serde_json::from_value(value).map_err(de::Error::custom)?;
    u64::try_from(wide)
        .map(Some)
        .map_err(|_| de::Error::custom(format!("{wide} is too large a number")))
}
