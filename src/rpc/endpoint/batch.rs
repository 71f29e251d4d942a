//! Runs the calls of a batch.
//!
//! A batch behaves as if its calls ran in order, which users rely on (set a timestamp, then mine). Consecutive calls
//! that cannot affect each other run concurrently, and consecutive account cheats share a commit.

use super::{
    Endpoint,
    dispatch::{Entry, Response},
};
use crate::{
    context::{caller::Caller, gathered::GatheredCheats},
    methods::table::Concurrency,
    protocol::{
        error::RpcError,
        jsonrpc::{self, Malformed, Request},
        limits::Limits,
        params::{Budget, Fields, Params},
        response::{Reply, ResponseMemory},
    },
};
use futures::{
    FutureExt as _, StreamExt as _,
    future::{self, BoxFuture},
    stream::FuturesOrdered,
};
use std::{pin::Pin, sync::Arc, task::Poll};
use tokio::sync::OwnedSemaphorePermit;

/// The maximum number of concurrent calls in a batch.
const CONCURRENT_CALLS: usize = 256;
/// The size of the parameters from which no further cheat joins a commit.
const GATHERED_BYTES_MAX: usize = 1 << 20;

impl Endpoint {
    /// Responds to a batch; `None` if it has only notifications.
    pub(super) async fn dispatch_batch(
        &self,
        requests: Vec<&str>,
        caller: &Caller,
    ) -> Option<Reply> {
        let mut layers = self.layers.iter();
        if let Err(error) = layers.try_for_each(|layer| layer.admit_batch(requests.len())) {
            return Some(self.refuse_batch(&requests, error));
        }
        let limits = self.context.node.limits();
        let budget = &caller.quota.responses;
        let ids = requests.iter().map(|call| id_bytes(call, limits));
        let memory = match ResponseMemory::for_batch(budget, limits.response_bytes, ids) {
            Ok(memory) => memory,
            Err(error) => return Some(Reply::to_call("null", self.refusal(error))),
        };
        // Its calls learn from each other's effects and outages.
        let caller = Caller {
            attempt: Some(caller.attempt.clone().unwrap_or_default()),
            ..caller.clone()
        };
        let reply = self.run_batch(requests, &caller, &memory).await?;
        Some(reply.holding(memory))
    }

