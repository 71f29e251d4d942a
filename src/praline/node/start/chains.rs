//! Connects the networks of named chains, and creates the chains of the config that the cluster
//! lacks.

use super::{lost_by_state, settings::Difference};
use crate::{
    config::Config,
    node::{NodeError, dir::survey::DirSurvey, nodes::Shared, retry::RETRY_PAUSE},
    telemetry::{Notice, Printer},
};
use futures::future::try_join_all;
use praline_chain::{ForkChoices, catalogue::Recipe, spec::Hardfork};
use praline_replica::{
    Replica,
    api::{Backend as _, WriteError},
    chains::{ChainError, ChainSummary, NewChain},
    upstream::Upstream,
};
use praline_upstream::{Client, Options};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The pause before a member tries again to create a chain, if other members may start later.
const FAILURE_PAUSE: Duration = Duration::from_secs(10);

/// The last format of directories that did not record which chains have the default `ttl`, and
/// that default.
const UNMARKED_TTL_FORMAT: u32 = 5;
const UNMARKED_TTL_MS: u64 = 7 * 86_400_000;

pub(super) const NAMED_CHAINS: &str = "named chains";
pub(super) const BASELINE: &str = "a baseline";

/// Returns the networks that chains may fork. They share the timeouts and the cache of `[fork]`,
/// and not its headers, which may be secret.
pub(super) fn networks(config: &Config) -> BTreeMap<String, Arc<dyn Upstream>> {
    if config.fork.offline {
        return BTreeMap::new();
    }
    let options = Options {
        headers: Vec::new(),
        choices: ForkChoices {
            keeps_chain_id: config.fork.options.choices.keeps_chain_id,
            keeps_delegations: config.fork.options.choices.keeps_delegations,
            ..ForkChoices::default()
        },
        ..config.fork.options.clone()
    };
    let networks = config.chains.networks.iter().map(|(name, network)| {
        (
            name.clone(),
            Arc::new(Client::new(network.0.clone(), options.clone())) as Arc<dyn Upstream>,
        )
    });
    networks.collect()
}

/// Refuses a config that names another fork, block, chain id or hardfork for a stored chain, and
/// what `--state` would lose of a restored chain.
pub(super) fn check_stored(
    shared: &Shared,
    replica: &Replica,
    surveys: &[DirSurvey],
) -> Result<(), NodeError> {
    let config = &shared.config;
    let main = replica.local();
    let has_chains = main.catalogue().iter().next().is_some();
    for (is_present, lost) in [
        (has_chains, NAMED_CHAINS),
        (main.baseline().is_some(), BASELINE),
    ] {
        if is_present && let Some(error) = lost_by_state(config, shared.root.as_ref(), lost) {
            return Err(error);
        }
    }

    // The config of an earlier version may have differed for a long time, with only a warning.
    let is_recorded = surveys.iter().any(|survey| survey.first_start.is_some());
    let (true, Some(chains)) = (is_recorded, replica.chains()) else {
        return Ok(());
    };
    for (name, configured) in &config.chains.configured {
        if let Ok(stored) = chains.summary(name)
            && let Some(Difference { what, made, asked }) =
                difference(&configured.recipe, &stored, config)
        {
            return Err(NodeError::OtherNamedChain {
                name: name.clone(),
                config: config.asker(),
                what,
                made,
                asked,
            });
        }
    }
    Ok(())
}

/// Names a value of a recipe that a chain has neither now nor had at its creation.
fn difference(asked: &Recipe, stored: &ChainSummary, config: &Config) -> Option<Difference> {
    fn text(value: Option<impl ToString>) -> String {
        value.map_or_else(|| "none".to_owned(), |value| value.to_string())
    }
    let made = &stored.listing.recipe;
    let chain_id = asked.chain_id.or_else(|| switched_chain_id(stored, config));
    let hardfork = match made.network {
        Some(_) => made.hardfork,
        None => Some(stored.listing.spec(&config.rules()).genesis_rules().fork),
    };
    let (what, made, asked) = if asked.network != made.network {
        (
            "the network",
            text(made.network.as_ref()),
            text(asked.network.as_ref()),
        )
    } else if ![None, made.block, stored.fork_block].contains(&asked.block) {
        (
            "the fork block",
            text(made.block.or(stored.fork_block)),
            text(asked.block),
        )
    } else if ![None, made.chain_id, Some(stored.chain_id)].contains(&chain_id) {
        ("chain id", stored.chain_id.to_string(), text(chain_id))
    } else if ![None, hardfork].contains(&asked.hardfork) {
        let made = hardfork.map_or("of its network", Hardfork::name);
        (
            "the hardfork",
            made.to_owned(),
            text(asked.hardfork.map(Hardfork::name)),
        )
    } else {
        return None;
    };
    Some(Difference { what, made, asked })
}

