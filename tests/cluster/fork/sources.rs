//! Tests forks whose source is missing, offline, failing, or named in Foundry's files.

use super::{CONTRACTS, Chain, FIRST, Proxy, WRITER, program, start_upstream, stop};
use crate::harness::{assert_refused, network::word, run};
use serde_json::json;
use std::{fs, time::Duration};

#[tokio::test]
async fn flags_of_a_fork_need_a_source() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(
        dir.path().join("foundry.toml"),
        "[rpc_endpoints]\nlive\u{a0}= 'x'",
    )
    .unwrap();
    for (flag, advice) in [
        ("--fork-offline", "--fork-facts"),
        ("--fork-block-number=2", "--fork-url"),
        ("--fork-facts=missing.json", "--fork-url"),
        ("--fork-url=live", "foundry.toml:2"),
        ("--chains=live", "foundry.toml:2"),
    ] {
        assert_refused(
            &run(dir.path(), ["--nodes=1", "--port=0", flag]).await,
            2,
            &[advice],
        );
    }
}

#[tokio::test]
async fn an_offline_fork_has_a_fee_history() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, port) = start_upstream(dir.path()).await;
    fs::write(
        dir.path().join("foundry.toml"),
        "[profile.default.rpc-endpoints]\nlive = '${LIVE}'",
    )
    .unwrap();
    fs::write(
        dir.path().join(".env"),
        format!("LIVE=127.0.0.1:{port}\nLIVE=wrong"),
    )
    .unwrap();
    let mut next_fees = Vec::new();
    for source in ["--fork-url=live", "--fork-offline"] {
        let (fork, port) = program(
            dir.path(),
            "1",
            &["--ephemeral", "--fork-facts=facts.json", source],
        )
        .await;
        let mut node = Chain::at(port).await;
        for _ in 0..2 {
            let history = node
                .call("eth_feeHistory", json!(["0xa", "latest", [20]]))
                .await;
            next_fees.push(history["baseFeePerGas"].as_array().unwrap().last().cloned());
            node.send(json!({"from": FIRST, "to": WRITER, "data": word(7)}))
                .await;
        }
        stop(fork).await;
    }
    assert_eq!(next_fees[..2], next_fees[2..]);
}

#[tokio::test]
async fn a_variable_overrides_the_endpoints_of_the_file() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, port) = start_upstream(dir.path()).await;
    fs::write(
        dir.path().join("foundry.toml"),
        "[rpc_endpoints]\nlive = '${UNSET}'",
    )
    .unwrap();
    let variable = format!(r#"FOUNDRY_RPC_ENDPOINTS='{{live="127.0.0.1:{port}"}}'"#);
    fs::write(dir.path().join(".env"), variable).unwrap();
    let (_fork, port) = program(dir.path(), "1", &["--ephemeral", "--fork-url=live"]).await;
    assert_eq!(
        Chain::at(port).await.slot(CONTRACTS[0], "0x1").await,
        word(1001)
    );
}

/// Makes a Foundry project whose network `live` takes its URL from a pipe, and returns that pipe.
#[cfg(unix)]
fn project_with_piped_env(dir: &std::path::Path) -> std::path::PathBuf {
    let config = "[rpc_endpoints]\nlive = '${LIVE}'";
    fs::write(dir.join("foundry.toml"), config).unwrap();

    let pipe = dir.join(".env");
    let mkfifo = std::process::Command::new("mkfifo").arg(&pipe).status();
    assert!(mkfifo.unwrap().success());
    pipe
}

#[cfg(unix)]
#[tokio::test]
async fn a_node_that_forks_nothing_starts_without_a_silent_pipe() {
    let dir = tempfile::tempdir().unwrap();
    project_with_piped_env(dir.path());

    let (node, _) = program(dir.path(), "1", &["--ephemeral"]).await;
    let warnings = node.kill().await.stderr;
    assert!(warnings.contains("waiting for the pipe"), "{warnings}");
    assert!(warnings.contains("starting without"), "{warnings}");
}

#[cfg(unix)]
#[tokio::test]
async fn a_pipe_that_delivers_once_serves_the_fork_and_the_named_chains() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, port) = start_upstream(dir.path()).await;
    let pipe = project_with_piped_env(dir.path());
    std::thread::spawn(move || fs::write(pipe, format!("LIVE=127.0.0.1:{port}")).unwrap());

    let flags = ["--ephemeral", "--fork-url=live", "--chains=live"];
    let (_fork, port) = program(dir.path(), "1", &flags).await;
    assert_eq!(
        Chain::at(port).await.slot(CONTRACTS[0], "0x1").await,
        word(1001)
    );
}

#[tokio::test]
async fn a_provider_that_fails_loses_its_first_place_until_it_is_back() {
    let dir = tempfile::tempdir().unwrap();
    let (_network, port) = start_upstream(dir.path()).await;
    let (first, second) = (
        Proxy::start(port, Duration::ZERO).await,
        Proxy::start(port, Duration::ZERO).await,
    );
    let flags = [
        "--ephemeral",
        "--retries=0",
        "--fork-url",
        &first.url(),
        "--fork-url",
        &second.url(),
    ];
    let (fork, port) = program(dir.path(), "1", &flags).await;
    let mut node = Chain::at(port).await;
    first.cut();
    assert_eq!(node.slot(CONTRACTS[0], "0x1").await, word(1001));
    first.seen();
    assert_eq!(node.slot(CONTRACTS[0], "0x2").await, word(1002));
    let is_read = |request: &super::proxy::Request| request.has("eth_getStorageAt");
    assert!(!first.seen().iter().any(is_read));
    first.rule(|_| super::proxy::Delivery::Passed(Duration::ZERO));
    let mut slots = 100..400;
    while !first.seen().iter().any(is_read) {
        node.slot(
            CONTRACTS[0],
            &format!("{:#x}", slots.next().expect("the provider stays unused")),
        )
        .await;
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    let output = stop(fork).await;
    assert_eq!(output.matches("until it is back").count(), 1, "{output}");
}
