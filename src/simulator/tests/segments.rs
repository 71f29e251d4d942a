//! The power fails while the log removes several segments. Random runs are too short for this.
//!
//! `conditions` tests the failpoint for this case, and `consensus/disk/removal/tests.rs` the removal in isolation.

use super::*;
use crate::{
    plan::{ClusterConfig, Fault, Operation, RunPlan, Step},
    simulation::run_plan,
};
use praline_consensus::{ConsensusConfig, disk::Sizes};
use std::time::Duration;

/// A segment's header takes 4,096 bytes. With no room after it, each write would create a segment and sync the
/// directory.
const SIZES: Sizes = Sizes {
    segment_bytes: 8_192,
    window_bytes: 4_096,
};

/// Fills small segments, takes checkpoints that free several of them at once, and cuts the power at times.
fn run_of(seed: u64) -> Report {
    let ms = Duration::from_millis;
    let write = |at: u64| Step::Send(1 + at % 3, Operation::Push(at % 3));
    let loss = |at: u64| Step::Fault(Fault::PowerLossAt(1 + at % 3, (7 * at + seed) % 40));
    let writes = (0..600).map(|at| (ms(500 + 4 * at), write(at)));
    let losses = (0..40).map(|at| (ms(800 + 50 * at), loss(at)));
    let mut steps: Vec<_> = writes.chain(losses).collect();
    steps.sort_by_key(|(at, _)| *at);
    let config = ClusterConfig {
        consensus: ConsensusConfig {
            checkpoint_every_entries: 80,
            keep_entries: 0,
            ..ConsensusConfig::default()
        },
        sizes: SIZES,
        ..ClusterConfig::default()
    };
    run_plan(&Settings::new(seed, 0), RunPlan { config, steps })
}

#[test]
fn log_segments_are_removed_without_a_gap() {
    for seed in 0..8 {
        let report = run_of(seed);
        assert_eq!(report.violation, None, "{report}");
    }
}
