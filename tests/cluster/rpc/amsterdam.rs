//! Tests whole chains under Amsterdam, and its rehearsal: `praline replay --compare`.

use crate::harness::{
    Cluster, Node, Options, Running, alone_with, chains::backup, quantity, run, unpack,
};
use alloy::{hex, primitives::keccak256};
use serde_json::{Value, json};
use std::{fs, path::Path};

const WRITER: &str = "0xcccccccccccccccccccccccccccccccccccccccc";
/// Stores 1 in slot 0.
const WRITER_CODE: &str = "0x60015f55";
const CALLER: &str = "0xcacacacacacacacacacacacacacacacacacacaca";
/// Calls `WRITER` with its own input and 50,000 gas, and reverts if that fails.
const CALLER_CODE: &str =
    "0x365f5f375f5f365f5f73cccccccccccccccccccccccccccccccccccccccc61c350f16028575f5ffd5b";
const AMSTERDAM: [&str; 2] = ["--hardfork", "amsterdam"];

async fn three() -> Cluster {
    let cluster = Cluster::planned(&Options::default());
    let path = cluster.dir().join("cluster.toml");
    let config = fs::read_to_string(&path).unwrap();
    fs::write(
        path,
        config.replace("[chain]\n", "[chain]\nhardfork = \"amsterdam\"\n"),
    )
    .unwrap();
    cluster.started().await
}

async fn set_codes(node: &Node) {
    for (address, code) in [(WRITER, WRITER_CODE), (CALLER, CALLER_CODE)] {
        node.call_until_leader("anvil_setCode", json!([address, code]))
            .await;
    }
}

/// Sends a transaction of the first account, and returns its receipt.
async fn send(node: &Node, mut transaction: Value) -> Value {
    transaction["from"] = node.ask("eth_accounts", json!([])).await[0].clone();
    let hash = node
        .call_until_leader("eth_sendTransaction", json!([transaction]))
        .await;
    node.ask("eth_getTransactionReceipt", json!([hash])).await
}

/// Returns the access list of the newest block, after comparing its RLP with the header.
async fn access_list(node: &Node) -> Value {
    let head = node.head().await;
    let raw = node
        .ask("debug_getRawBlockAccessList", json!([head["hash"]]))
        .await;
    let hash = keccak256(hex::decode(raw.as_str().unwrap()).unwrap());
    assert_eq!(head["blockAccessListHash"], json!(hash));
    assert_eq!(
        node.ask("eth_getBlockAccessListRaw", json!(["latest"]))
            .await,
        raw
    );
    let pending = node.ask("eth_getBlockAccessList", json!(["pending"]));
    assert_eq!(pending.await, Value::Null);
    node.ask("eth_getBlockAccessList", json!([head["number"]]))
        .await
}

#[tokio::test]
async fn three_nodes_run_amsterdam_through_a_crash_an_export_and_a_dump() {
    let mut cluster = three().await;
    let follower = cluster.follower().await;
    let node = &cluster.nodes[follower];
    let largest = send(node, json!({"data": "0x620100005ff3"})).await;
    assert_eq!(largest["status"], "0x1");
    let dir = tempfile::tempdir().unwrap();
    let url = |node: &Node| format!("http://{}", node.rpc);
    let ended = run(dir.path(), ["export", "chain.rlp", "--url", &url(node)]).await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    let other = three().await;
    let ended = run(
        dir.path(),
        ["import", "chain.rlp", "--url", &url(&other.nodes[0])],
    )
    .await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    assert_eq!(access_list(&other.nodes[1]).await, access_list(node).await);

    // The estimate finds the reservoir.
    set_codes(node).await;
    assert_eq!(send(node, json!({"to": CALLER})).await["status"], "0x1");
    let list = access_list(node).await;
    let word = |value: u8| format!("{value:#066x}");
    let written = json!({
        "address": WRITER, "storageReads": [], "balanceChanges": [], "nonceChanges": [], "codeChanges": [],
        "storageChanges": [{"key": word(0), "changes": [{"index": "0x1", "value": word(1)}]}],
    });
    assert!(list.as_array().unwrap().contains(&written), "{list}");
    let dump = node.ask("anvil_dumpState", json!([])).await;
    let (_program, loaded) = alone_with(&[], dir.path(), &AMSTERDAM).await;
    loaded
        .call_until_leader("anvil_loadState", json!([dump]))
        .await;
    assert_eq!(access_list(&loaded).await, list);

    cluster.nodes[follower].kill().await;
    cluster.nodes[follower].restart().await;
    cluster.agree().await;
    assert_eq!(access_list(&cluster.nodes[follower]).await, list);
    assert!(
        !cluster.printed().contains("Warning"),
        "{}",
        cluster.printed()
    );
    cluster.nodes[follower].stop().await;
    let data = cluster.data(follower);
    let ended = run(dir.path(), ["verify", data.to_str().unwrap()]).await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
}

