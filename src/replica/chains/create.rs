//! Creates a named chain: adds it without a name for clients, fills it, and publishes the name.
//!
//! Of several members that create one name at once, the first to publish wins, and the others delete their chains. One
//! that a killed member has left expires.

use super::{ChainError, Chains, expiry, upkeep};
use crate::{
    Replica,
    api::{Backend as _, WriteError},
    load::{LoadError, complete_fork, load_dump},
    message::{self, Request, Response},
    router::forking::Steps,
    upstream::ForkTarget,
};
use futures::future::join_all;
use praline_chain::{
    BlockRules, Rejection,
    appendix::identity::Identity,
    catalogue::{CatalogueChange, Listing, Recipe, check_name},
    command::{Cheat, Extension, Write},
    dump::Dump,
    policy::PolicyChange,
};
use std::{collections::BTreeSet, sync::Arc, time::Duration};

/// The description of a new chain.
#[derive(Debug, Default)]
pub struct NewChain {
    /// Its name.
    pub name: String,
    /// How it begins.
    pub recipe: Recipe,
    /// The time without use after which it is deleted, milliseconds; `None`: the cluster's default.
    pub ttl_ms: Option<u64>,
    /// The dump of the chain that it copies, and the time of that chain's configured genesis block.
    pub copied: Option<(Dump, u64)>,
}

impl Chains {
    /// Returns whether a chain exists with this recipe. Another recipe is an error.
    pub async fn exists(&self, name: &str, recipe: &Recipe) -> Result<bool, ChainError> {
        check_name(name).map_err(ChainError::Refused)?;
        self.main.read().await?;
        match self.find(name) {
            Ok((_, listing)) if listing.recipe == *recipe => Ok(true),
            Ok(_) => Err(ChainError::Refused(format!(
                "the chain `{name}` exists with other settings; delete it, or choose another name"
            ))),
            Err(_) => Ok(false),
        }
    }

    /// Creates a chain, unless it exists with the same recipe; then it only gets the `ttl`. After an error the chain does
    /// not exist, or is complete.
    pub async fn create(&self, new: NewChain) -> Result<(), ChainError> {
        self.create_for(None, new).await
    }

    /// Does the same for the holder of a token, whose name the catalogue records.
    pub async fn create_for(&self, token: Option<&str>, new: NewChain) -> Result<(), ChainError> {
        if self.exists(&new.name, &new.recipe).await? {
            if let Some(ttl_ms) = new.ttl_ms {
                self.set_ttl(&new.name, ttl_ms).await?;
            }
            // It counts as a use.
            return self.open(&new.name).await.map(drop);
        }
        if let Some(reason) = &self.settings().refusal {
            return Err(ChainError::Refused(reason.clone()));
        }
        if new.copied.is_none() {
            self.check_network(&new.recipe).await?;
        }
        let (environment, ttl_ms) = (
            &self.main.0.environment,
            new.ttl_ms.unwrap_or(self.settings().ttl_ms),
        );
        let number = self.add_unpublished(&new, ttl_ms).await?;
        let created = async {
            let chain = self.wake(number, &new.name).await?;
            self.fill(&chain.replica()?, &new).await?;
            self.adopt_policy(&chain).await;
            let expires_at_ms = environment.now_ms() + upkeep::UNPUBLISHED_TTL_MS;
            let default = new.ttl_ms.is_none().then_some(PolicyChange::Lifetime {
                number,
                ttl_ms,
                is_default: true,
                expires_at_ms,
            });
            let creator = token.map(|token| PolicyChange::Creator {
                number,
                token: token.to_owned(),
            });
            for change in default.into_iter().chain(creator) {
                self.main.write_policy(change).await?;
            }
            let at_ms = expiry::after_use(environment.now_ms(), ttl_ms);
            Ok(self.change(CatalogueChange::Publish(number, at_ms)).await?)
        };
        let error = match created.await {
            Ok(()) => return Ok(()),
            // The name may still be published, and a chain without one expires.
            Err(error @ ChainError::Write(WriteError::Unavailable(_))) => return Err(error),
            Err(error) => error,
        };
        self.change(CatalogueChange::Delete(number)).await?;
        if !self.exists(&new.name, &new.recipe).await? {
            return Err(error);
        }
        match new.ttl_ms {
            Some(ttl_ms) => self.set_ttl(&new.name, ttl_ms).await,
            None => Ok(()),
        }
    }

