//! Tests the start of a fork: dev accounts, the part of an upstream block, roots and proofs.

use super::*;
use crate::{accounts::DevAccount, import::ImportedBlock};
use alloy::{eips::eip4895::Withdrawals, primitives::b256};
use alloy_trie::{Nibbles, TrieAccount, proof::verify_proof};

/// The key of the first account of anvil's and Hardhat's mnemonic.
const PUBLIC_KEY: B256 = b256!("ac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80");

fn with_first_key(key: B256) -> Arc<ChainSpec> {
    let accounts = vec![DevAccount::from_key(key).unwrap()];
    let balance = U256::from(10_u64).pow(U256::from(21));
    Arc::new(ChainSpec::dev(
        Hardfork::LATEST,
        NOW_MS / 1000 - 1000,
        accounts,
        balance,
    ))
}

#[test]
fn dev_accounts_can_be_used_although_sweepers_have_them() {
    let sweeper: Bytes = [&[0xef, 0x01, 0x00][..], &[0x55; 20]].concat().into();
    for (key, keeps_delegations, is_left) in [
        (PUBLIC_KEY, false, false),
        (PUBLIC_KEY, true, true),
        // The key is not public, so the delegation is its owner's.
        (B256::repeat_byte(9), false, true),
    ] {
        let spec = with_first_key(key);
        let address = spec.accounts[0].address;
        let mut upstream = TestNode::new(Arc::clone(&spec));
        upstream.cheat(Cheat::SetCode {
            address,
            code: sweeper.clone(),
        });
        upstream.cheat(Cheat::SetBalance {
            address,
            balance: U256::from(1),
        });
        upstream.cheat(Cheat::SetNonce { address, nonce: 7 });
        upstream.mine(&[]);
        let mut node = TestNode::new(spec);
        let base = ForkBase {
            keeps_delegations,
            ..base(&upstream.chain)
        };
        fork_from(&mut node, &upstream.chain, base);
        let account = node.chain.state().account(address).unwrap().unwrap();
        assert_eq!(account.nonce, 7);
        assert_eq!(account.balance, U256::from(10_u64).pow(U256::from(21)));
        assert_eq!(account.code_hash != KECCAK256_EMPTY, is_left);
        let found = node.chain.fork().unwrap().dev_accounts();
        assert_eq!(found.undelegated.is_empty(), is_left);
        assert!(found.contracts.is_empty());
    }
}

/// So a fork begins after two rounds of requests: one for the block, and one for these facts.
#[test]
fn the_first_facts_are_enough_for_an_empty_block() {
    let upstream = upstream().chain;
    let node = TestNode::new(spec(Hardfork::LATEST));
    let base = ForkBase {
        facts: Arc::new(facts(&upstream, &node.chain.first_facts())),
        ..base(&upstream)
    };
    assert_eq!(node.chain.missing_of(&Arc::new(base)), []);
}

#[test]
fn a_fork_has_the_rules_of_its_block() {
    const MAINNET: u64 = 1;
    let at = |chain_id, number, timestamp| {
        let header = Header {
            number,
            timestamp,
            difficulty: U256::ONE,
            ..Header::default()
        };
        let json = &serde_json::Value::Null;
        let block = crate::fork::network::UpstreamBlock {
            chain_id,
            header: &header,
            json,
        };
        block.hardfork(block.family(None), json).0
    };
    for (number, timestamp, wanted) in [
        (0, 1_438_269_973, Hardfork::Frontier),
        (12_964_999, 1_628_166_812, Hardfork::Berlin),
        (12_965_000, 1_628_166_822, Hardfork::London),
        (15_537_393, 1_663_224_162, Hardfork::GrayGlacier),
        (15_537_394, 1_663_224_179, Hardfork::Paris),
        (17_034_870, 1_681_338_455, Hardfork::Shanghai),
        (19_426_587, 1_710_338_135, Hardfork::Cancun),
        (22_431_084, 1_746_612_311, Hardfork::Prague),
    ] {
        assert_eq!(at(MAINNET, number, timestamp), wanted, "block {number}");
    }
    // Sepolia had Prague first.
    assert_eq!(at(11_155_111, 7_836_331, 1_741_159_776), Hardfork::Prague);
    // Nothing says that another network is old.
    assert_eq!(at(777, 22_431_084, 1_746_612_311), Hardfork::LATEST);
}

