//! Tests that the user's own keys stay private, and that published keys protect nothing.

use crate::harness::{
    Cluster, Options, Program, Running, assert_refused, listening, program_under_test, raw_request,
    run,
};
use praline_chain::accounts::{DEFAULT_MNEMONIC, DEFAULT_PATH, DevAccount};
use serde_json::json;
use std::{fs, path::Path, process::Command};

const PHRASE: &str = "legal winner thank year wave sausage worth useful legal winner thank yellow";
const KEY: &str = "5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a";
/// An address of the documentation's range, at which no test can listen.
const OUTSIDE: &str = "--host=192.0.2.1";

fn first_key(phrase: &str) -> String {
    let accounts = DevAccount::from_mnemonic(phrase, DEFAULT_PATH, 1).unwrap();
    alloy::hex::encode(accounts[0].key)
}

/// Runs a node that prints as much as it can, and returns its output and its log file.
async fn output_of(dir: &Path, flags: &[&str], environment: &[(&str, &str)]) -> String {
    let loud = ["--log-file=node.log", "--log-bodies", "-vv"];
    let (program, port) = listening(&[], dir, 1, &[flags, &loud].concat(), environment).await;
    let mut node = Running::connect(program, port, 1).await;
    node.ask("cluster_devKeys", json!([])).await;
    let output = node.stop().await + &fs::read_to_string(dir.join("node.log")).unwrap();
    fs::remove_file(dir.join("node.log")).unwrap();
    output
}

