//! Keeps the members of this process running: prints their events, kills and restarts them, and stops them at the end.
//!
//! *Invariants.* A member starts only after its previous instance has released its directory and ports. The last dump
//! is that of the member that has applied most, also if it was killed.

use super::{
    NodeError, Output,
    assemble::{self, Member, Process},
    dir::data_dir::DataRoot,
    dump::{DumpFiles, Dumped},
    engine::EngineThread,
    listeners::{Listeners, PortChoice},
    owner::OwnerFile,
    slot::Slot,
};
use crate::{
    config::Config,
    telemetry::{Following, Format, NodeRow, Printer},
};
use futures::{
    FutureExt as _,
    future::{BoxFuture, join_all},
    stream::{FuturesUnordered, StreamExt as _},
};
use praline_chain::{Chain, policy::Declaration};
use praline_consensus::ClusterId;
use praline_net::LocalPeers;
use praline_replica::{
    api::{Backend as _, ChainEvent},
    chains::ChainSummary,
    upstream::Upstream,
};
use praline_rpc::Restart;
use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{
    sync::{broadcast, mpsc, oneshot},
    task::JoinHandle,
};

/// The time limit for a killed member to release its files, and the interval between attempts.
const RELEASE_LIMIT: Duration = Duration::from_secs(5);
const RELEASE_CHECK_INTERVAL: Duration = Duration::from_millis(20);
/// The time limit for a kill to take effect after its response.
const KILL_LIMIT: Duration = Duration::from_secs(1);
/// The time limit for printing the last blocks at a shutdown.
const PRINT_LIMIT: Duration = Duration::from_secs(1);
/// The capacity of the request queue. Further senders wait.
const WAITING_MAX: usize = 16;

/// The parts that the members of this process share.
#[derive(Debug)]
pub(super) struct Shared {
    pub(super) config: Config,
    /// The cluster's id, if this process runs all members and it is known.
    pub(super) cluster: Option<ClusterId>,
    pub(super) local_peers: LocalPeers,
    pub(super) siblings: praline_replica::Siblings,
    pub(super) engine: EngineThread,
    pub(super) upstream: Arc<dyn Upstream>,
    pub(super) networks: BTreeMap<String, Arc<dyn Upstream>>,
    pub(super) chains_refusal: Option<String>,
    pub(super) baseline_refusal: Option<String>,
    pub(super) printer: Printer,
    pub(super) output: Output,
    pub(super) reporter: super::watch::SharedReporter,
    pub(super) client_memory: Option<Arc<praline_rpc::ClientMemory>>,
    pub(super) owner: Arc<OwnerFile>,
    /// The location of the data, if this process runs all members.
    pub(super) root: Option<DataRoot>,
    /// `None` until the config has its final accounts.
    pub(super) declared: Option<Declared>,
    /// Whether the chain is a fork that another member has read from upstream, during this start.
    pub(super) is_forked_by_other: bool,
}

/// What the config tells the other members.
#[derive(Debug)]
pub(super) struct Declared {
    pub(super) declaration: Declaration,
    pub(super) compared: BTreeMap<String, String>,
}

impl Shared {
    pub(super) async fn start_member(&self, slot: Slot) -> Result<Member, NodeError> {
        let process = Process {
            local_peers: &self.local_peers,
            engine: self.engine.handle(),
            printer: &self.printer,
            output: self.output,
            upstream: &self.upstream,
            networks: &self.networks,
            chains_refusal: self.chains_refusal.as_deref(),
            baseline_refusal: self.baseline_refusal.as_deref(),
            siblings: &self.siblings,
        };
        let (id, place) = (slot.member, (slot.data, self.cluster));
        let member = Box::pin(assemble::assemble(
            &self.config,
            id,
            place,
            slot.listeners,
            process,
            self.engine.tasks(),
        ))
        .await?;
        // At the first start, the accounts are not final yet.
        if let Some(declared) = &self.declared {
            member.replica.complete(Some(declared.declaration.clone()));
        }
        Ok(member)
    }

    /// Reports lost members and new leaders, to the member's clients and in the terminal.
    fn watch_cluster(&self, member: &Member) {
        let timeout = Duration::from_millis(self.config.timing.write_timeout_ms);
        let runs_all = self.root.is_some();
        let has_news = !runs_all || self.config.members.len() > 1;
        let printer = has_news.then(|| self.printer.clone());
        let mut watch = member.cluster_watch(&self.config, printer, !runs_all, timeout);
        watch.shared_reporter = runs_all.then(|| Arc::clone(&self.reporter));
        tokio::spawn(watch.run());
    }

