//! Tests the data for the page: changes of the cluster, contracts, the keys of dev accounts, and artifacts.

use crate::{Restart, UNAUTHORIZED, testing::Servers};
use futures::{SinkExt as _, StreamExt as _};
use praline_replica::api::Backend as _;
use serde_json::{Value, json};
use std::{
    fs,
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio_tungstenite::tungstenite::Message;

/// Creates a contract of one byte.
const CREATE_ONE: &str = "0x6001600c60003960016000f300";

type Socket = tokio_tungstenite::WebSocketStream<tokio::net::TcpStream>;

async fn subscribe(servers: &Servers, node: usize) -> Socket {
    let stream = servers.connect(node).await;
    let url = "ws://localhost/";
    let (mut socket, _) = tokio_tungstenite::client_async(url, stream).await.unwrap();
    let call = json!({"jsonrpc": "2.0", "id": 1, "method": "eth_subscribe", "params": ["cluster"]});
    let call = Message::Text(call.to_string().into());
    socket.send(call).await.unwrap();
    assert!(next(&mut socket).await["result"].is_string());
    socket
}

async fn next(socket: &mut Socket) -> Value {
    loop {
        let message = tokio::time::timeout(Duration::from_mins(1), socket.next());
        if let Message::Text(text) = message.await.unwrap().unwrap().unwrap() {
            return serde_json::from_str(&text).unwrap();
        }
    }
}

async fn state_where(socket: &mut Socket, is_it: impl Fn(&Value) -> bool) -> Value {
    loop {
        let state = next(socket).await["params"]["result"].take();
        if is_it(&state) {
            return state;
        }
    }
}

/// The members' clocks are compared some time after the start.
fn without_clocks(mut state: Value) -> Value {
    for member in state["members"].as_array_mut().unwrap() {
        member.as_object_mut().unwrap().remove("clockOffsetSeconds");
    }
    state
}

#[tokio::test(flavor = "multi_thread")]
async fn a_subscription_sends_the_state_of_the_cluster_at_once_and_after_changes() {
    let servers = Servers::start().await;
    let mut first = subscribe(&servers, 2).await;
    let state = without_clocks(state_where(&mut first, |_| true).await);
    let status = servers.call(2, "cluster_status", json!([])).await;
    assert_eq!(state, without_clocks(status));
    assert_eq!(
        (&state["canWrite"], &state["reason"]),
        (&json!(true), &Value::Null)
    );
    assert_eq!(state["faults"], Value::Null, "none are allowed");
    // A later subscriber also gets the state at once.
    let mut second = subscribe(&servers, 2).await;
    let later = state_where(&mut second, |_| true).await;
    assert_eq!(without_clocks(later), state);
    servers.call(1, "evm_mine", json!([])).await;
    for socket in [&mut first, &mut second] {
        state_where(socket, |state| state["head"]["number"] == 1).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn all_contracts_are_listed_with_the_transactions_that_created_them() {
    let servers = Servers::start().await;
    let from = servers.account(0);
    let create = json!([{"from": from, "gas": "0x186a0", "data": CREATE_ONE}]);
    let direct = servers.call(1, "eth_sendTransaction", create).await;
    // PUSH13 of the code above, MSTORE, CREATE: a contract that creates one whenever it is called.
    let factory = format!("0x{:0>40}", "fac");
    let code = format!("0x6c{}600052600d60136000f000", &CREATE_ONE[2..]);
    servers
        .call(1, "anvil_setCode", json!([factory, code]))
        .await;
    let call = json!([{"from": from, "to": factory, "gas": "0x186a0"}]);
    let inner = servers.call(2, "eth_sendTransaction", call).await;
    let (mut found, mut after) = (Vec::new(), Value::Null);
    loop {
        let mut page = servers
            .call(3, "cluster_contracts", json!([after, 1]))
            .await;
        found.append(page["contracts"].as_array_mut().unwrap());
        after = page["next"].take();
        if after.is_null() {
            break;
        }
    }
    assert_eq!(
        servers.call(3, "cluster_contracts", json!([])).await["contracts"],
        json!(found)
    );
    let of = |transaction: &Value| {
        let mut created = found
            .iter()
            .filter(|contract| contract["transaction"] == *transaction);
        let contract = created.next().unwrap();
        assert!(created.next().is_none());
        (contract["creator"].clone(), contract["block"].clone())
    };
    assert_eq!(of(&direct), (json!(from), json!(1)));
    assert_eq!(of(&inner), (json!(factory), json!(2)));
    let of_cheat = found
        .iter()
        .find(|contract| contract["address"] == factory)
        .unwrap();
    assert_eq!(of_cheat["transaction"], Value::Null);
}

fn elsewhere(_: SocketAddr, _: Option<SocketAddr>) -> bool {
    false
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_of_dev_accounts_stay_on_the_machine() {
    let servers = Servers::start().await;
    let keys = servers.call(1, "cluster_devKeys", json!([])).await;
    assert_eq!(keys[0]["address"], servers.account(0));
    let key = servers.cluster.node(1).local().spec().accounts[0].key;
    assert_eq!(keys[0]["privateKey"], key.to_string());
    let servers =
        Servers::for_clients(elsewhere, |config, _| config.settings.remote_admin = true).await;
    let (code, message) = servers.error(1, "cluster_devKeys", json!([])).await;
    assert_eq!(code, i64::from(UNAUTHORIZED), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn artifacts_are_read_from_the_directory_as_they_are_now() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().to_owned();
    let servers = Servers::configured(|config, node| {
        config.artifacts = (node == 1).then(|| root.clone());
    })
    .await;
    assert_eq!(
        servers.call(2, "cluster_artifacts", json!([])).await,
        json!([])
    );
    assert_eq!(
        servers.call(1, "cluster_artifacts", json!([])).await,
        json!([])
    );
    let artifact = json!({"abi": [{"type": "fallback"}], "bytecode": "0x01", "contractName": "A", "sourceName": "A.sol"});
    fs::write(root.join("A.json"), artifact.to_string()).unwrap();
    let listed = servers.call(1, "cluster_artifacts", json!([])).await;
    assert_eq!(listed[0]["path"], "A.json");
    let read = servers.call(1, "cluster_artifact", json!(["A.json"])).await;
    assert_eq!(
        (&read["name"], &read["abi"]),
        (&json!("A"), &artifact["abi"])
    );
    let (_, message) = servers
        .error(1, "cluster_artifact", json!(["../A.json"]))
        .await;
    assert!(message.contains("cluster_artifacts"), "{message}");
    let (_, message) = servers
        .error(2, "cluster_artifact", json!(["A.json"]))
        .await;
    assert!(message.contains("--artifacts"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_artifact_is_served_with_its_source_maps() {
    let project = tempfile::tempdir().unwrap();
    let (out, text) = (project.path().join("out"), "contract A { function f() {} }");
    let artifact = json!({
        "abi": [], "id": 1,
        "bytecode": {"object": "0x6001"},
        "deployedBytecode": {"object": "0x01", "sourceMap": "13:15:1"},
        "metadata": {
            "settings": {"compilationTarget": {"A.sol": "A"}},
            "sources": {"A.sol": {"keccak256": alloy::primitives::keccak256(text)}},
        },
    });
    fs::create_dir(&out).unwrap();
    fs::write(out.join("A.json"), artifact.to_string()).unwrap();
    fs::write(project.path().join("A.sol"), text).unwrap();
    let servers = Servers::configured(|config, _| config.artifacts = Some(out.clone())).await;
    assert_eq!(
        servers.call(1, "cluster_artifact", json!(["A.json"])).await,
        json!({"path": "A.json", "name": "A", "source": "A.sol", "abi": [], "bytecode": "0x6001", "storageLayout": null})
    );
    assert_eq!(
        servers
            .call(1, "cluster_artifactSources", json!(["A.json"]))
            .await,
        json!({"creation": null, "runtime": "13:15:1", "sources": {"1": {"path": "A.sol", "text": text}}})
    );
    assert_eq!(
        servers
            .call(1, "cluster_sourceLines", json!(["0x01", false, [0, 1]]))
            .await,
        json!([{"file": "A.sol", "line": 1, "excerpt": {"firstLine": 1, "lines": [text]}}, null])
    );
}

/// Only the whole program can restart a member (`tests/cluster/replication/faults.rs`).
#[tokio::test(flavor = "multi_thread")]
async fn a_restart_needs_faults_to_be_allowed() {
    let asked = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&asked);
    let servers = Servers::configured(move |config, _| {
        let seen = Arc::clone(&seen);
        config.restart = Some(Restart(Arc::new(move |name| {
            seen.lock().unwrap().push(name);
            Box::pin(async { Ok(()) })
        })));
    })
    .await;
    let (_, message) = servers.error(1, "cluster_restart", json!(["node1"])).await;
    assert!(message.contains("--allow-faults"), "{message}");
    assert!(asked.lock().unwrap().is_empty());
}
