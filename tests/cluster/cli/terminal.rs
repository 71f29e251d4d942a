//! Tests what a person sees on a terminal.

use crate::harness::{Running, eventually, network::DEV, skip};
use alloy::{primitives::U256, sol_types::SolValue as _};
use serde_json::json;
use std::process::Command;

/// Runs a token's transfer, an approval, a call that fails twice and a failed transaction. Returns the screen's text.
async fn session(variable: &str, flags: &[&str]) -> Option<String> {
    if !cfg!(target_os = "linux") || Command::new("script").arg("-V").output().is_err() {
        skip("no `script` of util-linux, which gives a program a terminal");
        return None;
    }
    let dir = tempfile::tempdir().unwrap();
    let on_terminal = "exec script -qefc \"$0 $*\" /dev/null";
    let through = ["env", variable, "sh", "-c", on_terminal].map(str::to_owned);
    let mut node = Running::start_through(&through, dir.path(), 1, flags).await;
    let [token, failing] = ["11", "22"].map(|byte| format!("0x{}", byte.repeat(20)));
    // The token emits `Transfer(caller, caller, 2_500_000)` for every call.
    let topic = alloy::primitives::keccak256("Transfer(address,address,uint256)");
    let code = format!("0x622625a05f5233337f{topic:x}60205fa3");
    node.ask("anvil_setCode", json!([token, code])).await;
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
    assert!(has_printed(&node, "value: max)").await);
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
    assert!(has_printed(&node, "✗ reverted with:").await);
    let gap = json!([{"from": DEV[0], "to": DEV[1], "nonce": "0x9", "gas": "0x5208"}]);
    node.ask("eth_sendTransaction", gap).await;
    assert!(has_printed(&node, "waits in the pool").await);
    Some(node.program.printed().replace('\r', ""))
}

#[tokio::test]
async fn urls_come_first_amounts_have_units_and_a_failure_is_printed_once() {
    let Some(screen) = session("NO_COLOR=1", &["--ephemeral"]).await else {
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

    let block: Vec<_> = screen[place("\nBlock 1 ") + 1..].lines().take(4).collect();
    assert!(
        block[1].contains(".transfer(") && block[2].ends_with(" gas"),
        "{block:?}"
    );
    let event = ".Transfer(from: Account 0, to: Account 0, value: 2.5 USDX)";
    assert!(
        block[3].starts_with("    emitted ") && block[3].ends_with(event),
        "{block:?}"
    );
    assert!(place("\nWarning: ") < place("waits in the pool"));
    assert!(!screen.contains("praline_"), "{screen}");
}

#[tokio::test]
async fn an_imitated_node_and_a_log_file_keep_anvils_lines() {
    for flags in [["--like", "anvil"], ["--log-file", "node.log"]] {
        let Some(screen) = session("NO_COLOR=1", &flags).await else {
            return;
        };
        for text in [
            "\nanvil_setCode\n",
            "\n    Transaction: 0x",
            "\n    Block Number: 2\n",
        ] {
            assert!(screen.contains(text), "{text} is not in {screen}");
        }
    }
}

#[tokio::test]
async fn a_failure_is_red_and_a_request_is_faint() {
    let Some(screen) = session("NO_COLOR=", &["--ephemeral"]).await else {
        return;
    };
    for text in [
        "\u{1b}[1;31m✗ reverted without a reason",
        "\u{1b}[2manvil_setCode\u{1b}[0m",
        "\nListening on 127.0.0.1:",
    ] {
        assert!(screen.contains(text), "{text} is not in {screen}");
    }
}
