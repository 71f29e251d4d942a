#![allow(clippy::unwrap_used)]
use super::{
    load::{LoadPlan, ReadDump, load_part},
    *,
};
use crate::{
    node::{last_dump::Stamp, load_mark::LoadMark},
    telemetry::{Format, Printer, Style},
};
use alloy::primitives::{Address, Bytes, U256};
use futures::FutureExt as _;
use praline_chain::{
    command::{Cheat, Write},
    load::{LoadPart, LoadStep},
    spec::Hardfork,
    state::StateRead as _,
    testing::{cheat, spec},
};
use praline_replica::testing::TestCluster;
use praline_types::RequestId;
use serde_json::Value;
use std::fs;
use tempfile::TempDir;

/// An account with 7 wei.
const DUMP: &str =
    r#"{"accounts":{"0xaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa":{"nonce":0,"balance":"0x7"}}}"#;

/// Members whose folders are beside each other.
struct Place {
    cluster: TestCluster,
    root: TempDir,
}

impl Place {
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
        let mut mark = LoadMark::read(dumps.folder(), request(node));
        let backend = self.cluster.node(node);
        let plan = dumps.plan(backend, None, &mut mark).await?;
        dumps.load_into(backend, plan, &mark, &quiet()).await?;
        mark.remove()
    }

    fn balance(&self) -> U256 {
        let chain = self.cluster.node(1).local();
        let account = chain.state().account(Address::repeat_byte(0xaa)).unwrap();
        account.map_or(U256::ZERO, |account| account.balance)
    }
}

/// Returns a request id as the test cluster's member makes them.
fn request(node: u64) -> RequestId {
    let mut id = [0; 16];
    id[..8].copy_from_slice(&node.to_be_bytes());
    RequestId(id)
}

/// Returns a dump whose second part every chain refuses.
fn refused() -> LoadPlan {
    let no_block = LoadStep::Block {
        record: Bytes::from_static(b"no block"),
        has_state: false,
    };
    let steps = vec![no_block];
    dump_of(vec![Arc::default(), Arc::new(LoadPart { steps })])
}

fn dump_of(parts: Vec<Arc<LoadPart>>) -> LoadPlan {
    LoadPlan::Load(ReadDump {
        path: PathBuf::from("chain.json"),
        stamp: None,
        parts,
        blocks: 1,
        accounts: 0,
    })
}

fn quiet() -> Printer {
    Printer::with_outputs(Format::Quiet, Style::default(), io::sink(), io::sink())
}

#[tokio::test]
async fn a_dump_that_cannot_be_loaded_leaves_the_chain_to_the_next_start() {
    let place = Place::new();
    let dumps = place.dumps(1, "chain.json");
    fs::write(place.path("chain.json"), "{").unwrap();
    let error = place.start(1, &dumps).await.unwrap_err().to_string();
    assert!(error.contains("chain.json` was not loaded"), "{error}");
    let (node, mark) = (place.cluster.node(1), LoadMark::read(None, request(1)));
    let loaded = dumps.load_into(node, refused(), &mark, &quiet()).await;
    assert!(matches!(loaded, Err(DumpFileError::Load { .. })));
    assert_eq!(place.cluster.node(1).local().version(), 0);
    fs::write(place.path("chain.json"), DUMP).unwrap();
    place.start(2, &place.dumps(2, "chain.json")).await.unwrap();
    assert_eq!(place.balance(), U256::from(7));
    // Now the dump is not needed, so it does not stop the start.
    let skipped = dumps.load_into(node, refused(), &mark, &quiet()).await;
    assert!(skipped.is_ok(), "{skipped:?}");
}

