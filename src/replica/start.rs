//! Starts a replica: loads the chain from its archive, creates the applier, and spawns the tasks.

use crate::{
    applier::Applier,
    certificate::collect::Sign,
    chains::ChainSet,
    config::ReplicaConfig,
    contact::Contact,
    environment::Environment,
    fetcher::Fetcher,
    log::ReplicatedLog,
    members::Members,
    pace::Pace,
    producer::{self, WantedFacts},
    read_index::ReadIndex,
    router::{FORWARDED_TOTAL_MAX, Router},
    shared::{EventSink, Shared},
    snapshot::{StartError, StoredChain, load},
    upstream::Upstream,
};
use alloy::primitives::{B256, Bytes};
use futures::future::BoxFuture;
use futures::future::join_all;
use praline_chain::{
    Chain, Positions, archive::Archive, command::Cheat, facts::Certainty, spec::ChainSpec,
};
use praline_consensus::AppliedState;
use praline_types::{ByteBudget, LogIndex};
use std::{
    sync::{Arc, Weak},
    time::Duration,
};

/// A loaded chain, ready for its log.
#[derive(derive_more::Debug)]
#[debug("Prepared(stored: {:?})", stored.position)]
pub struct Prepared {
    pub(super) shared: Arc<Shared>,
    pub(super) spec: Arc<ChainSpec>,
    pub(super) stored: AppliedState,
}

/// Loads the chain from its archive, or creates a new one.
pub fn prepare(
    spec: Arc<ChainSpec>,
    archive: Arc<Archive>,
    events: EventSink,
) -> Result<Prepared, StartError> {
    let chains = ChainSet::new(&archive, Arc::clone(&spec));
    let (shared, stored) = load_or_begin(&spec, archive, events, Some(chains))?;
    Ok(Prepared {
        shared: Arc::new(shared),
        spec,
        stored,
    })
}

/// Does the same for any replicated chain. The main chain has `chains`.
pub(super) fn load_or_begin(
    spec: &Arc<ChainSpec>,
    archive: Arc<Archive>,
    events: EventSink,
    chains: Option<Arc<ChainSet>>,
) -> Result<(Shared, AppliedState), StartError> {
    let (chain, stored, positions) = if let Some(loaded) = load(spec, &archive)? {
        loaded
    } else {
        let (chain, changes) = Chain::genesis(Arc::clone(spec));
        let checkpoint = StoredChain::unapplied(Arc::new(chain.clone()), Positions::default());
        archive.append(&changes, chain.state(), Arc::new(checkpoint))?;
        (chain, AppliedState::default(), Positions::default())
    };
    let mut shared = Shared::new(chain, positions, archive, events);
    shared.chains = chains;
    Ok((shared, stored))
}

/// The chain beside which another one runs, by its router.
#[derive(Clone, Copy)]
pub(super) enum Beside<'a> {
    /// None: this is the main chain.
    Nothing,
    /// This is a branch, which fetches facts through that chain.
    Branch(&'a Arc<Router>),
    /// This is a named chain, whose reads wait for that chain.
    Named(&'a Router),
}

impl Beside<'_> {
    /// Returns the window for the chain's entries, which the main chain creates.
    fn pace(self, create: impl FnOnce() -> Arc<Pace>) -> Option<Arc<Pace>> {
        match self {
            Self::Nothing => Some(create()),
            Self::Branch(_) => None,
            Self::Named(main) => main.pace.clone(),
        }
    }
}

impl Prepared {
    /// Returns the application for the log.
    pub fn applier(&self) -> Applier {
        Applier::new(self.shared.clone(), self.spec.clone(), self.stored.clone())
    }

    /// Returns the position of the stored chain, with the record of the consensus.
    pub fn applied_state(&self) -> &AppliedState {
        &self.stored
    }

    /// Returns the last entry in the loaded chain; `None` for a new one.
    pub fn stored_index(&self) -> Option<LogIndex> {
        self.stored.position.map(|position| position.index)
    }

