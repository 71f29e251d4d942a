//! Writes a call tree as JSON.

use super::{Object, decoded, write_data};
use alloy::primitives::B256;
use praline_chain::evm::trace::effects::Effect;
use praline_solidity::{
    Narrative,
    call_tree::{CallTree, Code, InternalCall, Row, Slot, Subject},
};

pub(crate) fn tree_fields(o: &mut Object<'_>, tree: &CallTree<'_>, names: &Narrative<'_>) {
    o.bool("truncated", tree.is_truncated);
    o.bool("knowsSources", tree.knows_sources);
    objects(o, "rows", &tree.rows, |o, row| row_fields(o, row, names));
    objects(
        o,
        "sources",
        tree.sources.iter().zip(&tree.dependencies),
        |o, ((path, text), is_dependency)| {
            o.text("path", path);
            o.text("text", text);
            o.bool("dependency", *is_dependency);
        },
    );
    serialized(o, "enums", &tree.enums);
    o.object("preimages", |o| {
        for (hash, input) in &tree.preimages {
            o.data(&hash.to_string(), input);
        }
    });
}

fn objects<T>(
    o: &mut Object<'_>,
    key: &str,
    items: impl IntoIterator<Item = T>,
    fields: impl Fn(&mut Object<'_>, T),
) {
    o.list(key, |list| {
        for item in items {
            Object::write(list.next(), |o| fields(o, item));
        }
    });
}

fn serialized(o: &mut Object<'_>, key: &str, value: &impl serde::Serialize) {
    // Texts and numbers can always be serialized, and writing to a Vec cannot fail.
    let _ = serde_json::to_writer(o.key(key), value);
}

fn number_if(o: &mut Object<'_>, key: &str, number: Option<usize>) {
    if let Some(number) = number {
        o.number(key, number);
    }
}

fn row_fields(o: &mut Object<'_>, row: &Row<'_>, names: &Narrative<'_>) {
    o.number("depth", row.depth);
    o.text("text", &names.row(row));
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
            function_fields(o, call);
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
    if !row.places.is_empty() {
        serialized(o, "places", &row.places);
    }
    if !row.reads.is_empty() {
        objects(o, "reads", &row.reads, |o, read| {
            o.data("address", read.address);
            o.data("slot", B256::from(read.slot));
            o.data("word", B256::from(read.word));
            let values = read.places.iter().map(|place| {
                format!(
                    "{}: {}",
                    names.place_name(place),
                    names.place_value(place, read.word)
                )
            });
            o.text("text", &values.collect::<Vec<_>>().join(", "));
            serialized(o, "places", &read.places);
        });
    }
    number_if(o, "line", row.line);
    number_if(o, "round", row.round);
    if let Some(code) = &row.code {
        o.object("code", |o| code_fields(o, row, code));
    }
}

fn function_fields(o: &mut Object<'_>, call: &InternalCall<'_>) {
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
    if call.twins.is_empty() {
        o.text("function", call.name);
    } else {
        let qualified = |(contract, name): &(Option<&str>, &str)| {
            contract.map_or_else(
                || (*name).to_owned(),
                |contract| format!("{contract}.{name}"),
            )
        };
        let mut names: Vec<_> = call.twins.iter().map(|(_, name)| *name).collect();
        names.dedup();
        o.text("function", &names.join(" or "));
        serialized(
            o,
            "twins",
            &call.twins.iter().map(qualified).collect::<Vec<_>>(),
        );
    }
    objects(o, "arguments", &call.arguments, slot_fields);
    objects(o, "results", &call.results, slot_fields);
}

fn code_fields(o: &mut Object<'_>, row: &Row<'_>, code: &Code) {
    o.number("source", code.source);
    line_fields(o, code.lines, &code.executed);
    number_if(o, "failedLine", code.failed_line);
    if let Some(advice) = code.no_locals {
        return o.text("noLocals", advice);
    }
    objects(o, "assignments", &row.assignments, |o, assignment| {
        o.number("line", assignment.line);
        number_if(o, "round", assignment.round);
        slot_fields(o, &assignment.slot);
    });
    objects(o, "rounds", &code.rounds, |o, round| {
        line_fields(o, round.lines, &round.executed);
        o.number("number", round.number);
        o.number("loop", round.statement);
        number_if(o, "parent", round.parent);
    });
}

fn line_fields(o: &mut Object<'_>, [first, last]: [usize; 2], executed: &[usize]) {
    o.number("firstLine", first);
    o.number("lastLine", last);
    serialized(o, "executed", &executed);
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

fn slot_fields(o: &mut Object<'_>, slot: &Slot<'_>) {
    o.text("name", slot.name);
    match &slot.param {
        Some(param) => decoded::type_fields(o, param),
        None => o.text("type", slot.kind),
    }
    match &slot.value {
        Ok(value) => decoded::value(o.key("value"), value),
        Err(doubt) => o.text("unknown", &doubt.to_string()),
    }
}
