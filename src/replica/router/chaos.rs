//! Lets requests wait for the work of chaos URLs, which the leader does after a block.

use super::Router;
use crate::api::WriteError;
use futures::future::select;
use praline_chain::command::Extension;
use praline_consensus::Progress;
use praline_types::LogIndex;
use std::time::Duration;

impl Router {
    /// Waits until `progress` reaches an entry, at most for `limit_ms`.
    pub(super) async fn wait_for(&self, progress: &Progress, index: LogIndex, limit_ms: u64) {
        let time_is_over = self.environment.sleep(Duration::from_millis(limit_ms));
        select(Box::pin(progress.wait(index)), time_is_over).await;
    }

    /// Waits until this node has applied the reorgs and releases that its newest block has made due. After the timeout
    /// they still precede the next write.
    pub(crate) async fn after_chaos(&self) {
        let head = self.shared.head();
        if head.due_chaos().is_some() {
            let index = head.last_entry().index;
            drop(head);
            self.wait_for(&self.shared.settled, index, self.timeout_ms)
                .await;
        }
    }

    /// Gives up the work that is due, because the upstream network does not give its facts.
    pub(crate) async fn give_up_chaos(&self, error: &WriteError) {
        let step = self.shared.head().giving_up(error.to_string());
        if let Some(step) = step {
            // The work may be done meanwhile. If not, the next failure gives it up.
            let _ = self.write(Extension::Chaos(step).into()).await;
        }
    }
}
