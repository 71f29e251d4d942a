//! Tests that members execute the log with the chain spec that their chain began with, while the config changes.

use crate::harness::{
    Cluster, Options, PATIENCE, Program, alone_with, assert_refused,
    chains::{backup, twin},
    free_ports, node_at, quantity, run,
};
use serde_json::{Value, json};
use std::{fs, time::Instant};

const MANUAL_MINING: &str = "\n[mining]\nautomine = false\n";

/// Changes the config for later starts.
fn edit(cluster: &Cluster, change: impl FnOnce(String) -> String) {
    let file = cluster.dir().join("cluster.toml");
    fs::write(&file, change(fs::read_to_string(&file).unwrap())).unwrap();
}

async fn digest(cluster: &Cluster, node: usize) -> Value {
    cluster.nodes[node].ask("cluster_identity", json!([])).await["clusterId"].clone()
}

async fn stop(program: Program) {
    program.signal("TERM");
    program.ended().await;
}

#[tokio::test]
async fn a_cluster_restored_with_other_settings_has_the_digest_of_the_backups_chain_spec() {
    let first = Cluster::planned(&Options::default());
    edit(&first, |text| text + MANUAL_MINING);
    let first = first.started().await;
    first.nodes[0].ask("evm_mine", json!([])).await;
    let restored = twin();
    let ended = backup(&first, 0, restored.dir(), "seed.backup").await;
    assert!(ended.status.success(), "{}", ended.stderr);
    let expected = digest(&first, 0).await;
    drop(first);
    let restore = ["restore", "seed.backup", "--config", "cluster.toml"];
    let ended = run(restored.dir(), restore).await;
    assert!(ended.status.success(), "{}", ended.stderr);
    fs::remove_dir_all(restored.data(2)).unwrap();
    let restored = restored.started().await;
    restored.nodes[0].ask("anvil_reset", json!([])).await;
    restored.agree().await;
    for (index, node) in restored.nodes.iter().enumerate() {
        assert_eq!(digest(&restored, index).await, expected);
        assert_eq!(node.ask("anvil_getAutomine", json!([])).await, true);
    }
}

#[tokio::test]
async fn a_start_with_a_wrong_config_does_not_bind_a_member_that_joined_no_cluster() {
    let mut cluster = Cluster::planned(&Options::default());
    edit(&cluster, |text| text.replace("count = 10", "count = 3"));
    cluster.nodes[2].restart().await;
    cluster.nodes[2].kill().await;
    edit(&cluster, |text| text.replace("count = 3", "count = 10"));
    let cluster = cluster.started().await;
    cluster.nodes[2].ask("evm_mine", json!([])).await;
    assert_eq!(cluster.agree().await["number"], "0x1");
}

#[tokio::test]
async fn a_backup_is_not_skipped_for_the_log_of_a_start_that_joined_no_cluster() {
    let mut cluster = Cluster::planned(&Options::default());
    cluster.nodes[0].restart().await;
    cluster.nodes[0].kill().await;
    let start = ["--config", "cluster.toml", "--data-dir", ".praline"];
    let start = start.iter().chain(&["--restore", "seed.backup"]);
    let ended = run(cluster.dir(), start).await;
    assert_refused(&ended, 1, &["node1`", "remove that directory first"]);
}

/// A member that has lost `cluster.json` recreates it without the cluster's id, and may stop before it receives the id.
#[tokio::test]
async fn a_directory_with_entries_and_without_the_id_of_its_cluster_stays_bound() {
    for lost in ["log", "chain.redb"] {
        let dir = tempfile::tempdir().unwrap();
        let (program, node) = alone_with(&[], dir.path(), &[]).await;
        node.call_until_leader("evm_mine", json!([])).await;
        stop(program).await;
        let data = dir.path().join("data/node1");
        let file = data.join("cluster.json");
        let mut identity: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
        identity["clusterId"] = Value::Null;
        fs::write(file, identity.to_string()).unwrap();
        fs::rename(data.join(lost), dir.path().join("lost")).unwrap();
        let other = ["--data-dir", "data", "--port", "0", "--chain-id", "5"];
        let ended = run(dir.path(), other).await;
        assert_refused(&ended, 1, &["was made with chain id 31337"]);
    }
}

