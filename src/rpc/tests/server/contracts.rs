//! Tests the contracts that a cluster remembers, and the explorers' routes. `tests/projects/stacks` does so with a real
//! compiler and real processes.

use super::{
    tokens::{PROXY, create},
    untrusted::request,
};
use crate::{UNAUTHORIZED, testing::Servers};
use alloy::primitives::keccak256;
use serde_json::{Value, json};
use std::{fs, path::Path, time::Duration};

const ADDRESS: &str = "0x00000000000000000000000000000000000000AA";
const SOURCE: &str = "contract A {\n    fallback() external { revert(); }\n}\n";
/// Reverts without data.
const CODE: &str = "0x5f5ffd";
const FORM: &str = "content-type: application/x-www-form-urlencoded\r\n";

fn abi() -> Value {
    json!([{"type": "fallback", "stateMutability": "nonpayable"}])
}

/// Writes the source and the artifact as Foundry does.
fn compile(project: &Path) {
    let artifact = json!({
        "abi": abi(), "id": 0,
        "deployedBytecode": {"object": CODE, "sourceMap": "17:33:0;39:8;"},
        "metadata": {
            "settings": {"compilationTarget": {"A.sol": "A"}},
            "sources": {"A.sol": {"keccak256": keccak256(SOURCE)}},
        },
    });
    fs::create_dir(project.join("out")).unwrap();
    fs::write(project.join("out/A.json"), artifact.to_string()).unwrap();
    fs::write(project.join("A.sol"), SOURCE).unwrap();
    fs::write(project.join("foundry.toml"), "").unwrap();
}

fn publication() -> Value {
    let contract = json!({
        "name": "A", "source": "A.sol", "abi": abi(), "deployedBytecode": CODE, "deployedSourceMap": "17:33:0;39:8;",
        "sources": {"A.sol": {"id": 0, "hash": keccak256(SOURCE)}},
    });
    json!({"contracts": [contract], "sources": [SOURCE]})
}

/// Sends a request to the first node, and returns the status and the JSON of its response.
async fn http(
    servers: &Servers,
    verb: &str,
    path: &str,
    headers: &str,
    body: &str,
) -> (u16, Value) {
    let (status, _, body) = servers.http(1, &request(verb, path, headers, body)).await;
    (status, serde_json::from_str(&body).unwrap_or_default())
}

async fn call_at(
    servers: &Servers,
    path: &str,
    headers: &str,
    method: &str,
    params: Value,
) -> Value {
    let call = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
    let (_, response) = http(servers, "POST", path, headers, &call.to_string()).await;
    response
}

/// Puts the code on the chain, and returns the top frame of a call.
async fn frame(servers: &Servers, node: usize) -> Value {
    (servers.call(node, "anvil_setCode", json!([ADDRESS, CODE]))).await;
    let trace = servers.call(node, "debug_stackTrace", json!([{"to": ADDRESS}]));
    trace.await["frames"][0].clone()
}

