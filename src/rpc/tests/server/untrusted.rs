//! Tests what each kind of client may do. The table of docs/security.md is measured here, with every method of
//! each kind; `PRALINE_REWRITE=1 cargo test --lib untrusted` writes it.

use super::tokens;
use crate::{
    Anonymous, Origins, UNAUTHORIZED, context::access::Access, endpoint::registry,
    methods::table::Method, testing::Servers, tests::EMPTY_ACCOUNT,
};
use futures::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use std::{fmt::Write as _, fs, net::SocketAddr, path::Path};
use tokio_tungstenite::tungstenite::{Message, client::IntoClientRequest as _, http::HeaderValue};

const BEGIN: &str = "<!-- access table: begin -->";
const END: &str = "<!-- access table: end -->";
/// A dapp in development.
const PAGE: &str = "origin: http://localhost:3000\r\n";
const FOREIGN_PAGE: &str = "origin: https://evil.example\r\n";

/// A client, and how the node was started.
#[derive(Clone, Copy, Debug)]
struct Column {
    title: &'static str,
    is_local: bool,
    headers: &'static str,
    remote_admin: bool,
    anonymous: Anonymous,
    /// The role of the client's token.
    role: Option<&'static str>,
}

const REMOTE: Column = Column {
    title: "another machine (`--host 0.0.0.0`)",
    is_local: false,
    headers: "",
    remote_admin: false,
    anonymous: Anonymous::Cheat,
    role: None,
};
const WEB_PAGE: Column = Column {
    title: "an allowed web page",
    is_local: true,
    headers: PAGE,
    remote_admin: true,
    ..REMOTE
};

#[rustfmt::skip]
const COLUMNS: [Column; 5] = [
    Column { title: "a program on the node's machine", is_local: true, ..REMOTE },
    REMOTE,
    Column { title: "another machine, `--allow-remote-admin`", remote_admin: true, ..REMOTE },
    WEB_PAGE,
    Column { title: "any other web page", headers: FOREIGN_PAGE, ..WEB_PAGE },
];

#[rustfmt::skip]
const ROLES: [Column; 8] = [
    Column { title: "`--anonymous none`", anonymous: Anonymous::None, ..TUNNELLED },
    Column { title: "`--anonymous read`", anonymous: Anonymous::Read, ..TUNNELLED },
    Column { title: "`--anonymous send`", anonymous: Anonymous::Send, ..TUNNELLED },
    Column { title: "token `read`", role: Some("read"), ..PROXIED },
    Column { title: "token `send`", role: Some("send"), ..PROXIED },
    Column { title: "token `cheat`", role: Some("cheat"), anonymous: Anonymous::None, ..PROXIED },
    Column { title: "token `admin`", role: Some("admin"), anonymous: Anonymous::None, ..PROXIED },
    Column { title: "the owner", headers: "sec-praline-owner: owner\r\n", anonymous: Anonymous::None, ..PROXIED },
];
/// A tunnel connects from loopback, and adds no header.
const TUNNELLED: Column = Column {
    headers: "",
    ..PROXIED
};
const PROXIED: Column = Column {
    is_local: true,
    headers: tokens::PROXY,
    remote_admin: true,
    ..REMOTE
};

fn here(_: SocketAddr, _: Option<SocketAddr>) -> bool {
    true
}

fn elsewhere(_: SocketAddr, _: Option<SocketAddr>) -> bool {
    false
}

/// Returns the servers, and the headers of the client.
async fn start(column: Column, cheats: bool) -> (Servers, String) {
    let is_local = if column.is_local { here } else { elsewhere };
    let servers = Servers::for_clients(is_local, |config, _| {
        config.settings.cheats = cheats;
        config.settings.remote_admin = column.remote_admin;
        config.settings.anonymous = Some(column.anonymous);
    })
    .await;
    let mut headers = column.headers.to_owned();
    if let Some(role) = column.role {
        let token = tokens::create(&servers, role).await;
        write!(headers, "authorization: Bearer {token}\r\n").unwrap();
    }
    (servers, headers)
}

