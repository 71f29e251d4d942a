//! Forks of the OP Stack and of Arbitrum, and the settings of a fork.

use crate::fork::{Chain, FIRST, FUNDED, WRITER, program, start_upstream, stop};
use crate::harness::{quantity, run, unpack};
use serde_json::{Value, json};

const L1_BLOCK: &str = "0x4200000000000000000000000000000000000015";

fn word(value: u128) -> String {
    format!("{value:#066x}")
}

/// Returns the fields of a receipt that do not depend on the hash of its block.
async fn receipt(chain: &mut Chain, hash: &Value) -> Value {
    let mut receipt = chain.call("eth_getTransactionReceipt", json!([hash])).await;
    receipt["blockHash"] = Value::Null;
    receipt
}

#[tokio::test]
async fn a_block_of_the_op_stack_is_replayed_under_another_chain_id_and_is_kept() {
    let dir = tempfile::tempdir().unwrap();
    let flags = [
        "--ephemeral",
        "--optimism",
        "--chain-id",
        "8453",
        "--no-mining",
    ];
    let (network, network_port) = program(dir.path(), "1", &flags).await;
    let mut origin = Chain::at(network_port).await;
    // The contract stores its input as L1's base fee.
    origin
        .call("anvil_setCode", json!([L1_BLOCK, "0x5f3560015500"]))
        .await;
    origin
        .call(
            "anvil_setStorageAt",
            json!([L1_BLOCK, "0x3", word(2_000 << 96)]),
        )
        .await;
    origin.call("evm_mine", json!([])).await;
    let transfer = json!([{"from": FIRST, "to": WRITER, "value": "0x1"}]);
    let sent = origin.call("eth_sendTransaction", transfer.clone()).await;
    let request = json!([{
        "type": "0x7e", "sourceHash": word(1), "from": FUNDED, "to": L1_BLOCK, "mint": "0x9", "data": word(1_000_000_000),
    }]);
    let deposit = origin.call("eth_sendTransaction", request.clone()).await;
    origin.call("evm_mine", json!([])).await;
    assert!(
        origin
            .error("eth_sendTransaction", request)
            .await
            .contains("already known")
    );
    let wanted = [
        receipt(&mut origin, &deposit).await,
        receipt(&mut origin, &sent).await,
    ];
    assert_eq!(
        (&wanted[0]["type"], &wanted[0]["transactionIndex"]),
        (&json!("0x7e"), &json!("0x0"))
    );
    assert_eq!(quantity(&wanted[1]["l1Fee"]), 3_200_000_000);

    let url = format!("http://127.0.0.1:{network_port}");
    let fork = [
        "--fork-url",
        &url,
        "--chain-id",
        "31337",
        "--fork-transaction-hash",
        sent.as_str().unwrap(),
    ];
    let same = async |port: u16| {
        let mut node = Chain::at(port).await;
        assert_eq!(
            [
                receipt(&mut node, &deposit).await,
                receipt(&mut node, &sent).await
            ],
            wanted
        );
        assert_eq!(
            node.call("eth_getBalance", json!([FUNDED, "latest"])).await,
            "0x9"
        );
        node
    };
    let flags = [&fork[..], &["--data-dir", "data"]].concat();
    let (forked, port) = program(dir.path(), "3", &flags).await;
    for index in 0..3 {
        same(port + index).await;
    }
    let printed = forked.kill().await;
    assert!(
        printed.stdout.contains("on the OP Stack"),
        "{}",
        printed.stdout
    );
    assert_eq!((printed.stdout + &printed.stderr).matches("B20").count(), 1);
    let flags = [&flags[..], &["--dump-state", "dump.json"]].concat();
    let (forked, port) = program(dir.path(), "3", &flags).await;
    let mut node = same(port + 1).await;
    let trace = node
        .call(
            "debug_traceTransaction",
            json!([deposit, {"tracer": "callTracer"}]),
        )
        .await;
    assert_eq!(trace["gasUsed"], wanted[0]["gasUsed"]);
    assert_eq!(
        node.send(transfer[0].clone()).await["l1Fee"],
        wanted[1]["l1Fee"]
    );
    stop(forked).await;
    let flags = [&fork[..], &["--ephemeral", "--load-state", "dump.json"]].concat();
    let (loaded, port) = program(dir.path(), "1", &flags).await;
    same(port).await;
    stop(loaded).await;
    stop(network).await;
}

