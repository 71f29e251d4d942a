//! Measures coverage and gas, if the node's flags ask for that.
//!
//! The member that has received a transaction or a call executes it a second time ([`work`]), on a state that no revert
//! can change. Each member has the counts of all in its [`ledger`]s, which the [`members`] exchange.
//!
//! *Invariants.* Nothing here changes a chain. A report has all executions whose responses preceded its request.

mod lane;
mod ledger;
mod members;
mod work;

use super::contracts::Contracts;
use crate::{
    context::{call::Call, host::Host},
    protocol::limits::{Group, Limits},
};
use alloy::eips::BlockId;
use futures::{FutureExt as _, future::BoxFuture};
use lane::Lane;
use ledger::{Counts, Ledger, Tally};
use members::Peer;
use parking_lot::Mutex;
use praline_chain::{cancel::CancelFlag, evm::trace::TracedCall};
use praline_replica::{
    api::Backend,
    observer::{Mined, Observer},
};
use praline_solidity::{Coverage, CoverageReport, Gap, GasRow, GasUsage, Project, Scope};
use std::sync::{Arc, Weak};
use work::{Asked, Job};

pub(crate) use members::Occasion;

/// What a node measures, with the files for the reports at its end. An empty path means no file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Measures {
    /// The coverage of Solidity sources.
    pub coverage: Option<std::path::PathBuf>,
    /// The kinds of sources that coverage includes beside the project's own, such as `dependencies`.
    pub include: Vec<String>,
    /// The globs of the sources that both reports leave out.
    pub exclude: Vec<String>,
    /// Whether coverage leaves out what is undecided.
    pub skip_undecided: bool,
    /// The gas by function.
    pub gas_report: Option<std::path::PathBuf>,
}

/// The index of the lane for blocks. Those before it are for the calls of each [`Group`].
const BLOCKS: usize = Group::ALL.len();

/// The measurements of a node, which all its chains share.
#[derive(derive_more::Debug)]
#[debug("Meter")]
pub(crate) struct Meter {
    coverage: Option<Mutex<Ledger<Coverage>>>,
    gas: Option<Mutex<Ledger<GasUsage>>>,
    /// What a report has unless its request says otherwise.
    defaults: Measures,
    lanes: Vec<Lane<Job>>,
    contracts: Arc<Contracts>,
    host: Arc<dyn Host>,
    limits: Limits,
}

/// The sum over all members, with what it lacks.
#[derive(Debug)]
pub(crate) struct Sum<T> {
    tally: T,
    unknown: Option<Gap>,
    pub(crate) warnings: Vec<String>,
}

impl Sum<Coverage> {
    pub(crate) fn report(&self, project: &Project, scope: &Scope) -> CoverageReport {
        let mut report = self.tally.report_within(project, scope);
        report.gaps.extend(self.unknown.clone());
        report
    }
}

impl Sum<GasUsage> {
    pub(crate) fn rows(&self, project: &Project, scope: &Scope) -> (Vec<GasRow>, Vec<Gap>) {
        (
            self.tally.rows_within(project, scope),
            Vec::from_iter(self.unknown.clone()),
        )
    }
}

/// Returns the warnings of a report that has no place for its gaps.
pub(crate) fn with_gaps(warnings: Vec<String>, gaps: Vec<Gap>) -> Vec<String> {
    (warnings.into_iter())
        .chain(gaps.into_iter().map(|gap| gap.message))
        .collect()
}

/// A thing that a node can measure.
pub(crate) trait Measure: Tally {
    /// The flag that asks for it.
    const FLAG: &'static str;
    fn ledger(meter: &Meter) -> Option<&Mutex<Ledger<Self>>>;
    /// Picks the value for this one.
    fn pick(coverage: bool, gas: bool) -> bool;
}

impl Tally for Coverage {
    fn merge(&mut self, other: &Self) {
        Self::merge(self, other);
    }

    fn bytes(&self) -> usize {
        Self::bytes(self)
    }
}

impl Measure for Coverage {
    const FLAG: &'static str = "--coverage";

    fn ledger(meter: &Meter) -> Option<&Mutex<Ledger<Self>>> {
        meter.coverage.as_ref()
    }

    fn pick(coverage: bool, _: bool) -> bool {
        coverage
    }
}

impl Tally for GasUsage {
    fn merge(&mut self, other: &Self) {
        Self::merge(self, other);
    }

    fn bytes(&self) -> usize {
        Self::bytes(self)
    }
}

impl Measure for GasUsage {
    const FLAG: &'static str = "--gas-report";

    fn ledger(meter: &Meter) -> Option<&Mutex<Ledger<Self>>> {
        meter.gas.as_ref()
    }

    fn pick(_: bool, gas: bool) -> bool {
        gas
    }
}

