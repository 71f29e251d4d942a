//! `debug_callTree`: what happened inside a mined transaction, for the explorer and for `praline trace`. It shows the
//! sources of a project that may be private, so it needs the same rights as the artifacts.

use crate::{
    context::{
        call::{Call, RpcResult},
        execution::with_context,
        traces::{find_transaction, run_traced, with_block},
    },
    methods::{
        forked::with_facts,
        table::{Method, methods},
    },
    protocol::{
        error::RpcError,
        format::{Json, Object, decoded, write_data},
        limits::CallGas,
    },
};
use alloy::primitives::B256;
use praline_chain::evm::trace::effects::{self, Effect};
use praline_solidity::{
    Decoder, Narrative,
    call_tree::{CallTree, Row, Slot, Subject, call_tree},
};

pub(super) const METHODS: &[Method] = methods![
    names beside_reads own "debug_callTree" => tree;
];

const NOT_OF_FORK: &str = "transaction not found in the fork's own blocks; to trace one of the upstream node, start with `--fork-transaction-hash`";

async fn tree(call: Call, hash: B256) -> RpcResult {
    // The constant keeps this code out of the node for tabs.
    if !cfg!(feature = "server") {
        return Err(RpcError::server(
            "a node in a browser tab does not trace internal functions",
        ));
    }
    with_facts(&call, None, |call| async move {
        let lookup = call.lookup();
        run_traced(&call, None, move |view, limits, _| {
            if view.chain().fork().is_some() && view.transaction(hash)?.is_none() {
                return Err(RpcError::server(NOT_OF_FORK));
            }
            let (record, index) = find_transaction(view, hash, limits)?;
            let (costs, effects) = with_block(view, &record, |block| {
                Ok(effects::of_transaction(block, index, limits)?)
            })?;
            let project = lookup.project(view);
            let tree = call_tree(&costs, &effects, &project);
            // A proxy may have had another implementation then.
            let (at, accounts) = (
                view.block_and_state(record.hash.into())?,
                view.chain().accounts(),
            );
            with_context(
                view,
                &at.block.header,
                at.state.as_ref(),
                CallGas::default(),
                |evm| {
                    Ok(json(
                        &tree,
                        &Narrative::new(Decoder::new(&project, evm), &accounts),
                    ))
                },
            )
        })
        .await
    })
    .await
}

fn json(tree: &CallTree<'_>, names: &Narrative<'_>) -> Json {
    Json::object(|o| {
        o.bool("truncated", tree.is_truncated);
        o.list("rows", |list| {
            for row in &tree.rows {
                Object::write(list.next(), |o| row_fields(o, row, names));
            }
        });
        o.list("sources", |list| {
            for (path, text) in &tree.sources {
                Object::write(list.next(), |o| {
                    o.text("path", path);
                    o.text("text", text);
                });
            }
        });
    })
}

fn row_fields(o: &mut Object<'_>, row: &Row<'_>, names: &Narrative<'_>) {
    o.number("depth", row.depth);
    o.text("text", &names.row(&row.subject));
    match &row.subject {
        Subject::Call(frame, effects) => {
            o.text("kind", "call");
            o.text("type", effects.kind);
            o.data("from", effects.from);
            if let Some(to) = frame.address.or(frame.created) {
                o.data("to", to);
            }
            o.quantity("value", effects.value);
            o.data(
                "input",
                if frame.address.is_some() {
                    &frame.input
                } else {
                    &frame.code
                },
            );
            o.data("output", &effects.output);
            if let Some(error) = &effects.error {
                o.text("error", error);
            }
            o.number("gas", row.gas);
        }
        Subject::Function(call) => {
            o.text(
                "kind",
                if call.is_modifier {
                    "modifier"
                } else {
                    "function"
                },
            );
            if let Some(contract) = call.contract {
                o.text("contract", contract);
            }
            o.text("function", call.name);
            slots(o, "arguments", &call.arguments);
            slots(o, "results", &call.results);
            o.number("gas", row.gas);
        }
        Subject::Effect(effect, _) => effect_fields(o, effect),
    }
    for (key, _) in [("failed", row.has_failed), ("undone", row.is_undone)]
        .iter()
        .filter(|(_, is_set)| *is_set)
    {
        o.bool(key, true);
    }
    if let Some(line) = row.line {
        o.number("line", line);
    }
    if let Some(code) = &row.code {
        o.object("code", |o| {
            o.number("source", code.source);
            o.number("firstLine", code.lines[0]);
            o.number("lastLine", code.lines[1]);
            o.key("executed").extend(
                serde_json::Value::from(&code.executed[..])
                    .to_string()
                    .bytes(),
            );
        });
    }
}

fn effect_fields(o: &mut Object<'_>, effect: &Effect) {
    match effect {
        Effect::Write {
            address,
            slot,
            before,
            after,
        } => {
            o.text("kind", "write");
            o.data("address", address);
            for (key, word) in [
                ("slot", Some(*slot)),
                ("before", *before),
                ("after", Some(*after)),
            ] {
                match word {
                    Some(word) => o.data(key, B256::from(word)),
                    None => o.null(key),
                }
            }
        }
        Effect::Log(log) => {
            o.text("kind", "event");
            o.data("address", log.address);
            o.list("topics", |list| {
                log.topics()
                    .iter()
                    .for_each(|topic| write_data(list.next(), topic.as_slice()));
            });
            o.data("data", &log.data.data);
        }
        Effect::SelfDestruct { target, value } => {
            o.text("kind", "selfdestruct");
            o.data("to", target);
            o.quantity("value", *value);
        }
    }
}

fn slots(o: &mut Object<'_>, key: &str, slots: &[Slot<'_>]) {
    o.list(key, |list| {
        for slot in slots {
            Object::write(list.next(), |o| {
                o.text("name", slot.name);
                o.text("type", slot.kind);
                match &slot.value {
                    Ok(value) => decoded::value(o.key("value"), value),
                    Err(doubt) => o.text("unknown", &doubt.to_string()),
                }
            });
        }
    });
}
