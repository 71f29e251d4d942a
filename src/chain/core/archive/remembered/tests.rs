#![allow(clippy::unwrap_used)]

use super::*;
use crate::{
    archive::{Checkpoint, MemoryStore, RevertPoint},
    state::State,
};
use alloy::primitives::hex;

struct Empty;

impl Checkpoint for Empty {
    fn encode(&self) -> Vec<u8> {
        Vec::new()
    }
}

fn remember(sources: &[&str], contracts: &[&str]) -> ContractsChange {
    let owned = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
    ContractsChange::Remember {
        sources: owned(sources),
        contracts: owned(contracts),
    }
}

fn append(archive: &Archive, version: u64, revert: Option<RevertPoint>) {
    let changes = StateChanges {
        version,
        revert,
        ..StateChanges::default()
    };
    (archive.append(&changes, &State::default(), Arc::new(Empty))).unwrap();
}

fn apply(archive: &Archive, change: &ContractsChange, version: u64) {
    archive.change_contracts(change, version).unwrap();
    append(archive, version, None);
}

fn contracts(archive: &Archive) -> Vec<String> {
    let text = |position| {
        let hash = archive.remembered_hash(position).unwrap().unwrap();
        String::from_utf8(archive.remembered_contract(&hash).unwrap().unwrap()).unwrap()
    };
    (0..archive.remembered_size().unwrap().contracts)
        .map(text)
        .collect()
}

#[test]
fn each_text_is_stored_once_with_its_checkpoint_and_outlives_a_revert() {
    let store: Arc<dyn Store> = Arc::new(MemoryStore::default());
    let archive = Archive::new(Arc::clone(&store));
    let reopened = || Archive::new(Arc::clone(&store));
    apply(&archive, &remember(&["s", "s"], &["A"]), 1);
    // A flush comes between the next change and its entry.
    (archive.change_contracts(&remember(&["s"], &["A", "B"]), 2)).unwrap();
    archive.flush().unwrap();
    assert_eq!(contracts(&archive), ["A", "B"]);
    assert_eq!(contracts(&reopened()), ["A"]);
    let genesis = RevertPoint {
        block_number: 0,
        version: 0,
    };
    append(&archive, 3, Some(genesis));
    archive.flush().unwrap();
    assert_eq!(contracts(&reopened()), ["A", "B"]);
    assert_eq!(reopened().remembered_size().unwrap().bytes, 3);

    // These keys and values are on disks.
    let stored = |kind: &str, name: &[u8]| {
        let key = [b"contracts/", kind.as_bytes(), name].concat();
        store.get(Table::Meta, &key).unwrap().unwrap()
    };
    assert_eq!(stored("size", b""), [0, 2, 3]);
    assert_eq!(stored("list/", &1_u64.to_be_bytes()), keccak256("B").0);
    assert_eq!(stored("contract/", &keccak256("B").0), b"B");
    assert_eq!(stored("source/", &keccak256("s").0), b"s");
}

#[test]
fn a_snapshot_replaces_the_contracts() {
    let [leader, late] = [(); 2].map(|()| Archive::new(Arc::new(MemoryStore::default())));
    apply(&leader, &remember(&[], &["A", "B"]), 1);
    apply(&late, &remember(&[], &["unflushed"]), 1);
    leader.flush().unwrap();
    let snapshot = leader.snapshot().unwrap();
    late.install(snapshot.chunks().unwrap()).unwrap();
    assert_eq!(contracts(&late), ["A", "B"]);
}

#[test]
fn beyond_the_limit_only_forgetting_makes_room() {
    let store: Arc<dyn Store> = Arc::new(MemoryStore::default());
    let archive = Archive::new(Arc::clone(&store));
    apply(&archive, &remember(&["12345"], &["A"]), 1);
    archive.flush().unwrap();
    let fits = |change: ContractsChange| archive.check_contracts_within(&change, 7).is_ok();
    assert!(fits(remember(&["12345"], &["A", "B"])));
    assert!(!fits(remember(&["6"], &["B"])));
    apply(&archive, &remember(&["6"], &[]), 2);
    apply(&archive, &ContractsChange::Forget, 3);
    assert!(fits(remember(&["6"], &["B"])));
    apply(&archive, &remember(&[], &["B"]), 4);
    for _ in 0..2 {
        assert_eq!(contracts(&archive), ["B"]);
        for source in ["12345", "6"] {
            assert_eq!(archive.remembered_source(&keccak256(source)).unwrap(), None);
        }
        archive.flush().unwrap();
    }
    assert_eq!(contracts(&Archive::new(store)), ["B"]);
}

#[test]
fn the_bytes_of_a_change_are_pinned() {
    let bytes = |change: ContractsChange| {
        let extension = crate::command::Extension::Contracts(Arc::new(change));
        hex::encode(postcard::to_vec(&extension).unwrap())
    };
    assert_eq!(bytes(remember(&["s"], &["A"])), "0900010173010141");
    assert_eq!(bytes(ContractsChange::Forget), "0901");
}
