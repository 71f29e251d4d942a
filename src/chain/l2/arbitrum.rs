//! Arbitrum: NUMBER returns an L1 block number, and `ArbSys` returns the L2 block number.
//!
//! In Arbitrum's state, the code of each precompile is the opcode INVALID. The precompiles are emulated in the handler
//! of this opcode, so a cheat can replace one by setting its code.

use crate::spec::Hardfork;
use alloy::{
    consensus::Header,
    primitives::{Address, Bytes, U256, keccak256},
};
use alloy_evm::{
    Database,
    eth::{EthEvm, EthEvmContext},
};
use revm::{
    bytecode::opcode::{BLOCKHASH, DIFFICULTY, INVALID, NUMBER},
    interpreter::{
        Host as _, Instruction, InstructionContext, InstructionExecResult, InstructionResult,
        InterpreterAction, interpreter::EthInterpreter, interpreter_types::LoopControl as _,
    },
    primitives::BLOCK_HASH_HISTORY,
};
use serde::{Deserialize, Serialize};

pub(super) const ARB_SYS: Address = Address::with_last_byte(0x64);
/// The code of each precompile.
pub(super) const STUB: Bytes = Bytes::from_static(&[INVALID]);
/// The gas of a function of `ArbSys`.
const CALL_GAS: u64 = 803;

/// The rules of a network of Arbitrum. The L1 block number grows by one with each local block.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArbitrumRules {
    /// The version of `ArbOS`; 0: unknown.
    pub version: u64,
    /// The number of the block from which the chain forks.
    pub number: u64,
    /// L1's number at that block.
    pub l1_number: u64,
    /// L1's number at the next block, if that block is replayed from the upstream network.
    pub next_l1_number: Option<u64>,
}

impl ArbitrumRules {
    /// Returns the rules that an upstream header shows. Its `mixHash` packs four numbers, of which the first three are
    /// the count of messages to L1, the L1 block number and the version.
    pub(crate) fn of(header: &Header, l1_number: Option<u64>) -> Self {
        let (version, l1_block) = match U256::from_be_bytes(header.mix_hash.0).into_limbs() {
            // The fourth number is zero, except on a mock of the network.
            [0, version, l1_block, _] => (version, l1_block),
            _ => (0, 0),
        };
        Self {
            version,
            number: header.number,
            l1_number: l1_number
                .or((l1_block > 0).then_some(l1_block))
                .unwrap_or(header.number),
            next_l1_number: None,
        }
    }

    /// Returns the hardfork of a version that is known to be older than the newest one.
    pub(crate) fn old_hardfork(self) -> Option<Hardfork> {
        match self.version {
            1..11 => Some(Hardfork::Paris),
            11..20 => Some(Hardfork::Shanghai),
            20..40 => Some(Hardfork::Cancun),
            40..50 => Some(Hardfork::Prague),
            _ => None,
        }
    }

    pub(super) fn has_p256(self) -> bool {
        !(1..30).contains(&self.version)
    }

    pub(super) fn l1_block(self, number: u64) -> u64 {
        let later = number.saturating_sub(self.number);
        match self.next_l1_number {
            Some(next) if later > 0 => next.saturating_add(later - 1),
            _ => self.l1_number.saturating_add(later),
        }
    }
}

type Run<'a, D> = InstructionContext<'a, EthEvmContext<D>, EthInterpreter>;

/// Replaces the opcodes that differ. Handlers are function pointers and capture nothing, so the L1 block number is
/// passed in the block's difficulty, which no opcode exposes here.
pub(super) fn with_instructions<D: Database, I, P>(
    rules: ArbitrumRules,
    evm: EthEvm<D, I, P>,
) -> EthEvm<D, I, P> {
    let mut evm = evm.into_inner();
    let block = &mut evm.ctx.block;
    block.difficulty = U256::from(rules.l1_block(block.number.saturating_to()));
    let table = evm.instruction.instruction_table_mut();
    table[usize::from(NUMBER)] = Instruction::new(number);
    table[usize::from(BLOCKHASH)] = Instruction::new(block_hash);
    table[usize::from(DIFFICULTY)] = Instruction::new(difficulty);
    table[usize::from(INVALID)] = Instruction::new(precompile);
    EthEvm::new(evm, false)
}

