//! Reads the growing chain block by block, and records its payments.

use super::clients::FIRST_ADDRESS;
use crate::harness::{Cluster, Connection, quantity};
use alloy::primitives::B256;
use serde_json::{Value, json};
use std::{
    collections::HashMap,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};
use tokio::{task::JoinHandle, time::timeout};

/// The time limit of a call, after which the next node is tried.
const PATIENCE: Duration = Duration::from_secs(5);
/// The pause if there is no new block, or no node responds.
const PAUSE: Duration = Duration::from_millis(50);

/// The payments in the chain, and its violations.
#[derive(Debug, Default)]
pub(super) struct Audit {
    /// The next block to read.
    next: u64,
    /// The hashes of the payments, by value.
    found: HashMap<u64, B256>,
    nonces: HashMap<String, u64>,
    /// Payments that the chain has twice.
    pub(super) doubled: Vec<String>,
    /// Violations: a block that only some nodes have, or a gap in the nonces.
    pub(super) wrong: Vec<String>,
}

/// A running audit.
pub(super) struct Running {
    /// The second flag lets it read up to the head before it ends.
    orders: Arc<(AtomicBool, AtomicBool)>,
    task: JoinHandle<Audit>,
}

impl Running {
    /// Reads the rest of the chain after the last write.
    pub(super) async fn finish(self) -> Audit {
        self.orders.1.store(true, Ordering::SeqCst);
        self.stop().await
    }

    /// Stops without reading the rest.
    pub(super) async fn stop(self) -> Audit {
        self.orders.0.store(true, Ordering::SeqCst);
        self.task.await.unwrap()
    }
}

impl Audit {
    pub(super) fn start(cluster: &Cluster) -> Running {
        let nodes: Vec<SocketAddr> = cluster.nodes.iter().map(|node| node.rpc).collect();
        let orders = Arc::new((AtomicBool::new(false), AtomicBool::new(false)));
        let task = tokio::spawn(Self::default().follow(nodes, Arc::clone(&orders)));
        Running { orders, task }
    }

    async fn follow(
        mut self,
        nodes: Vec<SocketAddr>,
        orders: Arc<(AtomicBool, AtomicBool)>,
    ) -> Self {
        let mut turn = 0;
        loop {
            let (ends, reads_all) = (
                orders.0.load(Ordering::SeqCst),
                orders.1.load(Ordering::SeqCst),
            );
            if ends && !reads_all {
                return self;
            }
            turn += 1;
            // Nodes that do not respond are skipped.
            let is_read = self.catch_up(nodes[turn % nodes.len()]).await.is_some();
            if ends && is_read {
                return self;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Reads up to the node's head; `None` when the node does not respond.
    async fn catch_up(&mut self, node: SocketAddr) -> Option<()> {
        let mut connection = timeout(PATIENCE, Connection::open(node)).await.ok()?.ok()?;
        let head = ask(&mut connection, "eth_blockNumber", json!([])).await?;
        let head = quantity(&head) as u64;
        while self.next <= head {
            let number = self.next;
            let asked = json!([format!("{number:#x}"), true]);
            let block = ask(&mut connection, "eth_getBlockByNumber", asked).await?;
            if block.is_null() {
                let problem = format!("{node} is at {head} and has no block {number}");
                self.wrong.push(problem);
            }
            self.block(&block);
            self.next += 1;
        }
        Some(())
    }

    fn block(&mut self, block: &Value) {
        for transaction in block["transactions"].as_array().into_iter().flatten() {
            let to = transaction["to"].as_str().unwrap_or("0x0");
            let address = u128::from_str_radix(&to[to.len().saturating_sub(32)..], 16);
            if address.is_ok_and(|address| address < FIRST_ADDRESS) {
                continue;
            }
            let value = quantity(&transaction["value"]) as u64;
            let hash = transaction["hash"].as_str().unwrap().parse().unwrap();
            if self.found.insert(value, hash).is_some() {
                let problem = format!("payment {value}, again in block {}", block["number"]);
                self.doubled.push(problem);
            }
            let from = transaction["from"].as_str().unwrap_or_default().to_owned();
            let nonce = quantity(&transaction["nonce"]) as u64;
            let due = self.nonces.entry(from).or_default();
            if *due != nonce {
                let problem = format!("nonce {nonce} where {due} is due, payment {value}");
                self.wrong.push(problem);
            }
            *due = nonce + 1;
        }
    }

    /// Returns the number of read blocks.
    pub(super) fn blocks(&self) -> u64 {
        self.next
    }

    /// Returns the acknowledged payments that the chain does not have under their hash.
    pub(super) fn lost(&self, acknowledged: &HashMap<u64, B256>) -> Vec<String> {
        let lost = acknowledged
            .iter()
            .filter(|(value, hash)| self.found.get(value) != Some(hash));
        lost.map(|(value, hash)| format!("payment {value}, {hash}"))
            .collect()
    }

    /// Returns the payments in the chain that were reported as failed.
    pub(super) fn done_all_the_same(&self, denied: &[u64]) -> Vec<String> {
        let done = denied.iter().filter(|value| self.found.contains_key(value));
        done.map(|value| format!("payment {value}")).collect()
    }
}

async fn ask(connection: &mut Connection, method: &str, params: Value) -> Option<Value> {
    timeout(PATIENCE, connection.call(method, params))
        .await
        .ok()?
        .ok()
}