    async fn run_batch<'a>(
        &'a self,
        requests: Vec<&'a str>,
        caller: &'a Caller,
        memory: &'a ResponseMemory<'a>,
    ) -> Option<Reply> {
        let end = self.context.node.host.uptime() + self.context.node.limits().run;
        let start = |request: Entry<'a>,
                     permit: Option<OwnedSemaphorePermit>|
         -> BoxFuture<'a, Option<Response<'a>>> {
            let is_late = self.context.node.host.uptime() > end;
            let request = match request {
                // A notification has no response.
                Ok(request) if is_late && request.id.is_none() => {
                    return future::ready(None).boxed();
                }
                Ok(request) if is_late => Err(self.too_late(&request)),
                request => request,
            };
            Box::pin(async move {
                let _permit = permit;
                self.dispatch_one(request, caller, memory).await
            })
        };
        let mut reply = Reply::default();
        let mut waiting = jsonrpc::in_turn(requests, self.context.node.limits()).peekable();
        while let Some(first) = waiting.next() {
            let concurrency = self.concurrency(first.as_ref().ok(), caller);
            reply.is_of_write |= concurrency != Concurrency::Reads;
            if concurrency == Concurrency::AccountCheats && self.context.node.host.uptime() <= end {
                let others = std::iter::from_fn(|| {
                    waiting
                        .next_if(|next| self.concurrency(next.as_ref().ok(), caller) == concurrency)
                });
                let cheats = one_commit(std::iter::once(first).chain(others));
                for response in Box::pin(self.run_cheats(cheats, caller, memory)).await {
                    add(&mut reply, response);
                }
                continue;
            }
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
                    Some(Some(response)) => add(&mut reply, response),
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

    /// Runs each call until its cheat is gathered, commits all, and then completes the calls in order.
    async fn run_cheats<'a>(
        &self,
        requests: Vec<Entry<'a>>,
        caller: &Caller,
        memory: &ResponseMemory<'_>,
    ) -> Vec<Response<'a>> {
        let gathered = Arc::<GatheredCheats>::default();
        let caller = Caller {
            gathered: Some(Arc::clone(&gathered)),
            ..caller.clone()
        };
        let mut calls = Vec::new();
        for request in requests {
            let (mut call, before) = (
                future::maybe_done(self.dispatch_one(request, &caller, memory).boxed()),
                gathered.count(),
            );
            future::poll_fn(|context| match call.poll_unpin(context) {
                Poll::Pending if gathered.count() == before => Poll::Pending,
                _ => Poll::Ready(()),
            })
            .await;
            calls.push(call);
        }
        gathered.commit(&self.context).await;
        let mut responses = Vec::new();
        for mut call in calls {
            (&mut call).await;
            responses.extend(Pin::new(&mut call).take_output().flatten());
        }
        responses
    }

    /// Rejects a batch as geth does: with a list of one error, which carries the first call's id.
    fn refuse_batch(&self, requests: &[&str], error: RpcError) -> Reply {
        let id = requests
            .iter()
            .find_map(|text| jsonrpc::entry(text, self.context.node.limits()).ok()?.id);
        let mut reply = Reply::default();
        reply.write(b"[");
        reply.add(id.unwrap_or("null"), self.refusal(error));
        reply.write(b"]");
        reply
    }

    /// Rejects a call because its batch has exceeded the time limit.
    fn too_late<'a>(&self, request: &Request<'a>) -> Malformed<'a> {
        let seconds = self.context.node.limits().run.as_secs();
        Malformed {
            id: request.id,
            error: RpcError::server(format!(
                "the earlier calls of this batch took {seconds} s (`server.run_seconds`); send fewer calls at once"
            )),
        }
    }

    /// Returns which other calls of a batch may run concurrently with this one. An invalid call counts as a read.
    pub(super) fn concurrency(
        &self,
        request: Option<&Request<'_>>,
        caller: &Caller,
    ) -> Concurrency {
        let method = request.and_then(|request| self.methods.get(&*request.method));
        match method.map_or(Concurrency::Reads, |method| method.concurrency) {
            // Its gas estimate must see the earlier transactions, and later ones must not take its nonce in the
            // meantime.
            Concurrency::Sends
                if request.is_some_and(|request| {
                    lacks_gas(
                        request,
                        &caller.quota.budget(),
                        self.context.node.conventions.gas_keys,
                    )
                }) =>
            {
                Concurrency::Alone
            }
            concurrency => concurrency,
        }
    }
}

fn add(reply: &mut Reply, (id, payload): Response<'_>) {
    reply.write(if reply.is_empty() { b"[" } else { b"," });
    reply.add(id, payload);
}

/// Takes the cheats that share a commit. A repeated request must be divided in the same way, so nothing but the request decides.
fn one_commit<'a>(mut cheats: impl Iterator<Item = Entry<'a>>) -> Vec<Entry<'a>> {
    let (mut taken, mut bytes) = (Vec::new(), 0);
    while taken.len() < CONCURRENT_CALLS
        && bytes < GATHERED_BYTES_MAX
        && let Some(cheat) = cheats.next()
    {
        bytes += cheat
            .as_ref()
            .ok()
            .and_then(|request| request.params)
            .map_or(0, str::len);
        taken.push(cheat);
    }
    taken
}

/// Returns whether the first parameter is a transaction without a gas limit.
fn lacks_gas(request: &Request<'_>, budget: &Budget<'_>, gas_keys: &[&str]) -> bool {
    let params = Params::parse(request.params, budget).ok();
    let fields = params.and_then(|params| Fields::parse(params.input(0)?).ok());
    fields.is_some_and(|fields| fields.raw(gas_keys).is_none())
}

/// Returns the size of a call's id. The parsed call is not kept, because a batch may wait for a long time.
fn id_bytes(call: &str, limits: &Limits) -> usize {
    let (Ok(Request { id, .. }) | Err(Malformed { id, .. })) = jsonrpc::entry(call, limits);
    id.map_or(0, str::len)
}
