//! Assembles the tab's member.

use super::{
    executor,
    files::Files,
    host,
    runtime::{Browser, TabRuntime},
    storage::{TabRecord, TabStorage},
};
use alloy::primitives::{B256, B512};
use ed25519_dalek::{Signer as _, SigningKey};
use praline_chain::archive::Archive;
use praline_consensus::{ClusterId, ClusterRecord as _, Consensus, Transport, Workers, screened};
use praline_net::{
    Circuits, LocalPeers, MESSAGE_LIMIT_BYTES, Net, NetConfig, NetEnvironment, NetError,
    RelayEvent, RelaySocket,
};
use praline_replica::{
    MemberParts, MemberSettings, MembersChange,
    api::ChainEvent,
    assemble::{AssembleError, ConsensusSetup, OpenedMember},
    environment::Environment,
    faults::{Control, Faults, FaultyTransport},
};
use praline_rpc::{EmbeddedRpc, RpcSettings};
use praline_types::MemberId;
use serde::{Deserialize, Deserializer, de::DeserializeOwned};
use std::{sync::Arc, time::Duration};
use tokio::sync::broadcast;

/// The number of events by which a subscriber may lag before it misses some.
const EVENTS_MAX: usize = 4_096;
/// The interval at which the chain is flushed to its file.
const FLUSH_INTERVAL: Duration = Duration::from_secs(1);

/// The settings from the page server, plus this tab's member.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TabConfig {
    #[serde(deserialize_with = "from_json_text")]
    settings: MemberSettings,
    #[serde(deserialize_with = "from_json_text")]
    rpc: RpcSettings,
    /// The id of this tab's member.
    member: MemberId,
    /// Its secret key.
    secret_key: B256,
}

fn from_json_text<'de, D: Deserializer<'de>, T: DeserializeOwned>(from: D) -> Result<T, D::Error> {
    serde_json::from_str(&String::deserialize(from)?).map_err(serde::de::Error::custom)
}

