//! Starts a server.

use super::{
    RpcServer, Tokio,
    config::{Listen, RpcConfig},
    http::origins::Origins,
};
use crate::{
    context::{
        Context,
        access::Policy,
        contracts::keeper,
        host::{Host, random},
        meter::Meter,
        node::Node,
        report::{
            metrics::Metrics,
            printer::ExecutionPrinter,
            printing,
            request_log::OnRequest,
            usage::{DiskUsage, Usage},
        },
        rules::{Rules, SharedConfig},
        wallets::ClientMemory,
    },
    endpoint::{registry, urls::Urls},
    server,
};
use futures::{FutureExt as _, future::BoxFuture};
use praline_chain::spec::Measures;
use praline_replica::api::{Backend, ChainEvent};
use serde_json::json;
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    sync::Arc,
};
use tokio::sync::{broadcast, watch};

/// Starts a server in front of `backend`.
///
/// `events` are the changes of the chain on this node. A write's events must be sent before its response, so that a
/// client finds them in its filters. `on_request` logs calls.
///
/// # Errors
/// The address cannot be bound.
pub fn serve(
    config: RpcConfig,
    backend: Arc<dyn Backend>,
    events: broadcast::Sender<ChainEvent>,
    on_request: OnRequest,
) -> BoxFuture<'static, io::Result<RpcServer>> {
    serve_measuring(config, Measures::default(), backend, events, on_request)
}

/// Like [`serve`], for a server that measures coverage or gas; see [`RpcServer::reports`].
///
/// # Errors
/// The address cannot be bound.
pub fn serve_measuring(
    config: RpcConfig,
    measures: Measures,
    backend: Arc<dyn Backend>,
    events: broadcast::Sender<ChainEvent>,
    on_request: OnRequest,
) -> BoxFuture<'static, io::Result<RpcServer>> {
    serve_remembering(config, measures, None, backend, events, on_request)
}

/// Like [`serve_measuring`], but restores the filters of the previous run before the first request,
/// and records what clients see of this run.
#[doc(hidden)]
#[inline(never)] // With the box, this compiles the server here instead of in each caller.
pub fn serve_remembering(
    config: RpcConfig,
    measures: Measures,
    memory: Option<Arc<ClientMemory>>,
    backend: Arc<dyn Backend>,
    events: broadcast::Sender<ChainEvent>,
    on_request: OnRequest,
) -> BoxFuture<'static, io::Result<RpcServer>> {
    serve_where(
        (config, measures, memory),
        backend,
        events,
        on_request,
        server::is_local,
    )
    .boxed()
}

impl RpcServer {
    /// Shows the figures of the node's data directory in `cluster_status` and the metrics. A second call has no effect.
    pub fn show_disk(&self, disk: watch::Receiver<DiskUsage>) {
        self.urls.main.node().usage.follow_disk(disk);
    }

    /// Shows the port of this process's gateway in `cluster_status`. A second call has no effect.
    #[doc(hidden)]
    pub fn show_gateway(&self, port: u16) {
        self.urls.main.node().gateway_port.get_or_init(|| port);
    }

    /// Sets the config's values that `praline member add` copies, and those that members compare, once.
    #[doc(hidden)]
    pub fn show_config(
        &self,
        copied: BTreeMap<String, serde_json::Value>,
        compared: BTreeMap<String, String>,
    ) {
        let config = &self.urls.main.node().rules.config;
        config.get_or_init(|| SharedConfig { copied, compared });
    }
}

/// Returns a server's access rules, as a config has them.
fn rules(config: &RpcConfig) -> Rules {
    let hosts: BTreeSet<&str> = if config.hosts.accepts_others {
        ["*"].into()
    } else {
        config.hosts.own.iter().map(String::as_str).collect()
    };
    let address = match &config.listen {
        Listen::Address(address) => Some(*address),
        Listen::Bound(listener) => listener.local_addr().ok(),
    };
    let is_open = address.is_some_and(|address| !address.ip().is_loopback());
    Rules::new([
        ("server.anonymous", json!(config.anonymous)),
        ("server.cheats", json!(config.cheats)),
        ("server.allow_remote_admin", json!(config.remote_admin)),
        ("server.allow_faults", json!(config.faults.is_some())),
        ("server.allowed_hosts", json!(hosts)),
        ("server.cors", json!(config.origins != Origins::None)),
        ("server.allow_origin", json!(config.origins.setting())),
        ("server.rpc_endpoint", json!(config.endpoint)),
        (
            "server.host",
            json!(if is_open { "0.0.0.0" } else { "127.0.0.1" }),
        ),
    ])
}

/// Like [`serve`], but with a custom check for local clients.
pub(crate) async fn serve_where(
    (mut config, measures, memory): (RpcConfig, Measures, Option<Arc<ClientMemory>>),
    backend: Arc<dyn Backend>,
    events: broadcast::Sender<ChainEvent>,
    on_request: OnRequest,
    is_local: server::IsLocal,
) -> io::Result<RpcServer> {
    let host: Arc<dyn Host> = Arc::new(Tokio::default());
    let contracts = super::contracts::open(&config, &*backend, &host);
    let origin = random(&*host).map_err(|error| io::Error::other(error.message().to_owned()))?;
    let origin = u64::from_le_bytes(origin);
    let meter = Meter::start(&measures, origin, &contracts, &host, &config.limits);
    let collectors = std::mem::take(&mut config.collectors);
    let usage = Arc::<Usage>::default();
    let node = Node {
        policy: Policy {
            cheats: config.cheats,
            remote_admin: config.remote_admin,
            anonymous: config.anonymous.unwrap_or_default(),
        },
        has_anonymous_flag: config.anonymous.is_some(),
        failures: config.failures,
        path: config.endpoint.clone(),
        identity: config.identity,
        on_request,
        metrics: Some(Metrics::new(
            registry::names(),
            Arc::clone(&backend),
            Arc::clone(&usage),
            collectors,
        )),
        usage: Arc::clone(&usage),
        contracts,
        meter,
        peers: backend.peers(),
        rules: rules(&config),
        faults: config.faults.clone(),
        restart: config.restart.take(),
        ..Node::new(config.limits.clone(), host).imitating(
            config.like,
            config.errors,
            backend.local().habits(),
        )
    };
    let mut printer = ExecutionPrinter::new(config.console.clone(), config.traces.clone());
    printer.stack_traces = config.stack_traces.take();
    printer.narrator = node.on_request.narrator();
    let urls = Urls::new(node, |node| {
        Context::new(node, backend, events.into(), printer)
    });
    let weak = Arc::downgrade(&urls);
    usage.count_branches_with(move || {
        weak.upgrade()
            .map(|urls| urls.branches.usage())
            .unwrap_or_default()
    });
    let context = urls.main.context();
    if let Some(memory) = memory {
        memory.attach(context);
    }
    context.remember_heights();
    keeper::start(&context.node.contracts, &context.node.host);
    if context.printer.prints_separately() {
        let events = context.events.subscribe();
        tokio::spawn(printing::follow(Arc::downgrade(context), events));
    }
    server::start(config, urls, is_local).await
}
