//! Tests that each config key is documented and validated, and that paths are relative to the file.

use super::*;
use crate::config::owners::{Owner, setting_of};
use praline_chain::policy::spec::has_setting;
use praline_output::ColorChoice;

/// serde names all keys of a table in the error for an unknown key.
#[test]
fn every_key_is_explained_in_the_shipped_config_or_with_the_limits() {
    let limits = include_str!("../../../../docs/limits.md");
    let mut count = 0;
    for table in [
        "cluster", "chain", "mining", "accounts", "fork", "server", "peers", "storage", "files",
        "display", "process",
    ] {
        let said = refusal(&format!("[{table}]\nzzz = 1"));
        let keys = said
            .split("expected ")
            .nth(1)
            .unwrap()
            .split('`')
            .skip(1)
            .step_by(2);
        for key in keys {
            let explained = BUILTIN_CONFIG.lines().any(|line| {
                line.trim_start_matches("# ")
                    .starts_with(&format!("{key} = "))
            });
            assert!(
                explained || limits.contains(&format!("| `{key}` |")),
                "`{key}` of `[{table}]` is neither in chain-config/cluster.toml nor in docs/limits.md"
            );
            let owner = Owner::of(table, key)
                .unwrap_or_else(|| panic!("`{table}.{key}` has no row in owners.rs"));
            if ["chain", "mining", "accounts"].contains(&table) {
                assert_eq!(
                    owner == Owner::Log,
                    has_setting(&setting_of(table, key)),
                    "{table}.{key}"
                );
            }
            count += 1;
        }
    }
    assert!(count > 80, "{count}");
}

#[test]
fn keys_of_servers_and_chains_are_checked() {
    for (text, problem) in [
        (
            "[server]\nrpc_endpoint = \"rpc\"",
            "`rpc` is not a path; write for example `/rpc`",
        ),
        (
            "[server]\nbatch_calls_max = 0",
            "invalid value: integer `0`, expected a nonzero u32",
        ),
        (
            "[server]\nvm_errors_on_rpc_response = true\nthrow_on_transaction_failures = true",
            "a failed transaction has either ganache's or Hardhat's error; remove one of the settings",
        ),
        (
            "[server]\nerrors = \"parity\"",
            "unknown variant `parity`, expected one of `geth`, `ganache`, `anvil`, `hardhat`",
        ),
        (
            "[storage]\ndata_dir = \"x\"\nephemeral = true",
            "the chain is either in memory or in `data_dir`; remove one of the settings",
        ),
        (
            "[files]\nstate_interval_seconds = 0",
            "invalid value: integer `0`, expected a nonzero u64",
        ),
        (
            "[display]\ncolor = \"red\"",
            "unknown variant `red`, expected one of `auto`, `always`, `never`",
        ),
        (
            "[chain]\nunlocked = [\"0x12\"]",
            "`0x12` is not an account address; write 0x and 40 hex digits",
        ),
        (
            "[mining]\nprice_bump_percent = 1001",
            "1001 is out of range; choose a value from 0 to 1000",
        ),
    ] {
        let said = refusal_after(text);
        assert!(said.contains(problem), "{text}: {said}");
    }
    let text = format!(
        "{}[chain]\nclock = \"genesis\"\ndefault_transaction_gas = \"estimate\"\n[mining]\ninstamine = \"strict\"\n\
         [server]\nsubscriptions_per_connection_max = 5\nfilter_idle_seconds = 7\nipc = \"x.ipc\"\n",
        two_members()
    );
    let config = parse(&text).unwrap();
    assert!(
        config.chain.dev.clock_from_genesis && config.chain.dev.default_transaction_gas.is_none()
    );
    assert_eq!(config.server.subscriptions_per_connection_max, 5);
    assert_eq!(config.server.filter_idle_seconds.get(), 7);
}

#[test]
fn files_of_a_process_are_where_the_config_is() {
    let text = two_members()
        + "[files]\nload_state = \"a.json\"\ndump_state = \"/b.json\"\nstate_interval_seconds = 9\n\
           [display]\nverbosity = 3\ncolor = \"never\"\nlog_file = \"x.log\"\n[process]\nthreads = 3\n";
    let path = Path::new("lab/config.toml");
    let config = Config::parse(&text, Some(path), &Settings::default()).unwrap();
    let files = config.files.clone();
    assert_eq!(files.load_state.as_deref(), Some(Path::new("lab/a.json")));
    assert_eq!(files.dump_state.as_deref(), Some(Path::new("/b.json")));
    assert_eq!(files.state_interval_seconds.map(u64::from), Some(9));
    assert_eq!(config.display.color, ColorChoice::Never);
    assert!(config.display.console_log && !config.display.quiet);
    assert_eq!(config.display.verbosity, 3);
    assert_eq!(
        config.display.log_file.as_deref(),
        Some(Path::new("lab/x.log"))
    );
    assert_eq!(config.process.threads, Some(3));
    let plain = parse(&two_members()).unwrap();
    assert_eq!(
        plain.cluster_id(),
        config.cluster_id(),
        "nodes may differ in these"
    );
}

#[test]
fn a_config_declares_only_the_settings_that_it_mentions() {
    let mentioned = |text: &str, flags: Settings| {
        serde_json::json!(
            crate::config::Config::parse(text, None, &flags)
                .unwrap()
                .declaration()
                .mentioned
        )
    };
    assert_eq!(
        mentioned(BUILTIN_CONFIG, Settings::default()),
        serde_json::json!({})
    );
    let text = "[cluster]\nchains_max = 5\nchain_idle_seconds = 9\n[storage]\nkeep_history = \"all\"\n\
                [networks]\nbase = \"https://base.example/KEY\"\n[chains.a]\nkeep_history = \"7d\"\n[chains.b]";
    let expected = serde_json::json!({
        "cluster.chains_max": 5, "storage.keep_history": null, "chains.a": true, "chains.a.keep_history": "7d", "chains.b": true,
        "mining.mode": {"automine": false, "interval_ms": 500},
    });
    assert_eq!(
        mentioned(text, [("mining.interval_ms", "500")].into()),
        expected
    );
}
