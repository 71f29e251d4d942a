//! A persistent ordered map of bytes, whose entries are packed into pages.
//!
//! A key and a value in allocations of their own would take several times their length. The keys of a page also share
//! their first bytes, such as a contract's address.
//!
//! *Invariants.* No page is empty. Only a page with one entry is larger than [`PAGE_BYTES`].

use crate::archive::store::{KeyRange, Order};
use std::{
    collections::BTreeMap,
    ops::{Bound, Range},
    sync::Arc,
};

/// The size above which a page is split.
const PAGE_BYTES: usize = 4096;
/// The step in which a page's buffers grow and shrink, bytes.
const STEP_BYTES: usize = 256;

/// The pages, each under a key that is above those of the page before, and not above its own. Clones mostly last
/// for one read, so a change copies this index rarely. A persistent map would take three times as long to search.
#[derive(Clone, Default)]
pub(super) struct Pages(Arc<BTreeMap<Arc<[u8]>, Arc<Page>>>);

#[derive(Clone)]
struct Page {
    /// The beginning of all keys.
    prefix: Box<[u8]>,
    /// The rest of each key, followed by its value.
    bytes: Vec<u8>,
    /// The offsets of each entry's key and value.
    offsets: Vec<(u32, u32)>,
}

impl Pages {
    pub(super) fn len(&self) -> usize {
        self.0.values().map(|page| page.len()).sum()
    }

    pub(super) fn get(&self, key: &[u8]) -> Option<&[u8]> {
        let (_, page) = self.0.range::<[u8], _>(up_to(key)).next_back()?;
        Some(page.value(page.find(key).ok()?))
    }

    pub(super) fn insert(&mut self, key: &[u8], value: &[u8]) {
        let pages = Arc::make_mut(&mut self.0);
        let Some((_, page)) = pages.range_mut::<[u8], _>(up_to(key)).next_back() else {
            pages.insert(Arc::default(), Page::of(key, value));
            return;
        };
        let place = page.find(key);
        // Ascending keys leave full pages behind, and a large value is not copied for the sake of a later key.
        let size = page.size() + size_of::<(u32, u32)>() + key.len() + value.len();
        if size > PAGE_BYTES && place == Err(page.len()) {
            let mut bound = page.key(page.len() - 1);
            bound.push(0);
            pages.insert(bound.into(), Page::of(key, value));
            return;
        }
        let page = Arc::make_mut(page);
        page.insert(place, key, value);
        for later in page.split() {
            pages.insert(later.key(0).into(), Arc::new(later));
        }
    }

    pub(super) fn remove(&mut self, key: &[u8]) {
        let pages = Arc::make_mut(&mut self.0);
        let Some((bound, page)) = pages.range_mut::<[u8], _>(up_to(key)).next_back() else {
            return;
        };
        match page.find(key) {
            Err(_) => {}
            Ok(_) if page.len() == 1 => {
                let bound = Arc::clone(bound);
                pages.remove(&bound);
            }
            Ok(index) => Arc::make_mut(page).replace(index..index + 1, None),
        }
    }

    /// Returns the keys and values in a range.
    pub(super) fn range<'a>(
        &'a self,
        (start, end): KeyRange<'a>,
        order: Order,
    ) -> impl Iterator<Item = (Vec<u8>, &'a [u8])> {
        let first = match start {
            Bound::Included(key) | Bound::Excluded(key) => {
                self.0.range::<[u8], _>(up_to(key)).next_back()
            }
            Bound::Unbounded => None,
        };
        let first = first.map_or(&[][..], |(bound, _)| bound);
        // The map refuses an end before the start.
        let last = end.map(|key| key.max(first));
        let pages = self.0.range::<[u8], _>((Bound::Included(first), last));
        let mut entries = pages.flat_map(move |(_, page)| {
            let indexes = page.within((start, end));
            indexes.map(|index| (page.key(index), page.value(index)))
        });
        std::iter::from_fn(move || match order {
            Order::Ascending => entries.next(),
            Order::Descending => entries.next_back(),
        })
    }

    /// Returns all keys and values, ascending.
    pub(super) fn into_entries(self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        Arc::unwrap_or_clone(self.0).into_values().flat_map(|page| {
            (0..page.len()).map(move |index| (page.key(index), page.value(index).to_vec()))
        })
    }
}

impl Page {
    fn of(key: &[u8], value: &[u8]) -> Arc<Self> {
        Arc::new(Self {
            prefix: key.into(),
            bytes: value.to_vec(),
            offsets: vec![(0, 0)],
        })
    }

    fn len(&self) -> usize {
        self.offsets.len()
    }

    fn size(&self) -> usize {
        self.bytes.len() + size_of_val(&self.offsets[..])
    }

    /// Returns the offset of an entry, or of the end.
    fn start(&self, index: usize) -> usize {
        let offsets = self.offsets.get(index);
        offsets.map_or(self.bytes.len(), |(key, _)| *key as usize)
    }

    fn suffix(&self, (key, value): (u32, u32)) -> &[u8] {
        &self.bytes[key as usize..value as usize]
    }

    fn key(&self, index: usize) -> Vec<u8> {
        [&self.prefix, self.suffix(self.offsets[index])].concat()
    }

