#![allow(clippy::unwrap_used)]

use super::*;
use crate::config::Config;
use toml::Table;

const BASE: &str = "\
[chain]
chain_id = 7
[[member]]
name = \"a\"
peer = \"127.0.0.1:3001\"
rpc = \"127.0.0.1:8501\"
public_key = \"d6c922bc69a0cc059565a80996188d11d29e78ded4115b1d24039ba25e655afb\"
secret_key = \"4ca246e3ab29c0085b5cbb797f86e6deea778c6e6584a45764ec10f9e0cebd7fd6c922bc69a0cc059565a80996188d11d29e78ded4115b1d24039ba25e655afb\"
[[member]]
name = \"b\"
peer = \"127.0.0.1:3002\"
rpc = \"127.0.0.1:8502\"
public_key = \"a757d4dbbeb8564e1a3575ba89a12fccaacf2940d86c453da8b3f881d1fcfdba\"
";

fn base(text: &str) -> Base {
    Base {
        name: "`lab.toml`".to_owned(),
        file: None,
        is_named: true,
        table: text.parse().unwrap(),
    }
}

fn config(text: &str) -> Config {
    Config::parse(text, None, &Settings::default()).unwrap()
}

fn identity_of(config: &Config) -> Identity {
    Identity {
        config: [
            ("server.anonymous", json!("read")),
            ("storage.keep_history", json!("7d")),
            ("server.rpc_endpoint", Value::Null),
        ]
        .map(|(key, value)| (key.to_owned(), value))
        .into(),
        cluster_id: config.cluster_id(),
        founders: config.initial_members_digest(),
        genesis_timestamp: config.chain.genesis.timestamp,
        first_rules: None,
        member_config: None,
        settings: None,
    }
}

/// The members of [`BASE`] and a third one, without the first.
fn members() -> Vec<Member> {
    [
        (
            2,
            "b",
            "a757d4dbbeb8564e1a3575ba89a12fccaacf2940d86c453da8b3f881d1fcfdba",
        ),
        (
            16,
            "c",
            "009d53a3733c81375c2b5dfd4e7c51c14be84919d6e118198d35afd80965a52c",
        ),
    ]
    .into_iter()
    .map(|(id, name, key)| Member {
        id,
        name: name.to_owned(),
        public_key: key.to_owned(),
        role: None,
        reachable: true,
        peer_address: format!("127.0.0.1:{}", 3000 + id),
        rpc_address: format!("127.0.0.1:{}", 8500 + id),
    })
    .collect()
}

#[test]
fn the_config_for_a_new_machine_is_whole_and_of_the_same_cluster() {
    let initial = config(BASE);
    let identity = identity_of(&initial);
    let base = base(BASE);
    base.check(&identity, &members(), "http://x").unwrap();
    let text = base
        .render(&identity, &members(), "c", Path::new("c.key"))
        .unwrap();
    assert!(
        !text.contains("4ca246e3"),
        "the secret of another member: {text}"
    );
    let joined = config(&text);
    assert_eq!(joined.cluster_id(), initial.cluster_id());
    let pruned = config(&format!("{BASE}[storage]\nkeep_history = \"7d\"\n"));
    assert_eq!(joined.chain, pruned.chain);
    assert_eq!(
        joined
            .members
            .iter()
            .map(|member| member.id)
            .collect::<Vec<_>>(),
        [2, 16]
    );
    let own = joined.member_named("c").unwrap();
    assert!(
        matches!(&own.secret, crate::config::SecretSource::KeyFile(path) if path == Path::new("c.key"))
    );
}

#[test]
fn a_config_of_another_chain_is_noticed() {
    let identity = identity_of(&config(BASE));
    let other = base(&BASE.replace("chain_id = 7", "chain_id = 8"));
    let error = other.check(&identity, &members(), "http://x").unwrap_err();
    assert!(error.to_string().contains("`lab.toml`"), "{error}");
}

#[test]
fn added_members_need_the_digest_of_the_initial_members_and_an_id_of_their_own() {
    let later = BASE.replace("name = \"b\"", "id = 16\nname = \"b\"");
    let error = Config::parse(&later, None, &Settings::default()).unwrap_err();
    assert!(error.to_string().contains("needs `founders`"), "{error}");
    let twice = BASE.replace("name = \"b\"", "id = 1\nname = \"b\"");
    let error = Config::parse(&twice, None, &Settings::default()).unwrap_err();
    assert!(
        error.to_string().contains("1 is already the number of a"),
        "{error}"
    );
}

/// The node returns the old members until it has applied the change.
#[tokio::test]
async fn a_new_member_is_waited_for_at_a_node_that_is_behind() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    // With a token, the command does not ask who owns the node.
    let url = format!("http://{}/t/token", listener.local_addr().unwrap());
    let server = tokio::spawn(async move {
        for count in [1, 1, 2] {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut request = Vec::new();
            while !request.ends_with(b"}") {
                stream.read_buf(&mut request).await.unwrap();
            }
            let all = members();
            let listed = all.iter().take(count).map(|member| {
                json!({
                    "id": member.id, "name": member.name, "publicKey": member.public_key, "role": null,
                    "reachable": true, "peerAddress": member.peer_address, "rpcAddress": member.rpc_address,
                })
            });
            let listed: Vec<Value> = listed.collect();
            let body = json!({"jsonrpc": "2.0", "id": 0, "result": listed}).to_string();
            let response = format!(
                "HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}",
                body.len()
            );
            stream.write_all(response.as_bytes()).await.unwrap();
        }
    });
    let others = Vec::new();
    let members = Cluster { url, others }.members_with("c").await.unwrap();
    assert_eq!(members.len(), 2);
    server.await.unwrap();
}

#[test]
fn a_member_on_another_machine_listens_for_its_peers() {
    let mut members = members();
    members[1].peer_address = "10.0.0.2:30545".to_owned();
    let text = base(BASE).render(
        &identity_of(&config(BASE)),
        &members,
        "c",
        Path::new("c.key"),
    );
    let table: Table = text.unwrap().parse().unwrap();
    assert_eq!(table["peers"]["host"].as_str(), Some("0.0.0.0"));
    assert_eq!(table["server"]["anonymous"].as_str(), Some("read"));
}
