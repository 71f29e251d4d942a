//! Tests branches as clients use them: the methods, their paths, their sockets, and prool's paths.

mod costs;

use crate::testing::Servers;
use futures::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use tokio_tungstenite::{client_async, tungstenite::Message};

/// Sends a request to node 2, and returns status and body.
async fn request(servers: &Servers, line: &str, body: &str) -> (u16, String) {
    let length = body.len();
    let head = "host: localhost:1\r\nconnection: close\r\naccept: text/html";
    let request = format!("{line} HTTP/1.1\r\n{head}\r\ncontent-length: {length}\r\n\r\n{body}");
    let (status, _, body) = servers.http(2, &request).await;
    (status, body)
}

async fn response(servers: &Servers, path: &str, method: &str, params: Value) -> Value {
    let call = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
    let (status, body) = request(servers, &format!("POST {path}"), &call.to_string()).await;
    assert_eq!(status, 200, "{path}: {body}");
    serde_json::from_str(&body).unwrap()
}

async fn call(servers: &Servers, path: &str, method: &str, params: Value) -> Value {
    let mut response = response(servers, path, method, params).await;
    assert!(response.get("error").is_none(), "{method}: {response}");
    response["result"].take()
}

async fn head(servers: &Servers, path: &str) -> Value {
    call(servers, path, "eth_blockNumber", json!([])).await
}

async fn create(servers: &Servers, options: Value) -> Value {
    call(servers, "/", "branch_create", json!([options])).await
}

async fn creation_error(servers: &Servers, options: Value) -> String {
    servers.error(2, "branch_create", json!([options])).await.1
}

#[tokio::test]
async fn a_branch_is_made_changed_reset_and_deleted() {
    let servers = Servers::start().await;
    servers.call(1, "anvil_mine", json!([3])).await;
    let made = create(&servers, json!({"name": "a"})).await;
    assert_eq!(
        made,
        json!({"name": "a", "url": "http://localhost:1/branch/a"})
    );
    let filter = call(&servers, "/branch/a", "eth_newBlockFilter", json!([])).await;
    call(&servers, "/branch/a", "anvil_mine", json!([2])).await;
    servers.call(1, "anvil_mine", json!([7])).await;
    assert_eq!(head(&servers, "/branch/a").await, "0x5");
    let changes = call(
        &servers,
        "/branch/a",
        "eth_getFilterChanges",
        json!([filter]),
    )
    .await;
    assert_eq!(changes.as_array().unwrap().len(), 2);
    servers
        .error(2, "eth_getFilterChanges", json!([filter]))
        .await;

    call(
        &servers,
        "/branch/a",
        "branch_create",
        json!([{"name": "b"}]),
    )
    .await;
    create(
        &servers,
        json!({"name": "c", "from": "a", "block": 4, "ttl": 0}),
    )
    .await;
    let list = servers.call(2, "branch_list", json!([])).await;
    let rows = list.as_array().unwrap().iter();
    let rows = rows.map(|row| {
        json!([
            row["name"],
            row["from"],
            row["block"],
            row["head"],
            row["ttl"]
        ])
    });
    let wanted = json!([
        ["a", null, 3, 5, 3600],
        ["b", "a", 5, 5, 3600],
        ["c", "a", 4, 4, 0]
    ]);
    assert_eq!(rows.collect::<Value>(), wanted);

    servers.call(2, "branch_reset", json!(["a"])).await;
    assert_eq!(head(&servers, "/branch/a").await, "0x3");
    assert_eq!(servers.call(2, "branch_delete", json!(["a"])).await, true);
    assert_eq!(servers.call(2, "branch_delete", json!(["a"])).await, false);
    assert_eq!(head(&servers, "/branch/b").await, "0x5");
    assert_eq!(head(&servers, "/").await, "0xa");
    let listed = servers.call(1, "branch_list", json!([])).await;
    let nodes = listed
        .as_array()
        .unwrap()
        .iter()
        .map(|branch| &branch["node"]);
    assert_eq!(nodes.collect::<Vec<_>>(), ["node2", "node2"]);
}

