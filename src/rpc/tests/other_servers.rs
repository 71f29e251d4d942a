//! Results that follow another server: Tenderly, a wallet (EIP-5792), or the node of `--like`.

use crate::testing::Servers;
use alloy::primitives::U256;
use serde_json::{Value, json};

const TOKEN: &str = "0x00000000000000000000000000000000000c0de0";
const OTHER: &str = "0x00000000000000000000000000000000000c0de1";
/// A token that keeps each balance in the slot of the address.
const PLAIN_TOKEN: &str = "0x600435545f5260205ff3";

async fn head(servers: &Servers) -> Value {
    servers
        .call(2, "eth_getBlockByNumber", json!(["latest", false]))
        .await
}

async fn token_balance(servers: &Servers) -> U256 {
    let call = json!([{"to": TOKEN, "data": format!("0x70a08231{:0>64}", &OTHER[2..])}]);
    serde_json::from_value(servers.call(2, "eth_call", call).await).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn tenderlys_cheats_return_a_hash() {
    let servers = Servers::start().await;
    let hash = head(&servers).await["hash"].take();
    for (method, params) in [
        ("tenderly_setBalance", json!([OTHER, "0x5"])),
        ("tenderly_addBalance", json!([[OTHER], "0x5"])),
        ("tenderly_setCode", json!([TOKEN, PLAIN_TOKEN])),
        ("tenderly_setStorageAt", json!([TOKEN, "0x1", "0x2"])),
        ("tenderly_setMaxErc20Balance", json!([TOKEN, OTHER])),
        ("tenderly_setErc20Balance", json!([TOKEN, OTHER, "0x7"])),
        ("tenderly_addErc20Balance", json!([TOKEN, [OTHER], "0x2"])),
    ] {
        assert_eq!(servers.call(1, method, params).await, hash, "{method}");
    }
    assert_eq!(token_balance(&servers).await, U256::from(9));
}

#[tokio::test(flavor = "multi_thread")]
async fn tenderlys_timestamp_may_come_without_a_list() {
    let servers = Servers::start().await;
    let time = 4_000_000_000_u64;
    for (time, params) in [(time, json!(time)), (time + 9, json!([time + 9]))] {
        assert_eq!(
            servers
                .call(1, "tenderly_setNextBlockTimestamp", params)
                .await,
            time
        );
        servers.call(1, "evm_mine", json!([])).await;
        let latest = servers.call(3, "evm_getLatest", json!([])).await;
        assert_eq!(latest["timestamp"], format!("{time:#x}"));
        assert_eq!(latest, head(&servers).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_max_balance_is_the_largest_that_the_token_returns() {
    let servers = Servers::start().await;
    for unused_bits in [160_usize, 1, 0] {
        // The same token, which clears the top bits of a balance.
        let code = format!("0x6004355460{unused_bits:02x}1b60{unused_bits:02x}1c5f5260205ff3");
        servers
            .call(1, "tenderly_setCode", json!([TOKEN, code]))
            .await;
        servers
            .call(1, "tenderly_setMaxErc20Balance", json!([TOKEN, OTHER]))
            .await;
        assert_eq!(token_balance(&servers).await, U256::MAX >> unused_bits);
    }
    let (code, message) = servers
        .error(1, "tenderly_addErc20Balance", json!([TOKEN, OTHER, "0x1"]))
        .await;
    assert!(code == -32602 && message.contains("overflows"), "{message}");
    let (_, message) = servers
        .error(1, "tenderly_addErc20Balance", json!([OTHER, OTHER, "0x1"]))
        .await;
    assert!(message.contains("no slot found"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_that_is_replaced_or_dropped_has_status_400_on_every_node() {
    let servers = Servers::start().await;
    servers.call(1, "evm_setAutomine", json!([false])).await;
    let send =
        async |batch: Value| servers.call(1, "wallet_sendCalls", json!([batch])).await["id"].take();
    let status = async |id: &Value| {
        servers.call(2, "wallet_getCallsStatus", json!([id])).await["status"].take()
    };
    let replaced = send(json!({"calls": [{"to": OTHER}]})).await;
    assert_eq!(status(&replaced).await, 100);
    let replacement = json!([{"to": TOKEN, "nonce": "0x0", "gasPrice": "0x10000000000"}]);
    servers.call(3, "eth_sendTransaction", replacement).await;
    assert_eq!(status(&replaced).await, 400);
    servers.call(1, "evm_mine", json!([])).await;
    assert_eq!(status(&replaced).await, 400);

    let dropped = send(json!({"id": "order-7", "calls": [{"to": OTHER}, {"to": OTHER}]})).await;
    servers
        .call(3, "anvil_dropAllTransactions", json!([]))
        .await;
    assert_eq!(status(&dropped).await, 400);
    let unknown = json!([format!("0x{}", "ab".repeat(32))]);
    assert_eq!(
        servers.error(2, "wallet_getCallsStatus", unknown).await.0,
        5730
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_of_an_unknown_or_locked_account_is_unauthorized() {
    let servers = Servers::start().await;
    let locked = json!(servers.account(1));
    servers
        .call(1, "personal_lockAccount", json!([locked]))
        .await;
    for from in [json!(OTHER), locked] {
        let batch = json!([{"from": from, "calls": [{"to": TOKEN}]}]);
        assert_eq!(servers.error(2, "wallet_sendCalls", batch).await.0, 4100);
    }
}
