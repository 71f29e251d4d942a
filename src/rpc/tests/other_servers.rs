//! Tests results that match another server: Tenderly, a wallet (EIP-5792), or the node of `--like`.

use crate::{ErrorProfile, Like, testing::Servers};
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

async fn like(like: Like) -> Servers {
    Servers::configured(move |config, _| config.settings.like = Some(like)).await
}

async fn timestamp(servers: &Servers) -> u64 {
    let head = head(servers).await;
    u64::from_str_radix(&head["timestamp"].as_str().unwrap()[2..], 16).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn like_anvil_and_ganache_an_increase_returns_the_requested_sum() {
    for node in [Like::Anvil, Like::Ganache] {
        let mut spec =
            (*praline_chain::testing::spec(praline_chain::spec::Hardfork::LATEST)).clone();
        spec.local.shares_seconds = Some(true);
        let imitate = move |config: &mut crate::RpcConfig, _| config.settings.like = Some(node);
        let servers = Servers::serving(&spec.into(), crate::server::is_local, imitate).await;
        let increase = async || {
            servers.call(1, "evm_mine", json!([{"blocks": 60}])).await;
            let before = timestamp(&servers).await;
            let offset = servers.call(1, "evm_increaseTime", json!([10])).await;
            servers.call(1, "evm_mine", json!([])).await;
            assert!(timestamp(&servers).await >= before + 10);
            offset
        };
        assert_eq!(increase().await, 10);
        let snapshot = servers.call(1, "evm_snapshot", json!([])).await;
        assert_eq!(increase().await, 20);
        assert_eq!(increase().await, 30);
        servers.call(1, "evm_revert", json!([snapshot])).await;
        assert_eq!(increase().await, 20);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn like_hardhat_an_increase_returns_the_offset_as_a_string() {
    let servers = like(Like::Hardhat).await;
    servers.call(1, "evm_mine", json!([{"blocks": 60}])).await;
    let offset = servers.call(1, "evm_increaseTime", json!([10])).await;
    assert!(offset.as_str().unwrap().parse::<u64>().unwrap() > 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn like_anvil_the_first_snapshot_is_0_and_the_first_price_2_gwei() {
    let mut spec = praline_chain::testing::spec(praline_chain::spec::Hardfork::LATEST);
    std::sync::Arc::make_mut(&mut spec).local.habits = Like::Anvil.persona().habits;
    let servers = Servers::serving(&spec, crate::server::is_local, |config, _| {
        config.settings.like = Some(Like::Anvil);
    })
    .await;
    assert_eq!(
        servers.call(1, "eth_gasPrice", json!([])).await,
        "0x77359400"
    );
    assert_eq!(servers.call(1, "evm_snapshot", json!([])).await, "0x0");
    servers.call(1, "evm_mine", json!([])).await;
    let metadata = servers.call(2, "anvil_metadata", json!([])).await;
    assert_eq!(metadata["snapshots"]["0x0"][0], 0);
    assert_eq!(servers.call(2, "evm_revert", json!(["0x1"])).await, false);
    assert_eq!(servers.call(2, "evm_revert", json!(["0x0"])).await, true);
    assert_eq!(head(&servers).await["number"], "0x0");
    servers
        .call(1, "anvil_setNextBlockBaseFeePerGas", json!(["0x0"]))
        .await;
    assert_eq!(
        servers.call(1, "eth_gasPrice", json!([])).await,
        "0x3b9aca00"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn with_like_blocks_have_a_total_difficulty_and_creations_get_their_estimate() {
    assert_eq!(
        head(&Servers::start().await).await.get("totalDifficulty"),
        None
    );
    for node in Like::ALL {
        let servers = like(node).await;
        let creation = json!([{"from": servers.account(0), "data": "0x60015ff3"}]);
        let filled = servers
            .call(1, "eth_fillTransaction", creation.clone())
            .await;
        servers.call(1, "eth_sendTransaction", creation).await;
        let block = servers
            .call(2, "eth_getBlockByNumber", json!(["0x1", true]))
            .await;
        assert_eq!(block["totalDifficulty"], "0x0");
        let limits = [&block["transactions"][0]["gas"], &filled["tx"]["gas"]];
        assert_eq!(limits, [&block["gasUsed"]; 2], "{node:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn like_hardhat_gas_above_the_cap_is_rejected() {
    let servers = Servers::configured(|config, _| {
        (config.settings.like, config.settings.errors) =
            (Some(Like::Hardhat), ErrorProfile::Hardhat);
    })
    .await;
    let request = |gas: &str| json!([{"from": servers.account(0), "to": OTHER, "gas": gas}]);
    let signed = servers
        .call(1, "eth_signTransaction", request("0x1000001"))
        .await;
    let of_send = "Transaction gas limit is 16777217 and exceeds transaction gas cap of 16777216";
    let of_call = "transaction gas limit (16777217) is greater than the cap (16777216)";
    let error = servers
        .error(1, "eth_sendRawTransaction", json!([signed["raw"]]))
        .await;
    assert_eq!(error, (-32000, of_send.to_owned()));
    for (method, message) in [
        ("eth_sendTransaction", of_send),
        ("eth_call", of_call),
        ("eth_estimateGas", of_call),
    ] {
        servers.call(1, method, request("0x1000000")).await;
        let error = servers.error(1, method, request("0x1000001")).await;
        assert_eq!(error, (-32000, message.to_owned()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn like_ganache_old_clients_can_read_the_answers() {
    let servers = like(Like::Ganache).await;
    let without_id = r#"{"jsonrpc":"2.0","method":"eth_blockNumber"}"#;
    for message in [without_id, &format!("[{without_id}]")] {
        assert!(servers.post(1, message).await.contains(r#""result":"0x0""#));
    }
    let filter = servers.call(1, "eth_newBlockFilter", json!([])).await;
    assert!(u64::from_str_radix(&filter.as_str().unwrap()[2..], 16).unwrap() < 1 << 53);
    assert_eq!(
        servers
            .call(2, "eth_getFilterChanges", json!([filter]))
            .await,
        json!([])
    );
    let metadata = servers.call(1, "hardhat_metadata", json!([])).await;
    assert_eq!(metadata.get("forkedNetwork"), None);
    let (_, message) = servers
        .error(1, "eth_sendTransaction", json!([{"to": OTHER}]))
        .await;
    assert_eq!(message, "from not found; is required");
}
