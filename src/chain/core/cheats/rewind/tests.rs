#![allow(clippy::unwrap_used)]
use super::*;
use crate::{
    BuiltBlock,
    accounts::DevAccount,
    command::{Body, Cheat, Outcome},
    history::NoHistory,
    spec::Hardfork,
    testing::{TestNode, assert_same, spec, transaction},
    transaction::SignedTransaction,
};
use crate::{block::ProposedBlock, state::StateRead as _};
use alloy::{
    consensus::{TxEip1559, TypedTransaction},
    primitives::{Address, B256, Bytes, TxKind, bytes},
};

const TO: Address = Address::repeat_byte(0xbb);
/// Stores BLOCKHASH(number of the block - 1) at slot 0: `PUSH1 1 NUMBER SUB BLOCKHASH PUSH0 SSTORE STOP`.
const HASH_KEEPER: Bytes = bytes!("60014303405f5500");

fn transfer(node: &TestNode, value: u64) -> Arc<SignedTransaction> {
    let account = &node.chain.spec().accounts[0];
    let nonce = node.chain.nonce(account.address).unwrap();
    transaction(account, nonce, TxKind::Call(TO), value, Bytes::new())
}

/// Returns a chain of `count` blocks, each with a transfer of 1 wei.
fn chain_of(count: u64) -> TestNode {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    for _ in 0..count {
        let transfer = transfer(&node, 1);
        node.mine(&[transfer]);
    }
    node
}

#[test]
fn a_rollback_brings_back_block_state_and_hashes() {
    for flushes in [false, true] {
        let mut node = chain_of(3);
        let third = node.chain.head().clone();
        node.cheat(Cheat::SetBalance {
            address: TO,
            balance: U256::from(77),
        });
        for _ in 0..4 {
            let transfer = transfer(&node, 1);
            node.mine(&[transfer]);
        }
        if flushes {
            node.archive.flush().unwrap();
        }
        let (outcome, removed) = node.apply(Body::Cheat(Cheat::Rollback { depth: 4 }));
        assert_eq!(outcome, Outcome::Done);
        let removed: Vec<u64> = removed.iter().map(|block| block.header.number).collect();
        assert_eq!(removed, [7, 6, 5, 4]);
        assert_eq!(node.chain.head().hash, third.hash);
        assert_eq!(node.chain.head().total_difficulty, third.total_difficulty);
        assert_eq!(node.chain.state().root(), third.header.state_root);
        assert_eq!(node.balance_at(3, TO), U256::from(3));
        assert_eq!(node.balance_at(2, TO), U256::from(2));
        assert_eq!(node.chain.recent_hash(4), B256::ZERO);
        assert!(node.archive.block_by_number(4).unwrap().is_none());
        assert_same(&node.restarted().chain, &node.chain);
        let next = transfer(&node, 5);
        node.mine(&[next]);
        assert_eq!(node.balance_at(4, TO), U256::from(8));
        assert_same(&node.restarted().chain, &node.chain);
    }
}

/// As in anvil: the chain is as it was when the next block was built.
#[test]
fn a_rollback_keeps_the_cheats_since_the_block_that_stays() {
    for replaces in [false, true] {
        let mut node = chain_of(2);
        let address = TO;
        let mut ids = Vec::new();
        for balance in [70, 80] {
            let balance = U256::from(balance);
            node.cheat(Cheat::SetBalance { address, balance });
            let Outcome::Snapshot(id) = node.cheat(Cheat::Snapshot) else {
                panic!("no snapshot")
            };
            ids.push(id);
            node.mine(&[]);
        }
        let blocks = if replaces {
            branch(&node, 2, &[])
        } else {
            Vec::new()
        };
        node.apply(Body::Rewind { depth: 2, blocks });
        let head = if replaces { 4 } else { 2 };
        assert_eq!(node.chain.head().header.number, head);
        assert_eq!(node.balance_at(head, TO), U256::from(70));
        assert_same(&node.restarted().chain, &node.chain);
        // The first snapshot is of the state that stays.
        let revert = |node: &mut TestNode, id| node.cheat(Cheat::Revert { id });
        assert_eq!(revert(&mut node, ids[1]), Outcome::Flag(false));
        assert_eq!(revert(&mut node, ids[0]), Outcome::Flag(true));
        assert_eq!(node.balance_at(2, TO), U256::from(70));
        assert_same(&node.restarted().chain, &node.chain);
    }
}

