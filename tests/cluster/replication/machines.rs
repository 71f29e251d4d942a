//! Tests a new member's rules, and the recipes of `docs/clusters.md` for a lost key, a changed address and a single node.

use super::one_url::{http, request};
use crate::harness::{
    Cluster, Options, alone_with, assert_refused, eventually, free_ports, network::DEV, run,
};
use serde_json::json;
use std::{fs, path::Path};

const PROXY: &str = "X-Forwarded-For: 203.0.113.7\r\n";

async fn succeeds(dir: &Path, line: &str) {
    let ended = run(dir, line.split(' ')).await;
    assert!(ended.status.success(), "{line}: {}", ended.stderr);
}

#[tokio::test]
async fn a_new_member_is_as_closed_as_the_one_that_was_asked() {
    let mut cluster = Cluster::planned(&Options::default());
    for node in &mut cluster.nodes[..2] {
        node.launch_with(&["--anonymous=read", "--keep-history=7d"]);
    }
    cluster.nodes[2].launch_with(&["--keep-history=7d"]);
    for node in &mut cluster.nodes {
        node.until_listening().await;
        node.act_as_owner().await;
    }
    cluster.agree().await;
    let warning = r#"`server.anonymous` is "cheat" at node3, and "read" here"#;
    assert!(eventually(async || cluster.printed().contains(warning)).await);

    let added = cluster.add("node4", 0).await;
    cluster.nodes[added].restart().await;
    cluster.nodes[added].act_as_owner().await;
    let (_, body) = http(
        &cluster.nodes[added],
        "/",
        PROXY,
        &request("evm_mine", &json!([])),
    )
    .await;
    assert!(body.contains("needs a token"), "{body}");
    let rules = cluster.nodes[added]
        .ask("cluster_identity", json!([]))
        .await["config"]
        .take();
    assert_eq!(
        rules,
        cluster.nodes[0].ask("cluster_identity", json!([])).await["config"]
    );
    let (_, body) = http(
        &cluster.nodes[0],
        "/",
        PROXY,
        &request("cluster_identity", &json!([])),
    )
    .await;
    assert!(
        body.contains("founders") && !body.contains("config"),
        "{body}"
    );
}

#[tokio::test]
async fn a_member_that_has_lost_its_key_is_replaced() {
    let mut cluster = Cluster::three().await;
    cluster.nodes[2].kill().await;
    fs::remove_dir_all(cluster.data(2)).unwrap();
    cluster.nodes[0].ask("anvil_mine", json!([3])).await;
    let place = format!(
        "--config=cluster.toml --url=http://{}",
        cluster.nodes[0].rpc
    );
    succeeds(cluster.dir(), "keys --out new.key").await;
    let early = format!(
        "member add --name=node3 --peer=127.0.0.1:1 --rpc=127.0.0.1:2 --key-file=new.key {place}"
    );
    assert_refused(
        &run(cluster.dir(), early.split(' ')).await,
        1,
        &["praline member remove node3"],
    );
    succeeds(cluster.dir(), &format!("member remove node3 {place}")).await;
    let new = cluster.add("node3", 0).await;
    cluster.nodes[new].restart().await;
    succeeds(cluster.dir(), &format!("member promote node3 {place}")).await;
    cluster.nodes[0].kill().await;
    cluster.nodes[new].ask("evm_mine", json!([])).await;
    assert_eq!(cluster.nodes[new].head().await["number"], "0x4");
    let printed = cluster.nodes[new].program().printed();
    assert!(!printed.contains("was removed from"), "{printed}");
}

#[tokio::test]
async fn a_member_gets_another_address_from_the_configs() {
    let mut cluster = Cluster::three().await;
    let file = cluster.dir().join("cluster.toml");
    let old = cluster.nodes[0].ask("cluster_members", json!([])).await[2]["peerAddress"].take();
    let new = format!("127.0.0.1:{}", free_ports(1));
    fs::write(
        &file,
        fs::read_to_string(&file)
            .unwrap()
            .replace(old.as_str().unwrap(), &new),
    )
    .unwrap();
    for node in [2, 0, 1] {
        cluster.nodes[node].stop().await;
        cluster.nodes[node].restart().await;
    }
    cluster.nodes[0].kill().await;
    cluster.nodes[2].ask("evm_mine", json!([])).await;
    assert_eq!(cluster.nodes[1].head().await["number"], "0x1");
}

#[tokio::test]
async fn the_chain_of_a_single_node_moves_to_three() {
    let cluster = Cluster::planned(&Options::default());
    let (program, node) = alone_with(&[], cluster.dir(), &["--mnemonic-random"]).await;
    let account = node.ask("eth_accounts", json!([])).await[0].take();
    let transfer = json!([{"from": account, "to": DEV[0], "value": "0x1"}]);
    node.ask("eth_sendTransaction", transfer.clone()).await;
    let refused = node
        .call("cluster_promoteMember", json!(["node2"]))
        .await
        .unwrap_err();
    assert!(
        refused.to_string().contains("`praline restore`"),
        "{refused}"
    );
    succeeds(
        cluster.dir(),
        &format!("backup chain.backup --url=http://{}", node.rpc),
    )
    .await;
    program.kill().await;
    for node in &cluster.nodes {
        succeeds(
            cluster.dir(),
            &format!(
                "restore chain.backup --config=cluster.toml --node={}",
                node.name
            ),
        )
        .await;
    }
    let mut cluster = cluster.started().await;
    // The config lacks the accounts, so the first start adds them once there is a leader.
    let has_account = async || cluster.nodes[1].ask("eth_accounts", json!([])).await[0] == account;
    assert!(eventually(has_account).await);
    cluster.nodes[0].kill().await;
    cluster.nodes[1].ask("eth_sendTransaction", transfer).await;
    assert_eq!(cluster.nodes[2].balance(DEV[0]).await, 2);
}
