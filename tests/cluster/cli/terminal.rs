//! Tests what a person sees on a terminal.

use crate::harness::{Running, eventually, network::DEV, skip};
use alloy::{primitives::U256, sol_types::SolValue as _};
use serde_json::json;
use std::process::Command;

/// Runs a token's transfer, an approval, a call that fails twice and a failed transaction. Returns the screen's text.
async fn session(variable: &str) -> Option<String> {
    if !cfg!(target_os = "linux") || Command::new("script").arg("-V").output().is_err() {
        skip("no `script` of util-linux, which gives a program a terminal");
        return None;
    }
    let dir = tempfile::tempdir().unwrap();
    let on_terminal = "exec script -qefc \"$0 $*\" /dev/null";
    let through = ["env", variable, "sh", "-c", on_terminal].map(str::to_owned);
    let mut node = Running::start_through(&through, dir.path(), 1, &["--ephemeral"]).await;
    let [token, failing] = ["11", "22"].map(|byte| format!("0x{}", byte.repeat(20)));
    node.ask("anvil_setCode", json!([token, "0x00"])).await;
    node.ask("anvil_setCode", json!([failing, "0x5f5ffd"]))
        .await;
    for (selector, result) in [
        ("0x95d89b41", "USDX".abi_encode()),
        ("0x313ce567", U256::from(6).abi_encode()),
    ] {
        node.ask(
            "anvil_mockCall",
            json!([token, selector, alloy::hex::encode_prefixed(result)]),
        )
        .await;
    }
    for (selector, amount) in [
        ("0xa9059cbb", U256::from(2_500_000)),
        ("0x095ea7b3", U256::MAX),
    ] {
        let data = format!("{selector}{:0>64}{amount:064x}", &DEV[1][2..]);
        node.ask(
            "eth_sendTransaction",
            json!([{"from": DEV[0], "to": token, "data": data}]),
        )
        .await;
    }
    let has_printed = async |node: &Running, text: &str| {
        eventually(async || node.program.printed().contains(text)).await
    };
    assert!(has_printed(&node, "Block Number: 2").await);
    for method in ["eth_estimateGas", "eth_call"] {
        node.nodes[0]
            .call(method, json!([{"to": failing}]))
            .await
            .unwrap_err();
    }
    node.ask(
        "eth_sendTransaction",
        json!([{"from": DEV[0], "to": failing, "gas": "0x10000"}]),
    )
    .await;
    assert!(has_printed(&node, "Block Number: 3").await);
    Some(node.program.printed().replace('\r', ""))
}

#[tokio::test]
async fn urls_come_first_amounts_have_units_and_a_failure_is_printed_once() {
    let Some(screen) = session("NO_COLOR=1").await else {
        return;
    };
    assert!(!screen.contains("\u{1b}[0m"), "{screen}");
    let place = |text: &str| {
        screen
            .find(text)
            .unwrap_or_else(|| panic!("{text} is not in {screen}"))
    };
    assert!(place("ws://127.0.0.1:") < place("Available Accounts"));
    assert!(place(".transfer(to: Account 1, value: 2.5 USDX)") < place("value: max)"));
    assert_eq!(
        screen.matches("✗ reverted without a reason").count(),
        1,
        "{screen}"
    );
    assert!(place("✗ the same failure") < place("✗ reverted with:"));
    assert!(place("✗ reverted with:") < place("2222 from Account 0"));
}

#[tokio::test]
async fn a_failure_is_red_and_a_request_is_faint() {
    let Some(screen) = session("NO_COLOR=").await else {
        return;
    };
    for text in [
        "\u{1b}[1;31m✗ reverted without a reason",
        "\u{1b}[2meth_call\u{1b}[0m",
        "\nListening on 127.0.0.1:",
    ] {
        assert!(screen.contains(text), "{text} is not in {screen}");
    }
}