#[test]
fn a_rollback_of_nothing_changes_nothing() {
    let mut node = chain_of(2);
    let address = TO;
    let balance = U256::from(9);
    node.cheat(Cheat::SetBalance { address, balance });
    let before = node.chain.clone();
    node.cheat(Cheat::Rollback { depth: 0 });
    assert_eq!(before.head(), node.chain.head());
    assert_eq!(before.state().root(), node.chain.state().root());
}

#[test]
fn a_rollback_deeper_than_the_chain_is_refused() {
    let node = chain_of(2);
    let refused = node.chain.rollback_target(3, "Rollback", &*node.archive);
    assert_eq!(
        refused.unwrap_err().to_string(),
        "Rollback depth must not exceed current chain height: current height 2, depth 3"
    );
    let target = node.chain.rollback_target(2, "Rollback", &*node.archive);
    assert_eq!(target.unwrap().hash, node.chain.genesis_hash());
    assert!(matches!(
        node.chain.rollback_target(1, "Rollback", &NoHistory),
        Err(RewindError::Store(_))
    ));
}

#[test]
fn blockhash_sees_256_blocks_after_a_deep_rollback() {
    let mut node = chain_of(0);
    let mut hashes = vec![node.chain.head().hash];
    for _ in 0..400 {
        hashes.push(node.mine(&[]));
    }
    node.cheat(Cheat::Rollback { depth: 100 });
    for (number, hash) in (0_u64..).zip(hashes) {
        let seen = node.chain.recent_hash(number);
        let wanted = (44..=300).contains(&number).then_some(hash);
        assert_eq!(seen, wanted.unwrap_or_default(), "{number}");
    }
}

/// foundry#13165 is similar: removed snapshots stay removed, and a revert to one changes nothing.
#[test]
fn a_rollback_removes_later_snapshots() {
    let mut node = chain_of(2);
    let Outcome::Snapshot(early) = node.cheat(Cheat::Snapshot) else {
        panic!("no snapshot")
    };
    node.mine(&[]);
    node.mine(&[]);
    let Outcome::Snapshot(late) = node.cheat(Cheat::Snapshot) else {
        panic!("no snapshot")
    };
    node.mine(&[]);
    node.cheat(Cheat::Rollback { depth: 2 });
    let before = node.chain.clone();
    assert_eq!(node.cheat(Cheat::Revert { id: late }), Outcome::Flag(false));
    assert_eq!(before.head(), node.chain.head());
    assert_eq!(before.state().root(), node.chain.state().root());
    // The early snapshot was taken after block 2, to which the chain went back.
    let revert = node.cheat(Cheat::Revert { id: early });
    assert_eq!(revert, Outcome::Flag(true));
    assert_eq!(node.chain.head().header.number, 2);
    assert_same(&node.restarted().chain, &node.chain);
}

/// Returns the blocks of a new branch with these transactions in its first block.
fn branch(node: &TestNode, depth: u64, first: &[Arc<SignedTransaction>]) -> Vec<ProposedBlock> {
    let history = &*node.archive;
    let mut branch = node
        .chain
        .rolled_back(depth, LaterCheats::Kept, history)
        .unwrap();
    let mut blocks = Vec::new();
    for index in 0..depth {
        let number = branch.head().header.number + 1;
        let replaced = history.block_by_number(number).unwrap().unwrap();
        let transactions = if index == 0 { first } else { &[] };
        let built = branch
            .build_block_of(transactions, replaced.header.timestamp + 1, None)
            .unwrap();
        branch.append_block(&built, 0).unwrap();
        blocks.push(BuiltBlock::proposal(&built));
    }
    blocks
}

