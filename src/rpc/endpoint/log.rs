//! Reports calls to the program's log, without their secrets.

use crate::{
    context::{Context, access::Access, report::request_log::RequestLog},
    debugger::{
        explanations::{FailureDetail, print_when_finished},
        narration::Narrator,
    },
    methods::table::{Method, Secrets},
    protocol::{error::Explanation, response::ResponsePayload},
};
use alloy::eips::BlockNumberOrTag;
use praline_chain::{secrets::hide, tokens::PREFIX};
use serde_json::Value;
use std::borrow::Cow;

/// Replaces possible secrets in the log.
const HIDDEN: &str = "[…]";

/// The length to which an unknown method's name is shortened, in characters.
const MAX_SHOWN_NAME: usize = 80;

/// What the log says about a call that has ended.
pub(super) struct Completed<'a> {
    name: &'static str,
    has_secrets: bool,
    params: Cow<'a, str>,
    /// The result or the error as JSON, if the log wants it.
    body: Option<String>,
    failure: Option<String>,
}

impl<'a> Completed<'a> {
    /// Returns `None` if the log says nothing about the call.
    pub(super) fn new(
        context: &Context,
        method: &Method,
        (name, params): (&'static str, Option<&'a str>),
        payload: &ResponsePayload,
        failure: Option<String>,
    ) -> Option<Self> {
        let wants_bodies = context.request_log().wants_bodies();
        if !wants_bodies && failure.is_none() {
            return None;
        }

        let params = params.unwrap_or("[]");
        let has_secrets = match method.secrets {
            Secrets::None => false,
            Secrets::Url => may_have_url(params),
            Secrets::Any => true,
        };
        // A URL in the parameters may contain a token or a provider's key, and so may a result.
        let params = match params {
            _ if has_secrets => HIDDEN.into(),
            params if params.contains(PREFIX) || params.contains("://") => hide(params).into(),
            params => params.into(),
        };
        Some(Self {
            name,
            has_secrets,
            params,
            body: wants_bodies.then(|| match method.access {
                Access::Secret => HIDDEN.to_owned(),
                _ => hide(&payload.json()),
            }),
            failure,
        })
    }

    /// Logs the call. If it has an explanation, its lines keep their place until that is finished.
    pub(super) async fn log(self, context: &Context, explanation: Option<Explanation>) {
        let Some((narrator, explanation)) = context.printer.narrator.as_ref().zip(explanation)
        else {
            return self.write(context.request_log(), None);
        };

        let owned = Completed {
            params: self.params.into_owned().into(),
            ..self
        };
        let print = move |narrator: &dyn Narrator, detail: Option<FailureDetail<'_>>| {
            owned.write(narrator, detail.map(|detail| (narrator, detail)));
        };
        print_when_finished(context, narrator, explanation, print).await;
    }

    fn write(&self, log: &dyn RequestLog, explained: Option<(&dyn Narrator, FailureDetail<'_>)>) {
        let Self { name, params, .. } = self;
        // An error message may quote a secret, unless it is that of a failed execution.
        let is_hidden = self.has_secrets && self.failure.is_some() && explained.is_none();
        if let Some(body) = &self.body {
            log.answered(name, params, if is_hidden { HIDDEN } else { body });
        }

        match (&self.failure, explained) {
            (None, _) => {}
            (Some(_), None) if is_hidden => {
                log.failed(name, params, "hidden, because it may contain a secret");
            }
            (Some(message), None) => log.failed(name, params, &hide(message)),
            (Some(message), Some((narrator, detail))) => {
                narrator.explained(name, params, &hide(message), detail);
            }
        }
    }
}

/// Returns whether parameters have any text but that of a block. A URL may be mistyped or
/// misplaced.
fn may_have_url(params: &str) -> bool {
    /// The length above which parameters are not searched.
    const BYTES_MAX: usize = 1024;

    fn has_text(value: &Value) -> bool {
        match value {
            Value::String(text) => {
                text.parse::<BlockNumberOrTag>().is_err() && text.parse::<i64>().is_err()
            }
            Value::Array(list) => list.iter().any(has_text),
            Value::Object(fields) => fields.values().any(has_text),
            Value::Null | Value::Bool(_) | Value::Number(_) => false,
        }
    }
    params.len() > BYTES_MAX || serde_json::from_str(params).map_or(true, |value| has_text(&value))
}

/// Makes a client's text safe for terminals and messages.
pub(super) fn printable(name: &str) -> String {
    let shown = name.chars().take(MAX_SHOWN_NAME);
    let shown = shown.map(|c| if c.is_control() { '?' } else { c });
    hide(&shown.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_clients_do_not_reach_a_terminal_raw() {
        assert_eq!(printable("eth_\u{1b}[2J\nx"), "eth_?[2J?x");
        assert_eq!(printable(&"x".repeat(1000)).len(), MAX_SHOWN_NAME);
    }

    #[test]
    fn only_text_that_names_no_block_may_be_a_url() {
        for (params, expected) in [
            ("[]", false),
            (
                r#"[{"forking":{"blockNumber":7},"keepChanges":true}]"#,
                false,
            ),
            (r#"[{"forking":{"blockNumber":"0x7"}}]"#, false),
            (r#"[{"forking":{"blockNumber":"safe"}}]"#, false),
            (
                r#"[{"forking":{"jsonRpcUrl":"https://a.example/k"}}]"#,
                true,
            ),
            (r#"[{"forking":{"url":"a.example/k"}}]"#, true),
            (r#"["a.example/k"]"#, true),
        ] {
            assert_eq!(may_have_url(params), expected, "{params}");
        }
    }
}
