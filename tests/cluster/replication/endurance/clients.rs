//! Runs writers and readers at every node, and checks each read.
//!
//! Each writer pays unique values to an address of its own. So the balance of the address has bounds: at least the
//! acknowledged payments, at most the attempted ones. After a write with an unknown outcome the writer uses a new
//! address, because the old balance may still change.

use super::{RESPONSE_LIMIT, Random};
use crate::harness::{CallError, Cluster, Connection, quantity};
use alloy::primitives::B256;
use serde_json::{Value, json};
use std::{
    collections::HashMap,
    net::SocketAddr,
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::{task::JoinSet, time::timeout};

const WRITERS_PER_NODE: usize = 3;
const READERS_PER_NODE: usize = 8;
/// The pauses between two payments of a writer: around a fault, and otherwise.
const WRITE_PAUSES: [Duration; 2] = [Duration::from_millis(10), Duration::from_millis(100)];
/// The pause between two reads of a reader.
const READ_PAUSE: Duration = Duration::from_millis(20);
/// One in this many payments is sent by a client that disconnects before the response.
const ONE_LEAVES_OF: u64 = 40;
/// The first recipient address.
pub(super) const FIRST_ADDRESS: u128 = 0xe4d0_0000_0000_0000;

/// A recipient with the bounds of its balance.
#[derive(Debug)]
struct Register {
    address: String,
    /// The lowest possible balance: the acknowledged payments, or the highest balance ever read.
    floor: AtomicU64,
    /// The highest possible balance: all attempted payments.
    ceiling: AtomicU64,
}

/// The responses to all clients.
#[derive(Debug, Default)]
pub(super) struct Tally {
    /// The hashes of the acknowledged payments, by value.
    pub(super) acknowledged: HashMap<u64, B256>,
    /// The time of each acknowledgement, in order.
    pub(super) times: Vec<Instant>,
    /// Payments that were reported as failed.
    pub(super) denied: Vec<u64>,
    /// The number of successful reads.
    pub(super) reads: u64,
    /// The number of errors that the cluster has no leader.
    pub(super) unavailable: u64,
    /// Reads outside of the bounds: stale ones, and ones with unknown payments.
    pub(super) stale: Vec<String>,
    /// All other errors, and requests without a response.
    pub(super) unexpected: Vec<String>,
}

struct Shared {
    stop: AtomicBool,
    hurry: AtomicBool,
    next_value: AtomicU64,
    next_register: AtomicU64,
    /// The current recipient of each writer.
    registers: Vec<Mutex<Arc<Register>>>,
    tally: Mutex<Tally>,
}

/// All running clients.
pub(super) struct Clients {
    tasks: JoinSet<()>,
    shared: Arc<Shared>,
}

/// The outcome of a call.
enum CallResult {
    Done(Value),
    /// The cluster has no leader; whether the write may still happen.
    Unavailable {
        may_happen: bool,
    },
    /// The node is unreachable, and nothing was sent.
    Away,
    /// The connection ended, or the client left.
    Open,
    Unexpected(String),
}

/// A connection to a node, reopened after a failure.
struct Client {
    node: SocketAddr,
    connection: Option<Connection>,
}

impl Client {
    fn new(node: SocketAddr) -> Self {
        Self {
            node,
            connection: None,
        }
    }

    async fn call(
        &mut self,
        method: &str,
        params: Value,
        leaves_after: Option<Duration>,
    ) -> CallResult {
        if self.connection.is_none() {
            let opened = timeout(RESPONSE_LIMIT, Connection::open(self.node)).await;
            self.connection = opened.ok().and_then(Result::ok);
        }
        let Some(connection) = &mut self.connection else {
            return CallResult::Away;
        };
        let limit = leaves_after.unwrap_or(RESPONSE_LIMIT);
        match timeout(limit, connection.call(method, params)).await {
            Ok(Ok(value)) => CallResult::Done(value),
            Ok(Err(CallError::Refused {
                code: -32005 | -32002,
                data,
                ..
            })) => CallResult::Unavailable {
                may_happen: data["mayHappen"] != false,
            },
            Ok(Err(CallError::Connection(_))) => {
                self.connection = None;
                CallResult::Open
            }
            Ok(Err(error)) => CallResult::Unexpected(format!("{method}: {error}")),
            Err(_) => {
                self.connection = None;
                match leaves_after {
                    Some(_) => CallResult::Open,
                    None => CallResult::Unexpected(format!("{method}: no response in {limit:?}")),
                }
            }
        }
    }
}

impl Shared {
    fn tally(&self) -> MutexGuard<'_, Tally> {
        self.tally.lock().unwrap()
    }

    fn new_register(next: &AtomicU64) -> Arc<Register> {
        let number = u128::from(next.fetch_add(1, Ordering::Relaxed));
        Arc::new(Register {
            address: format!("{:#042x}", FIRST_ADDRESS + number),
            floor: AtomicU64::new(0),
            ceiling: AtomicU64::new(0),
        })
    }

    async fn write(self: Arc<Self>, writer: usize, node: SocketAddr, from: Value) {
        let mut client = Client::new(node);
        let mut random = Random(writer as u64);
        let mut acknowledged = 0;
        while !self.stop.load(Ordering::Relaxed) {
            let register = Arc::clone(&self.registers[writer].lock().unwrap());
            let value = self.next_value.fetch_add(1, Ordering::Relaxed);
            register.ceiling.fetch_add(value, Ordering::SeqCst);
            let payment = json!([{"from": from, "to": register.address, "value": format!("{value:#x}"), "gas": "0x5208"}]);
            let leaves = random.below(ONE_LEAVES_OF) == 0;
            let leaves_after = leaves.then(|| random.millis(0, 15));
            let response = client
                .call("eth_sendTransaction", payment, leaves_after)
                .await;
            let is_open = match response {
                CallResult::Done(hash) => {
                    acknowledged += value;
                    register.floor.fetch_max(acknowledged, Ordering::SeqCst);
                    let mut tally = self.tally();
                    let hash = hash.as_str().and_then(|hash| hash.parse().ok());
                    tally.acknowledged.insert(value, hash.unwrap_or_default());
                    tally.times.push(Instant::now());
                    false
                }
                CallResult::Unavailable { may_happen } => {
                    let mut tally = self.tally();
                    tally.unavailable += 1;
                    tally.denied.extend((!may_happen).then_some(value));
                    true
                }
                CallResult::Away => false,
                CallResult::Open => true,
                CallResult::Unexpected(error) => {
                    self.tally().unexpected.push(error);
                    true
                }
            };
            if is_open {
                acknowledged = 0;
                *self.registers[writer].lock().unwrap() = Self::new_register(&self.next_register);
            }
            let is_hurried = self.hurry.load(Ordering::Relaxed);
            tokio::time::sleep(WRITE_PAUSES[usize::from(!is_hurried)]).await;
        }
    }

    async fn read(self: Arc<Self>, reader: usize, node: SocketAddr) {
        let mut client = Client::new(node);
        let mut random = Random(!(reader as u64));
        while !self.stop.load(Ordering::Relaxed) {
            let writer = random.below(self.registers.len() as u64) as usize;
            let register = Arc::clone(&self.registers[writer].lock().unwrap());
            let floor = register.floor.load(Ordering::SeqCst);
            let asked = json!([register.address, "latest"]);
            match client.call("eth_getBalance", asked, None).await {
                CallResult::Done(balance) => {
                    let balance = quantity(&balance) as u64;
                    let ceiling = register.ceiling.load(Ordering::SeqCst);
                    register.floor.fetch_max(balance, Ordering::SeqCst);
                    let mut tally = self.tally();
                    tally.reads += 1;
                    if !(floor..=ceiling).contains(&balance) {
                        let address = &register.address;
                        tally.stale.push(format!(
                            "{node} gives {address} {balance}, which is not in {floor}..={ceiling}"
                        ));
                    }
                }
                CallResult::Unavailable { .. } => self.tally().unavailable += 1,
                CallResult::Away | CallResult::Open => {}
                CallResult::Unexpected(error) => self.tally().unexpected.push(error),
            }
            tokio::time::sleep(READ_PAUSE).await;
        }
    }
}

