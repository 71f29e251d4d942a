//! Generates random EVM code that reads its environment, writes storage, calls and creates contracts.
//!
//! The code folds every value that it reads into the first memory word, which it logs and returns. It has no loops, and
//! that word never affects control flow or gas.

use alloy::{
    eips::{eip2935::HISTORY_STORAGE_ADDRESS, eip4788::BEACON_ROOTS_ADDRESS},
    primitives::{Address, B256, Bytes, U256, hex, keccak256},
};
use praline_chain::spec::Hardfork;

/// A seeded source of choices.
pub(super) struct Dice(pub(super) B256);

impl Dice {
    pub(super) fn word(&mut self) -> B256 {
        self.0 = keccak256(self.0);
        self.0
    }

    pub(super) fn below(&mut self, bound: u64) -> u64 {
        U256::from_be_bytes(self.word().0).wrapping_to::<u64>() % bound
    }

    pub(super) fn one_in(&mut self, count: u64) -> bool {
        self.below(count) == 0
    }

    pub(super) fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[usize::try_from(self.below(choices.len() as u64)).unwrap()]
    }

    /// Returns an address without an account.
    pub(super) fn address(&mut self) -> Address {
        Address::from_word(self.word())
    }
}

/// The number of storage slots that programs share, starting at 0.
pub(super) const SLOTS: u64 = 3;

/// A value that intentionally differs in some predictions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reading {
    /// The remaining gas.
    Gas,
    /// GASPRICE, BASEFEE or BLOBBASEFEE.
    Price,
    /// The sender's balance, from which the fee was taken.
    SenderBalance,
    /// The balance of the block's beneficiary.
    MinerBalance,
    /// What the system calls of the running block have written.
    SystemContract,
}

/// Instructions that push a value, with the first hardfork that has them.
const VALUES: [(&[u8], Hardfork, Option<Reading>); 18] = [
    (&hex!("30"), Hardfork::Berlin, None), // ADDRESS
    (&hex!("33"), Hardfork::Berlin, None), // CALLER
    (&hex!("34"), Hardfork::Berlin, None), // CALLVALUE
    (&hex!("36"), Hardfork::Berlin, None), // CALLDATASIZE
    (&hex!("41"), Hardfork::Berlin, None), // COINBASE
    (&hex!("4131"), Hardfork::Berlin, Some(Reading::MinerBalance)),
    (&hex!("42"), Hardfork::Berlin, None),         // TIMESTAMP
    (&hex!("43"), Hardfork::Berlin, None),         // NUMBER
    (&hex!("44"), Hardfork::Berlin, None),         // PREVRANDAO
    (&hex!("45"), Hardfork::Berlin, None),         // GASLIMIT
    (&hex!("46"), Hardfork::Berlin, None),         // CHAINID
    (&hex!("6001430340"), Hardfork::Berlin, None), // the parent's BLOCKHASH
    (&hex!("600049"), Hardfork::Cancun, None),     // BLOBHASH
    (&hex!("5a"), Hardfork::Berlin, Some(Reading::Gas)),
    (&hex!("3a"), Hardfork::Berlin, Some(Reading::Price)),
    (&hex!("48"), Hardfork::London, Some(Reading::Price)),
    (&hex!("4a"), Hardfork::Cancun, Some(Reading::Price)),
    (
        &hex!("3231"),
        Hardfork::Berlin,
        Some(Reading::SenderBalance),
    ),
];

/// Folds the top of the stack into the first word: word = word * 3 + value.
const FOLD: [u8; 10] = hex!("600051 6003 02 01 600052");
/// Logs the first word, with the contract's address as the topic.
const LOG: [u8; 6] = hex!("30 6020 6000 a1");

/// Writes one program.
pub(super) struct Writer<'a> {
    pub(super) dice: &'a mut Dice,
    pub(super) hardfork: Hardfork,
    /// The contracts that it may call, none of which calls back.
    pub(super) callees: &'a [Address],
    /// Records which of those values the program reads.
    pub(super) readings: &'a mut Vec<Reading>,
    pub(super) code: Vec<u8>,
}

