//! Gives the members their settings for named chains, and creates the chains of the config that the cluster lacks.

use crate::{
    config::Config,
    node::{NodeError, retry::RETRY_PAUSE},
    telemetry::{Notice, Printer},
};
use futures::future::try_join_all;
use praline_chain::{ForkChoices, catalogue::Recipe};
use praline_replica::{
    Replica,
    api::{Backend as _, WriteError},
    chains::{ChainError, ChainSettings, NewChain},
    upstream::Upstream,
};
use praline_upstream::{Client, Options};
use std::{sync::Arc, time::Duration};

/// The pause before a member tries again to create a chain, if other members may start later.
const FAILURE_PAUSE: Duration = Duration::from_secs(10);

/// Returns the member's own settings. The networks share the timeouts and the cache of `[fork]`, and not its headers, which may be secret.
pub(in crate::node) fn settings(config: &Config) -> ChainSettings {
    let (own, usual) = (&config.chains, ChainSettings::default());
    let options = Options {
        headers: Vec::new(),
        choices: ForkChoices {
            keeps_delegations: config.fork.options.choices.keeps_delegations,
            ..ForkChoices::default()
        },
        ..config.fork.options.clone()
    };
    let networks = own.networks.iter().filter(|_| !config.fork.offline);
    let networks = networks.map(|(name, network)| {
        (
            name.clone(),
            Arc::new(Client::new(network.0.clone(), options.clone())) as Arc<dyn Upstream>,
        )
    });
    ChainSettings {
        networks: networks.collect(),
        idle_ms: (own.idle_seconds).map_or(usual.idle_ms, |seconds| seconds.saturating_mul(1000)),
        ..usual
    }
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
        chains.for_each(|creation| drop(tokio::spawn(creation.until_done())));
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
            if std::mem::replace(&mut known, error.to_string()) != known {
                self.printer.warning(&format!(
                    "{known}; trying again, and another member may create it"
                ));
            }
            tokio::time::sleep(FAILURE_PAUSE).await;
        }
    }
}