/// foundry#10809: stored hashes must not change; foundry#13165: BLOCKHASH returned the replaced ones.
#[test]
fn a_reorg_gives_new_hashes_and_blockhash_sees_them() {
    for fork in [Hardfork::LATEST, Hardfork::Berlin] {
        let mut node = TestNode::new(spec(fork));
        let keeps = Address::repeat_byte(0xcc);
        node.cheat(Cheat::SetCode {
            address: keeps,
            code: HASH_KEEPER,
        });
        for _ in 0..5 {
            node.mine(&[]);
        }
        let old: Vec<B256> = (0..=5)
            .map(|number| node.chain.recent_hash(number))
            .collect();
        let blocks = branch(&node, 3, &[]);
        let (_, removed) = node.apply(Body::Rewind { depth: 3, blocks });
        assert_eq!(removed.len(), 3);
        assert_eq!(node.chain.head().header.number, 5);
        for number in 0..=5_u64 {
            let hash = node.chain.recent_hash(number);
            let at = usize::try_from(number).unwrap();
            assert_eq!(hash == old[at], number <= 2, "block {number}");
            let stored = node.archive.block_by_number(number).unwrap().unwrap();
            assert_eq!(stored.hash, hash);
        }
        assert!(node.archive.block_by_hash(old[4]).unwrap().is_none());
        let account: DevAccount = node.chain.spec().accounts[0].clone();
        let call = if fork == Hardfork::LATEST {
            transaction(&account, 0, TxKind::Call(keeps), 0, Bytes::new())
        } else {
            crate::testing::legacy_transaction(&account, 0, TxKind::Call(keeps), 0, Bytes::new())
        };
        let parent = node.chain.head().hash;
        node.mine(&[call]);
        if fork == Hardfork::LATEST {
            let kept = node.chain.state().storage(keeps, U256::ZERO).unwrap();
            assert_eq!(B256::from(kept), parent);
        }
        assert_same(&node.restarted().chain, &node.chain);
    }
}

#[test]
fn a_reorg_drops_transactions_and_takes_others() {
    let mut node = chain_of(4);
    assert_eq!(node.balance_at(4, TO), U256::from(4));
    let account = node.chain.spec().accounts[0].clone();
    let other = transaction(&account, 2, TxKind::Call(TO), 50, Bytes::new());
    let lost = node.archive.block_by_number(4).unwrap().unwrap();
    let lost = *lost.transactions[0].hash();
    let blocks = branch(&node, 2, std::slice::from_ref(&other));
    node.apply(Body::Rewind { depth: 2, blocks });
    assert_eq!(node.balance_at(3, TO), U256::from(52));
    assert_eq!(node.balance_at(2, TO), U256::from(2));
    let archive = &node.archive;
    assert_eq!(archive.transaction(*other.hash()).unwrap(), Some((3, 0)));
    assert_eq!(archive.transaction(lost).unwrap(), None);
    assert_same(&node.restarted().chain, &node.chain);
}

#[test]
fn a_reset_gives_the_start_back() {
    let fresh = TestNode::new(spec(Hardfork::LATEST));
    let mut node = chain_of(3);
    let Outcome::Snapshot(id) = node.cheat(Cheat::Snapshot) else {
        panic!("no snapshot")
    };
    node.cheat(Cheat::Impersonate { address: TO });
    node.cheat(Cheat::IncreaseTime { seconds: 1000 });
    let (_, removed) = node.apply(Body::Cheat(Cheat::Reset));
    assert_eq!(removed.len(), 3);
    assert_eq!(node.chain.head(), fresh.chain.head());
    assert_eq!(node.chain.state().root(), fresh.chain.state().root());
    assert_eq!(node.chain.settings(), fresh.chain.settings());
    assert_eq!(node.cheat(Cheat::Revert { id }), Outcome::Flag(false));
    assert!(node.archive.block_by_number(1).unwrap().is_none());
    assert_same(&node.restarted().chain, &node.chain);
    let transfer = transfer(&node, 2);
    node.mine(&[transfer]);
    assert_eq!(node.balance_at(1, TO), U256::from(2));
    assert_eq!(node.balance_at(0, TO), U256::ZERO);
    assert_same(&node.restarted().chain, &node.chain);
}

