//! Tests which chain id a fork gets, and that everything else still follows its network.

use crate::harness::{
    Connection, Running,
    network::{DEV, FUNDED, HEIGHT, Network, STORE},
    node_at,
};
use serde_json::{Value, json};
use std::{net::SocketAddr, path::Path};

const OWN: u64 = 31_337;
const NETWORK: u64 = 777;

async fn id_of(chain: &mut Connection) -> u64 {
    let id = chain.ask("net_version", json!([])).await;
    let id: u64 = id.as_str().unwrap().parse().unwrap();
    assert_eq!(
        chain.ask("eth_chainId", json!([])).await,
        format!("{id:#x}")
    );
    id
}

async fn named(node: &Running, name: &str) -> Connection {
    let connection = Connection::open(SocketAddr::from(([127, 0, 0, 1], node.port))).await;
    connection.unwrap().at(format!("/chain/{name}"))
}

async fn fork(dir: &Path, network: &Network, flags: &[&str]) -> Running {
    Running::start(dir, 1, &[&["--fork-url", &network.url], flags].concat()).await
}

fn upstream(network: &Network) -> crate::harness::Node {
    node_at(network.url.rsplit_once(':').unwrap().1)
}

fn refresh() -> Value {
    json!([{"forking": {}, "keepChanges": true}])
}

#[tokio::test]
async fn each_fork_keeps_the_id_that_the_flags_give_it() {
    let dir = tempfile::tempdir().unwrap();
    let mut network = Network::start(dir.path(), &[]).await;
    let networks = format!("--networks=net={}", network.url);
    for (flags, main_id, named_id) in [
        (&[][..], OWN, 31_337_777),
        (&["--chain-id=5"], 5, 5_777),
        (&["--fork-keep-chain-id"], NETWORK, NETWORK),
        (&["--fork-keep-chain-id", "--chain-id=5"], 5, NETWORK),
        (&["--like=anvil"], NETWORK, NETWORK),
    ] {
        let flags = [&["--ephemeral", "--chains=net", &networks], flags].concat();
        let node = fork(dir.path(), &network, &flags).await;
        let main = Connection::open(([127, 0, 0, 1], node.port).into()).await;
        let mut chains = [
            (main.unwrap(), main_id),
            (named(&node, "net").await, named_id),
        ];
        network.move_on().await;
        for (chain, id) in &mut chains {
            assert_eq!(id_of(chain).await, *id, "{flags:?}");
            for reset in [refresh(), json!([{"forking": {"blockNumber": 2}}])] {
                chain.ask("anvil_reset", reset).await;
                assert_eq!(id_of(chain).await, *id, "{flags:?}");
            }
            let metadata = chain.ask("hardhat_metadata", json!([])).await;
            assert_eq!(metadata["forkedNetwork"]["chainId"], NETWORK);
        }
        let printed = node.stop().await;
        assert_eq!(
            printed.contains("`--fork-keep-chain-id`"),
            main_id != NETWORK,
            "{printed}"
        );
    }
}

#[tokio::test]
async fn a_plain_chain_keeps_its_id_when_it_is_reset_to_a_fork() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let mut node = Running::start(dir.path(), 3, &["--ephemeral"]).await;
    let forking = json!([{"forking": {"jsonRpcUrl": network.url}}]);
    node.nodes[2].ask("anvil_reset", forking).await;
    for chain in &mut node.nodes {
        assert_eq!(id_of(chain).await, OWN);
    }
}

#[tokio::test]
async fn a_stored_fork_keeps_its_networks_id_without_the_switch() {
    let dir = tempfile::tempdir().unwrap();
    let mut network = Network::start(dir.path(), &[]).await;
    for place in [
        "--data-dir=data",
        "--state=state.json",
        "--fork-facts=facts.json",
    ] {
        let first = fork(dir.path(), &network, &[place, "--fork-keep-chain-id"]).await;
        first.stop().await;
        network.move_on().await;
        let mut node = fork(dir.path(), &network, &[place]).await;
        for reset in [refresh(), json!([{"forking": {}}])] {
            assert_eq!(id_of(&mut node.nodes[0]).await, NETWORK, "{place}");
            node.ask("anvil_reset", reset).await;
        }
        assert_eq!(id_of(&mut node.nodes[0]).await, NETWORK, "{place}");
    }
}

#[tokio::test]
async fn a_transaction_for_the_network_is_refused_with_the_switch_and_still_replayed() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let payment = json!({"from": DEV[0], "to": FUNDED, "value": "0x1", "chainId": NETWORK});
    let signed = upstream(&network)
        .ask("eth_signTransaction", json!([payment]))
        .await;
    let mut node = fork(dir.path(), &network, &["--ephemeral"]).await;
    for (method, param) in [
        ("eth_sendRawTransaction", &signed["raw"]),
        ("eth_sendTransaction", &payment),
        ("eth_estimateGas", &payment),
    ] {
        let error = node.nodes[0]
            .call(method, json!([param]))
            .await
            .unwrap_err();
        assert!(
            error.to_string().contains("`--fork-keep-chain-id`"),
            "{error}"
        );
    }
    let other = json!([{"from": DEV[0], "to": FUNDED, "chainId": 9}]);
    let error = node.nodes[0]
        .call("eth_sendTransaction", other)
        .await
        .unwrap_err();
    assert!(
        !error.to_string().contains("--fork-keep-chain-id"),
        "{error}"
    );

    let hash = upstream(&network)
        .ask("eth_sendRawTransaction", json!([signed["raw"]]))
        .await;
    let flags = [
        "--ephemeral",
        "--fork-transaction-hash",
        hash.as_str().unwrap(),
    ];
    let mut node = fork(dir.path(), &network, &flags).await;
    assert_eq!(id_of(&mut node.nodes[0]).await, OWN);
    assert_eq!(node.ask("eth_getBalance", json!([FUNDED])).await, "0x7c");
}

#[tokio::test]
async fn a_contract_has_its_networks_storage_root_at_the_forked_block() {
    let dir = tempfile::tempdir().unwrap();
    let network = Network::start(dir.path(), &[]).await;
    let params = json!([STORE, format!("{HEIGHT:#x}")]);
    let real = upstream(&network)
        .ask("eth_getAccount", params.clone())
        .await;
    let mut node = fork(dir.path(), &network, &["--ephemeral"]).await;
    assert_eq!(
        node.ask("eth_getAccount", json!([STORE, "latest"])).await,
        real
    );
    node.ask("evm_mine", json!([])).await;
    assert_eq!(node.ask("eth_getAccount", params).await, real);
}
