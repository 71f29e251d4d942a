//! The fuzz targets that send requests to a node.

use crate::{
    Limits, Measures,
    context::{caller::Caller, node::Node},
    debugger::meter::Meter,
    endpoint::{Endpoint, registry},
    server::Tokio,
    testing::urls_of,
};
use alloy::primitives::{Address, hex};
use praline_replica::{api::Backend as _, testing::TestCluster};
use praline_solidity::Bundle;
use serde_json::{Value, json};
use std::{cell::RefCell, path::PathBuf, sync::Arc};
use tokio::runtime::{Builder, Runtime};

/// The number of bodies after which the chain is recreated.
const BODIES_PER_CHAIN: u32 = 1_000;
/// The code of an internal error, which no input may cause.
const INTERNAL_ERROR: &str = r#""code":-32603"#;
/// The gas of each call of [`execution`]. A mutated code often loops until its gas runs out.
const CALL_GAS: &str = "0x60000";
/// The number of calls that one input of [`execution`] can make.
const CALLS_MAX: usize = 4;

struct Server {
    runtime: Runtime,
    endpoint: Endpoint,
    cluster: TestCluster,
    handled: u32,
}

thread_local! {
    static SERVER: RefCell<Option<Server>> = const { RefCell::new(None) };
}

impl Server {
    fn start(measures: &Measures) -> Option<Self> {
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .ok()?;
        let limits = Limits {
            batch_calls: 4,
            ..Limits::default()
        };

        let (cluster, endpoint) = runtime.block_on(async {
            let mut node = Node::new(
                crate::RpcSettings {
                    limits,
                    ..Default::default()
                },
                Arc::new(Tokio::default()),
            );
            node.debugger.meter = Meter::start(
                measures,
                0,
                &node.debugger.contracts,
                &node.host,
                node.limits(),
            );
            let (cluster, urls) = urls_of(node);
            (cluster, Endpoint::new(Arc::clone(urls.main.context())))
        });
        Some(Self {
            runtime,
            endpoint,
            cluster,
            handled: 0,
        })
    }

    /// Returns the response to a body, and panics if it reports an internal error.
    fn send(&self, body: &[u8]) -> String {
        let caller = Caller::local(self.endpoint.context());
        let response = self.runtime.block_on(self.endpoint.dispatch(body, &caller));
        let text = response
            .map_or_default(|response| String::from_utf8_lossy(&response.into_text()).into_owned());

        assert!(
            !text.contains(INTERNAL_ERROR),
            "a defect of the node: {text}"
        );
        text
    }

    fn call(&self, method: &str, params: &Value) -> Value {
        let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        serde_json::from_str(&self.send(body.to_string().as_bytes())).unwrap_or_default()
    }

    fn sender(&self) -> Address {
        self.cluster.node(1).local().spec().accounts[0].address
    }
}

/// Handles `data` as a JSON-RPC body. If the first byte is small, the second byte selects a method instead, and the
/// rest is its parameters.
pub fn body(data: &[u8]) {
    let call;
    let message = match data {
        [first, method, params @ ..] if *first < 8 => {
            let names: Vec<_> = registry::all().map(|method| method.names[0]).collect();
            let index = usize::from(*first) * 256 + usize::from(*method);
            let name = names[index % names.len()];
            let head = format!(r#"{{"jsonrpc":"2.0","id":1,"method":"{name}","params":"#);
            call = [head.as_bytes(), params, b"}"].concat();
            call.as_slice()
        }
        _ => data,
    };
    SERVER.with_borrow_mut(|kept| {
        let server = kept
            .take()
            .filter(|server| server.handled < BODIES_PER_CHAIN);
        let Some(mut server) = server.or_else(|| Server::start(&Measures::default())) else {
            return;
        };
        server.handled += 1;
        server.send(message);
        *kept = Some(server);
    });
}

/// Runs a contract on a new chain, and returns the responses of all methods that explain a run.
///
/// Form feeds divide `data` into the contract's source, its record for `cluster_publish`, and the
/// inputs of some calls in hex.
pub fn execution(data: &[u8]) -> Option<Vec<Value>> {
    let text = String::from_utf8_lossy(data);
    let mut sections = text.split('\x0c');
    let source = sections.next()?;
    let mut bundle = Bundle::default();
    let record = sections.next()?;
    bundle.record = serde_json::from_str(record).ok()?;
    bundle.add_source("src/C.sol".to_owned(), Some(0), source.to_owned());

    let measures = Measures {
        coverage: Some(PathBuf::new()),
        gas_report: Some(PathBuf::new()),
        ..Measures::default()
    };
    let server = Server::start(&measures)?;
    let to = Address::repeat_byte(0xc0);
    let publication = json!({"contracts": [bundle.record], "sources": [source]});
    server
        .call("cluster_publish", &json!([publication]))
        .get("result")?;
    server.call(
        "anvil_setCode",
        &json!([to, bundle.record.deployed_bytecode]),
    );

    let mut responses = Vec::new();
    let mut ask = |method: &str, params: Value| responses.push(server.call(method, &params));
    for input in sections.take(CALLS_MAX).map(str::trim) {
        let call = json!({"from": server.sender(), "to": to, "input": input, "gas": CALL_GAS});
        ask("debug_stackTrace", json!([call, "latest", {"items": true}]));
        ask("debug_callTree", json!([call, "latest", {"width": 100}]));
        ask("cluster_decode", json!([[{"to": to, "input": input}]]));

        let sent = server.call("eth_sendTransaction", &json!([call]));
        ask("debug_gasProfile", json!([sent["result"]]));
    }
    ask("cluster_artifactAt", json!([to, true]));
    ask("debug_coverage", json!([]));
    ask("debug_gasReport", json!([]));
    Some(responses)
}

/// Loads `data` as a dump into a new chain, and uses the result. Returns nothing if it is refused.
pub fn dump(data: &[u8]) -> Option<Vec<Value>> {
    let server = Server::start(&Measures::default())?;
    let loaded = server.call("anvil_loadState", &json!([hex::encode_prefixed(data)]));
    loaded.get("result")?;

    let transfer = json!({"from": server.sender(), "to": Address::ZERO});
    let calls = [
        ("eth_getBlockByNumber", json!(["latest", true])),
        ("eth_getBlockReceipts", json!(["latest"])),
        ("trace_block", json!(["latest"])),
        ("eth_feeHistory", json!([4, "latest", [50]])),
        ("eth_sendTransaction", json!([transfer])),
        ("anvil_dumpState", json!([])),
    ];
    Some(
        calls
            .map(|(method, params)| server.call(method, &params))
            .into(),
    )
}
