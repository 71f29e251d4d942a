//! Causes each kind of work that keeps a cluster's processors busy for seconds.
//!
//! `cluster/replication/heartbeats.rs` asserts that the leader keeps the leadership, and `benches/heartbeats.rs`
//! measures its messages.

use super::{Cluster, Connection, Node};
use serde_json::{Value, json};
use std::{
    fmt::Write as _,
    fs,
    time::{Duration, Instant},
};

/// `JUMPDEST PUSH0 JUMP`: a loop that runs until it is out of gas.
const LOOP: &str = "0x5b5f56";
const CONTRACT: &str = "0x00000000000000000000000000000000000e4d1e";
const KZG: &str = "0x000000000000000000000000000000000000000a";
/// Versioned hash, point, value, commitment and proof: case `correct_proof_4_4` of c-kzg-4844's tests.
const KZG_INPUT: &str = "0x01e798154708fe7789429634053cbf9f99b619f9f084048927333fce637f549b\
73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff00000000\
1522a4a7f34e1ea350ae07c29c96c7e79655aa926122e95fe69fcbd932ca49e9\
8f59a8d2a1a625a17f3fea0fe5eb8c896db3764f3185481bc22f91b4aaffcca25f26936857bc3a7c2539ea8ec3a952b7\
a62ad71d14c5719385c0686f1871430475bf3a00f0aa3f7b8dd99a9abc2160744faf0070725e00b60ad9a026a15b1a8c";
/// More gas than any machine executes in an hour.
const ENDLESS_GAS: u64 = 1 << 44;
/// The limit of an entry, less the room for its other fields.
pub(crate) const LARGEST_WRITE_BYTES: usize = praline_consensus::MAX_ENTRY_BYTES - 1_000;

/// A kind of work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Work {
    /// No work, for comparison.
    Nothing,
    /// The first KZG proof of each process, in a block.
    Kzg,
    /// An endless transaction.
    Endless,
    /// A block that takes seconds.
    Block,
    /// A trace of such a block.
    Trace,
    /// An import of such a block.
    Import,
    /// Calls on all nodes that take seconds.
    Calls,
    /// Many blocks at once.
    Mine,
    /// A dump with many accounts.
    Load,
    /// A snapshot for a member that lost its disk.
    Snapshot,
    /// Writes of a megabyte.
    LargeWrites,
    /// Writes that fill an entry of the log.
    LargestWrites,
    /// Requests of many megabytes.
    LargeRequests,
}

impl Work {
    /// All kinds; the snapshot comes after the dump that makes it large.
    pub(crate) const ALL: [Self; 13] = [
        Self::Nothing,
        Self::Kzg,
        Self::Endless,
        Self::Block,
        Self::Trace,
        Self::Import,
        Self::Calls,
        Self::Mine,
        Self::Load,
        Self::Snapshot,
        Self::LargeWrites,
        Self::LargestWrites,
        Self::LargeRequests,
    ];

    /// Does the work once, at a size that takes about `wanted`.
    pub(crate) async fn run(self, cluster: &mut Cluster, wanted: Duration) {
        let start = Instant::now();
        let leader = cluster.leader().await;
        match self {
            Self::Nothing => tokio::time::sleep(wanted).await,
            Self::Kzg => {
                let send = json!([{"to": KZG, "data": KZG_INPUT, "gas": "0x186a0"}]);
                let node = &cluster.nodes[(leader + 1) % 3];
                let hash = node.ask("eth_sendTransaction", send).await;
                let receipt = node.ask("eth_getTransactionReceipt", json!([hash])).await;
                assert_eq!(receipt["status"], "0x1", "{receipt}");
            }
            Self::Endless => {
                prepare_loop(&cluster.nodes[leader]).await;
                let refused = run_loop(&cluster.nodes[leader], ENDLESS_GAS).await;
                assert_eq!(refused.unwrap_err().code(), Some(-32003));
            }
            Self::Block => {
                prepare_loop(&cluster.nodes[leader]).await;
                long_block(&cluster.nodes[leader], wanted).await;
            }
            Self::Trace => {
                let node = &cluster.nodes[leader];
                prepare_loop(node).await;
                let hash = long_block(node, wanted / 4).await;
                while start.elapsed() < wanted {
                    // The trace may exceed its time limit.
                    drop(node.call("debug_traceTransaction", json!([hash])).await);
                }
            }
            Self::Import => import(&cluster.nodes[leader], wanted).await,
            Self::Calls => {
                prepare_loop(&cluster.nodes[leader]).await;
                call_everywhere(cluster, wanted).await;
            }
            Self::Mine => {
                let node = &cluster.nodes[leader];
                while start.elapsed() < wanted {
                    node.ask("anvil_mine", json!(["0x7d0"])).await;
                }
            }
            Self::Load => {
                let dump = dump(60_000);
                cluster.nodes[leader]
                    .ask("anvil_loadState", json!([dump]))
                    .await;
            }
            Self::Snapshot => {
                let lost = (leader + 1) % cluster.nodes.len();
                cluster.nodes[lost].kill().await;
                fs::remove_dir_all(cluster.data(lost)).expect("the directory was there");
                cluster.nodes[lost].restart().await;
                cluster.nodes[lost].until_it_votes().await;
            }
            Self::LargeWrites => {
                let value = "x".repeat((1 << 20) - 64);
                while start.elapsed() < wanted {
                    let node = &cluster.nodes[(leader + 1) % 3];
                    node.ask("cluster_push", json!(["large", value])).await;
                }
            }
            Self::LargestWrites => {
                let code = format!("0x{}", "00".repeat(LARGEST_WRITE_BYTES));
                while start.elapsed() < wanted {
                    let node = &cluster.nodes[(leader + 1) % 3];
                    node.ask("anvil_setCode", json!([CONTRACT, code])).await;
                }
            }
            Self::LargeRequests => large_requests(&cluster.nodes[leader], wanted).await,
        }
    }
}

