//! Tests what a client behind a load balancer needs: any member serves its filters and branches, and one that is cut off
//! says so. `tests/clients/machines` has the same with a real proxy.

use crate::harness::{Cluster, Connection, Node, Options, eventually, network::DEV};
use futures::{SinkExt as _, StreamExt as _, future::join_all};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};
use tokio_tungstenite::{WebSocketStream, client_async, tungstenite::Message};

const LOGGER: &str = "0x00000000000000000000000000000000000000aa";
const PROXY: &str = "X-Forwarded-For: 203.0.113.7\r\n";

async fn start(storage: &'static str, flags: &[&str]) -> Cluster {
    let mut cluster = Cluster::planned(&Options {
        storage,
        ..Options::for_elections()
    });
    cluster
        .nodes
        .iter_mut()
        .for_each(|node| node.launch_with(flags));
    for node in &mut cluster.nodes {
        node.until_listening().await;
        node.act_as_owner().await;
    }
    for node in &cluster.nodes {
        until_ready(node).await;
        // Two followers can be ready before they are connected to each other.
        let reaches_all = eventually(async || {
            let members = node.ask("cluster_statuses", json!([])).await;
            let mut members = members.as_array().unwrap().iter();
            members.all(|member| !member["status"].is_null())
        });
        assert!(reaches_all.await);
    }
    cluster.nodes[0]
        .ask("anvil_setCode", json!([LOGGER, "0x5f5fa0"]))
        .await;
    cluster
}

/// Returns the status and the body of the response to a `POST`, or without a body to a `GET`.
pub(crate) async fn http(node: &Node, path: &str, headers: &str, body: &str) -> (u16, String) {
    let mut stream = TcpStream::connect(node.rpc).await.unwrap();
    let (verb, length) = (if body.is_empty() { "GET" } else { "POST" }, body.len());
    let head = format!(
        "{verb} {path} HTTP/1.0\r\nHost: localhost\r\n{headers}Content-Length: {length}\r\n\r\n"
    );
    stream.write_all((head + body).as_bytes()).await.unwrap();
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).await.unwrap();
    let response = String::from_utf8_lossy(&bytes);
    (
        response[9..12].parse().unwrap(),
        response.split_once("\r\n\r\n").unwrap().1.to_owned(),
    )
}

pub(super) fn request(method: &str, params: &Value) -> String {
    json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).to_string()
}

async fn until_ready(node: &Node) {
    assert!(eventually(async || http(node, "/readyz", "", "").await.0 == 200).await);
}

async fn at(node: &Node, path: &str) -> Connection {
    Connection::open(node.rpc)
        .await
        .unwrap()
        .at(path.to_owned())
}

fn logging() -> Value {
    json!([{"from": DEV[0], "to": LOGGER}])
}

async fn changes(node: &Node, filter: &Value) -> Vec<Value> {
    serde_json::from_value(node.ask("eth_getFilterChanges", json!([filter])).await).unwrap()
}

fn hashes(logs: &[Value]) -> Vec<Value> {
    logs.iter()
        .map(|log| log["transactionHash"].clone())
        .collect()
}

async fn subscribe(node: &Node, path: &str) -> WebSocketStream<TcpStream> {
    let stream = TcpStream::connect(node.rpc).await.unwrap();
    // Python's `websocket-client` sends the server's own origin, as the node's page does.
    let url = format!("ws://{}{path}", node.rpc).parse().unwrap();
    let opening = tokio_tungstenite::tungstenite::ClientRequestBuilder::new(url)
        .with_header("Origin", format!("http://{}", node.rpc));
    let (mut socket, _) = client_async(opening, stream).await.unwrap();
    socket
        .send(Message::text(request(
            "eth_subscribe",
            &json!(["newHeads"]),
        )))
        .await
        .unwrap();
    assert!(next(&mut socket).await.unwrap().contains("result"));
    socket
}

