//! Finds the user's code, overrides and signatures in a request, which no provider may see. A
//! parameter is recognized by its type.

use crate::{
    methods::{
        eth::transactions::Signed,
        table::{Method, Parameter},
    },
    protocol::{
        error::RpcError,
        params::{
            BundleCall, Bundles, CallAndTypes, CallRequest, Fields, Params, Simulation,
            TraceCallConfig, TraceConfig,
        },
    },
};
use alloy::{
    primitives::Address,
    rpc::types::{BlockOverrides, TransactionRequest, state::StateOverride},
};
use praline_chain::{evm::trace::TracerOptions, spec::DETERMINISTIC_DEPLOYER};

/// Names what a value has that must stay on this machine.
type Private = Option<&'static str>;

const CODE: Private = Some("code");
const OVERRIDES: Private = Some("overrides");
const SIGNED: Private = Some("signed transactions");

/// Refuses a request that only the provider could answer, if it has something private.
pub(super) fn check(method: &Method, params: &Params<'_>) -> Result<(), RpcError> {
    // A provider may know further parameters for overrides.
    params.at_most(method.parameters.len())?;
    for (index, parameter) in method.parameters.iter().enumerate() {
        if let Some(private) = in_parameter(parameter, params, index)? {
            return Err(refusal(private));
        }
    }
    Ok(())
}

/// Returns the error for a request that would show something private to the provider.
pub(super) fn refusal(private: &str) -> RpcError {
    RpcError::server(format!(
        "only the provider has the state for this request, and a fork never sends it {private}; \
         fork at an earlier block with `--fork-block-number`"
    ))
}

fn in_parameter(
    parameter: &Parameter,
    params: &Params<'_>,
    index: usize,
) -> Result<Private, RpcError> {
    let Some(json) = params.input(index) else {
        return Ok(None);
    };
    Ok(
        if parameter.is::<Signed>() || parameter.is::<BundleCall>() {
            SIGNED
        } else if parameter.is::<StateOverride>() || parameter.is::<BlockOverrides>() {
            // Some libraries always send these objects.
            let is_empty = Fields::parse(json)
                .is_ok_and(|fields| fields.iter().all(|(_, value)| value.text == "null"));
            if is_empty { None } else { OVERRIDES }
        } else if parameter.is::<CallRequest>() {
            in_call(&params.required::<CallRequest>(index)?.0)
        } else if parameter.is::<Vec<CallAndTypes>>() {
            let calls: Vec<CallAndTypes> = params.required(index)?;
            calls.iter().find_map(|call| in_call(&call.0.0))
        } else if parameter.is::<Bundles>() {
            let Bundles(bundles) = params.required(index)?;
            bundles.iter().find_map(|bundle| {
                in_overrides(None, bundle.block.as_ref()).or_else(|| in_calls(&bundle.calls))
            })
        } else if parameter.is::<Simulation>() {
            let Simulation { request, .. } = params.required(index)?;
            request.blocks.iter().find_map(|block| {
                in_overrides(Some(&block.state), Some(&block.block))
                    .or_else(|| in_calls(&block.calls))
            })
        } else if parameter.is::<TraceCallConfig>() {
            let config: TraceCallConfig = params.required(index)?;
            in_overrides(config.state.as_ref(), config.block.as_ref())
                .or_else(|| in_tracer(&config.trace.tracer))
        } else if parameter.is::<TraceConfig>() {
            in_tracer(&params.required::<TraceConfig>(index)?.tracer)
        } else {
            None
        },
    )
}

fn in_calls(calls: &[TransactionRequest]) -> Private {
    calls.iter().find_map(in_call)
}

fn in_call(call: &TransactionRequest) -> Private {
    let recipient: Option<Address> = call.to.and_then(|kind| kind.to().copied());
    let has_input = call.input.input().is_some_and(|input| !input.is_empty());
    let authorizations = call.authorization_list.as_deref().unwrap_or_default();
    if has_input && recipient.is_none_or(|recipient| recipient == DETERMINISTIC_DEPLOYER) {
        CODE
    } else if authorizations.is_empty() {
        None
    } else {
        Some("signed authorizations")
    }
}

fn in_overrides<B: Default + PartialEq>(
    state: Option<&StateOverride>,
    block: Option<&B>,
) -> Private {
    let has_state = state.is_some_and(|state| !state.is_empty());
    if has_state || block.is_some_and(|block| *block != B::default()) {
        OVERRIDES
    } else {
        None
    }
}

