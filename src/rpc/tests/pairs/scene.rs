//! Prepares a chain, and runs a pair of calls on a fresh branch of it.

use super::{defaults::defaults_of, gate::GatedBackend};
use crate::{
    Anonymous, Host, Like, RpcSettings,
    context::{Context, attempt::Attempt, caller::Caller, node::Node},
    debugger::printer::ExecutionPrinter,
    endpoint::{registry, urls::Urls},
    tests::{EMPTY_ACCOUNT, predictions::upstream::Network},
};
use alloy::primitives::B256;
use futures::{FutureExt as _, future::BoxFuture};
use praline_chain::{
    Chain,
    memo::part_of,
    settings::Settings,
    spec::{ChainSpec, GenesisAccount, Hardfork},
};
use praline_replica::{
    MemberParts, MemberSettings, Replica,
    api::Backend,
    branch::{BranchMemory, BranchPoint},
    testing::TestCluster,
    upstream::{ForkTarget, Upstream},
};
use praline_types::RequestId;
use serde_json::{Value, json};
use std::{sync::Arc, time::Duration};
use tokio::sync::broadcast;

const TOKEN: &str = "0x00000000000000000000000000000000000070ce";
/// Returns the entry of a mapping for the call's first argument.
const TOKEN_CODE: &str = "0x600435600052600060205260406000205460005260206000f3";
const REVERTER: &str = "0x0000000000000000000000000000000000000bad";
const MOCKED: [&str; 2] = [
    "0x000000000000000000000000000000000000fee1",
    "0x000000000000000000000000000000000000fee2",
];

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Setup {
    Automine,
    /// Automine is off, and a transaction that will revert waits in the pool.
    Waiting,
    /// The chain is a fork with automine, and has not fetched the token's slots yet.
    Fork,
}

/// The text of a JSON-RPC request.
pub(super) type Request = String;

/// What two clients can see after their calls.
#[derive(Debug, PartialEq)]
pub(super) struct Ending {
    pub(super) results: [Value; 2],
    head: B256,
    state: B256,
    pool: Vec<B256>,
    settings: Settings,
    snapshots: Vec<(u64, u64, B256)>,
}

/// A chain with a token, mocks, a snapshot and a mined payment.
pub(super) struct Scene {
    like: Option<Like>,
    server: RpcSettings,
    point: BranchPoint,
    /// The values of the placeholders in samples.
    values: Vec<(&'static str, Value)>,
    cluster: TestCluster,
}

impl Scene {
    pub(super) async fn new(persona: Option<&str>, setup: Setup) -> Self {
        let like = serde_json::from_value(json!(persona)).unwrap();
        let (spec, server) = defaults_of(persona);
        let payer = spec.accounts[0].address;
        let cluster = start_cluster(&spec, setup).await;
        let urls = serve(like, &server, Arc::new(cluster.node(1).clone()));
        let call = async |method: &str, params: Value| {
            let mut response =
                respond(Arc::clone(&urls), request(method, &params.to_string())).await;
            assert!(response.get("error").is_none(), "{method}: {response}");
            response["result"].take()
        };
        let payment = |to, fee_cap, tip| payment(&spec, to, fee_cap, tip);
        call("anvil_setCode", json!([TOKEN, TOKEN_CODE])).await;
        call("anvil_setCode", json!([REVERTER, "0x60006000fd"])).await;
        call("hardhat_impersonateAccount", json!([EMPTY_ACCOUNT])).await;
        call("anvil_mockCall", json!([MOCKED[0], "0x", "0x"])).await;
        let snapshot = call("evm_snapshot", json!([])).await;
        call("anvil_clearMockedCalls", json!([])).await;
        call("anvil_mockCall", json!([MOCKED[1], "0x", "0x"])).await;
        let mined = call(
            "eth_sendTransaction",
            payment(EMPTY_ACCOUNT, 100_000_000_000, 1),
        )
        .await;
        call("evm_mine", json!([])).await;
        let signed = call(
            "eth_signTransaction",
            payment(EMPTY_ACCOUNT, 200_000_000_000, 9),
        )
        .await;
        let failing = call("eth_signTransaction", payment(REVERTER, 200_000_000_000, 9)).await;
        let mut waiting = json!(B256::ZERO);
        if setup == Setup::Waiting {
            call("evm_setAutomine", json!([false])).await;
            waiting = call("eth_sendTransaction", payment(REVERTER, 100_000_000_000, 1)).await;
        }
        let point = cluster.node(1).branch_point().await.unwrap();
        let values = vec![
            ("$PAYER", json!(payer)),
            ("$EMPTY", json!(EMPTY_ACCOUNT)),
            ("$TOKEN", json!(TOKEN)),
            ("$REVERTER", json!(REVERTER)),
            ("$FAILING", failing.get("raw").unwrap_or(&failing).clone()),
            ("$SNAPSHOT", snapshot),
            ("$MINED", mined),
            ("$WAITING", waiting),
            ("$RAW", signed.get("raw").unwrap_or(&signed).clone()),
            (
                "$BASE_FEE",
                json!(format!("{:#x}", point.chain().next_base_fee())),
            ),
        ];
        Self {
            like,
            server,
            point,
            values,
            cluster,
        }
    }

