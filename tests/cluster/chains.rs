//! Tests named chains through their URLs: `--chains`, `chain_*`, sets of branches, and tokens for some chains.

// Each test is one long scenario.
#![allow(clippy::too_many_lines)]

mod baselines;
mod budgets;
mod durability;
mod foreign_ids;
mod guarantees;
mod readiness;
mod refresh;
pub(crate) mod settings;
mod storage;
mod typos;
mod upkeep;

use crate::harness::{
    CallError, Cluster, Connection, Running, assert_refused, eventually,
    network::{DEV, FUNDED, HEIGHT, Network, STORE, stored, word},
    quantity, run,
};
use serde_json::{Value, json};
use std::{fs, net::SocketAddr};

/// The init code of a contract that stores the second word of its input at the slot in the first one, and logs.
const CREATION: &str = "0x6c6020356000355560006000a000600052600d6013f3";

async fn at(node: SocketAddr, path: &str) -> Connection {
    Connection::open(node).await.unwrap().at(path.to_owned())
}

async fn at_port(port: u16, path: &str) -> Connection {
    at(SocketAddr::from(([127, 0, 0, 1], port)), path).await
}

fn path_of(url: &Value) -> String {
    format!("/{}", url.as_str().unwrap().splitn(4, '/').nth(3).unwrap())
}

async fn height(chain: &mut Connection) -> u128 {
    quantity(&chain.ask("eth_blockNumber", json!([])).await)
}

async fn refusal(chain: &mut Connection, method: &str, params: Value) -> String {
    chain.call(method, params).await.unwrap_err().to_string()
}

async fn status(chain: &mut Connection) -> u16 {
    match chain.call("eth_chainId", json!([])).await {
        Ok(_) => 200,
        Err(CallError::Status(status)) => status,
        Err(error) => panic!("{error}"),
    }
}

async fn deploy(chain: &mut Connection) -> Value {
    let hash = chain
        .ask(
            "eth_sendTransaction",
            json!([{"from": DEV[0], "data": CREATION}]),
        )
        .await;
    chain.ask("eth_getTransactionReceipt", json!([hash])).await["contractAddress"].take()
}

fn storing(contract: &Value, slot: u64, value: u64) -> Value {
    json!([{"from": DEV[0], "to": contract, "gas": "0x20000", "data": format!("{}{}", word(slot), &word(value)[2..])}])
}

async fn slot(chain: &mut Connection, contract: &Value, slot: u64) -> Value {
    chain
        .ask("eth_getStorageAt", json!([contract, word(slot), "latest"]))
        .await
}

