//! Tests behaviour on which the test suites of real projects depend: time, history, prices and fees.

use super::EMPTY_ACCOUNT;
use crate::testing::Servers;
use serde_json::{Value, json};
use std::{net::TcpListener, sync::Mutex};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

fn number(quantity: &Value) -> u64 {
    let text = quantity.as_str().unwrap_or_else(|| panic!("{quantity}"));
    u64::from_str_radix(text.trim_start_matches("0x"), 16).unwrap()
}

/// A blob that is not all zeros.
fn blob() -> String {
    format!("0x{}b10b", "0".repeat(2 * 131_072 - 4))
}

async fn timestamp(servers: &Servers, node: usize, id: &str) -> u64 {
    let params = json!([id, false]);
    let block = servers.call(node, "eth_getBlockByNumber", params).await;
    number(&block["timestamp"])
}

/// A one-day timelock expires after `evm_increaseTime` of one day, however fast the earlier blocks were mined.
#[tokio::test(flavor = "multi_thread")]
async fn a_day_more_is_a_day_more_after_quick_blocks() {
    let servers = Servers::start().await;
    let from = servers.account(0);
    for at in 0..8 {
        let send = json!([{"from": from, "to": EMPTY_ACCOUNT, "value": "0x1"}]);
        servers.call(at % 3 + 1, "eth_sendTransaction", send).await;
    }
    let before = timestamp(&servers, 2, "latest").await;
    servers.call(3, "evm_increaseTime", json!([86_400])).await;
    servers.call(1, "evm_mine", json!([])).await;
    let later = timestamp(&servers, 2, "latest").await - before;
    assert!((86_400..86_460).contains(&later), "{later}");
}

/// `anvil_mine` and `hardhat_mine` with an interval, while the newest block is ahead of the clock.
#[tokio::test(flavor = "multi_thread")]
async fn blocks_mined_at_an_interval_are_that_far_apart_from_the_first_on() {
    let servers = Servers::start().await;
    servers.call(1, "anvil_mine", json!(["0x64"])).await;
    for method in ["anvil_mine", "hardhat_mine"] {
        let before = timestamp(&servers, 1, "latest").await;
        let head = number(&servers.call(1, "eth_blockNumber", json!([])).await);
        servers.call(2, method, json!(["0x3", "0xa"])).await;
        for at in 1..=3 {
            let later = timestamp(&servers, 3, &format!("{:#x}", head + at)).await;
            assert_eq!(later - before, at * 10, "{method}");
        }
    }
}

/// A value that a cheat sets at block 0 can still be read at block 0 after later blocks.
#[tokio::test(flavor = "multi_thread")]
async fn a_cheat_stays_in_the_history_of_its_block() {
    let servers = Servers::start().await;
    let account = EMPTY_ACCOUNT;
    let word = format!("{:#066x}", 7);
    // Returns its first slot: `PUSH0 SLOAD PUSH0 MSTORE PUSH1 32 PUSH0 RETURN`.
    let code = "0x5f545f5260205ff3";
    // The head is still block 0.
    let early = "0x00000000000000000000000000000000000000bb";
    servers
        .call(1, "hardhat_setBalance", json!([early, "0x7"]))
        .await;
    servers.call(1, "evm_mine", json!([])).await;
    let root = servers
        .call(1, "eth_getBlockByNumber", json!(["0x1", false]))
        .await;
    for (method, value) in [
        ("hardhat_setBalance", json!([account, "0x64"])),
        ("hardhat_setNonce", json!([account, "0x5"])),
        ("hardhat_setCode", json!([account, code])),
        ("hardhat_setStorageAt", json!([account, "0x0", word])),
    ] {
        servers.call(2, method, value).await;
    }
    servers.call(3, "evm_mine", json!([])).await;
    servers
        .call(1, "hardhat_setBalance", json!([account, "0x1"]))
        .await;
    servers.call(1, "evm_mine", json!([])).await;
    let call = json!({"to": account});
    for node in 1..=3 {
        for (method, params, value) in [
            ("eth_getBalance", json!([account, "0x1"]), json!("0x64")),
            ("eth_getBalance", json!([account, "0x2"]), json!("0x1")),
            ("eth_getBalance", json!([account, "0x0"]), json!("0x0")),
            ("eth_getBalance", json!([early, "0x0"]), json!("0x7")),
            (
                "eth_getTransactionCount",
                json!([account, "0x1"]),
                json!("0x5"),
            ),
            ("eth_getCode", json!([account, "0x1"]), json!(code)),
            (
                "eth_getStorageAt",
                json!([account, "0x0", "0x1"]),
                json!(word),
            ),
            ("eth_call", json!([call, "0x1"]), json!(word)),
        ] {
            let response = servers.call(node, method, params.clone()).await;
            assert_eq!(response, value, "{method} {params}");
        }
        let simulation = json!([{"blockStateCalls": [{"calls": [call]}]}, "0x1"]);
        let simulated = servers.call(node, "eth_simulateV1", simulation).await;
        assert_eq!(simulated[0]["calls"][0]["returnData"], word);
        let whole = servers.call(node, "eth_getAccount", json!([early, "0x0"]));
        assert_eq!(whole.await["balance"], "0x7");
        // A proof belongs to the root that the block has.
        let proof = servers
            .call(node, "eth_getProof", json!([account, [], "0x1"]))
            .await;
        assert_eq!(proof["balance"], "0x0");
        assert_eq!(
            servers
                .call(node, "eth_getBlockByNumber", json!(["0x1", false]))
                .await,
            root
        );
    }
}

