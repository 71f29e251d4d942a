//! Reads the variables in which a program that starts a node, such as one of Praline's packages,
//! says what no flag and no config can.

use std::{env, ops::RangeInclusive};

const CONFIG_KEYS: &str = "PRALINE_CONFIG_KEYS";
const OWNER_SECRET: &str = "PRALINE_OWNER_SECRET";
/// The lengths of an owner's secret. Nothing limits how often a local program may guess.
const SECRET_LENGTHS: RangeInclusive<usize> = 32..=256;

/// What the keys and the mnemonic in the config file are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ConfigKeys {
    /// The user's own.
    #[default]
    Own,
    /// Test keys, because a package has written the file from its caller's options.
    Test,
    /// The user's own, which not even the owner may read.
    Hidden,
}

/// A variable with an unusable value. The message leaves the value out, because it may be a secret.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ParentError {
    #[error("`{CONFIG_KEYS}` must be `test` or `hidden`")]
    ConfigKeys,
    #[error(
        "`{OWNER_SECRET}` must have 32 to 256 ASCII characters without spaces; \
         `openssl rand -hex 32` prints such a secret"
    )]
    OwnerSecret,
}

/// What the program that starts the node says.
#[derive(Clone, Default, PartialEq, Eq, derive_more::Debug)]
pub(crate) struct Parent {
    pub(super) config_keys: ConfigKeys,
    #[debug(skip)]
    pub(super) owner_secret: Option<String>,
}

impl Parent {
    /// Reads the variables. An empty one counts as unset.
    pub(crate) fn from_environment() -> Result<Self, ParentError> {
        let read = |name| {
            let value = env::var_os(name).filter(|value| !value.is_empty())?;
            Some(value.to_string_lossy().into_owned())
        };
        let config_keys = match read(CONFIG_KEYS).as_deref() {
            None => ConfigKeys::Own,
            Some("test") => ConfigKeys::Test,
            Some("hidden") => ConfigKeys::Hidden,
            Some(_) => return Err(ParentError::ConfigKeys),
        };
        let owner_secret = read(OWNER_SECRET);
        let is_usable = |secret: &String| {
            SECRET_LENGTHS.contains(&secret.len()) && secret.chars().all(|c| c.is_ascii_graphic())
        };
        if !owner_secret.as_ref().is_none_or(is_usable) {
            return Err(ParentError::OwnerSecret);
        }
        Ok(Self {
            config_keys,
            owner_secret,
        })
    }
}
