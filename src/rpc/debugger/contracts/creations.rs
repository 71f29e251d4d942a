//! Finds the creation of a contract, whose init code tells contracts with the same code apart.

use crate::{
    context::{host::Host, old_states::creations},
    debugger::traces::{Deadline, find_transaction, with_block},
    protocol::{error::RpcError, limits::Limits},
};
use alloy::{
    consensus::Transaction as _,
    eips::BlockId,
    primitives::{Address, B256, Bytes},
};
use parking_lot::Mutex;
use praline_chain::{
    block::BlockRecord,
    evm::trace::{TraceLimits, paths},
    view::View,
};
use std::{collections::HashMap, sync::Arc};

/// The memory for creations that were found, and that of one without its init code, bytes.
const KEPT_BYTES_MAX: usize = 16 << 20;
const CREATION_BYTES: usize = 256;

/// The creation of a contract by a transaction.
#[derive(Debug)]
pub(crate) struct Creation {
    pub(crate) block: u64,
    block_hash: B256,
    pub(crate) timestamp: u64,
    pub(crate) transaction: B256,
    pub(crate) index: usize,
    pub(crate) sender: Address,
    /// The contract that has created it, unless the transaction has.
    pub(crate) factory: Option<Address>,
    /// The init code with its arguments, unless the transaction cannot be executed again.
    pub(crate) code: Option<Bytes>,
}

/// The creations that were found on any of a node's chains.
#[derive(Debug)]
pub(crate) struct Creations {
    host: Arc<dyn Host>,
    limits: Limits,
    /// The last one at each address, and the bytes that were added since the map was empty.
    kept: Mutex<(HashMap<Address, Arc<Creation>>, usize)>,
}

impl Creations {
    pub(crate) fn new(host: &Arc<dyn Host>, limits: &Limits) -> Self {
        Self {
            host: Arc::clone(host),
            limits: limits.clone(),
            kept: Mutex::default(),
        }
    }

    /// Returns the creation of a contract, unless a cheat has made it, or its block is absent. This blocks.
    pub(crate) fn of(&self, view: &View, address: Address) -> Option<Arc<Creation>> {
        let known = self.kept.lock().0.get(&address).cloned();
        // After a revert, or on a branch, another contract may have this address.
        let is_here = |known: &Arc<Creation>| {
            let block = view.block(BlockId::from(known.block)).ok().flatten();
            block.is_some_and(|block| block.hash == known.block_hash)
        };
        known.filter(is_here).or_else(|| {
            let found = Arc::new(self.search(view, address).ok()??);
            let mut kept = self.kept.lock();
            kept.1 += CREATION_BYTES + found.code.as_ref().map_or(0, |code| code.len());
            if kept.1 > KEPT_BYTES_MAX {
                *kept = Default::default();
            }
            kept.0.insert(address, Arc::clone(&found));
            Some(found)
        })
    }

    fn search(&self, view: &View, address: Address) -> Result<Option<Creation>, RpcError> {
        let stopwatch = Deadline::new(
            Arc::clone(&self.host),
            &self.limits,
            None,
            view.cancel_flag().clone(),
        );
        let limits = TraceLimits {
            bytes: self.limits.response_bytes,
            stopwatch: &stopwatch,
            memory: None,
        };
        let Some((_, created)) = creations(view, [address], limits)?.remove(&address) else {
            return Ok(None);
        };
        let (block, index) = find_transaction(view, created.hash, limits)?;
        let transaction = &block.transactions[index];
        let is_direct = block.receipts[index].contract_address == Some(address);
        Ok(Some(Creation {
            block: block.header.number,
            block_hash: block.hash,
            timestamp: block.header.timestamp,
            transaction: created.hash,
            index,
            sender: transaction.sender,
            factory: (!is_direct).then_some(created.creator),
            code: if is_direct {
                Some(transaction.envelope.input().clone())
            } else {
                inner_code(view, (&block, index), address, limits)
            },
        }))
    }
}

/// Returns the init code with which a contract has created another one in a transaction.
fn inner_code(
    view: &View,
    (block, index): (&BlockRecord, usize),
    address: Address,
    limits: TraceLimits<'_>,
) -> Option<Bytes> {
    let frames = with_block(view, block, |block| {
        Ok(paths::of_transaction(block, index, limits)?)
    });
    let created = frames
        .ok()?
        .into_iter()
        .rfind(|frame| frame.created == Some(address));
    Some(created?.code)
}
