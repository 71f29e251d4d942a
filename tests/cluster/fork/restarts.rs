//! Tests that a start with flags for another fork is refused, and no other one.

use crate::harness::{
    Running,
    network::{Network, STORE, stored, word},
    refused_start, run,
};
use serde_json::json;
use std::{fs, path::Path};

const DATA: &str = "--data-dir=data";

/// Starts a node, mines a block, and returns the output.
async fn use_chain(dir: &Path, flags: &[&str]) -> String {
    let mut node = Running::start(dir, 1, flags).await;
    node.ask("evm_mine", json!([])).await;
    node.stop().await
}

#[tokio::test]
async fn flags_for_another_fork_stop_the_start_and_leave_the_chain() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let other = Running::start(dir.path(), 1, &["--ephemeral", "--chain-id=888"]).await;
    let url = format!("--fork-url={}", network.url);
    let other_url = format!("--fork-url=http://127.0.0.1:{}", other.port);
    let networks = format!("--networks=net={}", network.url);
    let transaction = format!("--fork-transaction-hash={}", word(1));
    let first = [
        DATA,
        &url,
        "--fork-block-number=2",
        "--fork-keep-chain-id",
        &networks,
        "--chains=net@2",
    ];
    use_chain(dir.path(), &first).await;

    for (flags, reason) in [
        (&[&*url, "--fork-block-number=3"][..], "the fork block 2"),
        (&["--fork-block-number=safe"], "the fork block 2"),
        (&[&url, &transaction], "the fork transaction"),
        (&[&other_url], "the forked network 777"),
        (&["--fork-chain-id=1"], "the forked network 777"),
        (&[&url, "--chain-id=31337"], "chain id 777"),
        (
            &[&networks, "--chains=net@3"],
            "the fork block 2, and this command asks for 3",
        ),
    ] {
        let message = refused_start(dir.path(), &[&[DATA], flags].concat()).await;
        for part in [reason, "To continue that chain", "To start over"] {
            assert!(message.contains(part), "{flags:?}: {message}");
        }
    }

    let renamed = url.replace("127.0.0.1", "localhost");
    for flags in [
        &first[..],
        &[DATA],
        &[
            DATA,
            &renamed,
            "--fork-block-number=0x2",
            "--block-time=1000",
        ],
        &[DATA, "--fork-url=http://127.0.0.1:1", "--retries=0"],
    ] {
        let printed = use_chain(dir.path(), flags).await;
        assert!(printed.contains("at block 2"), "{flags:?}: {printed}");
    }

    // A directory of an earlier version has no record.
    fs::remove_file(dir.path().join("data/node1/first-start.json")).unwrap();
    let printed = use_chain(dir.path(), &[DATA, &url, "--fork-block-number=3"]).await;
    assert!(
        printed.contains("the flags name 3, but the stored chain forks block 2"),
        "{printed}"
    );
}

#[tokio::test]
async fn a_command_line_that_has_worked_survives_each_move_of_the_fork() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let url = format!("--fork-url={}", network.url);
    use_chain(dir.path(), &[DATA]).await;
    let message = refused_start(dir.path(), &[DATA, &url]).await;
    assert!(message.contains("was made with no fork"), "{message}");

    let mut node = Running::start(dir.path(), 1, &[DATA]).await;
    let forking = json!([{"forking": {"jsonRpcUrl": network.url, "blockNumber": 1}}]);
    node.ask("anvil_reset", forking).await;
    node.kill().await;
    for reset in [
        json!([{"forking": {"blockNumber": 2}}]),
        json!([{"forking": {}, "keepChanges": true}]),
        json!([]),
        json!([]),
    ] {
        let mut node = Running::start(dir.path(), 1, &[DATA, &url, "--fork-block-number=1"]).await;
        node.ask("anvil_reset", reset).await;
        node.kill().await;
    }
}

