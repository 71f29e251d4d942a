//! Helpers for tests of chains: chain specs, accounts, entries, and a chain with its archive.
#![allow(clippy::unwrap_used)]
#![cfg_attr(not(test), allow(dead_code))] // the fuzz targets need some of it

use super::{
    Applied, Chain,
    accounts::DevAccount,
    archive::{Archive, MemoryStore},
    block::BlockRecord,
    command::{Answer, Body, Cheat, Entry, Outcome},
    spec::{ChainSpec, Hardfork},
    state::State,
    transaction::SignedTransaction,
    view::View,
};
use crate::build::{BuiltBlock, Template};
use crate::command::{Envelope, Extension};
use crate::evm::{environment::ValidationMode, given_transactions::GivenTransactions};
use alloy::{
    consensus::{TxEip1559, TxLegacy, TypedTransaction},
    primitives::{Address, B256, Bytes, TxKind, U256, keccak256},
};
use alloy_trie::{TrieAccount, root};
use praline_types::{LogPosition, RequestId};
use std::sync::Arc;

/// The time at which tests take place, Unix milliseconds.
pub const NOW_MS: u64 = 1_700_000_000_000;

/// Returns the spec of a chain with three rich accounts.
pub fn spec(hardfork: Hardfork) -> Arc<ChainSpec> {
    let accounts: Vec<_> = (1..=3_u8)
        .map(|number| DevAccount::from_key(B256::repeat_byte(number)).unwrap())
        .collect();
    let balance = U256::from(10_u64).pow(U256::from(24));
    let start = NOW_MS / 1000 - 1000;
    Arc::new(ChainSpec::dev(hardfork, start, accounts, balance))
}

/// Signs an EIP-1559 transaction.
pub fn transaction(
    account: &DevAccount,
    nonce: u64,
    to: TxKind,
    value: u64,
    input: Bytes,
) -> Arc<SignedTransaction> {
    let transaction = TypedTransaction::Eip1559(TxEip1559 {
        chain_id: 31337,
        nonce,
        gas_limit: 1_000_000,
        max_fee_per_gas: 100_000_000_000,
        max_priority_fee_per_gas: 1_000_000_000,
        to,
        value: U256::from(value),
        access_list: alloy::rpc::types::AccessList::default(),
        input,
    });
    Arc::new(account.sign_transaction(transaction).unwrap())
}

/// Signs a legacy transaction, for the forks before London.
pub fn legacy_transaction(
    account: &DevAccount,
    nonce: u64,
    to: TxKind,
    value: u64,
    input: Bytes,
) -> Arc<SignedTransaction> {
    let transaction = TypedTransaction::Legacy(TxLegacy {
        chain_id: Some(31337),
        nonce,
        gas_price: 100_000_000_000,
        gas_limit: 1_000_000,
        to,
        value: U256::from(value),
        input,
    });
    Arc::new(account.sign_transaction(transaction).unwrap())
}

/// Builds an entry on `chain`, and returns it with its digest.
pub fn entry(chain: &Chain, body: Body) -> (Entry, B256) {
    let entry = Entry {
        base: chain.position(),
        proposed_at_ms: NOW_MS,
        answers: Vec::new(),
        body,
        applied: None,
    };
    let digest = keccak256(entry.encode().unwrap());
    (entry, digest)
}

/// Applies a cheat to `chain`.
pub fn cheat(chain: &Chain, cheat: Cheat) -> Applied {
    let (entry, digest) = entry(chain, Body::Cheat(cheat));
    chain.apply(&entry, digest, LogPosition::default()).unwrap()
}

/// Builds a block on `chain` from its pool and `more`, and returns it with its entry.
pub fn block(chain: &Chain, more: &[Arc<SignedTransaction>]) -> (Entry, B256, BuiltBlock) {
    let mut pool = chain.pool().clone();
    for transaction in more {
        pool.insert(
            transaction.clone(),
            chain.nonce(transaction.sender).unwrap(),
        )
        .unwrap();
    }
    let built = chain
        .build_block(&pool, chain.next_timestamp(NOW_MS))
        .unwrap();
    let (entry, digest) = entry(chain, Body::Blocks(vec![built.proposal()]));
    (entry, digest, built)
}

/// Builds a block with exactly these transactions, by the rules of a dev chain or of an import.
pub fn block_by_rules(
    chain: &Chain,
    validation: ValidationMode,
    sent: &[Arc<SignedTransaction>],
) -> BuiltBlock {
    let header = chain.next_header(chain.head().header.timestamp + 1);
    let template = Template {
        transactions_root: None,
        withdrawals: header
            .withdrawals_root
            .map(|_| alloy::eips::eip4895::Withdrawals::default()),
        header,
        ommers: &[],
        validation,
        limit: None,
    };
    let built = chain.run_block(template, &mut GivenTransactions(sent.iter()));
    built.unwrap()
}

/// Computes the state root with alloy-trie's hash builder, independently of the trie.
pub fn recomputed_root(state: &State) -> B256 {
    root::state_root_unhashed(state.accounts().map(|(address, account)| {
        let slots = state
            .storage_of(address)
            .map(|(slot, value)| (B256::from(slot), value));
        let account = TrieAccount {
            nonce: account.nonce,
            balance: account.balance,
            storage_root: root::storage_root_unhashed(slots),
            code_hash: account.code_hash,
        };
        (address, account)
    }))
}