impl Writer<'_> {
    /// Returns the code of a contract.
    pub(super) fn runtime_code(self) -> Bytes {
        self.finish(0, 32)
    }

    /// Returns init code for a contract of a drawn size.
    pub(super) fn init_code(self) -> Bytes {
        let size = self.dice.pick(&[0, 1, 500, 2_000, 9_000]);
        self.finish(64, size)
    }

    fn finish(mut self, offset: u64, size: u64) -> Bytes {
        for _ in 0..2 + self.dice.below(6) {
            self.statement();
        }
        self.code.extend(LOG);
        match self.dice.below(24) {
            0 => self.code.extend(hex!("6020 6000 fd")), // REVERT
            1 => self.code.push(0xfe),                   // INVALID
            2 => {
                let heir = self.dice.address();
                self.push_bytes(heir.as_slice());
                self.code.push(0xff); // SELFDESTRUCT
            }
            _ => self.instruction(0xf3, &[offset, size]), // RETURN
        }
        self.code.into()
    }

    fn push_bytes(&mut self, bytes: &[u8]) {
        self.code.push(0x5f + u8::try_from(bytes.len()).unwrap());
        self.code.extend(bytes);
    }

    /// Pushes operands, the first one on top.
    fn push(&mut self, operands: &[u64]) {
        for operand in operands.iter().rev() {
            self.push_bytes(&operand.to_be_bytes()[4..]);
        }
    }

    fn instruction(&mut self, opcode: u8, operands: &[u64]) {
        self.push(operands);
        self.code.push(opcode);
    }

    fn value(&mut self) {
        let known = VALUES.into_iter().filter(|value| value.1 <= self.hardfork);
        let (code, _, reading) = self.dice.pick(&known.collect::<Vec<_>>());
        self.code.extend(code);
        self.readings.extend(reading);
    }

    fn statement(&mut self) {
        let slot = self.dice.below(SLOTS);
        match self.dice.below(12) {
            0 | 1 => {
                self.value();
                self.code.extend(FOLD);
            }
            // The gas of a new slot depends on whether the value is zero.
            2 | 3 => {
                self.value();
                let slot = self.dice.word();
                self.push_bytes(slot.as_slice());
                self.code.push(0x55); // SSTORE
            }
            4 | 5 => {
                let value = self.dice.below(3);
                self.instruction(0x55, &[slot, value]);
            }
            6 => {
                self.instruction(0x54, &[slot]); // SLOAD
                self.code.extend(FOLD);
            }
            7 => self.create(),
            _ => self.call(),
        }
    }

    fn create(&mut self) {
        // It returns 1 or 300 bytes, reverts, or destroys itself.
        let children: [&[u8]; 4] = [
            &hex!("60016000f3"),
            &hex!("61012c6000f3"),
            &hex!("60006000fd"),
            &hex!("30ff"),
        ];
        let child = self.dice.pick(&children);
        self.push_bytes(child);
        self.instruction(0x52, &[32]); // MSTORE
        let (value, size) = (self.dice.below(2), child.len() as u64);
        if self.dice.one_in(2) {
            self.instruction(0xf0, &[value, 64 - size, size]); // CREATE
        } else {
            let salt = self.dice.below(1 << 32);
            self.instruction(0xf5, &[value, 64 - size, size, salt]); // CREATE2
        }
        self.code.extend(FOLD);
    }

    /// Returns the target of a call, `None` for the block's beneficiary, and stores its input in the second word.
    fn target(&mut self) -> Option<Address> {
        let (input, contract): (&[u8], _) = match self.dice.below(10) {
            0 => (&hex!("42"), BEACON_ROOTS_ADDRESS),
            1 => (&hex!("60014303"), HISTORY_STORAGE_ADDRESS),
            2 => return None,
            // The identity, P256VERIFY, and Arbitrum's `ArbSys`.
            3 => {
                let low: u64 = self.dice.pick(&[4, 0x100, 0x100, 0x64]);
                return Some(Address::from_word(U256::from(low).into()));
            }
            5.. if !self.callees.is_empty() => return Some(self.dice.pick(self.callees)),
            _ => return Some(self.dice.address()),
        };
        self.readings.push(Reading::SystemContract);
        self.code.extend(input);
        self.instruction(0x52, &[32]);
        Some(contract)
    }

    fn call(&mut self) {
        let target = self.target();
        self.push(&[32, 32, 32, 32]);
        // CALL, DELEGATECALL or STATICCALL
        let opcode = self.dice.pick(&[0xf1, 0xf1, 0xf1, 0xf1, 0xf4, 0xfa]);
        if opcode == 0xf1 {
            let value = self.dice.below(2);
            self.push(&[value]);
        }
        match target {
            Some(address) => self.push_bytes(address.as_slice()),
            None => self.code.push(0x41),
        }
        // A failed static call burns all its gas.
        if opcode == 0xfa || self.dice.one_in(3) {
            let gas = self.dice.pick(&[5_000, 50_000, 300_000]);
            self.push(&[gas]);
        } else {
            self.code.push(0x5a);
        }
        self.code.push(opcode);
        if self.dice.one_in(4) {
            // Reverts if the call has failed: DUP1, JUMPI over a REVERT.
            self.code.push(0x80);
            let after = self.code.len() as u64 + 11;
            self.instruction(0x57, &[after]);
            self.code.extend(hex!("6020 6000 fd 5b"));
        }
        self.code.extend(FOLD);
        self.instruction(0x51, &[32]); // MLOAD
        self.code.extend(FOLD);
    }
}
