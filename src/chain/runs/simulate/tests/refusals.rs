//! Tests calls that are invalid in any block.

use super::*;

/// Returns the violation of a single call.
fn violation(validation: bool, block: BlockStateCalls) -> Option<Violation> {
    let request = SimulateRequest {
        validation,
        ..blocks(vec![block])
    };
    let outcome = simulate_on(&chain(), &request);
    outcome.err().map(|error| code_of(&error).clone())
}

/// Creates a valid call with nonce and fees, and changes it.
fn changed(change: impl Fn(&mut TransactionRequest)) -> BlockStateCalls {
    let rich = AccountOverride {
        nonce: Some(5),
        balance: Some(U256::from(u128::MAX)),
        ..AccountOverride::default()
    };
    let mut request = TransactionRequest {
        max_fee_per_gas: Some(10),
        ..call(ALICE, BOB)
    };
    change(&mut request);
    BlockStateCalls {
        block: HeaderOverrides {
            base_fee: Some(U256::from(10)),
            ..HeaderOverrides::default()
        },
        state: state([(ALICE, rich)]),
        calls: vec![request],
    }
}

#[test]
fn calls_that_no_block_could_hold_end_the_simulation() {
    type Change = fn(&mut TransactionRequest);
    let cases: [(Change, &str); 7] = [
        (
            |c| c.max_fee_per_gas = Some(9),
            "max fee per gas less than block base fee",
        ),
        (
            |c| c.max_priority_fee_per_gas = Some(11),
            "max priority fee per gas higher",
        ),
        (
            |c| c.gas = Some(20_999),
            "intrinsic gas too low: have 20999, want 21000",
        ),
        (
            |c| {
                c.gas = Some(25_000);
                c.input = TransactionInput::new(vec![1; 200].into());
            },
            "insufficient gas for floor data gas cost: have 25000, want 29000",
        ),
        (
            |c| c.value = Some(U256::MAX),
            "insufficient funds for gas * price + value",
        ),
        (
            |c| {
                c.to = None;
                c.input = TransactionInput::new(vec![0; 49_153].into());
            },
            "max initcode size exceeded: code size 49153 limit 49152",
        ),
        (
            |c| c.authorization_list = Some(Vec::new()),
            "EIP-7702 transaction with empty auth list",
        ),
    ];
    for validation in [true, false] {
        assert_eq!(violation(validation, changed(|_| ())), None);
        for (change, message) in cases {
            let error = violation(validation, changed(change)).unwrap().to_string();
            assert!(error.starts_with(message), "{error}");
        }
    }
}

#[test]
fn nonces_and_fees_count_with_validation_alone() {
    let nonce = |nonce| changed(move |call| call.nonce = Some(nonce));
    let free = || changed(|call| call.max_fee_per_gas = None);
    for block in [nonce(4), nonce(6), free()] {
        assert_eq!(violation(false, block), None);
    }
    let error = |block| violation(true, block).unwrap().to_string();
    assert!(error(nonce(4)).starts_with("nonce too low: "));
    assert!(error(nonce(4)).ends_with("tx: 4 state: 5"));
    assert!(error(nonce(6)).starts_with("nonce too high: "));
    assert!(error(free()).ends_with("maxFeePerGas: 0, baseFee: 10"));
}

#[test]
fn blobs_are_checked() {
    let hash = b256!("0100000000000000000000000000000000000000000000000000000000000001");
    let block = |hashes: Vec<B256>, fee: u128| BlockStateCalls {
        state: state([(ALICE, balance(u64::MAX))]),
        calls: vec![TransactionRequest {
            blob_versioned_hashes: Some(hashes),
            max_fee_per_blob_gas: Some(fee),
            ..call(ALICE, BOB)
        }],
        ..BlockStateCalls::default()
    };
    let error = |block| violation(false, block).map(|violation| violation.to_string());
    assert_eq!(error(block(vec![hash], 1)), None);
    assert_eq!(error(block(vec![hash], 0)), None);
    assert!(
        error(block(vec![], 1))
            .unwrap()
            .contains("missing blob hashes")
    );
    assert!(
        error(block(vec![hash; 7], 1))
            .unwrap()
            .contains("too many blobs")
    );
    assert!(
        error(block(vec![B256::ZERO], 1))
            .unwrap()
            .contains("invalid hash version")
    );
    let request = SimulateRequest {
        validation: false,
        ..blocks(vec![block(vec![hash, hash], 1)])
    };
    let simulated = simulate_on(&chain(), &request).unwrap();
    assert_eq!(simulated[0].block.header.blob_gas_used, Some(2 << 17));
    let mut dear = block(vec![hash], 5);
    dear.block.blob_base_fee = Some(U256::from(6));
    assert!(error(dear).unwrap().contains("blobBaseFee: 6"));
}

/// 256 blocks whose system contracts were replaced by `code`.
fn with_system_code(code: Bytes) -> SimulateRequest {
    let account = AccountOverride {
        code: Some(code),
        ..AccountOverride::default()
    };
    let first = BlockStateCalls {
        state: [(BEACON_ROOTS_ADDRESS, account)].into_iter().collect(),
        ..BlockStateCalls::default()
    };
    let mut last = BlockStateCalls::default();
    last.block.number = Some(U256::from(MAX_BLOCKS));
    blocks(vec![first, last])
}

#[test]
fn system_contracts_with_other_code_end_with_the_request() {
    // JUMPDEST PUSH0 JUMP
    let request = with_system_code(hex!("5b5f56").into());
    let cancel = CancelFlag::new();
    let result = std::thread::scope(|scope| {
        scope.spawn(|| {
            std::thread::sleep(std::time::Duration::from_millis(20));
            cancel.cancel();
        });
        simulate_within(&chain(), &request, &cancel)
    });
    let error = result.unwrap_err();
    assert!(
        matches!(error, SimulateError::Limit(TraceError::Timeout)),
        "{error}"
    );
}

#[test]
fn slots_that_are_written_by_system_contracts_have_a_limit() {
    // A loop of GAS GAS SSTORE, while the gas lasts.
    let request = with_system_code(hex!("5b5a5a55620186a05a115f5700").into());
    let error = simulate_on(&chain(), &request).unwrap_err();
    assert!(
        matches!(error, SimulateError::Limit(TraceError::TooLarge { .. })),
        "{error}"
    );
}

#[test]
fn outputs_and_revert_data_are_counted_while_the_calls_run() {
    // PUSH3 100,000 PUSH0, and RETURN or REVERT
    for ending in [hex!("620186a05ff3"), hex!("620186a05ffd")] {
        let request = blocks(vec![BlockStateCalls {
            state: state([(CONTRACT, code(&ending))]),
            calls: vec![call(ALICE, CONTRACT); 100],
            ..BlockStateCalls::default()
        }]);
        let error = simulate_on(&chain(), &request).unwrap_err();
        assert!(
            matches!(error, SimulateError::Limit(TraceError::TooLarge { .. })),
            "{error}"
        );
    }
}

/// System contracts with other code can create them, and their gas is not that of the calls.
#[test]
fn new_codes_count_as_memory_of_a_simulation() {
    let mut overlay = StateOverlay::new(State::default());
    overlay.add_code(vec![0; 5_000].into());
    assert_eq!(overlay.memory_bytes(), 5_000);
}
