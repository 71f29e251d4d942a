#![allow(clippy::unwrap_used)]
mod layers;
mod options;
mod random;
mod slot_changes;

use super::{
    ApplyError, Chain,
    accounts::impersonate,
    command::{Body, Cheat, Entry, Outcome},
    evm::time_limit::TimeLimit,
    pool::Pool,
    spec::Hardfork,
    state::StateRead,
    testing::{NOW_MS, block, cheat, entry, spec, transaction},
};
use crate::block::BLOCK_RLP_BYTES_MAX;
use alloy::{
    consensus::{TxEip1559, TypedTransaction, constants::EMPTY_WITHDRAWALS},
    eips::eip6110::MAINNET_DEPOSIT_CONTRACT_ADDRESS,
    primitives::{Address, Bytes, TxKind, U256, bytes},
};
use praline_types::LogPosition;
use std::sync::Arc;

fn chain() -> Chain {
    Chain::genesis(spec(Hardfork::LATEST)).0
}

/// Stores its input's first word at slot 0: `PUSH0 CALLDATALOAD PUSH0 SSTORE`.
const STORE_CODE: Bytes = bytes!("5f355f5500");

#[test]
fn genesis_carries_its_state_root_and_the_forks_fields() {
    let chain = chain();
    let header = &chain.head().header;
    assert_eq!(header.state_root, chain.state().root());
    assert_ne!(header.state_root, alloy::consensus::EMPTY_ROOT_HASH);
    assert_eq!(header.withdrawals_root, Some(EMPTY_WITHDRAWALS));
    assert!(header.requests_hash.is_some() && header.excess_blob_gas == Some(0));
    let london = Chain::genesis(spec(Hardfork::London)).0;
    assert_eq!(london.head().header.withdrawals_root, None);
    assert_eq!(london.head().header.excess_blob_gas, None);
}

#[test]
fn a_follower_executes_the_blocks_that_the_leader_built() {
    let chain = chain();
    let sender = &chain.spec().accounts[0];
    let to = Address::repeat_byte(0xaa);
    let transfer = transaction(sender, 0, TxKind::Call(to), 5, Bytes::new());
    let (entry, digest, built) = block(&chain, &[transfer]);
    let adopted = chain
        .apply_built(&entry, vec![built], digest)
        .unwrap()
        .chain;
    let decoded = Entry::decode(&entry.encode().unwrap()).unwrap();
    assert_eq!(decoded, entry);
    let executed = chain
        .apply(&decoded, digest, LogPosition::default())
        .unwrap()
        .chain;
    assert_eq!(adopted.position(), executed.position());
    assert_eq!(adopted.head(), executed.head());
    assert_eq!(adopted.state().root(), executed.state().root());
    assert_eq!(
        executed.state().account(to).unwrap().unwrap().balance,
        U256::from(5)
    );
    assert_eq!(executed.nonce(sender.address).unwrap(), 1);
    assert_eq!(executed.head().header.base_fee_per_gas, Some(875_000_000));
}

#[test]
fn an_entry_for_another_chain_is_skipped() {
    let chain = chain();
    let (late, digest, _) = block(&chain, &[]);
    let moved = cheat(&chain, Cheat::IncreaseTime { seconds: 1 }).chain;
    let applied = moved.apply(&late, digest, LogPosition::default()).unwrap();
    assert!(applied.skipped);
    assert_eq!(applied.chain.position(), moved.position());
    assert_eq!(applied.chain.head(), moved.head());
}

#[test]
fn a_block_that_differs_stops_the_node_and_names_the_field() {
    let chain = chain();
    let (mut entry, digest, _) = block(&chain, &[]);
    if let Body::Blocks(blocks) = &mut entry.body {
        blocks[0].header.gas_used = 21;
    }
    let error = chain
        .apply(&entry, digest, LogPosition::default())
        .unwrap_err();
    let ApplyError::Divergence(divergence) = error else {
        panic!("{error}");
    };
    let message = divergence.to_string();
    assert!(
        message.contains("diverged at block 1: `gasUsed` is 0 here and 21 in the log"),
        "{message}"
    );
    // The report contains both headers.
    let report: serde_json::Value = serde_json::from_str(&divergence.report).unwrap();
    let header = |side: &str| {
        let bytes = alloy::hex::decode(report[side]["header"].as_str().unwrap()).unwrap();
        <alloy::consensus::Header as alloy::rlp::Decodable>::decode(&mut &*bytes).unwrap()
    };
    assert_eq!((header("here").gas_used, header("log").gas_used), (0, 21));
    assert_eq!(report["field"], "gasUsed");
}

