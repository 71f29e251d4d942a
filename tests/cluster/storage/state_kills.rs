//! Tests that `--state` loses no acknowledged write when its process is killed.
//!
//! `PRALINE_STATE_KILLS` sets the number of kills at random moments.

use super::state_file::{STATE, dumped_balance};
use crate::{
    cli::files::as_image_user,
    harness::{
        Connection, Program, Running, eventually,
        network::{DEV, FUNDED, Network, STORE, stored, word},
        quantity,
    },
};
use futures::future::join_all;
use proptest::{
    prelude::RngExt as _,
    test_runner::{RngAlgorithm, TestRng},
};
use serde_json::{Value, json};
use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
    time::{Duration, Instant, SystemTime},
};
use tokio::time::sleep;

const LOGS: &str = ".state.json.praline";
const COMPLETED: &str = "Completed `state.json`";
/// The number of kills after which a new chain begins, so that the starts stay quick.
const KILLS_PER_CHAIN: u128 = 25;

fn payment(from: &str) -> Value {
    json!([{"from": from, "to": FUNDED, "value": "0x1", "gas": "0x5208"}])
}

async fn pay(node: &mut Connection, count: u128) {
    for _ in 0..count {
        node.ask("eth_sendTransaction", payment(DEV[0])).await;
    }
}

async fn paid(node: &mut Running) -> u128 {
    quantity(&node.ask("eth_getBalance", json!([FUNDED])).await)
}

fn names_in(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).unwrap().flatten();
    let mut names: Vec<_> = entries
        .map(|entry| entry.file_name().into_string().unwrap())
        .collect();
    names.sort();
    names
}

/// Kills a cluster whose file lacks some of its payments, and returns their number.
async fn kill_with_unwritten_payments(dir: &Path, flags: &[&str]) -> u128 {
    for _ in 0..20 {
        let mut node = Running::start(dir, 3, &[&[STATE], flags].concat()).await;
        pay(&mut node.nodes[0], 5).await;
        let balance = paid(&mut node).await;
        node.kill().await;
        if dumped_balance(dir) != format!("{balance:#x}") {
            return balance;
        }
    }
    panic!("the file never lagged");
}

fn copy_dir(from: &Path, to: &Path) {
    let copied = Command::new("cp").arg("-r").args([from, to]).status();
    assert!(copied.unwrap().success());
}

/// Pays until the node is gone, and returns the numbers of acknowledged and of all payments.
async fn pay_until_killed(mut node: Connection, from: &str) -> [u128; 2] {
    let mut acknowledged = 0;
    let mut sent = 0;
    loop {
        sent += 1;
        match node.call("eth_sendTransaction", payment(from)).await {
            Ok(_) => acknowledged += 1,
            Err(error) if error.code().is_none() => return [acknowledged, sent],
            Err(_) => {}
        }
    }
}

#[tokio::test]
async fn no_kill_of_a_busy_node_or_of_its_recovery_loses_a_write() {
    let kills_max = std::env::var("PRALINE_STATE_KILLS").map_or(12, |text| text.parse().unwrap());
    let mut random = TestRng::deterministic_rng(RngAlgorithm::ChaCha);
    let mut kills = 0;
    let mut completions = 0;
    while kills < kills_max {
        let dir = tempfile::tempdir().unwrap();
        let end = (kills + KILLS_PER_CHAIN).min(kills_max);
        let mut expected = 0..=0;
        loop {
            let count = if random.random_bool(0.25) { 1 } else { 3 };
            let began = Instant::now();
            let mut node = Running::start(dir.path(), count, &[STATE, "--allow-faults"]).await;
            let start_time = began.elapsed();
            let balance = paid(&mut node).await;
            let printed = node.program.printed();
            assert!(
                expected.contains(&balance),
                "{balance}, {expected:?}: {printed}"
            );
            assert!(!printed.contains("set aside"), "{printed}");
            completions += u32::from(printed.contains(COMPLETED));
            if kills >= end {
                node.stop().await;
                assert!(!dir.path().join(LOGS).exists());
                break;
            }

            let mut writers = Vec::new();
            for (index, from) in (0..3).zip(DEV) {
                let address = ([127, 0, 0, 1], node.port + index % count).into();
                writers.push(pay_until_killed(
                    Connection::open(address).await.unwrap(),
                    from,
                ));
            }
            let faults = async {
                sleep(Duration::from_millis(random.random_range(0..200))).await;
                if count > 1 && random.random_bool(0.4) {
                    let isolated = format!("node{}", random.random_range(1..=count));
                    node.ask("cluster_partition", json!([[[isolated]]])).await;
                    sleep(Duration::from_millis(random.random_range(0..1200))).await;
                }
                node.kill().await;
            };
            let (counts, ()) = tokio::join!(join_all(writers), faults);
            let sum = |column: usize| counts.iter().map(|row| row[column]).sum::<u128>();
            expected = balance + sum(0)..=balance + sum(1);
            kills += 1;

            while kills < end && random.random_bool(0.35) {
                let recovery = Program::start(dir.path(), [STATE, "--port=0"]);
                sleep(start_time.mul_f64(random.random_range(0.0..0.6))).await;
                recovery.kill().await;
                kills += 1;
            }
        }
    }
    assert!(completions > 0, "the file never lagged");
}

