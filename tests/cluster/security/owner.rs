//! Tests who counts as the owner of a restricted node.

use crate::{
    cli::files::as_image_user,
    harness::{
        Cluster, Options, Program, assert_refused, free_ports, listening, raw_request, run, single,
    },
};
use regex::Regex;
use serde_json::{Value, json};
use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::{TcpListener, UnixStream},
};

const KEYS: &str = r#"{"id":1,"method":"cluster_devKeys"}"#;

async fn hint(port: u16) -> Value {
    serde_json::from_str(&raw_request(port, "GET /healthz?owner", "", "").await.body).unwrap()
}

#[tokio::test]
async fn commands_act_as_the_owner_while_an_address_gives_no_rights() {
    let anonymous = r#"^\{"file":"(/dev/shm|/tmp)/praline-\w{16}-owner.json"\}$"#;
    let anonymous = Regex::new(anonymous).unwrap();
    for storage in ["--ephemeral", "--data-dir=chain"] {
        let dir = tempfile::tempdir().unwrap();
        let gateway = free_ports(1);
        let flags = [storage, "--anonymous=read", &format!("--gateway={gateway}")];
        let (program, port) = listening(&[], dir.path(), 3, &flags, &[]).await;
        for (number, port) in [port, port + 2, gateway].into_iter().enumerate() {
            let refusal = raw_request(port, "POST /", "", r#"{"id":1,"method":"evm_mine"}"#).await;
            assert!(refusal.body.contains("praline token create"), "{refusal:?}");
            assert!(
                raw_request(port, "POST /", "", KEYS)
                    .await
                    .body
                    .contains("4100")
            );
            assert_eq!(raw_request(port, "GET /backup", "", "").await.status, 403);

            for command in ["token create aN --role read", "backup N", "chain create cN"] {
                let line = format!("{command} --url=http://127.0.0.1:{port}");
                let ended = run(
                    dir.path(),
                    line.replace('N', &number.to_string()).split(' '),
                )
                .await;
                assert!(ended.status.success(), "{line}: {}", ended.stderr);
            }
        }

        // The clients of a plain proxy get this, too.
        let first = hint(port).await;
        assert!(anonymous.is_match(&first.to_string()), "{first}");
        // A system may remove old temporary files.
        fs::remove_file(first["file"].as_str().unwrap()).unwrap();
        let file = hint(port).await["file"].take();
        let file = Path::new(file.as_str().unwrap());
        assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        let secret: Value = serde_json::from_slice(&fs::read(file).unwrap()).unwrap();
        let proxied = raw_request(port, "GET /healthz?owner", "X-Forwarded-For: a\r\n", "").await;
        assert_eq!(proxied.body, "ok\n");
        program.signal("TERM");
        let printed = program.ended().await.stdout;
        assert!(!printed.contains(secret["ownerSecret"].as_str().unwrap()));
        assert!(!file.exists());
    }
}

#[tokio::test]
async fn a_refused_command_names_the_user_to_run_as() {
    let Some(through) = as_image_user("chmod 777 .") else {
        return;
    };
    for role in ["none", "send"] {
        let (_program, _dir, port) = single(&["--anonymous", role], &[]).await;
        let dir = tempfile::tempdir().unwrap();
        let url = format!("--url=http://127.0.0.1:{port}");
        for command in [["token", "list"], ["backup", "b"]] {
            let args = command.into_iter().chain([&*url]);
            let ended = Program::start_through(&through, dir.path(), args, &[]).ended();
            assert_refused(&ended.await, 1, &["token", "as the user `root`"]);
        }
    }
}

#[tokio::test]
async fn another_server_that_names_the_file_gets_no_secret() {
    let (_program, dir, port) = single(&["--anonymous=none"], &[]).await;
    let hint = hint(port.parse().unwrap()).await.to_string();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("--url=http://{}", listener.local_addr().unwrap());
    let impostor = async {
        let mut heads = String::new();
        for status in ["200 OK", "401 Unauthorized"] {
            let mut stream = BufReader::new(listener.accept().await.unwrap().0);
            while stream.read_line(&mut heads).await.unwrap() > 2 {}
            let length = hint.len();
            let response = format!(
                "HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{hint}"
            );
            stream.write_all(response.as_bytes()).await.unwrap();
            drop(stream.read_to_end(&mut Vec::new()).await);
        }
        heads
    };
    let (heads, ended) = tokio::join!(impostor, run(dir.path(), ["token", "list", &url]));
    assert!(
        heads.contains("POST /") && !heads.contains("praline-owner"),
        "{heads}"
    );
    assert_refused(&ended, 1, &["the node's own URL"]);
}

#[tokio::test]
async fn the_ipc_socket_and_a_secret_path_are_the_owner_s() {
    let sockets = praline_test_features::socket_dir().unwrap();
    let socket = sockets.path().join("node.ipc");
    let flags = ["--anonymous=none", "--ipc", socket.to_str().unwrap()];
    let (_program, _dir, port) = single(&flags, &[("PRALINE_RPC_ENDPOINT", "/secret/4f1c")]).await;
    for (route, headers, expected) in [
        ("POST /secret/4f1c", "", "\"result\""),
        (
            "POST /secret/4f1c",
            "X-Forwarded-For: a\r\n",
            "needs a token",
        ),
        ("POST /secret/4f1", "", "needs a token"),
    ] {
        let response = raw_request(port.parse().unwrap(), route, headers, KEYS).await;
        assert!(response.body.contains(expected), "{route}: {response:?}");
    }

    let mut stream = BufReader::new(UnixStream::connect(&socket).await.unwrap());
    stream.write_all(KEYS.as_bytes()).await.unwrap();
    let mut response = String::new();
    stream.read_line(&mut response).await.unwrap();
    assert!(response.contains("\"result\""), "{response}");
}

#[tokio::test]
async fn a_relayed_request_keeps_the_rights_that_it_has_proved() {
    let mut cluster = Cluster::planned(&Options::default());
    for node in &mut cluster.nodes {
        node.launch_with(&["--anonymous=read"]);
    }
    let mut proofs = Vec::new();
    for node in &mut cluster.nodes {
        node.until_listening().await;
        proofs.push(format!("{}\r\n", node.owner_header().await.unwrap()));
    }
    let port = |node: usize| cluster.nodes[node].rpc.port();
    let create = json!({"id": 1, "method": "branch_create", "params": [{"name": "a"}]});
    cluster.nodes[0]
        .call_until_leader("eth_blockNumber", json!([]))
        .await;
    let created = raw_request(port(0), "POST /", &proofs[0], &create.to_string()).await;
    assert!(created.body.contains("/branch/a"), "{created:?}");

    let mine = r#"{"id":1,"method":"evm_mine"}"#;
    for (proof, expected) in [
        ("", "4100"),
        (&proofs[2], "4100"),
        (&proofs[1], "\"result\""),
    ] {
        let response = raw_request(port(1), "POST /branch/a", proof, mine).await;
        assert!(response.body.contains(expected), "{response:?}");
    }
}
