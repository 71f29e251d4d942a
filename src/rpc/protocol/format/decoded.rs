//! Writes what the decoder found. Fields that are not known are left out.

use super::{Json, List, Object, write_data, write_text};
use praline_solidity::{
    Argument, Cause, Compiled, Creation, Decoded, Identity, Unit, Value, call_tree::Param,
};

/// Appends what runs at an address.
pub(crate) fn contract(out: &mut Vec<u8>, identity: &Identity, unit: &Unit) {
    Object::write(out, |o| {
        text_if(o, "name", identity.name.as_deref());
        o.data("codeHash", identity.code_hash);
        if let Some((kind, implementation)) = identity.proxy {
            o.object("proxy", |o| {
                o.text("kind", kind.name());
                text_if(o, "name", identity.own_name.as_deref());
                o.data("implementation", implementation);
            });
        }
        text_if(o, "symbol", unit.symbol.as_deref());
        if let Some(decimals) = unit.decimals {
            o.number("decimals", decimals);
        }
    });
}

/// Returns the result of `cluster_artifactAt`.
pub(crate) fn artifact(contract: &Compiled, with_sources: bool) -> Json {
    Json::object(|o| {
        o.text("name", &contract.name);
        if contract.is_of_vyper() {
            o.bool("vyper", true);
        }
        let (abi, layout) = (contract.abi_json(), contract.storage_layout().to_string());
        o.key("abi").extend_from_slice(abi.get().as_bytes());
        o.key("storageLayout").extend_from_slice(layout.as_bytes());
        if !with_sources {
            return;
        }
        // A layout has only texts as keys, and writing to a Vec cannot fail.
        let _ = serde_json::to_writer(o.key("layout"), contract.layout());
        let _ = serde_json::to_writer(o.key("enums"), &contract.enums());
        let mut sources: Vec<_> = contract.source_texts().collect();
        sources.sort_by_key(|(path, _)| Some(*path) != contract.source.as_deref());
        // Files without code still declare base contracts and types, on which the storage layout depends.
        let bundle = contract.bundle().unwrap_or_default();
        let mut imports: Vec<_> = bundle.sources().collect();
        imports.retain(|(_, text)| sources.iter().all(|(_, other)| other != text));
        for (key, files) in [("sources", sources), ("imports", imports)] {
            o.list(key, |list| {
                for (path, text) in files {
                    Object::write(list.next(), |o| {
                        o.text("path", path);
                        o.text("text", text);
                    });
                }
            });
        }
    })
}

/// Adds the fields of a function or an event.
pub(crate) fn item_fields(o: &mut Object<'_>, item: &Decoded) {
    o.text("name", &item.name);
    for (key, values) in [("arguments", &item.arguments), ("results", &item.results)] {
        if let Some(values) = values {
            arguments(o, key, values);
        }
    }
}

/// Adds the fields of a creation.
pub(crate) fn creation_fields(o: &mut Object<'_>, creation: &Creation) {
    text_if(o, "name", creation.name.as_deref());
    if let Some(address) = creation.address {
        o.data("address", address);
    }
    if let Some(values) = &creation.arguments {
        arguments(o, "arguments", values);
    }
}

/// Adds the fields of revert data.
pub(crate) fn cause_fields(o: &mut Object<'_>, cause: &Cause) {
    o.text("kind", cause.kind());
    match cause {
        Cause::CustomError {
            name,
            arguments: values,
        } => {
            o.text("name", name);
            arguments(o, "arguments", values);
        }
        Cause::Reason(reason) => o.text("reason", reason),
        _ => o.text("message", &cause.to_string()),
    }
}

/// Adds parameters as an ABI has them, each with its `value`.
fn arguments(o: &mut Object<'_>, key: &str, arguments: &[Argument]) {
    o.list(key, |list| {
        for argument in arguments {
            Object::write(list.next(), |o| {
                let param = &argument.param;
                o.text("name", &param.name);
                type_fields(o, param);
                value(o.key("value"), &argument.value);
            });
        }
    });
}

/// Adds the type of a parameter as an ABI has it.
pub(crate) fn type_fields(o: &mut Object<'_>, param: &Param) {
    o.text("type", &param.ty);
    if !param.components.is_empty() {
        // Parameters can always be serialized, and writing to a Vec cannot fail.
        let _ = serde_json::to_writer(o.key("components"), &param.components);
    }
    if let Some(declared) = param
        .internal_type
        .as_ref()
        .filter(|declared| declared.is_enum())
    {
        o.text("internalType", &declared.to_string());
    }
}

pub(crate) fn value(out: &mut Vec<u8>, decoded: &Value) {
    match decoded {
        Value::Bool(true) => out.extend_from_slice(b"true"),
        Value::Bool(false) => out.extend_from_slice(b"false"),
        Value::Number(text) | Value::Text(text) => write_text(out, text),
        Value::Address(address) => write_data(out, address.as_slice()),
        Value::Bytes(bytes) => write_data(out, bytes),
        Value::List(items) => List::write(out, |list| {
            for item in items {
                value(list.next(), item);
            }
        }),
    }
}

fn text_if(o: &mut Object<'_>, key: &str, text: Option<&str>) {
    if let Some(text) = text {
        o.text(key, text);
    }
}
