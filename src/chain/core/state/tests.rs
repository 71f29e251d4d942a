//! Compares states and overlays with plain maps, and roots with alloy-trie's `HashBuilder`.
#![allow(clippy::unwrap_used)]

use super::*;
use alloy::primitives::{KECCAK256_EMPTY, keccak256};
use alloy_rlp::Encodable;
use alloy_trie::{
    Nibbles, TrieAccount,
    proof::verify_proof,
    root::{state_root_unhashed, storage_root_unhashed},
};
use proptest::prelude::*;
use std::collections::BTreeMap;

type Slots = BTreeMap<U256, U256>;
type Model = BTreeMap<Address, (AccountInfo, Slots)>;

fn slots_root(slots: &Slots) -> B256 {
    storage_root_unhashed(
        slots
            .iter()
            .map(|(slot, value)| (B256::from(*slot), *value)),
    )
}

fn trie_account((info, slots): &(AccountInfo, Slots)) -> TrieAccount {
    TrieAccount {
        nonce: info.nonce,
        balance: info.balance,
        storage_root: slots_root(slots),
        code_hash: info.code_hash,
    }
}

fn expected_root(model: &Model) -> B256 {
    state_root_unhashed(
        model
            .iter()
            .map(|(address, account)| (*address, trie_account(account))),
    )
}

fn address() -> impl Strategy<Value = Address> {
    (0_u8..12).prop_map(Address::repeat_byte)
}

fn slot() -> impl Strategy<Value = U256> {
    (0_u64..10).prop_map(U256::from)
}

#[derive(Clone, Debug)]
enum Step {
    SetAccount(Address, u64, u64),
    RemoveAccount(Address),
    ClearStorage(Address),
    SetStorage(Address, U256, U256),
    SetCode(Address, u8),
    Finish,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        3 => (address(), 0_u64..3, 0_u64..3).prop_map(|(a, n, b)| Step::SetAccount(a, n, b)),
        1 => address().prop_map(Step::RemoveAccount),
        1 => address().prop_map(Step::ClearStorage),
        6 => (address(), slot(), 0_u64..3)
            .prop_map(|(a, s, v)| Step::SetStorage(a, s, U256::from(v))),
        1 => (address(), 0_u8..4).prop_map(|(a, c)| Step::SetCode(a, c)),
        2 => Just(Step::Finish),
    ]
}

fn info(nonce: u64, balance: u64) -> AccountInfo {
    AccountInfo {
        nonce,
        balance: U256::from(balance),
        code_hash: KECCAK256_EMPTY,
    }
}

fn run(overlay: &mut StateOverlay, model: &mut Model, step: &Step) {
    match step {
        Step::SetAccount(address, nonce, balance) => {
            overlay.set_account(*address, info(*nonce, *balance));
            model
                .entry(*address)
                .or_insert((info(0, 0), Slots::new()))
                .0 = info(*nonce, *balance);
        }
        Step::RemoveAccount(address) => {
            overlay.remove_account(*address);
            model.remove(address);
        }
        Step::ClearStorage(address) => {
            overlay.clear_storage(*address);
            if let Some((_, slots)) = model.get_mut(address) {
                slots.clear();
            }
        }
        Step::SetStorage(address, slot, value) => {
            overlay.set_storage(*address, *slot, *value);
            if let Some((_, slots)) = model.get_mut(address) {
                if value.is_zero() {
                    slots.remove(slot)
                } else {
                    slots.insert(*slot, *value)
                };
            }
        }
        Step::SetCode(address, code) => {
            let code = Bytes::from(vec![0x60, *code]);
            let code_hash = overlay.add_code(code.clone());
            assert_eq!(overlay.code(code_hash).unwrap().original_bytes(), code);
            overlay.set_account(
                *address,
                AccountInfo {
                    code_hash,
                    ..info(1, 1)
                },
            );
            let account = model.entry(*address).or_insert((info(0, 0), Slots::new()));
            account.0 = AccountInfo {
                code_hash,
                ..info(1, 1)
            };
        }
        Step::Finish => {}
    }
}

fn check(state: &State, model: &Model) {
    assert_eq!(state.root(), expected_root(model));
    let accounts: BTreeMap<_, _> = state.accounts().collect();
    assert!(
        accounts
            .iter()
            .eq(model.iter().map(|(address, (info, _))| (address, info)))
    );
    for (address, (_, slots)) in model {
        assert_eq!(&state.storage_of(*address).collect::<Slots>(), slots);
        assert_eq!(state.storage_root(*address), slots_root(slots));
    }
}

fn check_reads(overlay: &StateOverlay, model: &Model) {
    for address in (0..12).map(Address::repeat_byte) {
        let expected = model.get(&address);
        assert_eq!(
            overlay.account(address).unwrap(),
            expected.map(|(info, _)| *info)
        );
        for slot in (0..10).map(U256::from) {
            let value = expected.and_then(|(_, slots)| slots.get(&slot).copied());
            assert_eq!(
                overlay.storage(address, slot).unwrap(),
                value.unwrap_or_default()
            );
        }
    }
}

