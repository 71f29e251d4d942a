//! Explains failed calls after their responses, so that a client does not wait for the node's log.
//!
//! *Invariants.* An explanation reads only the chain that was captured before the response. Those
//! of one chain are finished in the order of their calls, and their lines keep their places in the
//! output. If a node has no place for another one, the call waits. If an explanation fails, a line
//! says why.

use super::{
    kept_failures::{FailedCall, FailureId},
    narration::{Narrator, debug_link, with_names},
    printer::{Print, obstacle_line},
};
use crate::{
    context::{Context, call::Call, host::random},
    debugger::failures::{Depth, of_call},
    protocol::error::{Explained, Explanation, Finding, RpcError},
};
use alloy::{eips::BlockId, primitives::Bytes};
use futures::{FutureExt as _, channel::oneshot::Sender};
use praline_chain::evm::trace::TracedCall;
use praline_solidity::StackTrace;
use std::{collections::VecDeque, sync::Arc};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The limit on the explanations that a node has yet to finish. `docs/limits.md` states it.
const PLACES: u32 = 16;

/// The limit on the chains of a node that count their failures. Further ones explain all.
const BURSTS: u32 = 8;

/// The places for the explanations that are due on all chains of a node.
#[derive(Debug)]
pub(crate) struct ExplanationPlaces {
    single: Arc<Semaphore>,
    bursts: Arc<Semaphore>,
}

impl Default for ExplanationPlaces {
    fn default() -> Self {
        Self {
            single: Arc::new(Semaphore::new(PLACES as usize)),
            bursts: Arc::new(Semaphore::new(BURSTS as usize)),
        }
    }
}

impl ExplanationPlaces {
    /// Waits until no explanation is due.
    #[cfg(feature = "server")]
    pub(crate) async fn emptied(&self) {
        let _bursts = self.bursts.acquire_many(BURSTS).await;
        let _single = self.single.acquire_many(PLACES).await;
    }

    async fn for_one(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.single).acquire_owned().await.ok()
    }

    pub(super) fn for_burst(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.bursts).try_acquire_owned().ok()
    }
}

/// A call that has failed, or a batch with a failed item.
pub(crate) struct Failure {
    pub(super) traced: Arc<TracedCall>,
    pub(super) block: BlockId,
    /// Its revert data. `is_certain` is `false` if only the result of a batch suggests a failure.
    pub(super) data: Bytes,
    is_certain: bool,
    /// Its place among the failures of its chain.
    pub(super) number: u64,
    /// The number of equal calls that it stands for.
    pub(super) repetitions: u64,
}

impl Failure {
    /// `data` is `None` for a batch that has succeeded.
    pub(super) fn new(traced: Arc<TracedCall>, block: BlockId, data: Option<Bytes>) -> Self {
        Self {
            traced,
            block,
            is_certain: data.is_some(),
            data: data.unwrap_or_default(),
            number: 0,
            repetitions: 1,
        }
    }
}

