//! Imports blocks: decodes, checks and executes them.
//!
//! The input is a chain as `geth export` writes it: one RLP block after the other. Every imported block is checked in
//! full: its header against its parent and the rules of its fork, its body against the header, and the results of its
//! execution against all roots. Only proof-of-work seals are not checked.
//!
//! *Invariant.* The import stops at the first invalid field, without changing the chain. [`BadBlock`] contains the
//! block, the field and both values.
//!
//! Sources: Yellow Paper 4.3, EIP-1559, 3675, 4399, 4844, 4788, 4895, 7685, 7843, 7918, 7928, 7934, 8037.
//! The order of checks is geth's.

mod fields;
mod header;
mod ommers;
#[cfg(test)]
mod tests;

pub use crate::{
    block::{BLOCK_RLP_BYTES_MAX, DecodeError, ImportedBlock, RawBlock},
    rejection::BadBlock,
};

use super::{
    BuiltBlock, Chain,
    evm::{
        environment::ValidationMode, execute::ExecutionError, strict::check_prague,
        time_limit::TimeLimit,
    },
    spec::{ForkRules, Hardfork},
    transaction::SignedTransaction,
};
use crate::{build::Template, evm::given_transactions::GivenTransactions};
use alloy::consensus::{Transaction as _, Typed2718 as _, proofs};
use fields::{bad, must_be};

/// The largest gas limit (geth's `MaxGasLimit`).
const GAS_LIMIT_MAX: u64 = i64::MAX as u64;

fn invalid(reason: &str) -> String {
    format!("invalid ({reason})")
}

impl Chain {
    /// Checks and executes a block that is not in the log yet. Beside the checks of [`Chain::import_block`] it applies
    /// rules that release 9bdc5ad did not have, and which blocks in existing logs may break. It also fails if the
    /// execution takes longer than `limit`.
    pub fn import_new_block(
        &self,
        block: &ImportedBlock,
        limit: Option<TimeLimit<'_>>,
    ) -> Result<BuiltBlock, BadBlock> {
        let header = &block.header;
        let number = header.number;
        for (field, got, most) in [
            // Readers add one to the newest number.
            ("number", number, u64::MAX - 1),
            ("gasLimit", header.gas_limit, GAS_LIMIT_MAX),
        ] {
            if got > most {
                return Err(bad(
                    number,
                    field,
                    format!("at most {most}"),
                    got.to_string(),
                ));
            }
        }
        let rules = self.next_rules(header.timestamp);
        if rules.fork == Hardfork::AmsterdamDraft {
            let got = "the draft of amsterdam, which lacks access lists and slot numbers (EIP-7928, 7843)";
            let wanted = "that of a new chain".to_owned();
            return Err(bad(number, "hardfork", wanted, got.to_owned()));
        }
        header::amsterdam_fields(&rules, header)?;
        let built = self.import_block_within(block, ValidationMode::Ethereum, limit);
        let built = built.map_err(|error| with_cap_explained(error, &rules, block))?;
        let receipts = built.block.receipts.iter();
        let logs = receipts.flat_map(|record| record.receipt.logs());
        check_prague(&rules, &built.state, logs)
            .map_err(|reason| bad(number, "block", "valid".to_owned(), invalid(&reason)))?;
        Ok(built)
    }

    /// Checks and executes an imported block on the head, without changing the chain. Under Amsterdam it accepts a
    /// block with or without EIP-7610, because logs of version 0.2.0 have that rule.
    pub fn import_block(&self, block: &ImportedBlock) -> Result<BuiltBlock, BadBlock> {
        let import = |validation| self.import_block_within(block, validation, None);
        let rules = self.next_rules(block.header.timestamp);
        match import(ValidationMode::Ethereum) {
            Err(error) if rules.is_active(Hardfork::Amsterdam) => {
                import(ValidationMode::EarlierImport).map_err(|_| error)
            }
            imported => imported,
        }
    }

    fn import_block_within(
        &self,
        block: &ImportedBlock,
        validation: ValidationMode,
        limit: Option<TimeLimit<'_>>,
    ) -> Result<BuiltBlock, BadBlock> {
        let header = &block.header;
        let number = header.number;
        let rules = self.next_rules(header.timestamp);
        header::check(self, &rules, header)?;
        self.check_body(&rules, block)?;
        let template = Template {
            header: header.clone(),
            ommers: &block.ommers,
            withdrawals: block.withdrawals.clone(),
            transactions_root: Some(header.transactions_root),
            validation,
            limit,
        };
        let mut source = GivenTransactions(block.transactions.iter());
        let built = self
            .run_block(template, &mut source)
            .map_err(|error| match error {
                ExecutionError::InvalidTransaction { hash, reason } => bad(
                    number,
                    &format!("transaction {hash}"),
                    "valid".to_owned(),
                    invalid(&reason),
                ),
                ExecutionError::Block(reason) => {
                    bad(number, "block", "executable".to_owned(), reason)
                }
                missing @ ExecutionError::MissingFacts(_) => bad(
                    number,
                    "block",
                    "executable".to_owned(),
                    missing.to_string(),
                ),
            })?;
        header::compare(&built.block.header, header)?;
        Ok(built)
    }