    /// Adds an empty chain to the catalogue, and returns its number.
    async fn add_unpublished(&self, new: &NewChain, ttl_ms: u64) -> Result<u64, ChainError> {
        let (environment, main) = (&self.main.0.environment, self.main.local());
        let (now_ms, spec) = (environment.now_ms(), main.configured_spec());
        let timestamp = match &new.copied {
            Some((_, timestamp)) => *timestamp,
            None if spec.dev.clock_from_genesis => spec.genesis.timestamp,
            None => now_ms / 1000,
        };

        // The upper half of a request id may be the same for all of a member's requests.
        let random = alloy::primitives::keccak256(environment.request_id().0);
        let number = u64::from_be_bytes(std::array::from_fn(|index| random[index])) >> 11;
        let listing = Listing {
            name: new.name.clone(),
            is_published: false,
            recipe: new.recipe.clone(),
            timestamp,
            ttl_ms,
            expires_at_ms: now_ms + upkeep::UNPUBLISHED_TTL_MS,
        };
        let (settings, mut count_max) = (self.settings(), self.settings().count_max);
        if !settings.configured.contains_key(&new.name) {
            self.set.trim(None);
            self.set
                .check_growth(&self.main.0.shared, None)
                .map_err(WriteError::from)?;
        } else if main
            .catalogue()
            .iter()
            .filter(|(_, listing)| listing.is_published)
            .count()
            < count_max
        {
            // All members create the config's chains at once, and all but one delete theirs.
            count_max +=
                self.main.0.config.members.len().saturating_sub(1) * settings.configured.len();
        }
        self.change(CatalogueChange::Create {
            number,
            listing,
            count_max,
        })
        .await?;
        Ok(number)
    }

    /// Gives an existing chain its own time without use after which it ends.
    pub async fn set_ttl(&self, name: &str, ttl_ms: u64) -> Result<(), ChainError> {
        if ttl_ms > 0 && self.settings().configured.contains_key(name) {
            return Err(ChainError::Refused(format!(
                "the chain `{name}` is in the config, so it never expires; leave out `ttl`"
            )));
        }
        let (number, listing) = self.find(name)?;
        if listing.ttl_ms != ttl_ms || self.main.local().catalogue().has_default_ttl(number) {
            self.write_lifetime(number, ttl_ms, false).await?;
        }
        Ok(())
    }

    /// Checks that some member has a URL of a new chain's network.
    async fn check_network(&self, recipe: &Recipe) -> Result<(), ChainError> {
        let inner = &self.main.0;
        let mut known = BTreeSet::from_iter(inner.router.own_networks());
        let Some(name) = recipe
            .network
            .as_ref()
            .filter(|name| !known.contains(*name))
        else {
            return Ok(());
        };
        let request = message::encode(&Request::Networks).unwrap_or_default();
        let limit = Duration::from_millis(inner.config.timeout_ms);
        let others = inner.router.fetcher.others().into_iter();
        for response in join_all(others.map(|id| inner.log.call(id, request.clone(), limit))).await
        {
            if let Ok(Ok(Response::Networks(names))) = response.map(|bytes| message::decode(&bytes))
            {
                known.extend(names);
            }
        }
        if known.contains(name) {
            return Ok(());
        }
        let known = match Vec::from_iter(known).join(", ") {
            names if names.is_empty() => "none".to_owned(),
            names => names,
        };
        // A client may have passed a URL with a key.
        let named = check_name(name).map_or("of that name".to_owned(), |()| format!("`{name}`"));
        Err(ChainError::Refused(format!(
            "this node has no network {named}; add it with `--networks NAME=URL`, under `[networks]` in the config, or in `foundry.toml`. A URL there counts only if its variables are set when the node starts. Known networks: {known}"
        )))
    }

    /// Gives a new chain the cluster's accounts and settings, and its fork or its copy.
    async fn fill(&self, chain: &Replica, new: &NewChain) -> Result<(), WriteError> {
        let main = self.main.local();
        if let Some(accounts) = main.appendix().random_accounts.clone() {
            chain
                .submit(
                    Extension::Identity(Identity::Accounts(accounts)).into(),
                    None,
                )
                .await?;
        }
        if main.appendix().block_rules != BlockRules::default() {
            chain
                .submit(
                    Extension::SetBlockRules(main.appendix().block_rules).into(),
                    None,
                )
                .await?;
        }
        let Some((dump, _)) = &new.copied else {
            return match &new.recipe.network {
                Some(_) => {
                    let target = ForkTarget {
                        block: new.recipe.block.map(|block| block.to_string()),
                        ..ForkTarget::default()
                    };
                    chain.fork(target, None).await
                }
                None => {
                    chain
                        .0
                        .router
                        .write_after_reset(&mut Steps::default())
                        .await
                }
            };
        };
        if let Some(record) = dump.fork() {
            chain
                .write(Write::Fork {
                    base: Arc::new(record.base.clone()),
                    only_new: false,
                })
                .await?;
            complete_fork(chain, record, Some(dump)).await?;
        }
        chain
            .0
            .router
            .write_after_reset(&mut Steps::default())
            .await?;
        load_dump(chain, dump).await.map_err(|error| match error {
            LoadError::Write(error) => error,
            error => Rejection::InvalidValue(error.to_string()).into(),
        })?;
        if let Some(chain_id) = new
            .recipe
            .chain_id
            .filter(|id| *id != chain.local().settings().chain_id)
        {
            chain
                .write(Write::Cheat(Cheat::SetChainId { chain_id }))
                .await?;
        }
        Ok(())
    }
}