#[tokio::test]
async fn only_test_keys_are_printed_or_offered_to_other_machines() {
    type Case<'a> = (&'a [&'a str], &'a [(&'a str, &'a str)], &'a str, bool);
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    fs::write(
        dir.join("phrase.toml"),
        format!("[accounts]\nmnemonic = '{PHRASE}'"),
    )
    .unwrap();
    let listed = format!("[[account]]\nprivate_key = '{KEY}'\nbalance_ether = 1");
    fs::write(dir.join("key.toml"), listed).unwrap();
    let account = json!({"balance": "0x1", "secretKey": format!("0x{KEY}")});
    let genesis = json!({"alloc": {"0x00000000000000000000000000000000000000aa": account}});
    fs::write(dir.join("genesis.json"), genesis.to_string()).unwrap();
    let derived = first_key(PHRASE);
    let known = first_key(DEFAULT_MNEMONIC);
    let funded = format!("0x{KEY},1");
    let funded_known = format!("0x{known},1");
    let of_package = ("PRALINE_OPTION_VARIABLES", "PRALINE_MNEMONIC");

    #[rustfmt::skip]
    let cases: [Case<'_>; 11] = [
        (&[], &[("PRALINE_MNEMONIC", PHRASE)], &derived, false),
        (&[], &[("PRALINE_ACCOUNT", &funded)], KEY, false),
        (&[], &[("PRALINE_ACCOUNT", &funded), of_package], KEY, false),
        (&["--config=phrase.toml"], &[], &derived, false),
        (&["--config=key.toml"], &[], KEY, false),
        (&["--init=genesis.json"], &[], KEY, false),
        (&["--mnemonic", PHRASE], &[], &derived, true),
        (&["--account", &funded], &[], KEY, true),
        (&[], &[("PRALINE_MNEMONIC", PHRASE), of_package], &derived, true),
        (&[], &[("PRALINE_MNEMONIC", DEFAULT_MNEMONIC)], &known, true),
        (&[], &[("PRALINE_ACCOUNT", &funded_known)], &known, true),
    ];
    for (flags, environment, key, is_test_key) in cases {
        let flags = [flags, &["--ephemeral"]].concat();
        let output = output_of(dir, &flags, environment).await;
        assert_eq!(output.contains(key), is_test_key, "{flags:?}: {output}");
        assert!(is_test_key || !output.contains("sausage"), "{output}");

        // A start that passes the check ends at the address instead.
        for (role, passes) in [(None, is_test_key), (Some("--anonymous=cheat"), true)] {
            let args = flags
                .iter()
                .copied()
                .chain([OUTSIDE, "--nodes=1"])
                .chain(role);
            let ended = Program::start_with(dir, args, environment).ended().await;
            assert_refused(
                &ended,
                1,
                &[if passes { "192.0.2.1" } else { "--anonymous" }],
            );
        }
    }
}

#[tokio::test]
async fn a_damaged_key_or_phrase_is_not_repeated() {
    let dir = tempfile::tempdir().unwrap();
    for (name, value, cause) in [
        ("PRALINE_MNEMONIC", PHRASE.replace("wave", "wavy"), "word 5"),
        (
            "PRALINE_MNEMONIC",
            PHRASE.replace("wave", "zoo"),
            "checksum",
        ),
        ("PRALINE_ACCOUNT", format!("{}z,1", &KEY[1..]), "not hex"),
        ("PRALINE_ACCOUNT", format!("{KEY},{KEY}"), "number of wei"),
        ("PRALINE_ACCOUNTS", PHRASE.to_owned(), "ACCOUNTS"),
        ("PRALINE_ACCOUNTS", format!("0x{KEY}"), "ACCOUNTS"),
    ] {
        let ended = Program::start_with(dir.path(), ["--ephemeral"], &[(name, &value)]).ended();
        let stderr = ended.await.stderr;
        assert!(stderr.contains(cause), "{stderr}");
        assert!(
            !stderr.contains("sausage") && !stderr.contains("5a5a"),
            "{stderr}"
        );
    }
}

#[tokio::test]
async fn a_secret_in_the_wrong_place_of_a_config_is_not_repeated() {
    let dir = tempfile::tempdir().unwrap();
    for text in [
        format!("accounts = '{PHRASE}'"),
        format!("accounts = ['0x{KEY}']"),
        format!("account = ['0x{KEY}']"),
        format!("account = '0x{KEY},1'"),
        format!("[accounts]\ncount = '{PHRASE}'"),
        format!("[accounts]\nbalance_ether = '0x{KEY}'"),
        format!("[accounts]\nderivation_path = '{PHRASE}'"),
        format!("[[account]]\nprivate_key = 0x{KEY}"),
        format!("[[account]]\naddress = '0x{KEY}'\nbalance_ether = 1"),
        "fork = 'https://a.example/sausage'".to_owned(),
        "[fork]\nblock = 'https://a.example/sausage'".to_owned(),
    ] {
        fs::write(dir.path().join("a.toml"), &text).unwrap();
        let stderr = run(dir.path(), ["--config=a.toml", "--port=0"])
            .await
            .stderr;
        assert!(stderr.contains("a.toml"), "{text}: {stderr}");
        assert!(
            !stderr.contains("sausage") && !stderr.contains("5a5a"),
            "{stderr}"
        );
    }
}

#[tokio::test]
async fn a_member_keeps_the_keys_of_its_cluster_from_its_output_and_from_a_gateway_s_guests() {
    let cluster = Cluster::planned(&Options::default());
    let phrase = format!("[accounts]\nmnemonic = '{PHRASE}'");
    cluster.edit_config(|config| config.replace("[accounts]", &phrase));
    let mut cluster = cluster.started().await;
    let added = cluster.add_bare_voter("node4").await;
    let printed = cluster.printed();
    assert_eq!(printed.matches("are not shown").count(), 4, "{printed}");
    assert!(!printed.contains(&first_key(PHRASE)) && !printed.contains("sausage"));

    let port = cluster.nodes[added].rpc.port();
    let report = raw_request(port, "GET /readyz?gateway", "", "").await.body;
    let report: serde_json::Value = serde_json::from_str(&report).unwrap();
    let gateway = format!(
        "Sec-Praline-Cluster: {}\r\n",
        report["cluster"].as_str().unwrap()
    );
    let account = cluster.nodes[added].ask("eth_accounts", json!([])).await[0].take();
    let call = json!({"id": 1, "method": "eth_sign", "params": [account, "0x00"]}).to_string();
    let signed = raw_request(port, "POST /", &gateway, &call).await;
    assert!(signed.body.contains("\"result\""), "{signed:?}");
    let remote = format!("{gateway}X-Forwarded-For: 192.0.2.7\r\n");
    let refusal = raw_request(port, "POST /", &remote, &call).await;
    assert!(refusal.body.contains("--anonymous"), "{refusal:?}");
}

#[tokio::test]
async fn only_a_stored_cluster_listens_for_other_machines_with_published_keys() {
    let mut cluster = Cluster::planned(&Options::default());
    let published = include_str!("../../../scripts/docker/cluster.toml");
    let is_key = |line: &str| line.starts_with("public_key") || line.starts_with("secret_key");
    let mut keys = published.lines().filter(|line| is_key(line));
    cluster.edit_config(|config| {
        let lines = config.lines();
        let lines = lines.map(|line| {
            if is_key(line) {
                keys.next().unwrap()
            } else {
                line
            }
        });
        lines.collect::<Vec<_>>().join("\n")
    });
    let dir = cluster.dir().to_owned();
    let assert_ends_with = async |data: &str, cause: &str| {
        let start = "node --config=cluster.toml --node=node3 --peer-host=192.0.2.1 --data-dir";
        assert_refused(
            &run(&dir, start.split(' ').chain([data])).await,
            1,
            &[cause],
        );
    };
    assert_ends_with(".praline", "praline keys").await;
    assert!(!dir.join(".praline").exists());

    cluster = cluster.started().await;
    cluster.nodes[2].stop().await;
    assert_ends_with("lost-disk", "192.0.2.1").await;
    for node in &mut cluster.nodes[..2] {
        node.stop().await;
    }
    assert_ends_with(".praline", "192.0.2.1").await;
}

#[test]
fn the_compose_file_gives_fresh_keys_only_to_empty_volumes() {
    let docker = Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts/docker");
    let template = fs::read_to_string(docker.join("cluster.toml")).unwrap();
    let volumes = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let empty = |volume: usize| {
        fs::remove_dir_all(&volumes[volume]).unwrap();
        fs::create_dir(&volumes[volume]).unwrap();
    };
    let config = || {
        let programs = program_under_test().parent().unwrap().to_owned();
        let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
        let mut script = Command::new("sh");
        script.args([docker.join("keys.sh"), docker.join("cluster.toml")]);
        script.args(volumes.iter().map(tempfile::TempDir::path));
        assert!(script.env("PATH", path).status().unwrap().success());
        let read = |volume: &tempfile::TempDir| fs::read(volume.path().join("cluster.toml"));
        let configs = volumes.each_ref().map(|volume| read(volume).unwrap());
        assert!(configs.iter().all(|config| *config == configs[0]));
        String::from_utf8(configs[0].clone()).unwrap()
    };

    let fresh = config();
    let changed = fresh
        .lines()
        .zip(template.lines())
        .filter(|(one, other)| one != other);
    let key_of = |line: &str| line.split(' ').next().map(str::to_owned);
    assert_eq!(
        changed
            .filter(|(one, other)| key_of(one) == key_of(other))
            .count(),
        6
    );
    empty(0);
    assert_eq!(config(), fresh);

    (0..3).for_each(empty);
    fs::create_dir(volumes[1].path().join("node2")).unwrap();
    fs::write(volumes[1].path().join("node2/cluster.json"), "{}").unwrap();
    assert_eq!(config(), template);
}

#[tokio::test]
async fn a_lock_holds_or_stops_the_start() {
    let dir = tempfile::tempdir().unwrap();
    for (flags, cause) in [
        ("--lock", "--like ganache"),
        ("--like=ganache --wallet.passphrase=secret", "no passphrase"),
    ] {
        let ended = run(dir.path(), flags.split(' ').chain(["--port=0"])).await;
        assert!(
            !ended.status.success() && ended.stderr.contains(cause),
            "{ended:?}"
        );
    }
    for (flag, is_locked) in [("--wallet.passphrase=", false), ("--lock", true)] {
        let flags = ["--like=ganache", "--data-dir=chain", flag];
        let mut node = Running::start(dir.path(), 1, &flags).await;
        let account = node.ask("eth_accounts", json!([])).await[0].take();
        let signed = node.nodes[0]
            .call("eth_sign", json!([account, "0x00"]))
            .await;
        assert_eq!(signed.is_err(), is_locked, "{signed:?}");
        node.stop().await;
    }
}
