//! The rules that chains have from version 0.3.0 on, beside the same chains without them.

use super::*;
use crate::{
    block::BlockRecord,
    command::{Body, Cheat},
    dump::FactsFile,
    facts::Facts,
    spec::ForkSchedule,
    testing::{TestNode, assert_same, legacy_transaction, spec, transaction},
};
use alloy::primitives::{TxKind, bytes};

const CONTRACT: Address = Address::repeat_byte(0xaa);
const GWEI: u64 = 1_000_000_000;

/// Forks a network whose accounts are empty. `slots` are its only values that are not zero.
fn fork_with(mut base: ForkBase, slots: &[(Address, U256, U256)]) -> TestNode {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let mut keys = node.chain.first_facts();
    keys.extend(base.family().first_facts());
    keys.push(FactKey::Account(CONTRACT));
    keys.extend(
        [0x08, 0x0c, 0x0e, 0x0f].map(|last| FactKey::Account(Address::with_last_byte(last))),
    );
    let mut facts = Facts {
        block: base.hash,
        ..Facts::default()
    };
    for key in keys {
        match key {
            FactKey::Account(address) => {
                let exists = slots.iter().any(|slot| slot.0 == address);
                let info = crate::state::AccountInfo {
                    nonce: 1,
                    ..Default::default()
                };
                facts.accounts.push((address, exists.then_some(info)));
            }
            FactKey::Slot(address, slot) => {
                let given = slots
                    .iter()
                    .find(|given| (given.0, given.1) == (address, slot));
                facts
                    .slots
                    .push((address, slot, given.map_or(U256::ZERO, |given| given.2)));
            }
            FactKey::BlockHash(_) => unreachable!(),
        }
    }
    base.add_first_facts(facts);
    node.apply(Body::Fork(Arc::new(base)));
    node
}

/// Returns the base of a fork that takes the tests' transactions.
fn base(chain_id: u64, fields: &[&Value]) -> ForkBase {
    let choices = ForkChoices {
        chain_id: Some(31_337),
        ..ForkChoices::default()
    };
    base_of(chain_id, &upstream_block(fields), &Value::Null, &choices)
}

fn op_mainnet() -> ForkBase {
    base(10, &[&prague(), &jovian()])
}

/// `flags` is the last number in `mixHash`.
fn arbitrum_one(flags: u64) -> ForkBase {
    let mix_hash = B256::from(U256::from_limbs([flags, 61, 7_000, 1]));
    base(
        42_161,
        &[
            &json!({"mixHash": mix_hash, "gasLimit": "0x4000000000000", "baseFeePerGas": "0x2faf080"}),
        ],
    )
}

/// Returns the same fork as version 0.2.0 stores it.
fn without_details(base: ForkBase) -> ForkBase {
    ForkBase {
        shown: base.block_json(),
        ..base
    }
}

fn mine(node: &mut TestNode, transactions: &[Arc<SignedTransaction>]) -> Arc<BlockRecord> {
    let hash = node.mine(transactions);
    let restarted = node.restarted();
    assert_same(&node.chain, &restarted.chain);
    assert_eq!(node.chain.spec(), restarted.chain.spec());
    restarted.view().block(hash.into()).unwrap().unwrap()
}

fn balance(node: &TestNode, address: Address) -> U256 {
    let account = node.chain.state().account(address).unwrap();
    account.unwrap_or_default().balance
}

/// Sends a transaction to code that leaves one word on the stack. Returns the word, or `None` if the code fails.
fn run(node: &mut TestNode, code: &[u8]) -> Option<U256> {
    // MSTORE, LOG0.
    let code = [code, &hex!("5f52" "60205fa0")].concat().into();
    node.cheat(Cheat::SetCode {
        address: CONTRACT,
        code,
    });
    let sender = node.chain.spec().accounts[0].clone();
    let nonce = node.chain.nonce(sender.address).unwrap();
    let block = mine(
        node,
        &[transaction(
            &sender,
            nonce,
            CONTRACT.into(),
            0,
            Bytes::new(),
        )],
    );
    let log = block.receipts[0].receipt.logs().first();
    log.map(|log| U256::from_be_slice(&log.data.data))
}

/// Returns whether a precompile refuses an input for its length. Any other input runs out of gas at once.
fn is_too_long(base: &ForkBase, precompile: u8, bytes: usize) -> bool {
    use alloy_evm::{Evm as _, EvmEnv, eth::EthEvmBuilder};
    use revm::{
        context::{
            CfgEnv, TxEnv,
            result::{ExecutionResult, HaltReason},
        },
        database::EmptyDB,
        primitives::hardfork::SpecId,
    };
    let l2 = base.rules(&spec(Hardfork::LATEST)).forks.l2();
    let environment = EvmEnv::new(
        CfgEnv::new_with_spec(SpecId::PRAGUE),
        revm::context::BlockEnv::default(),
    );
    let mut evm = l2.prepare(EthEvmBuilder::new(EmptyDB::default(), environment).build());
    let call = TxEnv {
        kind: TxKind::Call(Address::with_last_byte(precompile)),
        data: vec![0; bytes].into(),
        gas_limit: 30_000 + 10 * bytes as u64,
        ..TxEnv::default()
    };
    let ExecutionResult::Halt { reason, .. } = evm.transact_raw(call).unwrap().result else {
        panic!("precompile {precompile} had enough gas")
    };
    !matches!(reason, HaltReason::OutOfGas(_))
}

