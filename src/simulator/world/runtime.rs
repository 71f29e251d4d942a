//! Provides openraft's runtime with the simulated clock and tasks.

use super::{
    executor::{self, Timer},
    random::Random,
};
use openraft::OptionalSend;
use praline_consensus::single_thread::{LocalExecutor, SingleThread};
use rand::{SeedableRng as _, rngs::Xoshiro256PlusPlus};
use std::time::Duration;

/// openraft's runtime in a simulation.
pub(crate) type Simulated = SingleThread<VirtualTime>;

/// The tasks, clock and random numbers of the running simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct VirtualTime;

impl LocalExecutor for VirtualTime {
    type Timer = Timer;
    // A portable generator, so that a seed gives the same run on every platform.
    type Rng = Xoshiro256PlusPlus;

    fn spawn(task: impl Future<Output = ()> + OptionalSend + 'static) {
        executor::spawn(task);
    }

    fn now() -> Duration {
        executor::now()
    }

    fn sleep(duration: Duration) -> Timer {
        Timer::after(duration)
    }

    fn sleep_until(deadline: Duration) -> Timer {
        Timer::at(deadline)
    }

    fn rng() -> Self::Rng {
        Xoshiro256PlusPlus::seed_from_u64(executor::random(Random::next))
    }
}
