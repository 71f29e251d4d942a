use super::*;
use crate::{
    command::{Body, Outcome, StartStep},
    keyring::FOREVER,
    spec::{Hardfork, Instamine},
    state::StateRead as _,
    testing::{TestNode, assert_same, spec, transaction},
};
use alloy::primitives::{Bytes, TxKind};

const SAVE: BaselineChange = BaselineChange::save(false);
const STRANGER: Address = Address::repeat_byte(0x51);

fn change(node: &mut TestNode, change: BaselineChange) {
    node.chain.check_baseline(change).unwrap();
    node.extend(Extension::Baseline(change));
}

fn pay(node: &mut TestNode) {
    let payer = node.chain.spec().accounts[0].clone();
    let nonce = node.chain.nonce(payer.address).unwrap();
    node.mine(&[transaction(
        &payer,
        nonce,
        TxKind::Call(STRANGER),
        5,
        Bytes::new(),
    )]);
}

/// Returns a chain with snapshot 1 at block 1, and the baseline at block 2.
fn saved() -> TestNode {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    pay(&mut node);
    node.cheat(Cheat::Snapshot);
    pay(&mut node);
    node.cheat(Cheat::ImpersonateListed { address: STRANGER });
    node.cheat(Cheat::SetMinGasPrice { price: 1 << 70 });
    node.cheat(Cheat::IncreaseTime { seconds: 1000 });
    change(&mut node, SAVE);
    node
}

/// Does what a test that crashes leaves behind.
fn spoil(node: &mut TestNode) {
    for _ in 0..3 {
        pay(node);
        node.cheat(Cheat::Snapshot);
    }
    let address = Address::repeat_byte(0x52);
    for cheat in [
        Cheat::StopImpersonating { address: STRANGER },
        Cheat::AutoImpersonate { enabled: true },
        Cheat::SetIntervalMining { interval_ms: 5 },
        Cheat::SetInstamine {
            mode: Instamine::Strict,
        },
        Cheat::SetBlockGasLimit { gas_limit: 77_777 },
        Cheat::SetMinGasPrice { price: 3 },
        Cheat::SetChainId { chain_id: 5 },
        Cheat::SetCoinbase { address },
        Cheat::SetPriceBump { percent: 50 },
        Cheat::IncreaseTime { seconds: 500 },
        Cheat::SetFinality {
            slots_in_an_epoch: Some(2),
            halted: Some(true),
        },
        Cheat::AddAccount {
            address,
            key: None,
            passphrase: B256::ZERO,
        },
    ] {
        node.cheat(cheat);
    }
    node.extend(Extension::SetDefaultGasPrice(9));
}

fn seen(chain: &Chain) -> impl PartialEq + std::fmt::Debug + use<> {
    (
        chain.head().hash,
        chain.state().root(),
        chain.settings().clone(),
        chain.pool.changed_price_bump,
        chain.appendix.default_gas_price,
        chain.live_snapshots().collect::<Vec<_>>(),
        chain.baseline(),
    )
}

#[test]
fn each_restore_gives_the_saved_chain_whatever_happens_to_the_node() {
    let mut node = saved();
    let expected = seen(&node.chain);
    for round in 0..12 {
        spoil(&mut node);
        if round % 2 == 1 {
            let first_block = node.chain.head().header.number;
            // Halted finality would keep a leader from pruning, but not this entry.
            node.extend(Extension::Prune {
                first_block,
                first_state_block: first_block,
            });
            node.archive.swept_snapshot().unwrap();
            assert!(node.chain.has_pruned_baseline());
        }
        node = match round % 3 {
            0 => node,
            1 => node.restarted(),
            _ => node.copied(),
        };
        change(&mut node, BaselineChange::Restore);
        assert_eq!(seen(&node.chain), expected, "round {round}");
        assert_same(&node.chain, &node.restarted().chain);
        crate::audit::audit_states(&node.chain, &node.archive, |_| {}).unwrap();
    }
    change(&mut node, BaselineChange::Drop);
    assert_eq!(node.cheat(Cheat::Revert { id: 1 }), Outcome::Flag(true));
    assert_eq!(node.balance_at(1, STRANGER), U256::from(5));
}