fn in_tracer(tracer: &TracerOptions) -> Private {
    match tracer {
        // A single word is the name of a tracer that only the provider has.
        TracerOptions::JavaScript { code, .. } if !code.chars().all(char::is_alphanumeric) => {
            Some("a tracer's code")
        }
        TracerOptions::Mux(tracers) => tracers.iter().find_map(|(_, tracer)| in_tracer(tracer)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::methods::{self, table::Reach};
    use std::collections::BTreeSet;

    fn checked(name: &str, params: &str) -> Result<(), RpcError> {
        let method = methods::all().find(|method| method.names.contains(&name));
        let params = params.replace("TO", &format!(r#""to":"{}""#, Address::ZERO));
        let budget = crate::testing::input("").budget;
        check(
            method.unwrap(),
            &Params::parse(Some(&params), budget).unwrap(),
        )
    }

    /// A parameter of a new type must be added to `in_parameter`, or to this list.
    #[test]
    fn each_type_of_a_forwarded_parameter_is_searched_or_harmless() {
        let is_forwarded = |method: &&Method| {
            matches!(
                method.reach,
                Some(Reach::State | Reach::Body | Reach::Mined)
            )
        };
        let parameters = methods::all()
            .filter(is_forwarded)
            .flat_map(|method| method.parameters);
        let names = parameters.map(|parameter| {
            let name = (parameter.type_name)().split_inclusive(['<', '>', ',']);
            name.filter_map(|part| part.rsplit("::").next())
                .collect::<String>()
        });
        let names = Vec::from_iter(names.collect::<BTreeSet<_>>());
        assert_eq!(
            names.join(" "),
            "Address BlockId BlockNumberOrTag BlockOverrides BundleCall Bundles Bytes CallRequest \
             FixedBytes<32> HashMap<Address,AccountOverride,FbBuildHasher<20>> Number<u64> Signed \
             Simulation Slot SlotsByAccount StateContext TraceCallConfig TraceConfig TraceKinds \
             Vec<CallAndTypes> Vec<ProofKey> Vec<u64> bool u64"
        );
    }

    #[test]
    fn code_overrides_and_signatures_are_found_wherever_they_are() {
        let account = format!(r#"{{"{}":{{"code":"0x00"}}}}"#, Address::ZERO);
        let deployment = format!(r#"{{"to":"{DETERMINISTIC_DEPLOYER}","data":"0x00"}}"#);
        let authorization = r#"{"chainId":"0x1","nonce":"0x0","yParity":"0x0","r":"0x1","s":"0x1",
            "address":"0x0000000000000000000000000000000000000001"}"#;
        #[rustfmt::skip]
        let cases = [
            ("eth_call", r#"[{"data":"0x00"},"0x1"]"#, "code"),
            ("eth_call", r#"[{"to":"","input":"0x00"},"0x1"]"#, "code"),
            ("eth_call", &format!(r#"[{deployment},"0x1"]"#), "code"),
            ("eth_call", &format!(r#"[{{TO,"authorizationList":[{authorization}]}},"0x1"]"#), "signed"),
            ("eth_call", &format!(r#"[{{TO}},"0x1",{account}]"#), "overrides"),
            ("eth_estimateGas", r#"[{TO},"0x1",null,{"time":"0x1"}]"#, "overrides"),
            ("eth_createAccessList", r#"[{"data":"0x00"},"0x1"]"#, "code"),
            ("eth_callBundle", r#"[{"txs":["0x00"],"blockNumber":"0x2"}]"#, "signed"),
            ("eth_callMany", r#"[[{"transactions":[{TO},{"data":"0x00"}]}]]"#, "code"),
            ("eth_callMany", r#"[{"transactions":[],"blockOverride":{"number":"0x1"}}]"#, "overrides"),
            ("eth_callMany", &format!("[[],{{}},{account}]"), "overrides"),
            ("eth_simulateV1", r#"[{"blockStateCalls":[{},{"calls":[{"data":"0x00"}]}]}]"#, "code"),
            ("eth_simulateV1", &format!(r#"[{{"blockStateCalls":[{{"stateOverrides":{account}}}]}}]"#), "overrides"),
            ("eth_simulateV1", r#"[{"blockStateCalls":[{"blockOverrides":{"time":"0x1"}}]}]"#, "overrides"),
            ("debug_traceCall", &format!(r#"[{{TO}},"0x1",{{"stateOverrides":{account}}}]"#), "overrides"),
            ("debug_traceCall", r#"[{TO},"0x1",{"tracer":"{result(){}}"}]"#, "code"),
            ("debug_traceBlockByNumber", r#"["0x1",{"tracer":"muxTracer","tracerConfig":{"{}":null}}]"#, "code"),
            ("trace_call", &format!(r#"[{{TO}},[],"0x1",{account}]"#), "overrides"),
            ("trace_callMany", r#"[[[{"data":"0x00"},[]]],"0x1"]"#, "code"),
            ("trace_rawTransaction", r#"["0x00",[],"0x1"]"#, "signed"),
        ];
        for (name, params, private) in cases {
            let error = checked(name, params).unwrap_err();
            let message = error.message();
            let is_explained = message.contains(private) && message.contains("--fork-block-number");
            assert!(is_explained, "{name} {params}: {message}");
        }
        let further = format!(r#"[[],"0x1",{account}]"#);
        assert!(checked("trace_callMany", &further).is_err());
    }

    #[test]
    fn plain_calls_and_named_tracers_pass() {
        for (name, params) in [
            ("eth_call", r#"[{TO,"data":"0x01"},"0x1",{},{"time":null}]"#),
            (
                "eth_simulateV1",
                r#"[{"blockStateCalls":[{"calls":[{TO}],"stateOverrides":{}}]}]"#,
            ),
            ("debug_traceCall", r#"[{TO},"0x1",{"tracer":"callTracer"}]"#),
            (
                "debug_traceBlockByNumber",
                r#"["0x1",{"tracer":"bigramTracer"}]"#,
            ),
        ] {
            assert!(checked(name, params).is_ok(), "{name} {params}");
        }
    }
}
