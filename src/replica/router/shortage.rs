//! Lets a write wait while a member is short of memory, because most peaks pass within seconds.

use super::Router;
use crate::{api::Unavailable, read_index::unavailable};
use std::{sync::atomic::Ordering::Relaxed, time::Duration};

/// The longest wait. The allocator returns free memory to the system within half of this time.
const WAIT_MS_MAX: u64 = 3_500;
const CHECK_MS: u64 = 50;
/// For this time after a refusal, writes do not wait. A batch would otherwise wait for each call.
const REFUSING_MS: u64 = 500;

const REMEDIES: &str = "try again later, or give the node more memory. To make room instead, drop \
    snapshots or delete branches and named chains. A revert or a reset also helps, but deletes blocks";

impl Router {
    /// Returns once no member is short of memory, or fails before the write's deadline.
    pub(super) async fn wait_for_memory(
        &self,
        deadline_ms: u64,
        may_happen: bool,
    ) -> Result<(), Unavailable> {
        let (environment, refuses_until_ms) = (&*self.environment, &self.shared.refuses_until_ms);
        let end_ms = (environment.monotonic_ms() + WAIT_MS_MAX)
            .min(deadline_ms.saturating_sub(4 * CHECK_MS));
        while let Some(shortage) = self.shared.memory_shortage(environment) {
            let now_ms = environment.monotonic_ms();
            if now_ms >= end_ms || now_ms < refuses_until_ms.load(Relaxed) {
                refuses_until_ms.store(now_ms + REFUSING_MS, Relaxed);
                return Err(Unavailable {
                    outage: Some(format!("{shortage}; {REMEDIES}")),
                    retry_after_ms: WAIT_MS_MAX,
                    ..unavailable(&*self.log, &self.shared, may_happen)
                });
            }
            environment.sleep(Duration::from_millis(CHECK_MS)).await;
        }
        Ok(())
    }
}
