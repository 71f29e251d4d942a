//! The archives `rare` and `half-upgraded`: the stored kinds that everyday chains lack.

use super::{
    RECIPIENT, VERSIONS, archive, common_facts, ended, kept_facts, make::pack_dir, pay,
    release_to_record, unpack,
};
use crate::harness::{
    Cluster, Running, eventually,
    network::{DEV, Network, word},
    node_at,
};
use praline_chain::{SNAPSHOTS_MAX, command::Envelope};
use praline_consensus::{disk::LogReader, payload_of};
use serde_json::{Value, json};
use std::{fs, path::Path, time::Duration};

/// The first version that has these archives.
const FIRST_VERSION: usize = 11;

/// A chain of the archive `rare`.
struct RareChain {
    data_dir: &'static str,
    flags: &'static [&'static str],
    /// The kinds that its log must hold.
    kinds: &'static [&'static str],
}

const IMPORTED: RareChain = RareChain {
    data_dir: "imported",
    flags: &[
        "--timestamp=1700000000",
        "--instamine=strict",
        "--price-bump=25",
        "--mixed-mining",
        "--block-time=1000000000",
    ],
    kinds: &[
        "Import(",
        "Chaos(",
        "SetInstamine",
        "SetMixedMining",
        "SetPriceBump",
    ],
};
const REPLAYED: RareChain = RareChain {
    data_dir: "replayed",
    flags: &[],
    kinds: &["Replay"],
};
const PRUNED: RareChain = RareChain {
    data_dir: "pruned",
    flags: &["--keep-history=4"],
    kinds: &["FreeCodes", "KeepOutcomes"],
};
const LOADED: RareChain = RareChain {
    data_dir: "loaded",
    flags: &["--like=anvil", "--config=long-log.toml"],
    kinds: &["EarlierHashes", "LoadsKeepSnapshots", "FurtherSnapshot"],
};

impl RareChain {
    async fn start(&self, program: &[String], dir: &Path, more: &[&str]) -> Running {
        let flags = [&["--data-dir", self.data_dir], self.flags, more].concat();
        Running::start_through(program, dir, 1, &flags).await
    }

    /// Returns the kinds that the chain's log lacks.
    fn missing_kinds(&self, dir: &Path) -> Vec<&'static str> {
        let log = LogReader::open(&dir.join(self.data_dir).join("node1/log")).unwrap();
        let mut missing = self.kinds.to_vec();
        for index in 0..=log.last().unwrap() {
            let entry = log.entry(index).unwrap().unwrap();
            if let (_, Some(payload)) = payload_of(&entry) {
                let described = format!("{:?}", Envelope::decode(&payload.0).unwrap());
                missing.retain(|kind| !described.contains(kind));
            }
        }
        missing
    }

    /// Ends the chain with a block, records its results, and stops it.
    async fn finish(&self, mut node: Running, dir: &Path) {
        send_payment(&mut node).await;
        node.ask("evm_mine", json!([])).await;
        let path = dir.join(self.data_dir).join("facts.json");
        fs::write(path, facts(&mut node).await.to_string()).unwrap();
        node.stop().await;
        assert_eq!(self.missing_kinds(dir), [""; 0]);
    }
}

async fn facts(node: &mut Running) -> Value {
    let head = node
        .ask("eth_getBlockByNumber", json!(["latest", false]))
        .await;
    let snapshots = node.ask("anvil_metadata", json!([])).await["snapshots"].take();
    json!([
        head["hash"],
        head["stateRoot"],
        snapshots.as_object().unwrap().len()
    ])
}

async fn send_payment(node: &mut Running) -> Value {
    let payment = json!([{"from": DEV[0], "to": RECIPIENT, "value": "0x1"}]);
    node.ask("eth_sendTransaction", payment).await
}

async fn make_imported(old: &[String], dir: &Path) {
    let first_start = ["--data-dir", IMPORTED.data_dir, IMPORTED.flags[0]];
    let mut source = Running::start_through(old, dir, 1, &["--ephemeral", first_start[2]]).await;
    send_payment(&mut source).await;
    let mut node = Running::start_through(old, dir, 1, &first_start).await;
    for (command, port) in [("export", source.port), ("import", node.port)] {
        let url = format!("--url=http://127.0.0.1:{port}");
        ended(old, dir, &[command, "chain.rlp", &url]).await;
    }

    let finality = json!([{"slotsInAnEpoch": 8}]);
    node.ask("chaos_setFinality", finality).await;
    node.ask("anvil_mine", json!([4])).await;
    let chaos = json!([{"name": "a", "reorg": {"rate": 1, "depth": 2}}]);
    node.ask("chaos_create", chaos).await;
    send_payment(&mut node).await;
    node.ask("chaos_delete", json!(["a"])).await;
    node.stop().await;

    // The second start logs the settings that its flags change.
    IMPORTED
        .finish(IMPORTED.start(old, dir, &[]).await, dir)
        .await;
}

