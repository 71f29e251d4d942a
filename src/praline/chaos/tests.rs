#![allow(clippy::unwrap_used)]
use super::*;
use crate::Cluster;
use jsonrpsee::{core::client::ClientT as _, http_client::HttpClient, rpc_params};
use serde_json::{Value, json};

/// A constructor that logs.
const LOGGER: &str = "0x5f5fa0";

#[tokio::test]
async fn every_option_is_one_that_the_node_knows() {
    let cluster = Cluster::builder()
        .nodes(1)
        .set("mining.slots_in_an_epoch", 2)
        .spawn()
        .await
        .unwrap();
    let options = Options {
        name: Some("all".to_owned()),
        branch: None,
        profile: Some(Profile::FreeTier),
        seed: Some(u64::MAX),
        dialect: Some(Dialect::Infura),
        methods: Some(vec!["eth_call".to_owned()]),
        backends: Some(vec![0, 1]),
        errors: Some(0.5),
        latency: Some(Latency {
            ms: Some(1),
            jitter: Some(1),
        }),
        rate_limit: Some(RateLimit {
            per_second: Some(1),
        }),
        batch: Some(Batch { max: Some(1) }),
        logs: Some(Logs {
            max_range: Some(1),
            max_results: Some(1),
            past_head: Some(PastHead::Empty),
        }),
        socket: Some(Socket {
            mute: Some(0.5),
            close: Some(0.5),
        }),
        send: Some(Sending {
            lose: Some(0.5),
            delay_blocks: Some(1),
            fail_after_accept: Some(0.5),
        }),
        reorg: Some(Reorg {
            rate: Some(0.5),
            depth: Some(1),
        }),
    };
    let node = cluster.node(0).client();
    let made = node.chaos_create(&options).await.unwrap();
    assert_eq!(
        made.url,
        format!("{}/chaos/all", cluster.node(0).http_url())
    );
    assert_eq!(made.seed, u64::MAX);
    assert_eq!(node.chaos_list().await.unwrap(), [made]);
    assert!(node.chaos_delete("all").await.unwrap());
    let made = node.chaos_create_with_ttl(&options.with_ttl(90)).await;
    assert_eq!(
        made.map(|made| (made.seed, made.ttl)).unwrap(),
        (u64::MAX, 90)
    );
}

#[tokio::test]
async fn a_log_that_a_reorg_has_moved_is_missing_and_removed() {
    let cluster = Cluster::builder().nodes(1).spawn().await.unwrap();
    let node = cluster.node(0).client();
    let lag = FinalityChange {
        slots_in_an_epoch: Some(2),
        halted: None,
    };
    assert_eq!(
        node.chaos_set_finality(&lag)
            .await
            .unwrap()
            .slots_in_an_epoch,
        2
    );
    let faulty = node.chaos_create(&Options::default()).await.unwrap();
    let app = HttpClient::builder().build(&faulty.url).unwrap();
    let transaction = json!({"from": cluster.node(0).accounts()[0].address, "data": LOGGER});
    let _: Value = node
        .request("eth_sendTransaction", rpc_params![transaction])
        .await
        .unwrap();
    let logs: Vec<Log> = app
        .request("eth_getLogs", rpc_params![json!({})])
        .await
        .unwrap();
    let check = Check {
        filter: Some(Filter::new()),
        seen: Some(logs.clone()),
    };
    assert!(
        node.chaos_check(&faulty.name, &check)
            .await
            .unwrap()
            .is_empty()
    );

    let order = Order {
        fault: Fault::Reorg,
        method: None,
    };
    node.chaos_next(&faulty.name, &order).await.unwrap();
    let _: Value = node.request("evm_mine", rpc_params![]).await.unwrap();
    let losses = node.chaos_check(&faulty.name, &check).await.unwrap();
    assert_eq!(losses.missing[0].transaction_hash, logs[0].transaction_hash);
    assert_eq!(losses.removed[0].block_hash, logs[0].block_hash);
    assert_eq!(
        node.chaos_journal(&faulty.name).await.unwrap()[0].fault,
        "reorg"
    );
}