    /// Returns the request of a sample, under the name that the imitated node has for the method.
    pub(super) fn request(&self, name: &'static str, params: &str) -> Request {
        let mut names = registry::all()
            .find(|method| method.names[0] == name)
            .unwrap()
            .names
            .iter();
        let alias =
            names.find(|alias| self.like == Some(Like::Hardhat) && alias.starts_with("hardhat_"));
        let params = self
            .values
            .iter()
            .fold(params.to_owned(), |params, (placeholder, value)| {
                params.replace(placeholder, value.as_str().unwrap())
            });
        request(alias.unwrap_or(&name), &params)
    }

    fn branch(&self) -> Replica {
        self.point
            .start(Box::new(drop), &BranchMemory::new(usize::MAX))
            .unwrap()
    }

    pub(super) async fn accepts(&self, request: &Request) -> bool {
        let response = respond(
            serve(self.like, &self.server, Arc::new(self.branch())),
            request.clone(),
        )
        .await;
        response.get("error").is_none()
    }

    /// Sends a request to the main chain with an `Idempotency-Key`, and returns the ids that it
    /// leaves there, apart from the ids of parts, which follow from the others.
    pub(super) async fn keyed_ids(self, request: &Request) -> Vec<RequestId> {
        let node = self.cluster.node(1);
        let (before, urls) = (
            node.local(),
            serve(self.like, &self.server, Arc::new(node.clone())),
        );
        let caller = Caller {
            attempt: Some(Arc::new(Attempt::new(Some(b"golden")))),
            ..Caller::local(urls.main.context())
        };
        urls.main
            .dispatch(request.as_bytes(), &caller)
            .await
            .unwrap();
        let mut ids: Vec<_> = node.local().sessions().requests().collect();
        ids.retain(|id| before.sessions().get(id).is_none());
        let parts: Vec<_> = ids
            .iter()
            .flat_map(|id| (0..ids.len()).map(|index| part_of(*id, index)))
            .collect();
        ids.retain(|id| !parts.contains(id));
        ids
    }

