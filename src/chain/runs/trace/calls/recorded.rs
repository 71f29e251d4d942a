//! Converts frames to the calls of a recorded trace, and back.

use super::{CallRecorder, CallTracerOptions, Frame, FrameLog, never_begun};
use crate::call::{
    halt::{LastStep, halt_message},
    reason::revert_reason,
};
use alloy::primitives::{Address, Bytes, U256};
use praline_chain_core::{
    block::ReceiptRecord,
    dump::recorded::{Call, Kind, LogPlace, Trace},
};
use revm::{
    context::{TxEnv, result::HaltReason},
    interpreter::{InstructionResult, SuccessOrHalt},
};

impl CallRecorder {
    /// Returns the trace of a transaction that has ended.
    pub(in super::super) fn into_trace(mut self, transaction: &TxEnv) -> Option<Trace> {
        if self.frames.is_empty() {
            let mut top = never_begun(transaction);
            top.gas_used = top.gas;
            top.to = top
                .to
                .or(Some(transaction.caller.create(transaction.nonce)));
            self.frames.push(top);
        }
        let mut calls: Vec<Call> = Vec::with_capacity(self.frames.len());
        // The index of each frame's caller in `calls`.
        let mut callers: Vec<Option<usize>> = vec![None; self.frames.len()];
        for (index, frame) in self.frames.into_iter().enumerate() {
            let (to, value) = (frame.to?, frame.value.unwrap_or_default());
            let mut kinds = Kind::ALL.into_iter();
            let Some(kind) = kinds.find(|kind| kind.of_revm().to_str() == frame.kind) else {
                calls[callers[index]?].destruction = Some((frame.from, to, value));
                continue;
            };
            for child in frame.children {
                callers[child] = Some(calls.len());
            }
            let logs = frame.logs.iter().map(|log| LogPlace {
                position: usize::try_from(log.position).unwrap_or(usize::MAX),
                index: 0,
            });
            let (status, depth) = (
                frame.status,
                callers[index].map(|caller| calls[caller].depth),
            );
            let plain = message_of(status);
            calls.push(Call {
                depth: depth.map_or(0, |depth| depth + 1),
                kind,
                from: frame.from,
                to,
                value,
                input: frame.input,
                output: frame.output,
                gas: frame.gas,
                gas_used: frame.gas_used,
                status: format!("{status:?}"),
                error: frame.error.filter(|error| Some(error) != plain.as_ref()),
                is_precompile: frame.is_precompile,
                logs: logs.collect(),
                destruction: None,
            });
        }
        Trace::new(calls)
    }

    /// Returns the finished frames that an execution with these options would have recorded, without positions.
    pub(in super::super) fn of_trace(
        trace: &Trace,
        gas_limit: u64,
        receipt: Option<&ReceiptRecord>,
        options: CallTracerOptions,
    ) -> Self {
        let mut recorder = Self::new(CallTracerOptions {
            with_positions: false,
            ..options
        });
        let count = if options.only_top_call { 1 } else { usize::MAX };
        let mut open: Vec<&Call> = Vec::new();
        for call in trace.calls.iter().take(count) {
            for ended in open.drain(call.depth.min(open.len())..).rev() {
                recorder.end(ended);
            }
            let mut frame = frame_of(call);
            if let Some(receipt) = receipt.filter(|_| options.with_log) {
                frame.logs = logs_of(call, receipt, options);
            }
            recorder.bytes += frame.output.len();
            recorder.enter(frame);
            open.push(call);
        }
        for ended in open.into_iter().rev() {
            recorder.end(ended);
        }
        if let Some(top) = recorder.frames.first_mut() {
            top.gas = gas_limit;
            top.gas_used = receipt.map_or(top.gas_used, |receipt| receipt.gas_used);
        }
        recorder
    }

    /// Ends the innermost frame, which is that of `call`.
    fn end(&mut self, call: &Call) {
        if let Some((contract, recipient, amount)) = call.destruction {
            self.add_destruction(contract, recipient, amount);
        }
        self.open.pop();
        self.depth = self.open.len();
    }

    /// Returns kind, sender, recipient and value of the frames below the top one.
    pub(in super::super) fn inner_frames(
        &self,
    ) -> impl Iterator<Item = (&'static str, Address, Address, U256)> {
        self.frames.iter().skip(1).map(|frame| {
            let (to, value) = (
                frame.to.unwrap_or_default(),
                frame.value.unwrap_or_default(),
            );
            (frame.kind, frame.from, to, value)
        })
    }
}

fn frame_of(call: &Call) -> Frame {
    let status = call.result();
    let name = call.kind.of_revm().to_str();
    let mut frame = Frame::new(name, call.from, Some(call.to), call.gas);
    frame.value = (call.kind != Kind::StaticCall).then_some(call.value);
    frame.input = call.input.clone();
    frame.output = call.output.clone();
    frame.gas_used = call.gas_used;
    frame.is_precompile = call.is_precompile;
    frame.status = status;
    frame.error = message_of(status).map(|plain| call.error.clone().unwrap_or(plain));
    if status == InstructionResult::Revert {
        frame.revert_reason = revert_reason(&frame.output);
    } else if !status.is_ok() {
        frame.output = Bytes::new();
        if !status.is_revert() && status != InstructionResult::NonceOverflow {
            frame.gas_used = frame.gas;
        }
    }
    frame
}

fn logs_of(call: &Call, record: &ReceiptRecord, options: CallTracerOptions) -> Vec<FrameLog> {
    let log_at = |place: &LogPlace| {
        let log = record.receipt.logs().get(place.index)?;
        Some(FrameLog {
            address: log.address,
            topics: log.data.topics().to_vec(),
            data: log.data.data.clone(),
            index: record.first_log_index + place.index as u64,
            position: if options.only_top_call {
                0
            } else {
                place.position as u64
            },
        })
    };
    call.logs.iter().filter_map(log_at).collect()
}

/// Returns geth's error message for a result, without the details of the last instruction; `None` for a success.
pub(in crate::trace) fn message_of(status: InstructionResult) -> Option<String> {
    if status.is_ok() {
        return None;
    }
    let SuccessOrHalt::Halt(reason) = SuccessOrHalt::<HaltReason>::from(status) else {
        return Some("execution reverted".to_owned());
    };
    Some(match reason {
        HaltReason::OpcodeNotFound | HaltReason::NotActivated => "invalid opcode".to_owned(),
        HaltReason::StackUnderflow => "stack underflow".to_owned(),
        HaltReason::StackOverflow => "stack limit reached 1024 (1023)".to_owned(),
        reason => halt_message(&reason, LastStep::default()),
    })
}
