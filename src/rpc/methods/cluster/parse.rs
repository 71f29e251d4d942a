//! `cluster_parseValue`: reads a value of the ABI from text, with the parser that cast uses.

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{error::RpcError, format::Json},
};
use alloy::dyn_abi::{DynSolType, DynSolValue};

pub(super) const METHODS: &[Method] = methods![
    read own "cluster_parseValue" => parse_value;
];

/// Returns the value as `cluster_decode` writes it.
async fn parse_value(_: Call, name: String, text: String) -> RpcResult {
    let unsupported = || {
        let problem =
            "the type must be an integer, `address`, `bool`, `bytes`, `bytesN` or `function`";
        RpcError::invalid_argument(0, problem)
    };
    // The name of a list could ask for any depth or length.
    if !name.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return Err(unsupported());
    }
    let kind = DynSolType::parse(&name).map_err(|_| unsupported())?;
    let value = kind.coerce_str(&text).map_err(|_| {
        RpcError::invalid_argument(1, format!("`{text:.80}` is not a value of type {name}"))
    })?;
    Ok(match value {
        DynSolValue::Bool(value) => Json::bool(value),
        DynSolValue::Int(value, _) => Json::text(&value.to_string()),
        DynSolValue::Uint(value, _) => Json::text(&value.to_string()),
        DynSolValue::Address(address) => Json::data(address),
        DynSolValue::Function(function) => Json::data(function),
        DynSolValue::FixedBytes(word, size) => Json::data(&word[..size]),
        DynSolValue::Bytes(bytes) => Json::data(bytes),
        _ => return Err(unsupported()),
    })
}
