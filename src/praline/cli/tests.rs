#![allow(clippy::unwrap_used)]

mod ganache_options;
mod habits;
mod reference;
mod settings;
mod surface;

use super::{
    CliError,
    flags::{self, Cli, Command},
    ganache,
};
use crate::config::{Config, ConfigError, Settings};
use clap::{ArgMatches, FromArgMatches as _, error::ErrorKind};
use praline_output::ColorChoice;
use praline_rpc::{ErrorProfile, Listen};
use std::net::IpAddr;

fn matched(words: &[&str]) -> Result<ArgMatches, clap::Error> {
    let words = ganache::translate(words.iter().map(std::ffi::OsString::from));
    let words = std::iter::once("praline".into()).chain(words);
    flags::command().try_get_matches_from(words)
}

fn parse(words: &[&str]) -> Result<Cli, clap::Error> {
    Cli::from_arg_matches(&matched(words)?)
}

fn settings_of(words: &[&str]) -> Settings {
    flags::settings(&matched(words).unwrap()).unwrap()
}

/// A single node with these flags.
fn config_of(words: &[&str]) -> Result<Config, ConfigError> {
    Config::generate(&[[1; 32]], 8545, &settings_of(words))
}

#[test]
fn flags_have_anvils_and_ganaches_names() {
    let spellings: [(&[&str], &[&str]); 10] = [
        (&["-b", "2"], &["--block-time", "2"]),
        (&["--blockTime", "2"], &["--block-time", "2"]),
        (&["--no-mine"], &["--no-mining"]),
        (&["--base-fee", "7"], &["--block-base-fee-per-gas", "7"]),
        (&["--chain.chainId", "7"], &["--chain-id", "7"]),
        (&["-e", "3"], &["--balance", "3"]),
        (&["-l", "30000"], &["--gas-limit", "30000"]),
        (&["-i", "7"], &["--network-id", "7"]),
        (&["--auto-unlock"], &["--auto-impersonate"]),
        (&["--no-create2"], &["--disable-default-create2-deployer"]),
    ];
    for (short, long) in spellings {
        let (short, long) = (settings_of(short), settings_of(long));
        assert_eq!(format!("{short:?}"), format!("{long:?}"));
        assert_ne!(format!("{long:?}"), format!("{:?}", settings_of(&[])));
    }
    assert!(settings_of(&["--silent"]).display().quiet);
    assert_eq!(settings_of(&["keys", "-vvv"]).display().verbosity, 3);
    let dir = config_of(&["--db", "x"]).unwrap().storage.data_dir;
    assert_eq!(dir.unwrap().to_str(), Some("x"));
    let node = parse(&["node", "--node", "b", "--data-dir", "x"]).unwrap();
    assert!(matches!(node.command, Some(Command::Node(node)) if node.node.as_deref() == Some("b")));
}

#[test]
fn flags_reach_the_chain() {
    let words = "-a 3 --balance 0.25 --chain-id 7 -i 8 -k shanghai -l 1000000 --gas-price 5 --base-fee 6 --timestamp 9 \
                 --number 10 --disable-code-size-limit --disable-block-gas-limit --enable-tx-gas-limit \
                 --auto-impersonate -b 1.5 --mixed-mining --order fifo --max-transactions 11 --reads local \
                 --write-timeout 900 --host 0.0.0.0 --allow-origin https://x.example";
    let words: Vec<&str> = words.split_whitespace().collect();
    let config = config_of(&words).unwrap();
    let chain = &config.chain;
    assert_eq!(
        (chain.accounts.len(), chain.chain_id, chain.network_id),
        (3, 7, 8)
    );
    assert_eq!(chain.genesis_rules().fork.name(), "shanghai");
    assert_eq!((chain.min_gas_price, chain.genesis.base_fee), (5, 6));
    assert_eq!(
        (chain.genesis.gas_limit, chain.genesis.timestamp),
        (1_000_000, 9)
    );
    assert_eq!(chain.genesis.number, 10);
    assert_eq!(chain.limits.code_size, Some(usize::MAX));
    assert!(!chain.limits.block_gas_limit && chain.limits.transaction_gas_limit);
    assert_eq!(chain.limits.transactions_per_block, Some(11));
    assert!(chain.auto_impersonate && chain.mining.automine);
    assert_eq!(chain.mining.interval_ms, 1500);
    assert_eq!(chain.order, praline_chain::spec::Order::Fifo);
    assert_eq!(
        config.member_settings(1).reads,
        praline_replica::Reads::Local
    );
    assert_eq!(config.timing.write_timeout_ms, 900);
    assert_eq!(config.server.host, ["0.0.0.0".parse::<IpAddr>().unwrap()]);
    assert_eq!(config.server.allow_origin, "https://x.example");
}

