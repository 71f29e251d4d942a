#![allow(clippy::unwrap_used)]

use super::*;
use crate::{
    archive::{MemoryStore, Store, Table},
    command::Cheat,
    spec::Hardfork,
    testing,
};
use alloy::primitives::{Address, B256, Bytes, TxKind};

struct Saved(Vec<u8>);

impl crate::archive::Checkpoint for Saved {
    fn encode(&self) -> Vec<u8> {
        self.0.clone()
    }
}

/// Returns a chain of three blocks with transfers, and a cheat after the second.
fn lived() -> (Chain, Arc<MemoryStore>, Archive) {
    let spec = testing::spec(Hardfork::Prague);
    let store = Arc::new(MemoryStore::default());
    let archive = Archive::new(store.clone());
    let (mut chain, changes) = Chain::genesis(spec.clone());
    let checkpoint = || Arc::new(Saved(Vec::new()));
    archive
        .append(&changes, chain.state(), checkpoint())
        .unwrap();
    for number in 0..3 {
        let to = TxKind::Call(Address::repeat_byte(9));
        let account = &spec.accounts[0];
        let transaction = testing::transaction(account, number, to, 1 + number, Bytes::new());
        let (entry, digest, _) = testing::block(&chain, &[transaction]);
        let applied = chain
            .apply(&entry, digest, praline_types::LogPosition::default())
            .unwrap();
        chain = applied.chain;
        archive
            .append(&applied.changes, chain.state(), checkpoint())
            .unwrap();
        if number == 1 {
            let cheat = Cheat::SetBalance {
                address: Address::repeat_byte(7),
                balance: U256::from(5),
            };
            let applied = testing::cheat(&chain, cheat);
            chain = applied.chain;
            archive
                .append(&applied.changes, chain.state(), checkpoint())
                .unwrap();
        }
    }
    archive.flush().unwrap();
    (chain, store, archive)
}

fn audit(chain: &Chain, archive: &Archive) -> Result<u64, AuditError> {
    let mut parent: Option<Arc<BlockRecord>> = None;
    for number in 0..=chain.head().header.number {
        parent = Some(audit_block(archive, chain, number, parent.as_deref())?);
    }
    let mut states = 0;
    audit_states(chain, archive, |_| states += 1)?;
    Ok(states)
}

#[test]
fn a_chain_that_was_not_touched_is_whole() {
    let (chain, _, archive) = lived();
    assert_eq!(audit(&chain, &archive).unwrap(), 4);
}

/// Overwrites a stored block, as a disk error would.
fn store(store: &MemoryStore, block: &BlockRecord) {
    let mut batch = crate::archive::Batch::default();
    let key = block.header.number.to_be_bytes();
    batch.put(Table::Blocks, &key, block.encode());
    store.write(&batch).unwrap();
}

type Damage = fn(&mut BlockRecord);

#[test]
fn the_first_wrong_field_is_named() {
    let damages: [(&str, Damage); 7] = [
        ("hash", |block| block.hash = B256::repeat_byte(1)),
        ("hash", |block| block.header.timestamp += 1),
        ("parentHash", |block| {
            block.header.parent_hash = B256::repeat_byte(1);
            block.hash = block.header.hash_slow();
        }),
        ("transactionsRoot", |block| block.transactions.clear()),
        ("receipts", |block| block.receipts.clear()),
        ("receipts.gasUsed", |block| block.receipts[0].gas_used += 1),
        ("stateRoot", |block| {
            block.header.state_root = B256::repeat_byte(1);
            block.hash = block.header.hash_slow();
        }),
    ];
    for (field, change) in damages {
        let (chain, memory, _) = lived();
        // Use an archive without cached blocks.
        let archive = Archive::new(memory.clone());
        // Change the head, so that no child's parent hash shows the error first.
        let mut block = (*archive.block_by_number(3).unwrap().unwrap()).clone();
        change(&mut block);
        store(&memory, &block);
        let mut batch = crate::archive::Batch::default();
        batch.put(
            Table::BlockNumbers,
            &block.hash[..],
            3_u64.to_be_bytes().to_vec(),
        );
        memory.write(&batch).unwrap();
        let archive = Archive::new(memory);
        let error = audit(&chain, &archive).unwrap_err();
        let AuditError::Field {
            number,
            field: found,
            ..
        } = &error
        else {
            panic!("{error}");
        };
        assert_eq!((*number, *found), (3, field), "{error}");
    }
}

#[test]
fn a_changed_history_of_the_state_is_found_at_its_block() {
    let (chain, memory, _) = lived();
    let mut key = None;
    memory
        .scan(
            Table::AccountHistory,
            (std::ops::Bound::Unbounded, std::ops::Bound::Unbounded),
            crate::archive::Order::Ascending,
            &mut |found, value| {
                // Version 2 is the one of block 2.
                if found.ends_with(&2_u64.to_be_bytes()) && value.len() > 8 && key.is_none() {
                    key = Some((found.to_vec(), value.to_vec()));
                }
                std::ops::ControlFlow::Continue(())
            },
        )
        .unwrap();
    let (key, mut value) = key.unwrap();
    // The last byte of the fixed part belongs to nonce, balance or code hash.
    value[8] ^= 1;
    let mut batch = crate::archive::Batch::default();
    batch.put(Table::AccountHistory, &key, value);
    memory.write(&batch).unwrap();
    let error = audit(&chain, &Archive::new(memory)).unwrap_err();
    assert!(
        error
            .to_string()
            .starts_with("block 1 is wrong: `stateRoot`"),
        "{error}"
    );
}
