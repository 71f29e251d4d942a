//! Serves version 2 of Sourcify's API, and the check of version 1 that Hardhat 2 makes.

use super::{
    Fields, PUBLISH,
    found::{Found, Place, describe},
};
use crate::{context::call::Call, protocol::error::RpcError};
use alloy::primitives::Address;
use hyper::StatusCode;
use praline_solidity::ProxyKind;
use serde_json::{Value, json};

type Reply = (StatusCode, Value);

/// Returns an error in Sourcify's form. Clients require an id.
pub(super) fn failure(status: StatusCode, code: &str, message: &str) -> Reply {
    let id = "00000000-0000-0000-0000-000000000000";
    let body = json!({"customCode": code, "message": message, "errorId": id});
    (status, body)
}

fn unavailable(error: &RpcError) -> Reply {
    let status = StatusCode::SERVICE_UNAVAILABLE;
    failure(status, "internal_error", error.message())
}

/// Reads `CHAIN/ADDRESS`.
async fn place(call: &Call, path: &str) -> Result<(u64, Address), Reply> {
    let refuse = |code, message: &str| failure(StatusCode::BAD_REQUEST, code, message);
    let parts = path.trim_end_matches('/').split_once('/');
    let place = parts.and_then(|(id, address)| Some((id.parse().ok()?, address.parse().ok()?)));
    let (id, address): (u64, Address) =
        place.ok_or_else(|| refuse("invalid_parameter", "the path must end with CHAIN/ADDRESS"))?;
    let chain = call.chain().await.map_err(|error| unavailable(&error))?;
    let own = chain.settings().chain_id;
    if id != own {
        let message = format!("this chain has the id {own}, not {id}");
        return Err(refuse("unsupported_chain", &message));
    }
    Ok((id, address))
}

/// Responds to `/v2/contract/CHAIN/ADDRESS`.
pub(super) async fn contract(call: &Call, path: &str, query: &Fields<'_>) -> Reply {
    let (id, address) = match place(call, path).await {
        Ok(place) => place,
        Err(reply) => return reply,
    };
    let mut body = json!({
        "match": null, "creationMatch": null, "runtimeMatch": null,
        "chainId": id.to_string(), "address": address.to_string(),
    });
    let has_texts = ["sources", "stdJsonInput"].map(|field| is_asked(field, query));
    let write = move |place: &Place| {
        (place.found.as_ref()).map(|found| (found.is_exact(), details(place, found, has_texts)))
    };
    let (is_exact, details) = match describe(call, address, write).await {
        Ok(Some(described)) => described,
        Ok(None) => return (StatusCode::NOT_FOUND, body),
        Err(error) => return unavailable(&error),
    };
    let kind = if is_exact { "exact_match" } else { "match" };
    body["match"] = kind.into();
    body["runtimeMatch"] = kind.into();
    // Nothing was submitted, so there is no time and no number.
    (body["verifiedAt"], body["matchId"]) = (Value::Null, Value::Null);
    match select(details, query) {
        Ok(Value::Object(selected)) => {
            for (name, value) in selected {
                body[name] = value;
            }
            (StatusCode::OK, body)
        }
        Ok(_) => (StatusCode::OK, body),
        Err(message) => failure(StatusCode::BAD_REQUEST, "invalid_parameter", &message),
    }
}

/// Returns whether the response has a field, or a part of it.
fn is_asked(field: &str, query: &Fields<'_>) -> bool {
    let is_named = |name: &str| name == "all" || name.split('.').next() == Some(field);
    match (query.get("fields"), query.get("omit")) {
        (Some(names), _) => names.split(',').any(is_named),
        (None, Some(names)) => names.split(',').all(|name| name != field),
        (None, None) => false,
    }
}

/// Returns the parts that `fields` names, or those that `omit` does not name.
fn select(mut details: Value, query: &Fields<'_>) -> Result<Value, String> {
    /// The fields of every response.
    const ALWAYS: [&str; 7] = [
        "match",
        "creationMatch",
        "runtimeMatch",
        "chainId",
        "address",
        "verifiedAt",
        "matchId",
    ];
    let (names, omits) = match (query.get("fields"), query.get("omit")) {
        (Some(_), Some(_)) => return Err("`fields` and `omit` exclude each other".to_owned()),
        (Some(names), None) if names == "all" => return Ok(details),
        (names, None) => (names.unwrap_or_default(), false),
        (None, Some(names)) => (names, true),
    };
    let mut selected = json!({});
    let names = names.split(',');
    for name in names.filter(|name| !name.is_empty() && !ALWAYS.contains(name)) {
        let (outer, inner) = match name.split_once('.') {
            Some((outer, inner)) => (outer, Some(inner)),
            None => (name, None),
        };
        let Some(part) = details.get(outer) else {
            return Err(format!("there is no field `{}`", outer.escape_debug()));
        };
        match (inner, omits) {
            (None, false) => selected[outer] = part.clone(),
            (Some(inner), false) if part.is_object() => {
                selected[outer][inner] = part[inner].clone();
            }
            (Some(_), false) => selected[outer] = Value::Null,
            (None, true) => drop(details.as_object_mut().map(|all| all.remove(outer))),
            (Some(inner), true) => {
                drop(details[outer].as_object_mut().map(|all| all.remove(inner)));
            }
        }
    }
    Ok(if omits { details } else { selected })
}

