//! Tests the differences between geth's traces and revm's inspectors.
#![allow(clippy::unwrap_used)]

use super::{
    CallTracerOptions, Stopwatch, StructLogOptions, TraceError, TraceLimits, TraceMemory,
    TracedBlock, TracerOptions, opcode_gas, otterscan, parity, trace_block, trace_transaction,
};
use alloy::{
    primitives::{Address, B256, Bytes, TxKind, U256, hex},
    rpc::types::trace::parity::TraceType,
};
use praline_chain_core::{
    BuiltBlock, Chain,
    cancel::NEVER_CANCELLED,
    command::Cheat,
    spec::Hardfork,
    testing::{block, cheat, spec, transaction},
};
use praline_types::ByteBudget;
use serde_json::{Value, json};

struct Endless;

impl Stopwatch for Endless {
    fn restart(&self) {}
    fn is_over(&self) -> bool {
        false
    }
}

struct Over;

impl Stopwatch for Over {
    fn restart(&self) {}
    fn is_over(&self) -> bool {
        true
    }
}

const TARGET: Address = Address::repeat_byte(0xc0);
const OTHER: Address = Address::repeat_byte(0xd0);

fn with_code(chain: &Chain, address: Address, code: &str) -> Chain {
    let code = Bytes::from(hex::decode(code).unwrap());
    cheat(chain, Cheat::SetCode { address, code }).chain
}

/// Builds a block with a transaction that calls `target`, and calls `trace` with it.
fn with_call<T>(
    chain: &Chain,
    target: Address,
    trace: impl FnOnce(&TracedBlock<'_>, &BuiltBlock) -> T,
) -> T {
    let account = &chain.spec().accounts[0];
    let nonce = chain.nonce(account.address).unwrap();
    let call = transaction(account, nonce, TxKind::Call(target), 0, Bytes::new());
    let (_, _, built) = block(chain, &[call]);
    let block_hash = |number| Ok(chain.recent_hash(number));
    let traced = TracedBlock {
        spec: chain.spec(),
        chain_id: 31337,
        header: &built.block.header,
        hash: Some(built.block.hash),
        transactions: &built.block.transactions,
        receipts: &built.block.receipts,
        state: chain.state(),
        block_hash: &block_hash,
        signatures: &imbl::OrdMap::new(),
        cancel: &NEVER_CANCELLED,
    };
    trace(&traced, &built)
}

/// Traces a transaction that calls [`TARGET`] on `chain`.
fn traced_on(chain: &Chain, options: &TracerOptions, bytes: usize) -> Result<Value, TraceError> {
    with_call(chain, TARGET, |traced, built| {
        trace_both(traced, built, options, bytes)
    })
}

/// Traces the block's transaction, alone and with its block.
fn trace_both(
    traced: &TracedBlock<'_>,
    built: &BuiltBlock,
    options: &TracerOptions,
    bytes: usize,
) -> Result<Value, TraceError> {
    let limits = TraceLimits {
        bytes,
        stopwatch: &Endless,
        memory: None,
    };
    let text = trace_transaction(traced, 0, options, limits)?;
    let value: Value = serde_json::from_str(&text).unwrap();
    // The replay uses the same gas as the block's execution.
    if let Some(gas) = value.get("gas").and_then(Value::as_u64) {
        assert_eq!(gas, built.block.receipts[0].gas_used);
    }
    let all: Value = serde_json::from_str(&trace_block(traced, options, limits)?).unwrap();
    assert_eq!(all[0]["result"], value);
    Ok(value)
}

fn traced(codes: &[(Address, &str)], options: &TracerOptions) -> Value {
    let (mut chain, _) = Chain::genesis(spec(Hardfork::LATEST));
    for (address, code) in codes {
        chain = with_code(&chain, *address, code);
    }
    traced_on(&chain, options, 1 << 20).unwrap()
}

fn struct_logs(codes: &[(Address, &str)]) -> Vec<Value> {
    let options = TracerOptions::StructLogs(StructLogOptions::default());
    traced(codes, &options)["structLogs"]
        .as_array()
        .unwrap()
        .clone()
}

fn log_of<'a>(logs: &'a [Value], op: &str) -> &'a Value {
    logs.iter().find(|log| log["op"] == op).unwrap()
}

fn calls(codes: &[(Address, &str)]) -> Value {
    let options = CallTracerOptions {
        with_log: true,
        ..CallTracerOptions::default()
    };
    traced(codes, &TracerOptions::Call(options))
}

/// Returns a `CALL` of [`OTHER`] with all gas and no input.
fn call_other() -> String {
    format!("60006000600060006000{}5af1", push(OTHER))
}

fn push(address: Address) -> String {
    format!("73{}", hex::encode(address))
}

