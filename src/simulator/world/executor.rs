//! Runs all tasks of a simulation on one thread, with a virtual clock.
//!
//! *Invariants.* No real clock or source of randomness is read here. The seed decides which of the ready tasks runs
//! next, and time advances only when none is ready. Each task has an owner; when a process is killed, its tasks are
//! dropped at once.

mod timer;

pub(crate) use timer::Timer;

use super::random::Random;
use futures::channel::oneshot;
use parking_lot::Mutex;
use praline_types::task::panic_message;
use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet, hash_map::DefaultHasher},
    hash::{Hash as _, Hasher as _},
    panic::{AssertUnwindSafe, catch_unwind},
    pin::Pin,
    sync::{
        Arc, Once,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Wake, Waker},
    time::Duration,
};

/// The maximum number of polls in a run. Exceeding it counts as a livelock.
const STEPS_MAX: u64 = 10_000_000;
/// The virtual time at which a run begins. It is above zero, so that instants before the start can be represented.
pub(crate) const START_TIME: Duration = Duration::from_hours(1);
/// The wall clock at the start of a run, in Unix milliseconds.
pub(crate) const START_MS: u64 = 1_700_000_000_000;
/// The number of trace lines that are kept.
const TRACE_LINES_MAX: usize = 20_000;

/// The owner of a task: a process of a node, or the simulation. Values are never reused.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Owner {
    /// The node's id; 0 for the simulation.
    pub(crate) node: u64,
    /// The number of the process on this node.
    pub(crate) process: u64,
}

/// The simulation itself.
pub(crate) const SIMULATION: Owner = Owner {
    node: 0,
    process: 0,
};

type TaskId = u64;
type Future = Pin<Box<dyn std::future::Future<Output = ()>>>;

struct Task {
    owner: Owner,
    /// The client operation that the task belongs to; 0 for none.
    tag: u64,
    /// `None` while the task is being polled.
    future: Option<Future>,
    waker: Arc<TaskWaker>,
    /// The time until which the task is busy with the simulated work of its last poll.
    works_until: Duration,
}

struct TaskWaker {
    id: TaskId,
    queued: AtomicBool,
    queue: Arc<Mutex<Vec<TaskId>>>,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if !self.queued.swap(true, Ordering::Relaxed) {
            let mut queue = self.queue.lock();
            queue.push(self.id);
        }
    }
}

/// The state of a run.
struct Executor {
    now: Duration,
    random: Random,
    tasks: BTreeMap<TaskId, Task>,
    next_task: TaskId,
    woken: Arc<Mutex<Vec<TaskId>>>,
    ready: Vec<TaskId>,
    /// Tasks of frozen nodes.
    parked: Vec<TaskId>,
    frozen: BTreeSet<u64>,
    timers: BTreeMap<(Duration, u64), Waker>,
    next_timer: u64,
    /// Ready tasks that are still busy with simulated work.
    at_work: BTreeSet<(Duration, TaskId)>,
    /// The simulated duration of the current poll.
    work: Duration,
    current: (Owner, u64),
    /// Owners that are killed after the current poll.
    failed: Vec<(Owner, String)>,
    steps: u64,
    trace: DefaultHasher,
    lines: Option<Vec<String>>,
    events: u64,
}

thread_local! {
    static EXECUTOR: RefCell<Option<Executor>> = const { RefCell::new(None) };
}

/// The reason why a run cannot continue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RunError {
    /// Deadlock: no task is ready, and no timer is set.
    NothingToDo,
    /// Livelock: the run has exceeded [`STEPS_MAX`] polls.
    Endless,
    /// The simulator panicked.
    Panicked(String),
}

/// Accesses the state. A call outside of a run is a bug in the simulator.
fn with<T>(work: impl FnOnce(&mut Executor) -> T) -> T {
    EXECUTOR.with(|executor| match executor.borrow_mut().as_mut() {
        Some(executor) => work(executor),
        None => unreachable!("the simulator was called outside of a run"),
    })
}

/// Accesses the state, if there is one. Destructors may run after the run.
fn try_with(work: impl FnOnce(&mut Executor)) {
    EXECUTOR.with(|executor| {
        if let Ok(mut executor) = executor.try_borrow_mut()
            && let Some(executor) = executor.as_mut()
        {
            work(executor);
        }
    });
}

