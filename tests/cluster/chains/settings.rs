//! Tests that the cluster's settings do not depend on the member that leads, and that edits of a config change them.

use super::{at, height, refusal, slot};
use crate::harness::{
    Cluster, Connection, Node, Options, eventually,
    network::{DEV, FUNDED, Network, STORE, stored},
    quantity,
};
use serde_json::{Value, json};
use std::fs;

const MNEMONIC: &str =
    "myth like bonus scare over problem client lizard pioneer submit female collect";
const STAGING: &str = "[chains.staging]\nkeep_history = 100000";

/// Plans a cluster in which settings of each kind differ from their defaults.
pub(crate) fn team() -> Cluster {
    let cluster = Cluster::planned(&Options {
        cluster: "chains_max = 4\nchain_ttl_seconds = 0",
        storage: "keep_history = 10\n[mining]\ninterval_ms = 86400000\norder = \"fifo\"",
        ..Options::default()
    });
    cluster.edit_config(|config| {
        let config = config.replace(
            "count = 10",
            &format!("count = 3\nmnemonic = \"{MNEMONIC}\""),
        );
        config.replace(
            "[chain]\n",
            "[chain]\nsuggested_tip = 7\ngas_limit = 40000000\n",
        )
    });
    cluster.extend_config(STAGING);
    cluster
}

pub(crate) async fn until_a_chain_exists(node: &Node) {
    assert!(
        eventually(async || node.call_until_leader("chain_list", json!([])).await != json!([]))
            .await
    );
}

async fn earliest(chain: &mut Connection) -> u128 {
    quantity(
        &chain
            .ask("eth_getBlockByNumber", json!(["earliest", false]))
            .await["number"],
    )
}

/// Lets a node lead, resets the chains of a [`team`], and returns what the same requests then store.
pub(crate) async fn stored_results(cluster: &Cluster, leader: usize) -> Value {
    cluster.lead(leader).await;
    let (node, mut results) = (&cluster.nodes[leader], json!({}));
    until_a_chain_exists(node).await;
    node.ask(
        "chain_create",
        json!([{"name": "new", "blockTime": 86_400}]),
    )
    .await;
    for path in ["/chain/staging", "/chain/new", "/"] {
        let mut chain = at(node.rpc, path).await;
        if path != "/chain/new" {
            chain.ask("anvil_reset", json!([])).await;
        }
        let accounts = chain.ask("eth_accounts", json!([])).await;
        for (from, tip) in [(&accounts[0], None), (&accounts[1], Some("0x100"))] {
            chain
                .ask(
                    "eth_sendTransaction",
                    json!([{"from": from, "to": FUNDED, "maxPriorityFeePerGas": tip}]),
                )
                .await;
        }
        chain.ask("evm_mine", json!([])).await;
        let block = chain
            .ask("eth_getBlockByNumber", json!(["0x1", false]))
            .await;
        chain.ask("anvil_mine", json!([19])).await;
        assert!(
            path == "/chain/staging" || eventually(async || earliest(&mut chain).await == 11).await,
            "{path}"
        );
        // These results are compared with those of versions that lack the field.
        let mut settings = chain.ask("cluster_settings", json!([])).await;
        settings.as_object_mut().unwrap().remove("genesisNumber");
        results[path] = json!([block["transactions"], block["gasLimit"], settings]);
    }
    assert_eq!(earliest(&mut at(node.rpc, "/chain/staging").await).await, 0);
    assert!(node.call("chain_delete", json!(["staging"])).await.is_err());
    assert_eq!(
        node.ask("chain_list", json!([])).await[0]["expiresAt"],
        Value::Null
    );
    node.ask("chain_delete", json!(["new"])).await;
    results
}

#[tokio::test]
async fn a_leader_with_a_bare_config_stores_what_the_initial_members_store() {
    let cluster = team();
    let network = Network::start(cluster.dir(), &[]).await;
    cluster.extend_config(&format!(
        "[networks]\nnet = \"{}\"\n[server]\ntokens_max = 9",
        network.url
    ));
    cluster.edit_config(|config| config.replace("31337", "99"));
    let mut cluster = cluster.started().await;
    let expected = stored_results(&cluster, 0).await;
    let added = cluster.add_bare_voter("node4").await;
    let config = fs::read_to_string(cluster.dir().join("node4.toml")).unwrap();
    for absent in [
        "mnemonic",
        "[mining]",
        "keep_history",
        "staging",
        &network.url,
    ] {
        assert!(!config.contains(absent), "{config}");
    }
    assert!(config.contains("tokens_max = 9"), "{config}");
    assert!(
        !cluster.nodes[added]
            .program()
            .stdout()
            .to_lowercase()
            .contains(DEV[0])
    );
    assert_eq!(stored_results(&cluster, added).await, expected);

    cluster.nodes[added].kill().await;
    cluster.nodes[added].restart().await;
    assert_eq!(stored_results(&cluster, added).await, expected);
    let mut main = at(cluster.nodes[added].rpc, "/").await;
    let unknown = json!([{"name": "a", "fork": {"network": "other"}}]);
    assert!(
        refusal(&mut main, "chain_create", unknown)
            .await
            .contains("Known networks: net")
    );
    for name in ["a", "b", "c"] {
        main.ask(
            "chain_create",
            json!([{"name": name, "fork": {"network": "net"}}]),
        )
        .await;
    }
    let mut fork = at(cluster.nodes[added].rpc, "/chain/a").await;
    assert_eq!(slot(&mut fork, &json!(STORE), 1).await, stored(1));
    assert!(
        refusal(&mut main, "chain_create", json!([{"name": "d"}]))
            .await
            .contains("has 4 chains")
    );
    assert!(
        !cluster.printed().contains("give all members the same"),
        "{}",
        cluster.printed()
    );
}

