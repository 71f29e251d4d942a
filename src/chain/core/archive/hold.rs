//! Gives a branch the stored blocks and old values that it began with, without a transaction that stays open.
//!
//! The main chain mostly appends, so a branch reads its store up to the numbers that were stored when the branch began.
//! Before the main chain deletes or replaces any of that, the entries are copied to the attic (`attic.rs`), and the
//! branch reads them there.

use super::{
    RevertPoint,
    attic::{Attic, attic_key},
    branch::refusal,
    encoding::version_of,
    horizon::Horizon,
    store::{
        Batch, Entries, Entry, KeyRange, Order, Store, StoreError, StoreSnapshot, Table, Visit,
    },
};
use parking_lot::Mutex;
use std::{
    ops::{Bound, ControlFlow},
    sync::Arc,
};

/// A border in the store: the lowest block number and the lowest version above it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Border {
    pub(super) block: u64,
    pub(super) version: u64,
}

impl Border {
    /// The border above everything.
    pub(super) const TOP: Self = Self {
        block: u64::MAX,
        version: u64::MAX,
    };

    /// Returns the border above what a revert leaves.
    pub(super) fn above(point: RevertPoint) -> Self {
        Self {
            block: point.block_number.saturating_add(1),
            version: point.version.saturating_add(1),
        }
    }

    pub(super) fn lowest(self, other: Self) -> Self {
        Self {
            block: self.block.min(other.block),
            version: self.version.min(other.version),
        }
    }

    pub(super) fn highest(self, other: Self) -> Self {
        Self {
            block: self.block.max(other.block),
            version: self.version.max(other.version),
        }
    }

    /// Returns whether blocks or versions lie between `other` and this border.
    pub(super) fn exceeds(self, other: Self) -> bool {
        self.lowest(other) != self
    }

    /// Returns the number at which the keys of a table end; `None` for an index by hash, whose readers check what they
    /// find against the blocks.
    fn of(self, table: Table) -> Option<u64> {
        match table {
            Table::Blocks | Table::Blooms | Table::LogIndexes => Some(self.block),
            Table::Changes | Table::AccountHistory | Table::SlotHistory => Some(self.version),
            _ => None,
        }
    }
}

/// Blocks and versions that are read at one place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Segment {
    /// The copy in the attic; `None`: the tables themselves.
    pub(super) copy: Option<u64>,
    from: Border,
    to: Border,
}

/// What a branch reads in the store, and where.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Held {
    pub(super) horizon: Horizon,
    /// The end of what the branch reads in the store.
    pub(super) top: Border,
    /// The end of what it reads in the tables themselves.
    pub(super) shared: Border,
    /// The segments above that, ascending.
    pub(super) copies: Vec<Segment>,
    pub(super) swept: Swept,
}

/// The versions that the main chain has pruned since a branch began.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Swept {
    /// The lowest version that is not among them.
    pub(super) version: u64,
    /// The snapshots below it that the main chain still has, ascending.
    pub(super) snapshots: Arc<Vec<RevertPoint>>,
}

impl Swept {
    /// Returns whether the store still has the state of a snapshot that the branch has inherited.
    pub(super) fn spares(&self, version: u64) -> bool {
        let snapshots = &self.snapshots;
        let found = snapshots.binary_search_by_key(&version, |point| point.version);
        version >= self.version || found.is_ok()
    }
}

impl Held {
    /// Reads everything from `border` on in a copy.
    pub(super) fn detach(&mut self, border: Border, copy: u64) {
        if self.shared.exceeds(border) {
            let (copy, from, to) = (Some(copy), self.shared.lowest(border), self.shared);
            self.copies.insert(0, Segment { copy, from, to });
            self.shared = from;
        }
    }

    /// Gives up everything from `border` on.
    pub(super) fn release(&mut self, border: Border) {
        self.top = self.top.lowest(border);
        self.shared = self.shared.lowest(border);
        let top = self.top;
        self.copies
            .retain(|copy| copy.to.lowest(top).exceeds(copy.from));
    }
}

/// The read-only store of a branch.
#[derive(derive_more::Debug)]
#[debug("Hold({:?})", store)]
pub(super) struct Hold {
    pub(super) store: Arc<dyn Store>,
    pub(super) attic: Arc<Attic>,
    pub(super) held: Mutex<Held>,
}

impl Hold {
    pub(super) fn horizon(&self) -> Horizon {
        self.held.lock().horizon.clone()
    }

