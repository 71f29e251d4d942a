//! Reads the options of traces: geth's `TraceConfig` and `TraceCallConfig`, and Parity's trace types and
//! `trace_filter`.

use super::{Argument, Budget, Fields, Input, json_kind, scalar::shown};
use crate::protocol::limits::Limits;
use alloy::{
    eips::BlockNumberOrTag,
    primitives::Address,
    rpc::types::{
        BlockOverrides,
        state::StateOverride,
        trace::{
            filter::{TraceFilter, TraceFilterMode},
            parity::TraceType,
        },
    },
};
use praline_chain::evm::trace::{
    CallTracerOptions, Erc7562Options, FlatCallTracerOptions, PrestateTracerOptions, StructLogForm,
    StructLogOptions, TracerOptions, parity::TraceTypes,
};
use std::time::Duration;

/// Options of `debug_trace*`.
#[derive(Clone, Debug)]
pub(crate) struct TraceConfig {
    /// The tracer and its options.
    pub(crate) tracer: TracerOptions,
    /// The time limit of a transaction's trace, as text.
    pub(crate) timeout: Option<String>,
    /// Whether padded struct logs omit the memory, which they include by default.
    disable_memory: bool,
}

impl TraceConfig {
    /// Returns the options for struct logs of this form.
    pub(crate) fn in_form(mut self, form: StructLogForm) -> Self {
        if let TracerOptions::StructLogs(options) = &mut self.tracer
            && form != StructLogForm::Geth
        {
            options.form = form;
            options.enable_memory = !self.disable_memory;
        }
        self
    }
}

impl Default for TraceConfig {
    fn default() -> Self {
        Self {
            tracer: TracerOptions::StructLogs(StructLogOptions::default()),
            timeout: None,
            disable_memory: false,
        }
    }
}

impl Argument for TraceConfig {
    fn read(json: Input<'_>) -> Result<Self, String> {
        read_config(&Fields::parse(json)?)
    }
}

fn read_config(fields: &Fields<'_>) -> Result<TraceConfig, String> {
    let name: Option<String> = fields.get(&["tracer"])?;
    let tracer = match name.as_deref() {
        None | Some("") => TracerOptions::StructLogs(StructLogOptions {
            enable_memory: fields.flag("enableMemory")?,
            disable_stack: fields.flag("disableStack")?,
            disable_storage: fields.flag("disableStorage")?,
            enable_return_data: fields.flag("enableReturnData")?,
            limit: fields
                .get::<u64>(&["limit"])?
                .map_or(0, |limit| usize::try_from(limit).unwrap_or(usize::MAX)),
            only_changed_memory: fields.flag("onlyChangedMemory")?,
            ..StructLogOptions::default()
        }),
        Some(name) => {
            let config = fields.raw(&["tracerConfig"]);
            let limit = fields.budget.limit(Limits::tracer_option_bytes);
            super::check_values(config.unwrap_or_default(), limit, "tracerConfig")?;
            named(name, config, fields.budget, &mut 0)?
        }
    };
    Ok(TraceConfig {
        tracer,
        timeout: fields.get(&["timeout"])?,
        disable_memory: fields.raw(&["disableMemory"]) == Some("true")
            || fields.raw(&["enableMemory"]) == Some("false"),
    })
}

/// Returns the tracer with a name. Any other text is a script. `muxed` counts the tracers in `muxTracer`s.
fn named(
    name: &str,
    config: Option<&str>,
    budget: &Budget<'_>,
    muxed: &mut usize,
) -> Result<TracerOptions, String> {
    let fields = || match config {
        None => Fields::parse(budget.input("{}")),
        Some(json) => {
            Fields::parse(budget.input(json)).map_err(|problem| format!("tracerConfig: {problem}"))
        }
    };
    let nested = |name: &str| fields()?.flag(name);
    Ok(match name {
        "callTracer" => TracerOptions::Call(CallTracerOptions {
            only_top_call: nested("onlyTopCall")?,
            with_log: nested("withLog")?,
            with_positions: nested("withPositions")?,
        }),
        "flatCallTracer" => TracerOptions::FlatCall(FlatCallTracerOptions {
            convert_parity_errors: nested("convertParityErrors")?,
            include_precompiles: nested("includePrecompiles")?,
        }),
        "prestateTracer" => TracerOptions::Prestate(PrestateTracerOptions {
            diff_mode: nested("diffMode")?,
            disable_code: nested("disableCode")?,
            disable_storage: nested("disableStorage")?,
            include_empty: nested("includeEmpty")?,
        }),
        "4byteTracer" => TracerOptions::FourByte,
        "erc7562Tracer" => TracerOptions::Erc7562(Erc7562Options {
            with_log: nested("withLog")?,
            ignored: fields()?
                .get(&["ignoredOpcodes"])
                .map_err(|problem| format!("tracerConfig: {problem}"))?,
        }),
        "keccak256PreimageTracer" => TracerOptions::KeccakPreimages,
        "stateGasTracer" => TracerOptions::StateGas,
        "noopTracer" => TracerOptions::Noop,
        "muxTracer" => {
            let mut tracers = Vec::new();
            for (name, config) in fields()?.iter() {
                let config = Some(config.text).filter(|json| *json != "null");
                *muxed += 1;
                budget.limit(Limits::tracers).check(*muxed, "tracers")?;
                tracers.push((name.to_owned(), named(name, config, budget, muxed)?));
            }
            TracerOptions::Mux(tracers)
        }
        code => TracerOptions::JavaScript {
            code: code.to_owned(),
            config: config
                .map(serde_json::from_str)
                .transpose()
                .map_err(|_| "tracerConfig: not JSON".to_owned())?
                .unwrap_or_default(),
        },
    })
}

