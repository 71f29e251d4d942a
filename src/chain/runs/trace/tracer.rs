//! Selects one of geth's tracers, and returns its result.

use super::{
    super::database::StateDatabase,
    TraceError,
    calls::{CallRecorder, CallTracerOptions, FlatCallTracerOptions, TransactionPosition},
    erc7562::{Erc7562Options, Erc7562Recorder},
    keccak::KeccakRecorder,
    limits::{RecordedSize, TraceLimits},
    prestate::{self, PrestateTracerOptions},
    struct_log::{StructLogOptions, StructLogger},
};
use alloy::{
    primitives::{Address, Log, U256},
    rpc::types::trace::geth::{FourByteFrame, StateGasTrace},
};
use revm::{
    Inspector,
    context::{BlockEnv, ContextTr, TxEnv, result::ResultAndState},
    inspector::JournalExt,
    interpreter::{CallInputs, CallOutcome, CreateInputs, CreateOutcome, Interpreter},
};
use revm_inspectors::tracing::FourByteInspector;

/// The approximate memory of an entry of `4byteTracer`, bytes.
const SELECTOR_BYTES: usize = 100;

/// A tracer and its options.
#[derive(Clone, Debug, PartialEq)]
pub enum TracerOptions {
    /// Struct logs, geth's default tracer.
    StructLogs(StructLogOptions),
    /// `callTracer`.
    Call(CallTracerOptions),
    /// `flatCallTracer`.
    FlatCall(FlatCallTracerOptions),
    /// `prestateTracer`.
    Prestate(PrestateTracerOptions),
    /// `4byteTracer`.
    FourByte,
    /// `erc7562Tracer`.
    Erc7562(Erc7562Options),
    /// `keccak256PreimageTracer`.
    KeccakPreimages,
    /// `stateGasTracer`.
    StateGas,
    /// `noopTracer`.
    Noop,
    /// `muxTracer`: several tracers at once, by name.
    Mux(Vec<(String, TracerOptions)>),
    /// A tracer in JavaScript.
    JavaScript {
        /// The source: an expression that returns an object.
        code: String,
        /// The argument of its `setup`.
        config: serde_json::Value,
    },
}

/// A running tracer.
#[derive(Debug)]
pub(super) enum Tracer {
    StructLogs(Box<StructLogger>),
    Call(Box<CallRecorder>),
    FlatCall(Box<CallRecorder>, FlatCallTracerOptions),
    Prestate(PrestateTracerOptions),
    FourByte(FourByteInspector),
    Erc7562(Box<Erc7562Recorder>),
    KeccakPreimages(KeccakRecorder),
    StateGas,
    Noop,
    Mux(Vec<(String, Tracer)>),
    #[cfg(feature = "js-tracer")]
    JavaScript(Box<revm_inspectors::tracing::js::JsInspector>),
}

/// The result of a traced transaction, and its surroundings.
pub(super) struct TraceContext<'a, 'b> {
    pub(super) outcome: &'a ResultAndState,
    pub(super) transaction: &'a TxEnv,
    #[cfg_attr(not(feature = "js-tracer"), allow(dead_code))]
    pub(super) block: &'a BlockEnv,
    /// Whether the rules have gas for state (EIP-8037).
    pub(super) has_state_gas: bool,
    /// The state before the transaction's changes.
    pub(super) database: &'a StateDatabase<'b>,
    pub(super) position: TransactionPosition,
    pub(super) limits: TraceLimits<'a>,
}

impl TraceContext<'_, '_> {
    /// Returns the transaction's gas by kind, as its block counts it.
    fn gas(&self) -> StateGasTrace {
        let gas = self.outcome.result.gas();
        StateGasTrace {
            gas_used: gas.tx_gas_used(),
            execution_gas_used: gas.block_regular_gas_used(),
            state_gas_used: gas.block_state_gas_used(),
            gas_refund: gas.final_refunded(),
        }
    }

    /// Returns the same as members of a JSON object, each after a comma; none before Amsterdam.
    fn gas_members(&self, number: fn(u64) -> String) -> String {
        let gas = self.gas();
        let by_kind = [gas.execution_gas_used, gas.state_gas_used, gas.gas_refund];
        gas_members(self.has_state_gas.then_some(by_kind), number)
    }
}

