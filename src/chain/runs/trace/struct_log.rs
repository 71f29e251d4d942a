//! Writes struct logs: one entry for each instruction, in the form of geth's `eth/tracers/logger` (`structLogLegacy`)
//! with the hex format of execution-apis' `StructLog`.
//!
//! Entries are written as JSON while the transaction runs. The first part is written before the instruction, the rest
//! after it, when the cost is known. One difference to geth remains: if gas runs out in the variable part of a cost,
//! `gasCost` is the remaining gas, because revm does not compute the full cost.

use alloy::primitives::{Address, B256, Bytes, U256, hex};
use revm::{
    Inspector,
    bytecode::opcode::{self, OpCode},
    context::{
        Cfg as _, ContextTr, JournalTr as _, Transaction as _, result::ExecutionResult,
        transaction::AuthorizationTr as _,
    },
    inspector::JournalExt,
    interpreter::{
        CallInputs, CallOutcome, CreateInputs, CreateOutcome, FrameInput, InstructionResult,
        Interpreter, InterpreterAction,
        instructions::gas_table_spec,
        interpreter_types::{
            InputsTr as _, Jumps as _, LoopControl as _, MemoryTr as _, ReturnData as _,
        },
    },
    primitives::{
        eip7702::{PER_AUTH_BASE_COST, PER_EMPTY_ACCOUNT_COST},
        hardfork::SpecId,
    },
};
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    fmt::{self, Write as _},
};

/// The most words a stack can hold (Yellow Paper 9.4.2).
const STACK_LIMIT: usize = 1024;

/// The contents of an entry, with geth's names and defaults.
#[allow(clippy::struct_excessive_bools)] // they are independent
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StructLogOptions {
    /// Whether entries have the memory.
    pub enable_memory: bool,
    /// Whether entries leave out the stack.
    pub disable_stack: bool,
    /// Whether entries leave out the storage.
    pub disable_storage: bool,
    /// Whether entries have the return data of the last call.
    pub enable_return_data: bool,
    /// Bytes after which no further entry is written; 0 for no limit.
    pub limit: usize,
    /// The form of entries.
    pub form: StructLogForm,
    /// Whether an entry leaves out a memory that equals that of the entry before.
    pub only_changed_memory: bool,
    /// Whether the outermost frame has the depth 0 instead of 1.
    pub has_depth_zero: bool,
}

/// The form of the entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum StructLogForm {
    /// That of geth today.
    #[default]
    Geth,
    /// That of Hardhat 2: words have 64 digits and no `0x`, and each entry has the storage.
    Padded,
    /// That of ganache: padded, with `gas` as a quantity, and an `error` in each entry.
    Ganache,
}

impl StructLogForm {
    fn prefix(self) -> &'static str {
        match self {
            Self::Geth => "0x",
            Self::Padded | Self::Ganache => "",
        }
    }

    fn gas(self, gas: u64) -> impl fmt::Display {
        fmt::from_fn(move |f| match self {
            Self::Geth | Self::Padded => write!(f, "{gas}"),
            Self::Ganache => write!(f, r#""{gas:#x}""#),
        })
    }
}

/// An inspector that writes struct logs.
#[derive(Clone, Debug, Default)]
pub(super) struct StructLogger {
    options: StructLogOptions,
    /// The memory that was written last, if entries have only changed memory.
    last_memory: Vec<u8>,
    /// The entries, separated by commas.
    out: String,
    /// The unfinished last entry.
    open: Option<OpenEntry>,
    /// For each open frame, the refunds of the frames above it.
    refunds: Vec<i64>,
    /// The refund counter of the innermost frame.
    refund: i64,
    /// The slots that the transaction read and wrote, by contract.
    storage: HashMap<Address, BTreeMap<B256, B256>>,
}

/// An entry whose instruction is running.
#[derive(Clone, Copy, Debug)]
struct OpenEntry {
    opcode: u8,
    gas: u64,
    /// The frame's gas for state so far (EIP-8037).
    state_gas: i64,
    stack_length: usize,
    contract: Address,
    /// The slot of an SLOAD or SSTORE.
    slot: Option<B256>,
    /// The value of an SSTORE.
    written: Option<U256>,
}

impl StructLogger {
    pub(super) fn new(options: StructLogOptions) -> Self {
        Self {
            options,
            ..Self::default()
        }
    }

    pub(super) fn recorded_bytes(&self) -> usize {
        self.out.len()
    }

    /// Returns the response as JSON. `more`: further members, each after a comma.
    pub(super) fn finish(self, result: &ExecutionResult, more: &str) -> String {
        let output = match result {
            ExecutionResult::Halt { .. } => Bytes::new(),
            other => other.output().cloned().unwrap_or_default(),
        };
        format!(
            r#"{{"gas":{}{more},"failed":{},"returnValue":"{}{}","structLogs":[{}]}}"#,
            self.options.form.gas(result.tx_gas_used()),
            !result.is_success(),
            self.options.form.prefix(),
            hex::encode(output),
            self.out,
        )
    }