#[tokio::test]
async fn any_start_that_loads_the_file_first_completes_it() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    for flags in [
        &[STATE][..],
        &[STATE, "--ephemeral"],
        &["--load-state=state.json"],
        &["--load-state=state.json", "--data-dir=data"],
    ] {
        let balance = kill_with_unwritten_payments(dir, &[]).await;
        let logs = dir.join(LOGS);
        assert_eq!(logs.metadata().unwrap().permissions().mode() & 0o777, 0o700);
        assert_eq!(fs::read_to_string(logs.join(".gitignore")).unwrap(), "*\n");

        let mut node = Running::start(dir, 1, flags).await;
        assert_eq!(paid(&mut node).await, balance, "{flags:?}");
        let printed = node.stop().await;
        assert!(printed.contains(COMPLETED) && !logs.exists(), "{printed}");
        let warnings = printed.matches("a kill can lose").count();
        assert_eq!(warnings, usize::from(flags.contains(&"--ephemeral")));
    }

    // Flags that are refused come after the recovery, too.
    let balance = kill_with_unwritten_payments(dir, &[]).await;
    let flags = [STATE, "--port=0", "--fork-url=http://127.0.0.1:1"];
    assert!(!Program::start(dir, flags).ended().await.status.success());
    assert_eq!(quantity(&dumped_balance(dir)), balance);
    assert!(!dir.join(LOGS).exists());
}

#[tokio::test]
async fn a_fork_is_completed_with_the_options_of_its_killed_run() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let flags = ["--fork-url", &network.url, "--preserve-historical-states"];
    let balance = kill_with_unwritten_payments(dir.path(), &flags).await;

    let flags = ["--load-state=state.json", "--fork-url", &network.url];
    let mut node = Running::start(dir.path(), 1, &flags).await;
    let head = quantity(&node.ask("eth_blockNumber", json!([])).await);
    let before = json!([FUNDED, format!("{:#x}", head - 1)]);
    assert_eq!(
        quantity(&node.ask("eth_getBalance", before).await),
        balance - 1
    );
    let slot = node.ask("eth_getStorageAt", json!([STORE, word(1)])).await;
    assert_eq!(slot, stored(1));
}

#[tokio::test]
async fn the_file_and_its_recovery_follow_the_member_that_is_furthest_ahead() {
    let dir = tempfile::tempdir().unwrap();
    let flags = [STATE, "--allow-faults", "--write-timeout=30000"];
    let mut node = Running::start(dir.path(), 3, &flags).await;
    while node.nodes[2]
        .call("cluster_transferLeader", json!(["node3"]))
        .await
        .is_err()
    {}
    node.ask("cluster_partition", json!([[["node1"]]])).await;
    pay(&mut node.nodes[2], 3).await;
    assert!(eventually(async || dumped_balance(dir.path()) == "0x3").await);
    pay(&mut node.nodes[2], 4).await;
    node.kill().await;

    let mut node = Running::start(dir.path(), 3, &[STATE]).await;
    assert_eq!(paid(&mut node).await, 7);
}

#[tokio::test]
async fn the_user_may_replace_delete_touch_or_move_the_file_of_a_killed_run() {
    let dir = tempfile::tempdir().unwrap();
    let project = dir.path().join("project");
    fs::create_dir(&project).unwrap();
    let file = project.join("state.json");
    let after_restart = async |dir: &Path| {
        let mut node = Running::start(dir, 1, &[STATE]).await;
        (paid(&mut node).await, node.stop().await)
    };

    let balance = kill_with_unwritten_payments(&project, &[]).await;
    let copy = dir.path().join("copy");
    copy_dir(&project, &copy);
    assert_eq!(after_restart(&copy).await.0, balance);
    let touched = fs::File::options().write(true).open(&file).unwrap();
    touched.set_modified(SystemTime::now()).unwrap();
    assert_eq!(after_restart(&project).await.0, balance);

    let fixture = fs::read(&file).unwrap();
    for _ in 0..5 {
        kill_with_unwritten_payments(&project, &[]).await;
        // The clock of file times ticks every few milliseconds.
        sleep(Duration::from_millis(20)).await;
        fs::write(&file, &fixture).unwrap();
        let (found, printed) = after_restart(&project).await;
        assert_eq!(found, balance, "{printed}");
        assert!(printed.contains("the file was replaced"), "{printed}");
    }
    let names = names_in(&project);
    assert_eq!(
        names.iter().filter(|name| name.contains("aside")).count(),
        3
    );

    kill_with_unwritten_payments(&project, &[]).await;
    fs::remove_file(&file).unwrap();
    assert_eq!(after_restart(&project).await.0, 0);
}

