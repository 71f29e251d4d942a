//! Tests fees under automine, and the rules of blocks that the leader logs.

use super::*;
use praline_chain::spec::ChainSpec;

const GWEI: u64 = 1_000_000_000;

/// A chain on which one transaction of [`burn`] fills a block.
fn small_blocks(base_fee: u64) -> ChainSpec {
    let mut spec = Arc::unwrap_or_clone(spec(Hardfork::LATEST));
    (spec.genesis.base_fee, spec.genesis.gas_limit) = (base_fee, 100_000);
    spec
}

fn burn(cluster: &TestCluster, nonce: u64, fee_cap: u64) -> Write {
    let from = cluster.node(1).local().spec().accounts[0].address;
    let request = TransactionRequest {
        to: Some(TxKind::Create),
        ..TransactionRequest::default().from(from).nonce(nonce)
    };
    let request = request.gas_limit(100_000).input(vec![0xfe].into());
    let request = request.max_fee_per_gas(fee_cap.into());
    Write::Unsigned(Box::new(request.max_priority_fee_per_gas(0)))
}

fn mine(count: u64) -> Write {
    Write::MineRange {
        count,
        interval_seconds: None,
        timestamp: None,
    }
}

#[tokio::test]
async fn a_script_with_one_fee_cap_is_mined_to_its_end_in_any_order() {
    for is_reversed in [false, true] {
        let cluster = TestCluster::new(&small_blocks(GWEI).into(), TIMEOUT_MS);
        for at in 0..20 {
            let nonce = if is_reversed { 19 - at } else { at };
            let write = burn(&cluster, nonce, 2 * GWEI);
            cluster.node(2).write(write).await.unwrap();
        }
        let sender = cluster.node(2).local().spec().accounts[0].address;
        // A cheat waits for the blocks that follow the last response.
        let cheat = Write::Cheat(Cheat::SetAutomine { enabled: true });
        cluster.node(2).write(cheat).await.unwrap();
        let chain = cluster.node(2).local();
        assert_eq!(chain.nonce(sender).unwrap(), 20);
        let blocks = chain.head().header.number;
        assert!((21..40).contains(&blocks), "{blocks}");
        let refused = cluster.node(2).write(burn(&cluster, 20, GWEI)).await;
        let refused = refused.unwrap_err().to_string();
        assert!(refused.contains("less than block base fee"), "{refused}");
        assert_one_chain(&cluster);
    }
}

#[tokio::test]
async fn a_transaction_that_no_base_fee_admits_costs_no_block_and_has_a_reason() {
    let cluster = TestCluster::new(&small_blocks(GWEI).into(), TIMEOUT_MS);
    let node = cluster.node(2);
    let automine = |enabled| Write::Cheat(Cheat::SetAutomine { enabled });
    node.write(automine(false)).await.unwrap();
    let mut hashes = Vec::new();
    for nonce in [0, 1, 5] {
        let Outcome::Transaction(hash) = node.write(burn(&cluster, nonce, 6)).await.unwrap() else {
            panic!("no hash")
        };
        hashes.push(hash);
    }
    node.write(automine(true)).await.unwrap();
    node.write(send(&cluster, 1)).await.unwrap();
    node.write(automine(true)).await.unwrap();
    let chain = node.local();
    assert_eq!(chain.head().header.number, 1);
    let obstacle = |index: usize| chain.obstacle_of(&hashes[index]);
    assert!(obstacle(0).unwrap().contains("maxFeePerGas: 6"));
    assert_eq!(obstacle(1), None);
    assert!(obstacle(2).unwrap().contains("has not sent nonce 2"));
}

#[tokio::test]
async fn a_base_fee_of_zero_stays() {
    let cluster = TestCluster::new(&small_blocks(0).into(), TIMEOUT_MS);
    cluster.node(2).write(burn(&cluster, 0, 0)).await.unwrap();
    assert_eq!(cluster.node(3).local().next_base_fee(), 0);
    assert_one_chain(&cluster);
}

#[tokio::test]
async fn a_range_shares_its_second() {
    let cluster = cluster();
    let cheat = Cheat::SetBlockTimestampInterval { seconds: Some(0) };
    cluster.node(2).write(Write::Cheat(cheat)).await.unwrap();
    cluster.node(2).write(mine(1000)).await.unwrap();
    let chain = cluster.node(3).local();
    assert_eq!(chain.head().header.number, 1000);
    assert_eq!(
        chain.head().header.timestamp,
        chain.spec().genesis.timestamp
    );
    assert_one_chain(&cluster);
}
