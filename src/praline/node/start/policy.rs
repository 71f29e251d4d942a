//! Declares a start's config to the cluster; see [`praline_chain::policy`].

use super::Mnemonic;
use crate::{config::Config, node::retry::RETRY_PAUSE, telemetry::Printer};
use praline_chain::{accounts::DEFAULT_MNEMONIC, policy::Declaration};
use praline_consensus::{Consensus, is_initial_member};
use praline_net::Tokio;
use praline_replica::{Replica, api::WriteError};
use praline_types::MemberId;
use std::time::Duration;

/// The pause after a refusal, which lasts until the last member is upgraded or a fork's network responds.
const REFUSAL_PAUSE: Duration = Duration::from_millis(500);

/// Returns what the members of this process declare. The config must have its final accounts.
pub(super) fn declaration(
    config: &Config,
    members: Vec<MemberId>,
    mnemonic: Mnemonic,
) -> Declaration {
    let mut declaration = config.declaration();
    let phrase = config
        .wallet
        .as_ref()
        .map(|wallet| wallet.mnemonic.as_str());
    declaration.has_default_mnemonic =
        mnemonic == Mnemonic::Unnamed && phrase == Some(DEFAULT_MNEMONIC);
    declaration.is_added = !members.iter().copied().any(is_initial_member);
    declaration.members = members;
    for (name, in_file) in &config.replaced_windows {
        declaration.mark_flag(name, in_file.map(|window| window.to_string()).into());
    }
    declaration
}

/// Writes the declaration to the log. If that fails, a task goes on trying until the member stops.
pub(super) async fn share(replica: Replica, consensus: Consensus<Tokio>, printer: Printer) {
    let Err(mut pause) = try_to_share(&replica, &printer).await else {
        return;
    };
    tokio::spawn(async move {
        let retrying = async {
            loop {
                tokio::time::sleep(pause).await;
                match try_to_share(&replica, &printer).await {
                    Ok(()) => return,
                    Err(next) => pause = next,
                }
            }
        };
        tokio::select! {
            () = retrying => {}
            _ = consensus.stopped() => {}
        }
    });
}

/// Makes one attempt. The error is the pause before the next one.
async fn try_to_share(replica: &Replica, printer: &Printer) -> Result<(), Duration> {
    let warnings = Box::pin(replica.share_config()).await.map_err(|error| {
        tracing::debug!(%error, "the log lacks the settings of this config");
        match error {
            WriteError::Unavailable(_) => RETRY_PAUSE,
            WriteError::Rejected(_) => REFUSAL_PAUSE,
        }
    })?;
    for warning in warnings {
        printer.warning(&warning);
    }
    Ok(())
}

/// Returns the config with the accounts and the mining of the cluster, for the banner and the files of keys.
pub(super) fn with_settings_in_force(mut config: Config, replica: &Replica) -> Config {
    // Otherwise the config is the chain's first one, and defines the cluster's digest.
    if config.resumed.is_some() {
        let spec = replica.spec_in_force();
        if spec.accounts.first() != config.chain.accounts.first() {
            config.wallet = None;
        }
        let own = &mut config.chain;
        own.genesis.alloc.extend(spec.genesis.alloc);
        (own.accounts, own.mining, own.genesis.gas_limit) =
            (spec.accounts, spec.mining, spec.genesis.gas_limit);
    }
    config
}
