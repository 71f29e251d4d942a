//! Converts between what a fork knows of its upstream block, and the one field that [`ForkBase`] has for it.
//!
//! [`ForkBase`] is a released type and a stored format. There, the rules of an L2 are the first member of the block's
//! JSON. No other module knows that form.

use super::ForkBase;
use crate::l2::Details;
use std::borrow::Cow;

/// The beginning of [`ForkBase::shown`] if it has rules.
const PREFIX: &str = r#"{"pralineRules":"#;

/// The upstream block of a fork, and the rules that its network had there.
#[derive(Debug)]
pub(crate) struct Origin<'a> {
    /// The block's JSON, as the upstream node shows it.
    pub(crate) block: Cow<'a, str>,
    /// `None` on Ethereum, and in the forks of version 0.2.0.
    pub(crate) details: Option<Details>,
}

impl<'a> Origin<'a> {
    pub(crate) fn read(base: &'a ForkBase) -> Self {
        let text = base.shown.strip_prefix(PREFIX);
        let split = text
            .filter(|_| !base.family().is_ethereum())
            .and_then(|text| {
                let mut values = serde_json::Deserializer::from_str(text).into_iter();
                let details = values.next()?.ok()?;
                Some((details, text[values.byte_offset()..].strip_prefix(',')?))
            });
        match split {
            Some((details, members)) => Self {
                block: format!("{{{members}").into(),
                details: Some(details),
            },
            None => Self {
                block: base.shown.as_str().into(),
                details: None,
            },
        }
    }

    /// Returns the value of [`ForkBase::shown`].
    pub(crate) fn into_shown(self) -> String {
        match (self.details, self.block.trim_start().strip_prefix('{')) {
            (Some(details), Some(members)) => {
                format!("{PREFIX}{},{members}", serde_json::json!(details))
            }
            _ => self.block.into_owned(),
        }
    }
}
