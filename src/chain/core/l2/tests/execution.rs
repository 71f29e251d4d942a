//! Blocks on the OP Stack and on Arbitrum.

use super::*;
use crate::{
    audit::audit_block,
    block::BlockRecord,
    command::Cheat,
    testing::{TestNode, assert_same, spec, transaction},
};
use alloy::{
    eips::Encodable2718 as _,
    primitives::{TxKind, address, bytes, keccak256},
};

const OTHER: Address = Address::repeat_byte(0xaa);

fn node(family: Family) -> TestNode {
    let mut spec = Arc::unwrap_or_clone(spec(Hardfork::LATEST));
    spec.forks.family = family;
    TestNode::new(Arc::new(spec))
}

fn balance(node: &TestNode, address: Address) -> U256 {
    let account = node.chain.state().account(address).unwrap();
    account.unwrap_or_default().balance
}

/// Mines a block, and returns it as a restarted node has it.
fn mine(node: &mut TestNode, transactions: &[Arc<SignedTransaction>]) -> Arc<BlockRecord> {
    let hash = node.mine(transactions);
    let restarted = node.restarted();
    assert_same(&node.chain, &restarted.chain);
    let block = restarted.view().block(hash.into()).unwrap().unwrap();
    assert_eq!(block.transactions, transactions);
    let number = block.header.number;
    let parent = restarted.view().block((number - 1).into()).unwrap();
    audit_block(
        &restarted.archive,
        &restarted.chain,
        number,
        parent.as_deref(),
    )
    .unwrap();
    block
}

#[test]
fn each_wei_of_a_transaction_reaches_a_vault() {
    let mut node = node(Family::Optimism(OpRules {
        upgrade: OpUpgrade::Jovian,
        ..OpRules::default()
    }));
    let operator = (U256::from(3) << 64) | U256::from(500);
    for (slot, value) in [
        (1, U256::from(1_000_000_000)),
        (3, U256::from(2_000) << 96),
        (8, operator),
    ] {
        let (address, slot) = (optimism::L1_BLOCK, U256::from(slot));
        node.cheat(Cheat::SetNonce { address, nonce: 1 });
        node.cheat(Cheat::SetStorageAt {
            address,
            slot,
            value,
        });
    }
    let sender = node.chain.spec().accounts[0].clone();
    let before = balance(&node, sender.address);
    let sent = transaction(&sender, 0, TxKind::Call(OTHER), 7, Bytes::new());
    let block = mine(&mut node, &[sent]);
    // The minimum size is 100 bytes: 100 * 16 * 1 gwei * 0.002.
    let l1_fee = U256::from(3_200_000_000_u64);
    assert!(
        matches!(block.receipts[0].l2.as_deref(), Some(L2Receipt::Optimism(paid)) if paid.fee == l1_fee)
    );
    let base_fee = U256::from(21_000 * block.header.base_fee_per_gas.unwrap());
    let operator_fee = U256::from(21_000 * 3 * 100 + 500);
    let vault = |last| Address::from_word(B256::from((U256::from(0x42) << 152) + U256::from(last)));
    assert_eq!(
        [0x19, 0x1a, 0x1b].map(|last| balance(&node, vault(last))),
        [base_fee, l1_fee, operator_fee]
    );
    let tip = balance(&node, block.header.beneficiary);
    let paid = before - balance(&node, sender.address);
    assert_eq!(paid, U256::from(7) + base_fee + l1_fee + operator_fee + tip);
    // Ether for gas and value alone is not enough.
    let next = transaction(&sender, 1, TxKind::Call(OTHER), 7, Bytes::new());
    let (address, balance) = (sender.address, next.max_cost());
    node.cheat(Cheat::SetBalance { address, balance });
    let refused = node.chain.for_pool(next, node.chain.pool());
    assert!(matches!(refused, Err(Rejection::InsufficientFunds { .. })));
}