#[test]
fn a_creation_is_estimated_without_its_refund() {
    // CREATE of nothing.
    let logs = struct_logs(&[(TARGET, "600060006000f05000")]);
    assert_eq!(log_of(&logs, "CREATE")["gasCost"], 32_000);
}

#[test]
fn a_call_costs_what_it_gives_away_too() {
    let code = format!("{}00", call_other());
    let logs = struct_logs(&[(TARGET, &code), (OTHER, "00")]);
    let call = log_of(&logs, "CALL");
    let inner = logs.iter().find(|log| log["depth"] == 2).unwrap();
    let given = inner["gas"].as_u64().unwrap();
    assert_eq!(call["gasCost"].as_u64().unwrap(), given + 2600);
}

#[test]
fn the_refund_counter_is_the_transactions() {
    let (chain, _) = Chain::genesis(spec(Hardfork::LATEST));
    // OTHER clears its slot 0; TARGET calls it and continues.
    let code = format!("{}5000", call_other());
    let chain = with_code(&chain, TARGET, &code);
    let chain = with_code(&chain, OTHER, "600060005500");
    let chain = cheat(
        &chain,
        Cheat::SetStorageAt {
            address: OTHER,
            slot: U256::ZERO,
            value: U256::ONE,
        },
    )
    .chain;
    let options = TracerOptions::StructLogs(StructLogOptions::default());
    let trace = traced_on(&chain, &options, 1 << 20).unwrap();
    let logs = trace["structLogs"].as_array().unwrap();
    let after = logs.iter().filter(|log| log.get("refund").is_some());
    let after: Vec<_> = after
        .map(|log| (&log["op"], &log["depth"], &log["refund"]))
        .collect();
    assert_eq!(
        after,
        [
            (&json!("SSTORE"), &json!(2), &json!(4800)),
            (&json!("STOP"), &json!(2), &json!(4800)),
            (&json!("POP"), &json!(1), &json!(4800)),
            (&json!("STOP"), &json!(1), &json!(4800)),
        ]
    );
}

#[test]
fn a_failed_write_is_not_shown_as_storage() {
    let static_call = format!("5f5f5f5f{}61fffffa", push(OTHER));
    let logs = struct_logs(&[(TARGET, &static_call), (OTHER, "60015f55")]);
    assert_eq!(log_of(&logs, "SSTORE").get("storage"), None);
}

#[test]
fn a_reverted_frame_has_used_no_gas_for_state() {
    let (chain, _) = Chain::genesis(spec(Hardfork::Amsterdam));
    let chain = with_code(
        &with_code(&chain, TARGET, &call_other()),
        OTHER,
        "60015f555f5ffd",
    );
    let options = TracerOptions::Call(CallTracerOptions::default());
    let top = traced_on(&chain, &options, 1 << 20).unwrap();
    let used = |frame: &Value| frame["gasUsed"].as_str().unwrap().parse::<U256>().unwrap();
    assert_eq!(top["calls"][0]["error"], "execution reverted");
    assert!(used(&top["calls"][0]) < used(&top), "{top}");
}

#[test]
fn errors_have_geths_words() {
    let cases = [
        (
            "01",
            "stack underflow (0 <=> 2)",
            Some("stack underflow (0 <=> 2)"),
        ),
        ("0c", "invalid opcode: opcode 0xc not defined", None),
        ("fe", "invalid opcode: INVALID", None),
        ("600056", "invalid jump destination", None),
        ("60006000fd", "execution reverted", None),
        ("62ffffff51", "out of gas", Some("out of gas")),
    ];
    for (code, frame, entry) in cases {
        assert_eq!(calls(&[(TARGET, code)])["error"], frame, "{code}");
        let logs = struct_logs(&[(TARGET, code)]);
        let shown = logs.last().unwrap().get("error");
        assert_eq!(shown.and_then(Value::as_str), entry, "{code}");
    }
    let logs = struct_logs(&[(TARGET, "0c")]);
    assert_eq!(logs[0]["op"], "opcode 0xc not defined");
    assert_eq!(logs[0]["gasCost"], 0);
}

#[test]
fn a_failed_frame_shows_no_logs_and_the_next_index_is_its_own() {
    // OTHER logs and reverts; TARGET calls it, then logs.
    let code = format!("{}5060006000a000", call_other());
    let frame = calls(&[(TARGET, &code), (OTHER, "60006000a060006000fd")]);
    assert_eq!(frame["calls"][0]["error"], "execution reverted");
    assert_eq!(frame["calls"][0].get("logs"), None);
    assert_eq!(
        (&frame["logs"][0]["index"], &frame["logs"][0]["position"]),
        (&json!("0x0"), &json!("0x1"))
    );
}