#[test]
fn phrases_are_given_drawn_or_derived() {
    let phrase = |words: &[&str]| config_of(words).unwrap().wallet.unwrap().mnemonic;
    assert!(phrase(&[]).ends_with("test junk"));
    assert!(phrase(&["-d"]).starts_with("myth like bonus"));
    assert_eq!(phrase(&["-m", &phrase(&["-d"])]), phrase(&["-d"]));
    for words in ["12", "15", "18", "21", "24"] {
        let random = phrase(&["--mnemonic-random", words]);
        assert_eq!(random.split(' ').count().to_string(), words);
    }
    let random = || phrase(&["--mnemonic-random"]);
    assert_ne!(random(), random());
    let seeded = || phrase(&["--mnemonic-seed-unsafe", "5"]);
    assert_eq!(seeded(), seeded());
    let wrong = flags::settings(&matched(&["--mnemonic-random", "13"]).unwrap());
    let wrong = wrong.unwrap_err();
    assert_eq!(wrong.code(), 2);
    assert_eq!(
        wrong.to_string(),
        "`--mnemonic-random`: a phrase has 12, 15, 18, 21 or 24 words, not 13"
    );
    let ganache = config_of(&["-d", "-a", "1"]).unwrap();
    assert_eq!(
        ganache.chain.accounts[0].address.to_string(),
        "0x90F8bf6A479f320ead074411a4B0e7944Ea8c9C1"
    );
}

#[test]
fn wrong_flags_are_refused() {
    for (words, kind) in [
        (&["--nodes", "0"][..], ErrorKind::ValueValidation),
        (&["--nodes", "16"], ErrorKind::ValueValidation),
        (&["--balance", "-1"], ErrorKind::UnknownArgument),
        (&["-b", "-1"], ErrorKind::UnknownArgument),
        (&["--frobnicate"], ErrorKind::UnknownArgument),
        (
            &["--no-cors", "--allow-origin", "x"],
            ErrorKind::ArgumentConflict,
        ),
        (
            &["--data-dir", "x", "--ephemeral"],
            ErrorKind::ArgumentConflict,
        ),
        (&["--no-mining", "-b", "1"], ErrorKind::ArgumentConflict),
        (&["-d", "-m", "x"], ErrorKind::ArgumentConflict),
        (&["--port", "1", "node"], ErrorKind::ArgumentConflict),
        (&["node", "--chain-id", "1"], ErrorKind::UnknownArgument),
    ] {
        let error = parse(words).unwrap_err();
        assert_eq!(error.kind(), kind, "{words:?}");
        assert_eq!(error.exit_code(), 2);
    }
    for (words, message) in [
        (
            &["--chain-id", "x"][..],
            "`--chain-id`: invalid value: string \"x\"",
        ),
        (
            &["--instamine", "lazy"],
            "`--instamine`: unknown variant `lazy`",
        ),
        (
            &["--timestamp", "yesterday"],
            "`--timestamp`: `yesterday` is not a time;",
        ),
        (
            &[
                "--vm-errors-on-rpc-response",
                "--throw-on-transaction-failures",
            ],
            "`--throw-on-transaction-failures`: a failed transaction has either ganache's or Hardhat's error",
        ),
    ] {
        let error = CliError::from(config_of(words).unwrap_err());
        assert_eq!(error.code(), 2);
        assert!(error.to_string().starts_with(message), "{error}");
    }
    let alone = flags::settings(&matched(&["--account", "0x12"]).unwrap());
    assert_eq!(alone.unwrap_err().code(), 2);
}

