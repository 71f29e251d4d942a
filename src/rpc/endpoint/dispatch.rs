//! Responds to a message: finds the method of each call, runs it behind the layers, and confines a panic to its call.

use super::{Endpoint, chains, layer::Next, log, relay, wallets};
#[cfg(feature = "server")]
use crate::context::work::aside;
use crate::{
    adapters,
    context::{
        attempt::Attempt,
        call::Call,
        caller::{Caller, Doubt},
    },
    methods::{
        self, forked,
        table::{Concurrency, Method},
    },
    protocol::{
        error::RpcError,
        jsonrpc::{self, Malformed, Message, Request},
        params::admit_parameters,
        response::{Reply, ResponseMemory, ResponsePayload, too_large},
    },
};
use futures::{FutureExt as _, future};
use praline_types::task::yield_now;
use std::{
    panic::AssertUnwindSafe,
    pin::{Pin, pin},
    sync::Arc,
    time::Duration,
};
use tracing::Instrument as _;

#[cfg(feature = "server")]
/// The size above which a message is processed on another thread, so that its parsing delays no other connection.
const LONG_MESSAGE: usize = 1024 * 1024;

/// How long a call may run before it must yield to the other tasks of its thread.
const VERY_SHORT: Duration = Duration::from_micros(200);

/// The methods that a node serves to the holder of a token even while it is cut off.
const STATUS_METHODS: [&str; 2] = ["cluster_status", "cluster_statuses"];

/// A call in a message.
pub(super) type Entry<'a> = Result<Request<'a>, Malformed<'a>>;

/// The payload of a call, with its id.
pub(super) type Response<'a> = (&'a str, ResponsePayload);

/// Returns the error for a token that cannot be used, and lets a proxy try another member.
fn doubted(doubt: Doubt, caller: &Caller) -> RpcError {
    if doubt == Doubt::Revoked {
        return RpcError::unauthorized(doubt.to_string());
    }
    if let Some(attempt) = &caller.attempt {
        attempt.turn_away();
        attempt.note_outage();
    }
    if repeats_an_effect(caller) {
        return RpcError::uncertain(doubt.to_string());
    }
    RpcError::limit_exceeded(doubt.to_string())
}

/// Returns whether a repetition of the caller's batch would double the effect of an earlier call.
/// alloy sends a whole batch again if one of its errors asks for that.
fn repeats_an_effect(caller: &Caller) -> bool {
    let attempt = caller.attempt.as_deref();
    attempt.is_some_and(Attempt::may_have_effect) && caller.retries_without_key()
}

impl Endpoint {
    /// Returns the payload of a call that was rejected before reaching its method.
    pub(super) fn refusal(&self, error: RpcError) -> ResponsePayload {
        ResponsePayload::from(Err(adapters::styled_error(&self.context.node, error)))
    }

    /// Responds to a message that the layers have [admitted](Self::admit); `None` if it has only notifications.
    pub(crate) async fn dispatch(&self, message: &[u8], caller: &Caller) -> Option<Reply> {
        #[cfg(feature = "server")]
        if message.len() > LONG_MESSAGE {
            return aside(self.dispatch_here(message, caller)).await;
        }
        self.dispatch_here(message, caller).await
    }

    async fn dispatch_here(&self, message: &[u8], caller: &Caller) -> Option<Reply> {
        let limits = self.context.node.limits();
        let budget = &caller.quota.responses;
        match jsonrpc::parse(message, limits) {
            Err(error) => Some(Reply::to_call("null", self.refusal(error))),
            Ok(Message::Single(request)) => {
                let memory = ResponseMemory::new(budget, usize::MAX);
                let is_of_write = (request.iter())
                    .filter_map(|request| self.methods.get(&*request.method))
                    .any(|method| method.concurrency != Concurrency::Reads);
                let (id, payload) = self.dispatch_one(request, caller, &memory).await?;
                let mut reply = Reply::to_call(id, payload);
                reply.is_of_write = is_of_write;
                Some(reply.holding(memory))
            }
            Ok(Message::Batch(requests)) => self.dispatch_batch(requests, caller).await,
        }
    }