async fn prepare_loop(node: &Node) {
    node.ask("anvil_setCode", json!([CONTRACT, LOOP])).await;
    let gas = format!("{:#x}", ENDLESS_GAS * 2);
    node.ask("evm_setBlockGasLimit", json!([gas])).await;
}

async fn run_loop(node: &Node, gas: u64) -> Result<Value, crate::harness::CallError> {
    let send = json!([{"to": CONTRACT, "gas": format!("{gas:#x}"), "maxFeePerGas": "0x77359400",
        "maxPriorityFeePerGas": "0x0"}]);
    node.call("eth_sendTransaction", send).await
}

/// Sends a transaction whose execution takes about `wanted`, on any machine and in any build, and returns its hash.
async fn long_block(node: &Node, wanted: Duration) -> Value {
    let mut gas = 2_000_000;
    loop {
        let start = Instant::now();
        let hash = run_loop(node, gas).await.expect("a block within the limit");
        if start.elapsed() >= wanted / 2 {
            return hash;
        }
        gas *= 2;
    }
}

/// Mines a block of this many transactions, each within the hardfork's gas cap. Returns how long it took.
async fn full_block(node: &Node, transactions: usize) -> Duration {
    node.ask("evm_setAutomine", json!([false])).await;
    for _ in 0..transactions {
        run_loop(node, 16_000_000).await.expect("a pooled one");
    }
    let start = Instant::now();
    node.ask("evm_mine", json!([])).await;
    start.elapsed()
}

/// Mines a long block, reverts it, and imports it.
async fn import(node: &Node, wanted: Duration) {
    prepare_loop(node).await;
    node.ask("evm_mine", json!([])).await;
    let mut before = Value::Null;
    // Small steps keep the block far below the time limit of an import, also if the machine becomes busier.
    for transactions in [4, 8, 16, 32, 64, 128, 256] {
        before = node.ask("evm_snapshot", json!([])).await;
        if full_block(node, transactions).await >= wanted / 2 {
            break;
        }
    }
    let blocks = node.ask("debug_getRawBlock", json!(["latest"])).await;
    node.ask("evm_revert", json!([before])).await;
    let imported = node.ask("cluster_importBlocks", json!([blocks])).await;
    assert_eq!(imported["imported"], 1, "{imported}");
}

async fn call_everywhere(cluster: &Cluster, wanted: Duration) {
    let start = Instant::now();
    let call = json!([{"to": CONTRACT, "gas": "0x5f5e100"}, "latest"]);
    while start.elapsed() < wanted {
        let nodes = cluster.nodes.iter().chain(&cluster.nodes);
        let calls = nodes.map(|node| node.call("eth_call", call.clone()));
        for result in futures::future::join_all(calls).await {
            result.expect_err("the gas is not enough");
        }
    }
}

async fn large_requests(node: &Node, wanted: Duration) {
    let start = Instant::now();
    let batch = format!("[{}1]", "1,".repeat(8 << 20));
    while start.elapsed() < wanted {
        let clients = (0..3).map(|_| async {
            let mut client = Connection::open(node.rpc).await.expect("it listens");
            // The server may refuse it before it has received the whole request.
            drop(client.post(&batch).await);
        });
        futures::future::join_all(clients).await;
    }
}

/// Returns a dump in anvil's format with this number of new accounts.
fn dump(accounts: u32) -> String {
    let mut json = String::from(r#"{"accounts":{"#);
    for number in 1..=accounts {
        let comma = if number == 1 { "" } else { "," };
        write!(
            json,
            r#"{comma}"0x{:040x}":{{"nonce":1,"balance":"{number:#x}","code":"0x6000","storage":{{"0x1":"0x2"}}}}"#,
            u64::from(number) << 20
        )
        .expect("writing to a string");
    }
    json.push_str("}}");
    format!("0x{}", alloy::hex::encode(json))
}
