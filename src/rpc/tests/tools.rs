//! What real tools rely on: the forms of other nodes, batches of calls, and Tenderly's cheats.

use crate::{ErrorProfile, Like, testing::Servers};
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
    let servers = Servers::configured(|config, _| config.like = Some(Like::Hardhat)).await;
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
async fn errors_have_the_words_of_anvil_and_hardhat() {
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
        let servers = Servers::configured(|config, _| config.errors = profile).await;
        servers
            .call(1, "anvil_setCode", json!([CONTRACT, REVERTS]))
            .await;
        let answer = servers
            .answer(2, "eth_call", json!([{"to": CONTRACT}]))
            .await;
        assert_eq!(
            answer["error"],
            json!({"code": 3, "message": message, "data": "0x"})
        );
        let send = json!([{"from": OTHER, "to": OTHER}]);
        assert_eq!(servers.error(2, "eth_sendTransaction", send).await, unknown);
    }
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
        (json!({"calls": [good], "atomicRequired": true}), 5760),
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
