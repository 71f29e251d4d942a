//! Checks what a small process says when a response, a dump or a filter does not fit.

use super::{
    RULES, body, fingerprint,
    inputs::{LOGGER, accounts_dump, compressed, deploy_contracts, send_to, slots_dump},
    refusal, start_limited, until_writes_resume, within,
};
use crate::harness::{Running, lacks_linux};
use futures::future::join_all;
use serde_json::json;
use std::{fs, time::Duration};
use tokio::time::sleep;

#[tokio::test]
async fn large_responses_are_sent_as_far_as_they_fit() {
    if lacks_linux("a limit on memory") {
        return;
    }
    let (mut running, _dir) = start_limited("-d 393216", 1).await;
    deploy_contracts(&mut running.nodes[0]).await;
    for _ in 0..4 {
        send_to(&mut running.nodes[0], LOGGER, "0x").await;
    }
    let all_logs = body("eth_getLogs", r#"{"fromBlock":"0x0"}"#);
    assert_eq!(refusal(running.port, &all_logs).await.unwrap(), None);

    for outcome in join_all([0; 8].map(|_| refusal(running.port, &all_logs))).await {
        let is_explained = |message: String| message.contains("-32005");
        assert!(outcome.unwrap().is_none_or(is_explained));
    }
    until_writes_resume(&mut running.nodes[0]).await;
}

#[tokio::test]
async fn a_dump_that_does_not_fit_changes_nothing() {
    if lacks_linux("a limit on memory") {
        return;
    }
    let (mut running, _dir) = start_limited("-d 524288", 3).await;
    let before = fingerprint(&mut running.nodes[0]).await;

    let load = body("anvil_loadState", &compressed(&slots_dump(1_300_000)));
    let message = refusal(running.port, &load).await.unwrap().unwrap();
    for expected in ["needs about 261 MiB", "nothing was changed"] {
        assert!(message.contains(expected), "{message}");
    }
    assert_eq!(fingerprint(&mut running.nodes[0]).await, before);

    let load = body("anvil_loadState", &accounts_dump(100_000));
    assert_eq!(refusal(running.port, &load).await.unwrap(), None);
    assert_ne!(fingerprint(&mut running.nodes[0]).await, before);
}

#[tokio::test]
async fn an_abandoned_filter_gives_way_to_writes() {
    if lacks_linux("a limit on memory") {
        return;
    }
    // Members that share their blocks would need three times as many to run short.
    let dir = tempfile::tempdir().unwrap();
    let unshared = "[cluster]\nexecute_on_each_member = true\n";
    fs::write(dir.path().join("unshared.toml"), unshared).unwrap();
    let flags = [&RULES[..], &["--config=unshared.toml"]].concat();
    let mut running = Running::start_through(&within("-d 524288"), dir.path(), 3, &flags).await;
    // Emits 20,000 logs, each with two topics and a word of data.
    let code = "0x614e205b808060205fa26001900380600357";
    running.ask("anvil_setCode", json!([LOGGER, code])).await;
    let criteria = json!([{"address": "0x000000000000000000000000000000000000dead"}]);
    let abandoned = running.ask("eth_newFilter", criteria).await;
    let blocks = running.ask("eth_newBlockFilter", json!([])).await;

    // The filter's unread blocks stay below `filter_bytes_max` at each member.
    for _ in 0..22 {
        send_to(&mut running.nodes[0], LOGGER, "0x").await;
        // A client polls at intervals, so the node's periodic check finds one block unread.
        sleep(Duration::from_millis(250)).await;
        let changes = running.ask("eth_getFilterChanges", json!([blocks])).await;
        assert_eq!(changes.as_array().unwrap().len(), 1);
    }

    let lost = running.nodes[0]
        .call("eth_getFilterChanges", json!([abandoned]))
        .await;
    let message = lost.unwrap_err().to_string();
    assert!(
        message.contains("filter not found: it was removed, because the node needed the memory"),
        "{message}"
    );
}
