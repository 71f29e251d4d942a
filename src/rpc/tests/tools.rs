//! Tests what real tools rely on: the formats of other nodes, batches of calls, and Tenderly's cheats.

use crate::{ErrorProfile, Failures, Like, testing::Servers};
use serde_json::{Value, json};

const CONTRACT: &str = "0x00000000000000000000000000000000000c0de0";
const OTHER: &str = "0x00000000000000000000000000000000000c0de1";
/// Stores 1 in slot 0, and 2 in the memory.
const STORES: &str = "0x60015f5560025f5200";
const REVERTS: &str = "0x5f5ffd";

async fn steps(servers: &Servers, options: Value) -> Value {
    servers
        .call(1, "anvil_setCode", json!([CONTRACT, STORES]))
        .await;
    let params = json!([{"to": CONTRACT}, "latest", options]);
    servers.call(2, "debug_traceCall", params).await["structLogs"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_memory_and_the_genesis_block_are_empty_lists() {
    let servers = Servers::start().await;
    let steps = steps(&servers, json!({"enableMemory": true})).await;
    assert_eq!(steps[0]["memory"], json!([]));
    let params = json!(["0x0", {"tracer": "callTracer"}]);
    assert_eq!(
        servers.call(1, "debug_traceBlockByNumber", params).await,
        json!([])
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn like_hardhat_steps_have_padded_words_memory_and_storage() {
    let servers = Servers::configured(|config, _| config.settings.like = Some(Like::Hardhat)).await;
    let word = |number: u8| format!("{number:064x}");
    let all = steps(&servers, json!({})).await;
    assert_eq!(all[0]["storage"], json!({}));
    assert_eq!(all[1]["stack"], json!([word(1)]));
    assert_eq!(all[6]["storage"], json!({word(0): word(1)}));
    assert_eq!(all[6]["memory"], json!([word(2)]));
    let short = steps(
        &servers,
        json!({"disableMemory": true, "disableStorage": true}),
    )
    .await;
    assert_eq!(
        (short[6].get("memory"), short[6].get("storage")),
        (None, None)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_have_the_messages_of_anvil_and_hardhat() {
    let cases = [
        (
            ErrorProfile::Anvil,
            "execution reverted",
            (-32602, "No Signer available".to_owned()),
        ),
        (
            ErrorProfile::Hardhat,
            "Transaction reverted without a reason string",
            (-32000, format!("Unknown account {OTHER}")),
        ),
    ];
    for (profile, message, unknown) in cases {
        let servers = Servers::configured(|config, _| config.settings.errors = profile).await;
        servers
            .call(1, "anvil_setCode", json!([CONTRACT, REVERTS]))
            .await;
        let response = servers
            .response(2, "eth_call", json!([{"to": CONTRACT}]))
            .await;
        assert_eq!(
            response["error"],
            json!({"code": 3, "message": message, "data": "0x"})
        );
        let send = json!([{"from": OTHER, "to": OTHER}]);
        assert_eq!(servers.error(2, "eth_sendTransaction", send).await, unknown);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn hardhats_matchers_find_data_in_a_transaction_that_halts() {
    let servers = Servers::configured(|config, _| {
        config.settings.errors = ErrorProfile::Hardhat;
        config.settings.failures = Failures::AsHardhat;
    })
    .await;
    for (code, number) in [("0xfe", 3), ("0x5b5f56", -32000)] {
        let set = json!([CONTRACT, code]);
        servers.call(1, "anvil_setCode", set).await;
        let send = json!([{"to": CONTRACT, "gas": "0x8000"}]);
        let error = &servers.response(2, "eth_sendTransaction", send).await["error"];
        assert_eq!(json!([error["code"], error["data"]]), json!([number, "0x"]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn like_anvil_estimates_are_exact_and_a_failing_transaction_is_mined() {
    let servers = Servers::configured(|config, _| config.settings.like = Some(Like::Anvil)).await;
    // Calls `OTHER` with all gas, and fails if that does.
    let forwards = "0x5f5f5f5f5f620c0de15af1600f57fe5b";
    for set in [[CONTRACT, forwards], [OTHER, STORES]] {
        servers.call(1, "anvil_setCode", json!(set)).await;
    }
    for to in [CONTRACT, OTHER] {
        let estimate = servers
            .call(2, "eth_estimateGas", json!([{"to": to}]))
            .await;
        let gas = u64::from_str_radix(&estimate.as_str().unwrap()[2..], 16).unwrap();
        for (gas, fails) in [(gas, false), (gas - 1, true)] {
            let call = json!([{"to": to, "gas": format!("{gas:#x}")}]);
            let response = servers.response(2, "eth_call", call).await;
            assert_eq!(response.get("error").is_some(), fails, "{response}");
        }
    }
    for code in [REVERTS, "0xfe"] {
        servers.call(1, "anvil_setCode", json!([OTHER, code])).await;
        let send = json!([{"to": OTHER}]);
        let hash = json!([servers.call(2, "eth_sendTransaction", send).await]);
        let receipt = servers.call(1, "eth_getTransactionReceipt", hash).await;
        assert_eq!(receipt["status"], "0x0");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn like_ganache_steps_have_quantities_and_an_error() {
    let servers = Servers::configured(|config, _| config.settings.like = Some(Like::Ganache)).await;
    let step = steps(&servers, json!({})).await[0].take();
    assert!(step["gas"].as_str().unwrap().starts_with("0x"));
    assert_eq!(json!([step["error"], step["memory"]]), json!(["", []]));
}

#[tokio::test(flavor = "multi_thread")]
async fn without_artifacts_a_stack_trace_has_addresses() {
    let servers = Servers::start().await;
    // Calls `OTHER`, and reverts with its data.
    let forwards = "0x5f5f5f5f5f620c0de15af13d5f5f3e3d5ffd";
    servers
        .call(1, "anvil_setCode", json!([CONTRACT, forwards]))
        .await;
    servers
        .call(1, "anvil_setCode", json!([OTHER, "0xfe"]))
        .await;
    let trace = servers
        .call(2, "debug_stackTrace", json!([{"to": CONTRACT}]))
        .await;
    assert_eq!(trace["message"], "halted: invalid opcode: INVALID");
    assert_eq!(
        trace["frames"],
        json!([{"address": OTHER}, {"address": CONTRACT}])
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_has_its_status_on_every_node() {
    let servers = Servers::start().await;
    servers
        .call(1, "anvil_setCode", json!([CONTRACT, REVERTS]))
        .await;
    let send = async |calls: Value| {
        let sent = servers
            .call(1, "wallet_sendCalls", json!([{"calls": calls}]))
            .await;
        json!([sent["id"]])
    };
    let status = async |id: &Value| {
        let status = servers.call(2, "wallet_getCallsStatus", id.clone()).await;
        (
            status["status"].as_u64().unwrap(),
            status["receipts"].as_array().unwrap().len(),
        )
    };
    let (good, bad) = (
        json!({"to": OTHER, "value": "0x1"}),
        json!({"to": CONTRACT}),
    );
    assert_eq!(
        status(&send(json!([good, bad, good])).await).await,
        (600, 1)
    );
    servers.call(1, "evm_setAutomine", json!([false])).await;
    let id = send(json!([good, good])).await;
    assert_eq!(status(&id).await, (100, 0));
    servers.call(1, "evm_mine", json!([])).await;
    assert_eq!(status(&id).await, (200, 2));
    for (batch, code) in [
        (json!({"calls": [bad]}), 3),
        (
            json!({"calls": [good], "capabilities": {"paymasterService": {}}}),
            5700,
        ),
        (json!({"calls": [good], "chainId": "0x1"}), 5710),
        (json!({"calls": vec![&good; 129]}), 5740),
        (json!({"calls": [good, good], "atomicRequired": true}), 5760),
    ] {
        assert_eq!(
            servers.error(1, "wallet_sendCalls", json!([batch])).await.0,
            code
        );
    }
    assert_eq!(
        servers
            .error(1, "wallet_getCallsStatus", json!(["0x12"]))
            .await
            .0,
        5730
    );
    let params = json!([OTHER, ["0x1"]]);
    assert_eq!(
        servers.call(1, "wallet_getCapabilities", params).await,
        json!({})
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_id_of_the_app_is_known_on_every_node_until_its_calls_are_reverted() {
    let servers = Servers::start().await;
    let snapshot = servers.call(1, "evm_snapshot", json!([])).await;
    let calls = json!([{"to": OTHER, "value": "0x1"}]);
    let batch = json!([{"id": "order-7", "atomicRequired": true, "calls": calls}]);
    let id = json!(["order-7"]);
    let sent = servers.call(1, "wallet_sendCalls", batch.clone()).await;
    assert_eq!(sent, json!({"id": "order-7"}));
    let status = servers.call(2, "wallet_getCallsStatus", id.clone()).await;
    assert_eq!(
        json!([status["id"], status["status"], status["atomic"]]),
        json!(["order-7", 200, true])
    );
    let (code, _) = servers.error(2, "wallet_sendCalls", batch.clone()).await;
    assert_eq!(code, 5720);
    let balance = servers.call(2, "eth_getBalance", json!([OTHER])).await;
    assert_eq!(balance, "0x1");
    servers.call(1, "evm_revert", json!([snapshot])).await;
    assert_eq!(servers.error(2, "wallet_getCallsStatus", id).await.0, 5730);
    assert_eq!(servers.call(2, "wallet_sendCalls", batch).await, sent);
}

#[tokio::test(flavor = "multi_thread")]
async fn tenderlys_cheats_take_lists() {
    let servers = Servers::start().await;
    servers
        .call(1, "tenderly_setBalance", json!([[CONTRACT, OTHER], "0x5"]))
        .await;
    servers
        .call(1, "tenderly_addBalance", json!([OTHER, "0x1"]))
        .await;
    assert_eq!(
        servers.call(2, "eth_getBalance", json!([CONTRACT])).await,
        "0x5"
    );
    assert_eq!(
        servers.call(2, "eth_getBalance", json!([OTHER])).await,
        "0x6"
    );
    // A token that keeps each balance in the slot of the address.
    servers
        .call(
            1,
            "tenderly_setCode",
            json!([CONTRACT, "0x600435545f5260205ff3"]),
        )
        .await;
    servers
        .call(
            1,
            "tenderly_setErc20Balance",
            json!([CONTRACT, [OTHER], "0x7"]),
        )
        .await;
    let stored = servers
        .call(2, "eth_getStorageAt", json!([CONTRACT, OTHER]))
        .await;
    assert_eq!(stored, format!("0x{:064x}", 7));
    let hash = servers.call(1, "evm_increaseBlocks", json!(["0x3"])).await;
    let block = servers
        .call(2, "eth_getBlockByNumber", json!(["0x3", false]))
        .await;
    assert_eq!(block["hash"], hash);
}

/// The library compares the part before the first slash, unless it knows the chain id.
#[tokio::test(flavor = "multi_thread")]
async fn openzeppelins_upgrades_library_sees_a_dev_chain_with_any_chain_id() {
    let servers = Servers::start().await;
    for (chain_id, start) in [
        (31337, "anvil-compatible/praline/"),
        (4242, "anvil/compatible/praline/"),
    ] {
        servers.call(1, "anvil_setChainId", json!([chain_id])).await;
        let version = servers.call(1, "web3_clientVersion", json!([])).await;
        assert!(version.as_str().unwrap().starts_with(start), "{version}");
    }
}
