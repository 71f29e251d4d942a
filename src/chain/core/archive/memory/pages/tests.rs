//! Compares the pages with the standard library's map.

use super::*;
use proptest::{collection::vec, option, prelude::*};
use std::{collections::BTreeMap, ops::RangeBounds as _};

type Model = BTreeMap<Vec<u8>, Vec<u8>>;

/// Generates keys of which many are equal, or begin with another one.
fn key() -> impl Strategy<Value = Vec<u8>> {
    vec(0_u8..3, 0..6)
}

fn value() -> impl Strategy<Value = Vec<u8>> {
    let length = prop_oneof![4 => 0..10_usize, 4 => 0..1_000_usize, 1 => 4_000..9_000_usize];
    (any::<u8>(), length).prop_map(|(byte, length)| vec![byte; length])
}

fn bound() -> impl Strategy<Value = Bound<Vec<u8>>> {
    prop_oneof![
        key().prop_map(Bound::Included),
        key().prop_map(Bound::Excluded),
        Just(Bound::Unbounded),
    ]
}

proptest! {
    #[test]
    fn pages_and_their_clones_are_ordered_maps(
        changes in vec((key(), option::weighted(0.7, value())), 0..200),
        ranges in vec((bound(), bound()), 20),
    ) {
        let (mut pages, mut model, mut versions) = (Pages::default(), Model::new(), Vec::new());
        for (step, (key, value)) in changes.into_iter().enumerate() {
            if let Some(value) = value {
                pages.insert(&key, &value);
                model.insert(key.clone(), value);
            } else {
                pages.remove(&key);
                model.remove(&key);
            }
            prop_assert_eq!(pages.get(&key), model.get(&key).map(Vec::as_slice));
            versions.extend((step % 50 == 49).then(|| (pages.clone(), model.clone())));
        }
        for (start, end) in &ranges {
            let range = (start.as_ref().map(Vec::as_slice), end.as_ref().map(Vec::as_slice));
            let all = model.iter().map(|(key, value)| (key.clone(), &value[..]));
            let expected = all.filter(|(key, _)| (start.clone(), end.clone()).contains(key));
            prop_assert!(pages.range(range, Order::Ascending).eq(expected.clone()));
            prop_assert!(pages.range(range, Order::Descending).eq(expected.rev()));
        }
        versions.push((pages, model));
        for (pages, model) in versions {
            let fits = |page: &Arc<Page>| page.len() == 1 || page.size() <= PAGE_BYTES;
            prop_assert!(pages.0.values().all(fits));
            prop_assert_eq!(pages.len(), model.len());
            prop_assert!(pages.into_entries().eq(model));
        }
    }
}

#[test]
fn the_keys_of_one_contract_keep_its_address_once_in_a_page() {
    let mut pages = Pages::default();
    for slot in 0..10_000_u32 {
        let scattered = slot.wrapping_mul(0x9e37_79b9).to_be_bytes();
        pages.insert(&[&[7; 48], &scattered[..]].concat(), &[1]);
    }
    let size = |page: &Arc<Page>| page.size() + page.prefix.len();
    assert!(pages.0.values().map(size).sum::<usize>() < 10_000 * 14);
}

#[test]
fn ascending_keys_fill_their_pages_and_descending_ones_half() {
    let (mut ascending, mut descending) = (Pages::default(), Pages::default());
    // Each later key is just above a full page.
    descending.insert(&[0], &[1; PAGE_BYTES]);
    for number in 0..1_000_u16 {
        ascending.insert(&number.to_be_bytes(), &[1; 90]);
        descending.insert(&(u16::MAX - number).to_be_bytes(), &[1; 90]);
    }
    assert_eq!(ascending.0.len(), 25);
    assert!(descending.0.len() <= 51, "{}", descending.0.len());
}
