//! Prepares a chain, and runs a pair of calls on a fresh branch of it.

use super::gate::GatedBackend;
use crate::{
    ErrorProfile, Host, Like, Limits,
    context::{Context, caller::Caller, node::Node, report::printer::ExecutionPrinter},
    endpoint::{registry, urls::Urls},
    tests::EMPTY_ACCOUNT,
};
use alloy::primitives::B256;
use futures::{FutureExt as _, future::BoxFuture};
use praline_chain::{settings::Settings, spec::Hardfork, testing::spec};
use praline_replica::{
    Replica,
    api::Backend,
    branch::{BranchMemory, BranchPoint},
    testing::TestCluster,
};
use serde_json::{Value, json};
use std::{sync::Arc, time::Duration};
use tokio::sync::broadcast;

const TOKEN: &str = "0x00000000000000000000000000000000000070ce";
/// Returns the entry of a mapping for the call's first argument.
const TOKEN_CODE: &str = "0x6004355f525f60205260405f20545f5260205ff3";
const MOCKED: [&str; 2] = [
    "0x000000000000000000000000000000000000fee1",
    "0x000000000000000000000000000000000000fee2",
];

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Mining {
    Automatic,
    /// A payment waits in the pool.
    Manual,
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
    point: BranchPoint,
    /// The values of the placeholders in samples.
    values: Vec<(&'static str, Value)>,
    _cluster: TestCluster,
}

impl Scene {
    pub(super) async fn new(persona: Option<&str>, mining: Mining) -> Self {
        let like = serde_json::from_value(json!(persona)).unwrap();
        let mut spec = spec(Hardfork::LATEST);
        if let Some(name) = persona {
            Arc::make_mut(&mut spec).local_mut().habits =
                crate::Persona::named(name).unwrap().habits;
        }
        let (payer, cluster) = (spec.accounts[0].address, TestCluster::new(&spec, 60_000));
        // The node would take its stopped clock for a wrong one, and follow the other members.
        cluster.disconnect(true);
        let urls = serve(like, Arc::new(cluster.node(1).clone()));
        let call = async |method: &str, params: Value| {
            let mut response =
                respond(Arc::clone(&urls), request(method, &params.to_string())).await;
            assert!(response.get("error").is_none(), "{method}: {response}");
            response["result"].take()
        };
        let payment = |fee_cap: u64, tip: u64| {
            json!([{
                "from": payer, "to": EMPTY_ACCOUNT, "value": 1, "gas": 30_000,
                "maxFeePerGas": fee_cap, "maxPriorityFeePerGas": tip,
            }])
        };
        call("anvil_setCode", json!([TOKEN, TOKEN_CODE])).await;
        call("hardhat_impersonateAccount", json!([EMPTY_ACCOUNT])).await;
        call("anvil_mockCall", json!([MOCKED[0], "0x", "0x"])).await;
        let snapshot = call("evm_snapshot", json!([])).await;
        call("anvil_clearMockedCalls", json!([])).await;
        call("anvil_mockCall", json!([MOCKED[1], "0x", "0x"])).await;
        let mined = call("eth_sendTransaction", payment(100_000_000_000, 1)).await;
        call("evm_mine", json!([])).await;
        let signed = call("eth_signTransaction", payment(200_000_000_000, 9)).await;
        let mut waiting = json!(B256::ZERO);
        if mining == Mining::Manual {
            call("evm_setAutomine", json!([false])).await;
            waiting = call("eth_sendTransaction", payment(100_000_000_000, 1)).await;
        }
        let point = cluster.node(1).branch_point().await.unwrap();
        let values = vec![
            ("$PAYER", json!(payer)),
            ("$EMPTY", json!(EMPTY_ACCOUNT)),
            ("$TOKEN", json!(TOKEN)),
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
            point,
            values,
            _cluster: cluster,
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
        let response = respond(serve(self.like, Arc::new(self.branch())), request.clone()).await;
        response.get("error").is_none()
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
        let outer = respond(serve(self.like, gated.clone()), requests[first].clone());
        let inner = respond(
            serve(self.like, Arc::new(branch.clone())),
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

fn request(method: &str, params: &str) -> Request {
    format!(r#"{{"jsonrpc":"2.0","id":1,"method":"{method}","params":{params}}}"#)
}

fn serve(like: Option<Like>, backend: Arc<dyn Backend>) -> Arc<Urls> {
    let errors = match like {
        None => ErrorProfile::Geth,
        Some(Like::Anvil) => ErrorProfile::Anvil,
        Some(Like::Ganache) => ErrorProfile::Ganache,
        Some(Like::Hardhat) => ErrorProfile::Hardhat,
    };
    let node = Node::new(Limits::default(), Arc::new(RepeatableHost)).imitating(
        like,
        errors,
        backend.local().habits(),
    );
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
