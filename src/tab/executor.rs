//! Runs tasks and timers on the worker's single thread.
//!
//! *Invariant.* The executor yields to the browser's event loop after [`TURN_MS`], so that messages from the relay and
//! the page arrive under load too. A round through the event loop takes less than 0.1 ms.

use super::host;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use std::{
    cmp::Reverse,
    collections::{BinaryHeap, VecDeque},
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Poll, Wake, Waker},
    time::Duration,
};

/// How long tasks run before the executor yields to the event loop, in milliseconds.
const TURN_MS: f64 = 8.0;
/// Sleeps shorter than this only yield: openraft sleeps for a microsecond in every commit, and a browser's timer takes
/// milliseconds.
const SHORT: Duration = Duration::from_micros(100);

#[derive(Default)]
struct Queue {
    ready: VecDeque<Arc<Task>>,
    timers: BinaryHeap<Reverse<Alarm>>,
    next_timer: u64,
    /// Whether a call of [`run`] is scheduled or in progress.
    is_scheduled: bool,
}

static QUEUE: Mutex<Option<Queue>> = Mutex::new(None);

fn queue<T>(change: impl FnOnce(&mut Queue) -> T) -> T {
    change(QUEUE.lock().get_or_insert_default())
}

struct Task {
    /// `None` while the task is being polled, and after it has completed.
    future: Mutex<Option<BoxFuture<'static, ()>>>,
    is_queued: AtomicBool,
}

impl Wake for Task {
    fn wake(self: Arc<Self>) {
        if self.is_queued.swap(true, Ordering::Relaxed) {
            return;
        }
        let is_scheduled = queue(|queue| {
            queue.ready.push_back(self);
            std::mem::replace(&mut queue.is_scheduled, true)
        });
        if !is_scheduled {
            host::schedule();
        }
    }
}

impl Task {
    fn run(self: Arc<Self>) {
        self.is_queued.store(false, Ordering::Relaxed);
        let Some(mut future) = self.future.lock().take() else {
            return;
        };
        let waker = Waker::from(Arc::clone(&self));
        if future
            .as_mut()
            .poll(&mut Context::from_waker(&waker))
            .is_pending()
        {
            *self.future.lock() = Some(future);
        }
    }
}

/// Spawns a task.
pub(crate) fn spawn(task: BoxFuture<'static, ()>) {
    Arc::new(Task {
        future: Mutex::new(Some(task)),
        is_queued: AtomicBool::new(false),
    })
    .wake();
}

/// Runs the ready tasks for up to [`TURN_MS`].
pub(crate) fn run() {
    let end = host::now() + TURN_MS;
    fire_timers();
    queue(|queue| queue.is_scheduled = true);
    while host::now() < end {
        let Some(task) = queue(|queue| queue.ready.pop_front()) else {
            break;
        };
        task.run();
    }
    let (is_busy, next) = queue(|queue| {
        queue.is_scheduled = !queue.ready.is_empty();
        let next = queue.timers.peek().map(|Reverse(alarm)| alarm.at);
        (queue.is_scheduled, next)
    });
    if is_busy {
        host::schedule();
    } else if let Some(at) = next {
        host::wake((at.as_secs_f64() * 1000.0 - host::now()).max(0.0));
    }
}

fn fire_timers() {
    let now = uptime();
    loop {
        let due = queue(|queue| {
            let is_due = queue
                .timers
                .peek()
                .is_some_and(|Reverse(alarm)| alarm.at <= now);
            is_due.then(|| queue.timers.pop()).flatten()
        });
        let Some(Reverse(alarm)) = due else {
            return;
        };
        let waker = alarm.waker.lock().take();
        waker.into_iter().for_each(Waker::wake);
    }
}

/// Returns the time since the worker's start.
pub(crate) fn uptime() -> Duration {
    Duration::from_secs_f64(host::now().max(0.0) / 1000.0)
}

struct Alarm {
    at: Duration,
    /// A sequence number that orders alarms with the same deadline.
    number: u64,
    /// `None` once the timer has fired or was dropped.
    waker: Arc<Mutex<Option<Waker>>>,
}

impl PartialEq for Alarm {
    fn eq(&self, other: &Self) -> bool {
        self.number == other.number
    }
}

impl Eq for Alarm {}

impl PartialOrd for Alarm {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Alarm {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.at, self.number).cmp(&(other.at, other.number))
    }
}

/// A future that completes at a deadline.
#[derive(Debug)]
pub(crate) struct Timer {
    at: Duration,
    /// Whether it only yields.
    is_short: bool,
    waker: Option<Arc<Mutex<Option<Waker>>>>,
}

impl Timer {
    /// Creates a timer that completes after `duration`.
    pub(crate) fn after(duration: Duration) -> Self {
        let is_short = duration < SHORT;
        let at = if is_short {
            Duration::ZERO
        } else {
            uptime().saturating_add(duration)
        };
        Self {
            at,
            is_short,
            waker: None,
        }
    }

    /// Creates a timer that completes when [`uptime`] reaches `at`.
    pub(crate) fn at(at: Duration) -> Self {
        Self {
            at,
            is_short: false,
            waker: None,
        }
    }
}

impl Future for Timer {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if std::mem::take(&mut self.is_short) {
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        if uptime() >= self.at {
            return Poll::Ready(());
        }
        if let Some(waker) = &self.waker {
            *waker.lock() = Some(context.waker().clone());
            return Poll::Pending;
        }
        let waker = Arc::new(Mutex::new(Some(context.waker().clone())));
        let at = self.at;
        let is_scheduled = queue(|queue| {
            let number = queue.next_timer;
            queue.next_timer += 1;
            queue.timers.push(Reverse(Alarm {
                at,
                number,
                waker: Arc::clone(&waker),
            }));
            queue.is_scheduled
        });
        // If `run` is scheduled or in progress, it sets the browser's timer when it finishes.
        if !is_scheduled {
            host::wake((at.as_secs_f64() * 1000.0 - host::now()).max(0.0));
        }
        self.waker = Some(waker);
        Poll::Pending
    }
}

impl Drop for Timer {
    fn drop(&mut self) {
        if let Some(waker) = &self.waker {
            waker.lock().take();
        }
    }
}
