//! A fork of a slow network, in virtual time. Each slot of the network holds the hash of its key.

use crate::{EmbeddedRpc, Host, RpcSettings};
use alloy::{
    consensus::Header,
    primitives::{Address, B256, Bytes, U256, keccak256},
};
use futures::future::{BoxFuture, FutureExt as _, ready};
use parking_lot::Mutex;
use praline_chain::{
    ForkBase, ForkPoint,
    facts::{FactKey, Facts},
    spec::Hardfork,
    state::AccountInfo,
    testing::{NOW_MS, spec},
};
use praline_replica::{
    MemberParts, MemberSettings, Replica,
    api::Backend as _,
    branch::BranchMemory,
    environment::Environment,
    testing::{TestCluster, TestEnvironment},
    upstream::{ForkTarget, Upstream, UpstreamError},
};
use praline_types::RequestId;
use serde_json::{Value, json};
use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::{
    sync::broadcast,
    time::{Instant, sleep},
};

pub(super) const CONTRACT: Address = Address::repeat_byte(0xcc);

#[derive(Debug)]
struct VirtualTime(Instant, TestEnvironment);

impl Environment for VirtualTime {
    fn now_ms(&self) -> u64 {
        NOW_MS + self.monotonic_ms()
    }
    fn monotonic_ms(&self) -> u64 {
        self.0.elapsed().as_millis().try_into().unwrap()
    }
    fn request_id(&self) -> RequestId {
        self.1.request_id()
    }
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        sleep(duration).boxed()
    }
    fn spawn(&self, task: BoxFuture<'static, ()>) {
        tokio::spawn(task);
    }
}

impl Host for VirtualTime {
    fn uptime(&self) -> Duration {
        self.0.elapsed()
    }
    fn fill_random(&self, bytes: &mut [u8]) -> bool {
        bytes.copy_from_slice(&keccak256(self.request_id().0)[..bytes.len()]);
        true
    }
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        sleep(duration).boxed()
    }
    fn spawn(&self, task: BoxFuture<'static, ()>) {
        tokio::spawn(task);
    }
    fn spawn_blocking(&self, work: Box<dyn FnOnce() + Send>) {
        work();
    }
}

#[derive(Debug, Default)]
pub(super) struct Network {
    code: Bytes,
    pub(super) delay_ms: AtomicU64,
    pub(super) is_down: AtomicBool,
    /// Whether no node has a URL any more.
    pub(super) is_absent: AtomicBool,
    pub(super) fetches: AtomicU64,
    /// The slots that were read. The real client also asks only once for each.
    pub(super) slots: Mutex<BTreeSet<U256>>,
}

impl Upstream for Network {
    fn host(&self) -> Option<String> {
        (!self.is_absent.load(Relaxed)).then(|| "slow".to_owned())
    }

