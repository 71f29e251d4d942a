//! Tests the answers of a member while the other members stand still. The clients' own retries
//! are tested in `tests/clients/gateway/stalls.test.mjs`.

use super::one_url::{http, request};
use crate::harness::{Cluster, Options, eventually, quantity};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

fn signal_others(cluster: &mut Cluster, node: usize, signal: &str) {
    for other in [(node + 1) % 3, (node + 2) % 3] {
        cluster.nodes[other].program().signal(signal);
    }
}

#[tokio::test]
async fn a_write_that_may_still_happen_waits_and_gets_no_answer_that_clients_repeat() {
    const TIMEOUT: Duration = Duration::from_secs(4);
    let mut cluster = Cluster::start(&Options {
        cluster: "write_timeout_ms = 4000\nelection_timeout_min_ms = 1000\nelection_timeout_max_ms = 1500",
        ..Options::default()
    })
    .await;
    let before = quantity(&cluster.agree().await["number"]);
    let follower = cluster.follower().await;
    signal_others(&mut cluster, follower, "STOP");

    let node = &cluster.nodes[follower];
    let mine = request("evm_mine", &json!([]));
    let batch = format!("[{mine},{mine},{}]", request("eth_blockNumber", &json!([])));
    let timed = async |headers, body| {
        let began = Instant::now();
        let (status, body) = http(node, "/", headers, body).await;
        (
            status,
            serde_json::from_str::<Value>(&body).unwrap(),
            began.elapsed(),
        )
    };
    let (single, proxied, batch, keyed) = tokio::join!(
        timed("", &mine),
        timed("X-Forwarded-For: 203.0.113.7\r\n", &mine),
        timed("", &batch),
        timed("Idempotency-Key: a\r\n", &mine),
    );
    for (status, response, waited) in [single, proxied] {
        assert_eq!(response["error"]["data"]["mayHappen"], true, "{response}");
        assert_eq!((status, &response["error"]["code"]), (200, &json!(-32002)));
        assert!(waited >= TIMEOUT, "{waited:?}");
    }
    let errors = batch
        .1
        .as_array()
        .unwrap()
        .iter()
        .map(|call| &call["error"]);
    let errors: Vec<_> = errors
        .map(|error| json!([error["code"], error["data"]["mayHappen"]]))
        .collect();
    assert_eq!(
        json!(errors),
        json!([[-32002, true], [-32002, false], [-32002, false]])
    );
    assert_eq!(keyed.0, 503);

    signal_others(&mut cluster, follower, "CONT");
    // The writes that may still happen would otherwise land while the heads are compared. This one
    // follows them to the leader.
    cluster.nodes[follower]
        .call_until_leader("evm_mine", json!([]))
        .await;
    let mined = quantity(&cluster.agree().await["number"]) - before;
    assert!((1..=5).contains(&mined), "{mined}");
}

#[tokio::test]
async fn a_node_that_knows_it_is_cut_off_sends_no_write() {
    let mut cluster = Cluster::start(&Options {
        cluster: "write_timeout_ms = 2000",
        ..Options::for_elections()
    })
    .await;
    for asks_leader in [true, false] {
        let before = quantity(&cluster.agree().await["number"]);
        let asked = if asks_leader {
            cluster.leader().await
        } else {
            cluster.follower().await
        };
        signal_others(&mut cluster, asked, "STOP");
        let node = &cluster.nodes[asked];
        let is_cut_off = async || http(node, "/readyz", "", "").await.1.contains("no contact");
        assert!(eventually(is_cut_off).await);

        let (_, body) = http(node, "/", "", &request("evm_mine", &json!([]))).await;
        let response: Value = serde_json::from_str(&body).unwrap();
        assert_eq!(response["error"]["data"]["mayHappen"], false, "{response}");

        signal_others(&mut cluster, asked, "CONT");
        let write = json!([true]);
        cluster.nodes[asked]
            .call_until_leader("evm_setAutomine", write)
            .await;
        assert_eq!(quantity(&cluster.agree().await["number"]), before);
    }
}
