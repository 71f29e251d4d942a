//! Tests who gets the user's own keys, their signatures and a provider's credentials.

use crate::{
    harness::{Program, Running, assert_refused, free_ports, listening, raw_request, skip, unpack},
    rpc::methods::samples,
};
use alloy::primitives::{Address, B256};
use praline_chain::accounts::DevAccount;
use regex::Regex;
use serde_json::{Value, json};
use std::{collections::BTreeSet, fs, path::Path, process::Command};

const KEY: &str = "5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a";
const ACCOUNT: &str =
    "0x5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a,100000000000000000000";
const TYPED: &str = r#"{"types":{"EIP712Domain":[{"name":"name","type":"string"}],
    "M":[{"name":"a","type":"uint8"}]},"primaryType":"M","domain":{"name":"a"},"message":{"a":1}}"#;
const API_KEY: &str = "an-api-key";
const SECRET: &str = "0123456789abcdef0123456789abcdef";
const OWNER: &str = "Sec-Praline-Owner: 0123456789abcdef0123456789abcdef\r\n";
const PROXY: &str = "X-Forwarded-For: 192.0.2.7\r\n";

fn address() -> Address {
    DevAccount::from_key(B256::repeat_byte(0x5a))
        .unwrap()
        .address
}

async fn call(port: u16, path: &str, headers: &str, method: &str, params: Value) -> String {
    let call = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
    let route = format!("POST {path}");
    raw_request(port, &route, headers, &call.to_string())
        .await
        .body
}

/// Returns whether the node signs with [`KEY`] for a client, and asserts that a refusal says why.
async fn signs(port: u16, path: &str, headers: &str) -> bool {
    let response = call(port, path, headers, "eth_sign", json!([address(), "0x00"])).await;
    let has_signed = response.contains("\"result\"");
    assert!(has_signed || response.contains("--anonymous"), "{response}");
    has_signed
}

async fn reveals(port: u16, path: &str, headers: &str) -> bool {
    let keys = call(port, path, headers, "cluster_devKeys", json!([]));
    keys.await.contains(KEY)
}

async fn start(dir: &Path, nodes: u16, flags: &[&str], variables: &[(&str, &str)]) -> Running {
    let variables = [variables, &[("PRALINE_OWNER_SECRET", SECRET)]].concat();
    let (program, port) = listening(&[], dir, nodes, flags, &variables).await;
    Running::connect(program, port, nodes).await
}

/// Returns each method's sample, with the account of [`KEY`] for every value that it leaves open.
fn calls_of_the_account() -> impl Iterator<Item = (&'static str, Value)> {
    let open = Regex::new(r"\$[A-Z]+").unwrap();
    let account = address().to_string();
    samples().filter_map(move |(method, params)| {
        let params = params.replace("$BLOCK", "latest").replace("$NONCE", "0x0");
        let params = params.replace("$TYPED", TYPED);
        let params = serde_json::from_str(&open.replace_all(&params, &account)).ok()?;
        Some((method, params))
    })
}

#[tokio::test]
async fn no_address_and_no_header_earns_a_secret() {
    let dir = tempfile::tempdir().unwrap();
    let network = start(dir.path(), 1, &["--ephemeral"], &[]).await;
    let url = format!("http://127.0.0.1:{}/{API_KEY}", network.port);
    let gateway = free_ports(1);
    let flags = ["--ephemeral", &format!("--gateway={gateway}")];
    let variables = [("PRALINE_ACCOUNT", ACCOUNT), ("PRALINE_FORK_URL", &url)];
    let mut node = start(dir.path(), 3, &flags, &variables).await;
    node.ask("branch_create", json!([{"name": "a"}])).await;

    let relayed = format!("{OWNER}Sec-Praline-Relay: 127.0.0.1\r\n");
    let forwarded = format!("{OWNER}{PROXY}");
    let own_page = "Origin: http://localhost\r\nUser-Agent: Mozilla/5.0\r\n";
    let guess = "Sec-Praline-Owner: 0123456789abcdef0123456789abcdee\r\n";
    for (port, path) in [
        (node.port, "/"),
        (node.port + 1, "/branch/a"),
        (gateway, "/"),
    ] {
        for headers in [OWNER, "", own_page, guess, &relayed, &forwarded] {
            let place = format!("{port}{path} with {headers:?}");
            assert_eq!(
                reveals(port, path, headers).await,
                headers == OWNER,
                "{place}"
            );
            let info = call(port, path, headers, "anvil_nodeInfo", json!([])).await;
            assert!(
                info.contains(&format!(":{}", network.port)),
                "{place}: {info}"
            );
            assert_eq!(info.contains(API_KEY), headers == OWNER, "{place}");
        }
    }
    node.stop().await;
    network.stop().await;
}