#[test]
fn the_upstream_node_is_named_as_in_anvil_and_ganache() {
    for words in [
        &["-f", "https://x/KEY@17"][..],
        &["--fork-url", "https://x/KEY", "--fork-block-number", "17"],
        &["--rpc-url", "https://x/KEY@17"],
        &["--fork.url", "https://x/KEY", "--fork.blockNumber", "17"],
    ] {
        let fork = config_of(words).unwrap().fork;
        assert_eq!(fork.urls[0].to_string(), "https://x", "{words:?}");
        assert_eq!(fork.target.block.as_deref(), Some("17"));
        assert_eq!(fork.target.chain_id, None);
    }
    let words = [
        "--fork-block-number",
        "-5",
        "--chain-id",
        "9",
        "-k",
        "cancun",
    ];
    let headers = ["--fork-header", "A: b, c", "--fork-header", "D: e"];
    let words = [&words[..], &headers, &["--no-rate-limit", "--retries", "2"]].concat();
    let fork = config_of(&words).unwrap().fork;
    assert_eq!(fork.target.block.as_deref(), Some("-5"));
    assert_eq!(fork.target.chain_id, Some(9));
    assert_eq!(fork.target.hardfork.unwrap().name(), "cancun");
    assert_eq!(fork.options.headers, ["A: b, c", "D: e"]);
    assert_eq!(
        (fork.options.retries, fork.options.compute_units),
        (2, None)
    );
    let error = config_of(&["--fork-url", "ftp://x/KEY"]).unwrap_err();
    let error = CliError::from(error).to_string();
    assert!(
        error.contains("https://") && !error.contains("KEY"),
        "{error}"
    );
}

#[test]
fn mining_flags_have_the_meaning_of_anvil() {
    for (words, automine, interval_ms) in [
        (&[][..], true, 0),
        (&["-b", "2"], false, 2000),
        (&["-b", "2s", "--gas-limit", "30_000_000"], false, 2000),
        (&["-b", "0.25"], false, 250),
        (&["-b", "86400"], false, 86_400_000),
        // In ganache, a block time of 0 means automine.
        (&["-b", "0"], true, 0),
        (&["-b", "0.5", "--mixed-mining"], true, 500),
        (&["--no-mining"], false, 0),
    ] {
        // The flag also overrides a config that sets both.
        let text = "[mining]\nautomine = true\ninterval_ms = 7\n";
        let over = Config::parse(text, None, &settings_of(words)).unwrap();
        let own = config_of(words).unwrap();
        for config in [own, over]
            .iter()
            .take(if words.is_empty() { 1 } else { 2 })
        {
            let mining = &config.chain.mining;
            assert_eq!(
                (mining.automine, mining.interval_ms),
                (automine, interval_ms)
            );
        }
    }
    for wrong in ["1.0001", "1000000001", "x", "1.", "18446744073709551615"] {
        let given = flags::settings(&matched(&["-b", wrong]).unwrap());
        assert_eq!(given.unwrap_err().code(), 2, "{wrong}");
    }
}

#[test]
fn a_chain_begins_where_a_block_can_follow() {
    let begin = |number| config_of(&["--number", number]);
    let last = begin("18446744073709551613").unwrap();
    assert_eq!(last.chain.genesis.number, u64::MAX - 2);
    for number in ["18446744073709551614", "18446744073709551615"] {
        assert_eq!(
            begin(number).unwrap_err().to_string(),
            format!(
                "`--number`: {number} is out of range; choose a value from 0 to 18446744073709551613"
            )
        );
    }
}

