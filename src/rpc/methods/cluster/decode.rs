//! `cluster_decode` and `cluster_artifactAt`: names contracts, and decodes calls, results, errors and events.
//!
//! A caller without the right to read names gets what its own ABI and the standard ones give.

use crate::{
    context::{
        call::{Call, RpcResult},
        execution::at,
    },
    debugger::kept_failures::FailureId,
    methods::{
        forked::with_facts,
        table::{FromParam, Method, Parameter, methods},
    },
    protocol::{
        error::RpcError,
        format::{Json, List, Object, decoded},
        params::{Argument, Fields, Input, Params},
        response::make_room,
    },
};
use alloy::{
    eips::BlockId,
    primitives::{Address, B256, Bytes, LogData},
};
use praline_chain::{
    evm::{
        call::CallContext,
        trace::console::{arguments_of_call, line_of_call},
    },
    mocks::mock_of,
    state::StateRead,
    view::View,
};
use praline_solidity::{Decoder, Project};
use serde_json::Value;

pub(super) const METHODS: &[Method] = methods![
    read own "cluster_decode" => decode;
    names own "cluster_artifactAt" => artifact_at;
];

/// The limit on the items of a call.
const ITEMS_MAX: usize = 1_000;
/// The room that a large response keeps for its next item.
const ITEM_JSON_BYTES: usize = 4 << 20;

/// Something to decode, with the ABI that its sender has for it.
struct Encoded {
    subject: Subject,
    abi: Value,
}

enum Subject {
    Contract(Address),
    Log(Address, LogData),
    Call {
        to: Option<Address>,
        input: Bytes,
        output: Option<Bytes>,
        has_failed: bool,
    },
}

impl Argument for Encoded {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let topics: Option<Vec<B256>> = fields.get(&["topics"])?;
        let subject = match (fields.get(&["address"])?, topics) {
            (Some(address), None) => Subject::Contract(address),
            (Some(address), Some(topics)) => {
                let data = fields.get(&["data"])?.unwrap_or_default();
                let log = LogData::new(topics, data).ok_or("topics: a log has at most 4")?;
                Subject::Log(address, log)
            }
            (None, Some(_)) => return Err("address is missing".to_owned()),
            (None, None) => Subject::Call {
                to: fields.get(&["to"])?,
                input: (fields.get(&["input", "data"])?).ok_or("input or address is missing")?,
                output: fields.get(&["output"])?,
                has_failed: fields.raw(&["error"]).is_some_and(|error| error != "false"),
            },
        };
        let abi = fields.raw(&["abi"]).map(serde_json::from_str);
        let abi = abi.transpose().map_err(|_| "abi: not an array")?;
        let abi = Value::Array(abi.unwrap_or_default());
        Ok(Self { subject, abi })
    }
}

/// The state whose codes and proxies give the names: that after a block, or that of a kept failure.
#[derive(Clone, Copy)]
struct NamingState {
    block: Option<BlockId>,
    failure: Option<FailureId>,
}

impl FromParam for NamingState {
    const PARAMETER: Parameter = <Option<BlockId> as FromParam>::PARAMETER;

    fn from_param(params: &Params<'_>, index: usize) -> Result<Self, RpcError> {
        let failure = params.optional(index).unwrap_or_default();
        let block = if failure.is_some() {
            None
        } else {
            params.optional(index)?
        };
        Ok(Self { block, failure })
    }
}

