//! The pending block and the old states that a fork keeps between requests.

use super::{
    histories::{FACTORY, store, with_factory, word_pair},
    *,
};
use crate::{
    cancel::NEVER_CANCELLED,
    pending::PendingBlock,
    work::{Work, done},
};

#[test]
fn the_pool_runs_once_for_all_readers_that_lack_no_fact() {
    let upstream = upstream().chain;
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    fork(&mut node, &upstream);
    let [to, absent] = [0xa0, 0xa1].map(Address::with_last_byte);
    let sent = transaction(&upstream.spec().accounts[0], 0, to.into(), 5, Bytes::new());
    node.apply(Body::Admit(vec![sent]));
    let (pending, timestamp) = (PendingBlock::default(), node.chain.next_timestamp(NOW_MS));
    // Returns the pending balance, the keys that the reader lacks, and the number of blocks that it has built.
    let read = |node: &TestNode, address| {
        let (missing, before) = (MissingFacts::default(), done(Work::Block));
        let chain = node.chain.collecting(&missing);
        let state = pending.state(&chain, timestamp, &NEVER_CANCELLED).unwrap();
        let balance = state
            .account(address)
            .unwrap()
            .map(|account| account.balance.to());
        (balance, missing.take(), done(Work::Block) - before)
    };
    let [lacks_to, lacks_absent] = [to, absent].map(|address| vec![FactKey::Account(address)]);
    for _ in 0..2 {
        assert_eq!(read(&node, to), (None, lacks_to.clone(), 1));
    }
    add_facts(&mut node, &upstream, &lacks_to);
    assert_eq!(read(&node, to), (Some(5_u64), vec![], 1));
    assert_eq!(read(&node, to), (Some(5), vec![], 0));
    assert_eq!(read(&node, absent), (None, lacks_absent.clone(), 0));
    add_facts(&mut node, &upstream, &lacks_absent);
    assert_eq!(read(&node, absent), (None, vec![], 0));
}

#[test]
fn old_states_have_their_roots_in_any_order_of_reads() {
    for seed in 0..8 {
        let (mut upstream, mut numbers) = (with_factory(Hardfork::Shanghai), Numbers(seed));
        let sender = upstream.chain.spec().accounts[0].clone();
        let call = |chain: &Chain, to: Address, input| {
            let nonce = chain.nonce(sender.address).unwrap();
            [transaction(&sender, nonce, to.into(), 0, input)]
        };
        upstream.mine(&call(&upstream.chain, FACTORY, Bytes::new()));
        for slot in 0..20 {
            upstream.mine(&call(&upstream.chain, store(), word_pair(slot, 7)));
        }
        let (upstream, mut node) = (upstream.chain, TestNode::new(spec(Hardfork::Shanghai)));
        fork(&mut node, &upstream);
        let first = upstream.head().header.number + 1;
        for _ in 0..40 {
            let (to, input) = match numbers.below(16) {
                0 => (store(), Bytes::new()),
                1 | 2 => (FACTORY, Bytes::new()),
                _ => (store(), word_pair(numbers.below(24), numbers.below(2))),
            };
            let sent = call(&node.chain, to, input);
            mine(&mut node, &upstream, &sent);
            let slot = FactKey::Slot(store(), U256::from(numbers.below(24)));
            add_facts(&mut node, &upstream, &[slot]);
            if numbers.below(12) == 0 {
                node.cheat(Cheat::Rollback { depth: 1 });
            }
        }
        // A new archive has no recent states, so each read begins at a kept one.
        let view = node.restarted().view();
        let count = node.chain.head().header.number - first + 1;
        for step in (0..count).chain((0..count).map(|_| numbers.below(count))) {
            let block = view.block((first + step).into()).unwrap().unwrap();
            let root = view.rooted_state(&block).unwrap().root();
            assert_eq!(root, block.header.state_root, "seed {seed}, block {step}");
        }
    }
}

#[test]
fn a_slot_that_a_block_has_overwritten_unread_can_still_be_fetched() {
    let upstream = upstream().chain;
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    fork(&mut node, &upstream);
    for _ in 0..2 {
        mine(&mut node, &upstream, &[]);
    }
    let key = FactKey::Slot(HISTORY_STORAGE_ADDRESS, U256::from(1));
    assert!(node.chain.state().lacks(&key));
    add_facts(&mut node, &upstream, &[key]);
    assert!(!node.chain.state().lacks(&key));
}
