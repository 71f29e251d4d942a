//! Turns a dump into steps for a load.
//!
//! With historical states, each block follows the changes since the block before. Without them, all blocks but the last
//! come first, with unknown states. The accounts and the head come last. A dump without blocks, as older versions of
//! anvil wrote it, still contains the number, time and base fee with which the chain continues.

use super::{BlockEnv, Dump, DumpError, DumpedBlock, HistoricalState, MinedTransaction, bytecode};
use crate::{
    block::{BlockRecord, ReceiptRecord},
    command::load::{AccountChange, LoadStep},
    transaction::{Envelope, SignedTransaction},
};
use alloy::{
    eips::eip2718::{Decodable2718 as _, Encodable2718 as _},
    primitives::{Address, B256, Bytes, U256},
};
use praline_types::parsed_json_bytes;
use serde_json::{Value, value::RawValue};
use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

/// The memory of a transaction as a tree of JSON values, bytes.
const TRANSACTION_BYTES_MAX: usize = 64 << 20;
/// The number of aliases in one step.
const ALIASES_PER_STEP: usize = 16_384;
/// The number of slots in one change of an account.
const SLOTS_PER_CHANGE: usize = 16_384;
/// The approximate size of a step with changes of accounts.
const STEP_BYTES: usize = 1 << 20;

/// Mined transactions by block and index.
type Mined<'a> = HashMap<(B256, u64), &'a MinedTransaction>;

impl Dump {
    /// Returns the number of blocks in the dump.
    pub fn blocks(&self) -> usize {
        self.blocks.len()
    }

    /// Returns the number of accounts in the dump.
    pub fn accounts(&self) -> usize {
        self.accounts.len()
    }

    /// Returns the hash of the head after a load, if the dump contains blocks.
    pub fn head(&self) -> Option<B256> {
        let chain = self.canonical();
        chain.values().next_back().map(|(hash, _)| *hash)
    }

    /// Returns the steps that load the dump.
    pub fn steps(&self) -> Result<Vec<LoadStep>, DumpError> {
        let chain = self.canonical();
        let mined: Mined<'_> = self
            .transactions
            .iter()
            .map(|one| ((one.block_hash, one.info.transaction_index), one))
            .collect();
        let states: HashMap<B256, &HistoricalState> = self
            .historical_states
            .iter()
            .flatten()
            .map(|(hash, state)| (*hash, state))
            .collect();
        let mut steps = Vec::new();
        let mut before: Option<&HistoricalState> = None;
        let head = chain.keys().next_back().copied();
        for (number, (hash, block)) in &chain {
            if Some(*number) == head {
                break;
            }
            let state = states.get(hash).copied();
            if let Some(state) = state {
                add_changes(&mut steps, differences(before, state)?);
                before = Some(state);
            }
            steps.push(block_step(*hash, block, &mined, state.is_some())?);
        }
        add_changes(&mut steps, self.final_accounts(before));
        if let Some((hash, block)) = chain.values().next_back() {
            steps.push(block_step(*hash, block, &mined, true)?);
        }
        let aliases = aliases(&chain, &mined)?;
        steps.extend(
            aliases
                .chunks(ALIASES_PER_STEP)
                .map(|aliases| LoadStep::Aliases(aliases.to_vec())),
        );
        if let Some(block) = &self.block {
            if chain.is_empty() {
                steps.push(self.resume_step(block));
            }
            steps.push(LoadStep::Finish {
                gas_limit: block.gas_limit.filter(|limit| *limit > 0),
                coinbase: block.beneficiary,
            });
        }
        let earliest = self.earliest_next_timestamp;
        steps.extend(earliest.map(|timestamp| LoadStep::IncreaseTo { timestamp }));
        Ok(steps)
    }

    /// Returns the step that takes the place of the blocks in a dump without any.
    fn resume_step(&self, block: &BlockEnv) -> LoadStep {
        let number = self.best_block_number.or(block.number).unwrap_or_default();
        let base_fee = block.basefee;
        match block.timestamp {
            Some(timestamp) => LoadStep::ResumeAt {
                number,
                timestamp,
                base_fee,
            },
            None => LoadStep::Resume {
                number,
                timestamp: 0,
                base_fee,
            },
        }
    }