/// What the report of a failed request says beside its error.
#[derive(Clone, Copy, Debug)]
pub enum FailureDetail<'a> {
    /// The call in one line, and then its explanation.
    Explained(&'a str),
    /// It was only counted. The first failure of its kind may have this link.
    Counted(Option<&'a str>),
}

/// Begins to explain a failure, to list it, and to print its stack trace unless the narrator does.
pub(crate) async fn begin(call: &Call, mut failure: Failure) -> Explanation {
    let arrival = call.context.printer.bursts.arrive(call);
    failure.number = arrival.number;
    let (sender, explanation) = Explanation::channel();
    let call = match call.captured(arrival.previous_call()).await {
        Ok(captured) => captured,
        Err(error) => {
            let printer = &call.context.printer;
            let print = if printer.is_narrated() {
                None
            } else {
                printer.stack_traces.as_ref()
            };
            let _ = sender.send(prevented(call, &error, print));
            return explanation;
        }
    };
    let failure = match arrival.count(&call, failure, &explanation) {
        Ok(borrowed) => return borrowed,
        Err(failure) => failure,
    };
    let place = call.node.debugger.explanation_places.for_one().await;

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

    let context = Arc::clone(&call.context);
    spawn_in_order(&context, (sender, explanation.clone()), async move {
        let _place = place;
        explain(&call, &failure, print.as_ref())
            .await
            .unwrap_or_else(|error| prevented(&call, &error, print.as_ref()))
    });
    if must_wait {
        explanation.clone().finished().await;
    }
    explanation
}

/// Does the work of an explanation once that of the chain's previous one is done.
fn spawn_in_order(
    context: &Context,
    (sender, explanation): (Sender<Finding>, Explanation),
    work: impl Future<Output = Finding> + Send + 'static,
) {
    let earlier = context.printer.last_explanation.lock().replace(explanation);
    context.node.host.spawn(Box::pin(async move {
        if let Some(earlier) = earlier {
            earlier.finished().await;
        }
        // Nobody may be waiting for it.
        let _ = sender.send(work.await);
    }));
}

/// Lists the counted failures of a burst without printing them.
pub(super) fn list_in_background(
    context: &Context,
    failures: VecDeque<(Call, Failure)>,
    place: Option<OwnedSemaphorePermit>,
) {
    if failures.is_empty() {
        return;
    }
    spawn_in_order(context, Explanation::channel(), async move {
        let _place = place;
        for (call, failure) in failures {
            if let Err(error) = list(&call, &failure).await {
                tracing::debug!(?error, "cannot list a counted failure");
            }
        }
        Finding::Nothing
    });
}

/// Waits until all calls that have failed on a chain so far are explained or listed.
pub(crate) async fn finish_due(context: &Context) {
    let place = context.node.debugger.explanation_places.for_one().await;
    list_in_background(context, context.printer.bursts.take_waiting(), place);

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
    print: impl FnOnce(&dyn Narrator, Option<FailureDetail<'_>>) + Send + 'static,
) {
    let is_borrowed = explanation.is_borrowed;
    let print = move |narrator: &dyn Narrator, finding: Finding| match finding {
        Finding::Explained(first) if is_borrowed => {
            print(
                narrator,
                Some(FailureDetail::Counted(first.link.split_whitespace().last())),
            );
        }
        _ if is_borrowed => print(narrator, Some(FailureDetail::Counted(None))),
        Finding::Explained(explained) => {
            print(
                narrator,
                explained.text.as_deref().map(FailureDetail::Explained),
            );
            if explained.text.is_some() && explained.trace.lacks_sources() {
                narrator.lacks_sources();
            }
        }
        Finding::Prevented(line) => {
            print(narrator, None);
            narrator.trace(&line);
        }
        Finding::Nothing => print(narrator, None),
    };
    if let Some(finding) = explanation.clone().finished().now_or_never() {
        return print(&**narrator, finding);
    }

    match narrator.reserve() {
        Some(reserved) => context.node.host.spawn(Box::pin(async move {
            print(&*reserved, explanation.finished().await);
        })),
        None => print(&**narrator, explanation.finished().await),
    }
}

/// Says why a failure has no explanation: at once with `print`, or else in its request's report.
fn prevented(call: &Call, error: &RpcError, print: Option<&Print>) -> Finding {
    let line = obstacle_line(format_args!("this {}", call.method), error.message());
    match print {
        Some(Print(print)) => {
            print(&line);
            Finding::Nothing
        }
        None => Finding::Prevented(line.into()),
    }
}

async fn explain(
    call: &Call,
    failure: &Failure,
    print: Option<&Print>,
) -> Result<Finding, RpcError> {
    let Some((trace, link)) = list(call, failure).await? else {
        return Ok(Finding::Nothing);
    };
    if let Some(Print(print)) = print {
        print(&format!("{}{link}\n", trace.explanation()));
    }
    let mut text = None;
    if call.context.printer.is_narrated() {
        text = Some(narrated(call, Arc::clone(&failure.traced), &trace).await? + &link);
    }
    Ok(Finding::Explained(Arc::new(Explained {
        trace,
        link,
        text,
    })))
}

/// Runs a failed call again, and lists it. Returns its stack trace and the line with its link.
async fn list(
    call: &Call,
    failure: &Failure,
) -> Result<Option<(Arc<StackTrace>, String)>, RpcError> {
    let printer = &call.context.printer;
    let depth = if printer.prints_failures() {
        Depth::Values
    } else {
        Depth::Stack
    };
    let found = of_call(call, Arc::clone(&failure.traced), failure.block, depth).await?;
    let Some((trace, context)) = found.filter(|(trace, _)| trace.data == failure.data) else {
        if !failure.is_certain {
            return Ok(None);
        }
        // The chain or its time may have changed between the call and its capture.
        return Err(RpcError::server(
            "it did not fail in the same way when it ran again",
        ));
    };

    let trace = Arc::new(trace);
    let failed = Arc::new(FailedCall {
        method: call.method,
        chain: call.chain_name().map(str::to_owned),
        at_ms: call.captured_ms().unwrap_or_default(),
        call: Arc::clone(&failure.traced),
        context,
        archive: Arc::downgrade(call.backend.archive()),
        trace: Arc::clone(&trace),
    });
    let kept = printer.failed_calls.add(&failed, failure, |earlier| {
        earlier.inspect(|id| call.node.debugger.kept_failures.remove(*id));
        let id = earlier.or_else(|| random(&*call.node.host).ok().map(FailureId::new))?;
        // A node in a tab builds no call trees.
        (cfg!(feature = "server") && call.node.debugger.kept_failures.add(id, &failed))
            .then_some(id)
    });
    let link = kept.map_or_default(|id| debug_link(call, format_args!("failure/{id}")));
    Ok(Some((trace, link)))
}

/// Returns the lines that explain a failed call in the narrator's report of its request.
async fn narrated(
    call: &Call,
    traced: Arc<TracedCall>,
    trace: &StackTrace,
) -> Result<String, RpcError> {
    let named = call.clone();
    let text = trace.explanation();
    let lines = call.run(move || {
        let request = &traced.request;
        let to = request.to.and_then(|to| to.to().copied());
        let input = request.input.input().map_or(&[][..], |input| &input[..]);
        let from = request.from.filter(|from| !from.is_zero());
        with_names(&named, None, |names| {
            let headline = names.headline(from, to, input, request.value.unwrap_or_default());
            Ok(format!("{headline}\n    {text}"))
        })
    });
    lines.await
}
