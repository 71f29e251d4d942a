//! Tests baselines: what one call covers, what is refused, and what they survive.

mod together;

use super::{at, at_port, deploy, height, refusal, slot, storing};
use crate::harness::{
    Cluster, Connection, Node, Options, Running, assert_refused,
    chains::{backup, twin},
    eventually,
    network::{DEV, FUNDED, HEIGHT, Network, STORE, stored, word},
    run,
};
use serde_json::{Value, json};

const STRANGER: &str = "0x5151515151515151515151515151515151515151";
const PATHS: [&str; 2] = ["/", "/chain/7"];

async fn ask(chain: &mut Connection, method: &str) -> Value {
    chain.ask(method, json!([])).await
}

#[tokio::test]
async fn one_call_covers_the_configured_chains_that_the_caller_reaches() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 3, &["--chains=7,8", "--anonymous=cheat"]).await;
    node.ask("chain_create", json!([{"name": "mine"}])).await;
    let mut chains = Vec::new();
    for path in ["/", "/chain/7", "/chain/8", "/chain/mine"] {
        chains.push(at_port(node.port + 1, path).await);
    }
    let mine_and_restore = async |chains: &mut [Connection], at: &mut Connection| {
        for chain in chains.iter_mut() {
            ask(chain, "evm_mine").await;
        }
        let names = ask(at, "baseline_restore").await;
        let mut heights = Vec::new();
        for chain in chains {
            heights.push(height(chain).await);
        }
        json!([names, heights])
    };
    let mut main = at_port(node.port + 2, "/").await;
    let mut eight = at_port(node.port, "/chain/8").await;

    // A chain's own baseline stops the call before anything has changed.
    assert_eq!(ask(&mut eight, "baseline_save").await, json!(["8"]));
    let refused = refusal(&mut main, "baseline_save", json!([])).await;
    assert!(
        refused.contains("replace") && refused.contains("`8`"),
        "{refused}"
    );
    assert_eq!(ask(&mut chains[1], "baseline_get").await, Value::Null);
    let refused = refusal(&mut main, "baseline_restore", json!([])).await;
    assert!(refused.contains("has no baseline"), "{refused}");

    let all = json!(["main", "7", "8"]);
    let replace = json!([{"replace": true}]);
    assert_eq!(main.ask("baseline_save", replace).await, all);
    assert!(
        refusal(&mut main, "baseline_save", json!([]))
            .await
            .contains("already has")
    );
    assert_eq!(
        mine_and_restore(&mut chains, &mut main).await,
        json!([all, [0, 0, 0, 1]])
    );
    assert_eq!(
        mine_and_restore(&mut chains, &mut eight).await,
        json!([["8"], [1, 1, 0, 2]])
    );

    let url = format!("--url=http://127.0.0.1:{}", node.port);
    let create = [
        "token",
        "create",
        "ci",
        "--role=cheat",
        "--only=7,mine",
        &url,
    ];
    let token = run(dir.path(), create).await.stdout;
    let mut limited = at_port(node.port, &format!("/t/{}", token.trim())).await;
    assert_eq!(
        mine_and_restore(&mut chains, &mut limited).await,
        json!([["7"], [2, 0, 1, 3]])
    );

    let outside = &mut at_port(node.port, &format!("/t/{}/chain/8", token.trim())).await;
    assert!(outside.call("baseline_drop", json!([])).await.is_err());

    ask(&mut chains[1], "baseline_drop").await;
    assert_eq!(
        ask(&mut main, "baseline_restore").await,
        json!(["main", "8"])
    );

    let printed = async |args: &[&str]| run(dir.path(), [args, &[&url]].concat()).await.stdout;
    let restored = run(dir.path(), ["baseline", "restore", &url]).await;
    assert!(
        restored.stderr.contains("`7` has no baseline"),
        "{}",
        restored.stderr
    );
    let shown = printed(&["baseline", "show"]).await;
    let lines: Vec<_> = shown
        .lines()
        .filter_map(|line| line.split(',').next())
        .collect();
    assert_eq!(lines, ["main: block 0", "7: no baseline", "8: block 0"]);
    assert!(
        printed(&["status"])
            .await
            .contains("baseline: block 0, saved at 20")
    );
    let dropped = printed(&["baseline", "drop"]).await;
    let expected = "Dropped the baseline of main, 8 at http://127.0.0.1:";
    assert!(dropped.starts_with(expected), "{dropped}");
    assert_eq!(ask(&mut main, "baseline_drop").await, json!([]));
    assert_refused(
        &run(dir.path(), ["baseline", "show", &url]).await,
        1,
        &["no baseline"],
    );
}

