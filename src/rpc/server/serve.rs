//! Starts a server.

use super::{
    RpcServer, Tokio,
    config::{Listen, RpcConfig},
    http::origins::Origins,
};
use crate::{
    context::{
        Context,
        host::{Host, random},
        node::Node,
        own_keys::OwnKeys,
        report::{metrics::Metrics, usage::Usage},
        rules::Rules,
    },
    debugger::{Debugger, contracts::keeper, meter::Meter, printer::ExecutionPrinter, printing},
    endpoint::{registry, urls::Urls},
    server,
};
use futures::{FutureExt as _, future::BoxFuture};
use praline_replica::api::{Backend, ChainEvent};
use serde_json::json;
use std::{collections::BTreeSet, io, sync::Arc};
use tokio::sync::broadcast;

/// Starts a server in front of `backend`.
///
/// `events` are the changes of the chain on this node. A write's events must be sent before its response, so that a
/// client finds them in its filters.
///
/// # Errors
/// The address cannot be bound.
#[inline(never)] // With the box, this compiles the server here instead of in each caller.
pub fn serve(
    config: RpcConfig,
    backend: Arc<dyn Backend>,
    events: broadcast::Sender<ChainEvent>,
) -> BoxFuture<'static, io::Result<RpcServer>> {
    serve_where(config, backend, events, server::is_local).boxed()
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
    let values = [
        ("server.anonymous", json!(config.settings.anonymous)),
        ("server.cheats", json!(config.settings.cheats)),
        (
            "server.allow_remote_admin",
            json!(config.settings.remote_admin),
        ),
        ("server.allow_faults", json!(config.faults.is_some())),
        ("server.allowed_hosts", json!(hosts)),
        ("server.cors", json!(config.origins != Origins::None)),
        ("server.allow_origin", json!(config.origins.setting())),
        ("server.rpc_endpoint", json!(config.settings.endpoint)),
        (
            "server.host",
            json!(if is_open { "0.0.0.0" } else { "127.0.0.1" }),
        ),
    ];
    Rules::new(values, config.shared.clone())
}

/// Like [`serve`], but with a custom check for local clients.
pub(crate) async fn serve_where(
    mut config: RpcConfig,
    backend: Arc<dyn Backend>,
    events: broadcast::Sender<ChainEvent>,
    is_local: server::IsLocal,
) -> io::Result<RpcServer> {
    let host: Arc<dyn Host> = Arc::new(Tokio::new(config.dir.clone()));
    let contracts = super::contracts::open(&config, &*backend, &host);
    let origin = random(&*host).map_err(|error| io::Error::other(error.message().to_owned()))?;
    let origin = u64::from_le_bytes(origin);
    let meter = Meter::start(
        &config.measures,
        origin,
        &contracts,
        &host,
        &config.settings.limits,
    );
    let collectors = std::mem::take(&mut config.collectors);
    let usage = Arc::new(Usage::new(config.disk.take()));
    let node = Node {
        identity: config.identity,
        own_keys: config.keys.take().map(|given| OwnKeys {
            given,
            main: Arc::clone(&backend),
        }),
        on_request: Arc::clone(&config.on_request),
        gateway_port: config.gateway_port,
        metrics: Some(Metrics::new(
            registry::names(),
            Arc::clone(&backend),
            Arc::clone(&usage),
            collectors,
        )),
        usage: Arc::clone(&usage),
        debugger: Debugger {
            contracts,
            meter,
            ..Debugger::new(&host)
        },
        peers: backend.peers(),
        rules: rules(&config),
        faults: config.faults.clone(),
        restart: config.restart.take(),
        ..Node::new(config.settings.clone(), host)
    };
    let mut printer = ExecutionPrinter::new(config.console.clone(), config.traces.clone());
    printer.stack_traces = config.stack_traces.take();
    printer.narrator = node.on_request.narrator();
    let urls = Urls::new(node, |node| {
        Context::new(node, backend, events.into(), printer)
    });
    let weak = Arc::downgrade(&urls);
    usage.count_branches_with(move || weak.upgrade().map_or_default(|urls| urls.branches.usage()));
    let context = urls.main.context();
    if let Some(memory) = config.client_memory.take() {
        memory.attach(context);
    }
    context.remember_heights();
    keeper::start(&context.node.debugger.contracts, &context.node.host);
    if context.printer.prints_separately() {
        let events = context.events.subscribe();
        tokio::spawn(printing::follow(Arc::downgrade(context), events));
    }
    server::start(config, urls, is_local).await
}
