//! Limits of calls: the console's bytes, trees, time and memory.

use super::*;
use crate::trace::tree::{TreeStyle, call_with_tree};

/// Creates a contract that prints a string of this many bytes on the console until it is out of gas.
fn talkative(bytes: usize) -> TestState {
    let input = bytes + 68;
    let code = format!(
        "6341304fac5f52602060205262{bytes:06x}604052\
         5b5f5f62{input:06x}601c73000000000000000000636f6e736f6c652e6c6f675afa50601356"
    );
    TestState::new(&hex::decode(code).unwrap())
}

#[test]
fn console_lines_of_a_call_are_bounded_in_bytes() {
    let said = |bytes, record_console| {
        let request = TransactionRequest {
            gas: Some(3_000_000),
            ..to_contract()
        };
        let state = talkative(bytes);
        let heard = state.in_context(|context| call(context, &request, None, None, record_console));
        assert!(heard.result.is_err(), "it never stops by itself");
        heard.console
    };
    let lines = said(60_000, true);
    assert_eq!(lines[0].len(), 60_000);
    assert!(lines.len() < 20, "{} lines of 60 kB", lines.len());
    assert!(lines[lines.len() - 1].contains("the rest is not printed"));
    let lines = said(70_000, true);
    assert!(lines[0].contains("70068 bytes are not printed"));
    assert!(lines.iter().all(|line| line.len() < 100));
    assert!(said(10, false).is_empty(), "the console is not recorded");
}

#[test]
fn a_call_with_a_tree_runs_once() {
    // Logs an empty string on the console, and looks for the hash of a block.
    let code = "6341304fac5f526020602052\
                5f5f6044601c73000000000000000000636f6e736f6c652e6c6f675afa50\
                6063405000";
    let hashes = Cell::new(0);
    let (called, tree) = TestState::new(&hex::decode(code).unwrap()).in_context(|context| {
        let context = CallContext {
            block_hash: &|_| {
                hashes.set(hashes.get() + 1);
                Ok(B256::ZERO)
            },
            ..*context
        };
        call_with_tree(
            &context,
            &to_contract(),
            (None, None),
            TreeStyle::default(),
            None,
        )
        .unwrap()
    });
    assert!(called.result.is_ok() && !tree.is_empty());
    assert_eq!(called.console.len(), 1);
    assert_eq!(hashes.get(), 1);
}

#[test]
fn a_tree_that_would_be_too_long_is_left_out() {
    let tree = |bytes: usize| {
        let request = with_input(vec![1; bytes]);
        let (called, tree) = TestState::new(&[])
            .in_context(|context| {
                call_with_tree(context, &request, (None, None), TreeStyle::default(), None)
            })
            .unwrap();
        assert!(called.result.is_ok());
        tree
    };
    assert!(
        tree(10).contains("::01010101(010101010101)"),
        "{}",
        tree(10)
    );
    let long = tree(1_100_000);
    assert!(long.contains("left out") && long.len() < 100);
}

#[test]
fn a_call_of_many_instructions_has_a_tree_with_its_slots() {
    // Runs 20,000 instructions, and changes slot 1.
    let code = "5f50".repeat(10_000) + "602b600155";
    let style = TreeStyle {
        storage: true,
        ..TreeStyle::default()
    };
    let (called, tree) = TestState::new(&hex::decode(code).unwrap())
        .in_context(|context| call_with_tree(context, &to_contract(), (None, None), style, None))
        .unwrap();
    assert!(called.result.is_ok());
    assert!(tree.contains("storage changes"), "{tree}");
}

/// A long call is a loop, or a tree in which each call makes two more.
#[test]
fn a_cancelled_call_ends_in_a_loop_and_in_a_tree_of_calls() {
    let call_myself = "5f5f5f5f5f305af150";
    for code in ["5b5f56".to_owned(), call_myself.repeat(2)] {
        let state = TestState::new(&hex::decode(code).unwrap());
        state.cancel.cancel();
        let error = state.call(&to_contract()).unwrap_err();
        assert_eq!(error.to_string(), "execution aborted");
        let error = state.estimate(&to_contract()).unwrap_err();
        assert_eq!(error.to_string(), "execution aborted");
    }
}

#[test]
fn a_call_is_cancelled_from_another_thread() {
    let state = TestState::new(&hex!("5b5f56"));
    let spec = testing::spec(Hardfork::LATEST);
    let cancel = state.cancel.clone();
    std::thread::scope(|scope| {
        scope.spawn(move || cancel.cancel());
        let context = CallContext {
            spec: &spec,
            chain_id: 31337,
            header: &state.header,
            state: &state.state,
            block_hash: &|_| Ok(B256::ZERO),
            signatures: &imbl::OrdMap::new(),
            min_gas_price: 0,
            // Without cancellation, the call would run for years.
            gas_cap: u64::MAX,
            cancel: &state.cancel,
        };
        let error = call(&context, &to_contract(), None, None, false)
            .result
            .unwrap_err();
        assert_eq!(error.to_string(), "execution aborted");
    });
}

#[test]
fn memory_has_a_limit() {
    let state = TestState::new(&hex!("63100000005153")); // MLOAD(2^28)
    let spec = testing::spec(Hardfork::LATEST);
    let context = CallContext {
        spec: &spec,
        chain_id: 31337,
        header: &state.header,
        state: &state.state,
        block_hash: &|_| Ok(B256::ZERO),
        signatures: &imbl::OrdMap::new(),
        min_gas_price: 0,
        gas_cap: u64::MAX,
        cancel: &NEVER_CANCELLED,
    };
    assert_eq!(
        message(call(&context, &to_contract(), None, None, false).result),
        "too many bytes of EVM memory: the limit is 67108864 (`server.call_memory_bytes_max`)"
    );
    // With this gas no node would give it the memory.
    let context = CallContext {
        gas_cap: 50_000_000,
        ..context
    };
    assert_eq!(
        message(call(&context, &to_contract(), None, None, false).result),
        "out of gas"
    );
}
