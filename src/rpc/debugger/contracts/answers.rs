//! Asks a server about addresses, each of them once, by tasks that outlive the request.
//!
//! *Invariant.* A request waits only for a limited time for all its addresses together.

use crate::context::host::Host;
use futures::future::BoxFuture;
use parking_lot::{Condvar, Mutex};
use std::{
    collections::{HashMap, VecDeque},
    hash::Hash,
    sync::{Arc, OnceLock},
    time::Duration,
};
use tokio::sync::Semaphore;

/// The time after a failure in which its key is not asked for.
const PAUSE: Duration = Duration::from_secs(30);
/// The number of keys that fail in a row if the server itself is at fault. All keys then pause.
const FAILURES_OF_SERVER: usize = 3;
/// The limits on the keys that are kept or asked for, and on those that are asked for at a time.
const KEYS_MAX: usize = 1_024;
const REQUESTS_MAX: usize = 12;
/// The limit on the responses that are kept, bytes. Parsed, one takes up to eight times as much.
const KEPT_BYTES_MAX: usize = 16 << 20;

/// The uptime until which a request waits for a server, from its first wait on.
pub(crate) type Patience = Arc<OnceLock<Duration>>;

/// What a server has said about a key.
pub(super) enum Answer<T> {
    /// A value, with the size of its response.
    Found(T, usize),
    Nothing,
    /// The request has failed, so the key is asked for again after a pause.
    Failed,
}

enum Asked<T> {
    /// It is waited for until this uptime.
    Pending(Duration),
    Done(Option<T>),
}

struct State<K, T> {
    asked: HashMap<K, Asked<T>>,
    /// Those that are done, the oldest first, with the sizes of their responses.
    done: VecDeque<(K, usize)>,
    /// The keys that pause, with the uptimes of their failures.
    failed: HashMap<K, Duration>,
    /// The uptime of the server's last answer.
    answered_at: Duration,
    /// The uptime before which nothing is asked.
    paused_until: Duration,
}

impl<K: Copy + Eq + Hash, T> State<K, T> {
    /// Drops the oldest responses until there is room for another key.
    fn make_room(&mut self) {
        let mut bytes: usize = self.done.iter().map(|(_, bytes)| bytes).sum();
        while (bytes > KEPT_BYTES_MAX || self.asked.len() >= KEYS_MAX)
            && let Some((key, size)) = self.done.pop_front()
        {
            self.asked.remove(&key);
            bytes -= size;
        }
    }

    fn finish(&mut self, key: K, value: Option<T>, bytes: usize) {
        self.make_room();
        self.asked.insert(key, Asked::Done(value));
        self.done.push_back((key, bytes));
    }

    fn fail(&mut self, key: K, now: Duration) {
        self.failed.retain(|_, at| now < *at + PAUSE);
        self.failed.insert(key, now);
        let in_a_row = self.failed.values().filter(|at| **at >= self.answered_at);
        if in_a_row.count() >= FAILURES_OF_SERVER || self.failed.len() >= KEYS_MAX {
            self.paused_until = now + PAUSE;
        }
    }
}

/// The answers of one server.
#[derive(derive_more::Debug)]
#[debug("Answers")]
pub(super) struct Answers<K, T> {
    host: Arc<dyn Host>,
    /// The time for which a key is waited for.
    wait: Duration,
    turns: Semaphore,
    state: Mutex<State<K, T>>,
    responded: Condvar,
}

impl<K: Copy + Eq + Hash + Send + 'static, T: Clone + Send + 'static> Answers<K, T> {
    pub(super) fn new(host: &Arc<dyn Host>, wait: Duration) -> Arc<Self> {
        Arc::new(Self {
            host: Arc::clone(host),
            wait,
            turns: Semaphore::new(REQUESTS_MAX),
            state: Mutex::new(State {
                asked: HashMap::new(),
                done: VecDeque::new(),
                failed: HashMap::new(),
                answered_at: Duration::ZERO,
                paused_until: Duration::ZERO,
            }),
            responded: Condvar::new(),
        })
    }

    /// Begins to ask for a key, unless that has been done, or cannot be done now.
    pub(super) fn begin(
        self: &Arc<Self>,
        key: K,
        ask: impl FnOnce() -> BoxFuture<'static, Answer<T>>,
    ) {
        let now = self.host.uptime();
        let mut state = self.state.lock();
        let pauses = state.failed.get(&key).is_some_and(|at| now < *at + PAUSE);
        if pauses || state.asked.contains_key(&key) {
            return;
        }

        state.make_room();
        if now >= state.paused_until && state.asked.len() < KEYS_MAX {
            state.asked.insert(key, Asked::Pending(now + self.wait));
            self.host.spawn(Box::pin(Arc::clone(self).ask(key, ask())));
        }
    }

    async fn ask(self: Arc<Self>, key: K, asking: BoxFuture<'static, Answer<T>>) {
        let _turn = self.turns.acquire().await;
        let is_paused = self.host.uptime() < self.state.lock().paused_until;
        let answer = if is_paused { None } else { Some(asking.await) };

        let now = self.host.uptime();
        let mut state = self.state.lock();
        state.asked.remove(&key);
        if matches!(answer, Some(Answer::Found(..) | Answer::Nothing)) {
            state.answered_at = now;
        }
        match answer {
            Some(Answer::Found(value, bytes)) => state.finish(key, Some(value), bytes),
            Some(Answer::Nothing) => state.finish(key, None, 0),
            Some(Answer::Failed) => state.fail(key, now),
            None => {}
        }
        self.responded.notify_all();
    }

    /// Keeps a value that needed no request, unless its key is asked for.
    pub(super) fn insert(&self, key: K, value: T) {
        let mut state = self.state.lock();
        if !state.asked.contains_key(&key) {
            state.finish(key, Some(value), 0);
        }
    }

    /// Returns the value of a key, if it has arrived.
    pub(super) fn get(&self, key: K) -> Option<T> {
        match self.state.lock().asked.get(&key)? {
            Asked::Done(value) => value.clone(),
            Asked::Pending(_) => None,
        }
    }

    /// Returns the value of a key, if the server responds in time. This blocks.
    pub(super) fn wait(&self, key: K, patience: &Patience) -> Option<T> {
        let mut state = self.state.lock();
        loop {
            let until = match state.asked.get(&key)? {
                Asked::Done(value) => return value.clone(),
                Asked::Pending(until) => *until,
            };
            let end = until.min(*patience.get_or_init(|| until));
            let left = end.checked_sub(self.host.uptime())?;
            self.responded.wait_for(&mut state, left);
        }
    }
}
