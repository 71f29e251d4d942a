//! Implements `prestateTracer`: returns the accounts before a transaction, or its changes, with geth's newest options.
//!
//! Only responses to `disableCode` and `includeEmpty`, which older releases of geth lack, have hashes of code. All
//! other responses are equal to those of anvil and of all releases of geth, but show a removed delegation as the newest do.

use super::{super::database::StateDatabase, TraceError, TraceLimits};
use alloy::{
    primitives::{Address, B256, Bytes, KECCAK256_EMPTY, map::AddressMap},
    rpc::types::trace::geth::{AccountState, DiffMode, PreStateConfig, PreStateFrame},
};
use praline_chain_core::evm::overlay_database::DatabaseError;
use revm::{
    DatabaseRef as _,
    context::result::ResultAndState,
    state::{Account, AccountInfo},
};
use revm_inspectors::tracing::GethTraceBuilder;
use serde::Serialize;
use std::collections::BTreeMap;

/// The options of `prestateTracer`.
#[allow(clippy::struct_excessive_bools)] // they are independent
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PrestateTracerOptions {
    /// Whether the response has the changes instead of the accounts before.
    pub diff_mode: bool,
    /// Whether hashes replace codes.
    pub disable_code: bool,
    /// Whether storage is left out.
    pub disable_storage: bool,
    /// Whether accounts that did not exist are included; not together with `diff_mode`.
    pub include_empty: bool,
}

impl PrestateTracerOptions {
    fn shows_hashes(self) -> bool {
        self.disable_code || self.include_empty
    }
}

/// An account in geth's form.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Shown {
    #[serde(flatten)]
    account: AccountState,
    #[serde(skip_serializing_if = "Option::is_none")]
    code_hash: Option<B256>,
}

#[derive(Serialize)]
struct Difference {
    post: BTreeMap<Address, Shown>,
    pre: BTreeMap<Address, Shown>,
}

/// Returns the response as JSON, from the result of a run and the state before it.
pub(super) fn json(
    outcome: &ResultAndState,
    options: PrestateTracerOptions,
    database: &StateDatabase<'_>,
    limits: TraceLimits<'_>,
) -> Result<String, TraceError> {
    limits.check(text_bytes(outcome, options, database)?)?;
    let config = PreStateConfig {
        diff_mode: Some(options.diff_mode),
        disable_code: Some(options.disable_code),
        disable_storage: Some(options.disable_storage),
        // revm-inspectors ignores it, so the empty accounts are added below.
        include_empty: None,
    };
    let failed = |DatabaseError(error)| TraceError::State(error);
    let frame = GethTraceBuilder::new(Vec::new())
        .geth_prestate_traces(outcome, &config, database)
        .map_err(failed)?;
    let before = |address: Address| -> Result<AccountInfo, TraceError> {
        let account = database.basic_ref(address).map_err(failed)?;
        Ok(account.unwrap_or_default())
    };
    match frame {
        PreStateFrame::Default(mut accounts) => {
            if options.include_empty {
                for (address, account) in &outcome.state {
                    let empty = || empty(account, options);
                    accounts.0.entry(*address).or_insert_with(empty);
                }
            }
            let shown = with_hashes(accounts.0, |address| {
                Ok(code_hash(&before(address)?).filter(|_| options.shows_hashes()))
            })?;
            Ok(serde_json::to_string(&shown)?)
        }
        PreStateFrame::Diff(DiffMode { pre, mut post }) => {
            // An authorization may remove a delegation (EIP-7702), which revm-inspectors does not show.
            for (address, shown) in &mut post {
                let after = outcome.state.get(address);
                let had_code = code_hash(&before(*address)?).is_some();
                if had_code
                    && !options.disable_code
                    && after.is_some_and(|account| code_hash(&account.info).is_none())
                {
                    shown.code = Some(Bytes::new());
                }
            }
            let changed = |address| {
                let changed = changed_code_hash(&outcome.state, address, &before(address)?);
                Ok(changed.filter(|_| options.shows_hashes()))
            };
            let shown = Difference {
                pre: with_hashes(pre, |address| {
                    Ok(code_hash(&before(address)?).filter(|_| options.shows_hashes()))
                })?,
                post: with_hashes(post, changed)?,
            };
            Ok(serde_json::to_string(&shown)?)
        }
    }
}

/// Returns the approximate size of the response.
fn text_bytes(
    outcome: &ResultAndState,
    options: PrestateTracerOptions,
    database: &StateDatabase<'_>,
) -> Result<usize, TraceError> {
    const ACCOUNT_BYTES: usize = 200;
    const SLOT_BYTES: usize = 140;
    let mut bytes = 0;
    for account in outcome.state.values() {
        bytes += ACCOUNT_BYTES + SLOT_BYTES * account.storage.len();
        if options.disable_code || account.info.is_empty_code_hash() {
            continue;
        }
        bytes += 2 * match &account.info.code {
            Some(code) => code.len(),
            None => database
                .code_by_hash_ref(account.info.code_hash)
                .map_err(|DatabaseError(error)| TraceError::State(error))?
                .len(),
        };
    }
    Ok(bytes)
}

/// Returns an account that did not exist, with the slots that were read.
fn empty(account: &Account, options: PrestateTracerOptions) -> AccountState {
    let mut state = AccountState::from_account_info(0, alloy::primitives::U256::ZERO, None);
    if !options.disable_storage {
        let slots = account.storage.iter();
        state.storage = slots
            .map(|(slot, value)| ((*slot).into(), value.original_value.into()))
            .collect();
    }
    state
}

fn with_hashes(
    accounts: BTreeMap<Address, AccountState>,
    hash: impl Fn(Address) -> Result<Option<B256>, TraceError>,
) -> Result<BTreeMap<Address, Shown>, TraceError> {
    let shown = accounts.into_iter().map(|(address, account)| {
        let code_hash = hash(address)?;
        Ok((address, Shown { account, code_hash }))
    });
    shown.collect()
}

/// Returns the hash of the account's code; `None` without code.
fn code_hash(account: &AccountInfo) -> Option<B256> {
    let hash = account.code_hash;
    (hash != KECCAK256_EMPTY && !hash.is_zero()).then_some(hash)
}

/// Returns the hash of the code after the transaction, if the code has changed.
fn changed_code_hash(
    after: &AddressMap<Account>,
    address: Address,
    before: &AccountInfo,
) -> Option<B256> {
    let now = after.get(&address).map(|account| account.info.code_hash);
    now.filter(|now| *now != before.code_hash)
}
