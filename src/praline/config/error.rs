//! Defines the errors of a config. Each is one line that names the value and the remedy.

use super::{MEMBERS_MAX, Timing};
use praline_chain::accounts::AccountError;
use std::{fmt, io, path::PathBuf};

/// The location of an invalid value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Place {
    /// A line of the file. The dotted key may be empty for invalid TOML.
    Line {
        /// The file.
        file: String,
        /// The line, from 1.
        line: usize,
        /// The key, such as `member.peer`.
        key: String,
    },
    /// A flag, with its environment variable.
    Flag(&'static str),
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Line { file, line, key } if key.is_empty() => write!(f, "{file}:{line}"),
            Self::Line { file, line, key } => write!(f, "{file}:{line}: `{key}`"),
            Self::Flag(flag) => write!(f, "`{flag}`"),
        }
    }
}

/// Why a config cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConfigError {
    /// The file cannot be read.
    #[error("cannot read the config `{}`: {source}; check the path given with `--config`", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// The file is JSON, but not the config of the original cluster.
    #[error(
        "{name}: {reason}; a config is TOML, or JSON with `nodes` that have `publicKey`, `secretKey`, `ganache`, `port` and `balance`"
    )]
    Json {
        /// The file.
        name: String,
        /// The first difference.
        reason: String,
    },
    /// A value is not valid.
    #[error("{place}: {}", without_secrets(&problem.to_string()))]
    Invalid {
        /// The location of the value.
        place: Place,
        /// The problem of the value.
        problem: Problem,
    },
    /// A key file is missing, readable by others, or not valid.
    #[error("the key file `{}` of {member}: {problem}", path.display())]
    KeyFile {
        /// The file.
        path: PathBuf,
        /// The member whose key it should have.
        member: String,
        /// The problem of the file.
        problem: Problem,
    },
    /// The secret key of a local member is not on this machine.
    #[error(
        "{config} has no secret key for {member}: give it a `key_file` (made with `praline keys --out FILE`) or start \
         another member with `--node`"
    )]
    NoSecretKey {
        /// The name of the config.
        config: String,
        /// The name of the member.
        member: String,
    },
}

