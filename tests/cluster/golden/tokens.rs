//! The archive `tokens`: a single node with a token of each role, and a revoked one.

use super::{archive, kept_facts, make::pack_folder, old_programs, unpack};
use crate::harness::{alone, run};
use serde_json::{Map, json};
use std::fs;

const ROLES: [&str; 4] = ["admin", "cheat", "read", "send"];

#[tokio::test]
#[ignore = "makes the data that the other test reads"]
async fn make() {
    let old = old_programs().pop().expect("PRALINE_OLD names the program");
    let version = std::env::var("PRALINE_GOLDEN").expect("PRALINE_GOLDEN names the folder");
    let folder = tempfile::tempdir().unwrap();
    let (program, node) = alone(&old, folder.path()).await;
    let mut secrets = Map::new();
    for (name, role) in ROLES
        .map(|it| (it, it))
        .into_iter()
        .chain([("gone", "admin")])
    {
        let made = node
            .ask("cluster_createToken", json!([{"name": name, "role": role}]))
            .await;
        secrets.insert(name.to_owned(), made["token"].clone());
    }
    node.ask("cluster_revokeToken", json!(["gone"])).await;
    fs::write(folder.path().join("facts.json"), json!(secrets).to_string()).unwrap();
    program.signal("TERM");
    program.ended().await;
    pack_folder(folder.path(), &archive(&version, "tokens"));
}

#[tokio::test]
async fn tokens_of_an_earlier_version_keep_their_roles() {
    for has_checkpoint in [true, false] {
        let folder = unpack(&archive("0.2.0", "tokens"));
        let secrets = kept_facts(folder.path());
        if !has_checkpoint {
            fs::remove_file(folder.path().join("data/node1/chain.redb")).unwrap();
        }
        let (_program, node) = alone(&[], folder.path()).await;
        let listed = ROLES.map(|it| json!({"name": it, "role": it}));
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
            let ended = run(folder.path(), ["token", "list", "--url", &url]).await;
            let printed = format!("{}{}", ended.stdout, ended.stderr);
            assert!(printed.contains(expected), "{name}: {printed}");
        }
    }
}