#[tokio::test]
async fn a_fork_continues_the_slots_of_its_network_and_asks_it_for_earlier_lists() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let (_program, network) = alone_with(&[], dirs[0].path(), &AMSTERDAM).await;
    set_codes(&network).await;
    network.ask("evm_increaseTime", json!([12_000])).await;
    network.ask("evm_mine", json!([])).await;
    let slot = quantity(&network.head().await["slotNumber"]);
    assert!(slot >= 1_000, "{slot}");
    let url = format!("http://{}", network.rpc);
    let flags = ["--hardfork", "amsterdam", "--fork-url", &url];
    let (_program, fork) = alone_with(&[], dirs[1].path(), &flags).await;
    assert_eq!(access_list(&fork).await, access_list(&network).await);
    let time = quantity(&network.head().await["timestamp"]) + 120;
    fork.ask("evm_setNextBlockTimestamp", json!([time])).await;
    assert_eq!(send(&fork, json!({"to": CALLER})).await["status"], "0x1");
    assert_eq!(quantity(&fork.head().await["slotNumber"]), slot + 10);
    assert!(access_list(&fork).await.to_string().contains(WRITER));
}

/// The archive is the directory of `praline --nodes 1 --hardfork amsterdam` of the last build with the draft. Its
/// blocks have a transaction that a reservoir would save, and one that stores SLOTNUM.
#[tokio::test]
async fn a_chain_of_the_draft_replays_and_continues_by_its_own_rules() {
    let dir = tempfile::tempdir().unwrap();
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden");
    unpack(&golden.join("amsterdam-draft.tar.gz"), dir.path());
    let facts: Value =
        serde_json::from_slice(&fs::read(dir.path().join("facts.json")).unwrap()).unwrap();
    let (program, node) = alone_with(&[], dir.path(), &AMSTERDAM).await;
    assert_eq!(node.head().await["hash"], facts["head"]);
    assert_eq!(send(&node, json!({"to": WRITER})).await["status"], "0x1");
    assert!(node.head().await.get("slotNumber").is_none());
    assert!(
        program
            .kill()
            .await
            .stderr
            .contains("a draft of `amsterdam`")
    );
    let ended = run(dir.path(), ["replay", "data/node1"]).await;
    assert!(
        ended.stdout.contains(facts["head"].as_str().unwrap()),
        "{}",
        ended.stderr
    );
    let ended = run(dir.path(), ["verify", "data/node1"]).await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
}

/// Returns the exit code and the JSON lines of a comparison.
async fn compared(dir: &Path, args: &[&str]) -> (Option<i32>, Vec<Value>) {
    let ended = run(dir, ["replay", "--json"].iter().chain(args)).await;
    let lines = ended
        .stdout
        .lines()
        .map(|line| serde_json::from_str(line).unwrap());
    (ended.status.code(), lines.collect())
}

