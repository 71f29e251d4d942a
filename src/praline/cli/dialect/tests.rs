#![allow(clippy::unwrap_used)]

use super::*;
use crate::{cli::flags, config::Config};

/// Reads words that are separated by `|`.
fn reading(line: &str) -> Reading {
    read(
        &format!("praline|{line}")
            .split('|')
            .map(OsString::from)
            .collect::<Vec<_>>(),
    )
}

#[test]
fn a_command_line_means_what_it_means_to_the_imitated_node() {
    #[rustfmt::skip]
    let cases = [
        ("ganache-6", "-d|-m|'a b'", "--mnemonic=a b", 0),
        ("ganache-6", "ganache-cli|-dq|-p 8546|--e=0x10", "--deterministic|--quiet|--port=8546|--balance=16", 1),
        ("ganache-6", "--account=0xA, 1e3|-a|3|--account|0xa,7", "--account=0xa,7", 1),
        ("ganache-6", "--gas-price|5|-g5|-f", "--default-gas-price=5", 1),
        ("ganache", "-b|1e6|--nodes|3|-h|\"localhost\"", "--nodes|3|--block-time=1000000.000|--host=127.0.0.1", 0),
        ("ganache", "-vvv|--no-ws|-d|false", "-vvv|--no-ws", 0),
        ("anvil", "--chain|5|--order=FIFO|--gas-price|9", "--chain-id=5|--order=fifo", 1),
        ("anvil", "--hardfork|Isthmus", "--network=optimism|--hardfork=prague", 0),
        ("anvil", "--hardfork|optimism:Isthmus|--optimism", "--hardfork=prague|--optimism", 0),
        ("anvil", "--hardfork|base:Cobalt", "--network=base|--hardfork=osaka", 1),
        ("anvil", "-n|base|-k|base:Isthmus", "--network|base|--hardfork=prague", 0),
        ("anvil", "--hardfork=ethereum:Cancun", "--network=ethereum|--hardfork=cancun", 0),
        ("anvil", "--network=arbitrum|-k|isthmus", "--network=arbitrum|--hardfork=prague", 1),
        ("hardhat", "--network|hardhat|--no-deploy|--data-dir|node", "--data-dir|node", 0),
        ("hardhat", "--config|my.config.ts|--tags|a|--port=1", "--port=1", 2),
    ];
    for (persona, typed, meant, warnings) in cases {
        let read = reading(&format!("--like={persona}|{typed}"));
        assert_eq!(
            read.words[2..],
            meant.split('|').collect::<Vec<_>>()[..],
            "{typed}"
        );
        assert_eq!(
            read.warnings.len(),
            warnings,
            "{typed}: {:?}",
            read.warnings
        );
    }
    assert!(
        flags::command()
            .try_get_matches_from(reading("-d|-m|a b").words)
            .is_err()
    );
}

#[test]
fn a_stored_chain_keeps_the_accounts_of_a_mnemonic_with_quotes() {
    let first_account = |line: &str| {
        let matches = flags::command().get_matches_from(reading(line).words);
        let config = Config::parse("", None, &flags::settings(&matches).unwrap()).unwrap();
        config.chain.accounts[0].address
    };
    let [literal, ganaches] =
        ["\"'a b'\"", "a b"].map(|phrase| first_account(&format!("--like=ganache|-m|{phrase}")));
    assert_ne!(literal, ganaches);
    let dir = tempfile::tempdir().unwrap();
    std::fs::create_dir(dir.path().join("node1")).unwrap();
    for stored in [literal, ganaches] {
        std::fs::write(dir.path().join("node1/settings.json"), format!("{stored}")).unwrap();
        let line = format!("--like=ganache|-m|'a b'|--db|{}", dir.path().display());
        assert_eq!(first_account(&line), stored);
    }
}
