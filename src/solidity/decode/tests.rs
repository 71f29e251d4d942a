#![allow(clippy::unwrap_used)]

use super::*;
use crate::{Directories, FILE_BYTES_MAX, values::decode};
use alloy::{
    primitives::b256,
    sol,
    sol_types::{SolCall as _, SolEvent as _, SolValue as _},
};
use alloy_json_abi::{JsonAbi, Param};
use praline_chain::limits::Limit;
use serde_json::json;
use std::{collections::HashMap, sync::Arc};

const SLOT: B256 = b256!("0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc");
const BEACON_SLOT: B256 =
    b256!("0xa3f0ad74e5423aebfd80d3ef4346578335a9a72aeaee59ff6cb3582b35133d50");

/// The contracts of the project, each at the address and with the code of its number.
const CONTRACTS: [(u8, &str, &[&str]); 4] = [
    (1, "Coin", &[COIN_TRANSFER, "constructor(uint256 supply)"]),
    (2, "Badge", &[BADGE_TRANSFER]),
    (3, "Bank", &["function deposit(address to, uint256 coins)"]),
    (4, "Proxy", &[]),
];
const COIN_TRANSFER: &str = "event Transfer(address indexed src, address indexed dst, uint256 wad)";
const BADGE_TRANSFER: &str =
    "event Transfer(address indexed a, address indexed b, uint256 indexed badge)";

sol! {
    function deposit(address to, uint256 coins);
    event Transfer(address indexed from, address indexed to, uint256 value);
}

fn at(number: u8) -> Address {
    Address::with_last_byte(number)
}

#[derive(Default)]
struct World {
    codes: HashMap<Address, Vec<u8>>,
    slots: HashMap<(Address, B256), Address>,
    beacons: HashMap<Address, Address>,
}

impl Accounts for World {
    fn code(&self, address: Address) -> Bytes {
        self.codes.get(&address).cloned().unwrap_or_default().into()
    }

    fn storage(&self, address: Address, slot: U256) -> U256 {
        let value = self.slots.get(&(address, slot.into()));
        value.map_or(U256::ZERO, |value| U256::from_be_slice(value.as_slice()))
    }

    fn call(&self, to: Address, _: &[u8]) -> Option<Bytes> {
        Some(self.beacons.get(&to)?.abi_encode().into())
    }
}

fn deployed() -> (Project, World, tempfile::TempDir) {
    let (dir, mut world) = (tempfile::tempdir().unwrap(), World::default());
    for (number, name, items) in CONTRACTS {
        let artifact = json!({
            "abi": JsonAbi::parse(items.iter().copied()).unwrap(),
            "bytecode": hex::encode_prefixed([0x61, number]),
            "deployedBytecode": hex::encode_prefixed([0x60, number]),
        });
        let path = dir.path().join(format!("{name}.json"));
        std::fs::write(path, artifact.to_string()).unwrap();
        world.codes.insert(at(number), vec![0x60, number]);
    }
    let limit = Limit::new("artifact_bytes_max", FILE_BYTES_MAX, 1);
    let index = Directories::new(dir.path().to_owned(), limit).listed_index();
    let project = Project::new(index, Arc::default());
    (project, world, dir)
}

#[test]
fn an_event_is_decoded_by_its_emitter_then_by_its_number_of_topics() {
    let (project, world, _dir) = deployed();
    let (first, word) = (Transfer::SIGNATURE_HASH, B256::with_last_byte(7));
    let coins = LogData::new_unchecked(vec![first, word, word], word.into());
    let badge = LogData::new_unchecked(vec![first, word, word, word], Bytes::new());
    let last = |decoder: &Decoder<'_>, emitter: u8, log: &LogData| {
        let mut arguments = decoder.event(at(emitter), log)?.arguments?;
        Some(arguments.pop()?.param.name)
    };
    let mut decoder = Decoder::new(&project, &world);
    for emitter in [1, 2, 9] {
        assert_eq!(last(&decoder, emitter, &coins).unwrap(), "wad");
        assert_eq!(last(&decoder, emitter, &badge).unwrap(), "badge");
    }
    let supplied = JsonAbi::parse([&*COIN_TRANSFER.replace("wad", "mine")]).unwrap();
    decoder.supply(&json!(supplied));
    assert_eq!(last(&decoder, 1, &coins).unwrap(), "wad");
    assert_eq!(last(&decoder, 9, &coins).unwrap(), "mine");
    let none = Project::default();
    let plain = Decoder::new(&none, &world);
    assert_eq!(last(&plain, 1, &coins).unwrap(), "value");
    assert_eq!(last(&plain, 2, &badge).unwrap(), "id");
    let short = LogData::new_unchecked(vec![first, word, word], Bytes::new());
    assert_eq!(last(&decoder, 1, &short), None);
}

#[test]
fn all_standard_signatures_are_valid() {
    for line in COMMON.lines() {
        alloy_json_abi::AbiItem::parse(line).unwrap();
    }
}

