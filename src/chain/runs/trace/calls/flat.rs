//! Writes the JSON of `flatCallTracer`: the frames in order, each with its path in the tree, in Parity's form.

use super::{CallRecorder, Frame};
use crate::trace::{TraceError, TraceLimits};
use alloy::primitives::{Address, B256, Bytes, U64, U256};
use serde::Serialize;

/// The options of `flatCallTracer`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FlatCallTracerOptions {
    /// Whether errors are Parity's messages.
    pub convert_parity_errors: bool,
    /// Whether calls of precompiles are included.
    pub include_precompiles: bool,
}

/// The position of a transaction in the chain.
#[derive(Clone, Copy, Debug, Default)]
pub(in super::super) struct TransactionPosition {
    pub(in super::super) block_hash: Option<B256>,
    pub(in super::super) block_number: u64,
    pub(in super::super) transaction_hash: Option<B256>,
    pub(in super::super) transaction_index: u64,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct FlatFrame<'a> {
    action: Action<'a>,
    block_hash: Option<B256>,
    block_number: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    result: Option<ActionResult<'a>>,
    subtraces: usize,
    trace_address: &'a [usize],
    transaction_hash: Option<B256>,
    transaction_position: u64,
    #[serde(rename = "type")]
    kind: &'static str,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Action<'a> {
    #[serde(rename_all = "camelCase")]
    Call {
        call_type: String,
        from: Address,
        gas: U64,
        input: &'a Bytes,
        to: Option<Address>,
        value: U256,
    },
    #[serde(rename_all = "camelCase")]
    Create {
        creation_method: String,
        from: Address,
        gas: U64,
        init: &'a Bytes,
        value: U256,
    },
    #[serde(rename_all = "camelCase")]
    Selfdestruct {
        address: Address,
        balance: U256,
        refund_address: Option<Address>,
    },
}

#[derive(Serialize)]
#[serde(untagged)]
enum ActionResult<'a> {
    #[serde(rename_all = "camelCase")]
    Call { gas_used: U64, output: &'a Bytes },
    #[serde(rename_all = "camelCase")]
    Create {
        #[serde(skip_serializing_if = "Option::is_none")]
        address: Option<Address>,
        code: &'a Bytes,
        gas_used: U64,
    },
}

impl CallRecorder {
    /// Returns the list as JSON.
    pub(in super::super) fn flat(
        &self,
        options: FlatCallTracerOptions,
        position: TransactionPosition,
        limits: TraceLimits<'_>,
    ) -> Result<String, TraceError> {
        let mut out = String::from("[");
        let mut address = Vec::new();
        let Some(top) = self.frames.first() else {
            return Ok("[]".to_owned());
        };
        self.write(&mut out, top, &address, options, position)?;
        let mut open = vec![(self.shown(top, options), 0)];
        while let Some((children, next)) = open.last_mut() {
            if let Some(child) = children.get(*next).map(|child| &self.frames[*child]) {
                address.push(*next);
                *next += 1;
                out.push(',');
                self.write(&mut out, child, &address, options, position)?;
                // Each frame repeats its path, so deep calls take far more than their records.
                limits.check(out.len())?;
                open.push((self.shown(child, options), 0));
            } else {
                open.pop();
                address.pop();
            }
        }
        out.push(']');
        Ok(out)
    }

    /// Returns the indices of a frame's children in the output.
    fn shown(&self, frame: &Frame, options: FlatCallTracerOptions) -> Vec<usize> {
        let hidden = |child: &Frame| {
            !options.include_precompiles
                && child.is_precompile
                && matches!(child.kind, "CALL" | "STATICCALL")
        };
        let children = frame.children.iter().copied();
        children
            .filter(|child| !hidden(&self.frames[*child]))
            .collect()
    }

    fn write(
        &self,
        out: &mut String,
        frame: &Frame,
        address: &[usize],
        options: FlatCallTracerOptions,
        position: TransactionPosition,
    ) -> Result<(), serde_json::Error> {
        let error = frame.error.as_deref();
        let keeps_result = error.is_none_or(|error| error == "execution reverted");
        let (kind, action, result) = parts(frame);
        let json = FlatFrame {
            action,
            block_hash: position.block_hash,
            block_number: position.block_number,
            error: match error {
                Some(words) if options.convert_parity_errors => Some(parity_message(words)),
                words => words,
            },
            result: result.filter(|_| keeps_result),
            subtraces: self.shown(frame, options).len(),
            trace_address: address,
            transaction_hash: position.transaction_hash,
            transaction_position: position.transaction_index,
            kind,
        };
        out.push_str(&serde_json::to_string(&json)?);
        Ok(())
    }
}

fn parts(frame: &Frame) -> (&'static str, Action<'_>, Option<ActionResult<'_>>) {
    let gas = U64::from(frame.gas);
    let gas_used = U64::from(frame.gas_used);
    let value = frame.value.unwrap_or_default();
    match frame.kind {
        "SELFDESTRUCT" => (
            "suicide",
            Action::Selfdestruct {
                address: frame.from,
                balance: value,
                refund_address: frame.to,
            },
            None,
        ),
        "CREATE" | "CREATE2" => (
            "create",
            Action::Create {
                creation_method: frame.kind.to_lowercase(),
                from: frame.from,
                gas,
                init: &frame.input,
                value,
            },
            Some(ActionResult::Create {
                address: frame.shown_to(),
                code: &frame.output,
                gas_used,
            }),
        ),
        kind => (
            "call",
            Action::Call {
                call_type: kind.to_lowercase(),
                from: frame.from,
                gas,
                input: &frame.input,
                to: frame.to,
                value,
            },
            Some(ActionResult::Call {
                gas_used,
                output: &frame.output,
            }),
        ),
    }
}

/// Returns Parity's message for geth's.
fn parity_message(words: &str) -> &str {
    match words {
        "contract creation code storage out of gas"
        | "out of gas"
        | "gas uint64 overflow"
        | "max code size exceeded" => "Out of gas",
        "invalid jump destination" => "Bad jump destination",
        "execution reverted" => "Reverted",
        "return data out of bounds" => "Out of bounds",
        "stack limit reached 1024 (1023)" => "Out of stack",
        "precompiled failed" | "precompile failed" | "invalid input length" => "Built-in failed",
        other if other.starts_with("invalid opcode:") => "Bad instruction",
        other if other.starts_with("stack underflow") => "Stack underflow",
        other => other,
    }
}
