//! Tests `praline fork refresh`: a fork moves to a newer block, and keeps its changes.

use super::{at, at_port, deploy, height, refusal, slot, storing};
use crate::harness::{
    Cluster, Options, Running, assert_refused,
    network::{DEV, FUNDED, HEIGHT, Network, STORE, stored, word},
    quantity, run,
};
use serde_json::{Value, json};

/// The network's newest block after [`Network::move_on`].
const LATER: u64 = HEIGHT + 61;

#[tokio::test]
async fn changes_stay_and_all_other_values_follow_the_network() {
    let dir = tempfile::tempdir().unwrap();
    let (mut network, store) = (Network::start(dir.path(), &[]).await, json!(STORE));
    let (fork, networks) = (
        format!("--fork-url={}", network.url),
        format!("--networks=net={}", network.url),
    );
    let flags = [&*fork, &networks, "--data-dir=data", "--keep-history=3"];
    let mut node = Running::start(dir.path(), 1, &flags).await;
    node.ask(
        "chain_create",
        json!([{"name": "named", "fork": {"network": "net"}, "chainId": 5}]),
    )
    .await;
    node.ask("branch_create", json!([{"name": "b"}])).await;
    let (paths, mut made) = (["/branch/b", "/", "/chain/named"], Vec::new());
    for path in paths {
        let mut chain = at_port(node.port, path).await;
        let contract = deploy(&mut chain).await;
        for (contract, slot, value) in [
            (&contract, 1, 7),
            (&store, 1, 101),
            (&store, 2, 0),
            (&store, 3, 9),
            (&store, 50, 4),
        ] {
            chain
                .ask("eth_sendTransaction", storing(contract, slot, value))
                .await;
        }
        assert_eq!(slot(&mut chain, &store, 4).await, stored(4));
        chain
            .ask("anvil_mockCall", json!([FUNDED, "0x01", word(6)]))
            .await;
        chain.ask("anvil_impersonateAccount", json!([FUNDED])).await;
        chain.ask("evm_increaseTime", json!([1_000_000])).await;
        chain.ask("evm_mine", json!([])).await;
        let time = quantity(
            &chain
                .ask("eth_getBlockByNumber", json!(["latest", false]))
                .await["timestamp"],
        );
        made.push((contract, time, chain.ask("evm_snapshot", json!([])).await));
    }
    let port = node.port;
    let refresh = async |path: &str, flags: &[&str]| {
        run(
            dir.path(),
            [
                &[
                    "fork",
                    "refresh",
                    &format!("--url=http://127.0.0.1:{port}{path}"),
                ],
                flags,
            ]
            .concat(),
        )
        .await
    };
    assert_refused(&refresh("/", &[]).await, 1, &["not newer"]);
    assert_refused(
        &refresh("/", &["--block=newest"]).await,
        2,
        &["is not a block"],
    );
    assert_refused(&refresh("/", &["--block", "-1"]).await, 1, &["not newer"]);
    network.move_on().await;
    assert_refused(
        &refresh("/", &["--block=9999"]).await,
        1,
        &["nothing was changed"],
    );
    for path in paths {
        let dry: Value =
            serde_json::from_str(&refresh(path, &["--dry-run", "--json"]).await.stdout).unwrap();
        let conflict = |slot, kept| json!({"address": STORE, "field": "storage", "slot": word(slot), "before": stored(slot), "network": word(9), "kept": word(kept)});
        assert_eq!(
            (&dry["conflicts"], &dry["droppedBlocks"]),
            (&json!([conflict(1, 101), conflict(2, 0)]), &json!(7)),
            "{dry}"
        );
        assert_eq!(
            height(&mut at_port(port, path).await).await,
            u128::from(HEIGHT) + 7
        );
        let moved = refresh(path, &[]).await;
        for text in [
            &format!("from block {HEIGHT} to block {LATER}"),
            "blocks 6 to 12",
            "slot 0x1  0x3e9   0x9      0x65",
        ] {
            assert!(
                moved.stdout.contains(text),
                "{}{}",
                moved.stdout,
                moved.stderr
            );
        }
    }
    let check = async |port, path, (contract, time, snapshot): &(Value, u128, Value)| {
        let mut chain = at_port(port, path).await;
        for (contract, index, value) in [
            (contract, 1, 7),
            (&store, 1, 101),
            (&store, 2, 0),
            (&store, 3, 9),
            (&store, 4, 9),
            (&store, 5, 9),
            (&store, 50, 4),
        ] {
            assert_eq!(
                slot(&mut chain, contract, index).await,
                word(value),
                "{path}: slot {index}"
            );
        }
        assert_eq!(
            chain
                .ask("eth_call", json!([{"to": FUNDED, "data": "0x01"}]))
                .await,
            word(6)
        );
        assert_eq!(
            chain.ask("eth_getTransactionCount", json!([DEV[0]])).await,
            "0x6"
        );
        assert_eq!(chain.ask("evm_revert", json!([snapshot])).await, false);
        chain.ask("evm_mine", json!([])).await;
        let newest = chain
            .ask("eth_getBlockByNumber", json!(["latest", false]))
            .await;
        assert!(
            quantity(&newest["timestamp"]) >= *time && quantity(&newest["number"]) > LATER.into()
        );
    };
    check(port, paths[0], &made[0]).await;
    node.kill().await;
    let mut node = Running::start(dir.path(), 1, &flags).await;
    for index in [1, 2] {
        check(node.port, paths[index], &made[index]).await;
    }
    assert_eq!(
        at_port(node.port, paths[2])
            .await
            .ask("eth_chainId", json!([]))
            .await,
        "0x5"
    );

    // The changes are changes of the new block, too: for a copy, and for the next move.
    node.ask("chain_create", json!([{"name": "copy", "from": "named"}]))
        .await;
    network.move_on().await;
    for path in ["/", "/chain/copy"] {
        let report = at_port(node.port, path)
            .await
            .ask("anvil_reset", json!([{"forking": {}, "keepChanges": true}]))
            .await;
        assert_eq!(
            (&report["conflicts"], &report["toBlock"]),
            (&json!([]), &json!(LATER + 61))
        );
        check(node.port, path, &made[1]).await;
    }
    node.ask("chain_create", json!([{"name": "plain"}])).await;
    assert!(
        refusal(
            &mut at_port(node.port, "/chain/plain").await,
            "anvil_reset",
            json!([{"keepChanges": true}])
        )
        .await
        .contains("not a fork")
    );
    assert!(
        refusal(
            &mut node.nodes[0],
            "anvil_reset",
            json!([{"forking": {"keepChanges": true}}])
        )
        .await
        .contains("beside")
    );
    node.stop().await;
    let verified = run(dir.path(), ["verify", "data/node1"]).await;
    assert!(verified.status.success(), "{}", verified.stderr);
}

