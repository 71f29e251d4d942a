//! Tests that chains and tokens share a cluster within budgets, and that an operator sees what each costs.

use super::{at, at_port, deploy, height, refusal, status};
use crate::harness::{
    Cluster, Connection, Options, Running, eventually,
    network::{FUNDED, Network},
    run,
};
use serde_json::{Value, json};
use std::{fs, net::SocketAddr};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

/// Returns the parameters of `anvil_setCode` for 400 kB that no other number has.
fn large_code(number: u8) -> Value {
    json!([
        format!("0x{:040x}", 0x00c0_de00 + u32::from(number)),
        format!("0x{}", format!("{number:02x}").repeat(400_000))
    ])
}

/// Connects as the client of a proxy.
async fn proxied(node: SocketAddr, path: &str) -> Connection {
    at(node, path)
        .await
        .with_header("X-Forwarded-For: 192.0.2.1")
}

async fn token_path(main: &mut Connection, name: &str) -> String {
    let created = main
        .ask(
            "cluster_createToken",
            json!([{"name": name, "role": "cheat"}]),
        )
        .await;
    format!("/t/{}", created["token"].as_str().unwrap())
}

async fn awake(main: &mut Connection) -> Vec<Value> {
    let listed = main.ask("chain_list", json!([])).await;
    let awake = listed
        .as_array()
        .unwrap()
        .iter()
        .filter(|chain| chain["asleep"] == false);
    awake.map(|chain| chain["name"].clone()).collect()
}

async fn with_config(dir: &std::path::Path, nodes: u16, config: &str) -> Running {
    fs::write(dir.join("own.toml"), config).unwrap();
    Running::start(
        dir,
        nodes,
        &["--config=own.toml", "--data-dir=data", "--anonymous=cheat"],
    )
    .await
}

#[tokio::test]
async fn chains_that_exceed_the_memory_take_turns_and_lose_nothing() {
    let options = Options {
        cluster: "chains_memory_bytes_max = 1_600_000",
        ..Options::default()
    };
    let mut cluster = Cluster::start(&options).await;
    for number in 0..6 {
        let node = &cluster.nodes[usize::from(number) % 3];
        node.ask("chain_create", json!([{"name": format!("c{number}")}]))
            .await;
        at(node.rpc, &format!("/chain/c{number}"))
            .await
            .ask("anvil_setCode", large_code(number))
            .await;
    }
    for round in 1..=3 {
        let node = &mut cluster.nodes[round - 1];
        for number in 0..6 {
            let (mut chain, code) = (
                at(node.rpc, &format!("/chain/c{number}")).await,
                large_code(number),
            );
            deploy(&mut chain).await;
            assert_eq!(height(&mut chain).await, round as u128);
            assert_eq!(chain.ask("eth_getCode", json!([code[0]])).await, code[1]);
        }
        let totals = node.ask("cluster_status", json!([])).await["chains"].take();
        assert!(
            totals["count"] == 6 && totals["awake"].as_u64() <= Some(3),
            "{totals}"
        );
        node.kill().await;
        node.restart().await;
        cluster.agree().await;
    }
}

#[tokio::test]
async fn the_least_recently_used_chain_sleeps_unless_a_token_holder_would_lose_something() {
    let dir = tempfile::tempdir().unwrap();
    let node = with_config(
        dir.path(),
        1,
        "[cluster]\nchains_memory_bytes_max = 1_600_000",
    )
    .await;
    let address = SocketAddr::from(([127, 0, 0, 1], node.port));
    let mut main = at(address, "/").await;
    let token = token_path(&mut main, "ci").await;
    let open =
        async |token: &str, name: &str| proxied(address, &format!("{token}/chain/{name}")).await;
    for name in ["a", "b", "c"] {
        main.ask("chain_create", json!([{"name": name}])).await;
        open(&token, name)
            .await
            .ask("anvil_setCode", large_code(1))
            .await;
    }
    for name in ["a", "b", "c", "a", "b", "a", "c"] {
        open("", name)
            .await
            .ask("eth_newBlockFilter", json!([]))
            .await;
    }
    assert_eq!(awake(&mut main).await, ["a", "c"]);

    open(&token, "a")
        .await
        .ask("branch_create", json!([{"name": "x"}]))
        .await;
    let filter = open(&token, "c")
        .await
        .ask("eth_newBlockFilter", json!([]))
        .await;
    let refused = open(&token, "b").await.post("{}").await.unwrap();
    assert!(
        String::from_utf8(refused)
            .unwrap()
            .contains("cluster.chains_memory_bytes_max")
    );
    assert_eq!(
        open(&token, "c")
            .await
            .ask("eth_uninstallFilter", json!([filter]))
            .await,
        true
    );
    assert_eq!(status(&mut open(&token, "b").await).await, 200);
    assert_eq!(awake(&mut main).await, ["a", "b"]);
}