async fn restart(cluster: &mut Cluster, node: usize) {
    cluster.nodes[node].stop().await;
    cluster.nodes[node].restart().await;
}

#[tokio::test]
async fn an_edit_at_one_member_changes_a_setting_and_a_removal_needs_all_that_mention_it() {
    let mut cluster = team().started().await;
    until_a_chain_exists(&cluster.nodes[0]).await;
    cluster.lead(0).await;
    let mut main = at(cluster.nodes[0].rpc, "/").await;
    main.ask("chain_create", json!([{"name": "default"}])).await;
    main.ask("chain_create", json!([{"name": "own", "ttl": 0}]))
        .await;
    cluster.edit_config(|config| {
        let edits = [
            (STAGING, ""),
            ("interval_ms = 86400000", ""),
            ("count = 3", "count = 4"),
            ("tip = 7", "tip = 9"),
            ("history = 10\n", "history = 5\n"),
            ("ttl_seconds = 0", "ttl_seconds = 9000"),
        ];
        edits
            .iter()
            .fold(config, |config, (old, new)| config.replace(old, new))
    });
    restart(&mut cluster, 1).await;
    for path in ["/", "/chain/default"] {
        let mut chain = at(cluster.nodes[0].rpc, path).await;
        assert!(
            eventually(async || chain.ask("eth_maxPriorityFeePerGas", json!([])).await == "0x9")
                .await
        );
        let from = chain.ask("eth_accounts", json!([])).await[3].take();
        chain
            .ask("eth_sendTransaction", json!([{"from": from, "to": FUNDED}]))
            .await;
        chain.ask("anvil_mine", json!([20])).await;
        assert!(
            eventually(async || earliest(&mut chain).await + 4 == height(&mut chain).await).await
        );
    }
    assert!(
        eventually(async || main.ask("chain_list", json!([])).await[0]["expiresAt"].is_u64()).await
    );
    assert_eq!(
        main.ask("chain_list", json!([])).await[1]["expiresAt"],
        Value::Null
    );
    assert_eq!(main.ask("anvil_getAutomine", json!([])).await, false);
    assert!(
        refusal(&mut main, "chain_delete", json!(["staging"]))
            .await
            .contains("is in the config")
    );
    for warning in [
        "`mining.mode`, which comes from the config of node1 and the config of node3",
        "`chain.suggested_tip` is 9 at node2, and 7 here",
    ] {
        assert!(
            eventually(async || cluster.printed().contains(warning)).await,
            "{}",
            cluster.printed()
        );
    }

    restart(&mut cluster, 0).await;
    restart(&mut cluster, 2).await;
    let node = &cluster.nodes[1];
    assert!(
        eventually(async || node.call_until_leader("anvil_getAutomine", json!([])).await == true)
            .await
    );
    assert_eq!(node.ask("chain_delete", json!(["staging"])).await, true);
}

#[tokio::test]
async fn configured_chains_leave_the_main_chain_to_one_members_fork() {
    let mut cluster = Cluster::planned(&Options {
        cluster: "chains = [\"31338\"]\nbootstrap_majority = true",
        ..Options::default()
    });
    let network = Network::start(cluster.dir(), &[]).await;
    for node in &mut cluster.nodes[..2] {
        node.restart().await;
    }
    until_a_chain_exists(&cluster.nodes[0]).await;
    cluster.nodes[2].launch_with(&["--fork-url", &network.url]);
    cluster.nodes[2].until_listening().await;
    assert!(
        eventually(async || cluster.nodes[0].balance(FUNDED).await == 123).await,
        "{}",
        cluster.printed()
    );
    // A member without the URL can fork again, too.
    cluster.nodes[0].ask("anvil_reset", json!([])).await;
    cluster.nodes[0]
        .ask("anvil_reset", json!([{"forking": {}}]))
        .await;
    assert_eq!(cluster.nodes[1].balance(FUNDED).await, 123);
}

