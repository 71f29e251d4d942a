//! Audits an archive. It recomputes the derived values of each block, and the root of the state after each block from
//! the stored history.
//!
//! Nothing is executed here. `praline verify` also executes the log again, if there is one.
//!
//! Sources: Yellow Paper, 4.4; EIP-2718, EIP-4895.

use crate::{
    Chain,
    archive::{
        Archive,
        store::{Order, StoreError},
    },
    block::BlockRecord,
    history::blocks,
    spec::genesis,
    state::{State, StateError},
    transaction::SignedTransaction,
};
use alloy::{
    consensus::{TxReceipt as _, proofs, transaction::SignerRecoverable as _},
    primitives::{Address, Bloom, U256, keccak256},
};
use std::{fmt, sync::Arc};

/// The first inconsistency in an archive.
#[derive(Debug, thiserror::Error)]
pub enum AuditError {
    /// A field of a block is wrong.
    #[error("block {number} is wrong: `{field}` is {found}, but {must_be} {source_of}")]
    Field {
        /// The block's number.
        number: u64,
        /// The field.
        field: &'static str,
        /// The stored value.
        found: String,
        /// The correct value.
        must_be: String,
        /// The rule from which the correct value follows.
        source_of: &'static str,
    },
    /// A block is missing.
    #[error("block {0} is missing")]
    Missing(u64),
    /// A contract has no code.
    #[error("contract {address} has no code after block {number}: {source}")]
    Code {
        /// The block's number.
        number: u64,
        /// The contract.
        address: Address,
        /// The error of the read.
        source: StateError,
    },
    /// A value cannot be read.
    #[error("a value after block {number} cannot be read: {source}")]
    Read {
        /// The block's number.
        number: u64,
        /// The error of the read.
        source: StateError,
    },
    /// The store cannot be read.
    #[error(transparent)]
    Store(#[from] StoreError),
}

struct Auditor<'a> {
    block: &'a BlockRecord,
}

