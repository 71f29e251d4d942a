//! Generates a contract with the price getters of Arbitrum's precompile `ArbGasInfo`.
//!
//! A new fork has its code among its first facts, so the log of an older fork replays as it always has. Other functions
//! reach the opcode INVALID, as in all of Arbitrum's precompiles.

use alloy::primitives::{Address, Bytes, keccak256};
use revm::bytecode::opcode::{
    ADD, BASEFEE, CALLDATALOAD, DIV, INVALID, ISZERO, JUMPDEST, JUMPI, MSTORE, MUL, PUSH1, PUSH4,
    PUSH8, RETURN, SHR, XOR,
};

pub(super) const ADDRESS: Address = Address::with_last_byte(0x6c);
/// The assumed base fee of L1, wei.
const L1_BASE_FEE: u64 = 100_000_000;
/// The price of a byte of calldata on L1, wei.
const L1_BYTE_PRICE: u64 = 16 * L1_BASE_FEE;
/// The price of a simple transaction on L1, for which Arbitrum counts 140 bytes, wei.
const L1_TRANSACTION_PRICE: u64 = 140 * L1_BYTE_PRICE;
/// The gas of a new storage slot.
const SLOT_GAS: u64 = 20_000;

fn push(value: u64) -> Vec<u8> {
    [&[PUSH8][..], &value.to_be_bytes()].concat()
}

/// Returns the code for a network with this lowest base fee, wei.
pub(super) fn code(min_base_fee: u64) -> Bytes {
    // A call without a gas price reads a base fee of zero, and gets the minimum.
    let price = [push(min_base_fee), vec![BASEFEE, ISZERO, MUL, BASEFEE, ADD]].concat();
    let with_price = |value, operation| [price.clone(), push(value), vec![operation]].concat();
    let in_wei = [
        push(L1_TRANSACTION_PRICE),
        push(L1_BYTE_PRICE),
        with_price(SLOT_GAS, MUL),
        price.clone(),
        push(0),
        price.clone(),
    ];
    let in_gas = [
        with_price(L1_TRANSACTION_PRICE, DIV),
        with_price(L1_BYTE_PRICE, DIV),
        push(SLOT_GAS),
    ];
    let mut code = Vec::new();
    let mut add = |signature, words: &[Vec<u8>]| add_getter(&mut code, signature, words);
    add("getPricesInWei()", &in_wei);
    add("getPricesInWeiWithAggregator(address)", &in_wei);
    add("getPricesInArbGas()", &in_gas);
    add("getPricesInArbGasWithAggregator(address)", &in_gas);
    add("getMinimumGasPrice()", &[push(min_base_fee)]);
    add("getL1BaseFeeEstimate()", &[push(L1_BASE_FEE)]);
    add("getL1GasPriceEstimate()", &[push(L1_BASE_FEE)]);
    // No transaction pays for L1 here.
    add("getCurrentTxL1GasFees()", &[push(0)]);
    code.push(INVALID);
    code.into()
}

/// Appends a function. Each of `words` is the code that computes a word of its result.
fn add_getter(code: &mut Vec<u8>, signature: &str, words: &[Vec<u8>]) {
    let (mut body, mut size) = (vec![JUMPI], 0);
    for word in words {
        body.extend(word);
        body.extend([PUSH1, size, MSTORE]);
        size += 32;
    }
    body.extend([PUSH1, size, PUSH1, 0, RETURN]);
    code.extend([PUSH1, 0, CALLDATALOAD, PUSH1, 224, SHR, PUSH4]);
    code.extend(&keccak256(signature)[..4]);
    code.push(XOR);
    let next_function = code.len() + push(0).len() + body.len();
    code.extend(push(next_function as u64));
    code.extend(body);
    code.push(JUMPDEST);
}
