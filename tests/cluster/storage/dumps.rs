//! Tests dumps: `--state`, `--load-state`, `--dump-state`, `--state-interval`, `--preserve-historical-states`, and the
//! exchange with anvil.

mod traces;

use crate::harness::{
    Anvil, Cluster, Node, Options, PATIENCE, Program, Running, eventually, free_ports, listening,
    node_at, quantity,
};
use serde_json::{Value, json};
use std::{fs, os::unix::fs::OpenOptionsExt as _, time::Instant};
use tempfile::TempDir;

const RECIPIENT: &str = "0x00000000000000000000000000000000000000aa";
const CONTRACT: &str = "0x00000000000000000000000000000000000c0de0";
const FIRST: &str = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";
/// Stores the first word of its input at slot 0 and logs it.
const CODE: &str = "0x5f35805f555f5fa100";
/// The fields of a block, and of a receipt, that a load keeps.
const OF_BLOCK: &str =
    "hash parentHash stateRoot transactionsRoot receiptsRoot timestamp gasUsed baseFeePerGas";
const OF_RECEIPT: &str = "blockHash from to status gasUsed contractAddress logs cumulativeGasUsed";

/// Makes blocks with transfers and logs, and cheats between them.
async fn populate(node: &Node) {
    node.ask("anvil_setCode", json!([CONTRACT, CODE])).await;
    for value in 1..=3 {
        let input = format!("{value:#066x}");
        for request in [
            json!([{"from": FIRST, "to": RECIPIENT, "value": format!("{value:#x}")}]),
            json!([{"from": FIRST, "to": CONTRACT, "input": input, "gas": "0x186a0"}]),
        ] {
            send(node, request).await;
        }
    }
    node.ask("anvil_impersonateAccount", json!([RECIPIENT]))
        .await;
    let rich = json!([RECIPIENT, "0xde0b6b3a7640000"]);
    node.ask("anvil_setBalance", rich).await;
    let create = json!([{"from": RECIPIENT, "input": "0x5f5f5500", "gas": "0x186a0"}]);
    send(node, create).await;
    node.ask("evm_mine", json!([])).await;
}

/// Sends a transaction and waits for its block, which anvil may mine after the response.
async fn send(node: &Node, request: Value) {
    let hash = node.ask("eth_sendTransaction", request).await;
    let is_mined = eventually(async || {
        let receipt = node.ask("eth_getTransactionReceipt", json!([hash])).await;
        !receipt.is_null()
    });
    assert!(is_mined.await, "no receipt of {hash}");
}

/// Returns the data that must be equal after a load. `historical`: with old states.
async fn read_all(node: &Node, historical: bool) -> Vec<Value> {
    let mut seen = Vec::new();
    let latest = node.ask("eth_blockNumber", json!([])).await;
    for (method, params) in [
        ("eth_getBalance", json!([RECIPIENT, "latest"])),
        ("eth_getTransactionCount", json!([FIRST, "latest"])),
        ("eth_getCode", json!([CONTRACT, "latest"])),
        ("eth_getStorageAt", json!([CONTRACT, "0x0", "latest"])),
        (
            "eth_getLogs",
            json!([{"fromBlock": "0x0", "toBlock": latest}]),
        ),
    ] {
        seen.push(node.ask(method, params).await);
    }
    for number in 0..=8 {
        let id = format!("{number:#x}");
        let block = node.ask("eth_getBlockByNumber", json!([id, false])).await;
        for field in OF_BLOCK.split(' ') {
            seen.push(block[field].clone());
        }
        let receipts = node.ask("eth_getBlockReceipts", json!([id])).await;
        // anvil has no receipts for its first block.
        for receipt in receipts.as_array().into_iter().flatten() {
            for field in OF_RECEIPT.split(' ') {
                seen.push(receipt[field].clone());
            }
        }
        if historical {
            seen.push(node.ask("eth_getBalance", json!([RECIPIENT, id])).await);
            seen.push(
                node.ask("eth_getStorageAt", json!([CONTRACT, "0x0", id]))
                    .await,
            );
            let call = json!([{"to": CONTRACT, "input": "0x"}, id]);
            seen.push(node.ask("eth_call", call).await);
        }
    }
    seen
}