impl Clients {
    pub(super) async fn start(cluster: &Cluster) -> Self {
        let accounts = cluster.nodes[0].ask("eth_accounts", json!([])).await;
        let accounts = accounts.as_array().unwrap();
        let writers = cluster.nodes.len() * WRITERS_PER_NODE;
        let next_register = AtomicU64::new(0);
        let registers = (0..writers).map(|_| Mutex::new(Shared::new_register(&next_register)));
        let shared = Arc::new(Shared {
            stop: AtomicBool::new(false),
            hurry: AtomicBool::new(false),
            next_value: AtomicU64::new(1),
            registers: registers.collect(),
            next_register,
            tally: Mutex::default(),
        });
        let mut tasks = JoinSet::new();
        for (place, node) in cluster.nodes.iter().enumerate() {
            for number in 0..WRITERS_PER_NODE {
                let writer = place * WRITERS_PER_NODE + number;
                let from = accounts[writer % accounts.len()].clone();
                tasks.spawn(Arc::clone(&shared).write(writer, node.rpc, from));
            }
            for number in 0..READERS_PER_NODE {
                let reader = place * READERS_PER_NODE + number;
                tasks.spawn(Arc::clone(&shared).read(reader, node.rpc));
            }
        }
        Self { tasks, shared }
    }

    /// Whether writers use the short pause.
    pub(super) fn hurry(&self, hurry: bool) {
        self.shared.hurry.store(hurry, Ordering::Relaxed);
    }

    /// Returns the counts so far.
    pub(super) fn counts(&self) -> String {
        let tally = self.shared.tally();
        format!(
            "{} writes acknowledged, {} reads, {} stale, {} unavailable, {} unexpected",
            tally.acknowledged.len(),
            tally.reads,
            tally.stale.len(),
            tally.unavailable,
            tally.unexpected.len()
        )
    }

    /// Stops all clients after their last response.
    pub(super) async fn finish(mut self) -> Tally {
        self.shared.stop.store(true, Ordering::Relaxed);
        while let Some(task) = self.tasks.join_next().await {
            task.unwrap();
        }
        std::mem::take(&mut *self.shared.tally())
    }
}