pub(super) fn request(verb: &str, path: &str, headers: &str, body: &str) -> String {
    let length = body.len();
    format!(
        "{verb} {path} HTTP/1.1\r\nhost: 127.0.0.1\r\nconnection: close\r\ncontent-length: {length}\r\n{headers}\r\n{body}"
    )
}

/// Returns the error of a call, or `None` on success.
async fn error(servers: &Servers, headers: &str, method: &str, params: Value) -> Option<Value> {
    let call = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).to_string();
    let (status, _, body) = servers.http(1, &request("POST", "/", headers, &call)).await;
    if status == 403 {
        return Some(json!({"code": UNAUTHORIZED, "message": body}));
    }
    let mut response: Value = serde_json::from_str(&body).unwrap();
    response.get_mut("error").map(Value::take)
}

/// Returns whether the client is permitted to call the method, regardless of the result.
async fn may_call(servers: &Servers, headers: &str, method: &Method) -> bool {
    let name = method.names[0];
    // Without parameters most calls fail, but not for lack of permission.
    let Some(error) = error(servers, headers, name, json!([])).await else {
        return true;
    };
    let is_hidden =
        error["message"] == format!("the method {name} does not exist/is not available");
    error["code"] != UNAUTHORIZED && !is_hidden
}

/// Returns whether the methods with this permission may be called, and asserts that they all agree.
async fn may(access: Access, column: Column, cheats: bool) -> bool {
    let (servers, headers) = start(column, cheats).await;
    let mut all = None;
    for method in registry::all().filter(|method| method.access == access) {
        let may = may_call(&servers, &headers, method).await;
        let name = method.names[0];
        assert_eq!(
            *all.get_or_insert(may),
            may,
            "{name}: {column:?}, cheats: {cheats}"
        );
    }
    all.unwrap()
}

async fn may_get(path: &str, column: Column) -> bool {
    let (servers, headers) = start(column, true).await;
    let (status, head, _) = servers.http(1, &request("GET", path, &headers, "")).await;
    // A response that CORS hides from the page counts as denied.
    let is_readable = column.headers != PAGE || head.contains("access-control-allow-origin");
    assert!(
        matches!(status, 200 | 401 | 403),
        "{path}: {status}, {column:?}"
    );
    status == 200 && is_readable
}

async fn table(columns: &[Column]) -> String {
    let mut out = "| |".to_owned();
    for &column in columns {
        write!(out, " {} |", column.title).unwrap();
    }
    writeln!(out, "\n|---|{}", ":-:|".repeat(columns.len())).unwrap();
    for (title, access, cheats) in [
        (
            "read the chain and the state of the cluster",
            Access::Read,
            true,
        ),
        ("send signed transactions", Access::Send, true),
        (
            "send transactions and sign with unlocked accounts (all dev accounts)",
            Access::Sign,
            true,
        ),
        (
            "use cheats, such as the `anvil_`, `evm_` and `hardhat_` methods",
            Access::Cheat,
            true,
        ),
        (
            "use cheats on a node with `--no-cheats`",
            Access::Cheat,
            false,
        ),
        (
            "change members or the leader, import blocks or private keys, inject faults (with `--allow-faults`)",
            Access::Admin,
            true,
        ),
        (
            "read the names, sources and stack traces of contracts",
            Access::Names,
            true,
        ),
        ("create, list and revoke tokens", Access::Tokens, true),
        (
            "read the test keys of the dev accounts",
            Access::Secret,
            true,
        ),
    ] {
        write!(out, "| {title} |").unwrap();
        for &column in columns {
            let may = may(access, column, cheats).await;
            write!(out, " {} |", if may { "✓" } else { "" }).unwrap();
        }
        out.push('\n');
    }
    for (title, path) in [
        ("take a backup", "/backup"),
        ("read `/metrics`", "/metrics"),
    ] {
        write!(out, "| {title} |").unwrap();
        for &column in columns {
            let may = may_get(path, column).await;
            write!(out, " {} |", if may { "✓" } else { "" }).unwrap();
        }
        out.push('\n');
    }
    out
}