#[test]
fn a_revert_restores_state_pool_and_clock_and_removes_later_snapshots() {
    let chain = chain();
    let address = Address::repeat_byte(7);
    let before = cheat(
        &chain,
        Cheat::SetBalance {
            address,
            balance: U256::from(1),
        },
    )
    .chain;
    let first = cheat(&before, Cheat::Snapshot);
    assert_eq!(first.chain.head(), before.head());
    let second = cheat(&first.chain, Cheat::Snapshot).chain;
    let (entry, digest, _) = block(&second, &[]);
    let mined = second
        .apply(&entry, digest, LogPosition::default())
        .unwrap()
        .chain;
    let changed = cheat(
        &mined,
        Cheat::SetBalance {
            address,
            balance: U256::from(2),
        },
    )
    .chain;
    let later = cheat(&changed, Cheat::IncreaseTime { seconds: 1000 }).chain;
    let reverted = cheat(&later, Cheat::Revert { id: 1 });
    let point = reverted.changes.revert.unwrap();
    assert_eq!(
        (point.block_number, point.version),
        (0, first.chain.version())
    );
    let reverted = reverted.chain;
    assert_eq!(reverted.head(), before.head());
    assert_eq!(reverted.state().root(), before.state().root());
    assert_eq!(
        reverted.next_timestamp(NOW_MS),
        before.next_timestamp(NOW_MS)
    );
    assert!(reverted.version() > later.version());
    let (dead, digest) = super::testing::entry(&reverted, Body::Cheat(Cheat::Revert { id: 2 }));
    let applied = reverted
        .apply(&dead, digest, LogPosition::default())
        .unwrap();
    assert!(applied.changes.revert.is_none());
    assert_eq!(applied.chain.head(), reverted.head());
}

#[test]
fn timestamps_follow_the_policy() {
    let chain = chain();
    let now = NOW_MS / 1000;
    assert_eq!(chain.next_timestamp(NOW_MS), now);
    let (e, digest, _) = block(&chain, &[]);
    let one = chain
        .apply(&e, digest, LogPosition::default())
        .unwrap()
        .chain;
    assert_eq!(
        one.next_timestamp(NOW_MS),
        now + 1,
        "a second block in the same second"
    );
    let ahead = cheat(&one, Cheat::IncreaseTime { seconds: 100 }).chain;
    assert_eq!(ahead.next_timestamp(NOW_MS), now + 100);
    let named = cheat(
        &ahead,
        Cheat::SetNextBlockTimestamp {
            timestamp: now + 5000,
        },
    )
    .chain;
    let (e, digest, _) = block(&named, &[]);
    let mined = named
        .apply(&e, digest, LogPosition::default())
        .unwrap()
        .chain;
    assert_eq!(mined.head().header.timestamp, now + 5000);
    assert_eq!(
        mined.next_timestamp(NOW_MS + 7000),
        now + 5007,
        "time goes on from it"
    );
    let history = mined
        .check_cheat(&Cheat::SetNextBlockTimestamp { timestamp: now })
        .unwrap_err();
    assert!(history.to_string().contains(&now.to_string()));
}

#[test]
fn contracts_store_and_clear_slots() {
    let chain = chain();
    let address = Address::repeat_byte(0x42);
    let coded = cheat(
        &chain,
        Cheat::SetCode {
            address,
            code: STORE_CODE,
        },
    )
    .chain;
    let sender = &chain.spec().accounts[1];
    let store = |nonce, value: u64| {
        let word = U256::from(value).to_be_bytes::<32>();
        transaction(
            sender,
            nonce,
            TxKind::Call(address),
            0,
            word.to_vec().into(),
        )
    };
    let empty_root = coded.state().root();
    let (e, digest, built) = block(&coded, &[store(0, 9), store(1, 0)]);
    assert_eq!(built.block.receipts.len(), 2);
    assert!(
        built
            .block
            .receipts
            .iter()
            .all(|record| record.receipt.is_success())
    );
    let after = coded
        .apply(&e, digest, LogPosition::default())
        .unwrap()
        .chain;
    assert_eq!(
        after.state().storage(address, U256::ZERO).unwrap(),
        U256::ZERO
    );
    let proof = after.state().proof(address, &[U256::ZERO]);
    assert_eq!(
        proof.storage_root,
        alloy::consensus::EMPTY_ROOT_HASH,
        "a zero slot is no leaf"
    );
    assert_ne!(
        after.state().root(),
        empty_root,
        "nonces and balances changed"
    );
}

#[test]
fn a_stored_value_names_its_log_entry() {
    let chain = chain();
    let body = Body::KvPut {
        key: "k".into(),
        value: "\"v\"".into(),
    };
    let (entry, digest) = entry(&chain, body);
    let at = LogPosition { term: 3, index: 12 };
    let applied = chain.apply(&entry, digest, at).unwrap();
    let pushed = applied.chain.kv_entry("k").unwrap();
    assert_eq!((pushed.entry.index, pushed.entry.term), (12, 3));
    assert_eq!(pushed.entry.hash, applied.chain.position());
    assert_eq!(applied.chain.last_entry(), &pushed.entry);
    assert_eq!(
        Outcome::KvPut { index: 12 },
        Outcome::KvPut {
            index: pushed.entry.index
        }
    );
}

