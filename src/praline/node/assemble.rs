//! Assembles a native member.

pub(crate) use super::member::Member;

use super::{
    DataLocation, NodeError, Output,
    clock::SystemEnvironment,
    dir::{
        data_dir::{add_key, write_divergence},
        identity::DirRecord,
    },
    engine::within,
    flusher::Flusher,
    listeners::Listeners,
    member::{EVENTS_MAX, ShownEvents},
    metrics::NodeCollector,
    no_peers::NoPeers,
    output::NodeOutput,
    rpc_config::rpc_config,
    storage::NodeStorage,
    watch::watch_failures,
};
use crate::{
    config::{Config, MemberConfig},
    telemetry::Printer,
};
use alloy::primitives::B512;
use ed25519_dalek::Signer as _;
use parking_lot::Mutex;
use praline_consensus::{
    BACKUP_SUPERSEDED, ClusterId, ClusterRecord as _, Transport, Workers, member_in, screened,
};
use praline_net::{Executor, LocalPeers, Net, NetConfig, TaskGroup, Tokio};
use praline_replica::{
    EventSink, MemberParts, MemberSettings, MembersChange, Prepared, Siblings, Sign,
    api::ChainEvent,
    assemble::{AssembleError, ConsensusSetup, OpenedMember},
    environment::Environment,
    faults::{Control, Faults, FaultyTransport},
    upstream::Upstream,
};
use praline_types::MemberId;
use std::{collections::BTreeMap, path::Path, sync::Arc};
use tokio::{
    runtime::Handle,
    sync::{broadcast, oneshot},
};

/// The parts that the members of one process share.
#[derive(Clone, Copy, derive_more::Debug)]
#[debug("Process(local_peers: {:?})", local_peers)]
pub(crate) struct Process<'a> {
    /// The members' direct connections.
    pub(crate) local_peers: &'a LocalPeers,
    /// The runtime of the consensus and the connections; `None`: the common one.
    pub(crate) engine: Option<&'a Handle>,
    /// The printer.
    pub(crate) printer: &'a Printer,
    /// The selected output.
    pub(crate) output: Output,
    /// The connection to the upstream network from which the chain may fork.
    pub(crate) upstream: &'a Arc<dyn Upstream>,
    /// The networks that named chains may fork.
    pub(crate) networks: &'a BTreeMap<String, Arc<dyn Upstream>>,
    /// The reason for which the members create no named chains, if there is one.
    pub(crate) chains_refusal: Option<&'a str>,
    /// The same for baselines.
    pub(crate) baseline_refusal: Option<&'a str>,
    /// The members that share their work.
    pub(crate) siblings: &'a Siblings,
}