/// Returns the next text, or the reason of the end.
async fn next(socket: &mut WebSocketStream<TcpStream>) -> Result<String, String> {
    loop {
        match socket.next().await {
            Some(Ok(Message::Text(text))) => return Ok(text.to_string()),
            Some(Ok(Message::Close(Some(frame)))) => return Err(frame.reason.to_string()),
            Some(Ok(_)) => {}
            _ => return Err(String::new()),
        }
    }
}

#[tokio::test]
async fn a_filter_gives_each_change_once_at_any_member_and_outlives_all_of_them() {
    let mut cluster = start("snapshot_interval_entries = 10", &[]).await;
    let maker = &cluster.nodes[0];
    let [logs, unpolled] = [
        maker
            .ask(
                "eth_newFilter",
                json!([{"address": LOGGER, "fromBlock": "0x0"}]),
            )
            .await,
        maker.ask("eth_newFilter", json!([{}])).await,
    ];
    let blocks = maker.ask("eth_newBlockFilter", json!([])).await;
    let mut all = Vec::new();
    for victim in 0..3 {
        cluster.nodes[victim].kill().await;
        // More entries than the log keeps, so the member gets a snapshot.
        for step in 0..12 {
            let (writer, reader) = (
                &cluster.nodes[(victim + 1 + step % 2) % 3],
                &cluster.nodes[(victim + 2 - step % 2) % 3],
            );
            all.push(writer.ask("eth_sendTransaction", logging()).await);
            assert_eq!(hashes(&changes(reader, &logs).await), all[all.len() - 1..]);
            assert_eq!(changes(writer, &blocks).await.len(), 1);
        }
        cluster.nodes[victim].restart().await;
        until_ready(&cluster.nodes[victim]).await;
        assert!(changes(&cluster.nodes[victim], &logs).await.is_empty());
    }
    let [first, second, third] = [0, 1, 2].map(|node| &cluster.nodes[node]);
    assert_eq!(hashes(&changes(third, &unpolled).await), all);

    for _ in 0..10 {
        let hash = first.ask("eth_sendTransaction", logging()).await;
        let polls = join_all(cluster.nodes.iter().map(|node| changes(node, &logs))).await;
        assert_eq!(hashes(&polls.concat()), [hash]);
    }
    first.ask("anvil_rollback", json!([1])).await;
    assert_eq!(changes(second, &logs).await[0]["removed"], true);

    first.ask("evm_mine", json!([])).await;
    let entries = async || first.ask("cluster_status", json!([])).await["appliedIndex"].take();
    let before = entries().await;
    for node in &cluster.nodes {
        assert!(changes(node, &logs).await.is_empty());
    }
    assert_eq!(entries().await, before);
    assert_eq!(
        second
            .ask("eth_getFilterLogs", json!([logs]))
            .await
            .as_array()
            .unwrap()
            .len(),
        45
    );
    assert_eq!(second.ask("eth_uninstallFilter", json!([logs])).await, true);
    assert_eq!(third.ask("eth_uninstallFilter", json!([logs])).await, false);
}

#[tokio::test]
async fn a_filter_lives_while_it_is_polled_at_any_member_and_counts_at_all() {
    let cluster = start("[server]\nfilter_idle_seconds = 2\nfilters_max = 4", &[]).await;
    let make = async |node: usize| cluster.nodes[node].call("eth_newFilter", json!([{}])).await;
    let polled = make(0).await.unwrap();
    for node in [0, 1, 2] {
        make(node).await.unwrap();
    }
    assert!(
        make(1)
            .await
            .unwrap_err()
            .to_string()
            .contains("too many filters")
    );
    // Once the others have expired, this one has been idle at two members for as long.
    let is_free =
        async || changes(&cluster.nodes[0], &polled).await.is_empty() && make(2).await.is_ok();
    assert!(eventually(is_free).await);
    assert!(changes(&cluster.nodes[2], &polled).await.is_empty());
}

