//! Runs the command for one machine of `docs/operating.md` twice.

use super::tools::read;
use crate::harness::{Program, eventually, free_ports, node_at};
use serde_json::{Value, json};

#[tokio::test]
async fn the_team_s_command_continues_its_chain() {
    let page = read("docs/operating.md");
    let (_, block) = page.split_once("```sh\npraline ").unwrap();
    let (command, _) = block.split_once("```").unwrap();
    let (dir, port) = (tempfile::tempdir().unwrap(), free_ports(1).to_string());
    let command = command.replace("0.0.0.0", "127.0.0.1");
    let flags = command.split_whitespace();
    let flags: Vec<&str> = flags.chain(["--port", &port]).collect();
    let mut seen: Vec<Value> = Vec::new();
    for name in ["first", "second"] {
        let program = Program::start(dir.path(), &flags);
        let mut node = node_at(&port);
        let responds = async || node.call("eth_chainId", json!([])).await.is_ok();
        assert!(eventually(responds).await, "{}", program.printed());
        node.act_as_owner().await;
        let accounts = node.ask("eth_accounts", json!([])).await;
        node.ask("evm_mine", json!([])).await;
        let token = json!([{"name": name, "role": "cheat"}]);
        node.ask("cluster_createToken", token).await;
        seen.push(json!({
            "signature": node.ask("eth_sign", json!([accounts[0], "0x01"])).await,
            "accounts": accounts,
            "instance": node.ask("hardhat_metadata", json!([])).await["instanceId"],
            "block": node.ask("eth_getBlockByNumber", json!(["0x1", false])).await["hash"],
            "token": node.ask("cluster_tokens", json!([])).await[0]["name"],
        }));
        program.signal("TERM");
        assert!(program.ended().await.status.success());
    }
    assert_eq!(seen[0], seen[1]);
    let log = std::fs::read_to_string(dir.path().join("praline.log")).unwrap();
    assert!(
        log.contains("continues at block") && !log.contains("Warning"),
        "{log}"
    );
}
