//! Lists the calls that take more than one step. Every other call has one write, and its result
//! follows from that write. `docs/rpc.md` tells users what they can see between the steps.
//!
//! Two single writes also let others in. Long mining takes turns so that it blocks nobody, and a
//! new fork is followed by settings that first need values from its network.

use crate::protocol::error::{Cause, RpcError};
use parking_lot::Mutex;
use praline_chain::{Rejection, command::Outcome};
use praline_replica::api::WriteError;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

/// The methods that may write more than once, by their first names. For any other method, a second
/// write fails.
pub(crate) const WITH_SEVERAL_WRITES: &[&str] = &[
    // These can carry more data than fits into an entry of the log. Other clients see the parts
    // that have arrived, and their writes can come between two parts.
    "anvil_loadState",
    "cluster_importBlocks",
    "cluster_publish",
    // The gas of each transaction is estimated after the one before it. Other transactions can
    // come between, which EIP-5792 allows for a batch that is not atomic.
    "wallet_sendCalls",
    // A new chain is forked or loaded first. Other clients find it only once it is complete.
    "chain_create",
    // Each chain has its own entries, so other clients can see that only some have changed.
    "chain_increaseTime",
];

/// The methods that write once, and then read a result that is too large for the write's outcome,
/// such as a receipt. If another client writes in between, they answer from that later chain.
#[cfg(test)]
pub(crate) const ANSWERED_BY_LATER_READ: &[&str] = &[
    "chaos_setFinality",
    "cluster_push",
    "eth_sendRawTransactionSync",
    "eth_sendTransactionSync",
    "evm_mine_detailed",
];

/// A call's right to write, which all copies of the call share.
#[derive(Debug)]
pub(crate) struct WriteAllowance {
    is_single: bool,
    is_used: AtomicBool,
    /// Whether one of the call's writes has succeeded.
    has_written: AtomicBool,
    outcome: Mutex<Option<Outcome>>,
}

impl WriteAllowance {
    pub(crate) fn of(method: &str) -> Self {
        Self {
            is_single: !WITH_SEVERAL_WRITES.contains(&method),
            is_used: AtomicBool::new(false),
            has_written: AtomicBool::new(false),
            outcome: Mutex::default(),
        }
    }

    /// Runs a write, unless the call has used up its right. A refused write does not count.
    pub(super) async fn spend<T>(
        &self,
        write: impl Future<Output = Result<T, WriteError>>,
    ) -> Result<T, WriteError> {
        if self.is_used.swap(true, Relaxed) && self.is_single {
            let reason = "the method has tried to write twice, which is a bug in Praline";
            return Err(Rejection::InvalidValue(reason.to_owned()).into());
        }
        let written = write.await;
        match written {
            Ok(_) => self.has_written.store(true, Relaxed),
            Err(WriteError::Rejected(_)) => self.is_used.store(false, Relaxed),
            Err(WriteError::Unavailable(_)) => {}
        }
        written
    }

    /// Keeps a failure after the write from passing for a refusal, which a client would answer by
    /// sending the write again.
    pub(crate) fn explain(&self, error: RpcError) -> RpcError {
        if !self.has_written.load(Relaxed) {
            return error;
        }
        match error.may_happen() {
            Some(false) => error.after_effect(),
            None if error.is_retried() => without_result(&error),
            _ => error,
        }
    }

    pub(super) fn record(&self, outcome: &Outcome) {
        *self.outcome.lock() = Some(outcome.clone());
    }

    pub(super) fn outcome(&self) -> Option<Outcome> {
        self.outcome.lock().clone()
    }
}

/// Returns the error for a call that has taken effect, and whose result `error` has prevented.
fn without_result(error: &RpcError) -> RpcError {
    let reason = match error.cause() {
        Some(Cause::Shortage(shortage)) => shortage.to_string(),
        _ => error.message().to_owned(),
    };
    RpcError::server(format!(
        "the call has taken effect, but its result is missing, because {reason}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use praline_replica::api::Unavailable;
    use std::future::ready;

    #[tokio::test]
    async fn only_a_listed_method_writes_twice() {
        for (method, may_repeat) in [("evm_mine", false), ("anvil_loadState", true)] {
            let allowance = WriteAllowance::of(method);
            let refused = Err::<(), _>(Rejection::AlreadyKnown.into());
            assert!(allowance.spend(ready(refused)).await.is_err());
            assert!(allowance.spend(ready(Ok(()))).await.is_ok());
            assert_eq!(allowance.spend(ready(Ok(()))).await.is_ok(), may_repeat);
        }
    }

    #[tokio::test]
    async fn no_failure_after_a_write_passes_for_a_refusal() {
        let outage = || RpcError::from(WriteError::Unavailable(Unavailable::default()));
        let allowance = WriteAllowance::of("evm_mine_detailed");
        assert_eq!(allowance.explain(outage()).may_happen(), Some(false));

        allowance.spend(ready(Ok(()))).await.unwrap();
        let interrupted = allowance.explain(outage());
        assert_eq!(interrupted.may_happen(), Some(true));
        let json = String::from_utf8(interrupted.to_json()).unwrap();
        assert!(json.contains(r#""mayHappen":true"#), "{json}");
        for error in [RpcError::limit_exceeded("busy"), RpcError::internal("bug")] {
            assert_eq!(allowance.explain(error).code(), -32000);
        }
    }
}
