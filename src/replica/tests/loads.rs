//! The load of a dump at a start.

use super::cluster;
use crate::api::{Backend as _, WriteError};
use praline_chain::{
    command::{Cheat, Write},
    load::{LoadPart, LoadStep},
};
use std::sync::Arc;

/// Several members load the same file at their start, and a client may be faster than all of them.
#[tokio::test]
async fn the_first_part_of_a_dump_is_refused_after_another_request() {
    let cluster = cluster();
    let finish = LoadStep::Finish {
        gas_limit: Some(9_000_000),
        coinbase: None,
    };
    let load = || Write::LoadFirst {
        part: Arc::new(LoadPart {
            steps: vec![finish.clone()],
        }),
        newest: None,
    };
    cluster.node(2).write(load()).await.unwrap();
    let settings = |node: u64| cluster.node(node).local().settings().block_gas_limit;
    assert_eq!(settings(3), 9_000_000);
    let refused = cluster.node(3).write(load()).await.unwrap_err();
    assert!(matches!(refused, WriteError::Rejected(_)), "{refused}");
}

/// A part of the dump may take longer than the mining interval to reach the leader.
#[tokio::test]
async fn a_dump_is_loaded_while_blocks_are_mined_at_intervals() {
    let cluster = cluster();
    let interval = Write::Cheat(Cheat::SetIntervalMining { interval_ms: 5 });
    cluster.node(2).write(interval).await.unwrap();
    let read = cluster.node(2).read().await.unwrap();
    while cluster.node(2).local().version() == read.version() {
        tokio::task::yield_now().await;
    }
    let load = Write::LoadFirst {
        part: Arc::default(),
        newest: read.sessions().newest(),
    };
    cluster.node(2).write(load).await.unwrap();
}