#[tokio::test(flavor = "multi_thread")]
async fn readme_lists_the_rights_of_each_client() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/security.md");
    let readme = fs::read_to_string(&path).unwrap();
    let start = readme.find(BEGIN).unwrap();
    let end = readme.find(END).unwrap() + END.len();
    let (origins, roles) = (table(&COLUMNS).await, table(&ROLES).await);
    let table = format!(
        "{BEGIN}\nBy default:\n\n{origins}\nWith tokens, or with an `--anonymous` role below `cheat`:\n\n{roles}{END}"
    );
    if std::env::var_os("PRALINE_REWRITE").is_some() {
        let written = format!("{}{table}{}", &readme[..start], &readme[end..]);
        fs::write(&path, written).unwrap();
        return;
    }
    assert_eq!(&readme[start..end], table, "`PRALINE_REWRITE=1` writes it");
}

/// A request that browsers send without a preflight: plain text, to this machine.
#[tokio::test(flavor = "multi_thread")]
async fn a_foreign_page_cannot_change_members() {
    let servers = Servers::configured(|config, _| config.origins = Origins::Any).await;
    let members = servers.call(1, "cluster_members", json!([])).await;
    let key = "d6c922bc69a0cc059565a80996188d11d29e78ded4115b1d24039ba25e655afb";
    let member =
        json!({"name": "evil", "publicKey": key, "peer": "127.0.0.1:9", "rpc": "127.0.0.1:10"});
    let headers = "origin: https://evil.example\r\ncontent-type: text/plain\r\n";
    for (method, params) in [
        ("cluster_addMember", json!([member, true])),
        ("cluster_promoteMember", json!(["node2"])),
        ("raft_addPeer", json!([member])),
        ("raft_addLearner", json!([member])),
        ("raft_promoteToPeer", json!([2])),
        ("raft_removePeer", json!([2])),
        ("cluster_removeMember", json!(["node2"])),
        ("cluster_transferLeader", json!(["node2"])),
    ] {
        let error = error(&servers, headers, method, params).await.unwrap();
        assert_eq!(error["code"], UNAUTHORIZED, "{method}: {error}");
        assert!(
            error["message"].as_str().unwrap().contains("web pages"),
            "{error}"
        );
    }
    assert_eq!(servers.call(1, "cluster_members", json!([])).await, members);
}

/// CORS hides a response from a page; the request itself would still take effect.
#[tokio::test(flavor = "multi_thread")]
async fn a_page_that_is_not_allowed_changes_nothing() {
    let servers = Servers::configured(|config, _| {
        config.origins = Origins::Only(vec!["http://localhost:3000".to_owned()]);
    })
    .await;
    let call = json!({"jsonrpc": "2.0", "id": 1, "method": "anvil_setBalance", "params": [EMPTY_ACCOUNT, "0x7"]});
    let send = |origin: &str| {
        let headers = format!("origin: {origin}\r\ncontent-type: text/plain\r\n");
        request("POST", "/", &headers, &call.to_string())
    };
    for (origin, status, balance) in [
        ("https://evil.example", 403, "0x0"),
        ("null", 403, "0x0"),
        // Browser extensions are allowed.
        (
            "chrome-extension://nkbihfbeogaeaoehlefnkodbefgpgknn",
            200,
            "0x7",
        ),
        ("http://localhost:3000", 200, "0x7"),
    ] {
        let (got, _, body) = servers.http(1, &send(origin)).await;
        assert_eq!(got, status, "{origin}: {body}");
        assert_eq!(body.contains("--allow-origin"), status == 403, "{body}");
        let found = servers
            .call(2, "eth_getBalance", json!([EMPTY_ACCOUNT]))
            .await;
        assert_eq!(found, balance, "{origin}");
    }
}

