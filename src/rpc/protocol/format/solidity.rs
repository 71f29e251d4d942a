//! Writes artifacts, source maps and Solidity stack traces.

use super::{Json, List, Object, write_text};
use alloy::primitives::B256;
use praline_solidity::{
    Artifact, Branch, Compiled, Listed, Location, Sources, StackFrame, StackTrace,
    check::{Check, CheckedValue, Origin, Writer},
};

/// The advice below a failure in a forked contract without sources.
pub const SOURCES_HINT: &str = "To see the names and lines of forked contracts, pass `--fork-sources` to Praline, which then fetches their sources from Sourcify.";

/// Returns the result of `cluster_artifacts`.
pub(crate) fn artifact_list(listed: &[Listed]) -> Json {
    Json::build(|out| {
        List::write(out, |list| {
            for artifact in listed {
                Object::write(list.next(), |o| {
                    o.text("path", &artifact.path);
                    o.number("modified", artifact.modified_ms);
                });
            }
        });
    })
}

/// Returns the result of `cluster_artifact`, with the enums of `compiled`.
pub(crate) fn artifact(artifact: &Artifact, compiled: Option<&Compiled>) -> Json {
    Json::object(|o| {
        o.text("path", &artifact.path);
        o.text("name", &artifact.name);
        text_or_null(o, "source", artifact.source.as_deref());
        o.key("abi")
            .extend_from_slice(artifact.abi.to_string().as_bytes());
        text_or_null(o, "bytecode", artifact.bytecode.as_deref());
        let layout = artifact.storage_layout.to_string();
        o.key("storageLayout").extend_from_slice(layout.as_bytes());
        if let Some(compiled) = compiled {
            // The keys are texts, and writing to a Vec cannot fail.
            let _ = serde_json::to_writer(o.key("enums"), &compiled.enums());
        }
    })
}

/// Returns the result of `cluster_artifactSources`.
pub(crate) fn sources(sources: &Sources) -> Json {
    Json::object(|o| {
        text_or_null(o, "creation", sources.creation.as_deref());
        text_or_null(o, "runtime", sources.runtime.as_deref());
        o.object("sources", |o| {
            for (id, (path, text)) in &sources.texts {
                o.object(&id.to_string(), |o| {
                    o.text("path", path);
                    o.text("text", text);
                });
            }
        });
    })
}

/// Returns the result of `debug_stackTrace` for a failure.
pub(crate) fn stack_trace(trace: &StackTrace) -> Json {
    Json::object(|o| {
        trace_fields(o, trace);
        if trace.lacks_sources() {
            o.text("hint", SOURCES_HINT);
        }
    })
}

fn trace_fields(o: &mut Object<'_>, trace: &StackTrace) {
    o.text("kind", trace.cause.kind());
    o.text("message", &trace.message());
    o.text("text", &trace.to_string());
    o.list("frames", |list| {
        for frame in &trace.frames {
            Object::write(list.next(), |o| frame_fields(o, frame));
        }
    });
    o.data("data", &trace.data);
    if let Some(check) = &trace.check {
        o.object("check", |o| {
            check_fields(o, &trace.check_text(), check);
        });
    }
    branch_list(o, "enclosedBy", &trace.enclosed_by);
    branch_list(o, "decidedBy", &trace.decided_by);

    if trace.named_cause.is_some() || !trace.caused_by.is_empty() || !trace.also_failed.is_empty() {
        o.text("explanation", &trace.explanation());
        inner_list(o, "causedBy", &trace.caused_by);
    }
    if !trace.also_failed.is_empty() {
        inner_list(o, "alsoFailed", &trace.also_failed);
    }
}

fn inner_list(o: &mut Object<'_>, key: &str, failures: &[(String, StackTrace)]) {
    o.list(key, |list| {
        for (call, inner) in failures {
            Object::write(list.next(), |o| {
                o.text("call", call);
                trace_fields(o, inner);
            });
        }
    });
}

fn branch_list(o: &mut Object<'_>, key: &str, branches: &[Branch]) {
    if branches.is_empty() {
        return;
    }
    o.list(key, |list| {
        for branch in branches {
            Object::write(list.next(), |o| {
                if let Some(place) = &branch.place {
                    o.text("place", place);
                }
                check_fields(o, &branch.to_string(), &branch.check);
            });
        }
    });
}

fn check_fields(o: &mut Object<'_>, text: &str, check: &Check) {
    o.text("text", text.trim_start_matches('\n'));
    text_or_null(o, "statement", check.statement.as_deref());
    o.bool("truncated", check.is_truncated);
    o.list("values", |list| {
        for value in &check.values {
            Object::write(list.next(), |o| value_fields(o, value));
        }
    });
}

fn value_fields(o: &mut Object<'_>, value: &CheckedValue) {
    o.text("name", &value.name);
    o.text("value", &value.text);
    if let Some(readable) = &value.readable {
        o.text("readable", readable);
    }
    o.data("word", B256::from(value.word));
    o.text("note", &value.note);
    o.bool("input", value.is_input);
    o.text(
        "origin",
        match value.origin {
            Origin::Argument => "argument",
            Origin::Message => "message",
            Origin::Block => "block",
            Origin::Account => "account",
            Origin::Call | Origin::FailedCall(_) => "call",
            Origin::Storage { .. } => "storage",
            Origin::Transient => "transient",
            Origin::Computed => "computed",
        },
    );
    let Origin::Storage {
        address,
        slot,
        writer,
    } = &value.origin
    else {
        return;
    };
    o.data("address", address);
    o.data("slot", B256::from(*slot));
    if let Some((kind, block, hash)) = writer.as_ref().map(Writer::parts) {
        o.object("writer", |o| {
            o.text("kind", kind);
            if let Some(block) = block {
                o.quantity("blockNumber", block);
            }
            if let Some(hash) = hash {
                o.data("transactionHash", hash);
            }
        });
    }
}

/// Returns the result of `cluster_sourceLines`.
pub(crate) fn locations(locations: &[Option<Location>]) -> Json {
    Json::build(|out| {
        List::write(out, |list| {
            for location in locations {
                match location {
                    Some(location) => Object::write(list.next(), |o| location_fields(o, location)),
                    None => list.next().extend_from_slice(b"null"),
                }
            }
        });
    })
}

fn frame_fields(o: &mut Object<'_>, frame: &StackFrame) {
    for (key, name) in [("contract", &frame.contract), ("function", &frame.function)] {
        if let Some(name) = name {
            o.text(key, name);
        }
    }
    if let Some(location) = &frame.location {
        location_fields(o, location);
    }
    if let Some(address) = frame.address {
        o.data("address", address);
    }
    if frame.is_mocked {
        o.bool("mocked", true);
    }
}

fn location_fields(o: &mut Object<'_>, location: &Location) {
    o.text("file", &location.path);
    o.number("line", location.line);
    o.object("excerpt", |o| {
        o.number("firstLine", location.excerpt_start);
        o.list("lines", |list| {
            for line in &location.excerpt {
                write_text(list.next(), line);
            }
        });
    });
}

fn text_or_null(o: &mut Object<'_>, name: &str, text: Option<&str>) {
    match text {
        Some(text) => o.text(name, text),
        None => o.null(name),
    }
}