#[tokio::test]
async fn the_flag_makes_forks_and_empty_chains_that_continue_after_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    fs::write(
        dir.path().join("foundry.toml"),
        format!(
            "[rpc_endpoints]\nbase = \"{}\"\nlocked = \"${{NO_SUCH_KEY}}\"",
            network.url
        ),
    )
    .unwrap();
    let networks = format!("--networks=old={}", network.url);
    let flags = ["--chains=base,old@2,31338", &networks, "--data-dir=data"];
    for round in 0..2 {
        let node = Running::start(dir.path(), 3, &flags).await;
        for (name, id, first) in [
            ("base", 31_337_777, HEIGHT),
            ("old", 31_337_777, 2),
            ("31338", 31_338, 0),
        ] {
            let path = format!("/chain/{name}");
            let mut chain = at_port(node.port + 1, &path).await;
            assert_eq!(quantity(&chain.ask("eth_chainId", json!([])).await), id);
            chain.ask("evm_mine", json!([])).await;
            assert_eq!(
                height(&mut at_port(node.port + 2, &path).await).await,
                u128::from(first) + round + 1
            );
            assert!(
                refusal(&mut chain, "chain_delete", json!([name]))
                    .await
                    .contains("is in the config")
            );
        }
        let (mut main, mut base) = (
            at_port(node.port, "/").await,
            at_port(node.port, "/chain/base/").await,
        );
        assert_eq!(
            (
                height(&mut main).await,
                slot(&mut base, &json!(STORE), 1).await
            ),
            (0, json!(stored(1)))
        );
        for path in [
            "/chain/other",
            "/chain/",
            "/chain",
            "/chain/main",
            "/chain/base/branch/none",
            "/chain/other/branch/a",
        ] {
            assert_eq!(
                status(&mut at_port(node.port, path).await).await,
                404,
                "{path}"
            );
        }
        let host = network.url.trim_start_matches("http://");
        let shown = [
            base.ask("anvil_nodeInfo", json!([])).await.to_string(),
            main.ask("chain_list", json!([])).await.to_string(),
            refusal(
                &mut base,
                "anvil_reset",
                json!([{"forking": {"blockNumber": 99_999}}]),
            )
            .await,
            refusal(&mut base, "anvil_setRpcUrl", json!(["http://127.0.0.1:1"])).await,
            refusal(
                &mut main,
                "chain_create",
                json!([{"name": "x", "fork": {"network": network.url}}]),
            )
            .await,
        ];
        assert!(shown.iter().all(|text| !text.contains(host)), "{shown:?}");
        assert!(
            shown[4].contains("Known networks: base, old"),
            "{}",
            shown[4]
        );
        let url = format!("--url=http://127.0.0.1:{}", node.port);
        let created = run(
            dir.path(),
            ["chain", "create", "pr", "--fork", "base", "--env", &url],
        )
        .await;
        assert!(
            created.stdout.ends_with("/chain/pr\nCHAIN_ID=31337777\n"),
            "{}",
            created.stderr
        );
        let refreshed = run(
            dir.path(),
            ["fork", "refresh", &format!("{url}/chain/none")],
        )
        .await;
        assert_refused(&refreshed, 1, &["there is no chain `none`"]);
        let printed = node.stop().await;
        assert!(
            printed.contains("/chain/old    id 31337777, a fork of old at block 2"),
            "{printed}"
        );
    }
    let start = async |chains| run(dir.path(), ["--nodes=1", "--port=0", "--chains", chains]).await;
    assert_refused(&start("locked").await, 2, &["NO_SUCH_KEY"]);
    assert_refused(&start("bse").await, 1, &["no network `bse`", "base"]);
    assert_refused(&start("base@1,base@2").await, 2, &["listed twice"]);
    assert_refused(&start("a/b").await, 2, &["letters"]);
}