#[tokio::test]
async fn a_wiped_member_returns_to_a_chain_that_began_in_one_process_with_other_settings() {
    let mut cluster = Cluster::planned(&Options::default());
    stop(mining_in_one_process(&cluster, &[]).await).await;
    edit(&cluster, |text| text.replace("count = 10", "count = 3"));
    fs::remove_dir_all(cluster.data(0)).unwrap();
    cluster = cluster.started().await;
    assert_eq!(cluster.agree().await["number"], "0x1");
}

#[tokio::test]
async fn the_refusal_of_a_wiped_member_on_another_machine_names_a_remedy_that_works() {
    let mut cluster = Cluster::three().await;
    cluster.nodes[0].ask("evm_mine", json!([])).await;
    cluster.nodes[2].kill().await;
    edit(&cluster, |text| text + MANUAL_MINING);
    let elsewhere = ["--data-dir", "elsewhere"];
    cluster.nodes[2].launch_with(&elsewhere);
    cluster.nodes[2].until_listening().await;
    let start = Instant::now();
    while !cluster.printed().contains("member's `*.json` files") {
        assert!(start.elapsed() < PATIENCE, "{}", cluster.printed());
        assert_eq!(
            cluster.nodes[2].ask("cluster_votes", json!([])).await,
            false
        );
    }
    cluster.nodes[2].kill().await;
    let copy = cluster.dir().join("elsewhere/node1");
    fs::create_dir(&copy).unwrap();
    for name in ["cluster.json", "rules.json", "settings.json"] {
        fs::copy(cluster.data(0).join(name), copy.join(name)).unwrap();
    }
    cluster.nodes[2].launch_with(&elsewhere);
    cluster.nodes[2].until_listening().await;
    cluster.nodes[2].until_it_votes().await;
    assert_eq!(cluster.agree().await["number"], "0x1");
}

#[tokio::test]
async fn a_reset_leads_to_the_settings_and_accounts_of_this_start() {
    const PHRASE: &str = "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";
    let dir = tempfile::tempdir().unwrap();
    let (program, _) = alone_with(&[], dir.path(), &["--no-mining", "-a", "2"]).await;
    stop(program).await;
    let flags = ["--mnemonic", PHRASE, "-a", "2"];
    let (_program, node) = alone_with(&[], dir.path(), &flags).await;
    let accounts = node.ask("eth_accounts", json!([])).await;
    node.ask("anvil_reset", json!([])).await;
    assert_eq!(node.ask("eth_accounts", json!([])).await, accounts);
    let pay = json!([{"from": accounts[0], "to": accounts[1], "value": "0x1"}]);
    node.ask("eth_sendTransaction", pay).await;
    assert_eq!(node.head().await["number"], "0x1");
}

#[tokio::test]
async fn mixed_mining_and_the_price_bump_may_change_from_start_to_start() {
    let dir = tempfile::tempdir().unwrap();
    let (program, _) = alone_with(&[], dir.path(), &[]).await;
    stop(program).await;
    let flags = ["-b", "3600", "--mixed-mining", "--price-bump", "50"];
    let (_program, node) = alone_with(&[], dir.path(), &flags).await;
    let accounts = node.ask("eth_accounts", json!([])).await;
    // The gap in the nonces keeps the transaction in the pool.
    let bid = |gwei: u64| {
        let price = format!("{:#x}", gwei * 1_000_000_000);
        json!([{"from": accounts[0], "to": accounts[1], "nonce": "0x1", "gas": "0x5208", "gasPrice": price}])
    };
    for _ in 0..2 {
        assert_eq!(node.ask("anvil_getAutomine", json!([])).await, true);
        assert_eq!(node.ask("anvil_getIntervalMining", json!([])).await, 3600);
        node.ask("eth_sendTransaction", bid(100)).await;
        let low = node.call("eth_sendTransaction", bid(149)).await;
        assert!(low.unwrap_err().to_string().contains("underpriced"));
        node.ask("eth_sendTransaction", bid(150)).await;
        node.ask("anvil_reset", json!([])).await;
    }
}

