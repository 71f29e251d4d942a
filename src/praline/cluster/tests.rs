#![allow(clippy::unwrap_used)]
use super::*;
use crate::api::{
    CoverageApiClient as _, CoverageOptions, GasReportOptions, MockApiClient as _, NewMember,
    Sources,
};
use alloy::primitives::{Address, Bytes, U64, bytes};
use jsonrpsee::{
    core::{EmptyServerParams, client::ClientT as _},
    rpc_params,
};
use serde_json::{Value, json};
use std::net::TcpStream;

async fn mine(node: &Node) {
    let mined = node.client().request::<Value, _>("evm_mine", rpc_params![]);
    mined.await.unwrap();
}

async fn height(node: &Node) -> u64 {
    let number = node.client().request("eth_blockNumber", rpc_params![]);
    number.await.map(|number: U64| number.to()).unwrap()
}

#[tokio::test]
async fn a_killed_leader_comes_back_with_the_chain() {
    let cluster = Cluster::builder().spawn().await.unwrap();
    let old = cluster.leader().await.unwrap();
    mine(cluster.node(old)).await;
    cluster.kill(old).await.unwrap();
    assert!(TcpStream::connect(cluster.node(old).address).is_err());
    let again = cluster.kill(old).await.unwrap_err().to_string();
    assert!(again.contains("does not run"), "{again}");
    let new = cluster.leader().await.unwrap();
    assert_ne!(new, old);
    mine(cluster.node(new)).await;
    cluster.restart(old).await.unwrap();
    assert_eq!(height(cluster.node(old)).await, 2);
    let unknown = cluster.kill(3).await;
    assert!(matches!(unknown, Err(Error::NoSuchNode { index: 3, .. })));
}

#[tokio::test]
async fn the_majority_of_a_partition_goes_on() {
    let cluster = Cluster::builder().spawn().await.unwrap();
    let old = cluster.leader().await.unwrap();
    cluster.partition(&[&[old]]).await.unwrap();
    mine(cluster.node((old + 1) % 3)).await;
    assert_ne!(cluster.leader().await.unwrap(), old);
    let isolated = cluster.node(old).client().status().await.unwrap();
    assert_eq!(isolated.head.number, 0);
    cluster.heal().await.unwrap();
    assert_eq!(height(cluster.node(old)).await, 1);
}

#[tokio::test]
async fn twenty_clusters_run_side_by_side() {
    let spawn = |id: u64| Cluster::builder().set("chain.chain_id", id).spawn();
    let clusters = futures::future::try_join_all((1..=20).map(spawn)).await;
    let clusters = clusters.unwrap();
    for (cluster, id) in clusters.iter().zip(1..) {
        mine(cluster.node(0)).await;
        assert_eq!(height(cluster.node(2)).await, 1);
        let asked = cluster
            .node(1)
            .client()
            .request("eth_chainId", rpc_params![]);
        assert_eq!(asked.await.map(|id: U64| id.to::<u64>()).unwrap(), id);
    }
}

#[tokio::test]
async fn a_drop_frees_the_ports_and_the_directory() {
    let dir = tempfile::tempdir().unwrap();
    let builder = Cluster::builder().data_dir(&dir);
    let cluster = builder.clone().nodes(2).spawn().await.unwrap();
    let node = cluster.node(1).clone();
    let _module = node.rpc_module();
    mine(&node).await;
    drop(cluster);
    assert!(TcpStream::connect(node.address).is_err());
    let cluster = builder.spawn().await.unwrap();
    assert_eq!(cluster.nodes().len(), 2);
    assert_eq!(height(cluster.node(0)).await, 1);
}

#[tokio::test]
async fn the_process_outlives_its_last_node() {
    let dir = tempfile::tempdir().unwrap();
    let builder = Cluster::builder().nodes(1).data_dir(&dir);
    let cluster = builder.spawn().await.unwrap();
    mine(cluster.node(0)).await;
    cluster.node(0).client().kill("node1").await.unwrap();
    cluster.restart(0).await.unwrap();
    assert_eq!(height(cluster.node(0)).await, 1);
    cluster.stop().await.unwrap();
}

#[tokio::test]
async fn wrong_settings_are_errors() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    for (builder, wanted) in [
        (Cluster::builder().nodes(0), "needs a node".to_owned()),
        (Cluster::builder().set("chain.id", 1), "`id`".to_owned()),
        (Cluster::builder().nodes(1).port(port), port.to_string()),
    ] {
        let error = builder.spawn().await.unwrap_err().to_string();
        assert!(error.contains(&wanted), "{error}");
    }
}

#[tokio::test]
async fn the_typed_client_reads_every_response() {
    let cluster = Cluster::builder().spawn().await.unwrap();
    let leader = cluster.leader().await.unwrap();
    let (client, other) = (
        cluster.node(leader).client(),
        cluster.node((leader + 1) % 3),
    );
    assert_eq!(client.members().await.unwrap().len(), 3);
    let identity = client.identity(false).await.unwrap();
    assert_eq!(identity.cluster_id, other.config.cluster_id());
    let note = client.push("key", &json!([1])).await.unwrap();
    assert_eq!(client.get("key").await.unwrap().unwrap().index, note.index);
    assert!(client.get("other").await.unwrap().is_none());
    assert_eq!(client.delay(1).await.unwrap().applied.len(), 3);
    assert_eq!(client.drop_messages(0.0).await.unwrap().applied.len(), 3);
    assert_eq!(
        client.pause(other.name(), None).await.unwrap().applied,
        [other.name()]
    );
    assert_eq!(
        client.resume(other.name()).await.unwrap().applied,
        [other.name()]
    );
    client.kill(other.name()).await.unwrap();
    assert_eq!(
        client.restart(other.name()).await.unwrap().applied,
        [other.name()]
    );
    let mute = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let new = NewMember {
        name: "late".to_owned(),
        public_key: "a757d4dbbeb8564e1a3575ba89a12fccaacf2940d86c453da8b3f881d1fcfdba".to_owned(),
        peer: mute.local_addr().unwrap().to_string(),
        rpc: "127.0.0.1:0".to_owned(),
    };
    assert_eq!(client.add_member(&new).await.unwrap().name, "late");
    assert!(client.remove_member("late").await.unwrap());
    let next = client.transfer_leader(None).await.unwrap().unwrap();
    assert_ne!(next, cluster.node(leader).name());
}

