//! Builds the clients' writes, of every kind.

mod rare;

use super::contracts;
use crate::{
    plan::{
        ACCOUNTS, ADD_BALANCE, Operation, REVERT, ROLLBACK, SET_AUTOMINE, SET_CODE,
        SET_INTERVAL_MINING, SNAPSHOT,
    },
    world::{forked_network, node::Process},
};
use alloy::{
    consensus::{TxEip1559, TypedTransaction},
    primitives::{Address, B256, Bytes, TxKind, U256, bytes},
    rpc::types::TransactionRequest,
};
use praline_chain::{
    Chain,
    accounts::DevAccount,
    command::{Cheat, Write},
    import::ImportedBlock,
    load::{AccountChange, LoadPart, LoadStep},
    pool::Pool,
    spec::{ChainSpec, Instamine},
    transaction::SignedTransaction,
};
use praline_replica::api::Backend as _;
use std::sync::Arc;

/// One contract stores the caller's argument, the other one destroys itself.
static CODES: [Bytes; 2] = [bytes!("5f35600155"), bytes!("33ff")];

/// Returns the name of a key in the key-value store.
pub(super) fn key_name(key: u64) -> String {
    format!("key{key}")
}

/// Returns the value that an operation writes.
pub(super) fn value_of(number: u64) -> String {
    format!("\"{number}\"")
}

fn account(spec: &ChainSpec, number: u64) -> Option<&DevAccount> {
    spec.accounts
        .get(usize::try_from(number % ACCOUNTS).unwrap_or_default())
}

fn address(spec: &ChainSpec, number: u64) -> Address {
    account(spec, number).map_or(Address::ZERO, |account| account.address)
}

fn signed(spec: &ChainSpec, from: u64, nonce: u64, value: u64) -> Option<Arc<SignedTransaction>> {
    let transaction = TypedTransaction::Eip1559(TxEip1559 {
        chain_id: spec.chain_id,
        nonce,
        gas_limit: 21_000,
        max_fee_per_gas: 100_000_000_000,
        max_priority_fee_per_gas: 1_000_000_000,
        to: TxKind::Call(address(spec, from + 1)),
        value: U256::from(value),
        access_list: alloy::rpc::types::AccessList::default(),
        input: Bytes::new(),
    });
    let account = account(spec, from)?;
    Some(Arc::new(account.sign_transaction(transaction).ok()?))
}

fn unsigned(spec: &ChainSpec, from: u64, value: u64) -> TransactionRequest {
    TransactionRequest {
        from: Some(address(spec, from)),
        to: Some(TxKind::Call(address(spec, from + 1))),
        value: Some(U256::from(value)),
        gas: Some(21_000),
        ..TransactionRequest::default()
    }
}

/// Returns the write of an operation; `None` if the operation is a read.
pub(super) fn write(process: &Process, operation: Operation, number: u64) -> Option<Write> {
    let chain = process.replica.local();
    let spec = chain.spec();
    let now_ms = process.replica.now_ms();
    Some(match operation {
        Operation::Get(_) | Operation::Fork | Operation::ReadNetwork(_) => return None,
        Operation::CallNetwork(from, value) => forked_network::call(address(spec, from), value),
        Operation::Contract(from, value) => contracts::write(spec, address(spec, from), value),
        Operation::Push(key) => Write::KvPut {
            key: key_name(key),
            value: value_of(number),
        },
        Operation::Send(from, value) => Write::Unsigned(Box::new(unsigned(spec, from, value))),
        Operation::SendSigned(from, value) => {
            let sender = address(spec, from);
            let nonce = chain.pool().next_nonce(sender, chain.nonce(sender).ok()?);
            Write::Transaction(signed(spec, from, nonce, value)?)
        }
        Operation::Mine(count) => Write::Mine {
            count,
            interval_seconds: None,
            timestamp: None,
        },
        Operation::Cheat(which, value) => Write::Cheat(cheat(&chain, now_ms, which, value)),
        Operation::Reorg(depth) => Write::Reorg {
            depth,
            transactions: Vec::new(),
        },
        Operation::Import(count) => Write::Import(blocks(&chain, now_ms, count)),
        Operation::Load(value) => Write::Load(Arc::new(dump(value))),
        Operation::Rare(which, value) => rare::write(&chain, which, value)?,
    })
}

/// Builds empty blocks on the current chain.
fn blocks(chain: &Chain, now_ms: u64, count: u64) -> Vec<Arc<ImportedBlock>> {
    let mut chain = chain.clone();
    let mut blocks = Vec::new();
    for _ in 0..count {
        let timestamp = chain.next_timestamp(now_ms);
        let Ok(built) = chain.build_block(&Pool::default(), timestamp) else {
            break;
        };
        if chain.append_block(&built, now_ms).is_err() {
            break;
        }
        let block = &built.block;
        blocks.push(Arc::new(ImportedBlock {
            header: block.header.clone(),
            transactions: block.transactions.clone(),
            ommers: block.ommers.clone(),
            withdrawals: block.withdrawals.clone(),
        }));
    }
    blocks
}

