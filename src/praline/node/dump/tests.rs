#![allow(clippy::unwrap_used)]
use super::last::Stamp;
use super::write::Occasion::{Last, Running};
use super::*;
use crate::{
    config::Settings,
    node::start::InitialData,
    telemetry::{Format, Printer, Style},
};
use alloy::primitives::{Address, U256};
use futures::FutureExt as _;
use praline_chain::{
    command::{StartStep, Write},
    spec::Hardfork,
    startup::Filling,
    state::StateRead as _,
    testing::spec,
};
use praline_replica::testing::TestCluster;
use serde_json::Value;
use std::fs;
use tempfile::TempDir;

/// An account with 7 wei.
const DUMP: &str =
    r#"{"accounts":{"0xaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa":{"nonce":0,"balance":"0x7"}}}"#;

/// Members with sibling directories.
struct Fixture {
    cluster: TestCluster,
    root: TempDir,
}

impl Fixture {
    fn new() -> Self {
        let root = tempfile::tempdir().unwrap();
        for name in ["node1", "node2"] {
            fs::create_dir(root.path().join(name)).unwrap();
        }
        let cluster = TestCluster::new(&spec(Hardfork::LATEST), 30_000);
        Self { cluster, root }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    /// Returns the files of a member with `--state`.
    fn dumps(&self, node: u64, name: &str) -> DumpFiles {
        let files = DumpFiles {
            load: Some(self.path(name)),
            dump: Some(self.path(name)),
            ..DumpFiles::default()
        };
        files.recorded_in(Some(&self.path(&format!("node{node}"))))
    }

    /// Starts a member, up to the moment when it serves clients.
    async fn start(&self, node: u64, dumps: &DumpFiles) -> Result<(), NodeError> {
        let config = Config::generate(&[[1; 32]], 0, &Settings::default()).unwrap();
        let first = InitialData::read(&config, dumps, &[], false, &quiet()).await?;
        first
            .initialize(&config, self.cluster.node(node), dumps, &quiet())
            .await
            .map(drop)
    }

    fn dumped(&self, node: u64) -> Dumped {
        Dumped::of(self.cluster.node(node))
    }

    /// Claims the chain as a start of this member does.
    async fn claim(&self, member: u64) {
        let step = StartStep::Begin {
            member,
            replaces: None,
            resets: true,
        };
        let claim = Write::Start(Arc::new(step));
        self.cluster.node(member).write(claim).await.unwrap();
    }

    fn balance(&self) -> U256 {
        let chain = self.cluster.node(1).local();
        let account = chain.state().account(Address::repeat_byte(0xaa)).unwrap();
        account.map_or(U256::ZERO, |account| account.balance)
    }
}

fn note() -> Write {
    Write::KvPut {
        key: "key".to_owned(),
        value: "1".to_owned(),
    }
}

fn quiet() -> Printer {
    Printer::with_outputs(Format::Quiet, Style::default(), io::sink(), io::sink())
}

#[tokio::test(start_paused = true)]
async fn a_dump_that_cannot_be_read_leaves_the_chain_to_the_next_start() {
    let fixture = Fixture::new();
    let dumps = fixture.dumps(1, "chain.json");
    fs::write(fixture.path("chain.json"), "{").unwrap();
    let error = fixture.start(1, &dumps).await.unwrap_err().to_string();
    assert!(error.contains("chain.json` was not loaded"), "{error}");
    fs::write(fixture.path("chain.json"), DUMP).unwrap();
    fixture
        .start(2, &fixture.dumps(2, "chain.json"))
        .await
        .unwrap();
    assert_eq!(fixture.balance(), U256::from(7));
    // Now the dump is not needed, so it does not stop the start.
    fs::write(fixture.path("chain.json"), "{").unwrap();
    fixture.start(1, &dumps).await.unwrap();
    assert_eq!(fixture.balance(), U256::from(7));
}

#[tokio::test]
async fn an_interrupted_load_is_repeated_by_its_member() {
    let fixture = Fixture::new();
    fs::write(fixture.path("chain.json"), DUMP).unwrap();
    fixture.claim(1).await;
    fixture
        .start(1, &fixture.dumps(1, "chain.json"))
        .await
        .unwrap();
    assert_eq!(fixture.balance(), U256::from(7));
    let filling = fixture.cluster.node(1).local().startup().filling;
    assert_eq!(filling, Filling::Finished);
}

#[tokio::test]
async fn an_interrupted_load_is_not_repeated_when_a_client_has_written() {
    let fixture = Fixture::new();
    fs::write(fixture.path("chain.json"), DUMP).unwrap();
    fixture.claim(1).await;
    fixture.cluster.node(2).write(note()).await.unwrap();
    fixture
        .start(1, &fixture.dumps(1, "chain.json"))
        .await
        .unwrap();
    assert_eq!(fixture.balance(), U256::ZERO);
    assert!(fixture.cluster.node(1).local().kv_entry("key").is_some());
}

#[tokio::test(start_paused = true)]
async fn a_member_waits_while_another_one_initializes_the_chain() {
    let fixture = Fixture::new();
    fs::write(fixture.path("chain.json"), DUMP).unwrap();
    fixture.claim(1).await;
    let dumps = fixture.dumps(2, "chain.json");
    let mut starting = Box::pin(fixture.start(2, &dumps));
    let early = tokio::time::timeout(Duration::from_secs(2), &mut starting).await;
    assert!(early.is_err(), "it has not waited");
    let finish = Write::Start(Arc::new(StartStep::Finish));
    fixture.cluster.node(1).write(finish).await.unwrap();
    starting.await.unwrap();
    assert_eq!(fixture.balance(), U256::ZERO, "it has loaded its own dump");
}

#[tokio::test]
async fn a_file_that_was_not_loaded_is_kept_before_it_is_replaced() {
    let fixture = Fixture::new();
    let other = DUMP.replace("0x7", "0x8");
    fs::write(fixture.path("chain.json"), DUMP).unwrap();
    fs::write(fixture.path("copy.json"), &other).unwrap();
    let own = fixture.dumps(1, "chain.json");
    fixture.start(1, &own).await.unwrap();
    let copy = fixture.dumps(2, "copy.json");
    fixture.start(2, &copy).await.unwrap();
    let node = &fixture.dumped(2);
    // The second time, the file is this member's.
    for occasion in [Running, Last] {
        copy.dump_from(node, &quiet(), occasion).await.unwrap();
        let kept = fs::read_to_string(fixture.path("copy.json.kept-1"));
        assert_eq!(kept.unwrap(), other);
    }
    assert!(!fixture.path("copy.json.kept-2").exists());
    // Members may share a file.
    let shared = fixture.dumps(2, "chain.json");
    shared.dump_from(node, &quiet(), Last).await.unwrap();
    own.dump_from(&fixture.dumped(1), &quiet(), Running)
        .await
        .unwrap();
    assert!(!fixture.path("chain.json.kept-1").exists());
}

/// The member may have been suspended, or be isolated.
#[tokio::test]
async fn a_member_that_is_behind_leaves_the_newer_dump_of_another_one() {
    let (fixture, printer) = (Fixture::new(), quiet());
    fs::write(fixture.path("chain.json"), DUMP).unwrap();
    let (ahead, behind) = (
        fixture.dumps(1, "chain.json"),
        fixture.dumps(2, "chain.json"),
    );
    fixture.start(1, &ahead).await.unwrap();
    fixture.cluster.halt(2);
    fixture.cluster.node(1).write(note()).await.unwrap();
    ahead
        .dump_from(&fixture.dumped(1), &quiet(), Running)
        .await
        .unwrap();
    let newer = Stamp::of(&fixture.path("chain.json")).unwrap();
    for occasion in [Running, Last] {
        behind
            .dump_from(&fixture.dumped(2), &printer, occasion)
            .await
            .unwrap();
        assert_eq!(Stamp::of(&fixture.path("chain.json")).unwrap(), newer);
    }
    // There is no kept file and no temporary one.
    assert_eq!(fs::read_dir(fixture.root.path()).unwrap().count(), 3);
}

#[tokio::test]
async fn a_signal_that_cancels_the_last_dump_is_an_error() {
    let (fixture, printer) = (Fixture::new(), quiet());
    let dumps = fixture.dumps(1, "chain.json");
    // The dump waits for the lock, as if an earlier one were being written.
    let _lock = dumps.last.lock().await;
    let dumped = fixture.dumped(1);
    let dumping = dumps.dump_last(&dumped, &printer, std::future::ready(()));
    let ended = dumping.await;
    assert!(matches!(ended, Err(DumpFileError::Cancelled)), "{ended:?}");
    assert!(!fixture.path("chain.json").exists());
}

#[tokio::test]
async fn a_file_is_recognized_by_each_of_its_names() {
    let fixture = Fixture::new();
    fs::write(fixture.path("chain.json"), DUMP).unwrap();
    let dumps = DumpFiles {
        load: Some(fixture.path("node1/../chain.json")),
        ..fixture.dumps(1, "chain.json")
    };
    dumps
        .dump_from(&fixture.dumped(1), &quiet(), Running)
        .await
        .unwrap();
    let kept = fs::read_to_string(fixture.path("chain.json.kept-1"));
    assert_eq!(kept.unwrap(), DUMP);
}

#[tokio::test]
async fn a_stop_during_a_dump_leaves_a_complete_file() {
    let fixture = Fixture::new();
    let dumps = fixture.dumps(1, "chain.json");
    let node = &fixture.dumped(1);
    for _ in 0..50 {
        // The signal drops the future, and the thread continues.
        let _ = dumps.dump_from(node, &quiet(), Running).now_or_never();
        dumps.dump_from(node, &quiet(), Last).await.unwrap();
        let text = fs::read(fixture.path("chain.json")).unwrap();
        let dump: Value = serde_json::from_slice(&text).unwrap();
        assert!(dump["blocks"].is_array());
    }
    // No other file was left.
    let files = fs::read_dir(fixture.root.path()).unwrap();
    assert_eq!(files.count(), 3, "two directories and the dump");
}
