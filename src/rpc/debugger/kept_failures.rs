//! Keeps failed calls with the state that they have read, so that they can run again whatever has
//! happened to their chain since.

use crate::{
    context::caller::Caller,
    protocol::{
        error::RpcError,
        params::{Argument, Input},
    },
};
use alloy::{
    consensus::Header,
    primitives::{Address, B256, U256, map::HashMap},
};
use parking_lot::Mutex;
use praline_chain::{
    archive::Archive,
    evm::{call::CallContext, ecrecover::Signatures, trace::TracedCall},
    spec::ChainSpec,
    state::{AccountInfo, Bytecode, StateError, StateRead},
    view::View,
};
use praline_solidity::{Cause, StackTrace, check::Origin};
use praline_types::memory::{BUDGET, Holding, User};
use std::{
    cell::RefCell,
    collections::VecDeque,
    fmt,
    hash::BuildHasher,
    sync::{Arc, Weak},
};

/// The memory for all failures of a node, and the part that stays when memory is short.
const BYTES_MAX: usize = 16 << 20;
const BYTES_MIN: usize = 2 << 20;
/// The rough memory of an entry in a map, and of a failure without any.
const ENTRY_BYTES: usize = 200;
const FAILURE_BYTES: usize = 2_000;

/// A random number, so that a link never shows another failure after a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FailureId(u64);

impl FailureId {
    /// Begins the id with the digit `f`, which tells it from a block number.
    pub(crate) fn new(random: [u8; 8]) -> Self {
        Self(u64::from_le_bytes(random) | 0xf << 60)
    }
}

impl fmt::Display for FailureId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}", self.0)
    }
}

impl Argument for FailureId {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let text =
            Some(String::read(json)?).filter(|text| text.len() == 16 && text.starts_with('f'));
        let id = text.and_then(|text| u64::from_str_radix(&text, 16).ok());
        id.map(Self)
            .ok_or_else(|| "not the id of a failure".to_owned())
    }
}

/// What an execution has read.
#[derive(Debug, Default)]
struct Reads {
    accounts: HashMap<Address, Option<AccountInfo>>,
    slots: HashMap<(Address, U256), U256>,
    codes: HashMap<B256, Bytecode>,
    block_hashes: HashMap<u64, B256>,
}

struct RecordingState<'a>(RefCell<Reads>, &'a dyn StateRead);

impl StateRead for RecordingState<'_> {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        let account = self.1.account(address)?;
        self.0.borrow_mut().accounts.insert(address, account);
        Ok(account)
    }

    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        let value = self.1.storage(address, slot)?;
        self.0.borrow_mut().slots.insert((address, slot), value);
        Ok(value)
    }

    fn code(&self, code_hash: B256) -> Result<Bytecode, StateError> {
        let code = self.1.code(code_hash)?;
        self.0.borrow_mut().codes.insert(code_hash, code.clone());
        Ok(code)
    }
}

/// The execution itself reads only what is kept. Names, such as a token's symbol, also need the
/// present state, which is used only for accounts whose code has stayed.
struct KeptState<'a>(&'a Reads, &'a dyn StateRead);

impl StateRead for KeptState<'_> {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        self.0
            .accounts
            .get(&address)
            .copied()
            .map_or_else(|| self.1.account(address), Ok)
    }

    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        let code_in = |state: &dyn StateRead| {
            state
                .account(address)
                .ok()?
                .map(|account| account.code_hash)
        };
        match self.0.slots.get(&(address, slot)) {
            Some(value) => Ok(*value),
            None if code_in(self) == code_in(self.1) => self.1.storage(address, slot),
            None => Ok(U256::ZERO),
        }
    }

    fn code(&self, code_hash: B256) -> Result<Bytecode, StateError> {
        self.0
            .codes
            .get(&code_hash)
            .cloned()
            .map_or_else(|| self.1.code(code_hash), Ok)
    }
}

