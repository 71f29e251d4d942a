#![allow(clippy::unwrap_used)]

use super::*;

/// Returns the position after an entry, on a chain that leaves the common one after entry `fork`.
fn point(index: u64, fork: u64) -> ChainPoint {
    let side = u64::from(index > fork);
    ChainPoint {
        index,
        position: B256::left_padding_from(&(index << 1 | side).to_be_bytes()),
    }
}

fn positions(last: u64, fork: u64) -> Positions {
    let mut positions = Positions::default();
    (0..=last).for_each(|index| positions.put(point(index, fork)));
    positions
}

#[test]
fn the_newest_positions_are_all_there_and_old_ones_are_few() {
    let positions = positions(100_000, u64::MAX);
    assert_eq!(positions.last(), Some(point(100_000, u64::MAX)));
    for index in 100_000 - RECENT + 1..=100_000 {
        assert!(positions.0.contains_key(&index), "{index}");
    }
    assert!(positions.0.len() < 500, "{}", positions.0.len());
    let again: Positions = positions.to_list().into_iter().collect();
    assert_eq!(again, positions);
}

#[test]
fn a_fork_is_found_from_afar_unless_it_had_just_begun() {
    for (own_last, fork) in [(99_990, 99_980), (90_000, 80_000), (5_000, 10)] {
        let own = positions(own_last, fork);
        let others = positions(100_000, u64::MAX);
        let difference = own.difference_from(&others).unwrap();
        assert!(difference.index > fork, "{difference:?}");
        let same = positions(own_last, u64::MAX);
        assert_eq!(same.difference_from(&others), None);
    }
    let recent = positions(5_000, 4_999);
    assert_eq!(recent.difference_from(&positions(100_000, u64::MAX)), None);
}

#[test]
fn an_unknown_position_is_no_difference() {
    let positions = positions(1_000, u64::MAX);
    assert_eq!(positions.difference_at(&point(999, u64::MAX)), None);
    assert!(positions.difference_at(&point(999, 5)).is_some());
    assert_eq!(positions.difference_at(&point(1_001, 5)), None);
    assert_eq!(positions.difference_at(&point(301, 5)), None);
    assert_eq!(Positions::default().difference_from(&positions), None);
}