/// The numbers of pairs are those in the specification of each upgrade.
#[test]
fn precompiles_have_the_input_limits_of_their_upgrade() {
    let (isthmus, jovian) = (json!({}), jovian());
    for (name, chain_id, time, extra_data, pairs) in [
        (
            "Isthmus",
            10,
            1_750_000_000_u64,
            &isthmus,
            [586, 3_211, 1_696, 612],
        ),
        ("Jovian", 10, 1_783_526_400, &jovian, [427, 1_806, 968, 408]),
        ("Karst", 10, 1_799_683_200, &jovian, [300, 1_806, 968, 408]),
        ("Lagoon", 10, 1_799_683_201, &jovian, [300, 817, 454, 340]),
        (
            "Lagoon on Sepolia",
            11_155_420,
            1_796_918_401,
            &jovian,
            [300, 817, 454, 340],
        ),
        (
            "Zora",
            7_777_777,
            1_800_000_000,
            &jovian,
            [300, 1_806, 968, 408],
        ),
        (
            "Base",
            8_453,
            1_800_000_000,
            &jovian,
            [427, 1_806, 968, 408],
        ),
    ] {
        let base = base(
            chain_id,
            &[
                &prague(),
                extra_data,
                &json!({"timestamp": format!("{time:#x}")}),
            ],
        );
        let precompiles = [(0x08, 192), (0x0c, 160), (0x0e, 288), (0x0f, 384)];
        for ((address, pair_bytes), most) in precompiles.into_iter().zip(pairs) {
            let refused =
                [most, most + 1].map(|pairs| is_too_long(&base, address, pairs * pair_bytes));
            assert_eq!(refused, [false, true], "{name}, precompile {address}");
        }
        assert!(
            !is_too_long(&without_details(base), 0x08, 1_000 * 192),
            "{name}"
        );
    }
}

#[test]
fn tips_reach_the_sequencer_s_vault_and_receipts_have_the_da_footprint() {
    let slots = [(optimism::L1_BLOCK, U256::from(8), U256::from(400) << 96)];
    for (base, coinbase, footprint) in [
        (op_mainnet(), SEQUENCER_FEE_VAULT, [400, 40_000]),
        (without_details(op_mainnet()), Address::ZERO, [0, 0]),
    ] {
        let mut node = fork_with(base, &slots);
        let sender = node.chain.spec().accounts[0].clone();
        let block = mine(
            &mut node,
            &[transaction(&sender, 0, CONTRACT.into(), 0, Bytes::new())],
        );
        assert_eq!(block.header.beneficiary, coinbase);
        assert_eq!(balance(&node, coinbase), U256::from(21_000 * GWEI));
        let Some(L2Receipt::Optimism(fee)) = block.receipts[0].l2.as_deref() else {
            panic!("{block:?}")
        };
        // A transaction counts with at least 100 bytes.
        assert_eq!(
            <[U256; 2]>::from(fee.da_footprint()),
            footprint.map(U256::from)
        );
        assert_eq!(
            node.chain.spec().forks.l2().has_da_footprint(),
            footprint[0] > 0
        );
    }
    let mut named = Arc::unwrap_or_clone(spec(Hardfork::LATEST));
    named.genesis.coinbase = CONTRACT;
    assert_eq!(op_mainnet().rules(&named).genesis.coinbase, CONTRACT);
}

#[test]
fn a_system_deposit_fails_and_still_mints() {
    for (base, succeeds, gas) in [
        (op_mainnet(), false, 90_000),
        (without_details(op_mainnet()), true, 21_000),
    ] {
        let mut node = fork_with(base, &[]);
        let deposit = Deposit {
            from: CONTRACT,
            to: CONTRACT.into(),
            mint: 100,
            gas_limit: 90_000,
            is_system_transaction: true,
            ..Deposit::default()
        };
        let block = mine(
            &mut node,
            &[Arc::new(SignedTransaction::of_deposit(&deposit, 0))],
        );
        assert_eq!(
            (
                block.receipts[0].receipt.status(),
                block.receipts[0].gas_used
            ),
            (succeeds, gas)
        );
        assert_eq!(
            (
                balance(&node, CONTRACT),
                node.chain.nonce(CONTRACT).unwrap()
            ),
            (U256::from(100), 1)
        );
    }
}