#[tokio::test]
async fn a_call_with_a_key_happens_once() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 3, &["--chains=7"]).await;
    for method in ["baseline_save", "baseline_restore"] {
        for port in [node.port, node.port + 1] {
            let mut keyed = at_port(port, "/").await.with_header("Idempotency-Key: one");
            assert_eq!(ask(&mut keyed, method).await, json!(["main", "7"]));
            node.ask("evm_mine", json!([])).await;
        }
        let main = &mut at_port(node.port, "/").await;
        assert_eq!(height(main).await, 2, "{method}");
    }
}

#[tokio::test]
async fn nothing_else_removes_the_baseline_of_a_fork() {
    let dir = tempfile::tempdir().unwrap();
    let mut network = Network::start(dir.path(), &[]).await;
    let fork = format!("--fork-url={}", network.url);
    let node = Running::start(dir.path(), 1, &[&fork]).await;
    let chain = &mut at_port(node.port, "/").await;
    let store = json!(STORE);
    let older = ask(chain, "evm_snapshot").await;
    chain
        .ask("eth_sendTransaction", storing(&store, 1, 7))
        .await;
    let dump = ask(chain, "anvil_dumpState").await;
    let instance = ask(chain, "anvil_metadata").await["instanceId"].take();
    ask(chain, "baseline_save").await;
    let saved = ask(chain, "baseline_get").await;

    network.move_on().await;
    let filter = chain.ask("eth_newFilter", json!([{}])).await;
    chain
        .ask("eth_sendTransaction", storing(&store, 2, 8))
        .await;
    for (method, params) in [
        ("anvil_reset", json!([])),
        ("hardhat_reset", json!([{"forking": {}}])),
        ("anvil_reset", json!([{"keepChanges": true}])),
        ("evm_revert", json!([older])),
        ("anvil_rollback", json!([2])),
        ("anvil_reorg", json!([2])),
        ("debug_setHead", json!([HEIGHT])),
        ("anvil_loadState", json!([dump])),
    ] {
        let refused = refusal(chain, method, params).await;
        let has_advice = refused.contains("baseline_restore") && refused.contains("baseline_drop");
        assert!(has_advice, "{method}: {refused}");
        assert_eq!(ask(chain, "baseline_get").await, saved, "{method}");
    }
    let changes = chain.ask("eth_getFilterChanges", json!([filter])).await;
    assert_eq!(changes[0]["removed"], false);

    ask(chain, "baseline_restore").await;
    let changes = chain.ask("eth_getFilterChanges", json!([filter])).await;
    assert_eq!(changes[0]["removed"], true);
    assert_eq!(slot(chain, &store, 1).await, word(7));
    assert_eq!(slot(chain, &store, 2).await, stored(2));
    assert_eq!(ask(chain, "anvil_metadata").await["instanceId"], instance);

    chain.ask("branch_create", json!([{"name": "b"}])).await;
    chain
        .ask("chain_create", json!([{"name": "c", "from": "main"}]))
        .await;
    for path in ["/branch/b", "/chain/c"] {
        let copy = &mut at_port(node.port, path).await;
        assert_eq!(ask(copy, "baseline_get").await, Value::Null, "{path}");
        ask(copy, "baseline_save").await;
        copy.ask("eth_sendTransaction", storing(&store, 1, 9)).await;
        ask(copy, "baseline_restore").await;
        assert_eq!(slot(copy, &store, 1).await, word(7), "{path}");
    }
    assert!(
        refusal(chain, "branch_reset", json!(["b"]))
            .await
            .contains("baseline_drop")
    );

    ask(chain, "baseline_drop").await;
    assert_eq!(chain.ask("evm_revert", json!([older])).await, true);
}

