//! Tests tokens with the program: its commands, its output, a restart, and the manual's proxy.

use crate::harness::{
    Cluster, Options, Program, Running, assert_refused, eventually, free_ports, raw_request, run,
    single, skip,
};
use serde_json::json;
use std::{fs, path::Path, process::Stdio};
use tokio::{net::TcpStream, process::Command};

/// Runs `praline token` with these words, and returns what it printed.
async fn token(dir: &Path, url: &str, words: &[&str]) -> Result<String, String> {
    let ended = run(dir, [&["token"], words, &["--url", url]].concat()).await;
    if ended.status.success() {
        Ok(ended.stdout.trim().to_owned())
    } else {
        Err(ended.stderr)
    }
}

#[tokio::test]
async fn tokens_outlive_a_restart_and_are_in_no_output_or_file() {
    let dir = tempfile::tempdir().unwrap();
    let (dir, port) = (dir.path(), free_ports(1).to_string());
    let url = format!("http://127.0.0.1:{port}");
    let start = async || {
        let flags =
            "--nodes 1 --data-dir chain --anonymous none --log-bodies --log-file node.log --port";
        let mut program = Program::start_with(dir, flags.split(' ').chain([&*port]), &[]);
        program.until_printed("Listening on", 1).await;
        program
    };
    let program = start().await;
    let admin = token(dir, &url, &["create", "ops", "--role", "admin"])
        .await
        .unwrap();
    let as_admin = format!("{url}/t/{admin}");
    let reader = token(dir, &as_admin, &["create", "ci", "--role", "read"])
        .await
        .unwrap();
    let refusal = token(dir, &format!("{url}/t/{reader}"), &["list"])
        .await
        .unwrap_err();
    assert!(
        refusal.contains("role `admin`") && !refusal.contains(&reader),
        "{refusal}"
    );
    program.signal("TERM");
    program.ended().await;

    let program = start().await;
    assert_eq!(
        token(dir, &as_admin, &["list"]).await.unwrap(),
        "ci   read\nops  admin"
    );
    let saved = run(dir, ["backup", "chain.backup", "--url", &as_admin]).await;
    assert!(saved.status.success(), "{}", saved.stderr);
    // A client may put a token where it does not belong.
    let address = format!("127.0.0.1:{port}").parse().unwrap();
    let connection = crate::harness::Connection::open(address).await.unwrap();
    let mut connection = connection.at(format!("/t/{admin}"));
    for method in [&*reader, "eth_getBlockByNumber"] {
        let refusal = connection.call(method, json!([reader, false])).await;
        let refusal = refusal.unwrap_err().to_string();
        assert!(!refusal.contains(&reader[..24]), "{refusal}");
    }
    token(dir, &as_admin, &["revoke", "ops"]).await.unwrap();
    let refusal = token(dir, &as_admin, &["list"]).await.unwrap_err();
    assert!(
        refusal.contains("401") && !refusal.contains(&admin),
        "{refusal}"
    );
    program.signal("TERM");
    program.ended().await;

    assert!(
        fs::read_to_string(dir.join("node.log"))
            .unwrap()
            .contains("cluster_createToken")
    );
    let mut search = Command::new("grep");
    let found = search
        .args(["-rlF", "-e", &admin, "-e", &reader])
        .arg(dir)
        .output()
        .await
        .unwrap();
    assert_eq!(found.status.code(), Some(1), "{found:?}");
}

/// Calls a method with a token, and returns the status and the body.
async fn call_with(port: u16, secret: &str, method: &str) -> (u16, String) {
    let call = json!({"id": 1, "method": method}).to_string();
    let response = raw_request(port, &format!("POST /t/{secret}"), "", &call).await;
    (response.status, response.body)
}

