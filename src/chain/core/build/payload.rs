//! Builds a block on the head from a beacon chain's attributes (`testing_buildBlockV1`).
//!
//! *Invariant.* The block is returned, not stored, and the chain does not change.

use super::{pool_transactions::PoolTransactions, seal::seal};
use crate::{
    Chain,
    block::{BYTES_ROOM, BlockRecord, GAS_LIMIT_BOUND_DIVISOR},
    evm::{
        environment::ValidationMode,
        execute::{BlockInput, ExecutionError, ExecutionOutput, execute_block},
        given_transactions::GivenTransactions,
        time_limit::TimeLimit,
    },
    spec::Hardfork,
    state::StateOverlay,
    transaction::SignedTransaction,
};
use alloy::{
    consensus::{BlockHeader as _, Header, Transaction as _, proofs},
    eips::{eip4895::Withdrawals, eip7685::Requests},
    primitives::{Address, B256, Bytes, U256},
};
use std::sync::Arc;

/// The attributes that the consensus layer sets for the next block (Engine API, `PayloadAttributesV3`).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PayloadAttributes {
    /// Unix seconds; later than the head's.
    pub timestamp: u64,
    /// PREVRANDAO.
    pub prev_randao: B256,
    /// The beneficiary.
    pub fee_recipient: Address,
    /// The withdrawals (EIP-4895).
    pub withdrawals: Withdrawals,
    /// The root of the parent's beacon block (EIP-4788).
    pub parent_beacon_block_root: B256,
    /// The slot (EIP-7843); `None`: the one that a mined block would have.
    pub slot_number: Option<u64>,
    /// At most 32 bytes.
    pub extra_data: Bytes,
}

/// A built block with the values that the consensus layer needs.
#[derive(Clone, Debug)]
pub struct Payload {
    /// The block's number.
    pub block: BlockRecord,
    /// The beneficiary's income, wei.
    pub value: U256,
    /// The requests of the execution layer (EIP-7685).
    pub requests: Requests,
}

/// The gas limit that execution clients vote for on mainnet (geth's `GasCeil`).
const GAS_LIMIT_WANTED: u64 = 60_000_000;

/// Returns the gas limit of the next block between `limit` and `wanted`.
fn towards(limit: u64, wanted: u64) -> u64 {
    let step = (limit / GAS_LIMIT_BOUND_DIVISOR).saturating_sub(1);
    wanted.clamp(limit.saturating_sub(step), limit.saturating_add(step))
}

/// Returns what a block's transactions pay to its beneficiary.
fn tips(header: &Header, executed: &ExecutionOutput) -> U256 {
    let base_fee = header.base_fee_per_gas().unwrap_or_default();
    let all = executed.transactions.iter().zip(&executed.receipts);
    all.map(|(tx, receipt)| {
        let tip = tx.envelope.effective_tip_per_gas(base_fee);
        U256::from(tip.unwrap_or_default()) * U256::from(receipt.gas_used)
    })
    .sum()
}

impl Chain {
    /// Builds a block on the head from these transactions, or from the best ones of the pool.
    pub fn build_payload(
        &self,
        attributes: &PayloadAttributes,
        transactions: Option<&[Arc<SignedTransaction>]>,
        limit: TimeLimit<'_>,
    ) -> Result<Payload, ExecutionError> {
        let mut header = self.next_header(attributes.timestamp);
        let rules = self.next_rules(attributes.timestamp);
        header.beneficiary = attributes.fee_recipient;
        header.mix_hash = attributes.prev_randao;
        header.gas_limit = towards(header.gas_limit, GAS_LIMIT_WANTED);
        header.extra_data = attributes.extra_data.clone();
        let withdrawals = rules
            .is_active(Hardfork::Shanghai)
            .then(|| attributes.withdrawals.clone());
        header.withdrawals_root = withdrawals
            .as_ref()
            .map(|withdrawals| proofs::calculate_withdrawals_root(withdrawals));
        if header.parent_beacon_block_root.is_some() {
            header.parent_beacon_block_root = Some(attributes.parent_beacon_block_root);
        }
        header.slot_number = header
            .slot_number
            .map(|own| attributes.slot_number.unwrap_or(own));
        let mut overlay = StateOverlay::new(self.state().clone());
        let input = BlockInput {
            spec: self.spec(),
            chain_id: self.settings().chain_id,
            header: &header,
            ommers: &[],
            withdrawals: withdrawals.as_ref(),
            block_hash: &|number| self.ancestor_hash(number),
            signatures: &self.settings().signatures,
            validation: ValidationMode::DevChain,
            limit: Some(limit),
        };
        let executed = if let Some(transactions) = transactions {
            execute_block(
                &input,
                &mut overlay,
                &mut GivenTransactions(transactions.iter()),
            )?
        } else {
            let base_fee = header.base_fee_per_gas.unwrap_or_default();
            let ready =
                self.pool()
                    .ready_now(|sender| self.nonce(sender), base_fee, self.order())?;
            let blob_gas = rules.blobs.map_or(0, |p| p.max_blob_gas_per_block());
            let blob_base_fee = rules.blobs.zip(header.excess_blob_gas);
            let blob_base_fee = blob_base_fee.map_or(0, |(p, excess)| p.calc_blob_fee(excess));
            let mut source = PoolTransactions::new(ready, usize::MAX, blob_gas, BYTES_ROOM)
                .with_gas_limit(self.spec(), &header)
                .with_blob_base_fee(blob_base_fee);
            execute_block(&input, &mut overlay, &mut source)?
        };
        seal(&mut header, &executed, overlay.state(), None);
        let value = tips(&header, &executed);
        let block = BlockRecord {
            hash: header.hash_slow(),
            header,
            transactions: executed.transactions,
            ommers: Vec::new(),
            withdrawals,
            receipts: executed.receipts,
            version: self.version() + 1,
            from_dump: false,
            range: None,
            access_list: executed.access_list,
        };
        Ok(Payload {
            block,
            value,
            requests: executed.requests,
        })
    }
}
