//! Lists the named chains of a cluster, and the tokens that reach only some of them.
//!
//! The catalogue is a part of the main chain. A named chain has a random number, which its entries carry. It gets its
//! name when it is complete, so no client sees a chain that is half forked or half copied.

use crate::{
    Chain, Rejection,
    spec::{ChainSpec, Hardfork},
    tokens::{Token, TokenChange},
};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The name that stands for the main chain, and for its upstream network.
pub const MAIN: &str = "main";
/// The length of a name.
pub const NAME_BYTES_MAX: usize = 64;

/// The name of a chain, a branch or a chaos URL, which needs no escapes in a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UrlName(String);

impl TryFrom<String> for UrlName {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        let message =
            || format!("a name must have 1 to {NAME_BYTES_MAX} letters, digits, `-` and `_`");
        is_plain(&name, b"-_")
            .then_some(Self(name))
            .ok_or_else(message)
    }
}

impl std::ops::Deref for UrlName {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl From<UrlName> for String {
    fn from(name: UrlName) -> Self {
        name.0
    }
}

/// Refuses a name that no named chain can have.
pub fn check_name(name: &str) -> Result<(), String> {
    if name == MAIN {
        return Err(format!(
            "`{MAIN}` stands for the chain at the plain URL; choose another name"
        ));
    }
    UrlName::try_from(name.to_owned()).map(drop)
}

fn is_plain(text: &str, signs: &[u8]) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || signs.contains(&byte);
    (1..=NAME_BYTES_MAX).contains(&text.len()) && text.bytes().all(is_allowed)
}

/// How a chain begins. `None` stands for the value of its network, or else of the main chain.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Recipe {
    /// The name of the network that it forks.
    pub network: Option<String>,
    /// The block of that network; `None`: the newest one.
    pub block: Option<u64>,
    /// The chain or branch that it copies.
    pub from: Option<String>,
    /// Its chain id.
    pub chain_id: Option<u64>,
    /// Its hardfork.
    pub hardfork: Option<Hardfork>,
    /// Milliseconds between blocks; 0: each transaction is mined at once.
    pub interval_ms: u64,
}

/// A named chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Listing {
    /// Its name.
    pub name: String,
    /// Whether it is complete, and has that name for clients.
    pub is_published: bool,
    /// How it has begun.
    pub recipe: Recipe,
    /// The time of its genesis block, Unix seconds.
    pub timestamp: u64,
    /// The time without use after which it is deleted, milliseconds; 0: never.
    pub ttl_ms: u64,
    /// The time at which that is due, or else about that of its last use, Unix milliseconds.
    pub expires_at_ms: u64,
}

impl Listing {
    /// Returns its chain spec, which follows from the configured one of the main chain.
    pub fn spec(&self, main: &ChainSpec) -> ChainSpec {
        let (mut spec, recipe) = (main.clone(), &self.recipe);
        if let Some(chain_id) = recipe.chain_id {
            (spec.chain_id, spec.network_id) = (chain_id, chain_id);
        }
        if let Some(hardfork) = recipe.hardfork {
            spec.begin_at(hardfork);
        }
        spec.genesis.timestamp = self.timestamp;
        spec.mining.automine = recipe.interval_ms == 0;
        spec.mining.interval_ms = recipe.interval_ms;
        spec
    }
}

/// The names of the chains that a token reaches. `*` stands for any characters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scope(Vec<String>);

impl Scope {
    /// The number of patterns.
    const PATTERNS_MAX: usize = 64;

    /// Checks the patterns of a scope.
    pub fn new(patterns: Vec<String>) -> Result<Self, String> {
        if !(1..=Self::PATTERNS_MAX).contains(&patterns.len())
            || !patterns.iter().all(|pattern| is_plain(pattern, b"-_*"))
        {
            return Err(format!(
                "a token reaches 1 to {} names of chains, in which `*` stands for any characters",
                Self::PATTERNS_MAX
            ));
        }
        if patterns.iter().any(|pattern| pattern == MAIN) {
            return Err("a token for some chains never reaches the main chain".to_owned());
        }
        Ok(Self(patterns))
    }