    fn is_full(&self) -> bool {
        self.options.limit != 0 && self.out.len() > self.options.limit
    }

    fn enter(&mut self) {
        let above = self.refunds.last().copied().unwrap_or_default();
        self.refunds.push(above + self.refund);
        self.refund = 0;
    }

    fn leave(&mut self) {
        self.refunds.pop();
    }

    /// Writes the part of an entry before its instruction.
    fn begin(&mut self, interpreter: &Interpreter) {
        let stack = interpreter.stack.data();
        let entry = OpenEntry {
            opcode: interpreter.bytecode.opcode(),
            gas: interpreter.gas.remaining(),
            state_gas: interpreter.gas.state_gas_spent(),
            stack_length: stack.len(),
            contract: interpreter.input.target_address(),
            slot: None,
            written: None,
        };
        let depth = self.refunds.len() - usize::from(self.options.has_depth_zero);
        let out = &mut self.out;
        if !out.is_empty() {
            out.push(',');
        }
        // Writing to a String cannot fail.
        let _ = write!(out, r#"{{"pc":{},"op":""#, interpreter.bytecode.pc());
        match OpCode::new(entry.opcode) {
            Some(opcode) => out.push_str(opcode.as_str()),
            None => {
                let _ = write!(out, "opcode {:#x} not defined", entry.opcode);
            }
        }
        let gas = self.options.form.gas(entry.gas);
        let _ = write!(out, r#"","gas":{gas},"depth":{depth}"#);
        if interpreter
            .runtime_flag
            .spec_id
            .is_enabled_in(SpecId::AMSTERDAM)
        {
            let _ = write!(
                out,
                r#","stateGasReservoir":{}"#,
                interpreter.gas.reservoir()
            );
        }
        if !self.options.disable_stack {
            write_stack(out, stack, self.options.form);
        }
        if self.options.enable_memory {
            // geth leaves out an empty memory, at which Truffle's debugger stops.
            let memory = interpreter.memory.slice(0..interpreter.memory.size());
            if !self.options.only_changed_memory {
                write_memory(out, &memory, self.options.form);
            } else if self.last_memory != *memory {
                write_memory(out, &memory, self.options.form);
                self.last_memory = memory.to_vec();
            }
        }
        let returned = interpreter.return_data.buffer();
        if self.options.enable_return_data && !returned.is_empty() {
            let _ = write!(out, r#","returnData":"{returned}""#);
        }
        self.open = Some(entry);
        self.note_storage(stack);
    }

    /// Records the slot that the instruction accesses.
    fn note_storage(&mut self, stack: &[U256]) {
        let Some(entry) = &mut self.open else { return };
        if self.options.disable_storage {
            return;
        }
        match (entry.opcode, stack) {
            (opcode::SLOAD, [.., slot]) => entry.slot = Some((*slot).into()),
            (opcode::SSTORE, [.., value, slot]) => {
                (entry.slot, entry.written) = (Some((*slot).into()), Some(*value));
            }
            _ => {}
        }
    }

    /// Writes the part of an entry after its instruction.
    fn end(&mut self, interpreter: &mut Interpreter) {
        let Some(entry) = self.open.take() else {
            return;
        };
        let mut cost = entry.gas.saturating_sub(interpreter.gas.remaining());
        let mut failure = None;
        match interpreter.bytecode.action().as_ref() {
            // In geth the gas of a call's frame is part of its cost, but that of a creation is not.
            Some(InterpreterAction::NewFrame(FrameInput::Create(inputs))) => {
                cost = cost.saturating_sub(inputs.gas_limit());
            }
            Some(InterpreterAction::Return(result)) => failure = Some(result.result),
            _ => {}
        }
        let slot = entry.slot.filter(|_| failure.is_none());
        let failure = failure.and_then(|result| refused(result, entry));
        if failure.is_some() {
            let table = gas_table_spec(interpreter.runtime_flag.spec_id);
            let fixed = u64::from(table[usize::from(entry.opcode)]);
            if fixed > entry.gas {
                cost = fixed;
            }
        }
        if let Some(slot) = slot
            && let Some(value) = entry.written.as_ref().or(interpreter.stack.data().last())
        {
            let slots = self.storage.entry(entry.contract).or_default();
            slots.insert(slot, (*value).into());
        }
        let (form, slots) = (self.options.form, self.storage.get(&entry.contract));
        let has_storage = form != StructLogForm::Geth || slot.is_some();
        if has_storage && !self.options.disable_storage {
            write_storage(&mut self.out, slots.unwrap_or(&BTreeMap::new()), form);
        }
        let _ = write!(self.out, r#","gasCost":{cost}"#);
        let state_cost = interpreter.gas.state_gas_spent() - entry.state_gas;
        if state_cost != 0 {
            let _ = write!(self.out, r#","stateGasCost":{state_cost}"#);
        }
        if let Some(words) = failure.or_else(|| (form == StructLogForm::Ganache).then(String::new))
        {
            let _ = write!(self.out, r#","error":"{words}""#);
        }
        // As in geth, the counter includes the instruction's own refund.
        self.refund = interpreter.gas.refunded();
        let refund = self.refunds.last().copied().unwrap_or_default() + self.refund;
        if refund > 0 {
            let _ = write!(self.out, r#","refund":{refund}"#);
        }
        self.out.push('}');
    }
}

/// Returns geth's message for an instruction that is rejected before it runs; later failures have none in their entry.
fn refused(result: InstructionResult, entry: OpenEntry) -> Option<String> {
    let (inputs, outputs) =
        OpCode::new(entry.opcode).map_or((0, 0), |opcode| opcode.input_output());
    let have = entry.stack_length;
    Some(match result {
        InstructionResult::StackUnderflow => format!("stack underflow ({have} <=> {inputs})"),
        InstructionResult::StackOverflow => {
            let limit = STACK_LIMIT + usize::from(inputs) - usize::from(outputs);
            format!("stack limit reached {have} ({limit})")
        }
        InstructionResult::OutOfGas
        | InstructionResult::MemoryOOG
        | InstructionResult::MemoryLimitOOG
        | InstructionResult::PrecompileOOG => "out of gas".to_owned(),
        InstructionResult::ReentrancySentryOOG => {
            "out of gas: not enough gas for reentrancy sentry".to_owned()
        }
        InstructionResult::InvalidOperandOOG => "gas uint64 overflow".to_owned(),
        _ => return None,
    })
}

fn write_stack(out: &mut String, stack: &[U256], form: StructLogForm) {
    out.push_str(r#","stack":["#);
    for (index, word) in stack.iter().enumerate() {
        let comma = if index == 0 { "" } else { "," };
        let _ = match form {
            StructLogForm::Geth => write!(out, r#"{comma}"{word:#x}""#),
            StructLogForm::Padded | StructLogForm::Ganache => {
                write!(out, r#"{comma}"{:x}""#, B256::from(*word))
            }
        };
    }
    out.push(']');
}

fn write_memory(out: &mut String, memory: &[u8], form: StructLogForm) {
    out.push_str(r#","memory":["#);
    for (index, chunk) in memory.chunks(32).enumerate() {
        if index > 0 {
            out.push(',');
        }
        let mut word = [0; 32];
        word[..chunk.len()].copy_from_slice(chunk);
        out.push('"');
        out.push_str(form.prefix());
        out.push_str(hex::Buffer::<32, false>::new().format(&word));
        out.push('"');
    }
    out.push(']');
}

fn write_storage(out: &mut String, slots: &BTreeMap<B256, B256>, form: StructLogForm) {
    let prefix = form.prefix();
    out.push_str(r#","storage":{"#);
    for (index, (slot, value)) in slots.iter().enumerate() {
        let comma = if index == 0 { "" } else { "," };
        let _ = write!(out, r#"{comma}"{prefix}{slot:x}":"{prefix}{value:x}""#);
    }
    out.push('}');
}

/// Returns the refund for the authorizations of existing accounts (EIP-7702), which revm keeps
/// outside the frames. Before the first frame, each applied authorization has raised a nonce.
fn authorization_refund<C: ContextTr<Journal: JournalExt>>(context: &C) -> i64 {
    let spec: SpecId = context.cfg().spec().into();
    if spec.is_enabled_in(SpecId::AMSTERDAM) {
        return 0;
    }
    let (transaction, state) = (context.tx(), context.journal_ref().evm_state());
    let authorities: BTreeSet<Address> = transaction
        .authorization_list()
        .filter_map(|authorization| authorization.authority())
        .collect();
    let refunded = authorities.iter().filter_map(|authority| {
        let account = state.get(authority)?;
        // The first rise is the transaction's own, or has created the account.
        let skips_first = *authority == transaction.caller() || account.is_loaded_as_not_existing();
        let rises = account
            .info
            .nonce
            .checked_sub(account.original_info().nonce)?;
        rises.checked_sub(skips_first.into())
    });
    (refunded.sum::<u64>() * (PER_EMPTY_ACCOUNT_COST - PER_AUTH_BASE_COST)).cast_signed()
}

impl<C: ContextTr<Journal: JournalExt>> Inspector<C> for StructLogger {
    fn step(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        if !self.is_full() {
            self.begin(interpreter);
        }
    }

    fn step_end(&mut self, interpreter: &mut Interpreter, _: &mut C) {
        self.end(interpreter);
    }

    fn call(&mut self, context: &mut C, _: &mut CallInputs) -> Option<CallOutcome> {
        if self.refunds.is_empty() {
            self.refund = authorization_refund(context);
        }
        self.enter();
        None
    }

    fn call_end(&mut self, _: &mut C, _: &CallInputs, _: &mut CallOutcome) {
        self.leave();
    }

    fn create(&mut self, _: &mut C, _: &mut CreateInputs) -> Option<CreateOutcome> {
        self.enter();
        None
    }

    fn create_end(&mut self, _: &mut C, _: &CreateInputs, _: &mut CreateOutcome) {
        self.leave();
    }
}
