//! Runs two indexers, to show that the faults distinguish a buggy app from a correct one.

use super::{Url, log, range, with_logs};
use futures::{FutureExt as _, StreamExt as _, stream};
use serde_json::{Value, json};

/// The blocks with a log in each run.
const BLOCKS: u64 = 12;

fn number(quantity: &Value) -> u64 {
    u64::from_str_radix(&quantity.as_str().unwrap()[2..], 16).unwrap()
}

/// Fetches the head, then the logs up to it. It retries failures, but trusts every response.
struct Naive<'a> {
    url: Url<'a>,
    next: u64,
}

impl Naive<'_> {
    async fn poll(&mut self) -> Result<(), Value> {
        let head = number(&self.url.ask("eth_blockNumber", json!([])).await?);
        if head >= self.next {
            self.url.ask("eth_getLogs", range(self.next, head)).await?;
            self.next = head + 1;
        }
        Ok(())
    }
}

/// Follows parent hashes, and fetches logs by block hash, so a backend without the block must return an error.
struct Careful<'a> {
    url: Url<'a>,
    /// The hash and the logs of each block.
    blocks: Vec<(Value, Vec<Value>)>,
}

impl Careful<'_> {
    async fn poll(&mut self) -> Result<(), Value> {
        loop {
            let next = json!([format!("{:#x}", self.blocks.len()), false]);
            let block = self.url.ask("eth_getBlockByNumber", next).await?;
            if block.is_null() {
                return Ok(());
            }
            if self
                .blocks
                .last()
                .is_some_and(|last| last.0 != block["parentHash"])
            {
                self.blocks.pop();
                continue;
            }
            let logs = self
                .url
                .ask("eth_getLogs", json!([{"blockHash": block["hash"]}]))
                .await?;
            self.blocks
                .push((block["hash"].clone(), serde_json::from_value(logs).unwrap()));
        }
    }
}

/// Returns for each seed how many logs the naive indexer has missed.
async fn missed_by_naive(faults: Value, seeds: u64) -> Vec<usize> {
    let servers = with_logs(0).await;
    let mut indexers = Vec::new();
    for seed in 0..seeds {
        let url = Url::new(&servers, json!({"seed": seed})).await;
        url.steer("chaos_set", faults.clone()).await;
        indexers.push(Naive { url, next: 0 });
    }
    for _ in 0..BLOCKS {
        log(&servers).await;
        for indexer in &mut indexers {
            let _ = indexer.poll().await;
        }
    }
    let mut missed = Vec::new();
    for mut indexer in indexers {
        while indexer.next <= BLOCKS + 1 {
            let _ = indexer.poll().await;
        }
        missed.push(indexer.url.losses(json!({})).await[0]);
    }
    missed
}

#[tokio::test(flavor = "multi_thread")]
async fn the_naive_indexer_is_caught_within_ten_seeds() {
    let missed = missed_by_naive(json!({"profile": "load-balanced"}), 10).await;
    assert!(missed.iter().any(|logs| *logs > 0), "{missed:?}");
    // With errors alone, it misses no logs.
    assert_eq!(missed_by_naive(json!({"errors": 0.3}), 3).await, [0; 3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_careful_indexer_passes_two_hundred_seeds_with_reorgs() {
    let servers = with_logs(0).await;
    servers
        .call(1, "chaos_setFinality", json!([{"slotsInAnEpoch": 2}]))
        .await;
    let reorgs = Url::new(
        &servers,
        json!({"seed": 1, "reorg": {"rate": 0.4, "depth": 3}}),
    )
    .await;
    let mut indexers = Vec::new();
    for seed in 0..200 {
        let url = Url::new(&servers, json!({"profile": "hostile", "seed": seed})).await;
        let blocks = Vec::new();
        indexers.push(Careful { url, blocks });
    }
    for _ in 0..BLOCKS {
        log(&servers).await;
        reorgs.journal().await;
        let polls = stream::iter(&mut indexers);
        polls
            .for_each_concurrent(16, |indexer| indexer.poll().map(drop))
            .await;
    }
    let faults = reorgs.faults().await;
    assert!(
        faults.len() >= 2 && faults.iter().all(|fault| fault == "reorg"),
        "{faults:?}"
    );
    reorgs.steer("chaos_delete", Value::Null).await;
    // A reorg shows in the parent of the next block.
    servers.call(1, "evm_mine", json!([])).await;
    let seeds = stream::iter(indexers).enumerate();
    let finished = seeds.for_each_concurrent(16, |(seed, mut indexer)| async move {
        while indexer.blocks.len() as u64 <= BLOCKS + 2 {
            let _ = indexer.poll().await;
        }
        let seen: Vec<_> = indexer.blocks.iter().flat_map(|block| &block.1).collect();
        assert_eq!(seen.len() as u64, BLOCKS, "seed {seed}");
        assert_eq!(
            indexer.url.losses(json!({"seen": seen})).await,
            [0; 3],
            "seed {seed}"
        );
    });
    finished.await;
}
