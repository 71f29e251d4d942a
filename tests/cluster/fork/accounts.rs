//! Tests the accounts that a genesis file, or the dump of a chain that is no fork, brings to a fork.

use crate::harness::{
    Anvil, Connection, Running, eventually,
    network::{DEV, FUNDED, HEIGHT, Network, STORE, STORE_CODE, word},
    quantity,
};
use serde_json::{Value, json};
use std::{fs, path::Path};

/// A contract that the network lacks.
const NEW: &str = "0x000000000000000000000000000000000000c0c1";
const CODE: &str = "0x6001";
const DEV_BALANCE: u128 = 10_000 * 10_u128.pow(18);

/// The balance, the nonce, the code and the first three slots.
type Account = (u128, u128, String, [u128; 3]);

async fn account(node: &mut Connection, address: &str) -> Account {
    let latest = json!([address, "latest"]);
    let mut slots = [0; 3];
    for (slot, value) in (0..).zip(&mut slots) {
        let read = json!([address, word(slot), "latest"]);
        *value = quantity(&node.ask("eth_getStorageAt", read).await);
    }
    let code = node.ask("eth_getCode", latest.clone()).await;
    (
        quantity(&node.ask("eth_getBalance", latest.clone()).await),
        quantity(&node.ask("eth_getTransactionCount", latest).await),
        code.as_str().unwrap().to_owned(),
        slots,
    )
}

/// Returns the accounts that the files name, and [`FUNDED`], which they do not.
async fn accounts(node: &mut Connection) -> Vec<Account> {
    let mut all = Vec::new();
    for address in [STORE, NEW, DEV[0], FUNDED] {
        all.push(account(node, address).await);
    }
    all
}

async fn head(node: &mut Connection) -> Value {
    let latest = json!(["latest", false]);
    node.ask("eth_getBlockByNumber", latest).await
}

async fn branch(fork: &mut Running) -> Connection {
    fork.ask("branch_create", json!([{"name": "a"}])).await;
    let connection = Connection::open(([127, 0, 0, 1], fork.port).into()).await;
    connection.unwrap().at("/branch/a".to_owned())
}

/// Writes `genesis.json`, and returns [`accounts`] of a fork with it.
fn write_genesis(dir: &Path) -> Vec<Account> {
    let genesis = json!({
        "config": {"chainId": 555},
        "gasLimit": "0x2000000",
        "difficulty": "0x0",
        "alloc": {
            STORE: {"balance": "0x1", "nonce": "0x2", "code": CODE, "storage": {word(0): word(20), word(2): word(0)}},
            NEW: {"balance": "0x0", "nonce": "0x1", "code": STORE_CODE, "storage": {word(1): word(31)}},
            DEV[0]: {"balance": "0xde0b6b3a7640000", "nonce": "0x4"},
        },
    });
    fs::write(dir.join("genesis.json"), genesis.to_string()).unwrap();
    vec![
        (1, 2, CODE.to_owned(), [20, 1001, 0]),
        (0, 1, STORE_CODE.to_owned(), [0, 31, 0]),
        (10_u128.pow(18), 4, "0x".to_owned(), [0; 3]),
        (123, 0, "0x".to_owned(), [0; 3]),
    ]
}

#[tokio::test]
async fn a_genesis_file_brings_whole_accounts_to_each_fork() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let wanted = write_genesis(dir.path());
    let flags = [
        "--data-dir=data",
        "--init=genesis.json",
        "--fork-url",
        &network.url,
    ];
    let mut fork = Running::start(dir.path(), 3, &flags).await;
    for node in &mut fork.nodes {
        assert_eq!(accounts(node).await, wanted);
    }
    // The file omits this dev account, which is delegated on the network.
    let dev = account(&mut fork.nodes[1], DEV[1]).await;
    assert_eq!(dev, (DEV_BALANCE, 0, "0x".to_owned(), [0; 3]));
    assert_eq!(fork.ask("eth_chainId", json!([])).await, "0x22b");
    assert_eq!(
        quantity(&head(&mut fork.nodes[0]).await["number"]),
        HEIGHT.into()
    );
    let store = json!([{"from": DEV[0], "to": NEW, "data": word(1) + &word(7)[2..]}]);
    fork.ask("eth_sendTransaction", store).await;
    let changed = accounts(&mut fork.nodes[2]).await;
    assert_eq!((changed[1].3, changed[2].1), ([0, 7, 0], 5));

    // A restart does not apply the file again, but a new fork does.
    fork.kill().await;
    let mut fork = Running::start(dir.path(), 3, &flags).await;
    assert_eq!(accounts(&mut fork.nodes[1]).await, changed);
    let mut branch = branch(&mut fork).await;
    branch.ask("anvil_reset", json!([{"forking": {}}])).await;
    assert_eq!(accounts(&mut branch).await, wanted);
    assert_eq!(accounts(&mut fork.nodes[0]).await, changed);
    let reset = json!([{"forking": {"blockNumber": HEIGHT - 1}}]);
    fork.nodes[2].ask("anvil_reset", reset).await;
    fork.ask("evm_mine", json!([])).await;
    fork.ask("anvil_rollback", json!([1])).await;
    for node in &mut fork.nodes {
        assert_eq!(accounts(node).await, wanted);
    }
    let printed = fork.stop().await;
    assert!(printed.contains("dc79C8 (10000 ETH)"), "{printed}");
}