/// A chain with its archive, as on a node.
#[derive(Debug)]
pub struct TestNode {
    /// The newest chain.
    pub chain: Chain,
    /// The archive of its blocks and states.
    pub archive: Arc<Archive>,
    pub(crate) store: Arc<MemoryStore>,
}

impl TestNode {
    /// Creates a new chain.
    pub fn new(spec: Arc<ChainSpec>) -> Self {
        let store = Arc::new(MemoryStore::default());
        let archive = Arc::new(Archive::new(store.clone()));
        let (chain, changes) = Chain::genesis(spec);
        archive
            .append(&changes, chain.state(), Arc::new(chain.clone()))
            .unwrap();
        Self {
            chain,
            archive,
            store,
        }
    }

    /// Encodes, decodes and applies an entry with this body, and returns its outcome and the blocks that left the
    /// chain.
    pub fn apply(&mut self, body: Body) -> (Outcome, Vec<Arc<BlockRecord>>) {
        self.apply_envelope(body, None)
    }

    /// Applies an entry with this extension.
    pub fn extend(&mut self, extension: Extension) {
        self.apply_envelope(Body::Admit(Vec::new()), Some(extension));
    }

    fn apply_envelope(
        &mut self,
        body: Body,
        extension: Option<Extension>,
    ) -> (Outcome, Vec<Arc<BlockRecord>>) {
        let request = RequestId([7; 16]);
        let entry = Entry {
            answers: vec![Answer {
                request,
                outcome: None,
                complete: true,
            }],
            ..entry(&self.chain, body).0
        };
        let bytes = Envelope { entry, extension }.encode().unwrap();
        let envelope = Envelope::decode(&bytes).unwrap();
        let history = &*self.archive;
        let applied = self
            .chain
            .apply_envelope(&envelope, keccak256(bytes), LogPosition::default(), history)
            .unwrap();
        assert!(!applied.skipped);
        let chain = Arc::new(applied.chain.clone());
        let removed = self
            .archive
            .append(&applied.changes, chain.state(), chain.clone())
            .unwrap()
            .unwrap_or_default();
        self.chain = applied.chain;
        (applied.answers[0].1.clone(), removed)
    }

    /// Applies a cheat.
    pub fn cheat(&mut self, cheat: Cheat) -> Outcome {
        self.apply(Body::Cheat(cheat)).0
    }

    /// Mines a block with these transactions and returns its hash.
    pub fn mine(&mut self, transactions: &[Arc<SignedTransaction>]) -> B256 {
        let (_, _, built) = block(&self.chain, transactions);
        self.apply(Body::Blocks(vec![built.proposal()]));
        self.chain.head().hash
    }

    /// Returns the same chain after a restart from its store.
    pub fn restarted(&self) -> Self {
        self.archive.flush().unwrap();
        self.crashed()
    }

    /// Returns the chain of the last flush, as after a crash.
    pub fn crashed(&self) -> Self {
        let archive = Arc::new(Archive::new(self.store.clone()));
        let (state, checkpoint) = archive.load().unwrap().unwrap();
        let spec = self.chain.configured_spec().clone();
        let chain = Chain::restore(spec, &checkpoint, state, &archive).unwrap();
        Self {
            chain,
            archive,
            store: self.store.clone(),
        }
    }

    /// Returns the same chain on another node, which has installed a snapshot of it.
    pub fn copied(&self) -> Self {
        self.archive.flush().unwrap();
        let mut other = Self::new(self.chain.configured_spec().clone());
        let chunks = self.archive.snapshot().unwrap().chunks().unwrap();
        other.archive.install(chunks).unwrap();
        let (state, checkpoint) = other.archive.load().unwrap().unwrap();
        let spec = self.chain.configured_spec().clone();
        other.chain = Chain::restore(spec, &checkpoint, state, &other.archive).unwrap();
        other
    }

    /// Returns a view of the chain.
    pub fn view(&self) -> View {
        View::new(
            Arc::new(self.chain.clone()),
            Arc::clone(&self.archive),
            NOW_MS,
        )
    }

    /// Returns the balance of an account after a block.
    pub fn balance_at(&self, number: u64, address: Address) -> U256 {
        let at = self.view().block_and_state(number.into()).unwrap();
        let account = at.state.account(address).unwrap();
        account.map_or(U256::ZERO, |account| account.balance)
    }
}

/// Checks that two chains are equal in everything that a client can see.
pub fn assert_same(one: &Chain, other: &Chain) {
    assert_eq!(one.position(), other.position());
    assert_eq!(one.head(), other.head());
    assert_eq!(one.state().root(), other.state().root());
    assert_eq!(one.settings(), other.settings());
    assert_eq!(one.version(), other.version());
    assert_eq!(one.pool().encode(), other.pool().encode());
    let snapshots = |chain: &Chain| chain.live_snapshots().collect::<Vec<_>>();
    assert_eq!(snapshots(one), snapshots(other));
    for number in one.hashes.keys().chain(other.hashes.keys()).copied() {
        assert_eq!(one.recent_hash(number), other.recent_hash(number));
    }
}
