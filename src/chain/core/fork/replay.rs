//! Executes a prefix of the next upstream block on top of the block from which a chain forks
//! (`--fork-transaction-hash`).
//!
//! *Invariant.* The block has the upstream block's time, beneficiary, randomness and prices, and the roots of this
//! chain.

use crate::{
    BuiltBlock, Chain,
    build::Template,
    evm::{
        environment::ValidationMode,
        execute::{Exclusion, ExecutionError, TransactionSource},
        time_limit::TimeLimit,
    },
    facts::FactKey,
    import::ImportedBlock,
    transaction::SignedTransaction,
};
use alloy::consensus::Header;
use std::sync::Arc;

/// The transactions of a block, in their order. One that reads unknown facts is skipped, so that one run finds all
/// missing facts.
struct Replayed<'a> {
    rest: std::slice::Iter<'a, Arc<SignedTransaction>>,
    missing: Vec<FactKey>,
}

impl TransactionSource for Replayed<'_> {
    fn next(&mut self) -> Option<Arc<SignedTransaction>> {
        self.rest.next().cloned()
    }

    fn refused(
        &mut self,
        transaction: &Arc<SignedTransaction>,
        refusal: Exclusion,
    ) -> Result<(), ExecutionError> {
        let reason = match refusal {
            Exclusion::MissingFacts(keys) => {
                self.missing.extend(keys);
                return Ok(());
            }
            // The transaction may depend on a skipped one.
            _ if !self.missing.is_empty() => return Ok(()),
            Exclusion::Invalid(reason)
            | Exclusion::Unfunded(reason)
            | Exclusion::Exceeds(reason)
            | Exclusion::Late(reason) => reason,
            Exclusion::DoesNotFit => "it exceeds the rest of the block's gas".to_owned(),
            Exclusion::TooSlow => praline_chain_hot::time_limit::TOO_SLOW.to_owned(),
        };
        Err(ExecutionError::InvalidTransaction {
            hash: *transaction.hash(),
            reason,
        })
    }
}

impl Chain {
    /// Returns whether the fork has an upstream block that is not executed yet.
    pub fn lacks_replay(&self) -> bool {
        self.replayed().is_some()
    }

    fn replayed(&self) -> Option<&ImportedBlock> {
        let fork = self.fork.as_ref();
        let fork = fork.filter(|fork| fork.base.hash == self.head.hash)?;
        fork.base.replay.as_deref()
    }

    /// Executes the transactions of the next upstream block, without changing the chain.
    pub fn replay_block(&self, limit: Option<TimeLimit<'_>>) -> Result<BuiltBlock, ExecutionError> {
        let Some(block) = self.replayed() else {
            let reason = "there is no live block to execute".to_owned();
            return Err(ExecutionError::Block(reason));
        };
        let (upstream, next) = (&block.header, self.next_header(block.header.timestamp));
        let header = Header {
            beneficiary: upstream.beneficiary,
            difficulty: upstream.difficulty,
            gas_limit: upstream.gas_limit,
            extra_data: upstream.extra_data.clone(),
            mix_hash: upstream.mix_hash,
            base_fee_per_gas: next.base_fee_per_gas.and(upstream.base_fee_per_gas),
            excess_blob_gas: next.excess_blob_gas.and(upstream.excess_blob_gas),
            parent_beacon_block_root: next
                .parent_beacon_block_root
                .and(upstream.parent_beacon_block_root),
            slot_number: next
                .slot_number
                .map(|own| upstream.slot_number.unwrap_or(own)),
            ..next
        };
        let mut source = Replayed {
            rest: block.transactions.iter(),
            missing: Vec::new(),
        };
        let template = Template {
            withdrawals: block.withdrawals.clone(),
            header,
            ommers: &[],
            transactions_root: None,
            validation: ValidationMode::DevChain,
            limit,
        };
        // The transactions are signed for the network, and their contracts read its id.
        let mut chain = self.clone();
        if let Some(network) = self
            .fork
            .as_ref()
            .and_then(|fork| fork.base.network.as_ref())
        {
            chain.settings.chain_id = network.chain_id;
        }
        let built = chain.run_block(template, &mut source)?;
        if source.missing.is_empty() {
            return Ok(built);
        }
        Err(ExecutionError::MissingFacts(source.missing))
    }
}
