//! Reads blocks, their indexes and their blooms.

use super::{
    Archive,
    encoding::{blob_key, corrupt, decode_block, decode_place, decode_places, decode_u64},
    horizon::Horizon,
    layer::Lookup,
    store::{Order, StoreError, Table},
};
use crate::{
    block::{BlockRecord, EmptyRange, StateVersion},
    history::{self, History},
    state::{State, StateDiff},
    transaction::SignedTransaction,
};
use alloy::primitives::{B256, Bloom};
use std::{
    collections::BTreeSet,
    ops::{Bound, ControlFlow},
    sync::{Arc, atomic::Ordering},
};

/// The size of the blocks that a revert returns at most. It may remove a million of them.
const REMOVED_BYTES_MAX: usize = 64 << 20;

/// Blocks that left the chain, highest first.
pub type RemovedBlocks = Vec<Arc<BlockRecord>>;

impl History for Archive {
    fn block(&self, number: u64) -> Result<Option<Arc<BlockRecord>>, StoreError> {
        match self.block_by_number(number) {
            Err(StoreError::Pruned { .. }) => Ok(None),
            found => found,
        }
    }

    fn nearest_block(&self, number: u64, order: Order) -> Result<Option<u64>, StoreError> {
        let found = self.nearest(number, order)?;
        let horizon = self.horizon();
        match order {
            // A pruned block may still be stored.
            _ if !found.is_some_and(|found| horizon.hides(found)) => Ok(found),
            Order::Ascending => self.nearest(horizon.block, order),
            Order::Descending => self.nearest(horizon.origin, order),
        }
    }

    fn horizon(&self) -> Horizon {
        Archive::horizon(self)
    }

    fn block_hash(&self, number: u64) -> Result<Option<B256>, StoreError> {
        Ok(match self.block(number)? {
            Some(block) => Some(block.hash),
            None => self.horizon().hash(number),
        })
    }

    fn snapshot_block(&self, number: u64) -> Result<Option<Arc<BlockRecord>>, StoreError> {
        self.stored_block(number)
    }

    fn snapshot_state(
        &self,
        head: &State,
        head_version: u64,
        version: u64,
    ) -> Result<State, StoreError> {
        let state = self.rewind_unchecked(head, head_version, version);
        // A branch learns of a deletion before it happens, so this is asked last.
        if self.keeps_snapshot(version) {
            state
        } else {
            Err(StoreError::Stale)
        }
    }

    fn changed(&self, after: u64, until: u64) -> Result<Option<StateDiff>, StoreError> {
        self.changes_since(after, until).map(Some)
    }

    fn keeps_snapshot(&self, version: u64) -> bool {
        let hold = self.hold.as_ref();
        hold.is_none_or(|hold| hold.held.lock().swept.spares(version))
    }

    fn state(&self, head: &State, head_version: u64, version: u64) -> Result<State, StoreError> {
        self.rewind(head, head_version, version)
    }
}

impl Archive {
    /// Returns a block of the chain by its number. A pruned block is [`StoreError::Pruned`].
    pub fn block_by_number(&self, number: u64) -> Result<Option<Arc<BlockRecord>>, StoreError> {
        let block = self.stored_block(number)?;
        // The horizon moves before anything is deleted, so it is read last.
        let horizon = self.horizon();
        horizon.check_blocks(number, number)?;
        Ok(block.map(|block| horizon.served(block)))
    }

    /// Returns a block, also a pruned one that is not deleted.
    pub(super) fn stored_block(&self, number: u64) -> Result<Option<Arc<BlockRecord>>, StoreError> {
        let epoch = {
            let inner = self.read();
            match inner.block(number) {
                Lookup::Found(block) => return Ok(Some(block)),
                Lookup::Absent => return Ok(None),
                Lookup::Below => self.epoch.load(Ordering::Acquire),
            }
        };
        if let Some(block) = self.cache.lock().get(number) {
            return Ok(Some(block));
        }
        let Some(bytes) = self.store.get(Table::Blocks, &number.to_be_bytes())? else {
            return Ok(self.stored_in_range(number)?.map(Arc::new));
        };
        // Only now is it certain that the block is not newer than a pinned copy.
        if let Some(block) = self
            .borrowed_cache
            .as_ref()
            .and_then(|cache| cache.get(number))
        {
            return Ok(Some(block));
        }

        let block = Arc::new(decode_block(&bytes)?);
        let mut cache = self.cache.lock();
        // A block that was reverted or replaced meanwhile must not enter the cache.
        if self.epoch.load(Ordering::Acquire) == epoch && cache.get(number).is_none() {
            cache.insert(Arc::clone(&block));
        }
        Ok(Some(block))
    }

