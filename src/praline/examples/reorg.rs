//! A reorg test: an indexer must remove the blocks that leave the chain.
//!
//! ```sh
//! cargo run --example reorg
//! ```

#![allow(clippy::print_stdout, missing_docs, unreachable_pub)] // an example prints its steps

#[path = "support.rs"]
mod support;

use serde_json::{Value, json};
use std::collections::BTreeMap;
use support::Praline;

/// The state of the indexer under test: the hash of each block that it has read.
#[derive(Default)]
struct Indexer(BTreeMap<u64, Value>);

impl Indexer {
    /// Reads new blocks, and removes those that have left the chain.
    fn catch_up(&mut self, chain: &Praline) {
        let block = |number: u64| {
            let at = json!([format!("{number:#x}"), false]);
            chain.result(0, "eth_getBlockByNumber", &at)["hash"].clone()
        };
        while let Some((number, hash)) = self.0.pop_last() {
            if block(number) == hash {
                self.0.insert(number, hash);
                break;
            }
        }
        let mut next = self.0.last_key_value().map_or(0, |(number, _)| number + 1);
        loop {
            let hash = block(next);
            if hash.is_null() {
                break;
            }
            self.0.insert(next, hash);
            next += 1;
        }
    }
}

pub fn main() {
    let chain = Praline::start(&["--nodes", "1"]);
    let mut indexer = Indexer::default();
    chain.result(0, "anvil_mine", &json!(["0x5"]));
    indexer.catch_up(&chain);
    let before = indexer.0.clone();
    // The last three blocks are replaced by others.
    chain.result(0, "anvil_reorg", &json!([3, []]));
    indexer.catch_up(&chain);
    assert_eq!(indexer.0.len(), before.len());
    let same = |number: &u64| indexer.0[number] == before[number];
    assert!((0..=2).all(|number| same(&number)), "they stay");
    assert!(!(3..=5).any(|number| same(&number)), "they were replaced");
    println!("The indexer has followed a reorg of 3 blocks.");
}
