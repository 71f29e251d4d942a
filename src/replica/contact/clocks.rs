//! Compares the wall clocks of the members, and gives a node the majority's time if its own is far from it.
//!
//! Another member's clock is kept as its distance from this node's monotonic clock. So a jump of this node's wall clock
//! shows at once, and a member that is down still counts.

use crate::environment::Environment;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use praline_types::{MemberId, RequestId};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The distance from the cluster's time beyond which a clock is wrong.
const OFFSET_MS_MAX: u64 = 5_000;

/// The clocks of the other members.
#[derive(Debug, Default)]
pub(crate) struct Clocks(Mutex<BTreeMap<MemberId, Clock>>);

#[derive(Clone, Copy, Debug)]
pub(super) struct Clock {
    /// The wall clock less this node's monotonic one, milliseconds.
    pub(super) base_ms: i64,
    pub(super) votes: bool,
}

impl Clocks {
    pub(super) fn set(&self, member: MemberId, clock: Clock) {
        self.0.lock().insert(member, clock);
    }

    pub(super) fn retain(&self, is_member: impl Fn(&MemberId) -> bool) {
        self.0.lock().retain(|id, _| is_member(id));
    }

    /// Returns the median of all voters' clocks. Of two it is the earlier one, because a chain's time cannot go back.
    fn median(&self, own_ms: i64) -> i64 {
        let others = self.0.lock();
        let voters = others.values().filter(|clock| clock.votes);
        let mut all: Vec<i64> = voters.map(|clock| clock.base_ms).chain([own_ms]).collect();
        let middle = (all.len() - 1) / 2;
        *all.select_nth_unstable(middle).1
    }

    /// Returns by how much each known clock is ahead of the cluster's time, milliseconds.
    pub(super) fn offsets(
        &self,
        own: MemberId,
        machine: &dyn Environment,
    ) -> BTreeMap<MemberId, i64> {
        let own_ms = base(machine.now_ms(), machine.monotonic_ms());
        let median = self.median(own_ms);
        let others = self.0.lock();
        let all = others
            .iter()
            .map(|(id, clock)| (*id, clock.base_ms))
            .chain([(own, own_ms)]);
        all.map(|(id, base_ms)| (id, base_ms.saturating_sub(median)))
            .collect()
    }
}

pub(super) fn base(wall_ms: u64, monotonic_ms: u64) -> i64 {
    wall_ms.wrapping_sub(monotonic_ms).cast_signed()
}

/// Describes a clock that is wrong.
pub(super) fn warning(name: &str, offset_ms: i64) -> Option<String> {
    let side = if offset_ms > 0 { "ahead of" } else { "behind" };
    (offset_ms.unsigned_abs() > OFFSET_MS_MAX).then(|| {
        let span = span_text((offset_ms.unsigned_abs() + 500) / 1000);
        format!(
            "the clock of {name} is {span} {side} the other members' time, which blocks get; set it"
        )
    })
}

/// Returns a time in its largest unit of which it has two.
pub(crate) fn span_text(seconds: u64) -> String {
    let units = [(86_400, "days"), (3_600, "hours"), (60, "minutes")];
    let (unit, name) = units
        .into_iter()
        .find(|(unit, _)| seconds >= 2 * unit)
        .unwrap_or((1, "seconds"));
    format!("{} {name}", seconds.saturating_add(unit / 2) / unit)
}

/// A machine whose wall clock is replaced by the cluster's time while it is wrong.
#[derive(Debug)]
pub(super) struct Corrected {
    pub(super) machine: Arc<dyn Environment>,
    pub(super) clocks: Arc<Clocks>,
}

impl Environment for Corrected {
    fn memory(&self) -> Option<crate::environment::MemoryUse> {
        self.machine.memory()
    }

    fn now_ms(&self) -> u64 {
        let now_ms = self.machine.now_ms();
        let own_ms = base(now_ms, self.machine.monotonic_ms());
        let error_ms = self.clocks.median(own_ms).saturating_sub(own_ms);
        if error_ms.unsigned_abs() > OFFSET_MS_MAX {
            now_ms.saturating_add_signed(error_ms)
        } else {
            now_ms
        }
    }

    fn monotonic_ms(&self) -> u64 {
        self.machine.monotonic_ms()
    }

    fn request_id(&self) -> RequestId {
        self.machine.request_id()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        self.machine.sleep(duration)
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) {
        self.machine.spawn(task);
    }

    fn spawn_producer(&self, task: BoxFuture<'static, ()>) {
        self.machine.spawn_producer(task);
    }

    fn producer_blocks_log(&self) -> bool {
        self.machine.producer_blocks_log()
    }

    fn yield_to_requests(&self) -> BoxFuture<'static, ()> {
        self.machine.yield_to_requests()
    }

    fn compute(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        self.machine.compute(work)
    }
}