#[tokio::test]
async fn a_chain_is_created_copied_and_deleted_at_any_node() {
    let cluster = Cluster::three().await;
    let [first, second, third] = [0, 1, 2].map(|node| cluster.nodes[node].rpc);
    let mut main = at(first, "/").await;
    let options = json!([{"name": "a", "chainId": 5, "hardfork": "amsterdam"}]);
    let creations = cluster
        .nodes
        .iter()
        .map(|node| node.ask("chain_create", options.clone()));
    assert!(
        futures::future::join_all(creations)
            .await
            .iter()
            .all(|created| created["chainId"] == 5)
    );
    assert!(
        refusal(&mut main, "chain_create", json!([{"name": "a"}]))
            .await
            .contains("other settings")
    );

    let mut chain = at(second, "/chain/a").await;
    let filter = chain.ask("eth_newFilter", json!([{}])).await;
    let contract = deploy(&mut chain).await;
    chain
        .ask("eth_sendTransaction", storing(&contract, 1, 7))
        .await;
    let mut other = at(third, "/chain/a").await;
    assert_eq!(
        other.ask("eth_getFilterChanges", json!([filter])).await[0]["address"],
        contract
    );
    assert!(
        refusal(&mut main, "eth_getFilterChanges", json!([filter]))
            .await
            .contains("not found")
    );
    assert_eq!(
        other.ask("anvil_nodeInfo", json!([])).await["hardFork"]
            .as_str()
            .map(str::to_lowercase)
            .unwrap(),
        "amsterdam"
    );
    let snapshot = chain.ask("evm_snapshot", json!([])).await;
    chain
        .ask("eth_sendTransaction", storing(&contract, 1, 8))
        .await;
    other.ask("evm_revert", json!([snapshot])).await;

    // A branch and a chaos URL of one node are reached at another.
    for (method, name) in [
        ("branch_create", "/chain/a/branch/x"),
        ("chaos_create", "/chain/a/chaos/x"),
    ] {
        assert_eq!(
            path_of(&chain.ask(method, json!([{"name": "x"}])).await["url"]),
            name
        );
        assert_eq!(
            slot(&mut at(third, name).await, &contract, 1).await,
            word(7)
        );
    }
    assert_eq!(status(&mut at(second, "/branch/x").await).await, 404);
    at(first, "/chain/a/branch/x")
        .await
        .ask("eth_sendTransaction", storing(&contract, 1, 9))
        .await;
    for (from, name, value, head) in [("a", "b", 7, 2), ("a/branch/x", "c", 9, 3)] {
        for node in [third, first] {
            at(node, "/")
                .await
                .ask(
                    "chain_create",
                    json!([{"name": name, "from": from, "ttl": 0}]),
                )
                .await;
        }
        let mut copy = at(first, &format!("/chain/{name}")).await;
        assert_eq!(
            (slot(&mut copy, &contract, 1).await, height(&mut copy).await),
            (json!(word(value)), head)
        );
        assert_eq!(copy.ask("eth_chainId", json!([])).await, "0x5");
        copy.ask("eth_sendTransaction", storing(&contract, 2, 1))
            .await;
    }
    let listed = main.ask("chain_list", json!([])).await;
    assert_eq!(
        listed
            .as_array()
            .unwrap()
            .iter()
            .map(|chain| (
                chain["name"].as_str().unwrap(),
                chain["expiresAt"].is_null()
            ))
            .collect::<Vec<_>>(),
        [("a", true), ("b", true), ("c", true)]
    );

    for existed in [true, false] {
        assert_eq!(main.ask("chain_delete", json!(["a"])).await, existed);
    }
    assert_eq!(
        (
            status(&mut other).await,
            status(&mut at(second, "/chain/a/branch/x").await).await
        ),
        (404, 404)
    );
    main.ask("chain_create", options).await;
    assert_eq!((height(&mut other).await, height(&mut main).await), (0, 0));
}

#[tokio::test]
async fn a_set_of_branches_is_made_moved_reset_and_deleted_as_one() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let mut node = Running::start(
        dir.path(),
        1,
        &[
            "--chains=base,7",
            &format!("--networks=base={}", network.url),
        ],
    )
    .await;
    let set = node
        .ask("branch_create", json!([{"name": "t", "chains": true}]))
        .await;
    let paths = ["main", "7", "base"].map(|name| path_of(&set["chains"][name]));
    assert_eq!(
        paths,
        ["/branch/t", "/chain/7/branch/t", "/chain/base/branch/t"]
    );
    let time = async |path: &str| {
        let mut chain = at_port(node.port, path).await;
        chain.ask("evm_mine", json!([])).await;
        quantity(
            &chain
                .ask("eth_getBlockByNumber", json!(["latest", false]))
                .await["timestamp"],
        )
    };
    let (mut fork, before) = (at_port(node.port, &paths[2]).await, time(&paths[1]).await);
    assert_eq!(fork.ask("eth_getBalance", json!([FUNDED])).await, "0x7b");
    assert_eq!(
        fork.ask("chain_increaseTime", json!([100_000])).await,
        json!(["main", "7", "base"])
    );
    assert!(time(&paths[1]).await >= before + 100_000 && time("/chain/7").await < before + 100_000);
    assert_eq!(
        at_port(node.port, "/")
            .await
            .ask("chain_increaseTime", json!([200_000, ["7"]]))
            .await,
        json!(["7"])
    );
    assert!(time("/chain/7").await >= before + 200_000 && time("/").await < before + 100_000);

    let nested = fork.ask("branch_create", json!([{"chains": true}])).await;
    assert_eq!(
        height(&mut at_port(node.port, &path_of(&nested["chains"]["7"])).await).await,
        2
    );
    fork.ask("branch_reset", json!(["t"])).await;
    assert_eq!(height(&mut at_port(node.port, &paths[1]).await).await, 0);
    node.ask("branch_delete", json!(["t"])).await;
    for path in &paths {
        assert_eq!(status(&mut at_port(node.port, path).await).await, 404);
    }
    // A name that one chain has leaves no half of a set.
    at_port(node.port, "/chain/base")
        .await
        .ask("branch_create", json!([{"name": "t"}]))
        .await;
    assert!(
        refusal(
            &mut node.nodes[0],
            "branch_create",
            json!([{"name": "t", "chains": true}])
        )
        .await
        .contains("exists")
    );
    assert_eq!(status(&mut at_port(node.port, &paths[0]).await).await, 404);
}

