//! Starts a replica: loads the chain from its archive, creates the applier, and spawns the tasks.

use crate::{
    applier::Applier,
    certificate::collect::Certifier,
    chains::ChainSet,
    config::MemberSettings,
    contact::Contact,
    environment::Environment,
    fetcher::Fetcher,
    log::ReplicatedLog,
    members::Members,
    pace::Pace,
    parts::MemberParts,
    producer::{self, WantedFacts},
    read_index::ReadIndex,
    router::{FORWARDED_TOTAL_MAX, Router},
    shared::{EventSink, Shared},
    snapshot::{StartError, StoredChain, load},
};
use alloy::primitives::Bytes;
use futures::future::BoxFuture;
use futures::future::join_all;
use praline_chain::{Chain, Positions, archive::Archive, facts::Certainty, spec::ChainSpec};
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
    pub(crate) fn start(
        self,
        config: Arc<MemberSettings>,
        log: Arc<dyn ReplicatedLog>,
        parts: MemberParts,
    ) -> Replica {
        self.start_beside(config, log, parts, Beside::Nothing)
    }

    /// Starts the main chain, or another one beside it.
    pub(super) fn start_beside(
        self,
        config: Arc<MemberSettings>,
        log: Arc<dyn ReplicatedLog>,
        parts: MemberParts,
        beside: Beside<'_>,
    ) -> Replica {
        let shared = self.shared;
        if let Some(siblings) = parts.siblings {
            siblings.insert(config.id, &shared);
            shared.siblings.get_or_init(|| siblings);
        }
        let (main, cluster) = match beside {
            Beside::Nothing => (None, None),
            Beside::Branch(main) => (Some(Arc::clone(main)), None),
            Beside::Named(main) => (None, Some(main)),
        };
        let members = Members {
            log: log.clone(),
            environment: parts.environment,
            timeout_ms: config.timeout_ms,
            configured: config.membership(),
        };
        let environment = &match cluster {
            None if config.members.len() > 1 => {
                let (contact, environment) = Contact::start(members.clone());
                shared.contact.get_or_init(|| contact);
                environment
            }
            _ => members.environment.clone(),
        };
        let pace =
            beside.pace(|| Pace::new(&log, environment, config.timeout_ms / producer::BUILD_SHARE));
        let (submissions, wanted) = producer::start(
            log.clone(),
            environment,
            shared.clone(),
            &config,
            pace.clone(),
        );
        let own = || ReadIndex::start(environment, shared.clone(), members.clone());
        let read_index = cluster.map_or_else(own, |main| main.read_index.clone());
        let parent = main.as_ref().map(|main| &main.fetcher);
        let fetcher = Fetcher::new(
            parts.upstream,
            parent,
            &log,
            shared.clone(),
            environment.clone(),
        );
        let router = Router {
            pace,
            fetcher,
            log,
            environment: environment.clone(),
            shared,
            submissions,
            read_index,
            members,
            timeout_ms: config.timeout_ms,
            limits: Arc::clone(&config.limits),
            certifier: Arc::new(Certifier::new(config.config_id, parts.sign)),
            networks: Arc::new(parts.networks),
            forwarded: cluster.map_or_else(
                || ByteBudget::new(FORWARDED_TOTAL_MAX),
                |main| main.forwarded.clone(),
            ),
            main,
        };
        let inner = Arc::new(Inner::new(config, router));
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
    pub(super) config: Arc<MemberSettings>,
    pub(super) members: Members,
    pub(super) log: Arc<dyn ReplicatedLog>,
    pub(super) environment: Arc<dyn Environment>,
    pub(super) shared: Arc<Shared>,
    pub(super) read_index: ReadIndex,
    pub(super) router: Router,
}

impl Inner {
    fn new(config: Arc<MemberSettings>, router: Router) -> Self {
        Self {
            config,
            members: router.members.clone(),
            log: router.log.clone(),
            environment: router.environment.clone(),
            shared: router.shared.clone(),
            read_index: router.read_index.clone(),
            router,
        }
    }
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