impl NamingState {
    fn run(
        self,
        call: &Call,
        view: &View,
        run: impl FnOnce(&CallContext<'_>) -> RpcResult,
    ) -> RpcResult {
        match self.failure {
            Some(id) => call
                .node
                .debugger
                .kept_failures
                .get(id, &call.caller)?
                .context
                .restore(view, run),
            None => at(
                view,
                self.block.unwrap_or_default(),
                call.node.limits().call_gas.of(call.group()),
                run,
            ),
        }
    }
}

/// Returns a result for each item, with the proxies as they were in `state`.
async fn decode(call: Call, items: Vec<Encoded>, state: NamingState) -> RpcResult {
    if items.len() > ITEMS_MAX {
        let problem = format!("{} items, and the limit is {ITEMS_MAX}", items.len());
        return Err(RpcError::invalid_argument(0, problem));
    }
    let has_names = call.may_read_names();
    let lookup = call.lookup();
    let has_sourcify = call.node.debugger.contracts.has_sourcify();
    let own = call.clone();
    let bytes_max = call.node.limits().response_bytes;
    call.run_on_view(move |view| {
        let project = if has_names {
            lookup.project(view)
        } else {
            Project::default()
        };
        state.run(&own, view, |evm| {
            let mut decoder = Decoder::new(&project, evm);
            for item in items.iter().filter(|_| has_sourcify) {
                let (Subject::Contract(address)
                | Subject::Log(address, _)
                | Subject::Call {
                    to: Some(address), ..
                }) = &item.subject
                else {
                    continue;
                };
                decoder.announce(*address);
            }
            // A mock that a block has met may have been cleared before the next one.
            let before = state
                .block
                .filter(|block| !block.is_latest() && !block.is_pending())
                .and_then(|block| view.state_before(&*view.block(block).ok()??).ok()?);
            let mut outcome = Ok(());
            let json = Json::build(|out| {
                List::write(out, |list| {
                    outcome = items.iter().try_for_each(|item| {
                        decoder.supply(&item.abi);
                        let out = list.next();
                        write(
                            out,
                            &decoder,
                            before.as_deref().map(|state| state as _),
                            &item.subject,
                        );
                        make_room(out, out.len().min(ITEM_JSON_BYTES), bytes_max)
                    });
                });
            });
            outcome.map(|()| json)
        })
    })
    .await
}

/// Returns the artifact of the code that an address runs in `state`; `null` if it is unknown.
async fn artifact_at(
    call: Call,
    address: Address,
    with_sources: Option<bool>,
    state: NamingState,
) -> RpcResult {
    with_facts(&call, |call| async move {
        let lookup = call.lookup();
        let own = call.clone();
        let read = call.run_on_view(move |view| {
            let project = lookup.project(view);
            state.run(&own, view, |evm| {
                let contract = Decoder::new(&project, evm).contract(address);
                let write = |contract| decoded::artifact(contract, with_sources == Some(true));
                Ok(contract.map_or_else(Json::null, write))
            })
        });
        read.await
    })
    .await
}

fn write(
    out: &mut Vec<u8>,
    decoder: &Decoder<'_>,
    before: Option<&dyn StateRead>,
    subject: &Subject,
) {
    match subject {
        Subject::Contract(address) => match decoder.identity(*address) {
            Some(identity) => decoded::contract(out, &identity, &decoder.unit(*address)),
            None => out.extend_from_slice(b"null"),
        },
        Subject::Log(address, log) => match decoder.event(*address, log) {
            Some(event) => Object::write(out, |o| decoded::item_fields(o, &event)),
            None => out.extend_from_slice(b"null"),
        },
        Subject::Call {
            to,
            input,
            output,
            has_failed,
        } => Object::write(out, |o| {
            let returned = output.as_ref().filter(|_| !has_failed);
            if let Some(creation) = decoder.creation(*to, input) {
                o.object("creates", |o| decoded::creation_fields(o, &creation));
            } else if let Some(line) = to.and_then(|to| line_of_call(to, input)) {
                o.text("console", &line);
                o.list("consoleArguments", |list| {
                    for (kind, value) in arguments_of_call(input).unwrap_or_default() {
                        Object::write(list.next(), |o| {
                            o.text("type", &kind);
                            o.text("value", &value);
                        });
                    }
                });
            } else if let Some(function) =
                to.and_then(|to| decoder.call(to, input, returned.map(|data| &data[..])))
            {
                decoded::item_fields(o, &function);
            }
            let data = output.clone().unwrap_or_default();
            let was_mocked = |to| {
                before
                    .and_then(|state| mock_of(state, to, input))
                    .is_some_and(|mock| mock.output == data)
            };
            if to.is_some_and(|to| decoder.is_mocked(to, input, &data) || was_mocked(to)) {
                o.bool("mocked", true);
            }
            if let Some(data) = output.as_ref().filter(|_| *has_failed) {
                let cause = decoder.failure(*to, data);
                o.object("error", |o| decoded::cause_fields(o, &cause));
            }
        }),
    }
}