#[test]
fn flags_of_ganache_have_the_meaning_of_ganache() {
    let pairs: [(&[&str], &[&str]); 23] = [
        (&["--chain.chainId", "7"], &["--chain-id", "7"]),
        (&["--chain.chain-id=7"], &["--chain-id", "7"]),
        (&["--networkId", "7"], &["--network-id", "7"]),
        (&["--chain.hardfork", "merge"], &["-k", "merge"]),
        (
            &["--chain.time", "2026-11-22T10:00:00Z"],
            &["-t", "2026-11-22T10:00:00Z"],
        ),
        (
            &["--chain.vmErrorsOnRPCResponse", "true"],
            &["--vm-errors-on-rpc-response"],
        ),
        (
            &["--chain.allowUnlimitedContractSize"],
            &["--disable-code-size-limit"],
        ),
        (&["--miner.blockTime", "0"], &["--block-time", "0"]),
        (
            &["-g", "0x77359400"],
            &["--default-gas-price", "0x77359400"],
        ),
        (
            &["--miner.blockGasLimit", "0x1c9c380"],
            &["-l", "0x1c9c380"],
        ),
        (
            &["--miner.defaultTransactionGasLimit", "0x15f90"],
            &["--default-transaction-gas-limit", "0x15f90"],
        ),
        (&["--miner.instamine", "strict"], &["--instamine", "strict"]),
        (
            &["--miner.timestampIncrement", "12"],
            &["--timestamp-increment", "12"],
        ),
        (&["--miner.priceBump", "25"], &["--price-bump", "25"]),
        (&["--wallet.totalAccounts", "5"], &["-a", "5"]),
        (
            &["--wallet.deterministic=true", "-a", "1"],
            &["-d", "-a", "1"],
        ),
        (&["--wallet.defaultBalance", "5"], &["-e", "5"]),
        (
            &["--wallet.hdPath", "m,44',60',0',1"],
            &["--derivation-path", "m/44'/60'/0'/1"],
        ),
        (&["-s", "foo"], &["--seed", "foo"]),
        (&["-h", "0.0.0.0"], &["--host", "0.0.0.0"]),
        (&["--server.ws", "false"], &["--no-ws"]),
        (&["--no-server.ws"], &["--no-ws"]),
        (&["--database.dbPath", "here"], &["--data-dir", "here"]),
    ];
    for (theirs, ours) in pairs {
        let (theirs, ours) = (settings_of(theirs), settings_of(ours));
        assert_eq!(format!("{theirs:?}"), format!("{ours:?}"));
        assert_ne!(format!("{ours:?}"), format!("{:?}", settings_of(&[])));
    }
}

#[test]
fn options_of_ganache_can_be_turned_off_and_other_words_stay() {
    let same = |words: &[&str]| format!("{:?}", settings_of(words));
    assert_eq!(
        same(&["--chain.vmErrorsOnRPCResponse", "false"]),
        same(&["--no-vm-errors"])
    );
    assert_eq!(same(&["--server.ws", "true"]), same(&[]));
    let words = ganache::translate(["node", "-n", "b", "--", "--wallet.seed"].map(Into::into));
    assert_eq!(words, ["node", "-n", "b", "--", "--wallet.seed"]);
    let words = [
        "--logging.verbose",
        "--logging.debug",
        "--logging.file",
        "x",
    ];
    let display = settings_of(&words).display();
    assert!(display.log_bodies && display.log_opcodes && display.log_file.is_some());
}

#[test]
fn accounts_of_ones_own_replace_those_of_a_phrase() {
    let key = "0x4f3edf983ac636a65a842ce7c78d9aa706d3b113bce9c46f30d7d21715b23b1d";
    let other = "0x6cbed15c793ce57650b9877cf6fa156fbef513c4e6134f022a85b1ffdd59b2a1";
    let words = [
        "--wallet.accounts",
        &format!("{key},1000000000000000000"),
        "--wallet.accounts",
        &format!("{other},0x10"),
        "-u",
        "0x00000000000000000000000000000000000000aa,1",
    ];
    let config = config_of(&words).unwrap();
    let chain = &config.chain;
    assert_eq!(chain.accounts.len(), 2);
    let first = chain.accounts[0].address;
    assert_eq!(
        first.to_string(),
        "0x90F8bf6A479f320ead074411a4B0e7944Ea8c9C1"
    );
    let balance = |index: usize| chain.genesis.alloc[&chain.accounts[index].address].balance;
    assert_eq!(balance(0).to_string(), "1000000000000000000");
    assert_eq!(balance(1).to_string(), "16");
    let unlocked: Vec<String> = chain.dev.unlocked.iter().map(ToString::to_string).collect();
    assert_eq!(unlocked, ["0x00000000000000000000000000000000000000AA"]);
    let short = config_of(&["--account", "0x12,1"]);
    assert_eq!(
        short.unwrap_err().to_string(),
        "`--account`: a private key has 64 hex digits (32 bytes), this one has 2 characters"
    );
}

