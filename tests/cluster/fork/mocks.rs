//! Tests mocks on a fork that has lost its network, and in a dump that anvil loads.

use super::*;
use crate::harness::Anvil;

/// Mocks the last of the contracts that call each other.
async fn mock_last(chain: &mut Chain) {
    let params = json!([CONTRACTS[2], "0x", format!("{:#066x}", 1)]);
    chain.call("anvil_mockCall", params).await;
}

/// Returns the sum of the slots of the first two contracts, and the mocked result of the last one.
fn mocked_sum() -> String {
    format!("{:#066x}", (1000..1020).chain(2000..2020).sum::<u64>() + 1)
}

#[tokio::test]
async fn known_contracts_are_mocked_and_cleared_without_the_network() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let flags = ["--data-dir", "data", "--fork-url", &url, "--retries", "0"];
    let (forked, port) = program(dir.path(), "3", &flags).await;
    let mut chain = Chain::at(port + 1).await;
    let sum = chain.sum().await;
    stop(network).await;
    mock_last(&mut chain).await;
    let passing = json!([CONTRACTS[1], "0x01", "0x"]);
    chain.call("anvil_mockCall", passing).await;
    assert_eq!(Chain::at(port + 2).await.sum().await, mocked_sum());
    drop(chain);
    stop(forked).await;

    let (forked, port) = program(dir.path(), "3", &["--data-dir", "data"]).await;
    let mut chain = Chain::at(port).await;
    assert_eq!(chain.sum().await, mocked_sum());
    chain.call("anvil_clearMockedCalls", json!([])).await;
    assert_eq!(chain.sum().await, sum);
    drop(chain);
    stop(forked).await;
}

#[tokio::test]
async fn anvil_runs_the_mocks_of_a_dump() {
    let dir = tempfile::tempdir().unwrap();
    let Some(anvil) = Anvil::start(dir.path(), &[]).await else {
        return;
    };
    let (node, port) = start_upstream(dir.path()).await;
    let mut chain = Chain::at(port).await;
    mock_last(&mut chain).await;
    let passing = json!([CONTRACTS[1], "0x01", "0x"]);
    chain.call("anvil_mockCall", passing).await;
    let dump = chain.call("anvil_dumpState", json!([])).await;
    let mut other = Chain::at(anvil.port()).await;
    other.call("anvil_loadState", json!([dump])).await;
    assert_eq!(other.sum().await, mocked_sum());
    drop(chain);
    stop(node).await;
}