#[test]
fn a_self_destruct_is_a_frame() {
    let (chain, _) = Chain::genesis(spec(Hardfork::LATEST));
    let chain = with_code(&chain, TARGET, &format!("{}ff", push(OTHER)));
    let balance = U256::from(7);
    let chain = cheat(
        &chain,
        Cheat::SetBalance {
            address: TARGET,
            balance,
        },
    )
    .chain;
    let options = TracerOptions::Call(CallTracerOptions::default());
    let frame = traced_on(&chain, &options, 1 << 20).unwrap();
    assert_eq!(
        frame["calls"],
        json!([{
            "type": "SELFDESTRUCT", "from": TARGET, "to": OTHER, "value": "0x7",
            "gas": "0x0", "gasUsed": "0x0", "input": "0x",
        }])
    );
}

#[test]
fn a_self_destruct_to_itself_is_a_frame_too() {
    for fork in [Hardfork::Shanghai, Hardfork::LATEST] {
        let (chain, _) = Chain::genesis(spec(fork));
        // ADDRESS SELFDESTRUCT
        let chain = with_code(&chain, TARGET, "30ff");
        let balance = U256::from(7);
        let address = TARGET;
        let chain = cheat(&chain, Cheat::SetBalance { address, balance }).chain;
        let options = TracerOptions::Call(CallTracerOptions::default());
        let frame = traced_on(&chain, &options, 1 << 20).unwrap();
        assert_eq!(
            frame["calls"],
            json!([{
                "type": "SELFDESTRUCT", "from": TARGET, "to": TARGET, "value": "0x7",
                "gas": "0x0", "gasUsed": "0x0", "input": "0x",
            }]),
            "{}",
            fork.name()
        );
    }
}

#[test]
fn delegates_have_the_value_of_their_caller_and_static_calls_none() {
    // DELEGATECALL, then STATICCALL of OTHER.
    let other = push(OTHER);
    let code = format!("6000600060006000{other}5af4506000600060006000{other}5afa00");
    let frame = calls(&[(TARGET, &code), (OTHER, "00")]);
    let inner: Vec<_> = frame["calls"]
        .as_array()
        .unwrap()
        .iter()
        .map(|call| (&call["type"], call.get("value"), &call["from"]))
        .collect();
    assert_eq!(
        inner,
        [
            (&json!("DELEGATECALL"), Some(&json!("0x0")), &json!(TARGET)),
            (&json!("STATICCALL"), None, &json!(TARGET)),
        ]
    );
}

