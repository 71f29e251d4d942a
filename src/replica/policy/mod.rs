//! Gives each chain of a member the settings that are in force; see [`praline_chain::policy`].
//!
//! These are the settings in the log, with the edits of this member's config on top until the log has them, too. So a
//! member that leads at once after a restart follows its config.

mod in_force;

use crate::config::ChainSettings;
pub(crate) use in_force::InForce;
use parking_lot::Mutex;
use praline_chain::{
    Chain,
    command::Cheat,
    policy::{Declaration, Keys, Policy},
    pruning::KeepHistory,
    spec::ChainSpec,
};
use std::sync::Arc;

/// What the settings in force follow from.
#[derive(derive_more::Debug)]
#[debug("Sources({logged:?}, {own:?})")]
pub(crate) struct Sources {
    /// The initial spec of the main chain.
    first: Arc<ChainSpec>,
    logged: Arc<Policy>,
    has_random_mnemonic: bool,
    pub(crate) own: Option<Declaration>,
    /// The keys of a node without peers, which stay out of its log.
    pub(crate) private_keys: Option<Keys>,
    /// See [`MemberSettings::keep`](crate::MemberSettings::keep).
    pub(crate) keep: Option<KeepHistory>,
    /// See [`MemberSettings::locked_accounts`](crate::MemberSettings::locked_accounts).
    pub(crate) locked_accounts: Vec<usize>,
    /// The member's own settings for named chains, and the defaults of the cluster's.
    pub(crate) chains: ChainSettings,
}

#[derive(Debug)]
struct State {
    sources: Sources,
    /// `None` after a change of the sources.
    in_force: Option<Arc<InForce>>,
}

/// A chain's view of the cluster's settings.
#[derive(Clone, Debug)]
pub(crate) struct ChainPolicy {
    cluster: Arc<Mutex<State>>,
    /// `None` for the main chain and its branches.
    name: Option<Arc<str>>,
}

impl ChainPolicy {
    pub(crate) fn of_main(chain: &Chain) -> Self {
        let sources = Sources {
            first: Arc::clone(chain.configured_spec()),
            logged: Arc::clone(chain.policy()),
            has_random_mnemonic: chain.appendix().random_accounts.is_some(),
            own: None,
            private_keys: None,
            keep: None,
            locked_accounts: Vec::new(),
            chains: ChainSettings::default(),
        };
        Self {
            cluster: Arc::new(Mutex::new(State {
                sources,
                in_force: None,
            })),
            name: None,
        }
    }

    pub(crate) fn for_named(&self, name: &str) -> Self {
        Self {
            cluster: Arc::clone(&self.cluster),
            name: Some(name.into()),
        }
    }

    pub(crate) fn chain_name(&self) -> Option<&str> {
        self.name.as_deref()
    }

    pub(crate) fn change(&self, change: impl FnOnce(&mut Sources)) {
        let mut state = self.cluster.lock();
        change(&mut state.sources);
        state.in_force = None;
    }

    /// Takes the settings of the main chain's new head.
    pub(crate) fn follow(&self, main: &Chain) {
        self.change(|sources| {
            sources.logged = Arc::clone(main.policy());
            sources.has_random_mnemonic = main.appendix().random_accounts.is_some();
        });
    }

    pub(crate) fn in_force(&self) -> Arc<InForce> {
        let State { sources, in_force } = &mut *self.cluster.lock();
        Arc::clone(in_force.get_or_insert_with(|| Arc::new(InForce::of(sources))))
    }

    /// Returns whether this is a named chain that no config names. Such a chain sleeps, and has a limit of size.
    pub(crate) fn is_on_demand(&self) -> bool {
        self.chain_name()
            .is_some_and(|name| !self.in_force().chains.configured.contains_key(name))
    }

    pub(crate) fn kept_history(&self) -> KeepHistory {
        let in_force = self.in_force();
        let own = self
            .chain_name()
            .and_then(|name| *in_force.chains.configured.get(name)?);
        own.unwrap_or(in_force.keep)
    }

    /// Returns the cheats that follow a reset. A named chain keeps the id and the interval of its
    /// recipe. If that is the main chain's interval, it takes the main chain's automine, too.
    pub(crate) fn after_reset(&self, chain: &Chain) -> Vec<Cheat> {
        let is_of_recipe = |cheat: &Cheat| {
            matches!(
                cheat,
                Cheat::SetChainId { .. }
                    | Cheat::SetAutomine { .. }
                    | Cheat::SetIntervalMining { .. }
                    | Cheat::SetMixedMining { .. }
            )
        };
        let in_force = self.in_force();
        let mut cheats = in_force.after_reset.clone();
        if self.name.is_some() {
            cheats.retain(|cheat| !is_of_recipe(cheat));
            let main = &in_force.asked.mining;
            let interval_ms = chain.configured_spec().mining.interval_ms;
            if main.automine && interval_ms > 0 && interval_ms == main.interval_ms {
                cheats.push(Cheat::SetMixedMining { interval_ms });
            }
        }
        cheats
    }
}
