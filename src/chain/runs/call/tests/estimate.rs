use super::*;

#[test]
fn a_transfer_is_estimated_at_21000() {
    let state = TestState::new(&[0]);
    let transfer = TransactionRequest::default()
        .from(RICH)
        .to(EMPTY)
        .value(U256::from(1));
    assert_eq!(state.estimate(&transfer).unwrap(), 21_000);
    assert_eq!(
        state
            .estimate(&transfer.clone().gas_price(u128::from(GWEI)))
            .unwrap(),
        21_000
    );
    // With an access list it costs more.
    let list = AccessList(vec![AccessListItem {
        address: CONTRACT,
        storage_keys: vec![B256::ZERO],
    }]);
    let estimate = state.estimate(&transfer.access_list(list)).unwrap();
    assert!((25_300..=25_700).contains(&estimate), "{estimate}");
}

#[test]
fn unpayable_calls_are_not_estimated() {
    let state = TestState::new(&[0]);
    let ether = U256::from(10).pow(U256::from(18));
    let transfer = TransactionRequest::default().from(RICH).to(EMPTY);
    let poor = format!("insufficient funds for transfer: address {RICH}");
    let too_much = transfer.clone().value(ether + U256::from(1));
    let too_much = too_much.gas_price(u128::from(GWEI));
    assert_eq!(message(state.estimate(&too_much)), poor);
    let priced = transfer.clone().value(ether).gas_price(u128::from(GWEI));
    assert_eq!(message(state.estimate(&priced)), poor);
    // 20,000 gas are left to pay for.
    let left = U256::from(20_000 * GWEI);
    let priced = transfer.value(ether - left).gas_price(u128::from(GWEI));
    assert_eq!(
        message(state.estimate(&priced)),
        "gas required exceeds allowance (20000)"
    );
}

#[test]
fn without_a_price_the_sender_need_not_have_what_it_sends() {
    let value = U256::from(10).pow(U256::from(24));
    let from = |sender: Address| TransactionRequest::default().from(sender).value(value);
    let state = TestState::new(&[0]);
    for sender in [EMPTY, RICH] {
        let transfer = from(sender).to(Address::repeat_byte(0xdd));
        assert_eq!(state.estimate(&transfer).unwrap(), 21_000);
        assert!(state.estimate(&from(sender).to(CONTRACT)).unwrap() >= 21_000);
    }
    // A value above any balance is refused, without a panic.
    let all = from(RICH).to(CONTRACT).value(U256::MAX);
    let refused = message(state.estimate(&all));
    assert!(refused.starts_with("insufficient funds"), "{refused}");
}

#[test]
fn an_estimate_runs_with_the_price_that_its_transaction_will_have() {
    // Reverts unless GASPRICE, BASEFEE and the caller's balance have the expected values.
    let code = |word: &[u8], wanted: U256| {
        let wanted = wanted.to_be_bytes::<32>();
        let end = 40 + word.len() as u8;
        let check = [0x14, 0x60, end, 0x57, 0x5f, 0x5f, 0xfd, 0x5b, 0];
        [&[0x7f], &wanted[..], word, &check].concat()
    };
    let ether = U256::from(10).pow(U256::from(18));
    let tip = U256::from(testing::spec(Hardfork::LATEST).dev.suggested_tip);
    for (word, wanted) in [
        (&hex!("3a")[..], U256::from(GWEI) + tip),
        (&hex!("48"), U256::from(GWEI)),
        (&hex!("3331"), ether),
    ] {
        let state = TestState::new(&code(word, wanted));
        state.estimate(&to_contract()).unwrap();
    }
    // A call without a price pays none, as in geth.
    let state = TestState::new(&[&hex!("3a"), RETURN_WORD].concat());
    let output = state.call(&to_contract()).unwrap().output;
    assert_eq!(output, Bytes::from(vec![0; 32]));
}

#[test]
fn a_failing_call_has_no_estimate() {
    let state = TestState::new(REVERT_INPUT);
    let request = with_input(Revert::from("boom").abi_encode());
    assert_eq!(
        message(state.estimate(&request)),
        "execution reverted: boom"
    );
    let loops = TestState::new(&hex!("5b5f56"));
    assert_eq!(
        message(loops.estimate(&to_contract())),
        "gas required exceeds allowance (30000000)"
    );
    assert_eq!(
        message(loops.estimate(&to_contract().gas_limit(65_536))),
        "gas required exceeds allowance (65536)"
    );
    assert_eq!(
        message(TestState::new(&hex!("fe")).estimate(&to_contract())),
        "invalid opcode: INVALID"
    );
}