#[test]
fn a_call_may_go_as_deep_as_the_evm_lets_it() {
    // Before EIP-150 a call passes on all gas. The contract calls itself until the depth or the gas is exhausted.
    let (chain, _) = Chain::genesis(spec(Hardfork::Homestead));
    let code = format!("60006000600060006000{}6103e85a03f100", push(TARGET));
    let chain = with_code(&chain, TARGET, &code);
    let calls: Tracer = |block, limits| {
        let options = TracerOptions::Call(CallTracerOptions::default());
        let text = trace_transaction(block, 0, &options, limits).unwrap();
        text.matches(r#""type":"CALL""#).count()
    };
    let instructions: Tracer = |block, limits| {
        let types = [TraceType::VmTrace].into_iter().collect();
        let results = parity::replay_transaction(block, 0, &types, limits).unwrap();
        let text = serde_json::to_string(&results).unwrap();
        text.matches(r#""sub":{"#).count()
    };
    for (tracer, stack_bytes) in [(calls, 1 << 20), (instructions, 2 << 20)] {
        let chain = chain.clone();
        let thread = std::thread::Builder::new().stack_size(stack_bytes);
        let tracing = thread.spawn(move || depth(&chain, tracer)).unwrap();
        let Ok(depth) = tracing.join() else {
            panic!("the trace needs more than {stack_bytes} bytes of stack");
        };
        assert!(depth > 500, "{depth}");
    }
}

/// Traces the only transaction of a block, and returns the depth of its calls.
type Tracer = fn(&TracedBlock<'_>, TraceLimits<'_>) -> usize;

fn depth(chain: &Chain, tracer: Tracer) -> usize {
    let account = &chain.spec().accounts[0];
    let call = {
        use alloy::consensus::{TxLegacy, TypedTransaction};
        let legacy = TypedTransaction::Legacy(TxLegacy {
            chain_id: None,
            nonce: 0,
            gas_price: 100_000_000_000,
            gas_limit: 20_000_000,
            to: TxKind::Call(TARGET),
            ..TxLegacy::default()
        });
        std::sync::Arc::new(account.sign_transaction(legacy).unwrap())
    };
    let (_, _, built) = block(chain, &[call]);
    let block_hash = |_| Ok(B256::ZERO);
    let traced = TracedBlock {
        spec: chain.spec(),
        chain_id: 31337,
        header: &built.block.header,
        hash: None,
        transactions: &built.block.transactions,
        receipts: &built.block.receipts,
        state: chain.state(),
        block_hash: &block_hash,
        signatures: &imbl::OrdMap::new(),
        cancel: &NEVER_CANCELLED,
    };
    let limits = TraceLimits {
        bytes: 1 << 24,
        stopwatch: &Endless,
        memory: None,
    };
    tracer(&traced, limits)
}

#[test]
fn a_trace_that_is_too_long_is_an_error() {
    let (chain, _) = Chain::genesis(spec(Hardfork::LATEST));
    let chain = with_code(&chain, TARGET, "5b600056");
    let options = TracerOptions::StructLogs(StructLogOptions::default());
    let error = traced_on(&chain, &options, 10_000).unwrap_err();
    assert!(matches!(error, TraceError::TooLarge { limit: 10_000 }));
    // geth's limit is not an error: further entries are left out.
    let limited = TracerOptions::StructLogs(StructLogOptions {
        limit: 5_000,
        ..StructLogOptions::default()
    });
    let trace = traced_on(&chain, &limited, 10_000).unwrap();
    assert_eq!(trace["failed"], true);
}

/// Each transaction records the inputs and outputs of its calls, and all of them wait for the end of the block.
#[test]
fn the_frames_of_a_block_have_one_limit_together() {
    let other = hex::encode(OTHER);
    // The called contract gets 32 KiB, or returns them.
    for (caller, called) in [
        (format!("5f5f6180005f5f73{other}5af100"), "00"),
        (format!("5f5f5f5f5f73{other}5af100"), "6180005ff3"),
    ] {
        let (chain, _) = Chain::genesis(spec(Hardfork::LATEST));
        let chain = with_code(&with_code(&chain, TARGET, &caller), OTHER, called);
        let account = &chain.spec().accounts[0];
        let calls: Vec<_> = (0..4)
            .map(|nonce| transaction(account, nonce, TxKind::Call(TARGET), 0, Bytes::new()))
            .collect();
        let (_, _, built) = block(&chain, &calls);
        assert_eq!(built.block.transactions.len(), 4);
        let block_hash = |number| Ok(chain.recent_hash(number));
        let traced = TracedBlock {
            spec: chain.spec(),
            chain_id: 31337,
            header: &built.block.header,
            hash: Some(built.block.hash),
            transactions: &built.block.transactions,
            receipts: &built.block.receipts,
            state: chain.state(),
            block_hash: &block_hash,
            signatures: &imbl::OrdMap::new(),
            cancel: &NEVER_CANCELLED,
        };
        let frames = |bytes, budget: Option<&ByteBudget>| {
            let memory = budget.map(|budget| TraceMemory::new(budget.clone()));
            let limits = TraceLimits {
                bytes,
                stopwatch: &Endless,
                memory: memory.as_ref(),
            };
            parity::block_traces(&traced, &[], limits)
        };
        assert_eq!(frames(200_000, None).unwrap().len(), 8);
        let error = frames(100_000, None).unwrap_err();
        assert!(matches!(error, TraceError::TooLarge { limit: 100_000 }));
        // Others use the rest of the common memory.
        let budget = ByteBudget::new(2 << 20);
        assert!(frames(200_000, Some(&budget)).is_ok());
        let others = budget.reserve(1 << 20).unwrap();
        let error = frames(200_000, Some(&budget)).unwrap_err();
        assert!(matches!(error, TraceError::Busy));
        drop(others);
        assert!(frames(200_000, Some(&budget)).is_ok());
    }
}

/// A call of a precompile has no instructions, and a block may have thousands of them.
#[test]
fn traces_end_in_time_without_an_instruction() {
    let (chain, _) = Chain::genesis(spec(Hardfork::LATEST));
    let limits = TraceLimits {
        bytes: 1 << 20,
        stopwatch: &Over,
        memory: None,
    };
    let options = TracerOptions::StructLogs(StructLogOptions::default());
    let identity = Address::with_last_byte(4);
    with_call(&chain, identity, |traced, _| {
        let errors = [
            trace_transaction(traced, 0, &options, limits).unwrap_err(),
            trace_block(traced, &options, limits).unwrap_err(),
            parity::block_traces(traced, &[], limits).unwrap_err(),
            parity::transaction_traces(traced, 0, limits).unwrap_err(),
            parity::replay_block(traced, &parity::TraceTypes::default(), limits).unwrap_err(),
            opcode_gas::block(traced, limits).unwrap_err(),
            otterscan::creations(traced, limits).unwrap_err(),
        ];
        for error in errors {
            assert!(matches!(error, TraceError::Timeout), "{error}");
        }
    });
}
