//! Tests a producer that cannot finish a write.

use super::*;
use praline_types::failpoint::{self, Failpoint};

/// Forwards one attempt to mine to a leader with a fault. Returns whether the refusal says that the write may happen,
/// and the number of mined blocks.
async fn interrupted_mining(count: u64, fault: Fault) -> (bool, u64) {
    let cluster = cluster();
    cluster.break_next(fault);
    let request = Request::Write {
        request: RequestId([1; 16]),
        write: Write::Mine {
            count,
            interval_seconds: None,
            timestamp: None,
        },
        limit_ms: u64::from(u32::MAX),
    };
    let leader = cluster.node(1);
    let response = leader.serve_peer(message::encode(&request).unwrap()).await;
    match message::decode(&response).unwrap() {
        Response::Write(Submitted::NotLeader { may_happen, .. }) => {
            (may_happen, leader.local().head().header.number)
        }
        other => panic!("no refusal: {other:?}"),
    }
}

#[tokio::test]
async fn mining_whose_last_entry_is_refused_may_happen_only_after_earlier_entries() {
    let (may_happen, mined) = interrupted_mining(200, Fault::Depose).await;
    assert!((1..200).contains(&mined), "{mined}");
    assert!(may_happen);
    assert_eq!(interrupted_mining(1, Fault::Depose).await, (false, 0));
}

/// A long request pauses for other writes, and needs a majority to continue.
#[tokio::test]
async fn mining_that_loses_its_majority_after_earlier_entries_may_happen() {
    let count = 1 << 20;
    let (may_happen, mined) = interrupted_mining(count, Fault::CommitAndIsolate).await;
    assert!((1..count).contains(&mined), "{mined}");
    assert!(may_happen);
}

#[tokio::test]
async fn a_panic_during_a_proposal_refuses_the_write_and_the_next_one_works() {
    let cluster = cluster();
    cluster.break_next(Fault::Panic);
    let error = cluster
        .node(1)
        .write(raw(&cluster, 0, 0))
        .await
        .unwrap_err();
    assert!(error.to_string().contains("an injected fault"), "{error}");
    cluster.node(1).write(raw(&cluster, 0, 0)).await.unwrap();
    assert_eq!(received(&cluster, 3), U256::from(1));
}

#[test]
fn a_write_that_panics_is_refused_by_each_leader_and_the_others_succeed() {
    let test = async {
        let cluster = cluster();
        let accounts = cluster.node(1).local().spec().accounts.clone();
        for (leader, nonce) in [(1, 0), (2, 1), (3, 2)] {
            cluster.move_leader(Some(leader));
            let pay = |from: usize, nonce, wei| {
                let to = TxKind::Call(to());
                let signed = transaction(&accounts[from], nonce, to, wei, Bytes::new());
                cluster.node(3).write(Write::Transaction(signed))
            };
            let cheat = cluster.node(2).write(Write::Cheat(Cheat::SetBalance {
                address: to(),
                balance: U256::from(13),
            }));
            // The three transactions arrive together.
            let (before, bad, after, cheat) =
                tokio::join!(pay(0, nonce, 1), pay(1, 0, 13), pay(2, nonce, 1), cheat);
            assert!(before.is_ok() && after.is_ok(), "{before:?} {after:?}");
            for refused in [bad, cheat] {
                let is_named = |rejection: &Rejection| rejection.to_string().contains("panicked");
                assert!(
                    matches!(&refused, Err(WriteError::Rejected(rejection)) if is_named(rejection))
                );
            }
        }
        assert_eq!(received(&cluster, 1), U256::from(6));
        assert_one_chain(&cluster);
    };
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_time().build().unwrap();
    failpoint::run_with(Failpoint::WritePanics, || runtime.block_on(test));
}

#[tokio::test]
async fn a_block_that_cannot_be_built_is_an_error_for_its_client() {
    let cluster = cluster();
    let set_code = |code: &'static [u8]| {
        cluster.node(1).write(Write::Cheat(Cheat::SetCode {
            address: alloy::eips::eip7002::WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS,
            code: Bytes::from_static(code),
        }))
    };
    set_code(&[0xfe]).await.unwrap();
    let mine = Write::Mine {
        count: 1,
        interval_seconds: None,
        timestamp: None,
    };
    for write in [mine, raw(&cluster, 0, 0)] {
        let error = cluster.node(2).write(write).await.unwrap_err().to_string();
        assert!(error.starts_with("block 1 cannot be built"), "{error}");
    }
    assert!(cluster.node(1).local().pool().is_empty());
    set_code(&[]).await.unwrap();
    cluster.node(2).write(raw(&cluster, 0, 0)).await.unwrap();
    assert_eq!(received(&cluster, 3), U256::from(1));
}
