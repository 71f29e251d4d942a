//! Completes responses about the newest blocks before a fork.
//!
//! Behind a load balancer, a server that lacks these blocks reports their transactions as unknown, and may leave
//! out their logs without an error. So their headers are read once, and show which responses are incomplete.

use super::{Endpoint, RpcCall};
use alloy::{
    primitives::{B256, Bloom, U64},
    rpc::types::Filter,
};
use praline_chain::ForkPoint;
use praline_replica::upstream::UpstreamError;
use praline_types::memory::{BUDGET, User};
use serde::Deserialize;
use serde_json::{Value, json, value::RawValue};
use std::sync::Arc;

/// The number of the network's newest blocks that some of its servers may lack.
const RECENT_BLOCKS: u64 = 8;

/// A block that some servers may lack.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RecentBlock {
    number: U64,
    hash: B256,
    #[serde(default)]
    logs_bloom: Bloom,
    #[serde(default)]
    transactions: Vec<B256>,
}

impl Endpoint {
    /// Returns the blocks up to `at` that were recent at the first call.
    async fn recent(&self, at: ForkPoint) -> Result<Arc<[RecentBlock]>, UpstreamError> {
        if let Some((_, known)) = self
            .recent
            .lock()
            .as_ref()
            .filter(|cached| cached.0 == at.hash)
        {
            return Ok(Arc::clone(known));
        }
        let head = self
            .call(RpcCall::new("eth_blockNumber", &json!([])))
            .await?;
        let head = serde_json::from_str(head.get()).map_or(0, |number: U64| number.to::<u64>());
        let first = head.max(at.number).saturating_sub(RECENT_BLOCKS - 1);
        let header =
            |number| RpcCall::new("eth_getBlockByNumber", &json!([U64::from(number), false]));
        let calls: Vec<_> = (first..=at.number).map(header).collect();
        let blocks = self.call_all(&calls).await?;
        let blocks = blocks
            .iter()
            .filter_map(|json| serde_json::from_str(json.get()).ok());
        let blocks: Arc<[RecentBlock]> = blocks.collect();
        *self.recent.lock() = Some((at.hash, Arc::clone(&blocks)));
        Ok(blocks)
    }

    /// Returns whether a call names a recent block or one of its transactions by hash, so that `null` is a wrong
    /// result.
    pub(super) async fn names_recent_hash(
        &self,
        call: &RpcCall,
        at: ForkPoint,
    ) -> Result<bool, UpstreamError> {
        let params: Vec<&RawValue> = serde_json::from_str(&call.params).unwrap_or_default();
        let first = params.first().filter(|_| !call.method.ends_with("Index"));
        let Some(hash) = first.and_then(|json| serde_json::from_str::<B256>(json.get()).ok())
        else {
            return Ok(false);
        };
        let has = |block: &RecentBlock| block.hash == hash || block.transactions.contains(&hash);
        Ok(self.recent(at).await?.iter().any(has))
    }

    /// Adds the logs that a search may have missed: those of recent blocks after its last log. They are requested by
    /// the block's hash, which a server without that block must refuse.
    pub(super) async fn with_recent_logs(
        &self,
        call: &RpcCall,
        response: Box<RawValue>,
        at: ForkPoint,
    ) -> Result<Box<RawValue>, UpstreamError> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Log {
            block_number: U64,
        }
        let search =
            (call.method == "eth_getLogs").then(|| serde_json::from_str(&call.params).ok());
        let Some([filter]): Option<[Filter; 1]> = search.flatten() else {
            return Ok(response);
        };
        let (Some(from), Some(to)) = (filter.get_from_block(), filter.get_to_block()) else {
            return Ok(response);
        };
        let is_old = to.saturating_add(RECENT_BLOCKS) <= at.number;
        let logs = (!is_old).then(|| serde_json::from_str::<Vec<&RawValue>>(response.get()).ok());
        let Some(mut logs) = logs.flatten() else {
            return Ok(response);
        };
        let last = logs
            .last()
            .and_then(|json| serde_json::from_str::<Log>(json.get()).ok());
        let unproven = last.map_or(from, |log| log.block_number.to::<u64>().saturating_add(1))..=to;
        if unproven.is_empty() {
            return Ok(response);
        }
        let recent = self.recent(at).await?;
        let may_have = |block: &&RecentBlock| {
            unproven.contains(&block.number.to()) && filter.matches_bloom(block.logs_bloom)
        };
        let by_hash = |block: &RecentBlock| {
            let filter: Value = json!([filter.clone().at_block_hash(block.hash)]);
            RpcCall::new("eth_getLogs", &filter)
        };
        let calls: Vec<_> = recent.iter().filter(may_have).map(by_hash).collect();
        if calls.is_empty() {
            return Ok(response);
        }
        let lists = self.call_all(&calls).await?;
        for list in &lists {
            let more = serde_json::from_str::<Vec<&RawValue>>(list.get());
            logs.extend(more.map_err(|_| self.failed("its logs of a block are no list"))?);
        }
        // The new list doubles while it grows.
        let bytes: usize = logs.iter().map(|log| log.get().len()).sum();
        let memory = BUDGET.reserve(User::Responses, 3 * bytes);
        let _memory = memory.map_err(|shortage| self.error(&shortage.into()))?;
        serde_json::value::to_raw_value(&logs).map_err(|error| self.failed(error))
    }
}
