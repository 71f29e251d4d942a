#![allow(clippy::unwrap_used)]

mod histories;
mod kept;
mod members;
mod mocks;
mod pruned;
mod start;

use super::*;
use crate::{
    audit::{audit_block, audit_states},
    command::{Body, Cheat, Outcome},
    spec::Hardfork,
    state::MissingValue,
    testing::{NOW_MS, TestNode, assert_same, spec, transaction},
    transaction::SignedTransaction,
};
use alloy::{
    consensus::Header,
    primitives::{Bytes, TxKind, bytes},
};

/// `sstore(input[0], input[1] + sload(input[0] + 1))`.
const CODE: Bytes = bytes!("6020355f356001015401" "5f3555" "00");
const CONTRACT: Address = Address::repeat_byte(0xc0);

/// A small generator of numbers (Knuth's constants).
struct Numbers(u64);

impl Numbers {
    fn below(&mut self, end: u64) -> u64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % end
    }

    /// Makes a transaction of the first account: a write, a transfer, or a new contract.
    fn transaction(&mut self, chain: &Chain, nonce: u64) -> Arc<SignedTransaction> {
        let sender = &chain.configured_spec().accounts[0];
        let (kind, value) = (self.below(4), self.below(3));
        match kind {
            0 => {
                let to = Address::with_last_byte(0xa0 + self.below(8) as u8);
                transaction(sender, nonce, TxKind::Call(to), value, Bytes::new())
            }
            1 => {
                // Returns code of one byte, STOP.
                let code = bytes!("60015ff3");
                transaction(sender, nonce, TxKind::Create, 0, code)
            }
            _ => {
                let words = [U256::from(self.below(12)), U256::from(value)];
                let input = words.map(|word| word.to_be_bytes::<32>()).concat();
                transaction(sender, nonce, TxKind::Call(CONTRACT), 0, input.into())
            }
        }
    }
}

/// Reads facts of a chain that others fork.
fn facts(upstream: &Chain, keys: &[FactKey]) -> Facts {
    let state = upstream.state();
    let mut facts = Facts {
        block: upstream.head().hash,
        ..Facts::default()
    };
    for key in keys {
        match key {
            FactKey::Account(address) => {
                let info = state.account(*address).unwrap();
                let code = info.map(|info| state.code(info.code_hash).unwrap().original_bytes());
                facts.codes.extend(code.filter(|code| !code.is_empty()));
                facts.accounts.push((*address, info));
            }
            FactKey::Slot(address, slot) => {
                let value = state.storage(*address, *slot).unwrap();
                facts.slots.push((*address, *slot, value));
                if !facts.accounts.iter().any(|(known, _)| known == address) {
                    facts.extend(self::facts(upstream, &[FactKey::Account(*address)]));
                }
            }
            FactKey::BlockHash(number) => {
                facts
                    .block_hashes
                    .push((*number, upstream.recent_hash(*number)));
            }
        }
    }
    facts
}

/// Returns the beginning of a fork of a chain at its head, without facts.
fn base(upstream: &Chain) -> ForkBase {
    let head = upstream.head();
    ForkBase {
        header: head.header.clone(),
        hash: head.hash,
        chain_id: 31337,
        hardfork: upstream.next_rules(head.header.timestamp + 1).fork,
        gas_limit: 30_000_000,
        facts: Arc::default(),
        shown: String::new(),
        keeps_delegations: false,
        network: None,
        replay: None,
    }
}

/// Forks a chain at its head.
fn fork(node: &mut TestNode, upstream: &Chain) {
    fork_from(node, upstream, base(upstream));
}

fn fork_from(node: &mut TestNode, upstream: &Chain, base: ForkBase) {
    let base = complete(&node.chain, upstream, base);
    node.apply(Body::Fork(base));
}

/// Adds the facts that a chain needs to begin a fork.
fn complete(chain: &Chain, upstream: &Chain, mut base: ForkBase) -> Arc<ForkBase> {
    base.facts = Arc::new(facts(upstream, &chain.first_facts()));
    loop {
        let complete = Arc::new(base.clone());
        let missing = chain.missing_of(&complete);
        if missing.is_empty() {
            return complete;
        }
        let mut more = (*base.facts).clone();
        more.extend(facts(upstream, &missing));
        base.facts = Arc::new(more);
    }
}

