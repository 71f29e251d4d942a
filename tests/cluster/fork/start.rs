//! Tests the flags that select an upstream network, its block and the options of requests.

mod networks;
mod proxies;

use super::{proxy::Delivery, *};
use crate::harness::tls::{CERTIFICATE, encrypted};

/// Forks with these flags, and returns the number of the fork block.
async fn forked_at(dir: &Path, flags: &[&str]) -> u64 {
    let flags: Vec<&str> = ["--ephemeral"].iter().chain(flags).copied().collect();
    let (program, port) = program(dir, "1", &flags).await;
    let info = Chain::at(port)
        .await
        .call("anvil_nodeInfo", json!([]))
        .await;
    stop(program).await;
    info["forkConfig"]["forkBlockNumber"].as_u64().unwrap()
}

#[tokio::test]
async fn a_block_has_many_names() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let mut origin = Chain::at(network_port).await;
    let head = origin.call("eth_blockNumber", json!([])).await;
    assert_eq!(head, "0x4");
    let second = origin
        .call("eth_getBlockByNumber", json!(["0x2", false]))
        .await;
    let hash = second["hash"].as_str().unwrap();
    let url = format!("http://127.0.0.1:{network_port}");
    let socket = format!("ws://127.0.0.1:{network_port}");
    let at = format!("{url}@1");
    std::fs::write(dir.path().join("url"), format!("{url}\n")).unwrap();
    for (flags, number) in [
        (&["--fork-url", &url][..], 4),
        (&["--fork-url", &socket], 4),
        (&["--fork-url", &at], 1),
        (&["--fork-url-file", "url", "--fork-block-number", "2"], 2),
        (&["--fork-url", &url, "--fork-block-number", "-1"], 3),
        (&["--fork-url", &url, "--fork-block-number", "safe"], 4),
        (&["--fork-url", &url, "--fork-block-number", "finalized"], 4),
        (&["--fork-url", &url, "--fork-block-number", hash], 2),
        (&["--fork.url", &url, "--fork.blockNumber", "3"], 3),
        (&["--fork.url", &url, "--fork.preLatestConfirmations=2"], 2),
    ] {
        assert_eq!(forked_at(dir.path(), flags).await, number, "{flags:?}");
    }
    let variables = [("PRALINE_FORK_URL", url.as_str())];
    let port = free_ports(1).to_string();
    let args = ["--nodes", "1", "--ephemeral", "--port", &port];
    let mut program = Program::start_with(dir.path(), args, &variables);
    program.until_printed("Listening on", 1).await;
    assert!(
        program.stdout().contains("at block 4"),
        "{}",
        program.printed()
    );
    stop(program).await;
    let args = [
        "--fork-url",
        &url,
        "--fork-block-number",
        "99",
        "--port",
        "0",
    ];
    let ended = Program::start(dir.path(), args).ended().await;
    assert!(ended.stderr.contains("no block 99"), "{}", ended.stderr);
    stop(network).await;
}

#[tokio::test]
async fn a_network_can_be_reached_by_tls() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let sum = Chain::at(network_port).await.sum().await;
    let tls_port = encrypted(network_port).await;
    for scheme in ["https", "wss"] {
        let url = format!("{scheme}://localhost:{tls_port}/{CANARY}");
        let port = free_ports(1);
        let text = port.to_string();
        let args = ["--nodes", "1", "--ephemeral", "--port", &text];
        let args = args.iter().copied();
        let args = args.chain(["--retries", "0", "--fork-url", &url]);
        let trusted = [("SSL_CERT_FILE", CERTIFICATE)];
        let mut program = Program::start_with(dir.path(), args.clone(), &trusted);
        program.until_printed("Listening on", 1).await;
        assert_eq!(Chain::at(port).await.sum().await, sum, "{scheme}");
        stop(program).await;
        let ended = Program::start(dir.path(), args).ended().await;
        let error = ended.stderr.to_lowercase();
        assert!(error.contains("certificate"), "{error}");
        assert!(!error.contains(CANARY), "{error}");
    }
    stop(network).await;
}

#[tokio::test]
async fn requests_are_made_as_the_flags_say() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let proxy = Proxy::start(network_port, Duration::ZERO).await;
    let url = proxy.url();
    let flags = [
        "--ephemeral",
        "--fork-url",
        &url,
        "--fork-header",
        "X-Key: a, b",
        "--fork.userAgent=me",
        "--fork.username",
        "Aladdin",
        "--fork.password",
        "open sesame",
        "--fork-chain-id",
        "5",
    ];
    let (forked, port) = program(dir.path(), "1", &flags).await;
    let seen = proxy.seen();
    assert!(seen.iter().all(|request| !request.has("eth_chainId")));
    for (name, value) in [
        ("x-key", "a, b"),
        ("user-agent", "me"),
        ("authorization", "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ=="),
    ] {
        assert_eq!(seen[0].headers[name], value);
    }
    let mut chain = Chain::at(port).await;
    let metadata = chain.call("hardhat_metadata", json!([])).await;
    assert_eq!(metadata["forkedNetwork"]["chainId"], 5);
    drop(chain);
    stop(forked).await;
    // One retry, and a short timeout.
    proxy.rule(|_| Delivery::Passed(Duration::from_secs(5)));
    let start = Instant::now();
    let args = [
        "--nodes",
        "1",
        "--ephemeral",
        "--port",
        "0",
        "--fork-url",
        &url,
        "--retries",
        "1",
        "--fork-retry-backoff",
        "10",
        "--timeout",
        "100",
    ];
    let ended = Program::start(dir.path(), args).ended().await;
    assert!(
        ended.stderr.contains("no response within 0.1 s (2 tries)"),
        "{}",
        ended.stderr
    );
    assert!(start.elapsed() < Duration::from_secs(5));
    stop(network).await;
}