#[test]
fn an_estimate_covers_what_is_refunded_later() {
    // SSTORE(1, 0): clears a slot, which refunds 4,800 gas after the run.
    let state = TestState::new(&hex!("5f600155"));
    let used = state.call(&to_contract()).unwrap().gas_used;
    let estimate = state.estimate(&to_contract()).unwrap();
    assert!(estimate > used + 4_000, "{estimate} {used}");
    assert!(state.call(&to_contract().gas_limit(estimate)).is_ok());
}

#[test]
fn an_estimate_covers_what_an_inner_call_must_have() {
    // Reverts unless the CALL to an account whose code burns gas succeeds: 1/64 of the gas remains with the caller.
    let state = TestState::new(&hex!("5f5f5f5f5f60ee5af1600f575f5ffd5b00"));
    let burner = AccountOverride::default().with_code(bytes!("6103e85b6001900380600357"));
    let overrides = StateOverride::from_iter([(EMPTY, burner)]);
    state.in_context(|context| {
        let estimate = estimate_of(context, &to_contract(), Some(&overrides)).unwrap();
        let request = to_contract().gas_limit(estimate);
        assert!(
            call(context, &request, Some(&overrides), None, false)
                .result
                .is_ok()
        );
        let less = to_contract().gas_limit(estimate - estimate / 20);
        assert!(
            call(context, &less, Some(&overrides), None, false)
                .result
                .is_err()
        );
    });
}

#[test]
fn the_forks_gas_limit_of_a_transaction_binds_an_estimate() {
    let state = TestState::new(&hex!("5b5f56"));
    let mut spec = (*testing::spec(Hardfork::Osaka)).clone();
    spec.limits.transaction_gas_limit = true;
    let context = CallContext {
        spec: &spec,
        chain_id: 31337,
        header: &state.header,
        state: &state.state,
        block_hash: &|_| Ok(B256::ZERO),
        signatures: &imbl::OrdMap::new(),
        min_gas_price: 0,
        gas_cap: GAS_CAP,
        cancel: &NEVER_CANCELLED,
    };
    assert_eq!(
        message(estimate_of(&context, &to_contract(), None)),
        "gas required exceeds allowance (16777216)"
    );
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// For any mixture of writes, clears and loops the estimate is enough, and a few percent less are not.
    #[test]
    fn an_estimate_suffices_and_is_tight(
        writes in 0..6u8,
        clears in 0..4u8,
        rounds in 1..2000u16,
    ) {
        let mut code = Vec::new();
        for slot in 0..writes {
            code.extend([0x60, 1, 0x60, slot + 10, 0x55]);
        }
        for slot in 0..clears {
            code.extend([0x5f, 0x60, slot + 10, 0x55]);
        }
        code.extend([0x61]);
        code.extend(rounds.to_be_bytes());
        let start = code.len() as u8;
        // JUMPDEST 1 SWAP1 SUB DUP1 PUSH1 start JUMPI STOP
        code.extend([0x5b, 0x60, 1, 0x90, 0x03, 0x80, 0x60, start, 0x57, 0x00]);
        let state = TestState::new(&code);
        let estimate = state.estimate(&to_contract()).unwrap();
        prop_assert!(state.call(&to_contract().gas_limit(estimate)).is_ok());
        // The peak is at most 64/63 of the spent gas, plus a stipend; the search may be 1.5 % above the minimum.
        let least = estimate - estimate * 35 / 1000 - 2_400;
        prop_assert!(state.call(&to_contract().gas_limit(least)).is_err());
    }
}

#[test]
fn a_creation_is_estimated_with_the_code_it_stores() {
    let state = TestState::new(&[]);
    // Returns 100 zero bytes: 200 gas each.
    let create = TransactionRequest::default()
        .from(RICH)
        .input(TransactionInput::new(bytes!("60645ff3")));
    let estimate = state.estimate(&create).unwrap();
    assert!(estimate >= 53_000 + 20_000, "{estimate}");
    let created = state.call(&create.clone().gas_limit(estimate)).unwrap();
    assert_eq!(created.output.len(), 100);
    assert!(
        state
            .call(&create.gas_limit(estimate - estimate / 20))
            .is_err()
    );
}