#[tokio::test]
async fn a_token_for_some_chains_reaches_nothing_else() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(
        dir.path(),
        3,
        &["--chains=7", "--data-dir=data", "--anonymous=cheat"],
    )
    .await;
    let url = format!("--url=http://127.0.0.1:{}", node.port);
    let create = async |role| {
        run(
            dir.path(),
            [
                "token", "create", "ci", "--role", role, "--only", "pr-*", &url,
            ],
        )
        .await
    };
    assert_refused(&create("admin").await, 1, &["whole cluster"]);
    let token = format!("/t/{}", create("cheat").await.stdout.trim());
    node.ask("branch_create", json!([{"name": "x"}])).await;
    node.kill().await;

    let mut node = Running::start(dir.path(), 3, &["--data-dir=data", "--anonymous=cheat"]).await;
    let url = format!("--url=http://127.0.0.1:{}{token}", node.port + 1);
    let told = run(dir.path(), ["status", &url]).await;
    assert!(told.stderr.contains("refuses"), "{}", told.stderr);
    let created = run(dir.path(), ["chain", "create", "pr-1", &url]).await;
    assert!(
        created.stdout.ends_with(&format!("{token}/chain/pr-1\n")),
        "{}{}",
        created.stdout,
        created.stderr
    );
    let (mut main, mut own) = (
        at_port(node.port, &token).await,
        at_port(node.port + 2, &format!("{token}/chain/pr-1")).await,
    );
    deploy(&mut own).await;
    let set = own.ask("branch_create", json!([{"chains": true}])).await;
    assert_eq!(set["chains"].as_object().unwrap().len(), 1);
    assert_eq!(
        height(&mut at_port(node.port, &path_of(&set["url"])).await).await,
        1
    );
    assert_eq!(
        main.ask("chain_list", json!([]))
            .await
            .as_array()
            .unwrap()
            .len(),
        1
    );
    assert_eq!(
        main.ask("chain_increaseTime", json!([1])).await,
        json!(["pr-1"])
    );
    for method in [
        "eth_blockNumber",
        "evm_mine",
        "branch_create",
        "cluster_status",
    ] {
        assert!(
            refusal(&mut main, method, json!([]))
                .await
                .contains("only the chains pr-*"),
            "{method}"
        );
    }
    for (method, params) in [
        ("chain_create", json!([{"name": "other"}])),
        ("chain_create", json!([{"name": "pr-2", "from": "main"}])),
        ("chain_create", json!([{"name": "pr-2", "from": "7"}])),
        ("chain_delete", json!(["7"])),
        ("chain_increaseTime", json!([1, ["main"]])),
        ("branch_create", json!([{"chains": ["7"]}])),
        ("cluster_publish", json!([{}])),
    ] {
        assert!(
            refusal(&mut own, method, params)
                .await
                .contains("only the chains pr-*"),
            "{method}"
        );
    }
    for path in [
        "/chain/7",
        "/chain/none",
        "/chain/main",
        "/branch/x",
        "/chaos/x",
        "/api",
        "/chain/pr-1/metrics",
    ] {
        assert_eq!(
            status(&mut at_port(node.port, &format!("{token}{path}")).await).await,
            403,
            "{path}"
        );
    }
    assert_refused(
        &run(dir.path(), ["backup", "x.backup", &url]).await,
        1,
        &["pr-*"],
    );
    assert_eq!(
        node.ask("cluster_tokens", json!([])).await,
        json!([{"name": "ci", "role": "cheat", "only": ["pr-*"]}])
    );

    node.ask("cluster_revokeToken", json!(["ci"])).await;
    assert_eq!(status(&mut own).await, 401);
    let wide = node
        .ask(
            "cluster_createToken",
            json!([{"name": "ci", "role": "read"}]),
        )
        .await;
    assert_eq!(
        status(
            &mut at_port(
                node.port,
                &format!("/t/{}", wide["token"].as_str().unwrap())
            )
            .await
        )
        .await,
        200
    );
}

