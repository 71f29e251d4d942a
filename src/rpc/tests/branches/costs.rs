//! Tests the filters of branches, their interval mining and their memory, as clients see them.

use super::*;
use praline_chain::{spec::Hardfork, testing::spec};
use std::time::Duration;

const A: &str = "/branch/a";

fn number(quantity: &Value) -> u64 {
    u64::from_str_radix(&quantity.as_str().unwrap()[2..], 16).unwrap()
}

async fn listed(servers: &Servers, key: &str) -> u64 {
    let list = servers.call(2, "branch_list", json!([])).await;
    list[0][key].as_u64().unwrap()
}

async fn changes(servers: &Servers, path: &str, filter: &Value) -> Option<usize> {
    let response = response(servers, path, "eth_getFilterChanges", json!([filter])).await;
    response["result"].as_array().map(Vec::len)
}

#[tokio::test]
async fn filters_get_more_blocks_than_a_channel_holds() {
    let servers = Servers::of_chain(&spec(Hardfork::Paris), None).await;
    create(&servers, json!({"name": "a"})).await;
    let new = listed(&servers, "bytes").await;
    let filter = call(&servers, A, "eth_newBlockFilter", json!([])).await;
    assert!((new + 1..new + 4_096).contains(&listed(&servers, "bytes").await));
    call(&servers, A, "anvil_mine", json!([4_200])).await;
    assert_eq!(changes(&servers, A, &filter).await, Some(4_200));
}

#[tokio::test]
async fn the_oldest_event_of_the_node_makes_room() {
    let servers =
        Servers::configured(|config, _| config.settings.limits.filter_bytes = 20 * 128).await;
    create(&servers, json!({"name": "a"})).await;
    let unread = call(&servers, A, "eth_newBlockFilter", json!([])).await;
    let read = call(&servers, "/", "eth_newBlockFilter", json!([])).await;
    call(&servers, A, "anvil_mine", json!([20])).await;
    for _ in 0..3 {
        call(&servers, "/", "anvil_mine", json!([10])).await;
        assert_eq!(changes(&servers, "/", &read).await, Some(10));
    }
    assert_eq!(changes(&servers, A, &unread).await, None);
}

#[tokio::test]
async fn a_large_count_is_a_range_and_the_largest_branch_is_refused_alone() {
    let servers =
        Servers::configured(|config, _| config.settings.limits.branch_bytes = 256 << 10).await;
    create(&servers, json!({"name": "a"})).await;
    call(&servers, A, "hardhat_mine", json!([1_000_000])).await;
    assert_eq!(number(&head(&servers, A).await), 1_000_000);
    assert!(listed(&servers, "bytes").await < 100 << 10);

    let refused = response(&servers, A, "anvil_mine", json!([256])).await;
    let message = refused["error"]["message"].as_str().unwrap();
    assert!(message.contains("the branch `a`"), "{message}");
    create(&servers, json!({"name": "b"})).await;
    call(&servers, "/branch/b", "anvil_mine", json!([3])).await;
}

#[tokio::test]
async fn a_branch_mines_on_time_for_subscribers_and_waiting_sends_only() {
    let servers = Servers::start().await;
    create(&servers, json!({"name": "a"})).await;
    call(&servers, A, "anvil_setIntervalMining", json!([0.02])).await;
    let asleep = listed(&servers, "head").await;
    tokio::time::sleep(Duration::from_millis(200)).await;
    assert_eq!(listed(&servers, "head").await, asleep);
    assert!(number(&head(&servers, A).await) >= asleep + 9);

    let transfer = json!([{"from": servers.account(0), "to": servers.account(1)}]);
    let receipt = call(&servers, A, "eth_sendTransactionSync", transfer).await;
    assert_eq!(receipt["status"], "0x1");

    let stream = servers.connect(2).await;
    let (mut socket, _) = client_async("ws://localhost/branch/a", stream)
        .await
        .unwrap();
    let subscribe = r#"{"id":1,"method":"eth_subscribe","params":["newHeads"]}"#;
    socket.send(Message::text(subscribe)).await.unwrap();
    socket.next().await.unwrap().unwrap();
    let mut heads = Vec::new();
    for _ in 0..3 {
        let event = socket.next().await.unwrap().unwrap();
        let event: Value = serde_json::from_str(event.to_text().unwrap()).unwrap();
        heads.push(number(&event["params"]["result"]["number"]));
    }
    assert_eq!(heads, [0, 1, 2].map(|later| heads[0] + later));
}
