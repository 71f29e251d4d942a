//! Tests fault injection as test authors use it: through any node, against any node, each fault with a time limit.

use crate::harness::{
    CallError, Cluster, Connection, Options, Program, eventually, free_ports, quantity, single,
};
use serde_json::{Value, json};
use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

const BOB: &str = "0x70997970c51812dc3a010c7d01b50e0d17dc79c8";
const ALICE: &str = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";

/// Starts a cluster for faults that depose the leader. Refused writes fail fast.
async fn three() -> Cluster {
    with_faults(&Options {
        cluster: "write_timeout_ms = 3000",
        ..Options::for_elections()
    })
    .await
}

/// Starts a cluster that allows fault injection.
async fn with_faults(options: &Options) -> Cluster {
    let mut cluster = Cluster::planned(options);
    for node in &mut cluster.nodes {
        node.launch_with(&["--allow-faults"]);
    }
    for node in &mut cluster.nodes {
        node.until_listening().await;
    }
    cluster.nodes[0].head().await;
    for node in &cluster.nodes {
        node.until_it_votes().await;
    }
    cluster
}

fn pay() -> Value {
    json!([{"from": ALICE, "to": BOB, "value": "0x1"}])
}

fn names(cluster: &Cluster, places: &[usize]) -> Vec<String> {
    places
        .iter()
        .map(|place| cluster.nodes[*place].name.clone())
        .collect()
}

#[tokio::test]
async fn a_leader_that_is_cut_off_takes_no_write_and_the_others_continue() {
    let cluster = three().await;
    let leader = cluster.leader().await;
    let others: Vec<usize> = (0..3).filter(|place| *place != leader).collect();
    let before = cluster.nodes[leader].balance(BOB).await;
    let groups = [names(&cluster, &[leader]), names(&cluster, &others)];
    // The command goes through a follower, and reaches the leader before the cut.
    let report = cluster.nodes[others[0]]
        .ask("cluster_partition", json!([groups, 60]))
        .await;
    assert_eq!(
        report["applied"].as_array().map(Vec::len),
        Some(3),
        "{report}"
    );
    assert_eq!(report["unreachable"], json!([]));

    for other in &others {
        cluster.nodes[*other]
            .ask("eth_sendTransaction", pay())
            .await;
    }
    let refused = cluster.nodes[leader]
        .call("eth_sendTransaction", pay())
        .await;
    assert!(refused.expect_err("no majority").finds_no_leader());
    let refused = cluster.nodes[leader]
        .call("eth_blockNumber", json!([]))
        .await;
    assert!(refused.expect_err("no majority").finds_no_leader());
    let status = cluster.nodes[leader].ask("cluster_status", json!([])).await;
    let unreachable = status["members"].as_array().expect("members").iter();
    assert_eq!(
        unreachable
            .filter(|member| member["reachable"] == json!(false))
            .count(),
        2,
        "{status}"
    );

    // A node on the minority's side ends the partition.
    let report = cluster.nodes[leader].ask("cluster_heal", json!([])).await;
    assert_eq!(
        report["applied"].as_array().map(Vec::len),
        Some(3),
        "{report}"
    );
    assert_eq!(cluster.nodes[leader].balance(BOB).await, before + 2);
    cluster.agree().await;
}

#[tokio::test]
async fn a_partition_ends_at_its_limit() {
    let cluster = three().await;
    let start = Instant::now();
    cluster.nodes[0]
        .ask(
            "cluster_partition",
            json!([[["node1"], ["node2"], ["node3"]], 4]),
        )
        .await;
    let faults = cluster.nodes[1].ask("cluster_faults", json!([])).await;
    assert_eq!(faults.as_array().map(Vec::len), Some(3), "{faults}");
    assert_eq!(faults[0]["peers"], json!(["node2", "node3"]));
    let refused = cluster.nodes[2].call("eth_sendTransaction", pay()).await;
    assert!(refused.expect_err("there is no leader").finds_no_leader());
    // `patient` repeats the call until there is a leader again.
    cluster.nodes[2].head().await;
    assert!(start.elapsed() >= Duration::from_secs(4));
    assert_eq!(
        cluster.nodes[1].ask("cluster_faults", json!([])).await,
        json!([])
    );
    cluster.agree().await;
}