#[tokio::test]
async fn a_request_that_is_repeated_with_its_key_has_one_effect() {
    let cluster = start("", &[]).await;
    let filter = cluster.nodes[0].ask("eth_newFilter", json!([{}])).await;
    let signed = cluster.nodes[0]
        .ask(
            "eth_signTransaction",
            json!([{"from": DEV[1], "to": LOGGER}]),
        )
        .await;
    let signed = signed.get("raw").unwrap_or(&signed);
    for (method, params) in [
        ("eth_sendTransaction", logging()),
        ("eth_sendRawTransaction", json!([signed])),
        ("evm_mine", json!([])),
        ("eth_getFilterChanges", json!([filter])),
    ] {
        let mut responses = Vec::new();
        for node in &cluster.nodes {
            responses.push(
                http(
                    node,
                    "/",
                    "Idempotency-Key: one\r\n",
                    &request(method, &params),
                )
                .await,
            );
        }
        assert!(
            responses[0].1.contains("result") && !responses[0].1.contains(":[]}"),
            "{responses:?}"
        );
        assert!(
            responses.iter().all(|response| *response == responses[0]),
            "{responses:?}"
        );
    }
    assert_eq!(cluster.nodes[1].head().await["number"], "0x3");
    assert!(changes(&cluster.nodes[1], &filter).await.is_empty());
    http(
        &cluster.nodes[1],
        "/",
        "Idempotency-Key: two\r\n",
        &request("evm_mine", &json!([])),
    )
    .await;
    assert_eq!(cluster.nodes[1].head().await["number"], "0x4");
}

#[tokio::test]
async fn each_of_the_equal_calls_in_a_repeated_batch_has_one_effect() {
    let cluster = start("", &[]).await;
    let batch = format!("[{0},{0},{0}]", request("eth_sendTransaction", &logging()));
    let mut first = None;
    for node in &cluster.nodes {
        let response = http(node, "/", "Idempotency-Key: one\r\n", &batch).await;
        assert_eq!(*first.get_or_insert_with(|| response.clone()), response);
        assert_eq!(
            node.ask(
                "eth_getTransactionCount",
                json!([logging()[0]["from"], "latest"])
            )
            .await,
            "0x3"
        );
    }
}

#[tokio::test]
async fn a_member_that_is_cut_off_says_so_and_the_election_closes_nothing() {
    // Requests wait out this time before they are refused.
    let mut cluster = start("", &["--allow-faults", "--write-timeout", "8000"]).await;
    let leader = cluster.leader().await;
    let (lost, other) = (&cluster.nodes[leader], &cluster.nodes[(leader + 1) % 3]);
    let (mut closed, mut open) = (subscribe(lost, "/").await, subscribe(other, "/").await);
    other.ask("cluster_partition", json!([[[lost.name]]])).await;
    assert!(
        next(&mut closed)
            .await
            .unwrap_err()
            .contains("no contact with a majority")
    );
    assert_eq!(http(lost, "/readyz", "", "").await.0, 503);
    let status = lost.ask("cluster_status", json!([])).await;
    assert_eq!(
        [&status["role"], &status["leader"], &status["isolated"]],
        [&json!("candidate"), &Value::Null, &json!(true)]
    );
    let metrics = http(lost, "/metrics", "", "").await.1;
    assert!(
        metrics.contains("consensus_has_leader 0") && metrics.contains("consensus_has_majority 0")
    );
    for (headers, wanted) in [("", 200), (PROXY, 503)] {
        let (status, body) =
            http(lost, "/", headers, &request("eth_blockNumber", &json!([]))).await;
        assert!(
            status == wanted && body.contains("-32005") && body.contains("cut off"),
            "{status} {body}"
        );
    }
    other.ask("evm_mine", json!([])).await;
    assert!(next(&mut open).await.unwrap().contains("parentHash"));
    other.ask("cluster_heal", json!([])).await;
    until_ready(lost).await;
    lost.ask("evm_mine", json!([])).await;

    for node in [1, 2] {
        cluster.nodes[node].kill().await;
    }
    let error = cluster.nodes[0]
        .call("evm_mine", json!([]))
        .await
        .unwrap_err()
        .to_string();
    assert!(error.contains("stopped: node2, node3"), "{error}");
}

