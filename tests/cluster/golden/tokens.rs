//! The archive `tokens`: a single node with a token of each role, and a revoked one.

use super::{VERSIONS, archive, kept_facts, last_release, make::pack_dir, unpack};
use crate::harness::{alone_with, assert_refused, run};
use serde_json::{Map, json};
use std::fs;

const FLAGS: &[&str] = &["--anonymous=cheat"];
const ROLES: [&str; 4] = ["admin", "cheat", "read", "send"];

#[tokio::test]
#[ignore = "makes the data that the other test reads"]
async fn make_of_release() {
    let old = last_release().expect("PRALINE_OLD names the program");
    let version = std::env::var("PRALINE_GOLDEN").expect("PRALINE_GOLDEN names the directory");
    let dir = tempfile::tempdir().unwrap();
    let (program, node) = alone_with(&old, dir.path(), FLAGS).await;
    let mut secrets = Map::new();
    for (name, role) in ROLES
        .map(|role| (role, role))
        .into_iter()
        .chain([("gone", "admin")])
    {
        let made = node
            .ask("cluster_createToken", json!([{"name": name, "role": role}]))
            .await;
        secrets.insert(name.to_owned(), made["token"].clone());
    }
    node.ask("cluster_revokeToken", json!(["gone"])).await;
    fs::write(dir.path().join("facts.json"), json!(secrets).to_string()).unwrap();
    program.signal("TERM");
    program.ended().await;
    pack_dir(dir.path(), &archive(&version, "tokens"));
}

#[tokio::test]
async fn tokens_of_an_earlier_version_keep_their_roles() {
    let cases = VERSIONS[2..]
        .iter()
        .flat_map(|version| [(version, true), (version, false)]);
    for (version, has_checkpoint) in cases {
        let dir = unpack(&archive(version, "tokens"));
        let secrets = kept_facts(dir.path());
        if !has_checkpoint {
            fs::remove_file(dir.path().join("data/node1/chain.redb")).unwrap();
        }
        let start = ["--nodes=1", "--data-dir=data", "--port=0"];
        assert_refused(&run(dir.path(), start).await, 1, &["--anonymous"]);
        let (_program, node) = alone_with(&[], dir.path(), FLAGS).await;
        let listed = ROLES.map(|role| json!({"name": role, "role": role}));
        assert_eq!(node.ask("cluster_tokens", json!([])).await, json!(listed));
        // Each secret must still lead to its hash.
        for (name, expected) in [
            ("admin", "cheat  cheat"),
            ("cheat", "role `admin`"),
            ("read", "role `admin`"),
            ("send", "role `admin`"),
            ("gone", "401"),
        ] {
            let url = format!("http://{}/t/{}", node.rpc, secrets[name].as_str().unwrap());
            let ended = run(dir.path(), ["token", "list", "--url", &url]).await;
            let printed = format!("{}{}", ended.stdout, ended.stderr);
            assert!(printed.contains(expected), "{name}: {printed}");
        }
    }
}