#[tokio::test]
async fn no_path_of_a_branch_leads_to_the_main_chain() {
    let servers = Servers::start().await;
    create(&servers, json!({"name": "a"})).await;
    let mine = r#"{"id":1,"method":"evm_mine"}"#;
    for path in [
        "/branch",
        "/branch/",
        "/branch/b",
        "/branch/b/",
        "/branch/a/x",
        "//branch//b",
    ] {
        let (status, body) = request(&servers, &format!("POST {path}"), mine).await;
        assert_eq!(status, 404, "{path}: {body}");
    }
    for path in ["/branch/b", "/branch/a/backup", "/branch/backup"] {
        assert_eq!(
            request(&servers, &format!("GET {path}"), "").await.0,
            404,
            "{path}"
        );
    }
    for path in ["/branch/a/backup", "/chaos/a/backup"] {
        let (_, message) = request(&servers, &format!("GET {path}"), "").await;
        assert!(message.contains("only the main chain"), "{message}");
    }
    assert_eq!(head(&servers, "/").await, "0x0");
    assert_eq!(head(&servers, "/branch/a/").await, "0x0");
    let (status, page) = request(&servers, "GET /branch/a", "").await;
    assert!(
        status == 200 && page.starts_with("<!doctype html>"),
        "{page}"
    );
}

#[tokio::test]
async fn bad_options_and_the_limit_are_errors() {
    let servers = Servers::configured(|config, _| config.settings.limits.branches = 1).await;
    for (options, wanted) in [
        (json!({"form": "a"}), "unknown key"),
        (json!({"from": "a"}), "no branch `a`"),
        (json!({"name": "a/b"}), "letters, digits"),
        (json!({"block": 1}), "blocks 0 to 0"),
        (json!({"block": "pending"}), "blocks 0 to 0"),
    ] {
        let error = creation_error(&servers, options).await;
        assert!(error.contains(wanted), "{error}");
    }
    create(&servers, json!({"name": "a"})).await;
    assert!(
        creation_error(&servers, json!({"name": "a"}))
            .await
            .contains("exists")
    );
    assert!(
        creation_error(&servers, json!({}))
            .await
            .contains("branches_max")
    );
}

#[tokio::test]
async fn a_socket_follows_its_branch_keeps_it_alive_and_ends_with_it() {
    let servers = Servers::start().await;
    create(&servers, json!({"name": "used", "ttl": 2})).await;
    let stream = servers.connect(2).await;
    let (mut socket, _) = client_async("ws://localhost/branch/used", stream)
        .await
        .unwrap();
    let subscribe = r#"{"id":1,"method":"eth_subscribe","params":["newHeads"]}"#;
    socket.send(Message::text(subscribe)).await.unwrap();
    socket.next().await.unwrap().unwrap();

    create(&servers, json!({"name": "idle", "ttl": 3})).await;
    while servers.call(2, "branch_list", json!([])).await[0]["name"] == "idle" {
        tokio::time::sleep(std::time::Duration::from_millis(100)).await;
    }
    servers.call(2, "anvil_mine", json!([2])).await;
    call(&servers, "/branch/used", "evm_mine", json!([])).await;
    let block = call(
        &servers,
        "/branch/used",
        "eth_getBlockByNumber",
        json!(["0x1", false]),
    )
    .await;
    let event = socket.next().await.unwrap().unwrap();
    let event: Value = serde_json::from_str(event.to_text().unwrap()).unwrap();
    assert_eq!(event["params"]["result"]["hash"], block["hash"]);

    servers.call(2, "branch_delete", json!(["used"])).await;
    let Message::Close(Some(frame)) = socket.next().await.unwrap().unwrap() else {
        panic!("the socket has got an event of the main chain");
    };
    assert!(frame.reason.contains("branch"), "{frame}");
}