    /// Runs the request with the index `first`, and the other one at a gate or afterwards. Also
    /// returns the number of gates inside the first call.
    pub(super) async fn run(
        &self,
        requests: &[Request; 2],
        first: usize,
        gate: Option<usize>,
    ) -> (Ending, usize) {
        let branch = self.branch();
        let gated = Arc::new(GatedBackend::new(branch.clone()));
        let outer = respond(
            serve(self.like, &self.server, gated.clone()),
            requests[first].clone(),
        );
        let inner = respond(
            serve(self.like, &self.server, Arc::new(branch.clone())),
            requests[1 - first].clone(),
        );
        let inner = inner.boxed().shared();
        gated.arm(gate.map(|gate| (gate, inner.clone().map(drop).boxed())));
        let (outer, gates) = (outer.await, gated.inner_gates());
        let mut results = [outer, inner.await];
        results.rotate_left(first);
        let chain = branch.read().await.unwrap();
        let ending = Ending {
            results,
            head: chain.head().hash,
            state: chain.state().root(),
            pool: chain.pool().iter().map(|waiting| *waiting.hash()).collect(),
            settings: chain.settings().clone(),
            snapshots: chain.live_snapshots().collect(),
        };
        (ending, gates)
    }
}

/// Starts a cluster. As a fork, it finds the token on its network.
async fn start_cluster(spec: &Arc<ChainSpec>, setup: Setup) -> TestCluster {
    let mut network = ChainSpec::clone(spec);
    let token = GenesisAccount {
        code: TOKEN_CODE.parse().unwrap(),
        ..GenesisAccount::default()
    };
    network.genesis.alloc.insert(TOKEN.parse().unwrap(), token);
    let network: Arc<dyn Upstream> = Arc::new(Network(Chain::genesis(Arc::new(network)).0));
    let connect = |settings: &mut MemberSettings, parts: &mut MemberParts| {
        parts.upstream = (setup == Setup::Fork && settings.id == 1).then(|| Arc::clone(&network));
    };
    let cluster = TestCluster::configured(spec, 60_000, |_, _| {}, connect);
    // The node would take its stopped clock for a wrong one, and follow the other members.
    cluster.disconnect(true);
    if setup == Setup::Fork {
        let forked = cluster.node(1).fork(ForkTarget::default(), None);
        forked.await.unwrap();
    }
    cluster
}

/// Returns the parameters of a payment from the first account, with the fees that the hardfork has.
fn payment(spec: &ChainSpec, to: &str, fee_cap: u64, tip: u64) -> Value {
    let mut payment =
        json!({"from": spec.accounts[0].address, "to": to, "value": 1, "gas": 30_000});
    if spec.genesis_rules().is_active(Hardfork::London) {
        payment["maxFeePerGas"] = fee_cap.into();
        payment["maxPriorityFeePerGas"] = tip.into();
    } else {
        payment["gasPrice"] = fee_cap.into();
    }
    json!([payment])
}

fn request(method: &str, params: &str) -> Request {
    format!(r#"{{"jsonrpc":"2.0","id":1,"method":"{method}","params":{params}}}"#)
}

fn serve(like: Option<Like>, server: &RpcSettings, backend: Arc<dyn Backend>) -> Arc<Urls> {
    let settings = RpcSettings {
        like,
        anonymous: Some(Anonymous::Cheat),
        ..server.clone()
    };
    let node = Node::new(settings, Arc::new(RepeatableHost));
    let events = broadcast::channel(1).0;
    Urls::new(node, |node| {
        Context::new(node, backend, events.into(), ExecutionPrinter::default())
    })
}

async fn respond(urls: Arc<Urls>, request: Request) -> Value {
    let caller = Caller::local(urls.main.context());
    let reply = urls
        .main
        .dispatch(request.as_bytes(), &caller)
        .await
        .unwrap();
    serde_json::from_slice(&reply.into_text()).unwrap()
}

/// A host without threads, whose random numbers are the same in each run.
#[derive(Debug)]
struct RepeatableHost;

impl Host for RepeatableHost {
    fn uptime(&self) -> Duration {
        Duration::ZERO
    }

    fn fill_random(&self, bytes: &mut [u8]) -> bool {
        bytes.fill(7);
        true
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        tokio::time::sleep(duration).boxed()
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) {
        tokio::spawn(task);
    }

    fn spawn_blocking(&self, work: Box<dyn FnOnce() + Send>) {
        work();
    }
}
