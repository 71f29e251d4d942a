//! Which rules an upstream block gets.

use super::*;
use Hardfork::{Amsterdam, Bpo2, Cancun, London, Osaka, Prague, Shanghai};
use RulesSource::{Config, Header, Newest, Schedule};

/// A name, the chain id, the fields of the header and `eth_config`, and the rules that follow.
type Row<'a> = (
    &'a str,
    u64,
    &'a [&'a Value],
    &'a Value,
    Hardfork,
    RulesSource,
    FamilyName,
);

fn config(activation: u64, precompiles: &[&str]) -> Value {
    let names: serde_json::Map<_, _> = precompiles
        .iter()
        .map(|name| ((*name).to_owned(), json!("0x01")))
        .collect();
    json!({"current": {"activationTime": activation, "precompiles": names, "blobSchedule": {"max": 9}}})
}

#[test]
fn each_network_gets_its_rules() {
    let (none, cancun, prague, jovian) = (json!({}), cancun(), prague(), jovian());
    let amsterdam = json!({"slotNumber": "0x10", "blockAccessListHash": B256::ZERO});
    let difficulty = |value: u64| json!({"difficulty": format!("{value:#x}")});
    let (one, two) = (difficulty(1), difficulty(2));
    let at = |time: u64| json!({"timestamp": format!("{time:#x}")});
    let (in_2024, in_2025) = (at(1_715_000_000), at(1_750_000_000));
    let arb_os = |version: u64| json!({"mixHash": B256::from(U256::from_limbs([0, version, 9, 1])), "difficulty": "0x1"});
    let (arb_os_32, arb_os_51) = (arb_os(32), arb_os(51));
    let vault = json!({"miner": "0x4200000000000000000000000000000000000011"});
    let shanghai = json!({"withdrawalsRoot": B256::ZERO});
    let (of_prague, of_osaka) = (
        config(0, &["BLS12_G1ADD"]),
        config(0, &["BLS12_G1ADD", "P256VERIFY"]),
    );
    let of_later = config(NOW + 1, &["BLS12_G1ADD", "P256VERIFY"]);
    #[rustfmt::skip]
    let table: &[Row<'_>] = &[
        ("mainnet", 1, &[&prague], &none, Bpo2, Schedule, FamilyName::Ethereum),
        ("mainnet in 2024", 1, &[&cancun, &in_2024], &of_later, Cancun, Schedule, FamilyName::Ethereum),
        ("mainnet after its schedule", 1, &[&prague, &amsterdam], &none, Amsterdam, Header, FamilyName::Ethereum),
        ("Polygon", 137, &[&one], &none, Hardfork::LATEST, Newest, FamilyName::Ethereum),
        ("BSC", 56, &[&prague, &two], &none, Hardfork::LATEST, Newest, FamilyName::Ethereum),
        ("Avalanche", 43_114, &[&cancun, &one], &none, Hardfork::LATEST, Newest, FamilyName::Ethereum),
        ("a network at Prague", 100, &[&prague], &of_prague, Prague, Config, FamilyName::Ethereum),
        ("a network at Osaka", 100, &[&one], &of_osaka, Osaka, Config, FamilyName::Ethereum),
        ("ganache", 1_337, &[&shanghai], &none, Shanghai, Header, FamilyName::Ethereum),
        ("anvil at London", 31_337, &[&two], &none, London, Header, FamilyName::Ethereum),
        ("anvil", 31_337, &[&prague], &none, Hardfork::LATEST, Newest, FamilyName::Ethereum),
        ("Base", 8_453, &[&prague, &jovian], &none, Osaka, Schedule, FamilyName::Optimism),
        ("OP Mainnet in 2025", 10, &[&prague, &in_2025], &none, Prague, Schedule, FamilyName::Optimism),
        ("an unknown OP chain", 777, &[&cancun, &vault, &in_2024], &none, Cancun, Header, FamilyName::Optimism),
        ("an unknown OP chain after Karst", 777, &[&prague, &jovian, &vault], &none, Prague, Header, FamilyName::Optimism),
        ("anvil as an OP chain", 31_337, &[&prague, &vault], &none, Hardfork::LATEST, Newest, FamilyName::Optimism),
        ("Mantle", 5_000, &[&vault], &none, Hardfork::LATEST, Newest, FamilyName::Ethereum),
        ("Arbitrum One", 42_161, &[&arb_os_51], &none, Osaka, Header, FamilyName::Arbitrum),
        ("Arbitrum One in 2024", 42_161, &[&arb_os_32], &none, Cancun, Header, FamilyName::Arbitrum),
    ];
    for (name, chain_id, fields, config, hardfork, source, family) in table {
        let base = base_of(
            *chain_id,
            &upstream_block(fields),
            config,
            &ForkChoices::default(),
        );
        let network = base.network.as_ref().unwrap();
        assert_eq!(
            (base.hardfork, network.source),
            (*hardfork, *source),
            "{name}"
        );
        let kind = |family| std::mem::discriminant::<Family>(&family);
        assert_eq!(kind(network.family), kind((*family).into()), "{name}");
        // The block of the fork runs by them, too.
        let spec = base.rules(&crate::testing::spec(Hardfork::LATEST));
        assert_eq!(spec.rules(&base.header).fork, *hardfork, "{name}");
        assert_eq!(
            base.header.excess_blob_gas.is_some(),
            *hardfork >= Cancun,
            "{name}"
        );
        assert_survives_encoding(&base, name);
    }
}

fn assert_survives_encoding(base: &ForkBase, name: &str) {
    assert!(base.is_encodable(), "{name}");
    let bytes = postcard::to_vec(base).unwrap();
    assert_eq!(
        postcard::from_bytes::<ForkBase>(&bytes).unwrap(),
        *base,
        "{name}"
    );
    assert_eq!(
        serde_json::from_value::<ForkBase>(json!(base)).unwrap(),
        *base,
        "{name}"
    );
}

