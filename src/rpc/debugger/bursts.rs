//! Counts failed calls instead of explaining them, while they arrive faster than anybody can read.
//!
//! *Invariant.* The newest counted failures keep their chains, and are examined when somebody lists
//! the failures or the burst ends. So a failed test still gets the explanation of its own call.

use super::{
    explanations::{Failure, finish_due, list_in_background},
    failed_calls::CALLS_MAX,
    printer::Print,
};
use crate::{
    context::{Context, call::Call},
    protocol::error::Explanation,
};
use alloy::{
    primitives::{Bytes, TxKind, map::HashMap},
    sol_types::{Panic, Revert, SolError as _},
};
use parking_lot::Mutex;
use std::{
    collections::VecDeque,
    mem,
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::sync::OwnedSemaphorePermit;

/// More than this many failures in a second are a burst. `docs/contracts.md` states the number.
const RATE: usize = 100;
const SECOND: Duration = Duration::from_secs(1);
/// A failure that follows this much silence is explained in any case.
const SILENCE: Duration = Duration::from_millis(100);
/// A burst is looked at this often, and a new one begins after so many looks.
const LOOK_PERIOD: Duration = Duration::from_millis(250);
const LOOKS_MAX: usize = 40;
/// The limit on the kinds that a burst explains.
const KINDS_MAX: usize = 100;
/// The limit on the input and on the revert data of a failure that is kept, bytes.
const DATA_BYTES_MAX: usize = 64 << 10;

/// The method, the called address and function, and the error without its arguments.
type Kind = (&'static str, Option<TxKind>, Option<[u8; 4]>, Bytes);

/// The failures of a running burst; `None` once it has ended.
type Running = Mutex<Option<Burst>>;

#[derive(Default)]
struct Burst {
    /// The explanation of the first failure of each kind.
    firsts: HashMap<Kind, Explanation>,
    /// The newest counted failures, the oldest first.
    waiting: VecDeque<(Call, Failure)>,
    counted: u64,
}

/// The pace of a chain's failed calls.
#[derive(Debug, Default)]
pub(crate) struct Bursts(Mutex<Pace>);

#[derive(Debug, Default)]
struct Pace {
    /// The uptimes of the last failures.
    times: VecDeque<Duration>,
    failures: u64,
    /// Its task owns the burst, because the waiting calls would keep their chain alive otherwise.
    running: Weak<Running>,
}

impl Pace {
    fn is_fast(&self, now: Duration) -> bool {
        self.times.len() > RATE && now < self.times[0] + SECOND
    }
}

/// What the pace says about one failure.
pub(super) struct Arrival {
    /// Its place among the failures of its chain.
    pub(super) number: u64,
    burst: Option<Arc<Running>>,
    follows_silence: bool,
}

impl Bursts {
    /// Notes a failure, which may begin a burst.
    pub(super) fn arrive(&self, call: &Call) -> Arrival {
        let host = &call.node.host;
        let now = host.uptime();
        let mut pace = self.0.lock();
        let follows_silence = pace.times.back().is_none_or(|last| now > *last + SILENCE);
        if pace.times.len() > RATE {
            pace.times.pop_front();
        }
        pace.times.push_back(now);
        pace.failures += 1;

        let mut burst = pace.running.upgrade();
        if burst.is_none()
            && pace.is_fast(now)
            && let Some(place) = call.node.debugger.explanation_places.for_burst()
        {
            let new = burst.insert(Arc::new(Mutex::new(Some(Burst::default()))));
            pace.running = Arc::downgrade(new);
            host.spawn(Box::pin(watch(
                Arc::clone(&call.context),
                Arc::clone(new),
                place,
            )));
        }
        Arrival {
            number: pace.failures,
            burst,
            follows_silence,
        }
    }

    /// Takes the counted failures that have not been listed.
    pub(super) fn take_waiting(&self) -> VecDeque<(Call, Failure)> {
        let running = self.0.lock().running.upgrade();
        let waiting = running.and_then(|it| Some(mem::take(&mut it.lock().as_mut()?.waiting)));
        waiting.unwrap_or_default()
    }
}

impl Arrival {
    /// Returns the newest counted call, whose captured chain may serve this failure, too.
    pub(super) fn previous_call(&self) -> Option<Call> {
        let burst = self.burst.as_ref()?.lock();
        Some(burst.as_ref()?.waiting.back()?.0.clone())
    }

    /// Counts a failure, and returns the explanation that stands for it. Otherwise returns the
    /// failure, which `own` has to explain.
    pub(super) fn count(
        &self,
        call: &Call,
        mut failure: Failure,
        own: &Explanation,
    ) -> Result<Explanation, Failure> {
        let mut running = self.burst.as_deref().map(Mutex::lock);
        let Some(burst) = running.as_deref_mut().and_then(Option::as_mut) else {
            return Err(failure);
        };
        if !is_small(&failure) {
            return Err(failure);
        }

        let same = burst.waiting.iter().rposition(|(earlier, other)| {
            earlier.method == call.method
                && other.traced.request == failure.traced.request
                && (other.block, &other.data) == (failure.block, &failure.data)
        });
        if let Some((_, same)) = same.and_then(|index| burst.waiting.remove(index)) {
            failure.repetitions += same.repetitions;
        }

        let kind = kind_of(call, &failure);
        let first = burst.firsts.get(&kind).cloned();
        if first.is_none() && burst.firsts.len() < KINDS_MAX {
            burst.firsts.insert(kind, own.clone());
            return Err(failure);
        }
        if self.follows_silence {
            return Err(failure);
        }

        if burst.waiting.len() == CALLS_MAX {
            burst.waiting.pop_front();
        }
        burst.waiting.push_back((call.clone(), failure));
        burst.counted += 1;
        Ok(first.unwrap_or_else(|| own.clone()).borrowed())
    }
}

/// Returns whether the size of a failure has a low bound.
fn is_small(Failure { traced, data, .. }: &Failure) -> bool {
    let request = &traced.request;
    let input = request.input.input().map_or(0, |input| input.len());
    input.max(data.len()) <= DATA_BYTES_MAX
        && traced.state.is_none()
        && traced.block.is_none()
        && request.sidecar.is_none()
        && request
            .access_list
            .as_ref()
            .is_none_or(|list| list.is_empty())
        && request.authorization_list.is_none()
}

fn kind_of(call: &Call, Failure { traced, data, .. }: &Failure) -> Kind {
    let input = traced.request.input.input();
    // The argument of these two errors is what tells them apart.
    let error = match data.first_chunk() {
        Some(&Revert::SELECTOR | &Panic::SELECTOR) | None => data.clone(),
        Some(selector) => data.slice(..selector.len()),
    };
    let function = input.and_then(|input| input.first_chunk().copied());
    (call.method, traced.request.to, function, error)
}

/// Ends a burst once the failures have slowed down, or after some time, so that its number is
/// shown.
async fn watch(context: Arc<Context>, running: Arc<Running>, _place: OwnedSemaphorePermit) {
    let host = &context.node.host;
    let printer = &context.printer;
    for _ in 0..LOOKS_MAX {
        host.sleep(LOOK_PERIOD).await;
        if !printer.bursts.0.lock().is_fast(host.uptime()) {
            break;
        }
    }

    let Burst {
        waiting, counted, ..
    } = running.lock().take().unwrap_or_default();
    printer.bursts.0.lock().running = Weak::new();
    list_in_background(&context, waiting, None);
    if let Some(Print(print)) = &printer.stack_traces
        && counted > 0
    {
        print(&format!(
            "More than {RATE} calls failed in a second, so from then on only the first of each \
             kind was explained. Further failures: {counted}"
        ));
    }
    finish_due(&context).await;
}