#[tokio::test]
async fn tokens_need_a_role_for_clients_without_one() {
    let cluster = Cluster::planned(&Options::default());
    let mut cluster = cluster.started().await;
    let dir = cluster.dir().to_owned();
    let url = format!("http://{}", cluster.nodes[0].rpc);
    let create = ["create", "ci", "--role", "read"];
    let refusal = token(&dir, &url, &create).await.unwrap_err();
    assert!(refusal.contains("--anonymous"), "{refusal}");

    // The members that still run without the flag serve only tokens from then on.
    cluster.nodes[0].stop().await;
    cluster.nodes[0].launch_with(&["--anonymous=read"]);
    cluster.nodes[0].until_listening().await;
    let secret = token(&dir, &url, &create).await.unwrap();
    let other = cluster.nodes[1].rpc.port();
    assert_eq!(call_with(other, &secret, "eth_blockNumber").await.0, 200);
    let refusal = raw_request(other, "POST /", "", r#"{"id":1,"method":"evm_mine"}"#).await;
    assert!(refusal.status == 401 && refusal.body.contains("--anonymous"));

    cluster.nodes[1].stop().await;
    let start = ["node", "--config=cluster.toml", "--node=node2"];
    assert_refused(&run(&dir, start).await, 1, &["has tokens", "--anonymous"]);
}

#[tokio::test]
async fn a_restore_suspends_tokens_until_they_are_resumed() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let node = Running::start(dir, 1, &["--ephemeral", "--anonymous=none"]).await;
    let url = format!("http://127.0.0.1:{}", node.port);
    let kept = token(dir, &url, &["create", "kept", "--role", "cheat"])
        .await
        .unwrap();
    let gone = token(dir, &url, &["create", "gone", "--role", "admin"])
        .await
        .unwrap();
    assert!(
        run(dir, ["backup", "b", "--url", &url])
            .await
            .status
            .success()
    );
    node.stop().await;

    let ended = run(
        dir,
        ["--restore=b", "--data-dir=chain", "--nodes=3", "--port=0"],
    )
    .await;
    assert!(
        ended.stderr.contains("praline token resume"),
        "{}",
        ended.stderr
    );
    assert!(ended.stderr.contains("has tokens"), "{}", ended.stderr);
    let flags = ["--data-dir=chain", "--anonymous=none"];
    let node = Running::start(dir, 3, &flags).await;
    let url = format!("http://127.0.0.1:{}", node.port + 1);
    let (status, body) = call_with(node.port, &kept, "evm_mine").await;
    assert!(
        status == 401 && body.contains("`praline token resume kept`"),
        "{body}"
    );
    token(dir, &url, &["resume", "kept"]).await.unwrap();
    assert!(
        token(dir, &url, &["resume", "other"])
            .await
            .unwrap_err()
            .contains("no token")
    );
    assert!(
        call_with(node.port, &kept, "anvil_reset")
            .await
            .1
            .contains("result")
    );
    node.kill().await;

    let node = Running::start(dir, 3, &flags).await;
    let url = format!("http://127.0.0.1:{}", node.port);
    let listed = token(dir, &url, &["list"]).await.unwrap();
    assert_eq!(listed, "gone  admin  suspended\nkept  cheat");
    assert_eq!(call_with(node.port + 2, &gone, "evm_mine").await.0, 401);
    token(dir, &url, &["revoke", "gone"]).await.unwrap();
    let new = token(dir, &url, &["create", "gone", "--role", "read"])
        .await
        .unwrap();
    assert_eq!(call_with(node.port + 2, &new, "eth_chainId").await.0, 200);
}

#[tokio::test]
async fn a_node_that_is_cut_off_gives_a_token_only_its_health_metrics_and_status() {
    for reads in ["linearizable", "local"] {
        let cluster = Cluster::planned(&Options {
            cluster: "write_timeout_ms = 1500",
            ..Options::for_elections()
        });
        cluster.extend_config("[server]\nanonymous = 'cheat'");
        cluster.edit_config(|text| text.replace("[chain]", &format!("reads = '{reads}'\n[chain]")));
        let mut cluster = cluster.started().await;
        let new = json!([{"name": "ci", "role": "admin"}]);
        let secret = cluster.nodes[0]
            .call_until_leader("cluster_createToken", new)
            .await["token"]
            .take();
        let secret = secret.as_str().unwrap();
        let port = cluster.nodes[0].rpc.port();
        for node in &mut cluster.nodes[1..] {
            node.kill().await;
        }
        let is_cut_off = async || call_with(port, secret, "cluster_artifacts").await.0 == 503;
        assert!(eventually(is_cut_off).await);

        for method in [
            "eth_chainId",
            "eth_accounts",
            "cluster_tokens",
            "cluster_heal",
        ] {
            assert_eq!(call_with(port, secret, method).await.0, 503, "{method}");
        }
        assert_eq!(call_with(port, "praline_00", "eth_chainId").await.0, 503);
        let (status, body) = call_with(port, secret, "cluster_status").await;
        assert!(status == 200 && body.contains("\"role\""), "{body}");
        for (path, expected) in [
            ("/healthz", 200),
            ("/metrics", 200),
            ("/backup", 503),
            ("/api?module=contract", 503),
        ] {
            let response = raw_request(port, &format!("GET /t/{secret}{path}"), "", "").await;
            assert_eq!(response.status, expected, "{path} with {reads} reads");
        }
    }
}