/// The reason why a member could not be started in this tab.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TabError {
    /// The browser provided no random numbers.
    #[error("the browser gave no random numbers")]
    Randomness,
    /// The network failed to start.
    #[error(transparent)]
    Net(#[from] NetError),
    /// The storage or the consensus failed to start.
    #[error(transparent)]
    Member(#[from] AssembleError),
}

/// Sends to the relay through the worker. A WebSocket message costs a browser more than a push does, so what the
/// ready tasks send goes out together.
struct HostSocket;

impl RelaySocket for HostSocket {
    fn send(&self, message: Vec<u8>) {
        static WAITING: parking_lot::Mutex<Vec<Vec<u8>>> = parking_lot::Mutex::new(Vec::new());
        let mut waiting = WAITING.lock();
        if waiting.is_empty() {
            crate::executor::spawn(Box::pin(async {
                let messages = std::mem::take(&mut *WAITING.lock());
                for message in messages {
                    host::relay(&message);
                }
            }));
        }
        praline_net::relay::RelayMessage::enqueue(&mut waiting, message);
    }
}

/// A running member, as the worker uses it.
pub(crate) struct TabMember {
    circuits: Circuits,
    net: Net,
    rpc: Arc<EmbeddedRpc>,
    archive: Arc<Archive>,
}

impl TabMember {
    /// Starts the member of this tab.
    pub(crate) async fn start(config: TabConfig) -> Result<Self, TabError> {
        let identity = SigningKey::from_bytes(&config.secret_key);
        let (events, _) = broadcast::channel(EVENTS_MAX);
        let files = Files::open();
        let settings = Arc::new(MemberSettings {
            id: config.member,
            ..config.settings
        });
        let opened = open(Arc::clone(&settings), &files, &events).await?;
        let mut drawn = [0; 32];
        getrandom::fill(&mut drawn).map_err(|_| TabError::Randomness)?;
        let record = TabRecord::new(files, ClusterId::from(drawn));
        let circuits = Circuits::new(HostSocket, identity.clone(), settings.config_id.0);
        let net_config = NetConfig {
            id: settings.id,
            identity: identity.clone(),
            config_digest: settings.config_id.0,
            cluster: record.cluster().filter(|_| opened.is_member()),
            members: settings.members.clone(),
            message_limit_bytes: MESSAGE_LIMIT_BYTES,
            local_peers: LocalPeers::default(),
            workers: None,
        };
        let net = Net::new(net_config, net_environment(&circuits))?;
        record.connect(net.clone());
        let environment: Arc<dyn Environment> = Arc::new(Browser);
        let (faults, transport) = start_faults(&settings, &config.rpc, &net, &environment);
        let setup = ConsensusSetup {
            transport,
            cluster: Arc::new(record),
            workers: Workers::default(),
        };
        let application = Box::new(opened.prepared().applier());
        let started = opened.start_consensus(setup, application).await?;
        let (connected, control) = (net.clone(), faults.clone());
        let on_change = move |change: MembersChange| {
            if let Some(control) = &control {
                control.set_members(change.members);
            }
            connected.set_members(&change.connected);
        };
        let sign = move |bytes: &[u8]| B512::new(identity.sign(bytes).to_bytes());
        let parts = MemberParts {
            sign: Some(Arc::new(sign)),
            ..MemberParts::new(environment)
        };
        let running = started.run(parts, on_change);
        watch(running.consensus, Arc::clone(&running.archive));
        let rpc = EmbeddedRpc::new(
            Arc::new(running.replica),
            events,
            Arc::new(Browser),
            config.rpc,
            faults,
        );
        Ok(Self {
            circuits,
            net,
            rpc: Arc::new(rpc),
            archive: running.archive,
        })
    }

    /// Handles the opening of the socket to the relay.
    pub(crate) fn relay_opened(&self) {
        self.circuits.connected();
    }

    /// Handles the closing of the socket to the relay.
    pub(crate) fn relay_closed(&self) {
        self.circuits.disconnected();
    }

    /// Processes a message from the relay.
    pub(crate) fn relay_message(&self, message: &[u8]) {
        match self.circuits.received(message) {
            RelayEvent::Nothing => {}
            RelayEvent::Registered => host::event("registered", ""),
            RelayEvent::Refused(reason) => host::event("refused", &reason),
            RelayEvent::Incoming(stream) => self.net.accept(stream, "relay".to_owned()),
        }
    }

    /// Returns the JSON-RPC handler.
    pub(crate) fn rpc(&self) -> Arc<EmbeddedRpc> {
        Arc::clone(&self.rpc)
    }

    /// Flushes the chain to its file, for when the tab may be about to close.
    pub(crate) fn flush(&self) {
        if let Err(error) = self.archive.flush() {
            tracing::warn!("the chain cannot be stored: {error}");
        }
    }
}

async fn open(
    settings: Arc<MemberSettings>,
    files: &Files,
    events: &broadcast::Sender<ChainEvent>,
) -> Result<OpenedMember<TabRuntime>, AssembleError> {
    let sender = events.clone();
    let sink = Box::new(move |event| {
        // There may be no subscribers.
        let _ = sender.send(event);
    });
    OpenedMember::open(settings, Arc::new(TabStorage(files.clone())), sink, None).await
}

/// Starts fault injection, if the cluster allows it. The page terminates the worker when a client kills the member.
fn start_faults(
    settings: &MemberSettings,
    rpc: &RpcSettings,
    net: &Net,
    environment: &Arc<dyn Environment>,
) -> (Option<Arc<Control>>, Arc<dyn Transport>) {
    let net = screened::<TabRuntime>(Arc::new(net.clone()), settings.members.clone());
    if !rpc.allows_faults {
        return (None, net);
    }
    let faults = Faults::new(Arc::clone(environment));
    let control = Control::start(
        settings.id,
        settings.members.clone(),
        Arc::clone(&net),
        faults.clone(),
        Arc::new(|| host::event("killed", "")),
    );
    (Some(control), Arc::new(FaultyTransport::new(net, faults)))
}

fn net_environment(circuits: &Circuits) -> NetEnvironment {
    NetEnvironment {
        executor: Arc::new(Browser),
        connector: Arc::new(circuits.clone()),
    }
}

/// Flushes the chain periodically, and notifies the page if the member fails.
fn watch(consensus: Consensus<TabRuntime>, archive: Arc<Archive>) {
    executor::spawn(Box::pin(async move {
        let mut waited = Duration::ZERO;
        loop {
            executor::Timer::after(FLUSH_INTERVAL).await;
            waited += FLUSH_INTERVAL;
            match archive.flush_if_due(waited) {
                Ok(true) => waited = Duration::ZERO,
                Ok(false) => {}
                Err(error) => return host::event("failed", &error.to_string()),
            }
        }
    }));
    executor::spawn(Box::pin(async move {
        if let Some(reason) = consensus.stopped().await {
            host::event("failed", &reason);
        }
    }));
}