/// The problem of a value.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs)] // each message explains its variant
pub(crate) enum Problem {
    #[error("{0}")]
    Syntax(String),
    #[error("there is no such key; {0}")]
    UnknownKey(String),
    #[error("the key `{0}` is missing")]
    MissingKey(String),
    #[error("{0}")]
    Type(String),
    #[error("{0} members are more than the {MEMBERS_MAX} that a cluster can have")]
    TooManyMembers(usize),
    #[error("`{0}` is already the name of another member; give each its own")]
    DuplicateName(String),
    #[error("`{0}` cannot name a member; use 1 to 32 letters, digits, `-` and `_`")]
    Name(String),
    #[error("`{address}` is already the {other}; give each member and each server its own port")]
    DuplicateAddress { address: String, other: String },
    #[error("this key already belongs to {0}; make a new pair with `praline keys`")]
    DuplicateKey(String),
    #[error(
        "{0} is already the number of {1}; `praline member add` assigns the numbers and never reuses one"
    )]
    DuplicateId(u64, String),
    #[error(
        "member {0} was added later, so `[cluster]` needs `founders`; use the config from `praline member add`"
    )]
    NoFounders(u64),
    #[error("`founders` has 64 hex digits, not `{0}`; use the config from `praline member add`")]
    Founders(String),
    #[error("`{0}` is not an address; write it as `host:port`, for example `127.0.0.1:30545`")]
    Address(String),
    #[error("a public key has 64 hex digits (32 bytes), this one has {0} characters")]
    PublicKeyLength(usize),
    #[error("`{0}` is not hex; use only the digits 0 to 9 and a to f")]
    Hex(String),
    #[error("the key is not hex; use only the digits 0 to 9 and a to f")]
    SecretHex,
    #[error("this is not a point of ed25519; make a pair with `praline keys`")]
    PublicKeyPoint,
    #[error(
        "a secret key has 128 hex digits (64 bytes: seed and public key) or 64 (the seed), this one has {0} characters"
    )]
    SecretKeyLength(usize),
    #[error(
        "the last 32 bytes of this secret key are not the public key of its first 32; make a new pair with `praline keys`"
    )]
    SecretKeyHalves,
    #[error(
        "this secret key belongs to the public key {actual}, not to {expected}; they must be a pair from `praline keys`. \
         A member whose key is lost needs `praline member remove`, and then `praline member add` with a new key"
    )]
    KeyMismatch { expected: String, actual: String },
    #[error("give either `secret_key` or `key_file`, not both")]
    TwoSecrets,
    #[error("others can read it (mode {0:03o}); run `chmod 600` on it")]
    #[cfg(unix)]
    KeyFileMode(u32),
    #[error(
        "cannot be read: {0}. A member whose key is lost needs `praline member remove`, and then `praline member add` with a new key"
    )]
    KeyFileRead(io::Error),
    #[error(
        "{} ms is not longer than `heartbeat_interval_ms` = {}; choose a greater value",
        .0.election_timeout_min_ms, .0.heartbeat_interval_ms
    )]
    ElectionTooShort(Timing),
    #[error(
        "{} ms is not longer than `election_timeout_min_ms` = {}; choose a greater value, because the timeout is random",
        .0.election_timeout_max_ms, .0.election_timeout_min_ms
    )]
    ElectionRange(Timing),
    #[error("{value} is out of range; choose a value from {min} to {max}")]
    Range { value: u64, min: u64, max: u64 },
    #[error("the genesis file `{}` cannot be used: {reason}", path.display())]
    GenesisFile { path: PathBuf, reason: String },
    #[error("`{0}` is not an account address; write 0x and 40 hex digits")]
    AccountAddress(String),
    #[error(
        "`{0}` is not a time; write Unix seconds, a date that exists such as 2026-11-22T10:00:00Z, or \"start\""
    )]
    GenesisTime(String),
    #[error("`{0}` is not hex data; write 0x and at most 32 bytes")]
    ExtraData(String),
    #[error("{0}")]
    Account(#[from] AccountError),
    #[error("a private key has 64 hex digits (32 bytes), this one has {0} characters")]
    PrivateKeyLength(usize),
    #[error("give either `private_key` or `address`, one of them")]
    AccountIdentity,
    #[error("the account {0} is already there; name each account once")]
    DuplicateAccount(String),
    #[error(
        "a failed transaction has either ganache's or Hardhat's error; remove one of the settings"
    )]
    TwoFailureStyles,
    #[error(
        "it only imitates ganache, so it needs `--like ganache`; to keep others from using the dev \
         accounts, pass `--anonymous send`"
    )]
    Lock,
    #[error("the chain is either in memory or in `data_dir`; remove one of the settings")]
    TwoPlaces,
    #[error("the ports from {port} on do not suffice for {members} members; choose a lower one")]
    PortRange { port: u16, members: usize },
}

/// Hides the quoted values in a message that look like a private key or a mnemonic.
fn without_secrets(message: &str) -> String {
    /// The digits of a key, and the words of the shortest mnemonic.
    const KEY_DIGITS: usize = 64;
    const PHRASE_WORDS: usize = 12;

    let is_secret = |value: &str| {
        let mut digits = value.split(|c: char| !c.is_ascii_hexdigit());
        digits.any(|digits| digits.len() == KEY_DIGITS)
            || value.split_whitespace().count() >= PHRASE_WORDS
    };
    let quoted = message.split(['"', '`']).skip(1).step_by(2);
    let secrets = quoted.filter(|value| is_secret(value));
    secrets.fold(message.to_owned(), |text, secret| text.replace(secret, "…"))
}