async fn make_replayed(old: &[String], dir: &Path) {
    let network = Network::start(dir, &[]).await;
    let upstream = node_at(network.url.rsplit_once(':').unwrap().1);
    let payment = json!([{"from": DEV[2], "to": RECIPIENT, "value": "0x1"}]);
    let hash = upstream.ask("eth_sendTransaction", payment).await;
    let url = format!("--fork-url={}", network.url);
    let transaction = format!("--fork-transaction-hash={}", hash.as_str().unwrap());
    let node = REPLAYED.start(old, dir, &[&url, &transaction]).await;
    REPLAYED.finish(node, dir).await;
}

/// Returns the running chain once it has pruned its blocks.
async fn start_pruned(old: &[String], dir: &Path) -> Running {
    let mut node = PRUNED.start(old, dir, &[]).await;
    for number in 0..16 {
        let code = word(number) + &"00".repeat(20_000);
        node.ask("anvil_setCode", json!([RECIPIENT, code])).await;
        node.ask("evm_mine", json!([])).await;
    }
    for balance in 0..1_400 {
        let params = json!([RECIPIENT, word(balance)]);
        node.ask("anvil_setBalance", params).await;
    }
    node.ask("anvil_mine", json!([8])).await;

    let first = json!(["0x1", false]);
    let reader = node_at(node.port);
    let is_pruned = async || {
        reader
            .call("eth_getBlockByNumber", first.clone())
            .await
            .is_err()
    };
    assert!(eventually(is_pruned).await);
    node
}

async fn make_loaded(old: &[String], dir: &Path, dump: Value) {
    let config = "[storage]\nsnapshot_interval_entries = 100000\n";
    fs::write(dir.join("long-log.toml"), config).unwrap();
    let mut node = LOADED.start(old, dir, &[]).await;
    node.ask("anvil_loadState", json!([dump])).await;
    node.ask("evm_snapshot", json!([])).await;
    node.ask("anvil_loadState", json!([dump])).await;
    for _ in 0..=SNAPSHOTS_MAX {
        node.ask("evm_snapshot", json!([])).await;
    }
    LOADED.finish(node, dir).await;
    // The log is large enough, and it can rebuild the store.
    fs::remove_file(dir.join("loaded/node1/chain.redb")).unwrap();
}

#[tokio::test]
#[ignore = "makes golden data"]
async fn make_of_release() {
    let (old, path) = release_to_record("rare");
    let dir = tempfile::tempdir().unwrap();
    make_imported(&old, dir.path()).await;
    make_replayed(&old, dir.path()).await;
    let mut pruned = start_pruned(&old, dir.path()).await;
    let dump = pruned.ask("anvil_dumpState", json!([])).await;
    make_loaded(&old, dir.path(), dump).await;

    // Outcomes are kept for ten minutes, and the leader only looks at their age after a write.
    for _ in 0..62 {
        pruned.ask("evm_mine", json!([])).await;
        tokio::time::sleep(Duration::from_secs(10)).await;
    }
    PRUNED.finish(pruned, dir.path()).await;
    pack_dir(dir.path(), &path);
}

#[tokio::test]
async fn rare_entries_of_an_earlier_version_give_the_same_chain() {
    for version in &VERSIONS[FIRST_VERSION..] {
        let dir = unpack(&archive(version, "rare"));
        for chain in [IMPORTED, REPLAYED, PRUNED, LOADED] {
            let data = dir.path().join(chain.data_dir);
            assert_eq!(chain.missing_kinds(dir.path()), [""; 0]);
            // The first start opens the store, and the second one executes the whole log.
            for _ in 0..2 {
                let mut node = chain.start(&[], dir.path(), &[]).await;
                assert_eq!(facts(&mut node).await, kept_facts(&data), "{data:?}");
                node.stop().await;
                fs::remove_file(data.join("node1/chain.redb")).unwrap();
            }
        }
    }
}

/// Upgrades two members of a cluster of 0.6.0, while the third one is stopped.
#[tokio::test]
#[ignore = "makes golden data"]
async fn half_upgraded_make_of_release() {
    let (old, path) = release_to_record("half-upgraded");
    let old: Vec<&str> = old.iter().map(String::as_str).collect();
    let mut cluster = Cluster::unpacked(&archive("3da00ee5", "three"));
    cluster.nodes.truncate(2);
    for node in &mut cluster.nodes {
        node.start_through(&old);
    }
    let mut cluster = cluster.started().await;
    cluster.nodes[0].ask("evm_setAutomine", json!([true])).await;
    let kept = common_facts(&cluster).await.to_string();
    fs::write(cluster.dir().join("facts.json"), kept).unwrap();
    for node in &mut cluster.nodes {
        node.stop().await;
    }
    for file in ["chain.backup", "chain.json"] {
        fs::remove_file(cluster.dir().join(file)).unwrap();
    }
    pack_dir(cluster.dir(), &path);
}

#[tokio::test]
async fn a_cluster_that_was_stopped_halfway_to_an_earlier_version_continues() {
    for version in &VERSIONS[FIRST_VERSION..] {
        let cluster = Cluster::unpacked(&archive(version, "half-upgraded"));
        assert!(cluster.data(0).join("protocols.json").exists());
        let kept = kept_facts(cluster.dir());
        let cluster = cluster.started().await;
        assert_eq!(common_facts(&cluster).await, kept, "{version}");
        pay(&cluster, &super::imported_account(&cluster.nodes[2]).await).await;
    }
}