#[test]
fn each_kind_of_proxy_has_the_name_of_its_implementation() {
    let (project, mut world, _dir) = deployed();
    let clone = |of: u8| {
        let (before, after) = ("363d3d373d3d3d363d73", "5af43d82803e903d91602b57fd5bf3");
        hex::decode(format!("{before}{}{after}abcd", hex::encode(at(of)))).unwrap()
    };
    let delegation = |to: u8| [&hex!("ef0100")[..], at(to).as_slice()].concat();
    world.slots.insert((at(4), SLOT), at(3));
    world.codes.insert(at(10), vec![0x60, 4]);
    world.slots.insert((at(10), BEACON_SLOT), at(20));
    world.beacons.insert(at(20), at(3));
    world.codes.insert(at(11), clone(3));
    world.codes.insert(at(12), delegation(3));
    // An account that runs a proxy's code has the slot itself.
    world.codes.insert(at(13), delegation(4));
    world.slots.insert((at(13), SLOT), at(1));
    world.codes.insert(at(14), clone(14));
    let decoder = Decoder::new(&project, &world);
    for (address, name, proxy) in [
        (3, Some("Bank"), None),
        (4, Some("Bank"), Some((ProxyKind::Slot, at(3)))),
        (10, Some("Bank"), Some((ProxyKind::Beacon, at(3)))),
        (11, Some("Bank"), Some((ProxyKind::Clone, at(3)))),
        (12, Some("Bank"), Some((ProxyKind::Delegation, at(3)))),
        (13, Some("Coin"), Some((ProxyKind::Delegation, at(1)))),
        (14, None, None),
    ] {
        let identity = decoder.identity(at(address)).unwrap();
        let found = (identity.name.as_deref(), identity.proxy);
        assert_eq!(found, (name, proxy), "{address}");
    }
    assert_eq!(decoder.identity(at(99)), None);
}

#[test]
fn a_headline_names_contracts_accounts_and_creations() {
    let (project, mut world, _dir) = deployed();
    world.slots.insert((at(4), SLOT), at(3));
    let accounts = [at(50), at(51)];
    let names = Narrative::new(Decoder::new(&project, &world), &accounts);
    let call = depositCall::new((at(51), U256::from(5))).abi_encode();
    let line =
        |to, input: &[u8], wei: u64| names.headline(Some(at(50)), to, input, U256::from(wei));
    assert_eq!(
        line(Some(at(4)), &call, 1_500_000_000_000_000_000),
        "Bank.deposit(to: Account 1, coins: 5) with 1.5 ETH from Account 0"
    );
    assert_eq!(
        line(Some(at(4)), &call[..10], 0),
        "Bank.deposit(6 bytes) from Account 0"
    );
    assert_eq!(
        line(Some(at(51)), &[], 10_000_000_000_000_000_000),
        "10 ETH to Account 1 from Account 0"
    );
    assert_eq!(line(None, &[0x61, 1, 7], 0), "deploy Coin from Account 0");
    let with_supply = [&[0x61, 1][..], &U256::from(9).abi_encode()].concat();
    assert_eq!(
        line(None, &with_supply, 0),
        "deploy Coin(supply: 9) from Account 0"
    );
    let salted = [&[0; 32][..], &[0x61, 2]].concat();
    let created = CREATE2_DEPLOYER.create2_from_code([0; 32], [0x61, 2]);
    assert_eq!(
        line(Some(CREATE2_DEPLOYER), &salted, 0),
        format!("deploy Badge by CREATE2 at {created} from Account 0")
    );
}

#[test]
fn offsets_to_the_same_bytes_are_bounded() {
    let params = [Param::parse("bytes[]").unwrap()];
    // Each item points to the same 64 KiB.
    let data = |count: usize| {
        let words = [32, count].into_iter().chain(vec![32 * count; count]);
        let words = words.chain([1 << 16]).map(U256::from);
        let head = words.flat_map(|word| word.to_be_bytes::<32>());
        head.chain(vec![0; 1 << 16]).collect::<Vec<u8>>()
    };
    let few = decode(&params, &data(2)).unwrap();
    assert_eq!(
        few[0].value,
        Value::List(vec![Value::Bytes(vec![0; 1 << 16]); 2])
    );
    assert_eq!(decode(&params, &data(1_000)), None);
    let endless = [Param::parse("uint256[4000000000]").unwrap()];
    assert_eq!(decode(&endless, &data(2)), None);
}

#[test]
fn a_custom_error_names_the_addresses_that_have_a_name() {
    let (project, world, _dir) = deployed();
    let accounts = [at(50)];
    let names = Narrative::new(Decoder::new(&project, &world), &accounts);
    let params = ["address token", "address[] holders"].map(|text| Param::parse(text).unwrap());
    let data = (at(1), vec![at(50), at(99)]).abi_encode_params();
    let cause = crate::Cause::CustomError {
        name: "Frozen".to_owned(),
        arguments: decode(&params, &data).unwrap(),
    };
    let trace = crate::StackTrace::new(cause, data.into(), Vec::new());
    assert_eq!(
        names.failure(&trace),
        format!(
            r#"reverted with Frozen(token: Coin, holders: [Account 0, "{}"])"#,
            at(99)
        )
    );
}
