//! Tests what frameworks rely on when they start a node. `tests/projects/like` compares the answers with the real anvil.

use crate::harness::{Running, quantity, run};
use serde_json::{Value, json};

const ACCOUNT: &str = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";

async fn field_of_new_block(node: &mut Running, name: &str) -> u128 {
    node.ask("evm_mine", json!([])).await;
    quantity(
        &node
            .ask("eth_getBlockByNumber", json!(["latest", false]))
            .await[name],
    )
}

#[tokio::test]
async fn the_hardfork_has_a_name_of_the_reported_network() {
    let dir = tempfile::tempdir().unwrap();
    for (flags, network, hardfork) in [
        (
            &["--chain-id=8453", "--hardfork=osaka"],
            "ethereum",
            "osaka",
        ),
        (
            &["--chain-id=1", "--hardfork=gray-glacier"],
            "ethereum",
            "grayglacier",
        ),
        (
            &["--like=anvil", "--hardfork=gray-glacier"],
            "ethereum",
            "GrayGlacier",
        ),
        (&["--optimism", "--hardfork=prague"], "optimism", "isthmus"),
    ] {
        let mut node = Running::start(dir.path(), 1, flags).await;
        let info = node.ask("anvil_nodeInfo", json!([])).await;
        assert_eq!([&info["network"], &info["hardFork"]], [network, hardfork]);
    }
}

#[tokio::test]
async fn a_fork_names_its_network_and_gives_calls_its_gas_limit_at_once() {
    let dir = tempfile::tempdir().unwrap();
    let network = Running::start(dir.path(), 1, &["--chain-id=777"]).await;
    let url = format!("http://127.0.0.1:{}/v2/key", network.port);
    let flags = [
        "--fork-url",
        &url,
        "--chain-id=31337",
        "--gas-limit=900000000",
    ];
    let mut fork = Running::start(dir.path(), 1, &flags).await;
    let metadata = fork.ask("hardhat_metadata", json!([])).await;
    assert_eq!(
        [&metadata["chainId"], &metadata["forkedNetwork"]["chainId"]],
        [31337, 777]
    );
    assert_eq!(
        fork.ask("anvil_nodeInfo", json!([])).await["forkConfig"]["forkUrl"],
        url.trim_end_matches("/v2/key")
    );
    let gas_left = fork
        .ask("eth_call", json!([{"data": "0x5a5f5260205ff3"}]))
        .await;
    assert!(quantity(&gas_left) > 899_000_000, "{gas_left}");
}

#[tokio::test]
async fn a_chosen_base_fee_survives_a_load() {
    let dir = tempfile::tempdir().unwrap();
    let mut source = Running::start(dir.path(), 1, &["--dump-state=dump.json"]).await;
    source.ask("anvil_mine", json!([3])).await;
    let dump = source.ask("anvil_dumpState", json!([])).await;
    source.stop().await;
    for fee in [0, 1_000_000_000] {
        let flags = ["--load-state=dump.json", &format!("--base-fee={fee}")];
        let mut node = Running::start(dir.path(), 3, &flags).await;
        assert_eq!(field_of_new_block(&mut node, "baseFeePerGas").await, fee);
        node.ask("anvil_loadState", json!([dump])).await;
        assert_eq!(field_of_new_block(&mut node, "baseFeePerGas").await, fee);
    }
    let mut node = Running::start(dir.path(), 1, &["--like=anvil", "--base-fee=1000000"]).await;
    assert_eq!(
        field_of_new_block(&mut node, "baseFeePerGas").await,
        1_000_000
    );
}

#[tokio::test]
async fn like_anvil_a_revert_restores_the_gas_limit_after_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--like=anvil", "--data-dir=data"];
    let (mut node, mut snapshots) = (Running::start(dir.path(), 3, &flags).await, Vec::new());
    for limit in [40_000_000, 50_000_000, 60_000_000] {
        node.ask("evm_setBlockGasLimit", json!([limit])).await;
        for _ in 0..2 {
            snapshots.push((node.ask("evm_snapshot", json!([])).await, limit));
        }
        node.ask("evm_setBlockGasLimit", json!([limit + 1])).await;
    }
    node.stop().await;
    let mut node = Running::start(dir.path(), 3, &flags).await;
    for index in [5, 2, 1, 0] {
        let (id, limit) = &snapshots[index];
        assert_eq!(node.ask("evm_revert", json!([id])).await, true);
        assert_eq!(field_of_new_block(&mut node, "gasLimit").await, *limit);
    }
}

#[tokio::test]
async fn a_filter_returns_whole_pending_transactions_on_request() {
    let dir = tempfile::tempdir().unwrap();
    for nodes in [1, 3] {
        let mut node = Running::start(dir.path(), nodes, &[]).await;
        let whole = node
            .ask("eth_newPendingTransactionFilter", json!([true]))
            .await;
        let hashes = node
            .ask("eth_newPendingTransactionFilter", json!([false]))
            .await;
        assert!(whole.as_str().unwrap().len() <= 66, "{whole}");
        let hash = node
            .ask(
                "eth_sendTransaction",
                json!([{"from": ACCOUNT, "to": ACCOUNT}]),
            )
            .await;
        let transaction = node.ask("eth_getTransactionByHash", json!([hash])).await;
        for (id, wanted) in [
            (&hashes, vec![hash]),
            (&whole, vec![transaction]),
            (&whole, vec![]),
        ] {
            assert_eq!(
                node.ask("eth_getFilterChanges", json!([id])).await,
                Value::Array(wanted)
            );
        }
        assert_eq!(node.ask("eth_uninstallFilter", json!([whole])).await, true);
    }
}

#[tokio::test]
async fn a_genesis_file_whose_accounts_are_ignored_causes_a_warning() {
    let dir = tempfile::tempdir().unwrap();
    let accounts = json!({ACCOUNT: {"balance": "0x1"}});
    for (content, warns) in [(json!({"alloc": accounts}), false), (accounts, true)] {
        std::fs::write(dir.path().join("state.json"), content.to_string()).unwrap();
        let printed = Running::start(dir.path(), 1, &["--init=state.json"])
            .await
            .stop()
            .await;
        assert_eq!(printed.contains("has no `alloc`"), warns, "{printed}");
    }
}

#[tokio::test]
async fn like_anvil_block_one_keeps_the_base_fee_and_any_node_imports_it() {
    let dir = tempfile::tempdir().unwrap();
    let mut source =
        Running::start(dir.path(), 1, &["--like=anvil", "--timestamp=1700000000"]).await;
    for _ in 0..2 {
        source.ask("anvil_reset", json!([])).await;
        for fee in [1_000_000_000, 875_000_000] {
            assert_eq!(field_of_new_block(&mut source, "baseFeePerGas").await, fee);
        }
    }
    let mut plain = Running::start(dir.path(), 3, &["--timestamp=1700000000"]).await;
    for (command, node) in [("export", &source), ("import", &plain)] {
        let url = format!("--url=http://127.0.0.1:{}", node.port);
        let ended = run(dir.path(), [command, "chain.rlp", &url]).await;
        assert!(ended.status.success(), "{ended:?}");
        let warns = (ended.stdout + &ended.stderr).contains("keeps the genesis block's base fee");
        assert_eq!(warns, command == "export");
    }
    assert_eq!(plain.ask("eth_blockNumber", json!([])).await, "0x2");
    plain.ask("anvil_reset", json!([])).await;
    assert_eq!(
        field_of_new_block(&mut plain, "baseFeePerGas").await,
        875_000_000
    );
}
