//! Answers as the imitated node does, where that differs from Praline's own methods.
//!
//! A *habit* stands around a method. It can change the parameters, the result or the error, or answer by itself. The
//! method's permission is checked before, so a habit must not do what needs a higher one.

mod anvil;
mod exchange;
mod ganache;
mod hardhat;
#[cfg(test)]
mod tests;
mod wording;

use super::{forked, table::Method};
use crate::{
    context::call::{Call, RpcResult},
    protocol::{
        format::Json,
        like::{Persona, Results},
    },
};
use exchange::Exchange;
use futures::{FutureExt as _, future::BoxFuture};

/// Defines a table of habits. A row has the names of methods, and the function that stands around them.
macro_rules! habits {
    ($($($name:literal)|+ => $function:expr;)*) => {
        &[$($crate::methods::habits::Habit { names: &[$($name),+], run: |exchange| Box::pin($function(exchange)) }),*]
    };
}
use habits;

struct Habit {
    names: &'static [&'static str],
    run: fn(Exchange<'_>) -> BoxFuture<'_, RpcResult>,
}

fn habits_of(persona: &Persona) -> &'static [Habit] {
    match persona.results {
        Results::ByName => &[],
        Results::Anvil => anvil::HABITS,
        Results::Ganache => ganache::HABITS,
        Results::Hardhat => hardhat::HABITS,
    }
}

/// Returns the result of a method that always has the same one in the imitated node.
pub(crate) fn constant(persona: &Persona, name: &str) -> Option<Json> {
    let table = match persona.results {
        Results::Anvil => anvil::CONSTANTS,
        Results::Ganache => ganache::CONSTANTS,
        Results::ByName | Results::Hardhat => &[],
    };
    let (_, result) = table.iter().find(|(names, _)| names.contains(&name))?;
    Some(Json::raw(*result))
}

/// Runs a method with the habits of the imitated node. Without one, nothing is boxed.
pub(crate) fn run<'a>(
    method: &'a Method,
    call: Call,
    params: Option<&'a str>,
) -> impl Future<Output = RpcResult> + Send + 'a {
    if call.node.persona().results == Results::ByName && wording::of(call.node.errors).is_empty() {
        return forked::run(method, call, params).left_future();
    }
    Box::pin(imitate(method, call, params)).right_future()
}

async fn imitate(method: &Method, call: Call, params: Option<&str>) -> RpcResult {
    let (persona, name) = (call.node.persona(), call.method);
    if let Some(result) = constant(persona, name) {
        return Ok(result);
    }
    let original = Exchange::new(method, call, params);
    let result = match habits_of(persona)
        .iter()
        .find(|habit| habit.names.contains(&name))
    {
        Some(habit) => (habit.run)(original.clone()).await,
        None => original.pass().await,
    };
    result.map_err(|error| wording::reword(&original, error))
}