    /// Returns the chain after the last applied entry.
    pub fn chain(&self) -> Arc<Chain> {
        self.shared.head()
    }

    /// Starts the tasks around a running log.
    pub fn start(
        self,
        config: ReplicaConfig,
        log: Arc<dyn ReplicatedLog>,
        environment: &Arc<dyn Environment>,
    ) -> Replica {
        self.start_beside(config, log, environment, Beside::Nothing)
    }

    /// Starts the main chain, or another one beside it.
    pub(super) fn start_beside(
        self,
        config: ReplicaConfig,
        log: Arc<dyn ReplicatedLog>,
        environment: &Arc<dyn Environment>,
        beside: Beside<'_>,
    ) -> Replica {
        let shared = self.shared;
        let (main, cluster) = match beside {
            Beside::Nothing => (None, None),
            Beside::Branch(main) => (Some(Arc::clone(main)), None),
            Beside::Named(main) => (None, Some(main)),
        };
        let members = Members {
            log: log.clone(),
            environment: environment.clone(),
            timeout_ms: config.timeout_ms,
            configured: config.membership(),
        };
        let mut environment = Arc::clone(environment);
        if config.members.len() > 1 && cluster.is_none() {
            let contact;
            (contact, environment) = Contact::start(members.clone());
            shared.contact.get_or_init(|| contact);
        }
        let environment = &environment;
        let pace =
            beside.pace(|| Pace::new(&log, environment, config.timeout_ms / producer::BUILD_SHARE));
        let (submissions, wanted) = producer::start(
            log.clone(),
            environment,
            shared.clone(),
            &config,
            pace.clone(),
        );
        let own = || {
            ReadIndex::start(
                log.clone(),
                environment,
                shared.clone(),
                members.clone(),
                config.timeout_ms,
            )
        };
        let read_index = cluster.map_or_else(own, |main| main.read_index.clone());
        let parent = main.as_ref().map(|main| &main.fetcher);
        let fetcher = Fetcher::new(parent, &log, shared.clone(), environment.clone());
        let router = Router {
            pace,
            fetcher,
            log: log.clone(),
            environment: environment.clone(),
            shared: shared.clone(),
            submissions,
            read_index: read_index.clone(),
            members: members.clone(),
            timeout_ms: config.timeout_ms,
            limits: Arc::clone(&config.limits),
            certifier: Arc::default(),
            forwarded: cluster.map_or_else(
                || ByteBudget::new(FORWARDED_TOTAL_MAX),
                |main| main.forwarded.clone(),
            ),
            main,
        };
        let inner = Arc::new(Inner {
            config,
            members,
            log,
            environment: environment.clone(),
            shared,
            read_index,
            router,
        });
        environment.spawn(Box::pin(request_facts(Arc::downgrade(&inner), wanted)));
        Replica(inner)
    }
}

/// Fetches facts that pooled transactions lack. After a failure, the lists are tried one at a time
/// and in turn. The reference is weak, because a killed member must release its files.
async fn request_facts(weak: Weak<Inner>, mut wanted: WantedFacts) {
    let mut has_failed = false;
    while let Some(mut lists) = wanted.all().await {
        let Some(member) = weak.upgrade() else {
            return;
        };
        if has_failed {
            lists.truncate(1);
        }
        let fetches = lists.iter().map(async |keys| {
            let fetched = member
                .router
                .fetch_facts(keys.clone(), Certainty::Exact)
                .await;
            match fetched {
                Ok(()) => wanted.remove(keys),
                Err(_) => wanted.postpone(keys),
            }
            fetched.err()
        });
        let Some(error) = join_all(fetches).await.into_iter().flatten().next() else {
            has_failed = false;
            member.router.fetch_for_pool();
            continue;
        };

        if std::mem::replace(&mut has_failed, true) {
            tracing::debug!(%error, "transactions still wait");
        } else {
            tracing::warn!(%error, "cannot fetch values of the live network; transactions stay in the pool");
        }
        member.router.give_up_chaos(&error).await;
        let pause = member.environment.sleep(FACTS_PAUSE);
        drop(member);
        pause.await;
        // The transaction may have come into the pool during the pause.
        let member = weak.upgrade();
        if member.is_some_and(|member| member.shared.head().pool().is_empty()) {
            wanted.clear();
        }
    }
}