/// Starts a member: storage, peers, consensus and replica, in this order. [`Member::serve`] starts
/// to serve clients. `cluster` is the id of a cluster with all members in this process. The
/// listeners must be bound and `data` must be locked.
pub(super) async fn assemble(
    config: &Config,
    member: MemberId,
    (data, cluster): (DataLocation, Option<ClusterId>),
    listeners: Listeners,
    process: Process<'_>,
    engine_tasks: TaskGroup,
) -> Result<Member, NodeError> {
    let me = find(config, member)?;
    let name = me.member.name.clone();
    let failed = |source: StartFailure| NodeError::Start {
        member: name.clone(),
        source,
    };
    let events = broadcast::Sender::new(EVENTS_MAX);
    let shown_events = ShownEvents::default();
    let siblings = config.shares_work().then_some(process.siblings);
    let opened = OpenedMember::open(
        Arc::new(settings_at(config, member, &data, process)),
        Arc::new(NodeStorage::new(&data)),
        event_sink(&events, &shown_events, data.path()),
        siblings,
    );
    let opened = opened.await.map_err(|error| refused(&name, error))?;
    check_key(config, me, &data, opened.prepared())?;
    let record = Arc::new(DirRecord::new(&data, cluster)?);
    let known = record.cluster().filter(|_| opened.is_member());
    let net = start_net(config, me, listeners.peer, process, known).map_err(failed)?;
    record.connect(net.as_ref());
    let group = assign_threads(&opened, process.engine);
    let environment: Arc<dyn Environment> = Arc::new(SystemEnvironment::new(group.clone())?);
    let (killed, faults, transport) = start_transport(config, member, net.as_ref(), &environment);
    let setup = ConsensusSetup {
        transport,
        cluster: record,
        workers: workers(process.engine),
    };
    let starting = praline_native::start_consensus(opened, setup);
    let raft_tasks = group.as_ref().unwrap_or(&engine_tasks);
    let started = within(process.engine, raft_tasks, starting).await;
    let started = started.map_err(|error| failed(error.into()))?;
    let parts = MemberParts {
        environment,
        sign: Some(signer(config, me).map_err(failed)?),
        upstream: Some(Arc::clone(process.upstream)),
        networks: process.networks.clone(),
        siblings: siblings.cloned(),
    };
    let on_change = Box::new(connection_updates(faults.clone(), net.clone()));
    let running = praline_native::start_replica(started, parts, on_change);
    let (replica, consensus) = (running.replica, running.consensus);

    let (flusher, flush_failure) =
        Flusher::start(running.archive).map_err(|error| failed(Box::new(error)))?;
    let output = NodeOutput::new(config, &name, process.printer, process.output);
    let mut rpc = rpc_config(config, me, (listeners.rpc, listeners.more_rpc), &output);
    rpc.faults = faults;
    rpc.dir = data.path().map(ToOwned::to_owned);
    let collector = NodeCollector::start(consensus.clone(), net.clone());
    rpc.collectors = vec![Box::new(collector)];
    let failure = watch_failures(consensus.clone(), flush_failure, data.path());
    Ok(Member {
        name,
        replica,
        rpc_config: Some(rpc),
        rpc: None,
        consensus,
        net,
        log: running.log,
        write_tasks: group.unwrap_or_default(),
        flusher,
        events,
        shown_events,
        failure: Some(failure),
        killed: Some(killed),
        data,
    })
}

/// Returns a member's settings, with what its named chains need to know of the store and the
/// process.
fn settings_at(
    config: &Config,
    member: MemberId,
    data: &DataLocation,
    process: Process<'_>,
) -> MemberSettings {
    let mut settings = config.member_settings(member);
    settings.baseline_refusal = process.baseline_refusal.map(str::to_owned);
    if let Some(chains) = &mut settings.chains {
        chains.is_store_in_memory = data.path().is_none();
        chains.refusal = process.chains_refusal.map(str::to_owned);
    }
    settings
}

/// Returns a function that updates fault injection and the network after a change of the members.
fn connection_updates(
    faults: Option<Arc<Control>>,
    net: Option<Net>,
) -> impl Fn(MembersChange) + Send + Sync + 'static {
    move |change| {
        if let Some(faults) = &faults {
            faults.set_members(change.members);
        }
        if let Some(net) = &net {
            net.set_members(&change.connected);
        }
    }
}

/// Starts the transport to the peers, with fault injection if the config allows it. The receiver resolves when a client
/// kills this member.
fn start_transport(
    config: &Config,
    member: MemberId,
    net: Option<&Net>,
    environment: &Arc<dyn Environment>,
) -> (
    oneshot::Receiver<()>,
    Option<Arc<Control>>,
    Arc<dyn Transport>,
) {
    let transport: Arc<dyn Transport> = match net {
        Some(net) => screened::<Tokio>(Arc::new(net.clone()), config.membership()),
        None => Arc::new(NoPeers),
    };
    let (killed, faults) = start_faults(config, member, &transport, environment);
    let transport = faults.as_ref().map_or(transport.clone(), |control| {
        Arc::new(FaultyTransport::new(transport, control.faults().clone()))
    });
    (killed, faults, transport)
}

fn find(config: &Config, member: MemberId) -> Result<&MemberConfig, NodeError> {
    let names = || {
        config
            .members
            .iter()
            .map(|config| config.member.name.as_str())
    };
    config
        .member(member)
        .ok_or_else(|| NodeError::UnknownMember {
            config: config.name(),
            name: member.to_string(),
            names: names().collect::<Vec<_>>().join(", "),
        })
}

type StartFailure = Box<dyn std::error::Error + Send + Sync>;

