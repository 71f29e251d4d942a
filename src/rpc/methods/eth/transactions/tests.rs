#![allow(clippy::unwrap_used)]
use super::*;
use crate::{Limits, context::caller::Caller, protocol::limits::Group, testing::context};
use futures::future::join_all;

fn transfer(gas: Option<u64>) -> Write {
    Write::Unsigned(Box::new(TransactionRequest {
        to: Some(Address::repeat_byte(0x77).into()),
        gas,
        ..TransactionRequest::default()
    }))
}

#[tokio::test]
async fn estimates_of_pages_wait_for_their_turn_in_order_and_delay_no_other_write() {
    let (_cluster, context) = context(Limits::default());
    let caller = Caller {
        quota: std::sync::Arc::clone(context.node.workers.quota(Group::ForeignPages)),
        ..Caller::local(&context)
    };
    let (page, _cancel) = Call::new(&context, "eth_sendTransaction", &caller);
    let send = |mut call: Call, gas| async move {
        call.allowance = Some(crate::context::steps::WriteAllowance::of(call.method).into());
        submit(&call, transfer(gas)).await
    };
    let turn = caller.quota.preparations.acquire().await;
    let mut waiting = pin!(join_all((0..3).map(|_| send(page.clone(), None))));
    let others = pin!(async {
        send(Call::own(&context), None).await.unwrap();
        send(page.clone(), Some(21_000)).await.unwrap();
    });
    let first = select(waiting.as_mut(), others).await;
    assert!(matches!(first, Either::Right(_)));
    drop(turn);
    let hashes = waiting.await;
    let view = page.view().await.unwrap();
    for (hash, nonce) in hashes.into_iter().zip(2..) {
        let (block, index) = view.transaction(hash.unwrap()).unwrap().unwrap();
        assert_eq!(block.transactions[index].nonce(), nonce);
    }
}