#[test]
fn a_deposit_mints_also_if_it_fails() {
    let mut node = node(FamilyName::Optimism.into());
    let from = Address::repeat_byte(0xd0);
    for (nonce, value, succeeds, gas, left) in
        [(0, 30, true, 21_000, 70), (1, 500, false, 90_000, 170)]
    {
        let deposit = Deposit {
            source_hash: B256::repeat_byte(nonce as u8),
            from,
            to: TxKind::Call(OTHER),
            mint: 100,
            value: U256::from(value),
            gas_limit: 90_000,
            ..Deposit::default()
        };
        let raw = deposit.encoded_2718();
        let sent = Arc::new(SignedTransaction::decode_deposit(&raw).unwrap());
        let sent = node.chain.for_pool(sent, node.chain.pool()).unwrap();
        let block = mine(&mut node, &[sent]);
        let (mined, record) = (&block.transactions[0], &block.receipts[0]);
        assert_eq!(
            (*mined.hash(), mined.encode_2718()),
            (keccak256(&raw), raw.into())
        );
        assert_eq!((record.receipt.status(), record.gas_used), (succeeds, gas));
        assert_eq!(
            (balance(&node, from), node.chain.nonce(from).unwrap()),
            (U256::from(left), nonce + 1)
        );
        assert_eq!(balance(&node, OTHER), U256::from(30));
        let decoded: op_alloy_consensus::OpBlock = alloy_rlp::decode_exact(block.to_rlp()).unwrap();
        let root = alloy::consensus::proofs::calculate_transaction_root(&decoded.body.transactions);
        assert_eq!(root, block.header.transactions_root);
    }
}

#[test]
fn the_base_fee_follows_the_parameters_in_the_header() {
    let next = |fields: Value| {
        let block = upstream_block(&[&prague(), &jovian(), &fields]);
        let base = base_of(8_453, &block, &Value::Null, &ForkChoices::default());
        base.family().next_base_fee(&base.header).unwrap()
    };
    assert_eq!(next(json!({})), 5_000_000, "the floor");
    // Twice the target of 10,000,000 gas adds a hundredth, also where it is data for L1.
    assert_eq!(next(json!({"gasUsed": "0x1312d00"})), 5_050_000);
    assert_eq!(next(json!({"blobGasUsed": "0x1312d00"})), 5_050_000);
}

#[test]
fn contracts_on_arbitrum_see_l1_and_ask_arb_sys() {
    let rules = ArbitrumRules {
        l1_number: 7_000,
        ..ArbitrumRules::default()
    };
    let mut node = node(Family::Arbitrum(rules));
    let (address, code) = Family::Arbitrum(rules).predeploy().unwrap();
    assert_eq!(
        address,
        address!("0000000000000000000000000000000000000064")
    );
    node.cheat(Cheat::SetCode { address, code });
    // Calls ArbSys with its input. Slot 0: NUMBER, 1: whether the call succeeded, 2: its first word.
    let code = bytes!("435f55" "365f5f37" "60205f365f60645afa" "600155" "5f51600255");
    node.cheat(Cheat::SetCode {
        address: OTHER,
        code,
    });
    let sender = node.chain.spec().accounts[0].clone();
    let mut ask = |nonce, input: Bytes| {
        let block = mine(
            &mut node,
            &[transaction(&sender, nonce, TxKind::Call(OTHER), 0, input)],
        );
        assert_eq!(
            block.receipts[0].l2.as_deref(),
            Some(&L2Receipt::Arbitrum(7_001 + nonce))
        );
        let slot = |slot: u64| node.chain.state().storage(OTHER, U256::from(slot)).unwrap();
        assert_eq!(slot(0), U256::from(7_001 + nonce));
        (block.hash, (slot(1) == U256::ONE).then(|| slot(2)))
    };
    let (first, number) = ask(0, bytes!("a3b1b31d"));
    assert_eq!(number, Some(U256::ONE));
    assert_eq!(ask(1, bytes!("d127f54a")).1, Some(U256::from(31_337)));
    let hash_of = |number: u64| {
        [
            &hex!("2b407a82")[..],
            &U256::from(number).to_be_bytes::<32>(),
        ]
        .concat()
    };
    assert_eq!(ask(2, hash_of(1).into()).1, Some(first.into()));
    assert_eq!(ask(3, hash_of(4).into()).1, None, "its own block");
    assert_eq!(ask(4, bytes!("25e16063")).1, None, "withdrawEth");
}