/// CORS does not guard a WebSocket at all.
#[tokio::test(flavor = "multi_thread")]
async fn a_socket_has_the_authority_of_its_page() {
    let open = async |servers: &Servers, origin: &'static str| {
        let mut request = "ws://localhost/".into_client_request().unwrap();
        let origin = HeaderValue::from_static(origin);
        request.headers_mut().insert("origin", origin);
        tokio_tungstenite::client_async(request, servers.connect(1).await).await
    };
    let servers = Servers::start().await;
    assert!(open(&servers, "https://evil.example").await.is_err());
    let (mut socket, _) = open(&servers, "http://localhost:3000").await.unwrap();
    let remove = json!({"id": 1, "method": "cluster_removeMember", "params": ["node2"]});
    socket
        .send(Message::text(remove.to_string()))
        .await
        .unwrap();
    let response = socket.next().await.unwrap().unwrap();
    let response: Value = serde_json::from_str(response.to_text().unwrap()).unwrap();
    assert_eq!(response["error"]["code"], UNAUTHORIZED, "{response}");

    let closed = Servers::configured(|config, _| config.origins = Origins::None).await;
    assert!(open(&closed, "http://localhost:3000").await.is_err());
    assert!(
        open(&closed, "http://localhost").await.is_ok(),
        "the node's own page"
    );
}

/// Users copy the documented commands unchanged.
#[test]
fn no_document_opens_a_port_to_the_whole_network() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let is_port = |text: &str| text.len() >= 4 && text.bytes().all(|b| b.is_ascii_digit());
    let is_open = |word: &str| {
        let ports = word.split_once(':');
        ports.is_some_and(|(outside, inside)| is_port(outside) && is_port(inside))
    };
    for name in [
        "README.md",
        "docs/installing.md",
        "scripts/docker/Dockerfile",
        "scripts/docker/compose.yaml",
    ] {
        let text = fs::read_to_string(root.join(name)).unwrap();
        // Skip `user:group` pairs, which look like port mappings.
        let lines = text
            .lines()
            .filter(|line| !line.starts_with("USER ") && !line.contains("--chown"));
        let found = lines
            .flat_map(|line| line.split([' ', '"', '=']))
            .find(|word| is_open(word));
        assert_eq!(found, None, "{name}");
    }
}

