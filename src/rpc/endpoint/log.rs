//! Reports calls to the program's log, without their secrets.

use crate::{context::Context, methods::table::Method, protocol::response::ResponsePayload};
use praline_chain::{secrets::hide, tokens::PREFIX};

/// Replaces possible secrets in the log.
const HIDDEN: &str = "[…]";

/// The length to which an unknown method's name is shortened, in characters.
const MAX_SHOWN_NAME: usize = 80;

/// Logs the payload of a call. An error message may contain part of a secret.
pub(super) fn completed(
    context: &Context,
    method: &Method,
    (name, params): (&str, Option<&str>),
    payload: &ResponsePayload,
    (failure, explanation): (Option<&str>, Option<&str>),
) {
    let log = context.request_log();
    // Only a failed execution has an explanation, and its message quotes no parameter.
    let is_hidden = method.has_secrets && failure.is_some() && explanation.is_none();
    let params = if method.has_secrets {
        HIDDEN
    } else {
        params.unwrap_or("[]")
    };
    // A URL in the parameters may contain a token, or a provider's key.
    let is_shown = log.wants_bodies() || failure.is_some();
    let hidden =
        (is_shown && (params.contains(PREFIX) || params.contains("://"))).then(|| hide(params));
    let params = hidden.as_deref().unwrap_or(params);
    if log.wants_bodies() {
        let json = if is_hidden {
            HIDDEN.into()
        } else {
            payload.json()
        };
        // A result may be a new token, or a URL with one.
        log.answered(name, params, &hide(&json));
    }
    match failure {
        Some(_) if is_hidden => {
            log.failed(name, params, "hidden, because it may contain a secret");
        }
        Some(message) => match context.printer.narrator.as_ref().zip(explanation) {
            Some((narrator, text)) => narrator.explained(name, params, &hide(message), text),
            None => log.failed(name, params, &hide(message)),
        },
        None => {}
    }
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
}
