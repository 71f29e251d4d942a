//! Runs a simulation in increments of virtual time, and reports its result.

use crate::{
    ManualFault, Report, Settings,
    plan::RunPlan,
    scenario, view,
    world::{
        cluster::Cluster,
        executor::{Run, RunError, START_TIME},
    },
};
use serde_json::Value;
use std::{cell::RefCell, collections::VecDeque, rc::Rc, time::Duration};

/// An unfinished run. A thread has at most one.
#[derive(derive_more::Debug)]
#[debug("Simulation(settings: {:?})", settings)]
pub struct Simulation {
    settings: Settings,
    nodes: u64,
    /// The manual faults that have not happened yet, by time.
    orders: VecDeque<ManualFault>,
    /// `None` after the run has ended.
    run: Option<Run<()>>,
    /// The limit of the last call of [`Simulation::advance`].
    reached: Duration,
    cluster: Rc<RefCell<Option<Cluster>>>,
    report: Option<Report>,
}

impl Simulation {
    /// Starts a run.
    pub fn new(settings: &Settings) -> Self {
        let mut plan = RunPlan::new(settings.seed, settings.steps, &settings.conditions);
        if let Some(only) = &settings.only {
            let mut number = 0;
            plan.steps.retain(|_| {
                number += 1;
                only.contains(&number)
            });
        }
        Self::with_plan(settings, plan)
    }

    /// Starts a run with a plan. The seed in `settings` gives all other random numbers.
    pub(super) fn with_plan(settings: &Settings, plan: RunPlan) -> Self {
        let mut orders = settings.orders.clone();
        orders.sort_unstable();
        let cluster = Rc::default();
        let nodes = plan.config.nodes;
        let scenario = scenario::scenario(plan, Rc::clone(&cluster));
        Self {
            settings: settings.clone(),
            nodes,
            orders: orders.into(),
            run: Some(Run::begin(settings.seed, settings.keep_trace, scenario)),
            reached: Duration::ZERO,
            cluster,
            report: None,
        }
    }

    /// Runs until `limit`, measured from the start. Returns the report once the run has ended.
    pub fn advance(&mut self, limit: Duration) -> Option<&Report> {
        self.reached = limit;
        while let Some(run) = &mut self.run {
            let fault = self.orders.front().copied();
            let fault = fault.filter(|fault| fault.at() <= limit);
            let until = fault.map_or(limit, ManualFault::at);
            if let Some(result) = run.advance(START_TIME.saturating_add(until)) {
                self.end(result.err());
                break;
            }
            let Some(fault) = fault else {
                break;
            };
            self.orders.pop_front();
            self.inject(fault);
        }
        self.report.as_ref()
    }

    /// Adds a fault that happens as soon as the run continues. `fault` has no time, as in `kill:2`.
    pub fn add_fault(&mut self, fault: &str) -> Result<(), String> {
        let now_ms = self.reached.as_nanos().div_ceil(1_000_000);
        let fault: ManualFault = format!("{now_ms}:{fault}").parse()?;
        let index = self.orders.partition_point(|other| *other <= fault);
        self.orders.insert(index, fault);
        self.settings.orders.push(fault);
        Ok(())
    }

    fn inject(&self, fault: ManualFault) {
        // There is no cluster yet while the foreign one runs, which gets no faults.
        if let Some(cluster) = &*self.cluster.borrow() {
            cluster.inject(fault.fault());
        }
    }

    /// Returns the state of the cluster as JSON; `None` before it has started and after the run has ended.
    pub fn view(&self) -> Option<Value> {
        self.run.as_ref()?;
        self.cluster.borrow().as_ref().map(view::view)
    }

    /// Returns the settings that reproduce the run.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    fn end(&mut self, error: Option<RunError>) {
        let Some(run) = self.run.take() else {
            return;
        };
        let (trace, now) = run.end();
        let cluster = self.cluster.borrow_mut().take();
        let statistics = cluster.as_ref().map_or_default(scenario::statistics);
        let error = error.map(|error| match error {
            RunError::NothingToDo => "deadlock: all tasks wait for each other".to_owned(),
            RunError::Panicked(reason) => format!("the simulator panicked: {reason}"),
            RunError::Endless => "livelock: tasks wake each other without end".to_owned(),
        });
        self.report = Some(Report {
            settings: self.settings.clone(),
            nodes: self.nodes,
            digest: trace.digest,
            events: trace.events,
            simulated: now.saturating_sub(START_TIME),
            operations: statistics.operations,
            entries: statistics.entries,
            snapshots: statistics.snapshots,
            faults: statistics.faults,
            violation: statistics.violation.or(error),
            trace: trace.lines,
        });
    }
}

/// Runs a simulation to its end.
pub fn run(settings: &Settings) -> Report {
    Simulation::new(settings).finish()
}

/// Runs a plan to its end.
#[cfg(test)]
pub(super) fn run_plan(settings: &Settings, plan: RunPlan) -> Report {
    Simulation::with_plan(settings, plan).finish()
}

impl Simulation {
    fn finish(mut self) -> Report {
        self.advance(Duration::MAX);
        match self.report.take() {
            Some(report) => report,
            None => unreachable!("a run without a time limit has an end"),
        }
    }
}
