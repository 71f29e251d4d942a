//! Runs the nodes of a [`super::Cluster`] on threads of their own, until it is dropped.

use super::{Connector, Error};
use crate::{
    config::Config,
    node::{Event, Members, Mnemonic, NodeError, Nodes, Requests, dir::data_dir::DataRoot, start},
    telemetry::{Format, NodeRow, Printer, Style},
};
use praline_rpc::EmbeddedRpc;
use std::{
    collections::BTreeMap,
    io,
    thread::{self, JoinHandle},
    time::Duration,
};
use tokio::sync::{oneshot, watch};

/// The default number of threads. It is small, because tests run many clusters at once.
const THREADS: usize = 4;
/// The time limit for calls and tasks that remain at the end.
const END_LIMIT: Duration = Duration::from_secs(1);

/// The methods of the running nodes, by name.
pub(super) type Running = BTreeMap<String, EmbeddedRpc>;

/// Nodes that serve clients.
#[derive(Debug)]
pub(super) struct Started {
    pub(super) config: Config,
    pub(super) rows: Vec<NodeRow>,
    pub(super) running: watch::Receiver<Running>,
    pub(super) connector: Connector,
}

/// The owner of the nodes.
#[derive(Debug)]
pub(super) struct Driver {
    requests: Requests,
    thread: Thread,
}

/// A thread that is stopped and joined on drop.
#[derive(Debug)]
struct Thread {
    /// Dropping it stops the nodes.
    stop: Option<oneshot::Sender<()>>,
    handle: Option<JoinHandle<()>>,
    ended: oneshot::Receiver<Result<(), NodeError>>,
}

impl Driver {
    pub(super) async fn start(config: Config) -> Result<(Self, Started), Error> {
        let threads = config.process.threads.filter(|count| *count > 0);
        let (stop, stopped) = oneshot::channel();
        let (ready, started) = oneshot::channel();
        let (end, ended) = oneshot::channel();
        let work = move || {
            let runtime = crate::node::engine::common_runtime(threads.unwrap_or(THREADS));
            let result = runtime.map_err(NodeError::Threads).and_then(|runtime| {
                let result = runtime.block_on(run(config, ready, stopped));
                runtime.shutdown_timeout(END_LIMIT);
                result
            });
            // The cluster may have been dropped.
            let _ = end.send(result);
        };
        let handle = thread::Builder::new().name("praline".to_owned());
        let mut thread = Thread {
            stop: Some(stop),
            handle: Some(handle.spawn(work).map_err(NodeError::Threads)?),
            ended,
        };
        let Ok((requests, started)) = started.await else {
            return Err(thread.end().await.err().unwrap_or_else(panicked));
        };
        Ok((Self { requests, thread }, started))
    }

    pub(super) fn requests(&self) -> Requests {
        self.requests.clone()
    }

    pub(super) async fn stop(mut self) -> Result<(), Error> {
        self.thread.end().await
    }
}

impl Thread {
    async fn end(&mut self) -> Result<(), Error> {
        self.stop = None;
        Ok((&mut self.ended).await.map_err(|_| panicked())??)
    }
}

impl Drop for Thread {
    /// Waits, so that the ports and the data directory are free afterwards.
    fn drop(&mut self) {
        self.stop = None;
        // The thread has reported its own panic.
        let _ = self.handle.take().map(JoinHandle::join);
    }
}

fn panicked() -> Error {
    Error::Refused("the cluster's thread has panicked".to_owned())
}

/// Runs the nodes until the sender of `stopped` is dropped. Returns the first failure.
async fn run(
    config: Config,
    ready: oneshot::Sender<(Requests, Started)>,
    mut stopped: oneshot::Receiver<()>,
) -> Result<(), NodeError> {
    let printer = Printer::with_outputs(Format::Quiet, Style::default(), io::sink(), io::sink());
    let dir = config.storage.data_dir.clone();
    let members = Members::All {
        root: dir.map_or(DataRoot::Memory, DataRoot::Kept),
        restore: None,
    };
    let mut nodes = tokio::select! {
        started = Box::pin(start(config, members, Mnemonic::Named, &printer)) => started?,
        _ = &mut stopped => return Ok(()),
    };
    nodes.watch();
    let (changes, running) = watch::channel(methods_of(&nodes));
    let started = Started {
        connector: Connector(nodes.owner_headers()),
        config: nodes.config().clone(),
        rows: nodes.rows.clone(),
        running,
    };
    // If the receiver was dropped, `stopped` resolves, too.
    let _ = ready.send((nodes.requests(), started));
    let mut result = Ok(());
    loop {
        let event = tokio::select! {
            _ = &mut stopped => break,
            event = nodes.run() => event,
        };
        changes.send_replace(methods_of(&nodes));
        if let Event::Failed(error) = event {
            result = result.and(Err(error));
        }
    }
    changes.send_replace(Running::new());
    let _ = tokio::time::timeout(END_LIMIT, nodes.finish_calls()).await;
    let dumped = nodes.dump(std::future::pending()).await;
    nodes.stop().await;
    result.and(dumped)
}

fn methods_of(nodes: &Nodes) -> Running {
    let members = nodes.members().iter();
    let methods =
        members.filter_map(|member| Some((member.name().to_owned(), member.embedded_rpc()?)));
    methods.collect()
}