#[tokio::test]
async fn messages_that_are_late_or_lost_cost_time_alone() {
    let cluster = three().await;
    let before = cluster.nodes[0].balance(BOB).await;
    cluster.nodes[0]
        .ask("cluster_delay", json!([20, {"jitter": 10, "seconds": 60}]))
        .await;
    let start = Instant::now();
    cluster.nodes[0].ask("eth_sendTransaction", pay()).await;
    assert!(start.elapsed() >= Duration::from_millis(20), "not delayed");
    cluster.nodes[0].ask("cluster_heal", json!([])).await;
    cluster.nodes[0]
        .ask("cluster_drop", json!([0.05, {"seconds": 60}]))
        .await;
    let mut done = 1;
    for place in [0, 1, 2, 0, 1, 2] {
        // A write may time out after three seconds and still be committed; then its error says so.
        match cluster.nodes[place]
            .call("eth_sendTransaction", pay())
            .await
        {
            Ok(_) => done += 1,
            Err(error) => assert!(error.finds_no_leader(), "{error}"),
        }
    }
    cluster.nodes[0].ask("cluster_heal", json!([])).await;
    cluster.agree().await;
    assert!(cluster.nodes[0].balance(BOB).await >= before + done);
}

#[tokio::test]
async fn a_paused_node_responds_after_it_is_resumed() {
    let cluster = with_faults(&Options::default()).await;
    let follower = cluster.follower().await;
    let other = (follower + 1) % 3;
    let name = cluster.nodes[follower].name.clone();
    cluster.nodes[other]
        .ask("cluster_pause", json!([name, 60]))
        .await;
    let asked = cluster.nodes[follower].call("eth_blockNumber", json!([]));
    tokio::pin!(asked);
    tokio::select! {
        response = &mut asked => panic!("a paused node responded: {response:?}"),
        _ = cluster.nodes[other].ask("eth_sendTransaction", pay()) => {}
    }
    cluster.nodes[other]
        .ask("cluster_resume", json!([name]))
        .await;
    let number = asked.await.expect("a response after the pause");
    assert_eq!(quantity(&number), 1);
    cluster.agree().await;
}

#[tokio::test]
async fn a_node_that_is_killed_ends_like_one_that_the_system_killed() {
    let mut cluster = with_faults(&Options::default()).await;
    let leader = cluster.leader().await;
    let other = (leader + 1) % 3;
    let name = cluster.nodes[leader].name.clone();
    cluster.nodes[other]
        .ask("cluster_kill", json!([name]))
        .await;
    let ended = cluster.nodes[leader].ended().await;
    assert_eq!(ended.status.code(), Some(137), "{}", ended.stderr);
    cluster.nodes[other].ask("eth_sendTransaction", pay()).await;
    let again = cluster.nodes[other]
        .call("cluster_kill", json!([name]))
        .await;
    let error = again.expect_err("there is no process").to_string();
    assert!(
        error.contains(&name) && error.contains("not reachable"),
        "{error}"
    );
    cluster.nodes[leader].restart().await;
    assert_eq!(quantity(&cluster.nodes[leader].head().await["number"]), 1);
}

