//! Notices a state that Besu has dropped. It returns no error then, but `null` for most values, and 0 for a nonce.

use super::{Endpoint, Need, RpcCall, tries::Tries};
use crate::fault::{Fault, Kind};
use praline_replica::upstream::UpstreamError;
use serde_json::value::RawValue;

pub(super) const NONCE: &str = "eth_getTransactionCount";

/// Returns whether a method reads a state, and so always has a value.
pub(super) fn reads_state(method: &str) -> bool {
    [
        "eth_getBalance",
        "eth_getCode",
        "eth_getStorageAt",
        "eth_getProof",
        "eth_call",
        NONCE,
    ]
    .contains(&method)
}

pub(super) fn fault() -> Fault {
    Fault::new(
        Kind::Behind,
        "it returns null, so the state of that block is not available",
    )
}

impl Endpoint {
    /// Returns a response, but reads a nonce of 0 again in one request with the balance. Behind a load balancer, only
    /// that shows that the same server has the state.
    pub(super) async fn confirmed(
        &self,
        call: &RpcCall,
        response: Box<RawValue>,
    ) -> Result<Box<RawValue>, UpstreamError> {
        if call.method != NONCE || response.get() != r#""0x0""# {
            return Ok(response);
        }
        let calls = [
            RpcCall {
                method: "eth_getBalance".to_owned(),
                need: Need::Value,
                ..call.clone()
            },
            call.clone(),
        ];
        let mut tries = Tries::new(self);
        loop {
            let mut replies = self.send(&calls, &[0, 1]).await;
            if replies.iter().all(|reply| {
                reply
                    .as_ref()
                    .is_err_and(|fault| fault.kind != Kind::Behind)
            }) {
                // The server may refuse batches.
                replies = vec![self.send_one(&calls[0]).await, self.send_one(call).await];
            }
            let checked = calls
                .iter()
                .zip(replies)
                .map(|(call, reply)| self.result(call, reply, true));
            match checked.collect::<Result<Vec<_>, _>>() {
                Ok(mut both) => return Ok(both.pop().unwrap_or(response)),
                Err(fault) => tries.after_call(&fault).await?,
            }
        }
    }
}