/// The digest of all events, their number, and the last lines if they were kept.
pub(crate) struct Trace {
    pub(crate) digest: u64,
    pub(crate) events: u64,
    pub(crate) lines: Vec<String>,
}

thread_local! {
    /// Whether a simulated task runs on this thread.
    static IS_RUNNING: std::cell::Cell<bool> = const { std::cell::Cell::new(false) };
}

/// Silences the panics of simulated processes: the run reports them, and a backtrace takes longer than the run. In a
/// browser a panic aborts everything, so there it is printed.
fn silence_panics() {
    static ONCE: Once = Once::new();
    if cfg!(panic = "abort") {
        return;
    }
    ONCE.call_once(|| {
        let usual = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            if !IS_RUNNING.get() {
                usual(info);
            }
        }));
    });
}

/// An unfinished run. A thread has at most one.
pub(crate) struct Run<T>(oneshot::Receiver<T>);

impl<T: 'static> Run<T> {
    /// Starts a run, which ends with `main`.
    pub(crate) fn begin(seed: u64, keep_lines: bool, main: impl LocalFuture<T>) -> Self {
        silence_panics();
        drop(take_failures());
        EXECUTOR.with(|executor| *executor.borrow_mut() = Some(Executor::new(seed, keep_lines)));
        let (sender, receiver) = oneshot::channel();
        spawn_for(SIMULATION, 0, async move {
            let _ = sender.send(main.await);
        });
        Self(receiver)
    }

    /// Runs until the time `limit`, or until `main` completes, and then returns its result. The events do not depend on
    /// how a run is split into calls.
    pub(crate) fn advance(&mut self, limit: Duration) -> Option<Result<T, RunError>> {
        loop {
            match self.0.try_recv() {
                Ok(Some(value)) => return Some(Ok(value)),
                Ok(None) => {}
                Err(oneshot::Canceled) => {
                    let mut reasons = take_failures().into_iter();
                    let own = reasons.find(|(owner, _)| *owner == SIMULATION);
                    let reason = own.map_or_default(|(_, reason)| reason);
                    return Some(Err(RunError::Panicked(reason)));
                }
            }
            match step(limit) {
                Ok(true) => {}
                Ok(false) => return None,
                Err(stuck) => return Some(Err(stuck)),
            }
        }
    }

    /// Drops all tasks, and returns the trace and the time.
    #[expect(clippy::unused_self, reason = "a run ends once")]
    pub(crate) fn end(self) -> (Trace, Duration) {
        let tasks = with(|executor| std::mem::take(&mut executor.tasks));
        drop(tasks);
        let executor = EXECUTOR.with(|executor| executor.borrow_mut().take());
        let Some(executor) = executor else {
            unreachable!("the state was there a line ago")
        };
        let trace = Trace {
            digest: executor.trace.finish(),
            events: executor.events,
            lines: executor.lines.unwrap_or_default(),
        };
        (trace, executor.now)
    }
}

/// Takes the lines that were written since the last call.
pub(crate) fn take_lines() -> Vec<String> {
    with(|executor| executor.lines.as_mut().map_or_default(std::mem::take))
}

/// A `'static` future that need not be `Send`.
pub(crate) trait LocalFuture<T>: std::future::Future<Output = T> + 'static {}
impl<T, F: std::future::Future<Output = T> + 'static> LocalFuture<T> for F {}

impl Executor {
    fn new(seed: u64, keep_lines: bool) -> Self {
        Self {
            now: START_TIME,
            random: Random::new(seed, 1),
            tasks: BTreeMap::new(),
            next_task: 0,
            woken: Arc::default(),
            ready: Vec::new(),
            parked: Vec::new(),
            frozen: BTreeSet::new(),
            timers: BTreeMap::new(),
            next_timer: 0,
            at_work: BTreeSet::new(),
            work: Duration::ZERO,
            current: (SIMULATION, 0),
            failed: Vec::new(),
            steps: 0,
            trace: DefaultHasher::new(),
            lines: keep_lines.then(Vec::new),
            events: 0,
        }
    }