#[tokio::test]
async fn the_module_has_all_methods_and_follows_a_restart() {
    let cluster = Cluster::builder().spawn().await.unwrap();
    let module = cluster.node(0).rpc_module();
    let names: std::collections::BTreeSet<_> = module.method_names().collect();
    assert_eq!(names, praline_rpc::method_names().collect());
    let call = async |method| {
        module
            .call::<_, Value>(method, EmptyServerParams::new())
            .await
    };
    let heads = module.subscribe_unbounded("eth_subscribe", ["newHeads"]);
    let mut heads = heads.await.unwrap();
    call("evm_mine").await.unwrap();
    let (head, _) = heads.next::<Value>().await.unwrap().unwrap();
    assert_eq!(head["number"], "0x1");
    let refused = call("cluster_heal").await.unwrap_err().to_string();
    assert!(refused.contains("--allow-remote-admin"), "{refused}");
    cluster.kill(0).await.unwrap();
    let down = call("eth_blockNumber").await.unwrap_err().to_string();
    assert!(down.contains("node1 does not run"), "{down}");
    cluster.restart(0).await.unwrap();
    assert_eq!(call("eth_blockNumber").await.unwrap(), "0x1");
}

#[tokio::test]
async fn branches_are_chains_of_their_own_until_they_are_dropped() {
    let ask = async |client: &HttpClient, method: &str| -> Value {
        client.request(method, rpc_params![]).await.unwrap()
    };
    let cluster = Cluster::builder().nodes(1).spawn().await.unwrap();
    mine(cluster.node(0)).await;
    let chain = cluster.branch().await.unwrap();
    ask(chain.client(), "evm_mine").await;
    let child = chain.branch().await.unwrap();
    chain.reset().await.unwrap();
    assert_eq!(ask(chain.client(), "eth_blockNumber").await, "0x1");
    drop(chain);
    while ask(child.client(), "branch_list").await.get(1).is_some() {
        tokio::task::yield_now().await;
    }
    assert_eq!(ask(child.client(), "eth_blockNumber").await, "0x2");
    assert_eq!(height(cluster.node(0)).await, 1);
}

async fn call(node: &Node, to: Address, data: &str) -> Result<Bytes, ClientError> {
    let params = rpc_params![json!({"to": to, "data": data})];
    node.client().request("eth_call", params).await
}

#[tokio::test]
async fn calls_are_mocked_at_all_nodes_until_they_are_cleared() {
    let cluster = Cluster::builder().spawn().await.unwrap();
    let (client, other) = (cluster.node(0).client(), cluster.node(2));
    let addresses = [0xa1, 0xa2].map(Address::repeat_byte);
    let returning = client.mock_call(addresses[0], bytes!("01"), bytes!("11"));
    returning.await.unwrap();
    let reverting = client.mock_call_revert(addresses[1], Bytes::new(), bytes!("bad0"));
    reverting.await.unwrap();
    assert_eq!(
        call(other, addresses[0], "0x01").await.unwrap(),
        bytes!("11")
    );
    client.clear_mocked_calls(Some(addresses[0])).await.unwrap();
    assert!(call(other, addresses[0], "0x01").await.unwrap().is_empty());
    let reverted = call(other, addresses[1], "0x01").await.unwrap_err();
    assert!(reverted.to_string().contains("0xbad0"), "{reverted}");
    client.clear_mocked_calls(None).await.unwrap();
    assert!(call(other, addresses[1], "0x01").await.unwrap().is_empty());
}

#[tokio::test]
async fn coverage_and_gas_of_the_named_artifacts_are_reported_and_reset() {
    let project = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/contracts/compiled");
    let artifact = std::fs::read(project.join("out/Tally.sol/Tally.json")).unwrap();
    let artifact: Value = serde_json::from_slice(&artifact).unwrap();
    let builder = Cluster::builder().artifacts(&project);
    let cluster = builder.coverage().gas_report().spawn().await.unwrap();
    let (sender, other) = (cluster.node(0), cluster.node(2).client());
    let from = sender.accounts()[0].address;
    let add = json!({"from": from, "to": from.create(0), "data": "0x4f2be91f"});
    for request in [
        json!({"from": from, "data": artifact["bytecode"]["object"]}),
        add.clone(),
        add,
    ] {
        let sent = sender
            .client()
            .request("eth_sendTransaction", rpc_params![request]);
        let _: Value = sent.await.unwrap();
    }
    let options = CoverageOptions::default().include(Sources::Tests).reset();
    for count in ["\nDA:8,2\n", "\nDA:8,0\n"] {
        let lcov = other.coverage(&options).await.unwrap();
        assert!(
            lcov.contains("SF:src/Tally.sol") && lcov.contains(count),
            "{lcov}"
        );
    }
    let options = GasReportOptions::default().reset();
    let rows = other.gas_report(&options).await.unwrap();
    let add = rows.iter().find(|row| row.function == "add()").unwrap();
    assert_eq!((add.contract.as_str(), add.calls), ("Tally", 2));
    assert!(21_000 < add.min && add.min < add.max, "{add:?}");
    assert_eq!(other.gas_report(&options).await.unwrap(), []);
}
