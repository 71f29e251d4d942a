//! Tests what scripts for earlier versions rely on. `tests/surface.txt` lists the public names.

use crate::harness::{Program, alone, node_at, program_under_test, run, single};
use serde_json::json;
use std::{fs, os::unix::fs::PermissionsExt as _};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
};

#[tokio::test]
async fn a_variable_keeps_automine_beside_a_typed_block_time() {
    for (word, automine) in [
        ("true", true),
        ("y", true),
        ("T", true),
        ("n", false),
        ("f", false),
    ] {
        let variable = [("PRALINE_MIXED_MINING", word)];
        let (_program, _dir, port) = single(&["--block-time", "2"], &variable).await;
        let node = node_at(&port);
        assert_eq!(
            node.ask("anvil_getAutomine", json!([])).await,
            automine,
            "{word}"
        );
        assert_eq!(node.ask("anvil_getIntervalMining", json!([])).await, 2);
    }
}

#[tokio::test]
async fn numbers_that_anvil_takes_are_not_refused() {
    for flags in [
        "--call-gas-limit 18446744073709551615 --timeout 0 --compute-units-per-second 0",
        "--call-gas-limit 0xffffffffffffffff --timeout 1000000 --retries 5000 --fork-retry-backoff 100000",
    ] {
        let (_program, _dir, port) = single(&flags.split(' ').collect::<Vec<_>>(), &[]).await;
        // Creation code that returns GAS, in units of 2^56.
        let call = json!([{"data": "0x5a60381c5f5260205ff3"}]);
        let gas = node_at(&port).ask("eth_call", call).await;
        assert_eq!(gas, format!("{:#066x}", 127), "{flags}");
    }
}

#[tokio::test]
async fn a_script_finds_anvils_sections_in_the_banner() {
    let flags = ["--chain-id", "7", "--timestamp", "1000", "--number", "5"];
    let (program, _dir, port) = single(&flags, &[]).await;
    let stdout = program.stdout();
    let urls = format!("node1  http://127.0.0.1:{port}  ws://127.0.0.1:{port}");
    for (title, value) in [
        ("Chain ID", "7"),
        ("Base Fee", "1000000000"),
        ("Gas Limit", "30000000"),
        ("Genesis Timestamp", "1000"),
        ("Genesis Number", "5"),
        ("Nodes", &urls),
    ] {
        let section = format!("\n{title}\n==================\n\n{value}\n");
        assert!(stdout.contains(&section), "{title}: {stdout}");
    }
    assert!(stdout.contains("\nWallet\n==================\nMnemonic: "));
    assert!(stdout.contains("\nChain ID:        7\n"), "{stdout}");
}

#[tokio::test]
async fn sim_starts_the_simulator_beside_the_program() {
    // A link needs the program's file system.
    let dir = tempfile::tempdir_in(program_under_test().parent().unwrap()).unwrap();
    let program = dir.path().join("praline");
    fs::hard_link(program_under_test(), &program).unwrap();
    let through = [
        "sh",
        "-c",
        r#"shift; exec "$0" "$@""#,
        program.to_str().unwrap(),
    ];
    let through = through.map(str::to_owned);
    let args = "sim --seed 7 -n 2 --trace --color never".split(' ');
    let sim = || Program::start_through(&through, dir.path(), args.clone(), &[]).ended();

    let ended = sim().await;
    assert_eq!(ended.status.code(), Some(1));
    assert!(ended.stderr.contains("--bin simulator"), "{}", ended.stderr);

    // Another process writes the script: a child of this one could inherit the open file and block its execution.
    let write = r#"printf '#!/bin/sh\necho "$@"\nexit 3\n' >praline-simulator"#;
    let mut shell = std::process::Command::new("sh");
    assert!(
        shell
            .args(["-c", write])
            .current_dir(&dir)
            .status()
            .unwrap()
            .success()
    );
    let simulator = dir.path().join("praline-simulator");
    fs::set_permissions(simulator, fs::Permissions::from_mode(0o755)).unwrap();
    let ended = sim().await;
    assert_eq!(ended.stdout, "--seed=7 --count=2 --trace\n");
    assert_eq!(ended.status.code(), Some(3));
}

#[tokio::test]
async fn a_backup_needs_no_endpoint_in_its_url() {
    let dir = tempfile::tempdir().unwrap();
    let port = crate::harness::free_ports(1).to_string();
    let args = ["--nodes", "1", "--port", &port, "--rpc-endpoint", "/rpc"];
    let mut program = Program::start(dir.path(), args);
    program.until_printed("Listening on", 1).await;
    let url = format!("http://127.0.0.1:{port}");
    let ended = run(dir.path(), ["backup", "chain.backup", "--url", &url]).await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    program.signal("INT");
    program.ended().await;
}

#[tokio::test]
async fn every_route_of_the_public_surface_responds() {
    let (_program, _dir, port) = single(&[], &[]).await;
    let surface = include_str!("../../surface.txt").lines();
    let routes: Vec<&str> = surface
        .filter_map(|line| line.strip_prefix("route "))
        .collect();
    assert!(routes.len() >= 8, "{routes:?}");
    for route in routes {
        let accept = if route == "GET /" { "text/html" } else { "*/*" };
        let body = r#"{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}"#;
        let body = if route.starts_with("POST") { body } else { "" };
        let request = format!(
            "{route} HTTP/1.1\r\nhost: 127.0.0.1\r\naccept: {accept}\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        let mut stream = TcpStream::connect(format!("127.0.0.1:{port}"))
            .await
            .unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut status = String::new();
        BufReader::new(stream).read_line(&mut status).await.unwrap();
        assert_eq!(status, "HTTP/1.1 200 OK\r\n", "{route}");
    }
}

#[tokio::test]
async fn an_instance_is_stopped_without_a_program_named_kill() {
    let dir = tempfile::tempdir().unwrap();
    let home = dir.path().to_str().unwrap();
    let environment = [("XDG_STATE_HOME", home), ("PATH", home)];
    let start = |args: String| Program::start_with(dir.path(), args.split(' '), &environment);
    let detach = "--nodes 1 --port 0 --ephemeral --dump-state dump.json --detach";
    let name = start(detach.to_owned()).ended().await.stdout;
    let ended = start(format!("instances stop {}", name.trim()))
        .ended()
        .await;
    assert_eq!(ended.status.code(), Some(0), "{}", ended.stderr);
    assert!(dir.path().join("dump.json").exists());
}

#[tokio::test]
async fn an_impersonated_account_stays_listed_over_a_restart() {
    let (dir, stranger) = (tempfile::tempdir().unwrap(), format!("{:#042x}", 0xaa));
    for is_first in [true, false] {
        let (program, node) = alone(&[], dir.path()).await;
        if is_first {
            node.ask("anvil_impersonateAccount", json!([stranger]))
                .await;
        }
        assert_eq!(node.ask("eth_accounts", json!([])).await[10], stranger);
        // A clean stop writes a checkpoint.
        program.signal("TERM");
        program.ended().await;
    }
}