async fn head_hash(node: &Node) -> Value {
    let block = node
        .ask("eth_getBlockByNumber", json!(["latest", false]))
        .await;
    block["hash"].clone()
}

/// Asserts that the chain accepts new blocks.
async fn assert_mines(node: &Node) {
    let before = node
        .ask("eth_getBlockByNumber", json!(["latest", false]))
        .await;
    let transfer = json!([{"from": FIRST, "to": RECIPIENT, "value": "0x1"}]);
    // anvil may return from `eth_sendTransaction` before the receipt exists.
    let receipt = node.ask("eth_sendTransactionSync", transfer).await;
    assert_eq!(receipt["status"], "0x1");
    let after = node
        .ask("eth_getBlockByNumber", json!(["latest", false]))
        .await;
    assert_eq!(after["parentHash"], before["hash"]);
}

/// Starts three nodes in one process, with flags.
async fn praline(dir: &TempDir, flags: &[&str]) -> (Program, Node) {
    let flags = [&["--ephemeral"], flags].concat();
    let (program, port) = listening(&[], dir.path(), 3, &flags, &[]).await;
    // The last node did not load the dump itself.
    (program, node_at(port + 2))
}

async fn stop(program: Program) -> String {
    program.signal("INT");
    let ended = program.ended().await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    ended.stdout
}

/// Users of ganache (hardhat#4517) and anvil (foundry#3665) want to keep the chain over a restart, completely
/// (foundry#11367).
#[tokio::test]
async fn the_state_file_carries_the_chain_over_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--state", "chain.json", "--preserve-historical-states"];
    let (program, chain) = praline(&dir, &flags).await;
    populate(&chain).await;
    let seen = read_all(&chain, true).await;
    let stdout = stop(program).await;
    assert!(
        stdout.contains("Dumped the chain to `chain.json`"),
        "{stdout}"
    );
    let first = fs::read(dir.path().join("chain.json")).unwrap();
    let (program, chain) = praline(&dir, &flags).await;
    assert!(
        program.stdout().contains("Loaded 9 blocks and"),
        "{}",
        program.stdout()
    );
    assert_eq!(read_all(&chain, true).await, seen);
    stop(program).await;
    let second = fs::read(dir.path().join("chain.json")).unwrap();
    assert!(
        first == second,
        "a dump of the same chain has the same bytes"
    );
    let (program, chain) = praline(&dir, &flags).await;
    assert_mines(&chain).await;
    program.kill().await;
    // The kill may have interrupted a dump, which leaves the file whole.
    let (_program, chain) = praline(&dir, &flags).await;
    let last = chain.ask("eth_blockNumber", json!([])).await;
    assert!(last == "0x8" || last == "0x9", "{last}");
}

/// A stopping node still completes running calls.
#[tokio::test]
async fn the_state_file_has_every_write_that_was_acknowledged_before_the_end() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--state", "chain.json"];
    let (program, chain) = praline(&dir, &flags).await;
    // Writing this takes longer than some transfers.
    let code = format!("0x{}", "00".repeat(4 << 20));
    chain.ask("anvil_setCode", json!([CONTRACT, code])).await;
    let pay = json!([{"from": FIRST, "to": RECIPIENT, "value": "0x1"}]);
    chain.ask("eth_sendTransaction", pay.clone()).await;
    let writing = async {
        let mut acknowledged = 1;
        while chain.call("eth_sendTransaction", pay.clone()).await.is_ok() {
            acknowledged += 1;
        }
        acknowledged
    };
    let (acknowledged, _) = tokio::join!(writing, stop(program));
    let (program, chain) = praline(&dir, &flags).await;
    let balance = chain.ask("eth_getBalance", json!([RECIPIENT])).await;
    assert!(
        quantity(&balance) >= acknowledged,
        "{balance}, {acknowledged}"
    );
    stop(program).await;
}