    fn value(&self, index: usize) -> &[u8] {
        &self.bytes[self.offsets[index].1 as usize..self.start(index + 1)]
    }

    /// Returns the index of a key, or else the index that it would get.
    fn find(&self, key: &[u8]) -> Result<usize, usize> {
        match key.strip_prefix(&*self.prefix) {
            Some(rest) => (self.offsets).binary_search_by(|entry| self.suffix(*entry).cmp(rest)),
            None if key < &*self.prefix => Err(0),
            None => Err(self.len()),
        }
    }

    /// Returns the indexes of the keys in a range.
    fn within(&self, (start, end): KeyRange<'_>) -> Range<usize> {
        let before = |key| self.find(key).unwrap_or_else(|index| index);
        let after = |key| self.find(key).map_or_else(|index| index, |index| index + 1);
        let start = match start {
            Bound::Included(key) => before(key),
            Bound::Excluded(key) => after(key),
            Bound::Unbounded => 0,
        };
        start..match end {
            Bound::Included(key) => after(key),
            Bound::Excluded(key) => before(key),
            Bound::Unbounded => self.len(),
        }
    }

    /// Sets a key at the place from [`Self::find`].
    fn insert(&mut self, place: Result<usize, usize>, key: &[u8], value: &[u8]) {
        if !key.starts_with(&self.prefix) {
            *self = self.part(0..self.len(), key);
        }
        let replaced = match place {
            Ok(index) => index..index + 1,
            Err(index) => index..index,
        };
        self.replace(replaced, Some((&key[self.prefix.len()..], value)));
    }

    /// Replaces some entries by at most one, which is the rest of a key and its value.
    fn replace(&mut self, indexes: Range<usize>, entry: Option<(&[u8], &[u8])>) {
        let (start, end) = (self.start(indexes.start), self.start(indexes.end));
        let (suffix, value) = entry.unwrap_or_default();
        let (middle, new_end) = (start + suffix.len(), start + suffix.len() + value.len());
        resize_range(&mut self.bytes, start..end, new_end - start);
        self.bytes[start..middle].copy_from_slice(suffix);
        self.bytes[middle..new_end].copy_from_slice(value);
        let shift = (new_end as u32).wrapping_sub(end as u32);
        for (key, value) in &mut self.offsets[indexes.end..] {
            (*key, *value) = (key.wrapping_add(shift), value.wrapping_add(shift));
        }
        resize_range(&mut self.offsets, indexes.clone(), entry.iter().len());
        if entry.is_some() {
            self.offsets[indexes.start] = (start as u32, middle as u32);
        }
    }

    /// Returns a page of some entries, with the longest prefix that they share with `other`.
    fn part(&self, indexes: Range<usize>, other: &[u8]) -> Self {
        let shared = |index| {
            let key = self.key(index);
            key.iter().zip(other).take_while(|(a, b)| a == b).count()
        };
        let length = shared(indexes.start).min(shared(indexes.end - 1));
        let added = self.prefix.get(length..).unwrap_or_default();
        let dropped = length.saturating_sub(self.prefix.len());
        let size = self.start(indexes.end) - self.start(indexes.start);
        let size = size + added.len() * indexes.len() - dropped * indexes.len();
        let (mut bytes, mut offsets) =
            (Vec::with_capacity(size), Vec::with_capacity(indexes.len()));
        for index in indexes {
            let start = bytes.len() as u32;
            bytes.extend_from_slice(added);
            bytes.extend_from_slice(&self.suffix(self.offsets[index])[dropped..]);
            offsets.push((start, bytes.len() as u32));
            bytes.extend_from_slice(self.value(index));
        }
        Self {
            prefix: other[..length].into(),
            bytes,
            offsets,
        }
    }

    /// Cuts off and returns pages until none is too large.
    fn split(&mut self) -> Vec<Self> {
        if self.size() <= PAGE_BYTES || self.len() == 1 {
            return Vec::new();
        }
        let half = self.bytes.len() / 2;
        let cut = (self.offsets).partition_point(|(key, _)| (*key as usize) < half);
        let cut = cut.clamp(1, self.len() - 1);
        let mut later = self.part(cut..self.len(), &self.key(cut));
        *self = self.part(0..cut, &self.key(0));
        let mut pages = self.split();
        pages.extend(later.split());
        pages.push(later);
        pages
    }
}

fn up_to(key: &[u8]) -> KeyRange<'_> {
    (Bound::Unbounded, Bound::Included(key))
}

/// Gives a range of a list another length, for the caller to fill. A `Vec` alone would double its capacity, and keep it.
fn resize_range<T: Copy + Default>(list: &mut Vec<T>, range: Range<usize>, length: usize) {
    let (before, step) = (list.len(), STEP_BYTES / size_of::<T>());
    let after = before - range.len() + length;
    if after > list.capacity() {
        list.reserve_exact(after.next_multiple_of(step) - before);
    }
    list.resize(before.max(after), T::default());
    list.copy_within(range.end..before, range.start + length);
    list.truncate(after);
    list.shrink_to(after.next_multiple_of(step));
}

#[cfg(test)]
mod tests;
