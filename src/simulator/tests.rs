//! Tests that runs are reproducible, that failing runs shrink, and that known bugs are found (see [`failpoints`]).

#![allow(clippy::unwrap_used, clippy::print_stdout)]

mod bootstrap;
mod chains;
mod conditions;
mod failpoints;
mod leaders;
mod recovery;
mod repeats;
mod segments;

use super::*;
use praline_types::failpoint::{Failpoint, run_with};

/// Returns the cases of a sweep that this run tests.
fn sample(sweep: impl Iterator<Item = u64>) -> impl Iterator<Item = u64> {
    praline_test_features::sample(sweep, 5)
}

#[test]
fn a_seed_gives_the_same_events_again() {
    for seed in 0..4 {
        let settings = Settings::new(seed, STEPS);
        let (one, other) = (run(&settings), run(&settings));
        assert_eq!(
            (one.digest, one.events),
            (other.digest, other.events),
            "{one}"
        );
        assert!(one.events > 100, "{one}");
        let another = run(&Settings::new(seed + 100, STEPS));
        assert_ne!(one.digest, another.digest);
    }
}

/// The upstream network is slow and fails at times, and only every second member has its URL.
#[test]
fn a_cluster_forks_an_upstream_network() {
    for seed in 0..12 {
        let settings = Settings {
            conditions: "+fork".parse().unwrap(),
            ..Settings::new(seed, STEPS)
        };
        let report = run(&settings);
        assert_eq!(report.violation, None, "{report}");
    }
}

#[test]
fn a_cluster_runs_amsterdam() {
    for seed in 0..6 {
        let settings = Settings {
            conditions: "+amsterdam,+contracts".parse().unwrap(),
            ..Settings::new(seed, STEPS)
        };
        let report = run(&settings);
        assert_eq!(report.violation, None, "{report}");
    }
}

#[test]
fn some_seeds_draw_habits() {
    let habits_of = |seed| {
        plan::RunPlan::new(seed, 0, &Settings::new(seed, 0).conditions)
            .config
            .habits
    };
    let drawn = (0..300).filter(|seed| habits_of(*seed) != 0).count();
    assert!((20..80).contains(&drawn), "{drawn}");
}

#[test]
fn a_cluster_prunes_its_history() {
    let pruned = |settings: &Settings| {
        let mut plan = plan::RunPlan::new(settings.seed, settings.steps, &settings.conditions);
        plan.config.kept_blocks = Some(2);
        simulation::run_plan(settings, plan)
    };
    let with = |conditions: &str, seed| Settings {
        conditions: conditions.parse().unwrap(),
        ..Settings::new(seed, STEPS)
    };
    let calm = with("none", 0);
    assert!(pruned(&calm).entries > run(&calm).entries);
    let seeds = std::env::var("PRALINE_PRUNING_SEEDS").map_or(3, |count| count.parse().unwrap());
    for seed in 0..seeds {
        for conditions in ["+contracts", "+fork", "+wipe,+restore,+power-loss"] {
            let report = pruned(&with(conditions, seed));
            assert_eq!(report.violation, None, "{report}");
        }
    }
}

/// Clocks jump by up to five weeks, also those of a majority.
#[test]
fn wrong_clocks_prune_nothing() {
    let mut jumps = 0;
    for seed in 0..8 {
        let settings = Settings {
            conditions: "+clock,-fork".parse().unwrap(),
            ..Settings::new(seed, STEPS)
        };
        let mut plan = plan::RunPlan::new(seed, settings.steps, &settings.conditions);
        plan.config.kept_seconds = Some(7 * 86_400);
        for (_, step) in &mut plan.steps {
            if let plan::Step::Fault(plan::Fault::Clock(_, ms)) = step {
                *ms *= 10_000;
                jumps += 1;
            }
        }
        let report = simulation::run_plan(&settings, plan);
        assert_eq!(report.violation, None, "{report}");
    }
    assert!(jumps > 8, "{jumps}");
}

#[test]
fn a_failing_run_is_made_smaller_and_fails_again() {
    run_with(Failpoint::AppliedTwice, || {
        let failed = run(&Settings::new(0, STEPS));
        assert!(failed.violation.is_some(), "{failed}");
        let small = shrink(&failed, 40);
        let steps = small.settings.only.clone().unwrap();
        assert!((steps.len() as u64) < STEPS / 4, "{steps:?}");
        let again = run(&small.settings);
        assert_eq!(
            (again.digest, again.violation),
            (small.digest, small.violation)
        );
        assert!(small.settings.command().contains("--only"));
    });
}

#[test]
fn lists_of_steps_are_written_as_ranges() {
    let settings = Settings {
        only: Some([1, 2, 3, 7, 9, 10].into()),
        ..Settings::new(5, 60)
    };
    assert_eq!(
        settings.command(),
        "cargo run --release --bin simulator -- --seed 5 --steps 60 --only 1-3,7,9-10"
    );
}

#[test]
fn conditions_are_written_as_they_differ_from_the_usual() {
    let read = |text: &str| text.parse::<Conditions>().unwrap();
    assert_eq!(read(""), Conditions::default());
    assert_eq!(read("-wipe,-kill").to_string(), "-kill,-wipe");
    assert!(read("none,wipe").has(Condition::Wipe));
    assert!(!read("none,wipe").has(Condition::Kill));
    assert!(read("none,+wipe").is_certain(Condition::Wipe));
    assert!(!read("+wipe,-wipe").has(Condition::Wipe));
    for condition in Condition::ALL {
        for sign in ["-", "+"] {
            let other = read(&format!("{sign}{}", condition.name()));
            assert_eq!(read(&other.to_string()), other);
        }
    }
    assert!(
        "-wiped"
            .parse::<Conditions>()
            .unwrap_err()
            .contains("wiped")
    );
}