#[tokio::test]
async fn no_method_signs_for_a_forwarded_client_with_an_own_key() {
    let dir = tempfile::tempdir().unwrap();
    let variables = [("PRALINE_ACCOUNT", ACCOUNT)];
    let mut node = start(dir.path(), 1, &["--ephemeral", "--chains=7"], &variables).await;
    node.ask("anvil_mine", json!([5])).await;
    node.ask("branch_create", json!([{"name": "a"}])).await;
    let chaos = json!([{"name": "a", "profile": "geth"}]);
    node.ask("chaos_create", chaos).await;
    let port = node.port;
    let payment = json!({"to": Address::ZERO});
    let reorg = json!([1, [[{"from": address(), "to": Address::ZERO}, 0]]]);
    for path in ["/", "/branch/a", "/chain/7", "/chaos/a"] {
        assert!(signs(port, path, "").await && !signs(port, path, PROXY).await);
        for (method, params) in [
            ("eth_sendTransaction", json!([payment])),
            ("anvil_reorg", reorg.clone()),
        ] {
            let refusal = call(port, path, PROXY, method, params).await;
            assert!(refusal.contains("--anonymous"), "{path}: {refusal}");
        }
    }

    let mut refused = BTreeSet::new();
    for (method, params) in calls_of_the_account() {
        let branch = node.ask("branch_create", json!([])).await["name"].take();
        let path = format!("/branch/{}", branch.as_str().unwrap());
        let response = call(port, &path, PROXY, method, params).await;
        let has_signed = method.contains("_sign") && response.contains("\"result\"");
        assert!(!has_signed, "{method}: {response}");
        if response.contains("--anonymous") {
            refused.insert(method);
        }
        let count = json!([address(), "pending"]);
        let sent = call(port, &path, "", "eth_getTransactionCount", count).await;
        let has_sent = sent.contains(r#""0x1""#) && !method.contains("Nonce");
        assert!(!has_sent, "{method}: {response}");
        drop(node.nodes[0].call("branch_delete", json!([branch])).await);
    }
    for method in [
        "eth_sendTransactionSync",
        "eth_sendUnsignedTransaction",
        "eth_signTransaction",
        "eth_signTypedData_v4",
        "personal_sendTransaction",
        "personal_sign",
        "wallet_sendCalls",
    ] {
        assert!(refused.contains(method), "{method}: {refused:?}");
    }
    node.stop().await;

    let node = start(
        dir.path(),
        1,
        &["--ephemeral", "--anonymous=cheat"],
        &variables,
    )
    .await;
    assert!(signs(node.port, "/", PROXY).await);
    node.stop().await;
}

#[tokio::test]
async fn a_package_says_what_the_keys_of_its_config_are() {
    let dir = tempfile::tempdir().unwrap();
    let listed = format!("[[account]]\nprivate_key = '{KEY}'\nbalance_ether = 1");
    fs::write(dir.path().join("key.toml"), listed).unwrap();
    for (kind, is_test_key, is_for_the_owner) in [
        ("", false, true),
        ("test", true, true),
        ("hidden", false, false),
    ] {
        let flags = ["--ephemeral", "--config=key.toml"];
        let node = start(dir.path(), 1, &flags, &[("PRALINE_CONFIG_KEYS", kind)]).await;
        assert!(signs(node.port, "/", "").await, "{kind}");
        assert_eq!(signs(node.port, "/", PROXY).await, is_test_key, "{kind}");
        assert_eq!(reveals(node.port, "/", "").await, is_test_key, "{kind}");
        assert_eq!(
            reveals(node.port, "/", OWNER).await,
            is_for_the_owner,
            "{kind}"
        );
        assert_eq!(node.stop().await.contains(KEY), is_test_key, "{kind}");
    }
    for variable in ["PRALINE_CONFIG_KEYS", "PRALINE_OWNER_SECRET"] {
        let program = Program::start_with(dir.path(), ["--ephemeral"], &[(variable, "hunter2")]);
        let ended = program.ended().await;
        assert!(!ended.status.success() && ended.stderr.contains(variable));
        assert!(!ended.stderr.contains("hunter2"), "{}", ended.stderr);
    }
}

#[tokio::test]
async fn a_relay_s_client_never_learns_the_secret_path() {
    let dir = tempfile::tempdir().unwrap();
    let path = "/secret/4f1c9e";
    let variables = [("PRALINE_ACCOUNT", ACCOUNT), ("PRALINE_RPC_ENDPOINT", path)];
    let (program, port) = listening(&[], dir.path(), 1, &["--ephemeral"], &variables).await;
    assert!(reveals(port, path, "").await);
    let made = call(port, path, "", "branch_create", json!([])).await;
    assert!(made.contains(path), "{made}");
    // A sample may remove what a later one would show.
    let bare = samples().map(|(method, _)| (method, json!([])));
    for (method, params) in bare.chain(calls_of_the_account()) {
        let response = call(port, path, "Sec-Praline-Client: local\r\n", method, params).await;
        let has_secret = response.contains("4f1c9e") || response.contains(KEY);
        assert!(!has_secret, "{method}: {response}");
    }
    program.kill().await;
}

/// Returns the command that runs a program in a network of its own.
fn without_network() -> Option<Vec<String>> {
    let script = r#"ip link set lo up && exec "$@""#;
    let through = ["unshare", "-rn", "sh", "-c", script, "sh"].map(str::to_owned);
    let tried = Command::new(&through[0])
        .args(&through[1..])
        .arg("true")
        .output();
    if !tried.is_ok_and(|ended| ended.status.success()) {
        skip("needs unshare and ip, to listen on all interfaces");
        return None;
    }
    Some(through.into())
}

/// Restarts a fork without its provider, so that it cannot take the default accounts in place of
/// [`KEY`]. Returns whether that key then counts as a test key.
async fn is_stored_as_test_key(dir: &Path, nodes: u16, data: &str) -> bool {
    let node = start(dir, nodes, &[data], &[]).await;
    assert!(signs(node.port, "/", "").await);
    let is_test_key = signs(node.port + nodes - 1, "/", PROXY).await;
    assert!(is_test_key || !reveals(node.port, "/", "").await);
    node.stop().await;

    if let Some(through) = without_network() {
        let mut open = Program::start_through(&through, dir, [data, "--host=0.0.0.0"], &[]);
        if is_test_key {
            open.until_printed("Listening on", nodes.into()).await;
            open.kill().await;
        } else {
            assert_refused(&open.ended().await, 1, &["--anonymous"]);
        }
    }
    is_test_key
}

#[tokio::test]
async fn a_stored_key_keeps_its_kind_after_its_config_is_gone() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let network = start(dir, 1, &["--ephemeral"], &[]).await;
    let url = format!("--fork-url=http://127.0.0.1:{}", network.port);
    for is_test_key in [false, true] {
        let data = format!("--data-dir={is_test_key}");
        let first = if is_test_key {
            start(dir, 3, &[&data, &url, "--account", ACCOUNT], &[]).await
        } else {
            start(dir, 3, &[&data, &url], &[("PRALINE_ACCOUNT", ACCOUNT)]).await
        };
        first.kill().await;
        assert_eq!(is_stored_as_test_key(dir, 3, &data).await, is_test_key);
    }
    network.stop().await;
}

/// The archive has forks of one and of three nodes, which version 0.11.0 has started with
/// `--accounts 1` and then with `--account`. A single node keeps only a later config's keys.
#[tokio::test]
async fn a_key_without_a_record_is_an_own_one_until_it_is_passed_as_a_test_key() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden");
    unpack(&golden.join("keys-0.11.0.tar.gz"), dir);
    for nodes in [1, 3] {
        let data = format!("--data-dir={nodes}");
        assert!(!is_stored_as_test_key(dir, nodes, &data).await, "{nodes}");
        let node = start(dir, nodes, &[&data, "--account", ACCOUNT], &[]).await;
        node.stop().await;
        assert!(is_stored_as_test_key(dir, nodes, &data).await, "{nodes}");
    }
}
