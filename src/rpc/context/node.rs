//! The settings and resources shared by all chains of a node. Immutable after startup.

use super::{
    access::Policy,
    host::Host,
    journal::Journal,
    report::{request_log::OnRequest, usage::Usage},
    rules::Rules,
    settings::RpcSettings,
    work::Workers,
};
use crate::{
    debugger::Debugger,
    endpoint::urls::Urls,
    protocol::{conventions::Conventions, limits::Limits},
};
use alloy::primitives::B256;
use futures::future::{BoxFuture, Either, select};
use praline_replica::{
    faults::Control,
    peers::{Isolation, Peers},
};
use std::{
    pin::pin,
    sync::{Arc, Weak},
    time::Duration,
};

/// The period at which a waiting call looks at the node's contact with its cluster.
const CONTACT_CHECK: Duration = Duration::from_millis(50);
/// These checks cover two periods of the members' pulses.
const CONTACT_CHECKS_MAX: u32 = 10;

/// Identifies a cluster in the config of a joining machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClusterIdentity {
    /// The digest of the settings that all members share.
    pub cluster_id: B256,
    /// The digest of the initial members.
    pub founders: B256,
    /// The timestamp of the genesis block, Unix seconds.
    pub genesis_timestamp: u64,
}

/// Restarts a member that runs in this process, by name. An error says why the restart was refused.
#[derive(Clone, derive_more::Debug)]
#[debug("Restart")]
pub struct Restart(pub Arc<RestartMember>);

/// The function in [`Restart`].
pub type RestartMember = dyn Fn(String) -> BoxFuture<'static, Result<(), String>> + Send + Sync;

/// The settings and resources of a node's server.
#[derive(derive_more::Debug)]
#[debug("Node(settings: {settings:?})")]
pub(crate) struct Node {
    pub(crate) settings: RpcSettings,
    pub(crate) conventions: Conventions,
    pub(crate) identity: Option<ClusterIdentity>,
    /// Time, randomness, tasks and threads.
    pub(crate) host: Arc<dyn Host>,
    /// The threads for blocking work, and the quotas of callers.
    pub(crate) workers: Workers,
    pub(crate) debugger: Debugger,
    pub(crate) addresses: Arc<super::address_search::KeptAddresses>,
    /// The recent events, for the sockets of gateways.
    pub(crate) journal: Journal,
    /// The last signed transactions whose hashes this member has returned, the newest first.
    pub(crate) acknowledged: parking_lot::Mutex<std::collections::VecDeque<B256>>,
    /// The origin at which this machine reaches the node's page, if it serves one.
    pub(crate) page_origin: std::sync::OnceLock<String>,
    /// The port of the gateway that runs in the same process.
    pub(crate) gateway_port: Option<u16>,
    pub(crate) wallets: super::wallets::Wallets,
    /// `None` if all keys count as test keys.
    pub(crate) own_keys: Option<super::own_keys::OwnKeys>,
    pub(crate) on_request: OnRequest,
    /// The metrics of `GET /metrics`.
    #[cfg(feature = "server")]
    pub(crate) metrics: Option<super::report::metrics::Metrics>,
    /// The other members; see [`Self::peers`].
    pub(crate) peers: Option<Peers>,
    /// Follows [`Self::isolation`], for those that wait for it.
    pub(crate) is_isolated: tokio::sync::watch::Sender<bool>,
    /// The settings that all members should share.
    pub(crate) rules: Rules,
    /// What the node uses beside its chain.
    pub(crate) usage: Arc<Usage>,
    /// Fault injection, if the node allows it.
    pub(crate) faults: Option<Arc<Control>>,
    /// Restarts killed members of this process.
    pub(crate) restart: Option<Restart>,
    /// The URLs of the main chain, which own this node.
    pub(crate) urls: WeakUrls,
}

/// The URLs of a chain. Only the `endpoint` layer reads them.
pub(crate) type WeakUrls = Weak<Urls>;

impl Node {
    /// Creates a node without optional parts. The adapters choose the conventions.
    pub(crate) fn with_conventions(
        settings: RpcSettings,
        conventions: Conventions,
        host: Arc<dyn Host>,
    ) -> Self {
        Self {
            workers: Workers::new(Arc::clone(&host), &settings.limits),
            journal: Journal::new(settings.limits.filter_bytes / 4),
            debugger: Debugger::new(&host),
            settings,
            conventions,
            host,
            identity: None,
            own_keys: None,
            on_request: Arc::new(|_: &str| {}),
            #[cfg(feature = "server")]
            metrics: None,
            acknowledged: parking_lot::Mutex::default(),
            addresses: Arc::default(),
            wallets: super::wallets::Wallets::default(),
            page_origin: std::sync::OnceLock::new(),
            gateway_port: None,
            peers: None,
            is_isolated: tokio::sync::watch::Sender::default(),
            rules: Rules::default(),
            usage: Arc::default(),
            faults: None,
            restart: None,
            urls: Weak::new(),
        }
    }

    pub(crate) fn limits(&self) -> &Limits {
        &self.settings.limits
    }

    /// Returns the rights of clients.
    pub(crate) fn policy(&self) -> Policy {
        self.settings.policy()
    }

    /// Returns the other members, if there are any and this node has a server.
    pub(crate) fn peers(&self) -> Option<&Peers> {
        // The constant keeps their messages out of the node for tabs.
        self.peers.as_ref().filter(|_| cfg!(feature = "server"))
    }

    /// Returns why this node is cut off from its cluster.
    pub(crate) fn isolation(&self) -> Option<Isolation> {
        self.peers()?.isolation()
    }

    /// Returns whether this node is cut off from members that may be working.
    pub(crate) fn is_partitioned(&self) -> bool {
        self.isolation()
            .is_some_and(|isolation| isolation.is_partition)
    }

    /// Runs work that needs a majority. Returns `None` as soon as this node is in a partition.
    pub(crate) async fn unless_partitioned<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let partition = async {
            while !self.is_partitioned() {
                self.host.sleep(CONTACT_CHECK).await;
            }
        };
        match select(pin!(work), pin!(partition)).await {
            Either::Left((result, _)) => Some(result),
            Either::Right(_) => None,
        }
    }

    /// Returns whether this node has contact with a majority. After a stall, the members' pulses
    /// may come back a little later than the first read.
    pub(crate) async fn regains_contact(&self) -> bool {
        for _ in 0..CONTACT_CHECKS_MAX {
            if self.isolation().is_none() {
                return true;
            }
            self.host.sleep(CONTACT_CHECK).await;
        }
        false
    }
}
