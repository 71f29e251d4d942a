//! Simulates the upstream network that the cluster forks. It is slow and fails at random, and only some members have
//! its URL.
//!
//! Its state is a formula, so a client's read on the fork can be checked without the log. No slot is zero upstream, so
//! a missing fact that is read as zero is a violation.

use super::executor::{self, Timer};
use crate::checks::{history::Reply, invariants::Invariants};
use alloy::{
    consensus::Header,
    primitives::{Address, B256, Bytes, KECCAK256_EMPTY, TxKind, U256, bytes, keccak256},
    rpc::types::TransactionRequest,
};
use futures::future::{BoxFuture, FutureExt as _};
use praline_chain::{
    ForkBase, ForkPoint,
    command::{Outcome, Write},
    facts::{Certainty, FactKey, Facts, MissingFacts},
    spec::Hardfork,
    state::{AccountInfo, StateRead as _},
};
use praline_replica::{
    Replica,
    api::{Backend as _, WriteError},
    upstream::{ForkTarget, Upstream, UpstreamError},
};
use praline_types::MemberId;
use std::{sync::Arc, time::Duration};

/// The number of the block that is forked.
const BLOCK: u64 = 100;
/// The number of upstream contracts.
const CONTRACTS: u64 = 3;
/// The number of slots that clients read.
const SLOTS: u64 = 8;
/// The share of requests that fail, in thousandths.
const FAILING: u64 = 150;
/// `sstore(100, sload(calldata[0]) + sload(calldata[0] + 1))`.
static CODE: Bytes = bytes!("5f355460015f350154016064" "5500");
/// The slot in which a contract keeps the sum that it computed last.
const SUM: u64 = 100;
/// The maximum number of attempts of one read. Each fetches the facts that the previous one lacked.
const ROUNDS_MAX: usize = 16;

/// A member's upstream client.
#[derive(Debug)]
pub(crate) struct SimUpstream {
    /// Whether the member has a URL. Members without one send their queries to those with one.
    pub(crate) has_url: bool,
}

impl SimUpstream {
    /// Creates a member's client. Every second member has a URL.
    pub(crate) fn new(id: MemberId) -> Self {
        Self {
            has_url: id % 2 == 1,
        }
    }
}

fn contract(number: u64) -> Address {
    Address::left_padding_from(&(0xd000 + number % CONTRACTS).to_be_bytes())
}

fn account(address: Address) -> Option<AccountInfo> {
    let is_contract = (0..CONTRACTS).any(|number| contract(number) == address);
    is_contract.then(|| AccountInfo {
        nonce: 1,
        balance: U256::from(5),
        code_hash: keccak256(&CODE),
    })
}

/// Returns the value of a slot, which is never zero.
fn slot(address: Address, slot: U256) -> U256 {
    if account(address).is_none() {
        return U256::ZERO;
    }
    let digest = keccak256([address.as_slice(), &slot.to_be_bytes::<32>()].concat());
    U256::from(u64::from(digest[0]) + 1)
}

fn header() -> Header {
    Header {
        number: BLOCK,
        timestamp: executor::START_MS / 1_000 - 500,
        gas_limit: 30_000_000,
        base_fee_per_gas: Some(1_000_000_000),
        withdrawals_root: Some(B256::ZERO),
        ..Header::default()
    }
}

/// Returns the base of a fork.
pub(crate) fn base() -> ForkBase {
    let header = header();
    ForkBase {
        hash: header.hash_slow(),
        chain_id: 31337,
        hardfork: Hardfork::Shanghai,
        gas_limit: header.gas_limit,
        facts: Arc::default(),
        shown: "{}".to_owned(),
        keeps_delegations: false,
        network: None,
        replay: None,
        header,
    }
}

/// Simulates the latency of a request, which may fail.
async fn request() -> Result<(), UpstreamError> {
    let (pause_us, fails) = executor::random(|random| {
        let longest_us = *random.one_of(&[1_000, 20_000, 300_000]).unwrap_or(&1_000);
        (random.below(longest_us), random.chance(FAILING))
    });
    Timer::after(Duration::from_micros(pause_us)).await;
    if fails {
        return Err(UpstreamError::Failed("the network is down".to_owned()));
    }
    Ok(())
}

impl Upstream for SimUpstream {
    fn host(&self) -> Option<String> {
        self.has_url.then(|| "simulated".to_owned())
    }

