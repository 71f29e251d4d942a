//! Forwards a client's call, for which an error can be the correct response.
//!
//! An unrecognized error is passed on if it occurs again between two simple calls that work.

use super::{Endpoint, NO_VALUE, RpcCall, dropped, null, search::range_of, tries::Tries};
use crate::{
    batch::Reply,
    fault::{Fault, Kind, NO_BLOCK, says},
    race::HEAD_START,
    start, state,
};
use alloy::primitives::{B256, U64};
use futures::FutureExt as _;
use praline_chain::ForkPoint;
use praline_replica::upstream::{UpstreamError, Worth};
use serde_json::{Value, json, value::RawValue};
use std::sync::atomic::Ordering::Relaxed;
use tokio::time::timeout;

/// The number of blocks by which a server behind a load balancer may lag.
const LAG_BLOCKS_MAX: u64 = 1_000;

impl Endpoint {
    /// Returns this server's answer if it counts: a complete result, a revert, or the refusal of a
    /// search that is to be divided. `trusted` is the user's first server, which needs no proof.
    pub(crate) async fn complete_answer(
        &self,
        call: &RpcCall,
        at: ForkPoint,
        trusted: &Self,
    ) -> Result<Result<String, UpstreamError>, UpstreamError> {
        // The request names blocks by number, so a single server may have another network's.
        start::check(self, at).await?;
        let mut block = None;
        let answer = self.forward(call.clone(), at, &mut block).await;
        let is_too_large = match (&answer, range_of(call)) {
            (Ok(_), _) => false,
            (Err(error), None) if Worth::of_error(error) == Worth::Final => false,
            (Err(error), Some((first, last))) if first < last && error.refusal().is_some() => true,
            (Err(error), _) => return Err(error.clone()),
        };
        let answer = answer.map(|json| String::from(Box::<str>::from(json)));
        if !is_too_large {
            state::check_again(self, at, block).await?;
        }
        if std::ptr::eq(self, trusted) {
            return Ok(answer);
        }
        let ask = |method: &'static str, params: Value| {
            let call = RpcCall::new(method, &params);
            async move { Ok(self.forward(call, at, &mut None).await?.get().to_owned()) }.boxed()
        };
        // Dividing a search for a fallback only helps if its lists would count.
        let result = answer
            .as_deref()
            .unwrap_or(if is_too_large { "[]" } else { "" });
        let proof = self
            .history
            .check(&ask, at, &call.method, &call.params, result);
        let unproven =
            |error| UpstreamError::Failed(format!("{} cannot be used: {error}", self.url));
        proof.await.map_err(unproven)?;
        // The first server may search more blocks at once, so it is waited for while it works.
        let is_waited_for = is_too_large && !trusted.outage.is_on() && trusted.works_now().await;
        if is_waited_for {
            answer.map(Ok)
        } else {
            Ok(answer)
        }
    }

    /// Returns the response to a call about blocks up to `at`. `block` gets the block at the number
    /// of `at`, if the server has returned it together with the response.
    pub(crate) async fn forward(
        &self,
        call: RpcCall,
        at: ForkPoint,
        block: &mut Option<Box<RawValue>>,
    ) -> Result<Box<RawValue>, UpstreamError> {
        if let Some(range) = range_of(&call) {
            let logs = self.search(&call, range, at, block).await?;
            return self.with_recent_logs(&call, logs, at).await;
        }
        let exists = names_recent_block(&call, at);
        let mut tries = Tries::new(self);
        let mut has_worked = false;
        let mut first = self.send_with_block(&call, at).await;
        loop {
            let reply;
            (reply, *block) = match first.take() {
                Some(first) => first,
                None => (self.send_one(&call).await, None),
            };
            let mut fault = match reply {
                Ok(json) if json.get() == "null" && dropped::reads_state(&call.method) => {
                    tries.after_call(&dropped::fault()).await?;
                    continue;
                }
                Ok(json)
                    if json.get() == "null"
                        && (exists || self.names_recent_hash(&call, at).await?) =>
                {
                    let fault = Fault::new(Kind::Behind, NO_VALUE);
                    match tries.after_call(&fault).await {
                        Ok(()) => continue,
                        Err(_) => return Ok(null()),
                    }
                }
                Ok(json) => {
                    self.record_success();
                    return self.confirmed(&call, json).await;
                }
                Err(fault) => fault,
            };
            // Most nodes have dropped the state of old blocks, so this is rarely a lag.
            if fault.kind == Kind::Behind && !says(&fault.reason, NO_BLOCK) {
                fault.kind = Kind::Unknown;
            }
            if fault.kind == Kind::Unknown && fault.error.is_some() {
                // The simple call can use up a rate limit, so it also follows the repetition.
                let had_worked = std::mem::replace(&mut has_worked, self.works().await);
                if has_worked && had_worked {
                    return Err(self.error(&fault));
                } else if has_worked {
                    continue;
                }
                // The server is failing, so the error says nothing about this call.
                fault.error = None;
            }
            tries.after_call(&fault).await?;
        }
    }

    /// Sends a call in one batch with a read of the fork's block. Returns `None` if the server may refuse batches.
    pub(super) async fn send_with_block(
        &self,
        call: &RpcCall,
        at: ForkPoint,
    ) -> Option<(Reply, Option<Box<RawValue>>)> {
        if self.proven.load(Relaxed) < 2 {
            return None;
        }
        let read = RpcCall::new(
            "eth_getBlockByNumber",
            &json!([U64::from(at.number), false]),
        );
        let mut replies = self.send(&[call.clone(), read], &[0, 1]).await;
        match (replies.pop()?, replies.pop()?) {
            (Err(_), Err(fault)) if matches!(fault.kind, Kind::Lasting | Kind::Unknown) => None,
            (block, reply) => Some((reply, block.ok().filter(|json| json.get() != "null"))),
        }
    }

    pub(super) async fn send_one(&self, call: &RpcCall) -> Reply {
        let mut replies = self.send(std::slice::from_ref(call), &[0]).await;
        replies.pop().unwrap_or_else(|| Ok(null()))
    }

    /// Returns whether the server responds to a simple call within [`HEAD_START`].
    pub(crate) async fn works_now(&self) -> bool {
        timeout(HEAD_START, self.works()).await == Ok(true)
    }

    /// Returns whether the server responds to a simple call.
    pub(crate) async fn works(&self) -> bool {
        let call = RpcCall::new("eth_blockNumber", &json!([]));
        self.send_one(&call).await.is_ok()
    }
}

/// Returns whether a call is about a whole block that exists, and that a lagging server may lack. With an index, `null`
/// is a valid result.
fn names_recent_block(call: &RpcCall, at: ForkPoint) -> bool {
    let params: Vec<&RawValue> = serde_json::from_str(&call.params).unwrap_or_default();
    let Some(first) = params.first().filter(|_| !call.method.ends_with("Index")) else {
        return false;
    };
    match serde_json::from_str::<B256>(first.get()) {
        Ok(hash) => hash == at.hash,
        Err(_) => serde_json::from_str(first.get()).is_ok_and(|number: U64| {
            let age = at.number.checked_sub(number.to());
            first.get().len() <= 20 && age.is_some_and(|age| age <= LAG_BLOCKS_MAX)
        }),
    }
}
