//! Tests which chains sync their files.

use crate::harness::{Connection, Running, eventually, network::DEV, preloaded};
use serde_json::json;

#[tokio::test]
async fn a_temporary_chain_survives_a_kill_without_any_sync_and_a_kept_one_syncs() {
    let dir = tempfile::tempdir().unwrap();
    let Some(library) = preloaded("storage/syncs.c", dir.path()) else {
        return;
    };
    let through = [
        "env".to_owned(),
        format!("LD_PRELOAD={}", library.display()),
    ];
    let transfer = json!([{"from": DEV[0], "to": DEV[1], "value": "0x1"}]);
    for (flags, syncs) in [
        (&["--allow-faults"][..], false),
        (&["--allow-faults", "--data-dir=data"], true),
    ] {
        let mut nodes = Running::start_through(&through, dir.path(), 3, flags).await;
        let hash = nodes.ask("eth_sendTransaction", transfer.clone()).await;
        nodes.ask("cluster_kill", json!(["node3"])).await;
        nodes.ask("eth_sendTransaction", transfer.clone()).await;
        nodes.ask("cluster_restart", json!(["node3"])).await;
        let address = ([127, 0, 0, 1], nodes.port + 2).into();
        let has_receipt = eventually(async || {
            let Ok(mut third) = Connection::open(address).await else {
                return false;
            };
            let receipt = third.call("eth_getTransactionReceipt", json!([hash])).await;
            receipt.is_ok_and(|receipt| receipt["status"] == "0x1")
        });
        assert!(has_receipt.await);
        let printed = nodes.stop().await;
        assert_eq!(printed.contains("a sync"), syncs, "{printed}");
    }
}
