//! Tests the limits of the memory that a sequence of calls or transactions keeps.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::{
    bundle::{CallBundle, Failures, call_bundle, call_many},
    call::CallContext,
    trace::{
        CallTracerOptions, TraceError, TraceLimits, TraceMemory, TracedBlock, TracedCall,
        TracerOptions, parity, trace_block, trace_call, trace_transaction,
    },
};
use alloy::{
    primitives::{Bytes, TxKind, bytes},
    rpc::types::{TransactionRequest, trace::parity::TraceType},
    sol_types::{Revert, SolError as _},
};
use praline_chain_core::{
    Chain,
    cancel::NEVER_CANCELLED,
    spec::Hardfork,
    state::State,
    testing::{block, spec, transaction},
};
use praline_types::ByteBudget;
use revm::bytecode::opcode::{DUP1, DUP16, PUSH0, SWAP16};

/// The common memory, of which the state of a request may take half.
const BUDGET_BYTES: usize = 3 << 20;
/// Reads the balances of the addresses behind its own while its gas lasts: 360 of them for a million.
const READER: Bytes = bytes!("305b600101803150600156");

/// Calls `run` in the first block of a chain, with a response of at most `bytes`.
fn in_context<T>(bytes: usize, run: impl FnOnce(&CallContext<'_>, TraceLimits<'_>) -> T) -> T {
    let (chain, _) = Chain::genesis(spec(Hardfork::LATEST));
    let (_, _, built) = block(&chain, &[]);
    let context = CallContext {
        spec: chain.spec(),
        chain_id: 31337,
        header: &built.block.header,
        state: chain.state(),
        block_hash: &|_| Ok(B256::ZERO),
        signatures: &imbl::OrdMap::new(),
        min_gas_price: 0,
        gas_cap: 1_000_000,
        cancel: &NEVER_CANCELLED,
    };
    let memory = TraceMemory::new(ByteBudget::new(BUDGET_BYTES));
    let limits = TraceLimits {
        bytes,
        stopwatch: context.cancel,
        memory: Some(&memory),
    };
    run(&context, limits)
}

#[test]
fn what_a_sequence_of_calls_or_transactions_reads_has_one_limit() {
    const COUNT: usize = 24;
    in_context(1 << 20, |context, limits| {
        let account = &context.spec.accounts[0];
        let request = TransactionRequest::default().from(account.address);
        let request = request.input(READER.into());
        let bundles = [CallBundle {
            calls: vec![request.clone(); COUNT],
            block: None,
        }];
        let call = TracedCall {
            request,
            ..TracedCall::default()
        };
        let calls = vec![(call, parity::TraceTypes::default()); COUNT];
        let transactions: Vec<_> = (0..COUNT as u64)
            .map(|nonce| transaction(account, nonce, TxKind::Create, 0, READER))
            .collect();
        let bundle: Vec<_> = transactions
            .iter()
            .map(|transaction| (**transaction).clone())
            .collect();
        let block = TracedBlock {
            spec: context.spec,
            chain_id: context.chain_id,
            header: context.header,
            hash: None,
            transactions: &transactions,
            receipts: &[],
            state: context.state,
            block_hash: context.block_hash,
            signatures: context.signatures,
            cancel: context.cancel,
        };
        let tracer = TracerOptions::Call(CallTracerOptions::default());
        for error in [
            call_many(
                context,
                &bundles,
                None,
                None,
                limits,
                &mut Failures::default(),
            )
            .unwrap_err(),
            call_bundle(context, &bundle, limits, &mut Failures::default()).unwrap_err(),
            parity::calls(context, &calls, limits).unwrap_err(),
            trace_block(&block, &tracer, limits).unwrap_err(),
            trace_transaction(&block, COUNT - 1, &tracer, limits).unwrap_err(),
        ] {
            assert!(matches!(error, TraceError::TooMuchState { .. }), "{error}");
        }
        assert!(trace_transaction(&block, COUNT / 2, &tracer, limits).is_ok());
    });
}

