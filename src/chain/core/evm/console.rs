//! Records the lines of Solidity's `console.log` (Hardhat's `console.sol`), which are calls to an address without code.
//!
//! If a transaction calls the console, the console's address is among the accounts that revm loaded. So one look-up
//! finds such transactions, and only they are executed again, with the recorder of this module.

mod format;

use alloy::primitives::{Address, address, map::AddressMap};
pub use format::{arguments_of_call, format_call};
use revm::{
    Inspector,
    context::ContextTr,
    interpreter::{CallInputs, CallOutcome},
    state::Account,
};

/// The address that `console.sol` calls: `console.log` in ASCII.
pub const CONSOLE_ADDRESS: Address = address!("0x000000000000000000636F6e736F6c652e6c6f67");
/// The most lines of one transaction; a note replaces further ones.
const MAX_LINES: usize = 1_000;
/// The most bytes of one call to the console; a note replaces a longer one.
pub const MAX_INPUT_BYTES: usize = 64 * 1024;
/// Bytes of all lines after which no further line is recorded.
const MAX_BYTES: usize = 1024 * 1024;

/// Returns whether a run may have called the console.
pub fn is_touched(accounts: &AddressMap<Account>) -> bool {
    accounts.contains_key(&CONSOLE_ADDRESS)
}

/// An inspector that records the console's lines, also those of failed calls.
#[derive(Clone, Debug, Default)]
pub struct ConsoleRecorder {
    lines: Vec<String>,
    bytes: usize,
    is_cut: bool,
}

impl ConsoleRecorder {
    /// Returns the lines in order.
    pub fn into_lines(self) -> Vec<String> {
        self.lines
    }

    /// Returns the length of all lines, bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    fn push(&mut self, line: String) {
        self.bytes += line.len();
        self.lines.push(line);
    }
}

impl<C: ContextTr> Inspector<C> for ConsoleRecorder {
    fn call(&mut self, context: &mut C, inputs: &mut CallInputs) -> Option<CallOutcome> {
        if inputs.target_address != CONSOLE_ADDRESS || self.is_cut {
            return None;
        }
        if self.lines.len() >= MAX_LINES || self.bytes >= MAX_BYTES {
            self.is_cut = true;
            self.push(format!("console.log: the rest is not printed, at most {MAX_LINES} lines or {MAX_BYTES} bytes are"));
            return None;
        }
        let length = inputs.input.len();
        if length > MAX_INPUT_BYTES {
            self.push(format!(
                "console.log: {length} bytes are not printed, at most {MAX_INPUT_BYTES} are"
            ));
            return None;
        }
        if let Some(line) = format_call(&inputs.input.as_bytes(context)) {
            self.push(line);
        }
        None
    }
}
