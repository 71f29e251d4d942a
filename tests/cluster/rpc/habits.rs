//! Tests what users bring from anvil and Hardhat: quick blocks, free chains, genesis files, waiting transactions.

use crate::harness::{Connection, Running, eventually, network::DEV, quantity, run};
use serde_json::{Value, json};
use std::fs;

async fn head(node: &mut Connection) -> Value {
    let latest = json!(["latest", false]);
    node.ask("eth_getBlockByNumber", latest).await
}

/// A free transaction that burns more than half of a block's gas, within the cap that imports check.
fn burn() -> Value {
    json!([{"from": DEV[0], "data": "0xfe", "gas": "0x1000000", "gasPrice": "0x0"}])
}

#[tokio::test]
async fn free_blocks_of_one_second_survive_a_kill_an_export_and_a_dump() {
    let dir = tempfile::tempdir().unwrap();
    let chain = ["--timestamp=2000000000", "--base-fee=0"];
    let flags = [&chain[..], &["--like=anvil", "--data-dir=data"]].concat();
    let mut from = Running::start(dir.path(), 3, &flags).await;
    from.ask("anvil_mine", json!([100])).await;
    from.nodes[1].ask("eth_sendTransaction", burn()).await;
    from.kill().await;
    let flags = [&flags[..], &["--dump-state=dump.json"]].concat();
    let mut from = Running::start(dir.path(), 3, &flags).await;
    from.nodes[2].ask("eth_sendTransaction", burn()).await;
    from.ask("anvil_reorg", json!([1, [[burn()[0], 0]]])).await;
    let exported = head(&mut from.nodes[1]).await;
    assert_eq!(exported["baseFeePerGas"], "0x0");
    assert!(quantity(&exported["timestamp"]) < 2_000_000_090);
    let url = format!("http://127.0.0.1:{}", from.port);
    let ended = run(dir.path(), ["export", "chain.rlp", "--url", &url]).await;
    for warning in [
        "has its parent's timestamp",
        "block 102 keeps a base fee of 0",
    ] {
        assert!(ended.stderr.contains(warning), "{}", ended.stderr);
    }
    from.ask("anvil_mine", json!([1_000_000_000])).await;
    let dumped = head(&mut from.nodes[2]).await;
    assert!(quantity(&dumped["timestamp"]) < 2_000_000_090);
    let printed = from.stop().await;
    assert!(!printed.contains("ahead of the clock"), "{printed}");
    for (flag, wanted) in [
        ("--import-chain=chain.rlp", exported),
        ("--load-state=dump.json", dumped),
    ] {
        let flags = [&chain[..], &[flag, "--ephemeral"]].concat();
        let mut into = Running::start(dir.path(), 1, &flags).await;
        assert_eq!(
            head(&mut into.nodes[0]).await["hash"],
            wanted["hash"],
            "{flag}"
        );
        into.ask("eth_sendTransaction", burn()).await;
    }
}

#[tokio::test]
async fn the_newest_base_fee_is_enough_for_a_transaction_without_gas() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 1, &["--ephemeral"]).await;
    let full = json!([{"from": DEV[0], "data": "0xfe", "gas": "0x1000000"}]);
    node.ask("evm_setBlockGasLimit", json!([1 << 24])).await;
    for name in ["gasPrice", "maxFeePerGas"] {
        node.ask("eth_sendTransaction", full.clone()).await;
        let fee = quantity(&head(&mut node.nodes[0]).await["baseFeePerGas"]);
        let paying = |fee| json!([{"from": DEV[0], "to": DEV[1], name: format!("{fee:#x}")}]);
        let refused = node.nodes[0].call("eth_estimateGas", paying(fee - 1)).await;
        assert!(refused.unwrap_err().to_string().contains("base fee"));
        assert_eq!(node.ask("eth_estimateGas", paying(fee)).await, "0x5208");
        let hash = node.ask("eth_sendTransaction", paying(fee)).await;
        assert_eq!(head(&mut node.nodes[0]).await["transactions"][0], hash);
    }
}