/// Returns the function that publishes changes of the chain. A divergence is stored in `dir`.
fn event_sink(
    events: &broadcast::Sender<ChainEvent>,
    shown: &ShownEvents,
    dir: Option<&Path>,
) -> EventSink {
    let (sender, shown) = (events.clone(), Arc::clone(shown));
    let dir = dir.map(Path::to_owned);
    Box::new(move |event| {
        if let (ChainEvent::Diverged(divergence), Some(dir)) = (&event, &dir) {
            write_divergence(divergence, dir);
        }
        if let Some(shown) = shown.get() {
            shown.publish(event.clone());
        }
        // There may be no subscribers.
        let _ = sender.send(event);
    })
}

/// Starts fault injection if the config allows it. The receiver resolves when a client kills this member.
fn start_faults(
    config: &Config,
    member: MemberId,
    transport: &Arc<dyn Transport>,
    environment: &Arc<dyn Environment>,
) -> (oneshot::Receiver<()>, Option<Arc<Control>>) {
    let (kill, killed) = oneshot::channel();
    let kill = Mutex::new(Some(kill));
    let on_kill = move || {
        let kill = kill.lock().take();
        if let Some(kill) = kill {
            // The node may be stopping already.
            let _ = kill.send(());
        }
    };
    let control = config.server.allow_faults.then(|| {
        Control::start(
            member,
            config.membership(),
            Arc::clone(transport),
            Faults::new(Arc::clone(environment)),
            Arc::new(on_kill),
        )
    });
    (killed, control)
}

/// Returns a function that signs with the member's identity key, so that the replica never holds the key.
fn signer(config: &Config, me: &MemberConfig) -> Result<Sign, StartFailure> {
    let key = config.secret_key(me)?;
    Ok(Arc::new(move |bytes| B512::new(key.sign(bytes).to_bytes())))
}

fn start_net(
    config: &Config,
    me: &MemberConfig,
    listener: Option<std::net::TcpListener>,
    process: Process<'_>,
    cluster: Option<ClusterId>,
) -> Result<Option<Net>, StartFailure> {
    let Some(listener) = listener else {
        return Ok(None);
    };
    let workers = process
        .engine
        .map(|_| Arc::new(Handle::current()) as Arc<dyn Executor>);
    let _entered = process.engine.map(Handle::enter);
    let listener = praline_net::Listener::from_std(listener)?;
    let net = praline_net::start(
        listener,
        NetConfig {
            id: me.id,
            identity: config.secret_key(me)?,
            config_digest: config.cluster_id().0,
            cluster,
            members: config.membership(),
            message_limit_bytes: praline_net::MESSAGE_LIMIT_BYTES,
            local_peers: process.local_peers.clone(),
            workers,
        },
    )?;
    Ok(Some(net))
}

/// Returns the error for storage that cannot be opened.
fn refused(member: &str, error: AssembleError) -> NodeError {
    let member = member.to_owned();
    match error {
        AssembleError::BackupSuperseded => NodeError::Stopped {
            member,
            reason: BACKUP_SUPERSEDED.to_owned(),
        },
        error => NodeError::Start {
            member,
            source: error.into(),
        },
    }
}

/// Refuses data of a member with the same id and another key, and otherwise stores the key.
fn check_key(
    config: &Config,
    me: &MemberConfig,
    data: &DataLocation,
    prepared: &Prepared,
) -> Result<(), NodeError> {
    match (
        data.path(),
        member_in(&prepared.applied_state().record, me.id),
    ) {
        (Some(path), Some(known)) if known.public_key != me.member.public_key => {
            Err(NodeError::OtherKey {
                path: path.to_owned(),
                config: config.name(),
                known: known.public_key,
                given: me.member.public_key,
            })
        }
        (Some(path), _) => add_key(path, me.member.public_key),
        (None, _) => Ok(()),
    }
}

/// Keeps syncs off the thread of the consensus. Without that thread, returns the group for the tasks of a write.
fn assign_threads(opened: &OpenedMember<Tokio>, engine: Option<&Handle>) -> Option<TaskGroup> {
    if let Some(log) = engine.and(opened.log()) {
        log.write_on_own_thread();
    }
    engine.is_none().then(TaskGroup::default)
}

/// Returns the threads for other work, if the consensus has its own.
fn workers(engine: Option<&Handle>) -> Workers {
    let Some(_) = engine else {
        return Workers::default();
    };
    let runtime = Handle::current();
    Workers::new(move |task| drop(runtime.spawn(task)))
}