#[tokio::test]
async fn rpc_faults_are_injected_and_can_be_cleared_through_the_faulty_node() {
    let cluster = with_faults(&Options::default()).await;
    let node = &cluster.nodes[1];
    node.ask("cluster_rpcFault", json!(["node2", {"status": 429}]))
        .await;
    match node.call("eth_chainId", json!([])).await {
        Err(CallError::Status(429)) => {}
        other => panic!("{other:?}"),
    }
    cluster.nodes[0].ask("eth_chainId", json!([])).await;
    node.ask("cluster_heal", json!([])).await;
    node.ask("eth_chainId", json!([])).await;

    cluster.nodes[0]
        .ask("cluster_rpcFault", json!(["node2", {"lagBlocks": 2}]))
        .await;
    let mut seen = Vec::new();
    for _ in 0..4 {
        cluster.nodes[0].ask("evm_mine", json!([])).await;
        seen.push(quantity(&node.ask("eth_blockNumber", json!([])).await));
    }
    assert!(
        seen.iter()
            .zip([0, 0, 1, 2])
            .all(|(seen, most)| *seen <= most),
        "{seen:?}"
    );
    node.ask("cluster_heal", json!([])).await;
    assert_eq!(quantity(&node.ask("eth_blockNumber", json!([])).await), 4);

    // A lag builds up, and is exact for blocks that are mined at once.
    node.ask("cluster_rpcFault", json!(["node2", {"lagBlocks": 3}]))
        .await;
    assert_eq!(quantity(&node.ask("eth_blockNumber", json!([])).await), 4);
    let sent = cluster.nodes[0].ask("eth_sendTransaction", pay()).await;
    let receipt = || node.ask("eth_getTransactionReceipt", json!([sent]));
    assert!(receipt().await.is_null());
    cluster.nodes[0].ask("anvil_mine", json!([10])).await;
    assert_eq!(quantity(&node.ask("eth_blockNumber", json!([])).await), 12);
    assert_eq!(receipt().await["blockNumber"], "0x5");
}

#[tokio::test]
async fn without_the_flag_the_commands_are_refused() {
    let mut cluster = Cluster::planned(&Options::for_elections());
    cluster.nodes[0].launch_with(&["--allow-faults"]);
    cluster.nodes[1].launch_with(&["--no-cheats"]);
    cluster.nodes[2].launch();
    for node in &mut cluster.nodes {
        node.until_listening().await;
    }
    cluster.nodes[0].head().await;
    let refused = cluster.nodes[2].call("cluster_heal", json!([])).await;
    let error = refused.expect_err("no faults here").to_string();
    assert!(error.contains("--allow-faults"), "{error}");
    let report = cluster.nodes[0].ask("cluster_heal", json!([])).await;
    assert_eq!(report["applied"], json!(["node1"]), "{report}");
    assert_eq!(report["unreachable"], json!(["node2", "node3"]));
    let refused = cluster.nodes[1].call("evm_mine", json!([])).await;
    assert_eq!(refused.expect_err("no cheats here").code(), Some(-32601));
    cluster.nodes[1].ask("eth_sendTransaction", pay()).await;
    for (params, word) in [
        (json!([[["node9"]]]), "node9"),
        (json!([[["node1"], ["node1"]]]), "two groups"),
        (json!([[["node1"]], 0]), "seconds"),
        (json!([[["node1"]], 3601]), "seconds"),
        (json!(["node1"]), "lists of names"),
    ] {
        let refused = cluster.nodes[0]
            .call("cluster_partition", params.clone())
            .await;
        let error = refused.expect_err("cannot be done");
        assert_eq!(error.code(), Some(-32602), "{params}: {error}");
        assert!(error.to_string().contains(word), "{params}: {error}");
    }
}

/// Writes continue while the leader's messages are delayed by more than the heartbeat interval.
#[tokio::test]
async fn a_leader_whose_messages_come_late_takes_writes_until_another_one_leads() {
    let cluster = with_faults(&Options {
        cluster: "write_timeout_ms = 20000",
        ..Options::for_elections()
    })
    .await;
    for late_ms in [60, 150, 700] {
        let leader = cluster.nodes[cluster.leader().await].name.clone();
        let delay = json!([late_ms, {"from": [leader], "seconds": 120}]);
        cluster.nodes[0].ask("cluster_delay", delay).await;
        let before = cluster.nodes[0].balance(BOB).await;
        for node in &cluster.nodes {
            node.ask("eth_sendTransaction", pay()).await;
        }
        assert_eq!(cluster.nodes[0].balance(BOB).await, before + 3);
        if late_ms > 400 {
            let next = cluster.nodes[cluster.leader().await].name.clone();
            assert_ne!(
                next, leader,
                "beyond the election timeout another one leads"
            );
        }
        cluster.nodes[0].ask("cluster_heal", json!([])).await;
    }
    cluster.agree().await;
}

