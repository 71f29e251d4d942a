//! Tests that the low-gas fast path has the results of full runs, and that calls that may take long get a full run.

use super::*;

impl TestState {
    fn fast(&self, request: &TransactionRequest) -> Option<Result<CallResult, CallError>> {
        self.in_context(|context| call_briefly(context, request, None))
    }
}

#[test]
fn short_calls_take_the_fast_path() {
    let state = returns(&hex!("600154")); // SLOAD(1)
    let fast = state.fast(&to_contract()).unwrap().unwrap();
    assert_eq!(fast, state.call(&to_contract()).unwrap());
    let failing = TestState::new(REVERT_INPUT);
    let data = Revert::from("boom").abi_encode();
    let error = message(failing.fast(&with_input(data)).unwrap());
    assert_eq!(error, "execution reverted: boom");
    // An external call as compilers write it: the gas is that of the frame.
    let state = returns(&hex!("60205f5f5f60ee5afa505f51"));
    let word = |result: Option<Result<CallResult, CallError>>| result.unwrap().unwrap().output;
    assert_eq!(word(state.fast(&to_contract())).len(), 32);
}

#[test]
fn calls_that_depend_on_the_gas_limit_are_not_shortened() {
    let cases = [
        ("5a", "reads its gas"),
        ("5b5f56", "never ends"),
        ("5f5f5f5f5f305af1", "calls itself until there is no gas"),
        ("62ffffff5f20", "hashes 16 MiB"),
        ("fe", "fails"),
    ];
    for (code, does) in cases {
        let state = TestState::new(&hex::decode(code).unwrap());
        assert!(state.fast(&to_contract()).is_none(), "{does}");
    }
    let priced = to_contract().gas_price(u128::from(GWEI));
    assert!(TestState::new(&[]).fast(&priced).is_none());
    // The caller's own limit is not changed, so that it may show.
    let limited = to_contract().gas_limit(100_000);
    let left = returns(&hex!("5a")).fast(&limited).unwrap().unwrap();
    assert!(U256::from_be_slice(&left.output) < U256::from(79_000));
}

/// A piece of a contract that adds something to the word at 0.
fn piece() -> impl Strategy<Value = Vec<u8>> {
    let add = hex!("5f51015f52");
    let keccak = (1..200_000u32).prop_map(|bytes| {
        let size = bytes.to_be_bytes();
        [&[0x62], &size[1..], &hex!("6040 20")[..]].concat()
    });
    let read = Just(hex!("600154").to_vec());
    let gas = Just(hex!("5a").to_vec());
    // Calls itself with a byte less of input; without input the call burns all of its gas.
    let limits = prop_oneof![
        4 => Just(hex!("5a").to_vec()),
        1 => (2000..60_000u16).prop_map(|gas| [&[0x61], &gas.to_be_bytes()[..]].concat()),
        1 => Just(hex!("62ffffff").to_vec()),
    ];
    let call = limits.prop_map(|gas| [&hex!("5f5f60013603 5f5f30")[..], &gas, &[0xf1]].concat());
    let any = prop_oneof![2 => keccak, 2 => read, 1 => gas, 4 => call];
    any.prop_map(move |piece| [&piece[..], &add].concat())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    /// Contracts that read their gas, hash much, and call themselves with and without a limit.
    #[test]
    fn a_result_of_the_fast_path_is_that_of_the_whole_run(
        pieces in prop::collection::vec(piece(), 1..4),
        input in 0..6usize,
    ) {
        let code = [&pieces.concat()[..], &hex!("60205ff3")].concat();
        let (state, request) = (TestState::new(&code), with_input(vec![1; input]));
        if let Some(fast) = state.fast(&request) {
            prop_assert_eq!(fast.unwrap(), state.call(&request).unwrap());
        }
    }
}
