//! Serves clients that remember an earlier chain. With `--keep-wallets`, the chain continues above
//! the highest block number that they may have seen: at once after a start or a reset, and after a
//! revert as soon as a client asks for a lost block. Without the flag, the terminal recommends it.
//! Gaps of nonces are closed by the leader's producer.

mod heights;
mod memory;

pub use memory::ClientMemory;

use super::{Context, filters::FilterKind};
use crate::{
    debugger::printer::CAN_PRINT,
    protocol::error::{Cause, RpcError},
};
use heights::{Heights, Highest};
use praline_chain::{
    Chain,
    command::{Command, Conditions, Rule, Write},
};
use praline_replica::api::{Backend, ReadError, WriteError};
use serde_json::Value;
use std::{
    sync::{
        Arc, Once, OnceLock,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

/// The size of the parameters that are searched for a block number, in bytes.
const PARAMS_MAX: usize = 64 << 10;
/// The time for which a read waits for the blocks of a reset, whose node may have stopped, and the
/// pause between two looks.
const RESET_WAIT: Duration = Duration::from_secs(2);
const RESET_CHECK: Duration = Duration::from_millis(5);

#[derive(Debug, Default)]
pub(crate) struct Wallets {
    memory: OnceLock<Arc<ClientMemory>>,
    heights: OnceLock<Arc<Heights>>,
    /// The version at which a read last waited in vain. A member that is cut off stays there, and
    /// its local reads should not all wait again.
    stalled_version: AtomicU64,
    /// Once a client has created a filter here, an unknown one may merely have been removed.
    has_had_filter: AtomicBool,
}

impl Context {
    fn is_main_chain(&self) -> bool {
        self.branch.is_none() && self.named.is_none()
    }

    pub(crate) fn keeps_wallets(&self) -> bool {
        self.is_main_chain() && self.backend.keeps_wallets()
    }

    pub(crate) fn client_memory(&self) -> Option<&ClientMemory> {
        let memory = self.node.wallets.memory.get();
        memory
            .filter(|_| CAN_PRINT && self.is_main_chain())
            .map(|memory| &**memory)
    }

    /// Begins to remember the block numbers, in files if this node has a [`ClientMemory`].
    #[cfg_attr(
        not(feature = "server"),
        expect(dead_code, reason = "the flag does not apply to a tab")
    )]
    pub(crate) fn remember_heights(&self) {
        if !self.keeps_wallets() {
            return;
        }
        let stored = || self.client_memory().map(ClientMemory::heights);
        let heights = &self.node.wallets.heights;
        let heights = Arc::clone(heights.get_or_init(|| stored().unwrap_or_default()));
        heights.settle(&self.backend.local());
        let backend = Arc::downgrade(&self.backend);
        let note_head = move || {
            if let Some(backend) = backend.upgrade() {
                heights.note_head(&backend.local());
            }
        };
        note_head();
        self.backend.after_each_event(Box::new(note_head));
    }

    /// Returns the highest block numbers that clients may have seen, if this chain keeps wallets.
    pub(crate) fn highest_blocks(&self) -> Option<Highest> {
        let heights = self.node.wallets.heights.get()?;
        self.is_main_chain().then(|| {
            heights.note_head(&self.backend.local());
            heights.highest()
        })
    }

    /// Returns whether clients may have seen a higher block than this node has.
    pub(crate) fn has_lost_height(&self) -> bool {
        self.highest_blocks().is_some_and(|highest| {
            let chain = self.backend.local();
            highest.for_chain(&chain) > Some(chain.head().header.number)
        })
    }

    /// Returns whether a chain lies between a reset and the blocks that `--keep-wallets` adds to
    /// it.
    pub(super) fn is_amid_reset(&self, chain: &Chain) -> bool {
        let wallets = &self.node.wallets;
        wallets.heights.get().is_some_and(|heights| {
            self.is_main_chain()
                && heights.is_amid_reset(chain)
                && chain.version() != wallets.stalled_version.load(Relaxed)
        })
    }

    /// Reads the chain once a reset has mined its blocks, so that no client sees the number fall.
    pub(super) async fn chain_after_reset(&self) -> Result<Arc<Chain>, ReadError> {
        let host = &self.node.host;
        let end = host.uptime() + RESET_WAIT;
        loop {
            host.sleep(RESET_CHECK).await;
            let chain = self.backend.read().await?;
            let wallets = &self.node.wallets;
            if let Some(heights) = wallets.heights.get()
                && host.uptime() >= end
            {
                heights.settle(&chain);
                wallets.stalled_version.store(chain.version(), Relaxed);
            }
            if !self.is_amid_reset(&chain) {
                return Ok(chain);
            }
        }
    }

    /// Mines above the highest block if one of these numbers lies between it and the head. If that
    /// fails, the request that has named the block gets its usual answer.
    pub(crate) async fn restore_height(&self, numbers: &[u64]) {
        let Some(highest) = self.highest_blocks() else {
            return;
        };
        let lost_in = |chain: &Chain| {
            let top = highest.for_chain(chain)?;
            let lost = chain.head().header.number.saturating_add(1)..=top;
            Some((*numbers.iter().find(|it| lost.contains(it))?, top))
        };
        // This node may only be behind the leader.
        if lost_in(&self.backend.local()).is_some()
            && let Ok(chain) = self.backend.read().await
            && let Some((asked, top)) = lost_in(&chain)
            && let Ok(true) = mine_above(&*self.backend, top).await
        {
            tracing::warn!(
                "mined up to block {}, because a wallet asks for block {asked}, which a revert or \
                 a rollback has removed (`--keep-wallets`)",
                top + 1
            );
        }
    }

    pub(crate) fn note_new_filter(&self, id: &str, kind: FilterKind) {
        self.node.wallets.has_had_filter.store(true, Relaxed);
        if let Some(memory) = self.client_memory() {
            memory.add_filter(id, kind);
        }
    }

    /// Recommends `--keep-wallets` if an error shows that its client knows an earlier chain.
    pub(crate) fn recognize_earlier_client(&self, method: &str, params: &str, error: &RpcError) {
        let lacks_block = method == "eth_getLogs"
            || matches!(
                error.cause(),
                Some(Cause::UnknownHeader | Cause::BeyondHead { .. })
            );
        if lacks_block && let Some(number) = named_block(method, params) {
            let head = self.backend.local().head().header.number;
            if number > head.saturating_add(1) {
                self.recommend_keeping_wallets(&format!(
                    "asks for block {number}, but the newest one is {head}"
                ));
            }
        } else if error.cause() == Some(&Cause::UnknownFilter)
            && !self.node.wallets.has_had_filter.load(Relaxed)
        {
            self.recommend_keeping_wallets("polls a filter that this chain does not have");
        }
    }

    pub(crate) fn recommend_keeping_wallets(&self, symptom: &str) {
        // The members of one process share a terminal.
        static SAID: Once = Once::new();
        if self.is_main_chain() && !self.keeps_wallets() {
            SAID.call_once(|| {
                tracing::warn!(
                    "a client {symptom}, so it may remember an earlier chain; reload the page and \
                     reset the wallet, and start Praline with `--keep-wallets` to avoid this"
                );
            });
        }
    }
}