#[test]
fn the_init_codes_in_a_trace_are_counted() {
    in_context(1 << 19, |context, limits| {
        // Creates contracts from 48 KiB of zeros while its gas lasts: 28 of them for a million.
        let creator = bytes!("5b61c0005f5ff0505f56");
        let call = TracedCall {
            request: TransactionRequest::default().input(creator.into()),
            ..TracedCall::default()
        };
        for kind in [TraceType::Trace, TraceType::VmTrace] {
            let calls = [(call.clone(), parity::TraceTypes::from_iter([kind]))];
            let error = parity::calls(context, &calls, limits).unwrap_err();
            assert!(matches!(error, TraceError::TooLarge { .. }), "{error}");
        }
    });
}

#[test]
fn the_stack_words_in_a_trace_are_counted() {
    in_context(1 << 19, |context, limits| {
        let trace = |opcode: u8| {
            let code = [vec![PUSH0; 17], vec![opcode; 500]].concat();
            let call = TracedCall {
                request: TransactionRequest::default().input(code.into()),
                ..TracedCall::default()
            };
            let kinds = parity::TraceTypes::from_iter([TraceType::VmTrace]);
            parity::calls(context, &[(call, kinds)], limits)
        };
        assert!(trace(DUP1).is_ok());
        for opcode in [DUP16, SWAP16] {
            assert!(matches!(trace(opcode), Err(TraceError::TooLarge { .. })));
        }
    });
}

#[test]
fn the_revert_reasons_in_a_trace_are_counted() {
    // Creates a contract whose init code is all that follows these 15 bytes, again and again while its gas lasts.
    let creator = bytes!("38600f5f395b385f5ff05060055600");
    // Reverts with all that follows these 8 bytes.
    let reverter = bytes!("3860085f39385ffd");
    in_context(1 << 18, |context, limits| {
        let trace = |data: &[u8]| {
            let code = [&creator[..], &reverter, data].concat();
            let call = TracedCall {
                request: TransactionRequest::default().input(code.into()),
                ..TracedCall::default()
            };
            let tracer = TracerOptions::Call(CallTracerOptions::default());
            trace_call(context, &call, None, &tracer, limits)
        };
        let mut reason = Revert::from("x".repeat(1_500)).abi_encode();
        reason[68..].fill(0xff);
        assert!(trace(&vec![0xff; reason.len()]).is_ok());
        assert!(matches!(trace(&reason), Err(TraceError::TooLarge { .. })));
    });
}

#[test]
fn a_thousand_transfers_pass_however_small_the_response_must_be() {
    in_context(1_000, |context, limits| {
        let from = context.spec.accounts[0].address;
        let transfer = |number: u64| {
            let to = Address::left_padding_from(&(0x1_0000 + number).to_be_bytes());
            let request = TransactionRequest::default().from(from).to(to);
            request.value(U256::ONE)
        };
        let bundles = [CallBundle {
            calls: (0..1_000).map(transfer).collect(),
            block: None,
        }];
        let results = call_many(
            context,
            &bundles,
            None,
            None,
            limits,
            &mut Failures::default(),
        )
        .unwrap();
        assert!(results[0].iter().all(Result::is_ok));
    });
}

#[test]
fn slots_and_new_codes_are_counted_once() {
    let (state, hashes) = (State::default(), |_| Ok(B256::ZERO));
    let cancel = CancelFlag::new();
    let mut database = StateDatabase::new(&state, &hashes, &cancel);
    let info = RevmAccountInfo::default().with_code(Bytecode::new_legacy(vec![0; 5_000].into()));
    for _ in 0..2 {
        database.override_account(Address::ZERO, info.clone());
        for slot in 0..10_u8 {
            database.storage(Address::ZERO, U256::from(slot)).unwrap();
        }
        let expected = 2 * ACCOUNT_BYTES + 11 * WORD_BYTES + 5_000;
        assert_eq!(database.memory_bytes(), expected);
    }
    database.empty_storage(Address::ZERO);
    assert_eq!(database.slot_count, 0);
}
