//! Tests what people type from habit, and the help and tips that they get.

use super::{config_of, matched, parse};
use crate::cli::{completions, flags, tips};
use clap_complete::Shell;

fn parsed(line: &str) -> String {
    format!("{:?}", parse(&line.split(' ').collect::<Vec<_>>()).unwrap())
}

fn refusal(line: &str) -> String {
    let words: Vec<_> = ["praline"].into_iter().chain(line.split(' ')).collect();
    let error = matched(&words[1..]).unwrap_err();
    let words: Vec<_> = words.into_iter().map(Into::into).collect();
    tips::improve(error, &words).to_string()
}

#[test]
fn familiar_spellings_mean_the_same() {
    for command in ["status", "chain list", "member list", "fork refresh"] {
        let with = |flag| parsed(&format!("{command} {flag} http://127.0.0.1:1"));
        assert_eq!(with("--rpc-url"), with("--url"));
    }
    for (text, seconds) in [("2d", 172_800), ("90m", 5400), ("45", 45), ("0", 0)] {
        let flags = parsed(&format!("chain create x --ttl {text}"));
        assert!(flags.contains(&format!("ttl: Some({seconds})")), "{flags}");
    }
    let spec = |name| format!("{:?}", config_of(&["-k", name, "-t", "1"]).unwrap().chain);
    assert_eq!(spec("Pectra"), spec("prague"));
    assert_eq!(spec("fusaka"), spec("osaka"));
    assert_ne!(spec("pectra"), spec("fusaka"));
}

#[test]
fn a_tip_leads_to_what_was_meant() {
    for (line, tip) in [
        ("stop", "`praline instances stop NAME`"),
        ("start", "`praline` without a command"),
        ("stauts", "did you mean `status`?"),
        ("refresh", "did you mean `fork refresh`?"),
        ("compile", "the commands are node, "),
        ("chain rm x", "the commands are create, list, delete"),
        ("fork mainnet", "`praline --fork-url URL`"),
        ("node --chain-id 2", "set `chain_id` under `[chain]`"),
        ("node --block-time 2", "under `[mining]`"),
        ("status --port 1", "`--url http://HOST:PORT`"),
        ("fork refresh --chain base", "/chain/NAME`"),
        ("chain create x --chain 5", "'--chain-id'"),
        ("chain create x --ttl 2y", "such as 2d"),
    ] {
        let message = refusal(line);
        assert!(message.contains(tip), "{line}: {message}");
        assert!(!message.contains("similar subcommand"), "{message}");
    }
    assert!(!refusal("keys --port 1").contains("--url"));
}

#[test]
fn completions_offer_only_flags_that_work() {
    for shell in <Shell as clap::ValueEnum>::value_variants() {
        let script = String::from_utf8(completions::script(*shell)).unwrap();
        assert!(script.contains("fork-url") && script.contains("dry-run"));
        assert!(!script.contains("celo"), "{shell}");
    }
}

/// Users see this help first, so it must fit a small terminal.
#[test]
fn the_short_help_fits_one_screen() {
    let words = ["praline", "-h"].map(std::ffi::OsString::from);
    let help = flags::command_for(&words)
        .term_width(100)
        .try_get_matches_from(&words)
        .unwrap_err()
        .to_string();
    assert!(help.lines().count() <= 40, "{help}");
    for wanted in [
        "--nodes",
        "--port",
        "--block-time",
        "--fork-url <URL>",
        "--artifacts <DIR>",
        "--like <NODE>",
        "status",
        "--chains",
        "--coverage",
        "--detach",
        "--gateway",
        "--keep-wallets",
        "--data-dir mychain",
    ] {
        assert!(help.contains(wanted), "{wanted}: {help}");
    }
    assert!(!help.contains("--price-bump"), "{help}");
}

#[test]
fn the_help_is_sound_and_ends_with_examples() {
    let command = flags::command();
    command.clone().debug_assert();
    let main = command.clone().render_long_help().to_string();
    let examples = main.split("Examples:").nth(1).unwrap();
    assert!(examples.contains("praline status"));
    for command in std::iter::once(&command).chain(command.get_subcommands()) {
        for arg in command.get_arguments().filter(|arg| !arg.is_hide_set()) {
            let help = arg.get_help().unwrap().to_string();
            assert!(!help.ends_with('.') && !help.contains('\n'), "{help}");
        }
    }
}
