//! Serde formats of persistent maps and sets, and an operation that they lack.
//!
//! *Invariant.* Memory is allocated for the items that exist, not for the length that precedes them. imbl's own
//! deserializer allocates the stated length at once: a damaged checkpoint of 264 bytes made it request 4 EB (found by
//! fuzzing).

/// Removes the entries above a key, and returns them in ascending order. The cost depends on their number alone; imbl's
/// `split` builds both halves anew.
pub(crate) fn take_above<V: Clone>(map: &mut imbl::OrdMap<u64, V>, last: u64) -> Vec<(u64, V)> {
    let mut taken = Vec::new();
    while let Some(key) = map.get_max().map(|(key, _)| *key).filter(|key| *key > last) {
        taken.extend(map.remove_with_key(&key));
    }
    taken.reverse();
    taken
}

/// Reads and writes an ordered map like any other map.
pub(super) mod map {
    use imbl::OrdMap;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};
    use std::collections::BTreeMap;

    pub(crate) fn serialize<K, V, S>(map: &OrdMap<K, V>, serializer: S) -> Result<S::Ok, S::Error>
    where
        K: Serialize + Ord,
        V: Serialize,
        S: Serializer,
    {
        serializer.collect_map(map.iter())
    }

    pub(crate) fn deserialize<'de, K, V, D>(deserializer: D) -> Result<OrdMap<K, V>, D::Error>
    where
        K: Deserialize<'de> + Ord + Clone,
        V: Deserialize<'de> + Clone,
        D: Deserializer<'de>,
    {
        Ok(BTreeMap::deserialize(deserializer)?.into_iter().collect())
    }
}

/// Reads and writes an ordered set like any other sequence.
pub(super) mod set {
    use imbl::OrdSet;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};
    use std::collections::BTreeSet;

    pub(crate) fn serialize<T, S>(set: &OrdSet<T>, serializer: S) -> Result<S::Ok, S::Error>
    where
        T: Serialize + Ord,
        S: Serializer,
    {
        serializer.collect_seq(set.iter())
    }

    pub(crate) fn deserialize<'de, T, D>(deserializer: D) -> Result<OrdSet<T>, D::Error>
    where
        T: Deserialize<'de> + Ord + Clone,
        D: Deserializer<'de>,
    {
        Ok(BTreeSet::deserialize(deserializer)?.into_iter().collect())
    }
}