/// A cluster in one process: a killed member restarts with its chain and its port, any number of times.
async fn restarts(storage: &[&str]) {
    let dir = tempfile::tempdir().unwrap();
    let first = free_ports(3);
    let port = first.to_string();
    let args = ["--nodes", "3", "--allow-faults", "--port", &port];
    let mut program = Program::start(dir.path(), args.iter().chain(storage));
    program.until_printed("Listening on ", 3).await;
    let urls = [first, first + 1].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
    for round in 1..3 {
        let mut first = Connection::open(urls[0]).await.unwrap();
        first.call("eth_sendTransaction", pay()).await.unwrap();
        let never = first.call("cluster_restart", json!(["node3"])).await;
        assert!(never.unwrap_err().to_string().contains("was not killed"));
        first.call("cluster_kill", json!(["node2"])).await.unwrap();
        let is_closed = eventually(async || Connection::open(urls[1]).await.is_err());
        assert!(is_closed.await, "node2 still listens");
        first.call("eth_sendTransaction", pay()).await.unwrap();
        let report = first.call("cluster_restart", json!(["node2"])).await;
        assert_eq!(report.unwrap()["applied"], json!(["node2"]));
        let mut second = Connection::open(urls[1]).await.unwrap();
        let head = second.call("eth_blockNumber", json!([])).await.unwrap();
        assert_eq!(quantity(&head), 3 * round - 1, "{storage:?}");
        second.call("eth_sendTransaction", pay()).await.unwrap();
    }
    program.signal("TERM");
    assert!(program.ended().await.status.success());
}

/// A restart waits a second for its kill. The end of that wait must not fail a later restart.
#[tokio::test]
async fn a_member_can_be_killed_and_restarted_again_and_again() {
    let dir = tempfile::tempdir().unwrap();
    let first = free_ports(3);
    let port = first.to_string();
    let args = ["--nodes", "3", "--allow-faults", "--port", &port];
    let mut program = Program::start(dir.path(), args);
    program.until_printed("Listening on ", 3).await;
    let address = SocketAddr::from(([127, 0, 0, 1], first));
    let mut node = Connection::open(address).await.unwrap();
    for _ in 0..20 {
        node.call("cluster_kill", json!(["node3"])).await.unwrap();
        let report = node.call("cluster_restart", json!(["node3"])).await;
        assert_eq!(report.unwrap()["applied"], json!(["node3"]));
    }
}

#[tokio::test]
async fn a_killed_member_of_one_process_comes_back() {
    restarts(&[]).await;
}

#[tokio::test]
async fn a_killed_member_comes_back_without_its_memory() {
    restarts(&["--ephemeral"]).await;
}

#[tokio::test]
async fn an_injected_fault_reaches_the_ipc_socket() {
    use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
    let sockets = praline_test_features::socket_dir().unwrap();
    let path = sockets.path().join("one.ipc");
    let flags = ["--allow-faults", "--ipc", path.to_str().unwrap()];
    let _running = single(&flags, &[]).await;
    let stream = tokio::net::UnixStream::connect(&path).await;
    let mut stream = BufReader::new(stream.unwrap());
    for (call, expected) in [
        (
            r#"{"id":1,"method":"cluster_rpcFault","params":["node1",{"status":429}]}"#,
            "result",
        ),
        (r#"{"id":2,"method":"eth_chainId"}"#, "injected fault"),
    ] {
        stream.write_all(call.as_bytes()).await.unwrap();
        let mut response = String::new();
        stream.read_line(&mut response).await.unwrap();
        assert!(response.contains(expected), "{response}");
    }
}