#[tokio::test]
async fn restricted_roles_with_public_keys_are_warned_of() {
    for (flags, is_warned) in [
        ("--anonymous send --allowed-hosts chain.example", true),
        (
            "--anonymous send --allowed-hosts chain.example --mnemonic-random",
            false,
        ),
        ("--anonymous send", false),
        ("--allowed-hosts chain.example", false),
    ] {
        let (program, _dir, _) = single(&flags.split(' ').collect::<Vec<_>>(), &[]).await;
        program.signal("TERM");
        let stderr = program.ended().await.stderr;
        assert_eq!(
            stderr.contains("are public"),
            is_warned,
            "{flags}: {stderr}"
        );
    }
}

/// Starts nginx with the manual's config, at the port `front`, before the node at `port`.
async fn start_proxy(dir: &Path, front: u16, port: &str) -> tokio::process::Child {
    let certify = "req -x509 -newkey rsa:2048 -nodes -subj /CN=chain.example -keyout chain.example.key -out chain.example.crt";
    let made = Command::new("openssl")
        .args(certify.split(' '))
        .current_dir(dir)
        .output()
        .await
        .unwrap();
    assert!(made.status.success(), "{made:?}");

    let (_, recipe) = include_str!("../../../docs/security.md")
        .split_once("```nginx")
        .unwrap();
    let (recipe, _) = recipe.split_once("```").unwrap();
    let recipe = recipe
        .replace(":8545", &format!(":{port}"))
        .replace("listen 443", &format!("listen 127.0.0.1:{front}"));
    let paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
        .map(|kind| format!("{kind}_temp_path temp;"))
        .concat();
    let config = format!(
        "daemon off; master_process off; pid nginx.pid; events {{}} http {{ access_log off; {paths} {recipe} }}"
    );
    fs::write(dir.join("nginx.conf"), config).unwrap();
    let mut proxy = Command::new("nginx");
    proxy
        .args(["-e", "stderr", "-c", "nginx.conf", "-p"])
        .arg(dir);
    let mut proxy = proxy
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let listens = eventually(async || {
        assert!(proxy.try_wait().unwrap().is_none());
        TcpStream::connect(("127.0.0.1", front)).await.is_ok()
    });
    assert!(listens.await, "nginx does not listen");
    proxy
}

#[tokio::test]
async fn the_manual_s_proxy_gives_tls_and_no_local_rights() {
    for (program, flag) in [
        ("nginx", "-v"),
        ("openssl", "version"),
        ("curl", "--version"),
    ] {
        if Command::new(program).arg(flag).output().await.is_err() {
            return skip(&format!("{program} is not installed"));
        }
    }
    let flags = ["--anonymous", "none", "--allowed-hosts", "chain.example"];
    let (_program, dir, port) = single(&flags, &[]).await;
    let (dir, front) = (dir.path(), free_ports(1));
    let url = format!("http://127.0.0.1:{port}");
    let secret = token(dir, &url, &["create", "ci", "--role", "cheat"])
        .await
        .unwrap();
    let _proxy = start_proxy(dir, front, &port).await;
    let curl = async |path: &str, more: &[&str]| {
        let mut curl = Command::new("curl");
        curl.args([
            "-si",
            "--http1.1",
            "--noproxy",
            "*",
            "--cacert",
            "chain.example.crt",
            "--resolve",
        ]);
        curl.arg(format!("chain.example:{front}:127.0.0.1"));
        curl.arg(format!("https://chain.example:{front}{path}"))
            .args(more);
        String::from_utf8_lossy(&curl.current_dir(dir).output().await.unwrap().stdout).into_owned()
    };
    let mine = r#"{"id":1,"method":"evm_mine"}"#;
    let (path, header) = (
        format!("/t/{secret}"),
        format!("Authorization: Bearer {secret}"),
    );
    // Without a key, only the node's WebSocket code responds with an empty 400.
    let upgrade = ["-H", "Connection: Upgrade", "-H", "Upgrade: websocket"];
    for (response, expected) in [
        (curl("/", &["-d", mine]).await, "401 Unauthorized"),
        (curl(&path, &["-d", mine]).await, r#""result""#),
        (curl("/", &["-d", mine, "-H", &header]).await, r#""result""#),
        (
            curl(&path, &["-d", r#"{"id":1,"method":"cluster_devKeys"}"#]).await,
            "4100",
        ),
        (
            curl(
                &path,
                &[
                    "-d",
                    r#"{"id":1,"method":"branch_create","params":[{"name":"a"}]}"#,
                ],
            )
            .await,
            &format!("https://chain.example:{front}{path}/branch/a"),
        ),
        (curl(&path, &upgrade).await, "Content-Length: 0"),
    ] {
        assert!(response.contains(expected), "{expected}: {response}");
    }
}
