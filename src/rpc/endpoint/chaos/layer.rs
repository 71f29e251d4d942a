//! The layer of a chaos URL: applies the faults that its script draws to calls and sockets.

use super::{
    PastHead, Provider,
    dialect::ProviderError,
    is_exempt,
    journal::Subject,
    ledger::{Served, Source},
    script::{Arrival, Fate, Kind},
};
use crate::{
    context::call::{Call, RpcResult},
    endpoint::layer::{Closed, Layer, Next, SocketFault},
    methods::{self, table::Secrets},
    protocol::{
        error::RpcError,
        format::Json,
        params::{FilterCriteria, FilterRange, Params},
    },
};
use alloy::{eips::BlockNumberOrTag, primitives::B256};
use futures::{FutureExt as _, future::BoxFuture};
use praline_chain::chaos::identity;
use praline_replica::api::ChainEvent;
use serde::Deserialize;
use std::{sync::Arc, time::Duration};

/// The time after which a hanging call fails. Most clients time out sooner; ethers waits five minutes.
const HANG_TIME: Duration = Duration::from_mins(2);
/// The largest response whose logs are parsed without a blocking thread, in bytes.
const SHORT_BYTES: usize = 64 * 1024;

/// The methods whose parameter is a random id. The id is left out of the draw, to keep runs reproducible.
const WITH_ID: [&str; 4] = [
    "eth_getFilterChanges",
    "eth_getFilterLogs",
    "eth_uninstallFilter",
    "eth_unsubscribe",
];

/// Finds the logs in a response.
type ReadLogs = fn(&[u8]) -> Option<Vec<Served>>;

/// Puts a provider in front of a chain, for a request or a socket. The provider does not expire meanwhile.
#[derive(Debug)]
pub(crate) struct ChaosLayer(Arc<Provider>);

impl ChaosLayer {
    pub(crate) fn new(provider: Arc<Provider>) -> Self {
        provider.usage.lock().clients += 1;
        Self(provider)
    }
}

impl Drop for ChaosLayer {
    fn drop(&mut self) {
        let mut usage = self.0.usage.lock();
        usage.clients -= 1;
        usage.last = self.0.origin.host.uptime();
    }
}

impl Layer for ChaosLayer {
    fn admit_batch(&self, calls: usize) -> Result<(), RpcError> {
        let mut script = self.0.script.lock();
        match script.faults.batch_max {
            Some(max) if calls as u64 > max => {
                Err(script.refuse(None, ProviderError::Batch { max }))
            }
            _ => Ok(()),
        }
    }

    fn call<'a>(&'a self, call: Call, next: Next<'a>) -> BoxFuture<'a, RpcResult> {
        self.0.respond(call, next).boxed()
    }

    fn event(&self, event: &ChainEvent) -> Option<SocketFault> {
        match event {
            ChainEvent::Block(block) => self.0.script.lock().socket(block.header.number),
            _ => None,
        }
    }

    /// Records the log in a notification, if it has one.
    fn notified(&self, message: &[u8]) {
        #[derive(Deserialize)]
        struct Notification {
            params: Event,
        }
        #[derive(Deserialize)]
        struct Event {
            result: Served,
        }
        if let Ok(Notification { params }) = serde_json::from_slice(message) {
            self.0.ledger.lock().record([params.result], Source::Logs);
        }
    }

    fn closed(&self) -> BoxFuture<'_, Closed> {
        self.0.deleted().map(|()| Closed::ChaosEnded).boxed()
    }
}

impl Provider {
    /// Responds to a call, with the fault that the script draws for it.
    async fn respond(&self, mut call: Call, next: Next<'_>) -> RpcResult {
        let (name, Next { method, params, .. }) = (call.method, next);
        if is_exempt(name) {
            return next.run(call).await;
        }
        self.read_steps(&call.context).await;
        let text = params.filter(|params| *params != "null").unwrap_or("[]");
        let arrival = Arrival {
            method: name,
            kind: Kind::of(method),
            params: if method.secrets == Secrets::None {
                text
            } else {
                "[…]"
            },
            identity: identity(name, if WITH_ID.contains(&name) { "" } else { text }),
        };
        let decision = self.script.lock().call(arrival, call.node.host.uptime());
        if !decision.latency.is_zero() {
            call.node.host.sleep(decision.latency).await;
        }
        let subject = &decision.subject;
        let reason = match decision.fate {
            Fate::Served { behind } => {
                call.behind = behind;
                return self.serve(call, next, subject).await;
            }
            Fate::Lost => return self.hold(call, next, subject, None).await,
            Fate::Held { blocks } => {
                return self.hold(call, next, subject, Some(blocks)).await;
            }
            Fate::Refused(reason) => reason,
            Fate::Hangs => {
                call.node.host.sleep(HANG_TIME).await;
                ProviderError::Timeout
            }
            Fate::FailsAfterAccept => {
                next.run(call).await?;
                let detail = "the transaction was accepted, and the client got an error";
                self.note(Some(subject), "failAfterAccept", detail.to_owned());
                ProviderError::Unavailable
            }
        };
        Err(self.script.lock().faults.dialect.error(reason))
    }

    pub(super) fn note(&self, subject: Option<&Subject>, fault: &'static str, detail: String) {
        self.script.lock().journal.add(subject, fault, detail);
    }

