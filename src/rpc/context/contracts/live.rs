//! Asks a Sourcify about the contracts of a fork's upstream network (`--fork-sources`).
//!
//! Each address is asked for once. What is found is also remembered by the cluster, so other members and later starts
//! need no request.

use super::remembered::Additions;
use crate::context::host::Host;
use alloy::primitives::{Address, hex};
use parking_lot::Mutex;
use praline_chain::archive::REMEMBERED_BYTES_MAX;
use praline_replica::{api::Backend, upstream::Upstream};
use praline_solidity::{Bundle, Compiled, Publication};
use serde::Deserialize;
use serde_json::Value;
use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::{Arc, OnceLock, mpsc},
    time::Duration,
};

const FIELDS: &str =
    "abi,compilation,metadata,sources,storageLayout,runtimeBytecode.sourceMap,stdJsonOutput";
/// The time that a request waits for Sourcify.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The time after a failure in which nothing is asked, so that an outage delays one request.
const PAUSE: Duration = Duration::from_secs(30);
/// The number of addresses whose responses are kept.
const ADDRESSES_MAX: usize = 1_024;

/// A contract, none, or `Err` if Sourcify has not responded.
type Outcome = Result<Option<Arc<Compiled>>, ()>;

/// The responses of a Sourcify.
#[derive(derive_more::Debug)]
#[debug("Live")]
pub(crate) struct Live {
    upstream: Arc<dyn Upstream>,
    host: Arc<dyn Host>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// By network and address. Concurrent lookups wait for the same cell.
    asked: HashMap<(u64, Address), Arc<OnceLock<Outcome>>>,
    /// The uptime before which nothing is asked.
    paused_until: Duration,
}

impl Live {
    /// Returns the reader, if the node's config names a Sourcify.
    pub(crate) fn of(main: &dyn Backend, host: &Arc<dyn Host>) -> Option<Self> {
        Some(Self {
            upstream: main.upstream().filter(|upstream| upstream.has_sourcify())?,
            host: Arc::clone(host),
            state: Mutex::default(),
        })
    }

    /// Returns the contract at an address, if its code is that of the upstream network. Blocks during the request.
    pub(super) fn find(
        &self,
        main: &Arc<dyn Backend>,
        address: Address,
        code: &[u8],
    ) -> Option<Arc<Compiled>> {
        let key = (main.local().network_of_code(address, code)?, address);
        let cell = {
            let mut state = self.state.lock();
            if !state.asked.contains_key(&key) {
                if self.host.uptime() < state.paused_until {
                    return None;
                }
                if state.asked.len() >= ADDRESSES_MAX {
                    state.asked.clear();
                }
            }
            Arc::clone(state.asked.entry(key).or_default())
        };
        let outcome = cell.get_or_init(|| match self.ask(key) {
            Ok(text) => {
                let bundle = text.and_then(|text| bundle(&text, code));
                Ok(bundle.map(|bundle| self.keep(main, bundle)))
            }
            Err(reason) => {
                tracing::warn!("cannot read {address} from `--fork-sources`: {reason}");
                let mut state = self.state.lock();
                state.paused_until = self.host.uptime() + PAUSE;
                state.asked.remove(&key);
                Err(())
            }
        });
        outcome.clone().ok()?
    }

    fn ask(&self, (network, address): (u64, Address)) -> Result<Option<String>, String> {
        let (sender, receiver) = mpsc::channel();
        let upstream = Arc::clone(&self.upstream);
        let path = format!("/v2/contract/{network}/{address}?fields={FIELDS}");
        (self.host).spawn(Box::pin(async move {
            // The receiver may have given up.
            drop(sender.send(upstream.ask_sourcify(path).await));
        }));
        match receiver.recv_timeout(TIMEOUT) {
            Ok(response) => response.map_err(|error| error.to_string()),
            Err(_) => Err(format!("no response within {} s", TIMEOUT.as_secs())),
        }
    }

    /// Lets the cluster remember a contract. Any reader can cause this, so half of the limit is left to projects.
    fn keep(&self, main: &Arc<dyn Backend>, bundle: Bundle) -> Arc<Compiled> {
        let size = main.archive().remembered_size();
        if size.is_ok_and(|size| size.bytes < REMEMBERED_BYTES_MAX / 2) {
            let mut publication = Publication::default();
            publication.add(bundle.clone(), &mut HashSet::new());
            if let Ok(additions) = Additions::of(&publication, main.archive()) {
                let main = Arc::clone(main);
                self.host.spawn(Box::pin(async move {
                    if let Err(error) = additions.write(&*main).await {
                        tracing::debug!(%error, "cannot remember a live contract");
                    }
                }));
            }
        }
        Arc::new(bundle.into())
    }
}

/// The used fields of Sourcify's response. It writes `null` for what it lacks.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Verified {
    #[serde(default)]
    abi: Value,
    #[serde(default)]
    compilation: Value,
    #[serde(default)]
    metadata: Value,
    #[serde(default)]
    storage_layout: Value,
    #[serde(default)]
    runtime_bytecode: Value,
    #[serde(default)]
    std_json_output: Value,
    sources: Option<BTreeMap<String, Content>>,
}

#[derive(Deserialize)]
struct Content {
    content: String,
}

/// Reads a response about a code.
fn bundle(text: &str, code: &[u8]) -> Option<Bundle> {
    let verified: Verified = serde_json::from_str(text).ok()?;
    let owned = |value: &Value| value.as_str().map(str::to_owned);
    let mut bundle = Bundle::default();
    let record = &mut bundle.record;
    record.name = owned(&verified.compilation["name"])?;
    let qualified = verified.compilation["fullyQualifiedName"].as_str();
    record.source = qualified.and_then(|name| Some(name.rsplit_once(':')?.0.to_owned()));
    record.abi = verified.abi;
    record.is_live = true;
    record.deployed_bytecode = hex::encode_prefixed(code);
    record.deployed_source_map = owned(&verified.runtime_bytecode["sourceMap"]);
    record.storage_layout = verified.storage_layout;
    record.metadata = (verified.metadata.is_object()).then(|| verified.metadata.to_string());
    for (path, Content { content }) in verified.sources.unwrap_or_default() {
        let id = verified.std_json_output["sources"][path.as_str()]["id"].as_u64();
        bundle.add_source(path, id.and_then(|id| id.try_into().ok()), content);
    }
    bundle.record.fault().is_none().then_some(bundle)
}