    /// Makes a block of a stored range.
    fn stored_in_range(&self, number: u64) -> Result<Option<BlockRecord>, StoreError> {
        let (key, mut last) = (number.to_be_bytes(), None);
        let from = (Bound::Included(&key[..]), Bound::Unbounded);
        self.store
            .scan(Table::Blocks, from, Order::Ascending, &mut |_, bytes| {
                last = BlockRecord::has_range(bytes).then(|| decode_block(bytes));
                ControlFlow::Break(())
            })?;
        Ok(last.transpose()?.and_then(|last| last.in_range(number)))
    }

    /// Returns the records that are added again if a revert ends the chain at this block, and their log index. They
    /// keep the rest of a range, and in a branch a pruned block that the main chain may delete.
    pub(super) fn last_records(
        &self,
        number: u64,
    ) -> Result<(Vec<Arc<BlockRecord>>, u64), StoreError> {
        let records = match self.stored_block(number)? {
            Some(block) if block.range.is_some() => {
                block.cut_range().into_iter().map(Arc::new).collect()
            }
            Some(block) if self.hold.is_some() && self.horizon().hides(number) => vec![block],
            _ => return Ok((Vec::new(), 0)),
        };
        Ok((records, self.log_index(number)?.unwrap_or_default()))
    }

    /// Returns the number of the nearest stored block from `number` on.
    pub(crate) fn nearest(&self, number: u64, order: Order) -> Result<Option<u64>, StoreError> {
        let is_ascending = order == Order::Ascending;
        let (mut found, mut top) = (Vec::new(), u64::MAX);
        {
            let inner = self.read();
            for layer in [Some(&inner.active), inner.frozen.as_deref()] {
                let Some(layer) = layer else { continue };
                let near = if is_ascending {
                    let mut blocks = layer.blocks.range(number..);
                    blocks.next().filter(|(number, _)| **number <= top)
                } else {
                    layer.blocks.range(..=number.min(top)).next_back()
                };
                found.extend(near.map(|(number, _)| *number));
                top = layer
                    .revert
                    .map_or(top, |point| top.min(point.block_number));
            }
        }
        let (from, to) = if is_ascending {
            (number, top)
        } else {
            (0, number.min(top))
        };
        if from <= to {
            let (from, to) = (from.to_be_bytes(), to.to_be_bytes());
            let range = (Bound::Included(&from[..]), Bound::Included(&to[..]));
            let mut key = None;
            self.store
                .scan(Table::Blocks, range, order, &mut |found, _| {
                    key = Some(found.to_vec());
                    ControlFlow::Break(())
                })?;
            if let Some(key) = key {
                found.push(decode_u64(Table::Blocks, &key)?);
            }
        }
        Ok(if is_ascending {
            found.into_iter().min()
        } else {
            found.into_iter().max()
        })
    }

    /// Returns the last version of the state before the block after this one.
    pub fn last_version(&self, block: &BlockRecord) -> Result<u64, StoreError> {
        let next = self.state_version(block.header.number + 1)?;
        Ok(block.last_version(next))
    }

    /// Returns [`BlockRecord::state_version`] of a block of the chain, without decoding the rest.
    fn state_version(&self, number: u64) -> Result<Option<StateVersion>, StoreError> {
        match self.read().block(number) {
            Lookup::Found(block) => return Ok(Some(block.state_version())),
            Lookup::Absent => return Ok(None),
            Lookup::Below => {}
        }
        if let Some(block) = self.cache.lock().get(number) {
            return Ok(Some(block.state_version()));
        }
        let Some(bytes) = self.store.get(Table::Blocks, &number.to_be_bytes())? else {
            return Ok(self
                .stored_in_range(number)?
                .map(|block| block.state_version()));
        };
        BlockRecord::decode_state_version(&bytes)
            .map(Some)
            .map_err(|error| corrupt(Table::Blocks, error.to_string()))
    }

