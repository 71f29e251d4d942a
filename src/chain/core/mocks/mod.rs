//! Mocked calls (`anvil_mockCall`).
//!
//! A mock is state. The code of a mocked address moves to its *holder*, an address that is derived from it. A generated
//! *dispatcher* takes its place, which has the mocks and passes all other calls to the holder by `DELEGATECALL`. So
//! snapshots, branches, dumps and old traces need nothing, and no run of the EVM knows of mocks.

mod dispatcher;
#[cfg(test)]
mod tests;

use crate::{
    ApplyError, Chain, Rejection,
    archive::StateChanges,
    command::Cheat,
    evm::precompiles::active_precompiles,
    facts::{FactKey, Facts},
    history::NoHistory,
    holder::holder,
    spec::Hardfork,
    state::{StateError, StateRead},
};
use alloy::primitives::{Address, Bytes, KECCAK256_EMPTY};
use dispatcher::{Dispatcher, Header, Original};
use revm::bytecode::Bytecode;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

pub use crate::holder::is_holder;

/// The limit on the mocks of an address.
pub const MOCKS_MAX: usize = 1_024;
/// The limit on the size of their prefixes and outputs, bytes.
pub const MOCK_BYTES_MAX: usize = 1 << 20;

/// The response to all calls whose data begins with a prefix.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mock {
    /// The beginning of the call data.
    pub prefix: Bytes,
    /// The return data or the revert data.
    pub output: Bytes,
    /// Whether the calls revert.
    pub reverts: bool,
}

/// A change of mocks. Each member computes the new code from its state, so concurrent changes lose nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MockChange {
    /// Adds a mock to an address, or replaces the one with the same prefix.
    Set(Address, Mock),
    /// Removes all mocks of some addresses.
    Clear(Vec<Address>),
}

/// Returns the address that has the code behind a dispatcher; `None` for any other code.
pub fn holder_behind(code: &[u8]) -> Option<Address> {
    Header::of(code).map(|header| holder(header.address))
}

/// Returns the code that an address has apart from its mocks.
pub fn unmocked_code(state: &dyn StateRead, address: Address) -> Result<Bytes, StateError> {
    let code = code_at(state, address)?.original_bytes();
    match Header::of(&code) {
        None => Ok(code),
        Some(header) if header.original == Original::Empty => Ok(Bytes::new()),
        Some(header) => Ok(code_at(state, holder(header.address))?.original_bytes()),
    }
}

/// Returns the mocks of an address, the longest prefix first.
pub fn mocks_at(state: &dyn StateRead, address: Address) -> Result<Vec<Mock>, StateError> {
    let dispatcher = Dispatcher::parse(address, code_at(state, address)?.original_byte_slice());
    Ok(dispatcher.map_or_default(|dispatcher| dispatcher.mocks().to_vec()))
}

/// Returns the mock that responds to a call.
pub fn mock_of(state: &dyn StateRead, address: Address, input: &[u8]) -> Option<Mock> {
    mocks_at(state, address)
        .ok()?
        .into_iter()
        .find(|mock| input.starts_with(&mock.prefix))
}

/// Returns the dispatcher of an address without code, in one step.
#[cfg(feature = "test-utils")]
pub fn dispatcher_code(address: Address, mocks: impl Iterator<Item = Mock>) -> Bytes {
    let mut dispatcher = Dispatcher::new(address, Original::Empty);
    mocks.for_each(|mock| dispatcher.insert(mock));
    dispatcher.code()
}

/// Returns whether a code is the dispatcher of an account that is no contract.
pub(crate) fn is_mocked_eoa(code: &[u8]) -> bool {
    Header::of(code).is_some_and(|header| header.original != Original::Contract)
}

fn code_at(state: &dyn StateRead, address: Address) -> Result<Bytecode, StateError> {
    state.code(state.account(address)?.unwrap_or_default().code_hash)
}

impl Chain {
    /// Returns the addresses that were mocked on this chain, and those whose dispatcher was replaced since. The mocks
    /// of an upstream node are a part of its network. The search reads each account, and needs no missing fact.
    pub fn mocked_addresses(&self) -> Vec<Address> {
        let with_own_code = self
            .state
            .unordered_accounts()
            .filter(|(address, info, _)| {
                let upstream = self.state.network_account(*address);
                info.code_hash != KECCAK256_EMPTY
                    && upstream.is_none_or(|known| known.code_hash != info.code_hash)
            });
        let (mut mocked, mut holders) = (BTreeSet::new(), BTreeSet::new());
        for (address, info, _) in with_own_code {
            let code = self.state.code(info.code_hash).unwrap_or_default();
            if is_holder(address) {
                holders.insert(address);
            } else if Header::of(code.original_byte_slice())
                .is_some_and(|header| header.address == address)
            {
                mocked.insert(address);
            }
        }
        for address in &mocked {
            holders.remove(&holder(*address));
        }
        if !holders.is_empty() {
            let addresses = self.state.unordered_accounts().map(|account| account.0);
            mocked.extend(addresses.filter(|address| holders.contains(&holder(*address))));
        }
        mocked.into_iter().collect()
    }