#[tokio::test]
async fn addresses_that_a_config_gains_are_funded_once_and_after_each_reset() {
    const LISTED: &str = "0x1212121212121212121212121212121212121212";
    const NAMED: &str = "0x3434343434343434343434343434343434343434";
    const ETHER: u128 = 1_000_000_000_000_000_000;
    async fn balance(chain: &mut Connection, address: &str) -> u128 {
        quantity(&chain.ask("eth_getBalance", json!([address])).await)
    }

    for nodes in [1, 3] {
        let options = Options {
            nodes,
            ..Options::default()
        };
        let cluster = Cluster::planned(&options);
        cluster.extend_config(STAGING);
        let mut cluster = cluster.started().await;
        until_a_chain_exists(&cluster.nodes[0]).await;
        cluster.edit_config(|config| {
            config.replace(
                "count = 10",
                &format!("count = 10\nfunded = \"{LISTED}:5\""),
            )
        });
        cluster.extend_config(&format!(
            "[[account]]\naddress = \"{NAMED}\"\nbalance_ether = 7"
        ));
        restart(&mut cluster, 0).await;
        until_a_chain_exists(&cluster.nodes[0]).await;

        for path in ["/", "/chain/staging"] {
            let mut chain = at(cluster.nodes[usize::from(nodes) - 1].rpc, path).await;
            assert!(eventually(async || balance(&mut chain, LISTED).await == 5 * ETHER).await);
            assert_eq!(balance(&mut chain, NAMED).await, 7 * ETHER);
            let accounts = chain.ask("eth_accounts", json!([])).await;
            assert_eq!(accounts.as_array().unwrap().len(), 10);
            chain.ask("anvil_setBalance", json!([LISTED, "0x0"])).await;
        }

        restart(&mut cluster, 0).await;
        until_a_chain_exists(&cluster.nodes[0]).await;
        let mut main = at(cluster.nodes[0].rpc, "/").await;
        main.ask("anvil_mine", json!([])).await;
        assert_eq!(balance(&mut main, LISTED).await, 0);
        main.ask("anvil_reset", json!([])).await;
        assert_eq!(balance(&mut main, LISTED).await, 5 * ETHER);
    }
}

#[tokio::test]
async fn a_chain_with_the_main_chains_interval_has_its_automine_too() {
    let cluster = Cluster::planned(&Options {
        storage: "[mining]\ninterval_ms = 86400000\nautomine = true",
        ..Options::default()
    });
    cluster.extend_config("[chains.same]\n[chains.slow]\nmining.interval_ms = 3600000");
    let cluster = cluster.started().await;
    let mut main = at(cluster.nodes[0].rpc, "/").await;
    assert!(eventually(async || main.ask("chain_list", json!([])).await[1].is_object()).await);

    for (path, mined) in [("/chain/same", 1), ("/chain/slow", 0)] {
        let mut chain = at(cluster.nodes[0].rpc, path).await;
        for _ in 0..2 {
            let transfer = json!([{"from": DEV[0], "to": FUNDED}]);
            chain.ask("eth_sendTransaction", transfer).await;
            assert_eq!(height(&mut chain).await, mined, "{path}");
            chain.ask("anvil_reset", json!([])).await;
        }
    }
}

#[tokio::test]
async fn time_goes_on_after_a_config_has_lost_its_timestamp_increment() {
    const INCREMENT: &str = "[mining]\ntimestamp_increment_seconds = 1000000000";
    async fn mined_time(node: &Node) -> u128 {
        node.call_until_leader("evm_mine", json!([])).await;
        let block = node.ask("eth_getBlockByNumber", json!(["latest", false]));
        quantity(&block.await["timestamp"])
    }

    for nodes in [1, 3] {
        let options = Options {
            nodes,
            storage: INCREMENT,
            ..Options::default()
        };
        let mut cluster = Cluster::start(&options).await;
        let mut newest = mined_time(&cluster.nodes[0]).await;
        cluster.edit_config(|config| config.replace(INCREMENT, ""));
        for node in 0..usize::from(nodes) {
            restart(&mut cluster, node).await;
        }

        let node = &cluster.nodes[0];
        let has_lost_increment = async || {
            let before = std::mem::replace(&mut newest, mined_time(node).await);
            newest - before < 1000
        };
        assert!(eventually(has_lost_increment).await);

        // The newest block is decades ahead, so a clock that stayed behind would hide this.
        node.call_until_leader("evm_increaseTime", json!([1000]))
            .await;
        let passed = mined_time(node).await - newest;
        assert!((1000..2000).contains(&passed), "{nodes} nodes: {passed}");
    }
}