/// Times up to 2^64 - 1 are accepted; later ones are refused without any effect.
#[tokio::test(flavor = "multi_thread")]
async fn a_time_beyond_the_range_is_refused() {
    let servers = Servers::start().await;
    let last = "0xffffffffffffffff";
    let nearly = json!(["0xfffffffffffffffe"]);
    servers.call(1, "evm_setNextBlockTimestamp", nearly).await;
    servers.call(2, "evm_mine", json!([])).await;
    for (method, params) in [
        ("anvil_mine", json!(["0x2"])),
        ("anvil_mine", json!(["0x1", "0x2"])),
        ("evm_increaseTime", json!([2])),
    ] {
        let (_, message) = servers.error(3, method, params).await;
        assert!(
            message.contains("18446744073709551615"),
            "{method}: {message}"
        );
    }
    servers.call(2, "evm_mine", json!([last])).await;
    let block = servers
        .call(3, "eth_getBlockByNumber", json!(["latest", false]))
        .await;
    assert_eq!(
        (&block["number"], &block["timestamp"]),
        (&json!("0x2"), &json!(last))
    );
    let send = json!([{"from": servers.account(0), "to": EMPTY_ACCOUNT, "gas": "0x5208"}]);
    for (method, params) in [("evm_mine", json!([])), ("eth_sendTransaction", send)] {
        let (_, message) = servers.error(1, method, params).await;
        assert!(message.contains("evm_revert"), "{method}: {message}");
    }
    // Reads still work.
    let call = json!([{"to": EMPTY_ACCOUNT}, "pending"]);
    assert_eq!(servers.call(2, "eth_call", call).await, "0x");
}

/// Hardhat's test suites check the length of `eth_accounts`, and anvil's users look for their signer in it.
#[tokio::test(flavor = "multi_thread")]
async fn only_accounts_that_anvils_method_impersonates_are_listed() {
    let servers = Servers::start().await;
    let before = servers.call(1, "eth_accounts", json!([])).await;
    let impersonated = json!([EMPTY_ACCOUNT]);
    servers
        .call(2, "hardhat_impersonateAccount", impersonated)
        .await;
    assert_eq!(servers.call(3, "eth_accounts", json!([])).await, before);

    for account in [json!([EMPTY_ACCOUNT]), json!([before[0]])] {
        servers.call(2, "anvil_impersonateAccount", account).await;
    }
    let mut listed = before.as_array().unwrap().clone();
    listed.push(json!(EMPTY_ACCOUNT));
    assert_eq!(
        servers.call(3, "eth_accounts", json!([])).await,
        json!(listed)
    );
    servers
        .call(1, "anvil_stopImpersonatingAccount", json!([EMPTY_ACCOUNT]))
        .await;
    assert_eq!(servers.call(3, "eth_accounts", json!([])).await, before);
}

