//! Runs a plan from its start to the final checks.
//!
//! `checks::convergence` has the final checks, and `checks::trials` the trials on the healthy cluster.

use crate::{
    checks::{convergence::check_healthy, history::Reply, responses},
    newest_blocks::NewestBlocks,
    plan::{ACCOUNTS, ClusterConfig, Operation, RunPlan, Step, Trial},
    workload::{baselines, chains::ChainClients, contracts},
    world::{
        cluster::{Cluster, EndedCluster},
        executor::{self, Timer},
        node::Common,
    },
};
use alloy::primitives::{B256, U256};
use praline_chain::{
    accounts::DevAccount,
    spec::{ChainSpec, Hardfork},
};
use std::{cell::RefCell, collections::BTreeMap, rc::Rc, sync::Arc, time::Duration};

/// The timeout for the writes to an earlier cluster.
const FOREIGN_LIMIT: Duration = Duration::from_secs(5);
/// The pause between two of these writes.
const FOREIGN_PAUSE: Duration = Duration::from_millis(5);

/// The statistics of a run.
#[derive(Debug, Default)]
pub(super) struct Statistics {
    pub(super) operations: (u64, u64),
    pub(super) entries: u64,
    pub(super) snapshots: u64,
    pub(super) faults: BTreeMap<&'static str, u64>,
    pub(super) violation: Option<String>,
}

/// Collects the statistics of a cluster.
pub(super) fn statistics(cluster: &Cluster) -> Statistics {
    let violation = cluster.violation();
    let log = cluster.invariants.log();
    let records = cluster.history.records();
    let done = records
        .iter()
        .filter(|record| matches!(record.reply, Some((_, Reply::Done(_) | Reply::Read { .. }))));
    Statistics {
        operations: (records.len() as u64, done.count() as u64),
        entries: log.by_index.len() as u64,
        snapshots: log.installed,
        faults: cluster.done(),
        violation,
    }
}

/// Returns the spec of a chain that is cheap to run.
pub(super) fn spec() -> Arc<ChainSpec> {
    spec_at(Hardfork::Shanghai)
}

fn spec_at(hardfork: Hardfork) -> Arc<ChainSpec> {
    let keys = (1..=ACCOUNTS).map(|number| B256::from(U256::from(number)));
    let accounts: Vec<DevAccount> = keys
        .filter_map(|key| DevAccount::from_key(key).ok())
        .collect();
    let balance = U256::from(10_u64).pow(U256::from(24));
    let genesis_s = executor::START_MS / 1000 - 1000;
    let mut spec = ChainSpec::dev(hardfork, genesis_s, accounts, balance);
    spec.dev.create2_deployer = hardfork > Hardfork::Shanghai;
    spec.genesis.alloc.extend([contracts::factory()]);
    Arc::new(spec)
}

/// Runs a plan and checks the result; `ended` receives the cluster.
pub(super) async fn scenario(plan: RunPlan, ended: Rc<RefCell<Option<Cluster>>>) {
    let mut spec = if plan.config.is_amsterdam {
        spec_at(Hardfork::Amsterdam)
    } else {
        spec()
    };
    Arc::make_mut(&mut spec).local.habits = crate::workload::habits::from_bits(plan.config.habits);
    let common = Common {
        spec,
        consensus: plan.config.consensus.clone(),
        sizes: plan.config.sizes,
        timeout_ms: plan.config.timeout_ms,
        kept_blocks: plan.config.kept_blocks,
        kept_seconds: plan.config.kept_seconds,
        has_chains: plan.config.has_chains,
        newest: NewestBlocks::default(),
    };
    let foreign = match plan.config.foreign_writes {
        0 => None,
        _ => Some(foreign(&plan.config, &common).await),
    };
    let cluster = Cluster::new(&plan.config, common, foreign);
    *ended.borrow_mut() = Some(cluster.clone());
    let begin = executor::now();
    let chains = plan.config.has_chains.then(ChainClients::default);
    if let Some(chains) = &chains {
        executor::spawn(chains.clone().run(cluster.clone()));
    }
    if plan.config.has_baselines {
        executor::spawn(baselines::run(cluster.clone(), plan.config.cuts_flushes));
    }
    for (at, step) in &plan.steps {
        Timer::at(begin + *at).await;
        if cluster.violation().is_some() {
            return;
        }
        match step {
            Step::Send(node, operation) => {
                if let Some(number) = cluster.send(*node, *operation) {
                    executor::record_event("ask", &[number, *node], || {
                        format!("operation {number} at node {node}: {operation:?}")
                    });
                }
            }
            Step::Fault(fault) => cluster.inject(*fault),
            Step::Nothing => {}
        }
    }
    cluster.heal(&plan.config);
    executor::record_event("healing", &[], String::new);
    if let Err(problem) = check(&cluster, &plan.config, chains.as_ref()).await {
        cluster.invariants.violated(problem);
    }
}

/// Checks the healed cluster, and again after each trial.
async fn check(
    cluster: &Cluster,
    config: &ClusterConfig,
    chains: Option<&ChainClients>,
) -> Result<(), String> {
    check_healthy(cluster).await?;
    // This trial loses a part of the history, so it comes last.
    let (last, others): (Vec<Trial>, Vec<Trial>) = config
        .trials
        .iter()
        .partition(|trial| matches!(trial, Trial::OldMajority(_)));
    for trial in others {
        cluster.run_trial(trial).await?;
    }
    if let Some(chains) = chains {
        chains.check(cluster).await?;
    }
    let checked = {
        let log = cluster.invariants.log();
        responses::check(&log, &cluster.history.records(), config.responds_in_time)
    };
    checked.map_or(Ok(()), Err)?;
    for trial in last {
        cluster.run_trial(trial).await?;
    }
    Ok(())
}

/// Runs an earlier cluster with the same config, and returns its disks.
async fn foreign(config: &ClusterConfig, common: &Common) -> EndedCluster {
    let config = ClusterConfig {
        late_ms: Vec::new(),
        leaving: 0,
        ..config.clone()
    };
    let common = Common {
        newest: NewestBlocks::default(),
        ..common.clone()
    };
    let cluster = Cluster::new(&config, common, None);
    let deadline = executor::now() + FOREIGN_LIMIT;
    let mut left = config.foreign_writes;
    while left > 0 && executor::now() < deadline {
        if let Some(leader) = cluster.leading() {
            cluster.send(leader.owner.node, Operation::Push(0));
            left -= 1;
        }
        Timer::after(FOREIGN_PAUSE).await;
    }
    cluster.close()
}
