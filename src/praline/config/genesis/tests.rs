#![allow(clippy::unwrap_used)]

use crate::config::{Config, ConfigError, Settings};
use alloy::primitives::{Address, U256};
use praline_chain::spec::Hardfork;
use serde_json::{Value, json};

const FIRST: &str = "f39Fd6e51aad88F6F4ce6aB8827279cffFb92266";

fn config(file: &Value, keys: &[(&'static str, &str)]) -> Result<Config, ConfigError> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("genesis.json");
    std::fs::write(&path, file.to_string()).unwrap();
    let mut settings = Settings::default();
    settings.set_text("chain.genesis_file", path.to_str().unwrap(), "--init");
    for (key, text) in keys {
        settings.set_text(key, text, "--flag");
    }
    Config::parse("", None, &settings)
}

#[test]
fn the_flag_the_imitated_node_and_the_file_decide_the_meaning() {
    let file = |config: Value| json!({"config": config, "alloc": {}});
    let plain = file(json!({"chainId": 5}));
    let berlin = file(json!({"chainId": 5, "berlinBlock": 0}));
    let clique = file(json!({"chainId": 5, "berlinBlock": 0, "clique": {}}));
    let (auto, like) = (("chain.genesis_as", "auto"), ("server.like", "anvil"));
    let op = file(json!({"chainId": 5, "optimism": {"eip1559Elasticity": 6}}));
    let family = ("chain.network", "optimism");
    for (file, keys, fork, warning) in [
        (&op, vec![auto], Hardfork::LATEST, Some("`--optimism`")),
        (
            &op,
            vec![auto, family],
            Hardfork::LATEST,
            Some("ignored: `config.optimism`"),
        ),
        (&plain, vec![auto], Hardfork::LATEST, None),
        (&plain, vec![like], Hardfork::Frontier, Some("no ether")),
        (&berlin, vec![auto], Hardfork::Berlin, Some("no ether")),
        (
            &berlin,
            vec![auto, like],
            Hardfork::LATEST,
            Some("`--hardfork`"),
        ),
        (&clique, vec![auto], Hardfork::LATEST, Some("clique")),
        (&json!({}), vec![auto], Hardfork::LATEST, Some("is 1")),
    ] {
        let config = config(file, &keys).unwrap();
        assert_eq!(config.chain.genesis_rules().fork, fork, "{file} {keys:?}");
        let said = config.warnings().concat();
        assert!(
            warning.map_or(said.is_empty(), |text| said.contains(text)),
            "{said}"
        );
    }
    let error = config(&clique, &[]).unwrap_err().to_string();
    assert!(error.contains("`--init` takes its accounts"), "{error}");
}

#[test]
fn what_the_chain_does_not_get_is_named_in_one_warning() {
    let rules =
        json!({"chainId": 5, "LondonBlock": 0, "ethash": {}, "zeroBaseFee": true, "moonTime": 0});
    let alloc = json!({FIRST: {"balance": "1", "privateKey": "ac09"}});
    let besu = json!({"config": rules, "alloc": alloc, "gasLimit": "0x800000", "gasUsed": "0x0"});
    let said = config(&besu, &[]).unwrap().warnings();
    let list =
        ": `alloc.*.privateKey`, `config.moonTime`, `config.zeroBaseFee` (use `--base-fee 0`)";
    assert!(
        matches!(&said[..], [one] if one.ends_with(list)),
        "{said:?}"
    );

    let dump = json!({"block": {"number": "0x1"}, "accounts": alloc});
    let keys = [("chain.genesis_as", "auto"), ("chain.chain_id", "31337")];
    let said = config(&dump, &keys).unwrap().warnings();
    assert!(
        matches!(&said[..], [one] if one.contains("`--load-state`")),
        "{said:?}"
    );
}

/// The values are those of anvil 1.7.1.
#[test]
fn anvil_takes_accounts_keys_and_a_part_of_the_header() {
    let file = json!({
        "config": {"chainId": 77}, "timestamp": "0x1000", "number": "0x5", "baseFeePerGas": "0x100",
        "gasLimit": "0x800000", "difficulty": "0x20000", "extraData": "0x1234", "coinbase": Address::repeat_byte(0xcd),
        "alloc": {FIRST: {"balance": "7"}, ("12".repeat(20)): {"balance": "0", "secretKey": "01".repeat(32)}},
    });
    let spec = config(&file, &[("chain.genesis_as", "anvil")])
        .unwrap()
        .chain;
    let genesis = &spec.genesis;
    assert_eq!(
        (
            spec.chain_id,
            genesis.number,
            genesis.timestamp,
            genesis.base_fee,
            genesis.gas_limit
        ),
        (77, 5, 0x1000, 0x100, 30_000_000)
    );
    assert_eq!(genesis.coinbase, Address::repeat_byte(0xcd));
    assert!(genesis.difficulty.is_zero() && genesis.extra_data.is_empty());
    assert!(spec.dev.clock_from_genesis && genesis.system_contracts);
    let balance = |index: usize| genesis.alloc[&spec.accounts[index].address].balance;
    assert_eq!(balance(0), U256::from(7));
    assert_eq!(balance(1), U256::from(10_u128.pow(22)));
    assert_eq!(spec.accounts.len(), 11);
}
