//! Tests that calls, estimates, simulations and traces have the gas of blocks.

use super::*;
use crate::{
    call::{self, CallContext, CallError},
    simulate::{
        BlockStateCalls, SimulateContext, SimulateError, SimulateRequest, SimulatedBlock, simulate,
    },
    trace::{
        CallTracerOptions, StructLogOptions, TraceLimits, TracedCall, TracerOptions, trace_call,
    },
};
use alloy::rpc::types::TransactionRequest;
use praline_chain_core::{cancel::NEVER_CANCELLED, spec::CALL_GAS_MIN};
use serde_json::{Value, json};

/// Code that takes 59 million gas in few instructions: it reads a word far out in memory.
const HEAVY: &[u8] = &hex!("6255000051");

fn limits() -> TraceLimits<'static> {
    TraceLimits {
        bytes: usize::MAX,
        stopwatch: &NEVER_CANCELLED,
        memory: None,
    }
}

fn in_context<T>(node: &TestNode, run: impl FnOnce(&CallContext<'_>) -> T) -> T {
    let (chain, header) = (&node.chain, &node.chain.head().header);
    run(&CallContext {
        spec: chain.spec(),
        chain_id: 31337,
        header,
        state: chain.state(),
        block_hash: &|_| Ok(B256::ZERO),
        signatures: &chain.settings().signatures,
        min_gas_price: 0,
        gas_cap: chain.spec().call_gas(header.gas_limit),
        cancel: &NEVER_CANCELLED,
    })
}

fn request(node: &TestNode, to: Address, value: u64) -> TransactionRequest {
    TransactionRequest::default()
        .from(account(node, 0))
        .to(to)
        .value(U256::from(value))
}

fn estimate(node: &TestNode, to: Address, value: u64) -> Result<u64, CallError> {
    in_context(node, |context| {
        crate::call::tests::estimate_of(context, &request(node, to, value), None)
    })
}

/// Simulates calls in one block, with validation if they have prices.
fn simulated(
    node: &TestNode,
    calls: Vec<TransactionRequest>,
    gas_cap: u64,
) -> Result<SimulatedBlock, SimulateError> {
    let validation = calls.iter().all(|call| call.fee_cap().is_some());
    let chain = &node.chain;
    let context = SimulateContext {
        spec: chain.spec(),
        chain_id: 31337,
        base: &chain.head().header,
        base_hash: chain.head().hash,
        state: chain.state().clone(),
        block_hash: &|_| Ok(B256::ZERO),
        signatures: &chain.settings().signatures,
        gas_cap,
        first_gas_cap: CALL_GAS_MIN,
        cancel: &NEVER_CANCELLED,
        limits: limits(),
    };
    let request = SimulateRequest {
        blocks: vec![BlockStateCalls {
            calls,
            ..BlockStateCalls::default()
        }],
        trace_transfers: true,
        validation,
    };
    Ok(simulate(&context, &request, &mut crate::bundle::Failures::default())?.remove(0))
}

#[test]
fn estimates_of_transfers_are_exact() {
    let node = running(&[0]);
    let (own, other) = (account(&node, 0), account(&node, 1));
    for (to, value, gas) in [
        (own, 1, 12_000),
        (other, 0, 15_000),
        (other, 1, 21_000),
        (CALLER, 1, 204_600),
    ] {
        assert_eq!(estimate(&node, to, value).unwrap(), gas);
    }
}

#[test]
fn each_creation_of_an_account_is_predicted_with_the_gas_of_its_new_account() {
    let (mut node, initcode) = (running(&[0]), hex!("60015ff3"));
    for nonce in 0..3 {
        let creation = TransactionRequest::default()
            .from(account(&node, 0))
            .input(initcode.to_vec().into());
        let estimate = in_context(&node, |context| {
            crate::call::tests::estimate_of(context, &creation, None)
        });
        let simulation = simulated(&node, vec![creation], CALL_GAS_MIN).unwrap();
        let mined = run(&mut node, TxKind::Create, 0, &initcode, estimate.unwrap());
        assert_eq!(paid(&mined), Some(209_210), "nonce {nonce}");
        assert_eq!(simulation.calls[0].gas_used, 209_210, "nonce {nonce}");
    }
}

#[test]
fn an_estimate_starves_no_call_whose_failure_is_caught() {
    // Writes the slots 10 to 0, or only the last one.
    let many: Vec<u8> = (0..=10)
        .rev()
        .flat_map(|slot| [0x60, 1, 0x60, slot, 0x55])
        .collect();
    for (fork, gas, writer) in [
        (Hardfork::Osaka, None, &many[..]),
        (Hardfork::Amsterdam, None, &many),
        (Hardfork::Amsterdam, Some(50_000), WRITER),
    ] {
        let mut node = node_with(fork, &[(CONTRACT, writer), (CALLER, &calling(gas, true))]);
        let estimate = estimate(&node, CALLER, 0).unwrap();
        run(&mut node, CALLER.into(), 0, &[], estimate * 98 / 100);
        assert_eq!(stored(&node), 0, "{fork:?}: {estimate} is too much");
        run(&mut node, CALLER.into(), 0, &[], estimate);
        assert_eq!(stored(&node), 1, "{fork:?}: {estimate} is too little");
    }
    // A call that fails with any gas asks for none.
    let node = node_with(
        Hardfork::Osaka,
        &[(CONTRACT, &hex!("5f5ffd")), (CALLER, &calling(None, true))],
    );
    assert!(estimate(&node, CALLER, 0).unwrap() < 30_000);
}

#[test]
fn calls_and_estimates_have_no_block_gas_limit_where_blocks_have_none() {
    for fork in [Hardfork::Osaka, Hardfork::Amsterdam] {
        let mut spec = spec_with(fork, &[(CONTRACT, HEAVY)]);
        assert!(estimate(&TestNode::new(Arc::new(spec.clone())), CONTRACT, 0).is_err());
        spec.limits.block_gas_limit = false;
        let mut node = TestNode::new(Arc::new(spec));
        let gas = estimate(&node, CONTRACT, 0).unwrap();
        assert!(paid(&run(&mut node, TO, 0, &[], gas)) > Some(CALL_GAS_MIN));
    }
    let node = node_with(Hardfork::Osaka, &[(CONTRACT, HEAVY)]);
    let asked = request(&node, CONTRACT, 0).gas_limit(200_000_000);
    let error = in_context(&node, |context| {
        call::call(context, &asked, None, None, false).result
    })
    .unwrap_err();
    assert!(
        error
            .to_string()
            .contains("at most 50000000; raise `--call-gas-limit`"),
        "{error}"
    );
}

#[test]
fn a_simulation_gets_more_than_geths_gas_when_it_needs_it() {
    let mut spec = spec_with(Hardfork::Osaka, &[(CONTRACT, HEAVY)]);
    spec.genesis.gas_limit = 1_000_000_000;
    let node = TestNode::new(Arc::new(spec));
    let (light, heavy) = (request(&node, CALLER, 0), request(&node, CONTRACT, 0));
    let block = simulated(&node, vec![light.clone()], 1_000_000_000)
        .unwrap()
        .block;
    assert_eq!(
        alloy::consensus::Transaction::gas_limit(&block.transactions[0].envelope),
        CALL_GAS_MIN
    );
    let both = simulated(&node, vec![heavy.clone(), light.clone()], 1_000_000_000).unwrap();
    assert!(both.calls.iter().all(|call| call.failure.is_none()));
    let error = simulated(&node, vec![heavy, light], CALL_GAS_MIN)
        .unwrap_err()
        .to_string();
    assert!(error.contains("50000000 gas together"), "{error}");
}

#[test]
fn the_cap_on_execution_reaches_only_predictions_of_transactions() {
    let node = running(HEAVY);
    let (heavy, gas) = (request(&node, CONTRACT, 0), 200_000_000);
    let called = in_context(&node, |context| {
        call::call(context, &heavy, None, None, false).result
    });
    assert!(called.unwrap().gas_used > 1 << 24);
    let fails = |call| {
        simulated(&node, vec![call], gas).unwrap().calls[0]
            .failure
            .is_some()
    };
    assert!(!fails(heavy.clone()));
    assert!(fails(heavy.clone().max_fee_per_gas(1 << 32)));
    let listed = in_context(&node, |context| {
        call::create_access_list(context, &heavy, None, false).result
    });
    assert!(listed.unwrap().2.unwrap().contains("out of gas"));
    assert!(estimate(&node, CONTRACT, 0).is_err());
}

#[test]
fn a_priced_call_need_not_afford_a_high_gas_cap() {
    let node = running(&[0]);
    let sender =
        praline_chain_core::state::StateRead::account(node.chain.state(), account(&node, 0));
    let balance: u128 = sender.unwrap().unwrap().balance.to();
    for (affordable, is_answered) in [(60_000_000, true), (40_000_000, false)] {
        let priced = request(&node, CONTRACT, 0).gas_price(balance / affordable);
        let called = in_context(&node, |context| {
            call::call(context, &priced, None, None, false).result
        });
        assert_eq!(called.is_ok(), is_answered, "{called:?}");
    }
}

#[test]
fn a_validated_block_has_the_reservoir_the_gas_and_the_logs_of_a_real_one() {
    let node = node_with(
        Hardfork::Amsterdam,
        &[(CONTRACT, WRITER), (CALLER, &calling(Some(50_000), false))],
    );
    let SimulatedBlock { block, calls } = simulated(
        &node,
        vec![request(&node, CALLER, 1).max_fee_per_gas(1 << 32)],
        CALL_GAS_MIN,
    )
    .unwrap();
    assert_eq!((&calls[0].failure, calls[0].logs.len()), (&None, 1));
    assert_eq!(
        (block.header.gas_used, block.header.slot_number),
        (64 * STATE_BYTE, Some(1))
    );
    assert!(block.header.block_access_list_hash.is_some());
}

#[test]
fn traces_show_both_kinds_of_gas() {
    let traced = |fork, tracer: TracerOptions| -> Value {
        let node = node_with(fork, &[(CONTRACT, WRITER)]);
        let request = request(&node, CONTRACT, 0).gas_limit((1 << 24) + 100_000);
        let call = TracedCall {
            request,
            ..TracedCall::default()
        };
        let text = in_context(&node, |context| {
            trace_call(context, &call, None, &tracer, limits())
        });
        serde_json::from_str(&text.unwrap().result).unwrap()
    };
    let (execution, state) = (CALL_GAS + 5 + 12_100, 64 * STATE_BYTE);
    let hex = |gas: u64| json!(format!("{gas:#x}"));
    let calls = || TracerOptions::Call(CallTracerOptions::default());
    for tracer in [calls(), TracerOptions::StateGas] {
        let top = traced(Hardfork::Amsterdam, tracer);
        assert_eq!(
            [&top["executionGasUsed"], &top["stateGasUsed"]],
            [&hex(execution), &hex(state)]
        );
        assert_eq!(
            [&top["gasUsed"], &top["gasRefund"]],
            [&hex(execution + state), &hex(0)]
        );
    }
    assert!(
        traced(Hardfork::Osaka, calls())
            .get("stateGasUsed")
            .is_none()
    );
    let steps = traced(
        Hardfork::Amsterdam,
        TracerOptions::StructLogs(StructLogOptions::default()),
    );
    let store = &steps["structLogs"][2];
    assert_eq!(
        [&steps["stateGasUsed"], &store["stateGasCost"]],
        [state, state]
    );
    // A call has no reservoir, so the step itself pays for the state.
    assert_eq!(store["gasCost"], 12_100 + state);
}
