//! The same history on a chain, and on forks of it at each of its blocks.

use super::*;
use crate::testing::legacy_transaction;

/// Stores the second word of its input at the slot that the first one names. Without input it destroys itself.
const STORE: [u8; 15] = [
    0x36, 0x60, 0x06, 0x57, 0x33, 0xff, 0x5b, 0x60, 0x20, 0x35, 0x60, 0x00, 0x35, 0x55, 0x00,
];
pub(super) const FACTORY: Address = Address::repeat_byte(0xfa);

/// Returns code that makes a contract with [`STORE`].
pub(super) fn creation() -> Vec<u8> {
    let end = [0x60, 0x00, 0x52, 0x60, 0x0f, 0x60, 0x11, 0xf3];
    [&[0x6e][..], &STORE, &end].concat()
}

/// Returns code that makes it by CREATE2, at the same address each time.
fn factory() -> Bytes {
    let end = [
        0x60, 0x00, 0x52, 0x60, 0x00, 0x60, 0x18, 0x60, 0x08, 0x60, 0x00, 0xf5, 0x00,
    ];
    [&[0x77][..], &creation(), &end].concat().into()
}

pub(super) fn store() -> Address {
    FACTORY.create2_from_code(B256::ZERO, creation())
}

pub(super) fn word_pair(slot: u64, value: u64) -> Bytes {
    let words = [U256::from(slot), U256::from(value)];
    words.map(|word| word.to_be_bytes::<32>()).concat().into()
}

/// A chain with the factory.
pub(super) fn with_factory(hardfork: Hardfork) -> TestNode {
    let mut upstream = TestNode::new(spec(hardfork));
    upstream.cheat(Cheat::SetCode {
        address: FACTORY,
        code: factory(),
    });
    upstream
}

/// Makes legacy transactions, which all hardforks have.
struct Sender(u64);

impl Sender {
    fn send(&mut self, chain: &Chain, to: TxKind, input: Bytes) -> Arc<SignedTransaction> {
        let account = &chain.configured_spec().accounts[0];
        self.0 += 1;
        legacy_transaction(account, self.0 - 1, to, self.0 % 2, input)
    }
}

/// Reads a slot after a block, and adds it if it is unknown.
fn slot_after(node: &mut TestNode, upstream: &Chain, number: u64, slot: u64) -> U256 {
    loop {
        let missing = MissingFacts::default();
        let chain = Arc::new(node.chain.collecting(&missing));
        let view = crate::view::View::new(chain, Arc::clone(&node.archive), NOW_MS);
        let at = view.block_and_state(number.into()).unwrap();
        let value = at.state.storage(store(), U256::from(slot)).unwrap();
        match missing.take() {
            keys if keys.is_empty() => return value,
            keys => add_facts(node, upstream, &keys),
        }
    }
}

#[test]
fn a_contract_that_is_made_again_has_nothing_of_the_network_s_storage() {
    let mut upstream = with_factory(Hardfork::Shanghai);
    let mut sender = Sender(0);
    let make = sender.send(&upstream.chain, TxKind::Call(FACTORY), Bytes::new());
    upstream.mine(&[make]);
    for slot in 1..=3 {
        let words = word_pair(slot, 10 + slot);
        let write = sender.send(&upstream.chain, TxKind::Call(store()), words);
        upstream.mine(&[write]);
    }
    let origin = upstream.chain.clone();
    let mut forked = TestNode::new(spec(Hardfork::Shanghai));
    fork(&mut forked, &origin);
    let first = origin.head().header.number;
    // Slot 1 is known, slot 2 is cleared here, and slot 3 was never read.
    assert_eq!(slot_after(&mut forked, &origin, first, 1), U256::from(11));
    let clear = sender.send(&origin, TxKind::Call(store()), word_pair(2, 0));
    mine(&mut forked, &origin, &[clear]);
    let root_before = forked.chain.state().root();
    let destroy = sender.send(&origin, TxKind::Call(store()), Bytes::new());
    mine(&mut forked, &origin, &[destroy]);
    assert_eq!(forked.chain.state().account(store()).unwrap(), None);
    let make = sender.send(&origin, TxKind::Call(FACTORY), Bytes::new());
    mine(&mut forked, &origin, &[make]);
    let write = sender.send(&origin, TxKind::Call(store()), word_pair(4, 14));
    mine(&mut forked, &origin, &[write]);
    let head = forked.chain.head().header.number;
    let check = |forked: &mut TestNode| {
        let state = forked.chain.state().clone();
        for (slot, value) in [(1, 0), (2, 0), (3, 0), (4, 14)] {
            let key = FactKey::Slot(store(), U256::from(slot));
            assert!(!state.lacks(&key) && state.covers(&key), "slot {slot}");
            assert_eq!(
                state.storage(store(), U256::from(slot)).unwrap(),
                U256::from(value)
            );
        }
        assert_eq!(state.storage_of(store()).count(), 1);
        // The blocks before it was destroyed still show what it had.
        for (number, slot, value) in [
            (first, 1, 11),
            (first, 2, 12),
            (first, 3, 13),
            (first + 1, 1, 11),
            (first + 1, 2, 0),
            (first + 1, 3, 13),
            (first + 2, 3, 0),
            (first + 3, 3, 0),
            (head, 4, 14),
        ] {
            let found = slot_after(forked, &origin, number, slot);
            assert_eq!(found, U256::from(value), "slot {slot} after block {number}");
        }
    };
    check(&mut forked);
    check(&mut forked.restarted());
    check(&mut forked.copied());
    // Fetching slot 3 for the old blocks has not changed the new ones.
    mine(&mut forked, &origin, &[]);
    audit_states(&forked.chain, &forked.archive, |_| {}).unwrap();
    forked.archive.flush().unwrap();
    forked.cheat(Cheat::Rollback { depth: 4 });
    // The slot is in the trie from now on, also on disk.
    forked = forked.restarted();
    assert_eq!(forked.chain.head().header.number, first + 1);
    assert_ne!(
        forked.chain.state().root(),
        root_before,
        "slot 3 is known now"
    );
    assert_eq!(
        slot_after(&mut forked, &origin, first + 1, 3),
        U256::from(13)
    );
    assert_eq!(slot_after(&mut forked, &origin, first + 1, 2), U256::ZERO);
}