#[tokio::test]
async fn a_dump_is_written_every_so_often_and_loaded_where_there_is_no_chain_yet() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--dump-state", "dumps", "--state-interval", "1"];
    fs::create_dir(dir.path().join("dumps")).unwrap();
    let (program, chain) = praline(&dir, &flags).await;
    populate(&chain).await;
    let head = head_hash(&chain).await;
    let path = dir.path().join("dumps/state.json");
    let is_there = eventually(async || {
        let json = fs::read(&path).unwrap_or_default();
        let dump: Value = serde_json::from_slice(&json).unwrap_or_default();
        let blocks = dump["blocks"].as_array().map_or(0, Vec::len);
        head.is_string() && blocks == 9
    });
    assert!(is_there.await, "no dump of the whole chain");
    program.kill().await;
    let (program, chain) = praline(&dir, &["--load-state", "dumps"]).await;
    assert_eq!(head_hash(&chain).await, head);
    assert_mines(&chain).await;
    stop(program).await;
    for (flags, message) in [
        (
            ["--load-state", "nothing"],
            "cannot read the dump `nothing`",
        ),
        (
            ["--load-state", "wrong.json"],
            "the dump `wrong.json` was not loaded: the dump cannot be read",
        ),
    ] {
        fs::write(dir.path().join("wrong.json"), "{}").unwrap();
        let port = free_ports(1).to_string();
        let args = ["--nodes", "1", "--ephemeral", "--port", &port];
        let ended = Program::start(dir.path(), args.iter().chain(&flags))
            .ended()
            .await;
        assert_eq!(ended.status.code(), Some(1));
        assert!(ended.stderr.contains(message), "{}", ended.stderr);
    }
}

#[tokio::test]
async fn an_existing_chain_is_not_overwritten_by_a_dump() {
    let dir = tempfile::tempdir().unwrap();
    let (program, chain) = praline(&dir, &["--dump-state", "dump.json"]).await;
    populate(&chain).await;
    stop(program).await;
    let port = free_ports(3);
    let args = format!("--nodes 3 --port {port} --db data --load-state dump.json");
    let mut heads = Vec::new();
    for _ in 0..2 {
        let mut program = Program::start(dir.path(), args.split(' '));
        program.until_printed("Listening on", 3).await;
        let chain = node_at(port);
        heads.push(head_hash(&chain).await);
        assert_mines(&chain).await;
        heads.push(head_hash(&chain).await);
        let ended = {
            program.signal("INT");
            program.ended().await
        };
        let warned = ended
            .stderr
            .contains("was not loaded: the data directory has a chain");
        assert_eq!(warned, heads.len() > 2, "{}", ended.stderr);
    }
    assert_eq!(heads[1], heads[2]);
}

/// `docker run -v $PWD/chain.json:/data/chain.json` makes the file a mount point, which no other file can replace.
#[tokio::test]
async fn a_state_file_that_is_a_mount_point_is_overwritten() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("chain.json");
    fs::write(&file, dump_of(1)).unwrap();
    let mount = r#"mount --bind chain.json chain.json && exec "$0" "$@""#;
    let through = ["unshare", "-rm", "sh", "-c", mount].map(str::to_owned);
    let mut trial = std::process::Command::new(&through[0]);
    trial.args(&through[1..]).arg("true").current_dir(&dir);
    if !trial.status().is_ok_and(|status| status.success()) {
        crate::harness::skip("no rights to mount a file here");
        return;
    }
    let args = "--nodes 1 --ephemeral --port 0 --state chain.json --block-time 1";
    let program = Program::start_through(&through, dir.path(), args.split(' '), &[]);
    // The dump at the end replaces one that was written after a block.
    let is_dumped = eventually(async || fs::read_to_string(&file).unwrap().contains("historical"));
    assert!(is_dumped.await, "{}", program.printed());
    let stdout = stop(program).await;
    let message = "Dumped the chain to `chain.json`";
    assert!(stdout.contains(message), "{stdout}");
    assert!(!file.with_file_name("chain.json.kept-1").exists());
}

