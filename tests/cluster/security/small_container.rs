//! Runs nodes in a mocked control group of 512 MiB, whose usage the test sets.

use crate::{
    harness::{Cluster, Node, Options, alone_with, eventually, skip},
    replication::one_url::http,
};
use serde_json::json;
use std::{fs, path::Path, process::Command};

const LOOP: &str = "0x00000000000000000000000000000000000c0de0";

/// Returns the words that run a node with `group` in place of the control groups' files.
fn in_group(group: &Path) -> Option<Vec<String>> {
    let script = format!(
        r#"mount --bind '{}' /sys/fs/cgroup && exec "$@""#,
        group.display()
    );
    let words = ["unshare", "--mount", "sh", "-c", &script, "sh"];
    if !Command::new(words[0])
        .args(&words[1..])
        .arg("true")
        .output()
        .is_ok_and(|output| output.status.success())
    {
        skip("needs root and unshare to mock a control group");
        return None;
    }
    // The link serves version 1 of control groups.
    std::os::unix::fs::symlink(".", group.join("memory")).unwrap();
    for file in ["memory.max", "memory.limit_in_bytes"] {
        fs::write(group.join(file), (512 << 20).to_string()).unwrap();
    }
    Some(words.map(str::to_owned).into())
}

fn set_tmpfs_mib(group: &Path, mib: u64) {
    fs::write(group.join("memory.stat"), format!("shmem {}\n", mib << 20)).unwrap();
}

async fn until_blocked(node: &Node) {
    let is_blocked = async || {
        let (status, text) = http(node, "/readyz", "", "").await;
        status == 503 && text.contains("short of memory")
    };
    assert!(eventually(is_blocked).await);
}

#[tokio::test]
async fn a_peak_delays_a_write_and_a_lasting_shortage_refuses_it_at_each_member() {
    let group = tempfile::tempdir().unwrap();
    let Some(through) = in_group(group.path()) else {
        return;
    };
    let mut cluster = Cluster::planned(&Options::default());
    cluster.nodes[2].start_through(&through.iter().map(String::as_str).collect::<Vec<_>>());
    let cluster = cluster.started().await;
    cluster.lead(0).await;
    let (leader, follower) = (&cluster.nodes[0], &cluster.nodes[1]);

    set_tmpfs_mib(group.path(), 300);
    until_blocked(leader).await;
    let end_of_peak = async {
        // This write adds no data, so it passes the waiting one.
        assert_eq!(follower.ask("evm_revert", json!([99])).await, false);
        assert_eq!(leader.head().await["number"], "0x0");
        set_tmpfs_mib(group.path(), 0);
    };
    tokio::join!(follower.ask("evm_mine", json!([])), end_of_peak);

    set_tmpfs_mib(group.path(), 300);
    for node in [leader, follower] {
        until_blocked(node).await;
        assert_eq!(http(node, "/readyz?exclude=memory", "", "").await.0, 200);
        let refusal = http(
            node,
            "/",
            "",
            r#"{"jsonrpc":"2.0","id":1,"method":"evm_mine"}"#,
        )
        .await
        .1;
        for expected in [
            "-32002",
            "node3 is short of memory",
            "; try again later",
            r#""mayHappen":false"#,
        ] {
            assert!(refusal.contains(expected), "{refusal}");
        }
    }
    assert_eq!(leader.head().await["number"], "0x1");
}

#[tokio::test]
async fn a_large_trace_gives_way_before_a_write_does() {
    let (dir, group) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let Some(through) = in_group(group.path()) else {
        return;
    };
    let (_program, node) = alone_with(&through, dir.path(), &[]).await;
    node.ask("anvil_setCode", json!([LOOP, "0x5b5f56"])).await;
    let trace = async |gas: u64| {
        let params = json!([{"to": LOOP, "gas": gas}, "latest", {"timeout": "100s"}]);
        node.call("debug_traceCall", params)
            .await
            .map(drop)
            .map_err(|error| error.to_string())
    };
    // This trace has about 100 MiB, which a node with more room would send.
    set_tmpfs_mib(group.path(), 140);
    assert!(trace(5_500_000).await.unwrap_err().contains("more memory"));
    node.ask("evm_mine", json!([])).await;
    trace(600_000).await.unwrap();

    set_tmpfs_mib(group.path(), 300);
    until_blocked(&node).await;
    assert!(trace(600_000).await.unwrap_err().contains("more memory"));
    trace(30_000).await.unwrap();
}