#[test]
fn a_fork_continues_with_a_part_of_an_upstream_block() {
    let mut upstream = upstream();
    upstream.mine(&[]);
    let origin = upstream.chain.clone();
    let account = origin.spec().accounts[0].clone();
    upstream.cheat(Cheat::SetCoinbase {
        address: Address::repeat_byte(0xcb),
    });
    upstream.cheat(Cheat::SetNextPrevRandao {
        value: B256::repeat_byte(0xda),
    });
    upstream.cheat(Cheat::SetNextBlockBaseFee { base_fee: 77 });
    let write = |nonce: u64| {
        let words = [U256::from(nonce), U256::from(5)].map(|word| word.to_be_bytes::<32>());
        transaction(
            &account,
            nonce,
            TxKind::Call(CONTRACT),
            0,
            words.concat().into(),
        )
    };
    let sent = [write(0), write(1), write(2)];
    upstream.mine(&sent);
    let number = upstream.chain.head().header.number;
    let block = upstream.archive.block_by_number(number).unwrap().unwrap();
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let base = ForkBase {
        replay: Some(Arc::new(ImportedBlock {
            header: block.header.clone(),
            transactions: sent[..2].to_vec(),
            ommers: Vec::new(),
            withdrawals: Some(Withdrawals::default()),
        })),
        ..base(&origin)
    };
    fork_from(&mut node, &origin, base);
    assert!(node.chain.lacks_replay());
    loop {
        match node.chain.replay_block(None) {
            Ok(_) => break,
            Err(crate::evm::execute::ExecutionError::MissingFacts(keys)) => {
                add_facts(&mut node, &origin, &keys);
            }
            Err(error) => panic!("{error}"),
        }
    }
    node.apply(Body::Replay);
    assert!(!node.chain.lacks_replay());
    let own = node.archive.block_by_number(number).unwrap().unwrap();
    assert_eq!(own.receipts, block.receipts[..2]);
    let shown = |header: &Header| {
        (
            (header.timestamp, header.beneficiary, header.mix_hash),
            (header.base_fee_per_gas, header.parent_hash),
        )
    };
    assert_eq!(shown(&own.header), shown(&block.header));
    // The next block is an ordinary one.
    mine(&mut node, &origin, &sent[2..]);
    assert_eq!(node.chain.head().header.beneficiary, Address::ZERO);
    assert_same(&node.chain, &node.restarted().chain);
}

#[test]
fn the_root_of_a_local_block_proves_known_state() {
    let mut upstream = upstream();
    let account = upstream.chain.spec().accounts[0].clone();
    let write = |nonce: u64, slot: u64| {
        let words = [U256::from(slot), U256::from(5)].map(|word| word.to_be_bytes::<32>());
        transaction(
            &account,
            nonce,
            TxKind::Call(CONTRACT),
            0,
            words.concat().into(),
        )
    };
    upstream.mine(&[write(0, 1)]);
    let origin = upstream.chain.clone();
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    fork(&mut node, &origin);
    mine(&mut node, &origin, &[write(1, 2)]);
    add_facts(
        &mut node,
        &origin,
        &[FactKey::Slot(CONTRACT, U256::from(1))],
    );
    mine(&mut node, &origin, &[]);
    let state = node.chain.state();
    let root = node.chain.head().header.state_root;
    let slots = [1, 2, 3].map(U256::from);
    for slot in &slots[..2] {
        assert!(state.covers(&FactKey::Slot(CONTRACT, *slot)));
    }
    let proof = state.proof(CONTRACT, &slots);
    let info = proof.account.unwrap();
    let leaf = alloy_rlp::encode(TrieAccount {
        nonce: info.nonce,
        balance: info.balance,
        storage_root: proof.storage_root,
        code_hash: info.code_hash,
    });
    let path = Nibbles::unpack(keccak256(CONTRACT));
    verify_proof(root, path, Some(leaf), &proof.proof).unwrap();
    for (slot, value, nodes) in &proof.storage {
        let path = Nibbles::unpack(keccak256(slot.to_be_bytes::<32>()));
        let leaf = (!value.is_zero()).then(|| alloy_rlp::encode(value));
        verify_proof(proof.storage_root, path, leaf, nodes).unwrap();
    }
    assert_eq!(proof.storage[0].1, U256::from(5));
}
