//! Answers messages: finds the methods, runs them, and confines a panic to its call.
//!
//! A batch has the effect of its calls in order, which users rely on (set a timestamp, then mine). Consecutive
//! calls that cannot affect each other run concurrently.

use super::chaos::Provider;
#[cfg(feature = "server")]
use crate::context::work::aside;
use crate::{
    context::{Context, call::Call, caller::Caller},
    endpoint::registry,
    methods::{
        self, forked,
        table::{Concurrency, Method},
    },
    protocol::{
        error::RpcError,
        jsonrpc::{self, Malformed, Message, Request},
        params::{Budget, Params},
        response::{AnswerMemory, Outcome, Reply, too_large},
    },
};
use futures::{
    FutureExt as _, StreamExt as _,
    future::{self, BoxFuture},
    stream::FuturesOrdered,
};
use praline_chain::tokens::{PREFIX, hide};
use praline_replica::faults::{Control, EdgeFault, Faults};
use praline_types::task::yield_now;
use serde::{Deserialize, de::IgnoredAny};
use serde_json::value::RawValue;
use std::{
    collections::HashMap,
    panic::AssertUnwindSafe,
    pin::{Pin, pin},
    sync::{Arc, LazyLock},
    time::Duration,
};
use tokio::sync::OwnedSemaphorePermit;
use tracing::Instrument as _;

/// Replaces possible secrets in the log.
const HIDDEN: &str = "[…]";

#[cfg(feature = "server")]
/// The size above which a message is processed on another thread, so that its parsing delays no other connection.
const LONG_MESSAGE: usize = 1024 * 1024;

/// The time for which a call may delay the other tasks of its thread.
const VERY_SHORT: Duration = Duration::from_micros(200);

/// The number of concurrent calls of a batch.
const CONCURRENT_CALLS: usize = 256;

/// All methods by name. Each branch has a dispatcher, so they share the table.
static METHODS: LazyLock<HashMap<&'static str, &'static Method>> = LazyLock::new(registry::by_name);

/// Answers the messages of all connections to one chain.
#[derive(Debug)]
pub(crate) struct Dispatcher {
    context: Arc<Context>,
    methods: &'static HashMap<&'static str, &'static Method>,
    /// The faults of a chaos URL, with the honest dispatcher: a branch does not expire while that one is held.
    chaos: Option<(Arc<Provider>, Arc<Self>)>,
}

/// A call in a message.
type Entry<'a> = Result<Request<'a>, Malformed<'a>>;

/// The outcome of a call, with its id.
type Answered<'a> = (&'a str, Outcome);

impl Dispatcher {
    /// Returns the faults of this node's answers, if faults are allowed.
    pub(crate) fn faults(&self) -> Option<&Faults> {
        let control = self.context.faults.as_deref();
        control.map(Control::faults)
    }

    /// Applies the injected faults to a message of any transport. The error is the status of HTTP that replaces its
    /// answer.
    pub(crate) async fn gate(&self, message: &[u8]) -> Result<(), u16> {
        if let Some(faults) = self.faults()
            && faults.hold_clients()
            && !jsonrpc::is_call_of(message, "cluster_", &self.context.limits)
        {
            faults.answering().await;
            if let Some(EdgeFault::Status(status)) = faults.edge() {
                return Err(status);
            }
        }
        Ok(())
    }

    /// Answers a message behind the [gate](Self::gate), for a transport without statuses.
    pub(crate) async fn answer_client(&self, message: &[u8], caller: &Caller) -> Option<Reply> {
        match self.gate(message).await {
            Ok(()) => self.answer(message, caller).await,
            Err(_) => Some(self.refuse(message)),
        }
    }

    /// Refuses a message because of an injected fault, as a busy provider would.
    fn refuse(&self, message: &[u8]) -> Reply {
        let id = match jsonrpc::parse(message, &self.context.limits) {
            Ok(Message::Single(Ok(request))) => request.id,
            _ => None,
        };
        let error = RpcError::limit_exceeded("injected fault (cluster_rpcFault)");
        Reply::to_call(id.unwrap_or("null"), self.refusal(error))
    }
}

impl Dispatcher {
    /// Creates a dispatcher.
    pub(crate) fn new(context: Arc<Context>) -> Self {
        Self {
            context,
            methods: &METHODS,
            chaos: None,
        }
    }

