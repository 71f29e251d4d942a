//! Tests that the key of each flag exists, and that flags override the config.

use super::{ColorChoice, config_of, flags, settings_of};
use crate::{
    config::{BUILTIN_CONFIG, Config, FilesConfig},
    node::DumpFiles,
};
use praline_chain::pruning::{KeepHistory, Window};
use std::{collections::BTreeSet, path::PathBuf};

/// The keys that `chain-config/cluster.toml` shows, in a comment or not, with their tables.
fn shown() -> BTreeSet<String> {
    let (mut table, mut keys) = (String::new(), BTreeSet::new());
    for line in BUILTIN_CONFIG.lines() {
        let line = line.trim_start_matches("# ");
        if let Some(name) = line.strip_prefix('[') {
            let name = name.trim_start_matches('[').split(']').next().unwrap();
            name.clone_into(&mut table);
        } else if let Some((key, _)) = line.split_once(" = ") {
            keys.insert(format!("{table}.{key}"));
        }
    }
    keys
}

#[test]
fn every_flag_sets_a_key_that_the_shipped_config_explains() {
    let shown = shown();
    let mut count = 0;
    for (flag, key) in flags::keys() {
        let is_table = shown
            .iter()
            .any(|shown| shown.split('.').next() == Some(key));
        assert!(shown.contains(key) || is_table, "{flag}: `{key}`");
        count += 1;
    }
    assert!(count > 80, "{count}");
}

#[test]
fn flags_of_dumps_beat_the_config() {
    let path = |text: &str| Some(PathBuf::from(text));
    let dumps = |words: &[&str], files: &str| {
        let text = format!("[files]\n{files}\n");
        let config = Config::parse(&text, None, &settings_of(words)).unwrap();
        DumpFiles::from(&config.files)
    };
    let both = "state = \"both.json\"\nstate_interval_seconds = 7";
    let of_file = dumps(&[], both);
    assert_eq!(
        (of_file.load, of_file.dump),
        (path("both.json"), path("both.json"))
    );
    assert!(!of_file.must_exist, "a first start has no dump yet");
    assert_eq!(of_file.interval.map(|interval| interval.as_secs()), Some(7));
    let loaded = dumps(&["--load-state", "l.json", "-s", "3"], both);
    assert_eq!(
        (loaded.load, loaded.dump),
        (path("l.json"), path("both.json"))
    );
    assert!(loaded.must_exist);
    assert_eq!(loaded.interval.map(|interval| interval.as_secs()), Some(3));
    let one = "load_state = \"one.json\"";
    let of_file = dumps(&[], one);
    assert_eq!((of_file.load, of_file.dump), (path("one.json"), None));
    assert!(of_file.must_exist);
    let flagged = dumps(&["--state", "s.json"], one);
    assert_eq!((flagged.load, flagged.must_exist), (path("s.json"), false));
    assert_eq!(config_of(&[]).unwrap().files, FilesConfig::default());
}

#[test]
fn flags_of_display_and_storage_beat_the_config() {
    let text = "[display]\nverbosity = 2\ncolor = \"never\"\nconsole_log = false\nlog_file = \"x.log\"\n\
                [storage]\nephemeral = true\n";
    let config = |words: &[&str]| Config::parse(text, None, &settings_of(words)).unwrap();
    let plain = config(&[]);
    assert_eq!(plain.display.verbosity, 2);
    assert!(plain.storage.ephemeral);
    let said = config(&["-vvv", "--color", "always", "--log-file", "y.log", "--json"]).display;
    assert_eq!((said.verbosity, said.color), (3, ColorChoice::Always));
    assert_eq!(said.log_file, Some(PathBuf::from("y.log")));
    assert!(said.json && !said.console_log);
    let storage = config(&["--data-dir", "x"]).storage;
    assert_eq!(
        (storage.data_dir, storage.ephemeral),
        (Some("x".into()), false)
    );
}