/// Returns the gas for execution, the gas for state and the refund as members of a JSON object, each after a comma.
pub(super) fn gas_members(by_kind: Option<[u64; 3]>, number: fn(u64) -> String) -> String {
    by_kind.map_or_else(String::new, |by_kind| {
        let [execution, state, refund] = by_kind.map(number);
        format!(r#","executionGasUsed":{execution},"stateGasUsed":{state},"gasRefund":{refund}"#)
    })
}

impl Tracer {
    /// Creates a tracer. `first_log`: the index in the block of the transaction's first log.
    pub(super) fn new(options: &TracerOptions, first_log: u64) -> Result<Self, TraceError> {
        let recorder = |options| {
            let mut recorder = CallRecorder::new(options);
            recorder.set_first_log(first_log);
            Box::new(recorder)
        };
        Ok(match options {
            TracerOptions::StructLogs(options) => {
                Self::StructLogs(Box::new(StructLogger::new(*options)))
            }
            TracerOptions::Call(options) => Self::Call(recorder(*options)),
            TracerOptions::FlatCall(options) => {
                Self::FlatCall(recorder(CallTracerOptions::default()), *options)
            }
            TracerOptions::Prestate(options) if options.diff_mode && options.include_empty => {
                return Err(TraceError::EmptyInDiff);
            }
            TracerOptions::Prestate(options) => Self::Prestate(*options),
            TracerOptions::Erc7562(options) => {
                Self::Erc7562(Box::new(Erc7562Recorder::new(options, first_log)))
            }
            TracerOptions::KeccakPreimages => Self::KeccakPreimages(KeccakRecorder::default()),
            TracerOptions::FourByte => Self::FourByte(FourByteInspector::default()),
            TracerOptions::StateGas => Self::StateGas,
            TracerOptions::Noop => Self::Noop,
            TracerOptions::Mux(tracers) => {
                let tracers = tracers
                    .iter()
                    .map(|(name, options)| Ok((name.clone(), Self::new(options, first_log)?)));
                Self::Mux(tracers.collect::<Result<_, TraceError>>()?)
            }
            #[cfg(feature = "js-tracer")]
            TracerOptions::JavaScript { code, config } => Self::JavaScript(Box::new(
                revm_inspectors::tracing::js::JsInspector::new(code.clone(), config.clone())
                    .map_err(|error| TraceError::JavaScript(error.to_string()))?,
            )),
            #[cfg(not(feature = "js-tracer"))]
            TracerOptions::JavaScript { code, .. } => {
                return Err(TraceError::NoJavaScript(code.chars().take(80).collect()));
            }
        })
    }

    pub(super) fn recorded_bytes(&self) -> usize {
        match self {
            Self::StructLogs(logger) => logger.recorded_bytes(),
            Self::Call(recorder) | Self::FlatCall(recorder, _) => recorder.recorded_bytes(),
            Self::Erc7562(recorder) => recorder.recorded_bytes(),
            Self::KeccakPreimages(recorder) => recorder.recorded_bytes(),
            Self::FourByte(inspector) => SELECTOR_BYTES * inspector.inner().len(),
            Self::Mux(tracers) => tracers.iter().map(|(_, t)| t.recorded_bytes()).sum(),
            _ => 0,
        }
    }

    /// Returns the response as JSON.
    pub(super) fn finish(self, context: &TraceContext<'_, '_>) -> Result<String, TraceError> {
        let result = &context.outcome.result;
        Ok(match self {
            Self::StructLogs(logger) => {
                logger.finish(result, &context.gas_members(|gas| gas.to_string()))
            }
            Self::Call(mut recorder) => {
                recorder.finish(result, context.transaction);
                recorder.tree(&context.gas_members(|gas| format!(r#""{gas:#x}""#)))?
            }
            Self::FlatCall(mut recorder, options) => {
                recorder.finish(result, context.transaction);
                recorder.flat(options, context.position, context.limits)?
            }
            Self::Prestate(options) => {
                prestate::json(context.outcome, options, context.database, context.limits)?
            }
            Self::Erc7562(recorder) => recorder.finish(result, context.transaction)?,
            Self::KeccakPreimages(recorder) => recorder.json()?,
            Self::FourByte(inspector) => serde_json::to_string(&FourByteFrame::from(&inspector))?,
            Self::StateGas => serde_json::to_string(&context.gas())?,
            Self::Noop => "{}".to_owned(),
            Self::Mux(tracers) => mux(tracers, context)?,
            #[cfg(feature = "js-tracer")]
            Self::JavaScript(inspector) => java_script(inspector, context)?,
        })
    }
}

fn mux(
    tracers: Vec<(String, Tracer)>,
    context: &TraceContext<'_, '_>,
) -> Result<String, TraceError> {
    let mut out = String::from("{");
    for (name, tracer) in tracers {
        if out.len() > 1 {
            out.push(',');
        }
        out.push_str(&serde_json::to_string(&name)?);
        out.push(':');
        out.push_str(&tracer.finish(context)?);
        context.limits.check(out.len())?;
    }
    out.push('}');
    Ok(out)
}

#[cfg(feature = "js-tracer")]
fn java_script(
    mut inspector: Box<revm_inspectors::tracing::js::JsInspector>,
    context: &TraceContext<'_, '_>,
) -> Result<String, TraceError> {
    use revm_inspectors::tracing::TransactionContext;
    let position = context.position;
    inspector.set_transaction_context(TransactionContext {
        block_hash: position.block_hash,
        tx_index: position
            .transaction_hash
            .map(|_| usize::try_from(position.transaction_index).unwrap_or(usize::MAX)),
        tx_hash: position.transaction_hash,
    });
    let value = inspector
        .json_result(
            context.outcome.clone(),
            context.transaction,
            context.block,
            context.database,
        )
        .map_err(|error| TraceError::JavaScript(error.to_string()))?;
    Ok(serde_json::to_string(&value)?)
}

/// Forwards an event to the selected tracer.
macro_rules! forward {
    ($tracer:expr, $inspector:ident => $event:expr, $other:expr) => {
        match $tracer {
            Tracer::StructLogs($inspector) => $event,
            Tracer::Call($inspector) | Tracer::FlatCall($inspector, _) => $event,
            Tracer::FourByte($inspector) => $event,
            Tracer::Erc7562($inspector) => $event,
            Tracer::KeccakPreimages($inspector) => $event,
            Tracer::Prestate(_) | Tracer::StateGas | Tracer::Noop => $other,
            Tracer::Mux(tracers) => {
                for (_, $inspector) in tracers {
                    let _ = $event;
                }
                $other
            }
            #[cfg(feature = "js-tracer")]
            Tracer::JavaScript($inspector) => $event,
        }
    };
}

impl RecordedSize for Tracer {
    fn recorded_bytes(&self) -> usize {
        Tracer::recorded_bytes(self)
    }
}

/// No tracer changes the result of a call, so `muxTracer` can ignore what its tracers return.
impl<C: ContextTr<Journal: JournalExt>> Inspector<C> for Tracer {
    fn step(&mut self, interpreter: &mut Interpreter, context: &mut C) {
        forward!(self, inspector => inspector.step(interpreter, context), ());
    }

    fn step_end(&mut self, interpreter: &mut Interpreter, context: &mut C) {
        forward!(self, inspector => inspector.step_end(interpreter, context), ());
    }

    fn log(&mut self, context: &mut C, log: Log) {
        forward!(self, inspector => inspector.log(context, log.clone()), ());
    }

    fn log_full(&mut self, interpreter: &mut Interpreter, context: &mut C, log: Log) {
        forward!(self, inspector => inspector.log_full(interpreter, context, log.clone()), ());
    }

    fn call(&mut self, context: &mut C, inputs: &mut CallInputs) -> Option<CallOutcome> {
        forward!(self, inspector => inspector.call(context, inputs), None)
    }

    fn call_end(&mut self, context: &mut C, inputs: &CallInputs, outcome: &mut CallOutcome) {
        forward!(self, inspector => inspector.call_end(context, inputs, outcome), ());
    }

    fn create(&mut self, context: &mut C, inputs: &mut CreateInputs) -> Option<CreateOutcome> {
        forward!(self, inspector => inspector.create(context, inputs), None)
    }

    fn create_end(&mut self, context: &mut C, inputs: &CreateInputs, outcome: &mut CreateOutcome) {
        forward!(self, inspector => inspector.create_end(context, inputs, outcome), ());
    }

    fn selfdestruct(&mut self, contract: Address, target: Address, value: U256) {
        forward!(self, inspector => {
            Inspector::<C>::selfdestruct(inspector, contract, target, value);
        }, ());
    }
}