/// The format is anvil's, so each program loads the dumps of the other.
#[tokio::test]
async fn dumps_go_to_anvil_and_back() {
    let dir = tempfile::tempdir().unwrap();
    let dump = ["--dump-state", "anvil.json", "--preserve-historical-states"];
    let Some(anvil) = Anvil::start(dir.path(), &dump).await else {
        return;
    };
    populate(&anvil.node).await;
    let seen = read_all(&anvil.node, true).await;
    let by_call = anvil.node.ask("anvil_dumpState", json!([true])).await;
    anvil.stop().await;

    // Into a cluster, from the file and by a call.
    let flags = [
        "--load-state",
        "anvil.json",
        "--dump-state",
        "praline.json",
        "--preserve-historical-states",
    ];
    let (program, chain) = praline(&dir, &flags).await;
    assert_eq!(read_all(&chain, true).await, seen);
    let (other, chain) = praline(&dir, &[]).await;
    chain.ask("anvil_loadState", json!([by_call])).await;
    assert_eq!(read_all(&chain, true).await, seen);
    let by_call = chain.ask("anvil_dumpState", json!([true])).await;
    assert_mines(&chain).await;
    stop(other).await;
    stop(program).await;

    // The way back, into anvil.
    let anvil = Anvil::start(dir.path(), &["--load-state", "praline.json"])
        .await
        .unwrap();
    assert_eq!(read_all(&anvil.node, true).await, seen);
    assert_mines(&anvil.node).await;
    anvil.stop().await;
    let anvil = Anvil::start(dir.path(), &[]).await.unwrap();
    anvil.node.ask("anvil_loadState", json!([by_call])).await;
    assert_eq!(read_all(&anvil.node, true).await, seen);
    anvil.stop().await;

    // A dump of Praline's own chain.
    let (program, chain) = praline(
        &dir,
        &["--dump-state", "own.json", "--preserve-historical-states"],
    )
    .await;
    populate(&chain).await;
    let seen = read_all(&chain, true).await;
    stop(program).await;
    let anvil = Anvil::start(dir.path(), &["--load-state", "own.json"])
        .await
        .unwrap();
    assert_eq!(read_all(&anvil.node, true).await, seen);
    assert_mines(&anvil.node).await;
    anvil.stop().await;
}

/// Returns the address of an account in [`dump_of`].
fn address(number: u64) -> String {
    format!("{:#042x}", 0xacc0_0000_0000_u64 + number)
}

/// Returns a dump of many accounts, each with its number as the balance. A part of a load has some 15,000 of them.
fn dump_of(accounts: u64) -> String {
    let accounts: serde_json::Map<_, _> = (1..=accounts)
        .map(|number| {
            let slot = |slot: u64| {
                let value = json!(format!("{:#066x}", number + slot));
                (format!("{slot:#066x}"), value)
            };
            let storage: serde_json::Map<_, _> = (0..3).map(slot).collect();
            let account = json!({"nonce": 1, "balance": format!("{number:#x}"), "code": "0x", "storage": storage});
            (address(number), account)
        })
        .collect();
    json!({"block": null, "accounts": accounts}).to_string()
}

/// In anvil a large state can take all memory (foundry#9562). Here a dump of many accounts is loaded in several
/// entries.
#[tokio::test]
async fn a_dump_larger_than_an_entry_of_the_log_is_loaded_on_every_node() {
    let cluster = Cluster::three().await;
    let dump = dump_of(30_000);
    let hex = alloy::hex::encode_prefixed(&dump);
    let node = &cluster.nodes[cluster.follower().await];
    assert_eq!(node.ask("anvil_loadState", json!([hex])).await, true);
    for node in &cluster.nodes {
        for number in [1_u64, 15_000, 30_000] {
            let address = address(number);
            assert_eq!(node.balance(&address).await, u128::from(number));
            let slot = node.ask("eth_getStorageAt", json!([address, "0x2"])).await;
            assert_eq!(slot, format!("{:#066x}", number + 2));
        }
    }
    node.ask("evm_mine", json!([])).await;
    cluster.agree().await;
}

/// A member ends between two parts of a large dump, while the others serve clients.
#[tokio::test]
async fn an_interrupted_load_is_repeated() {
    const ACCOUNTS: u64 = 60_000;
    let flags = ["--state", "chain.json"];
    let mut cluster = Cluster::planned(&Options::default());
    fs::write(cluster.dir().join("chain.json"), dump_of(ACCOUNTS)).unwrap();
    cluster.nodes[0].launch_with(&flags);
    for node in &mut cluster.nodes[1..] {
        node.launch();
    }
    cluster.nodes[1].until_listening().await;
    let start = Instant::now();
    while cluster.nodes[1].balance(&address(1)).await == 0 {
        assert!(start.elapsed() < PATIENCE, "no part was loaded");
    }
    cluster.nodes[0].kill().await;
    let last = cluster.nodes[1].balance(&address(ACCOUNTS)).await;
    assert_eq!(last, 0, "the load was complete");
    cluster.nodes[0].launch_with(&flags);
    cluster.nodes[0].until_listening().await;
    for node in &cluster.nodes {
        let balance = node.balance(&address(ACCOUNTS)).await;
        assert_eq!(balance, u128::from(ACCOUNTS));
    }
}

