//! Aborts an EVM run when its [`CancelFlag`] is set.
//!
//! A long run needs jumps or calls, so only these instructions check the flag: one relaxed load, without an inspector.
//! An aborted run fails with an error, which is not the result of a transaction.

use alloy_evm::eth::{EthEvm, EthEvmContext};
use praline_chain_core::{
    cancel::CancelFlag, evm::overlay_database::OverlayDatabase, evm::time_limit::CHANGES,
};
use revm::{
    Database,
    bytecode::opcode::{CALL, CALLCODE, CREATE, CREATE2, DELEGATECALL, JUMP, JUMPI, STATICCALL},
    context_interface::context::ContextError,
    interpreter::{
        Instruction, InstructionContext, InstructionExecResult, InstructionResult,
        instructions::{contract, control},
        interpreter::EthInterpreter,
    },
};

/// The error of an aborted run, in geth's words.
const CANCELLED: &str = "execution aborted";

/// A database with the cancel flag of the runs over it.
pub(crate) trait Cancellable: Database + std::fmt::Debug {
    /// Returns the flag.
    fn cancel_flag(&self) -> &CancelFlag;
}

impl Cancellable for OverlayDatabase<'_> {
    fn cancel_flag(&self) -> &CancelFlag {
        self.cancel
    }
}

/// The run that an instruction belongs to.
pub(crate) type Run<'a, D> = InstructionContext<'a, EthEvmContext<D>, EthInterpreter>;

/// Makes the runs of `evm` check their flag. `inspect`: whether they use the inspector.
pub(crate) fn cancellable<D: Cancellable, I, P>(
    evm: EthEvm<D, I, P>,
    inspect: bool,
) -> EthEvm<D, I, P> {
    let mut inner = evm.into_inner();
    if inner
        .ctx
        .journaled_state
        .database
        .cancel_flag()
        .can_be_cancelled()
    {
        let table = inner.instruction.instruction_table_mut();
        table[usize::from(JUMP)] = Instruction::new(jump);
        table[usize::from(JUMPI)] = Instruction::new(jump_if);
        table[usize::from(CALL)] = Instruction::new(call::<CALL, D>);
        table[usize::from(CALLCODE)] = Instruction::new(call::<CALLCODE, D>);
        table[usize::from(DELEGATECALL)] = Instruction::new(call::<DELEGATECALL, D>);
        table[usize::from(STATICCALL)] = Instruction::new(call::<STATICCALL, D>);
        table[usize::from(CREATE)] = Instruction::new(create::<false, D>);
        table[usize::from(CREATE2)] = Instruction::new(create::<true, D>);
    }
    EthEvm::new(inner, inspect)
}

/// Aborts the whole run if it is cancelled or takes too much memory.
fn check_cancelled<D: Cancellable>(run: &mut Run<'_, D>) -> InstructionExecResult {
    let journal = &run.host.journaled_state;
    let flag = journal.database.cancel_flag();
    if flag.is_cancelled() {
        return abort(run.host, CANCELLED);
    }
    let limit = flag.limits().changes;
    if journal.inner.journal.len() > limit.value {
        return abort(run.host, &limit.reached(CHANGES).to_string());
    }
    Ok(())
}

/// Ends the whole run with an error.
pub(crate) fn abort<D: Database>(
    host: &mut EthEvmContext<D>,
    reason: &str,
) -> InstructionExecResult {
    host.error = Err(ContextError::Custom(reason.to_owned()));
    Err(InstructionResult::FatalExternalError)
}

fn jump<D: Cancellable>(mut run: Run<'_, D>) -> InstructionExecResult {
    check_cancelled(&mut run)?;
    control::jump(run)
}

fn jump_if<D: Cancellable>(mut run: Run<'_, D>) -> InstructionExecResult {
    check_cancelled(&mut run)?;
    control::jumpi(run)
}

fn call<const KIND: u8, D: Cancellable>(mut run: Run<'_, D>) -> InstructionExecResult {
    check_cancelled(&mut run)?;
    contract::call::<KIND, _, _>(run)
}

fn create<const IS_CREATE2: bool, D: Cancellable>(mut run: Run<'_, D>) -> InstructionExecResult {
    check_cancelled(&mut run)?;
    contract::create::<IS_CREATE2, _, _>(run)
}
