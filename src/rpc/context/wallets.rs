//! Serves clients that remember an earlier chain. With `--keep-wallets`, a new chain continues
//! above the old one's block number, and otherwise the terminal recommends that flag. Gaps of
//! nonces are closed by the leader's producer.

mod memory;

pub use memory::ClientMemory;

use super::{Context, filters::FilterKind, report::printer::CAN_PRINT};
use crate::protocol::error::{Cause, RpcError};
use praline_chain::command::Write;
use praline_replica::api::{Backend, WriteError};
use serde_json::Value;
use std::sync::{
    Arc, Once, OnceLock,
    atomic::{AtomicBool, Ordering::Relaxed},
};

/// The size of the parameters that are searched for a block number, in bytes.
const PARAMS_MAX: usize = 64 << 10;

#[derive(Debug, Default)]
pub(crate) struct Wallets {
    memory: OnceLock<Arc<ClientMemory>>,
    /// Once a client has created a filter here, an unknown one may merely have been removed.
    has_had_filter: AtomicBool,
}

impl Context {
    fn is_main_chain(&self) -> bool {
        self.branch.is_none() && self.named.is_none()
    }

    pub(crate) fn keeps_wallets(&self) -> bool {
        self.is_main_chain() && self.backend.local().configured_spec().local().keeps_wallets
    }

    pub(crate) fn client_memory(&self) -> Option<&ClientMemory> {
        let memory = self.node.wallets.memory.get();
        memory
            .filter(|_| CAN_PRINT && self.is_main_chain())
            .map(|memory| &**memory)
    }

    /// Returns the highest block number that a client may have seen.
    pub(crate) fn highest_block(&self) -> u64 {
        let remembered = self.client_memory().and_then(ClientMemory::highest_block);
        remembered
            .unwrap_or(0)
            .max(self.backend.local().head().header.number)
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

/// Returns the block that a request names by its number.
fn named_block(method: &str, params: &str) -> Option<u64> {
    let params: Value =
        serde_json::from_str(Some(params).filter(|_| params.len() <= PARAMS_MAX)?).ok()?;
    let block = match method {
        "eth_getLogs" => &params[0]["fromBlock"],
        "eth_getStorageAt" | "eth_getProof" => &params[2],
        _ => &params[1],
    };
    u64::from_str_radix(block.as_str()?.strip_prefix("0x")?, 16).ok()
}

/// Mines empty blocks until the head is above `number`. They share a second, so the clock stays.
pub(crate) async fn mine_above(backend: &dyn Backend, number: u64) -> Result<(), WriteError> {
    if let Some(distance) = number.checked_sub(backend.local().head().header.number) {
        let count = distance.saturating_add(1);
        backend
            .write(Write::MineRange {
                count,
                interval_seconds: Some(0),
                timestamp: None,
            })
            .await?;
    }
    Ok(())
}