/// Returns the expected diff between two models.
fn expected_diff(before: &Model, after: &Model) -> StateDiff {
    let mut diff = StateDiff::default();
    let none = Slots::new();
    for address in before.keys().chain(after.keys()) {
        let (old, new) = (before.get(address), after.get(address));
        if old.map(|a| a.0) != new.map(|a| a.0) {
            diff.accounts.insert(*address, old.map(|a| a.0));
        }
        let (old, new) = (old.map_or(&none, |a| &a.1), new.map_or(&none, |a| &a.1));
        for slot in old
            .keys()
            .chain(new.keys())
            .filter(|slot| old.get(*slot) != new.get(*slot))
        {
            diff.storage.insert(
                (*address, *slot),
                old.get(slot).copied().unwrap_or_default(),
            );
        }
    }
    diff
}

proptest! {
    #[test]
    fn overlays_change_states_as_maps_change_and_diffs_undo_them(
        steps in prop::collection::vec(step(), 1..120),
    ) {
        let mut history = vec![(State::default(), Model::new(), StateDiff::default())];
        let (mut overlay, mut model) = (StateOverlay::new(State::default()), Model::new());
        for step in steps.into_iter().chain([Step::Finish]) {
            run(&mut overlay, &mut model, &step);
            if matches!(step, Step::Finish) {
                check_reads(&overlay, &model);
                let (state, diff) = overlay.finish();
                check(&state, &model);
                let mut expected = expected_diff(&history.last().unwrap().1, &model);
                expected.codes.clone_from(&diff.codes);
                prop_assert_eq!(&diff, &expected);
                history.push((state.clone(), model.clone(), diff));
                overlay = StateOverlay::new(state);
            }
        }
        for (state, model, _) in &history {
            check(state, model);
        }
        let mut state = overlay.finish().0;
        while let Some((_, model, diff)) = history.pop() {
            check(&state, &model);
            state.undo(&diff);
        }
    }

    #[test]
    fn a_built_state_equals_one_made_by_an_overlay(steps in prop::collection::vec(step(), 1..80)) {
        let (mut overlay, mut model) = (StateOverlay::new(State::default()), Model::new());
        for step in &steps {
            run(&mut overlay, &mut model, step);
        }
        let mut builder = StateBuilder::default();
        for (address, (info, slots)) in &model {
            builder.add_account(*address, *info, slots.clone());
        }
        check(&builder.finish(), &model);
    }

    #[test]
    fn account_proofs_verify(steps in prop::collection::vec(step(), 1..60)) {
        let (mut overlay, mut model) = (StateOverlay::new(State::default()), Model::new());
        for step in &steps {
            run(&mut overlay, &mut model, step);
        }
        let state = overlay.finish().0;
        let slots: Vec<U256> = (0..12).map(U256::from).collect();
        for address in (0..14).map(Address::repeat_byte) {
            let proof = state.proof(address, &slots);
            let expected = model.get(&address);
            let encoded = expected.map(|account| alloy_rlp::encode(trie_account(account)));
            let path = Nibbles::unpack(keccak256(address));
            prop_assert!(verify_proof(state.root(), path, encoded, &proof.proof).is_ok());
            prop_assert_eq!(proof.account, expected.map(|(info, _)| *info));
            for (slot, value, nodes) in &proof.storage {
                let known = expected.and_then(|(_, slots)| slots.get(slot).copied());
                prop_assert_eq!(*value, known.unwrap_or_default());
                let mut encoded = Vec::new();
                value.encode(&mut encoded);
                let encoded = known.map(|_| encoded);
                let path = Nibbles::unpack(keccak256(B256::from(*slot)));
                prop_assert!(verify_proof(proof.storage_root, path, encoded, nodes).is_ok());
            }
        }
    }
}

#[test]
fn a_code_is_kept_once_and_a_malformed_delegation_is_plain_code() {
    let mut overlay = StateOverlay::new(State::default());
    let code = Bytes::from_static(&[0xef, 0x01, 0x00, 0x01]);
    let hash = overlay.add_code(code.clone());
    assert_eq!(overlay.add_code(code.clone()), hash);
    assert_eq!(overlay.add_code(Bytes::new()), KECCAK256_EMPTY);
    let (state, diff) = overlay.finish();
    assert_eq!(diff.codes, BTreeMap::from([(hash, code.clone())]));
    assert_eq!(state.code(hash).unwrap().original_bytes(), code);
    let mut overlay = StateOverlay::new(state);
    overlay.add_code(code);
    assert!(overlay.finish().1.codes.is_empty());
}

#[test]
fn a_missing_code_is_an_error_and_not_an_empty_code() {
    let state = State::default();
    let hash = B256::repeat_byte(1);
    assert!(matches!(
        state.code(hash),
        Err(StateError::Missing(MissingValue::Code(missing))) if missing == hash
    ));
    assert!(state.code(KECCAK256_EMPTY).unwrap().is_empty());
}

#[test]
fn a_walk_over_a_storage_begins_at_any_hash() {
    let address = Address::repeat_byte(1);
    let hash = |slot: u64| alloy::primitives::keccak256(U256::from(slot).to_be_bytes::<32>());
    for count in [0, 1, 2, 200] {
        let mut builder = StateBuilder::default();
        let slots = (0..count).map(|slot: u64| (U256::from(slot), U256::from(1)));
        builder.add_account(address, AccountInfo::default(), slots);
        let state = builder.finish();
        for first in (0..400).map(hash) {
            let all = state.storage_of(address);
            let wanted = all.filter(|(slot, _)| hash(slot.to()) >= first);
            assert!(state.storage_from(address, first).eq(wanted));
        }
    }
}