    /// Starts a member's RPC server.
    async fn serve(&self, member: &mut Member, requests: &Requests) -> Result<(), NodeError> {
        if let Some(config) = &mut member.rpc_config {
            if self.root.is_some() {
                let requests = requests.clone();
                let restart = move |name| requests.clone().restart(name).boxed();
                config.restart = Some(Restart(Arc::new(restart)));
            }
            if let Some(declared) = &self.declared {
                config.shared.compared.clone_from(&declared.compared);
            }
            config.client_memory.clone_from(&self.client_memory);
            config.owner = Some(self.owner.owner());
            config.keys = Some(self.config.own_keys.for_server());
        }
        member.serve().await
    }

    /// Starts a killed member. Its previous instance may release its files a moment after its end.
    async fn restart(&self, name: &str, requests: &Requests) -> Result<Member, String> {
        let (Some(root), Some(config)) = (&self.root, self.config.member_named(name)) else {
            return Err(format!("{name} is no member of this process"));
        };
        let start = async || {
            let slot = Slot {
                member: config.id,
                data: root.member(name)?,
                listeners: Listeners::bind(&self.config, config, PortChoice::Flag)?,
            };
            let mut member = self.start_member(slot).await?;
            self.watch_cluster(&member);
            self.serve(&mut member, requests).await?;
            Ok::<_, NodeError>(member)
        };
        let began = Instant::now();
        loop {
            match start().await {
                Err(_) if began.elapsed() < RELEASE_LIMIT => {
                    tokio::time::sleep(RELEASE_CHECK_INTERVAL).await;
                }
                started => return started.map_err(|error| error.to_string()),
            }
        }
    }
}

/// The sender of a request's result.
type Done = oneshot::Sender<Result<(), String>>;

/// A finished restart: the member's name, the requester, and the member or the error.
type Restarted = (String, Done, Result<Member, String>);

/// A request about a member, by its name.
#[derive(Debug)]
enum Request {
    Kill(String, Done),
    Restart(String, Done),
}

/// Sends requests to [`Nodes::run`].
#[derive(Clone, Debug)]
pub(crate) struct Requests(mpsc::Sender<Request>);

impl Requests {
    /// Ends a member without notifying its clients and peers, and returns when it has released its ports.
    pub(crate) async fn kill(self, name: String) -> Result<(), String> {
        self.send(|done| Request::Kill(name, done)).await
    }

    /// Starts a killed member, and returns when it serves clients.
    pub(crate) async fn restart(self, name: String) -> Result<(), String> {
        self.send(|done| Request::Restart(name, done)).await
    }

    async fn send(self, request: impl FnOnce(Done) -> Request) -> Result<(), String> {
        let (done, result) = oneshot::channel();
        let stopping = || "the node is stopping".to_owned();
        self.0.send(request(done)).await.map_err(|_| stopping())?;
        result.await.map_err(|_| stopping())?
    }
}

/// A change that the owner of [`Nodes`] must decide about.
#[derive(Debug)]
pub(crate) enum Event {
    /// A member was killed.
    Killed,
    /// A member runs again.
    Restarted,
    /// A member has stopped by itself.
    Failed(NodeError),
}

/// The members of this process, which serve clients.
#[derive(derive_more::Debug)]
#[debug("Nodes({rows:?})")]
pub(crate) struct Nodes {
    members: Vec<Member>,
    /// The members that have stopped by themselves.
    stopped: Vec<Member>,
    /// The killed members by name. Each task ends with its member, and returns the chain if a dump may need it.
    killed: HashMap<String, JoinHandle<Option<Dumped>>>,
    kills: FuturesUnordered<BoxFuture<'static, String>>,
    failures: FuturesUnordered<BoxFuture<'static, (String, String)>>,
    starting: FuturesUnordered<BoxFuture<'static, Restarted>>,
    /// Requests to restart members whose kill has not taken effect yet, with their deadlines.
    early: HashMap<String, (Done, tokio::time::Instant)>,
    /// Resolve at those deadlines, even if the request has been served by then.
    early_limits: FuturesUnordered<tokio::time::Sleep>,
    /// The task that dumps the changes of the running members.
    dumping: Option<JoinHandle<()>>,
    pub(crate) following: Following,
    /// The task that prints the chain, until it starts. Clients can write before the banner.
    printing: Option<BoxFuture<'static, ()>>,
    requests: (Requests, mpsc::Receiver<Request>),
    dumps: DumpFiles,
    /// The addresses of the members.
    pub(crate) rows: Vec<NodeRow>,
    /// Whether the data is from an earlier start.
    pub(crate) continues: bool,
    // Dropped last, because it may remove the directories.
    shared: Arc<Shared>,
}