/// Returns the settings that apply to a fork: its options, and the parts of the chain spec that are not from upstream.
fn applied_by_forks(config: &Config) -> String {
    let mut choices = config.fork.options.choices.clone();
    choices.unapplied = None;
    let (spec, mut dev) = (&config.chain, config.chain.dev.clone());
    (dev.clock_from_genesis, dev.create2_deployer) = (false, true);
    let pool = (spec.order, spec.min_gas_price, spec.auto_impersonate);
    let local = (spec.mining, pool, &spec.limits, dev, spec.genesis.coinbase);
    let habits = (config.local.shares_seconds, config.local.habits);
    let trailing_blocks = config.member_settings(1).trailing_blocks;
    format!("{choices:?} {local:?} {habits:?} {trailing_blocks}")
}

#[test]
fn a_fork_applies_each_flag_of_the_chain_or_says_that_it_does_not() {
    let dir = tempfile::tempdir().unwrap();
    let genesis = dir.path().join("genesis.json");
    let text =
        r#"{"config":{"chainId":31337},"gasLimit":"0x1c9c380","difficulty":"0x1","alloc":{}}"#;
    std::fs::write(&genesis, text).unwrap();
    let plain = config_of(&[]).unwrap();
    assert_eq!(plain.fork.options.choices.unapplied, None);
    // A start locks the accounts after it has forked, so that key does not reach the chain's spec.
    let describes_chain = |key: &str| {
        (key.starts_with("chain.") && key != "chain.lock_accounts") || key.starts_with("mining.")
    };
    let rows = flags::keys().filter(|(_, key)| describes_chain(key));
    let rows: BTreeSet<&str> = rows.map(|(row, _)| row).collect();
    assert!(rows.len() > 30, "{rows:?}");
    for row in rows {
        let flag = row.split(' ').find(|word| word.starts_with("--")).unwrap();
        let value = row
            .split_once('<')
            .map(|(_, name)| match name.trim_end_matches(['>', '.']) {
                "FORK" => "cancun",
                "NAME" => "optimism",
                "FILE" => genesis.to_str().unwrap(),
                "ADDRESS" => "0x00000000000000000000000000000000000000aa",
                "HEX" => "0x01",
                "ORDER" => "fifo",
                "MODE" => "strict",
                "GAS" | "BYTES" => "100000",
                _ => "7",
            });
        let mut words: Vec<&str> = [flag].into_iter().chain(value).collect();
        if flag == "--mixed-mining" {
            words.extend(["--block-time", "1"]);
        }
        if flag == "--any-chain-id" {
            words.push("--ephemeral");
        }
        let config = config_of(&words).unwrap();
        let unapplied = config.fork.options.choices.unapplied.as_ref();
        match unapplied {
            Some(message) => assert!(message.contains(flag), "{flag}: {message}"),
            None => assert_ne!(
                applied_by_forks(&config),
                applied_by_forks(&plain),
                "{flag}"
            ),
        }
    }
}

#[test]
fn flags_bound_the_history() {
    let kept = |words: &[&str], is_new_chain| {
        let mut history = config_of(words).unwrap().history;
        history.is_new_chain = is_new_chain;
        history.kept()
    };
    let blocks = |count| Some(Window::Blocks(count));
    let week = KeepHistory::new(Some(Window::Seconds(604_800)), None);
    assert_eq!(kept(&[], true), KeepHistory::default());
    assert_eq!(kept(&["--keep-history", "7d"], false), week);
    let keeper = KeepHistory {
        transactions: blocks(5),
        ..KeepHistory::default()
    };
    for (words, wanted) in [
        (&["--prune-history"][..], KeepHistory::new(None, blocks(1))),
        (&["--prune-history", "5"], KeepHistory::new(None, blocks(6))),
        (&["--transaction-block-keeper", "5"], keeper),
    ] {
        assert_eq!(kept(words, true), wanted, "{words:?}");
        assert_eq!(kept(words, false), KeepHistory::default(), "{words:?}");
    }
    for wrong in ["0", "7y"] {
        assert!(config_of(&["--keep-history", wrong]).is_err());
    }
}