/// Options of `debug_traceCall`.
#[derive(Clone, Debug, Default)]
pub(crate) struct TraceCallConfig {
    /// The options of all traces.
    pub(crate) trace: TraceConfig,
    /// The overrides of accounts.
    pub(crate) state: Option<StateOverride>,
    /// The overrides of the block.
    pub(crate) block: Option<BlockOverrides>,
    /// The transaction of the block before which the call runs.
    pub(crate) tx_index: Option<u64>,
}

impl Argument for TraceCallConfig {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        Ok(Self {
            trace: read_config(&fields)?,
            state: fields.get(&["stateOverrides"])?,
            block: fields.get(&["blockOverrides"])?,
            tx_index: fields.get(&["txIndex"])?,
        })
    }
}

/// The trace types of `trace_call` and related methods.
#[derive(Clone, Debug)]
pub(crate) struct TraceKinds(pub(crate) TraceTypes);

impl Argument for TraceKinds {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let names = Vec::<String>::read(json)?;
        let types = names.iter().map(|name| match name.as_str() {
            "trace" => Ok(TraceType::Trace),
            "vmTrace" => Ok(TraceType::VmTrace),
            "stateDiff" => Ok(TraceType::StateDiff),
            other => Err(format!(
                "{:?} is not a kind of trace; choose from \"trace\", \"vmTrace\", \"stateDiff\"",
                shown(other)
            )),
        });
        types.collect::<Result<_, _>>().map(Self)
    }
}

/// A call of `trace_callMany` with its trace types.
#[derive(Clone, Debug)]
pub(crate) struct CallAndTypes(pub(crate) super::CallRequest, pub(crate) TraceKinds);

impl Argument for CallAndTypes {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let pair: Vec<&serde_json::value::RawValue> =
            serde_json::from_str(json.text).map_err(|_| {
                format!(
                    "{} where a call and its kinds of traces are expected",
                    json_kind(json.text)
                )
            })?;
        let [call, types] = pair.as_slice() else {
            return Err(format!(
                "{} elements where a call and its kinds of traces are expected",
                pair.len()
            ));
        };
        Ok(Self(
            Argument::read(json.budget.input(call.get()))?,
            Argument::read(json.budget.input(types.get()))?,
        ))
    }
}

/// The parameter of `trace_filter`, with unresolved tags.
#[derive(Clone, Debug)]
pub(crate) struct TraceCriteria {
    /// The first block; the default is the first one of the chain.
    pub(crate) from: Option<BlockNumberOrTag>,
    /// The last block; the default is the head.
    pub(crate) to: Option<BlockNumberOrTag>,
    /// Addresses, mode, offset and count.
    pub(crate) filter: TraceFilter,
}

impl Argument for TraceCriteria {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let addresses =
            |name| -> Result<Vec<Address>, String> { Ok(fields.get(&[name])?.unwrap_or_default()) };
        let mode = match fields.get::<String>(&["mode"])?.as_deref() {
            None | Some("intersection") => TraceFilterMode::Intersection,
            Some("union") => TraceFilterMode::Union,
            Some(other) => {
                return Err(format!(
                    "mode: {:?} is neither \"union\" nor \"intersection\"",
                    shown(other)
                ));
            }
        };
        Ok(Self {
            from: fields.get(&["fromBlock"])?,
            to: fields.get(&["toBlock"])?,
            filter: TraceFilter {
                from_address: addresses("fromAddress")?,
                to_address: addresses("toAddress")?,
                mode,
                after: fields.get(&["after"])?,
                count: fields.get(&["count"])?,
                ..TraceFilter::default()
            },
        })
    }
}

/// Parses a duration in Go's format (`time.ParseDuration`): `5s`, `1m30s`, `300ms`, `1.5h`.
pub(crate) fn parse_go_duration(text: &str) -> Option<Duration> {
    if text == "0" {
        return Some(Duration::ZERO);
    }
    text.parse::<jiff::SignedDuration>().ok()?.try_into().ok()
}

#[cfg(test)]
mod tests;
