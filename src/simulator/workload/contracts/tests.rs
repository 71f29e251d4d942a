#![allow(clippy::unwrap_used)]
use super::*;
use crate::scenario::spec;
use alloy::consensus::TypedTransaction;
use praline_chain::{Chain, pool::Pool, state::StateRead as _, transaction::SignedTransaction};
use std::sync::Arc;

const NOW_MS: u64 = 1_800_000_000_000;

/// Mines the transaction of a write.
fn mine(chain: &mut Chain, value: u64) {
    let account = chain.spec().accounts[0].clone();
    let Write::Unsigned(request) = write(chain.spec(), account.address, value) else {
        panic!("no transaction")
    };
    let nonce = chain.nonce(account.address).unwrap();
    let request = TransactionRequest {
        nonce: Some(nonce),
        max_fee_per_gas: Some(100_000_000_000),
        max_priority_fee_per_gas: Some(0),
        chain_id: Some(chain.spec().chain_id),
        ..*request
    };
    let TypedTransaction::Eip1559(transaction) = request.build_typed_tx().unwrap() else {
        panic!("another type")
    };
    let signed: Arc<SignedTransaction> =
        Arc::new(account.sign_transaction(transaction.into()).unwrap());
    let mut pool = Pool::default();
    pool.insert(signed, nonce).unwrap();
    let timestamp = chain.next_timestamp(NOW_MS);
    let built = chain.build_block(&pool, timestamp).unwrap();
    assert!(built.block.receipts[0].receipt.status());
    chain.append_block(&built, NOW_MS).unwrap();
}

#[test]
fn a_contract_is_made_called_destroyed_and_made_again() {
    let (mut chain, _) = Chain::genesis(spec());
    let (make, call, destroy) = (8, 12, 204);
    let slot = |chain: &Chain, slot| chain.state().storage(created(1), U256::from(slot)).unwrap();
    for _ in 0..2 {
        mine(&mut chain, make);
        assert_eq!(slot(&chain, 2), U256::from(5));
        mine(&mut chain, call);
        assert!(chain.state().account(created(1)).unwrap().is_some());
        mine(&mut chain, destroy);
        assert_eq!(chain.state().account(created(1)).unwrap(), None);
    }
}
