//! Tests that a token which knows the id of another chain's object still cannot open it.

use super::at_port;
use crate::harness::{Running, network::DEV};
use serde_json::{Value, json};

#[tokio::test]
async fn an_id_opens_nothing_of_a_chain_that_the_token_does_not_reach() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Running::start(
        dir.path(),
        3,
        &["--chains=7,8", "--artifacts=.", "--anonymous=cheat"],
    )
    .await;
    let limited = json!([{"name": "ci", "role": "cheat", "only": ["7"]}]);
    let token = node.ask("cluster_createToken", limited).await["token"].take();
    let own_path = format!("/t/{}/chain/7", token.as_str().unwrap());
    let mut holder = at_port(node.port, &own_path).await;
    for path in ["/", "/chain/8", &own_path] {
        let mut owner = at_port(node.port, path).await;
        owner
            .call("eth_call", json!([{"data": "0x5f5ffd"}]))
            .await
            .unwrap_err();
        let failure = owner.ask("cluster_failedCalls", json!([])).await[0]["id"].take();
        let filter = owner.ask("eth_newFilter", json!([{}])).await;
        let calls = json!([{"from": DEV[0], "calls": [{"to": DEV[0]}]}]);
        let batch = owner.ask("wallet_sendCalls", calls).await["id"].take();
        let hash = owner
            .ask(
                "eth_sendTransaction",
                json!([{"from": DEV[0], "to": DEV[0]}]),
            )
            .await;
        let snapshot = owner.ask("evm_snapshot", json!([])).await;
        owner.ask("branch_create", json!([{"name": "b"}])).await;
        for (method, id) in [
            ("debug_callTree", failure),
            ("debug_callTree", hash.clone()),
            ("debug_traceTransaction", hash),
            ("eth_getFilterChanges", filter.clone()),
            ("eth_getFilterLogs", filter.clone()),
            ("eth_uninstallFilter", filter),
            ("wallet_getCallsStatus", batch),
            ("branch_reset", json!("b")),
            ("branch_delete", json!("b")),
            ("evm_revert", snapshot),
        ] {
            let answer = holder.call(method, json!([id])).await;
            let is_opened = !matches!(answer, Err(_) | Ok(Value::Null | Value::Bool(false)));
            assert_eq!(
                is_opened,
                path == own_path,
                "{method} of {path}: {answer:?}"
            );
        }
    }
}