    /// Returns a block of the chain by its hash.
    pub fn block_by_hash(&self, hash: B256) -> Result<Option<Arc<BlockRecord>>, StoreError> {
        let number = self.number_of(&hash)?;
        let number = number.unwrap_or_else(|| EmptyRange::number_of(&hash));
        // After a revert, the stored index may still name a removed block.
        let block = self.block(number)?.filter(|block| block.hash == hash);
        if block.is_none() {
            let horizon = self.horizon();
            if let Some(number) = horizon.number_of(hash) {
                horizon.check_blocks(number, number)?;
            }
        }
        Ok(block)
    }

    /// Returns the index of the log entry with a block of the chain. Returns `None` if the block is unknown, or if an
    /// older version stored it without this index.
    pub fn log_index(&self, mut number: u64) -> Result<Option<u64>, StoreError> {
        if self
            .stored_block(number)?
            .is_some_and(|block| block.range.is_some())
        {
            number = self.nearest(number, Order::Ascending)?.unwrap_or(number);
        }
        {
            let inner = self.read();
            for layer in [Some(&inner.active), inner.frozen.as_deref()]
                .into_iter()
                .flatten()
            {
                if let Some(index) = layer.log_indexes.get(&number) {
                    return Ok(Some(*index));
                }
                if let Lookup::Absent = layer.block(number) {
                    return Ok(None);
                }
            }
        }
        let bytes = self.store.get(Table::LogIndexes, &number.to_be_bytes())?;
        bytes
            .map(|bytes| decode_u64(Table::LogIndexes, &bytes))
            .transpose()
    }

    /// Returns the number of a transaction's block and its index there; the newest block, if several have it.
    pub fn transaction(&self, hash: B256) -> Result<Option<(u64, usize)>, StoreError> {
        match self.transaction_entry(hash)? {
            IndexEntry::Place(number, index) => Ok(Some((number, index))),
            IndexEntry::Absent => Ok(None),
            IndexEntry::Alias(own) => Ok(match self.transaction_entry(own)? {
                IndexEntry::Place(number, index) => Some((number, index)),
                IndexEntry::Alias(_) | IndexEntry::Absent => None,
            }),
        }
    }

    /// Looks up a hash in the index of transactions. An alias is stored as the transaction's own hash. Its length
    /// distinguishes it from a list of places.
    fn transaction_entry(&self, hash: B256) -> Result<IndexEntry, StoreError> {
        let (places, alias) = {
            let inner = self.read();
            let frozen = inner.frozen.iter().flat_map(|layer| layer.places(&hash));
            let places: Vec<_> = inner.active.places(&hash).chain(frozen).collect();
            let alias = inner
                .layers()
                .find_map(|layer| layer.aliases.get(&hash).copied());
            (places, alias)
        };
        if let found @ IndexEntry::Place(..) = self.first_valid(hash, places)? {
            return Ok(found);
        }
        if let Some(own) = alias {
            return Ok(IndexEntry::Alias(own));
        }
        let bytes = self.store.get(Table::Transactions, &hash[..])?;
        let bytes = bytes.unwrap_or_default();
        match B256::try_from(&bytes[..]) {
            Ok(own) => Ok(IndexEntry::Alias(own)),
            Err(_) => self.first_valid(hash, decode_places(&bytes)?),
        }
    }

    /// Returns the first place that has the transaction. After a revert, the index may still name removed blocks.
    fn first_valid(&self, hash: B256, places: Vec<(u64, usize)>) -> Result<IndexEntry, StoreError> {
        for (number, index) in places {
            let block = self.block(number)?;
            let found = block
                .as_ref()
                .and_then(|block| block.transactions.get(index));
            if found.is_some_and(|found| *found.hash() == hash) {
                return Ok(IndexEntry::Place(number, index));
            }
        }
        Ok(IndexEntry::Absent)
    }

    /// Returns a mined transaction that carries the blob with this versioned hash (EIP-4844), the oldest if there are
    /// several.
    pub fn blob_carrier(
        &self,
        versioned_hash: B256,
    ) -> Result<Option<Arc<SignedTransaction>>, StoreError> {
        let known = {
            let inner = self.read();
            let frozen = inner.frozen.as_deref();
            let active = inner.active.blob(&versioned_hash);
            active.or_else(|| frozen?.blob(&versioned_hash))
        };
        let place = if known.is_some() {
            known
        } else {
            let bytes = self.store.get(Table::Blobs, &versioned_hash[..])?;
            bytes.map(|bytes| decode_place(&bytes)).transpose()?
        };
        if let Some(place) = place
            && let Some(carrier) = self.carrier_at(place, versioned_hash)?
        {
            return Ok(Some(carrier));
        }
        // The oldest carrier may be pruned.
        let (first, last) = (
            blob_key(&versioned_hash, 0),
            blob_key(&versioned_hash, u64::MAX),
        );
        let range = (Bound::Included(&first[..]), Bound::Included(&last[..]));
        let mut places = Vec::new();
        self.store.each(Table::Blobs, range, |_, place| {
            places.push(decode_place(place)?);
            Ok(())
        })?;
        let mut carriers = places
            .into_iter()
            .filter_map(|place| self.carrier_at(place, versioned_hash).transpose());
        carriers.next().transpose()
    }

