//! Gives each named chain in memory its URLs, and serves the other members for it.

use super::{members, shared::Shared};
use praline_replica::chains::{ChainHost, NamedChain};
use std::sync::Arc;
use tokio::{runtime::Handle, sync::Semaphore};

/// A server, as the named chains of its member see it.
struct ForChains {
    shared: Arc<Shared>,
    connections: Arc<Semaphore>,
    /// The runtime of the server. A chain may open on any thread.
    runtime: Handle,
}

/// Serves the named chains until the server stops.
pub(super) fn start(shared: &Arc<Shared>, connections: &Arc<Semaphore>) {
    let Some(chains) = shared.main().backend.chains() else {
        return;
    };
    let server = Arc::new(ForChains {
        shared: Arc::clone(shared),
        connections: Arc::clone(connections),
        runtime: Handle::current(),
    });
    chains.serve(Arc::<ForChains>::downgrade(&server));
    tokio::spawn(async move { server.shared.drained().await });
}

impl ChainHost for ForChains {
    fn opened(&self, chain: &Arc<NamedChain>) {
        let _entered = self.runtime.enter();
        if let Some(urls) = self.shared.urls.add_named(chain) {
            members::start(&self.shared.for_chain(urls, None), &self.connections);
        }
    }

    fn closed(&self, chain: &NamedChain) {
        self.shared.urls.remove_named(chain);
        self.shared.main().node.journal.close(Some(chain.number()));
    }

    fn needs(&self, chain: &NamedChain) -> bool {
        let has_tokens = !self.shared.main().backend.local().tokens().is_empty();
        self.shared
            .urls
            .named(chain)
            .is_some_and(|urls| urls.has_belongings(|group| !has_tokens || !group.is_anonymous()))
    }
}
