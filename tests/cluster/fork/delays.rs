//! The network's delay does not show in the chain: blocks, reorgs and delayed transactions wait for their values.

use super::{failures::forked, *};

const SECOND: &str = "0x70997970c51812dc3a010c7d01b50e0d17dc79c8";
const DELAY: Duration = Duration::from_millis(30);

async fn latest(node: &mut Chain) -> Value {
    (node.call("eth_getBlockByNumber", json!(["latest", false]))).await
}

async fn chaos_url(node: &mut Chain, faults: Value) -> Chain {
    let made = node.call("chaos_create", json!([faults])).await;
    let url = made["url"].as_str().unwrap().strip_prefix("http://");
    let (host, path) = url.unwrap().split_once('/').unwrap();
    let connection = Connection::open(host.parse().unwrap()).await.unwrap();
    Chain(connection.at(format!("/{path}")))
}

#[tokio::test]
async fn automine_responds_after_the_block_of_pooled_transactions() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let proxy = Proxy::start(network_port, DELAY).await;
    let (program, mut nodes) = forked(dir.path(), &proxy.url(), &[]).await;
    for (contract, from) in [(CONTRACTS[2], FIRST), (CONTRACTS[1], SECOND)] {
        nodes[0].call("evm_setAutomine", json!([false])).await;
        let request = json!([{"from": FIRST, "to": contract, "gas": "0x50000"}]);
        let pooled = nodes[1].call("eth_sendTransaction", request).await;
        nodes[0].call("evm_setAutomine", json!([true])).await;
        let request = json!({"from": from, "to": FIRST, "gas": "0x5208"});
        let sent = nodes[2].send(request).await["transactionHash"].take();
        let block = latest(&mut nodes[0]).await;
        assert_eq!(block["transactions"], json!([pooled, sent]));
    }
    let mut app = chaos_url(&mut nodes[1], json!({"send": {"delayBlocks": 1}})).await;
    let request = json!([{"from": FIRST, "to": CONTRACTS[0], "gas": "0x50000"}]);
    let delayed = app.call("eth_sendTransaction", request).await;
    nodes[2].call("evm_mine", json!([])).await;
    assert_eq!(
        latest(&mut nodes[0]).await["transactions"],
        json!([delayed])
    );
    drop((nodes, app));
    tokio::join!(stop(program), stop(network));
}

#[tokio::test]
async fn a_reorg_waits_for_its_values_and_is_given_up_without_the_network() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let proxy = Proxy::start(network_port, DELAY).await;
    let flags = ["--slots-in-an-epoch=4", "--timestamp-increment=10"];
    let (program, mut nodes) = forked(dir.path(), &proxy.url(), &flags).await;
    // It reads the slot of the block's timestamp, which a reorg changes.
    (nodes[0].call("anvil_setCode", json!([WRITER, "0x425400"]))).await;
    let faults = json!({"name": "app", "reorg": {"rate": 1, "depth": 1}});
    nodes[1].call("chaos_create", json!([faults])).await;
    let start = quantity(&latest(&mut nodes[0]).await["timestamp"]);
    let request = json!({"from": FIRST, "to": WRITER, "gas": "0x50000"});
    nodes[2].send(request.clone()).await;
    assert_eq!(
        quantity(&latest(&mut nodes[0]).await["timestamp"]),
        start + 11
    );
    nodes[0].slot(WRITER, &format!("{:#x}", start + 21)).await;
    proxy.cut();
    nodes[2].send(request).await;
    nodes[2].call("evm_mine", json!([])).await;
    let journal = nodes[1].call("chaos_journal", json!(["app"])).await;
    let faults = [0, 1, 2].map(|index| &journal[index]["fault"]);
    assert_eq!(faults, ["reorg", "noReorg", "reorg"], "{journal}");
    assert!(journal[1].to_string().contains(&proxy.host()), "{journal}");
    drop(nodes);
    tokio::join!(stop(program), stop(network));
}

#[tokio::test]
async fn a_delayed_deposit_stays_a_deposit() {
    let dir = tempfile::tempdir().unwrap();
    let (program, port) = program(dir.path(), "1", &["--ephemeral", "--optimism"]).await;
    let mut node = Chain::at(port).await;
    let mut app = chaos_url(&mut node, json!({"send": {"delayBlocks": 1}})).await;
    let deposit = |source: u8| json!([{"sourceHash": format!("{source:#066x}"), "from": FUNDED, "to": FUNDED, "mint": "0x9"}]);
    let first = app.call("eth_sendTransaction", deposit(1)).await;
    let second = app.call("eth_sendTransaction", deposit(2)).await;
    let again = node.error("eth_sendTransaction", deposit(1)).await;
    assert!(again.contains("already known"), "{again}");
    node.call("evm_mine", json!([])).await;
    assert!(node.is_mined(&first).await && node.is_mined(&second).await);
    let balance = node.call("eth_getBalance", json!([FUNDED, "latest"])).await;
    assert_eq!(balance, "0x12");
    drop((node, app));
    stop(program).await;
}