#[test]
fn what_is_not_emulated_has_one_warning() {
    let unknown = json!({"inclusionListRoot": B256::ZERO});
    for (chain_id, fields, words) in [
        (1, &unknown, Some("inclusionListRoot")),
        (1, &json!({"totalDifficulty": "0x1"}), None),
        (137, &unknown, None),
        (10, &unknown, None),
        (
            777,
            &json!({"miner": SEQUENCER_FEE_VAULT}),
            Some("`--hardfork osaka`"),
        ),
        (8_453, &unknown, Some("B20")),
        (42_161, &unknown, Some("Stylus")),
        (7, &json!({"l1BatchNumber": "0x1"}), Some("zkSync")),
    ] {
        let base = base_of(
            chain_id,
            &upstream_block(&[fields]),
            &Value::Null,
            &ForkChoices::default(),
        );
        assert_eq!(
            base.warnings().len(),
            usize::from(words.is_some()),
            "{chain_id}"
        );
        assert!(
            base.warnings()
                .iter()
                .zip(words)
                .all(|(warning, words)| warning.contains(words)),
            "{chain_id}"
        );
    }
}

/// Earlier versions end a fork's entry with an `Option` of the replayed block.
#[test]
fn a_fork_without_a_network_has_the_bytes_of_earlier_versions() {
    let mut base = base_of(
        1,
        &upstream_block(&[]),
        &Value::Null,
        &ForkChoices::default(),
    );
    base.network = None;
    let header = Bytes::from(alloy_rlp::encode(&base.header));
    let ids = (
        header,
        base.hash,
        base.chain_id,
        base.hardfork,
        base.gas_limit,
    );
    let earlier = (ids, &base.facts, &base.shown, false, None::<u8>);
    assert_eq!(
        postcard::to_vec(&base).unwrap(),
        postcard::to_vec(&earlier).unwrap()
    );
}

/// The dates are those of the superchain registry and of Base's list of upgrades.
#[test]
fn osaka_begins_at_each_network_s_own_date() {
    for (chain_id, date) in [
        (10, 1_783_526_401),
        (130, 1_783_526_401),
        (7_777_777, 1_783_526_401),
        (11_155_420, 1_781_712_001),
        (480, 1_789_992_000),
        (8_453, 1_779_991_200),
        (84_532, 1_776_708_000_u64),
    ] {
        let hardforks = [date - 1, date].map(|time| {
            let block = upstream_block(&[
                &prague(),
                &jovian(),
                &json!({"timestamp": format!("{time:#x}")}),
            ]);
            // P256VERIFY is in this response before and after Osaka.
            let config = config(0, &["BLS12_G1ADD", "P256VERIFY"]);
            base_of(chain_id, &block, &config, &ForkChoices::default()).hardfork
        });
        assert_eq!(hardforks, [Prague, Osaka], "{chain_id}");
    }
}

/// anvil's cache keeps neither `extraData` nor `requestsHash`.
#[test]
fn the_dates_complete_a_header_with_few_fields() {
    let block = upstream_block(&[
        &cancun(),
        &json!({"timestamp": format!("{:#x}", 1_773_000_000)}),
    ]);
    let base = base_of(10, &block, &Value::Null, &ForkChoices::default());
    assert_eq!(base.hardfork, Prague);
    assert!(matches!(base.family(), Family::Optimism(rules) if rules.upgrade == OpUpgrade::Jovian));
}

#[test]
fn a_fork_under_amsterdam_continues_from_the_network_s_slot() {
    let choices = ForkChoices {
        hardfork: Some(Amsterdam),
        chain_id: Some(31_337),
        ..ForkChoices::default()
    };
    let base = base_of(1, &upstream_block(&[&prague()]), &Value::Null, &choices);
    let spec = base.rules(&crate::testing::spec(Hardfork::LATEST));
    assert_eq!(
        crate::block::next_slot(&spec, &base.header, NOW + 12),
        15_264_665
    );
}

#[test]
fn a_replayed_transaction_with_a_refund_of_the_sequencer_gives_a_warning() {
    use op_alloy_consensus::{PostExecPayload, SDMGasEntry};
    let deposit = |byte: u8| {
        json!({
            "type": "0x7e", "hash": B256::repeat_byte(byte), "sourceHash": B256::repeat_byte(byte),
            "from": Address::ZERO, "to": Address::ZERO, "value": "0x0", "gas": "0x5208", "input": "0x",
        })
    };
    let payload = PostExecPayload {
        version: 1,
        block_number: 0x0160_0001,
        gas_refund_entries: vec![SDMGasEntry {
            index: 1,
            gas_refund: 2_500,
        }],
    };
    let post_exec =
        json!({"type": "0x7d", "hash": B256::repeat_byte(3), "input": payload.to_rlp_bytes()});
    let next = upstream_block(&[
        &prague(),
        &json!({"transactions": [deposit(1), deposit(2), post_exec]}),
    ]);
    let block = upstream_block(&[&prague(), &jovian()]).to_string();
    let fork_at = |last: u8| {
        let responses = LiveAnswers {
            chain_id: 10,
            block: &block,
            config: &Value::Null,
            next: Some((&next, B256::repeat_byte(last))),
        };
        ForkBase::of_live(responses, &ForkChoices::default())
    };
    assert!(fork_at(1).unwrap().warnings().is_empty());
    assert!(fork_at(2).unwrap().warnings()[0].contains("opGasRefund"));
    assert!(fork_at(3).unwrap_err().to_string().contains("0x7d"));
}
