//! Contracts that clients create, call and destroy, and create again at the same address.
//!
//! Several have the same code, so that a revert may remove one of them while another one still needs it.

use alloy::{
    primitives::{Address, B256, Bytes, TxKind, U256, bytes, keccak256},
    rpc::types::TransactionRequest,
};
use praline_chain::{
    command::Write,
    spec::{ChainSpec, GenesisAccount},
};

/// The number of different codes.
const CODES: u64 = 6;
/// The contract that creates others by CREATE2: `create2(0, calldata, 0)`.
const FACTORY: Address = Address::repeat_byte(0xfa);
static FACTORY_CODE: Bytes = bytes!("365f5f375f365f5ff500");
/// Stores 5 in slot 2, and returns the runtime code that follows it.
const CONSTRUCTOR: [u8; 14] = [
    0x60, 0x05, 0x60, 0x02, 0x55, 0x60, 0x14, 0x80, 0x60, 0x0e, 0x5f, 0x39, 0x5f, 0xf3,
];
/// Stores its argument in slot 1, and self-destructs if the argument's two lowest bits are set.
const CODE: [u8; 19] = [
    0x5f, 0x35, 0x80, 0x60, 0x01, 0x55, 0x60, 0x03, 0x16, 0x60, 0x03, 0x14, 0x60, 0x10, 0x57, 0x00,
    0x5b, 0x33, 0xff,
];

/// Returns the factory as an account of the genesis block.
pub(crate) fn factory() -> (Address, GenesisAccount) {
    let account = GenesisAccount {
        code: FACTORY_CODE.clone(),
        nonce: 1,
        ..GenesisAccount::default()
    };
    (FACTORY, account)
}

/// Returns the init code of a contract. Its last byte distinguishes the codes.
fn init_code(code: u64) -> Bytes {
    let last = u8::try_from(code % CODES).unwrap_or_default();
    [&CONSTRUCTOR[..], &CODE[..], &[last]].concat().into()
}

/// Returns the address at which the factory creates a contract.
fn created(code: u64) -> Address {
    FACTORY.create2(B256::ZERO, keccak256(init_code(code)))
}

/// Returns the transaction of an account that creates or calls a contract.
pub(super) fn write(spec: &ChainSpec, from: Address, value: u64) -> Write {
    let code = value / 8;
    let (to, input) = match value % 8 {
        0..3 => (TxKind::Call(FACTORY), init_code(code)),
        3 => (TxKind::Create, init_code(code)),
        _ => {
            let argument = U256::from(value / 64).to_be_bytes::<32>();
            (TxKind::Call(created(code)), Bytes::from(argument))
        }
    };
    Write::Unsigned(Box::new(TransactionRequest {
        from: Some(from),
        to: Some(to),
        input: input.into(),
        // New state costs more gas under EIP-8037.
        gas: Some(if spec.genesis_rules().has_state_gas() {
            1_000_000
        } else {
            200_000
        }),
        ..TransactionRequest::default()
    }))
}

#[cfg(test)]
mod tests;