    /// Serves a call from its (possibly lagging) backend, and records the logs in the response.
    async fn serve(&self, call: Call, next: Next<'_>, subject: &Subject) -> RpcResult {
        let (read, source) = match call.method {
            "eth_getLogs" => return self.search(call, next.params, subject).await,
            "eth_getFilterLogs" | "eth_getFilterChanges" => (listed as ReadLogs, Source::Logs),
            "eth_getBlockReceipts" => (in_receipts as ReadLogs, Source::Receipt),
            "eth_getTransactionReceipt"
            | "eth_sendRawTransactionSync"
            | "eth_sendTransactionSync" => (in_receipt as ReadLogs, Source::Receipt),
            _ => return next.run(call).await,
        };
        let response = next.run(call.clone()).await?;
        let (response, logs) = with_logs(&call, response, read).await?;
        self.ledger.lock().record(logs, source);
        Ok(response)
    }

    /// Serves `eth_getLogs` within the provider's limits.
    async fn search(&self, call: Call, params: Option<&str>, subject: &Subject) -> RpcResult {
        let budget = call.budget();
        let params = Params::parse(params, &budget)?;
        params.at_most(1)?;
        let mut criteria: FilterCriteria = params.required(0)?;
        let faults = self.script.lock().faults.clone();
        let faults = Some(faults)
            .filter(|faults| faults.concern(call.method))
            .unwrap_or_default();
        let refuse = |reason| self.script.lock().refuse(Some(subject), reason);
        let mut first = None;
        if let FilterRange::Blocks { from, to } = &mut criteria.range {
            let view = call.view().await?;
            let head = view.chain().head().header.number;
            let number = |tag: Option<BlockNumberOrTag>| match tag.unwrap_or_default() {
                BlockNumberOrTag::Pending => head,
                BlockNumberOrTag::Earliest if view.chain().fork().is_some() => 0,
                tag => view.number_of(tag),
            };
            let (start, end) = (number(*from), number(*to));
            if let Some(max) = faults.logs_range_max
                && faults.dialect.exceeds_range(start, end, max)
            {
                let (from, to) = (start, end);
                return Err(refuse(ProviderError::Range { max, from, to }));
            }
            let is_reversed = start > end && matches!(to, Some(BlockNumberOrTag::Number(_)));
            if faults.past_head == PastHead::Empty && start.max(end) > head && !is_reversed {
                let detail = format!("no logs and no error for the blocks after {head}");
                self.note(Some(subject), "pastHead", detail);
                if start > head {
                    return Ok(Json::raw("[]"));
                }
                *to = Some(BlockNumberOrTag::Number(head));
            }
            first = Some(start);
        }
        let response = methods::find_logs(call.clone(), criteria).await?;
        let (response, logs) = with_logs(&call, response, listed).await?;
        if let Some(max) = faults.logs_max
            && let Some(excess) = usize::try_from(max).ok().and_then(|max| logs.get(max))
        {
            let full: u64 = excess.block_number.to();
            let from = first.unwrap_or(full);
            let to = full.saturating_sub(1).max(from);
            return Err(refuse(ProviderError::Results { max, from, to }));
        }
        self.ledger.lock().record(logs, Source::Logs);
        Ok(response)
    }

    /// Sends a transaction that reaches the pool after some blocks, or never if that is `None`.
    async fn hold(
        &self,
        mut call: Call,
        next: Next<'_>,
        subject: &Subject,
        blocks: Option<u64>,
    ) -> RpcResult {
        call.held = Some((self.id, blocks));
        let backend = Arc::clone(&call.backend);
        let response = next.run(call).await?;
        let hash: B256 = serde_json::from_slice(response.as_bytes())
            .map_err(|error| RpcError::internal(error.to_string()))?;
        if blocks.is_none() {
            self.note(Some(subject), "lose", format!("{hash} was dropped"));
            return Ok(response);
        }
        let chain = backend.local();
        let mut newest_first = chain.pool().delayed().rev();
        let delayed = newest_first.find(|delayed| *delayed.transaction.hash() == hash);
        // Interval mining may have ended the delay already.
        let due = delayed.map_or(chain.head().header.number, |delayed| delayed.due);
        let detail = format!("{hash} waits for block {due}");
        self.note(Some(subject), "delayBlocks", detail);
        Ok(response)
    }
}

/// Returns a response with the logs that `read` finds in it.
async fn with_logs(
    call: &Call,
    response: Json,
    read: ReadLogs,
) -> Result<(Json, Vec<Served>), RpcError> {
    let is_long = response.as_bytes().len() > SHORT_BYTES;
    let work = move || {
        let logs = read(response.as_bytes()).unwrap_or_default();
        Ok((response, logs))
    };
    call.run_if(is_long, work).await
}

#[derive(Deserialize)]
struct Receipt {
    logs: Vec<Served>,
}

fn listed(json: &[u8]) -> Option<Vec<Served>> {
    serde_json::from_slice(json).ok()
}

fn in_receipt(json: &[u8]) -> Option<Vec<Served>> {
    Some(serde_json::from_slice::<Receipt>(json).ok()?.logs)
}

fn in_receipts(json: &[u8]) -> Option<Vec<Served>> {
    let receipts: Vec<Receipt> = serde_json::from_slice(json).ok()?;
    Some(
        receipts
            .into_iter()
            .flat_map(|receipt| receipt.logs)
            .collect(),
    )
}