    /// Runs a call and returns its response, or an error if there is no memory for it. Returns `None` for a
    /// notification.
    pub(super) async fn dispatch_one<'a>(
        &self,
        request: Entry<'a>,
        caller: &Caller,
        memory: &ResponseMemory<'_>,
    ) -> Option<Response<'a>> {
        let request = match request {
            Ok(request) => request,
            Err(malformed) => {
                let id = malformed.id.unwrap_or("null");
                return Some((id, self.refusal(malformed.error)));
            }
        };
        let (payload, was_long) = self.step_by_step(pin!(self.call(&request, caller))).await;
        let missing_id = self
            .context
            .node
            .conventions
            .answers_notifications
            .then_some("null");
        let response = match request.id.or(missing_id) {
            Some(id) => Some((id, self.counted(&request, payload, memory).await)),
            None => None,
        };
        // The calls of a batch are often ready immediately, so without yielding a batch would occupy the thread until
        // it ends. Memory is reserved before the yield, so that earlier calls get it first. `eth_subscribe` never
        // yields here, because its response must precede its first event.
        if was_long && self.concurrency(Some(&request), caller) == Concurrency::Reads {
            yield_now().await;
        }
        response
    }

    /// Reserves memory for a response, or replaces the response with an error.
    async fn counted(
        &self,
        request: &Request<'_>,
        payload: ResponsePayload,
        memory: &ResponseMemory<'_>,
    ) -> ResponsePayload {
        if payload.is_short() {
            drop(memory.take(payload.response_bytes(request.id.unwrap_or_default())));
            return payload;
        }

        // A write has happened by now, so a shortage of the process must not hide its result.
        let method = self.methods.get(&*request.method);
        let bytes = payload.response_bytes(request.id.unwrap_or_default());
        let taken = if method.is_some_and(|method| method.concurrency != Concurrency::Reads) {
            memory.take(bytes)
        } else {
            memory.take_unless_short(bytes)
        };
        let error = match taken {
            Ok(()) => return payload,
            Err(error) if method.is_some_and(|method| method.writes()) => error.unretried(),
            Err(error) => error,
        };

        drop(payload);
        if method.is_some_and(|method| method.drains_filter) {
            Box::pin(methods::remove_drained_filter(&self.context, request)).await;
        }
        self.refusal(error)
    }

    /// Runs the method of a request, with logs and metrics.
    async fn call(&self, request: &Request<'_>, caller: &Caller) -> ResponsePayload {
        let context = &self.context;
        if let Some(grant) = &caller.grant
            && !STATUS_METHODS.contains(&&*request.method)
            && let Err(doubt) = Box::pin(grant.confirm(&context.node, caller)).await
        {
            return self.refusal(doubted(doubt, caller));
        }
        let Some((name, method)) = self.methods.get_key_value(&*request.method) else {
            return self.unlisted(&request.method, caller);
        };
        if !caller.is_quiet {
            context.request_log().called(name);
        }
        let allowed = context.node.policy().check(name, method.access, caller);
        if let Err(error) = chains::check_scope(name, context, caller).and(allowed) {
            return self.refusal(error);
        }
        #[cfg(feature = "server")]
        if let Some(chain) = &context.named {
            chain.count_request();
        }
        if context.has_lost_height() {
            Box::pin(wallets::restore_height(
                context,
                method,
                request.params,
                caller,
            ))
            .await;
        }
        #[cfg(feature = "server")]
        let begun = context.node.host.uptime();
        let result = self.run(name, method, request, caller).await;
        let result = self.noted(method, result, caller);
        if let Some(error) = result
            .as_ref()
            .err()
            .filter(|_| cfg!(feature = "server") && !caller.is_quiet)
        {
            context.recognize_earlier_client(name, request.params.unwrap_or_default(), error);
        }
        let explanation = result.as_ref().err().and_then(RpcError::explanation);
        let result = result.map_err(|error| self.with_advice(error, caller));
        #[cfg(feature = "server")]
        if let Some(metrics) = &context.node.metrics {
            let took = context.node.host.uptime().saturating_sub(begun);
            metrics.called(name, result.is_ok(), took);
        }
        // A gateway repeats such a call, and reports its failure if that is final.
        let is_repeated = (caller.attempt.as_ref())
            .is_some_and(|attempt| attempt.is_of_gateway && attempt.asks_for_repetition());
        if caller.is_quiet || is_repeated {
            return ResponsePayload::from(result);
        }
        let failure = result
            .as_ref()
            .err()
            .map(|error| error.message().to_owned());
        let payload = ResponsePayload::from(result);
        let asked = (*name, request.params);
        if let Some(completed) = log::Completed::new(context, method, asked, &payload, failure) {
            Box::pin(completed.log(context, explanation)).await;
        }
        payload
    }

    /// Responds to a method that is not in the table.
    fn unlisted(&self, method: &str, caller: &Caller) -> ResponsePayload {
        let name = log::printable(method);
        if !caller.is_quiet {
            self.context.request_log().called(&name);
        }
        match adapters::constant(&self.context.node, &name) {
            Some(result) => ResponsePayload::from(Ok(result.into_bytes())),
            None => self.refusal(RpcError::method_not_found(&name)),
        }
    }

    /// Words an error in the node's style, and adds a remedy that only this node knows.
    fn with_advice(&self, error: RpcError, caller: &Caller) -> RpcError {
        let is_signed_for_network = forked::is_signed_for_network(&error, &self.context);
        let error = adapters::styled_error(&self.context.node, error).without_tokens();
        if is_signed_for_network {
            return error.noting(forked::KEEP_CHAIN_ID);
        }
        chains::naming_idle_chains(error, &self.context, caller)
    }

    /// Explains an outage of a node that is cut off, and decides who may repeat the call's request.
    fn noted(
        &self,
        method: &Method,
        result: Result<Vec<u8>, RpcError>,
        caller: &Caller,
    ) -> Result<Vec<u8>, RpcError> {
        let may_happen = result.as_ref().err().and_then(RpcError::may_happen);
        let isolation = may_happen.and_then(|_| self.context.node.isolation());
        let is_signed = method.names[0].starts_with("eth_sendRawTransaction");
        let could_double = repeats_an_effect(caller)
            || (may_happen == Some(true) && !is_signed && caller.retries_without_key());
        if let Some(attempt) = &caller.attempt {
            // A signed transaction has an effect once, but a gateway must report even that effect.
            let is_repeatable = method.concurrency == Concurrency::Reads
                || (method.names[0] == "eth_sendRawTransaction" && !attempt.is_of_gateway);
            if !is_repeatable && may_happen != Some(false) {
                attempt.note_effect();
            }
            if isolation.is_some() {
                attempt.note_outage();
            }

            // A shortage of memory concerns all members, and its message names the remedy.
            let gateway_retries = attempt.is_of_gateway
                && may_happen.is_some()
                && self.context.backend.memory_shortage().is_none();
            if gateway_retries
                || isolation
                    .as_ref()
                    .is_some_and(|isolation| isolation.is_partition)
            {
                attempt.turn_away();
            }
        }
        result.map_err(|error| {
            let error = match isolation {
                Some(isolation) => error.cut_off(&isolation.reason),
                None => error,
            };
            if could_double {
                error.unretried()
            } else {
                error
            }
        })
    }

    /// Drives a call, and wakes its batch after each slow poll, so that other tasks of this thread can run. Also
    /// returns whether the last poll was slow.
    async fn step_by_step<T>(&self, mut call: Pin<&mut impl Future<Output = T>>) -> (T, bool) {
        let host = &self.context.node.host;
        future::poll_fn(|context| {
            let begun = host.uptime();
            let result = call.as_mut().poll(context);
            let was_long = host.uptime().saturating_sub(begun) > VERY_SHORT;
            if was_long && result.is_pending() {
                // A self-wake makes the batch yield before it polls its other calls.
                context.waker().wake_by_ref();
            }
            result.map(|result| (result, was_long))
        })
        .await
    }

    /// Runs a method. Its work is cancelled when the client disconnects.
    async fn run(
        &self,
        name: &'static str,
        method: &Method,
        request: &Request<'_>,
        caller: &Caller,
    ) -> Result<Vec<u8>, RpcError> {
        let params = request.params;
        let limit = self
            .context
            .node
            .limits()
            .parameter_bytes(caller.quota.group);
        let _memory = admit_parameters(params.unwrap_or_default(), limit, || {
            method.entry_bytes_max()
        })?;
        let (mut call, _cancel) = Call::new(&self.context, name, caller);
        let allowance = method.allowance();
        call.allowance.clone_from(&allowance);
        if let Some(attempt) = &caller.attempt
            && method.concurrency != Concurrency::Reads
        {
            call.key = attempt
                .key_of([
                    request.id.unwrap_or_default(),
                    name,
                    params.unwrap_or_default(),
                ])
                .map(Arc::new);
        }
        let span = tracing::debug_span!("rpc", method = name);
        let next = Next::new(&self.layers, method, params);
        let repeatable = (call.key.is_some() && method.keeps_result()).then(|| call.clone());
        let running = match self.context.peers().filter(|_| relay::concerns(name)) {
            Some(peers) => Box::pin(async move {
                relay::run(&call, peers, params, Box::pin(next.run(call.clone()))).await
            })
            .left_future(),
            None => next.run(call).right_future(),
        };
        let running = match repeatable {
            Some(call) => Box::pin(call.once(running)).left_future(),
            None => running.right_future(),
        };
        let running = running.instrument(span);
        let result = AssertUnwindSafe(running).catch_unwind().await;
        let result = result.unwrap_or_else(|_| {
            tracing::error!(method = name, "a method panicked");
            Err(RpcError::internal("the method failed inside the node"))
        });
        let result = match allowance {
            Some(allowance) => result.map_err(|error| allowance.explain(error)),
            None => result,
        };

        let json = result?.into_bytes();
        let limit = self.context.node.limits().response_bytes;
        if json.len() > limit {
            return Err(too_large(limit));
        }
        Ok(json)
    }
}

#[cfg(test)]
mod tests;
