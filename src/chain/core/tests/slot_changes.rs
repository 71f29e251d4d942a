//! Tests the record of which transaction has changed which slot.

use super::chain;
use crate::{
    block::{BlockRecord, SlotChange},
    testing::{block, transaction},
};
use alloy::primitives::{B256, TxKind, U256, bytes};

#[test]
fn a_built_block_has_its_changes_at_hand_until_newer_ones_need_the_room() {
    let chain = chain();
    let sender = &chain.spec().accounts[0];
    // Each init code stores 7 in slot 0, and the second one then reverts.
    let codes = [
        bytes!("60075f55"),
        bytes!("60075f555f5ffd"),
        bytes!("60075f55"),
    ];
    let creations = (0..)
        .zip(codes)
        .map(|(nonce, code)| transaction(sender, nonce, TxKind::Create, 0, code));
    let mined = block(&chain, &creations.collect::<Vec<_>>()).2.block;
    let change_by = |transaction: usize| SlotChange {
        transaction,
        address: mined.receipts[transaction].contract_address.unwrap(),
        slot: U256::ZERO,
        before: U256::ZERO,
        after: U256::from(7),
    };
    let cache = chain.slot_changes();
    assert_eq!(*cache.get(&mined).unwrap(), [0, 2].map(change_by));

    let keeps = |version, hash, count| {
        let other = BlockRecord {
            version,
            hash: B256::repeat_byte(hash),
            ..(*mined).clone()
        };
        cache.insert(&other, &vec![change_by(0); count]);
        cache.get(&other).is_some()
    };
    assert!(!keeps(10, 1, 20_000));
    assert!(keeps(10, 2, 10_000) && keeps(10, 3, 10_000));
    assert!(cache.get(&mined).is_some());
    assert!(keeps(11, 4, 10_000));
    assert!(cache.get(&mined).is_none());
}