#[tokio::test]
async fn a_system_deposit_fails_without_a_fork_also_in_its_trace() {
    let dir = tempfile::tempdir().unwrap();
    let (chain, port) = program(dir.path(), "1", &["--ephemeral", "--optimism"]).await;
    let mut node = Chain::at(port).await;
    let deposit = json!({"sourceHash": word(1), "from": FUNDED, "to": WRITER, "isSystemTx": true});
    let hash = node.call("eth_sendTransaction", json!([deposit])).await;
    assert_eq!(receipt(&mut node, &hash).await["status"], "0x0");
    let traces = node.call("trace_transaction", json!([hash])).await;
    let root = &traces[0];
    assert_eq!(
        [
            &root["action"]["from"],
            &root["action"]["to"],
            &root["error"]
        ],
        [FUNDED, WRITER, "Out of gas"]
    );
    stop(chain).await;
}

#[tokio::test]
async fn a_fork_of_arbitrum_has_both_numbers() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) =
        program(dir.path(), "1", &["--ephemeral", "--chain-id", "42161"]).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let (forked, port) = program(dir.path(), "1", &["--ephemeral", "--fork-url", &url]).await;
    let mut node = Chain::at(port).await;
    let receipt = node.send(json!({"from": FIRST, "to": WRITER})).await;
    let block = node
        .call("eth_getBlockByNumber", json!(["latest", false]))
        .await;
    assert_eq!(
        (&receipt["l1BlockNumber"], &block["l1BlockNumber"]),
        (&json!("0x1"), &json!("0x1"))
    );
    let call = |data| json!([{"to": "0x0000000000000000000000000000000000000064", "data": data}, "latest"]);
    assert_eq!(
        node.call("eth_call", call("0xd127f54a")).await,
        word(31_337)
    );
    assert!(
        node.error("eth_call", call("0x25e16063"))
            .await
            .contains("is not emulated")
    );
    let getter = |function: &str, price: &str| {
        let selector = &alloy::primitives::keccak256(function).to_string()[..10];
        json!([{"from": FIRST, "to": format!("{:#042x}", 0x6c), "data": selector, "gasPrice": price}])
    };
    let (floor, fee) = (20_000_000, quantity(&block["baseFeePerGas"]));
    for (function, price, words) in [
        (
            "getPricesInWei()",
            "0xffffffff",
            &[224_000_000_000, 1_600_000_000, 20_000 * fee, fee, 0, fee][..],
        ),
        ("getPricesInArbGas()", "0x0", &[11_200, 80, 20_000]),
        ("getMinimumGasPrice()", "0x0", &[floor]),
        ("getL1BaseFeeEstimate()", "0x0", &[100_000_000]),
        ("getCurrentTxL1GasFees()", "0x0", &[0]),
    ] {
        let words: Vec<_> = words.iter().map(|word| format!("{word:064x}")).collect();
        assert_eq!(
            node.call("eth_call", getter(function, price)).await,
            format!("0x{}", words.concat()),
            "{function}"
        );
    }
    let other = node
        .error("eth_call", getter("getGasBacklog()", "0x0"))
        .await;
    assert!(other.contains("is not emulated"), "{other}");
    stop(forked).await;
    stop(network).await;
}