impl Nodes {
    /// Starts the RPC servers of started members.
    pub(super) async fn serve(
        shared: Arc<Shared>,
        members: Vec<Member>,
        rows: Vec<NodeRow>,
        dumps: DumpFiles,
        continues: bool,
    ) -> Result<Self, NodeError> {
        if let Some(member) = members.first() {
            dumps.begin_with(member.backend(), &shared.printer).await?;
        }
        let (sender, receiver) = mpsc::channel(WAITING_MAX);
        let (following, printing) = Following::new();
        let mut nodes = Self {
            members: Vec::new(),
            stopped: Vec::new(),
            killed: HashMap::new(),
            kills: FuturesUnordered::new(),
            failures: FuturesUnordered::new(),
            starting: FuturesUnordered::new(),
            early: HashMap::new(),
            early_limits: FuturesUnordered::new(),
            dumping: None,
            following,
            printing: (shared.printer.format() != Format::Quiet).then_some(printing),
            requests: (Requests(sender), receiver),
            dumps,
            rows,
            continues,
            shared,
        };
        for mut member in members {
            let events = member.events();
            nodes.shared.serve(&mut member, &nodes.requests.0).await?;
            nodes.add(member, events);
        }
        Ok(nodes)
    }

    /// Returns the config, with the ports that the system chose.
    pub(crate) fn config(&self) -> &Config {
        &self.shared.config
    }

    /// Returns the headers with which a request has the owner's rights.
    pub(crate) fn owner_headers(&self) -> hyper::HeaderMap {
        self.shared.owner.secret.headers()
    }

    /// Returns the running members.
    pub(crate) fn members(&self) -> &[Member] {
        &self.members
    }

    /// Returns the chain of the first running member.
    pub(crate) fn chain(&self) -> Option<Arc<Chain>> {
        self.members.first().map(|member| member.backend().local())
    }

    /// Returns the names of the config's chains, each with its summary if it exists yet.
    pub(crate) fn configured_chains(&self) -> Vec<(&str, Option<ChainSummary>)> {
        let chains = self
            .members
            .first()
            .and_then(|member| member.backend().chains());
        let names = self.shared.config.chains.configured.keys();
        names
            .map(|name| {
                (
                    name.as_str(),
                    chains.as_ref().and_then(|chains| chains.summary(name).ok()),
                )
            })
            .collect()
    }

    /// Returns the scheme and host of the upstream network, if there is a URL and no other member's was used.
    pub(crate) fn upstream_host(&self) -> Option<String> {
        let host = self.shared.upstream.host();
        host.filter(|_| !self.shared.is_forked_by_other)
    }

    pub(crate) fn requests(&self) -> Requests {
        self.requests.0.clone()
    }

    /// Begins to report the cluster's state and the chain's events, and to dump its changes.
    pub(crate) fn watch(&mut self) {
        for member in &self.members {
            self.shared.watch_cluster(member);
        }
        if let (Some(printing), Some(first)) = (self.printing.take(), self.members.first()) {
            // A task of its own would wake another thread for each write.
            first.write_tasks.spawn(printing);
        }
        self.dump_changes();
    }

    fn stop_dumping(&mut self) {
        if let Some(task) = self.dumping.take() {
            task.abort();
        }
    }

    /// Starts the task for dumps anew, because it must not keep a killed member's files open.
    fn dump_changes(&mut self) {
        self.stop_dumping();
        let printer = self.shared.printer.clone();
        let dumps = self.dumps.clone();
        let backends: Vec<_> = self.members.iter().map(Member::backend).cloned().collect();
        let events = self.members.iter().map(Member::events).collect();
        self.dumping = Some(tokio::spawn(async move {
            dumps.dump_changes(&backends, events, &printer).await;
        }));
    }

    fn add(&mut self, mut member: Member, events: broadcast::Receiver<ChainEvent>) {
        if let Some(narration) = member.narration() {
            self.following.add(member.name(), narration, events);
        }
        let (name, killed) = (member.name().to_owned(), member.killed());
        self.kills.push(killed.map(|()| name).boxed());
        let (name, stopped) = (member.name().to_owned(), member.stopped());
        self.failures
            .push(stopped.map(|reason| (name, reason)).boxed());
        self.members.push(member);
    }

    /// Takes a member out of the running ones.
    fn take(&mut self, name: &str) -> Option<Member> {
        let index = self
            .members
            .iter()
            .position(|member| member.name() == name)?;
        let member = self.members.remove(index);
        self.following.remove(name);
        self.dump_changes();
        Some(member)
    }

