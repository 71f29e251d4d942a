//! Gives a start the random mnemonic of its chain, and shares what only this member knows of the chain's identity.
//!
//! The chain keeps the phrase of the first `--mnemonic-random`, so backups and all members have it. Each directory has
//! a copy, because the accounts are a part of the config, which comes before the chain.
//!
//! Members in separate processes must agree on the genesis block before they connect. So they begin without the
//! phrase's accounts, agree on a phrase in the log, and add its accounts as a change of the config.
//!
//! *Invariant.* The chain's phrase wins over that of a directory, and both over a new one. A member of an earlier version
//! prevents the agreement, but not the start.

use super::{
    plan::StartPlan,
    settings::{Changes, InitialSpec, resume},
};
use crate::{
    config::{Config, Settings},
    node::{
        NodeError,
        dir::{mnemonic, survey::DirSurvey},
        dump::wait_for_chain,
        retry::RETRY_PAUSE,
    },
    telemetry::Printer,
};
use praline_chain::{
    accounts::{DEFAULT_MNEMONIC, DevAccount},
    appendix::identity::{Identity, RandomAccounts},
    command::Extension,
    policy::KeyKind,
    spec::GenesisAccount,
};
use praline_consensus::Consensus;
use praline_net::Tokio;
use praline_replica::{
    Replica,
    api::{Backend as _, WriteError},
};
use std::sync::Arc;

/// What the user has said about the mnemonic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mnemonic {
    /// The config's phrase applies.
    Named,
    /// The config has the default phrase, which yields to a random one of the chain.
    Unnamed,
    /// The config has a new random phrase, which yields to a random one of the chain.
    Random,
}

impl Mnemonic {
    /// Reads it from a config and the flags that it was made with.
    pub(crate) fn of(config: &Config, settings: &Settings) -> Self {
        match (settings.flag_of("accounts.mnemonic"), phrase_of(config)) {
            (Some("--mnemonic-random" | "--like"), Some(_)) => Self::Random,
            (None, Some(DEFAULT_MNEMONIC)) => Self::Unnamed,
            _ => Self::Named,
        }
    }
}

/// The genesis entries of a phrase's accounts, in order.
type Funds = Vec<Option<GenesisAccount>>;

/// The mnemonic of one start.
#[derive(derive_more::Debug)]
#[debug("Phrase({source:?})")]
pub(super) struct Phrase {
    pub(super) source: Mnemonic,
    /// The accounts that this start proposes, if its phrase is a random one.
    own: Option<Arc<RandomAccounts>>,
    /// Whether the start must hear from the cluster before it knows its accounts.
    is_open: bool,
    /// The funds of the accounts that the config lacks until then.
    withheld: Option<Funds>,
}

impl Phrase {
    /// Gives the config the phrase of the directories, before the start is planned. `siblings` are the directories
    /// beside `own`; `None`: this process runs all members.
    pub(super) fn choose(
        source: Mnemonic,
        config: &mut Config,
        own: &[DirSurvey],
        siblings: Option<&[DirSurvey]>,
    ) -> Result<Self, NodeError> {
        let mut phrase = Self {
            source,
            own: None,
            is_open: false,
            withheld: None,
        };
        if source == Mnemonic::Named {
            return Ok(phrase);
        }
        // A directory beside a used one may be left from another chain.
        let is_new = !own.iter().any(DirSurvey::is_used);
        let siblings_of_new = siblings.filter(|_| is_new).unwrap_or_default();
        for survey in own.iter().chain(siblings_of_new) {
            if let Some(kept) = mnemonic::read(&survey.path)? {
                let funds = take_accounts(config);
                put_accounts(config, &kept, funds)?;
                phrase.own = Some(random_accounts(config));
                return Ok(phrase);
            }
        }
        if source == Mnemonic::Random {
            phrase.own = Some(random_accounts(config));
            phrase.is_open = true;
            phrase.withheld = siblings.map(|_| take_accounts(config));
        }
        Ok(phrase)
    }

    /// Notes whether this is the first start of a member that joins a chain with other accounts than its config has.
    pub(super) fn note_plan(&mut self, plan: &StartPlan) {
        let config = &plan.config;
        let is_added = config.first_rules.is_some() && plan.changes.is_none();
        let is_unknown = self.source == Mnemonic::Unnamed && self.own.is_none();
        self.is_open |= is_added && is_unknown && config.rules().accounts != config.chain.accounts;
    }

    /// Returns whether the accounts may still change.
    pub(super) fn is_open(&self) -> bool {
        self.is_open
    }

    /// Agrees on the phrase with the cluster, and stores it in the directories. If the config lacks its accounts,
    /// returns the config with them, and the changes that add them to the chain.
    pub(super) async fn settle(
        &mut self,
        config: &Config,
        replica: &Replica,
        surveys: &[DirSurvey],
        printer: &Printer,
    ) -> Result<Option<(Config, Option<Changes>)>, NodeError> {
        if self.source == Mnemonic::Named {
            return Ok(None);
        }
        if self.is_open {
            self.agree(replica, surveys, printer).await;
        }
        let kept = replica.local().appendix().random_accounts.clone();
        let Some(random) = kept.or_else(|| self.own.clone()) else {
            return Ok(None);
        };
        for survey in surveys {
            mnemonic::store(&survey.path, &random.mnemonic)?;
        }
        if self.withheld.is_none() && phrase_of(config) == Some(random.mnemonic.as_str()) {
            return Ok(None);
        }
        let mut config = config.clone();
        let withheld = self.withheld.take();
        let funds = withheld.unwrap_or_else(|| take_accounts(&mut config));
        put_accounts(&mut config, &random.mnemonic, funds)?;
        let survey = surveys.first().map(|survey| DirSurvey::read(&survey.path));
        let survey = survey.transpose()?;
        let first = survey.as_ref().and_then(InitialSpec::of);
        let changes = first.map(|first| resume(&mut config, &first)).transpose()?;
        Ok(Some((config, changes)))
    }