    /// Checks the body against the header, before the execution.
    fn check_body(&self, rules: &ForkRules, block: &ImportedBlock) -> Result<(), BadBlock> {
        let header = &block.header;
        let number = header.number;
        let envelopes: Vec<_> = block
            .transactions
            .iter()
            .map(|transaction| &transaction.envelope)
            .collect();
        let root = proofs::calculate_transaction_root(&envelopes);
        must_be(number, "transactionsRoot", &root, &header.transactions_root)?;
        ommers::check(self, rules, block)?;
        let withdrawals_root = block
            .withdrawals
            .as_ref()
            .map(|list| proofs::calculate_withdrawals_root(list));
        must_be(
            number,
            "withdrawalsRoot",
            &withdrawals_root,
            &header.withdrawals_root,
        )?;
        for transaction in &block.transactions {
            check_transaction(number, rules, transaction)?;
        }
        if let Some(params) = rules.blobs {
            let used: u64 = envelopes
                .iter()
                .filter_map(|transaction| (**transaction).blob_gas_used())
                .sum();
            must_be(number, "blobGasUsed", &Some(used), &header.blob_gas_used)?;
            let max = params.max_blob_gas_per_block();
            if used > max {
                let wanted = format!("at most {max}");
                return Err(bad(number, "blobGasUsed", wanted, used.to_string()));
            }
        }
        if rules.is_active(Hardfork::Osaka) {
            let bytes = block.to_rlp().len();
            if bytes > BLOCK_RLP_BYTES_MAX {
                let wanted = format!("at most {BLOCK_RLP_BYTES_MAX} bytes");
                return Err(bad(number, "size", wanted, bytes.to_string()));
            }
        }
        Ok(())
    }
}

/// Explains the error of a transaction above the cap on gas, which a dev chain may have mined itself.
fn with_cap_explained(mut error: BadBlock, rules: &ForkRules, block: &ImportedBlock) -> BadBlock {
    let cap = rules.gas_caps().transaction;
    let above = block.transactions.iter().find(|transaction| {
        transaction.envelope.gas_limit() > cap
            && error.field == format!("transaction {}", transaction.hash())
    });
    if let Some(transaction) = above {
        error.got = format!("one with {} gas", transaction.envelope.gas_limit());
        error.wanted = format!(
            "one with at most {cap} gas (EIP-7825). Imports always have that cap, and mining only with \
             `--enable-tx-gas-limit`; move such a chain with `--dump-state` and `--load-state`"
        );
    }
    error
}

/// Checks that the transaction's form exists at this fork, which revm does not.
fn check_transaction(
    number: u64,
    rules: &ForkRules,
    transaction: &SignedTransaction,
) -> Result<(), BadBlock> {
    let refuse = |wanted: &str, got: String| {
        let field = format!("transaction {}", transaction.hash());
        Err(bad(number, &field, wanted.to_owned(), got))
    };
    let envelope = &transaction.envelope;
    if let Err(rejection) = super::pool::validate::type_allowed(envelope.ty(), rules) {
        return refuse("of a type that the fork has", rejection.to_string());
    }
    let is_protected = envelope.is_legacy() && envelope.chain_id().is_some();
    if is_protected && !rules.is_active(Hardfork::SpuriousDragon) {
        return refuse("without a chain id before EIP-155", "protected".to_owned());
    }
    if rules.is_active(Hardfork::Homestead) && envelope.signature().normalize_s().is_some() {
        return refuse("signed with a low s (EIP-2)", "high s".to_owned());
    }
    // Before Amsterdam revm checks this cap.
    let (gas, cap) = (envelope.gas_limit(), rules.gas_caps().transaction);
    if rules.is_active(Hardfork::Amsterdam) && gas > cap {
        return refuse(&format!("with at most {cap} gas"), gas.to_string());
    }
    if !transaction.has_known_blob_version() {
        return refuse(
            "with blob hashes of version 1",
            "another version".to_owned(),
        );
    }
    Ok(())
}