    /// Returns a dispatcher of the same chain with the faults of a provider.
    pub(crate) fn behind(self: Arc<Self>, provider: Arc<Provider>) -> Self {
        Self {
            context: Arc::clone(&self.context),
            methods: self.methods,
            chaos: Some((provider, self)),
        }
    }

    /// Returns the provider of a chaos URL.
    pub(crate) fn provider(&self) -> Option<&Arc<Provider>> {
        self.chaos.as_ref().map(|(provider, _)| provider)
    }

    /// Returns the context of the methods.
    pub(crate) fn context(&self) -> &Arc<Context> {
        &self.context
    }

    /// Returns the outcome of a call that was refused before its method.
    fn refusal(&self, error: RpcError) -> Outcome {
        Outcome::from(Err(error.in_profile(self.context.errors)))
    }

    /// Answers a message; `None` if it has only notifications.
    pub(crate) async fn answer(&self, message: &[u8], caller: &Caller) -> Option<Reply> {
        #[cfg(feature = "server")]
        if message.len() > LONG_MESSAGE {
            return aside(self.answer_here(message, caller)).await;
        }
        self.answer_here(message, caller).await
    }

    async fn answer_here(&self, message: &[u8], caller: &Caller) -> Option<Reply> {
        let limits = &self.context.limits;
        let budget = &caller.quota.answers;
        match jsonrpc::parse(message, limits) {
            Err(error) => Some(Reply::to_call("null", self.refusal(error))),
            Ok(Message::Single(request)) => {
                let memory = AnswerMemory::new(budget, usize::MAX);
                let (id, outcome) = self.answer_one(request, caller, &memory).await?;
                Some(Reply::to_call(id, outcome).holding(memory))
            }
            Ok(Message::Batch(requests)) => {
                if let Some(Err(error)) = self.provider().map(|it| it.admit_batch(requests.len())) {
                    return Some(self.refuse_batch(&requests, error));
                }
                let ids = requests.iter().map(|call| id_bytes(call, limits));
                let memory = match AnswerMemory::for_batch(budget, limits.response_bytes, ids) {
                    Ok(memory) => memory,
                    Err(error) => return Some(Reply::to_call("null", self.refusal(error))),
                };
                let reply = self.answer_batch(requests, caller, &memory).await?;
                Some(reply.holding(memory))
            }
        }
    }

    /// Refuses a batch as geth does: with a list of one error, which has the first id.
    fn refuse_batch(&self, requests: &[&RawValue], error: RpcError) -> Reply {
        let id = requests
            .iter()
            .find_map(|it| jsonrpc::entry(it, &self.context.limits).ok()?.id);
        let mut reply = Reply::default();
        reply.write(b"[");
        reply.add(id.unwrap_or("null"), self.refusal(error));
        reply.write(b"]");
        reply
    }