/// The other members serve clients as soon as they see that the chain has begun.
#[tokio::test]
async fn a_load_ends_when_a_client_writes_through_another_member() {
    let place = Place::new();
    let (loader, other) = (place.cluster.node(1), place.cluster.node(2));
    let (dumps, printer) = (place.dumps(1, "chain.json"), quiet());
    let mut mark = LoadMark::read(None, request(1));
    mark.set(None).unwrap();
    let client = async {
        while other.local().version() == 0 {
            tokio::task::yield_now().await;
        }
        let mine = Write::Mine {
            count: 1,
            interval_seconds: None,
            timestamp: None,
        };
        other.write(mine).await.unwrap();
    };
    let parts = std::iter::repeat_with(Arc::default).take(1000);
    let plan = dump_of(parts.collect());
    let loading = dumps.load_into(loader, plan, &mark, &printer);
    let (loaded, ()) = tokio::join!(loading, client);
    let is_overtaken = matches!(loaded, Err(DumpFileError::Overtaken(_)));
    assert!(is_overtaken, "{loaded:?}");
}

/// The leader of a new cluster may mine at intervals before the dump is loaded.
#[test]
fn a_chain_with_more_changes_than_intervals_is_older_than_the_start() {
    let dumps = DumpFiles {
        started: Instant::now().checked_sub(Duration::from_secs(10)),
        ..DumpFiles::default()
    };
    let (new, _) = Chain::genesis(spec(Hardfork::LATEST));
    assert!(!dumps.is_older(&new));
    for (interval_ms, is_older) in [(0, true), (1_000, false), (60_000, true)] {
        let changed = cheat(&new, Cheat::SetIntervalMining { interval_ms }).chain;
        assert_eq!(dumps.is_older(&changed), is_older, "{interval_ms}");
    }
}

/// Without a majority, a member does not learn that its request had an effect.
#[tokio::test]
async fn a_part_can_be_loaded_again_by_its_own_member() {
    let place = Place::new();
    for node in [1, 1, 2] {
        let mut mark = LoadMark::read(None, request(node));
        mark.set(None).unwrap();
        let loaded = load_part(place.cluster.node(node), &Arc::default(), &mark).await;
        assert_eq!(loaded.unwrap(), node == 1);
    }
}

#[tokio::test]
async fn an_interrupted_load_is_repeated_unless_others_use_the_chain() {
    let place = Place::new();
    let dumps = place.dumps(1, "chain.json");
    fs::write(place.path("chain.json"), DUMP).unwrap();
    let node = place.cluster.node(1);
    // Each start has request ids of its own, and ends behind a part.
    for start in [request(1), RequestId([8; 16]), RequestId([9; 16])] {
        let mut mark = LoadMark::read(dumps.folder(), start);
        let plan = dumps.plan(node, None, &mut mark).await.unwrap();
        assert!(matches!(plan, LoadPlan::Load(_)));
        assert!(load_part(node, &Arc::default(), &mark).await.unwrap());
    }
    let note = Write::KvPut {
        key: "key".to_owned(),
        value: "1".to_owned(),
    };
    place.cluster.node(2).write(note).await.unwrap();
    let mut mark = LoadMark::read(dumps.folder(), RequestId([10; 16]));
    assert!(!load_part(node, &Arc::default(), &mark).await.unwrap());
    let plan = dumps.plan(node, None, &mut mark).await.unwrap();
    assert!(matches!(plan, LoadPlan::Skip(_)));
}

/// Until then, the leader of a new cluster may mine blocks at intervals.
#[tokio::test]
async fn a_dump_that_could_not_be_read_is_loaded_by_a_later_start() {
    let place = Place::new();
    let (dumps, node) = (place.dumps(1, "chain.json"), place.cluster.node(1));
    let mut mark = LoadMark::read(dumps.folder(), request(1));
    let unreadable = Some(Err(DumpFileError::Cancelled));
    let planning = dumps.plan(node, unreadable, &mut mark);
    assert!(planning.now_or_never().is_none(), "it waits for others");
    fs::write(place.path("chain.json"), DUMP).unwrap();
    let mended = Stamp::of(&place.path("chain.json")).unwrap();
    let next = LoadMark::read(dumps.folder(), RequestId([8; 16]));
    assert!(next.is_repeated(mended.as_ref(), &node.local()));
}