/// The sender is never impersonated for other clients, not even while the transaction is in flight.
#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_that_needs_permission_is_one_write_and_opens_no_account() {
    let servers = Servers::start().await;
    let index = async || -> u64 {
        let info = servers.call(1, "cluster_info", json!([])).await;
        info["index"].as_u64().unwrap()
    };
    let rich = json!([EMPTY_ACCOUNT, "0xde0b6b3a7640000"]);
    servers.call(1, "anvil_setBalance", rich).await;
    let key = "0x00000000000000000000000000000000000000000000000000000000000000aa";
    let imported = servers
        .call(1, "personal_importRawKey", json!([key, "pass"]))
        .await;
    let rich = json!([imported, "0xde0b6b3a7640000"]);
    servers.call(1, "anvil_setBalance", rich).await;
    for (method, from, more) in [
        ("eth_sendUnsignedTransaction", json!(EMPTY_ACCOUNT), None),
        ("personal_sendTransaction", imported, Some("pass")),
    ] {
        let send = json!({"from": from, "to": EMPTY_ACCOUNT, "value": "0x1"});
        let before = index().await;
        let params = std::iter::once(send.clone()).chain(more.map(Value::from));
        let hash = servers.call(2, method, params.collect()).await;
        assert_eq!(index().await, before + 1, "{method}");
        let receipt = servers
            .call(3, "eth_getTransactionReceipt", json!([hash]))
            .await;
        assert_eq!(receipt["from"], from, "{method}");
        let (code, _) = servers.error(3, "eth_sendTransaction", json!([send])).await;
        assert_eq!(code, -32003, "{method}");
    }
    let wrong = json!([{"from": servers.account(0)}, "x", 1]);
    assert_eq!(
        servers.error(1, "personal_sendTransaction", wrong).await.0,
        -32602
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_gets_neither_a_backup_nor_blobs_with_a_plain_get() {
    let servers = Servers::configured(|config, _| config.origins = Origins::None).await;
    for (path, line, expected) in [
        ("/backup", "user-agent: Mozilla/5.0", 403),
        (
            "/eth/v1/beacon/genesis",
            "origin: https://evil.example",
            403,
        ),
        ("/eth/v1/beacon/genesis", "user-agent: curl", 200),
    ] {
        let request = format!(
            "GET {path} HTTP/1.1\r\nhost: 127.0.0.1\r\nconnection: close\r\n{line}\r\n\r\n"
        );
        assert_eq!(servers.http(1, &request).await.0, expected, "{path} {line}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_that_sets_its_agent_gets_no_backup() {
    let servers = Servers::start().await;
    for (lines, expected) in [
        ("host: evil.example:8545", 403),
        ("host: 127.0.0.1\r\norigin: https://evil.example", 403),
        ("host: 127.0.0.1", 200),
    ] {
        let request = format!(
            "GET /backup HTTP/1.1\r\n{lines}\r\nconnection: close\r\nuser-agent: curl\r\n\r\n"
        );
        assert_eq!(servers.http(1, &request).await.0, expected, "{lines}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_with_a_rebound_name_reads_neither_metrics_nor_blobs() {
    let servers = Servers::configured(|config, node| {
        config.origins = if node == 2 {
            Origins::Any
        } else {
            Origins::None
        };
        if node == 3 {
            config.hosts = crate::Hosts {
                own: vec!["node3.lab".to_owned()],
                accepts_others: false,
                is_chosen: true,
            };
        }
    })
    .await;
    for path in ["/metrics", "/eth/v1/beacon/genesis"] {
        for (node, host, agent, expected) in [
            (1, "evil.example", "Mozilla/5.0", 403),
            // A page can set its `User-Agent`.
            (1, "evil.example", "Prometheus/3.5.0", 403),
            (3, "node3.lab", "Prometheus/3.5.0", 200),
            (1, "192.168.0.7", "Mozilla/5.0", 200),
            // Here all pages are allowed.
            (2, "evil.example", "Mozilla/5.0", 200),
        ] {
            let request = format!(
                "GET {path} HTTP/1.1\r\nhost: {host}:8545\r\nconnection: close\r\nuser-agent: {agent}\r\n\r\n"
            );
            assert_eq!(servers.http(node, &request).await.0, expected, "{request}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn by_default_links_probes_and_metrics_work_at_any_name_while_pages_there_are_foreign() {
    let servers = Servers::configured(|config, _| config.hosts.own.push("box".to_owned())).await;
    let probe = "GET /readyz HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n";
    while servers.http(1, probe).await.0 == 503 {
        tokio::task::yield_now().await;
    }
    let browser = "user-agent: Mozilla/5.0\r\naccept: text/html\r\n";
    for (route, host, lines, expected) in [
        ("GET /", "chain.lan", "sec-fetch-site: cross-site\r\n", 200),
        ("GET /readyz", "chain.lan", "", 200),
        ("GET /metrics", "chain.lan", "", 200),
        ("GET /eth/v1/beacon/genesis", "chain.lan", "", 403),
        (
            "POST /",
            "chain.lan",
            "origin: http://chain.lan:8545\r\n",
            403,
        ),
        ("POST /", "box", "origin: http://box:8545\r\n", 200),
    ] {
        let request = format!(
            "{route} HTTP/1.1\r\nhost: {host}:8545\r\nconnection: close\r\n{browser}{lines}\r\n"
        );
        assert_eq!(servers.http(1, &request).await.0, expected, "{request}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_foreign_page_with_a_token_passes_its_preflight_and_reads_the_response() {
    let servers = Servers::start().await;
    let token = tokens::create(&servers, "read").await;
    let call = r#"{"id":1,"method":"eth_chainId"}"#;
    let wanted = "access-control-request-headers: content-type";
    for (verb, path, line, expected) in [
        ("OPTIONS", "/", wanted, 403),
        ("OPTIONS", "/", &format!("{wanted}, Authorization"), 200),
        ("OPTIONS", &format!("/t/{token}"), wanted, 200),
        ("POST", &format!("/t/{token}"), "accept: */*", 200),
        ("POST", "/", &format!("authorization: Bearer {token}"), 200),
        ("POST", "/t/praline_00", "accept: */*", 401),
    ] {
        let request = request(verb, path, &format!("{FOREIGN_PAGE}{line}\r\n"), call);
        let (status, head, _) = servers.http(1, &request).await;
        assert_eq!(status, expected, "{request}");
        let is_readable = head.contains("access-control-allow-origin: https://evil.example");
        assert_eq!(is_readable, status == 200, "{request}");
    }
}
