//! Transactions that need more time or memory than a node has.

use super::*;

/// JUMPDEST PUSH0 JUMP.
const ENDLESS_LOOP: &[u8] = &hex!("5b5f56");
/// Calls BLAKE2F with 4,294,967,295 rounds: one instruction that takes a minute.
const ENDLESS_PRECOMPILE: &[u8] = &hex!("63ffffffff60e01b5f525f5f60d55f60095afa");
/// Writes behind 4 GiB of memory.
const ENDLESS_MEMORY: &[u8] = &hex!("600063ffffffdf53");
/// Calls a contract that does so, and ignores its failure.
const HIDDEN_MEMORY: &[u8] = &hex!("5f5f5f5f5f60ee5af150");
/// Emits a log of 128 MiB.
const ENDLESS_LOG: &[u8] = &hex!("63080000005fa0");

fn call(cluster: &TestCluster, gas: u64) -> Write {
    let from = cluster.node(1).local().spec().accounts[0].address;
    let request = TransactionRequest {
        gas: Some(gas),
        ..TransactionRequest::default().from(from).to(to())
    };
    Write::Unsigned(Box::new(request))
}

fn set_code(code: &'static [u8]) -> Write {
    Write::Cheat(Cheat::SetCode {
        address: to(),
        code: Bytes::from_static(code),
    })
}

#[tokio::test]
async fn a_transaction_without_end_is_refused_and_the_next_one_works() {
    let cluster = TestCluster::new(&spec(Hardfork::Cancun), 2_000);
    let node = cluster.node(2);
    let gas_limit = Cheat::SetBlockGasLimit { gas_limit: 1 << 40 };
    node.write(Write::Cheat(gas_limit)).await.unwrap();
    let address = Address::with_last_byte(0xee);
    let code = Bytes::from_static(ENDLESS_MEMORY);
    let other = Cheat::SetCode { address, code };
    node.write(Write::Cheat(other)).await.unwrap();
    for (code, limit) in [
        (ENDLESS_LOOP, "stopped after 1000 ms"),
        (ENDLESS_PRECOMPILE, "`server.precompile_gas_max`"),
        (ENDLESS_MEMORY, "`server.transaction_memory_bytes_max`"),
        (HIDDEN_MEMORY, "`server.transaction_memory_bytes_max`"),
        (ENDLESS_LOG, "`server.log_bytes_max`"),
    ] {
        node.write(set_code(code)).await.unwrap();
        let refused = node.write(call(&cluster, 1 << 39)).await.unwrap_err();
        let WriteError::Rejected(Rejection::InvalidTransaction(reason)) = refused else {
            panic!("{refused}")
        };
        assert!(reason.contains(limit), "{reason}");
    }
    assert_eq!(cluster.node(1).local().head().header.number, 0);
    node.write(set_code(&[])).await.unwrap();
    node.write(call(&cluster, 1 << 39)).await.unwrap();
    assert_eq!(cluster.node(1).local().head().header.number, 1);
    assert_one_chain(&cluster);
}

/// The first transaction never ends. The second one follows it, after the time limit of the block.
#[tokio::test]
async fn a_slow_transaction_takes_no_other_one_out_of_the_pool() {
    let cluster = TestCluster::new(&spec(Hardfork::Cancun), 2_000);
    let node = cluster.node(2);
    let gas_limit = Cheat::SetBlockGasLimit { gas_limit: 1 << 40 };
    node.write(Write::Cheat(gas_limit)).await.unwrap();
    node.write(set_code(ENDLESS_LOOP)).await.unwrap();
    let automine = |enabled| Write::Cheat(Cheat::SetAutomine { enabled });
    node.write(automine(false)).await.unwrap();
    node.write(call(&cluster, 1 << 38)).await.unwrap();
    let other = cluster.node(1).local().spec().accounts[1].address;
    let target = Address::with_last_byte(0xaa);
    let request = TransactionRequest {
        gas: Some(1 << 38),
        ..TransactionRequest::default().from(other).to(target)
    };
    let harmless = Write::Unsigned(Box::new(request));
    node.write(harmless).await.unwrap();
    let mine = || Write::Mine {
        count: 1,
        interval_seconds: None,
        timestamp: None,
    };
    node.write(mine()).await.unwrap();
    node.write(mine()).await.unwrap();
    let chain = cluster.node(1).local();
    assert!(chain.pool().is_empty());
    assert_eq!(chain.nonce(other).unwrap(), 1, "it was mined");
    assert_one_chain(&cluster);
}