#[tokio::test]
async fn a_fork_whose_network_has_pruned_its_block_moves_although_the_leader_dies() {
    let mut cluster = Cluster::start(&Options::default()).await;
    let mut network = Network::start(cluster.dir(), &["--keep-history=16"]).await;
    for node in &cluster.nodes {
        node.ask("anvil_setRpcUrl", json!([network.url])).await;
    }
    cluster.nodes[0]
        .ask("anvil_reset", json!([{"forking": {}}]))
        .await;
    let contract = deploy(&mut at(cluster.nodes[0].rpc, "/").await).await;
    for (round, delay_ms) in (1..).zip([0, 5, 15, 40]) {
        let (leader, mut chain) = (
            cluster.leader().await,
            at(cluster.nodes[cluster.follower().await].rpc, "/").await,
        );
        chain
            .ask("eth_sendTransaction", storing(&contract, round, round))
            .await;
        network.move_on().await;
        if round == 1 {
            let mut fresh = 0x1000;
            let is_dead = crate::harness::eventually(async || {
                fresh += 1;
                let read = chain
                    .call("eth_getBalance", json!([format!("{fresh:#042x}")]))
                    .await;
                read.is_err_and(|error| error.to_string().contains("praline fork refresh"))
            });
            assert!(is_dead.await);
        }
        let kill = async {
            tokio::time::sleep(std::time::Duration::from_millis(delay_ms)).await;
            cluster.nodes[leader].kill().await;
        };
        let (moved, ()) = tokio::join!(
            chain.call("anvil_reset", json!([{"keepChanges": true}])),
            kill
        );
        assert_eq!(moved.unwrap()["toBlock"], HEIGHT + 61 * round);
        cluster.nodes[leader].restart().await;
        cluster.agree().await;
        let mut restarted = at(cluster.nodes[leader].rpc, "/").await;
        for written in 1..=round {
            assert_eq!(
                slot(&mut restarted, &contract, written).await,
                word(written)
            );
        }
        assert_eq!(slot(&mut restarted, &json!(STORE), round).await, word(9));
        restarted.ask("anvil_setRpcUrl", json!([network.url])).await;
    }
}