    /// Returns the canonical blocks by number, following the parents from the best block.
    fn canonical(&self) -> BTreeMap<u64, (B256, &DumpedBlock)> {
        let by_hash: HashMap<B256, &DumpedBlock> = self
            .blocks
            .iter()
            .map(|block| (block.header.hash_slow(), block))
            .collect();
        let highest = || self.blocks.iter().map(|block| block.header.number).max();
        let env = self.block.as_ref().and_then(|block| block.number);
        let best = self.best_block_number.or(env);
        let at = |number: Option<u64>| {
            by_hash
                .iter()
                .filter(|(_, block)| Some(block.header.number) == number)
                // If several branches end there, any choice is valid, but it must be deterministic.
                .max_by_key(|(hash, _)| **hash)
        };
        let mut chain = BTreeMap::new();
        let Some((hash, _)) = at(best).or_else(|| at(highest())) else {
            return chain;
        };
        let mut hash = *hash;
        while let Some(block) = by_hash.get(&hash) {
            chain.insert(block.header.number, (hash, *block));
            hash = block.header.parent_hash;
        }
        chain
    }

    /// Returns the changes from the last historical state to the final accounts.
    fn final_accounts(&self, before: Option<&HistoricalState>) -> Vec<AccountChange> {
        let mut changes = Vec::new();
        for (address, account) in &self.accounts {
            let slots = account.storage.iter().map(|(slot, value)| (*slot, *value));
            push_account(
                &mut changes,
                &Account {
                    address: *address,
                    nonce: account.nonce,
                    keeps_higher_nonce: true,
                    balance: account.balance,
                    code: account.code.clone(),
                },
                &slots.collect::<Vec<_>>(),
            );
        }
        let gone = before.into_iter().flat_map(|state| state.accounts.keys());
        let gone = gone.filter(|address| !self.accounts.contains_key(*address));
        changes.extend(gone.map(|address| AccountChange::Removed { address: *address }));
        changes
    }
}

/// Returns hashes that identify transactions in the dump but are not the hashes of their bytes, as anvil's for
/// impersonated accounts.
fn aliases(
    chain: &BTreeMap<u64, (B256, &DumpedBlock)>,
    mined: &Mined<'_>,
) -> Result<Vec<(B256, B256)>, DumpError> {
    let mut aliases = Vec::new();
    for (number, (hash, block)) in chain {
        for (index, json) in (0..).zip(&block.transactions) {
            let info = mined.get(&(*hash, index)).map(|mined| &mined.info);
            if let Some(info) = info
                && let Some(alias) = info.transaction_hash
            {
                let own = *transaction(json, info.from, *number)?.hash();
                if own != alias {
                    aliases.push((alias, own));
                }
            }
        }
    }
    Ok(aliases)
}

struct Account {
    address: Address,
    nonce: u64,
    keeps_higher_nonce: bool,
    balance: U256,
    code: Bytes,
}

/// Adds a whole account, with a large storage as several changes.
fn push_account(changes: &mut Vec<AccountChange>, account: &Account, slots: &[(U256, U256)]) {
    let mut chunks = slots.chunks(SLOTS_PER_CHANGE);
    let mut set = |code: Option<Bytes>, clears_storage: bool, slots: &[(U256, U256)]| {
        changes.push(AccountChange::Set {
            address: account.address,
            nonce: account.nonce,
            keeps_higher_nonce: account.keeps_higher_nonce,
            balance: account.balance,
            code,
            clears_storage,
            storage: slots.to_vec(),
        });
    };
    set(
        Some(account.code.clone()),
        true,
        chunks.next().unwrap_or_default(),
    );
    for chunk in chunks {
        set(None, false, chunk);
    }
}

/// Groups changes into steps of a bounded size.
fn add_changes(steps: &mut Vec<LoadStep>, changes: Vec<AccountChange>) {
    let mut batch = Vec::new();
    let mut bytes = 0;
    for change in changes {
        bytes += LoadStep::Accounts(vec![change.clone()]).size();
        batch.push(change);
        if bytes > STEP_BYTES {
            steps.push(LoadStep::Accounts(std::mem::take(&mut batch)));
            bytes = 0;
        }
    }
    if !batch.is_empty() {
        steps.push(LoadStep::Accounts(batch));
    }
}

