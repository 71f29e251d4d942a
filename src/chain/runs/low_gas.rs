//! The low-gas fast path: runs a call with little gas where more gas would give the same result. Such a run is short,
//! whatever the contract does.
//!
//! The gas limit shows in a result in three ways:
//! - *The sender pays for it.* A call with a gas price never takes this path.
//! - *A contract reads GAS.* This aborts the run, except right before a call, which takes the value as its own limit.
//! - *A frame runs out of gas.* By EIP-150 a frame that got less than it would have got has all but a 64th of what is left,
//!   and it burns all of that. Up to a depth of [`DEPTH_MAX`] frames this is more than half of the limit. So a run that
//!   spent less than half had enough gas everywhere.

use super::cancel::{Run, abort};
use alloy_evm::{Database, eth::EthEvm};
use revm::{
    bytecode::opcode::{CALL, CALLCODE, CREATE, CREATE2, DELEGATECALL, GAS, STATICCALL},
    interpreter::{
        Instruction, InstructionExecResult,
        instructions::{contract, system},
        interpreter_types::Jumps as _,
    },
    primitives::hardfork::SpecId,
};

/// The gas limit of the fast path. It pays for some milliseconds of the slowest instructions.
pub(crate) const LOW_GAS: u64 = 500_000;
/// The largest depth of frames on the fast path: (63/64)^32 is 0.6.
const DEPTH_MAX: usize = 32;

/// Returns whether the fast path is sound under these rules: EIP-150 applies, and failed frames burn all their gas
/// (they get a part of it back by EIP-8037).
pub(crate) fn is_possible(rules: SpecId) -> bool {
    rules.is_enabled_in(SpecId::TANGERINE) && !rules.is_enabled_in(SpecId::AMSTERDAM)
}

/// Returns whether a run had enough gas in all of its frames.
pub(crate) fn had_enough(spent: u64) -> bool {
    spent < LOW_GAS / 2
}

/// Makes the runs of `evm` abort where their result may depend on the gas limit.
pub(crate) fn guarded<D: Database, I, P>(evm: EthEvm<D, I, P>) -> EthEvm<D, I, P> {
    let mut inner = evm.into_inner();
    let table = inner.instruction.instruction_table_mut();
    table[usize::from(GAS)] = Instruction::new(gas);
    table[usize::from(CALL)] = Instruction::new(call::<CALL, D>);
    table[usize::from(CALLCODE)] = Instruction::new(call::<CALLCODE, D>);
    table[usize::from(DELEGATECALL)] = Instruction::new(call::<DELEGATECALL, D>);
    table[usize::from(STATICCALL)] = Instruction::new(call::<STATICCALL, D>);
    table[usize::from(CREATE)] = Instruction::new(create::<false, D>);
    table[usize::from(CREATE2)] = Instruction::new(create::<true, D>);
    EthEvm::new(inner, false)
}

fn gas<D: Database>(run: Run<'_, D>) -> InstructionExecResult {
    // The instruction pointer is at the next instruction already.
    match run.interpreter.bytecode.opcode() {
        CALL | CALLCODE | DELEGATECALL | STATICCALL => system::gas(run),
        _ => abort(run.host, "the contract reads its gas"),
    }
}

fn check_depth<D: Database>(run: &mut Run<'_, D>) -> InstructionExecResult {
    if run.host.journaled_state.depth > DEPTH_MAX {
        return abort(run.host, "the calls are deep");
    }
    Ok(())
}

fn call<const KIND: u8, D: Database>(mut run: Run<'_, D>) -> InstructionExecResult {
    check_depth(&mut run)?;
    contract::call::<KIND, _, _>(run)
}

fn create<const IS_CREATE2: bool, D: Database>(mut run: Run<'_, D>) -> InstructionExecResult {
    check_depth(&mut run)?;
    contract::create::<IS_CREATE2, _, _>(run)
}