async fn wait_until_remembered(servers: &Servers) {
    use praline_replica::api::Backend as _;
    let archive = servers.cluster.node(3).archive();
    let remembered = async {
        while archive.remembered_size().unwrap().contracts == 0 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    (tokio::time::timeout(Duration::from_secs(30), remembered).await).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn code_on_a_branch_is_remembered_by_all_members_beyond_a_reset_and_its_files() {
    let project = tempfile::tempdir().unwrap();
    compile(project.path());
    let dir = project.path().to_owned();
    let servers =
        Servers::configured(|config, node| config.artifacts = (node == 1).then(|| dir.clone()))
            .await;
    (servers.call(1, "branch_create", json!([{"name": "a"}]))).await;
    let params = json!([ADDRESS, CODE]);
    call_at(&servers, "/branch/a", "", "anvil_setCode", params).await;
    wait_until_remembered(&servers).await;
    drop(project);
    servers.call(2, "anvil_reset", json!([])).await;
    for node in [1, 3] {
        let frame = frame(&servers, node).await;
        assert_eq!(
            (&frame["contract"], &frame["line"]),
            (&json!("A"), &json!(2))
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn code_that_was_there_before_its_compilation_is_remembered() {
    let project = tempfile::tempdir().unwrap();
    let out = project.path().join("out");
    let servers =
        Servers::configured(|config, node| config.artifacts = (node == 2).then(|| out.clone()))
            .await;
    assert_eq!(frame(&servers, 2).await["contract"], Value::Null);
    compile(project.path());
    assert_eq!(frame(&servers, 2).await["contract"], "A");
    wait_until_remembered(&servers).await;
    assert_eq!(frame(&servers, 3).await["contract"], "A");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_publication_is_checked_and_stored_once_until_it_is_forgotten() {
    let servers = Servers::start().await;
    for (pointer, value, problem) in [
        ("/sources/0", json!("other"), "hash of `A.sol`"),
        (
            "/contracts/0/name",
            json!("\u{1b}[2J"),
            "control characters",
        ),
        ("/contracts/0/abi", json!({}), "not a list"),
        ("/contracts/0/deployedBytecode", json!("0xzz"), "no code"),
    ] {
        let mut wrong = publication();
        *wrong.pointer_mut(pointer).unwrap() = value;
        let (_, message) = servers.error(2, "cluster_publish", json!([wrong])).await;
        assert!(message.contains(problem), "{message}");
    }
    assert_eq!(servers.cluster.entries(), 0);
    let path = format!("/t/{}", create(&servers, "send").await);
    let refused = call_at(
        &servers,
        &path,
        PROXY,
        "cluster_publish",
        json!([publication()]),
    );
    assert_eq!(refused.await["error"]["code"], UNAUTHORIZED);
    for added in [1, 0] {
        let result = servers.call(2, "cluster_publish", json!([publication()]));
        assert_eq!(result.await, json!({"added": added}));
    }
    let mut poorer = publication();
    poorer["contracts"][0]["sources"] = json!({});
    let result = servers.call(2, "cluster_publish", json!([poorer]));
    assert_eq!(result.await, json!({"added": 0}));
    assert_eq!(frame(&servers, 3).await["line"], 2);
    let forgotten = servers.call(1, "cluster_forgetContracts", json!([]));
    assert_eq!(forgotten.await, json!({"removed": 1}));
    assert_eq!(frame(&servers, 3).await["contract"], Value::Null);
}

#[tokio::test(flavor = "multi_thread")]
async fn explorers_serve_known_contracts_below_each_path_to_those_with_the_right() {
    let servers = Servers::start().await;
    (servers.call(1, "cluster_publish", json!([publication()]))).await;
    (servers.call(1, "branch_create", json!([{"name": "api"}]))).await;
    let params = json!([ADDRESS, CODE]);
    call_at(&servers, "/branch/api", "", "anvil_setCode", params).await;
    let base = format!("/t/{}/branch/api", create(&servers, "read").await);
    let sourcify = format!("/v2/contract/31337/{ADDRESS}?fields=abi%2Csources,compilation.name");
    let etherscan = format!("/api?module=contract&action=getabi&address={ADDRESS}");

    let (status, found) = http(&servers, "GET", &format!("{base}{sourcify}"), PROXY, "").await;
    let expected = json!({
        "match": "match", "runtimeMatch": "match", "creationMatch": null, "chainId": "31337", "address": ADDRESS,
        "abi": abi(), "sources": {"A.sol": {"content": SOURCE}}, "compilation": {"name": "A"},
        "verifiedAt": null, "matchId": null,
    });
    assert_eq!((status, found), (200, expected));
    let (_, found) = http(&servers, "GET", &format!("{base}{etherscan}"), PROXY, "").await;
    assert_eq!(found["result"], abi().to_string());

    // The main chain has no such contract.
    let (status, found) = http(&servers, "GET", &sourcify, "", "").await;
    assert_eq!((status, &found["match"]), (404, &Value::Null));
    assert_eq!(
        http(&servers, "GET", &etherscan, "", "").await.1["status"],
        "0"
    );
    let other_chain = sourcify.replace("31337", "1");
    assert_eq!(http(&servers, "GET", &other_chain, "", "").await.0, 400);
    for path in [&sourcify, &etherscan] {
        for headers in [PROXY, "origin: https://site.example\r\n"] {
            let path = format!("/branch/api{path}");
            assert_eq!(http(&servers, "GET", &path, headers, "").await.0, 403);
        }
    }

    let form = format!("module=contract&action=verifysourcecode&contractaddress={ADDRESS}");
    for (base, status, text) in [
        ("/branch/api", 409, "already verified"),
        ("", 400, "praline publish"),
    ] {
        let path = format!("{base}/v2/verify/31337/{ADDRESS}");
        let (got, error) = http(&servers, "POST", &path, "", "{}").await;
        assert_eq!(got, status);
        assert!(error["message"].as_str().unwrap().contains(text), "{error}");
        let (_, error) = http(&servers, "POST", &format!("{base}/api"), FORM, &form).await;
        assert!(error["result"].as_str().unwrap().contains(text), "{error}");
    }
    // curl sends JSON as a form.
    let response = call_at(&servers, "/api", FORM, "eth_chainId", json!([])).await;
    assert_eq!(response["result"], "0x7a69");
}
