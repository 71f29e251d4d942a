//! Answers as an imitated node does. Each such node has one directory here.
//!
//! An adapter only translates. It changes a call's parameters, its result or its typed error, and
//! names the [rules](praline_chain::command::Rule) that the leader applies to the call's write.
//!
//! *Invariants.* No other layer asks which node is imitated, and no adapter reads the text of an
//! error (`tests/layers.rs`). A method's permission is checked before its adapter runs, so an
//! adapter must not do what needs a higher one.

mod anvil;
mod exchange;
mod failures;
mod ganache;
mod ganache6;
mod hardhat;
pub(crate) mod persona;
#[cfg(test)]
mod tests;

use crate::{
    context::{
        call::{Call, RpcResult},
        host::Host,
        node::Node,
        settings::RpcSettings,
    },
    methods::{forked, table::Method},
    protocol::{
        conventions::Conventions,
        error::{ErrorProfile, Failures, RpcError},
        format::Json,
        like::Like,
    },
};
use exchange::Exchange;
use futures::{FutureExt as _, future::BoxFuture};
use persona::{OWN, Persona};
use praline_chain::command::{Outcome, Rule, SendRule};
use std::sync::Arc;

/// A function that stands around a method.
type Translation = fn(Exchange<'_>) -> BoxFuture<'_, RpcResult>;

/// Defines a table whose rows have the names of methods, and their [`Translation`].
macro_rules! translations {
    ($($($name:literal)|+ => $function:expr;)*) => {
        &[$((&[$($name),+], |exchange| Box::pin($function(exchange)))),*]
    };
}
use translations;

fn persona_of(node: &Node) -> &'static Persona {
    node.settings.like.map_or(&OWN, Like::persona)
}

impl Node {
    /// Creates a node with the behaviour of `--like`, and the errors of `--errors`.
    pub(crate) fn new(settings: RpcSettings, host: Arc<dyn Host>) -> Self {
        let conventions = Conventions {
            locates_failures: settings.errors == ErrorProfile::Ganache,
            infers_causes: settings.errors == ErrorProfile::Hardhat,
            ..settings.like.map_or(&OWN, Like::persona).conventions
        };
        Self::with_conventions(settings, conventions, host)
    }
}

/// Returns the result of a method that always has the same one in the imitated node.
pub(crate) fn constant(node: &Node, method: &str) -> Option<Json> {
    persona_of(node)
        .row(|persona| persona.constants, method)
        .map(Json::raw)
}

/// Runs a method behind the adapter of the imitated node. Without one, nothing is boxed.
pub(crate) fn run<'a>(
    method: &'a Method,
    call: Call,
    params: Option<&'a str>,
) -> impl Future<Output = RpcResult> + Send + 'a {
    let settings = &call.node.settings;
    if (settings.like, settings.errors, settings.failures)
        == (None, ErrorProfile::Geth, Failures::InReceipts)
    {
        return forked::run(method, call, params).left_future();
    }
    Box::pin(imitate(method, call, params)).right_future()
}

async fn imitate(method: &Method, mut call: Call, params: Option<&str>) -> RpcResult {
    let (persona, name) = (persona_of(&call.node), call.method);
    if let Some(result) = constant(&call.node, name) {
        return Ok(result);
    }
    call.rules = persona
        .row(|persona| persona.rules, name)
        .unwrap_or(persona.send_rules)
        .into();
    if SendRule::NeverWaits.is_in(&call.rules)
        && name.starts_with("eth_sendRaw")
        && call.keeps_wallets()
    {
        call.rules
            .to_mut()
            .retain(|rule| *rule != Rule::Send(SendRule::NeverWaits));
    }
    let watch = failures::are_reported(&call).then(|| call.backend.watch_failures());
    let original = Exchange::new(method, call, params);
    let result = match persona.row(|persona| persona.translations, name) {
        Some(translate) => translate(original.clone()).await,
        None => original.pass().await,
    };
    let result = result.map_err(|error| {
        let wording = match original.call.node.settings.errors {
            ErrorProfile::Geth => None,
            ErrorProfile::Anvil => anvil::errors::of_call(&original, &error),
            ErrorProfile::Ganache => ganache::errors::of_call(&original, &error),
            ErrorProfile::Hardhat => hardhat::errors::of_call(&original, &error),
        };
        wording.map_or(error, |(code, message)| RpcError::worded(code, message))
    })?;
    if let Some(watch) = watch {
        // A repeated send returns its hash without a write.
        let sent = serde_json::from_slice(result.as_bytes()).map(Outcome::Transaction);
        if let Some(outcome) = sent.ok().or_else(|| original.call.outcome()) {
            Box::pin(failures::check_write(&original.call, outcome, watch)).await?;
        }
    }
    Ok(result)
}

/// Gives an error the code and the text of `--errors`, as far as they follow from its cause alone.
pub(crate) fn styled_error(node: &Node, error: RpcError) -> RpcError {
    match node.settings.errors {
        ErrorProfile::Geth => error,
        ErrorProfile::Anvil => error.into_anvil(),
        ErrorProfile::Ganache if node.settings.like == Some(Like::Ganache6) => {
            error.into_ganache6()
        }
        ErrorProfile::Ganache => error.into_ganache(),
        ErrorProfile::Hardhat => error.into_hardhat(),
    }
}