fn add_facts(node: &mut TestNode, upstream: &Chain, keys: &[FactKey]) {
    assert!(!keys.is_empty());
    node.apply(Body::Facts(Arc::new(facts(upstream, keys))));
}

/// Mines transactions, and adds the facts that they need.
fn mine(node: &mut TestNode, upstream: &Chain, transactions: &[Arc<SignedTransaction>]) {
    let mut pool = Pool::default();
    for transaction in transactions {
        let nonce = node.chain.nonce(transaction.sender).unwrap();
        pool.insert(Arc::clone(transaction), nonce).unwrap();
    }
    loop {
        let timestamp = node.chain.next_timestamp(NOW_MS);
        let built = node.chain.build_block(&pool, timestamp).unwrap();
        let missing = built.missing_facts.iter().flat_map(|(_, keys)| keys);
        let missing: Vec<_> = missing.copied().collect();
        if missing.is_empty() {
            node.apply(Body::Blocks(vec![built.proposal()]));
            return;
        }
        add_facts(node, upstream, &missing);
    }
}

/// Reads the values that the tests' transactions can change, and adds them.
fn values(node: &mut TestNode, upstream: &Chain) -> Vec<(Option<AccountInfo>, Vec<U256>)> {
    let mut addresses: Vec<_> = (0xa0..0xa8).map(Address::with_last_byte).collect();
    addresses.extend([CONTRACT, node.chain.configured_spec().accounts[0].address]);
    loop {
        let missing = MissingFacts::default();
        let chain = node.chain.collecting(&missing);
        let read = |address: &Address| {
            let slots = (0..14).map(|slot| chain.state().storage(*address, U256::from(slot)));
            let mut account = chain.state().account(*address).unwrap();
            // A fork gives dev accounts their balance anew.
            if let Some(account) = account.as_mut().filter(|account| account.nonce > 0) {
                account.balance = U256::ZERO;
            }
            (account, slots.collect::<Result<Vec<_>, _>>().unwrap())
        };
        let values = addresses.iter().map(read).collect();
        match missing.take() {
            keys if keys.is_empty() => return values,
            keys => add_facts(node, upstream, &keys),
        }
    }
}

fn upstream() -> TestNode {
    let mut upstream = TestNode::new(spec(Hardfork::LATEST));
    upstream.cheat(Cheat::SetCode {
        address: CONTRACT,
        code: CODE,
    });
    upstream
}

#[test]
fn a_fork_continues_as_the_chain_itself_would() {
    for seed in 0..24 {
        let mut numbers = Numbers(seed);
        let mut upstream = upstream();
        let mut nonce = 0;
        let mut next = |numbers: &mut Numbers, chain: &Chain| {
            nonce += 1;
            numbers.transaction(chain, nonce - 1)
        };
        for _ in 0..numbers.below(12) {
            let sent = next(&mut numbers, &upstream.chain);
            upstream.mine(&[sent]);
        }
        let origin = upstream.chain.clone();
        let mut forked = TestNode::new(spec(Hardfork::LATEST));
        forked.mine(&[]);
        fork(&mut forked, &origin);
        for _ in 0..8 {
            let sent = [
                next(&mut numbers, &upstream.chain),
                next(&mut numbers, &upstream.chain),
            ];
            upstream.mine(&sent);
            mine(&mut forked, &origin, &sent);
            let number = upstream.chain.head().header.number;
            let blocks =
                [&upstream, &forked].map(|node| node.archive.block_by_number(number).unwrap());
            let [one, other] = blocks.map(Option::unwrap);
            assert_eq!(one.receipts, other.receipts, "seed {seed}, block {number}");
            assert_eq!(one.header.base_fee_per_gas, other.header.base_fee_per_gas);
        }
        let wanted = values(&mut upstream, &origin);
        assert_eq!(values(&mut forked, &origin), wanted, "seed {seed}");
        assert_same(&forked.chain, &forked.restarted().chain);
        assert_same(&forked.chain, &forked.copied().chain);
        // The old states have the roots of their blocks, even after later facts were added.
        audit_states(&forked.chain, &forked.archive, |_| {}).unwrap();
        let first = origin.head().header.number;
        let mut parent = None;
        for number in first..=forked.chain.head().header.number {
            let block = audit_block(&forked.archive, &forked.chain, number, parent.as_deref());
            parent = Some(block.unwrap());
        }
    }
}