#[tokio::test]
async fn logs_that_cannot_be_used_are_set_aside_and_named() {
    /// What the start prints, the balance that it serves, and what happens to the logs before it.
    type Case<'a> = (&'a str, u128, &'a dyn Fn(&Path));

    let dir = tempfile::tempdir().unwrap();
    let killed = dir.path().join("killed");
    fs::create_dir(&killed).unwrap();
    let early = dir.path().join("early");
    Running::start(&killed, 3, &[STATE]).await.kill().await;
    copy_dir(&killed.join(LOGS), &early);
    let balance = kill_with_unwritten_payments(&killed, &[]).await;
    let written = quantity(&dumped_balance(&killed));

    let members = |logs: &Path| ["node1", "node2", "node3"].map(|name| logs.join(name));
    let spoil = |file: PathBuf| fs::write(file, "spoiled").unwrap();
    let cases: [Case<'_>; 4] = [
        ("damaged", written, &|logs| spoil(logs.join("run.json"))),
        ("damaged", written, &|logs| {
            for member in members(logs) {
                spoil(member.join("chain.redb"));
            }
        }),
        // The other two members are a majority.
        ("damaged", balance, &|logs| {
            spoil(logs.join("node1/cluster.json"));
        }),
        ("from Praline 0.0.1", written, &|logs| {
            let run = fs::read_to_string(logs.join("run.json")).unwrap();
            let older = run.replace(env!("CARGO_PKG_VERSION"), "0.0.1");
            fs::write(logs.join("run.json"), older).unwrap();
        }),
    ];
    let go_back = |logs: &Path| {
        for (member, old) in members(logs).iter().zip(members(&early)) {
            fs::remove_dir_all(member).unwrap();
            copy_dir(&old, member);
        }
    };
    let behind: Case<'_> = ("behind the file", written, &go_back);
    for (number, (reason, expected, change)) in cases.into_iter().chain([behind]).enumerate() {
        let project = dir.path().join(number.to_string());
        copy_dir(&killed, &project);
        change(&project.join(LOGS));
        let mut node = Running::start(&project, 1, &[STATE]).await;
        let found = paid(&mut node).await;
        let printed = node.stop().await;
        assert_eq!(found, expected, "{printed}");
        let aside = format!("{LOGS}.aside-1");
        assert!(
            printed.contains(reason) && printed.contains(&aside),
            "{printed}"
        );
        assert!(project.join(aside).join("node2/log").is_dir());
    }
}

#[tokio::test]
async fn a_second_process_leaves_the_file_and_the_logs_to_the_first_one() {
    let dir = tempfile::tempdir().unwrap();
    let mut first = Running::start(dir.path(), 1, &[STATE]).await;
    let mut second = Running::start(dir.path(), 1, &[STATE]).await;
    pay(&mut second.nodes[0], 2).await;
    pay(&mut first.nodes[0], 5).await;
    first.kill().await;
    let printed = second.stop().await;
    assert!(printed.contains("another Praline is using it"), "{printed}");

    for (flag, expected) in [(STATE, 5), ("--load-state=state.json.kept-1", 2)] {
        let mut node = Running::start(dir.path(), 1, &[flag]).await;
        assert_eq!(paid(&mut node).await, expected, "{flag}");
    }
}

#[tokio::test]
async fn the_logs_stay_until_the_last_dump_has_succeeded() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("state.json");
    let mut node = Running::start(dir.path(), 1, &[STATE]).await;
    // No file can take the place of a directory that has that name inside.
    let old = dir.path().join("old");
    fs::rename(&file, &old).unwrap();
    fs::create_dir_all(file.join("state.json")).unwrap();
    pay(&mut node.nodes[0], 3).await;
    node.program.signal("TERM");
    let ended = node.program.ended().await;
    assert!(!ended.status.success());
    assert!(
        ended.stderr.contains("still has the chain"),
        "{}",
        ended.stderr
    );

    fs::remove_dir_all(&file).unwrap();
    fs::rename(&old, &file).unwrap();
    let mut node = Running::start(dir.path(), 1, &[STATE]).await;
    assert_eq!(paid(&mut node).await, 3);
}

#[tokio::test]
async fn a_folder_that_is_not_writable_gets_one_warning() {
    let Some(through) = as_image_user(":") else {
        return;
    };
    let dir = tempfile::tempdir().unwrap();
    Running::start(dir.path(), 1, &[STATE]).await.stop().await;
    for (path, mode) in [(".", 0o755), ("state.json", 0o666)] {
        fs::set_permissions(dir.path().join(path), fs::Permissions::from_mode(mode)).unwrap();
    }
    let mut node = Running::start_through(&through, dir.path(), 1, &[STATE]).await;
    pay(&mut node.nodes[0], 2).await;
    let printed = node.stop().await;
    assert_eq!(printed.matches("a kill can lose").count(), 1, "{printed}");
    assert_eq!(dumped_balance(dir.path()), "0x2");
}