#[tokio::test]
async fn a_fork_with_a_genesis_file_continues_from_its_files_without_the_network() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let wanted = write_genesis(dir.path());
    let url = network.url.clone();
    let common = [
        "--ephemeral",
        "--genesis=genesis.json",
        "--fork-facts=facts.json",
    ];
    let flags = [&common[..], &["--state=chain.json", "--fork-url", &url]].concat();
    let mut fork = Running::start(dir.path(), 1, &flags).await;
    fork.ask("anvil_setNonce", json!([STORE, "0x1"])).await;
    fork.ask("anvil_setStorageAt", json!([NEW, word(1), word(0)]))
        .await;
    let changed = accounts(&mut fork.nodes[0]).await;
    assert_ne!(changed, wanted);
    fork.stop().await;
    drop(network);
    let mut fork = Running::start(dir.path(), 1, &flags).await;
    assert_eq!(accounts(&mut fork.nodes[0]).await, changed);
    fork.stop().await;
    let offline = [&common[..], &["--fork-offline"]].concat();
    let mut fork = Running::start(dir.path(), 1, &offline).await;
    assert_eq!(accounts(&mut fork.nodes[0]).await, wanted);
}

/// Gives a chain that is no fork some accounts and `blocks` blocks, and returns [`accounts`] of a fork with its dump.
async fn fill(plain: &mut Connection, blocks: u64) -> Vec<Account> {
    for (method, params) in [
        ("anvil_setCode", json!([STORE, CODE])),
        ("anvil_setNonce", json!([STORE, "0x2"])),
        ("anvil_setStorageAt", json!([STORE, word(0), word(20)])),
        ("anvil_setCode", json!([NEW, STORE_CODE])),
        ("anvil_setBalance", json!([NEW, "0x4"])),
    ] {
        plain.ask(method, params).await;
    }
    let store = json!([{"from": DEV[0], "to": NEW, "data": word(1) + &word(31)[2..]}]);
    plain.ask("eth_sendTransaction", store).await;
    assert!(eventually(async || head(plain).await["number"] == "0x1").await);
    plain.ask("anvil_mine", json!([blocks - 1])).await;
    let balance = account(plain, DEV[0]).await.0;
    vec![
        (0, 2, CODE.to_owned(), [20, 1001, 1002]),
        (4, 0, STORE_CODE.to_owned(), [0, 31, 0]),
        (balance, 1, "0x".to_owned(), [0; 3]),
        (123, 0, "0x".to_owned(), [0; 3]),
    ]
}