/// Reads the parameters of a request, unless they are too large to search for a block number.
pub(crate) fn parse_params(params: &str) -> Option<Value> {
    if params.len() > PARAMS_MAX {
        return None;
    }
    serde_json::from_str(params).ok()
}

/// Returns the block that a request names by its number.
fn named_block(method: &str, params: &str) -> Option<u64> {
    let params = parse_params(params)?;
    let block = match method {
        "eth_getLogs" => &params[0]["fromBlock"],
        "eth_getStorageAt" | "eth_getProof" => &params[2],
        _ => &params[1],
    };
    u64::from_str_radix(block.as_str()?.strip_prefix("0x")?, 16).ok()
}

/// Brings a chain that has replaced another one above the blocks that clients may have seen.
pub(crate) async fn continue_above(
    backend: &dyn Backend,
    highest: &Highest,
) -> Result<(), WriteError> {
    if let Some(number) = highest.for_chain(&backend.local()) {
        mine_above(backend, number).await?;
    }

    let chain = backend.local();
    let head = chain.head().header.number;
    if chain.fork().is_some()
        && let Some(other) = highest.of_all().filter(|other| *other > head)
    {
        tracing::warn!(
            "this fork stays at its network's block {head}, but wallets may remember block {other} \
             of another chain; reset the wallet, or give each network its own `--chain-id`"
        );
    }
    Ok(())
}

/// Mines until the head is above `number`, and returns whether that was necessary. The blocks share
/// a second, so the clock stays.
async fn mine_above(backend: &dyn Backend, number: u64) -> Result<bool, WriteError> {
    let read_head = async || match backend.read().await {
        Ok(chain) => Ok(chain.head().header.number),
        Err(ReadError::Unavailable(unavailable)) => Err(WriteError::Unavailable(unavailable)),
    };
    let mut head = read_head().await?;
    while head <= number {
        // The count is right only for this head, so the leader refuses it for any other.
        let conditions = Conditions {
            block_number: (Some(head), Some(head)),
            ..Conditions::default()
        };
        let range = Command::from(Write::MineRange {
            count: number - head + 1,
            interval_seconds: Some(0),
            timestamp: None,
        });
        let command = range.with_rules(vec![Rule::OnlyIf(Box::new(conditions))]);
        let written = backend.submit(command, None).await;
        let Err(error) = written else {
            return Ok(true);
        };
        let newer = read_head().await?;
        if newer == head {
            return Err(error);
        }
        head = newer;
    }
    Ok(false)
}
