//! Learns from the cache files of other blocks which slots of an account a run will probably read.
//!
//! Tools such as forge execute by themselves and ask slot by slot, so no trial run can find their
//! keys.
//!
//! *Invariants.* Only keys are taken from other blocks, never values, and only those that the same host was asked for.
//! The unused keys exceed the used ones by [`FIRST_CREDIT`] at most.

use super::{decoded, files, lines};
use alloy::primitives::{Address, B256, U256};
use praline_chain::facts::FactKey;
use std::{
    collections::{BTreeSet, HashMap},
    fs::File,
    io::Read as _,
    path::Path,
};

/// The number of recently used files that are read, and the bytes of each.
const FILES_MAX: usize = 4;
const FILE_BYTES_MAX: u64 = 4 << 20;
/// The number of keys that may be fetched before any has proved useful.
const FIRST_CREDIT: usize = 32;
/// The most keys that are added to a request. A call that needs few values should not wait for many.
const REQUEST_KEYS_MAX: usize = 48;

/// The slots that earlier runs have read.
#[derive(Debug)]
pub(super) struct EarlierRuns {
    /// The hash of the server's scheme and host.
    pub(super) host: B256,
    /// The slots of each account, in the order of their first reads.
    slots: HashMap<Address, Vec<U256>>,
    /// The place of each slot in that list.
    places: HashMap<FactKey, usize>,
    /// The keys that were proposed and are not used yet.
    proposed: BTreeSet<FactKey>,
    /// The number of such keys that there may be.
    credit: usize,
}

impl EarlierRuns {
    /// Reads the newest files beside `own`.
    pub(super) fn read(host: B256, own: &Path) -> Self {
        let mut runs = Self {
            host,
            slots: HashMap::new(),
            places: HashMap::new(),
            proposed: BTreeSet::new(),
            credit: FIRST_CREDIT,
        };
        let all = own.parent().map_or_default(files);
        for (.., path) in all
            .iter()
            .rev()
            .filter(|(.., path)| path != own)
            .take(FILES_MAX)
        {
            let mut bytes = Vec::new();
            // Another process may have removed the file.
            let _ =
                File::open(path).and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes));
            let lists = lines(&bytes)
                .filter_map(decoded)
                .filter(|(_, marks)| marks.host == Some(host));
            for (address, slot, _) in lists.flat_map(|(facts, _)| facts.slots) {
                runs.places
                    .entry(FactKey::Slot(address, slot))
                    .or_insert_with(|| {
                        let slots = runs.slots.entry(address).or_default();
                        slots.push(slot);
                        slots.len() - 1
                    });
            }
        }
        runs
    }

    /// Returns the slots that earlier runs have read after the `missed` keys, from the same accounts.
    pub(super) fn likely_keys(
        &mut self,
        missed: &[FactKey],
        is_cached: impl Fn(Address, U256) -> bool,
    ) -> Vec<FactKey> {
        let room = self
            .credit
            .saturating_sub(self.proposed.len())
            .min(REQUEST_KEYS_MAX);
        let (asked, mut accounts) = (missed.iter().collect::<BTreeSet<_>>(), BTreeSet::new());
        let starts = missed.iter().filter_map(|key| match *key {
            FactKey::Account(address) => Some((address, 0)),
            FactKey::Slot(address, _) => Some((address, *self.places.get(key)?)),
            FactKey::BlockHash(_) => None,
        });
        let following = starts
            .filter(|(address, _)| accounts.insert(*address))
            .flat_map(|(address, place)| {
                let slots = self
                    .slots
                    .get(&address)
                    .map_or(&[][..], |slots| &slots[place..]);
                slots.iter().map(move |slot| (address, *slot))
            });
        let unknown = following.filter(|(address, slot)| !is_cached(*address, *slot));
        let keys = unknown.map(|(address, slot)| FactKey::Slot(address, slot));
        keys.filter(|key| !asked.contains(key) && self.proposed.insert(*key))
            .take(room)
            .collect()
    }

    /// Records the first use of some keys. Each one that the earlier runs had foretold allows one more proposal.
    pub(super) fn reward(&mut self, used: &[FactKey]) {
        for key in used.iter().filter(|key| self.places.contains_key(key)) {
            self.proposed.remove(key);
            self.credit += 1;
        }
    }
}
