//! Arbitrum: NUMBER returns an L1 block number, and `ArbSys` returns the L2 block number.
//!
//! In Arbitrum's state, the code of each precompile is the opcode INVALID. The precompiles are emulated in the handler
//! of this opcode, so a cheat can replace one by setting its code.

use super::arb_gas_info;
use crate::{
    facts::{FactKey, Facts},
    holder::is_holder,
    spec::Hardfork,
    state::AccountInfo,
};
use alloy::{
    consensus::Header,
    primitives::{Address, Bytes, U256, address, keccak256, uint},
};
use alloy_evm::{
    Database,
    eth::{EthEvm, EthEvmContext},
};
use revm::{
    bytecode::opcode::{BLOBBASEFEE, BLOCKHASH, DIFFICULTY, INVALID, NUMBER},
    interpreter::{
        Host as _, Instruction, InstructionContext, InstructionExecResult, InstructionResult,
        InterpreterAction, interpreter::EthInterpreter, interpreter_types::LoopControl as _,
    },
    primitives::{BLOCK_HASH_HISTORY, hardfork::SpecId},
};
use serde::{Deserialize, Serialize};

pub(super) const ARB_SYS: Address = Address::with_last_byte(0x64);
/// The code of each precompile.
pub(super) const STUB: Bytes = Bytes::from_static(&[INVALID]);
/// The gas of a function of `ArbSys`.
const CALL_GAS: u64 = 803;
/// The beneficiary of the sequencer's blocks.
pub(super) const SEQUENCER: Address = address!("a4b000000000000000000073657175656e636572");
/// The account whose storage is the state of `ArbOS`, and the slot of `minBaseFeeWei` in it.
pub(super) const ARB_OS_STATE: Address = address!("a4b05fffffffffffffffffffffffffffffffffff");
pub(super) const MIN_BASE_FEE_SLOT: U256 =
    uint!(0xe54de2a4cdacc0a0059d2b6e16348103df8c4aff409c31e40ec73d11926c8203_U256);
/// `arbOSVersion` adds this number, because the versions before Nitro went up to it.
const NITRO_VERSION_OFFSET: u64 = 55;

pub(super) fn first_facts() -> Vec<FactKey> {
    let mut keys = [ARB_SYS, SEQUENCER, ARB_OS_STATE]
        .map(FactKey::Account)
        .to_vec();
    keys.push(FactKey::Slot(ARB_OS_STATE, MIN_BASE_FEE_SLOT));
    keys
}

/// Returns the four numbers in a header's `mixHash`, last one first: flags, the version of `ArbOS`, the L1 block
/// number, and the count of messages to L1. All are zero for a mock of the network, whose `mixHash` is random.
fn header_info(header: &Header) -> [u64; 4] {
    match U256::from_be_bytes(header.mix_hash.0).into_limbs() {
        info @ [_, 0..=0xffff, _, _] => info,
        _ => [0; 4],
    }
}

/// The settings of fees that a chain's owner controls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ArbitrumFees {
    /// Whether transactions pay their tips.
    pub(super) collects_tips: bool,
    /// The floor of the base fee, wei.
    pub(super) min_base_fee: u64,
}

impl ArbitrumFees {
    /// Returns Arbitrum One's settings at a version of `ArbOS`; 0: the newest floor.
    pub(super) fn of_version(version: u64) -> Self {
        Self {
            collects_tips: version == 9,
            min_base_fee: match version {
                1..20 => 100_000_000,
                20..51 => 10_000_000,
                _ => 20_000_000,
            },
        }
    }

    /// Returns the settings that an upstream header shows.
    pub(super) fn of(header: &Header) -> Self {
        /// The lowest bit of byte 25 of `mixHash`.
        const COLLECTS_TIPS: u64 = 1 << 48;
        let [flags, version, ..] = header_info(header);
        let mut fees = Self::of_version(version);
        fees.collects_tips |= flags & COLLECTS_TIPS != 0;
        fees
    }

    /// Puts the code that emulates `ArbGasInfo` among a fork's first facts, unless they have that account.
    pub(crate) fn add_gas_info(self, facts: &mut Facts) {
        if facts
            .accounts
            .iter()
            .all(|(address, _)| *address != arb_gas_info::ADDRESS)
        {
            let code = arb_gas_info::code(self.min_base_fee);
            let info = AccountInfo {
                code_hash: keccak256(&code),
                ..AccountInfo::default()
            };
            facts.accounts.push((arb_gas_info::ADDRESS, Some(info)));
            facts.codes.push(code);
        }
    }

