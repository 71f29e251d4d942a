#![allow(clippy::unwrap_used)]

use super::*;
use crate::{
    LaterCheats,
    command::{Body, Cheat, Envelope, Extension},
    pool::{Delayed, Pool},
    spec::Hardfork,
    testing::{NOW_MS, TestNode, assert_same, entry, spec, transaction},
};
use alloy::primitives::{Address, B256, Bytes, hex, keccak256};
use praline_types::LogPosition;

const URL: UrlId = UrlId { node: 2, number: 9 };

fn apply(node: &mut TestNode, extension: Extension) {
    let envelope = Envelope {
        entry: entry(&node.chain, Body::Admit(Vec::new())).0,
        extension: Some(extension),
    };
    let bytes = envelope.encode().unwrap();
    let (envelope, at) = (Envelope::decode(&bytes).unwrap(), LogPosition::default());
    let applied = (node.chain).apply_envelope(&envelope, keccak256(bytes), at, &*node.archive);
    let applied = applied.unwrap();
    let chain = Arc::new(applied.chain.clone());
    (node.archive)
        .append(&applied.changes, chain.state(), chain.clone())
        .unwrap();
    node.chain = applied.chain;
}

fn plan(rate: f64) -> ChaosStep {
    ChaosStep::Plan {
        url: URL,
        reorgs: Reorgs::new(7, rate, 2),
        orders_one: false,
    }
}

fn delayed(node: &TestNode, nonce: u64, due: u64) -> Delayed {
    let account = &node.chain.spec().accounts[0];
    Delayed {
        transaction: transaction(account, nonce, Address::ZERO.into(), 1, Bytes::new()),
        url: URL,
        due,
    }
}

fn delay(node: &mut TestNode, nonce: u64, due: u64) {
    let step = ChaosStep::Delay(delayed(node, nonce, due));
    apply(node, Extension::Chaos(step));
}

fn free_nonce(node: &TestNode) -> u64 {
    let sender = node.chain.spec().accounts[0].address;
    node.chain.pool().free_nonce(sender, 0)
}

#[test]
fn due_work_and_delayed_transactions_are_stored() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    apply(&mut node, Extension::Chaos(plan(1.0)));
    for (nonce, due) in [(0, 3), (1, 1), (2, 3)] {
        delay(&mut node, nonce, due);
    }
    node.cheat(Cheat::SetPriceBump { percent: 5 });
    node.mine(&[]);
    let mut node = {
        let again = node.restarted();
        assert_same(&node.chain, &again.chain);
        again
    };
    assert!(matches!(node.chain.due_chaos(), Some(Due::Reorg(reorg)) if reorg.url == URL));
    let step = node.chain.giving_up(String::new()).unwrap();
    apply(&mut node, Extension::Chaos(step));
    assert_eq!(node.chain.due_chaos(), Some(Due::Release));
    let order: Vec<_> = node.chain.pool().delayed().cloned().collect();
    let wanted = [(1, 1), (0, 3), (2, 3)].map(|(nonce, due)| delayed(&node, nonce, due));
    assert_eq!(order, wanted);
    assert_eq!((free_nonce(&node), node.chain.pool().len()), (3, 0));
}

#[test]
fn a_revert_restores_the_delayed_transactions_of_urls_that_live() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    delay(&mut node, 0, 5);
    node.cheat(Cheat::Snapshot);
    node.cheat(Cheat::Snapshot);
    delay(&mut node, 1, 5);
    assert_eq!(node.chain.for_branch().pool().bytes(), 0);
    node.cheat(Cheat::Revert { id: 2 });
    assert_eq!(free_nonce(&node), 1);
    apply(&mut node, Extension::Chaos(ChaosStep::End(URL)));
    node.cheat(Cheat::Revert { id: 1 });
    assert_eq!((free_nonce(&node), node.chain.pool().bytes()), (0, 0));
}

#[test]
fn only_the_entry_of_older_versions_uses_up_the_settings_for_the_next_block() {
    for is_old in [false, true] {
        let mut node = TestNode::new(spec(Hardfork::LATEST));
        node.mine(&[]);
        let timestamp = NOW_MS / 1000 + 5_000;
        let value = B256::repeat_byte(3);
        node.cheat(Cheat::IncreaseTime { seconds: 100 });
        node.cheat(Cheat::SetNextBlockTimestamp { timestamp });
        node.cheat(Cheat::SetNextBlockBaseFee { base_fee: 77 });
        node.cheat(Cheat::SetNextPrevRandao { value });
        let before = node.chain.clone();
        let rolled_back = before.rolled_back(1, LaterCheats::Kept, &*node.archive);
        let mut branch = rolled_back.unwrap();
        if !is_old {
            branch.clear_next_block();
        }
        let built = branch.build_block_of(&[], before.head().header.timestamp + 1, None);
        let blocks = vec![built.unwrap().proposal()];
        if is_old {
            node.apply(Body::Rewind { depth: 1, blocks });
        } else {
            apply(&mut node, Extension::Reorg(blocks));
            assert_eq!(node.chain.head().increased_to, before.head().increased_to);
        }
        assert_eq!(
            node.chain.head().header.base_fee_per_gas == Some(77),
            is_old
        );
        assert_eq!(node.chain.settings() == before.settings(), !is_old);
    }
}

/// These bytes are in logs and checkpoints.
#[test]
fn the_stored_forms_stay() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let bytes = |step: &ChaosStep| hex::encode(postcard::to_vec(step).unwrap());
    let reorg = Reorg {
        url: URL,
        depth: 2,
        earlier: true,
    };
    let refused = vec![Refusal {
        url: URL,
        hash: B256::ZERO,
        reason: "a".to_owned(),
    }];
    let (blocks, reason) = (Vec::new(), "a".to_owned());
    let first = delayed(&node, 0, 5);
    let transaction = hex::encode(postcard::to_vec(&first.transaction).unwrap());
    for (step, wanted) in [
        (plan(0.0), "00020907000200".to_owned()),
        (ChaosStep::End(URL), "020209".to_owned()),
        (ChaosStep::Delay(first), format!("03{transaction}020905")),
        (
            ChaosStep::Release { count: 3, refused },
            format!("040301020920{}0161", "00".repeat(32)),
        ),
        (ChaosStep::Mined, "05".to_owned()),
        (
            ChaosStep::Reorg { reorg, blocks },
            "060209020100".to_owned(),
        ),
        (
            ChaosStep::NoReorg { url: URL, reason },
            "0702090161".to_owned(),
        ),
    ] {
        assert_eq!(bytes(&step), wanted);
    }
    let extensions = [
        Extension::Reorg(Vec::new()),
        Extension::Chaos(ChaosStep::Mined),
    ];
    let extensions = postcard::to_vec(&extensions).unwrap();
    assert_eq!(hex::encode(extensions), "07000805");
    assert_eq!(hex::encode(Pool::default().encode()), "010000");
    delay(&mut node, 0, 5);
    let pool = hex::encode(node.chain.pool().encode());
    assert_eq!(pool, format!("02000001{transaction}020905"));
    let url = r#"{"id":{"node":2,"number":9},"reorgs":{"seed":0,"rate":0,"depth":0},"ordered":0,"due":null}"#;
    assert_eq!(
        serde_json::to_string(&node.chain.appendix.chaos).unwrap(),
        format!(r#"{{"urls":[{url}],"isMining":false}}"#)
    );
}
