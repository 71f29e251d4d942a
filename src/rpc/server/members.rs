//! Serves the other members' servers of a chain, and keeps this one's view of their filters and rules.

use super::{
    serve_http,
    shared::{EVICTION_TIME, Link, Shared, admit},
};
use crate::context::{
    host::blocking,
    peers::{Message, Opening, encode},
};
use crate::endpoint::relay::awake_chains;
use alloy::primitives::Bytes;
use futures::future::{BoxFuture, join_all};
use praline_net::TaskGroup;
use praline_replica::{
    api::ChainEvent,
    peers::{Listener, Peers},
};
use praline_types::LogIndex;
use std::{
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};
use tokio::{
    runtime::Handle,
    sync::{Notify, Semaphore},
    time::{sleep, timeout},
};

/// The pauses between two requests for the filters: the first one, and the longest.
const COPY_PAUSES: [Duration; 2] = [Duration::from_millis(10), Duration::from_millis(250)];
/// The time between two comparisons of the members' rules.
const RULES_PERIOD: Duration = Duration::from_secs(2);

/// A server, as its member sees it.
#[derive(Debug)]
struct ForMembers {
    shared: Arc<Shared>,
    peers: Peers,
    connections: Arc<Semaphore>,
    /// The runtime of the server. Messages arrive on that of the consensus, which must not wait for them.
    runtime: Handle,
    lacks_filters: Notify,
}

/// Serves the other members until the server stops, or a named chain leaves the memory.
pub(super) fn start(shared: &Arc<Shared>, connections: &Arc<Semaphore>) {
    let Some(peers) = shared.main().peers() else {
        return;
    };
    let server = Arc::new(ForMembers {
        shared: Arc::clone(shared),
        peers: peers.clone(),
        connections: Arc::clone(connections),
        runtime: Handle::current(),
        lacks_filters: Notify::new(),
    });
    peers.listen(Arc::<ForMembers>::downgrade(&server));
    server.restart_journal();
    tokio::spawn(async move {
        let (context, peers) = (server.shared.main(), &server.peers);
        let reporting = async {
            loop {
                sleep(context.filters.report_period()).await;
                context.filters.report(peers);
            }
        };
        let comparing = async {
            loop {
                sleep(RULES_PERIOD).await;
                context.node.rules.compare(peers).await;
            }
        };
        tokio::select! {
            // A poll that is still running would otherwise miss its notice, and remove its filter.
            () = server.shared.drained() => {}
            () = server.keep_filters() => {}
            () = reporting => {}
            () = comparing, if context.named.is_none() => {}
            () = context.closed() => {}
        }
    });
}

impl ForMembers {
    fn restart_journal(&self) {
        let context = self.shared.main();
        let last_entry = || context.backend.local().last_entry().index;
        context
            .node
            .journal
            .restart(context.chain_key(), last_entry);
    }

    /// Fetches the filters whenever this member lacks them.
    async fn keep_filters(&self) {
        let filters = &self.shared.main().filters;
        let memory = self.shared.main().client_memory();
        loop {
            let mut pause = COPY_PAUSES[0];
            filters.fetch_copy(&self.peers, memory).await;
            while !filters.is_copied() {
                sleep(pause).await;
                pause = COPY_PAUSES[1].min(pause * 5 / 4);
                filters.fetch_copy(&self.peers, memory).await;
            }
            self.copy_filters_of_chains().await;
            self.lacks_filters.notified().await;
        }
    }

    /// Opens the named chains that may have filters, each of which then fetches its own. Otherwise the filters of a
    /// quiet chain would end with a rolling restart.
    async fn copy_filters_of_chains(&self) {
        let (urls, main) = (&self.shared.urls, self.shared.main());
        let Some(chains) = main.backend.chains() else {
            return;
        };
        // This member may not have applied the creation of a chain yet.
        let has_chains = loop {
            match chains.names().await {
                Ok(names) => break !names.is_empty(),
                Err(_) => sleep(COPY_PAUSES[1]).await,
            }
        };
        if has_chains {
            let copy = async |name: String| {
                let named = urls.named(&*chains.load(&name).await.ok()?)?;
                named
                    .main
                    .context()
                    .filters
                    .until_copied(&self.peers)
                    .await
                    .ok()
            };
            join_all(awake_chains(main, &self.peers).await.into_iter().map(copy)).await;
        }
        self.shared.has_filters_of_chains.store(true, Relaxed);
    }

    async fn serve(&self, message: &[u8]) -> Option<Bytes> {
        let (urls, context) = (&self.shared.urls, Arc::clone(self.shared.main()));
        Some(match postcard::from_bytes(message).ok()? {
            Message::CopyFilters => {
                blocking(&*urls.main.node().host, move || {
                    encode(&context.filters.copy())
                })
                .await?
            }
            Message::Polled(polls) => {
                context.filters.note_polls(polls);
                encode(&true)
            }
            Message::Rules => encode(&context.node.rules.compared()),
            Message::Has(name) => encode(&urls.has(&name)),
            Message::Call(call) => encode(&urls.serve_relayed(call).await),
            Message::Stream(part) => {
                if let Some(opening) = part.opening {
                    self.accept(part.id, opening);
                }
                encode(&self.shared.streams.receive(part).await)
            }
        })
    }

    /// Serves the connection of another member's client, within the limits of this node's own ones.
    fn accept(&self, id: u128, opening: Opening) {
        let stream = self
            .shared
            .streams
            .connect(&self.peers, opening.from, id, None);
        let (shared, connections) = (Arc::clone(&self.shared), Arc::clone(&self.connections));
        tokio::spawn(async move {
            let permits = async {
                let mut remote = None;
                if !opening.is_local {
                    remote = Some(
                        admit(&shared.remote_permits, || shared.remote_idle.evict_oldest()).await?,
                    );
                }
                Some((admit(&connections, || shared.evict_oldest()).await?, remote))
            };
            let (permit, remote) = timeout(2 * EVICTION_TIME, permits).await.ok()??;
            let mut link = Link::new(&shared, permit, remote);
            link.front = Some(opening.front);
            TaskGroup::run_alone(Box::pin(serve_http(stream, shared, link))).await;
            Some(())
        });
    }
}

impl Listener for ForMembers {
    fn applied(&self, index: LogIndex, events: &[ChainEvent], notice: Option<&[u8]>) {
        let context = self.shared.main();
        context.filters.applied(index, events, notice);
        context.node.journal.record(
            context.chain_key(),
            events,
            || context.node.host.uptime(),
            |hash| context.backend.local().pool().get(hash).cloned(),
        );
    }

    fn replaced(&self, index: LogIndex) {
        self.shared.main().filters.replaced(index);
        self.restart_journal();
        self.lacks_filters.notify_one();
    }

    fn respond(self: Arc<Self>, message: Bytes) -> BoxFuture<'static, Bytes> {
        let serving = self
            .runtime
            .clone()
            .spawn(async move { self.serve(&message).await });
        Box::pin(async move { serving.await.ok().flatten().unwrap_or_default() })
    }
}