    /// Answers a call, or refuses it without memory for the answer; `None` for a notification.
    async fn answer_one<'a>(
        &self,
        request: Entry<'a>,
        caller: &Caller,
        memory: &AnswerMemory<'_>,
    ) -> Option<Answered<'a>> {
        let request = match request {
            Ok(request) => request,
            Err(malformed) => {
                let id = malformed.id.unwrap_or("null");
                return Some((id, self.refusal(malformed.error)));
            }
        };
        let (outcome, was_long) = self.step_by_step(pin!(self.call(&request, caller))).await;
        let answered = request
            .id
            .map(|id| (id, self.counted(&request, outcome, memory)));
        // The calls of a batch are often ready at once, so without pauses a batch would keep the thread to its end. The
        // memory is taken before the pause, for it belongs to the first calls of a batch. No pause follows
        // `eth_subscribe`, whose answer must precede its first event.
        if was_long && self.concurrency(Some(&request), caller) == Concurrency::Reads {
            yield_now().await;
        }
        answered
    }

    /// Takes the memory of an answer, or replaces the answer by a refusal.
    fn counted(
        &self,
        request: &Request<'_>,
        outcome: Outcome,
        memory: &AnswerMemory<'_>,
    ) -> Outcome {
        match memory.take(outcome.response_bytes(request.id.unwrap_or_default())) {
            Err(error) if !outcome.is_short() => {
                let method = self.methods.get(&*request.method);
                if method.is_some_and(|method| method.drains_filter) {
                    methods::remove_drained_filter(&self.context, request);
                }
                self.refusal(error)
            }
            _ => outcome,
        }
    }

    async fn answer_batch<'a>(
        &'a self,
        requests: Vec<&'a RawValue>,
        caller: &'a Caller,
        memory: &'a AnswerMemory<'a>,
    ) -> Option<Reply> {
        let end = self.context.host.uptime() + self.context.limits.run;
        let start = |request: Entry<'a>,
                     permit: Option<OwnedSemaphorePermit>|
         -> BoxFuture<'a, Option<Answered<'a>>> {
            let is_late = self.context.host.uptime() > end;
            let request = match request {
                // A notification has no answer.
                Ok(request) if is_late && request.id.is_none() => {
                    return future::ready(None).boxed();
                }
                Ok(request) if is_late => Err(self.too_late(&request)),
                request => request,
            };
            Box::pin(async move {
                let _permit = permit;
                self.answer_one(request, caller, memory).await
            })
        };
        let mut reply = Reply::default();
        let mut waiting = jsonrpc::in_turn(requests, &self.context.limits).peekable();
        while let Some(first) = waiting.next() {
            let concurrency = self.concurrency(first.as_ref().ok(), caller);
            let mut running = FuturesOrdered::new();
            running.push_back(start(first, None));
            loop {
                // Without a permit, the calls run one after another.
                while concurrency != Concurrency::Alone
                    && running.len() < CONCURRENT_CALLS
                    && let Some(permit) = caller.quota.try_extra()
                    && let Some(next) = waiting
                        .next_if(|next| self.concurrency(next.as_ref().ok(), caller) == concurrency)
                {
                    running.push_back(start(next, Some(permit)));
                }
                match running.next().await {
                    Some(Some((id, outcome))) => {
                        reply.write(if reply.is_empty() { b"[" } else { b"," });
                        reply.add(id, outcome);
                    }
                    Some(None) => {}
                    None => break,
                }
            }
        }
        if reply.is_empty() {
            return None;
        }
        reply.write(b"]");
        Some(reply)
    }

    /// Refuses a call of a batch after the batch's time.
    fn too_late<'a>(&self, request: &Request<'a>) -> Malformed<'a> {
        let seconds = self.context.limits.run.as_secs();
        Malformed {
            id: request.id,
            error: RpcError::server(format!(
                "the earlier calls of this batch took {seconds} s (`server.run_seconds`); send fewer calls at once"
            )),
        }
    }

    /// Returns which other calls of a batch may run concurrently. An invalid call does not affect reads.
    fn concurrency(&self, request: Option<&Request<'_>>, caller: &Caller) -> Concurrency {
        let method = request.and_then(|request| self.methods.get(&*request.method));
        match method.map_or(Concurrency::Reads, |method| method.concurrency) {
            // Its estimate must see the earlier transactions, and later ones must not take its nonce meanwhile.
            Concurrency::Sends
                if request.is_some_and(|request| lacks_gas(request, &caller.quota.budget())) =>
            {
                Concurrency::Alone
            }
            concurrency => concurrency,
        }
    }

    /// Runs the method of a request, with logs and metrics.
    async fn call(&self, request: &Request<'_>, caller: &Caller) -> Outcome {
        let context = &self.context;
        let Some((name, method)) = self.methods.get_key_value(&*request.method) else {
            let name = printable(&request.method);
            if !caller.is_quiet {
                context.on_request.called(&name);
            }
            return self.refusal(RpcError::method_not_found(&name));
        };
        if !caller.is_quiet {
            context.on_request.called(name);
        }
        if let Err(error) = context.policy.check(name, method.access, caller) {
            return self.refusal(error);
        }
        #[cfg(feature = "server")]
        let begun = context.host.uptime();
        let result = self.run(name, method, request.params, caller).await;
        let result = result.map_err(|error| error.in_profile(context.errors).without_tokens());
        #[cfg(feature = "server")]
        if let Some(metrics) = &context.metrics {
            let took = context.host.uptime().saturating_sub(begun);
            metrics.called(name, result.is_ok(), took);
        }
        if caller.is_quiet {
            return Outcome::from(result);
        }
        let failure = result
            .as_ref()
            .err()
            .map(|error| error.message().to_owned());
        let outcome = Outcome::from(result);
        self.log(method, (name, request.params), &outcome, failure.as_deref());
        outcome
    }

    /// Runs a call, and wakes its batch after each long step, so that other tasks of this thread can run. Returns
    /// whether the last step was long, too.
    async fn step_by_step<T>(&self, mut call: Pin<&mut impl Future<Output = T>>) -> (T, bool) {
        let host = &self.context.host;
        future::poll_fn(|context| {
            let begun = host.uptime();
            let result = call.as_mut().poll(context);
            let was_long = host.uptime().saturating_sub(begun) > VERY_SHORT;
            if was_long && result.is_pending() {
                // This tells the batch to pause before its other calls.
                context.waker().wake_by_ref();
            }
            result.map(|result| (result, was_long))
        })
        .await
    }

    /// Runs a method. Its work ends when the client hangs up.
    async fn run(
        &self,
        name: &'static str,
        method: &Method,
        params: Option<&str>,
        caller: &Caller,
    ) -> Result<Vec<u8>, RpcError> {
        let limit = self.context.limits.parameter_bytes(caller.quota.group);
        crate::protocol::params::check_parameters(params.unwrap_or_default(), limit)?;
        let (call, _cancel) = Call::new(&self.context, name, caller);
        let span = tracing::debug_span!("rpc", method = name);
        let answering = match self.provider() {
            // The box keeps the future of an honest call small.
            Some(provider) => provider.answer(method, call, params).boxed().left_future(),
            None => forked::answer_any(method, call, params).right_future(),
        };
        let answering = answering.instrument(span);
        let Ok(answer) = AssertUnwindSafe(answering).catch_unwind().await else {
            tracing::error!(method = name, "a method panicked");
            return Err(RpcError::internal("the method failed inside the node"));
        };
        let (json, limit) = (answer?.into_bytes(), self.context.limits.response_bytes);
        if json.len() > limit {
            return Err(too_large(limit));
        }
        Ok(json)
    }

    /// Logs the outcome of a call. An error may repeat a part of a secret.
    fn log(
        &self,
        method: &Method,
        (name, params): (&str, Option<&str>),
        outcome: &Outcome,
        failure: Option<&str>,
    ) {
        let log = &self.context.on_request;
        let is_hidden = method.has_secrets && failure.is_some();
        let params = if method.has_secrets {
            HIDDEN
        } else {
            params.unwrap_or("[]")
        };
        // A URL in the parameters may contain a token.
        let is_shown = log.wants_bodies() || failure.is_some();
        let hidden = (is_shown && params.contains(PREFIX)).then(|| hide(params));
        let params = hidden.as_deref().unwrap_or(params);
        if log.wants_bodies() {
            let json = if is_hidden {
                HIDDEN.into()
            } else {
                outcome.json()
            };
            // A result may be a new token, or a URL with one.
            log.answered(name, params, &hide(&json));
        }
        match failure {
            Some(_) if is_hidden => {
                log.failed(name, params, "hidden, because it may contain a secret");
            }
            Some(sentence) => log.failed(name, params, sentence),
            None => {}
        }
    }
}