#[tokio::test]
async fn hardhat_reset_respects_it_whichever_node_is_imitated() {
    for flags in [&[][..], &["--like=hardhat"], &["--like=anvil"]] {
        let dir = tempfile::tempdir().unwrap();
        let node = Running::start(dir.path(), 1, flags).await;
        let chain = &mut at_port(node.port, "/").await;
        ask(chain, "evm_mine").await;
        ask(chain, "baseline_save").await;
        for params in [json!([]), json!([{}]), json!([{"forking": {}}])] {
            let refused = refusal(chain, "hardhat_reset", params).await;
            assert!(refused.contains("baseline_drop"), "{flags:?}: {refused}");
        }
        assert_eq!(ask(chain, "baseline_get").await["blockNumber"], 1);
        assert_eq!(height(chain).await, 1);
    }
}

#[tokio::test]
async fn a_chain_that_only_a_dump_keeps_saves_none() {
    let dir = tempfile::tempdir().unwrap();
    let node = Running::start(dir.path(), 1, &["--state=chain.json"]).await;
    let refused = refusal(
        &mut at_port(node.port, "/").await,
        "baseline_save",
        json!([]),
    )
    .await;
    assert!(refused.contains("--data-dir"), "{refused}");
}

/// Returns what a restore must bring back at a node, for both chains.
async fn seen(node: &Node, contract: &Value) -> Value {
    node.call_until_leader("eth_blockNumber", json!([])).await;
    let mut seen = Vec::new();
    for path in PATHS {
        let chain = &mut at(node.rpc, path).await;
        let head = chain
            .ask("eth_getBlockByNumber", json!(["latest", false]))
            .await;
        let next = chain
            .ask("eth_getBlockByNumber", json!(["pending", false]))
            .await;
        seen.extend([&head["hash"], &next["gasLimit"], &next["miner"]].map(Value::clone));
        for address in [&json!(DEV[0]), &json!(STRANGER), contract] {
            let proof = json!([address, [word(1), word(2)], "latest"]);
            seen.push(chain.ask("eth_getProof", proof).await);
        }
        for method in [
            "eth_chainId",
            "eth_accounts",
            "anvil_getAutomine",
            "txpool_status",
        ] {
            seen.push(ask(chain, method).await);
        }
    }
    seen.into()
}

/// Does what a test does that crashes before it has cleaned up.
async fn spoil(node: &Node, contract: &Value, round: u64) {
    for path in PATHS {
        let chain = &mut at(node.rpc, path).await;
        for slot in 1..=2 {
            chain
                .ask("eth_sendTransaction", storing(contract, slot, round + 10))
                .await;
        }
        for (method, params) in [
            ("evm_snapshot", json!([])),
            ("anvil_mine", json!([round % 9 + 1])),
            ("anvil_setBalance", json!([STRANGER, "0x77"])),
            ("hardhat_impersonateAccount", json!([STRANGER])),
            ("anvil_setCoinbase", json!([STRANGER])),
            ("evm_setBlockGasLimit", json!([9_000_000])),
            ("evm_setAutomine", json!([false])),
            ("eth_sendTransaction", storing(contract, 1, 5)),
            ("anvil_setChainId", json!([round + 100])),
        ] {
            chain.ask(method, params).await;
        }
    }
}