/// A contract that looks at `tx.gasprice` behaves in the estimate as in the transaction.
#[tokio::test(flavor = "multi_thread")]
async fn an_estimate_uses_the_price_of_its_transaction() {
    let servers = Servers::start().await;
    // Reverts where GASPRICE is 0.
    let code = json!([EMPTY_ACCOUNT, "0x3a60095760006000fd5b00"]);
    servers.call(1, "anvil_setCode", code).await;
    let request = json!([{"from": servers.account(0), "to": EMPTY_ACCOUNT}]);
    servers.call(2, "eth_estimateGas", request.clone()).await;
    let hash = servers.call(3, "eth_sendTransaction", request).await;
    let receipt = servers
        .call(1, "eth_getTransactionReceipt", json!([hash]))
        .await;
    assert_eq!(receipt["status"], "0x1");
    // The sender does not need a balance for the gas.
    let poor = json!([{"from": EMPTY_ACCOUNT, "to": servers.account(0)}]);
    assert_eq!(servers.call(1, "eth_estimateGas", poor).await, "0x5208");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_estimate_with_a_fee_cap_alone_has_the_suggested_tip() {
    let servers = Servers::start().await;
    // Reverts where GASPRICE is BASEFEE.
    let code = json!([EMPTY_ACCOUNT, "0x483a036009575f5ffd5b00"]);
    servers.call(1, "anvil_setCode", code).await;
    let mut request =
        json!([{"from": servers.account(0), "to": EMPTY_ACCOUNT, "maxFeePerGas": "0x174876e800"}]);
    servers.call(1, "eth_estimateGas", request.clone()).await;
    request[0]["maxPriorityFeePerGas"] = json!("0x0");
    let (_, message) = servers.error(1, "eth_estimateGas", request).await;
    assert!(message.contains("reverted"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_type_without_its_fields_does_not_become_a_plain_transaction() {
    let servers = Servers::start().await;
    for (kind, field) in [("0x3", "blobs"), ("0x4", "authorizationList")] {
        let request = json!([{"from": servers.account(0), "to": EMPTY_ACCOUNT, "gas": "0x5208", "type": kind}]);
        let (_, message) = servers.error(2, "eth_sendTransaction", request).await;
        assert!(message.contains(field), "{message}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_increase_moves_the_time_that_was_set_for_the_next_block() {
    let servers = Servers::start().await;
    let named = timestamp(&servers, 1, "latest").await + 5;
    servers
        .call(1, "evm_setNextBlockTimestamp", json!([named]))
        .await;
    servers.call(2, "evm_increaseTime", json!([100])).await;
    servers.call(3, "evm_mine", json!([])).await;
    assert_eq!(timestamp(&servers, 1, "latest").await, named + 100);
}

/// Hardhat and ganache return `data: "0x"` where the EVM halts.
#[tokio::test(flavor = "multi_thread")]
async fn a_halt_has_empty_data() {
    let servers = Servers::start().await;
    servers
        .call(1, "anvil_setCode", json!([EMPTY_ACCOUNT, "0xfe"]))
        .await;
    for method in ["eth_call", "eth_estimateGas"] {
        let response = servers
            .response(2, method, json!([{"to": EMPTY_ACCOUNT}]))
            .await;
        assert_eq!(response["error"]["data"], "0x", "{method}");
    }
}

/// `trace_transaction` reports a contract that self-destructs with itself as the beneficiary.
#[tokio::test(flavor = "multi_thread")]
async fn a_contract_that_destructs_to_itself_is_traced() {
    let servers = Servers::start().await;
    servers
        .call(1, "anvil_setCode", json!([EMPTY_ACCOUNT, "0x30ff"]))
        .await;
    let send = json!([{"from": servers.account(0), "to": EMPTY_ACCOUNT, "value": "0x7"}]);
    let hash = servers.call(1, "eth_sendTransaction", send).await;
    let traces = servers.call(2, "trace_transaction", json!([hash])).await;
    let action = &traces[1]["action"];
    assert_eq!(
        (
            &action["address"],
            &action["refundAddress"],
            &action["balance"]
        ),
        (&json!(EMPTY_ACCOUNT), &json!(EMPTY_ACCOUNT), &json!("0x7"))
    );
    let options = json!([hash, {"tracer": "callTracer"}]);
    let frame = servers.call(3, "debug_traceTransaction", options).await;
    assert_eq!(frame["calls"][0]["type"], "SELFDESTRUCT");
}

/// The fees that clients compute from the node's responses reach the minimum gas price, as do the node's default fees.
#[tokio::test(flavor = "multi_thread")]
async fn suggested_fees_pass_the_pools_least_price() {
    let servers = Servers::start().await;
    let from = servers.account(0);
    let least = 20_000_000_000_u64;
    servers
        .call(1, "anvil_setMinGasPrice", json!([least]))
        .await;
    let request = json!({"from": from, "to": EMPTY_ACCOUNT, "gas": "0x5208"});
    let tip = number(&servers.call(2, "eth_maxPriorityFeePerGas", json!([])).await);
    let price = number(&servers.call(2, "eth_gasPrice", json!([])).await);
    let history = json!(["0xa", "latest", [20]]);
    let history = servers.call(2, "eth_feeHistory", history).await;
    let reward = number(&history["reward"][0][0]);
    let block = servers
        .call(2, "eth_getBlockByNumber", json!(["latest", false]))
        .await;
    let base_fee = number(&block["baseFeePerGas"]);
    let mut offers = vec![
        json!({}),
        json!({"gasPrice": price}),
        json!({"type": "0x0"}),
    ];
    // ethers; viem; cast, which asks for the history.
    for (cap, tip) in [
        (base_fee * 2 + tip, tip),
        (base_fee * 12 / 10 + tip, tip),
        (base_fee * 2 + reward, reward),
    ] {
        offers.push(json!({"maxFeePerGas": cap, "maxPriorityFeePerGas": tip}));
    }
    for offer in offers {
        let mut request = request.clone();
        for (name, value) in offer.as_object().unwrap() {
            request[name] = value
                .as_u64()
                .map_or_else(|| value.clone(), |value| json!(format!("{value:#x}")));
        }
        servers
            .call(3, "eth_sendTransaction", json!([request]))
            .await;
    }
}

/// viem sends blobs without commitments or proofs; ethers and cast send hashes without blobs in an estimate.
#[tokio::test(flavor = "multi_thread")]
async fn blobs_are_accepted_with_each_form_of_sidecar() {
    let servers = Servers::start().await;
    let (from, to) = (servers.account(0), EMPTY_ACCOUNT);
    let blob = blob();
    let request = json!({"from": from, "to": to, "type": "0x3", "blobs": [blob]});
    let hash = format!("0x01{}", "ab".repeat(31));
    let by_hash = json!({"from": from, "to": to, "blobVersionedHashes": [hash]});
    for request in [&request, &by_hash] {
        let gas = servers.call(1, "eth_estimateGas", json!([request])).await;
        assert_eq!(gas, "0x5208");
    }
    let sent = servers
        .call(2, "eth_sendTransaction", json!([request]))
        .await;
    let receipt = servers
        .call(3, "eth_getTransactionReceipt", json!([sent]))
        .await;
    assert_eq!(
        (&receipt["type"], &receipt["blobGasUsed"]),
        (&json!("0x3"), &json!("0x20000"))
    );
    let path = "/eth/v1/beacon/blobs";
    let get = |path: String| format!("GET {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n");
    let (status, _, body) = servers.http(1, &get(format!("{path}/1"))).await;
    let body: Value = serde_json::from_str(&body).unwrap();
    assert_eq!((status, &body["data"]), (200, &json!([blob])));
    for (path, status) in [
        (format!("{path}/head?versioned_hashes={hash}"), 200),
        (format!("{path}/9"), 404),
        (format!("{path}/nine"), 400),
        ("/eth/v1/beacon/blob_sidecars/1".to_owned(), 410),
        ("/eth/v1/beacon/genesis".to_owned(), 200),
    ] {
        assert_eq!(
            servers.http(2, &get(path.clone())).await.0,
            status,
            "{path}"
        );
    }
    // Hashes without blobs are refused as those of a signed transaction are, and so is a hash that does not match its
    // blob.
    let (code, message) = servers
        .error(1, "eth_sendTransaction", json!([by_hash]))
        .await;
    assert_eq!(
        (code, message.as_str()),
        (-32003, "missing sidecar in blob transaction")
    );
    let mut wrong = request.clone();
    wrong["commitments"] = json!([format!("0xc0{}", "00".repeat(47))]);
    let (code, message) = servers
        .error(1, "eth_sendTransaction", json!([wrong]))
        .await;
    assert_eq!(code, -32003, "{message}");
}

/// As in geth, a transaction behind a nonce gap is announced when the gap closes, after the one that closed it.
#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_is_announced_when_it_can_be_mined() {
    let servers = Servers::start().await;
    servers.call(1, "miner_stop", json!([])).await;
    let filter = servers
        .call(2, "eth_newPendingTransactionFilter", json!([]))
        .await;
    let send = |nonce: u64| {
        let nonce = format!("{nonce:#x}");
        let request = json!([{"from": servers.account(0), "to": EMPTY_ACCOUNT, "nonce": nonce}]);
        servers.call(3, "eth_sendTransaction", request)
    };
    let changes = || servers.call(2, "eth_getFilterChanges", json!([filter]));
    let second = send(1).await;
    assert_eq!(changes().await, json!([]));
    let first = send(0).await;
    assert_eq!(changes().await, json!([first, second]));
    // Mined transactions were reported already. Setting the nonce also closes a gap.
    servers.call(1, "evm_mine", json!([])).await;
    let fourth = send(3).await;
    assert_eq!(changes().await, json!([]));
    let nonce = json!([servers.account(0), "0x3"]);
    servers.call(1, "anvil_setNonce", nonce).await;
    assert_eq!(changes().await, json!([fourth]));
}

/// `anvil_impersonateSignature` holds for the authorizations of EIP-7702, in estimates, blocks and traces.
#[tokio::test(flavor = "multi_thread")]
async fn an_impersonated_signature_authorizes() {
    let servers = Servers::start().await;
    let authority = "0x00000000000000000000000000000000000000bb";
    let (r, s) = ("11".repeat(32), "22".repeat(32));
    let signature = json!([format!("0x{r}{s}1b"), authority]);
    servers
        .call(1, "anvil_impersonateSignature", signature)
        .await;
    let send = json!([{
        "from": servers.account(0), "to": EMPTY_ACCOUNT,
        "authorizationList": [{
            "chainId": "0x0", "address": EMPTY_ACCOUNT, "nonce": "0x0",
            "yParity": "0x0", "r": format!("0x{r}"), "s": format!("0x{s}"),
        }],
    }]);
    let hash = servers.call(2, "eth_sendTransaction", send).await;
    let code = servers.call(3, "eth_getCode", json!([authority])).await;
    assert_eq!(code, format!("0xef0100{}", &EMPTY_ACCOUNT[2..]));
    let options = json!([hash, {"tracer": "prestateTracer", "tracerConfig": {"diffMode": true}}]);
    let diff = servers.call(1, "debug_traceTransaction", options).await;
    assert_eq!(diff["post"][authority]["nonce"], 1);
    // go-ethereum#34675: the removal of the delegation is a change, too.
    let removal = json!([{
        "from": servers.account(0), "to": EMPTY_ACCOUNT,
        "authorizationList": [{
            "chainId": "0x0", "address": format!("{:#042x}", 0), "nonce": "0x1",
            "yParity": "0x0", "r": format!("0x{r}"), "s": format!("0x{s}"),
        }],
    }]);
    let hash = servers.call(2, "eth_sendTransaction", removal).await;
    let options = json!([hash, {"tracer": "prestateTracer", "tracerConfig": {"diffMode": true}}]);
    let diff = servers.call(1, "debug_traceTransaction", options).await;
    assert_eq!(diff["pre"][authority]["code"], code);
    assert_eq!(diff["post"][authority], json!({"code": "0x", "nonce": 2}));
}

/// The proofs are computed first, then the gas is estimated: two blocking jobs in one call.
#[tokio::test(flavor = "multi_thread")]
async fn blobs_without_proofs_and_gas_can_be_signed() {
    let servers = Servers::start().await;
    let to = "0x00000000000000000000000000000000000c0de0";
    servers
        .call(1, "anvil_setCode", json!([to, "0x5b6000600157"]))
        .await;
    let request = json!({"from": servers.account(0), "to": to, "blobs": [blob()]});
    let signed = servers
        .call(2, "eth_signTransaction", json!([request]))
        .await;
    assert_ne!(signed["tx"]["gas"], "0x5208");
}

/// A plain transaction does not replace a blob transaction, and vice versa.
#[tokio::test(flavor = "multi_thread")]
async fn blobs_and_plain_transactions_do_not_replace_each_other() {
    let servers = Servers::start().await;
    servers.call(1, "miner_stop", json!([])).await;
    let blob = blob();
    let fees = |request: &mut Value, gwei: u64| {
        let fee = format!("{:#x}", gwei * 1_000_000_000);
        request["maxFeePerGas"] = json!(fee);
        request["maxPriorityFeePerGas"] = json!(fee);
    };
    for (account, blob_first) in [(0, true), (1, false)] {
        let mut plain = json!({"from": servers.account(account), "to": EMPTY_ACCOUNT, "nonce": "0x0", "gas": "0x5208"});
        let mut carrier = plain.clone();
        carrier["blobs"] = json!([blob]);
        let (first, second) = if blob_first {
            (&mut carrier, &mut plain)
        } else {
            (&mut plain, &mut carrier)
        };
        fees(first, 2);
        fees(second, 2000);
        servers.call(1, "eth_sendTransaction", json!([first])).await;
        let (_, message) = servers
            .error(2, "eth_sendTransaction", json!([second]))
            .await;
        assert!(message.starts_with("address already reserved"), "{message}");
    }
}

/// A balance that would pass 2^256 - 1 gets an error that names the overflow.
#[tokio::test(flavor = "multi_thread")]
async fn the_error_of_a_balance_overflow_names_it() {
    let servers = Servers::start().await;
    let all = format!("0x{}", "ff".repeat(32));
    servers
        .call(1, "anvil_setBalance", json!([EMPTY_ACCOUNT, all]))
        .await;
    let call = json!([{"from": servers.account(0), "to": EMPTY_ACCOUNT, "value": "0x1"}]);
    let (_, message) = servers.error(2, "eth_call", call).await;
    assert!(message.starts_with("balance overflow"), "{message}");
    let more = json!([EMPTY_ACCOUNT, "0x1"]);
    let (_, message) = servers.error(1, "anvil_addBalance", more).await;
    let wanted = format!("balance of {EMPTY_ACCOUNT} would overflow 256 bits");
    assert!(message.to_lowercase().contains(&wanted), "{message}");
    // An account with all ether can still send.
    let rich = json!([{"from": EMPTY_ACCOUNT, "to": servers.account(0), "value": "0x1"}]);
    assert_eq!(servers.call(3, "eth_estimateGas", rich).await, "0x5208");
}

/// One server at several addresses (`--host 127.0.0.1,::1`).
#[tokio::test(flavor = "multi_thread")]
async fn a_server_responds_at_all_its_addresses() {
    let more = Mutex::new(None);
    let servers = Servers::configured(|config, node| {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        if node == 1 {
            *more.lock().unwrap() = Some(listener.local_addr().unwrap());
        }
        config.more_listeners.push(listener);
    })
    .await;
    let address = more.lock().unwrap().unwrap();
    assert_ne!(address, servers.running[0].local_addr());
    let mut stream = tokio::net::TcpStream::connect(address).await.unwrap();
    let request = b"GET /healthz HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
    stream.write_all(request).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    assert!(response.starts_with("HTTP/1.1 200"), "{response}");
}

#[tokio::test(flavor = "multi_thread")]
async fn transactions_of_a_batch_get_their_nonces_in_order_with_and_without_gas() {
    let servers = Servers::start().await;
    let send = |gas: Option<&str>| {
        let transaction = json!({"from": servers.account(0), "to": EMPTY_ACCOUNT, "gas": gas});
        json!({"jsonrpc": "2.0", "id": 1, "method": "eth_sendTransaction", "params": [transaction]})
    };
    let batch = [None, Some("0x5208"), None, None, Some("0x5208")].map(send);
    let responses = servers.post(2, &json!(batch).to_string()).await;
    let responses: [Value; 5] = serde_json::from_str(&responses).unwrap();
    for (nonce, response) in responses.iter().enumerate() {
        let hash = json!([response["result"]]);
        let mined = servers.call(1, "eth_getTransactionByHash", hash).await;
        assert_eq!(mined["nonce"], format!("{nonce:#x}"), "{response}");
    }
}
