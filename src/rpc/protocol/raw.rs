//! Borrows the text of a JSON value from the message that it is a part of.
//!
//! `&RawValue` does the same, but parses the text a second time, in case another deserializer has
//! supplied it. A parameter lies several levels deep, so that costs a small call 4 % more work.

use serde::{
    Deserialize, Deserializer,
    de::{Error as _, IgnoredAny, MapAccess, Visitor},
};
use std::fmt;

/// The name under which `serde_json` hands out a value's text, as the only entry of a map.
const RAW_VALUE: &str = "$serde_json::private::RawValue";

/// The text of a valid value, without the whitespace around it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Raw<'a>(pub(super) &'a str);

impl<'de: 'a, 'a> Deserialize<'de> for Raw<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer
            .deserialize_newtype_struct(RAW_VALUE, TextVisitor)
            .map(Self)
    }
}

struct TextVisitor;

impl<'de> Visitor<'de> for TextVisitor {
    type Value = &'de str;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let entry = map.next_entry::<IgnoredAny, &str>()?;
        let (_, text) = entry.ok_or_else(|| A::Error::invalid_length(0, &self))?;
        Ok(text)
    }
}

#[cfg(test)]
mod tests {
    use super::Raw;
    use serde_json::value::RawValue;

    #[test]
    fn it_reads_what_a_raw_value_reads() {
        for list in [
            r#"[ 1e400 , "a\"\u0041", {"a": [null, {}]} ,true ]"#,
            "[[1,]]",
            r#"[{"a" 1}]"#,
            r#"["\x"]"#,
            "[01]",
        ] {
            let own = serde_json::from_str::<Vec<Raw<'_>>>(list);
            let own = own.map(|items| items.iter().map(|item| item.0).collect::<Vec<_>>());
            let theirs = serde_json::from_str::<Vec<&RawValue>>(list);
            let theirs = theirs.map(|items| items.into_iter().map(RawValue::get).collect());
            assert_eq!(own.ok(), theirs.ok(), "{list}");
        }
    }
}