/// All members keep the logs of a block, and responses with receipts contain them.
#[tokio::test]
async fn a_block_with_many_logs_takes_no_further_transaction() {
    /// Emits a log of 40 MiB.
    const LARGE_LOG: &[u8] = &hex!("63028000005fa0");
    let cluster = TestCluster::new(&spec(Hardfork::Cancun), 20_000);
    let node = cluster.node(2);
    let gas_limit = Cheat::SetBlockGasLimit { gas_limit: 1 << 40 };
    node.write(Write::Cheat(gas_limit)).await.unwrap();
    node.write(set_code(LARGE_LOG)).await.unwrap();
    let enabled = false;
    let no_automine = Write::Cheat(Cheat::SetAutomine { enabled });
    node.write(no_automine).await.unwrap();
    for _ in 0..3 {
        node.write(call(&cluster, 1 << 32)).await.unwrap();
    }
    for left in [1, 0] {
        let mine = Write::Mine {
            count: 1,
            interval_seconds: None,
            timestamp: None,
        };
        node.write(mine).await.unwrap();
        assert_eq!(cluster.node(1).local().pool().len(), left);
    }
}

/// Each change of a value can be undone, which takes memory.
#[tokio::test]
async fn a_transaction_with_millions_of_changes_is_refused() {
    /// Stores 1 and 0 in turn, for ever: transient storage costs 100 gas.
    const ENDLESS_CHANGES: &[u8] = &hex!("5b60015f5d5f5f5d5f56");
    let cluster = TestCluster::new(&spec(Hardfork::Cancun), 600_000);
    let node = cluster.node(1);
    let gas_limit = Cheat::SetBlockGasLimit { gas_limit: 1 << 40 };
    node.write(Write::Cheat(gas_limit)).await.unwrap();
    node.write(set_code(ENDLESS_CHANGES)).await.unwrap();
    let refused = node.write(call(&cluster, 1 << 39)).await.unwrap_err();
    assert!(
        refused.to_string().contains("`server.changes_max`"),
        "{refused}"
    );
}

/// The first input is that of the case `Z16-gas-cap-test` in execution-spec-tests: much gas, and little work. The
/// others cost more gas than their transaction has, so they fail as on any node.
#[tokio::test]
async fn a_precompile_is_not_refused_for_its_price() {
    let lengths = |lengths: [u64; 3]| {
        lengths
            .map(|length| U256::from(length).to_be_bytes::<32>())
            .concat()
    };
    let cheap = [
        lengths([32, 1_024, 1_024]),
        vec![0; 32 + 1_024],
        vec![1; 1_024],
    ]
    .concat();
    let rounds = [vec![0xff; 4], vec![0; 209]].concat();
    for fork in [Hardfork::Berlin, Hardfork::Prague] {
        let cluster = TestCluster::new(&spec(fork), 60_000);
        let node = cluster.node(2);
        let gas_limit = Cheat::SetBlockGasLimit { gas_limit: 1 << 40 };
        node.write(Write::Cheat(gas_limit)).await.unwrap();
        for (precompile, input, gas, used) in [
            (5, cheap.clone(), 1 << 31, 40_000_000..50_000_000),
            (
                5,
                lengths([1 << 20, 32, 1 << 20]),
                1 << 31,
                1 << 31..u64::MAX,
            ),
            (9, rounds.clone(), 1 << 31, 1 << 31..u64::MAX),
        ] {
            let from = node.local().spec().accounts[0].address;
            let request = TransactionRequest::default().from(from).gas_limit(gas);
            let request = request
                .to(Address::with_last_byte(precompile))
                .input(input.into());
            node.write(Write::Unsigned(Box::new(request)))
                .await
                .unwrap();
            let gas_used = node.local().head().header.gas_used;
            assert!(used.contains(&gas_used), "{fork:?}: {gas_used}");
        }
        assert_one_chain(&cluster);
    }
}

/// 990 million rounds of BLAKE2F are within `precompile_gas_max`, and take 20 seconds.
#[tokio::test]
async fn a_precompile_gets_no_more_gas_than_fits_into_the_time_of_a_block() {
    let cluster = TestCluster::new(&spec(Hardfork::Cancun), 5_000);
    let node = cluster.node(2);
    let gas_limit = Cheat::SetBlockGasLimit { gas_limit: 1 << 40 };
    node.write(Write::Cheat(gas_limit)).await.unwrap();
    let input = [&990_000_000_u32.to_be_bytes()[..], &[0; 209]].concat();
    let from = node.local().spec().accounts[0].address;
    let request = TransactionRequest::default()
        .from(from)
        .gas_limit(1_000_000_000);
    let request = request.to(Address::with_last_byte(9)).input(input.into());
    let refused = node.write(Write::Unsigned(Box::new(request))).await;
    let refused = refused.unwrap_err().to_string();
    assert!(
        refused.contains("50000000 fit into the time of a block"),
        "{refused}"
    );
}
