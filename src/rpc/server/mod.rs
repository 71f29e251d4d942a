//! The JSON-RPC server: listens for HTTP, WebSocket and IPC, limits the number of connections, and closes them on
//! shutdown.
//!
//! The content of messages does not belong here.

mod chains;
pub(crate) mod config;
mod contracts;
mod fence;
pub mod gateway;
mod host;
mod http;
mod incoming;
mod members;
mod outgoing;
pub(crate) mod reports;
pub(crate) mod serve;
mod shared;
mod socket;
mod streams;

pub(crate) use host::Tokio;
pub use host::scratch_in;
pub(super) use http::client::is_local;
pub use http::{
    origins::Origins,
    owner::{Owner, OwnerHint},
    page::{File as PageFile, page_files},
};
pub(super) use shared::IsLocal;

use crate::{
    context::{access::Client, caller::Caller, cluster_watch},
    debugger::narration::Narration,
    endpoint::{embedded::EmbeddedRpc, urls::Urls},
    protocol::limits::{Group, Limits},
};
use config::{Listen, RpcConfig};
use futures::future::join;
use hyper::{server::conn::http1, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use outgoing::TimeLimitedWrites;
use praline_net::TaskGroup;
use shared::{ACCEPT_PAUSE, EVICTION_TIME, IpcPath, Link, Shared, admit, is_of_client, stopped};
use std::{
    io,
    net::SocketAddr,
    path::Path,
    pin::pin,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::{TcpListener, TcpStream},
    sync::{Semaphore, watch},
    task::JoinHandle,
    time::{sleep_until, timeout},
};

/// The time for open connections to finish when the server stops.
const STOP_GRACE: Duration = Duration::from_millis(500);
/// The grace period while clients are waiting for writes. A client that gets no response may send its write again.
const WRITES_GRACE: Duration = Duration::from_secs(5);
/// The time that a stopping server waits for the explanations of failed calls.
const EXPLANATIONS_GRACE: Duration = Duration::from_secs(5);
/// The interval at which filters and branches expire.
const FILTER_TICK: Duration = Duration::from_millis(200);
/// The smallest limit on a request's head that hyper accepts, in bytes.
const HEAD_BYTES_MIN: usize = 8 << 10;

/// A running server. It stops when it is dropped.
#[derive(Debug)]
pub struct RpcServer {
    local_addr: SocketAddr,
    urls: Arc<Urls>,
    stop: watch::Sender<bool>,
    accepting: Vec<JoinHandle<()>>,
    connections: Arc<Semaphore>,
    /// The permits for IPC connections. They are separate, so that TCP clients cannot use them up.
    ipc_connections: Arc<Semaphore>,
    max_connections: u32,
    _file: Option<IpcPath>,
}

impl RpcServer {
    /// Returns the main address.
    pub fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// Returns the methods for use in another server, whose clients count as remote machines.
    pub fn embedded(&self) -> EmbeddedRpc {
        let main = &self.urls.main;
        let quota = main.node().workers.quota(Group::Remote);
        let caller = Caller {
            client: Client::Remote,
            is_owner: false,
            is_remote: true,
            is_relayed: true,
            threads: Arc::clone(&quota.threads),
            quota: Arc::clone(quota),
            ..Caller::local(main.context())
        };
        EmbeddedRpc::of(Arc::clone(main), caller)
    }

    /// Returns the narration of the main chain, for the [`Narrator`](crate::Narrator) of the server's log.
    pub fn narration(&self) -> Narration {
        Narration::new(self.urls.main.context())
    }

    /// Stops accepting connections, and gives running calls a limited time to finish.
    pub async fn stop(self) {
        self.stop_after_writes(|| false).await;
    }

    /// Like [`Self::stop`], but waits longer while `has_writes` returns `true`.
    pub async fn stop_after_writes(self, has_writes: impl Fn() -> bool) {
        self.stop.send_replace(true);
        // Stop the accept tasks first, because each holds a permit for its next connection.
        self.abort();
        let mut all = pin!(join(
            self.connections.acquire_many(self.max_connections),
            self.ipc_connections.acquire_many(self.max_connections),
        ));
        let start = Instant::now();
        loop {
            // Check before waiting, so that a write that ends during this round still has time to send its response.
            let keeps_waiting = has_writes() && start.elapsed() < WRITES_GRACE;
            if timeout(STOP_GRACE, all.as_mut()).await.is_ok() {
                break;
            }
            if !keeps_waiting {
                tracing::debug!("closed connections with running calls");
                break;
            }
        }

        let explanations = &self.urls.main.node().debugger.explanation_places;
        if timeout(EXPLANATIONS_GRACE, explanations.emptied())
            .await
            .is_err()
        {
            tracing::debug!("stopped before all failures were explained");
        }
    }
}

impl RpcServer {
    fn abort(&self) {
        for task in &self.accepting {
            task.abort();
        }
    }
}

impl Drop for RpcServer {
    fn drop(&mut self) {
        self.stop.send_replace(true);
        self.abort();
    }
}

/// Binds the addresses and starts to accept.
pub(super) async fn start(
    config: RpcConfig,
    urls: Arc<Urls>,
    is_local: IsLocal,
) -> io::Result<RpcServer> {
    let (stop, stopped) = watch::channel(false);
    let shared = Shared::new(&config, &urls, is_local, stopped.clone());
    let listener = match config.listen {
        Listen::Address(address) => TcpListener::bind(address).await?,
        Listen::Bound(listener) => from_bound(listener)?,
    };
    let local_addr = listener.local_addr()?;
    if config.settings.page {
        let host = if local_addr.ip().is_unspecified() {
            format!("127.0.0.1:{}", local_addr.port())
        } else {
            local_addr.to_string()
        };
        urls.main
            .node()
            .page_origin
            .get_or_init(|| format!("http://{host}"));
    }
    let more = config.more_listeners.into_iter().map(from_bound);
    let listeners: Vec<TcpListener> = std::iter::once(Ok(listener))
        .chain(more)
        .collect::<io::Result<_>>()?;
    let max_connections = u32::try_from(config.settings.limits.connections)
        .unwrap_or(u32::MAX)
        .max(1);
    let connections = Arc::new(Semaphore::new(max_connections as usize));
    let ipc_connections = Arc::new(Semaphore::new(max_connections as usize));
    members::start(&shared, &connections);
    chains::start(&shared, &connections);
    tokio::spawn(tick(Arc::clone(&urls), stopped));
    let (ipc, file) = start_ipc(config.ipc.as_deref(), &shared, &ipc_connections)?.unzip();
    let accepting = listeners.into_iter().map(|listener| {
        let (shared, connections) = (Arc::clone(&shared), Arc::clone(&connections));
        tokio::spawn(accept(listener, shared, connections))
    });
    Ok(RpcServer {
        local_addr,
        urls,
        stop,
        accepting: accepting.chain(ipc).collect(),
        connections,
        ipc_connections,
        max_connections,
        _file: file,
    })
}

/// Converts a bound socket for tokio.
fn from_bound(listener: std::net::TcpListener) -> io::Result<TcpListener> {
    listener.set_nonblocking(true)?;
    TcpListener::from_std(listener)
}

/// Listens on the IPC socket, if there is one.
#[cfg(unix)]
fn start_ipc(
    path: Option<&Path>,
    shared: &Arc<Shared>,
    connections: &Arc<Semaphore>,
) -> io::Result<Option<(JoinHandle<()>, IpcPath)>> {
    let Some(path) = path else {
        return Ok(None);
    };
    let (listener, file) = socket::ipc::bind(path).map_err(|error| {
        io::Error::new(
            error.kind(),
            format!(
                "cannot listen on `{}`: {error}; choose another `--ipc`",
                path.display()
            ),
        )
    })?;
    let (shared, connections) = (Arc::clone(shared), Arc::clone(connections));
    let accepting = tokio::spawn(socket::ipc::accept(listener, shared, connections));
    Ok(Some((accepting, file)))
}

/// Rejects an IPC path, because this platform has no Unix sockets.
#[cfg(not(unix))]
fn start_ipc(
    path: Option<&Path>,
    _shared: &Arc<Shared>,
    _connections: &Arc<Semaphore>,
) -> io::Result<Option<(JoinHandle<()>, IpcPath)>> {
    match path {
        None => Ok(None),
        Some(_) => Err(io::Error::other(
            "`--ipc` needs a Unix system; leave it out",
        )),
    }
}

/// Publishes the status, and ends what has expired, until the server stops.
async fn tick(urls: Arc<Urls>, mut stop: watch::Receiver<bool>) {
    let mut due = Instant::now();
    loop {
        if Instant::now() >= due {
            urls.tick();
            due = Instant::now() + FILTER_TICK;
        }
        let next = if urls.publish_status() {
            Instant::now() + cluster_watch::PERIOD
        } else {
            due
        };
        tokio::select! {
            () = stopped(&mut stop) => return,
            () = sleep_until(next.into()) => {}
        }
    }
}

async fn accept(listener: TcpListener, shared: Arc<Shared>, connections: Arc<Semaphore>) {
    let mut stop = shared.stop.clone();
    loop {
        let accepted = tokio::select! {
            () = stopped(&mut stop) => return,
            accepted = listener.accept() => accepted,
        };
        let (stream, caller) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                let evicted = !is_of_client(&error) && shared.evict_oldest();
                tracing::warn!(%error, evicted, "cannot accept a connection");
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        // Otherwise a response may wait up to 40 ms for the client's delayed acknowledgement (Nagle).
        let _ = stream.set_nodelay(true);
        if !(shared.is_local)(caller, stream.local_addr().ok()) {
            accept_remote(stream, &shared, &connections);
            continue;
        }
        let permit = tokio::select! {
            () = stopped(&mut stop) => return,
            permit = admit(&connections, || shared.evict_oldest()) => permit,
        };
        let Some(permit) = permit else { return };
        let link = Link::new(&shared, permit, None);
        let serving = serve_http(stream, Arc::clone(&shared), link);
        tokio::spawn(TaskGroup::run_alone(Box::pin(serving)));
    }
}

/// Serves a remote connection without blocking the accept loop. At the limit for remote connections, it replaces an
/// idle one or is closed.
fn accept_remote(stream: TcpStream, shared: &Arc<Shared>, connections: &Arc<Semaphore>) {
    let permits = Arc::clone(&shared.remote_permits);
    let free = Arc::clone(&permits).try_acquire_owned();
    if free.is_err() && !shared.remote_idle.evict_oldest() {
        return tracing::debug!("closed a connection: other machines have too many");
    }
    let (shared, connections) = (Arc::clone(shared), Arc::clone(connections));
    tokio::spawn(async move {
        let remote_permit = match free {
            Ok(permit) => permit,
            Err(_) => match timeout(EVICTION_TIME, Arc::clone(&permits).acquire_owned()).await {
                Ok(permit) => permit.ok()?,
                Err(_) => admit(&permits, || shared.remote_idle.evict_oldest()).await?,
            },
        };
        let permit = admit(&connections, || shared.evict_oldest()).await?;
        let link = Link::new(&shared, permit, Some(remote_permit));
        TaskGroup::run_alone(Box::pin(serve_http(stream, shared, link))).await;
        Some(())
    });
}

fn http_builder(limits: &Limits) -> http1::Builder {
    let mut builder = http1::Builder::new();
    builder
        .timer(TokioTimer::new())
        .header_read_timeout(limits.idle)
        .max_buf_size(limits.head_bytes.max(HEAD_BYTES_MIN))
        .max_header_size(limits.head_bytes.max(HEAD_BYTES_MIN));
    builder
}

/// Serves the requests of a connection until it closes.
async fn serve_http<S>(stream: S, shared: Arc<Shared>, link: Link)
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let mut stop = shared.stop.clone();
    let node = Arc::clone(&shared.main().node);
    let limits = node.limits();
    let link = Arc::new(link);
    let stream = TimeLimitedWrites::new(stream, limits.send);
    let own = Arc::clone(&link);
    let service = service_fn(move |request| {
        let (shared, link) = (Arc::clone(&shared), Arc::clone(&own));
        async move {
            // The member that relays a request also fences it.
            match shared.leases.enter(request.headers()) {
                Some(fence) if link.front.is_none() => {
                    http::respond_fenced(request, fence, &shared, &link).await
                }
                _ => http::respond(request, &shared, &link).await,
            }
        }
    });
    let connection = http_builder(limits)
        .serve_connection(TokioIo::new(stream), service)
        .with_upgrades();
    tokio::pin!(connection);
    let ended = tokio::select! {
        ended = connection.as_mut() => ended,
        () = link.slot.evicted() => return tracing::debug!("evicted the longest-idle connection"),
        () = stopped(&mut stop) => {
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = ended {
        tracing::debug!(%error, "a connection ended");
    }
}

#[cfg(test)]
mod tests;