/// Returns the changes between two historical states, or the whole second state if there is no first one.
fn differences(
    before: Option<&HistoricalState>,
    after: &HistoricalState,
) -> Result<Vec<AccountChange>, DumpError> {
    let none = BTreeMap::new();
    let mut changes = Vec::new();
    for (address, account) in &after.accounts {
        let slots = after.storage.get(address).unwrap_or(&none);
        let code = match &account.code {
            Some(code) => bytecode::from_json(code.get())?,
            None => Bytes::new(),
        };
        let old = before.and_then(|before| before.accounts.get(address));
        let old_slots = before.and_then(|before| before.storage.get(address));
        let Some(old) = old else {
            let whole = Account {
                address: *address,
                nonce: account.nonce,
                keeps_higher_nonce: false,
                balance: account.balance,
                code,
            };
            let slots: Vec<_> = slots.iter().map(pair).collect();
            push_account(&mut changes, &whole, &slots);
            continue;
        };
        let old_slots = old_slots.unwrap_or(&none);
        let mut storage: Vec<(U256, U256)> = slots
            .iter()
            .filter(|(slot, value)| old_slots.get(*slot) != Some(*value))
            .map(pair)
            .collect();
        let gone = old_slots.keys().filter(|slot| !slots.contains_key(*slot));
        storage.extend(gone.map(|slot| (*slot, U256::ZERO)));
        let [old_code, code_text] =
            [old, account].map(|account| account.code.as_deref().map(RawValue::get));
        let is_same_code = old_code == code_text;
        let is_same = old.nonce == account.nonce && old.balance == account.balance && is_same_code;
        if is_same && storage.is_empty() {
            continue;
        }
        changes.push(AccountChange::Set {
            address: *address,
            nonce: account.nonce,
            keeps_higher_nonce: false,
            balance: account.balance,
            code: (!is_same_code).then_some(code),
            clears_storage: false,
            storage,
        });
    }
    let gone = before.into_iter().flat_map(|before| before.accounts.keys());
    let gone = gone.filter(|address| !after.accounts.contains_key(*address));
    changes.extend(gone.map(|address| AccountChange::Removed { address: *address }));
    Ok(changes)
}

fn pair((slot, value): (&U256, &U256)) -> (U256, U256) {
    (*slot, *value)
}

fn block_step(
    hash: B256,
    block: &DumpedBlock,
    mined: &Mined<'_>,
    has_state: bool,
) -> Result<LoadStep, DumpError> {
    let number = block.header.number;
    let (mut transactions, mut receipts) = (Vec::new(), Vec::new());
    let mut first_log_index = 0;
    for (index, json) in (0..).zip(&block.transactions) {
        let mined = mined.get(&(hash, index)).ok_or_else(|| {
            DumpError::Malformed(format!(
                "transaction {index} of block {number} has no receipt"
            ))
        })?;
        transactions.push(Arc::new(transaction(json, mined.info.from, number)?));
        let logs = mined.receipt.logs().len() as u64;
        receipts.push(ReceiptRecord {
            receipt: mined.receipt.clone(),
            gas_used: mined.info.gas_used,
            contract_address: mined.info.contract_address,
            first_log_index,
        });
        first_log_index += logs;
    }
    let withdrawals = block.withdrawals.clone();
    let record = BlockRecord {
        hash,
        transactions,
        ommers: block.ommers.clone(),
        withdrawals: block
            .header
            .withdrawals_root
            .map(|_| withdrawals.unwrap_or_default()),
        receipts,
        version: 0,
        from_dump: false,
        header: block.header.clone(),
    };
    Ok(LoadStep::Block {
        record: record.encode().into(),
        has_state,
    })
}

/// Parses a transaction of a block. The forms are `{transaction, impersonated_sender}`, and in older dumps `{"EIP1559":
/// {…}}` or the transaction itself. The hash is computed from the bytes and not taken from the dump.
pub(super) fn transaction(
    json: &RawValue,
    sender: Address,
    number: u64,
) -> Result<SignedTransaction, DumpError> {
    let malformed = |problem: String| {
        DumpError::Malformed(format!("a transaction of block {number}: {problem}"))
    };
    if parsed_json_bytes(json.get().as_bytes()) > TRANSACTION_BYTES_MAX {
        return Err(malformed("it has too many values".to_owned()));
    }
    let mut json: Value =
        serde_json::from_str(json.get()).map_err(|error| malformed(error.to_string()))?;
    let mut inner = match json.get_mut("transaction") {
        Some(inner) => inner.take(),
        None => json,
    };
    let old_names = [
        ("Legacy", "0x0"),
        ("EIP2930", "0x1"),
        ("EIP1559", "0x2"),
        ("EIP4844", "0x3"),
        ("EIP7702", "0x4"),
    ];
    for (name, tx_type) in old_names {
        if let Some(fields) = inner.get_mut(name) {
            inner = fields.take();
            let fields = inner.as_object_mut();
            let fields = fields.ok_or_else(|| malformed(format!("`{name}` is not an object")))?;
            fields.insert("type".to_owned(), tx_type.into());
        }
    }
    let envelope: Envelope =
        serde_json::from_value(inner).map_err(|error| malformed(error.to_string()))?;
    let bytes = envelope.encoded_2718();
    let envelope =
        Envelope::decode_2718(&mut &bytes[..]).map_err(|error| malformed(error.to_string()))?;
    // The envelope caches its hash: compute it before the value is shared.
    let _ = envelope.hash();
    Ok(SignedTransaction {
        envelope,
        sender,
        sidecar: None,
    })
}
