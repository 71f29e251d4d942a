//! Checks the order of evictions and the limits of the cache.

use super::*;
use alloy::consensus::Header;

fn block(number: u64, data: usize) -> Arc<BlockRecord> {
    let header = Header {
        number,
        ..Default::default()
    };
    let log = alloy::primitives::Log::new_unchecked(
        alloy::primitives::Address::ZERO,
        vec![],
        vec![0; data].into(),
    );
    let receipt = alloy::consensus::Receipt {
        logs: vec![log],
        ..Default::default()
    };
    Arc::new(BlockRecord {
        hash: header.hash_slow(),
        header,
        transactions: vec![],
        ommers: vec![],
        withdrawals: None,
        receipts: vec![crate::block::ReceiptRecord {
            receipt: alloy::consensus::ReceiptEnvelope::Legacy(receipt.into()),
            gas_used: 0,
            contract_address: None,
            first_log_index: 0,
            l2: None,
        }],
        version: number,
        from_dump: false,
        range: None,
        access_list: None,
    })
}

#[test]
fn the_least_recently_used_block_is_evicted_first() {
    let mut cache = BlockCache::default();
    for number in 0..MAX_BLOCKS as u64 {
        cache.insert(block(number, 0));
    }
    assert!(cache.get(0).is_some());
    cache.insert(block(5000, 0));
    assert!(cache.get(0).is_some());
    assert!(cache.get(1).is_none());
    assert_eq!(cache.number(&block(1, 0).hash), None);
    assert_eq!(cache.number(&block(5000, 0).hash), Some(5000));
    assert_eq!(cache.blocks.len(), MAX_BLOCKS);
}

#[test]
fn memory_is_bounded_and_reverted_blocks_leave() {
    let mut cache = BlockCache::default();
    for number in 0..100 {
        cache.insert(block(number, 1 << 20));
    }
    assert!(cache.bytes <= MAX_BYTES && !cache.blocks.is_empty());
    cache.remove_above(90);
    assert!(cache.get(91).is_none());
    assert!(cache.get(90).is_some());
    assert_eq!(cache.blocks.len(), cache.uses.len());
    assert_eq!(cache.blocks.len(), cache.numbers.len());
    cache.clear();
    assert_eq!(cache.bytes, 0);
}

#[test]
fn a_borrowed_cache_ends_when_blocks_may_have_been_replaced() {
    let replacements: [fn(&mut BlockCache); 2] = [BlockCache::clear, |cache| cache.remove_above(0)];
    for replace in replacements {
        let cache = Arc::new(Mutex::new(BlockCache::default()));
        cache.lock().insert(block(1, 0));
        let borrowed = BorrowedCache::of(&cache);
        assert!(borrowed.get(1).is_some());

        replace(&mut cache.lock());
        cache.lock().insert(block(1, 5));
        assert!(borrowed.get(1).is_none());
    }
}