#[tokio::test]
async fn like_hardhat_refuses_what_would_wait_and_says_once_that_it_runs_ahead() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(dir.path(), 1, &["--like=hardhat", "--ephemeral"]).await;
    node.ask("anvil_mine", json!([200])).await;
    node.ask("anvil_rollback", json!([200])).await;
    node.ask("anvil_mine", json!([200])).await;
    let time = head(&mut node.nodes[0]).await["timestamp"].clone();
    let send = |key: &str| json!([{"from": DEV[0], "to": DEV[1], key: "0x5"}]);
    for (method, params, wanted) in [
        (
            "evm_setNextBlockTimestamp",
            json!([time]),
            "is equal to the previous",
        ),
        (
            "eth_sendTransaction",
            send("gasPrice"),
            "gasPrice (5) is too low",
        ),
        (
            "eth_sendTransaction",
            send("nonce"),
            "Expected nonce to be 0 but got 5",
        ),
    ] {
        let error = node.nodes[0].call(method, params).await.unwrap_err();
        assert!(format!("{error:?}").contains(wanted), "{error:?}");
    }
    let printed = node.stop().await;
    assert_eq!(
        printed.matches("ahead of the clock").count(),
        1,
        "{printed}"
    );
}

#[tokio::test]
async fn like_anvil_mines_the_pool_with_automine_and_says_why_the_rest_waits() {
    let dir = tempfile::tempdir().unwrap();
    let flags = [
        "--like=anvil",
        "--no-mining",
        "--ephemeral",
        "--log-file=log",
    ];
    let mut node = Running::start(dir.path(), 1, &flags).await;
    let send = |nonce: u64| json!([{"from": DEV[0], "to": DEV[1], "nonce": nonce}]);
    node.ask("eth_sendTransaction", send(0)).await;
    node.ask("evm_setAutomine", json!([true])).await;
    assert_eq!(node.ask("eth_blockNumber", json!([])).await, "0x1");
    // The gap before nonce 2 closes in time.
    for nonce in [2, 1, 7, 8] {
        node.ask("eth_sendTransaction", send(nonce)).await;
    }
    let log = || fs::read_to_string(dir.path().join("log")).unwrap();
    assert!(eventually(async || log().contains("its nonce is 7")).await);
    assert!(log().contains("has not sent nonce 3"), "{}", log());
    assert_eq!(node.stop().await.matches("waits in the pool").count(), 1);
}

/// `--genesis` makes the directory that `--init` made in version 0.2.0.
#[tokio::test]
async fn a_chain_keeps_the_meaning_that_its_genesis_file_had() {
    let dir = tempfile::tempdir().unwrap();
    let file = json!({"config": {"chainId": 111_111}, "alloc": {DEV[1]: {"balance": "7"}}});
    fs::write(dir.path().join("g.json"), file.to_string()).unwrap();
    for (flag, data, rules, is_funded) in [
        (
            "--genesis=g.json",
            "--data-dir=old",
            "frontier, from g.json",
            false,
        ),
        (
            "--init=g.json",
            "--data-dir=old",
            "frontier, from g.json",
            false,
        ),
        (
            "--init=g.json",
            "--data-dir=new",
            "with the accounts of g.json",
            true,
        ),
        (
            "--init=g.json",
            "--data-dir=new",
            "with the accounts of g.json",
            true,
        ),
    ] {
        let mut node = Running::start(dir.path(), 1, &[flag, data]).await;
        node.ask("evm_mine", json!([])).await;
        assert_eq!(node.ask("eth_getBalance", json!([DEV[1]])).await, "0x7");
        let balance = node.ask("eth_getBalance", json!([DEV[0]])).await;
        assert_eq!(balance != "0x0", is_funded);
        let printed = node.stop().await;
        assert!(printed.contains(rules), "{printed}");
    }
}

/// Returns an RLP item: a string for the offset `0x80`, and a list for `0xc0`.
fn rlp(offset: u8, content: &[u8]) -> Vec<u8> {
    let length = content.len().to_be_bytes();
    let length = &length[length.iter().take_while(|byte| **byte == 0).count()..];
    if content.len() < 56 {
        return [&[offset + length[0]], content].concat();
    }
    let first = offset + 55 + u8::try_from(length.len()).unwrap();
    [&[first], length, content].concat()
}

