//! Tests the lifecycle of tokens on three nodes. `untrusted` tests the rights of each role.

use super::untrusted::request;
use crate::{Anonymous, UNAUTHORIZED, testing::Servers};
use futures::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use tokio_tungstenite::{
    client_async,
    tungstenite::{Message, protocol::frame::coding::CloseCode},
};

/// The header with which a request counts as one of another machine.
pub(super) const PROXY: &str = "x-forwarded-for: 203.0.113.7\r\n";
const CALL: &str = r#"{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}"#;

async fn closed() -> Servers {
    Servers::configured(|config, _| config.settings.anonymous = Some(Anonymous::None)).await
}

/// Creates a token whose name is its role.
pub(super) async fn create(servers: &Servers, role: &str) -> String {
    let new = json!([{"name": role, "role": role}]);
    let created = servers.call(1, "cluster_createToken", new).await;
    created["token"].as_str().unwrap().to_owned()
}

async fn status(servers: &Servers, node: usize, path: &str, headers: &str) -> u16 {
    let request = request("POST", path, &format!("{PROXY}{headers}"), CALL);
    servers.http(node, &request).await.0
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_counts_on_every_node_from_its_creation_to_its_revocation() {
    let servers = closed().await;
    let token = create(&servers, "read").await;
    let (path, header) = (
        format!("/t/{token}"),
        format!("authorization: bearer {token}\r\n"),
    );
    for expected in [200, 401] {
        for node in [3, 2, 1] {
            assert_eq!(status(&servers, node, &path, "").await, expected);
            assert_eq!(
                status(&servers, node, &format!("{path}/?a"), "").await,
                expected
            );
            assert_eq!(status(&servers, node, "/", &header).await, expected);
            assert_eq!(status(&servers, node, "/", "").await, 401);
            assert_eq!(
                status(&servers, node, &path[..path.len() - 1], "").await,
                401
            );
        }
        let revoked = servers
            .response(2, "cluster_revokeToken", json!(["read"]))
            .await;
        assert_eq!(revoked["result"] == true, expected == 200, "{revoked}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_chain_without_tokens_ignores_the_credentials_of_others() {
    let servers = Servers::start().await;
    let (foreign, basic) = (
        "authorization: Bearer abc\r\n",
        "authorization: Basic YTpi\r\n",
    );
    assert_eq!(status(&servers, 1, "/t/abc", foreign).await, 200);
    assert_eq!(status(&servers, 1, "/t/praline_00", "").await, 401);
    create(&servers, "read").await;
    assert_eq!(status(&servers, 1, "/", foreign).await, 401);
    assert_eq!(status(&servers, 1, "/", basic).await, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_token_only_probes_and_preflights_are_served() {
    let servers = closed().await;
    for (verb, path, expected) in [
        ("GET", "/healthz", 200),
        ("OPTIONS", "/t/praline_00", 200),
        ("POST", "/healthz", 401),
        ("GET", "/", 401),
        ("GET", "/metrics", 401),
        ("GET", "/backup", 401),
        ("GET", "/eth/v1/beacon/genesis", 401),
        ("GET", "/t/praline_CANARY/eth/v1/beacon/blobs/x", 401),
    ] {
        let (status, head, body) = servers.http(1, &request(verb, path, PROXY, "")).await;
        assert_eq!(status, expected, "{verb} {path}");
        if status == 401 {
            let response: Value = serde_json::from_str(&body).unwrap();
            assert_eq!(response["error"]["code"], UNAUTHORIZED);
            assert!(head.contains("www-authenticate: bearer") && !body.contains("CANARY"));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_page_at_a_token_s_path_finds_its_scripts_and_sends_no_referrer() {
    let servers = closed().await;
    let path = format!("/t/{}", create(&servers, "read").await);
    let headers = format!("{PROXY}accept: text/html\r\n");
    let (status, head, page) = servers.http(1, &request("GET", &path, &headers, "")).await;
    assert!(
        status == 200 && head.contains("referrer-policy: no-referrer"),
        "{head}"
    );
    let script = page
        .split('"')
        .find(|part| part.ends_with("/app.js"))
        .unwrap();
    for base in ["/t".to_owned(), path] {
        let request = request("GET", &format!("{base}/{script}"), PROXY, "");
        assert_eq!(servers.http(1, &request).await.0, 200);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revoked_token_ends_its_connections_and_no_others() {
    let servers = closed().await;
    let mut sockets = Vec::new();
    for role in ["read", "send"] {
        let url = format!("ws://localhost/t/{}", create(&servers, role).await);
        sockets.push(client_async(url, servers.connect(3).await).await.unwrap().0);
    }
    servers
        .call(1, "cluster_revokeToken", json!(["read"]))
        .await;
    let end = sockets[0].next().await.unwrap().unwrap();
    let Message::Close(Some(frame)) = end else {
        panic!("{end:?}");
    };
    assert_eq!(
        (frame.code, frame.reason.as_str()),
        (CloseCode::Policy, "the token was revoked")
    );
    sockets[1].send(Message::text(CALL)).await.unwrap();
    let response = sockets[1].next().await.unwrap().unwrap();
    assert!(response.to_text().unwrap().contains("0x7a69"));
}

#[tokio::test(flavor = "multi_thread")]
async fn reverts_resets_and_dumps_leave_tokens_alone() {
    let servers = closed().await;
    create(&servers, "admin").await;
    let snapshot = servers.call(1, "evm_snapshot", json!([])).await;
    servers.call(1, "evm_mine", json!([])).await;
    let dump = servers.call(1, "anvil_dumpState", json!([])).await;
    servers
        .call(1, "cluster_revokeToken", json!(["admin"]))
        .await;
    create(&servers, "read").await;
    for (method, params) in [
        ("anvil_rollback", json!([1])),
        ("evm_revert", json!([snapshot])),
        ("anvil_reset", json!([])),
        ("anvil_loadState", json!([dump])),
    ] {
        servers.call(2, method, params).await;
        let tokens = servers.call(3, "cluster_tokens", json!([])).await;
        assert_eq!(
            tokens,
            json!([{"name": "read", "role": "read"}]),
            "{method}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_names_and_roles_get_clear_errors_without_a_secret() {
    let servers = closed().await;
    let token = create(&servers, "read").await;
    for (method, parameter, expected) in [
        (
            "cluster_createToken",
            json!({"name": "read", "role": "send"}),
            "already",
        ),
        (
            "cluster_createToken",
            json!({"name": "a b", "role": "send"}),
            "letters",
        ),
        (
            "cluster_createToken",
            json!({"name": "", "role": "send"}),
            "letters",
        ),
        (
            "cluster_createToken",
            json!({"name": "a", "role": "root"}),
            "a role is",
        ),
        (
            "cluster_createToken",
            json!({"name": "a"}),
            "`role` is missing",
        ),
        ("cluster_revokeToken", json!("other"), "no token `other`"),
        ("cluster_revokeToken", json!(token), "letters"),
    ] {
        let (_, message) = servers.error(1, method, json!([parameter])).await;
        assert!(
            message.contains(expected) && !message.contains(&token),
            "{message}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_branch_has_the_tokens_of_the_main_chain_as_they_are_now() {
    let servers = closed().await;
    let path = format!("/t/{}", create(&servers, "admin").await);
    let ask = async |path: &str, method: &str, params: Value| {
        let call = json!({"id": 1, "method": method, "params": params}).to_string();
        let (_, _, body) = servers.http(1, &request("POST", path, PROXY, &call)).await;
        serde_json::from_str::<Value>(&body).unwrap()
    };
    let created = ask(&path, "branch_create", json!([{"name": "a"}])).await;
    let branch = format!("{path}/branch/a");
    assert_eq!(
        created["result"]["url"],
        format!("http://127.0.0.1{branch}")
    );
    let refusal = ask(&branch, "cluster_revokeToken", json!(["admin"])).await;
    assert!(
        refusal["error"].to_string().contains("main chain"),
        "{refusal}"
    );
    assert_eq!(status(&servers, 1, "/branch/a", "").await, 401);
    assert_eq!(status(&servers, 1, &branch, "").await, 200);
    servers
        .call(1, "cluster_revokeToken", json!(["admin"]))
        .await;
    assert_eq!(status(&servers, 1, &branch, "").await, 401);
}