/// The part of a [`CallContext`] that one execution needs.
#[derive(Debug)]
pub(crate) struct KeptContext {
    spec: Arc<ChainSpec>,
    chain_id: u64,
    header: Header,
    signatures: Signatures,
    min_gas_price: u128,
    gas_cap: u64,
    reads: Reads,
    /// The version of the state that it has read, and that of the head then.
    versions: Option<(u64, u64)>,
}

impl KeptContext {
    /// Calls `run` in a context, and keeps what it reads there.
    pub(crate) fn record<T>(
        view: &View,
        version: Option<u64>,
        context: &CallContext<'_>,
        run: impl FnOnce(&CallContext<'_>) -> T,
    ) -> (T, Self) {
        let state = RecordingState(RefCell::default(), context.state);
        let block_hash = |number: u64| {
            let hash = (context.block_hash)(number)?;
            state.0.borrow_mut().block_hashes.insert(number, hash);
            Ok(hash)
        };
        let result = run(&CallContext {
            state: &state,
            block_hash: &block_hash,
            ..*context
        });
        let kept = Self {
            spec: Arc::clone(view.chain().spec()),
            chain_id: context.chain_id,
            header: context.header.clone(),
            signatures: context.signatures.clone(),
            min_gas_price: context.min_gas_price,
            gas_cap: context.gas_cap,
            reads: state.0.take(),
            versions: version.zip(Some(view.chain().version())),
        };
        (result, kept)
    }

    /// Calls `run` in the context as it was.
    pub(crate) fn restore<T>(&self, view: &View, run: impl FnOnce(&CallContext<'_>) -> T) -> T {
        run(&CallContext {
            spec: &self.spec,
            chain_id: self.chain_id,
            header: &self.header,
            state: &KeptState(&self.reads, view.chain().state()),
            block_hash: &|number| {
                Ok(self
                    .reads
                    .block_hashes
                    .get(&number)
                    .copied()
                    .unwrap_or_default())
            },
            signatures: &self.signatures,
            min_gas_price: self.min_gas_price,
            gas_cap: self.gas_cap,
            cancel: view.cancel_flag(),
        })
    }
}

/// A call or an estimate that has failed.
#[derive(Debug)]
pub(crate) struct FailedCall {
    pub(crate) method: &'static str,
    /// The named chain on which it ran, or on one of whose branches; `None`: the main chain.
    pub(crate) chain: Option<String>,
    /// Unix milliseconds.
    pub(crate) at_ms: u64,
    pub(crate) call: Arc<TracedCall>,
    pub(crate) context: KeptContext,
    /// The history of its chain or branch.
    pub(crate) archive: Weak<Archive>,
    /// Its values as they were printed, whose writers a revert may have removed since.
    pub(crate) trace: Arc<StackTrace>,
}

impl FailedCall {
    /// Returns the version on which it ran, if an archive is certain to have that history.
    pub(crate) fn version_in(&self, archive: &Arc<Archive>) -> Option<u64> {
        let (version, head) = self.context.versions?;
        let is_same = self.archive.ptr_eq(&Arc::downgrade(archive));
        (is_same && !archive.is_reverted_since(head)).then_some(version)
    }

    /// Returns a number that is equal for the repetitions of a request that fails in the same way,
    /// on equal storage.
    pub(super) fn fingerprint(&self, hasher: &impl BuildHasher) -> u64 {
        let request = &self.call.request;
        let overrides = (self.call.state.is_some() || self.call.block.is_some())
            .then(|| format!("{:?}", self.call));
        let asked = hasher.hash_one((
            self.method,
            request.from,
            request.to,
            request.value,
            request.gas,
            request.input.input(),
            overrides,
        ));
        let reads = &self.context.reads;
        let slots = reads.slots.iter().map(|slot| hasher.hash_one(slot));
        let codes = reads.codes.keys().map(|code| hasher.hash_one(code));
        slots
            .chain(codes)
            .fold(asked ^ hash_causes(&self.trace, hasher), u64::wrapping_add)
    }

    fn bytes(&self) -> usize {
        let (call, reads) = (&self.call, &self.context.reads);
        // The JSON of a request and its overrides is about as large as their memory.
        let asked = serde_json::to_vec(&(&call.request, &call.state, &call.block))
            .map_or(0, |json| json.len());
        let overridden = call.state.as_ref().map_or(0, HashMap::len);
        let entries =
            reads.accounts.len() + reads.slots.len() + reads.block_hashes.len() + 2 * overridden;
        FAILURE_BYTES
            + asked
            + self.trace.bytes()
            + entries * ENTRY_BYTES
            + reads.codes.values().map(Bytecode::len).sum::<usize>()
    }
}

/// Hashes where and why a call and its inner calls have failed, and the balances that have decided
/// that. The time is left out, because it changes between two polls.
fn hash_causes(trace: &StackTrace, hasher: &impl BuildHasher) -> u64 {
    // The arguments of an error may contain the time.
    let error = match &trace.cause {
        Cause::CustomError { name, .. } => name.as_bytes(),
        _ => &trace.data,
    };
    let places: Vec<_> = trace
        .frames
        .iter()
        .map(|frame| (frame.address, frame.location.as_ref().map(|at| at.line)))
        .collect();
    let balances: Vec<_> = (trace.check.iter().flat_map(|check| &check.values))
        .filter(|value| matches!(value.origin, Origin::Account))
        .map(|value| value.word)
        .collect();
    let inner: Vec<_> = (trace.caused_by.iter())
        .map(|(_, inner)| hash_causes(inner, hasher))
        .collect();

    hasher.hash_one((trace.cause.kind(), error, places, balances, inner))
}

/// The failures of all chains of a node with their sizes, the oldest first.
#[derive(Debug, Default)]
pub(crate) struct KeptFailures(Mutex<Queue>);

#[derive(Debug, Default)]
struct Queue {
    failures: VecDeque<(FailureId, Holding, Arc<FailedCall>)>,
    bytes: usize,
}

impl Queue {
    fn drop_oldest_beyond(&mut self, limit: usize) {
        while self.bytes > limit
            && let Some((_, memory, _)) = self.failures.pop_front()
        {
            self.bytes -= memory.bytes();
        }
    }
}

fn present_limit() -> usize {
    BUDGET.cache_bytes(BYTES_MAX).max(BYTES_MIN)
}

impl KeptFailures {
    /// Keeps a failure in place of the oldest ones. Returns `false` if it is too large.
    pub(crate) fn add(&self, id: FailureId, failure: &Arc<FailedCall>) -> bool {
        let bytes = failure.bytes();
        let limit = present_limit();
        if bytes > limit / 2 {
            return false;
        }

        let memory = BUDGET.holding(User::Failures);
        memory.set(bytes);
        let mut queue = self.0.lock();
        queue.failures.push_back((id, memory, Arc::clone(failure)));
        queue.bytes += bytes;
        queue.drop_oldest_beyond(limit);
        true
    }

    /// Evicts the failures that exceed the memory budget, also while no new ones arrive.
    pub(crate) fn tick(&self) {
        self.0.lock().drop_oldest_beyond(present_limit());
    }

    pub(crate) fn remove(&self, id: FailureId) {
        let mut queue = self.0.lock();
        let index = queue.failures.iter().rposition(|(kept, ..)| *kept == id);
        if let Some((_, memory, _)) = index.and_then(|index| queue.failures.remove(index)) {
            queue.bytes -= memory.bytes();
        }
    }

    /// Returns a failure, if the caller's token reaches its chain.
    pub(crate) fn get(&self, id: FailureId, caller: &Caller) -> Result<Arc<FailedCall>, RpcError> {
        let queue = self.0.lock();
        let found = queue.failures.iter().rfind(|(kept, ..)| *kept == id);
        found
            .map(|(.., failure)| Arc::clone(failure))
            .filter(|failure| caller.check_chain(failure.chain.as_deref()).is_ok())
            .ok_or_else(|| {
                RpcError::not_found(format!(
                    "failure {id} has expired, or happened at another node. A node keeps only its \
                 latest failures, until it stops"
                ))
            })
    }
}
