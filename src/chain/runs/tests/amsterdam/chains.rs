//! Tests the fields of Amsterdam's headers, in blocks that are mined and imported.

use super::*;
use alloy::{
    consensus::Header,
    eips::{
        eip2935::HISTORY_STORAGE_ADDRESS,
        eip4788::BEACON_ROOTS_ADDRESS,
        eip7002::WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS,
        eip7251::CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS,
        eip7928::{
            AccountChanges, BalanceChange, BlockAccessIndex, NonceChange, SlotChanges,
            StorageChange,
        },
        eip8282::BUILDER_DEPOSIT_CONTRACT_ADDRESS,
    },
};
use praline_chain_core::{Chain, block::ImportedBlock, command::Cheat, spec::ForkSchedule};

fn imported(block: &BlockRecord) -> ImportedBlock {
    ImportedBlock {
        header: block.header.clone(),
        transactions: block.transactions.clone(),
        ommers: Vec::new(),
        withdrawals: block.withdrawals.clone(),
    }
}

#[test]
fn eip_7928_lists_each_access_with_the_index_of_its_step() {
    let mut node = running(WRITER);
    let (sender, genesis) = (account(&node, 0), node.chain.head().hash);
    let rich = node.balance_at(0, sender);
    let sent = [0, 1].map(|waiting| send(&node, waiting, TO, 0, &[], 200_000));
    let block = mine(&mut node, &sent);
    let at = BlockAccessIndex::new;
    let written = |address, slot: u64, index, value| AccountChanges {
        storage_changes: vec![SlotChanges::new(
            U256::from(slot),
            vec![StorageChange::new(at(index), value)],
        )],
        ..AccountChanges::new(address)
    };
    let queue = |address| AccountChanges {
        storage_reads: (0..4).map(U256::from).collect(),
        ..AccountChanges::new(address)
    };
    let balance = |index: usize| {
        let gas = block.receipts[index - 1].receipt.cumulative_gas_used();
        BalanceChange::new(
            at(index as u64),
            rich - U256::from(gas * block.header.base_fee_per_gas.unwrap()),
        )
    };
    let time = block.header.timestamp;
    let mut list = vec![
        written(HISTORY_STORAGE_ADDRESS, 0, 0, genesis.into()),
        // The beacon root is zero, and a write that changes nothing counts as a read. So does the second one of
        // `WRITER`, and the miner's tip of zero.
        AccountChanges {
            storage_reads: vec![U256::from(time % 8191 + 8191)],
            ..written(BEACON_ROOTS_ADDRESS, time % 8191, 0, U256::from(time))
        },
        written(CONTRACT, 0, 1, U256::ONE),
        AccountChanges::new(block.header.beneficiary),
        AccountChanges {
            balance_changes: vec![balance(1), balance(2)],
            nonce_changes: vec![NonceChange::new(at(1), 1), NonceChange::new(at(2), 2)],
            ..AccountChanges::new(sender)
        },
        queue(WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS),
        queue(CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS),
        queue(BUILDER_DEPOSIT_CONTRACT_ADDRESS),
        queue(BUILDER_EXIT_CONTRACT_ADDRESS),
    ];
    list.sort_by_key(|account| account.address);
    let rlp = alloy_rlp::encode(list);
    assert_eq!(block.header.block_access_list_hash, Some(keccak256(&rlp)));
    let stored = node
        .restarted()
        .archive
        .block_by_number(1)
        .unwrap()
        .unwrap();
    assert_eq!(stored.access_list, Some(rlp.into()));
}

#[test]
fn eip_7843_counts_slots_of_twelve_seconds() {
    let mut node = running(&hex!("4b5f55"));
    // The genesis block is 1,000 seconds old.
    assert_eq!(
        run(&mut node, TO, 0, &[], 200_000).header.slot_number,
        Some(83)
    );
    assert_eq!(stored(&node), 83);
    assert_eq!(mine(&mut node, &[]).header.slot_number, Some(84));
    let timestamp = node.chain.head().header.timestamp + 120;
    assert_eq!(node.chain.next_header(timestamp).slot_number, Some(94));
    // Mainnet's Fusaka began in slot 13,164,544.
    let mainnet = ChainSpec {
        chain_id: 1,
        ..spec_with(Hardfork::Amsterdam, &[])
    };
    let parent = Header {
        timestamp: 1_764_798_551,
        ..Header::default()
    };
    assert_eq!(
        praline_chain_core::block::next_slot(&mainnet, &parent, parent.timestamp + 12),
        13_164_545
    );
}

#[test]
fn a_running_chain_passes_to_amsterdam_and_its_blocks_are_imported() {
    let mut spec = spec_with(
        Hardfork::Osaka,
        &[
            (
                BUILDER_DEPOSIT_CONTRACT_ADDRESS,
                &alloy::eips::eip8282::BUILDER_DEPOSIT_CONTRACT_CODE,
            ),
            (
                BUILDER_EXIT_CONTRACT_ADDRESS,
                &alloy::eips::eip8282::BUILDER_EXIT_CONTRACT_CODE,
            ),
        ],
    );
    spec.forks
        .activate(Hardfork::Amsterdam, spec.genesis.timestamp + 2_000);
    let mut node = TestNode::new(Arc::new(spec));
    for gas in [21_000, 12_000] {
        let (before, own) = (node.chain.clone(), account(&node, 0));
        let block = run(&mut node, own.into(), 1, &[], gas);
        assert_eq!(
            (paid(&block), block.header.slot_number.is_some()),
            (Some(gas), gas == 12_000)
        );
        assert_eq!(
            before
                .import_new_block(&imported(&block), None)
                .unwrap()
                .block
                .hash,
            block.hash
        );
        let refused = |change: fn(&mut Header)| {
            let mut wrong = imported(&block);
            change(&mut wrong.header);
            before.import_new_block(&wrong, None).unwrap_err().field
        };
        assert_eq!(
            refused(|header| header.block_access_list_hash = Some(B256::ZERO)),
            "blockAccessListHash"
        );
        assert_eq!(
            refused(|header| header.slot_number = header.slot_number.xor(Some(1))),
            "slotNumber"
        );
        node.cheat(Cheat::IncreaseTime { seconds: 1_000 });
        node = node.restarted();
    }
}

#[test]
fn an_imported_list_is_bounded_by_the_gas_limit() {
    // An empty block has 25 accounts and slots, and each needs 2,000 gas of the limit.
    for (gas_limit, is_valid) in [(50_000, true), (49_999, false)] {
        let mut spec = spec_with(Hardfork::Amsterdam, &[]);
        spec.genesis.gas_limit = gas_limit;
        let chain = Chain::genesis(Arc::new(spec)).0;
        let built = praline_chain_core::testing::block(&chain, &[]).2;
        assert_eq!(
            chain
                .import_new_block(&imported(&built.block), None)
                .is_ok(),
            is_valid
        );
    }
}

#[test]
fn data_of_earlier_versions_names_the_draft() {
    let draft = Hardfork::AmsterdamDraft;
    assert_eq!(
        serde_json::from_str::<Hardfork>(r#""Amsterdam""#).unwrap(),
        draft
    );
    assert_eq!(postcard::from_bytes::<Hardfork>(&[23]).unwrap(), draft);
    let today = ForkSchedule::at_genesis(Hardfork::Amsterdam);
    assert_eq!(ForkSchedule::at_genesis(draft).without_draft(), today);
}