#[test]
fn clients_cannot_reach_its_snapshot() {
    let mut node = saved();
    assert_eq!(node.chain.snapshot_count(), 1);
    assert_eq!(node.cheat(Cheat::Revert { id: 2 }), Outcome::Flag(false));
    node.extend(Extension::DropSnapshots {
        first: 0,
        last: u64::MAX,
    });
    assert_eq!(node.chain.snapshot_count(), 0);
    assert_eq!(node.chain.baseline().unwrap().number, 2);

    let branch = node.chain.for_branch();
    assert_eq!((branch.baseline(), branch.snapshots.live.len()), (None, 0));
}

#[test]
fn exactly_the_cheats_that_would_remove_it_are_refused() {
    let cheats = (0..6).flat_map(|number| {
        [
            Cheat::Revert { id: number },
            Cheat::Rollback { depth: number },
        ]
    });
    let mut refused = 0;
    for cheat in cheats.chain([Cheat::Reset]) {
        let mut node = saved();
        spoil(&mut node);
        let checked =
            (node.chain).check_keeps_baseline(&Action::Write(Write::Cheat(cheat.clone())));
        match cheat {
            Cheat::Rollback { depth } => node.apply(Body::Rewind {
                depth,
                blocks: Vec::new(),
            }),
            _ => node.apply(Body::Cheat(cheat.clone())),
        };
        assert_eq!(
            checked.is_ok(),
            node.chain.baseline().is_some(),
            "{cheat:?}"
        );
        refused += usize::from(checked.is_err());
    }
    assert_eq!(refused, 4);
}

#[test]
fn a_restore_keeps_what_the_config_has_gained() {
    let mut node = saved();
    spoil(&mut node);
    let address = Address::repeat_byte(0x53);
    let passphrase = B256::ZERO;
    let key = B256::repeat_byte(0x77);
    node.apply(Body::Start(Arc::new(StartStep::Configure(
        SettingsChange {
            digest: B256::repeat_byte(1),
            cheats: vec![
                Cheat::SetBlockGasLimit {
                    gas_limit: 9_000_000,
                },
                Cheat::AddAccount {
                    address,
                    key: Some(key),
                    passphrase,
                },
                Cheat::UnlockAccount {
                    address,
                    passphrase,
                    until_ms: FOREVER,
                },
            ],
            funded: vec![(address, U256::from(7))],
        },
    ))));
    for _ in 0..2 {
        node = node.restarted();
        change(&mut node, BaselineChange::Restore);
        let chain = &node.chain;
        assert_eq!(chain.settings().block_gas_limit, 9_000_000);
        assert_eq!(chain.settings().chain_id, 31337);
        assert_eq!(chain.open_key(address, 0).unwrap().unwrap().key, key);
        let account = chain.state().account(address).unwrap().unwrap();
        assert_eq!(account.balance, U256::from(7));
    }

    let has_key = |bytes: &[u8]| String::from_utf8_lossy(bytes).contains(&key.to_string());
    let checkpoint = crate::archive::Checkpoint::encode(&node.chain);
    assert!(has_key(&checkpoint));
    assert!(!has_key(&crate::without_plain_keys(&checkpoint).unwrap()));
}

#[test]
fn a_run_gets_the_same_snapshot_ids_where_ids_are_reused() {
    let mut node = saved();
    node.chain.appendix.habits.reuses_snapshot_ids = true;
    for _ in 0..3 {
        assert_eq!(node.cheat(Cheat::Snapshot), Outcome::Snapshot(3));
        assert_eq!(node.cheat(Cheat::Snapshot), Outcome::Snapshot(4));
        change(&mut node, BaselineChange::Restore);
    }
}
