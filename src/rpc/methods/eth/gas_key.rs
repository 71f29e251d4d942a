//! Explains a lack of gas that comes from the key `gasLimit`. Most nodes ignore that key, so some
//! clients send too low a value in it.

use super::deposits::Sent;
use crate::{
    context::call::Call,
    debugger::failures::failure_of,
    methods::table::{FromParam, Parameter},
    protocol::{
        error::{Cause, RpcError},
        params::{Fields, Params},
    },
};
use alloy::primitives::B256;
use praline_chain::{Rejection, evm::call::HaltKind};

const ADVICE: &str = "the request's key `gasLimit` has set the gas. Raise it or leave it out, or \
    start with `--like anvil`, which ignores that key";

/// A transaction, with the key from which it has its gas.
pub(super) struct SentWithGasKey {
    pub(super) sent: Sent,
    pub(super) has_gas_limit_key: bool,
}

impl FromParam for SentWithGasKey {
    const PARAMETER: Parameter = <Sent as FromParam>::PARAMETER;

    fn from_param(params: &Params<'_>, index: usize) -> Result<Self, RpcError> {
        // The search spares other requests a second pass of the parser.
        let input = params
            .input(index)
            .filter(|json| json.text.contains("gasLimit"));
        let has_gas_limit_key =
            input
                .and_then(|json| Fields::parse(json).ok())
                .is_some_and(|fields| {
                    fields.raw(&["gas"]).is_none()
                        && fields.raw(fields.budget.conventions.gas_keys).is_some()
                });
        Ok(Self {
            sent: Sent::from_param(params, index)?,
            has_gas_limit_key,
        })
    }
}

/// Names the key in a refusal, or in the log if the transaction is mined and runs out of gas.
pub(super) async fn explain(call: &Call, sent: Result<B256, RpcError>) -> Result<B256, RpcError> {
    let hash = sent.map_err(|error| match error.cause() {
        Some(Cause::Rejected(
            Rejection::IntrinsicGasTooLow { .. } | Rejection::FloorDataGas { .. },
        )) => error.noting(ADVICE),
        _ => error,
    })?;
    if let Ok(Some(failure)) = failure_of(call, hash).await
        && failure.halt.as_deref().and_then(HaltKind::of) == Some(HaltKind::OutOfGas)
    {
        tracing::warn!("transaction {hash} ran out of gas; {ADVICE}");
    }
    Ok(hash)
}
