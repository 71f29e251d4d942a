//! Tests that a chain with `--like` has its habits from its first answer on, and keeps them.

use crate::harness::{Cluster, Connection, Running, alone_with, quantity, run};
use serde_json::{Value, json};

const DAY: u128 = 86_400;

#[tokio::test]
async fn the_first_answers_predict_the_first_block() {
    // This creation code returns PREVRANDAO.
    let call = json!([{"data": "0x445f5260205ff3"}, "pending"]);
    for like in ["anvil", "hardhat"] {
        let cluster = Cluster::planned_like(like).started().await;
        let node = &cluster.nodes[cluster.follower().await];
        node.ask("chain_create", json!([{"name": "other"}])).await;
        for path in ["/", "/chain/other"] {
            let mut chain = Connection::open(node.rpc)
                .await
                .unwrap()
                .at(path.to_owned());
            let randomness = chain.ask("eth_call", call.clone()).await;
            let fees = chain.ask("eth_feeHistory", json!([1, "latest", []])).await;
            let block = &chain.ask("evm_mine_detailed", json!([])).await[0];
            assert_eq!(
                block["baseFeePerGas"], fees["baseFeePerGas"][1],
                "{like} {path}"
            );
            assert_eq!(block["mixHash"], randomness, "{like} {path}");
        }
    }
}

async fn identity(chain: &mut Running) -> [Value; 4] {
    [
        chain.ask("eth_accounts", json!([])).await,
        chain.ask("net_version", json!([])).await,
        chain.ask("eth_chainId", json!([])).await,
        chain
            .ask("eth_getBlockByNumber", json!(["latest", false]))
            .await["hash"]
            .take(),
    ]
}

#[tokio::test]
async fn a_backup_beats_the_defaults_of_ganache() {
    let temporary = ["--like=ganache", "--hardfork=berlin"];
    let stored = ["--like=ganache", "--hardfork=berlin", "--data-dir=original"];
    for flags in [&temporary[..], &stored, &[]] {
        let dir = tempfile::tempdir().unwrap();
        let mut original = Running::start(dir.path(), 1, flags).await;
        let expected = identity(&mut original).await;
        let url = format!("http://127.0.0.1:{}", original.port);
        let saved = run(dir.path(), ["backup", "--url", &url, "chain.backup"]).await;
        assert!(saved.status.success(), "{}", saved.stderr);
        for storage in [&[][..], &["--data-dir=restored"], &["--data-dir=restored"]] {
            let flags = [&["--like=ganache", "--restore=chain.backup"], storage].concat();
            let mut restored = Running::start(dir.path(), 1, &flags).await;
            assert_eq!(identity(&mut restored).await, expected, "{flags:?}");
            restored
                .ask("eth_sign", json!([expected[0][0], "0x"]))
                .await;
            restored.stop().await;
        }
    }
}

#[tokio::test]
async fn a_clock_that_was_set_back_survives_rollbacks_dumps_and_copies() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let flags = ["--like=anvil", "--keep-history=7d"];
    let (_program, node) = alone_with(&[], dirs[0].path(), &flags).await;
    let earlier = quantity(&node.head().await["timestamp"]) - 30 * DAY;
    let assert_is_earlier = async |chain: &mut Connection| {
        let block = &chain.ask("evm_mine_detailed", json!([])).await[0];
        assert!(
            (earlier..earlier + DAY).contains(&quantity(&block["timestamp"])),
            "{block}"
        );
        assert!(
            chain
                .ask("eth_getBlockByNumber", json!([1, false]))
                .await
                .is_object()
        );
    };
    let mut chain = Connection::open(node.rpc).await.unwrap();
    chain.ask("anvil_mine", json!([100])).await;
    chain.ask("evm_setTime", json!([earlier])).await;
    for (method, params) in [
        ("anvil_rollback", json!([1])),
        ("debug_setHead", json!([90])),
    ] {
        chain.ask(method, params).await;
        assert_is_earlier(&mut chain).await;
    }
    chain.ask("anvil_mine", json!([200])).await;

    chain
        .ask("chain_create", json!([{"name": "copy", "from": "main"}]))
        .await;
    assert_is_earlier(&mut chain.at("/chain/copy".to_owned())).await;

    let (_program, other) = alone_with(&[], dirs[1].path(), &flags).await;
    let dump = node.ask("anvil_dumpState", json!([])).await;
    other.ask("anvil_loadState", json!([dump])).await;
    assert_is_earlier(&mut Connection::open(other.rpc).await.unwrap()).await;
}

#[tokio::test]
async fn sending_signing_and_filling_complete_a_transaction_alike() {
    let dir = tempfile::tempdir().unwrap();
    for flag in [
        "--default-transaction-gas-limit=90000",
        "--like=anvil",
        "--like=ganache",
        "--like=hardhat",
    ] {
        let mut chain = Running::start(dir.path(), 1, &[flag]).await;
        let from = chain.ask("eth_accounts", json!([])).await[0].take();
        let request = json!([{"from": from, "to": "0x00000000000000000000000000000000000000aa"}]);
        let filled = chain.ask("eth_fillTransaction", request.clone()).await;
        let signed = chain.ask("eth_signTransaction", request.clone()).await;
        let hash = json!([chain.ask("eth_sendTransaction", request).await]);
        assert_eq!(
            chain.ask("eth_getRawTransactionByHash", hash.clone()).await,
            *signed.get("raw").unwrap_or(&signed),
            "{flag}"
        );
        let sent = chain.ask("eth_getTransactionByHash", hash).await;
        for field in ["gas", "maxFeePerGas", "maxPriorityFeePerGas", "nonce"] {
            assert_eq!(filled["tx"][field], sent[field], "{flag} {field}");
        }
    }
}