#[tokio::test]
async fn each_directory_of_a_process_stores_the_settings_of_its_last_start() {
    let dir = tempfile::tempdir().unwrap();
    for count in ["1", "2"] {
        let args = ["--data-dir", "data", "--port", "0", "-a", count];
        let mut program = Program::start(dir.path(), args);
        program.until_printed("Listening on", 3).await;
        stop(program).await;
    }
    let settings = |name| fs::read(dir.path().join(format!("data/{name}/settings.json")));
    assert_eq!(settings("node3").unwrap(), settings("node1").unwrap());
}

#[tokio::test]
async fn one_generated_node_runs_the_chain_of_a_config_without_members() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("two.toml"), "[chain]\nchain_id = 5\n").unwrap();
    let port = free_ports(1).to_string();
    let args = ["--nodes", "1", "--config", "two.toml", "--port", &port];
    let mut program = Program::start(dir.path(), args);
    program.until_printed("Listening on", 1).await;
    let node = node_at(&port);
    let chain_id = node.call_until_leader("eth_chainId", json!([])).await;
    assert_eq!(quantity(&chain_id), 5);
    let members = node.ask("cluster_members", json!([])).await;
    assert_eq!(members.as_array().unwrap().len(), 1);
}

/// Runs all members of a config in one process, until each has a new block.
async fn mining_in_one_process(cluster: &Cluster, flags: &[&str]) -> Program {
    let args = ["--config", "cluster.toml", "--data-dir", ".praline"];
    let mut program = Program::start(cluster.dir(), args.iter().chain(flags));
    program.until_printed("Listening on", 3).await;
    let node = &cluster.nodes[0];
    node.call_until_leader("evm_mine", json!([])).await;
    for node in &cluster.nodes {
        node.until_it_votes().await;
        node.head().await;
    }
    program
}

#[tokio::test]
async fn a_backup_that_the_other_members_would_refuse_is_named_and_they_are_not() {
    let cluster = Cluster::planned(&Options::default());
    let program = mining_in_one_process(&cluster, &["-a", "12"]).await;
    let ended = backup(&cluster, 0, cluster.dir(), "old.backup").await;
    assert!(ended.status.success(), "{}", ended.stderr);
    stop(program).await;
    fs::remove_dir_all(cluster.data(0)).unwrap();
    let restore = async |root: &str| {
        let config = ["restore", "old.backup", "--config", "cluster.toml"];
        let place = ["--node", "node1", "--data-dir", root];
        run(cluster.dir(), config.iter().chain(&place)).await
    };
    assert_refused(&restore(".praline").await, 1, &["without a backup"]);
    assert!(!cluster.data(0).join("chain.redb").exists());

    let ended = restore("elsewhere").await;
    assert!(ended.status.success(), "{}", ended.stderr);
    fs::remove_dir_all(cluster.data(0)).unwrap();
    fs::rename(cluster.dir().join("elsewhere/node1"), cluster.data(0)).unwrap();
    let start = ["--config", "cluster.toml", "--data-dir", ".praline"];
    let ended = run(cluster.dir(), start).await;
    assert_refused(&ended, 1, &["node1` was restored", "node1` and start"]);
    fs::remove_dir_all(cluster.data(0)).unwrap();
    let cluster = cluster.started().await;
    assert_eq!(cluster.agree().await["number"], "0x1");
}

