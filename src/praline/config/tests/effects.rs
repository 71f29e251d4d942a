//! Tests that each key changes the checked config, and that it reaches a tab unless a warning names
//! it. The compiler reports a field of the config that nothing reads.

use super::*;
use praline_upstream::{Options, UpstreamUrl};
use serde_json::json;

/// Keys that need a value of their own, or other keys beside them. All others take the first of
/// [`USUAL_VALUES`] that they accept.
const SAMPLES: &str = r#"
account.address = "0x1212121212121212121212121212121212121212"; account.balance_ether = 1
account.balance_ether = 1; account.mnemonic_index = 12
account.mnemonic_index = 12; account.balance_ether = 1
account.private_key = "0x1212121212121212121212121212121212121212121212121212121212121212"; account.balance_ether = 1
accounts.check_mnemonic = false; accounts.mnemonic = "any text"
accounts.derivation_path = "m/1/"
accounts.funded = "0x1212121212121212121212121212121212121212:5"
accounts.mnemonic = "myth like bonus scare over problem client lizard pioneer submit female collect"
chain.any_chain_id = true; storage.ephemeral = true
chain.clock = "genesis"
chain.coinbase = "0x1212121212121212121212121212121212121212"
chain.default_transaction_gas = 77777
chain.difficulty = 7; chain.hardfork = "london"
chain.extra_data = "0x12"
chain.gas_limit = 77777777
chain.genesis_as = "anvil"; chain.genesis_file = GENESIS
chain.genesis_file = GENESIS
chain.hardfork = "london"
chain.lock_accounts = true; server.like = "ganache"
chain.network = "optimism"
chain.pool_balance_checks = false
chain.unlocked = ["0x1212121212121212121212121212121212121212"]
chains.NAME.chain.hardfork = "london"
chains.NAME.fork.block = 7; chains.NAME.fork.network = "base"
chains.NAME.fork.url = "base"
cluster.election_timeout_max_ms = 777
cluster.founders = "0x1212121212121212121212121212121212121212121212121212121212121212"
cluster.reads = "local"
display.color = "never"
fork.headers = ["Name: value"]
fork.own_gas_limit = 77777777
fork.password = "secret"; fork.url = "https://eth.example"; fork.username = "me"
fork.rules = "london"
fork.sources = "https://sourcify.example"; fork.url = "https://eth.example"
fork.transaction = "0x1212121212121212121212121212121212121212121212121212121212121212"
fork.url_file = URL_FILE
fork.username = "me"; fork.url = "https://eth.example"
measure.coverage_include = ["tests"]
mining.automine = false
mining.instamine = "strict"
mining.order = "fifo"
peers.host = "0.0.0.0"
server.anonymous = "none"
server.errors = "anvil"
server.host = "0.0.0.0"
server.like = "anvil"
server.rpc_endpoint = "/rpc"
"#;

const USUAL_VALUES: [&str; 7] = [
    "true",
    "false",
    "333",
    "77",
    "\"base\"",
    "\"https://eth.example\"",
    "[\"base\"]",
];

/// These keys are for the process that serves the tabs.
const OF_THE_SERVER: [&str; 3] = ["display.", "process.", "peers.host"];

/// Parses lines of `table.key = value`. Those of `account` make one table.
fn config_with(lines: &[&str], dir: &Path) -> Option<Config> {
    let path = |name| format!("'{}'", dir.join(name).display());
    let (account, others): (Vec<&str>, Vec<&str>) =
        lines.iter().partition(|line| line.starts_with("account."));
    let mut text = others.join("\n");
    if !account.is_empty() {
        text += "\n[accounts]\n[[account]]\n";
        text += &account.join("\n").replace("account.", "");
    }
    let text = (text.replace("NAME", "side"))
        .replace("GENESIS", &path("genesis.json"))
        .replace("URL_FILE", &path("url"));
    parse(&text).ok()
}

/// Returns all that a start can see of a config. `Debug` hides what concerns a fork's provider.
fn seen_natively(config: &Config) -> (String, &[UpstreamUrl], &Options) {
    let settings = config.member_settings(1);
    let logged = config.declaration().mentioned;
    let shares_work = config.shares_work();
    let text = format!("{config:?} {settings:?} {logged:?} {shares_work}");
    (text, &config.fork.urls, &config.fork.options)
}

fn seen_by_tabs(config: &Config) -> serde_json::Value {
    json!([config.tab_settings(1), config.tab_rpc_settings()])
}

#[test]
fn every_key_changes_the_config_and_reaches_a_tab_or_is_named() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let genesis = r#"{"config": {"chainId": 5}, "gasLimit": 5000, "difficulty": 1, "alloc": {}}"#;
    fs::write(dir.join("genesis.json"), genesis).unwrap();
    fs::write(dir.join("url"), "https://eth.example").unwrap();
    let names = include_str!("../../../../tests/surface.txt").lines();
    let keys = names.filter_map(|name| name.strip_prefix("key "));
    // No member can be written without all of its keys, and the relay is a part of its address.
    let is_of_member = |key: &str| key.starts_with("member.") || key == "peers.relay";
    let keys: Vec<&str> = keys.filter(|key| !is_of_member(key)).collect();
    assert!(keys.len() > 200, "{keys:?}");

    let mut problems = Vec::new();
    for key in keys {
        let own = SAMPLES
            .lines()
            .find(|line| line.starts_with(&format!("{key} = ")));
        let usual = USUAL_VALUES.iter().map(|value| format!("{key} = {value}"));
        let samples = own.map_or_else(|| usual.collect(), |own| vec![own.to_owned()]);
        let changed = samples.iter().find_map(|sample| {
            let lines: Vec<&str> = sample.split("; ").collect();
            let with = config_with(&lines, dir)?;
            let without = config_with(&lines[1..], dir).unwrap_or_else(|| parse("").unwrap());
            (seen_natively(&with) != seen_natively(&without)).then_some((with, without))
        });
        let Some((with, without)) = changed else {
            problems.push(format!("no sample of `{key}` changes the config"));
            continue;
        };
        let reaches_tabs = seen_by_tabs(&with) != seen_by_tabs(&without)
            || OF_THE_SERVER.iter().any(|start| key.starts_with(start));
        let is_named = with.ignored_by_tabs().iter().any(|name| {
            let name = name.trim_matches('`').replace("side", "NAME");
            key == name || key.starts_with(&format!("{name}."))
        });
        if reaches_tabs == is_named {
            problems.push(format!(
                "`{key}` reaches tabs and is named: both {is_named}"
            ));
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}

#[test]
fn a_tab_reads_the_settings_that_it_is_sent() {
    let config = parse("server.like = 'ganache-6'\nserver.tokens_max = 3").unwrap();
    let sent = seen_by_tabs(&config);
    let read: (praline_replica::MemberSettings, praline_rpc::RpcSettings) =
        serde_json::from_value(sent).unwrap();
    assert_eq!(
        format!("{:?}", read.0),
        format!("{:?}", config.tab_settings(1))
    );
    assert_eq!(read.1, config.tab_rpc_settings());
}