impl Meter {
    /// Starts to measure, unless nothing is asked for. `origin` is random, and tells this start from all others.
    pub(crate) fn start(
        measures: &Measures,
        origin: u64,
        contracts: &Arc<Contracts>,
        host: &Arc<dyn Host>,
        limits: &Limits,
    ) -> Option<Arc<Self>> {
        let (coverage, gas) = (&measures.coverage, &measures.gas_report);
        coverage.as_ref().or(gas.as_ref())?;
        let (lanes, queues): (_, Vec<_>) = (0..=BLOCKS).map(|_| Lane::new()).unzip();
        let meter = Arc::new(Self {
            coverage: coverage.as_ref().map(|_| Mutex::new(Ledger::new(origin))),
            gas: gas.as_ref().map(|_| Mutex::new(Ledger::new(origin))),
            defaults: measures.clone(),
            lanes,
            contracts: Arc::clone(contracts),
            host: Arc::clone(host),
            limits: limits.clone(),
        });
        for (lane, jobs) in queues.into_iter().enumerate() {
            let working = work::work(Arc::downgrade(&meter), lane, jobs);
            host.spawn(Box::pin(working.map(drop)));
        }
        let exchanging = members::exchange_regularly(Arc::downgrade(&meter));
        host.spawn(Box::pin(exchanging.map(drop)));
        Some(meter)
    }

    /// Returns the sources of a report. The error is a message for the user.
    pub(crate) fn scope(
        &self,
        include: Option<&[String]>,
        exclude: Option<&[String]>,
    ) -> Result<Scope, String> {
        let mut scope = Scope::including(include.unwrap_or(&self.defaults.include));
        scope.skips_undecided = self.defaults.skip_undecided;
        scope.excluding(exclude.unwrap_or(&self.defaults.exclude))
    }

    /// Measures the transactions of a chain from now on.
    pub(crate) fn observe(self: &Arc<Self>, backend: &dyn Backend) {
        let observer: Weak<Self> = Arc::downgrade(self);
        backend.observe(observer);
    }

    /// Waits until a further block may wait to be measured.
    pub(crate) async fn room(&self) {
        self.lanes[BLOCKS].room().await;
    }

    /// Waits until all executions so far are measured.
    async fn catch_up(&self) {
        futures::future::join_all(self.lanes.iter().map(Lane::caught_up)).await;
    }

    /// Returns the sum over all members, or `None` if this node does not measure that. With `reset`, all members then
    /// begin at zero.
    pub(crate) async fn sum<T: Measure>(&self, occasion: Occasion, reset: bool) -> Option<Sum<T>> {
        let (ledger, main) = (T::ledger(self)?, self.contracts.main()?);
        if occasion == Occasion::Report {
            // A block may have been mined through another member. Without a majority, none was.
            drop(main.read().await);
        }
        self.catch_up().await;
        let peers = self.exchange(&*main, occasion).await;
        let Counts {
            tally,
            missed,
            unknown,
        } = {
            let mut ledger = ledger.lock();
            let sum = ledger.sum();
            if reset {
                ledger.reset();
            }
            sum
        };
        if reset {
            self.exchange(&*main, occasion).await;
        }
        let mut warnings = Vec::new();
        for (name, peer) in peers {
            warnings.extend(match peer {
                // Members that stop together have left their counts.
                Peer::Silent if occasion == Occasion::End => None,
                Peer::Silent => Some(format!(
                    "{name} does not respond, so its last requests may be missing"
                )),
                Peer::Measures { coverage, gas } if T::pick(coverage, gas) => None,
                Peer::Measures { .. } => Some(format!(
                    "{name} runs without `{}`, so its requests are missing",
                    T::FLAG
                )),
            });
        }
        if missed > 0 {
            warnings.push(format!("executions that exceeded a limit are missing: {missed}; the log of their node names it"));
        }
        Some(Sum {
            tally,
            unknown: unknown.gap(),
            warnings,
        })
    }
}

impl Observer for Meter {
    fn mined(&self, mined: Mined) {
        self.lanes[BLOCKS].push(Job::Block(mined));
    }

    fn respond(self: Arc<Self>, message: String) -> BoxFuture<'static, String> {
        Box::pin(async move { self.response_to(&message).await })
    }
}

/// Counts a call or a failed estimate for coverage, unless it is the page's, or lacks facts of a fork.
pub(crate) async fn count_call(
    call: &Call,
    asked: &Arc<TracedCall>,
    block: BlockId,
    has_failed: bool,
) {
    let meter = call
        .node
        .debugger
        .meter()
        .filter(|meter| meter.coverage.is_some());
    let Some(meter) = meter.filter(|_| call.is_reported()) else {
        return;
    };
    // The box keeps this out of the future of each call.
    Box::pin(async move {
        let took = call.node.host.uptime().saturating_sub(call.began);
        let cost = u64::try_from(took.as_millis()).unwrap_or(0) + (work::bytes(asked) >> 16) as u64;
        // A revert could remove an old state.
        let is_old = !block.is_latest() && !block.is_pending();
        let reader = if is_old { call.pinned() } else { call.clone() };
        let Ok(view) = reader.view().await else {
            return;
        };
        let job = Job::Call(Asked {
            call: Arc::clone(asked),
            view: view.cancelled_by(CancelFlag::within(&call.caller.quota.node_limits)),
            block,
            gas: call.node.limits().call_gas.of(call.group()),
            has_failed,
        });
        meter.lanes[call.group() as usize].admit(job, cost).await;
    })
    .await;
}
