//! Tests that a call with an `Idempotency-Key` keeps the request ids that releases give it.
//!
//! The ids depend on how a method encodes its writes. If one changes, a retry that crosses an
//! upgrade happens twice. `PRALINE_REWRITE=1` adds the lines of new methods to `request_ids.txt`,
//! and never changes a line.

use super::{
    NEEDS_BASELINE, Sample, samples,
    scene::{Scene, Setup},
};
use crate::endpoint::registry;
use alloy::primitives::hex;
use std::{fmt::Write as _, fs};

const DUMP: &str = r#"{"accounts": {"0x00000000000000000000000000000000000000aa":
    {"nonce": 1, "balance": "0x1", "code": "0x", "storage": {}}}}"#;

/// These need a whole node, so `tests/cluster/replication/guarantees.rs` repeats them across an
/// upgrade from the last release instead.
const OF_NAMED_CHAINS: &[&str] = &["chain_create", "chain_increaseTime"];

/// Samples of the writing methods that meet no other call in the pairs.
const FURTHER_SAMPLES: &[Sample] = &[
    ("anvil_loadState", r#"["$DUMP"]"#),
    ("cluster_createToken", r#"[{"name": "ci", "role": "read"}]"#),
    ("cluster_forgetContracts", "[]"),
    ("cluster_publish", r#"[{"contracts": []}]"#),
    (
        "wallet_sendCalls",
        r#"[{"from": "$PAYER", "calls": [{"to": "$EMPTY"}, {"to": "$EMPTY"}]}]"#,
    ),
];

/// The methods that cannot happen twice whatever their ids are, because the first attempt has
/// removed their subject or has reached their goal.
const NEVER_TWICE: &[&str] = &[
    "chain_delete",
    "cluster_addMember",
    "cluster_importBlocks",
    "cluster_promoteMember",
    "cluster_removeMember",
    "cluster_resumeToken",
    "cluster_revokeToken",
    "cluster_transferLeader",
    "raft_addLearner",
    "raft_addPeer",
    "raft_promoteToPeer",
    "raft_removePeer",
];

/// Returns the ids of the first sample of a method that leaves any.
async fn ids_of(method: &'static str) -> Option<String> {
    let samples = samples().into_iter().chain(FURTHER_SAMPLES.iter().copied());
    for (_, params) in samples.filter(|(name, _)| *name == method) {
        for setup in [Setup::Automine, Setup::Waiting] {
            let scene = Scene::new(None, setup).await;
            let request = scene.request(
                method,
                &params.replace("$DUMP", &hex::encode_prefixed(DUMP)),
            );
            let ids = scene.keyed_ids(&request).await;
            if !ids.is_empty() {
                let ids: Vec<_> = ids.iter().map(|id| hex::encode(id.0)).collect();
                return Some(ids.join(" "));
            }
        }
    }
    None
}

#[tokio::test(start_paused = true)]
async fn each_writing_method_keeps_its_request_ids() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/pairs/request_ids.txt");
    let (mut golden, mut missing) = (fs::read_to_string(path).unwrap(), Vec::new());
    let writing = registry::all().filter(|method| method.writes());
    for method in writing
        .map(|method| method.names[0])
        .filter(|name| !NEVER_TWICE.contains(name) && !OF_NAMED_CHAINS.contains(name))
        .filter(|name| *name != NEEDS_BASELINE)
    {
        let recorded = golden
            .lines()
            .find_map(|line| line.strip_prefix(method)?.strip_prefix(' '));
        match (ids_of(method).await, recorded) {
            (Some(ids), Some(recorded)) => assert_eq!(ids, recorded, "{method}"),
            (Some(ids), None) if std::env::var_os("PRALINE_REWRITE").is_some() => {
                writeln!(golden, "{method} {ids}").unwrap();
                fs::write(path, &golden).unwrap();
            }
            _ => missing.push(method),
        }
    }
    assert!(
        missing.is_empty(),
        "these methods need a sample that works, and a line: {missing:?}"
    );
}
