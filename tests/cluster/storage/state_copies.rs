//! Tests that a state file is never replaced by less, and that a fork's dump can become a plain
//! chain.

use super::state_file::{STATE, dumped_balance};
use crate::harness::{
    Program, Running, assert_refused, eventually,
    network::{DEV, FUNDED, HEIGHT, Network, STORE, stored, word},
    quantity, refused_start,
};
use serde_json::{Value, json};
use std::{fs, path::Path, time::SystemTime};

const WRITTEN_BACK: [&[&str]; 3] = [
    &[STATE],
    &["--load-state=state.json", "--dump-state=./state.json"],
    &[STATE, "--data-dir=data"],
];

fn read(dir: &Path, name: &str) -> Option<Vec<u8>> {
    fs::read(dir.join(name)).ok()
}

/// Starts a node, makes a payment, and returns the output.
async fn use_chain(dir: &Path, flags: &[&str]) -> String {
    let mut node = Running::start(dir, 1, flags).await;
    let payment = json!([{"from": DEV[0], "to": FUNDED, "value": "0x1"}]);
    node.ask("eth_sendTransaction", payment).await;
    node.stop().await
}

#[tokio::test]
async fn flags_for_another_fork_are_refused_and_leave_the_file() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let network = Network::start(dir, &[]).await;
    let other = Running::start(dir, 1, &["--ephemeral", "--chain-id=888"]).await;
    let url = format!("--fork-url={}", network.url);
    let other_url = format!("--fork-url=http://127.0.0.1:{}", other.port);
    let transaction = format!("--fork-transaction-hash={}", word(1));
    use_chain(
        dir,
        &["--fork-facts=facts.json", &url, "--fork-block-number=1"],
    )
    .await;
    let pinned = [&*url, "--fork-block-number=2"];

    for (first, flags, reason) in [
        (&[][..], &[&*url][..], "was made with no fork"),
        (
            &pinned,
            &[&url, "--fork-block-number=1"],
            "the fork block 2",
        ),
        (
            &pinned,
            &[&url, "--fork-block-number=4"],
            "the fork block 2",
        ),
        (&pinned, &["--fork-facts=facts.json"], "the fork block 2"),
        (&pinned, &[&url, &transaction], "the fork transaction"),
        (&[&url], &[&other_url], "the forked network 777"),
    ] {
        let _ = fs::remove_file(dir.join("state.json"));
        use_chain(dir, &[&[STATE], first].concat()).await;
        let before = read(dir, "state.json");
        for place in WRITTEN_BACK {
            let message = refused_start(dir, &[place, flags].concat()).await;
            for part in [reason, "state.json`", "--load-state"] {
                assert!(message.contains(part), "{flags:?}: {message}");
            }
            assert!(read(dir, "state.json") == before, "{flags:?}");
        }

        // The network has no such transaction.
        if flags.contains(&&*transaction) {
            continue;
        }
        use_chain(dir, &[&[STATE, "--like=anvil"], flags].concat()).await;
        assert!(read(dir, "state.json.kept-1") == before, "{flags:?}");
        fs::remove_file(dir.join("state.json.kept-1")).unwrap();
    }
}

#[tokio::test]
async fn flags_that_name_the_same_fork_continue_it_without_a_copy() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let other = Running::start(dir.path(), 1, &["--ephemeral", "--chain-id=888"]).await;
    let url = format!("--fork-url={}", network.url);
    let renamed = url.replace("127.0.0.1", "localhost");
    for flags in [
        &[STATE, &url, "--fork-block-number=2"][..],
        &[STATE, &renamed, "--fork-block-number=0x2"],
        &[STATE, &url, "--fork-block-number=safe"],
        &[STATE, &url, "--like=anvil"],
        &[STATE, &url],
    ] {
        let printed = use_chain(dir.path(), flags).await;
        assert!(printed.contains("at block 2"), "{flags:?}: {printed}");
    }

    // A command line that has worked survives a reset to another network.
    let mut node = Running::start(dir.path(), 1, &[STATE, &url]).await;
    let forking = json!({"jsonRpcUrl": format!("http://127.0.0.1:{}", other.port)});
    node.ask("anvil_reset", json!([{"forking": forking}])).await;
    node.stop().await;
    Running::start(dir.path(), 1, &[STATE, &url])
        .await
        .stop()
        .await;
    assert_eq!(read(dir.path(), "state.json.kept-1"), None);
}

#[tokio::test]
async fn a_load_that_leaves_something_out_keeps_one_copy() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    use_chain(dir, &[STATE, "--preserve-historical-states"]).await;
    let historical = read(dir, "state.json").unwrap();
    let mut of_anvil: Value = serde_json::from_slice(&historical).unwrap();
    of_anvil.as_object_mut().unwrap().remove("praline");
    of_anvil["historical_states"].take();

    for (number, content, reason) in [
        (1, historical, "`--preserve-historical-states`"),
        (2, of_anvil.to_string().into_bytes(), "it is anvil's"),
    ] {
        for _ in 0..2 {
            fs::write(dir.join("state.json"), &content).unwrap();
            let printed = use_chain(dir, &[STATE]).await;
            assert!(printed.contains(reason), "{printed}");
            use_chain(dir, &[STATE]).await;
        }
        assert_eq!(
            read(dir, &format!("state.json.kept-{number}")),
            Some(content)
        );
        assert_eq!(read(dir, &format!("state.json.kept-{}", number + 1)), None);
    }
}

