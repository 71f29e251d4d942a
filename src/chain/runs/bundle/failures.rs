//! Turns the failed calls of a sequence into single calls, which stack traces and coverage can then treat like any other.

use crate::trace::TracedCall;
use alloy::{
    primitives::{Address, Bytes},
    rpc::types::{BlockOverrides, TransactionRequest, state::AccountOverride},
};
use praline_chain_core::evm::console::ConsoleRecorder;
use revm::{
    bytecode::Bytecode,
    context::{BlockEnv, TxEnv, result::ResultAndState},
    precompile::Precompiles,
    state::Account,
};

/// The number of failures that one request reports.
const FAILURES_MAX: usize = 16;

/// The first failed calls of a sequence. The default value collects nothing.
#[derive(Debug, Default)]
pub struct Failures {
    limit: usize,
    /// Each call with the data that it returned. Its overrides contain everything that it has read.
    pub calls: Vec<(TracedCall, Bytes)>,
    /// What all calls of the sequence have printed, also the successful ones.
    pub(crate) console: ConsoleRecorder,
}

impl Failures {
    /// Creates an empty collection, which stays empty unless it is wanted.
    pub fn new(is_wanted: bool) -> Self {
        Self {
            limit: if is_wanted { FAILURES_MAX } else { 0 },
            ..Self::default()
        }
    }

    /// Removes and returns the lines of `console.log`.
    pub fn take_console_lines(&mut self) -> Vec<String> {
        std::mem::take(&mut self.console).into_lines()
    }

    pub(crate) fn note(&mut self, block: &BlockEnv, transaction: &TxEnv, outcome: &ResultAndState) {
        if outcome.result.is_success() || self.calls.len() == self.limit {
            return;
        }
        let call = TracedCall {
            request: TransactionRequest {
                from: Some(transaction.caller),
                to: Some(transaction.kind),
                gas: Some(transaction.gas_limit),
                value: Some(transaction.value),
                input: transaction.data.clone().into(),
                blob_versioned_hashes: (!transaction.blob_hashes.is_empty())
                    .then(|| transaction.blob_hashes.clone()),
                ..TransactionRequest::default()
            },
            state: Some(outcome.state.iter().filter_map(account_before).collect()),
            block: Some(BlockOverrides {
                number: Some(block.number),
                time: Some(block.timestamp.saturating_to()),
                gas_limit: Some(block.gas_limit),
                coinbase: Some(block.beneficiary),
                random: block.prevrandao,
                base_fee: Some(alloy::primitives::U256::from(block.basefee)),
                ..BlockOverrides::default()
            }),
        };
        self.calls
            .push((call, outcome.result.output().cloned().unwrap_or_default()));
    }
}

/// Describes an account as a failed call has found it. A precompile is left out, because an override would replace it.
fn account_before((address, account): (&Address, &Account)) -> Option<(Address, AccountOverride)> {
    if account.info.is_empty_code_hash() && Precompiles::latest().contains(address) {
        return None;
    }
    let before = account.original_info();
    let slots = account
        .storage
        .iter()
        .map(|(slot, value)| ((*slot).into(), value.original_value.into()));
    let described = AccountOverride {
        balance: Some(before.balance),
        nonce: Some(before.nonce),
        code: account.info.code.as_ref().map(Bytecode::original_bytes),
        state_diff: Some(slots.collect()),
        ..AccountOverride::default()
    };
    Some((*address, described))
}
