//! Tests a slow, failing or unreachable network: no write is partial, no missing value reads as zero, and other calls
//! go on.

use super::{proxy::Delivery, *};
use crate::harness::eventually_before;

const UNREAD: &str = "0x00000000000000000000000000000000000000bb";

pub(super) async fn forked(dir: &Path, url: &str, more: &[&str]) -> (Program, Vec<Chain>) {
    let flags = ["--ephemeral", "--retries", "0", "--fork-url", url];
    let flags: Vec<&str> = flags.iter().chain(more).copied().collect();
    let (program, port) = program(dir, "3", &flags).await;
    let mut nodes = Vec::new();
    for index in 0..3 {
        nodes.push(Chain::at(port + index).await);
    }
    (program, nodes)
}

#[tokio::test]
async fn without_the_network_nothing_is_half_done() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let proxy = Proxy::start(network_port, Duration::ZERO).await;
    let (program, mut nodes) = forked(dir.path(), &proxy.url(), &[]).await;
    proxy.cut();
    let before = nodes[0].call("cluster_info", json!([])).await;
    let call = json!({"from": FIRST, "to": CONTRACTS[0]});
    for node in &mut nodes {
        for (method, params) in [
            ("eth_sendTransaction", json!([call])),
            ("eth_call", json!([call, "latest"])),
            ("eth_estimateGas", json!([call])),
            ("eth_getBalance", json!([UNREAD])),
            ("eth_getStorageAt", json!([CONTRACTS[0], "0x1", "latest"])),
            ("anvil_addBalance", json!([UNREAD, "0x1"])),
            ("eth_getBlockByNumber", json!(["0x1", false])),
            (
                "eth_getLogs",
                json!([{"fromBlock": "0x1", "toBlock": "latest"}]),
            ),
            ("anvil_reset", json!([{"forking": {"blockNumber": 1}}])),
        ] {
            let error = node.error(method, params).await;
            assert!(error.contains(&proxy.host()), "{method}: {error}");
            assert!(
                error.contains("anvil_setRpcUrl"),
                "no remedy: {method}: {error}"
            );
            assert!(!error.contains(CANARY), "{error}");
        }
        let error = node.error("eth_sendTransaction", json!([call])).await;
        for part in [
            "-32000",
            &CONTRACTS[0][2..],
            "nothing was changed",
            "retryable",
        ] {
            assert!(error.to_lowercase().contains(part), "{part}: {error}");
        }
        let pending = node
            .call("eth_getTransactionCount", json!([FIRST, "pending"]))
            .await;
        let latest = node
            .call("eth_getTransactionCount", json!([FIRST, "latest"]))
            .await;
        assert_eq!(pending, latest);
        // Known values can still be used.
        node.send(json!({"from": FIRST, "to": FIRST, "value": "0x1"}))
            .await;
    }
    let after = nodes[0].call("cluster_info", json!([])).await;
    let more = |name: &str| after[name].as_u64().unwrap() - before[name].as_u64().unwrap();
    // A change of the leader, on a busy machine, has an entry of its own.
    let entries = 3..=3 + more("term");
    assert!(entries.contains(&more("index")), "{before} {after}");
    stop(program).await;
    stop(network).await;
}

#[tokio::test]
async fn mining_waits_only_for_the_transactions_that_lack_values() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let proxy = Proxy::start(network_port, Duration::ZERO).await;
    let more = ["--no-mining"];
    let (program, mut nodes) = forked(dir.path(), &proxy.url(), &more).await;
    // The sender is known, so the pool takes it.
    proxy.cut();
    let request = json!([{"from": FIRST, "to": CONTRACTS[0], "gas": "0x50000"}]);
    let waiting = nodes[1].call("eth_sendTransaction", request).await;
    let error = nodes[2].error("evm_mine", json!([])).await;
    assert!(error.contains(&proxy.host()), "{error}");
    assert_eq!(nodes[0].call("eth_blockNumber", json!([])).await, "0x4");
    nodes[0].call("evm_setIntervalMining", json!([1])).await;
    let second =
        json!({"from": "0x70997970c51812dc3a010c7d01b50e0d17dc79c8", "to": FIRST, "gas": "0x5208"});
    let sent = nodes[0].call("eth_sendTransaction", json!([second])).await;
    let deadline = Instant::now() + PATIENCE;
    assert!(eventually_before(deadline, async || nodes[0].is_mined(&sent).await).await);
    assert!(!nodes[0].is_mined(&waiting).await);
    let warning = "cannot fetch values of the live network";
    assert!(eventually_before(deadline, async || program.stdout().contains(warning)).await);
    // The network is back, and the next blocks have it.
    proxy.rule(|_| Delivery::Passed(Duration::ZERO));
    assert!(eventually_before(deadline, async || nodes[0].is_mined(&waiting).await).await);
    drop(nodes);
    let printed = stop(program).await;
    assert_eq!(printed.matches(warning).count(), 1, "{printed}");
    stop(network).await;
}

#[tokio::test]
async fn others_do_not_wait_for_a_slow_network() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let proxy = Proxy::start(network_port, Duration::ZERO).await;
    let (program, mut nodes) = forked(dir.path(), &proxy.url(), &[]).await;
    let delay = Duration::from_secs(3);
    proxy.rule(move |_| Delivery::Passed(delay));
    let sum = Chain::at(network_port).await.sum().await;
    let (mut slow, mut sender) = (nodes.remove(0), nodes.remove(0));
    let start = Instant::now();
    let slow = tokio::spawn(async move {
        let request = json!({"from": FIRST, "to": CONTRACTS[0]});
        assert_eq!(slow.sum().await, sum);
        slow.send(request).await;
        start.elapsed()
    });
    let mut done = 0;
    let other = "0x70997970c51812dc3a010c7d01b50e0d17dc79c8";
    while start.elapsed() < delay {
        let asked = Instant::now();
        sender
            .send(json!({"from": other, "to": other, "value": "0x1"}))
            .await;
        nodes[0].call("eth_getBalance", json!([FIRST])).await;
        assert!(asked.elapsed() < delay / 2, "{:?}", asked.elapsed());
        done += 1;
    }
    assert!(done > 10, "{done} writes in {delay:?}");
    assert!(slow.await.unwrap() >= delay);
    stop(program).await;
    stop(network).await;
}
