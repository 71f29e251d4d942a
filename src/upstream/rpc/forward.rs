//! Forwards a client's call, for which an error can be the correct response.
//!
//! An unrecognized error is passed on if the server handles a simple call and then returns an error again.

use super::{Endpoint, NO_VALUE, RpcCall, dropped, null, tries::Tries};
use crate::{
    batch::Reply,
    fault::{Fault, Kind, NO_BLOCK, says},
};
use alloy::primitives::{B256, U64};
use praline_chain::ForkPoint;
use praline_replica::upstream::UpstreamError;
use serde::Deserialize;
use serde_json::{json, value::RawValue};
use std::sync::atomic::Ordering::Relaxed;

/// The number of blocks by which a server behind a load balancer may lag.
const LAG_BLOCKS_MAX: u64 = 1_000;
/// The code of a search that is to be divided (EIP-1474: "limit exceeded").
const LIMIT_EXCEEDED: i64 = -32005;

impl Endpoint {
    /// Returns the response to a call about blocks up to `at`. A search of several blocks that fails while the server
    /// works is refused at once, so that the caller divides it. `block` gets the block at the number of `at`, if
    /// the server has returned it together with the response.
    pub(crate) async fn forward(
        &self,
        call: RpcCall,
        at: ForkPoint,
        block: &mut Option<Box<RawValue>>,
    ) -> Result<Box<RawValue>, UpstreamError> {
        let (is_divisible, exists) = (is_divisible(&call), names_recent_block(&call, at));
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
                    let json = self.confirmed(&call, json).await?;
                    return self.with_recent_logs(&call, json, at).await;
                }
                Err(fault) => fault,
            };
            let has_rpc_error = fault.error.is_some();
            // Most nodes have dropped the state of old blocks, so this is rarely a lag.
            if fault.kind == Kind::Behind && !says(&fault.reason, NO_BLOCK) {
                fault.kind = Kind::Unknown;
            }
            let is_unclear = match fault.kind {
                Kind::Down | Kind::Denied | Kind::Behind => false,
                Kind::Lasting => is_divisible && !has_rpc_error,
                Kind::Limit | Kind::Slow => is_divisible,
                Kind::Unknown => is_divisible || has_rpc_error,
            };
            if is_unclear {
                if has_worked && has_rpc_error {
                    return Err(self.error(&fault));
                }
                has_worked = self.works().await;
                match (has_worked, is_divisible) {
                    (true, true) => return Err(self.refusal(&fault)),
                    (true, false) => continue,
                    // The server is failing, so the error says nothing about this call.
                    (false, _) => fault.error = None,
                }
            }
            tries.after_call(&fault).await?;
        }
    }

    /// Sends a call in one batch with a read of the fork's block. Returns `None` if the server may refuse batches.
    async fn send_with_block(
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

    /// Returns whether the server responds to a simple call.
    pub(crate) async fn works(&self) -> bool {
        let call = RpcCall::new("eth_blockNumber", &json!([]));
        self.send_one(&call).await.is_ok()
    }

    fn refusal(&self, fault: &Fault) -> UpstreamError {
        match self.error(fault) {
            UpstreamError::Failed(message) => UpstreamError::Refused {
                code: LIMIT_EXCEEDED,
                message,
            },
            refusal => refusal,
        }
    }
}

/// Returns whether a call searches the logs of several blocks.
fn is_divisible(call: &RpcCall) -> bool {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Range {
        from_block: U64,
        to_block: U64,
    }
    call.method == "eth_getLogs"
        && serde_json::from_str(&call.params)
            .is_ok_and(|[range]: [Range; 1]| range.from_block < range.to_block)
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