/// A running member: its chain, its log and its interface.
#[derive(Clone, Debug)]
pub struct Replica(pub(super) Arc<Inner>);

#[derive(Debug)]
pub(super) struct Inner {
    pub(super) config: ReplicaConfig,
    pub(super) members: Members,
    pub(super) log: Arc<dyn ReplicatedLog>,
    pub(super) environment: Arc<dyn Environment>,
    pub(super) shared: Arc<Shared>,
    pub(super) read_index: ReadIndex,
    pub(super) router: Router,
}

impl Drop for Inner {
    fn drop(&mut self) {
        if let Some(chains) = &self.shared.chains {
            chains.stop();
        }
    }
}

impl Replica {
    /// Serves a peer's request.
    pub fn serve_peer(&self, request: Bytes) -> BoxFuture<'static, Bytes> {
        let inner = self.0.clone();
        Box::pin(async move { inner.router.serve(&request).await })
    }

    /// Returns whether clients of this node wait for the outcome of a write.
    pub fn has_pending_writes(&self) -> bool {
        !self.0.shared.outcomes.is_empty()
    }

    /// Sets the key for signing certificates, once.
    pub fn set_key(&self, cluster_id: B256, sign: Sign) {
        self.0.router.certifier.set_key(cluster_id, sign);
    }

    /// Sets the key for signing certificates and the connection to the upstream network, once.
    pub fn set_key_and_upstream(
        &self,
        (cluster_id, sign): (B256, Sign),
        upstream: Arc<dyn Upstream>,
    ) {
        self.set_key(cluster_id, sign);
        self.set_upstream(upstream);
    }

    /// Sets the client of the upstream network from which the chain may fork, once.
    pub fn set_upstream(&self, upstream: Arc<dyn Upstream>) {
        // A second call has no effect.
        let _ = self.0.router.fetcher.own.set(upstream);
    }

    /// Sets the cheats that change the chain's initial settings to those of the config, once. They follow each reset
    /// while this node leads, and each fork that a client requests from this node. They must be idempotent.
    pub fn set_after_reset(&self, cheats: Vec<Cheat>) {
        self.change_policy(|sources| {
            sources.after_reset.get_or_insert(cheats);
        });
    }

    /// Sets how much history the cluster keeps while this node leads, once.
    pub fn set_keep_history(&self, keep: praline_chain::pruning::KeepHistory) {
        self.change_policy(|sources| sources.keep = sources.keep.or(Some(keep)));
    }

    /// Joins the members of this process, once. They then share equal states, and read without a change of task.
    pub fn join(&self, siblings: &crate::Siblings) {
        let shared = &self.0.shared;
        siblings.insert(self.0.config.id, &shared.archive);
        // A second call has no effect.
        let _ = shared.siblings.set(siblings.clone());
    }

    /// Lets requests fail at once with this reason; `None`: they wait for a leader.
    pub fn set_outage(&self, outage: Option<String>) {
        self.0.shared.set_outage(outage);
    }

    /// Pauses interval mining while a fork, an import or a dump initializes the chain: a block between two parts would
    /// make the rest fail.
    pub fn set_filling(&self, is_initializing: bool) {
        self.0.shared.set_initializing(is_initializing);
    }
}

/// The pause before the facts of pooled transactions are requested again.
const FACTS_PAUSE: Duration = Duration::from_secs(1);
/// The pause before the chain is copied again, if the applier was changing it.
pub(super) const COPY_PAUSE: Duration = Duration::from_millis(1);