/// The setup takes seconds, and the check of a proof milliseconds.
#[tokio::test]
async fn the_kzg_setup_does_not_count_against_the_first_blob_transaction() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--ephemeral", "--hardfork=cancun", "--write-timeout=1000"];
    let mut node = Running::start(dir.path(), 1, &flags).await;
    // The commitment and the proof of a blob of zeros are the point at infinity.
    let hash = "0x010657f37554c781402a22917dee2f75def7ab966d7b770905398eba3c444014";
    let point = [&[0xc0][..], &[0; 47]].concat();
    let request = json!([{
        "from": DEV[0], "to": DEV[1], "gas": "0x5208", "blobVersionedHashes": [hash], "maxFeePerBlobGas": "0x100",
    }]);
    let signed = node.ask("eth_signTransaction", request).await;
    let signed = alloy::hex::decode(signed["raw"].as_str().unwrap()).unwrap();
    let [blobs, points] = [vec![0; 1 << 17], point].map(|item| rlp(0xc0, &rlp(0x80, &item)));
    let wrapped = rlp(0xc0, &[&signed[1..], &blobs, &points, &points].concat());
    let raw = format!("0x03{}", alloy::hex::encode(wrapped));
    let sent = node.ask("eth_sendRawTransaction", json!([raw])).await;
    assert_eq!(head(&mut node.nodes[0]).await["transactions"][0], sent);
}

#[tokio::test]
async fn a_deployed_contract_whose_source_was_edited_gets_a_warning() {
    let dir = tempfile::tempdir().unwrap();
    let hash = alloy::primitives::keccak256("contract A {}");
    let artifact = json!({
        "abi": [], "id": 0, "deployedBytecode": {"object": "0x5f5ffd", "sourceMap": "0:13:0"},
        "metadata": {"settings": {"compilationTarget": {"A.sol": "A"}}, "sources": {"A.sol": {"keccak256": hash}}},
    });
    fs::create_dir(dir.path().join("out")).unwrap();
    fs::write(dir.path().join("out/A.json"), artifact.to_string()).unwrap();
    fs::write(dir.path().join("A.sol"), "contract A { }").unwrap();
    let flags = ["--ephemeral", "--artifacts=out", "--log-file=log"];
    let mut node = Running::start(dir.path(), 1, &flags).await;
    node.ask("anvil_setCode", json!([DEV[1], "0x5f5ffd"])).await;
    let log = || fs::read_to_string(dir.path().join("log")).unwrap();
    let warning = "was edited or removed after A was compiled";
    assert!(eventually(async || log().contains(warning)).await);
    assert_eq!(node.stop().await.matches(warning).count(), 1);
}

#[tokio::test]
async fn an_estimate_refuses_a_value_that_the_sender_lacks_unless_the_imitated_node_accepts_it() {
    let dir = tempfile::tempdir().unwrap();
    let poor = format!("0x{}", "12".repeat(20));
    let transfer = json!({"from": poor, "to": DEV[0], "value": "0x5"});
    let creation = json!({"from": poor, "data": "0x00", "value": "0x5"});
    for (flag, refuses) in [
        ("--order=fees", true),
        ("--like=anvil", true),
        ("--like=ganache", false),
        ("--like=hardhat", false),
    ] {
        let mut node = Running::start(dir.path(), 1, &["--ephemeral", flag]).await;
        for request in [&transfer, &creation] {
            for method in ["eth_estimateGas", "eth_fillTransaction"] {
                let response = node.nodes[0].call(method, json!([request])).await;
                let message = response.err().map(|error| error.to_string());
                assert_eq!(message.is_some(), refuses, "{flag} {method}: {message:?}");
                assert!(message.is_none_or(|message| message.contains("nsufficient funds")));
            }
        }
        // The fee is still not needed.
        let funded = json!([transfer, "latest", {&poor: {"balance": "0x5"}}]);
        assert_eq!(node.ask("eth_estimateGas", funded).await, "0x5208");
    }
}
