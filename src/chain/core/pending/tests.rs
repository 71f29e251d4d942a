//! Compares the kept block with one that is built anew, and counts the executed transactions.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::{
    cancel::NEVER_CANCELLED,
    command::{Body, Cheat},
    spec::Hardfork,
    testing::{NOW_MS, TestNode, spec, transaction},
    work::{Work, done},
};
use alloy::primitives::{Address, Bytes, U256};

fn admit(node: &mut TestNode, sender: usize, nonce: u64) -> Arc<SignedTransaction> {
    let account = &node.chain.spec().accounts[sender].clone();
    let sent = transaction(
        account,
        nonce,
        Address::repeat_byte(0xee).into(),
        1,
        Bytes::new(),
    );
    node.apply(Body::Admit(vec![sent.clone()]));
    sent
}

/// Checks the state, and returns whether it came from an extension.
fn is_extended(pending: &PendingBlock, chain: &Chain) -> bool {
    let timestamp = chain.next_timestamp(NOW_MS);
    let state = pending.state(chain, timestamp, &NEVER_CANCELLED).unwrap();
    let anew = chain.build_block(chain.pool(), timestamp).unwrap();
    assert_eq!(state.root(), anew.state.root());
    pending.0.lock().as_ref().unwrap().built.is_none()
}

#[test]
fn the_state_is_extended_by_new_transactions_and_built_anew_after_other_changes() {
    let (mut node, pending) = (
        TestNode::new(spec(Hardfork::LATEST)),
        PendingBlock::default(),
    );
    admit(&mut node, 0, 0);
    assert!(!is_extended(&pending, &node.chain));
    admit(&mut node, 1, 0);
    admit(&mut node, 0, 1);
    assert!(is_extended(&pending, &node.chain));

    // A gap, and its end.
    admit(&mut node, 2, 1);
    assert!(!is_extended(&pending, &node.chain));
    let last = admit(&mut node, 2, 0);
    assert!(!is_extended(&pending, &node.chain));

    let (address, balance) = (Address::repeat_byte(1), U256::from(1));
    for (nonce, cheat) in (2..).zip([
        Cheat::SetBalance { address, balance },
        Cheat::SetCoinbase { address },
        Cheat::DropTransaction { hash: *last.hash() },
    ]) {
        admit(&mut node, 0, nonce);
        assert!(is_extended(&pending, &node.chain));
        node.cheat(cheat);
        assert!(!is_extended(&pending, &node.chain));
    }
}

#[test]
fn the_block_is_built_once_for_a_chain_and_a_time() {
    let (mut node, pending) = (
        TestNode::new(spec(Hardfork::LATEST)),
        PendingBlock::default(),
    );
    let timestamp = node.chain.next_timestamp(NOW_MS);
    for count in 1..=2 {
        admit(&mut node, count, 0);
        let before = done(Work::Block);
        for timestamp in [timestamp + 1, timestamp + 1, timestamp, timestamp] {
            let built = pending
                .block(&node.chain, timestamp, &NEVER_CANCELLED)
                .unwrap();
            assert_eq!(built.block.header.timestamp, timestamp);
            assert_eq!(built.block.transactions.len(), count);
        }
        assert_eq!(done(Work::Block), before + 2);
    }
}

#[test]
fn neither_a_gap_nor_a_full_block_makes_the_pool_run_again() {
    let (mut node, pending) = (
        TestNode::new(spec(Hardfork::LATEST)),
        PendingBlock::default(),
    );
    // Room for three transactions, each of which asks for a million.
    let gas_limit = 1_050_000;
    node.cheat(Cheat::SetBlockGasLimit { gas_limit });
    admit(&mut node, 1, 5);
    assert!(!is_extended(&pending, &node.chain));
    for nonce in 0..6 {
        admit(&mut node, 0, nonce);
        assert!(is_extended(&pending, &node.chain), "{nonce}");
    }
}
