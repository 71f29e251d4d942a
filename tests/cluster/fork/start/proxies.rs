//! Forks through the proxy that the environment names.

use crate::fork::{Chain, program, stop};
use crate::harness::{Program, free_ports};
use serde_json::json;
use std::path::Path;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
};

/// A name that only the tests' proxy knows.
const HOST: &str = "upstream.invalid";

fn fork_through(dir: &Path, proxy: &str, port: u16) -> Program {
    let args = format!(
        "--nodes 1 --ephemeral --port {port} --retries 0 --no-storage-caching --fork-url http://{HOST}"
    );
    let environment = [("ALL_PROXY", proxy), ("HTTP_PROXY", ""), ("NO_PROXY", "")];
    Program::start_with(dir, args.split(' '), &environment)
}

/// Reads bytes that follow their count.
async fn counted(client: &mut TcpStream) -> Vec<u8> {
    let mut bytes = vec![0; client.read_u8().await.unwrap().into()];
    client.read_exact(&mut bytes).await.unwrap();
    bytes
}

/// Serves one client of SOCKS5 with a password (RFC 1928, RFC 1929), and connects it to a port of this machine.
async fn serve_socks(mut client: TcpStream, port: u16) {
    assert_eq!(client.read_u8().await.unwrap(), 5);
    assert!(counted(&mut client).await.contains(&2));
    client.write_all(&[5, 2]).await.unwrap();
    assert_eq!(client.read_u8().await.unwrap(), 1);
    assert_eq!(counted(&mut client).await, b"me");
    assert_eq!(counted(&mut client).await, b"c4n4ry");
    client.write_all(&[1, 0]).await.unwrap();
    // CONNECT to a name.
    assert_eq!(client.read_u32().await.unwrap(), 0x0501_0003);
    assert_eq!(counted(&mut client).await, HOST.as_bytes());
    assert_eq!(client.read_u16().await.unwrap(), 80);
    let mut server = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    client
        .write_all(&[5, 0, 0, 1, 0, 0, 0, 0, 0, 0])
        .await
        .unwrap();
    // The connection ends when the test stops a program.
    let _ = tokio::io::copy_bidirectional(&mut client, &mut server).await;
}

#[tokio::test]
async fn a_fork_reaches_its_network_through_socks() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["--ephemeral", "--chain-id", "777", "--allowed-hosts", HOST];
    let (network, network_port) = program(dir.path(), "1", &flags).await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let proxy = format!("socks5h://me:c4n4ry@{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(serve_socks(client, network_port));
        }
    });
    let port = free_ports(1);
    let mut forked = fork_through(dir.path(), &proxy, port);
    forked.until_printed("Listening on", 1).await;
    assert_eq!(
        Chain::at(port).await.call("eth_chainId", json!([])).await,
        "0x7a69"
    );
    stop(forked).await;
    stop(network).await;
}

#[tokio::test]
async fn a_proxy_that_is_down_is_named_without_its_password() {
    let dir = tempfile::tempdir().unwrap();
    let address = format!("127.0.0.1:{}", free_ports(1));
    for scheme in ["http", "socks5h"] {
        let ended = fork_through(dir.path(), &format!("{scheme}://me:c4n4ry@{address}"), 0)
            .ended()
            .await;
        let printed = ended.stdout + &ended.stderr;
        assert!(
            printed.contains(&format!("through the proxy {scheme}://{address}: ")),
            "{printed}"
        );
        assert!(!printed.contains("c4n4ry"), "{printed}");
    }
}
