//! Executes transactions and calls again, beside the requests, and counts what they ran.

use super::{Meter, ledger::Counts};
use crate::{
    context::{
        execution::at,
        host::blocking,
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
use std::sync::{Arc, Weak};
use tokio::sync::mpsc::UnboundedReceiver;

/// The number of jobs that share a thread, and a look at the compiler's directories.
const BATCH_MAX: usize = 256;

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

/// Does the jobs in order, until the server stops.
pub(super) async fn work(meter: Weak<Meter>, mut queue: UnboundedReceiver<Job>) -> Option<()> {
    loop {
        let mut jobs = Vec::new();
        let count = queue.recv_many(&mut jobs, BATCH_MAX).await as u64;
        let meter = meter.upgrade()?;
        let working = Arc::clone(&meter);
        blocking(&*meter.host, move || working.measure(jobs)).await;
        meter
            .progress
            .send_modify(|progress| progress.done += count);
    }
}

impl Meter {
    fn measure(&self, jobs: Vec<Job>) {
        let (project, mut batch) = (self.contracts.project(), Batch::default());
        for job in jobs {
            let host = Arc::clone(&self.host);
            let stopwatch = Deadline::new(host, &self.limits, None, CancelFlag::new());
            let limits = TraceLimits {
                bytes: self.limits.response_bytes,
                stopwatch: &stopwatch,
                memory: None,
            };
            let measured = match job {
                Job::Block(mined) => self.measure_block(&mined, &project, limits, &mut batch),
                Job::Call(asked) => measure_call(&asked, &project, limits, &mut batch),
            };
            if let Err(error) = measured {
                tracing::warn!("cannot measure an execution: {}", error.message());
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
            if self.coverage.is_some() {
                batch.coverage.tally.add(&frames, project);
            }
            if self.gas.is_some() {
                let gas = block.receipts[index].gas_used;
                batch.gas.tally.add(&frames, gas, project);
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
        batch.coverage.tally.add(&frames, project);
        batch.calls += 1;
    }
    Ok(())
}