/// Nodes whose price bump differs would keep different pools, because a restart restores the config's value.
#[test]
fn a_reset_keeps_the_price_bump_of_the_config() {
    let mut rules = (*spec(Hardfork::LATEST)).clone();
    rules.dev.price_bump_percent = 50;
    let mut node = TestNode::new(Arc::new(rules));
    node.cheat(Cheat::Reset);
    let bid = |fee: u128| {
        let transaction = TypedTransaction::Eip1559(TxEip1559 {
            chain_id: 31337,
            gas_limit: 21_000,
            max_fee_per_gas: fee,
            max_priority_fee_per_gas: fee,
            to: TxKind::Call(TO),
            ..TxEip1559::default()
        });
        let account = &node.chain.spec().accounts[0];
        Arc::new(account.sign_transaction(transaction).unwrap())
    };
    let mut pool = node.chain.pool().clone();
    pool.insert(bid(100), 0).unwrap();
    let underpriced = pool.insert(bid(149), 0);
    assert_eq!(underpriced, Err(Rejection::ReplacementUnderpriced));
    assert!(pool.insert(bid(150), 0).unwrap().is_some());
}

/// A node must be able to install the archive's snapshot of a chain that has two `evm_snapshot`s.
#[test]
fn an_installed_chain_has_all_snapshots_and_can_go_back() {
    let mut node = chain_of(2);
    let mut ids = Vec::new();
    for _ in 0..3 {
        let Outcome::Snapshot(id) = node.cheat(Cheat::Snapshot) else {
            panic!("no snapshot")
        };
        ids.push(id);
        let transfer = transfer(&node, 1);
        node.mine(&[transfer]);
    }
    let mut copy = node.copied();
    assert_same(&copy.chain, &node.chain);
    for node in [&mut node, &mut copy] {
        node.cheat(Cheat::Rollback { depth: 1 });
        assert_eq!(node.balance_at(4, TO), U256::from(4));
        for (id, number) in [(ids[1], 3), (ids[0], 2)] {
            assert_eq!(node.cheat(Cheat::Revert { id }), Outcome::Flag(true));
            assert_eq!(node.chain.head().header.number, number);
            assert_eq!(
                node.chain.state().root(),
                node.chain.head().header.state_root
            );
        }
        assert_eq!(
            node.cheat(Cheat::Revert { id: ids[2] }),
            Outcome::Flag(false)
        );
    }
    assert_same(&copy.chain, &node.chain);
}

#[test]
fn a_changed_price_bump_holds_through_a_revert_and_a_restart() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let Outcome::Snapshot(id) = node.cheat(Cheat::Snapshot) else {
        panic!("no snapshot");
    };
    node.cheat(Cheat::SetPriceBump { percent: 50 });
    node.cheat(Cheat::Revert { id });
    node.cheat(Cheat::DropAllTransactions);
    let bid = |fee: u128| {
        let transaction = TypedTransaction::Eip1559(TxEip1559 {
            max_fee_per_gas: fee,
            max_priority_fee_per_gas: fee,
            ..TxEip1559::default()
        });
        let account = &node.chain.spec().accounts[0];
        Arc::new(account.sign_transaction(transaction).unwrap())
    };
    for chain in [&node.chain, &node.restarted().chain] {
        let mut pool = chain.pool().clone();
        pool.insert(bid(1000), 0).unwrap();
        assert!(pool.insert(bid(1499), 0).is_err());
        assert!(pool.insert(bid(1500), 0).is_ok());
    }
}