#[tokio::test]
async fn a_forks_dump_never_shows_zero_for_a_value_that_it_lacks() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let slot = |slot| json!([STORE, word(slot), "latest"]);
    let mut node = Running::start(
        dir.path(),
        1,
        &["--state=fork.json", "--fork-url", &network.url],
    )
    .await;
    node.ask("eth_getStorageAt", slot(1)).await;
    let dump = node.ask("anvil_dumpState", json!([])).await;
    node.stop().await;

    for flags in [
        &["--state=fork.json"][..],
        &["--load-state=fork.json", DATA],
    ] {
        let message = refused_start(dir.path(), flags).await;
        assert!(
            message.contains("`--fork-url`") && message.contains("`--fork-offline`"),
            "{message}"
        );
    }
    let mut plain = Running::start(dir.path(), 1, &["--ephemeral"]).await;
    let error = plain.nodes[0]
        .call("anvil_loadState", json!([dump]))
        .await
        .unwrap_err();
    assert!(
        error.to_string().contains("a fork of the network 777"),
        "{error}"
    );

    let mut node = Running::start(
        dir.path(),
        1,
        &["--load-state=fork.json", DATA, "--fork-offline"],
    )
    .await;
    assert_eq!(node.ask("eth_getStorageAt", slot(1)).await, stored(1));
    let error = node.nodes[0]
        .call("eth_getStorageAt", slot(2))
        .await
        .unwrap_err();
    assert!(error.to_string().contains("--fork-offline"), "{error}");
    node.ask("evm_mine", json!([])).await;
}

#[tokio::test]
async fn the_switch_for_chain_ids_stops_a_start_that_has_a_named_fork_without_it() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let networks = format!("--networks=net={}", network.url);
    let first = [DATA, &networks, "--chains=net"];
    use_chain(dir.path(), &first).await;

    let switched = [&first[..], &["--fork-keep-chain-id"]].concat();
    let message = refused_start(dir.path(), &switched).await;
    let expected = "`net` was made with chain id 31337777, and this command asks for 777";
    assert!(message.contains(expected), "{message}");
    use_chain(dir.path(), &first).await;
}

/// Stores a backup of a chain with these flags and one block as `chain.backup`.
async fn back_up(dir: &Path, flags: &[&str]) {
    let mut node = Running::start(dir, 1, flags).await;
    node.ask("evm_mine", json!([])).await;
    let url = format!("--url=http://127.0.0.1:{}", node.port);
    let _ = fs::remove_file(dir.join("chain.backup"));
    let made = run(dir, ["backup", "chain.backup", &url]).await;
    assert!(made.status.success(), "{}", made.stderr);
    node.stop().await;
}

#[tokio::test]
async fn a_restored_chain_refuses_flags_for_another_fork() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let url = format!("--fork-url={}", network.url);
    let restore = [DATA, "--restore=chain.backup"];
    for (first, other, reason) in [
        (&[][..], &[&*url][..], "was made with no fork"),
        (
            &[&url, "--fork-block-number=2"],
            &[&url, "--fork-block-number=4"],
            "the fork block 2",
        ),
    ] {
        back_up(dir.path(), first).await;
        for place in [&restore[..], &[DATA]] {
            let message = refused_start(dir.path(), &[place, other].concat()).await;
            assert!(message.contains(reason), "{message}");
        }
        use_chain(dir.path(), &[&[DATA], first].concat()).await;
        fs::remove_dir_all(dir.path().join("data")).unwrap();
    }
}

#[tokio::test]
async fn a_start_may_name_the_chain_id_in_force() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let url = format!("--fork-url={}", network.url);
    back_up(dir.path(), &[DATA, &url, "--fork-keep-chain-id"]).await;
    for place in [
        &[DATA][..],
        &["--data-dir=restored", "--restore=chain.backup"],
    ] {
        let message = refused_start(dir.path(), &[place, &[&url, "--chain-id=5"]].concat()).await;
        assert!(message.contains("was made with chain id 777"), "{message}");
        let flags = [place, &[&url, "--chain-id=777"]].concat();
        for _ in 0..2 {
            let mut node = Running::start(dir.path(), 1, &flags).await;
            assert_eq!(node.ask("eth_chainId", json!([])).await, "0x309");
            node.stop().await;
        }
    }
}

#[tokio::test]
async fn another_hardfork_for_a_named_chain_stops_the_start() {
    let dir = tempfile::tempdir().unwrap();
    let flags = [DATA, "--config=chains.toml", "--hardfork=prague"];
    let configure = |keys: &str| {
        fs::write(
            dir.path().join("chains.toml"),
            format!("[chains.a]\n{keys}"),
        )
        .unwrap();
    };
    for keys in ["", "chain.hardfork = 'prague'"] {
        configure(keys);
        use_chain(dir.path(), &flags).await;
    }
    configure("chain.hardfork = 'cancun'");
    let message = refused_start(dir.path(), &flags).await;
    assert!(
        message.contains("`a` was made with the hardfork prague"),
        "{message}"
    );
}
