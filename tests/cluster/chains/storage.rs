//! Tests what named chains store: backups, lifetimes, and the limit of their size.

use super::{at, at_port, deploy, refusal, slot};
use crate::harness::{
    Cluster, Connection, Options, Running, eventually,
    network::{FUNDED, HEIGHT, Network, STORE, stored},
    run,
};
use serde_json::{Value, json};
use std::time::UNIX_EPOCH;

#[tokio::test]
async fn a_backup_has_all_chains_at_one_moment_and_lists_them() {
    let dir = tempfile::tempdir().unwrap();
    let node = Running::start(dir.path(), 1, &["--data-dir=data", "--chains=1,2,3,4,5,6"]).await;
    let mut chains = vec![at_port(node.port, "/").await];
    for name in 1..=6 {
        chains.push(at_port(node.port, &format!("/chain/{name}")).await);
    }
    let mining = tokio::spawn(async move {
        for index in (0..chains.len()).cycle() {
            chains[index].ask("evm_mine", json!([])).await;
        }
    });
    let (url, mut heads) = (format!("--url=http://127.0.0.1:{}", node.port), Vec::new());
    for round in 0..8 {
        let saved = run(
            dir.path(),
            ["backup", &format!("{round}.backup"), &url, "--json"],
        )
        .await;
        let saved: Value = serde_json::from_str(saved.stdout.lines().last().unwrap()).unwrap();
        let named = saved["chains"]
            .as_array()
            .unwrap()
            .iter()
            .map(|chain| &chain["blockNumber"]);
        heads = [&saved["head"]["number"]]
            .into_iter()
            .chain(named)
            .map(|head| head.as_u64().unwrap())
            .collect();
        assert!(
            heads.is_sorted_by(|one, next| one >= next) && heads[0] <= heads[6] + 1,
            "{heads:?}"
        );
    }
    mining.abort();
    let restored = run(
        dir.path(),
        ["restore", "7.backup", "--nodes=1", "--data-dir=restored"],
    )
    .await;
    assert!(
        restored
            .stdout
            .contains(&format!("chain `6`: blocks up to {}", heads[6])),
        "{restored:?}"
    );
}

#[tokio::test]
async fn one_node_keeps_accounts_and_instance_ids_through_a_restore() {
    async fn identity(node: &Running, path: &str) -> Value {
        let mut chain = at_port(node.port, path).await;
        let accounts = chain.ask("eth_accounts", json!([])).await;
        let signature = chain.ask("eth_sign", json!([accounts[9], "0x01"])).await;
        json!([
            accounts,
            signature,
            chain.ask("hardhat_metadata", json!([])).await["instanceId"]
        ])
    }
    for flags in [&["--mnemonic-random"][..], &[]] {
        let dir = tempfile::tempdir().unwrap();
        let mut node = Running::start(dir.path(), 1, flags).await;
        node.ask("chain_create", json!([{"name": "a"}])).await;
        let expected = identity(&node, "/chain/a").await;
        run(
            dir.path(),
            [
                "backup",
                "a.backup",
                &format!("--url=http://127.0.0.1:{}", node.port),
            ],
        )
        .await;
        let restored = Running::start(
            dir.path(),
            1,
            &[flags, &["--data-dir=data", "--restore=a.backup"]].concat(),
        )
        .await;
        assert_eq!(identity(&restored, "/chain/a").await, expected, "{flags:?}");
    }
}

#[tokio::test]
async fn a_changed_ttl_and_the_last_use_survive_a_kill() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--data-dir=data", "--chains=9"];
    let mut node = Running::start(dir.path(), 1, &flags).await;
    for (name, ttl) in [
        ("kept", None),
        ("kept", Some(0)),
        ("kept", None),
        ("used", Some(0)),
        ("used", Some(24)),
    ] {
        node.ask("chain_create", json!([{"name": name, "ttl": ttl}]))
            .await;
    }
    let configured = json!([{"name": "9", "ttl": 5}]);
    assert!(
        refusal(&mut node.nodes[0], "chain_create", configured)
            .await
            .contains("never expires")
    );
    let due = node.ask("chain_list", json!([])).await[2]["expiresAt"]
        .as_u64()
        .unwrap();
    assert!(eventually(async || UNIX_EPOCH.elapsed().unwrap().as_secs() + 24 > due).await);
    at_port(node.port, "/chain/used")
        .await
        .ask("eth_chainId", json!([]))
        .await;
    node.kill().await;
    let listed = Running::start(dir.path(), 1, &flags)
        .await
        .ask("chain_list", json!([]))
        .await;
    assert!(
        listed[1]["expiresAt"].is_null() && listed[2]["expiresAt"].as_u64() > Some(due),
        "{listed}"
    );
}

async fn fill(chain: &mut Connection) {
    let is_full = async || {
        let mined = chain.call("anvil_mine", json!([10])).await;
        mined.is_err_and(|error| error.to_string().contains("cluster.chain_bytes_max"))
    };
    assert!(eventually(is_full).await);
}

