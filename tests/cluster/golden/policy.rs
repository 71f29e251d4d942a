//! Tests the formats of the cluster's settings, which came with 0.5.0, and the upgrade of a cluster that has them only
//! in its configs.

use super::{ended, kept_facts, last_release, make::pack_dir};
use crate::{
    chains::settings::{stored_results, team},
    harness::{Cluster, Running, chains::backup},
};
use std::{
    fs,
    path::{Path, PathBuf},
};

fn data() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/golden/policy-0.5.0.tar.gz")
}

#[tokio::test]
#[ignore = "makes golden data"]
async fn make() {
    let mut cluster = team().started().await;
    fs::write(
        cluster.dir().join("facts.json"),
        stored_results(&cluster, 0).await.to_string(),
    )
    .unwrap();
    assert!(
        backup(&cluster, 0, cluster.dir(), "chain.backup")
            .await
            .status
            .success()
    );
    for node in &mut cluster.nodes {
        node.stop().await;
    }
    pack_dir(cluster.dir(), &data());
}

#[tokio::test]
async fn the_settings_in_a_log_and_a_backup_of_0_5_0_are_read() {
    let mut cluster = Cluster::unpacked(&data());
    ended(&[], cluster.dir(), &["verify", ".praline/node1"]).await;
    // The settings stay those of the third member, which does not start.
    cluster.edit_config(|config| {
        format!(
            "[cluster]\nwrite_timeout_ms = 30000\nelection_timeout_min_ms = 1500\nelection_timeout_max_ms = 2000\n{}",
            &config[config.find("[[member]]").unwrap()..config.find("[chains.").unwrap()]
        )
    });
    cluster.nodes.truncate(2);
    let cluster = cluster.started().await;
    assert_eq!(stored_results(&cluster, 1).await, kept_facts(cluster.dir()));

    assert!(
        fs::read(cluster.dir().join("chain.backup"))
            .unwrap()
            .starts_with(b"PRALINE BACKUP 4\n")
    );
    let restored = Running::start(cluster.dir(), 1, &["--restore=chain.backup"]).await;
    let printed = restored.stop().await;
    for window in [
        "`storage.keep_history` of 10 ",
        "`chains.staging.keep_history` of 100000 ",
    ] {
        assert!(printed.contains(window), "{printed}");
    }
}

#[tokio::test]
async fn an_upgraded_cluster_keeps_its_settings() {
    if let Some(old) = last_release() {
        let (mut cluster, through) = (team(), old.iter().map(String::as_str).collect::<Vec<_>>());
        for node in &mut cluster.nodes {
            node.start_through(&through);
        }
        let mut cluster = cluster.started().await;
        let expected = stored_results(&cluster, 0).await;
        // This member's config has the built-in accounts and mining, and lacks the configured chain.
        let added = cluster.add_bare_voter("node4").await;
        for node in 0..3 {
            cluster.lead((node + 1) % 3).await;
            cluster.nodes[node].stop().await;
            cluster.nodes[node].start_through(&[]);
            cluster.nodes[node].restart().await;
            if node == 2 {
                cluster.until_settings_are_logged().await;
            }
            assert_eq!(
                stored_results(&cluster, node).await,
                expected,
                "node {node}"
            );
        }
        assert_eq!(stored_results(&cluster, added).await, expected);
    }
}
