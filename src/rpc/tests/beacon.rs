//! Tests the beacon API as a rollup's node uses it.

use super::EMPTY_ACCOUNT;
use crate::testing::Servers;
use serde_json::{Value, json};

const BLOB_BYTES: usize = 1 << 17;

/// Returns status, head and body.
async fn get(servers: &Servers, path: &str, accept: &str) -> (u16, String, String) {
    let head = format!("host: x\r\nconnection: close\r\naccept: {accept}");
    let request = format!("GET /eth/v1/{path} HTTP/1.1\r\n{head}\r\n\r\n");
    servers.http(2, &request).await
}

async fn data(servers: &Servers, path: &str) -> Value {
    let (status, _, body) = get(servers, path, "*/*").await;
    assert_eq!(status, 200, "{path}: {body}");
    serde_json::from_str::<Value>(&body).unwrap()["data"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn blobs_are_found_by_the_slot_of_a_time_and_sent_as_ssz() {
    let servers = Servers::start().await;
    let number = |value: &Value| value.as_str().unwrap().parse::<u64>().unwrap();
    let genesis = number(&data(&servers, "beacon/genesis").await["genesis_time"]);
    servers
        .call(1, "evm_setNextBlockTimestamp", json!([genesis + 5]))
        .await;
    let blob = format!("0x00{}{}", "61".repeat(3), "00".repeat(BLOB_BYTES - 4));
    let request = json!([{"from": servers.account(0), "to": EMPTY_ACCOUNT, "blobs": [blob]}]);
    let hash = servers.call(1, "eth_sendTransaction", request).await;
    let sent = servers
        .call(1, "eth_getTransactionByHash", json!([hash]))
        .await;
    let slot = 5 / number(&data(&servers, "config/spec").await["SECONDS_PER_SLOT"]);
    let version = data(&servers, "node/version").await;
    assert!(version["version"].as_str().unwrap().contains("praline"));

    let path = format!("beacon/blobs/{slot}");
    assert_eq!(data(&servers, &path).await, json!([blob]));
    let missed = format!("beacon/blobs/{}", slot + 1);
    assert_eq!(get(&servers, &missed, "*/*").await.0, 404);
    for (accept, is_ssz) in [
        ("application/octet-stream", true),
        ("application/json;q=0.9, application/octet-stream", true),
        ("application/octet-stream;q=0.5,application/json", false),
    ] {
        let (_, head, body) = get(&servers, &path, accept).await;
        assert_eq!(
            head.contains("content-type: application/octet-stream"),
            is_ssz
        );
        assert_eq!(
            body.len() == BLOB_BYTES && body.starts_with("\0aaa\0"),
            is_ssz
        );
    }

    // Once a block has the slot's number, the hashes tell which is meant.
    servers.call(1, "hardhat_mine", json!([10])).await;
    assert_eq!(data(&servers, &path).await, json!([]));
    let wanted = sent["blobVersionedHashes"][0].as_str().unwrap();
    let named = format!("{path}?versioned_hashes={wanted}");
    assert_eq!(data(&servers, &named).await, json!([blob]));
}
