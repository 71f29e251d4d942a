//! Puts the accounts of a genesis file (`--genesis`, `--init`) on a fork, as anvil does.
//!
//! A listed account gets the file's balance, nonce and code, also where these are zero, and the file's slots. Its other
//! slots are the upstream network's. Dev accounts that the file omits are funded.
//!
//! The fork's own entry sets only the balances. The rest follows in entries of a load, which all versions apply alike.

use super::{Fork, has_public_keys, is_delegation};
use crate::{
    Chain, Rejection,
    command::load::{AccountChange, LoadPart, LoadStep, SLOTS_PER_CHANGE, parts},
    spec::{ChainSpec, GenesisAccount},
    state::{AccountInfo, State, StateRead as _},
};
use alloy::primitives::{Address, Bytes, U256, keccak256, uint};
use std::collections::BTreeSet;

/// The balance of a dev account that the file omits: anvil's 10,000 ether.
const DEV_BALANCE: U256 = uint!(10_000_000_000_000_000_000_000_U256);

impl Fork {
    /// Returns the balance with which dev accounts begin if the genesis file omits them; `None` without such a file.
    pub fn default_dev_balance(&self) -> Option<U256> {
        has_genesis_file(&self.configured).then_some(DEV_BALANCE)
    }
}

/// Returns the parts that put the accounts of the genesis file on a new fork, except those for which `is_left` holds.
pub(crate) fn genesis_parts_except(
    chain: &Chain,
    is_left: impl Fn(Address) -> bool,
) -> Result<Vec<LoadPart>, Rejection> {
    let spec = chain.configured_spec();
    let Some(fork) = chain.fork().filter(|_| has_genesis_file(spec)) else {
        return Ok(Vec::new());
    };
    let state = chain.state();
    // The config adds this stub to the file's accounts. It must not replace the network's contract.
    let predeploy = spec.forks.family.predeploy();
    let added: BTreeSet<&Address> = spec.added_accounts().into_iter().flatten().collect();
    let mut changes = Vec::new();
    for (address, account) in &spec.genesis.alloc {
        let is_stub = predeploy == Some((*address, account.code.clone()));
        if !is_stub && !added.contains(address) && !is_applied(state, *address, account) {
            changes.extend(replacement(*address, account));
        }
    }
    let loses_delegation = !fork.base.keeps_delegations && has_public_keys(spec);
    let funded = omitted_dev_accounts(spec);
    changes.extend(funded.filter_map(|address| funding(state, address, loses_delegation)));
    changes.retain(|change| !is_left(change.target().0));
    let steps = changes
        .into_iter()
        .map(|change| LoadStep::Accounts(vec![change]));
    parts(steps)
}

/// Returns the dev accounts that the genesis file omits, if there is such a file.
pub(super) fn omitted_dev_accounts(spec: &ChainSpec) -> impl Iterator<Item = Address> {
    let addresses = spec.accounts.iter().map(|account| account.address);
    addresses.filter(|address| has_genesis_file(spec) && !spec.genesis.alloc.contains_key(address))
}

/// Returns whether the genesis state is a file's: as it is, or with the config's accounts.
fn has_genesis_file(spec: &ChainSpec) -> bool {
    !spec.genesis.system_contracts || spec.added_accounts().is_some()
}

fn info_of(account: &GenesisAccount) -> AccountInfo {
    AccountInfo {
        nonce: account.nonce,
        balance: account.balance,
        code_hash: keccak256(&account.code),
    }
}

/// Returns whether the balance, which the fork has set, is all that an account needs.
fn is_applied(state: &State, address: Address, account: &GenesisAccount) -> bool {
    let current = state.account(address);
    account.storage.is_empty() && current.is_ok_and(|info| info == Some(info_of(account)))
}

/// Returns the changes that set an account, with a limited number of slots in each.
fn replacement(address: Address, account: &GenesisAccount) -> Vec<AccountChange> {
    let slots = account.storage.iter();
    let mut slots = slots
        .map(|(slot, value)| (U256::from_be_bytes(slot.0), U256::from_be_bytes(value.0)))
        .peekable();
    let is_empty = info_of(account) == AccountInfo::default();
    let mut changes = Vec::new();
    while changes.is_empty() || slots.peek().is_some() {
        let storage = slots.by_ref().take(SLOTS_PER_CHANGE).collect();
        changes.push(if is_empty {
            // `Set` would remove an empty account, and with it the network's slots.
            AccountChange::Empty {
                address,
                clears_storage: false,
                storage,
            }
        } else {
            AccountChange::Set {
                address,
                nonce: account.nonce,
                keeps_higher_nonce: false,
                balance: account.balance,
                code: changes.is_empty().then(|| account.code.clone()),
                clears_storage: false,
                storage,
            }
        });
    }
    changes
}

/// Returns the change that funds a dev account; `None` if the fork began from a file of facts that lacks the account.
fn funding(state: &State, address: Address, loses_delegation: bool) -> Option<AccountChange> {
    let info = state.account(address).ok()?.unwrap_or_default();
    let code = state.code(info.code_hash);
    let is_delegated = code.is_ok_and(|code| is_delegation(&code.original_bytes()));
    Some(AccountChange::Set {
        address,
        nonce: info.nonce,
        keeps_higher_nonce: true,
        balance: DEV_BALANCE,
        code: (loses_delegation && is_delegated).then(Bytes::new),
        clears_storage: false,
        storage: Vec::new(),
    })
}