#[tokio::test]
async fn with_the_flag_numbered_paths_are_branches_as_in_prool() {
    let servers = Servers::configured(|config, _| config.settings.numbered_branches = true).await;
    servers.call(1, "anvil_mine", json!([3])).await;
    assert_eq!(request(&servers, "GET /healthcheck", "").await.0, 200);
    call(&servers, "/1", "evm_mine", json!([])).await;
    assert_eq!(head(&servers, "/1").await, "0x4");
    assert_eq!(head(&servers, "/2").await, "0x3");
    let (status, started) = request(&servers, "GET /01/start", "").await;
    let endpoints = json!({"default": {"host": "localhost", "port": 1, "protocol": "http"}});
    let expected = json!({"url": "http://localhost:1/1", "host": "localhost", "port": 1, "endpoints": endpoints});
    assert_eq!(
        (status, serde_json::from_str::<Value>(&started).unwrap()),
        (200, expected)
    );
    assert_eq!(head(&servers, "/001").await, "0x4");
    assert_eq!(head(&servers, "/branch/1").await, "0x4");

    servers.call(1, "anvil_mine", json!([3])).await;
    assert_eq!(request(&servers, "POST /1/restart", "").await.0, 200);
    assert_eq!(head(&servers, "/1").await, "0x6");
    assert_eq!(request(&servers, "GET /2/stop", "").await.0, 200);
    assert_eq!(request(&servers, "GET /branch/2", "").await.0, 404);
    assert_eq!(request(&servers, "GET /1/backup", "").await.0, 404);
}

#[tokio::test]
async fn a_lease_is_a_branch_until_its_release() {
    let servers = Servers::configured(|config, _| config.settings.numbered_branches = true).await;
    let acquire = async || {
        let (_, body) = request(&servers, "POST /acquire", "").await;
        let lease: Value = serde_json::from_str(&body).unwrap();
        let path = lease["url"]
            .as_str()
            .unwrap()
            .replace("http://localhost:1", "");
        (
            path,
            format!("POST /release/{}", lease["token"].as_str().unwrap()),
        )
    };
    let ((first, release), (second, _)) = (acquire().await, acquire().await);
    call(&servers, &first, "evm_mine", json!([])).await;
    for (path, number) in [
        (first.as_str(), "0x1"),
        (second.as_str(), "0x0"),
        ("/", "0x0"),
    ] {
        assert_eq!(head(&servers, path).await, number, "{path}");
    }
    assert_eq!(request(&servers, &release, "").await.0, 204);
    for line in [release.as_str(), &format!("POST {first}"), "GET /acquire"] {
        assert_eq!(request(&servers, line, "").await.0, 404, "{line}");
    }
}

#[tokio::test]
async fn without_the_flag_numbered_paths_stay_the_main_chain() {
    let servers = Servers::start().await;
    call(&servers, "/1", "evm_mine", json!([])).await;
    assert_eq!(head(&servers, "/2").await, "0x1");
}

#[tokio::test]
async fn making_a_branch_needs_the_right_to_cheat() {
    let servers = Servers::configured(|config, _| {
        (config.settings.numbered_branches, config.settings.cheats) = (true, false);
    })
    .await;
    assert_eq!(servers.error(2, "branch_create", json!([])).await.0, -32601);
    for line in ["POST /1", "GET /1/start", "GET /1/stop", "POST /acquire"] {
        assert_eq!(request(&servers, line, "").await.0, 403, "{line}");
    }
}

#[tokio::test]
async fn branches_lie_behind_the_endpoint_of_the_config() {
    let servers =
        Servers::configured(|config, _| config.settings.endpoint = Some("/rpc".to_owned())).await;
    let made = call(&servers, "/rpc", "branch_create", json!([{"name": "a"}])).await;
    assert_eq!(made["url"], "http://localhost:1/rpc/branch/a");
    assert_eq!(head(&servers, "/rpc/branch/a").await, "0x0");
    assert_eq!(request(&servers, "POST /branch/a", "").await.0, 404);
}
