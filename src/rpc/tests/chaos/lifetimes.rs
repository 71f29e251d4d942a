//! What a chaos URL does to its chain, and when that ends.

use super::{Url, log, logging, range, request, with_logs};
use crate::testing::Servers;
use serde_json::{Value, json};
use std::time::Duration;

async fn with_epochs() -> Servers {
    let servers = with_logs(0).await;
    let finality = json!([{"slotsInAnEpoch": 4}]);
    servers.call(1, "chaos_setFinality", finality).await;
    servers
}

async fn head(servers: &Servers) -> Value {
    (servers.call(3, "eth_getBlockByNumber", json!(["latest", false]))).await
}

async fn nonce(url: &Url<'_>, tag: &str) -> Value {
    let params = json!([url.servers.account(0), tag]);
    url.ask("eth_getTransactionCount", params).await.unwrap()
}

async fn send(url: &Url<'_>) -> Value {
    let sent = url.ask("eth_sendTransaction", logging(url.servers)).await;
    sent.unwrap()
}

async fn exists(url: &Url<'_>) -> bool {
    url.post(&request("eth_chainId", &json!([]))).await.0 != 404
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reorg_leaves_the_settings_for_the_next_block() {
    let servers = with_epochs().await;
    for (method, params) in [
        ("evm_setNextBlockTimestamp", json!([4_000_000_000_u64])),
        ("anvil_setNextBlockBaseFeePerGas", json!(["0x4d"])),
        ("anvil_reorg", json!([1, []])),
    ] {
        servers.call(2, method, params).await;
    }
    assert_ne!(head(&servers).await["baseFeePerGas"], "0x4d");
    servers.call(2, "evm_mine", json!([])).await;
    let block = head(&servers).await;
    assert_eq!(block["timestamp"], "0xee6b2800");
    assert_eq!(block["baseFeePerGas"], "0x4d");
}

#[tokio::test(flavor = "multi_thread")]
async fn delayed_transactions_take_consecutive_nonces_and_all_arrive() {
    let servers = with_logs(0).await;
    let url = Url::new(&servers, json!({"send": {"delayBlocks": 1}})).await;
    let hashes = [send(&url).await, send(&url).await, send(&url).await];
    let status = servers.call(2, "txpool_status", json!([])).await;
    assert_eq!(status, json!({"pending": "0x0", "queued": "0x0"}));
    assert_eq!(nonce(&url, "pending").await, "0x3");
    let mut poor = logging(&servers);
    poor[0]["value"] = json!(format!("0x{}", "f".repeat(60)));
    let refused = url.ask("eth_sendTransaction", poor).await.unwrap_err();
    assert!(refused.to_string().contains("funds"), "{refused}");
    servers.call(2, "evm_mine", json!([])).await;
    assert_eq!(head(&servers).await["transactions"], json!(hashes));
    assert_eq!(url.faults().await, ["delayBlocks"; 3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_delayed_transaction_whose_nonce_was_taken_is_in_the_journal() {
    let servers = with_logs(0).await;
    let url = Url::new(&servers, json!({"send": {"delayBlocks": 1}})).await;
    send(&url).await;
    let mut other = logging(&servers);
    (other[0]["nonce"], other[0]["value"]) = (json!("0x0"), json!("0x1"));
    servers.call(2, "eth_sendTransaction", other).await;
    let entry = &url.journal().await[1];
    assert_eq!(entry["method"], "eth_sendTransaction");
    assert!(entry.to_string().contains("nonce too low"), "{entry}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_delayed_transaction_ends_with_a_revert_a_reset_or_its_url() {
    let servers = with_logs(0).await;
    let watcher = Url::new(&servers, json!({})).await;
    for end in ["evm_revert", "chaos_delete", "anvil_reset"] {
        let url = Url::new(&servers, json!({"send": {"delayBlocks": 2}})).await;
        let snapshot = servers.call(1, "evm_snapshot", json!([])).await;
        send(&url).await;
        let params = match end {
            "evm_revert" => json!([snapshot]),
            "chaos_delete" => json!([url.name]),
            _ => json!([]),
        };
        servers.call(1, end, params).await;
        assert_eq!(nonce(&watcher, "pending").await, "0x0", "{end}");
        servers.call(2, "anvil_mine", json!([9])).await;
        assert_eq!(nonce(&watcher, "latest").await, "0x0", "{end}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reset_of_its_branch_restarts_a_url_and_a_deletion_ends_it() {
    let servers = with_epochs().await;
    let branch = json!([{"name": "test"}]);
    servers.call(1, "branch_create", branch.clone()).await;
    let plain = Url::new(&servers, json!({"branch": "test"})).await;
    let faults = json!({"branch": "test", "reorg": {"rate": 1}, "send": {"delayBlocks": 3}});
    let url = Url::new(&servers, faults).await;
    let mut journals = Vec::new();
    for _ in 0..2 {
        send(&plain).await;
        send(&url).await;
        plain.ask("anvil_mine", json!([2])).await.unwrap();
        url.ask("eth_getLogs", range(0, 4)).await.unwrap();
        assert_eq!(url.losses(json!({})).await, [0, 0, 0]);
        assert_eq!(nonce(&plain, "latest").await, "0x1");
        assert_eq!(
            url.faults().await,
            ["reorg", "delayBlocks", "reorg", "reorg"]
        );
        journals.push(url.journal().await);
        servers.call(1, "branch_reset", json!(["test"])).await;
    }
    assert_eq!(journals[0], journals[1]);
    servers.call(1, "branch_delete", json!(["test"])).await;
    servers.call(1, "branch_create", branch).await;
    assert!(!exists(&url).await);
    assert_eq!(servers.call(1, "chaos_list", json!([])).await, json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_branch_has_nothing_of_its_parents_urls() {
    let servers = with_epochs().await;
    let faults = json!({"reorg": {"rate": 1}, "send": {"delayBlocks": 1}});
    let url = Url::new(&servers, faults).await;
    send(&url).await;
    (servers.call(1, "branch_create", json!([{"name": "test"}]))).await;
    let plain = Url::new(&servers, json!({"branch": "test"})).await;
    assert_eq!(nonce(&plain, "pending").await, "0x0");
    let first = || plain.ask("eth_getBlockByNumber", json!(["0x2", false]));
    plain.ask("evm_mine", json!([])).await.unwrap();
    let before = first().await;
    plain.ask("evm_mine", json!([])).await.unwrap();
    assert_eq!(first().await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_url_ends_with_its_token() {
    let servers = with_epochs().await;
    let new = json!([{"name": "ci", "role": "cheat"}]);
    let token = servers.call(1, "cluster_createToken", new).await;
    let body = request("chaos_create", &json!([{"reorg": {"rate": 1}}])).to_string();
    let (token, length) = (token["token"].as_str().unwrap(), body.len());
    let post = format!(
        "POST /t/{token} HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}"
    );
    head(&servers).await;
    assert_eq!(servers.http(3, &post).await.0, 200);
    for is_revoked in [false, true] {
        servers.call(2, "evm_mine", json!([])).await;
        if is_revoked {
            servers.call(2, "cluster_revokeToken", json!(["ci"])).await;
        }
        let before = head(&servers).await;
        servers.call(2, "evm_mine", json!([])).await;
        let is_kept = head(&servers).await["parentHash"] == before["hash"];
        let listed = servers.call(3, "chaos_list", json!([])).await;
        assert_eq!([is_kept, listed == json!([])], [is_revoked; 2]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_url_ends_after_its_ttl() {
    let servers = with_epochs().await;
    let listed = || servers.call(1, "chaos_list", json!([]));
    Url::new(&servers, json!({"name": "a"})).await;
    Url::new(&servers, json!({"name": "b", "ttl": 0})).await;
    let faults = json!({"name": "c", "ttl": 1, "reorg": {"rate": 1}});
    let url = Url::new(&servers, faults).await;
    while listed().await[2]["ttl"] == 1 {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let left = listed().await;
    assert_eq!(json!([left[0]["ttl"], left[1]["ttl"]]), json!([3600, 0]));
    assert!(!exists(&url).await);
    servers.call(2, "evm_mine", json!([])).await;
    let before = head(&servers).await;
    log(&servers).await;
    assert_eq!(head(&servers).await["parentHash"], before["hash"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_logs_of_a_filter_do_not_lag() {
    let servers = with_logs(3).await;
    let url = Url::new(&servers, json!({"backends": [2]})).await;
    let filter = url
        .ask("eth_newFilter", json!([{"fromBlock": "0x0"}]))
        .await;
    let logs = url.ask("eth_getFilterLogs", json!([filter.unwrap()])).await;
    assert_eq!(logs.unwrap().as_array().unwrap().len(), 3);
}