#[tokio::test]
async fn each_restore_gives_the_saved_chains_after_kills_pruning_a_new_member_and_a_backup() {
    let rounds = std::env::var("PRALINE_BASELINE_ROUNDS").map_or(6, |text| text.parse().unwrap());
    let mut cluster = Cluster::start(&Options {
        cluster: "chains = ['7']",
        storage: "keep_history = 3\nsnapshot_interval_entries = 100",
        ..Options::default()
    })
    .await;
    let mut contract = Value::Null;
    for path in PATHS {
        assert!(
            eventually(
                async || super::status(&mut at(cluster.nodes[0].rpc, path).await).await == 200
            )
            .await
        );
        let chain = &mut at(cluster.nodes[0].rpc, path).await;
        contract = deploy(chain).await;
        chain
            .ask("eth_sendTransaction", storing(&contract, 1, 1))
            .await;
    }
    cluster.nodes[1].ask("baseline_save", json!([])).await;
    let saved = seen(&cluster.nodes[0], &contract).await;

    for round in 0..rounds {
        let killed = usize::try_from(round % 3).unwrap();
        let asked = (killed + 1) % 3;
        spoil(&cluster.nodes[asked], &contract, round).await;
        cluster.nodes[killed].kill().await;
        cluster.nodes[asked]
            .call_until_leader("baseline_restore", json!([]))
            .await;
        cluster.nodes[killed].restart().await;
        for node in &cluster.nodes {
            assert_eq!(
                seen(node, &contract).await,
                saved,
                "round {round} at {}",
                node.name
            );
        }
    }

    spoil(&cluster.nodes[0], &contract, 8).await;
    let is_pruned = async || {
        cluster.nodes[0].ask("cluster_status", json!([])).await["firstBlock"].as_u64() > Some(2)
    };
    assert!(eventually(is_pruned).await);
    let made = backup(&cluster, 0, cluster.dir(), "b").await;
    assert!(made.status.success(), "{}", made.stderr);
    let added = cluster.add("node4", 0).await;
    cluster.nodes[added].restart().await;
    cluster.nodes[added]
        .call_until_leader("baseline_restore", json!([]))
        .await;
    assert_eq!(seen(&cluster.nodes[added], &contract).await, saved);

    let restored = twin();
    restored.edit_config(|text| text.replace("[cluster]", "[cluster]\nchains = ['7']"));
    let file = cluster.dir().join("b").display().to_string();
    let ended = run(restored.dir(), ["restore", &file, "--config=cluster.toml"]).await;
    assert!(ended.status.success(), "{}", ended.stderr);
    let restored = restored.started().await;
    restored.until_settings_are_logged().await;
    restored.nodes[1].ask("baseline_restore", json!([])).await;
    assert_eq!(seen(&restored.nodes[2], &contract).await, saved);
}

#[tokio::test]
async fn a_restore_keeps_the_accounts_and_settings_that_a_later_start_has_added() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--data-dir=data", "--chains=7"];
    let mut node = Running::start(dir.path(), 3, &flags).await;
    node.ask("baseline_save", json!([])).await;
    node.kill().await;

    let funded = format!("--fund-accounts={FUNDED}:5");
    let more = ["--accounts=11", "--gas-limit=9000000", &funded];
    let mut node = Running::start(dir.path(), 3, &[&flags[..], &more].concat()).await;
    node.ask("baseline_restore", json!([])).await;
    for path in PATHS {
        let chain = &mut at_port(node.port + 1, path).await;
        let added = ask(chain, "eth_accounts").await[10].take();
        let payment = json!([{"from": added, "to": FUNDED, "value": "0x1"}]);
        chain.ask("eth_sendTransaction", payment).await;
        let balance = chain.ask("eth_getBalance", json!([FUNDED, "latest"])).await;
        assert_eq!(balance, "0x4563918244f40001", "{path}");
    }
    let head = node
        .ask("eth_getBlockByNumber", json!(["latest", false]))
        .await;
    assert_eq!(head["gasLimit"], "0x895440");
}