#[tokio::test]
async fn a_fork_of_arbitrum_drops_tips_and_gives_calls_the_usual_gas() {
    let dir = tempfile::tempdir().unwrap();
    let flags = [
        "--ephemeral",
        "--chain-id",
        "42161",
        "--gas-limit",
        "1125899906842624",
    ];
    let (network, network_port) = program(dir.path(), "1", &flags).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let flags = ["--ephemeral", "--fork-url", &url, "--like", "anvil"];
    let (forked, port) = program(dir.path(), "1", &flags).await;
    let mut node = Chain::at(port).await;
    // Returns the result of an expression.
    let code = |expression: &str| format!("0x{expression}5f5260205ff3");
    let gas = node.call("eth_call", json!([{"data": code("5a")}])).await;
    assert!(
        (199_000_000..200_000_000).contains(&quantity(&gas)),
        "{gas}"
    );
    // GASPRICE - BASEFEE.
    let tip = json!({"from": FIRST, "data": code("483a03"), "gas": "0x30000", "gasPrice": "0x174876e800"});
    assert_eq!(node.call("eth_call", json!([tip])).await, word(0));
    let simulation = json!([{"blockStateCalls": [{"calls": [tip]}], "validation": true}]);
    let simulated = node.call("eth_simulateV1", simulation).await;
    assert_eq!(simulated[0]["calls"][0]["returnData"], word(0));
    let paid = node.send(tip).await["effectiveGasPrice"].clone();
    let history = node
        .call("eth_feeHistory", json!(["0x1", "latest", [50]]))
        .await;
    assert_eq!(
        (&history["baseFeePerGas"][0], &history["reward"]),
        (&paid, &json!([["0x0"]]))
    );
    // Like anvil, the node sends a transaction whose estimate fails with the gas of a whole block.
    let hash = node
        .call(
            "eth_sendTransaction",
            json!([{"from": FIRST, "data": "0xfe"}]),
        )
        .await;
    assert_eq!(
        quantity(&receipt(&mut node, &hash).await["gasUsed"]),
        30_000_000
    );
    let block = node
        .call("eth_getBlockByNumber", json!(["0x0", false]))
        .await;
    assert_eq!(
        block,
        Chain::at(network_port)
            .await
            .call("eth_getBlockByNumber", json!(["0x0", false]))
            .await
    );
    stop(forked).await;
    stop(network).await;
}

#[tokio::test]
async fn a_fork_of_op_mainnet_under_jovian_has_its_evm_vault_and_receipts() {
    let dir = tempfile::tempdir().unwrap();
    let flags = [
        "--ephemeral",
        "--chain-id",
        "10",
        "--timestamp",
        "1773000000",
    ];
    let (network, network_port) = program(dir.path(), "1", &flags).await;
    let mut origin = Chain::at(network_port).await;
    origin
        .call(
            "miner_setExtra",
            json!(["0x01000000fa000000060000000000000000"]),
        )
        .await;
    origin
        .call("anvil_setCode", json!([L1_BLOCK, "0x00"]))
        .await;
    origin
        .call(
            "anvil_setStorageAt",
            json!([L1_BLOCK, "0x8", word(400 << 96)]),
        )
        .await;
    origin.call("evm_mine", json!([])).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let flags = ["--ephemeral", "--fork-url", &url, "--state", "dump.json"];
    let mut receipts: Vec<Value> = Vec::new();
    // The second run continues the dump of the first.
    for _ in 0..2 {
        let (forked, port) = program(dir.path(), "1", &flags).await;
        let mut node = Chain::at(port).await;
        // CLZ comes with Karst.
        assert!(
            node.error("eth_call", json!([{"data": "0x5f1e"}]))
                .await
                .contains("invalid opcode")
        );
        receipts.push(node.send(json!({"from": FIRST, "to": FUNDED})).await);
        for sent in &receipts {
            let kept = receipt(&mut node, &sent["transactionHash"]).await;
            assert_eq!(
                (
                    quantity(&kept["daFootprintGasScalar"]),
                    quantity(&kept["blobGasUsed"])
                ),
                (400, 40_000)
            );
        }
        let block = node
            .call("eth_getBlockByNumber", json!(["latest", false]))
            .await;
        assert_eq!(block["miner"], "0x4200000000000000000000000000000000000011");
        stop(forked).await;
    }
    let dump: Value =
        serde_json::from_slice(&std::fs::read(dir.path().join("dump.json")).unwrap()).unwrap();
    assert_eq!(dump["praline"]["format"], 4);
    stop(network).await;
}

