//! Tests the suspended tokens of a restored chain, which came with format 9.

use super::{archive, ended, kept_facts, make::pack_dir, unpack};
use crate::harness::{alone_with, raw_request};
use serde_json::json;
use std::{
    fs,
    path::{Path, PathBuf},
};

const FLAGS: &[&str] = &["--anonymous=cheat"];

fn data() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden/suspended-0.11.0.tar.gz")
}

#[tokio::test]
#[ignore = "makes golden data"]
async fn make() {
    let dir = unpack(&archive("ebb68ebf", "tokens"));
    let dir = dir.path();
    let (program, node) = alone_with(&[], dir, FLAGS).await;
    ended(
        &[],
        dir,
        &["backup", "b", &format!("--url=http://{}", node.rpc)],
    )
    .await;
    program.kill().await;
    fs::remove_dir_all(dir.join("data")).unwrap();
    ended(&[], dir, &["restore", "b", "--nodes=1", "--data-dir=data"]).await;
    fs::remove_file(dir.join("b")).unwrap();

    // With the store from before the entry, a start reads the checkpoint and executes the log.
    let store = dir.join("data/node1/chain.redb");
    let restored = fs::read(&store).unwrap();
    let (program, node) = alone_with(&[], dir, FLAGS).await;
    node.ask("cluster_resumeToken", json!(["cheat"])).await;
    program.kill().await;
    fs::write(store, restored).unwrap();
    pack_dir(dir, &data());
}

#[tokio::test]
async fn suspended_and_resumed_tokens_of_0_11_0_are_read() {
    let dir = unpack(&data());
    let secrets = kept_facts(dir.path());
    let (_program, node) = alone_with(&[], dir.path(), FLAGS).await;
    for (name, expected) in [("cheat", "\"result\""), ("admin", "suspended")] {
        let route = format!("POST /t/{}", secrets[name].as_str().unwrap());
        let call = r#"{"id":1,"method":"eth_chainId"}"#;
        let response = raw_request(node.rpc.port(), &route, "", call).await;
        assert!(response.body.contains(expected), "{name}: {response:?}");
    }
}