    /// Returns a ready task.
    fn next_ready(&mut self) -> Option<TaskId> {
        loop {
            let mut woken = self.woken.lock();
            // Sort for determinism: tokio's watch channel wakes tasks in random order.
            woken.sort_unstable();
            self.ready.append(&mut woken);
            drop(woken);
            if self.ready.is_empty() {
                return None;
            }
            let index = usize::try_from(self.random.below(self.ready.len() as u64));
            let id = self.ready.swap_remove(index.unwrap_or_default());
            let Some(task) = self.tasks.get(&id) else {
                continue;
            };
            if self.frozen.contains(&task.owner.node) {
                self.parked.push(id);
            } else if task.works_until > self.now {
                self.at_work.insert((task.works_until, id));
            } else {
                return Some(id);
            }
        }
    }

    fn count_step(&mut self) -> Result<(), RunError> {
        self.steps += 1;
        if self.steps > STEPS_MAX {
            return Err(RunError::Endless);
        }
        Ok(())
    }

    /// Returns the time of the next event while no task is ready.
    fn next_event(&self) -> Result<Duration, RunError> {
        let timer = self.timers.first_key_value().map(|((at, _), _)| *at);
        let work = self.at_work.first().map(|(at, _)| *at);
        let next = timer.into_iter().chain(work).min();
        next.ok_or(RunError::NothingToDo)
    }

    /// Advances the clock to the next timer or the end of a task's work.
    fn advance(&mut self) -> Result<Option<Waker>, RunError> {
        let timer = self.timers.first_key_value().map(|((at, _), _)| *at);
        let work = self.at_work.first().map(|(at, _)| *at);
        if let Some(at) = work
            && timer.is_none_or(|timer| at <= timer)
        {
            let done = self.at_work.pop_first();
            self.ready.extend(done.map(|(_, id)| id));
            self.now = self.now.max(at);
            return Ok(None);
        }
        let ((at, _), waker) = self.timers.pop_first().ok_or(RunError::NothingToDo)?;
        self.now = self.now.max(at);
        Ok(Some(waker))
    }
}

/// Polls one task, or advances the clock up to `limit`. Returns `false` if no event is left before it.
fn step(limit: Duration) -> Result<bool, RunError> {
    let Some(id) = with(Executor::next_ready) else {
        return pass_time(limit);
    };
    with(Executor::count_step)?;
    poll(id);
    end_failed();
    Ok(true)
}

fn pass_time(limit: Duration) -> Result<bool, RunError> {
    if with(|executor| executor.next_event())? > limit {
        with(|executor| executor.now = executor.now.max(limit));
        return Ok(false);
    }
    with(Executor::count_step)?;
    if let Some(waker) = with(Executor::advance)? {
        waker.wake();
    }
    Ok(true)
}

fn poll(id: TaskId) {
    let taken = with(|executor| {
        let task = executor.tasks.get_mut(&id)?;
        task.waker.queued.store(false, Ordering::Relaxed);
        let future = task.future.take()?;
        executor.current = (task.owner, task.tag);
        Some((future, Arc::clone(&task.waker), task.owner))
    });
    let Some((mut future, waker, owner)) = taken else {
        return;
    };
    let waker = Waker::from(waker);
    let mut context = Context::from_waker(&waker);
    IS_RUNNING.set(true);
    let polled = catch_unwind(AssertUnwindSafe(|| future.as_mut().poll(&mut context)));
    IS_RUNNING.set(false);
    let is_pending = match polled {
        Ok(polled) => polled.is_pending(),
        Err(panic) => {
            let text = panic_message(panic.as_ref());
            fail(owner, format!("panic: {text}"));
            false
        }
    };
    if is_pending {
        with(|executor| {
            let work = std::mem::take(&mut executor.work);
            if let Some(task) = executor.tasks.get_mut(&id) {
                task.future = Some(future);
                task.works_until = executor.now + work;
            }
        });
    } else {
        // Drop the future first, because its destructors may spawn tasks for the current owner.
        drop(future);
        let task = with(|executor| executor.tasks.remove(&id));
        drop(task);
    }
    with(|executor| {
        executor.current = (SIMULATION, 0);
        executor.work = Duration::ZERO;
    });
}

/// Kills the owners that failed during the last poll.
fn end_failed() {
    loop {
        let failed =
            with(|executor| (!executor.failed.is_empty()).then(|| executor.failed.remove(0)));
        let Some((owner, reason)) = failed else {
            return;
        };
        kill(owner);
        FAILURES.with(|failures| failures.borrow_mut().push((owner, reason)));
    }
}

