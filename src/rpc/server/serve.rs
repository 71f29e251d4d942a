//! Starts a server.

use super::{RpcServer, Tokio, config::RpcConfig};
use crate::{
    context::{
        Context, access::Policy, metrics::Metrics, printer::ExecutionPrinter, printing,
        request_log::OnRequest,
    },
    endpoint::branches::Branches,
    method_names,
    protocol::limits::Group,
    server,
};
use futures::{FutureExt as _, future::BoxFuture};
use praline_replica::api::{Backend, ChainEvent};
use praline_solidity::Artifacts;
use std::{io, sync::Arc};
use tokio::sync::broadcast;

/// Starts a server in front of `backend`.
///
/// `events` are the changes of the chain on this node. A write's events must precede its answer, so that a client finds
/// them in its filters. `on_request` logs calls.
///
/// # Errors
/// The address cannot be bound.
#[inline(never)] // With the box, this compiles the server here instead of in each caller.
pub fn serve(
    config: RpcConfig,
    backend: Arc<dyn Backend>,
    events: broadcast::Sender<ChainEvent>,
    on_request: OnRequest,
) -> BoxFuture<'static, io::Result<RpcServer>> {
    serve_where(config, backend, events, on_request, server::is_local).boxed()
}

/// Does the same as [`serve`], with another test for local clients.
pub(crate) async fn serve_where(
    mut config: RpcConfig,
    backend: Arc<dyn Backend>,
    events: broadcast::Sender<ChainEvent>,
    on_request: OnRequest,
    is_local: server::IsLocal,
) -> io::Result<RpcServer> {
    let mut context = Context::new(
        backend,
        events,
        config.limits.clone(),
        on_request,
        Arc::new(Tokio::default()),
    );
    context.faults.clone_from(&config.faults);
    context.policy = Policy {
        cheats: config.cheats,
        remote_admin: config.remote_admin,
        anonymous: config.anonymous,
    };
    context.identity = config.identity;
    let limit = config.limits.artifact_bytes(Group::Local);
    let artifacts = config
        .artifacts
        .take()
        .map(|dir| Artifacts::new(dir, limit));
    context.artifacts = artifacts.or_else(|| {
        config.like.filter(|like| like.persona().finds_artifacts)?;
        Artifacts::of_hardhat_project(&std::env::current_dir().ok()?, limit)
    });
    context.restart = config.restart.take();
    let collectors = std::mem::take(&mut config.collectors);
    let metrics = Metrics::new(method_names(), Arc::clone(&context.backend), collectors);
    context.metrics = Some(Arc::new(metrics));
    context.printer = ExecutionPrinter::new(config.console.clone(), config.traces.clone());
    context.printer.stack_traces =
        (config.stack_traces.take()).filter(|_| context.artifacts.is_some());
    context.like = config.like;
    context.errors = config.errors;
    context.failures = config.failures;
    context.endpoint.clone_from(&config.endpoint);
    let branches = Arc::new(Branches::new(&config.limits));
    context.branches = Arc::downgrade(&branches);
    let context = Arc::new(context);
    if context.printer.is_active() {
        let events = context.events.subscribe();
        tokio::spawn(printing::follow(Arc::downgrade(&context), events));
    }
    server::start(config, context, branches, is_local).await
}