#[tokio::test]
async fn a_full_chain_serves_reads_and_takes_its_remedies() {
    let cluster = Cluster::planned(&Options {
        cluster: "chain_bytes_max = 150_000",
        ..Options::default()
    });
    let mut network = Network::start(cluster.dir(), &[]).await;
    cluster.extend_config(&format!("[networks]\nnet = \"{}\"", network.url));
    let cluster = cluster.started().await;
    cluster.nodes[0]
        .ask(
            "chain_create",
            json!([{"name": "a", "fork": {"network": "net"}}]),
        )
        .await;
    let (mut chain, mut other) = (
        at(cluster.nodes[1].rpc, "/chain/a").await,
        at(cluster.nodes[2].rpc, "/chain/a").await,
    );
    let (snapshot, filter) = (
        chain.ask("evm_snapshot", json!([])).await,
        chain.ask("eth_newBlockFilter", json!([])).await,
    );
    fill(&mut chain).await;
    assert_ne!(
        other.ask("eth_getFilterChanges", json!([filter])).await,
        json!([])
    );
    assert_eq!(
        other.ask("eth_uninstallFilter", json!([filter])).await,
        true
    );
    let filter = chain.ask("eth_newBlockFilter", json!([])).await;
    assert_eq!(
        other.ask("eth_getFilterChanges", json!([filter])).await,
        json!([])
    );
    assert_eq!(slot(&mut chain, &json!(STORE), 2).await, stored(2));
    for (method, remedy) in [
        ("evm_revert", snapshot),
        ("anvil_reset", json!({"forking": {}})),
        ("anvil_reset", json!({"forking": {}, "keepChanges": true})),
    ] {
        fill(&mut chain).await;
        network.move_on().await;
        chain.ask(method, json!([remedy])).await;
        chain.ask("anvil_setBalance", json!([FUNDED, "0x1"])).await;
    }
}

#[tokio::test]
async fn an_idle_chain_frees_its_pruned_history() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 1, &["--data-dir=data", "--chains=9"]).await;
    at_port(node.port, "/chain/9")
        .await
        .ask("anvil_mine", json!([4_000]))
        .await;
    node.stop().await;
    node = Running::start(
        dir.path(),
        1,
        &["--data-dir=data", "--chains=9", "--keep-history=all"],
    )
    .await;
    let whole = node.ask("chain_list", json!([])).await[0]["bytes"]
        .as_u64()
        .unwrap();
    node.stop().await;
    node = Running::start(
        dir.path(),
        1,
        &["--data-dir=data", "--chains=9", "--keep-history=5"],
    )
    .await;
    assert!(
        eventually(
            async || node.ask("chain_list", json!([])).await[0]["bytes"].as_u64() < Some(whole / 2)
        )
        .await
    );
}

#[tokio::test]
async fn a_write_that_meets_a_deletion_says_so() {
    let cluster = Cluster::three().await;
    for node in &cluster.nodes {
        node.ask("chain_create", json!([{"name": "a"}])).await;
        let mut writers = Vec::new();
        for node in cluster.nodes.iter().cycle().take(9) {
            let mut chain = at(node.rpc, "/chain/a").await;
            chain.ask("evm_mine", json!([])).await;
            writers.push(tokio::spawn(async move {
                loop {
                    if let Err(error) = chain.call("evm_mine", json!([])).await {
                        break error.to_string();
                    }
                }
            }));
        }
        node.ask("chain_delete", json!(["a"])).await;
        for error in futures::future::try_join_all(writers).await.unwrap() {
            assert!(!error.contains("may still happen"), "{error}");
        }
    }
}

#[tokio::test]
async fn the_terminal_repeats_no_copied_transaction() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 1, &[]).await;
    deploy(&mut node.nodes[0]).await;
    let block = node
        .ask("eth_getBlockByNumber", json!(["0x1", false]))
        .await;
    node.ask("chain_create", json!([{"name": "copy", "from": "main"}]))
        .await;
    let own = deploy(&mut at_port(node.port, "/chain/copy").await).await;
    let copied = block["transactions"][0].as_str().unwrap();
    for text in [copied, own.as_str().unwrap()] {
        assert!(
            eventually(async || node.program.printed().to_lowercase().contains(text)).await,
            "{text}"
        );
    }
    let printed = node.stop().await;
    assert_eq!(printed.matches(copied).count(), 1, "{printed}");
}

#[tokio::test]
async fn the_command_of_a_pinned_fork_starts_again_after_a_refresh() {
    let dir = tempfile::tempdir().unwrap();
    let mut network = Network::start(dir.path(), &[]).await;
    let url = format!("--fork-url={}@{HEIGHT}", network.url);
    network.move_on().await;
    for _ in 0..2 {
        let mut node = Running::start(dir.path(), 1, &[&url, "--fork-facts=facts.json"]).await;
        assert_eq!(slot(&mut node.nodes[0], &json!(STORE), 1).await, stored(1));
        node.ask("anvil_reset", json!([{"forking": {}, "keepChanges": true}]))
            .await;
        assert!(node.stop().await.contains("was not updated"));
    }
}
