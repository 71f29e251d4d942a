//! Decodes revert reasons, `Error(string)` and `Panic(uint256)` of Solidity's ABI, to geth's messages.

use alloy::{
    primitives::U256,
    sol_types::{Panic, Revert, SolError as _},
};

/// Decodes the reason from the data of a REVERT. Returns `None` if it is not printable or a custom error, which only
/// its ABI can decode.
pub(crate) fn revert_reason(data: &[u8]) -> Option<String> {
    if data.starts_with(&Revert::SELECTOR) {
        let reason = Revert::abi_decode(data).ok()?.reason;
        let printable = |c: char| !c.is_control() || c == '\n' || c == '\t';
        return (!reason.is_empty() && reason.chars().all(printable)).then_some(reason);
    }
    if data.starts_with(&Panic::SELECTOR) {
        return Some(panic_reason(Panic::abi_decode(data).ok()?.code));
    }
    None
}

/// Returns the size of a REVERT's data in a response: as hex, and again as the reason, in which an invalid byte becomes
/// three.
pub(crate) fn revert_bytes(data: &[u8]) -> usize {
    5 * data.len()
}

/// Returns the meaning of a panic code (Solidity documentation, "Panic via assert and Error via require").
fn panic_reason(code: U256) -> String {
    let known = match u64::try_from(code) {
        Ok(0x00) => "generic panic",
        Ok(0x01) => "assert(false)",
        Ok(0x11) => "arithmetic underflow or overflow",
        Ok(0x12) => "division or modulo by zero",
        Ok(0x21) => "enum overflow",
        Ok(0x22) => "invalid encoded storage byte array accessed",
        Ok(0x31) => "out-of-bounds array access; popping on an empty array",
        Ok(0x32) => "out-of-bounds access of an array or bytesN",
        Ok(0x41) => "out of memory",
        Ok(0x51) => "uninitialized function",
        _ => return format!("unknown panic code: {code:#x}"),
    };
    known.to_owned()
}