/// Returns whether the first parameter is a transaction without a gas limit.
fn lacks_gas(request: &Request<'_>, budget: &Budget<'_>) -> bool {
    #[derive(Deserialize)]
    struct Transaction {
        #[serde(alias = "gasLimit")]
        gas: Option<IgnoredAny>,
    }
    let params = Params::parse(request.params, budget).ok();
    let first = params.as_ref().and_then(|params| params.raw(0));
    let transaction = first.and_then(|json| serde_json::from_str::<Transaction>(json).ok());
    transaction.is_some_and(|transaction| transaction.gas.is_none())
}

/// Returns the size of a call's id. The parsed call is dropped, because a batch may wait for long.
fn id_bytes(call: &RawValue, limits: &crate::Limits) -> usize {
    let (Ok(Request { id, .. }) | Err(Malformed { id, .. })) = jsonrpc::entry(call, limits);
    id.map_or(0, str::len)
}

/// The length to which an unknown method's name is shortened, characters.
const MAX_SHOWN_NAME: usize = 80;

/// Makes a client's text safe for terminals and messages.
fn printable(name: &str) -> String {
    let shown = name.chars().take(MAX_SHOWN_NAME);
    let shown = shown.map(|c| if c.is_control() { '?' } else { c });
    hide(&shown.collect::<String>())
}

#[cfg(test)]
mod tests;