#[tokio::test]
async fn the_chain_that_fills_a_budget_is_refused_and_a_small_one_goes_on() {
    for key in ["chains_memory_bytes_max", "chains_disk_bytes_max"] {
        let dir = tempfile::tempdir().unwrap();
        let mut node = with_config(dir.path(), 1, &format!("[cluster]\n{key} = 2_000_000")).await;
        node.ask("chain_create", json!([{"name": "large"}])).await;
        let (mut large, mut written) = (at_port(node.port, "/chain/large").await, 0);
        while large
            .call("anvil_setCode", large_code(written))
            .await
            .is_ok()
        {
            written += 1;
            assert!(written < 8, "{key}");
        }
        assert!(
            refusal(&mut large, "evm_mine", json!([]))
                .await
                .contains(key)
        );
        let status = node.ask("cluster_status", json!([])).await;
        assert!(status["warnings"].to_string().contains(key), "{status}");
        node.stop().await;

        let mut node =
            Running::start(dir.path(), 1, &["--config=own.toml", "--data-dir=data"]).await;
        let stored = async |node: &mut Running| {
            node.ask("cluster_status", json!([])).await["chains"]["diskBytes"]
                .as_u64()
                .unwrap()
        };
        assert!(eventually(async || stored(&mut node).await > 1_500_000).await);
        assert_eq!(
            height(&mut at_port(node.port, "/chain/large").await).await,
            0
        );
        node.ask("chain_create", json!([{"name": "small"}])).await;
        deploy(&mut at_port(node.port, "/chain/small").await).await;
        node.ask("chain_delete", json!(["large"])).await;
        assert!(stored(&mut node).await < 500_000);
    }
}

#[tokio::test]
async fn neither_strangers_nor_one_token_take_the_filters_of_another_token() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = with_config(
        dir.path(),
        3,
        "[server]\nfilters_max = 4\nchaos_urls_max = 1",
    )
    .await;
    let [first, second] = [0, 1].map(|index| SocketAddr::from(([127, 0, 0, 1], node.port + index)));
    node.ask("chain_create", json!([{"name": "pr"}])).await;
    let main = &mut node.nodes[0];
    for token in [
        String::new(),
        token_path(main, "a").await,
        token_path(main, "b").await,
    ] {
        let (mut main, mut named) = (
            proxied(first, &format!("{token}/")).await,
            proxied(second, &format!("{token}/chain/pr")).await,
        );
        let filter = main.ask("eth_newBlockFilter", json!([])).await;
        proxied(second, "/")
            .await
            .ask("eth_getFilterChanges", json!([filter]))
            .await;
        named.ask("eth_newBlockFilter", json!([])).await;
        assert!(
            refusal(&mut named, "eth_newBlockFilter", json!([]))
                .await
                .contains("too many filters")
        );
    }
    node.ask("chaos_create", json!([{}])).await;
    assert!(
        refusal(
            &mut at(first, "/chain/pr").await,
            "chaos_create",
            json!([{}])
        )
        .await
        .contains("chaos_urls_max")
    );
}