    /// Returns the patterns.
    pub fn patterns(&self) -> &[String] {
        &self.0
    }

    /// Returns whether a chain is within the scope. The main chain never is.
    pub fn contains(&self, name: &str) -> bool {
        name != MAIN && self.0.iter().any(|pattern| fits(pattern, name))
    }
}

fn fits(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else {
        return pattern == name;
    };
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    let between = name
        .strip_prefix(start)
        .and_then(|name| name.strip_suffix(end));
    let find = |name| {
        middle
            .split('*')
            .try_fold(name, |name: &str, part| Some(name.split_once(part)?.1))
    };
    between.and_then(find).is_some()
}

/// A change of the catalogue. The log has it as JSON, so that its parts can get more fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum CatalogueChange {
    /// Adds a chain that is not published yet.
    Create {
        /// Its number.
        number: u64,
        /// Its description.
        listing: Listing,
        /// The number of chains that the cluster may have.
        count_max: usize,
    },
    /// Gives a chain its name, and its first time of expiry.
    Publish(u64, u64),
    /// Postpones the expiry of chains, each to a time in Unix milliseconds.
    Renew(Vec<(u64, u64)>),
    /// Removes a chain, if it exists.
    Delete(u64),
    /// Adds a token that reaches only some chains.
    Token(Token, Scope),
}

/// The named chains of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Catalogue {
    chains: BTreeMap<u64, Arc<Listing>>,
    /// The scopes of tokens, by their names.
    scopes: BTreeMap<String, Scope>,
    /// The chains whose `ttl` is the cluster's default.
    #[serde(rename = "defaultTtl", skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) default_ttl: BTreeSet<u64>,
    /// The names of the tokens that have created chains.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) creators: BTreeMap<u64, String>,
}

impl Catalogue {
    pub(crate) fn is_empty(&self) -> bool {
        self.chains.is_empty() && self.scopes.is_empty()
    }

    /// Returns all chains with their numbers, also those that are not published.
    pub fn iter(&self) -> impl Iterator<Item = (u64, &Arc<Listing>)> {
        self.chains
            .iter()
            .map(|(number, listing)| (*number, listing))
    }

    /// Returns the chain with a number.
    pub fn get(&self, number: u64) -> Option<&Arc<Listing>> {
        self.chains.get(&number)
    }

    /// Returns the published chain with a name.
    pub fn find(&self, name: &str) -> Option<(u64, &Arc<Listing>)> {
        self.iter()
            .find(|(_, listing)| listing.is_published && listing.name == name)
    }

    /// Returns the scope of a token; `None` if it reaches all chains.
    pub fn scope(&self, token: &str) -> Option<&Scope> {
        self.scopes.get(token)
    }

    /// Returns whether a chain's `ttl` changes with the cluster's default.
    pub fn has_default_ttl(&self, number: u64) -> bool {
        self.default_ttl.contains(&number)
    }

    /// Returns the name of the token that has created a chain.
    pub fn creator(&self, number: u64) -> Option<&str> {
        self.creators.get(&number).map(String::as_str)
    }

    pub(super) fn set_lifetime(
        &mut self,
        number: u64,
        ttl_ms: u64,
        is_default: bool,
        expires_at_ms: u64,
    ) {
        let is_new = self
            .get(number)
            .is_some_and(|listing| !listing.is_published);
        if !is_default {
            self.default_ttl.remove(&number);
        } else if is_new {
            self.default_ttl.insert(number);
        } else if !self.has_default_ttl(number) {
            // A client has given the chain its own `ttl` meanwhile.
            return;
        }
        self.change(number, |listing| {
            (listing.ttl_ms, listing.expires_at_ms) = (ttl_ms, expires_at_ms);
        });
    }

