//! Tests that the key in a provider's URL reaches the provider alone.

use super::*;

/// Returns the files under a directory that hold the key.
fn leaks(dir: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.extend(leaks(&path));
        } else {
            let bytes = std::fs::read(&path).unwrap();
            let is_there = bytes
                .windows(CANARY.len())
                .any(|part| part == CANARY.as_bytes());
            found.extend(is_there.then(|| path.display().to_string()));
        }
    }
    found
}

#[tokio::test]
async fn the_key_of_a_provider_appears_nowhere() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let proxy = Proxy::start(network_port, Duration::ZERO).await;
    let secret = format!("X-Key: {CANARY}-in-a-header");
    let args = [
        "--nodes",
        "3",
        "--data-dir",
        "data",
        "-vvvvv",
        "--log-bodies",
        "--log-file",
        "log",
        "--config-out",
        "accounts.json",
        "--dump-state",
        "dump.json",
        "--fork-facts",
        "facts.json",
        "--retries",
        "0",
        "--fork-cache-path",
        "cache",
        "--fork-header",
        &secret,
        "--anonymous=cheat",
    ];
    let port = free_ports(3);
    let text = port.to_string();
    let args = args.iter().copied().chain(["--port", &text]);
    let url = proxy.url();
    let owner_secret = "o".repeat(32);
    let variables = [
        ("PRALINE_FORK_URL", url.as_str()),
        ("RUST_LOG", "trace"),
        ("PRALINE_OWNER_SECRET", &owner_secret),
    ];
    let mut program = Program::start_with(dir.path(), args, &variables);
    program.until_printed("Listening on", 3).await;
    let mut responses = String::new();
    for index in 0..3 {
        let mut node = Chain::at(port + index).await;
        node.sum().await;
        let nothing = json!([]);
        for method in [
            "anvil_metadata",
            "hardhat_metadata",
            "anvil_dumpState",
            "cluster_forkFacts",
            "cluster_settings",
            "cluster_status",
            "cluster_identity",
            "web3_clientVersion",
        ] {
            responses += &node.call(method, nothing.clone()).await.to_string();
        }
    }
    // A provider that repeats the key in its errors, and one that is unreachable.
    let mut node = Chain::at(port).await;
    let unread = json!(["0x00000000000000000000000000000000000000bb"]);
    for status in [200, 401, 500] {
        proxy.rule(move |_| {
            let error = json!({"code": -1, "message": format!("bad key {CANARY}")});
            let body = json!({"jsonrpc": "2.0", "id": null, "error": error});
            proxy::Delivery::Response(status, body.to_string())
        });
        responses += &node.error("eth_getBalance", unread.clone()).await;
        responses += &node
            .error("eth_getBlockByNumber", json!(["0x1", false]))
            .await;
    }
    proxy.cut();
    responses += &node.error("eth_getBalance", unread).await;
    let bad = format!("ftp://{CANARY}");
    responses += &node.error("anvil_setRpcUrl", json!([bad])).await;
    responses += &node
        .error("anvil_reset", json!([{"forking": {"jsonRpcUrl": bad}}]))
        .await;
    assert!(responses.contains(&proxy.host()));
    // Only the owner gets the whole URL.
    let token = node
        .call(
            "cluster_createToken",
            json!([{"name": "ci", "role": "admin"}]),
        )
        .await;
    let bearer = format!("Authorization: Bearer {}", token["token"].as_str().unwrap());
    let owner = format!("Sec-Praline-Owner: {owner_secret}");
    for header in [
        &owner,
        "Accept: */*",
        "Origin: http://localhost:3000",
        "X-Forwarded-For: 192.0.2.1",
        &bearer,
    ] {
        let info = node_info(port, header).await;
        assert!(info.contains(&proxy.host()), "{header}: {info}");
        assert_eq!(info.contains(CANARY), header == owner, "{header}: {info}");
    }
    let mut metrics = tokio::net::TcpStream::connect(("127.0.0.1", port))
        .await
        .unwrap();
    tokio::io::AsyncWriteExt::write_all(&mut metrics, b"GET /metrics HTTP/1.0\r\n\r\n")
        .await
        .unwrap();
    tokio::io::AsyncReadExt::read_to_string(&mut metrics, &mut responses)
        .await
        .unwrap();
    assert!(!responses.contains(CANARY), "{responses}");
    drop(node);
    let backup = [
        "backup",
        "all.backup",
        "--url",
        &format!("http://127.0.0.1:{port}"),
    ];
    let ended = Program::start(dir.path(), backup).ended().await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    let printed = stop(program).await;
    let lines: Vec<&str> = printed
        .lines()
        .filter(|line| line.contains(CANARY))
        .collect();
    assert!(lines.is_empty(), "{lines:?}");
    for name in [
        "log",
        "accounts.json",
        "dump.json",
        "facts.json",
        "cache",
        "all.backup",
    ] {
        assert!(dir.path().join(name).exists(), "{name}");
    }
    assert_eq!(leaks(dir.path()), [""; 0]);
    stop(network).await;
}

#[tokio::test]
async fn a_url_in_the_wrong_place_is_printed_without_its_key() {
    let dir = tempfile::tempdir().unwrap();
    let node = crate::harness::Running::start(dir.path(), 1, &["--log-bodies"]).await;
    let (own, key) = (
        format!("--url=http://127.0.0.1:{}", node.port),
        format!("http://127.0.0.1:{}/v2/{CANARY}", node.port),
    );
    std::fs::write(
        dir.path().join("wrong.toml"),
        format!("[chains.s]\nfork = \"{key}\""),
    )
    .unwrap();
    for words in [
        &["chain", "create", "x", "--fork", &key, &own][..],
        &["chain", "create", "x", "--from", &key, &own],
        &["chain", "delete", &key, &own],
        &["--config=wrong.toml"],
        &["--hardfork", &key],
        &["--chains", &key],
        &[&key],
    ] {
        let ended = crate::harness::run(dir.path(), words).await;
        let printed = ended.stdout + &ended.stderr;
        assert!(
            !printed.is_empty() && !printed.contains(CANARY),
            "{printed}"
        );
    }
    let printed = node.stop().await;
    assert!(
        printed.contains("chain_create") && !printed.contains(CANARY),
        "{printed}"
    );
}

/// Returns the response to `anvil_nodeInfo` with one more HTTP header.
async fn node_info(port: u16, header: &str) -> String {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let body = r#"{"jsonrpc":"2.0","id":1,"method":"anvil_nodeInfo"}"#;
    let request = format!(
        "POST / HTTP/1.0\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n{header}\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    let mut stream = tokio::net::TcpStream::connect(("127.0.0.1", port))
        .await
        .unwrap();
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    response
}