#[test]
fn a_revert_keeps_facts_and_a_reset_removes_them() {
    let mut upstream = upstream();
    let sender = upstream.chain.spec().accounts[0].clone();
    let write = |nonce, slot: u64, value: u64| {
        let words = [U256::from(slot), U256::from(value)];
        let input = words.map(|word| word.to_be_bytes::<32>()).concat();
        transaction(&sender, nonce, TxKind::Call(CONTRACT), 0, input.into())
    };
    upstream.mine(&[write(0, 1, 11), write(1, 5, 55)]);
    let origin = upstream.chain.clone();
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    fork(&mut node, &origin);
    let (genesis, before) = (origin.head().header.number, node.chain.state().root());
    let Outcome::Snapshot(id) = node.cheat(Cheat::Snapshot) else {
        panic!("no snapshot")
    };
    mine(&mut node, &origin, &[write(2, 1, 0)]);
    let at_revert = values(&mut node, &origin);
    assert_eq!(at_revert[8].1[1], U256::ZERO);
    node = node.restarted();
    node.cheat(Cheat::Revert { id });
    assert_eq!(node.chain.head().header.number, genesis);
    assert_ne!(node.chain.state().root(), before);
    let slot = |node: &TestNode, slot: u64| node.chain.state().storage(CONTRACT, U256::from(slot));
    assert_eq!(slot(&node, 1).unwrap(), U256::from(11));
    assert_eq!(slot(&node, 5).unwrap(), U256::from(55));
    assert!(matches!(
        slot(&node, 99),
        Err(StateError::Missing(MissingValue::Fact(FactKey::Slot(
            CONTRACT,
            _
        ))))
    ));
    assert_same(&node.chain, &node.restarted().chain);
    mine(&mut node, &origin, &[write(2, 1, 7)]);
    audit_states(&node.chain, &node.archive, |_| {}).unwrap();
    assert_same(&node.chain, &node.copied().chain);
    node.cheat(Cheat::Reset);
    assert!(node.chain.fork().is_none());
    assert_eq!(slot(&node, 99).unwrap(), U256::ZERO);
    let fresh = TestNode::new(spec(Hardfork::LATEST)).chain;
    assert_eq!(node.chain.state().root(), fresh.state().root());
    assert_same(&node.chain, &node.restarted().chain);
}

/// A reset to the same block can come between a request for facts and their entry.
#[test]
fn a_slot_without_its_account_stays_unknown() {
    let mut upstream = upstream();
    let slot = U256::from(1);
    let value = U256::from(11);
    upstream.cheat(Cheat::SetStorageAt {
        address: CONTRACT,
        slot,
        value,
    });
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    fork(&mut node, &upstream.chain);
    let key = FactKey::Slot(CONTRACT, slot);
    let mut alone = facts(&upstream.chain, &[key]);
    alone.accounts.clear();
    node.apply(Body::Facts(Arc::new(alone)));
    add_facts(&mut node, &upstream.chain, &[FactKey::Account(CONTRACT)]);
    assert!(node.chain.state().lacks(&key));
    assert_same(&node.chain, &node.restarted().chain);
    add_facts(&mut node, &upstream.chain, &[key]);
    let found = node.chain.state().storage(CONTRACT, slot);
    assert_eq!(found.unwrap(), value);
    assert_same(&node.chain, &node.restarted().chain);
}

#[test]
fn a_block_hash_before_the_fork_is_learned() {
    let mut upstream = upstream();
    for _ in 0..5 {
        upstream.mine(&[]);
    }
    // `sstore(0, blockhash(number() - 4))`.
    let code = bytes!("6004430340" "5f55" "00");
    let address = Address::repeat_byte(0xbb);
    upstream.cheat(Cheat::SetCode { address, code });
    let origin = upstream.chain.clone();
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    fork(&mut node, &origin);
    let sender = &origin.spec().accounts[0];
    let call = transaction(sender, 0, TxKind::Call(address), 0, Bytes::new());
    mine(&mut node, &origin, &[call]);
    let stored = node.chain.state().storage(address, U256::ZERO).unwrap();
    let wanted = origin.recent_hash(origin.head().header.number + 1 - 4);
    assert_eq!(B256::from(stored), wanted);
    let block = node
        .archive
        .block_by_number(node.chain.head().header.number);
    assert!(block.unwrap().unwrap().receipts[0].receipt.status());
}