#[tokio::test]
async fn the_file_follows_the_chain_after_a_touch_or_an_edit() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("state.json");
    let mut node = Running::start(dir.path(), 1, &[STATE]).await;
    let mut change = async |balance: &str| {
        node.ask("anvil_setBalance", json!([FUNDED, balance])).await;
        assert!(eventually(async || dumped_balance(dir.path()) == balance).await);
    };

    let touched = fs::File::options().write(true).open(&file).unwrap();
    touched.set_modified(SystemTime::UNIX_EPOCH).unwrap();
    change("0x1").await;
    assert_eq!(read(dir.path(), "state.json.kept-1"), None);

    fs::write(&file, "edited").unwrap();
    change("0x2").await;
    change("0x3").await;
    assert_eq!(read(dir.path(), "state.json.kept-1").unwrap(), b"edited");
    assert_eq!(read(dir.path(), "state.json.kept-2"), None);
}

#[tokio::test]
async fn any_other_dump_names_what_it_leaves_out() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--dump-state=out.json", "--chains=5", "--mnemonic-random"];
    let mut node = Running::start(dir.path(), 1, &flags).await;
    node.ask("baseline_save", json!([])).await;
    node.ask("anvil_dumpState", json!([])).await;
    let printed = node.stop().await;
    for dump in ["out.json", "anvil_dumpState"] {
        let warning = format!(
            "`{dump}`: the dump leaves out the named chains and the baseline and the random mnemonic"
        );
        assert!(printed.contains(&warning), "{printed}");
    }
}

#[tokio::test]
async fn a_forks_dump_becomes_a_plain_chain_on_request_and_like_anvil() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let network = Network::start(dir, &[]).await;
    let slot = |slot| json!([STORE, word(slot)]);
    let flags = [STATE, "--fork-url", &network.url, "--fork-keep-chain-id"];
    let mut fork = Running::start(dir, 1, &flags).await;
    let payment = json!([{"from": DEV[0], "to": FUNDED, "value": "0x1"}]);
    let hash = fork.ask("eth_sendTransaction", payment).await;
    fork.ask("eth_getStorageAt", slot(1)).await;
    let dump = fork.ask("anvil_dumpState", json!([])).await;
    fork.stop().await;
    let url = format!("--fork-url={}", network.url);
    drop(network);
    let original = read(dir, "state.json").unwrap();

    for (flags, reason) in [
        (
            &[STATE][..],
            "`--drop-fork` to continue it as a plain chain",
        ),
        (&[STATE, "--drop-fork", &url], "asks for a fork"),
        (&["--drop-fork"], "there is no dump"),
    ] {
        let message = refused_start(dir, flags).await;
        assert!(message.contains(reason), "{message}");
    }

    let check = async |node: &mut Running| {
        assert_eq!(node.ask("eth_getStorageAt", slot(1)).await, stored(1));
        assert_eq!(node.ask("eth_getStorageAt", slot(2)).await, word(0));
        let receipt = node.ask("eth_getTransactionReceipt", json!([hash])).await;
        assert_eq!(quantity(&receipt["blockNumber"]), u128::from(HEIGHT + 1));
        let deployment = json!([{"from": DEV[0], "data": "0x60015ff3"}]);
        let receipt = node.ask("eth_sendTransactionSync", deployment).await;
        assert_eq!(receipt["status"], "0x1");
    };
    for (flag, chain_id) in [("--drop-fork", 777), ("--like=anvil", 31337)] {
        fs::write(dir.join("state.json"), &original).unwrap();
        for flags in [&[STATE, flag][..], &[STATE, flag], &[STATE]] {
            let mut node = Running::start(dir, 3, flags).await;
            check(&mut node).await;
            let found = node.ask("eth_chainId", json!([])).await;
            assert_eq!(quantity(&found), chain_id, "{flags:?}");
            node.stop().await;
        }
        assert!(read(dir, "state.json.kept-1").unwrap() == original);
    }

    let mut node = Running::start(dir, 1, &["--like=anvil"]).await;
    node.ask("anvil_loadState", json!([dump])).await;
    check(&mut node).await;
}

#[tokio::test]
async fn a_refusal_names_a_stray_variable() {
    let dir = tempfile::tempdir().unwrap();
    use_chain(dir.path(), &[STATE]).await;
    let variables = [("PRALINE_FORK_URL", "http://127.0.0.1:1")];
    let start = Program::start_with(dir.path(), [STATE, "--port=0"], &variables);
    assert_refused(&start.ended().await, 1, &["no fork", "`PRALINE_FORK_URL`"]);
}
