//! Tests that a mistyped URL never reaches the main chain.

use super::{at_port, height, status};
use crate::{
    harness::{Running, node_at},
    replication::one_url::http,
};
use serde_json::json;

#[tokio::test]
async fn repeated_slashes_are_collapsed_and_near_misses_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(
        dir.path(),
        1,
        &["--ephemeral", "--chains=901", "--anonymous=cheat"],
    )
    .await;
    node.ask("branch_create", json!([{"name": "job"}])).await;
    let token = node
        .ask(
            "cluster_createToken",
            json!([{"name": "ci", "role": "cheat"}]),
        )
        .await;
    let token = token["token"].as_str().unwrap();
    for path in [
        "//chain/901",
        "/chain//901//",
        "//branch/job",
        &format!("//t/{token}//chain/901?a=//"),
    ] {
        at_port(node.port, path)
            .await
            .ask("evm_mine", json!([]))
            .await;
    }
    for (path, blocks) in [("//", 0), ("/chain/901", 3), ("/branch/job", 1)] {
        assert_eq!(
            height(&mut at_port(node.port, path).await).await,
            blocks,
            "{path}"
        );
    }
    let reset = json!({"jsonrpc": "2.0", "id": 1, "method": "anvil_reset"}).to_string();
    for (path, meant) in [
        ("/chains/901", "/chain/901"),
        ("/Chain/901", "/chain/901"),
        ("/chian/gone", "/chain/gone"),
        ("/chains/", "/chain/NAME"),
        ("/chain%2F901", "/chain/901"),
        ("/./chain/901", "/chain/901"),
        ("/rpc/chain/901", "/chain/901"),
        (&format!("/T/{token}/chain/901"), "/chain/901"),
        (&format!("/t/{token}/branches/job"), "/branch/job"),
        ("/BRANCH/job", "/branch/job"),
        ("/Chaos/a", "/chaos/a"),
        ("/chain/901/branches/job", "/chain/901/branch/job"),
        ("/chain/901/chain/902", "/chain/902"),
    ] {
        let (status, body) = http(&node_at(node.port), path, "", &reset).await;
        assert!(
            status == 404 && body.contains(&format!("`{meant}`")),
            "{path}: {status} {body}"
        );
    }
    for path in [
        "/rpc",
        "/1",
        "/v2/KEY",
        "/chainlink",
        "/blockchain/eth",
        "/v1/chain/1",
        "/ext/bc/C/rpc",
        "/main",
    ] {
        assert_eq!(
            status(&mut at_port(node.port, path).await).await,
            200,
            "{path}"
        );
    }
}