    fn change(&mut self, number: u64, change: impl FnOnce(&mut Listing)) {
        self.chains.get_mut(&number).map(Arc::make_mut).map(change);
    }
}

impl Chain {
    /// Returns the named chains of the cluster whose main chain this is.
    pub fn catalogue(&self) -> &Arc<Catalogue> {
        &self.appendix.catalogue
    }

    pub(crate) fn check_catalogue(&self, change: &CatalogueChange) -> Result<(), Rejection> {
        let catalogue = self.catalogue();
        let refusal = match change {
            CatalogueChange::Create { number, .. } if catalogue.get(*number).is_some() => {
                "two chains have drawn one number; try again".to_owned()
            }
            CatalogueChange::Create { count_max, .. } if catalogue.chains.len() >= *count_max => {
                format!(
                    "the cluster has {count_max} chains, which is the limit (`cluster.chains_max`); delete some"
                )
            }
            CatalogueChange::Publish(number, _) => match catalogue.get(*number) {
                None => "the chain has expired before it was complete".to_owned(),
                Some(listing) if catalogue.find(&listing.name).is_some() => {
                    format!("the chain `{}` exists", listing.name)
                }
                Some(_) => return Ok(()),
            },
            CatalogueChange::Token(token, _) => {
                return self.tokens.check(&TokenChange::Create(token.clone()));
            }
            _ => return Ok(()),
        };
        Err(Rejection::InvalidValue(refusal))
    }

    pub(crate) fn apply_catalogue(&mut self, change: &CatalogueChange) -> Result<(), Rejection> {
        let catalogue = Arc::make_mut(&mut self.appendix.catalogue);
        match change {
            CatalogueChange::Create {
                number, listing, ..
            } => {
                catalogue.chains.insert(*number, Arc::new(listing.clone()));
            }
            CatalogueChange::Publish(number, at_ms) => catalogue.change(*number, |listing| {
                (listing.is_published, listing.expires_at_ms) = (true, *at_ms);
            }),
            CatalogueChange::Renew(times) => {
                for (number, at_ms) in times {
                    // A new leader may not have applied an earlier renewal yet.
                    catalogue.change(*number, |listing| {
                        listing.expires_at_ms = listing.expires_at_ms.max(*at_ms);
                    });
                }
            }
            CatalogueChange::Delete(number) => {
                catalogue.chains.remove(number);
                catalogue.default_ttl.remove(number);
                catalogue.creators.remove(number);
            }
            CatalogueChange::Token(token, scope) => {
                self.tokens.apply(&TokenChange::Create(token.clone()))?;
                catalogue.scopes.insert(token.name.clone(), scope.clone());
            }
        }
        Ok(())
    }

    /// Creates or revokes a token. A later token of its name must inherit nothing from it.
    pub(super) fn change_token(&mut self, change: &TokenChange) -> Result<(), Rejection> {
        if let TokenChange::Revoke(name) = change {
            Arc::make_mut(&mut self.appendix.catalogue)
                .scopes
                .remove(name);
            Arc::make_mut(&mut self.appendix.suspended_tokens).remove(name);
        }
        self.tokens.apply(change)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_stands_for_any_characters() {
        let names = ["pr", "pr-", "pr-1", "xpr-1", "pr-1-base", "pr-base", MAIN];
        let reached = |pattern: &str| {
            let scope = Scope(vec![pattern.to_owned()]);
            names
                .into_iter()
                .filter(|name| scope.contains(name))
                .collect::<Vec<_>>()
        };
        assert_eq!(reached("pr"), ["pr"]);
        assert_eq!(reached("pr-*"), ["pr-", "pr-1", "pr-1-base", "pr-base"]);
        assert_eq!(reached("pr-*-base"), ["pr-1-base"]);
        assert_eq!(reached("*r*1*"), ["pr-1", "xpr-1", "pr-1-base"]);
        assert_eq!(reached("*"), names[..6]);
    }
}