#[tokio::test]
async fn the_dump_of_a_plain_chain_brings_its_accounts_to_a_fork() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let flags = [
        "--ephemeral",
        "--dump-state=chain.json",
        "--gas-limit=20000000",
    ];
    let mut plain = Running::start(dir.path(), 1, &flags).await;
    let wanted = fill(&mut plain.nodes[0], 2).await;
    let dump = plain.ask("anvil_dumpState", json!([])).await;
    plain.stop().await;

    let url = ["--fork-url", &network.url];
    let mut bare = Running::start(dir.path(), 1, &[&url[..], &["--ephemeral"]].concat()).await;
    let (forked_head, before) = (
        head(&mut bare.nodes[0]).await,
        accounts(&mut bare.nodes[0]).await,
    );
    let mut branch = branch(&mut bare).await;
    for _ in 0..2 {
        branch.ask("anvil_loadState", json!([dump])).await;
        assert_eq!(accounts(&mut branch).await, wanted);
        assert_eq!(head(&mut branch).await, forked_head);
    }
    assert_eq!(accounts(&mut bare.nodes[0]).await, before);

    let flags = [
        &url[..],
        &["--data-dir=data", "--state=chain.json", "--like=anvil"],
    ]
    .concat();
    let mut fork = Running::start(dir.path(), 3, &flags).await;
    for node in &mut fork.nodes {
        assert_eq!(accounts(node).await, wanted);
        assert_eq!(head(node).await, forked_head);
    }
    fork.ask("evm_mine", json!([])).await;
    let next = head(&mut fork.nodes[0]).await;
    assert_eq!(next["parentHash"], forked_head["hash"]);
    assert_eq!(next["gasLimit"], forked_head["gasLimit"]);
    assert!(quantity(&next["timestamp"]) < quantity(&forked_head["timestamp"]) + 600);
    fork.kill().await;

    // The chain continues from its directory, and then from the fork's own dump.
    for _ in 0..2 {
        let mut fork = Running::start(dir.path(), 3, &flags).await;
        assert_eq!(accounts(&mut fork.nodes[2]).await, wanted);
        assert_eq!(head(&mut fork.nodes[2]).await["hash"], next["hash"]);
        fork.stop().await;
        fs::remove_dir_all(dir.path().join("data")).unwrap();
    }
}

#[tokio::test]
async fn a_fork_mines_up_to_the_height_of_a_longer_plain_dump() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let mut plain =
        Running::start(dir.path(), 1, &["--ephemeral", "--dump-state=chain.json"]).await;
    let wanted = fill(&mut plain.nodes[0], 9).await;
    plain.stop().await;
    let flags = [
        "--ephemeral",
        "--state=chain.json",
        "--like=anvil",
        "--fork-url",
        &network.url,
    ];
    for height in [9, 10] {
        let mut fork = Running::start(dir.path(), 1, &flags).await;
        assert_eq!(accounts(&mut fork.nodes[0]).await, wanted);
        assert_eq!(quantity(&head(&mut fork.nodes[0]).await["number"]), height);
        let info = fork.ask("anvil_nodeInfo", json!([])).await;
        assert_eq!(info["forkConfig"]["forkBlockNumber"], HEIGHT);
        // Wallets read the fees of the last blocks, so none may be missing.
        let fees = fork
            .ask("eth_feeHistory", json!(["0x8", "latest", []]))
            .await;
        assert_eq!(quantity(&fees["oldestBlock"]), height - 7);
        fork.ask("evm_mine", json!([])).await;
        let printed = fork.stop().await;
        assert_eq!(
            printed.contains("Loaded 0 blocks"),
            height == 9,
            "{printed}"
        );
    }
}

#[tokio::test]
async fn anvil_has_the_same_accounts_and_height_with_the_same_files() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    write_genesis(dir.path());
    for blocks in [2, 9] {
        let flag = format!("--dump-state=plain-{blocks}.json");
        let Some(plain) = Anvil::start(dir.path(), &[&flag]).await else {
            return;
        };
        fill(&mut Connection::open(plain.node.rpc).await.unwrap(), blocks).await;
        plain.stop().await;
    }
    for flag in [
        "--init=genesis.json",
        "--load-state=plain-2.json",
        "--load-state=plain-9.json",
    ] {
        let flags = [flag, "--no-storage-caching", "--fork-url", &network.url];
        let anvil = Anvil::start(dir.path(), &flags).await.unwrap();
        let mut theirs = Connection::open(anvil.node.rpc).await.unwrap();
        let mut fork =
            Running::start(dir.path(), 1, &[&flags[..], &["--ephemeral"]].concat()).await;
        let ours = &mut fork.nodes[0];
        assert_eq!(accounts(ours).await, accounts(&mut theirs).await, "{flag}");
        assert_eq!(
            account(ours, DEV[2]).await,
            account(&mut theirs, DEV[2]).await,
            "{flag}"
        );
        assert_eq!(
            head(ours).await["number"],
            head(&mut theirs).await["number"],
            "{flag}"
        );
    }
}