fn dump(value: u64) -> LoadPart {
    let account = AccountChange::Set {
        address: contract(value),
        nonce: value % 3,
        keeps_higher_nonce: value.is_multiple_of(2),
        balance: U256::from(value % 1_000),
        code: None,
        clears_storage: value.is_multiple_of(3),
        storage: vec![(U256::from(value % 4), U256::from(value % 5))],
    };
    LoadPart {
        steps: vec![
            LoadStep::Accounts(vec![account]),
            LoadStep::Finish {
                gas_limit: None,
                coinbase: Some(contract(value)),
            },
        ],
    }
}

/// Returns an address that no client sends from.
fn contract(value: u64) -> Address {
    Address::with_last_byte(0xc0 + u8::try_from(value % 5).unwrap_or_default())
}

/// Returns a cheat with values derived from `value`.
pub(super) fn cheat(chain: &Chain, now_ms: u64, number: u64, value: u64) -> Cheat {
    let spec = chain.spec();
    let (own, other) = (address(spec, value), contract(value));
    let small = value % 1_000;
    match number {
        SNAPSHOT => Cheat::Snapshot,
        REVERT => Cheat::Revert { id: value % 6 },
        ADD_BALANCE => Cheat::AddBalance {
            address: own,
            amount: U256::from(small),
        },
        SET_AUTOMINE => Cheat::SetAutomine {
            enabled: value % 10 < 7,
        },
        SET_INTERVAL_MINING => Cheat::SetIntervalMining {
            interval_ms: if small < 700 { 0 } else { small },
        },
        5 => Cheat::SetTime {
            timestamp: now_ms / 1_000 + small,
            now_ms,
        },
        6 => Cheat::SetNextBlockTimestamp {
            timestamp: chain.head().header.timestamp + small,
        },
        7 => Cheat::SetBlockTimestampInterval {
            seconds: value.is_multiple_of(2).then_some(small),
        },
        8 => Cheat::IncreaseTime {
            seconds: i128::from(small) - 20,
        },
        9 => Cheat::SetBalance {
            address: other,
            balance: U256::from(small % 3),
        },
        SET_CODE => Cheat::SetCode {
            address: other,
            code: CODES[usize::from(value.is_multiple_of(2))].clone(),
        },
        11 => Cheat::SetNonce {
            address: other,
            nonce: small % 5,
        },
        12 => Cheat::SetStorageAt {
            address: other,
            slot: U256::from(value % 4),
            value: U256::from(small % 7),
        },
        13 => Cheat::Impersonate { address: other },
        14 => Cheat::StopImpersonating { address: other },
        15 => Cheat::AutoImpersonate {
            enabled: value.is_multiple_of(2),
        },
        16 => Cheat::SetCoinbase { address: other },
        17 => Cheat::SetNextBlockBaseFee { base_fee: small },
        18 => Cheat::SetNextPrevRandao {
            value: B256::from(U256::from(value)),
        },
        _ => rare_cheat(chain, number, value),
    }
}

fn rare_cheat(chain: &Chain, number: u64, value: u64) -> Cheat {
    let (own, other) = (address(chain.spec(), value), contract(value));
    let passphrase = B256::with_last_byte(1);
    let small = value % 1_000;
    match number {
        19 => Cheat::SetBlockGasLimit {
            gas_limit: 20_000_000 + small,
        },
        20 => Cheat::SetMinGasPrice {
            price: u128::from(small % 3),
        },
        21 => Cheat::SetChainId {
            chain_id: chain.spec().chain_id + u64::from(small < 200),
        },
        22 => {
            let waiting = chain.pool().iter().next();
            Cheat::DropTransaction {
                hash: waiting.map_or(B256::ZERO, |transaction| *transaction.hash()),
            }
        }
        23 => Cheat::DropAllTransactions,
        24 => Cheat::DropTransactionsOf { address: own },
        ROLLBACK => Cheat::Rollback { depth: value % 4 },
        26 => Cheat::SetExtraData {
            data: value.to_be_bytes().into(),
        },
        27 => Cheat::AddAccount {
            address: other,
            key: None,
            passphrase,
        },
        28 => Cheat::RemoveAccount {
            address: other,
            passphrase,
        },
        29 => Cheat::LockAccount { address: other },
        30 => Cheat::UnlockAccount {
            address: other,
            passphrase,
            until_ms: u64::MAX,
        },
        31 => Cheat::ImpersonateSignature {
            signature: vec![value.to_be_bytes()[7]; 65].into(),
            address: other,
        },
        32 => Cheat::SetInstamine {
            mode: if value.is_multiple_of(2) {
                Instamine::Eager
            } else {
                Instamine::Strict
            },
        },
        33 => Cheat::ImpersonateSigner {
            signature: vec![value.to_be_bytes()[7]; 65].into(),
            address: other,
        },
        _ => Cheat::Reset,
    }
}

#[cfg(test)]
mod tests;