    /// Serves requests until the set of running members changes. The future is cancel-safe.
    pub(crate) async fn run(&mut self) -> Event {
        loop {
            tokio::select! {
                Some(name) = self.kills.next() => {
                    if self.kill(&name, None) {
                        return Event::Killed;
                    }
                }
                Some(request) = self.requests.1.recv() => match request {
                    Request::Kill(name, done) => {
                        if self.kill(&name, Some(done)) {
                            return Event::Killed;
                        }
                    }
                    Request::Restart(name, done) => self.restart(name, done),
                },
                Some(()) = self.early_limits.next() => {
                    let now = tokio::time::Instant::now();
                    for (name, (done, _)) in self.early.extract_if(|_, (_, end)| *end <= now) {
                        // The client may have disconnected.
                        let _ = done.send(Err(format!("{name} was not killed, so it cannot be restarted")));
                    }
                }
                Some((name, done, started)) = self.starting.next() => {
                    let result = started.map(|member| {
                        let events = member.events();
                        self.add(member, events);
                    });
                    let is_running = result.is_ok();
                    if is_running {
                        self.shared.printer.text(format!("{name} runs again"));
                        self.dump_changes();
                    } else {
                        self.killed.insert(name, tokio::spawn(async { None }));
                    }
                    let _ = done.send(result);
                    if is_running {
                        return Event::Restarted;
                    }
                }
                Some((member, reason)) = self.failures.next() => {
                    if let Some(stopped) = self.take(&member) {
                        self.stopped.push(stopped);
                        return Event::Failed(NodeError::Stopped { member, reason });
                    }
                }
            }
        }
    }

    /// Acts like SIGKILL on a member, and returns whether it ran.
    fn kill(&mut self, name: &str, done: Option<Done>) -> bool {
        let running = self.take(name);
        let has_run = running.is_some();
        let index = self.stopped.iter().position(|member| member.name() == name);
        let Some(member) = running.or_else(|| Some(self.stopped.remove(index?))) else {
            let _ = done.map(|done| done.send(Err(format!("{name} does not run"))));
            return false;
        };
        let backend = self.dumps.writes_at_end().then(|| member.backend().clone());
        let ending = async move {
            member.stop().await;
            let _ = done.map(|done| done.send(Ok(())));
            backend.map(|backend| Dumped::of(&backend))
        };
        self.killed.insert(name.to_owned(), tokio::spawn(ending));
        if let Some((done, _)) = self.early.remove(name) {
            self.restart(name.to_owned(), done);
        }
        has_run
    }

    fn restart(&mut self, name: String, done: Done) {
        let Some(ended) = self.killed.remove(&name) else {
            // `cluster_kill` responds before it takes effect.
            let limit = tokio::time::sleep(KILL_LIMIT);
            self.early.insert(name, (done, limit.deadline()));
            return self.early_limits.push(limit);
        };
        let (shared, requests) = (Arc::clone(&self.shared), self.requests());
        self.starting.push(Box::pin(async move {
            // A panic has also released all resources.
            drop(ended.await);
            let started = shared.restart(&name, &requests).await;
            (name, done, started)
        }));
    }

    /// Finishes the calls in flight and accepts no new ones. This is the first step of a shutdown.
    pub(crate) async fn finish_calls(&mut self) {
        self.stop_dumping();
        if let [member] = self.members.as_slice() {
            let timeout = Duration::from_millis(self.config().timing.election_timeout_min_ms);
            member.transfer_leadership(timeout).await;
        }
        // The reports of the last blocks need the methods' context after the servers have stopped.
        let _methods: Vec<_> = self.members.iter().map(Member::embedded_rpc).collect();
        join_all(self.members.iter_mut().map(Member::finish_calls)).await;
        // A long backlog of output must not delay the last dump.
        let _ = tokio::time::timeout(PRINT_LIMIT, self.following.finish()).await;
    }

    /// Writes the last dump, which has all acknowledged writes. `signal` cancels it.
    pub(crate) async fn dump(&mut self, signal: impl Future<Output = ()>) -> Result<(), NodeError> {
        if !self.dumps.writes_at_end() {
            return Ok(());
        }
        let killed = join_all(self.killed.drain().map(|(_, ended)| ended)).await;
        let present = self.members.iter().chain(&self.stopped);
        let present = present.map(|member| Dumped::of(member.backend()));
        let all = killed.into_iter().flatten().flatten().chain(present);
        let Some(newest) = all.max_by_key(|dumped| dumped.chain.version()) else {
            return Ok(());
        };
        Ok(self
            .dumps
            .dump_last(&newest, &self.shared.printer, signal)
            .await?)
    }

    /// Stops all members.
    pub(crate) async fn stop(mut self) {
        let members = self.members.drain(..).chain(self.stopped.drain(..));
        join_all(members.map(Member::stop)).await;
    }
}
