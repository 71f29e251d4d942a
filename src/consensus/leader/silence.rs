//! Measures the gaps between messages from the leader.

use crate::type_config::Vote;
use openraft::{AsyncRuntime, Instant};
use parking_lot::Mutex;
use std::{sync::Arc, time::Duration};

/// The length of a window. A maximum is kept for one to two windows.
const WINDOW: Duration = Duration::from_mins(1);

struct Intervals<I> {
    /// The vote and the time of the last message; initially no vote and the start time.
    last: (Option<Vote>, I),
    window_start: I,
    longest: Duration,
    longest_before: Duration,
}

/// The longest gap between the leader's messages in the last one to two minutes. Clones share it.
pub(crate) struct Silence<RT: AsyncRuntime>(Arc<Mutex<Intervals<RT::Instant>>>);

impl<RT: AsyncRuntime> Clone for Silence<RT> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<RT: AsyncRuntime> Default for Silence<RT> {
    fn default() -> Self {
        let now = RT::Instant::now();
        Self(Arc::new(Mutex::new(Intervals {
            last: (None, now),
            window_start: now,
            longest: Duration::ZERO,
            longest_before: Duration::ZERO,
        })))
    }
}

impl<RT: AsyncRuntime> Silence<RT> {
    /// Records a message from the leader with this vote. The gap before a new leader's first message does not count.
    pub(crate) fn end(&self, vote: &Vote) {
        let now = RT::Instant::now();
        let mut intervals = self.0.lock();
        intervals.turn_window(now);
        let (leader, last) = std::mem::replace(&mut intervals.last, (Some(*vote), now));
        if leader == Some(*vote) {
            intervals.longest = intervals.longest.max(now.saturating_duration_since(last));
        }
    }

    /// Returns the time since the last message from a leader, or since the start.
    pub(crate) fn current(&self) -> Duration {
        self.0.lock().last.1.elapsed()
    }

    /// Returns whether any leader has sent a message since the start.
    pub(crate) fn has_ended(&self) -> bool {
        self.0.lock().last.0.is_some()
    }

    /// Returns the longest recent gap.
    pub(crate) fn longest(&self) -> Duration {
        let mut intervals = self.0.lock();
        intervals.turn_window(RT::Instant::now());
        intervals.longest.max(intervals.longest_before)
    }
}

impl<I: Instant> Intervals<I> {
    fn turn_window(&mut self, now: I) {
        let age = now.saturating_duration_since(self.window_start);
        if age >= WINDOW {
            let is_recent = age < WINDOW * 2;
            let longest = std::mem::take(&mut self.longest);
            self.longest_before = if is_recent { longest } else { Duration::ZERO };
            self.window_start = now;
        }
    }
}