    /// Checks a change on the leader.
    pub(crate) fn check_mocks(&self, change: &MockChange) -> Result<(), Rejection> {
        if let MockChange::Set(address, mock) = change {
            let refuse =
                |reason| Rejection::InvalidValue(format!("cannot mock {address}: {reason}"));
            self.check_target(*address, mock).map_err(refuse)?;
            check_size(self.with_mock(*address, mock)?.0.mocks()).map_err(refuse)?;
        } else {
            self.codes_after(change)?;
        }
        Ok(())
    }

    fn check_target(&self, address: Address, mock: &Mock) -> Result<(), String> {
        let rules = self.next_rules(self.head.header.timestamp.saturating_add(1));
        if !rules.is_active(Hardfork::Byzantium) {
            let fork = rules.fork.name();
            return Err(format!(
                "mocks need the hardfork byzantium or a later one, and the chain is at {fork}"
            ));
        }
        let mut precompiles = active_precompiles(&rules).into_values();
        let is_system = || {
            let mut contracts = self.fork_configs().current.system_contracts.into_values();
            contracts.any(|contract| contract == address)
        };
        let reason = if precompiles.any(|own| own == address)
            || rules.family.adds_precompile(address)
        {
            "it is a precompile, which runs no code"
        } else if is_holder(address) {
            "it has the code of a mocked contract; use that contract's address"
        } else if mock.prefix.is_empty() && is_system() {
            "it is a system contract, and an empty prefix would also match the calls of each block"
        } else {
            return Ok(());
        };
        Err(reason.to_owned())
    }

    /// Returns the dispatcher of an address with one more mock, and the code that must move to the holder.
    fn with_mock(&self, address: Address, mock: &Mock) -> Result<(Dispatcher, Bytes), StateError> {
        let code = code_at(&self.state, address)?;
        let parsed = Dispatcher::parse(address, code.original_byte_slice());
        let (mut dispatcher, moved) = if let Some(dispatcher) = parsed {
            (dispatcher, Bytes::new())
        } else {
            let moved = code.original_bytes();
            let original = if moved.is_empty() {
                Original::Empty
            } else if code.is_eip7702() {
                Original::Delegation
            } else {
                Original::Contract
            };
            // An upstream node has this holder only if it has mocked the address, too.
            let upstream = self.state.network_account(address);
            let upstream = upstream.and_then(|account| self.state.code(account.code_hash).ok());
            if upstream.is_some_and(|code| Header::of(code.original_byte_slice()).is_some()) {
                self.state.account(holder(address))?;
            }
            (Dispatcher::new(address, original), moved)
        };
        dispatcher.insert(mock.clone());
        Ok((dispatcher, moved))
    }

    /// Returns the accounts whose code a change sets.
    fn codes_after(&self, change: &MockChange) -> Result<Vec<(Address, Bytes)>, StateError> {
        let mut codes = Vec::new();
        match change {
            MockChange::Set(address, mock) => {
                let (dispatcher, moved) = self.with_mock(*address, mock)?;
                if !moved.is_empty() {
                    codes.push((holder(*address), moved));
                }
                codes.push((*address, dispatcher.code()));
            }
            MockChange::Clear(addresses) => {
                for &address in addresses {
                    let header = Header::of(code_at(&self.state, address)?.original_byte_slice());
                    if header.is_some_and(|header| header.address == address) {
                        codes.push((address, unmocked_code(&self.state, address)?));
                    }
                    // A holder outlives its dispatcher if `anvil_setCode` or a dump replaces that.
                    if self.state.stored_account(holder(address)).is_some() {
                        codes.push((holder(address), Bytes::new()));
                    }
                }
            }
        }
        Ok(codes)
    }

    /// Applies a change that the leader has checked.
    pub(crate) fn apply_mocks(
        &mut self,
        change: &MockChange,
        changes: &mut StateChanges,
    ) -> Result<(), ApplyError> {
        for (address, code) in self.codes_after(change)? {
            self.assume_absent(address, changes);
            self.version += 1;
            self.apply_cheat(&Cheat::SetCode { address, code }, &NoHistory, changes)?;
        }
        Ok(())
    }

    /// Adds the fact that the upstream network lacks a new holder, so that a mock also works offline.
    fn assume_absent(&mut self, address: Address, changes: &mut StateChanges) {
        let is_unknown = self.state.lacks(&FactKey::Account(address));
        let Some(fork) = self.fork.as_ref().filter(|_| is_unknown) else {
            return;
        };
        let facts = Facts {
            block: fork.base.hash,
            accounts: vec![(address, None)],
            ..Facts::default()
        };
        self.version += 1;
        self.add_facts(&Arc::new(facts), changes);
    }
}

fn check_size(mocks: &[Mock]) -> Result<(), String> {
    let sizes = mocks
        .iter()
        .map(|mock| mock.prefix.len() + mock.output.len());
    let (count, bytes) = (mocks.len(), sizes.sum::<usize>());
    let excess = if count > MOCKS_MAX {
        format!("it would have {count} mocks, and the limit is {MOCKS_MAX}")
    } else if bytes > MOCK_BYTES_MAX {
        format!("its mocks would have {bytes} bytes, and the limit is {MOCK_BYTES_MAX}")
    } else {
        return Ok(());
    };
    Err(format!("{excess}; `anvil_clearMockedCalls` removes them"))
}
