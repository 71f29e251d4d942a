//! Names the slots of layouts that are derived from sources.

use super::{Layout, Place, Preimages};
use crate::{outline::Source, testing::with_contracts, types::NamedTypes};
use alloy::primitives::{U256, keccak256};
use serde_json::Value;

const TEXT: &str = "
    contract Base { uint128 low; /* uint256 old; */ bool isOpen; }
    contract Club is Base {
        uint256 constant FEE = 5;
        struct Member { uint256 paid; uint64 since; }
        mapping(uint256 => Member) members;
        uint256[] prizes;
    }";

/// Hashes words as an execution would, and records them.
fn hash(preimages: &mut Preimages, words: &[u64]) -> U256 {
    let input: Vec<_> = words
        .iter()
        .flat_map(|word| U256::from(*word).to_be_bytes::<32>())
        .collect();
    let hash = keccak256(&input);
    preimages.insert(hash, input);
    hash.into()
}

fn names_at(slot: U256, preimages: &Preimages) -> Vec<String> {
    let source = Source::new("Club.sol", TEXT.to_owned());
    let layout = Layout::new(
        "Club",
        Some(&source),
        &NamedTypes::new(vec![&source], &[]),
        &Value::Null,
    );
    with_contracts(&[], |_, _, _, names| {
        let places = Place::all_at(slot, [&layout], preimages);
        places.iter().map(|place| names.place_name(place)).collect()
    })
}

#[test]
fn the_variables_of_bases_come_first_and_share_slots() {
    let none = Preimages::new();
    assert_eq!(names_at(U256::ZERO, &none), ["low", "isOpen"]);
    assert_eq!(names_at(U256::from(2), &none), ["prizes.length"]);
    assert_eq!(names_at(U256::from(3), &none), ["slot 0x3"]);
}

#[test]
fn only_a_matching_hash_leads_into_a_mapping_or_an_array() {
    let mut preimages = Preimages::new();
    let member = hash(&mut preimages, &[900, 1]);
    let prizes = hash(&mut preimages, &[2]);
    assert_eq!(
        names_at(member + U256::ONE, &preimages),
        ["members[900].since"]
    );
    assert_eq!(
        names_at(prizes + U256::from(40), &preimages),
        ["prizes[40]"]
    );

    let behind = member + U256::from(2);
    assert_eq!(
        names_at(behind, &preimages),
        [format!("slot {behind:#066x}")]
    );
    assert_eq!(
        names_at(member, &Preimages::new()),
        [format!("slot {member:#066x}")]
    );
}