#[tokio::test]
async fn the_list_the_status_and_the_metrics_show_what_a_chain_costs() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let mut node = with_config(
        dir.path(),
        1,
        &format!("[networks]\nnet = \"{}\"", network.url),
    )
    .await;
    let token = token_path(&mut node.nodes[0], "nightly").await;
    at_port(node.port, &token)
        .await
        .ask(
            "chain_create",
            json!([{"name": "busy", "fork": {"network": "net"}}]),
        )
        .await;
    let mut busy = at_port(node.port, "/chain/busy").await;
    let before = node.ask("chain_list", json!([])).await[0].take();
    deploy(&mut busy).await;
    busy.ask("eth_getBalance", json!([FUNDED])).await;
    let listed = node.ask("chain_list", json!([])).await[0].take();
    assert_eq!(
        (&listed["creator"], &listed["requests"]),
        (&json!("nightly"), &json!(3))
    );
    for key in ["gasUsed", "upstreamCalls"] {
        assert!(
            listed[key].as_u64().unwrap() > before[key].as_u64().unwrap(),
            "{key}"
        );
    }
    let url = format!("--url=http://127.0.0.1:{}", node.port);
    assert!(
        run(dir.path(), ["chain", "list", &url])
            .await
            .stdout
            .contains(" nightly ")
    );
    assert!(
        run(dir.path(), ["status", &url])
            .await
            .stdout
            .contains("named chains 1 (1 awake)")
    );

    for number in 0..40 {
        node.ask("chain_create", json!([{"name": format!("a{number}")}]))
            .await;
    }
    let (mut stream, mut page) = (
        TcpStream::connect(("127.0.0.1", node.port)).await.unwrap(),
        String::new(),
    );
    stream
        .write_all(b"GET /metrics HTTP/1.0\r\n\r\n")
        .await
        .unwrap();
    stream.read_to_string(&mut page).await.unwrap();
    assert!(
        page.contains("praline_named_chains 41\n")
            && page.contains("praline_named_chain_requests_total{chain=\"busy\"} 3\n"),
        "{page}"
    );
    assert_eq!(page.matches("{chain=").count(), 5 * 32);
}

#[tokio::test]
async fn a_chain_that_is_watched_at_a_follower_keeps_mining_while_others_fill_the_memory() {
    let cluster = Cluster::start(&Options {
        cluster: "chains_memory_bytes_max = 1_600_000",
        ..Options::default()
    })
    .await;
    cluster.lead(0).await;
    let (leader, follower) = (&cluster.nodes[0], &cluster.nodes[1]);
    leader
        .ask("chain_create", json!([{"name": "a", "blockTime": 0.2}]))
        .await;
    // A branch holds its chain at one member, as a socket does.
    at(follower.rpc, "/chain/a")
        .await
        .ask("branch_create", json!([{"name": "b"}]))
        .await;
    for number in 0..6 {
        leader
            .ask("chain_create", json!([{"name": format!("c{number}")}]))
            .await;
        at(leader.rpc, &format!("/chain/c{number}"))
            .await
            .ask("anvil_setCode", large_code(number))
            .await;
    }
    // The list does not count as a use of the chain.
    let listed_height = async || {
        follower.ask("chain_list", json!([])).await[0]["blockNumber"]
            .as_u64()
            .unwrap()
    };
    let before = listed_height().await;
    assert!(eventually(async || listed_height().await > before + 5).await);
}

#[tokio::test]
async fn no_chain_expires_by_default_and_a_full_cluster_names_the_idle_ones() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = with_config(dir.path(), 1, "[cluster]\nchains_max = 3").await;
    for name in ["pr-1", "team", "pr-2"] {
        node.ask("chain_create", json!([{"name": name}])).await;
    }
    let listed = node.ask("chain_list", json!([])).await;
    assert!(
        listed
            .as_array()
            .unwrap()
            .iter()
            .all(|chain| chain["expiresAt"].is_null())
    );
    for name in ["team", "pr-2", "pr-1"] {
        let mut chain = at(
            ([127, 0, 0, 1], node.port).into(),
            &format!("/chain/{name}"),
        )
        .await;
        chain.ask("evm_mine", json!([])).await;
    }

    let token = json!([{"name": "ci", "role": "cheat", "only": ["pr-*"]}]);
    let token = node.ask("cluster_createToken", token).await;
    let limited = format!("/t/{}", token["token"].as_str().unwrap());
    for (path, names) in [("/", ": team, pr-2, pr-1"), (&*limited, ": pr-2, pr-1")] {
        let mut main = at(([127, 0, 0, 1], node.port).into(), path).await;
        let error = main.call("chain_create", json!([{"name": "pr-3"}])).await;
        let message = error.unwrap_err().to_string();
        assert!(
            message.contains("idle longest") && message.contains(names),
            "{message}"
        );
    }
}
