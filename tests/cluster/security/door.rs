//! Tests what a team's clients meet at a shared node: TLS, proxies, paths, and the limits of a request.

use crate::harness::{
    Connection, Ended, Program, assert_refused, node_at, raw_request, run, single, tls,
};
use serde_json::json;
use std::path::Path;

const OPEN: &str = "--anonymous=cheat";

async fn new_token(port: &str, role: &str) -> String {
    let params = json!([{"name": role, "role": role}]);
    let created = node_at(port).ask("cluster_createToken", params).await;
    created["token"].as_str().unwrap().to_owned()
}

async fn run_trusting(dir: &Path, line: &str) -> Ended {
    let trusted = [("SSL_CERT_FILE", tls::CERTIFICATE)];
    Program::start_with(dir, line.split(' '), &trusted)
        .ended()
        .await
}

async fn post(port: &str, path: &str, headers: &str, body: &str) -> String {
    let response = raw_request(
        port.parse().unwrap(),
        &format!("POST {path}"),
        headers,
        body,
    )
    .await;
    response.head + &response.body
}

#[tokio::test]
async fn every_command_takes_https_and_prints_no_token() {
    let (_program, dir, port) = single(&[OPEN], &[]).await;
    let (dir, token) = (dir.path(), new_token(&port, "admin").await);
    node_at(&port).ask("evm_mine", json!([])).await;
    let front = tls::encrypted(port.parse().unwrap()).await;
    let url = format!("https://localhost:{front}/t/{token}");
    let hidden = |ended: &Ended| {
        let printed = format!("{}{}", ended.stdout, ended.stderr);
        assert!(!printed.contains(&token[..24]), "{printed}");
    };
    for command in [
        "status",
        "status --json",
        "token list",
        "member list",
        "backup b",
        "export e",
        "import e",
    ] {
        let ended = run_trusting(dir, &format!("{command} --url {url}")).await;
        assert!(ended.status.success(), "{command}: {}", ended.stderr);
        hidden(&ended);
    }
    for (line, words) in [
        (
            format!("fork export f --url {url}"),
            "forks no live network",
        ),
        (format!("status {url}"), "unexpected argument"),
        (format!("status --json --url ws{url}"), "no node responds"),
        (format!("backup c --url {url}0"), "401"),
    ] {
        let ended = run_trusting(dir, &line).await;
        assert!(
            !ended.status.success() && ended.stderr.contains(words),
            "{line}: {}",
            ended.stderr
        );
        hidden(&ended);
    }
    let untrusted = run(dir, ["token", "list", "--url", &url]).await;
    assert_refused(&untrusted, 1, &["certificate", "SSL_CERT_FILE"]);
    hidden(&untrusted);
}

#[tokio::test]
async fn urls_have_the_scheme_that_a_proxy_names() {
    let (_program, _dir, port) = single(&[], &[]).await;
    for (header, scheme) in [
        (
            "Forwarded: for=192.0.2.1; Proto=\"https\", proto=http",
            "https",
        ),
        ("X-Forwarded-Proto: https, http", "https"),
        ("X-Forwarded-Proto: HTTPS", "https"),
        ("X-Forwarded-Proto: http, https", "http"),
        ("Forwarded: for=192.0.2.1", "http"),
    ] {
        let create = r#"{"id":1,"method":"branch_create"}"#;
        let response = post(&port, "/", &format!("{header}\r\n"), create).await;
        assert!(
            response.contains(&format!("\"{scheme}://localhost/branch/")),
            "{header}: {response}"
        );
    }
}

#[tokio::test]
async fn an_endpoint_may_look_like_the_path_of_a_token() {
    let (_program, _dir, port) = single(&["--rpc-endpoint", "/t/secret", OPEN], &[]).await;
    let create = r#"{"id":1,"method":"cluster_createToken","params":[{"name":"a","role":"read"}]}"#;
    let response = post(&port, "/t/secret", "", create).await;
    let token = response
        .split('"')
        .find(|word| word.starts_with("praline_"))
        .unwrap();
    let mine = r#"{"id":1,"method":"evm_mine"}"#;
    for (path, expected) in [
        ("/t/secret", "\"result\""),
        (&format!("/t/{token}/t/secret"), "which this token lacks"),
        ("/t/secrets", "401"),
    ] {
        let response = post(&port, path, "", mine).await;
        assert!(response.contains(expected), "{path}: {response}");
    }
}

#[tokio::test]
async fn a_request_above_a_limit_gets_its_status() {
    let (_program, _dir, port) = single(&[], &[]).await;
    for (bytes, status) in [(65_000, "200"), (66_000, "431")] {
        let header = format!("X-Long: {}\r\n", "a".repeat(bytes));
        let response = post(&port, "/", &header, r#"{"id":1,"method":"eth_chainId"}"#).await;
        assert!(
            response.starts_with(&format!("http/1.1 {status}")),
            "{response}"
        );
    }
    let response = post(&port, "/", "", &" ".repeat(51 << 20)).await;
    assert!(response.starts_with("http/1.1 413"), "{response}");
}

#[tokio::test]
async fn a_deposit_names_the_role_that_it_needs() {
    let (_program, _dir, port) = single(&["--optimism", OPEN], &[]).await;
    let path = format!("/t/{}", new_token(&port, "send").await);
    let (hash, address) = ("11".repeat(32), "22".repeat(20));
    let deposit = format!("0x7ef852a0{hash}94{address}94{address}80808252088080");
    let sender = Connection::open(node_at(&port).rpc).await.unwrap();
    let refusal = sender
        .at(path)
        .call("eth_sendRawTransaction", json!([deposit]))
        .await;
    let refusal = refusal.unwrap_err().to_string();
    assert!(
        refusal.contains("a deposit needs the role `cheat`"),
        "{refusal}"
    );
}

#[tokio::test]
async fn a_secret_path_keeps_local_programs_out() {
    let variables = [
        ("PRALINE_RPC_ENDPOINT", "/secret/4f1c"),
        ("PRALINE_NO_CORS", "true"),
    ];
    let (_program, dir, port) = single(&[], &variables).await;
    let keys = r#"{"id":1,"method":"cluster_devKeys"}"#;
    for (path, headers, status) in [
        ("/secret/4f1c", "", 200),
        ("/secret/4f1c", "Origin: https://other.example\r\n", 403),
        ("/secret/4f1", "", 404),
        ("/", "", 404),
    ] {
        let response = post(&port, path, headers, keys).await;
        assert!(
            response.starts_with(&format!("http/1.1 {status}")),
            "{path}: {response}"
        );
    }
    for path in ["", "/secret/4f1c"] {
        let url = format!("--url=http://127.0.0.1:{port}{path}");
        let ended = run(dir.path(), ["backup", "b", &url]).await;
        assert_eq!(ended.status.success(), !path.is_empty(), "{}", ended.stderr);
    }
}