impl Auditor<'_> {
    fn same<T: PartialEq + fmt::Debug>(
        &self,
        field: &'static str,
        found: &T,
        must_be: &T,
        source_of: &'static str,
    ) -> Result<(), AuditError> {
        if found == must_be {
            return Ok(());
        }
        Err(AuditError::Field {
            number: self.block.header.number,
            field,
            found: format!("{found:?}"),
            must_be: format!("{must_be:?}"),
            source_of,
        })
    }

    fn header(&self, parent: Option<&BlockRecord>) -> Result<(), AuditError> {
        let header = &self.block.header;
        if self.block.range.is_some() {
            let made = self.block.in_range(header.number);
            self.same(
                "block",
                &Some(self.block),
                &made.as_ref(),
                "is what its range gives",
            )?;
        } else {
            let hash = header.hash_slow();
            self.same("hash", &self.block.hash, &hash, "is the hash of its header")?;
        }
        let Some(parent) = parent else {
            return Ok(());
        };
        let link = "is its parent's hash";
        // The parent is the block before, or the one before the whole range.
        let (number, parent_hash) = if parent.header.number + 1 == header.number {
            (header.number, header.parent_hash)
        } else {
            (self.block.first_number(), self.block.first_parent_hash())
        };
        self.same("parentHash", &parent_hash, &parent.hash, link)?;
        let next = parent.header.number + 1;
        self.same("number", &number, &next, "follows its parent's")
    }

    fn body(&self) -> Result<(), AuditError> {
        let (block, header) = (self.block, &self.block.header);
        let root = crate::l2::transactions_root(&block.transactions);
        let by = "is what its transactions give";
        self.same("transactionsRoot", &header.transactions_root, &root, by)?;
        let root = proofs::calculate_ommers_root(&block.ommers);
        let by = "is what its ommers give";
        self.same("sha3Uncles", &header.ommers_hash, &root, by)?;
        let withdrawals = block.withdrawals.as_ref();
        let root = withdrawals.map(|list| proofs::calculate_withdrawals_root(list));
        let by = "is what its withdrawals give";
        self.same("withdrawalsRoot", &header.withdrawals_root, &root, by)?;
        if let Some(list) = &block.access_list {
            let (found, by) = (
                &header.block_access_list_hash,
                "is what its access list gives",
            );
            self.same("blockAccessListHash", found, &Some(keccak256(list)), by)?;
        }
        for transaction in &block.transactions {
            self.transaction(transaction)?;
        }
        Ok(())
    }

    fn transaction(&self, transaction: &SignedTransaction) -> Result<(), AuditError> {
        let hash = keccak256(transaction.encode_2718());
        let by = "is the hash of the transaction";
        self.same("transactions.hash", transaction.hash(), &hash, by)?;
        // An impersonated account has no signature (see `accounts::impersonate`), nor has a deposit.
        let signature = transaction.envelope.signature();
        let is_marked = signature.r() == crate::accounts::impersonation_mark(transaction.sender)
            || (signature.r().is_zero() && transaction.sender.is_zero());
        if (is_marked && signature.s() == U256::ONE) || transaction.is_deposit() {
            return Ok(());
        }
        let signer = transaction.envelope.recover_signer().ok();
        let by = "is the signer of the transaction";
        self.same("transactions.from", &Some(transaction.sender), &signer, by)
    }

    fn receipts(&self, has_state_gas: bool) -> Result<(), AuditError> {
        let (block, header) = (self.block, &self.block.header);
        let count = block.receipts.len();
        let by = "is the number of its transactions";
        self.same("receipts", &count, &block.transactions.len(), by)?;
        let receipts: Vec<_> = block
            .receipts
            .iter()
            .map(|record| &record.receipt)
            .collect();
        let root = crate::l2::receipts_root(&block.transactions, &block.receipts);
        let by = "is what its receipts give";
        self.same("receiptsRoot", &header.receipts_root, &root, by)?;
        let bloom = receipts
            .iter()
            .fold(Bloom::ZERO, |sum, receipt| sum | receipt.bloom());
        self.same("logsBloom", &header.logs_bloom, &bloom, by)?;
        let (mut gas, mut logs) = (0, 0);
        for record in &block.receipts {
            let own = record.receipt.cumulative_gas_used().saturating_sub(gas);
            self.same(
                "receipts.gasUsed",
                &record.gas_used,
                &own,
                "is its own part of the cumulative gas",
            )?;
            let by = "logs precede it";
            self.same("receipts.logIndex", &record.first_log_index, &logs, by)?;
            gas = record.receipt.cumulative_gas_used();
            logs += record.receipt.logs().len() as u64;
        }
        if has_state_gas {
            // The header has the larger of two kinds of gas (EIP-8037), without refunds of up to a fifth (EIP-7778).
            gas = header
                .gas_used
                .clamp(gas / 2, gas.saturating_add(gas.div_ceil(4)));
        }
        self.same("gasUsed", &header.gas_used, &gas, by)
    }

    /// Checks that the indexes by hash match the block.
    fn indexes(&self, archive: &Archive) -> Result<(), AuditError> {
        let block = self.block;
        let found = archive
            .block_by_hash(block.hash)?
            .map(|block| block.header.number);
        let number = Some(block.header.number);
        let by = "is the position of the block";
        self.same("index of block hashes", &found, &number, by)?;
        for (index, transaction) in block.transactions.iter().enumerate() {
            let found = archive.transaction(*transaction.hash())?;
            let place = Some((block.header.number, index));
            // A later block has the same transaction.
            if found > place {
                continue;
            }
            let by = "is the position of the transaction";
            self.same("index of transactions", &found, &place, by)?;
        }
        Ok(())
    }
}

/// Checks one block of an archive except its state root: hash, link to its parent, roots of body and receipts,
/// signatures, indexes. Values that were taken from a dump cannot be checked.
pub fn audit_block(
    archive: &Archive,
    chain: &Chain,
    number: u64,
    parent: Option<&BlockRecord>,
) -> Result<Arc<BlockRecord>, AuditError> {
    let block = archive.block_by_number(number)?;
    let block = block.ok_or(AuditError::Missing(number))?;
    let auditor = Auditor { block: &block };
    auditor.same("number", &block.header.number, &number, "is its place")?;
    if let Some(fork) = chain.fork()
        && fork.base.header.number == number
    {
        // Its body is the upstream network's.
        let by = "is the block from which the chain forks";
        auditor.same("hash", &block.hash, &fork.base.hash, by)?;
        return Ok(block);
    }
    // A dump names the hashes of its blocks, and they may follow any other block.
    if block.from_dump {
        auditor.indexes(archive)?;
        return Ok(block);
    }
    auditor.header(parent)?;
    let horizon = archive.horizon();
    if let Some(hash) = horizon.hash(number.wrapping_sub(1)) {
        let by = "is its pruned parent's hash";
        auditor.same("parentHash", &block.header.parent_hash, &hash, by)?;
    }
    let first = horizon.first_transaction_block();
    let follows_pruned = horizon.origin < first && block.first_number() <= first;
    if parent.is_none() && (number == horizon.origin || !follows_pruned) {
        let (genesis, ..) = genesis::genesis(chain.spec());
        let by = "is the genesis block of the chain's rules";
        auditor.same("hash", &block.hash, &genesis.hash, by)?;
    }
    if horizon.check_whole(&block).is_err() {
        return Ok(block);
    }
    auditor.body()?;
    auditor.receipts(chain.spec().rules(&block.header).has_state_gas())?;
    auditor.indexes(archive)?;
    Ok(block)
}

