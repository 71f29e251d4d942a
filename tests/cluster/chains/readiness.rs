//! Tests what clients see while the members create the chains of their config.

use super::at;
use crate::{
    harness::{CallError, Cluster, Options, eventually, free_ports},
    replication::one_url::http,
};
use serde_json::json;
use tokio::net::TcpListener;

#[tokio::test]
async fn the_first_calls_wait_for_the_chains() {
    let mut cluster = Cluster::planned(&Options {
        cluster: "chains = ['111', '222', '333']",
        ..Options::default()
    });
    for node in &mut cluster.nodes {
        node.launch();
    }
    for node in &mut cluster.nodes {
        node.until_listening().await;
    }
    let early = async {
        let saved = cluster.nodes[0].ask("baseline_save", json!([])).await;
        assert_eq!(saved, json!(["main", "111", "222", "333"]));
    };
    let once_ready = async {
        let node = &cluster.nodes[1];
        assert!(eventually(async || http(node, "/readyz", "", "").await.0 == 200).await);
        let chains = node.ask("chain_list", json!([])).await;
        assert_eq!(chains.as_array().unwrap().len(), 3, "{chains}");
    };
    tokio::join!(early, once_ready);
}

#[tokio::test]
async fn a_member_is_ready_once_a_creation_has_failed_and_asks_clients_to_retry() {
    // This network accepts connections, and never responds.
    let port = free_ports(1);
    let network = TcpListener::bind(("127.0.0.1", port)).await.unwrap();
    let cluster = Cluster::planned(&Options {
        nodes: 1,
        cluster: "write_timeout_ms = 1000",
        ..Options::default()
    });
    cluster.extend_config(&format!(
        "[networks]\nslow = 'http://127.0.0.1:{port}'\n[chains.staging]\nfork.network = 'slow'\n"
    ));
    let cluster = cluster.started().await;
    let node = &cluster.nodes[0];

    let refused = at(node.rpc, "/")
        .await
        .call("baseline_get", json!([]))
        .await;
    let Err(CallError::Refused {
        code,
        message,
        data,
    }) = refused
    else {
        panic!("{refused:?}");
    };
    assert_eq!((code, &data["mayHappen"]), (-32005, &json!(false)));
    assert!(message.contains("`staging` is being created"), "{message}");
    let unready = (503, "the chain `staging` is being created\n".to_owned());
    assert_eq!(http(node, "/readyz", "", "").await, unready);

    drop(network);
    assert!(eventually(async || http(node, "/readyz", "", "").await.0 == 200).await);
}
