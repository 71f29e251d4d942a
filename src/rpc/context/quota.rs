//! Divides the server's memory and concurrency among the groups of callers, so that no group can starve another.

use crate::protocol::{
    error::RpcError,
    limits::{Group, Limits},
    params::Budget,
};
use praline_chain::limits::NodeLimits;
use praline_types::{ByteBudget, Reservation, memory::User};
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A call's parameter lists up to this many bytes are not charged to the quota, so large calls cannot block ordinary
/// ones.
const UNCOUNTED_LIST_BYTES: usize = 1 << 20;
/// The memory for traces on top of what the largest trace needs, in bytes.
const TRACES_FREE_BYTES: usize = 32 << 20;

/// The resources shared by the callers of one group.
#[derive(Debug)]
pub(crate) struct Quota {
    pub(crate) group: Group,
    pub(crate) limits: Limits,
    /// The limits for the group's EVM executions.
    pub(crate) node_limits: Arc<NodeLimits>,
    /// The memory for large lists in the parameters of calls in progress.
    lists: ByteBudget,
    /// The memory for unread responses.
    pub(crate) responses: ByteBudget,
    /// The memory for running traces.
    pub(crate) traces: ByteBudget,
    /// The memory for events that subscribers have not read, without their blocks.
    pub(crate) events: ByteBudget,
    /// The blocking-thread permits of callers that count as a single connection: the node itself, or all pages of other
    /// sites (a page can open many connections, under many host names).
    pub(crate) threads: Arc<Semaphore>,
    /// Permits for upstream requests, because all groups share one upstream queue. A request may consist of several
    /// batches.
    pub(crate) upstream: Semaphore,
    /// Permits for writes that are slow to prepare, because the replica prepares the writes of all groups in one queue.
    pub(crate) preparations: Semaphore,
    /// Permits for concurrent calls beyond the first of each connection and batch. Even a waiting call uses memory.
    extra_calls: Arc<Semaphore>,
}

impl Quota {
    pub(crate) fn new(group: Group, limits: &Limits) -> Self {
        Self {
            group,
            limits: limits.clone(),
            node_limits: Arc::new(limits.of_node()),
            lists: ByteBudget::new(limits.list_bytes(group).value),
            responses: ByteBudget::of(
                User::Responses,
                limits.answer_bytes.max(limits.response_bytes),
            ),
            // The largest trace is in memory twice: as records and as JSON text.
            traces: ByteBudget::new(2 * limits.response_bytes + TRACES_FREE_BYTES),
            events: ByteBudget::of(User::Filters, limits.filter_bytes),
            threads: threads_of_connection(limits),
            upstream: Semaphore::new(limits.fork_requests(group).value),
            preparations: Semaphore::new(limits.preparations(group).value),
            extra_calls: Arc::new(Semaphore::new(limits.extra_calls(group).value)),
        }
    }

    /// Returns the budget for the parameters of one call.
    pub(crate) fn budget(&self) -> Budget<'_> {
        Budget::new(&self.limits, self.group)
    }

    /// Reserves memory for the parameter lists that a call has parsed.
    pub(crate) fn reserve_lists(
        &self,
        budget: &Budget<'_>,
    ) -> Result<Option<Reservation>, RpcError> {
        let bytes = budget.list_bytes();
        if bytes <= UNCOUNTED_LIST_BYTES {
            return Ok(None);
        }
        self.lists.reserve(bytes).map(Some).ok_or_else(|| {
            RpcError::limit_exceeded(format!(
                "the node is busy: the lists of all calls in progress may take {} bytes; ask again",
                self.limits.list_bytes(self.group)
            ))
        })
    }

    /// Waits for a permit to run a message concurrently with others on its connection. The first message (`is_first`)
    /// needs none, so every connection makes progress.
    pub(crate) async fn extra(&self, is_first: bool) -> Option<OwnedSemaphorePermit> {
        if is_first {
            return None;
        }
        Arc::clone(&self.extra_calls).acquire_owned().await.ok()
    }

    /// Tries to acquire a permit to run a call concurrently with others in its batch.
    pub(crate) fn try_extra(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.extra_calls).try_acquire_owned().ok()
    }
}

/// Returns one connection's permits for blocking work: half of the threads.
pub(crate) fn threads_of_connection(limits: &Limits) -> Arc<Semaphore> {
    Arc::new(Semaphore::new((limits.evm_runs / 2).max(1)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn large_lists_of_calls_in_progress_share_one_limit_and_small_ones_pass() {
        let quota = Quota::new(Group::Remote, &Limits::default());
        let read = |bytes| {
            let budget = quota.budget();
            budget
                .count_list::<u8>(bytes)
                .map_err(RpcError::invalid_params)?;
            quota.reserve_lists(&budget)
        };
        assert_eq!(read(33 << 20).unwrap_err().code(), -32602);
        let first = read(32 << 20).unwrap();
        let busy = read(2 << 20).unwrap_err();
        assert_eq!(busy.code(), -32005);
        assert!(busy.message().contains("`server.list_bytes_max`"));
        read(UNCOUNTED_LIST_BYTES).unwrap();
        drop(first);
        read(2 << 20).unwrap();
    }
}