#[test]
fn further_settings_reach_the_chain_and_the_servers() {
    let words = "--coinbase 0x00000000000000000000000000000000000000c0 --extra-data 0x1234 --default-gas-price 9 \
                 --disable-min-priority-fee --disable-default-create2-deployer --disable-initcode-size-limit \
                 --memory-limit 0x100000 --disable-pool-balance-checks --instamine strict --price-bump 25 \
                 --timestamp-increment 12 --default-transaction-gas-limit 90000 --timestamp 2018-12-12 \
                 --errors ganache --throw-on-transaction-failures --allowed-hosts a.example,b.example \
                 --rpc-endpoint /rpc --no-ws --ipc /run/x.ipc --call-gas-limit 1000000 -k berlin --difficulty 7";
    let words: Vec<&str> = words.split_whitespace().collect();
    let config = Config::generate(&[[1; 32], [2; 32]], 8545, &settings_of(&words)).unwrap();
    let (chain, dev, server) = (&config.chain, &config.chain.dev, &config.server);
    assert_eq!(chain.genesis.coinbase.as_slice()[19], 0xc0);
    assert_eq!(dev.extra_data.to_string(), "0x1234");
    assert_eq!((dev.default_gas_price, dev.suggested_tip), (Some(9), 0));
    assert!(!dev.create2_deployer && !dev.pool_balance_checks && dev.clock_from_genesis);
    assert_eq!(dev.initcode_size, Some(usize::MAX));
    assert_eq!(dev.memory_bytes, Some(1 << 20));
    assert_eq!(dev.price_bump_percent, 25);
    assert_eq!(dev.timestamp_increment, Some(12));
    assert_eq!(dev.default_transaction_gas, Some(90_000));
    assert_eq!(
        chain.mining.instamine,
        praline_chain::spec::Instamine::Strict
    );
    assert_eq!(chain.genesis.timestamp, 1_544_572_800);
    assert_eq!(chain.genesis.difficulty.to_string(), "7");
    assert_eq!(server.errors, ErrorProfile::Ganache);
    assert!(server.throw_on_transaction_failures);
    let hosts = server.names([]);
    assert!(!hosts.accept("c.example"));
    assert!(
        ["localhost", "a.example", "b.example"]
            .iter()
            .all(|host| hosts.accept(host))
    );
    assert_eq!(server.rpc_endpoint.as_deref(), Some("/rpc"));
    assert!(!server.websockets && server.call_gas_limit == Some(1_000_000));
    let paths: Vec<_> = config
        .members
        .iter()
        .filter_map(|member| config.ipc_path(member))
        .collect();
    assert_eq!(
        paths,
        [
            std::path::Path::new("/run/x.ipc"),
            std::path::Path::new("/run/x-2.ipc")
        ]
    );
}

#[test]
fn host_names_are_checked_where_only_this_machine_can_connect() {
    let takes = |words: &[&str], name| config_of(words).unwrap().server.names([]).accept(name);
    assert!(takes(&[], "host.docker.internal") && takes(&[], "host.containers.internal"));
    assert!(takes(&[], "localhost") && !takes(&[], "x.example"));
    assert!(takes(&["--host", "0.0.0.0"], "x.example"));
    assert!(takes(&["--allowed-hosts", "*"], "x.example"));
    let named = ["--host", "0.0.0.0", "--allowed-hosts", "a.example"];
    assert!(takes(&named, "a.example") && !takes(&named, "x.example"));
    for url in ["https://a.example", "http://a.example:80/t", "a.example:80"] {
        assert!(takes(&["--allowed-hosts", url], "a.example"), "{url}");
    }
}