/// All members name the same file, as in a config that they share.
#[tokio::test]
async fn members_load_a_dump_when_it_is_mended_and_write_it_together() {
    let flags = ["--state", "chain.json"];
    let mut cluster = Cluster::planned(&Options::default());
    let file = cluster.dir().join("chain.json");
    fs::write(&file, "{").unwrap();
    for node in &mut cluster.nodes {
        node.launch_with(&flags);
    }
    for node in &mut cluster.nodes {
        let ended = node.ended().await;
        assert_eq!(ended.status.code(), Some(1));
        let message = "the dump `chain.json` was not loaded";
        assert!(ended.stderr.contains(message), "{}", ended.stderr);
    }
    fs::write(&file, dump_of(1)).unwrap();
    for node in &mut cluster.nodes {
        node.launch_with(&flags);
    }
    for node in &mut cluster.nodes {
        node.until_listening().await;
    }
    for node in &cluster.nodes {
        assert_eq!(node.balance(&address(1)).await, 1);
    }
    for node in &mut cluster.nodes {
        let ended = node.stop().await;
        let message = "Dumped the chain to `chain.json`";
        assert!(ended.stdout.contains(message), "{}", ended.stdout);
    }
    assert!(fs::read_to_string(&file).unwrap().contains(&address(1)));
    assert!(!file.with_file_name("chain.json.kept-1").exists());
}

/// All members name the same file. When the chain has begun, the file may be damaged or missing.
#[tokio::test]
async fn a_member_without_its_disk_and_its_dump_joins_the_cluster() {
    let flags = ["--load-state", "chain.json"];
    let mut cluster = Cluster::planned(&Options::default());
    let file = cluster.dir().join("chain.json");
    fs::write(&file, dump_of(1)).unwrap();
    for node in &mut cluster.nodes {
        node.launch_with(&flags);
    }
    for node in &mut cluster.nodes {
        node.until_listening().await;
    }
    fs::write(&file, "{").unwrap();
    for is_damaged in [true, false] {
        if !is_damaged {
            fs::remove_file(&file).unwrap();
        }
        cluster.nodes[2].kill().await;
        fs::remove_dir_all(cluster.data(2)).unwrap();
        cluster.nodes[2].launch_with(&flags);
        cluster.nodes[2].until_listening().await;
        assert_eq!(cluster.nodes[2].balance(&address(1)).await, 1);
    }
}

/// A pipe without data takes as long as a very large file.
#[tokio::test]
async fn a_signal_stops_a_node_that_reads_its_dump() {
    let dir = tempfile::tempdir().unwrap();
    let pipe = dir.path().join("chain.json");
    let made = std::process::Command::new("mkfifo").arg(&pipe).status();
    assert!(made.unwrap().success());
    let args = "--nodes 1 --ephemeral --port 0 --load-state chain.json";
    let program = Program::start(dir.path(), args.split(' '));
    let mut options = fs::File::options();
    options.write(true).custom_flags(libc::O_NONBLOCK);
    // Opening a pipe without a reader fails with this flag. The writer stays open, or the node would read the end.
    let mut writer = None;
    let is_read = eventually(async || {
        writer = options.open(&pipe).ok();
        writer.is_some()
    });
    assert!(is_read.await, "{}", program.printed());
    stop(program).await;
}

#[tokio::test]
async fn a_load_that_ends_snapshots_says_so() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 1, &["--ephemeral"]).await;
    node.ask("evm_mine", json!([])).await;
    let dump = node.ask("anvil_dumpState", json!([])).await;
    let id = node.ask("evm_snapshot", json!([])).await;
    for _ in 0..2 {
        node.ask("anvil_loadState", json!([dump])).await;
    }
    assert_eq!(node.ask("evm_revert", json!([id])).await, false);
    assert_eq!(node.stop().await.matches("snapshots have ended").count(), 1);
}