    /// Takes the floor from the network's own state. A mock of the network has zero there.
    pub(crate) fn read_floor(&mut self, facts: &Facts) {
        let is_floor =
            |slot: &&(Address, U256, U256)| (slot.0, slot.1) == (ARB_OS_STATE, MIN_BASE_FEE_SLOT);
        if let Some((_, _, floor)) = facts
            .slots
            .iter()
            .find(is_floor)
            .filter(|slot| !slot.2.is_zero())
        {
            self.min_base_fee = floor.saturating_to();
        }
    }
}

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
    /// Returns the rules that an upstream header shows.
    pub(crate) fn of(header: &Header, l1_number: Option<u64>) -> Self {
        let [_, version, l1_block, _] = header_info(header);
        Self {
            version,
            number: header.number,
            l1_number: l1_number
                .or((l1_block > 0).then_some(l1_block))
                .unwrap_or(header.number),
            next_l1_number: None,
        }
    }

    /// Returns the Ethereum hardfork whose EVM the version has, if the version is known.
    pub(crate) fn hardfork(self) -> Option<Hardfork> {
        match self.version {
            0 => None,
            1..11 => Some(Hardfork::Paris),
            11..20 => Some(Hardfork::Shanghai),
            20..40 => Some(Hardfork::Cancun),
            40..50 => Some(Hardfork::Prague),
            50.. => Some(Hardfork::Osaka),
        }
    }

    /// Returns the version. If it is unknown, returns the first one that Arbitrum One ran with this EVM.
    fn version_at(self, spec: SpecId) -> u64 {
        let firsts = [
            (SpecId::OSAKA, 51),
            (SpecId::PRAGUE, 40),
            (SpecId::CANCUN, 20),
            (SpecId::SHANGHAI, 11),
        ];
        let first = firsts.into_iter().find(|(evm, _)| spec.is_enabled_in(*evm));
        match self.version {
            0 => first.map_or(6, |(_, version)| version),
            known => known,
        }
    }

    /// Returns the addresses of the precompiles that the version has.
    pub(super) fn precompiles(self) -> impl Iterator<Item = Address> {
        let newest = match self.version {
            1..30 => 0x70,
            30..41 => 0x72,
            41..60 => 0x73,
            _ => 0x74,
        };
        let lasts = (0x64..=0x69).chain(0x6b..=newest).chain([0xff]);
        lasts.map(Address::with_last_byte)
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

/// Replaces the opcodes that differ. `has_details`: whether the chain has [`super::Details`].
///
/// Handlers are function pointers and capture nothing. So they get their values in the block's difficulty, which no
/// opcode exposes here: the L1 block number in the lowest limb, and the result of `arbOSVersion` or zero in the next.
pub(super) fn with_instructions<D: Database, I, P>(
    rules: ArbitrumRules,
    has_details: bool,
    evm: EthEvm<D, I, P>,
) -> EthEvm<D, I, P> {
    let mut evm = evm.into_inner();
    let version = has_details.then(|| NITRO_VERSION_OFFSET + rules.version_at(evm.ctx.cfg.spec));
    let block = &mut evm.ctx.block;
    let l1_number = rules.l1_block(block.number.saturating_to());
    block.difficulty = U256::from_limbs([l1_number, version.unwrap_or(0), 0, 0]);
    let table = evm.instruction.instruction_table_mut();
    table[usize::from(NUMBER)] = Instruction::new(number);
    table[usize::from(BLOCKHASH)] = Instruction::new(block_hash);
    table[usize::from(DIFFICULTY)] = Instruction::new(difficulty);
    table[usize::from(INVALID)] = Instruction::new(precompile);
    if has_details {
        table[usize::from(BLOBBASEFEE)] = Instruction::new(unsupported);
    }
    EthEvm::new(evm, false)
}

fn l1_number(difficulty: U256) -> U256 {
    U256::from(difficulty.as_limbs()[0])
}

fn unsupported<D: Database>(_: Run<'_, D>) -> InstructionExecResult {
    Err(InstructionResult::OpcodeNotFound)
}

fn push<D: Database>(run: Run<'_, D>, value: U256) -> InstructionExecResult {
    let Run { interpreter, .. } = run;
    let fits = interpreter.stack.push(value);
    fits.then_some(()).ok_or(InstructionResult::StackOverflow)
}

fn number<D: Database>(run: Run<'_, D>) -> InstructionExecResult {
    let number = l1_number(run.host.block.difficulty);
    push(run, number)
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
    let is_known = is_recent(number, l1_number(run.host.block.difficulty));
    let hash = is_known.then(|| keccak256(number.to_be_bytes::<32>()));
    push(run, hash.unwrap_or_default().into())
}

fn precompile<D: Database>(run: Run<'_, D>) -> InstructionExecResult {
    let Run { interpreter, host } = run;
    let mut address = interpreter.input.bytecode_address.unwrap_or_default();
    // The calls that the mocks of a precompile pass on.
    if is_holder(address) {
        address = interpreter.input.target_address;
    }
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
    let version = host.block.difficulty.as_limbs()[1];
    let returned = if is("arbBlockNumber()") {
        Ok(current)
    } else if is("arbChainID()") {
        Ok(U256::from(host.cfg.chain_id))
    } else if version > 0 && is("arbOSVersion()") {
        Ok(U256::from(version))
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