#[tokio::test]
async fn settings_hold_at_the_start_and_after_a_reset() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let settings = "--ephemeral --chain-id 31337 --network-id 5 --gas-limit 50000000 --hardfork cancun --base-fee 1000 --number 9";
    let settings: Vec<&str> = settings.split(' ').collect();
    for start in [&["--fork-url", &url][..], &[]] {
        let (forked, port) = program(dir.path(), "1", &[&settings, start].concat()).await;
        let mut node = Chain::at(port).await;
        for is_reset in [start.is_empty(), true] {
            if is_reset {
                node.call(
                    "anvil_reset",
                    json!([{"forking": {"jsonRpcUrl": url, "blockNumber": 1}}]),
                )
                .await;
            }
            node.send(json!({"from": FIRST, "to": FUNDED, "gasPrice": "0x3e8"}))
                .await;
            let block = node
                .call("eth_getBlockByNumber", json!(["latest", false]))
                .await;
            assert_eq!(
                (
                    quantity(&block["gasLimit"]),
                    quantity(&block["baseFeePerGas"])
                ),
                (50_000_000, 1_000)
            );
            assert_eq!(block["requestsHash"], Value::Null);
            assert_eq!(node.call("eth_chainId", json!([])).await, "0x7a69");
            assert_eq!(node.call("net_version", json!([])).await, "5");
        }
        let printed = stop(forked).await;
        assert!(
            printed.contains("not applied") && printed.contains("`--number`"),
            "{printed}"
        );
    }
    stop(network).await;
}

#[tokio::test]
async fn a_key_that_a_fork_does_not_apply_is_named_also_with_its_default() {
    let dir = tempfile::tempdir().unwrap();
    let network = crate::harness::network::Network::start(dir.path(), &[]).await;
    let url = format!("--fork-url={}", network.url);
    std::fs::write(dir.path().join("own.toml"), "[chain]\nchain_id = 31337\n").unwrap();
    let keep = "--fork-keep-chain-id";
    for (flags, is_named) in [
        (&[&*url, keep][..], false),
        (&[&url, "--config=own.toml"], false),
        (&[&url, keep, "--config=own.toml"], true),
    ] {
        let printed = crate::harness::Running::start(dir.path(), 1, flags)
            .await
            .stop()
            .await;
        assert_eq!(printed.contains("`chain.chain_id`"), is_named, "{printed}");
    }
}

/// The archive has two directories with forks of one block of the OP Stack: `before` is of the last build without its
/// rules, and `with` of the first build with them. Each has a transfer, and the second one a deposit, too.
#[tokio::test]
async fn forks_of_earlier_builds_replay_and_continue_by_their_own_rules() {
    let dir = tempfile::tempdir().unwrap();
    let golden = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden");
    unpack(&golden.join("op-forks.tar.gz"), dir.path());
    let receipts = std::fs::read(dir.path().join("receipts.json")).unwrap();
    let receipts: Value = serde_json::from_slice(&receipts).unwrap();
    for name in ["before", "with"] {
        let receipts = receipts[name].as_array().unwrap();
        let ended = run(dir.path(), ["replay", &format!("{name}/node1")]).await;
        let head = receipts.last().unwrap()["blockHash"].as_str().unwrap();
        assert!(ended.stdout.contains(head), "{name}: {}", ended.stderr);
        let (forked, port) = program(dir.path(), "1", &["--data-dir", name]).await;
        let mut node = Chain::at(port).await;
        for wanted in receipts {
            let hash = json!([wanted["transactionHash"]]);
            assert_eq!(node.call("eth_getTransactionReceipt", hash).await, *wanted);
        }
        let next = node.send(json!({"from": FIRST, "to": FIRST})).await;
        assert_eq!(next["l1Fee"], receipts[0]["l1Fee"], "{name}");
        stop(forked).await;
    }
}
