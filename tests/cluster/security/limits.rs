//! Tests that the config's keys reach the readers of parameters, the EVM and the leader.

use crate::harness::{Cluster, Node, Options, alone_with};
use serde_json::{Value, json};

const ACCOUNT: &str = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";
const OTHER: &str = "0x00000000000000000000000000000000000000aa";

async fn cluster_with(nodes: u8, keys: &'static str) -> Cluster {
    let options = Options {
        nodes,
        storage: keys,
        ..Options::default()
    };
    Cluster::start(&options).await
}

async fn assert_names(node: &Node, key: &str, method: &str, params: Value) {
    let refusal = node.call(method, params).await.unwrap_err().to_string();
    assert!(
        refusal.contains(&format!("`server.{key}_max`")),
        "{key}: {refusal}"
    );
}

#[tokio::test]
async fn a_call_above_a_lowered_limit_is_refused_with_its_key() {
    let keys = "[server]\noverridden_slots_max = 1\ntracers_max = 1\ntyped_data_types_max = 1\nfunded_accounts_max = 1\n\
        list_bytes_max = 10_000\nparameter_bytes_max = 100_000\nsimulated_blocks_max = 1\ncall_memory_bytes_max = 1024\n\
        changes_max = 100\nblobs_max = 1";
    let cluster = cluster_with(1, keys).await;
    let slots =
        json!({OTHER: {"state": {format!("{:#066x}", 1): "0x1", format!("{:#066x}", 2): "0x1"}}});
    let mux = json!({"tracer": "muxTracer", "tracerConfig": {"callTracer": {}, "noopTracer": {}}});
    let types = json!({"A": [{"name": "b", "type": "B"}], "B": []});
    let typed = json!({"types": types, "primaryType": "A", "domain": {}, "message": {"b": {}}});
    let blocks = |count| json!([{"blockStateCalls": vec![json!({}); count]}]);
    let blobs = json!([{"from": ACCOUNT, "to": OTHER, "blobs": ["0x", "0x"]}]);
    for (key, method, params) in [
        ("overridden_slots", "eth_call", json!([{}, "latest", slots])),
        ("tracers", "debug_traceCall", json!([{}, "latest", mux])),
        (
            "typed_data_types",
            "eth_signTypedData_v4",
            json!([ACCOUNT, typed]),
        ),
        (
            "funded_accounts",
            "tenderly_setBalance",
            json!([[ACCOUNT, OTHER], "0x1"]),
        ),
        ("blobs", "eth_sendTransaction", blobs),
        ("simulated_blocks", "eth_simulateV1", blocks(2)),
        ("list_bytes", "eth_simulateV1", blocks(100)),
        ("parameter_bytes", "eth_simulateV1", blocks(200)),
        // MLOAD(4096)
        (
            "call_memory_bytes",
            "eth_call",
            json!([{"data": "0x61100051"}]),
        ),
        // TSTORE of 1 and 0 in turn
        (
            "changes",
            "eth_call",
            json!([{"data": "0x5b60015f5d5f5f5d5f56"}]),
        ),
        (
            "changes",
            "debug_traceCall",
            json!([{"data": "0x5b60015f5d5f5f5d5f56"}, "latest"]),
        ),
    ] {
        assert_names(&cluster.nodes[0], key, method, params).await;
    }
}

#[tokio::test]
async fn the_leader_s_limits_reach_the_clients_of_a_follower() {
    let keys = "[server]\nanonymous = 'cheat'\npool_transactions_max = 1\nsnapshot_pool_bytes_max = 1\nreorg_blocks_max = 1\nkv_entries_max = 1\n\
        tokens_max = 1\nadded_accounts_max = 1\nlog_bytes_max = 1000\nprecompile_gas_max = 1000";
    let cluster = cluster_with(3, keys).await;
    let node = &cluster.nodes[cluster.follower().await];
    let send =
        |data: &str, gas: u64| json!([{"from": ACCOUNT, "data": data, "gas": format!("{gas:#x}")}]);
    node.ask("evm_setBlockGasLimit", json!(["0x10000000"]))
        .await;
    // LOG0 of 4,096 bytes; BLAKE2F with 4,096 rounds.
    let (log, rounds) = ("0x6110005fa0", "0x61100060e01b5f525f5f60d55f60095afa");
    assert_names(node, "log_bytes", "eth_sendTransaction", send(log, 1 << 27)).await;
    assert_names(
        node,
        "precompile_gas",
        "eth_sendTransaction",
        send(rounds, 1 << 20),
    )
    .await;
    node.ask("anvil_mine", json!(["0x3"])).await;
    assert_names(node, "reorg_blocks", "anvil_reorg", json!([2, []])).await;
    node.ask("evm_setAutomine", json!([false])).await;
    let token = |name| json!([{"name": name, "role": "read"}]);
    for (key, method, first, second) in [
        (
            "kv_entries",
            "cluster_push",
            json!(["a", "1"]),
            json!(["b", "1"]),
        ),
        ("tokens", "cluster_createToken", token("a"), token("b")),
        (
            "added_accounts",
            "personal_newAccount",
            json!([""]),
            json!([""]),
        ),
        (
            "pool_transactions",
            "eth_sendTransaction",
            send("0x00", 1 << 20),
            send("0x00", 1 << 20),
        ),
    ] {
        node.ask(method, first).await;
        assert_names(node, key, method, second).await;
    }
    assert_names(node, "snapshot_pool_bytes", "evm_snapshot", json!([])).await;
}

#[tokio::test]
async fn raised_limits_admit_what_the_defaults_refuse() {
    let keys =
        "[server]\nsimulated_blocks_max = 300\nkv_entry_bytes_max = 2_000_000\nid_bytes_max = 2000";
    let cluster = cluster_with(1, keys).await;
    let node = &cluster.nodes[0];
    let blocks = json!([{"blockStateCalls": vec![json!({}); 300]}]);
    let blocks = node.ask("eth_simulateV1", blocks).await;
    assert_eq!(blocks.as_array().unwrap().len(), 300);
    let value = "x".repeat(1_500_000);
    node.ask("cluster_push", json!(["a", value])).await;
    assert_eq!(node.ask("cluster_get", json!(["a"])).await["value"], value);
    let call = json!({"id": "i".repeat(1_500), "method": "eth_chainId"}).to_string();
    let mut connection = crate::harness::Connection::open(node.rpc).await.unwrap();
    let response: Value = serde_json::from_slice(&connection.post(&call).await.unwrap()).unwrap();
    assert_eq!(response["result"], "0x7a69");
}

#[tokio::test]
async fn without_a_block_gas_limit_each_way_to_run_code_gets_billions_of_gas() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--disable-block-gas-limit"];
    let (_program, node) = alone_with(&[], dir.path(), &flags).await;
    // MLOAD(2^25) costs two billion.
    let call = json!({"from": ACCOUNT, "data": "0x6302000000515000"});
    assert_eq!(node.ask("eth_call", json!([call])).await, "0x");
    let gas = node.ask("eth_estimateGas", json!([call])).await;
    assert!(crate::harness::quantity(&gas) > 2_000_000_000);
    let blocks = json!([{"blockStateCalls": [{"calls": [call]}, {}]}]);
    let blocks = node.ask("eth_simulateV1", blocks).await;
    assert_eq!(blocks[0]["calls"][0]["status"], "0x1");
    let receipt = node.ask("eth_sendTransactionSync", json!([call])).await;
    assert_eq!(receipt["status"], "0x1");
}
