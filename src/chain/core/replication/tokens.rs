//! The tokens of a cluster. Each gives its bearer a role at the RPC servers of all members.
//!
//! *Invariants.* The log and the chain have only the hash of a token's secret. Tokens belong to the cluster, not to its
//! blocks: no revert, reset, fork or dump changes or contains them. A backup knows of no later
//! revocation, so a restore suspends all its tokens.

use crate::{Chain, Rejection};
use alloy::primitives::{B256, U256, hex, keccak256};
use serde::{Deserialize, Serialize};
use std::{fmt, hint::black_box, str::FromStr, sync::Arc};

pub use crate::limits::defaults::TOKENS_MAX;

/// The beginning of each secret, by which servers and scanners recognize it.
pub const PREFIX: &str = "praline_";
/// The length of a name. A secret is longer, so an error about a name never repeats one.
const NAME_BYTES_MAX: usize = 64;

/// What a client may do. Each role includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Role {
    /// Reads the chain.
    Read,
    /// Sends transactions that it has signed.
    Send,
    /// Uses the dev accounts and the cheats.
    Cheat,
    /// Changes the cluster and its tokens.
    Admin,
}

impl Role {
    /// All roles, from the weakest.
    pub const ALL: [Self; 4] = [Self::Read, Self::Send, Self::Cheat, Self::Admin];

    /// Returns the name in flags and requests.
    pub fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Send => "send",
            Self::Cheat => "cheat",
            Self::Admin => "admin",
        }
    }
}

impl fmt::Display for Role {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.name())
    }
}

impl FromStr for Role {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let role = Self::ALL.into_iter().find(|role| role.name() == name);
        role.ok_or_else(|| "a role is `read`, `send`, `cheat` or `admin`".to_owned())
    }
}

/// A token without its secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token {
    /// The name under which it is listed and revoked.
    pub name: String,
    /// The role of its bearer.
    pub role: Role,
    /// The Keccak-256 of the secret, which is random and so needs no salt.
    digest: B256,
}

impl Token {
    /// Creates the token for a [`secret`].
    pub fn new(name: String, role: Role, secret: &str) -> Self {
        let digest = keccak256(secret);
        Self { name, role, digest }
    }
}

/// Returns the secret with these random bytes.
pub fn secret(random: [u8; 32]) -> String {
    format!("{PREFIX}{}", hex::encode(random))
}

/// Returns a text without the secrets in it.
pub fn hide(text: &str) -> String {
    let mut parts = text.split(PREFIX);
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |shown, part| {
        let rest = part.trim_start_matches(|digit: char| digit.is_ascii_hexdigit());
        // A name such as `praline_bg.wasm` has a few digits, and a secret that was cut has many.
        let is_secret = part.len() - rest.len() >= 16;
        if is_secret {
            format!("{shown}{PREFIX}…{rest}")
        } else {
            format!("{shown}{PREFIX}{part}")
        }
    })
}

/// Refuses a name that is unfit for lists and commands.
pub fn check_name(name: &str) -> Result<(), String> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-@".contains(&byte);
    if (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_plain) {
        return Ok(());
    }
    Err(format!(
        "the name of a token has 1 to {NAME_BYTES_MAX} letters, digits, `.`, `_`, `-` or `@`"
    ))
}

/// A change of the tokens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TokenChange {
    /// Adds a token with a new name.
    Create(Token),
    /// Removes the token with this name.
    Revoke(String),
}

/// The tokens of a cluster, sorted by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tokens(Arc<Vec<Token>>);

impl Tokens {
    /// Returns the tokens.
    pub fn iter(&self) -> impl Iterator<Item = &Token> {
        self.0.iter()
    }

    /// Returns whether there is no token.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether a token is still valid. A later one with its name is another token.
    pub fn contains(&self, token: &Token) -> bool {
        self.place(&token.name).is_ok_and(|at| self.0[at] == *token)
    }

    /// Finds the token of a secret. It compares all bits of all hashes, so its duration reveals no partial match.
    pub fn find(&self, secret: &[u8]) -> Option<&Token> {
        let number = |digest: B256| U256::from_le_bytes(digest.0);
        let shown = number(keccak256(secret));
        self.iter().fold(None, |found, token| {
            let difference = (shown ^ number(token.digest)).into_limbs();
            let bits = difference
                .into_iter()
                .fold(0, |all, limb| black_box(all | limb));
            if bits == 0 { Some(token) } else { found }
        })
    }

    /// Refuses a change that does not fit these tokens.
    pub fn check(&self, change: &TokenChange) -> Result<(), Rejection> {
        Err(Rejection::InvalidValue(match change {
            TokenChange::Create(Token { name, .. }) if self.place(name).is_ok() => {
                format!("there is a token `{name}` already; revoke it, or choose another name")
            }
            TokenChange::Create(_) => return Ok(()),
            TokenChange::Revoke(name) => return self.check_exists(name),
        }))
    }

    pub(crate) fn check_exists(&self, name: &str) -> Result<(), Rejection> {
        let missing = |_| Rejection::InvalidValue(format!("there is no token `{name}`"));
        self.place(name).map(drop).map_err(missing)
    }

    pub(crate) fn apply(&mut self, change: &TokenChange) -> Result<(), Rejection> {
        self.check(change)?;
        let tokens = Arc::make_mut(&mut self.0);
        match change {
            TokenChange::Create(token) => {
                let at = tokens.partition_point(|other| other.name < token.name);
                tokens.insert(at, token.clone());
            }
            TokenChange::Revoke(name) => tokens.retain(|token| token.name != *name),
        }
        Ok(())
    }

    fn place(&self, name: &str) -> Result<usize, usize> {
        self.0
            .binary_search_by(|token| token.name.as_str().cmp(name))
    }
}

impl Chain {
    /// Returns the tokens of the cluster.
    pub fn tokens(&self) -> &Tokens {
        &self.tokens
    }

    /// Returns whether a token comes from a backup, and has not been resumed.
    pub fn is_suspended(&self, token: &str) -> bool {
        self.appendix.suspended_tokens.contains(token)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_new_token_with_an_old_name_does_not_revive_the_old_one() {
        let [old, new] = [1, 2].map(|byte| secret([byte; 32]));
        let token = |secret| Token::new("ci".to_owned(), Role::Read, secret);
        let mut tokens = Tokens::default();
        tokens.apply(&TokenChange::Create(token(&old))).unwrap();
        assert!(tokens.apply(&TokenChange::Create(token(&new))).is_err());
        assert_eq!(tokens.find(old.as_bytes()), Some(&token(&old)));
        tokens.apply(&TokenChange::Revoke("ci".to_owned())).unwrap();
        tokens.apply(&TokenChange::Create(token(&new))).unwrap();
        assert!(tokens.find(old.as_bytes()).is_none() && !tokens.contains(&token(&old)));
        assert!(tokens.contains(&token(&new)));
        assert!(check_name(&new).is_err());
    }
}
