//! The rules of other networks: which ones an upstream block gets, and what they do.

mod details;
mod execution;
mod networks;

use super::*;
use crate::state::StateRead as _;
use crate::{ForkBase, ForkChoices, LiveAnswers, RulesSource, spec::Hardfork};
use alloy::primitives::{B256, U256, hex};
use serde_json::{Value, json};
use std::sync::Arc;

/// A time after Osaka, and before Amsterdam on the main network.
const NOW: u64 = 1_790_000_000;

/// Returns a block with the fields of London and others.
fn upstream_block(others: &[&Value]) -> Value {
    let mut block = json!({
        "number": "0x1600000", "hash": B256::repeat_byte(5), "parentHash": B256::repeat_byte(4),
        "timestamp": format!("{NOW:#x}"), "gasLimit": "0x3938700", "gasUsed": "0x0", "baseFeePerGas": "0x4c4b40",
        "difficulty": "0x0", "transactions": [],
    });
    for (name, value) in others.iter().flat_map(|fields| fields.as_object().unwrap()) {
        block[name] = value.clone();
    }
    block
}

fn cancun() -> Value {
    json!({"withdrawalsRoot": B256::ZERO, "blobGasUsed": "0x0", "excessBlobGas": "0x0", "parentBeaconBlockRoot": B256::ZERO})
}

fn prague() -> Value {
    let mut fields = cancun();
    fields["requestsHash"] = json!(B256::ZERO);
    fields
}

/// Base's `extraData`: denominator 100, elasticity 6, and a base fee of at least 5,000,000 wei.
fn jovian() -> Value {
    json!({"extraData": "0x01000000640000000600000000004c4b40"})
}

fn base_of(chain_id: u64, block: &Value, config: &Value, choices: &ForkChoices) -> ForkBase {
    let responses = LiveAnswers {
        chain_id,
        block: &block.to_string(),
        config,
        next: None,
    };
    ForkBase::of_live(responses, choices).unwrap()
}

fn prices(
    upgrade: OpUpgrade,
    (base_fee, scalar): (u64, u64),
    (blob_fee, blob_scalar): (u64, u64),
) -> L1Prices {
    let slot = |slot: U256| {
        Ok::<_, ()>(match slot.to::<u64>() {
            1 => U256::from(base_fee),
            3 => {
                (U256::from(scalar) << 96) | (U256::from(blob_scalar) << 64) | U256::from(u64::MAX)
            }
            7 => U256::from(blob_fee),
            _ => U256::ZERO,
        })
    };
    L1Prices::read(upgrade, slot).unwrap()
}

/// The transactions and their receipts are those of OP Mainnet.
#[test]
fn l1_fees_are_those_of_public_receipts() {
    // 0xa75ef696…49c2 in block 118,024,092.
    let transfer = hex!(
        "02f8b30a832253fc8402d11f39842c8a46398301388094dc6ff44d5d932cbd77b52e5612ba0529dc6226f180b844a9059cbb000000000000000000000000d43e02db81f4d46cdf8521f623d21ea0ec7562a50000000000000000000000000000000000000000000000008ac7230489e80000c001a02947e24750723b48f886931562c55d9e07f856d8e06468e719755e18bbc3a570a0784da9ce59fd7754ea5be6e17a86b348e441348cd48ace59d174772465eadbd1"
    );
    let fee = prices(
        OpUpgrade::Ecotone,
        (47_036_678_951, 1_368),
        (57_422_457_042, 810_949),
    )
    .fee(&transfer);
    assert_eq!(
        (fee.gas, fee.fee),
        (U256::from(2_456), U256::from(7_306_020_222_001_u64))
    );
    // 0x1059e800…4a4a in block 124,665,056.
    let call = hex::decode(include_str!("tests/fjord_transaction.hex").trim()).unwrap();
    assert!(
        alloy::primitives::keccak256(&call)
            .to_string()
            .starts_with("0x1059e800")
    );
    let fee = prices(OpUpgrade::Fjord, (1_055_991_687, 5_227), (1, 1_014_213)).fee(&call);
    assert_eq!(
        (fee.gas, fee.fee),
        (U256::from(4_471), U256::from(0x5_bf1a_b43d_u64))
    );
}
