//! Tests the bytes and headers of the page. `tests/clients/page` tests it in a browser.

use crate::{Origins, testing::Servers};
use serde_json::json;
use std::{fs, path::Path};

/// The maximum size of all files on the wire, in bytes.
const SIZE_MAX: usize = 148 * 1024;
const BROWSER: &str = "accept: text/html,application/xhtml+xml,*/*;q=0.8\r\n";

fn get(verb: &str, path: &str, headers: &str) -> String {
    let host = if headers.contains("host:") {
        ""
    } else {
        "host: 127.0.0.1:8545\r\n"
    };
    format!("{verb} {path} HTTP/1.1\r\n{host}connection: close\r\n{headers}\r\n")
}

/// Returns the directory of the page's files, as referenced by `index.html`.
async fn dir(servers: &Servers) -> String {
    let (_, _, index) = servers.http(1, &get("GET", "/", BROWSER)).await;
    let (_, rest) = index.split_once("src=\"").unwrap();
    let (dir, _) = rest.split_once("app.js").unwrap();
    format!("/{dir}")
}

fn has_ending(name: &str, ending: &str) -> bool {
    Path::new(name)
        .extension()
        .is_some_and(|extension| extension == ending)
}

fn sources(dir: &Path, prefix: &str, files: &mut Vec<(String, String)>) {
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        let name = format!("{prefix}{}", path.file_name().unwrap().to_str().unwrap());
        if path.is_dir() {
            sources(&path, &format!("{name}/"), files);
        } else if has_ending(&name, "js") || has_ending(&name, "css") {
            files.push((name, fs::read_to_string(path).unwrap()));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_browser_gets_the_page_and_other_clients_json() {
    let servers = Servers::start().await;
    for (request, status, kind) in [
        (get("GET", "/", BROWSER), 200, "text/html"),
        (get("HEAD", "/", BROWSER), 200, "text/html"),
        // Tools that wait for a server to start send this request.
        (get("HEAD", "/", "accept: */*\r\n"), 200, "text/html"),
        (get("GET", "/", "accept: */*\r\n"), 400, "text/plain"),
        (get("GET", "/", ""), 400, "text/plain"),
        (get("GET", "/healthz", BROWSER), 200, "text/plain"),
        (get("GET", "/other", BROWSER), 400, "text/plain"),
        (
            get("GET", "/page/0123456789abcdef/app.js", ""),
            400,
            "text/plain",
        ),
    ] {
        let (got, head, _) = servers.http(2, &request).await;
        assert_eq!(got, status, "{request}");
        assert!(
            head.contains(&format!("content-type: {kind}")),
            "{request}{head}"
        );
    }
    let (_, head, _) = servers.http(1, &get("GET", "/", BROWSER)).await;
    for line in [
        "content-security-policy: default-src 'none'; script-src 'self'; style-src 'self';",
        "frame-ancestors 'none'",
        "require-trusted-types-for 'script'",
        "x-content-type-options: nosniff",
        "referrer-policy: no-referrer",
        "cache-control: no-cache",
    ] {
        assert!(head.contains(line), "{line}: {head}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_file_comes_as_it_is_written_and_all_are_small() {
    let servers = Servers::start().await;
    let dir = dir(&servers).await;
    let mut files = Vec::new();
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../page");
    sources(&source, "", &mut files);
    assert!(files.len() > 20, "{}", files.len());
    let mut size = 0;
    for (name, text) in &files {
        let path = format!("{dir}{name}");
        let (status, head, body) = servers.http(3, &get("GET", &path, "")).await;
        assert_eq!((status, &body), (200, text), "{name}");
        let kind = if has_ending(name, "css") {
            "text/css"
        } else {
            "text/javascript"
        };
        for line in [kind, "immutable", "nosniff", "default-src 'none'"] {
            assert!(head.contains(line), "{name}: {head}");
        }
        let (_, head, _) = servers
            .http(3, &get("HEAD", &path, "accept-encoding: gzip, br\r\n"))
            .await;
        assert!(head.contains("content-encoding: gzip"), "{name}: {head}");
        let (_, length) = head.split_once("content-length: ").unwrap();
        size += length.lines().next().unwrap().parse::<usize>().unwrap();
    }
    assert!(size < SIZE_MAX, "{size} bytes");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_page_is_guarded_as_the_rpc_is_and_can_be_taken_away() {
    let servers = Servers::configured(|config, node| {
        config.hosts = crate::Hosts {
            own: vec!["localhost".to_owned()],
            accepts_others: false,
            is_chosen: true,
        };
        config.origins = Origins::None;
        config.settings.page = node != 2;
        config.settings.endpoint = (node == 3).then(|| "/rpc".to_owned());
    })
    .await;
    let dir = dir(&servers).await;
    let script = format!("{dir}app.js");
    for (node, path, headers, status) in [
        (1, "/", BROWSER, 200),
        (1, "/", "accept: text/html\r\nhost: evil.example\r\n", 403),
        (1, &script, "origin: http://evil.example\r\n", 403),
        (1, &script, "origin: http://127.0.0.1:8545\r\n", 200),
        (2, "/", BROWSER, 400),
        (2, &script, "", 400),
        (3, "/", BROWSER, 404),
        (3, "/rpc", BROWSER, 200),
        (3, &script, "", 200),
    ] {
        let (got, _, body) = servers.http(node, &get("GET", path, headers)).await;
        assert_eq!(got, status, "{node} {path} {headers}{body}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_links_of_the_page_lead_to_its_files_from_each_kind_of_url() {
    let servers = Servers::configured(|config, _| config.settings.numbered_branches = true).await;
    let dir = dir(&servers).await;
    let name = json!([{"name": "page"}]);
    servers.call(1, "branch_create", name.clone()).await;
    servers.call(1, "chaos_create", name).await;
    for url in ["/branch/page", "/branch/page/", "/chaos/page", "/1", "/1/"] {
        let (status, ..) = servers.http(1, &get("GET", url, BROWSER)).await;
        assert_eq!(status, 200, "{url}");
        let (parent, _) = url.rsplit_once('/').unwrap();
        let script = get("GET", &format!("{parent}{dir}pages/block.js"), "");
        let (status, head, _) = servers.http(1, &script).await;
        assert!(
            status == 200 && head.contains("javascript"),
            "{url}: {head}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn tools_that_wait_find_a_server_without_the_page() {
    let servers = Servers::configured(|config, node| {
        config.settings.page = false;
        config.settings.endpoint = (node == 2).then(|| "/rpc".to_owned());
    })
    .await;
    for (node, path, status) in [(1, "/", 200), (2, "/rpc", 200), (2, "/", 404)] {
        let (got, ..) = servers.http(node, &get("HEAD", path, "")).await;
        assert_eq!(got, status, "{node} {path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_of_the_page_are_not_printed() {
    let servers = Servers::start().await;
    let call = |origin: &str, method: &str| {
        let body = json!({"jsonrpc": "2.0", "id": 1, "method": method}).to_string();
        let length = body.len();
        format!(
            "POST / HTTP/1.1\r\nhost: 127.0.0.1:8545\r\nconnection: close\r\norigin: {origin}\r\n\
             user-agent: Mozilla/5.0\r\ncontent-length: {length}\r\n\r\n{body}"
        )
    };
    for (origin, method) in [
        ("http://127.0.0.1:8545", "eth_chainId"),
        ("http://127.0.0.1:8545", "eth_unknown"),
        ("http://127.0.0.1:3000", "eth_blockNumber"),
    ] {
        assert_eq!(servers.http(1, &call(origin, method)).await.0, 200);
    }
    assert_eq!(*servers.requests.lock().unwrap(), ["eth_blockNumber"]);
}
