//! Options of dev chains beside Ethereum's rules.

use crate::command::Body;
use crate::{
    Chain,
    command::Cheat,
    spec::{ChainSpec, DevOptions, Hardfork},
    state::StateRead,
    testing::{NOW_MS, block, cheat, entry, spec, transaction},
};
use alloy::primitives::{Address, TxKind, U256, address, bytes};
use praline_types::LogPosition;
use std::sync::Arc;

fn chain(change: impl FnOnce(&mut DevOptions)) -> Chain {
    let mut spec: ChainSpec = Arc::unwrap_or_clone(spec(Hardfork::LATEST));
    change(&mut spec.dev);
    Chain::genesis(Arc::new(spec)).0
}

fn mined(chain: &Chain) -> Chain {
    let (entry, digest, built) = block(chain, &[]);
    chain
        .apply_built(&entry, vec![built], digest)
        .unwrap()
        .chain
}

#[test]
fn a_clock_that_starts_with_the_genesis_block_continues_from_its_time() {
    let chain = chain(|dev| dev.clock_from_genesis = true);
    let start = chain.head().header.timestamp;
    assert_eq!(chain.next_timestamp(NOW_MS), start + 1);
    assert_eq!(
        chain.next_timestamp(NOW_MS + 60_000),
        start + 1,
        "it stands until the first entry"
    );
    let (first, digest) = entry(&chain, Body::Cheat(Cheat::IncreaseTime { seconds: 100 }));
    let started = chain
        .apply(&first, digest, LogPosition::default())
        .unwrap()
        .chain;
    assert_eq!(started.next_timestamp(NOW_MS), start + 100);
    assert_eq!(started.next_timestamp(NOW_MS + 60_000), start + 160);
    let real = self::chain(|_| {});
    assert_eq!(real.next_timestamp(NOW_MS), NOW_MS / 1000);
}

#[test]
fn blocks_are_so_much_apart_and_carry_the_extra_data_that_the_config_says() {
    let chain = chain(|dev| {
        dev.timestamp_increment = Some(12);
        dev.extra_data = vec![1, 2].into();
    });
    let start = chain.head().header.timestamp;
    let second = mined(&mined(&chain));
    assert_eq!(second.head().header.timestamp, start + 24);
    assert_eq!(second.head().header.extra_data.as_ref(), [1, 2]);
}

#[test]
fn without_a_block_gas_limit_a_transaction_above_it_is_mined() {
    let mut spec: ChainSpec = Arc::unwrap_or_clone(spec(Hardfork::LATEST));
    spec.limits.block_gas_limit = false;
    spec.genesis.gas_limit = 50_000;
    let chain = Chain::genesis(Arc::new(spec)).0;
    let sender = &chain.spec().accounts[0];
    // Stores the limit that contracts see: `GASLIMIT PUSH0 SSTORE`.
    let sent = transaction(sender, 0, TxKind::Create, 0, bytes!("455f55"));
    let (entry, digest, built) = block(&chain, &[sent]);
    assert_eq!(built.block.transactions.len(), 1);
    assert!(built.block.header.gas_used > 50_000);
    let applied = chain.apply(&entry, digest, LogPosition::default());
    let created = sender.address.create(0);
    let stored = applied.unwrap().chain.state().storage(created, U256::ZERO);
    assert_eq!(stored.unwrap(), U256::from(50_000));
}

#[test]
fn the_first_state_has_the_given_accounts() {
    let deployer = address!("4e59b44847b379578588920ca78fbf26c0b4956c");
    let has = |chain: &Chain| chain.state().account(deployer).unwrap().is_some();
    assert!(has(&chain(|_| {})));
    assert!(!has(&chain(|dev| dev.create2_deployer = false)));
    let unlocked = chain(|dev| dev.unlocked = vec![Address::repeat_byte(7)]);
    assert!(
        unlocked
            .settings()
            .is_impersonated(&Address::repeat_byte(7))
    );
    let locked = cheat(
        &unlocked,
        Cheat::StopImpersonating {
            address: Address::repeat_byte(7),
        },
    );
    assert!(
        !locked
            .chain
            .settings()
            .is_impersonated(&Address::repeat_byte(7))
    );
}

#[test]
fn the_consolidation_contract_has_the_code_of_its_eip_where_the_chain_spec_says_so() {
    use alloy::eips::eip7251::CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS;
    let code_hash = |spec: &crate::spec::ChainSpec| {
        let stored = serde_json::to_string(spec).unwrap();
        let chain = Chain::genesis(Arc::new(serde_json::from_str(&stored).unwrap())).0;
        let address = CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS;
        let account = chain.state().stored_account(address).unwrap();
        account.code_hash.to_string()
    };
    let mut spec = (*spec(Hardfork::Prague)).clone();
    let (padded, schedule) = (code_hash(&spec), spec.forks.clone());
    assert!(padded.starts_with("0xaf54"), "{padded}");
    spec.forks.use_exact_consolidation_code();
    let exact = code_hash(&spec);
    assert!(exact.starts_with("0x78c6"), "{exact}");
    assert_eq!(spec.forks.without_draft(), schedule);
}