    /// Waits until the chain has a phrase, or cannot get one.
    async fn agree(&self, replica: &Replica, surveys: &[DirSurvey], printer: &Printer) {
        let Some(own) = &self.own else {
            // Without a leader the member starts all the same, and finds the phrase at its next start.
            let _ = wait_for_chain(replica).await;
            return;
        };
        loop {
            if let Ok(chain) = replica.read().await {
                if chain.appendix().random_accounts.is_some() {
                    return;
                }
                // A write would end the claim of a member that initializes the chain.
                let claim = chain.startup().claim();
                if claim.is_none_or(|claim| claim.is_stalled(replica.now_ms()))
                    && propose(replica, Identity::Accounts(Arc::clone(own))).await
                {
                    break;
                }
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        let had_accounts = |survey: &DirSurvey| {
            let last = survey.settings.as_ref();
            last.is_some_and(|last| !last.accounts.is_empty())
        };
        if surveys.iter().any(had_accounts) {
            printer.warning(
                "the chain had no random mnemonic: new accounts replace those of its last start, and stay from now on",
            );
        }
    }

    /// Proposes what the chain lacks because a member was outdated. In the background, that is with `consensus`, it
    /// first waits until all members are upgraded, and tries until there is a leader.
    pub(super) async fn share(self, replica: Replica, consensus: Option<Consensus<Tokio>>) {
        if let Some(consensus) = &consensus
            && (self.lacking(&replica).is_empty() || !until_upgraded(consensus.clone()).await)
        {
            return;
        }
        for identity in self.lacking(&replica) {
            while !propose(&replica, identity.clone()).await && consensus.is_some() {
                tokio::time::sleep(RETRY_PAUSE).await;
            }
        }
    }

    /// Returns this start's phrase and the instance id of an earlier version, unless the log has them.
    fn lacking(&self, replica: &Replica) -> Vec<Identity> {
        let chain = replica.local();
        let accounts = (self.own.clone()).filter(|_| chain.appendix().random_accounts.is_none());
        let lacking = [
            accounts.map(Identity::Accounts),
            chain.unshared_instance().map(Identity::Instance),
        ];
        lacking.into_iter().flatten().collect()
    }
}

/// Follows the members' versions until all are upgraded. Returns `false` if this member stops before.
pub(super) async fn until_upgraded(consensus: Consensus<Tokio>) -> bool {
    tokio::select! {
        () = consensus.until_all_are_upgraded() => true,
        _ = consensus.stopped() => false,
    }
}

/// Writes a value to the log. Returns `false` if the write should be repeated.
async fn propose(replica: &Replica, identity: Identity) -> bool {
    match replica
        .submit(Extension::Identity(identity).into(), None)
        .await
    {
        Ok(_) => true,
        Err(WriteError::Rejected(reason)) => {
            tracing::info!(%reason, "cannot share the chain's identity");
            true
        }
        Err(WriteError::Unavailable(_)) => false,
    }
}

fn phrase_of(config: &Config) -> Option<&str> {
    config
        .wallet
        .as_ref()
        .map(|wallet| wallet.mnemonic.as_str())
}

/// Counts the accounts of the config's phrase. They precede the accounts that it lists by their keys.
fn phrase_accounts(config: &Config) -> usize {
    let all = &config.chain.accounts;
    let derived = config.wallet.as_ref().and_then(|wallet| {
        DevAccount::from_any_phrase(&wallet.mnemonic, &wallet.derivation_path, all.len()).ok()
    });
    let pairs = all.iter().zip(derived.unwrap_or_default());
    pairs.take_while(|(own, derived)| *own == derived).count()
}

fn random_accounts(config: &Config) -> Arc<RandomAccounts> {
    Arc::new(RandomAccounts {
        mnemonic: phrase_of(config).unwrap_or_default().to_owned(),
        accounts: config.chain.accounts[..phrase_accounts(config)].to_vec(),
    })
}

/// Removes the accounts of the config's phrase.
fn take_accounts(config: &mut Config) -> Funds {
    let count = phrase_accounts(config);
    let spec = &mut config.chain;
    let taken = spec.accounts.drain(..count);
    let funds = taken.map(|account| {
        config.own_keys.remove_key(account.address);
        spec.genesis.alloc.remove(&account.address)
    });
    funds.collect()
}

/// Gives a config without a phrase's accounts those of `phrase`.
fn put_accounts(config: &mut Config, phrase: &str, funds: Funds) -> Result<(), NodeError> {
    let Some(wallet) = &mut config.wallet else {
        return Ok(());
    };
    let accounts = DevAccount::from_mnemonic(phrase, &wallet.derivation_path, funds.len());
    let mut accounts = accounts.map_err(|error| NodeError::Identity {
        path: mnemonic::MNEMONIC_FILE.into(),
        reason: error.to_string(),
    })?;
    phrase.clone_into(&mut wallet.mnemonic);
    let spec = &mut config.chain;
    for (account, entry) in accounts.iter().zip(funds) {
        let entry = entry.map(|entry| (account.address, entry));
        spec.genesis.alloc.extend(entry);
        config.own_keys.add_key(account.address, KeyKind::Test);
    }
    accounts.append(&mut spec.accounts);
    spec.accounts = accounts;
    Ok(())
}
