//! Explains failed calls after their responses, so that a client does not wait for the node's log.
//!
//! *Invariants.* An explanation reads only the chain that was captured before the response. Those
//! of one chain are finished in the order of their calls, and their lines keep their places in the
//! output. If a node has no place for another one, the call waits.

use super::{
    kept_failures::{FailedCall, FailureId},
    narration::{Narrator, debug_link, with_names},
    printer::Print,
};
use crate::{
    context::{Context, call::Call, host::random},
    debugger::failures::{Depth, of_call},
    protocol::error::{Explained, Explanation},
};
use alloy::{eips::BlockId, primitives::Bytes};
use praline_chain::evm::trace::TracedCall;
use praline_solidity::StackTrace;
use std::sync::Arc;
use tokio::sync::Semaphore;

/// The limit on the explanations that a node has yet to finish. `docs/limits.md` states it.
const PLACES: u32 = 16;

/// The places for the explanations that are due on all chains of a node.
#[derive(Debug)]
pub(crate) struct ExplanationPlaces(Arc<Semaphore>);

impl Default for ExplanationPlaces {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(PLACES as usize)))
    }
}

impl ExplanationPlaces {
    /// Waits until no explanation is due.
    #[cfg(feature = "server")]
    pub(crate) async fn emptied(&self) {
        let _all = self.0.acquire_many(PLACES).await;
    }
}

/// A call that has failed, or a batch with a failed item.
pub(crate) struct Failure {
    pub(crate) traced: Arc<TracedCall>,
    pub(crate) block: BlockId,
    /// Its revert data.
    pub(crate) data: Bytes,
}

/// Begins to explain a failure, to list it, and to print its stack trace unless the narrator does.
pub(crate) async fn begin(call: &Call, failure: Failure) -> Option<Explanation> {
    let call = call.captured().await.ok()?;
    let place = Arc::clone(&call.node.debugger.explanation_places.0)
        .acquire_owned()
        .await;

    let printer = &call.context.printer;
    let mut must_wait = false;
    let mut print = None;
    if printer.stack_traces.is_some() && !printer.is_narrated() {
        let narrator = printer.narrator.as_ref();
        if let Some(reserved) = narrator.and_then(|narrator| narrator.reserve()) {
            print = Some(Print(Arc::new(move |text| reserved.trace(text))));
        } else {
            print.clone_from(&printer.stack_traces);
            must_wait = true;
        }
    }

    let (sender, explanation) = Explanation::channel();
    let earlier = printer.last_explanation.lock().replace(explanation.clone());
    Arc::clone(&call.node.host).spawn(Box::pin(async move {
        if let Some(earlier) = earlier {
            earlier.finished().await;
        }
        if let Some(explained) = explain(&call, failure, print).await {
            // Nobody may be waiting for it.
            let _ = sender.send(Arc::new(explained));
        }
        drop(place);
    }));

    if must_wait {
        explanation.clone().finished().await;
    }
    Some(explanation)
}

/// Waits for the explanations of all calls that have failed on a chain so far.
pub(crate) async fn finish_due(context: &Context) {
    let last = context.printer.last_explanation.lock().clone();
    if let Some(last) = last {
        last.finished().await;
    }
}

/// Prints the report of a request with its explanation, in the place that it has in the output now.
pub(crate) async fn print_when_finished(
    context: &Context,
    narrator: &Arc<dyn Narrator>,
    explanation: Explanation,
    print: impl FnOnce(&dyn Narrator, Option<&str>) + Send + 'static,
) {
    let reserved = narrator.reserve();
    let can_wait = reserved.is_some();
    let narrator = reserved.unwrap_or_else(|| Arc::clone(narrator));
    let printing = Box::pin(async move {
        let explained = explanation.finished().await;
        let text = explained
            .as_ref()
            .and_then(|explained| explained.text.as_deref());
        print(&*narrator, text);
        if text.is_some()
            && explained
                .as_ref()
                .is_some_and(|explained| explained.trace.lacks_sources())
        {
            narrator.lacks_sources();
        }
    });

    if can_wait {
        context.node.host.spawn(printing);
    } else {
        printing.await;
    }
}

async fn explain(call: &Call, failure: Failure, print: Option<Print>) -> Option<Explained> {
    let Failure {
        traced,
        block,
        data,
    } = failure;
    let printer = &call.context.printer;
    let depth = if printer.prints_failures() {
        Depth::Values
    } else {
        Depth::Stack
    };
    let found = of_call(call, Arc::clone(&traced), block, depth).await;
    // The chain may have changed between the call and its capture.
    let (trace, context) = found.ok()?.filter(|(trace, _)| trace.data == data)?;

    let trace = Arc::new(trace);
    let failed = Arc::new(FailedCall {
        method: call.method,
        chain: call.chain_name().map(str::to_owned),
        at_ms: call.captured_ms()?,
        call: Arc::clone(&traced),
        context,
        archive: Arc::downgrade(call.backend.archive()),
        trace: Arc::clone(&trace),
    });
    let kept = printer.failed_calls.add(&failed, |earlier| {
        earlier.inspect(|id| call.node.debugger.kept_failures.remove(*id));
        let id = earlier.or_else(|| random(&*call.node.host).ok().map(FailureId::new))?;
        // A node in a tab builds no call trees.
        (cfg!(feature = "server") && call.node.debugger.kept_failures.add(id, &failed))
            .then_some(id)
    });

    let link = kept.map_or_default(|id| debug_link(call, format_args!("failure/{id}")));
    if let Some(Print(print)) = print {
        print(&format!("{}{link}\n", trace.explanation()));
    }
    let mut text = None;
    if printer.is_narrated() {
        text = narrated(call, traced, &trace, link).await;
    }
    Some(Explained { trace, text })
}

/// Returns the lines that explain a failed call in the narrator's report of its request.
async fn narrated(
    call: &Call,
    traced: Arc<TracedCall>,
    trace: &StackTrace,
    link: String,
) -> Option<String> {
    let named = call.clone();
    let text = trace.explanation();
    let lines = call.run(move || {
        let request = &traced.request;
        let to = request.to.and_then(|to| to.to().copied());
        let input = request.input.input().map_or(&[][..], |input| &input[..]);
        let from = request.from.filter(|from| !from.is_zero());
        with_names(&named, None, |names| {
            let headline = names.headline(from, to, input, request.value.unwrap_or_default());
            Ok(format!("{headline}\n    {text}{link}"))
        })
    });
    lines.await.ok()
}
