#![allow(clippy::unwrap_used)]

use super::*;
use crate::{
    command::{Body, Cheat, Envelope, Extension},
    spec::ChainSpec,
    testing::{self, TestNode, entry, transaction},
};
use alloy::primitives::{B256, TxKind, bytes, hex};
use praline_types::LogPosition;

/// A chain without a base fee, on which a transaction that burns its gas fills a block.
fn free_chain() -> ChainSpec {
    let mut spec = Arc::unwrap_or_clone(testing::spec(Hardfork::LATEST));
    (spec.genesis.base_fee, spec.genesis.gas_limit) = (0, 1_000_000);
    spec
}

fn envelope(chain: &Chain, rules: BlockRules) -> Envelope {
    Envelope {
        entry: entry(chain, Body::Admit(Vec::new())).0,
        extension: Some(Extension::SetBlockRules(rules)),
    }
}

fn adopt(node: &mut TestNode, imported: &[Arc<ImportedBlock>]) {
    let envelope = envelope(&node.chain, node.chain.wanted_block_rules(imported));
    let at = LogPosition::default();
    let applied = (node.chain).apply_envelope(&envelope, B256::ZERO, at, &*node.archive);
    node.chain = applied.unwrap().chain;
}

/// Mines a full block, and returns it as another chain imports it.
fn fill_block(node: &mut TestNode) -> Arc<ImportedBlock> {
    let account = &node.chain.spec().accounts[0];
    let nonce = node.chain.nonce(account.address).unwrap();
    let burning = transaction(account, nonce, TxKind::Create, 0, bytes!("fe"));
    node.mine(std::slice::from_ref(&burning));
    Arc::new(ImportedBlock {
        header: node.chain.head().header.clone(),
        transactions: vec![burning],
        ommers: Vec::new(),
        withdrawals: Some(Vec::new().into()),
    })
}

#[test]
fn a_base_fee_of_zero_stays_only_after_the_log_says_so() {
    let mut node = TestNode::new(Arc::new(free_chain()));
    fill_block(&mut node);
    assert_eq!(node.chain.next_base_fee(), 1);
    adopt(&mut node, &[]);
    fill_block(&mut node);
    for node in [&mut node.copied(), &mut node.restarted(), &mut node] {
        assert_eq!(node.chain.next_base_fee(), 0);
        node.cheat(Cheat::SetNextBlockBaseFee { base_fee: 800 });
        fill_block(node);
        assert_eq!(node.chain.next_base_fee(), 900);
    }
}

#[test]
fn an_ordinary_chain_needs_no_rule() {
    for fork in [Hardfork::Berlin, Hardfork::LATEST] {
        let chain = TestNode::new(testing::spec(fork)).chain;
        assert_eq!(chain.wanted_block_rules(&[]), BlockRules::default());
    }
}

#[test]
fn a_dev_chain_imports_free_blocks_of_one_second_and_a_chain_of_geth_does_not() {
    for is_dev in [true, false] {
        let mut spec = free_chain();
        spec.forks = crate::spec::ForkSchedule::at_genesis(Hardfork::Shanghai);
        spec.genesis.system_contracts = is_dev;
        let mut into = TestNode::new(Arc::new(spec.clone()));
        spec.local.shares_seconds = Some(true);
        let mut from = TestNode::new(Arc::new(spec));
        adopt(&mut from, &[]);
        let blocks = vec![fill_block(&mut from), fill_block(&mut from)];
        assert_eq!(blocks[0].header.timestamp, blocks[1].header.timestamp);
        adopt(&mut into, &blocks);
        into.apply(Body::Import(blocks[..1].to_vec()));
        let second = into.chain.import_new_block(&blocks[1], None);
        let second = second.map(|built| built.block.hash);
        let wanted = if is_dev {
            Ok(from.chain.head().hash)
        } else {
            Err("timestamp".to_owned())
        };
        assert_eq!(second.map_err(|bad| bad.field), wanted);
    }
}

#[test]
fn the_rules_keep_their_bytes() {
    let rules = BlockRules {
        shares_seconds: true,
        keeps_zero_base_fee: false,
        imports_shared_seconds: true,
    };
    let bytes = postcard::to_vec(&Extension::SetBlockRules(rules)).unwrap();
    assert_eq!(hex::encode(bytes), "03010001");
    assert_eq!(
        serde_json::to_string(&rules).unwrap(),
        r#"{"sharesSeconds":true,"keepsZeroBaseFee":false,"importsSharedSeconds":true}"#
    );
}