#[tokio::test]
#[allow(clippy::too_many_lines)] // one story
async fn the_rehearsal_lists_what_breaks_also_if_it_was_reverted() {
    let mut cluster = Cluster::start(&Options {
        nodes: 1,
        ..Options::default()
    })
    .await;
    let node = &cluster.nodes[0];
    set_codes(node).await;
    let snapshot = node.ask("evm_snapshot", json!([])).await;
    let selector = hex::encode_prefixed(&keccak256("write()")[..4]);
    let inner = send(
        node,
        json!({"to": CALLER, "data": selector, "gas": "0xf4240"}),
    )
    .await;
    node.ask("evm_revert", json!([snapshot])).await;
    let payment = json!({"to": format!("0x{:040x}", 0xabcd), "value": "0x1"});
    let first = send(node, payment.clone()).await;
    send(node, payment).await;
    let dump = node.ask("anvil_dumpState", json!([])).await;
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    backup(&cluster, 0, dir, "chain.backup").await;
    cluster.nodes[0].stop().await;
    let data = cluster.data(0);
    let data = data.to_str().unwrap();
    let abi = json!([{"type": "function", "name": "write", "inputs": []}]);
    fs::create_dir(dir.join("out")).unwrap();
    let artifact = json!({"abi": abi, "deployedBytecode": {"object": WRITER_CODE}});
    fs::write(dir.join("out/Writer.json"), artifact.to_string()).unwrap();

    let args = [data, "--compare", "amsterdam", "--artifacts", "out"];
    let (code, lines) = compared(dir, &args).await;
    let [call, transfer, summary] = &lines[..] else {
        panic!("{lines:?}")
    };
    assert_eq!(
        (code, &call["hash"], &transfer["hash"]),
        (
            Some(1),
            &inner["transactionHash"],
            &first["transactionHash"]
        )
    );
    assert_eq!(
        call["before"]["gasUsed"],
        json!(quantity(&inner["gasUsed"]))
    );
    let failed = json!({"to": WRITER, "selector": selector, "contract": "Writer", "function": "write()", "gas": 50_000, "outOfGas": true});
    assert_eq!(call["calls"][1], failed);
    assert_eq!(transfer["enoughGasLimit"], 204_600);
    assert_eq!([&summary["transactions"], &summary["breaks"]], [3, 2]);
    let text = run(dir, ["replay"].iter().chain(&args)).await.stdout;
    assert!(
        text.contains("Writer.write() at 0x") && text.contains("runs out of its 50000 gas"),
        "{text}"
    );

    // A backup has the blocks that were left.
    let (code, lines) = compared(dir, &["chain.backup", "--compare", "amsterdam"]).await;
    assert_eq!((code, &lines[0], lines.len()), (Some(1), transfer, 2));
    let (code, lines) = compared(dir, &[data, "--baseline", "cancun", "--compare", "prague"]).await;
    assert_eq!((code, lines.len()), (Some(0), 1));

    // A dump has no earlier states.
    let loaded = tempfile::tempdir().unwrap();
    let (program, node) = alone_with(&[], loaded.path(), &[]).await;
    node.call_until_leader("anvil_loadState", json!([dump]))
        .await;
    program.signal("TERM");
    program.ended().await;
    let (code, lines) = compared(loaded.path(), &["data/node1", "--compare", "amsterdam"]).await;
    assert_eq!((code, &lines[2]["unknown"]), (Some(0), &json!(2)));

    // The suggested gas limit is enough.
    let (_program, node) = alone_with(&[], dir, &AMSTERDAM).await;
    set_codes(&node).await;
    let enough = call["enoughGasLimit"].as_u64().unwrap();
    for (gas, status) in [(enough - 1, "0x0"), (enough, "0x1")] {
        let again = json!({"to": CALLER, "data": selector, "gas": format!("{gas:#x}")});
        assert_eq!(send(&node, again).await["status"], status);
    }
}

/// Returns the size of the consolidation contract, bytes. EIP-7251 has 414.
async fn consolidation_size(node: &Node) -> usize {
    let params = json!(["0x0000bbddc7ce488642fb579f8b00f3a590007251", "latest"]);
    let code = node.ask("eth_getCode", params).await;
    code.as_str().unwrap().len() / 2 - 1
}

#[tokio::test]
async fn a_new_chain_has_the_exact_consolidation_contract_unless_its_config_fixes_its_genesis() {
    let dirs = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let (program, node) = alone_with(&[], dirs[0].path(), &[]).await;
    assert_eq!(consolidation_size(&node).await, 414);
    let time = quantity(&node.head().await["timestamp"]).to_string();
    send(&node, json!({"to": WRITER})).await;
    let head = node.head().await["hash"].clone();
    let (file, url) = (
        dirs[0].path().join("chain.rlp"),
        format!("http://{}", node.rpc),
    );
    let file = file.to_str().unwrap();
    let ended = run(dirs[0].path(), ["export", file, "--url", &url]).await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    program.kill().await;

    // The chain keeps its code by its stored chain spec, and without that by its digest.
    for _ in 0..2 {
        let (program, node) = alone_with(&[], dirs[0].path(), &[]).await;
        assert_eq!(node.head().await["hash"], head);
        program.kill().await;
        fs::remove_file(dirs[0].path().join("data/node1/rules.json")).ok();
    }

    let flags = ["--timestamp", &time, "--import-chain", file];
    let (_program, fixed) = alone_with(&[], dirs[1].path(), &flags[..2]).await;
    assert_eq!(consolidation_size(&fixed).await, 416);
    let (_program, imported) = alone_with(&[], dirs[2].path(), &flags).await;
    assert_eq!(imported.head().await["hash"], head);
}

/// A node records its commit index with a delay, so a kill may leave the last entries in doubt.
#[tokio::test]
async fn the_rehearsal_of_a_killed_node_has_each_transaction_or_warns() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 1, &["--data-dir=data"]).await;
    let account = node.ask("eth_accounts", json!([])).await[0].clone();
    let transfer = json!([{"from": account, "to": account}]);
    node.ask("eth_sendTransaction", transfer).await;
    node.kill().await;
    let ended = run(dir.path(), ["replay", "data/node1", "--compare=amsterdam"]).await;
    let warns = ended.stderr.contains("not known to be committed");
    assert_ne!(
        ended.stdout.contains("1 in all"),
        warns,
        "{}{}",
        ended.stdout,
        ended.stderr
    );
    let verified = run(dir.path(), ["verify", "data"]).await;
    let notes = verified.stderr.contains("not known to be committed");
    assert_eq!(notes, warns, "{}", verified.stderr);
}
