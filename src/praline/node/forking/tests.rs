#![allow(clippy::unwrap_used)]
use super::*;
use crate::{
    config::Settings,
    node::{DumpFiles, dump::Dumped},
    telemetry::{Format, Style},
};
use alloy::primitives::{Address, B256};
use praline_chain::{ForkBase, spec::Hardfork, testing::spec};
use praline_replica::testing::TestCluster;
use std::{fs, future::pending};

/// Returns the record of a fork, with a list for each account that it has read.
fn record(block: u8, accounts: &[u8]) -> ForkRecord {
    let (upstream, _) = Chain::genesis(spec(Hardfork::LATEST));
    let hash = B256::repeat_byte(block);
    let read = |account: &u8| Facts {
        block: hash,
        accounts: vec![(Address::repeat_byte(*account), None)],
        ..Facts::default()
    };
    ForkRecord {
        base: ForkBase {
            header: upstream.head().header.clone(),
            hash,
            chain_id: 31337,
            hardfork: Hardfork::LATEST,
            gas_limit: 30_000_000,
            facts: Arc::default(),
            shown: String::new(),
            keeps_delegations: false,
            network: None,
            replay: None,
        },
        added: accounts.iter().map(read).collect(),
    }
}

/// Starts a cluster whose chain is a fork with these facts.
async fn forked(record: &ForkRecord) -> TestCluster {
    let cluster = TestCluster::new(&spec(Hardfork::LATEST), 30_000);
    let fork = PreparedFork {
        record: Cow::Borrowed(record),
        is_dumped: false,
    };
    fork.write(None, cluster.node(1)).await.unwrap();
    cluster
}

fn quiet() -> Printer {
    Printer::with_outputs(Format::Quiet, Style::default(), io::sink(), io::sink())
}

#[tokio::test]
async fn facts_that_an_interrupted_start_has_left_out_are_added_by_the_next_one() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("facts.json");
    let whole = record(1, &[1, 2, 3]);
    fs::write(&path, serde_json::to_vec(&whole).unwrap()).unwrap();
    let cluster = forked(&record(1, &[1])).await;
    let mut config = Config::generate(&[[1; 32]], 0, &Settings::default()).unwrap();
    config.files.fork_facts = Some(path);
    for _ in 0..2 {
        let (file, node) = (read(&config).unwrap(), cluster.node(1));
        resume(&config, file.as_ref(), node, &quiet())
            .await
            .unwrap();
        let chain = node.local();
        // No list is added twice.
        assert_eq!(chain.fork_record().unwrap().added, whole.added);
    }
}

/// The facts are of another block, or from before a reset.
#[tokio::test]
async fn facts_that_a_fork_lacks_are_left_alone_until_the_end_and_then_kept() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("facts.json");
    let own = record(1, &[1]);
    let cluster = forked(&own).await;
    let (mut files, printer) = (DumpFiles::default(), quiet());
    files.fork_facts = Some(path.clone());
    for (number, other) in [(1, record(2, &[1])), (2, record(1, &[1, 2]))] {
        let old = serde_json::to_vec(&other).unwrap();
        fs::write(&path, &old).unwrap();
        let new = NewFile::write(&path, |_| Ok(())).unwrap();
        put_record(new, &own, None).unwrap();
        assert_eq!(fs::read(&path).unwrap(), old);
        // The second time, the file is this fork's.
        for _ in 0..2 {
            let dumped = Dumped::of(cluster.node(1));
            let ending = files.dump_last(&dumped, &printer, pending());
            ending.await.unwrap();
        }
        let kept = dir.path().join(format!("facts.json.kept-{number}"));
        assert_eq!(fs::read(kept).unwrap(), old);
    }
    assert_eq!(fs::read_dir(&dir).unwrap().count(), 3);
}

#[test]
fn a_facts_file_of_a_later_format_is_refused_by_its_number() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("facts.json");
    let record = record(1, &[1]);
    let mut file = serde_json::to_value(praline_chain::dump::FactsFile::from(&record)).unwrap();
    assert_eq!(file["format"], 2);
    fs::write(&path, file.to_string()).unwrap();
    assert!(matches!(FactsFile::read(&path), Ok(FactsFile::Record(_))));
    file["format"] = 4.into();
    fs::write(&path, file.to_string()).unwrap();
    let error = FactsFile::read(&path).unwrap_err();
    assert!(error.contains("it has format 4"), "{error}");
}

/// Dumps store a hash of this text, so a renamed field would make their forks begin anew.
#[test]
fn the_text_behind_the_digest_of_fork_flags_stays() {
    let target = praline_replica::upstream::ForkTarget {
        hardfork: Some(Hardfork::Cancun),
        ..Default::default()
    };
    assert_eq!(
        format!("{target:?}"),
        "ForkTarget { url: None, block: None, transaction: None, network: None, chain_id: None, \
         hardfork: Some(Cancun), gas_limit: None, keeps_delegations: false, only_new: false }"
    );
}