/// Returns all optional fields. The two with the texts of all sources are `null` unless they are asked for.
fn details(place: &Place, found: &Found, [has_sources, has_input]: [bool; 2]) -> Value {
    let record = &found.bundle.record;
    let (path, name) = (found.path(), record.name.as_str());
    let ids = record.sources.iter();
    let ids = ids.filter_map(|(path, file)| Some((path.clone(), json!({"id": file.id?}))));
    let ids = Value::Object(ids.collect());
    let object = |code: &str, map: Option<&str>| json!({"object": code.trim_start_matches("0x"), "sourceMap": map});
    let output = &found.metadata["output"];
    let compiled = json!({
        "abi": record.abi, "metadata": record.metadata, "storageLayout": record.storage_layout,
        "userdoc": output["userdoc"], "devdoc": output["devdoc"],
        "evm": {
            "bytecode": object(&record.bytecode, record.source_map.as_deref()),
            "deployedBytecode": object(&record.deployed_bytecode, record.deployed_source_map.as_deref()),
        },
    });
    let creation = place.creation.as_deref();
    json!({
        "abi": record.abi,
        "metadata": found.metadata,
        "sources": has_sources.then(|| found.sources()),
        "sourceIds": ids,
        "storageLayout": record.storage_layout,
        "transientStorageLayout": null,
        "userdoc": output["userdoc"],
        "devdoc": output["devdoc"],
        "compilation": {
            "language": found.language(), "compiler": if found.is_of_vyper { "vyper" } else { "solc" },
            "compilerVersion": found.compiler(),
            "compilerSettings": found.settings(), "name": name, "fullyQualifiedName": format!("{path}:{name}"),
        },
        "creationBytecode": {
            "onchainBytecode": creation.map(|creation| &creation.code), "recompiledBytecode": record.bytecode,
            "sourceMap": record.source_map,
        },
        "runtimeBytecode": {
            "onchainBytecode": found.code, "recompiledBytecode": record.deployed_bytecode,
            "sourceMap": record.deployed_source_map,
        },
        "stdJsonInput": has_input.then(|| found.input()),
        "stdJsonOutput": {"sources": ids, "contracts": {path: {name: compiled}}},
        "deployment": {
            "transactionHash": creation.map(|creation| creation.transaction),
            "blockNumber": creation.map(|creation| creation.block.to_string()),
            "transactionIndex": creation.map(|creation| creation.index.to_string()),
            "deployer": creation.map(|creation| creation.sender.to_string()),
        },
        "proxyResolution": proxy_resolution(place),
        "signatures": null,
    })
}

fn proxy_resolution(place: &Place) -> Value {
    let kind = place.proxy.as_ref().map(|proxy| match proxy.kind {
        ProxyKind::Slot | ProxyKind::Beacon => "EIP1967Proxy",
        _ => "FixedProxy",
    });
    let implementations = (place.proxy.iter())
        .map(|proxy| json!({"address": proxy.implementation.to_string(), "name": proxy.name}));
    json!({"isProxy": kind.is_some(), "proxyType": kind, "implementations": implementations.collect::<Vec<_>>()})
}

/// Responds to `/check-all-by-addresses` for one address and chain.
pub(super) async fn check(call: &Call, query: &Fields<'_>) -> Reply {
    let [id, address] = ["chainIds", "addresses"].map(|name| query.get(name).unwrap_or_default());
    let (id, address) = match place(call, &format!("{id}/{address}")).await {
        Ok(place) => place,
        Err(reply) => return reply,
    };
    let mut entry = json!({"address": address.to_string()});
    match describe(call, address, |place| {
        place.found.as_ref().map(Found::is_exact)
    })
    .await
    {
        Ok(Some(is_exact)) => {
            entry["chainIds"] = json!([{"chainId": id.to_string(), "status": if is_exact { "perfect" } else { "partial" }}]);
        }
        Ok(None) => entry["status"] = "false".into(),
        Err(error) => return unavailable(&error),
    }
    (StatusCode::OK, json!([entry]))
}

/// Responds to `/v2/verify/CHAIN/ADDRESS`. No job is ever started.
pub(super) async fn verify(call: &Call, path: &str) -> Reply {
    let path = path.strip_prefix("metadata/").unwrap_or(path);
    if !path.contains('/') {
        return failure(StatusCode::NOT_FOUND, "job_not_found", PUBLISH);
    }
    let address = match place(call, path).await {
        Ok((_, address)) => address,
        Err(reply) => return reply,
    };
    match describe(call, address, |place| place.found.is_some()).await {
        Ok(true) => {
            let message = format!("Contract {address} is already verified");
            failure(StatusCode::CONFLICT, "already_verified", &message)
        }
        Ok(false) => failure(StatusCode::BAD_REQUEST, "no_match", PUBLISH),
        Err(error) => unavailable(&error),
    }
}