#[test]
fn remote_admin_reaches_the_server_only_with_its_flag() {
    let is_allowed = |words: &[&str]| {
        let listen = Listen::Address(([127, 0, 0, 1], 0).into());
        config_of(words)
            .unwrap()
            .serve_on(listen)
            .settings
            .remote_admin
    };
    assert!(is_allowed(&["--allow-remote-admin"]));
    assert!(!is_allowed(&[]));
    assert!(!is_allowed(&["--host", "0.0.0.0"]));
}

#[test]
fn flags_without_effect_are_accepted_with_one_warning() {
    let said = |words: &[&str]| parse(words).unwrap().run.compat.warnings();
    for words in [
        &["--max-persisted-states", "5"][..],
        &["--steps-tracing"],
        &["--chain.asyncRequestProcessing", "false"],
        &["--server.wsBinary", "true"],
        &["--server.chunkSize", "1"],
        &["--cache-path", "x"],
        &["--md"],
    ] {
        let warnings = said(words);
        assert_eq!(warnings.len(), 1, "{words:?}");
        assert!(warnings[0].starts_with("`--"), "{warnings:?}");
        assert_eq!(parse(words).unwrap().run.compat.rejection(), None);
    }
    for words in [
        &["--chain.asyncRequestProcessing", "true"][..],
        &["-n", "ethereum"],
        &["--flavor", "ethereum"],
    ] {
        assert!(said(words).is_empty(), "{words:?}");
        assert_eq!(parse(words).unwrap().run.compat.rejection(), None);
    }
    for words in [
        &["--celo"][..],
        &["--flavor", "filecoin"],
        &["--fork.network", "mainnet"],
    ] {
        assert!(
            parse(words).unwrap().run.compat.rejection().is_some(),
            "{words:?}"
        );
    }
}

#[test]
fn times_are_seconds_or_dates() {
    let time =
        |text| config_of(&["--timestamp", text]).map(|config| config.chain.genesis.timestamp);
    for (text, seconds) in [
        ("0", 0),
        ("0x10", 16),
        ("1970-01-01", 0),
        ("2000-02-29T12:34:56Z", 951_827_696),
        ("2018-12-12", 1_544_572_800),
        ("2026-11-22T10:00:00.000Z", 1_795_341_600),
        ("2026-11-22 12:00+02:00", 1_795_341_600),
        ("18446744073709551615", u64::MAX),
    ] {
        assert_eq!(time(text).unwrap(), seconds, "{text}");
    }
    for wrong in [
        "",
        "now",
        "1969-12-31",
        "2026-13-01",
        "2026-11-22T24:00:00Z",
        "2026-1-1",
        "12:00",
    ] {
        assert!(time(wrong).is_err(), "{wrong}");
    }
}

#[test]
fn the_commands_of_containers_are_understood() {
    let dir = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts/docker");
    let mut commands = 0;
    for file in ["Dockerfile", "compose.yaml"] {
        let text = std::fs::read_to_string(dir.join(file)).unwrap();
        for line in text.lines().map(str::trim) {
            let Some(list) = line
                .strip_prefix("CMD ")
                .or_else(|| line.strip_prefix("command: "))
            else {
                continue;
            };
            let mut words: Vec<String> = serde_json::from_str(list).unwrap();
            if words[0] != "praline" {
                words.insert(0, "praline".to_owned()); // the entry point
            }
            flags::command().try_get_matches_from(&words).unwrap();
            commands += 1;
        }
    }
    assert_eq!(
        commands, 4,
        "the health check, and one for each of three nodes"
    );
    let config = Config::load(&dir.join("cluster.toml"), &Settings::default()).unwrap();
    assert_eq!(config.members.len(), 3);
}

#[test]
fn a_network_whose_rules_are_not_emulated_is_refused() {
    assert!(
        config_of(&["-n", "optimism"])
            .unwrap()
            .chain
            .forks
            .family
            .has_deposits()
    );
    let error = config_of(&["-n", "tempo"]).unwrap_err().to_string();
    assert!(error.contains("`tempo` are not emulated"), "{error}");
}