thread_local! {
    /// The owners that exited by themselves, with the reasons, until [`take_failures`].
    static FAILURES: RefCell<Vec<(Owner, String)>> = const { RefCell::new(Vec::new()) };
}

/// Returns the owners that exited by themselves since the last call, with the reasons.
pub(crate) fn take_failures() -> Vec<(Owner, String)> {
    FAILURES.with(|failures| std::mem::take(&mut *failures.borrow_mut()))
}

/// Kills an owner after the current poll, because its power failed or it panicked.
pub(crate) fn fail(owner: Owner, reason: String) {
    with(|executor| executor.failed.push((owner, reason)));
}

/// Drops all tasks of an owner.
pub(crate) fn kill(owner: Owner) {
    let ended: Vec<Task> = with(|executor| {
        let ids: Vec<TaskId> = executor
            .tasks
            .iter()
            .filter(|(_, task)| task.owner == owner)
            .map(|(id, _)| *id)
            .collect();
        ids.iter()
            .filter_map(|id| executor.tasks.remove(id))
            .collect()
    });
    drop(ended);
}

/// Freezes a node's tasks, or resumes them.
pub(crate) fn freeze(node: u64, still: bool) {
    with(|executor| {
        if still {
            executor.frozen.insert(node);
        } else if executor.frozen.remove(&node) {
            executor.ready.append(&mut executor.parked);
        }
    });
}

/// Returns whether a node is frozen.
pub(crate) fn is_frozen(node: u64) -> bool {
    with(|executor| executor.frozen.contains(&node))
}

/// Keeps the running task busy for a duration. The effects of the current poll are visible at once.
pub(crate) fn work(duration: Duration) {
    with(|executor| executor.work += duration);
}

/// Returns the virtual time.
pub(crate) fn now() -> Duration {
    with(|executor| executor.now)
}

/// Draws from the run's random numbers.
pub(crate) fn random<T>(draw: impl FnOnce(&mut Random) -> T) -> T {
    with(|executor| draw(&mut executor.random))
}

/// Returns the owner of the running task, and its operation.
pub(crate) fn current() -> (Owner, u64) {
    with(|executor| executor.current)
}

/// Runs `work` as another owner. A panic kills only that owner.
pub(crate) fn run_as(owner: Owner, work: impl FnOnce()) {
    let before = with(|executor| std::mem::replace(&mut executor.current, (owner, 0)));
    let result = catch_unwind(AssertUnwindSafe(work));
    with(|executor| executor.current = before);
    if let Err(panic) = result {
        fail(owner, format!("panic: {}", panic_message(panic.as_ref())));
    }
}

/// Spawns a task for the current owner.
pub(crate) fn spawn(future: impl std::future::Future<Output = ()> + 'static) {
    let (owner, _) = current();
    spawn_for(owner, 0, future);
}

/// Spawns a task for an owner.
pub(crate) fn spawn_for(
    owner: Owner,
    tag: u64,
    future: impl std::future::Future<Output = ()> + 'static,
) {
    let future: Future = Box::pin(future);
    with(|executor| {
        let id = executor.next_task;
        executor.next_task += 1;
        let waker = Arc::new(TaskWaker {
            id,
            queued: AtomicBool::new(true),
            queue: Arc::clone(&executor.woken),
        });
        executor.ready.push(id);
        let task = Task {
            owner,
            tag,
            future: Some(future),
            waker,
            works_until: Duration::ZERO,
        };
        executor.tasks.insert(id, task);
    });
}

/// Adds an event to the trace. `what` goes into the digest; `text` is called only if the trace is kept.
pub(crate) fn record_event(kind: &str, what: &[u64], text: impl FnOnce() -> String) {
    with(|executor| {
        executor.events += 1;
        // Hash the elements one by one: a slice's hash has its length as a `usize`, which differs between platforms.
        (executor.now, kind).hash(&mut executor.trace);
        for word in what {
            word.hash(&mut executor.trace);
        }
        if let Some(lines) = &mut executor.lines {
            let now = executor.now.saturating_sub(START_TIME).as_secs_f64();
            let line = format!("{now:>10.6} {kind} {}", text());
            if lines.len() >= TRACE_LINES_MAX {
                lines.drain(..TRACE_LINES_MAX / 2);
            }
            lines.push(line);
        }
    });
}

/// Returns a short digest of bytes.
pub(crate) fn digest(bytes: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(bytes);
    hasher.finish()
}