#[test]
fn a_block_stays_below_eip_7934s_size() {
    let mut spec = (*spec(Hardfork::LATEST)).clone();
    spec.genesis.gas_limit = 2_000_000_000;
    let chain = Chain::genesis(Arc::new(spec)).0;
    let account = chain.spec.accounts[0].clone();
    let mut pool = Pool::default();
    for nonce in 0..12 {
        let transaction = TypedTransaction::Eip1559(TxEip1559 {
            chain_id: 31337,
            nonce,
            gas_limit: 60_000_000,
            max_fee_per_gas: 100_000_000_000,
            to: TxKind::Call(Address::ZERO),
            input: vec![1; 1 << 20].into(),
            ..TxEip1559::default()
        });
        let signed = account.sign_transaction(transaction).unwrap();
        pool.insert(Arc::new(signed), 0).unwrap();
    }
    let built = chain
        .build_block(&pool, chain.next_timestamp(NOW_MS))
        .unwrap();
    let bytes = built.block.to_rlp().len();
    assert_eq!(built.block.transactions.len(), 7);
    assert!(bytes < BLOCK_RLP_BYTES_MAX, "{bytes}");
}

/// The gas limit may sink below what waiting transactions have.
#[test]
fn transactions_above_the_block_gas_limit_stop_no_others() {
    let chain = chain();
    let mut pool = Pool::default();
    for number in 1..=100 {
        let large = TypedTransaction::Eip1559(TxEip1559 {
            chain_id: 31337,
            gas_limit: chain.settings().block_gas_limit + 1,
            max_fee_per_gas: 100_000_000_000,
            max_priority_fee_per_gas: 50_000_000_000,
            to: TxKind::Call(Address::ZERO),
            ..TxEip1559::default()
        });
        let signed = impersonate(large, Address::repeat_byte(number));
        pool.insert(Arc::new(signed), 0).unwrap();
    }
    let sender = &chain.spec().accounts[0];
    let last = transaction(sender, 0, TxKind::Call(Address::ZERO), 1, Bytes::new());
    pool.insert(last.clone(), 0).unwrap();
    let built = chain.build_block(&pool, chain.next_timestamp(NOW_MS));
    let built = built.unwrap();
    assert_eq!(built.block.transactions, [last]);
    assert!(built.evicted.is_empty(), "they wait for a higher limit");
}

#[test]
fn a_deposit_that_cannot_be_read_leaves_the_block_to_others() {
    let address = MAINNET_DEPOSIT_CONTRACT_ADDRESS;
    // A deposit's log without data: `PUSH32 topic PUSH0 PUSH0 LOG1`.
    let code = bytes!("7f649bbc62d0e31342afea4e5cd82d4049e7e1ee912fc0889aa790803be39038c55f5fa1");
    let chain = cheat(&chain(), Cheat::SetCode { address, code }).chain;
    let accounts = &chain.spec().accounts;
    let call = |from, to| transaction(from, 0, TxKind::Call(to), 0, Bytes::new());
    let bad = call(&accounts[0], address);
    let good = call(&accounts[1], Address::ZERO);
    let (_, _, built) = block(&chain, &[bad.clone(), good.clone()]);
    assert_eq!(built.block.transactions, [good]);
    assert_eq!(built.evicted, [*bad.hash()]);
}

#[test]
fn a_precompile_is_limited_at_any_place_of_a_block() {
    const BLAKE2F: Address = Address::with_last_byte(9);
    let gas_limit = Cheat::SetBlockGasLimit { gas_limit: 1 << 40 };
    let chain = cheat(&Chain::genesis(spec(Hardfork::Cancun)).0, gas_limit).chain;
    // The tips put the call with little gas first. Each round costs one unit of gas.
    let calls = [(3, 1_u32), (2, 31_000_000), (1, 32_000_000)];
    let (mut pool, mut hashes) = (chain.pool().clone(), Vec::new());
    for (account, (tip, rounds)) in chain.spec().accounts.iter().zip(calls) {
        let call = TypedTransaction::Eip1559(TxEip1559 {
            chain_id: 31337,
            gas_limit: u64::from(rounds) + 100_000,
            max_fee_per_gas: 100_000_000_000,
            max_priority_fee_per_gas: tip,
            to: TxKind::Call(BLAKE2F),
            input: [&rounds.to_be_bytes()[..], &[0; 209]].concat().into(),
            ..TxEip1559::default()
        });
        let call = Arc::new(account.sign_transaction(call).unwrap());
        hashes.push(*call.hash());
        pool.insert(call, 0).unwrap();
    }
    let limit = TimeLimit::new(&|| false).lasting(0);
    let built = chain.build_block_within(&pool, chain.next_timestamp(NOW_MS), Some(limit));
    let built = built.unwrap();
    let mined = built.block.transactions.iter().map(|call| *call.hash());
    assert_eq!(mined.collect::<Vec<_>>(), hashes[..1]);
    let (refused, reasons): (Vec<_>, Vec<_>) = built.exceeding.into_iter().unzip();
    assert_eq!(refused, hashes[1..]);
    assert!(reasons.iter().all(|reason| reason.contains("30000000 fit")));
}