/// Returns the network's id if `--fork-keep-chain-id` asks for it, and the fork has the id that it
/// gets without that flag.
fn switched_chain_id(stored: &ChainSummary, config: &Config) -> Option<u64> {
    let is_asked =
        config.is_written("fork", "keep_chain_id") && config.fork.options.choices.keeps_chain_id;
    let recipe = &stored.listing.recipe;
    if !is_asked || recipe.network.is_none() || recipe.chain_id.is_some() {
        return None;
    }
    let own = config.chain.chain_id.to_string();
    let network = stored.fork_chain_id?;
    (stored.chain_id.to_string() == format!("{own}{network}")).then_some(network)
}

/// Keeps the chains of version 0.4.0 from expiring by its default.
pub(super) fn end_old_expiry(config: &Config, replica: &Replica, surveys: &[DirSurvey]) {
    let mut identities = surveys.iter().filter_map(|survey| survey.identity);
    let is_old = identities.any(|identity| identity.format <= UNMARKED_TTL_FORMAT);
    let (true, None, Some(chains)) = (is_old, config.chains.ttl_seconds, replica.chains()) else {
        return;
    };
    let catalogue = Arc::clone(replica.local().catalogue());
    // The other members may start later.
    tokio::spawn(async move {
        for (_, listing) in catalogue.iter() {
            while listing.ttl_ms == UNMARKED_TTL_MS
                && let Err(ChainError::Write(_)) = chains.set_ttl(&listing.name, 0).await
            {
                tokio::time::sleep(FAILURE_PAUSE).await;
            }
        }
    });
}

/// Creates the chains of the config. A member that is alone in its process does that in the background, because the
/// others may start later.
pub(super) async fn create(
    config: &Config,
    replica: &Replica,
    is_alone: bool,
    printer: &Printer,
) -> Result<(), NodeError> {
    let chains = config
        .chains
        .configured
        .iter()
        .map(|(name, chain)| Creation {
            name: name.clone(),
            recipe: chain.recipe.clone(),
            replica: replica.clone(),
            printer: printer.clone(),
        });
    if is_alone {
        for creation in chains {
            creation.set_awaited(true);
            tokio::spawn(creation.until_done());
        }
    } else if chains.len() > 0 {
        let _notice = Notice::start(printer, "Creating the named chains".to_owned());
        try_join_all(chains.map(|creation| async move { creation.run().await })).await?;
    }
    Ok(())
}

struct Creation {
    name: String,
    recipe: Recipe,
    replica: Replica,
    printer: Printer,
}

impl Creation {
    async fn run(&self) -> Result<(), NodeError> {
        let Some(chains) = self.replica.chains() else {
            return Ok(());
        };
        loop {
            let new = NewChain {
                name: self.name.clone(),
                recipe: self.recipe.clone(),
                ttl_ms: Some(0),
                copied: None,
            };
            let error = match chains.create(new).await {
                // It mines at intervals only while it is open.
                Ok(()) => chains.open(&self.name).await.err(),
                Err(ChainError::Refused(_)) if chains.find(&self.name).is_ok() => {
                    self.printer.warning(&format!(
                        "the chain `{}` was created with other settings, and continues with them",
                        self.name
                    ));
                    chains.open(&self.name).await.err()
                }
                Err(error) => Some(error),
            };
            match error {
                None => return Ok(()),
                Some(ChainError::Write(WriteError::Unavailable(_))) => {
                    tokio::time::sleep(RETRY_PAUSE).await;
                }
                Some(error) => {
                    return Err(NodeError::Start {
                        member: format!("the chain `{}`", self.name),
                        source: error.into(),
                    });
                }
            }
        }
    }

    async fn until_done(self) {
        let mut known = String::new();
        while let Err(error) = self.run().await {
            // A fork whose network is down must not keep clients from the other chains.
            self.set_awaited(false);
            if std::mem::replace(&mut known, error.to_string()) != known {
                self.printer.warning(&format!(
                    "{known}; trying again, and another member may create it"
                ));
            }
            tokio::time::sleep(FAILURE_PAUSE).await;
        }
        self.set_awaited(false);
    }

    fn set_awaited(&self, is_awaited: bool) {
        if let Some(chains) = self.replica.chains() {
            chains.set_awaited(&self.name, is_awaited);
        }
    }
}
