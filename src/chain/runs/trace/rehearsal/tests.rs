#![allow(clippy::unwrap_used)]
use super::*;
use crate::tests::amsterdam::{CALLER, CONTRACT, WRITER, calling, node_with, send};
use alloy::{
    consensus::TxEip7702,
    eips::eip7702::Authorization,
    primitives::{B256, TxKind, hex},
    signers::{SignerSync as _, local::PrivateKeySigner},
};
use praline_chain_core::{accounts::DevAccount, command::Cheat, testing::TestNode};

/// Mines one block with a call of each gas limit, and rehearses it.
fn changes(
    node: &mut TestNode,
    to: Address,
    limits: &[u64],
    before: Option<Hardfork>,
    after: Hardfork,
) -> Vec<Change> {
    let sent = limits.iter().zip(0..);
    let sent = sent.map(|(gas, nonce)| send(node, nonce, TxKind::Call(to), 1, &[], *gas));
    let hash = node.mine(&sent.collect::<Vec<_>>());
    let block = node.archive.block_by_hash(hash).unwrap().unwrap();
    assert_eq!(block.transactions.len(), limits.len());
    let found = rehearse(&node.view(), &block, Comparison { before, after }).unwrap();
    found.into_iter().map(|(_, change)| change).collect()
}

/// Returns the failed calls and the limit of the one transaction that breaks with Amsterdam.
fn broken(
    codes: &[(Address, &[u8])],
    to: Address,
    limits: &[u64],
) -> (Ending, Vec<Call>, Option<u64>) {
    let mut node = node_with(Hardfork::Osaka, codes);
    match &changes(&mut node, to, limits, None, Hardfork::Amsterdam)[..] {
        [
            Change::Breaks {
                after,
                calls,
                enough_gas,
                ..
            },
        ] => (after.ending.clone(), calls.clone(), *enough_gas),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_new_slot_needs_a_higher_limit_and_the_next_transaction_finds_it_written() {
    let (_, calls, enough) = broken(&[(CONTRACT, WRITER)], CONTRACT, &[50_000, 50_000]);
    assert!(calls[0].is_out_of_gas);
    assert_eq!(enough, Some(21_000 + 5 + 2_100 + 10_000 + 64 * 1_530));
}

#[test]
fn an_inner_call_with_fixed_gas_needs_the_reservoir_even_if_its_failure_is_caught() {
    for is_caught in [false, true] {
        let caller = calling(Some(50_000), is_caught);
        let codes = [(CONTRACT, WRITER), (CALLER, &caller[..])];
        let (ending, calls, enough) = broken(&codes, CALLER, &[1_000_000]);
        assert_eq!(ending == Ending::Success, is_caught);
        let path: Vec<_> = calls
            .iter()
            .map(|call| (call.to, call.is_out_of_gas))
            .collect();
        assert_eq!(path, [(Some(CALLER), false), (Some(CONTRACT), true)]);
        assert_eq!((calls[1].gas, &calls[1].code[..]), (50_000, WRITER));
        // The reservoir pays for the part of the slot that the call's own gas does not.
        assert_eq!(enough, Some((1 << 24) + 64 * 1_530 - (50_000 - 5 - 12_100)));
    }
}

#[test]
fn no_limit_mends_fixed_gas_that_is_too_little_for_execution() {
    // BALANCE of a cold account costs 2,600, and then 3,000 (EIP-8038).
    let caller = calling(Some(2_700), false);
    let codes = [(CONTRACT, &hex!("607731")[..]), (CALLER, &caller[..])];
    assert_eq!(broken(&codes, CALLER, &[1_000_000]).2, None);
}

#[test]
fn a_transfer_to_a_new_account_runs_out_of_gas_before_its_frame() {
    let (ending, calls, enough) = broken(&[], CONTRACT, &[21_000]);
    assert_eq!(ending, Ending::Halt("out of gas".to_owned()));
    assert_eq!(
        (calls[0].to, calls[0].is_out_of_gas),
        (Some(CONTRACT), true)
    );
    assert_eq!(enough, Some(204_600));
}

#[test]
fn other_gas_and_logs_of_transfers_are_no_change_but_a_stored_gas_is() {
    let mut node = node_with(Hardfork::Osaka, &[(CONTRACT, WRITER)]);
    assert_eq!(
        changes(&mut node, CONTRACT, &[1_000_000], None, Hardfork::Amsterdam),
        []
    );
    let mut node = node_with(Hardfork::Osaka, &[(CONTRACT, &hex!("607731505a5f55"))]);
    let found = changes(&mut node, CONTRACT, &[1_000_000], None, Hardfork::Amsterdam);
    assert!(
        matches!(found[..], [Change::Differs { part: "state", .. }]),
        "{found:?}"
    );
}

#[test]
fn any_two_hardforks_are_compared() {
    let compared = |gas, before, after| {
        let mut node = node_with(Hardfork::Osaka, &[(CONTRACT, WRITER)]);
        changes(&mut node, CONTRACT, &[gas], Some(before), after)
    };
    // PUSH0 begins with Shanghai.
    let found = compared(100_000, Hardfork::Cancun, Hardfork::London);
    assert!(
        matches!(
            found[..],
            [Change::Breaks {
                enough_gas: None,
                ..
            }]
        ),
        "{found:?}"
    );
    let found = compared(100_000, Hardfork::London, Hardfork::Cancun);
    assert!(
        matches!(found[..], [Change::Differs { part: "status", .. }]),
        "{found:?}"
    );
    // EIP-7825 asks for a lower limit.
    let found = compared(20_000_000, Hardfork::Prague, Hardfork::Osaka);
    assert!(
        matches!(
            found[..],
            [Change::Breaks {
                enough_gas: Some(43_105),
                ..
            }]
        ),
        "{found:?}"
    );
    assert_eq!(compared(20_000_000, Hardfork::Osaka, Hardfork::Osaka), []);
}

#[test]
fn a_transaction_of_eip_1559_runs_before_london_too() {
    // SLOAD costs 800, and then 2,100 (EIP-2929).
    let mut node = node_with(Hardfork::Osaka, &[(CONTRACT, &hex!("600054"))]);
    let found = changes(
        &mut node,
        CONTRACT,
        &[22_000],
        Some(Hardfork::Istanbul),
        Hardfork::Berlin,
    );
    assert!(
        matches!(
            found[..],
            [Change::Breaks {
                enough_gas: Some(23_103),
                ..
            }]
        ),
        "{found:?}"
    );
}

/// Returns the part in which a call of `code`, with one wei, differs between two hardforks.
fn differing_part(code: &[u8], before: Hardfork, after: Hardfork) -> Option<&'static str> {
    let mut node = node_with(Hardfork::Osaka, &[(CONTRACT, code)]);
    node.cheat(Cheat::SetBalance {
        address: CONTRACT,
        balance: U256::from(1_000_000),
    });
    match changes(&mut node, CONTRACT, &[2_000_000], Some(before), after)[..] {
        [] => None,
        [Change::Differs { part, .. }] => Some(part),
        ref other => panic!("{other:?}"),
    }
}

/// Leaves the gas that BALANCE of a cold account takes on the stack: 2,607, and from Amsterdam on 3,007.
const MEASURE: [u8; 8] = hex!("5a 6077 31 50 5a 90 03");

#[test]
fn ether_that_depends_on_gas_is_a_change_and_the_fee_is_none() {
    // Pays to the caller, to the block's beneficiary, and to a third account.
    for recipient in [&hex!("33")[..], &hex!("41"), &hex!("6099")] {
        let paying =
            |amount: &[u8]| [&hex!("5f5f5f5f")[..], amount, recipient, &hex!("5af1")].concat();
        let part = |code: Vec<u8>| differing_part(&code, Hardfork::Osaka, Hardfork::Amsterdam);
        assert_eq!(part(paying(&MEASURE)), Some("state"));
        assert_eq!(part(paying(&hex!("6005"))), None);
    }
}

#[test]
fn a_nonce_that_depends_on_gas_is_a_change() {
    // Its creation fails in both runs: below 2,816 gas for lack of ether, and else by a revert, which raises the nonce.
    let code = hex!("625f5ffd5f52 6003 601d");
    let value = hex!("610b00 11 6080 1b f0");
    let code = [&code[..], &MEASURE, &value].concat();
    let part = differing_part(&code, Hardfork::Osaka, Hardfork::Amsterdam);
    assert_eq!(part, Some("state"));
}

#[test]
fn a_destroyed_contract_is_compared_by_what_remains_of_it() {
    // CALLER SELFDESTRUCT removes the code until Cancun (EIP-6780).
    let part = differing_part(&hex!("33ff"), Hardfork::Shanghai, Hardfork::Cancun);
    assert_eq!(part, Some("state"));
    // A new contract destroys itself. Its ether goes to its creator, or is burnt until Amsterdam (EIP-8246).
    for (heir, part) in [(0x33, None), (0x30, Some("state"))] {
        let code = [&[0x61, heir, 0xff][..], &hex!("5f52 6002 601e 6001 f0")].concat();
        assert_eq!(
            differing_part(&code, Hardfork::Osaka, Hardfork::Amsterdam),
            part
        );
    }
}

#[test]
fn a_delegation_that_gas_does_not_cover_is_a_change_of_a_failing_transaction() {
    let mut node = node_with(Hardfork::Osaka, &[(CONTRACT, &hex!("5b5f56"))]);
    let authority = DevAccount::from_key(B256::repeat_byte(9)).unwrap();
    let authorization = Authorization {
        chain_id: U256::ZERO,
        address: CONTRACT,
        nonce: 0,
    };
    let signer = PrivateKeySigner::from_bytes(&authority.key).unwrap();
    let signature = signer.sign_hash_sync(&authorization.signature_hash());
    let transaction = TxEip7702 {
        chain_id: 31337,
        gas_limit: 60_000,
        max_fee_per_gas: 100_000_000_000,
        to: CONTRACT,
        authorization_list: vec![authorization.into_signed(signature.unwrap())],
        ..TxEip7702::default()
    };
    let sent = node.chain.spec().accounts[0].sign_transaction(transaction.into());
    let hash = node.mine(&[sent.unwrap().into()]);
    let block = node.archive.block_by_hash(hash).unwrap().unwrap();
    let comparison = Comparison {
        before: None,
        after: Hardfork::Amsterdam,
    };
    let found = rehearse(&node.view(), &block, comparison).unwrap();
    assert!(
        matches!(found[..], [(0, Change::Differs { part: "state", .. })]),
        "{found:?}"
    );
}