    fn view(&self) -> Result<HeldView, StoreError> {
        // A copy is written before this lock is taken to announce it, and the originals are deleted afterwards.
        let held = self.held.lock();
        let shared = Segment {
            copy: None,
            from: Border::default(),
            to: held.shared,
        };
        Ok(HeldView {
            snapshot: self.store.snapshot()?,
            segments: [&[shared][..], &held.copies[..]].concat(),
        })
    }
}

impl Store for Hold {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.view()?.get(table, key)
    }

    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        self.view()?.scan(table, range, order, visit)
    }

    fn write(&self, _batch: &Batch) -> Result<(), StoreError> {
        Err(refusal())
    }

    fn snapshot(&self) -> Result<Arc<dyn StoreSnapshot>, StoreError> {
        Ok(Arc::new(self.view()?))
    }

    fn replace_all(
        &self,
        _entries: &mut dyn Iterator<Item = Result<Entry, StoreError>>,
    ) -> Result<(), StoreError> {
        Err(refusal())
    }
}

/// The store of a branch for the time of one read.
#[derive(Debug)]
struct HeldView {
    snapshot: Arc<dyn StoreSnapshot>,
    segments: Vec<Segment>,
}

impl StoreSnapshot for HeldView {
    fn entries(&self) -> Result<Entries, StoreError> {
        Err(refusal())
    }

    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        // The highest copy is the oldest, and its index entries are the most complete.
        for segment in self.segments.iter().rev() {
            if let (Some(from), Some(to)) = (segment.from.of(table), segment.to.of(table))
                && !(from..to).contains(&version_of(table, key)?)
            {
                continue;
            }
            let found = match segment.copy {
                Some(copy) => {
                    let key = attic_key(copy, table as u8, key);
                    self.snapshot.get(Table::Meta, &key)?
                }
                None => self.snapshot.get(table, key)?,
            };
            if found.is_some() {
                return Ok(found);
            }
        }
        Ok(None)
    }

    /// A range of previous values must be that of one account or slot.
    fn scan(
        &self,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        let mut segments = self.segments.clone();
        if order == Order::Descending {
            segments.reverse();
        }
        let mut flow = ControlFlow::Continue(());
        for segment in segments {
            let end = segment.to.of(table).map(|to| end_key(range, to));
            let Some(range) = below(range, end.as_deref()) else {
                continue;
            };
            self.scan_at(segment.copy, table, range, order, &mut |key, value| {
                flow = visit(key, value);
                flow
            })?;
            if flow.is_break() {
                break;
            }
        }
        Ok(())
    }
}

impl HeldView {
    fn scan_at(
        &self,
        copy: Option<u64>,
        table: Table,
        range: KeyRange<'_>,
        order: Order,
        visit: Visit<'_>,
    ) -> Result<(), StoreError> {
        let Some(copy) = copy else {
            return self.snapshot.scan(table, range, order, visit);
        };
        let prefix = attic_key(copy, table as u8, &[]);
        let start = match range.0 {
            Bound::Unbounded => Bound::Included(prefix.clone()),
            bound => bound.map(|key| attic_key(copy, table as u8, key)),
        };
        let end = match range.1 {
            Bound::Unbounded => Bound::Excluded(attic_key(copy, table as u8 + 1, &[])),
            bound => bound.map(|key| attic_key(copy, table as u8, key)),
        };
        let range = (
            start.as_ref().map(Vec::as_slice),
            end.as_ref().map(Vec::as_slice),
        );
        self.snapshot
            .scan(Table::Meta, range, order, &mut |key, value| {
                visit(&key[prefix.len()..], value)
            })
    }
}

/// Returns a key like those of `range` that ends with this number.
fn end_key(range: KeyRange<'_>, number: u64) -> Vec<u8> {
    let prefix: &[u8] = match range.0 {
        Bound::Included(key) | Bound::Excluded(key) => &key[..key.len().saturating_sub(8)],
        Bound::Unbounded => &[],
    };
    [prefix, &number.to_be_bytes()[..]].concat()
}

/// Returns the part of a range below a key; `None` if it is empty.
fn below<'a>(range: KeyRange<'a>, end: Option<&'a [u8]>) -> Option<KeyRange<'a>> {
    let Some(end) = end else {
        return Some(range);
    };
    match range {
        (Bound::Included(start) | Bound::Excluded(start), _) if start >= end => None,
        (_, Bound::Included(last) | Bound::Excluded(last)) if last < end => Some(range),
        (start, _) => Some((start, Bound::Excluded(end))),
    }
}