#[tokio::test]
async fn a_chain_has_the_accounts_and_the_pruning_of_its_cluster() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(
        dir.path().join("own.toml"),
        "[chains.short]\nkeep_history = 4\nchain.chain_id = 9",
    )
    .unwrap();
    let flags = ["--config=own.toml", "--data-dir=data", "--mnemonic-random"];
    Running::start(dir.path(), 3, &flags).await.stop().await;
    let mut node = Running::start(dir.path(), 3, &[&flags[..], &["--accounts=12"]].concat()).await;
    node.ask("chain_create", json!([{"name": "a"}])).await;
    let (mut chain, mut short) = (
        at_port(node.port, "/chain/a").await,
        at_port(node.port, "/chain/short").await,
    );
    let accounts = node.ask("eth_accounts", json!([])).await;
    assert_eq!(chain.ask("eth_accounts", json!([])).await, accounts);
    chain
        .ask(
            "eth_sendTransaction",
            json!([{"from": accounts[11], "to": FUNDED, "value": "0x1"}]),
        )
        .await;
    for chain in [&mut chain, &mut short] {
        chain.ask("anvil_mine", json!([20])).await;
    }
    assert!(
        eventually(async || short
            .call("eth_getBlockByNumber", json!(["0x2", false]))
            .await
            .is_err())
        .await
    );
    assert!(
        chain
            .ask("eth_getBlockByNumber", json!(["0x2", false]))
            .await
            .is_object()
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_library_has_chains_typed() {
    use praline::api::{ChainApiClient as _, ChainOptions};
    let network = praline::Cluster::builder()
        .nodes(1)
        .set("chain.chain_id", 777)
        .spawn()
        .await
        .unwrap();
    let builder = praline::Cluster::builder().network("net", network.node(0).http_url());
    let cluster = builder.chains(["net", "31338"]).spawn().await.unwrap();
    let client = cluster.node(1).client();
    let options = ChainOptions::new("pr-1")
        .fork("net", Some(0))
        .chain_id(5)
        .ttl(0);
    let created = client.create_chain(&options).await.unwrap();
    assert_eq!(
        (created.url, created.chain_id),
        (cluster.node(1).chain_url("pr-1"), 5)
    );
    let listed = client.chains().await.unwrap().into_iter();
    let listed: Vec<_> = listed
        .map(|chain| (chain.chain_id, chain.fork_block, chain.configured))
        .collect();
    assert_eq!(
        listed,
        [
            (31_338, None, true),
            (31_337_777, Some(0), true),
            (5, Some(0), false)
        ]
    );

    let set = cluster.branch_chains().await.unwrap();
    assert!(
        set.chain_url("net")
            .unwrap()
            .ends_with(&format!("/chain/net/branch/{}", set.name()))
    );
    let moved = set.client().increase_chain_time(60, None).await.unwrap();
    assert_eq!(moved, ["main", "31338", "net", "pr-1"]);
    assert!(client.delete_chain("pr-1").await.unwrap());
}
