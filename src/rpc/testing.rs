//! Creates blocks and servers for tests, with a cluster without Raft.
#![allow(clippy::unwrap_used)]
#![cfg_attr(not(test), allow(dead_code))] // the fuzz targets need some of it

use crate::{
    Limits, Listen, Print, RpcConfig, RpcServer, RpcSettings,
    context::{Context, node::Node},
    debugger::printer::ExecutionPrinter,
    endpoint::urls::Urls,
    server::{IsLocal, Tokio},
};
use alloy::{
    consensus::{Header, Receipt, ReceiptEnvelope, SignableTransaction as _, TxLegacy, TxType},
    primitives::{Address, Bytes, Log, LogData, Signature, U256},
};
use praline_chain::{
    block::{BlockRecord, ReceiptRecord},
    spec::{ChainSpec, Hardfork},
    testing::spec,
    transaction::SignedTransaction,
};
use praline_replica::{
    api::{Backend as _, ChainEvent},
    testing::TestCluster,
    upstream::Upstream,
};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    sync::broadcast,
};
use tokio_tungstenite::{WebSocketStream, client_async};

/// Returns a block with a transaction that wrote a log for each address.
pub(crate) fn block_with_logs(number: u64, addresses: &[Address]) -> BlockRecord {
    let logs: Vec<Log> = addresses
        .iter()
        .map(|address| Log {
            address: *address,
            data: LogData::new_unchecked(Vec::new(), Bytes::new()),
        })
        .collect();
    let header = Header {
        number,
        logs_bloom: logs.iter().collect(),
        ..Header::default()
    };
    let signature = Signature::new(U256::ONE, U256::ONE, false);
    BlockRecord {
        hash: header.hash_slow(),
        header,
        transactions: vec![Arc::new(SignedTransaction {
            envelope: TxLegacy::default().into_signed(signature).into(),
            sender: Address::ZERO,
            sidecar: None,
        })],
        ommers: Vec::new(),
        withdrawals: None,
        receipts: vec![ReceiptRecord {
            receipt: ReceiptEnvelope::from_typed(
                TxType::Legacy,
                Receipt {
                    status: true.into(),
                    cumulative_gas_used: 21_000,
                    logs,
                },
            ),
            gas_used: 21_000,
            contract_address: None,
            first_log_index: 0,
            l2: None,
        }],
        version: number,
        from_dump: false,
        range: None,
        access_list: None,
    }
}

/// Returns a block with a base fee, whose transactions paid tips and used gas.
pub(crate) fn block_with_fees(base_fee: u64, paid: &[(u128, u64)]) -> BlockRecord {
    let mut block = block_with_logs(1, &[]);
    block.header.base_fee_per_gas = Some(base_fee);
    block.header.gas_used = paid.iter().map(|(_, gas)| gas).sum();
    let receipt = block.receipts.remove(0);
    block.transactions.clear();
    for (tip, gas_used) in paid {
        let transaction = TxLegacy {
            gas_price: u128::from(base_fee) + tip,
            ..TxLegacy::default()
        };
        let signature = Signature::new(U256::ONE, U256::ONE, false);
        block.transactions.push(Arc::new(SignedTransaction {
            envelope: transaction.into_signed(signature).into(),
            sender: Address::ZERO,
            sidecar: None,
        }));
        block.receipts.push(ReceiptRecord {
            gas_used: *gas_used,
            ..receipt.clone()
        });
    }
    block
}

/// Returns JSON text with the default limits of a local caller.
#[cfg(test)]
pub(crate) fn input(text: &str) -> crate::protocol::params::Input<'_> {
    use crate::protocol::{limits::Group, params::Budget};
    static LIMITS: std::sync::LazyLock<Limits> = std::sync::LazyLock::new(Limits::default);
    Box::leak(Box::new(Budget::new(&LIMITS, Group::Local))).input(text)
}