#[tokio::test]
async fn a_backup_is_restored_with_more_accounts_and_another_gas_limit_than_its_chain_began_with() {
    let options = Options {
        nodes: 1,
        ..Options::default()
    };
    let first = Cluster::start(&options).await;
    first.nodes[0].ask("evm_mine", json!([])).await;
    let restored = Cluster::planned(&options);
    let ended = backup(&first, 0, restored.dir(), "seed.backup").await;
    assert!(ended.status.success(), "{}", ended.stderr);
    edit(&restored, |text| {
        let text = text.replace("count = 10", "count = 11");
        text.replace("[chain]\n", "[chain]\ngas_limit = 20_000_000\n")
    });
    let restore = ["restore", "seed.backup", "--config", "cluster.toml"];
    let ended = run(restored.dir(), restore).await;
    assert!(ended.status.success(), "{}", ended.stderr);
    let restored = restored.started().await;
    assert_eq!(digest(&restored, 0).await, digest(&first, 0).await);
    assert_eq!(restored.agree().await["number"], "0x1");
}

#[tokio::test]
async fn a_truncated_chain_spec_is_refused_and_its_remedy_works() {
    let dir = tempfile::tempdir().unwrap();
    let (program, node) = alone_with(&[], dir.path(), &[]).await;
    node.call_until_leader("evm_mine", json!([])).await;
    stop(program).await;
    let file = dir.path().join("data/node1/rules.json");
    let whole = fs::read(&file).unwrap();
    fs::write(&file, &whole[..whole.len() / 2]).unwrap();
    let ended = run(dir.path(), ["--data-dir", "data", "--port", "0"]).await;
    assert_refused(&ended, 1, &["rules.json` is damaged", "remove it"]);
    fs::remove_file(&file).unwrap();
    let (_program, _) = alone_with(&[], dir.path(), &[]).await;
    assert_eq!(fs::read(&file).unwrap(), whole);
}

#[tokio::test]
async fn a_chain_keeps_its_first_spec_without_the_record_of_its_cluster() {
    let dir = tempfile::tempdir().unwrap();
    let (program, node) = alone_with(&[], dir.path(), &["-a", "2"]).await;
    node.call_until_leader("evm_mine", json!([])).await;
    stop(program).await;
    fs::remove_file(dir.path().join("data/node1/cluster.json")).unwrap();
    let (_program, node) = alone_with(&[], dir.path(), &["-a", "3"]).await;
    let accounts = node.ask("eth_accounts", json!([])).await;
    assert_eq!(accounts.as_array().unwrap().len(), 3);
    assert_eq!(node.head().await["number"], "0x1");
}

#[tokio::test]
async fn a_start_that_names_no_hardfork_uses_the_stored_one() {
    for (hardfork, nodes) in [("berlin", 1), ("prague", 3), ("amsterdam", 1)] {
        let (dir, mut seen) = (tempfile::tempdir().unwrap(), Vec::new());
        for flags in [
            &["--data-dir=data", "--hardfork", hardfork][..],
            &["--data-dir=data"],
        ] {
            let mut node = crate::harness::Running::start(dir.path(), nodes, flags).await;
            node.ask("evm_mine", json!([])).await;
            let block = node
                .ask("eth_getBlockByNumber", json!(["latest", false]))
                .await;
            assert_eq!(quantity(&block["number"]), seen.len() as u128 + 1);
            seen.push((
                node.ask("anvil_nodeInfo", json!([])).await["hardFork"].take(),
                block["gasLimit"].clone(),
            ));
            node.stop().await;
        }
        assert!(
            seen[0] == seen[1] && seen[1].0.as_str().unwrap().eq_ignore_ascii_case(hardfork),
            "{seen:?}"
        );
        let named = run(
            dir.path(),
            ["--data-dir=data", "--port=0", "--hardfork=bpo2"],
        )
        .await;
        assert_refused(&named, 1, &["asks for bpo2"]);
    }
}
