//! Serves the route of Blockscout's API from which tools load ABIs.

use super::found::{Place, describe};
use crate::context::call::Call;
use hyper::StatusCode;
use serde_json::{Value, json};

/// Responds to `/api/v2/smart-contracts/ADDRESS`.
pub(super) async fn contract(call: &Call, path: &str) -> (StatusCode, Value) {
    let failure = |status, message: &str| (status, json!({"message": message}));
    let Ok(address) = path.trim_end_matches('/').parse() else {
        return failure(StatusCode::UNPROCESSABLE_ENTITY, "Invalid parameter(s)");
    };
    match describe(call, address, details).await {
        Ok(Some(details)) => (StatusCode::OK, details),
        Ok(None) => failure(StatusCode::NOT_FOUND, "Not found"),
        Err(error) => failure(StatusCode::SERVICE_UNAVAILABLE, error.message()),
    }
}

fn details(place: &Place) -> Option<Value> {
    let found = place.found.as_ref()?;
    let (own, others): (Vec<_>, _) = found
        .bundle
        .sources()
        .partition(|(path, _)| *path == found.path());
    let others: Vec<_> = others
        .iter()
        .map(|(path, text)| json!({"file_path": path, "source_code": text}))
        .collect();
    let implementations = (place.proxy.iter())
        .map(|proxy| json!({"address_hash": proxy.implementation.to_string(), "name": proxy.name}));
    let settings = found.settings();
    Some(json!({
        "name": found.bundle.record.name, "abi": found.bundle.record.abi,
        "is_verified": !own.is_empty(), "is_fully_verified": found.is_exact(),
        "language": found.language().to_ascii_lowercase(), "compiler_version": found.compiler(),
        "evm_version": settings["evmVersion"], "optimization_runs": settings["optimizer"]["runs"], "compiler_settings": settings,
        "file_path": found.path(), "source_code": own.first().map(|(_, text)| text), "additional_sources": others,
        "deployed_bytecode": found.code, "constructor_args": place.arguments(),
        "proxy_type": place.proxy.as_ref().map(|proxy| proxy.kind.name()), "implementations": implementations.collect::<Vec<_>>(),
    }))
}