/// The time limit of writes: long enough for a busy machine, and short enough for tests that wait for it to expire.
const TIMEOUT_MS: u64 = 3000;

/// Returns a context of a node without URLs, and its cluster, which must outlive it.
pub(crate) fn context(limits: Limits) -> (TestCluster, Arc<Context>) {
    let (cluster, urls) = urls(limits);
    (cluster, Arc::clone(urls.main.context()))
}

/// Returns the URLs of a node, and its cluster, which must outlive them.
pub(crate) fn urls(limits: Limits) -> (TestCluster, Arc<Urls>) {
    urls_of(Node::new(
        RpcSettings {
            limits,
            ..RpcSettings::default()
        },
        Arc::new(Tokio::default()),
    ))
}

/// Does the same for a node whose settings the caller has changed.
pub(crate) fn urls_of(node: Node) -> (TestCluster, Arc<Urls>) {
    let cluster = TestCluster::new(&spec(Hardfork::LATEST), TIMEOUT_MS);
    let backend = Arc::new(cluster.node(1).clone());
    let events = broadcast::channel(16).0;
    let main = |node| Context::new(node, backend, events.into(), ExecutionPrinter::default());
    (cluster, Urls::new(node, main))
}

/// The secret with which [`Servers::call`] acts as the owner of restricted servers.
pub(crate) const OWNER_SECRET: &str = "owner";

/// Three nodes of a chain with their servers. The log is a list in memory.
pub(crate) struct Servers {
    /// The nodes behind the servers.
    pub(crate) cluster: TestCluster,
    /// The servers, by node.
    pub(crate) running: Vec<RpcServer>,
    /// The calls on all nodes, by method.
    pub(crate) requests: Arc<Mutex<Vec<String>>>,
    /// The output of contracts, with the node that printed it.
    pub(crate) console: Arc<Mutex<Vec<(usize, String)>>>,
}

impl Servers {
    /// Starts the servers.
    pub(crate) async fn start() -> Self {
        Self::with(Limits::default()).await
    }

    /// Starts the servers with these limits.
    pub(crate) async fn with(limits: Limits) -> Self {
        Self::configured(|config, _| config.settings.limits = limits.clone()).await
    }

    /// Starts the servers with changed configs.
    pub(crate) async fn configured(change: impl Fn(&mut RpcConfig, usize)) -> Self {
        Self::for_clients(crate::server::is_local, change).await
    }

    /// Starts the servers with changed configs, and a custom check for local clients.
    pub(crate) async fn for_clients(
        is_local: IsLocal,
        change: impl Fn(&mut RpcConfig, usize),
    ) -> Self {
        Self::serving(&spec(Hardfork::LATEST), is_local, change).await
    }

    /// Starts the servers of another chain. The first node has the connection to a network.
    pub(crate) async fn of_chain(
        spec: &Arc<ChainSpec>,
        upstream: Option<Arc<dyn Upstream>>,
    ) -> Self {
        Self::connected(spec, upstream, crate::server::is_local, |_, _| {}).await
    }

    /// Starts the servers of another chain, with changed configs.
    pub(crate) async fn serving(
        spec: &Arc<ChainSpec>,
        is_local: IsLocal,
        change: impl Fn(&mut RpcConfig, usize),
    ) -> Self {
        Self::connected(spec, None, is_local, change).await
    }

