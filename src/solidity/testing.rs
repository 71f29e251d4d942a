//! Runs made-up code for the unit tests, which have no compiler.

#![allow(clippy::unwrap_used)]

use crate::{Decoder, Narrative, Project};
use alloy::{
    consensus::Header,
    primitives::{Address, B256, U256},
    rpc::types::TransactionRequest,
};
use praline_chain::{
    cancel::NEVER_CANCELLED,
    evm::{
        call::CallContext,
        ecrecover::Signatures,
        trace::{TraceLimits, TracedCall, operations::opcode as op},
    },
    spec::Hardfork,
    state::{AccountInfo, State, StateOverlay},
    testing,
};

pub(crate) const SENDER: Address = Address::repeat_byte(0xee);
/// The beginning of all code from Solidity.
pub(crate) const SOLIDITY: &str = "128 64 MSTORE";

/// Returns the address of the contract with an index.
pub(crate) fn address(index: usize) -> Address {
    Address::repeat_byte(0xa0 + index as u8)
}

/// Assembles opcodes, numbers to push, `name:` for a target, `@name` to push that, and `#1` to push
/// the address of a contract.
pub(crate) fn assemble(text: &str) -> Vec<u8> {
    let encode = |word: &str, target: &dyn Fn(&str) -> usize| {
        let pushed = |bytes: &[u8]| [&[op::PUSH0 + bytes.len() as u8], bytes].concat();
        if word.ends_with(':') {
            vec![op::JUMPDEST]
        } else if let Some(name) = word.strip_prefix('@') {
            pushed(&(target(name) as u16).to_be_bytes())
        } else if let Some(index) = word.strip_prefix('#') {
            pushed(address(index.parse().unwrap()).as_slice())
        } else if let Ok(number) = word.parse::<U256>() {
            pushed(&number.to_be_bytes_trimmed_vec())
        } else {
            let is_named =
                |opcode: &u8| op::OpCode::new(*opcode).is_some_and(|it| it.as_str() == word);
            vec![(0..=u8::MAX).find(is_named).unwrap()]
        }
    };

    let words = text.split_whitespace();
    let target = |name: &str| {
        let before = words
            .clone()
            .take_while(|word| word.strip_suffix(':') != Some(name));
        before.map(|word| encode(word, &|_| 0).len()).sum()
    };
    words
        .clone()
        .flat_map(|word| encode(word, &target))
        .collect()
}

/// Deploys contracts that each have 42 in slot 1, and passes on what calls the first of them.
pub(crate) fn with_contracts<T>(
    texts: &[&str],
    run: impl FnOnce(&CallContext<'_>, &TracedCall, TraceLimits<'_>, &Narrative<'_>) -> T,
) -> T {
    let mut state = StateOverlay::new(State::default());
    for (index, text) in texts.iter().enumerate() {
        let code_hash = state.add_code(assemble(text).into());
        state.set_account(
            address(index),
            AccountInfo {
                code_hash,
                ..AccountInfo::default()
            },
        );
        state.set_storage(address(index), U256::ONE, U256::from(42));
    }

    let header = Header {
        timestamp: 7,
        gas_limit: 1_000_000,
        base_fee_per_gas: Some(0),
        excess_blob_gas: Some(0),
        ..Header::default()
    };
    let context = CallContext {
        spec: &testing::spec(Hardfork::Osaka),
        chain_id: 1,
        header: &header,
        state: &state,
        block_hash: &|_| Ok(B256::ZERO),
        signatures: &Signatures::default(),
        min_gas_price: 0,
        gas_cap: header.gas_limit,
        cancel: &NEVER_CANCELLED,
    };
    let call = TracedCall {
        request: TransactionRequest::default().from(SENDER).to(address(0)),
        ..TracedCall::default()
    };
    let limits = TraceLimits {
        bytes: usize::MAX,
        stopwatch: context.cancel,
        memory: None,
    };
    let project = Project::default();
    let names = Narrative::new(Decoder::new(&project, &context), &[SENDER]);
    run(&context, &call, limits, &names)
}
