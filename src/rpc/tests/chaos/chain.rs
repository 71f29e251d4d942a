//! Faults that reach the chain: transactions, reorgs and finality.

use super::{Url, log, logging, range, with_logs};
use crate::testing::Servers;
use serde_json::{Value, json};

async fn block(servers: &Servers, node: usize, tag: &str) -> Value {
    servers
        .call(node, "eth_getBlockByNumber", json!([tag, false]))
        .await
}

async fn is_mined(servers: &Servers, hash: &Value) -> bool {
    !servers
        .call(3, "eth_getTransactionReceipt", json!([hash]))
        .await
        .is_null()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_is_lost_delayed_or_accepted_with_an_error() {
    let servers = with_logs(0).await;
    let url = Url::new(&servers, json!({"send": {"lose": 1}})).await;
    let signed = servers
        .call(1, "eth_signTransaction", logging(&servers))
        .await;
    let (raw, hash) = (json!([signed["raw"]]), &signed["tx"]["hash"]);
    assert_eq!(
        &url.ask("eth_sendRawTransaction", raw.clone())
            .await
            .unwrap(),
        hash
    );
    assert_eq!(
        &url.ask("eth_sendTransaction", logging(&servers))
            .await
            .unwrap(),
        hash
    );
    assert!(
        url.ask("eth_sendRawTransaction", json!(["0x00"]))
            .await
            .is_err()
    );
    assert!(!is_mined(&servers, hash).await);

    url.steer(
        "chaos_set",
        json!({"send": {"lose": null, "delayBlocks": 2}}),
    )
    .await;
    assert_eq!(&url.ask("eth_sendRawTransaction", raw).await.unwrap(), hash);
    for is_due in [false, true] {
        servers.call(2, "evm_mine", json!([])).await;
        assert_eq!(is_mined(&servers, hash).await, is_due);
    }

    url.steer("chaos_next", json!({"fault": "failAfterAccept"}))
        .await;
    assert_eq!(url.ask("eth_blockNumber", json!([])).await.unwrap(), "0x4");
    assert!(
        url.ask("eth_sendTransaction", logging(&servers))
            .await
            .is_err()
    );
    assert_eq!(
        block(&servers, 2, "0x5").await["transactions"]
            .as_array()
            .unwrap()
            .len(),
        1
    );
    assert_eq!(
        url.faults().await,
        ["lose", "lose", "delayBlocks", "failAfterAccept"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn finality_lags_and_halts_on_all_nodes() {
    let servers = Servers::start().await;
    for (change, safe, finalized) in [
        (json!({"slotsInAnEpoch": 2}), "0x8", "0x6"),
        (json!({"halted": true}), "0x8", "0x6"),
        (json!({"halted": false}), "0x1c", "0x1a"),
    ] {
        servers.call(2, "chaos_setFinality", json!([change])).await;
        servers.call(3, "anvil_mine", json!([10])).await;
        for node in 1..=3 {
            assert_eq!(block(&servers, node, "safe").await["number"], safe);
            assert_eq!(
                block(&servers, node, "finalized").await["number"],
                finalized
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reorg_keeps_the_transactions_and_stops_at_the_finalized_block() {
    let servers = with_logs(2).await;
    let reorgs = json!({"reorg": {"rate": 1, "depth": 100}});
    let (_, problem) = servers.error(1, "chaos_create", json!([reorgs])).await;
    assert!(problem.contains("--slots-in-an-epoch"), "{problem}");
    servers
        .call(1, "chaos_setFinality", json!([{"halted": true}]))
        .await;
    log(&servers).await;
    let url = Url::new(&servers, reorgs).await;
    let (finalized, replaced) = (
        block(&servers, 1, "0x3").await,
        block(&servers, 1, "0x4").await,
    );
    url.ask("eth_getLogs", range(0, 4)).await.unwrap();
    let newest = log(&servers).await;
    assert_eq!(url.ask("eth_blockNumber", json!([])).await.unwrap(), "0x5");
    for node in 1..=3 {
        assert_eq!(block(&servers, node, "finalized").await, finalized);
        assert_ne!(block(&servers, node, "0x4").await["hash"], replaced["hash"]);
    }
    assert!(
        is_mined(&servers, &newest).await && is_mined(&servers, &replaced["transactions"][0]).await
    );
    assert_eq!(url.losses(json!({})).await, [2, 0, 1]);

    servers
        .call(1, "chaos_setFinality", json!([{"halted": false}]))
        .await;
    log(&servers).await;
    assert_eq!(url.faults().await, ["reorg", "noReorg"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_reorgs_need_the_right_to_cheat() {
    let servers = Servers::configured(|config, node| config.settings.cheats = node != 1).await;
    servers
        .call(2, "chaos_setFinality", json!([{"slotsInAnEpoch": 2}]))
        .await;
    let url = Url::new(&servers, json!({"profile": "hostile"})).await;
    let reorgs = json!({"reorg": {"rate": 0.5}});
    for (method, params) in [
        ("chaos_create", json!([reorgs])),
        ("chaos_set", json!([url.name, reorgs])),
        ("chaos_next", json!([url.name, {"fault": "reorg"}])),
    ] {
        assert_eq!(servers.error(1, method, params).await.0, 4100, "{method}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_reorgs_of_a_branch_stay_there() {
    let servers = with_logs(0).await;
    servers
        .call(1, "chaos_setFinality", json!([{"slotsInAnEpoch": 2}]))
        .await;
    servers
        .call(1, "branch_create", json!([{"name": "test"}]))
        .await;
    let url = Url::new(&servers, json!({"branch": "test", "reorg": {"rate": 1}})).await;
    for _ in 0..2 {
        url.ask("eth_sendTransaction", logging(&servers))
            .await
            .unwrap();
        assert_eq!(url.ask("eth_blockNumber", json!([])).await.unwrap(), "0x2");
        assert_eq!(url.faults().await, ["reorg"]);
        assert_eq!(url.losses(json!({})).await, [1, 0, 0]);
        servers.call(1, "branch_reset", json!(["test"])).await;
    }
    assert_eq!(block(&servers, 1, "latest").await["number"], "0x1");
    servers.call(1, "branch_delete", json!(["test"])).await;
    let (status, _, _) = url.post(&super::request("eth_chainId", &json!([]))).await;
    assert_eq!(status, 404);
}