#[test]
fn contracts_on_arbitrum_see_what_nitro_shows() {
    let mut new = fork_with(arbitrum_one(0), &[]);
    let mut old = fork_with(without_details(arbitrum_one(0)), &[]);
    for (name, code, on_new, on_old) in [
        ("BLOBBASEFEE", bytes!("4a"), None, Some(1)),
        ("GASPRICE - BASEFEE", bytes!("483a03"), Some(0), Some(GWEI)),
        ("NUMBER", bytes!("43"), Some(7_003), Some(7_003)),
        // The gas of PUSH1, EXTCODESIZE, POP and GAS.
        (
            "an access of ArbSys",
            bytes!("5a60643b505a9003"),
            Some(107),
            Some(2_607),
        ),
        // The result of the call, times whether it succeeded.
        (
            "arbOSVersion",
            bytes!("63051038f25f52" "60205f6004601c60645afa" "5f5102"),
            Some(116),
            Some(0),
        ),
    ] {
        let words = [&mut new, &mut old].map(|node| run(node, &code));
        assert_eq!(
            words,
            [on_new, on_old].map(|word| word.map(U256::from)),
            "{name}"
        );
    }
}

#[test]
fn arbitrum_charges_tips_only_if_its_header_says_so() {
    for (flags, collects) in [(0, false), (1 << 48, true)] {
        let mut node = fork_with(arbitrum_one(flags), &[]);
        assert!(
            matches!(node.chain.spec().forks.family, Family::Arbitrum(rules) if rules.version == 61)
        );
        let sender = node.chain.spec().accounts[0].clone();
        for sent in [
            transaction(&sender, 0, CONTRACT.into(), 0, Bytes::new()),
            legacy_transaction(&sender, 1, CONTRACT.into(), 0, Bytes::new()),
        ] {
            let before = balance(&node, sender.address);
            let base_fee = mine(&mut node, std::slice::from_ref(&sent))
                .header
                .base_fee_per_gas;
            let price = node
                .chain
                .spec()
                .forks
                .l2()
                .gas_price(&sent.envelope, base_fee);
            assert_eq!(price > base_fee.unwrap().into(), collects);
            assert_eq!(
                before - balance(&node, sender.address),
                U256::from(21_000 * price)
            );
        }
    }
}

#[test]
fn arbitrum_s_base_fee_stops_at_the_floor() {
    let floor = (
        arbitrum::ARB_OS_STATE,
        arbitrum::MIN_BASE_FEE_SLOT,
        U256::from(30_000_000),
    );
    let settled = |node: &mut TestNode| {
        for _ in 0..8 {
            node.mine(&[]);
        }
        node.chain.next_base_fee()
    };
    assert_eq!(
        settled(&mut fork_with(arbitrum_one(0), &[floor])),
        30_000_000
    );
    assert!(settled(&mut fork_with(without_details(arbitrum_one(0)), &[floor])) < 20_000_000);
    let mut node = fork_with(arbitrum_one(0), &[]);
    assert_eq!(settled(&mut node), 20_000_000);
    node.cheat(Cheat::SetNextBlockBaseFee { base_fee: 0 });
    assert_eq!(settled(&mut node), 0);
}

#[test]
fn only_the_user_s_own_huge_gas_limit_is_usable() {
    let mut node = fork_with(arbitrum_one(0), &[]);
    assert_eq!(node.chain.usable_gas_limit(1 << 50), 30_000_000);
    node.cheat(Cheat::SetBlockGasLimit { gas_limit: 1 << 40 });
    for limit in [1 << 50, 1 << 40] {
        assert_eq!(node.chain.usable_gas_limit(limit), 1 << 40);
    }
    assert_eq!(
        fork_with(op_mainnet(), &[])
            .chain
            .usable_gas_limit(60_000_000),
        60_000_000
    );
}

#[test]
fn version_0_2_can_read_only_the_forks_without_details() {
    for (base, variant, format) in [
        (op_mainnet(), 3_u8, 3),
        (without_details(op_mainnet()), 2, 2),
    ] {
        assert_eq!(
            base.block_json(),
            upstream_block(&[&prague(), &jovian()]).to_string()
        );
        let header = Bytes::from(alloy_rlp::encode(&base.header));
        let ids = (
            header,
            base.hash,
            base.chain_id,
            base.hardfork,
            base.gas_limit,
        );
        let start = postcard::to_vec(&(ids, &base.facts, &base.shown, false, variant)).unwrap();
        assert!(postcard::to_vec(&base).unwrap().starts_with(&start));
        let record = crate::ForkRecord {
            base,
            added: Vec::new(),
        };
        assert_eq!(json!(FactsFile::from(&record))["format"], format);
    }
}

#[test]
fn a_dev_chain_keeps_its_digest_and_version_0_2_cannot_read_one_with_details() {
    let family = Family::from(FamilyName::Arbitrum);
    let plain = ForkSchedule::at_genesis(Hardfork::LATEST);
    let (mut old, mut new) = (plain.clone(), plain.clone());
    old.family = family;
    new.set_family(family);
    let bytes = postcard::serialize_with_flavor(&family, postcard::to_vec(&plain).unwrap());
    assert_eq!(postcard::to_vec(&old), bytes);
    assert_eq!(json!(old)["family"], json!(family));
    assert!(serde_json::from_value::<Family>(json!(new)["family"].clone()).is_err());
    assert_eq!(new.without_draft(), old);
    for schedule in [plain, old, new] {
        assert_eq!(
            serde_json::from_value::<ForkSchedule>(json!(schedule)).unwrap(),
            schedule
        );
    }
}
