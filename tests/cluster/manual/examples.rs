//! Runs the examples of `src/praline/examples`.

#[path = "../../../src/praline/examples/failover.rs"]
mod failover;
#[path = "../../../src/praline/examples/in_a_test.rs"]
mod in_a_test;
#[allow(dead_code)] // its `main` serves until it is interrupted
#[path = "../../../src/praline/examples/own_server.rs"]
mod own_server;
#[path = "../../../src/praline/examples/reorg.rs"]
mod reorg;

use crate::harness::skip;
use jsonrpsee::{core::client::ClientT as _, http_client::HttpClient, rpc_params};
use praline::Cluster;
use std::path::Path;

#[test]
fn failover_loses_no_payment() {
    failover::main().unwrap();
}

#[test]
fn an_indexer_follows_a_reorg() {
    reorg::main().unwrap();
}

#[test]
fn a_single_node_responds() {
    in_a_test::main().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_suite_of_ethers_passes_through_a_jsonrpsee_server() {
    let clients = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/clients");
    if !clients.join("node_modules/ethers").exists() {
        return skip("ethers is not installed: run `npm ci` in tests/clients");
    }
    let cluster = Cluster::builder().spawn().await.unwrap();
    let (address, _server) = own_server::serve(cluster.node(0)).await.unwrap();
    let url = format!("http://{address}");
    let client = HttpClient::builder().build(&url).unwrap();
    let own: String = client
        .request("shop_greeting", rpc_params![])
        .await
        .unwrap();
    assert_eq!(own, "hello");
    let suite = tokio::process::Command::new("node")
        .arg(clients.join("run.mjs"))
        .args([&url, "ethers"])
        .env("PRALINE", env!("CARGO_BIN_EXE_praline"))
        .env_remove("PRALINE_COUNTS")
        .kill_on_drop(true)
        .output();
    let suite = suite.await.unwrap();
    let report = String::from_utf8_lossy(&suite.stdout);
    assert!(suite.status.success(), "{report}");
}