#[tokio::test]
async fn a_file_that_was_not_loaded_is_left_alone_until_the_end_and_then_kept() {
    let place = Place::new();
    for name in ["chain.json", "copy.json"] {
        fs::write(place.path(name), DUMP).unwrap();
    }
    let own = place.dumps(1, "chain.json");
    place.start(1, &own).await.unwrap();
    let copy = place.dumps(2, "copy.json");
    place.start(2, &copy).await.unwrap();
    let node = place.cluster.node(2);
    let error = copy.dump_from(node, None).await.unwrap_err();
    assert!(matches!(error, DumpFileError::Foreign(_)), "{error}");
    assert_eq!(fs::read_to_string(place.path("copy.json")).unwrap(), DUMP);
    copy.dump_from(node, Some(&quiet())).await.unwrap();
    let kept = fs::read_to_string(place.path("copy.json.kept-1"));
    assert_eq!(kept.unwrap(), DUMP);
    // Now it is this member's.
    copy.dump_from(node, None).await.unwrap();
    // Members may share a file.
    let shared = place.dumps(2, "chain.json");
    shared.dump_from(node, Some(&quiet())).await.unwrap();
    own.dump_from(place.cluster.node(1), None).await.unwrap();
    assert!(!place.path("chain.json.kept-1").exists());
}

/// The member may have been suspended, or be isolated.
#[tokio::test]
async fn a_member_that_is_behind_leaves_the_newer_dump_of_another_one() {
    let (place, printer) = (Place::new(), quiet());
    fs::write(place.path("chain.json"), DUMP).unwrap();
    let (ahead, behind) = (place.dumps(1, "chain.json"), place.dumps(2, "chain.json"));
    place.start(1, &ahead).await.unwrap();
    place.cluster.halt(2);
    let note = Write::KvPut {
        key: "key".to_owned(),
        value: "1".to_owned(),
    };
    let [one, other] = [1, 2].map(|id| place.cluster.node(id));
    one.write(note).await.unwrap();
    ahead.dump_from(one, None).await.unwrap();
    let newer = Stamp::of(&place.path("chain.json")).unwrap();
    for printer in [None, Some(&printer)] {
        behind.dump_from(other, printer).await.unwrap();
        assert_eq!(Stamp::of(&place.path("chain.json")).unwrap(), newer);
    }
    // Neither a kept nor a temporary file is there.
    assert_eq!(fs::read_dir(place.root.path()).unwrap().count(), 3);
}

#[tokio::test]
async fn a_signal_that_cancels_the_last_dump_is_an_error() {
    let (place, printer) = (Place::new(), quiet());
    let dumps = place.dumps(1, "chain.json");
    // The dump waits for its turn, as behind an earlier one.
    let _turn = dumps.last.lock().await;
    let dumping = dumps.dump_last(place.cluster.node(1), &printer, std::future::ready(()));
    let ended = dumping.await;
    assert!(matches!(ended, Err(DumpFileError::Cancelled)), "{ended:?}");
    assert!(!place.path("chain.json").exists());
}

#[tokio::test]
async fn a_file_is_recognized_by_each_of_its_names() {
    let place = Place::new();
    fs::write(place.path("chain.json"), DUMP).unwrap();
    let dumps = DumpFiles {
        load: Some(place.path("node1/../chain.json")),
        ..place.dumps(1, "chain.json")
    };
    let error = dumps.dump_from(place.cluster.node(1), None).await;
    assert!(matches!(error, Err(DumpFileError::Foreign(_))));
}

#[tokio::test]
async fn a_stop_during_a_dump_leaves_a_complete_file() {
    let place = Place::new();
    let dumps = place.dumps(1, "chain.json");
    let node = place.cluster.node(1);
    for _ in 0..50 {
        // The signal drops the future, and the thread continues.
        let _ = dumps.dump_from(node, None).now_or_never();
        dumps.dump_from(node, Some(&quiet())).await.unwrap();
        let text = fs::read(place.path("chain.json")).unwrap();
        let dump: Value = serde_json::from_slice(&text).unwrap();
        assert!(dump["blocks"].is_array());
    }
    // No other file was left.
    let files = fs::read_dir(place.root.path()).unwrap();
    assert_eq!(files.count(), 3, "two folders and the dump");
}