/// Recomputes the states from the head backwards, and compares each root with the block's header. Calls `step` with the
/// number of each checked block. The cost depends on the number of changes in all blocks. Blocks from dumps are left
/// out: their headers do not name the state that was loaded. Returns how many roots were compared.
pub fn audit_states(
    chain: &Chain,
    archive: &Archive,
    mut step: impl FnMut(u64),
) -> Result<u64, AuditError> {
    let (mut state, mut version): (State, u64) = (chain.state().clone(), chain.version());
    let first = chain.spec().genesis.number;
    let first_kept = archive.horizon().first_state_block().max(first);
    let mut compared = 0;
    // `audit_block` has checked that a dump may leave the gaps.
    for block in blocks(
        archive,
        first_kept..=chain.head().header.number,
        Order::Descending,
    ) {
        let block = block?;
        let number = block.header.number;
        if block.from_dump {
            continue;
        }
        let auditor = Auditor { block: &block };
        if block.version > version {
            let by = "is that of a later block";
            auditor.same("version", &block.version, &version, by)?;
        }
        state = archive.rewind_unchecked(&state, version, block.version)?;
        version = block.version;
        // The state before a fork is not completely known here, so its root cannot be computed.
        if number > first || chain.fork().is_none() {
            let by = "is what the history of the state gives";
            auditor.same("stateRoot", &block.header.state_root, &state.root(), by)?;
            compared += 1;
        }
        step(number);
    }
    Ok(compared)
}

/// Checks the states after the head and the `count` blocks before it: each contract has its code, and reads by key find
/// the values of the whole state. The cost depends on the size of the states.
pub fn audit_reads(chain: &Chain, archive: &Arc<Archive>, count: u64) -> Result<(), AuditError> {
    let head = chain.head().header.number;
    let first = head.saturating_sub(count).max(chain.spec().genesis.number);
    let first = first.max(archive.horizon().first_state_block());
    for block in blocks(&**archive, first..=head, Order::Ascending) {
        let block = block?;
        if block.has_state() {
            let whole = archive.rewind(chain.state(), chain.version(), block.version)?;
            audit_state_reads(chain, archive, &block, &whole)?;
        }
    }
    Ok(())
}

fn audit_state_reads(
    chain: &Chain,
    archive: &Arc<Archive>,
    block: &BlockRecord,
    whole: &State,
) -> Result<(), AuditError> {
    let auditor = Auditor { block };
    let number = block.header.number;
    let unreadable = |source| AuditError::Read { number, source };
    if !block.from_dump && (number > chain.spec().genesis.number || chain.fork().is_none()) {
        let by = "is what a walk from older states gives";
        auditor.same("stateRoot", &block.header.state_root, &whole.root(), by)?;
    }
    let by_key = archive.state_at(chain.state(), chain.version(), block.version);
    let by = "is what the whole state has";
    for (address, account) in whole.accounts() {
        let code = by_key.code(account.code_hash);
        code.map_err(|source| AuditError::Code {
            number,
            address,
            source,
        })?;
        let found = by_key.account(address).map_err(unreadable)?;
        auditor.same("account", &(address, found), &(address, Some(account)), by)?;
        for (slot, value) in whole.storage_of(address) {
            let found = by_key.storage(address, slot).map_err(unreadable)?;
            auditor.same("slot", &(address, slot, found), &(address, slot, value), by)?;
        }
    }
    Ok(())
}

/// Finds the first field in which a stored block differs from the same block executed again.
pub fn same_block(stored: &BlockRecord, executed: &BlockRecord) -> Result<(), AuditError> {
    if stored == executed {
        return Ok(());
    }
    let auditor = Auditor { block: stored };
    let by = "is what the log gives, executed again";
    let (found, must_be) = (&stored.header, &executed.header);
    auditor.same("stateRoot", &found.state_root, &must_be.state_root, by)?;
    auditor.same("gasUsed", &found.gas_used, &must_be.gas_used, by)?;
    auditor.same("hash", &stored.hash, &executed.hash, by)?;
    auditor.same(
        "transactions",
        &stored.transactions,
        &executed.transactions,
        by,
    )?;
    auditor.same("receipts", &stored.receipts, &executed.receipts, by)?;
    auditor.same("version", &stored.version, &executed.version, by)?;
    auditor.same("block", stored, executed, by)
}

#[cfg(test)]
mod tests;