    /// Returns the transaction at a place if it has the blob. After a revert, the index may still name a removed block.
    fn carrier_at(
        &self,
        (number, index): (u64, usize),
        versioned_hash: B256,
    ) -> Result<Option<Arc<SignedTransaction>>, StoreError> {
        let block = self.block(number)?;
        let transaction = block.and_then(|block| block.transactions.get(index).cloned());
        Ok(
            transaction
                .filter(|transaction| transaction.sidecar_hashes().contains(&versioned_hash)),
        )
    }

    /// Returns the numbers, ascending, of the blocks from `from` to `to` whose bloom `accepts` matches. Blocks without
    /// logs are skipped. A range with a pruned block is an error.
    pub fn bloom_candidates(
        &self,
        from: u64,
        to: u64,
        mut accepts: impl FnMut(&Bloom) -> bool,
    ) -> Result<Vec<u64>, StoreError> {
        let mut found = BTreeSet::new();
        let mut top = to;
        {
            let inner = self.read();
            for layer in [Some(&inner.active), inner.frozen.as_deref()]
                .into_iter()
                .flatten()
            {
                for (number, block) in layer.blocks.range(from..=top.max(from)) {
                    let bloom = &block.header.logs_bloom;
                    if *number <= top && !bloom.is_zero() && accepts(bloom) {
                        found.insert(*number);
                    }
                }
                top = layer
                    .revert
                    .map_or(top, |point| top.min(point.block_number));
            }
        }
        if from <= top {
            let (first, last) = (from.to_be_bytes(), top.to_be_bytes());
            let range = (Bound::Included(&first[..]), Bound::Included(&last[..]));
            self.store.each(Table::Blooms, range, |key, bloom| {
                let (number, bloom) = stored_bloom(key, bloom)?;
                if accepts(&bloom) {
                    found.insert(number);
                }
                Ok(())
            })?;
        }
        self.horizon().check_blocks(from, to)?;
        Ok(found.into_iter().collect())
    }

    /// Returns the kept blocks above a number, highest first; `None` if they have more than [`REMOVED_BYTES_MAX`].
    pub(super) fn blocks_above(&self, number: u64) -> Result<Option<RemovedBlocks>, StoreError> {
        let (mut blocks, mut bytes) = (Vec::new(), 0);
        for block in history::blocks(self, number + 1..=u64::MAX, Order::Ascending) {
            let block = block?;
            bytes += block.size_estimate();
            if bytes > REMOVED_BYTES_MAX {
                return Ok(None);
            }
            blocks.push(block);
        }
        blocks.reverse();
        Ok(Some(blocks))
    }

    fn number_of(&self, hash: &B256) -> Result<Option<u64>, StoreError> {
        let known = {
            let inner = self.read();
            let frozen = inner.frozen.as_deref();
            inner.active.number(hash).or_else(|| frozen?.number(hash))
        };
        if let Some(number) = known.or_else(|| self.cache.lock().number(hash)) {
            return Ok(Some(number));
        }
        let bytes = self.store.get(Table::BlockNumbers, &hash[..])?;
        bytes
            .map(|bytes| decode_u64(Table::BlockNumbers, &bytes))
            .transpose()
    }
}

/// The entry of a hash in the index of transactions.
enum IndexEntry {
    /// The number of a transaction's block, and its index there.
    Place(u64, usize),
    /// The own hash of the transaction that this hash also identifies.
    Alias(B256),
    Absent,
}

fn stored_bloom(key: &[u8], bloom: &[u8]) -> Result<(u64, Bloom), StoreError> {
    let number = decode_u64(Table::Blooms, key)?;
    let bloom = Bloom::try_from(bloom).map_err(|_| {
        corrupt(
            Table::Blooms,
            format!("the bloom of block {number} has an invalid length"),
        )
    })?;
    Ok((number, bloom))
}