    fn set_url(&self, _: String, _: Option<ForkPoint>) -> BoxFuture<'_, Result<(), UpstreamError>> {
        ready(Err(UpstreamError::NoUrl)).boxed()
    }

    fn base(&self, _: ForkTarget) -> BoxFuture<'_, Result<ForkBase, UpstreamError>> {
        let header = Header {
            number: 1_000,
            timestamp: NOW_MS / 1_000,
            gas_limit: 30_000_000,
            base_fee_per_gas: Some(1 << 40),
            ..Header::default()
        };
        let base = ForkBase {
            hash: header.hash_slow(),
            chain_id: 1,
            hardfork: Hardfork::Shanghai,
            gas_limit: header.gas_limit,
            facts: Arc::default(),
            shown: "{}".to_owned(),
            keeps_delegations: false,
            network: None,
            replay: None,
            header,
        };
        ready(Ok(base)).boxed()
    }

    fn facts(
        &self,
        at: ForkPoint,
        keys: Vec<FactKey>,
    ) -> BoxFuture<'_, Result<Facts, UpstreamError>> {
        if self.is_down.load(Relaxed) {
            return ready(Err(UpstreamError::Failed("it is down".to_owned()))).boxed();
        }
        self.fetches.fetch_add(1, Relaxed);
        let mut facts = Facts {
            block: at.hash,
            ..Facts::default()
        };
        for key in keys {
            match key {
                FactKey::Account(CONTRACT) => {
                    let info = AccountInfo {
                        nonce: 1,
                        balance: U256::ZERO,
                        code_hash: keccak256(&self.code),
                    };
                    facts.accounts.push((CONTRACT, Some(info)));
                    facts.codes.push(self.code.clone());
                }
                FactKey::Account(address) => facts.accounts.push((address, None)),
                FactKey::Slot(CONTRACT, slot) => {
                    self.slots.lock().insert(slot);
                    facts
                        .slots
                        .push((CONTRACT, slot, keccak256(B256::from(slot)).into()));
                }
                FactKey::Slot(address, slot) => facts.slots.push((address, slot, U256::ZERO)),
                FactKey::BlockHash(number) => facts.block_hashes.push((number, B256::ZERO)),
            }
        }
        sleep(Duration::from_millis(self.delay_ms.load(Relaxed)))
            .map(|()| Ok(facts))
            .boxed()
    }

    fn call(
        &self,
        _: ForkPoint,
        _: String,
        _: String,
    ) -> BoxFuture<'_, Result<String, UpstreamError>> {
        ready(Ok("null".to_owned())).boxed()
    }
}

/// Where the clients send their requests.
#[derive(Clone, Copy, Debug)]
pub(super) enum Place {
    OneNode,
    ThreeNodes,
    Branch,
}

pub(super) struct World {
    pub(super) cluster: TestCluster,
    pub(super) network: Arc<Network>,
    pub(super) accounts: Vec<Address>,
    pub(super) backend: Replica,
    clients: [EmbeddedRpc; 3],
}

impl World {
    pub(super) async fn new(code: &str, place: Place) -> Self {
        let start = Instant::now();
        let time = |id| Arc::new(VirtualTime(start, TestEnvironment::new(id)));
        let spec = spec(Hardfork::Shanghai);
        let accounts = spec
            .accounts
            .iter()
            .map(|account| account.address)
            .collect();
        let network = Arc::new(Network {
            code: code.parse().unwrap(),
            ..Network::default()
        });
        let connect = |settings: &mut MemberSettings, parts: &mut MemberParts| {
            parts.environment = time(settings.id);
            parts.upstream = Some(network.clone());
        };
        let cluster = TestCluster::configured(&spec, 5_000, |_, _| {}, connect);
        cluster
            .node(1)
            .fork(ForkTarget::default(), None)
            .await
            .unwrap();

        let backends: [Replica; 3] = match place {
            Place::OneNode => [1; 3].map(|id| cluster.node(id).clone()),
            Place::ThreeNodes => [2, 3, 1].map(|id| cluster.node(id).clone()),
            Place::Branch => {
                let point = cluster.node(2).branch_point().await.unwrap();
                let branch = point
                    .start(Box::new(drop), &BranchMemory::new(usize::MAX))
                    .unwrap();
                [branch.clone(), branch.clone(), branch]
            }
        };
        let backend = backends[0].clone();
        let host = time(9);
        let clients = backends.map(|backend| {
            EmbeddedRpc::new(
                Arc::new(backend),
                broadcast::channel(1).0,
                host.clone(),
                RpcSettings::default(),
                None,
            )
        });
        Self {
            cluster,
            network,
            accounts,
            backend,
            clients,
        }
    }

    /// Returns the whole response to a request.
    pub(super) async fn call(&self, client: usize, method: &str, params: Value) -> Value {
        let request = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        let response = self.clients[client % 3]
            .answer(request.to_string().as_bytes())
            .await;
        serde_json::from_slice(&response.unwrap()).unwrap()
    }

    pub(super) async fn ask(&self, client: usize, method: &str, params: Value) -> Value {
        let mut response = self.call(client, method, params).await;
        assert!(response["error"].is_null(), "{method}: {response}");
        response["result"].take()
    }
}
