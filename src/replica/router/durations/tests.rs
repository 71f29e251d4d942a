//! Checks the time limits of writes.

use super::*;
use alloy::{
    primitives::{Bytes, TxKind},
    rpc::types::TransactionRequest,
};
use praline_chain::{
    spec::Hardfork,
    testing::{spec, transaction},
};

#[test]
fn a_transaction_gets_time_for_its_gas_up_to_a_minute() {
    let account = &spec(Hardfork::LATEST).accounts[0];
    let signed = transaction(account, 0, TxKind::Create, 0, Bytes::new());
    assert_eq!(signed.envelope.gas_limit(), 1_000_000);
    assert_eq!(mining_ms(&Write::Transaction(signed)), 200);
    for (gas, wanted_ms) in [(21_000, 4), (30_000_000, 6_000), (u64::MAX, 60_000)] {
        let request = TransactionRequest::default().gas_limit(gas);
        let write = Write::Unsigned(Box::new(request));
        assert_eq!(mining_ms(&write), wanted_ms, "{gas}");
    }
}