/// The first transactions of an upstream block are replayed at the same block number.
#[tokio::test]
async fn a_fork_can_begin_in_the_middle_of_a_block() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let mut origin = Chain::at(network_port).await;
    origin.call("evm_setAutomine", json!([false])).await;
    let mut sent = Vec::new();
    for value in [7, 8, 9] {
        let input = format!("{value:#066x}");
        let request = json!([{"from": FIRST, "to": WRITER, "data": input, "gas": "0x20000"}]);
        sent.push(origin.call("eth_sendTransaction", request).await);
    }
    origin.call("evm_mine", json!([])).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let hash = sent[1].as_str().unwrap();
    let flags = [
        "--data-dir",
        "data",
        "--fork-url",
        &url,
        "--fork-transaction-hash",
        hash,
    ];
    let (forked, port) = program(dir.path(), "3", &flags).await;
    for index in 0..3 {
        let mut chain = Chain::at(port + index).await;
        assert_eq!(chain.slot(WRITER, "0x0").await, format!("{:#066x}", 8));
        let block = json!(["latest", false]);
        let (own, upstream) = (
            chain.call("eth_getBlockByNumber", block.clone()).await,
            origin.call("eth_getBlockByNumber", block).await,
        );
        assert_eq!(own["transactions"], json!(sent[..2]));
        for field in [
            "number",
            "timestamp",
            "mixHash",
            "baseFeePerGas",
            "parentHash",
        ] {
            assert_eq!(own[field], upstream[field], "{field}");
        }
        for hash in &sent[..2] {
            let params = json!([hash]);
            let own = chain
                .call("eth_getTransactionReceipt", params.clone())
                .await;
            let upstream = origin.call("eth_getTransactionReceipt", params).await;
            assert_eq!(own["gasUsed"], upstream["gasUsed"]);
            assert_eq!(own["logs"][0]["topics"], upstream["logs"][0]["topics"]);
        }
        let last = json!([sent[2]]);
        assert_eq!(
            chain.call("eth_getTransactionByHash", last).await,
            Value::Null
        );
    }
    stop(forked).await;
    // A restart does not replay them again.
    let (again, port) = program(dir.path(), "3", &flags).await;
    assert_eq!(
        Chain::at(port)
            .await
            .call("eth_blockNumber", json!([]))
            .await,
        "0x5"
    );
    stop(again).await;
    stop(network).await;
}

#[tokio::test]
async fn a_fork_continues_from_its_state_file() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let flags = ["--ephemeral", "--fork-url", &url, "--state", "chain.json"];
    for balance in ["0x7b", "0x7"] {
        let (forked, port) = program(dir.path(), "1", &flags).await;
        let mut chain = Chain::at(port).await;
        let found = chain.call("eth_getBalance", json!([FUNDED])).await;
        assert_eq!(found, balance);
        chain.call("anvil_setBalance", json!([FUNDED, "0x7"])).await;
        stop(forked).await;
    }
    stop(network).await;
}

/// No server listens at the URL, so a fork would fail first.
#[tokio::test]
async fn a_dump_is_read_before_the_network() {
    let dir = tempfile::tempdir().unwrap();
    let url = format!("http://127.0.0.1:{}", free_ports(1));
    let network = ["--fork-url", &url, "--retries", "0"];
    let own = ["--nodes", "1", "--ephemeral", "--port", "0"];
    let args = own.iter().chain(&network);
    let args = args.chain(&["--load-state", "nothing"]);
    let ended = Program::start(dir.path(), args).ended().await;
    let message = "cannot read the dump `nothing`";
    assert!(ended.stderr.contains(message), "{}", ended.stderr);
}

#[tokio::test]
async fn a_reset_to_a_fork_leads_to_the_settings_and_accounts_of_this_start() {
    const PHRASE: &str = "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";
    let dir = tempfile::tempdir().unwrap();
    let (_network, network_port) = program(dir.path(), "1", &["--ephemeral"]).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let both = ["--data-dir", "data", "--fork-url", &url, "-a", "2"];
    let flags = [&both[..], &["--no-mining"]].concat();
    stop(program(dir.path(), "1", &flags).await.0).await;
    let flags = [&both[..], &["--mnemonic", PHRASE]].concat();
    let (_forked, port) = program(dir.path(), "1", &flags).await;
    let mut chain = Chain::at(port).await;
    let accounts = chain.call("eth_accounts", json!([])).await;
    let pay = json!({"from": accounts[0], "to": accounts[1], "value": "0x1"});
    chain.send(pay.clone()).await;
    chain.call("anvil_reset", json!([{"forking": {}}])).await;
    assert_eq!(chain.call("eth_accounts", json!([])).await, accounts);
    chain.send(pay).await;
}
