//! Executes transactions and calls again, beside the requests, and counts what they ran.

use super::{Meter, ledger::Counts};
use crate::{
    context::{execution::at, host::blocking},
    debugger::{
        contracts::Lookup,
        traces::{Deadline, on_state},
    },
    protocol::{error::RpcError, limits::CallGas},
};
use alloy::eips::BlockId;
use praline_chain::{
    cancel::CancelFlag,
    evm::trace::{TraceError, TraceLimits, TracedCall, paths},
    view::View,
};
use praline_replica::observer::Mined;
use praline_solidity::{Coverage, GasUsage, Project};
use std::{
    collections::VecDeque,
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::sync::mpsc::UnboundedReceiver;

/// The number of jobs that share a thread.
const BATCH_MAX: usize = 256;
/// The time after which a batch ends early, and frees its room and the contracts that it has parsed.
const BATCH_TIME: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(super) enum Job {
    Block(Mined),
    Call(Asked),
}

/// A call or an estimate, with the chain on which it ran.
#[derive(Debug)]
pub(super) struct Asked {
    pub(super) call: Arc<TracedCall>,
    pub(super) view: View,
    pub(super) block: BlockId,
    pub(super) gas: CallGas,
    pub(super) has_failed: bool,
}

/// The counts of some jobs.
#[derive(Default)]
struct Batch {
    coverage: Counts<Coverage>,
    gas: Counts<GasUsage>,
    transactions: u64,
    calls: u64,
}

/// Returns the rough memory of a call, bytes.
pub(super) fn bytes(call: &TracedCall) -> usize {
    const ENTRY_BYTES: usize = 128;
    let request = &call.request;
    let accounts = call
        .state
        .iter()
        .flat_map(|state| state.values())
        .map(|account| {
            let slots = [&account.state, &account.state_diff]
                .into_iter()
                .flatten()
                .map(std::collections::HashMap::len);
            account.code.as_ref().map_or(0, |code| code.len())
                + (1 + slots.sum::<usize>()) * ENTRY_BYTES
        });
    let input = request.input.input().map_or(0, |input| input.len());
    input
        + request
            .access_list
            .as_ref()
            .map_or(0, alloy::eips::eip2930::AccessList::size)
        + accounts.sum::<usize>()
}

/// Does the jobs of a lane in order, until the server stops.
pub(super) async fn work(
    meter: Weak<Meter>,
    lane: usize,
    mut queue: UnboundedReceiver<(Job, u64)>,
) -> Option<()> {
    loop {
        let mut jobs = Vec::new();
        queue.recv_many(&mut jobs, BATCH_MAX).await;
        let (meter, mut jobs) = (meter.upgrade()?, VecDeque::from(jobs));
        let cost = |jobs: &VecDeque<(Job, u64)>| jobs.iter().map(|(_, cost)| cost).sum::<u64>();
        while !jobs.is_empty() {
            let (working, before) = (Arc::clone(&meter), cost(&jobs));
            jobs = blocking(&*meter.host, move || working.measure(jobs))
                .await
                .unwrap_or_default();
            meter.lanes[lane].finish(before - cost(&jobs));
        }
    }
}

impl Meter {
    /// Measures the first jobs, and returns the others.
    fn measure(&self, mut jobs: VecDeque<(Job, u64)>) -> VecDeque<(Job, u64)> {
        let (lookup, mut batch) = (Lookup::new(&self.contracts, None), Batch::default());
        let end = self.host.uptime() + BATCH_TIME;
        while let Some((job, _)) = jobs.pop_front() {
            let host = Arc::clone(&self.host);
            let stopwatch = Deadline::new(host, &self.limits, None, CancelFlag::new());
            let limits = TraceLimits {
                bytes: self.limits.response_bytes,
                stopwatch: &stopwatch,
                memory: None,
            };
            let measured = match job {
                Job::Block(mined) => {
                    self.measure_block(&mined, &lookup.project(&mined.view), limits, &mut batch)
                }
                Job::Call(asked) => {
                    measure_call(&asked, &lookup.project(&asked.view), limits, &mut batch)
                }
            };
            if let Err(error) = measured {
                tracing::warn!("cannot measure an execution: {}", error.message());
            }
            if self.host.uptime() > end {
                break;
            }
        }
        if let Some(ledger) = &self.coverage {
            ledger
                .lock()
                .add(&batch.coverage, batch.transactions + batch.calls);
        }
        if let Some(ledger) = self
            .gas
            .as_ref()
            .filter(|_| batch.transactions + batch.gas.missed > 0)
        {
            ledger.lock().add(&batch.gas, batch.transactions);
        }
        jobs
    }

    fn measure_block(
        &self,
        mined: &Mined,
        project: &Project,
        limits: TraceLimits<'_>,
        batch: &mut Batch,
    ) -> Result<(), RpcError> {
        let Mined {
            block,
            indexes,
            state,
            view,
            ..
        } = mined;
        let mut left = indexes.len() as u64;
        let mut count = |index: usize, frames: Vec<paths::Frame>| {
            if self.coverage.is_some() && !batch.coverage.tally.add(&frames, project) {
                batch.coverage.unknown.add(&frames, project);
            }
            if self.gas.is_some() {
                let gas = block.receipts[index].gas_used;
                batch.gas.tally.add(&frames, gas, project);
                batch.gas.unknown.add(&frames, project);
            }
            batch.transactions += 1;
            left -= 1;
        };
        let ran = on_state(view, block, Some(block.hash), state, |traced| {
            Ok(paths::of_transactions(traced, indexes, limits, &mut count)?)
        });
        batch.coverage.missed += left;
        batch.gas.missed += left;
        ran
    }
}

fn measure_call(
    asked: &Asked,
    project: &Project,
    limits: TraceLimits<'_>,
    batch: &mut Batch,
) -> Result<(), RpcError> {
    let ran = at(&asked.view, asked.block, asked.gas, |context| {
        match paths::of_call(context, &asked.call, limits) {
            // The request was refused before any code ran.
            Err(TraceError::Call(_)) if asked.has_failed => Ok(Vec::new()),
            frames => Ok(frames?),
        }
    });
    let frames = ran.inspect_err(|_| batch.coverage.missed += 1)?;
    // Another outcome than the client's means that its request has failed for another reason.
    if frames
        .first()
        .is_some_and(|root| root.has_succeeded != asked.has_failed)
    {
        if !batch.coverage.tally.add(&frames, project) {
            batch.coverage.unknown.add(&frames, project);
        }
        batch.calls += 1;
    }
    Ok(())
}