fn push<D: Database>(run: Run<'_, D>, value: U256) -> InstructionExecResult {
    let Run { interpreter, .. } = run;
    let fits = interpreter.stack.push(value);
    fits.then_some(()).ok_or(InstructionResult::StackOverflow)
}

fn number<D: Database>(run: Run<'_, D>) -> InstructionExecResult {
    let l1_number = run.host.block.difficulty;
    push(run, l1_number)
}

fn difficulty<D: Database>(run: Run<'_, D>) -> InstructionExecResult {
    push(run, U256::ONE)
}

/// Returns whether `number` is one of the 256 blocks before `current`.
fn is_recent(number: U256, current: U256) -> bool {
    number < current && current - number <= U256::from(BLOCK_HASH_HISTORY)
}

/// Returns a synthetic hash for a recent L1 block, as the network does.
fn block_hash<D: Database>(run: Run<'_, D>) -> InstructionExecResult {
    let number = run.interpreter.stack.pop()?;
    let is_known = is_recent(number, run.host.block.difficulty);
    let hash = is_known.then(|| keccak256(number.to_be_bytes::<32>()));
    push(run, hash.unwrap_or_default().into())
}

fn precompile<D: Database>(run: Run<'_, D>) -> InstructionExecResult {
    let Run { interpreter, host } = run;
    let address = interpreter.input.bytecode_address.unwrap_or_default();
    let [zeros @ .., last] = address.0.0;
    if zeros != [0; 19] || !matches!(last, 0x64..=0x74 | 0xc8 | 0xc9 | 0xff) {
        return Err(InstructionResult::InvalidFEOpcode);
    }
    if !interpreter.gas.record_regular_cost(CALL_GAS) {
        return Err(InstructionResult::OutOfGas);
    }
    let input = interpreter.input.input.bytes(host);
    let is = |function: &str| address == ARB_SYS && input.starts_with(&keccak256(function)[..4]);
    let (current, argument) = (host.block.number, input.get(4..36).map(U256::from_be_slice));
    let returned = if is("arbBlockNumber()") {
        Ok(current)
    } else if is("arbChainID()") {
        Ok(U256::from(host.cfg.chain_id))
    } else if is("arbBlockHash(uint256)") {
        match argument {
            Some(number) if is_recent(number, current) => {
                let hash = host.block_hash(number.saturating_to());
                Ok(hash.ok_or(InstructionResult::FatalExternalError)?.into())
            }
            number => Err(error(
                "InvalidBlockNumber(uint256,uint256)",
                [number.unwrap_or_default(), current],
                b"",
            )),
        }
    } else {
        let function = Bytes::copy_from_slice(&input[..input.len().min(4)]);
        let reason = format!(
            "function {function} of Arbitrum's precompile {last:#x} is not emulated; put a mock there with anvil_setCode"
        );
        Err(error(
            "Error(string)",
            [U256::from(32), U256::from(reason.len())],
            reason.as_bytes(),
        ))
    };
    let (result, output) = match returned {
        Ok(word) => (InstructionResult::Return, word.to_be_bytes::<32>().into()),
        Err(data) => (InstructionResult::Revert, data),
    };
    let action = InterpreterAction::new_return(result, output, interpreter.gas);
    interpreter.bytecode.set_action(action);
    Err(result)
}

/// Encodes an error of Solidity.
fn error(signature: &str, words: [U256; 2], text: &[u8]) -> Bytes {
    let mut data = keccak256(signature)[..4].to_vec();
    data.extend(words.iter().flat_map(U256::to_be_bytes::<32>));
    data.extend(text);
    data.resize(4 + 64 + text.len().next_multiple_of(32), 0);
    data.into()
}