#[tokio::test]
async fn branches_and_chaos_urls_are_reached_at_any_member() {
    let cluster = start("", &["--anonymous=read"]).await;
    let [owner, second, third] = [0, 1, 2].map(|node| &cluster.nodes[node]);
    owner.ask("branch_create", json!([{"name": "b"}])).await;
    second
        .ask("chaos_create", json!([{"name": "c", "branch": "b"}]))
        .await;
    let mut socket = subscribe(second, "/branch/b").await;
    at(third, "/branch/b")
        .await
        .with_header(&third.owner_header().await.unwrap())
        .ask("evm_mine", json!([]))
        .await;
    assert!(next(&mut socket).await.unwrap().contains("parentHash"));
    for path in ["/branch/b", "/chaos/c"] {
        assert_eq!(
            at(second, path)
                .await
                .ask("eth_blockNumber", json!([]))
                .await,
            "0x1"
        );
    }
    let large = format!("0x{}", "5b".repeat(1 << 20));
    at(second, "/branch/b")
        .await
        .with_header(&second.owner_header().await.unwrap())
        .ask("anvil_setCode", json!([LOGGER, large]))
        .await;
    assert_eq!(
        at(third, "/branch/b")
            .await
            .ask("eth_getCode", json!([LOGGER]))
            .await,
        large
    );
    let page = http(third, "/branch/b", "Accept: text/html\r\n", "").await;
    assert_eq!(
        page,
        http(owner, "/branch/b", "Accept: text/html\r\n", "").await
    );

    let token = owner
        .ask(
            "cluster_createToken",
            json!([{"name": "ci", "role": "cheat"}]),
        )
        .await["token"]
        .take();
    let mine = request("evm_mine", &json!([]));
    assert!(
        http(third, "/branch/b", PROXY, &mine)
            .await
            .1
            .contains("needs a token")
    );
    let with_token = format!("/t/{}/branch/b", token.as_str().unwrap());
    assert!(
        http(third, &with_token, PROXY, &mine)
            .await
            .1
            .contains("result")
    );
}

#[tokio::test]
async fn any_member_manages_a_branch_which_ends_with_its_own() {
    let mut cluster = start("", &[]).await;
    let [owner, second, third] = [0, 1, 2].map(|node| &cluster.nodes[node]);
    let mine = request("evm_mine", &json!([]));
    owner.ask("branch_create", json!([{"name": "b"}])).await;
    at(owner, "/branch/b")
        .await
        .ask("evm_mine", json!([]))
        .await;
    owner.ask("chaos_create", json!([{"name": "c"}])).await;
    assert_eq!(
        third.ask("branch_list", json!([])).await[0]["node"],
        "node1"
    );
    assert_eq!(
        third.ask("chaos_journal", json!(["c"])).await,
        owner.ask("chaos_journal", json!(["c"])).await
    );
    third.ask("branch_reset", json!(["b"])).await;
    assert_eq!(
        at(owner, "/branch/b")
            .await
            .ask("eth_blockNumber", json!([]))
            .await,
        "0x0"
    );
    for (method, name) in [("branch_create", "b"), ("chaos_create", "c")] {
        let (_, body) = http(
            third,
            "/",
            PROXY,
            &request(method, &json!([{"name": name}])),
        )
        .await;
        assert!(body.contains("exists at node1"), "{body}");
    }
    third.ask("branch_create", json!([{"name": "b"}])).await;
    at(third, "/branch/b")
        .await
        .ask("evm_mine", json!([]))
        .await;
    assert_eq!(
        at(owner, "/branch/b")
            .await
            .ask("eth_blockNumber", json!([]))
            .await,
        "0x0"
    );
    assert_eq!(third.ask("branch_delete", json!(["b"])).await, true);

    let mut socket = subscribe(second, "/branch/b").await;
    cluster.nodes[0].kill().await;
    next(&mut socket).await.unwrap_err();
    let (status, body) = http(&cluster.nodes[1], "/branch/b", "", &mine).await;
    assert!(
        status == 404 && body.contains("ends with the member") && body.contains("node1"),
        "{body}"
    );
    let reset = cluster.nodes[1].call("branch_reset", json!(["b"])).await;
    assert!(
        reset
            .unwrap_err()
            .to_string()
            .contains("may have it: node1")
    );
}