    fn set_url(&self, _: String, _: Option<ForkPoint>) -> BoxFuture<'_, Result<(), UpstreamError>> {
        async { Err(UpstreamError::NoUrl) }.boxed()
    }

    fn base(&self, _: ForkTarget) -> BoxFuture<'_, Result<ForkBase, UpstreamError>> {
        async {
            if !self.has_url {
                return Err(UpstreamError::NoUrl);
            }
            request().await?;
            Ok(base())
        }
        .boxed()
    }

    fn facts(
        &self,
        at: ForkPoint,
        keys: Vec<FactKey>,
    ) -> BoxFuture<'_, Result<Facts, UpstreamError>> {
        async move {
            request().await?;
            let mut facts = Facts {
                block: at.hash,
                ..Facts::default()
            };
            for key in keys {
                match key {
                    FactKey::Account(address) => {
                        let info = account(address);
                        let has_code = info.is_some_and(|info| info.code_hash != KECCAK256_EMPTY);
                        facts.codes.extend(has_code.then(|| CODE.clone()));
                        facts.accounts.push((address, info));
                    }
                    FactKey::Slot(address, key) => {
                        facts.slots.push((address, key, slot(address, key)));
                    }
                    FactKey::BlockHash(number) => {
                        facts
                            .block_hashes
                            .push((number, keccak256(number.to_be_bytes())));
                    }
                }
            }
            Ok(facts)
        }
        .boxed()
    }

    fn call(
        &self,
        _: ForkPoint,
        _: String,
        _: String,
    ) -> BoxFuture<'_, Result<String, UpstreamError>> {
        // The only call asks for the chain id, before a member finds a block for another one.
        async {
            request()
                .await
                .map(|()| format!("\"{:#x}\"", base().chain_id))
        }
        .boxed()
    }
}

/// Returns a transaction that makes an upstream contract read two of its slots.
pub(crate) fn call(from: Address, value: u64) -> Write {
    let first = U256::from(value % SLOTS);
    Write::Unsigned(Box::new(TransactionRequest {
        from: Some(from),
        to: Some(TxKind::Call(contract(value))),
        input: Bytes::from(first.to_be_bytes::<32>()).into(),
        gas: Some(100_000),
        ..TransactionRequest::default()
    }))
}

/// Replaces the chain with a fork of the upstream network.
pub(crate) async fn fork(replica: &Replica) -> Reply {
    match replica.fork(ForkTarget::default(), None).await {
        Ok(()) => Reply::Done(Outcome::Done),
        Err(error) => refused(&error),
    }
}

fn refused(error: &WriteError) -> Reply {
    match error {
        WriteError::Rejected(rejection) => Reply::Refused(rejection.to_string()),
        WriteError::Unavailable(unavailable) => Reply::Unavailable {
            may_happen: unavailable.may_happen,
        },
    }
}

/// Returns whether `value` is possible for a slot: its upstream value, or a sum that the contract computed.
fn is_possible(address: Address, key: U256, value: U256) -> bool {
    let of = |number: u64| slot(address, U256::from(number));
    let mut sums = (0..SLOTS).map(|first| of(first) + of(first + 1));
    value == slot(address, key) || (key == U256::from(SUM) && sums.any(|sum| sum == value))
}

/// Reads a slot of an upstream contract, and checks that its value is possible.
pub(crate) async fn read(
    replica: &Replica,
    node: MemberId,
    invariants: &Invariants,
    value: u64,
) -> Reply {
    let key = if value.is_multiple_of(4) {
        SUM
    } else {
        value % SLOTS
    };
    let (address, key) = (contract(value), U256::from(key));
    for _ in 0..ROUNDS_MAX {
        let Ok(chain) = replica.read().await else {
            return Reply::ReadFailed;
        };
        if chain.fork().is_none() {
            return Reply::Read {
                position: chain.position(),
                value: None,
            };
        }
        let missing = MissingFacts::default();
        let found = chain.collecting(&missing).state().storage(address, key);
        let keys = missing.take();
        if keys.is_empty() {
            let is_right = |found: &U256| is_possible(address, key, *found);
            if !found.as_ref().is_ok_and(is_right) {
                invariants.violated(format!(
                    "node {node} has {found:?} in slot {key} of {address}, and the network {}",
                    slot(address, key)
                ));
            }
            return Reply::Read {
                position: chain.position(),
                value: None,
            };
        }
        if let Err(error) = replica.fetch_facts(keys, Certainty::Exact).await {
            return refused(&error);
        }
    }
    Reply::ReadFailed
}
