//! Runs the entry point and the health check of the Docker image, with its user and its variables.

use super::files::as_image_user;
use crate::harness::{Program, eventually};

const DOCKERFILE: &str = include_str!("../../../scripts/docker/Dockerfile");

fn instructions(name: &str) -> impl Iterator<Item = &'static str> {
    DOCKERFILE
        .lines()
        .filter_map(move |line| line.trim().strip_prefix(name))
}

#[tokio::test]
async fn the_health_check_follows_the_port_and_needs_no_token() {
    let Some(through) = as_image_user("chmod 777 .") else {
        return;
    };
    let dir = tempfile::tempdir().unwrap();
    // The test has no container, so it keeps to its own directory and to loopback.
    let mut environment: Vec<_> = instructions("ENV ")
        .map(|line| match line.split_once('=').unwrap() {
            (name, "0.0.0.0") => (name, "127.0.0.1"),
            (name, value) => (name, value.trim_start_matches("/dev/shm/")),
        })
        .collect();
    environment.push(("PRALINE_PORT", "tcp://127.0.0.1:8545"));
    let check: Vec<&str> = serde_json::from_str(instructions("CMD ").next().unwrap()).unwrap();
    let start = |args: &[&str]| Program::start_through(&through, dir.path(), args, &environment);
    let is_healthy = async || start(&check[1..]).ended().await.status.success();

    let port = crate::harness::free_ports(2);
    let keys = start(&["keys"]).ended().await.stdout;
    let config = format!(
        "[[member]]\nname = 'node1'\n{keys}\nrpc = '127.0.0.1:{port}'\npeer = '127.0.0.1:{}'",
        port + 1
    );
    std::fs::write(dir.path().join("one.toml"), config).unwrap();
    for flags in [
        ["--config=one.toml", "--anonymous=none"],
        ["--port=0", "--rpc-endpoint=/rpc"],
    ] {
        assert!(!is_healthy().await);
        let mut node = start(&[flags[0], flags[1], "--ephemeral"]);
        node.until_printed("Listening on", 1).await;
        assert!(eventually(&is_healthy).await, "{}", node.printed());
        node.kill().await;
    }
}

#[tokio::test]
async fn a_bad_variable_is_named() {
    let dir = tempfile::tempdir().unwrap();
    for name in [
        "PORT",
        "NODES",
        "CHAIN_ID",
        "BLOCK_TIME",
        "HARDFORK",
        "QUIET",
        "DETACH",
    ] {
        let name = format!("PRALINE_{name}");
        let ended = Program::start_with(dir.path(), ["--ephemeral"], &[(&name, "soon")])
            .ended()
            .await;
        assert_eq!(
            ended.stderr.matches(&name).count(),
            1,
            "{name}: {}",
            ended.stderr
        );
    }
}
