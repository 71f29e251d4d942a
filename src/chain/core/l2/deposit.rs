//! Deposits of the OP Stack: transactions of type 0x7e, which come from L1 and have no signature.
//!
//! Pool, blocks, archive and tracers store a deposit as a legacy transaction with the same call and a gas price of
//! zero. The signature carries the other fields: `r` is the source hash, the low half of `s` is the minted ether, and
//! `v` is the system flag. The high half of `s` is all ones, which is above the order of the curve, so no signed
//! transaction has such an `s`. Hashes, roots and RPC responses use the network's own encoding.

use crate::{
    block::ReceiptRecord,
    transaction::{Envelope, SignedTransaction, TransactionError},
};
use alloy::{
    consensus::{Signed, Transaction as _, TxLegacy, Typed2718 as _, proofs},
    eips::eip2718::{Decodable2718 as _, Encodable2718 as _},
    primitives::{B256, Signature, U256},
};
use op_alloy_consensus::{OpDepositReceipt, OpReceiptEnvelope};
use std::sync::Arc;

/// A deposit.
pub use op_alloy_consensus::TxDeposit as Deposit;

/// The type of a deposit (EIP-2718).
pub const DEPOSIT_TYPE: u8 = op_alloy_consensus::DEPOSIT_TX_TYPE_ID;
/// The upper half of `s`.
const MARK: U256 = U256::from_limbs([0, 0, u64::MAX, u64::MAX]);

impl SignedTransaction {
    /// Returns a deposit as a transaction. `nonce` is the sender's nonce, and does not affect the hash.
    pub fn of_deposit(deposit: &Deposit, nonce: u64) -> Self {
        let call = TxLegacy {
            chain_id: None,
            nonce,
            gas_price: 0,
            gas_limit: deposit.gas_limit,
            to: deposit.to,
            value: deposit.value,
            input: deposit.input.clone(),
        };
        let (source, mint) = (deposit.source_hash.into(), U256::from(deposit.mint));
        let rest = Signature::new(source, MARK | mint, deposit.is_system_transaction);
        Self {
            envelope: Envelope::Legacy(Signed::new_unchecked(call, rest, deposit.tx_hash())),
            sender: deposit.from,
            sidecar: None,
        }
    }

    /// Decodes a client's deposit. The pool gives it its nonce.
    pub fn decode_deposit(raw: &[u8]) -> Result<Self, TransactionError> {
        let deposit = Deposit::decode_2718_exact(raw).ok();
        let deposit = deposit.filter(|deposit| deposit.encoded_2718() == raw);
        let deposit = deposit.ok_or(TransactionError::TypeNotSupported(DEPOSIT_TYPE))?;
        Ok(Self::of_deposit(&deposit, 0))
    }

    /// Returns whether the transaction is a deposit.
    pub fn is_deposit(&self) -> bool {
        matches!(&self.envelope, Envelope::Legacy(signed) if signed.signature().s() >= MARK)
    }

    /// Returns the deposit, if the transaction is one.
    pub fn deposit(&self) -> Option<Deposit> {
        let (envelope, rest) = (&self.envelope, self.envelope.signature());
        self.is_deposit().then(|| Deposit {
            source_hash: rest.r().into(),
            from: self.sender,
            to: envelope.kind(),
            mint: rest.s().wrapping_to(),
            value: envelope.value(),
            gas_limit: envelope.gas_limit(),
            is_system_transaction: rest.v(),
            input: envelope.input().clone(),
        })
    }

    /// Returns a decoded transaction with the hash that its network gives it.
    pub(crate) fn with_own_hash(self) -> Self {
        match self.deposit() {
            Some(deposit) => Self::of_deposit(&deposit, self.nonce()),
            None => self,
        }
    }

    /// Returns the type (EIP-2718).
    pub fn type_byte(&self) -> u8 {
        if self.is_deposit() {
            DEPOSIT_TYPE
        } else {
            self.envelope.ty()
        }
    }
}

/// Returns the receipt of a transaction encoded for the receipts root.
pub fn encode_receipt(transaction: &SignedTransaction, record: &ReceiptRecord) -> Vec<u8> {
    let receipt = record.receipt.as_receipt();
    let Some(receipt) = receipt.filter(|_| transaction.is_deposit()) else {
        return record.receipt.encoded_2718();
    };
    let receipt = OpDepositReceipt {
        inner: receipt.clone(),
        deposit_nonce: Some(transaction.nonce()),
        deposit_receipt_version: Some(1),
    };
    OpReceiptEnvelope::Deposit(receipt.with_bloom()).encoded_2718()
}

/// Returns the root of a block's transactions.
pub fn transactions_root(transactions: &[Arc<SignedTransaction>]) -> B256 {
    proofs::ordered_trie_root_with_encoder(transactions, |transaction, out| {
        match transaction.deposit() {
            Some(deposit) => deposit.encode_2718(out),
            None => transaction.envelope.encode_2718(out),
        }
    })
}

/// Returns the root of a block's receipts.
pub fn receipts_root(transactions: &[Arc<SignedTransaction>], receipts: &[ReceiptRecord]) -> B256 {
    let all: Vec<_> = receipts.iter().enumerate().collect();
    proofs::ordered_trie_root_with_encoder(&all, |(index, record), out| {
        match transactions
            .get(*index)
            .filter(|transaction| transaction.is_deposit())
        {
            Some(deposit) => out.extend(encode_receipt(deposit, record)),
            None => record.receipt.encode_2718(out),
        }
    })
}