#[test]
fn a_fork_at_any_block_has_the_same_history() {
    for hardfork in [
        Hardfork::Berlin,
        Hardfork::London,
        Hardfork::Paris,
        Hardfork::Shanghai,
        Hardfork::Cancun,
        Hardfork::Prague,
        Hardfork::Osaka,
    ] {
        let mut upstream = with_factory(hardfork);
        let (mut sender, mut numbers) = (Sender(0), Numbers(hardfork as u64));
        let (mut origins, mut sent) = (vec![upstream.chain.clone()], Vec::new());
        for _ in 0..10 {
            let transactions: Vec<_> = (0..3)
                .map(|_| {
                    let (to, input) = match numbers.below(8) {
                        0 | 1 => (FACTORY, Bytes::new()),
                        2 => (store(), Bytes::new()),
                        3 => (Address::with_last_byte(0xa0), Bytes::new()),
                        _ => (store(), word_pair(numbers.below(4), numbers.below(3))),
                    };
                    sender.send(&upstream.chain, TxKind::Call(to), input)
                })
                .collect();
            upstream.mine(&transactions);
            origins.push(upstream.chain.clone());
            sent.push(transactions);
        }
        for (at, origin) in origins.iter().enumerate() {
            let mut forked = TestNode::new(spec(hardfork));
            fork(&mut forked, origin);
            for transactions in &sent[at..] {
                mine(&mut forked, origin, transactions);
                let number = forked.chain.head().header.number;
                let [one, other] = [&upstream, &forked]
                    .map(|node| node.archive.block_by_number(number).unwrap().unwrap());
                let place = format!("{hardfork:?}, fork at {at}, block {number}");
                assert_eq!(one.receipts, other.receipts, "{place}");
                assert_eq!(one.header.gas_used, other.header.gas_used, "{place}");
                assert_eq!(one.header.base_fee_per_gas, other.header.base_fee_per_gas);
            }
            let head = upstream.chain.head().header.number;
            for slot in 0..4 {
                let wanted = upstream
                    .chain
                    .state()
                    .storage(store(), U256::from(slot))
                    .unwrap();
                let found = slot_after(&mut forked, origin, head, slot);
                assert_eq!(found, wanted, "{hardfork:?}, fork at {at}, slot {slot}");
            }
            audit_states(&forked.chain, &forked.archive, |_| {}).unwrap();
        }
    }
}

/// Returns the factory's code after a block.
fn code_after(node: &mut TestNode, upstream: &Chain, number: u64) -> Bytes {
    loop {
        let missing = MissingFacts::default();
        let chain = Arc::new(node.chain.collecting(&missing));
        let view = crate::view::View::new(chain, Arc::clone(&node.archive), NOW_MS);
        let at = view.block_and_state(number.into()).unwrap();
        let account = at.state.account(FACTORY).unwrap();
        match missing.take() {
            keys if keys.is_empty() => {
                let code = at.state.code(account.unwrap().code_hash).unwrap();
                return code.original_bytes();
            }
            keys => add_facts(node, upstream, &keys),
        }
    }
}

#[test]
fn a_contract_that_was_read_at_the_head_has_its_code_at_older_blocks() {
    let upstream = with_factory(Hardfork::LATEST).chain;
    let first = upstream.head().header.number;
    for oldest_first in [false, true] {
        let mut forked = TestNode::new(spec(Hardfork::LATEST));
        fork(&mut forked, &upstream);
        mine(&mut forked, &upstream, &[]);
        mine(&mut forked, &upstream, &[]);
        let mut numbers = [first + 2, first + 1, first];
        if oldest_first {
            numbers.reverse();
        }
        for number in numbers {
            assert_eq!(code_after(&mut forked, &upstream, number), factory());
        }
    }
}

/// The first fork stores a code that the genesis block has, too.
#[test]
fn two_forks_and_a_reset_keep_the_codes_of_the_genesis_block() {
    let upstream = TestNode::new(spec(Hardfork::LATEST)).chain;
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let codes = node.chain.state().codes();
    let codes: Vec<_> = codes.map(|(hash, code)| (*hash, code)).collect();
    assert!(!codes.is_empty());
    fork(&mut node, &upstream);
    add_facts(&mut node, &upstream, &[FactKey::Account(FACTORY)]);
    for (_, code) in &codes {
        node.cheat(Cheat::SetCode {
            address: FACTORY,
            code: code.clone(),
        });
    }
    node.archive.flush().unwrap();
    fork(&mut node, &upstream);
    node.archive.flush().unwrap();
    node.cheat(Cheat::Reset);
    let again = node.restarted();
    for (hash, code) in codes {
        assert_eq!(
            again.chain.state().code(hash).unwrap().original_bytes(),
            code
        );
    }
}
