//! Tests the memory that published contracts and their coverage can take.

use crate::harness::{Node, Program, alone_with};
use alloy::primitives::keccak256;
use serde_json::{Map, Value, json};
use std::{fmt::Write as _, path::Path};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const CONTRACT: &str = "0x00000000000000000000000000000000000000aa";
const MIB: u64 = 1 << 20;

/// Starts a node with `--coverage`, which may allocate 1 GiB.
async fn capped(dir: &Path) -> (Program, Node) {
    let through = ["sh", "-c", r#"ulimit -d 1048576; exec "$@""#, "sh"].map(str::to_owned);
    alone_with(&through, dir, &["--coverage"]).await
}

/// Returns a source of about this size.
fn source(version: usize, bytes: usize) -> String {
    let mut text = format!("contract C {{ uint a = {version};\n");
    while text.len() < bytes {
        let name = text.len();
        writeln!(
            text,
            "function f{name}(uint b) public {{ if (b > 1) {{ a += b; }} else {{ a = 2; }} }}"
        )
        .unwrap();
    }
    text + "}"
}

fn publication(code: &str, text: &str, paths: usize) -> Value {
    let files = (0..paths).map(|id| {
        (
            format!("src/C{id}.sol"),
            json!({"id": id, "hash": keccak256(text)}),
        )
    });
    let contract = json!({
        "name": "C", "source": "src/C0.sol", "abi": [], "deployedBytecode": code, "deployedSourceMap": "0:10:0:-;;",
        "sources": files.collect::<Map<_, _>>(),
    });
    json!([{"contracts": [contract], "sources": [text]}])
}

async fn get(node: &Node, path: &str) -> String {
    let mut stream = tokio::net::TcpStream::connect(node.rpc).await.unwrap();
    let request = format!("GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    response
}

#[tokio::test]
async fn one_source_under_many_paths_ends_no_node() {
    if crate::harness::lacks_linux("a limit on memory") {
        return;
    }

    let dir = tempfile::tempdir().unwrap();
    let (program, node) = capped(dir.path()).await;
    let (code, text) = ("0x60015000", source(0, 1_000_000));
    let refused = node
        .call("cluster_publish", publication(code, &text, 1_000))
        .await
        .unwrap_err();
    assert!(
        refused.to_string().contains("repeated under other paths"),
        "{refused}"
    );
    node.ask("cluster_publish", publication(code, &text, 5))
        .await;
    node.ask("anvil_setCode", json!([CONTRACT, code])).await;
    let path = format!("/v2/contract/31337/{CONTRACT}");
    assert!(get(&node, &path).await.len() < 2_000);
    assert!(get(&node, &format!("{path}?fields=sources")).await.len() > 5_000_000);
    assert!(get(&node, &format!("{path}?omit=sources")).await.len() > 5_000_000);
    node.ask("eth_call", json!([{"to": CONTRACT}])).await;
    let report = node.ask("debug_coverage", json!([])).await.to_string();
    assert_eq!(report.matches("SF:").count(), 5);
    program.kill().await;
}

#[tokio::test]
async fn replaced_versions_of_a_contract_leave_the_memory() {
    if crate::harness::lacks_linux("a limit on memory") {
        return;
    }

    let dir = tempfile::tempdir().unwrap();
    let (program, node) = capped(dir.path()).await;
    let mut peaks = Vec::new();
    for version in 0..160 {
        let code = format!("0x61{version:04x}5000");
        node.ask(
            "cluster_publish",
            publication(&code, &source(version, 21_000), 1),
        )
        .await;
        node.ask("anvil_setCode", json!([CONTRACT, code])).await;
        node.ask("eth_call", json!([{"to": CONTRACT}])).await;
        if version % 10 == 9 {
            node.ask("debug_coverage", json!([])).await;
            peaks.push(program.peak_memory() / MIB);
        }
    }
    assert!(peaks[15] < peaks[7] + 25, "{peaks:?}");
    program.kill().await;
    let (program, node) = capped(dir.path()).await;
    let before = program.peak_memory();
    node.ask("debug_coverage", json!([])).await;
    assert!(program.peak_memory() < before + 25 * MIB);
    program.kill().await;
}