    async fn connected(
        spec: &Arc<ChainSpec>,
        upstream: Option<Arc<dyn Upstream>>,
        is_local: IsLocal,
        change: impl Fn(&mut RpcConfig, usize),
    ) -> Self {
        let events: Vec<_> = (0..3).map(|_| broadcast::channel(1024).0).collect();
        let senders = events.clone();
        let sink = move |node: u64, event: &ChainEvent| {
            let _ = senders[usize::try_from(node).unwrap() - 1].send(event.clone());
        };
        let cluster = TestCluster::configured(spec, TIMEOUT_MS, sink, |settings, parts| {
            if settings.id == 1 {
                parts.upstream.clone_from(&upstream);
            }
        });
        let requests: Arc<Mutex<Vec<String>>> = Arc::default();
        let console: Arc<Mutex<Vec<(usize, String)>>> = Arc::default();
        let mut servers = Vec::new();
        for (index, events) in events.into_iter().enumerate() {
            let seen = Arc::clone(&requests);
            let said = Arc::clone(&console);
            let print = move |line: &str| said.lock().unwrap().push((index + 1, line.to_owned()));
            let mut config = RpcConfig {
                console: Some(Print(Arc::new(print))),
                owner: Some(crate::Owner::new(OWNER_SECRET, || None)),
                ..RpcConfig::new(Listen::Address(([127, 0, 0, 1], 0).into()))
            };
            config.settings.anonymous = Some(crate::Anonymous::Cheat);
            change(&mut config, index + 1);
            let backend = Arc::new(cluster.node(index as u64 + 1).clone());
            config.on_request =
                Arc::new(move |method: &str| seen.lock().unwrap().push(method.to_owned()));
            servers.push(
                crate::server::serve::serve_where(config, backend, events, is_local)
                    .await
                    .unwrap(),
            );
        }
        Self {
            cluster,
            running: servers,
            requests,
            console,
        }
    }

    /// Connects to the server of a node (1 to 3).
    pub(crate) async fn connect(&self, node: usize) -> TcpStream {
        TcpStream::connect(self.running[node - 1].local_addr())
            .await
            .unwrap()
    }

    /// Opens a WebSocket to the server of a node.
    pub(crate) async fn websocket(&self, node: usize) -> WebSocketStream<TcpStream> {
        let stream = self.connect(node).await;
        client_async("ws://localhost/", stream).await.unwrap().0
    }

    /// Waits until the nodes have received this number of calls.
    pub(crate) async fn wait_for_calls(&self, count: usize) {
        while self.requests.lock().unwrap().len() < count {
            tokio::task::yield_now().await;
        }
    }

    /// Sends an HTTP request and returns status, head and body.
    pub(crate) async fn http(&self, node: usize, request: &str) -> (u16, String, String) {
        let mut stream = self.connect(node).await;
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut response = Vec::new();
        stream.read_to_end(&mut response).await.unwrap();
        // A backup is not text.
        let response = String::from_utf8_lossy(&response);
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        (status, head.to_ascii_lowercase(), body.to_owned())
    }

    /// Posts a body and returns the response.
    pub(crate) async fn post(&self, node: usize, body: &str) -> String {
        let length = body.len();
        let request = format!(
            "POST / HTTP/1.1\r\nhost: x\r\nsec-praline-owner: {OWNER_SECRET}\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}"
        );
        let (status, _, body) = self.http(node, &request).await;
        assert_eq!(status, 200);
        body
    }

    /// Returns the complete response to a call.
    pub(crate) async fn response(&self, node: usize, method: &str, params: Value) -> Value {
        let call = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        serde_json::from_str(&self.post(node, &call.to_string()).await).unwrap()
    }

    /// Returns the result of a successful call.
    pub(crate) async fn call(&self, node: usize, method: &str, params: Value) -> Value {
        let mut response = self.response(node, method, params).await;
        assert!(response.get("error").is_none(), "{method}: {response}");
        response["result"].take()
    }

    /// Returns code and text of a failed call.
    pub(crate) async fn error(&self, node: usize, method: &str, params: Value) -> (i64, String) {
        let response = self.response(node, method, params).await;
        let error = &response["error"];
        assert!(error.is_object(), "{method}: {response}");
        (
            error["code"].as_i64().unwrap(),
            error["message"].as_str().unwrap().to_owned(),
        )
    }

    /// Returns the address of a dev account.
    pub(crate) fn account(&self, index: usize) -> String {
        self.cluster.node(1).local().spec().accounts[index]
            .address
            .to_string()
            .to_lowercase()
    }
}