#[tokio::test]
async fn a_nonce_that_both_sides_have_raised_is_the_higher_one() {
    let dir = tempfile::tempdir().unwrap();
    let network = Running::start(dir.path(), 1, &[]).await;
    let fork = format!("--fork-url=http://127.0.0.1:{}", network.port);
    let node = Running::start(dir.path(), 1, &[&fork]).await;
    let (mut own, mut other) = (
        at_port(node.port, "/").await,
        at_port(network.port, "/").await,
    );
    deploy(&mut own).await;
    for _ in 0..2 {
        deploy(&mut other).await;
    }
    let report = own
        .ask("anvil_reset", json!([{"forking": {}, "keepChanges": true}]))
        .await;
    let nonce = json!({"address": DEV[0].to_lowercase(), "field": "nonce", "slot": null, "before": "0x0", "network": "0x2", "kept": "0x2"});
    assert_eq!(report["conflicts"], json!([nonce]));
    assert_eq!(deploy(&mut own).await, deploy(&mut other).await);
    network.kill().await;
}

#[tokio::test]
async fn number_and_time_go_on_and_the_report_names_what_contracts_will_notice() {
    let dir = tempfile::tempdir().unwrap();
    let genesis = json!({"gasLimit": "0x1c9c380", "difficulty": "0x0", "alloc": {DEV[0]: {"balance": "0xffffffffffffffff"}}, "config": {
        "chainId": 31337, "homesteadBlock": 0, "eip150Block": 0, "eip155Block": 0, "eip158Block": 0, "byzantiumBlock": 0,
        "constantinopleBlock": 0, "petersburgBlock": 0, "istanbulBlock": 0, "berlinBlock": 0, "londonBlock": 0,
        "terminalTotalDifficulty": 0, "shanghaiTime": 0, "cancunTime": 1,
    }});
    std::fs::write(dir.path().join("genesis.json"), genesis.to_string()).unwrap();
    let mut network = Running::start(dir.path(), 1, &["--genesis=genesis.json"]).await;
    let fork = format!("--fork-url=http://127.0.0.1:{}", network.port);
    let flags = [&*fork, "--data-dir=data"];
    let mut node = Running::start(dir.path(), 1, &flags).await;
    network
        .ask("evm_setBlockGasLimit", json!([60_000_000]))
        .await;
    let contract = deploy(&mut node.nodes[0]).await;
    assert_eq!(deploy(&mut network.nodes[0]).await, contract);
    node.ask("anvil_mine", json!([98])).await;
    node.ask("evm_mine", json!([4_000_000_000_u64])).await;
    let url = format!("--url=http://127.0.0.1:{}", node.port);
    for words in [
        &["fork", "refresh", &url, "--dry-run"][..],
        &["fork", "refresh", &url],
    ] {
        let report = run(dir.path(), words.to_vec()).await.stdout;
        for text in [
            "99 empty blocks",
            "from shanghai to cancun",
            "from 30000000 to 60000000",
            &format!("deployed {}", contract.as_str().unwrap()),
        ] {
            assert!(report.contains(text), "{report}");
        }
    }
    node.kill().await;
    let mut node = Running::start(dir.path(), 1, &flags).await;
    let head = node
        .ask("eth_getBlockByNumber", json!(["latest", false]))
        .await;
    assert_eq!(
        ["number", "timestamp", "gasLimit"].map(|field| quantity(&head[field])),
        [100, 4_000_000_000, 60_000_000]
    );
    node.ask("eth_sendTransaction", storing(&contract, 1, 7))
        .await;
    assert_eq!(slot(&mut node.nodes[0], &contract, 1).await, word(7));
    node.stop().await;
    let verified = run(dir.path(), ["verify", "data/node1"]).await;
    assert!(verified.status.success(), "{}", verified.stderr);
}
