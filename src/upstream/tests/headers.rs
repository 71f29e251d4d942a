//! Headers of other networks than Ethereum.

use super::*;
use alloy::primitives::Bloom;
use praline_replica::upstream::ForkTarget;

/// Avalanche has the fields of Cancun, and not those of Shanghai.
#[tokio::test]
async fn a_header_with_gaps_becomes_one_that_can_be_encoded() {
    let word = |byte: u8| B256::repeat_byte(byte);
    let block = json!({
        "number": "0x5", "hash": word(5), "parentHash": word(4), "sha3Uncles": word(0), "logsBloom": Bloom::ZERO,
        "miner": Address::ZERO, "stateRoot": word(1), "transactionsRoot": word(2), "receiptsRoot": word(3),
        "difficulty": "0x1", "gasLimit": "0xe4e1c0", "gasUsed": "0x0", "timestamp": "0x65000000", "extraData": "0x",
        "mixHash": word(0), "nonce": "0x0000000000000000", "baseFeePerGas": "0x1", "blobGasUsed": "0x0",
        "excessBlobGas": "0x0", "parentBeaconBlockRoot": word(0), "transactions": [], "uncles": [], "size": "0x200",
    });
    let (client, _) = server(Arc::new(move |_, request: &Value| {
        let response = |call: &Value| match call["method"].as_str() {
            Some("eth_chainId") => json!({"jsonrpc": "2.0", "id": call["id"], "result": "0xa86a"}),
            _ => json!({"jsonrpc": "2.0", "id": call["id"], "result": block}),
        };
        (200, respond(request, response))
    }))
    .await;
    let base = client.base(ForkTarget::default()).await.unwrap();
    assert_eq!(base.hash, word(5));
    assert_eq!(base.header.blob_gas_used, Some(0));
    assert!(base.is_encodable());
}
