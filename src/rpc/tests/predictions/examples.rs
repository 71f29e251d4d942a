//! Tests individual predictions against exact values, and inputs that `law` does not generate.

use super::{
    case::{CONTRACTS, authorize, blob},
    client::{Client, number, quantity, with},
    ethereum, spec_of,
};
use alloy::primitives::{Address, B256, U256, hex};
use praline_chain::{l2::FamilyName, spec::Hardfork};
use serde_json::{Value, json};

const CONTRACT: Address = CONTRACTS[0];
/// Init code for a contract of one byte, and its gas under Amsterdam.
const CREATION: (&str, u64) = ("0x60015ff3", 209_210);

fn sender(client: &Client) -> Address {
    client.chain().spec().accounts[0].address
}

/// Installs code, and returns a call of it.
async fn call_of(client: &Client, code: &str) -> Value {
    client.ask("anvil_setCode", json!([CONTRACT, code])).await;
    json!({"from": sender(client), "to": CONTRACT})
}

async fn simulated(client: &Client, request: &Value) -> Value {
    let params = json!([{"blockStateCalls": [{"calls": [request]}]}]);
    client.ask("eth_simulateV1", params).await[0]["calls"][0].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_future_nonce_counts_in_estimates_and_lists_and_as_in_geth_not_in_calls() {
    let client = ethereum(Hardfork::Amsterdam).await;
    let from = sender(&client);
    // A creation at the current nonce would find an existing account, and not pay for creating it.
    let funded = json!([from.create(0), "0x1"]);
    client.ask("anvil_setBalance", funded).await;
    let request = json!({"from": from, "data": CREATION.0, "nonce": "0x3"});
    let estimate = client.ask("eth_estimateGas", json!([request])).await;
    let filled = client.ask("eth_fillTransaction", json!([request])).await;
    assert_eq!(filled["tx"]["gas"], estimate);
    // ADDRESS BALANCE, and SLOAD of slot 0
    let reading = with(&request, &json!({"data": "0x30315f54"}));
    let list = client.ask("eth_createAccessList", json!([reading])).await;
    let slot = json!([{"address": from.create(3), "storageKeys": [B256::ZERO]}]);
    assert_eq!(list["accessList"], slot);
    // It returns its address.
    let naming = with(&request, &json!({"data": "0x305f5260205ff3"}));
    let address = client.ask("eth_call", json!([naming])).await;
    assert_eq!(address, json!(from.create(0).into_word()));

    let hash = client.ask("eth_sendTransaction", json!([request])).await;
    for _ in 0..3 {
        let transfer = json!([{"from": from, "to": from}]);
        client.ask("eth_sendTransaction", transfer).await;
    }
    client.ask("evm_mine", json!([])).await;
    let receipt = client.ask("eth_getTransactionReceipt", json!([hash])).await;
    assert_eq!(receipt["status"], "0x1");
    assert_eq!(number(&receipt["gasUsed"]), CREATION.1);
    assert!(number(&estimate) >= CREATION.1, "{estimate}");

    // A used nonce is ignored, and does not collide.
    assert_eq!(
        client.ask("eth_estimateGas", json!([request])).await,
        estimate
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn creations_in_one_request_each_pay_for_their_account() {
    let client = ethereum(Hardfork::Amsterdam).await;
    let creation = |gas| json!({"from": sender(&client), "data": CREATION.0, "gas": quantity(gas)});
    let calls = [CREATION.1, CREATION.1, CREATION.1 - 1].map(creation);
    let params = json!([[{"transactions": calls}]]);
    let results = client.ask("eth_callMany", params).await;
    let has_value = [0, 1, 2].map(|index| results[0][index]["value"].is_string());
    assert_eq!(has_value, [true, true, false], "{results}");
    let calls = calls.map(|call| json!([call, ["trace"]]));
    let traces = client.ask("trace_callMany", json!([calls])).await;
    let outputs = [0, 1, 2].map(|index| traces[index]["output"].as_str().unwrap());
    assert_eq!(outputs, ["0x00", "0x00", "0x"], "{traces}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_without_gas_finds_the_beacon_root_of_its_block() {
    let client = ethereum(Hardfork::Prague).await;
    let roots = hex::encode(alloy::eips::eip4788::BEACON_ROOTS_ADDRESS);
    // Asks for the root at TIMESTAMP, and halts if there is none.
    let code = format!("0x425f525f5f60205f73{roots}5afa602357fe5b");
    let receipt = client.mine(&call_of(&client, &code).await).await.unwrap();
    assert_eq!(receipt["status"], "0x1");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_estimate_does_not_count_on_the_reward_of_its_own_block() {
    let client = ethereum(Hardfork::London).await;
    let miner = Address::repeat_byte(0x77);
    client.ask("anvil_setCoinbase", json!([miner])).await;
    // Passes its value to COINBASE, whose account is new.
    let request = call_of(&client, "0x600080808034415af1").await;
    let request = with(&request, &json!({"value": "0x1"}));
    let gas = client.ask("eth_estimateGas", json!([request])).await;
    let receipt = client.mine(&with(&request, &json!({"gas": gas}))).await;
    assert_eq!(receipt.unwrap()["status"], "0x1");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_estimate_without_a_blob_fee_reads_the_price_of_blobs() {
    let client = ethereum(Hardfork::Cancun).await;
    let (hashes, sidecar) = blob(false);
    // Stores BLOBBASEFEE.
    let request = call_of(&client, "0x4a5f55").await;
    let request = with(&request, &json!({"blobVersionedHashes": hashes}));
    let gas = client.ask("eth_estimateGas", json!([request])).await;
    let request = with(&with(&request, sidecar), &json!({"gas": gas}));
    assert_eq!(client.mine(&request).await.unwrap()["status"], "0x1");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_filled_transaction_has_the_configured_price_of_a_sent_one() {
    let mut spec = spec_of(Hardfork::Berlin, FamilyName::Ethereum);
    spec.dev.default_gas_price = Some(7_000_000_000);
    let client = Client::start(spec).await;
    let request = call_of(&client, "0x00").await;
    let filled = client.ask("eth_fillTransaction", json!([request])).await;
    let receipt = client.mine(&request).await.unwrap();
    assert_eq!(number(&receipt["effectiveGasPrice"]), 7_000_000_000);
    assert_eq!(filled["tx"]["gasPrice"], receipt["effectiveGasPrice"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_overridden_time_brings_the_hardfork_of_that_time() {
    let mut spec = spec_of(Hardfork::LATEST, FamilyName::Ethereum);
    let time = spec.genesis.timestamp + 100_000;
    spec.forks.activate(Hardfork::Amsterdam, time);
    let client = Client::start(spec).await;
    let request = json!({"from": sender(&client), "to": CONTRACT, "value": "0x1"});
    let today = client.ask("eth_estimateGas", json!([request])).await;
    assert_eq!(number(&today), 21_000);
    let params = json!([request, "latest", {}, {"time": quantity(time)}]);
    let gas = client.ask("eth_estimateGas", params).await;
    client.ask("evm_setNextBlockTimestamp", json!([time])).await;
    let receipt = client.mine(&with(&request, &json!({"gas": gas}))).await;
    assert_eq!(receipt.unwrap()["gasUsed"], gas);
    assert_eq!(number(&gas), 204_600);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_simulation_with_a_gas_price_has_its_lists_and_impersonated_authorities() {
    let client = ethereum(Hardfork::Prague).await;
    // Returns its address.
    let request = call_of(&client, "0x305f5260205ff3").await;
    let (_, authorization) = authorize(B256::repeat_byte(9), 0, CONTRACT);
    let word = |name: &str| serde_json::from_value::<U256>(authorization[name].clone()).unwrap();
    let signature = format!(
        "{:#066x}{:064x}{:02x}",
        word("r"),
        word("s"),
        word("yParity")
    );
    let authority = Address::repeat_byte(0x77);
    let params = json!([signature, authority]);
    client.ask("anvil_impersonateSignature", params).await;
    let fields = json!({
        "to": authority, "gasPrice": quantity(3_000_000_000), "authorizationList": [authorization],
        "accessList": [{"address": CONTRACT, "storageKeys": [B256::ZERO]}],
    });
    let request = with(&request, &fields);
    let call = simulated(&client, &request).await;
    assert_eq!(call["returnData"], json!(authority.into_word()));
    assert_eq!(
        call["gasUsed"],
        client.mine(&request).await.unwrap()["gasUsed"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_precompile_of_an_l2_is_warm_in_a_simulation() {
    let client = Client::start(spec_of(Hardfork::Prague, FamilyName::Optimism)).await;
    // BALANCE of P256VERIFY
    let request = call_of(&client, "0x61010031").await;
    let call = simulated(&client, &request).await;
    assert_eq!(number(&call["gasUsed"]), 21_103);
    assert_eq!(
        call["gasUsed"],
        client.mine(&request).await.unwrap()["gasUsed"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_moved_precompile_stays_moved_for_all_calls_of_a_request() {
    let client = ethereum(Hardfork::LATEST).await;
    let identity = Address::with_last_byte(4).to_string();
    let overrides = json!({identity: {"movePrecompileToAddress": CONTRACT}});
    let call = json!({"to": CONTRACT, "data": "0x07"});
    let params = json!([[{"transactions": [call, call]}], null, overrides]);
    let results = client.ask("eth_callMany", params).await;
    assert_eq!(results, json!([[{"value": "0x07"}, {"value": "0x07"}]]));
}
