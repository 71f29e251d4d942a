//! The chain's clock: real time, passed in by the caller, plus an offset.
//!
//! The timestamp of a block is the first of these that is set: the one that `evm_mine` or `evm_setNextBlockTimestamp`
//! named; the parent's plus the fixed interval; the clock. It is later than the parent's (Yellow Paper 4.4.4), so a
//! second block within one second gets the next second, unless the user has asked for the parent's time or
//! [`Chain::shares_seconds`]. A named timestamp also moves the clock.
//!
//! A cheat moves the clock back as far as the newest block, from where it runs on. Only with the habit
//! `time_goes_back` does it go further, so that the next block is older than its parent.
//!
//! Blocks that get the next second run ahead of the clock, which does not follow
//! them, so nothing drifts. An increase counts from the newest block if that is ahead of the clock. Only the leader has
//! the real time, so it writes the sum into the log entry ([`Chain::resolve_cheat`]). Until a block has used an
//! increase, the head records it: a fixed interval and a restart from a dump do not take it back.
//!
//! Times go up to 2^64 - 1. An increase or a block beyond that is rejected, never truncated.
//!
//! `evm_revert` restores the clock's *offset*, so the clock shows the time as if nothing had happened meanwhile. A
//! rollback and a reorg do not change the clock. A reset removes the offset. A loaded dump moves the clock forward to
//! its newest block or its unused increase, and back only if the dumped clock was set back.
//!
//! With `clock = "genesis"` in the config (anvil's `--timestamp`), the clock starts at the genesis block's time with
//! the first log entry.

#[cfg(test)]
mod tests;

use super::settings::Settings;
use crate::{
    Chain, Rejection,
    block::BlockRecord,
    command::{Cheat, Extension, Outcome},
};
use std::sync::Arc;

/// The largest distance, in milliseconds, by which a new leader's clock may be behind the last entry and be corrected.
/// Beyond it, one of the two clocks is wrong.
const CLOCK_SKEW_MAX_MS: u64 = 60_000;

impl Settings {
    /// Returns the time on the chain's clock, Unix seconds; `None` after the last time that a block can have.
    pub fn clock(&self, now_ms: u64) -> Option<u64> {
        u64::try_from(self.unbounded_clock(now_ms).max(0)).ok()
    }

    /// Returns the clock's time without the bounds of a block's timestamp.
    fn unbounded_clock(&self, now_ms: u64) -> i128 {
        i128::from(now_ms / 1000).saturating_add(self.time_offset_seconds)
    }
}

impl Chain {
    /// Returns the real time, Unix milliseconds. It does not go back if a new leader's clock is slightly behind its
    /// predecessor's.
    pub fn real_time(&self, now_ms: u64) -> u64 {
        let last = self.last_entry.created_at_ms;
        if last.saturating_sub(now_ms) <= CLOCK_SKEW_MAX_MS {
            now_ms.max(last)
        } else {
            now_ms
        }
    }

    /// Returns the time on the chain's clock. A clock that starts with the genesis block does not advance until the
    /// first entry.
    fn clock(&self, now_ms: u64) -> Option<u64> {
        if self.starts_clock() {
            Some(self.head.header.timestamp)
        } else {
            self.settings.clock(self.real_time(now_ms))
        }
    }

    /// Returns whether blocks that are mined within one second have the same timestamp: by a rule of the chain, by a
    /// block time below a second, or by a fixed interval of 0.
    pub fn shares_seconds(&self) -> bool {
        self.appendix.block_rules.shares_seconds
            || (1..1000).contains(&self.settings.interval_mining_ms)
            || self.settings.block_timestamp_interval == Some(0)
    }

    /// Returns the seconds by which the newest block is ahead of the clock; 0 if blocks do not follow the clock.
    pub fn clock_lead(&self, now_ms: u64) -> u64 {
        let clock = self.clock(now_ms);
        let clock = clock.filter(|_| self.settings.block_timestamp_interval.is_none());
        clock.map_or(0, |clock| self.head.header.timestamp.saturating_sub(clock))
    }

    /// Returns the increase that must precede a cheat after which blocks follow the clock again.
    /// Their time would otherwise stand still until the clock has reached the newest block.
    pub fn catching_up_before(&self, cheat: &Cheat, now_ms: u64) -> Option<Cheat> {
        let has_step = self.settings.block_timestamp_interval.is_some();
        let needs_clock = match cheat {
            Cheat::SetBlockTimestampInterval { seconds: None } => has_step,
            Cheat::SetIntervalMining { interval_ms } | Cheat::SetMixedMining { interval_ms } => {
                !has_step && (1..1000).contains(interval_ms)
            }
            _ => false,
        };
        let clock = self.settings.unbounded_clock(self.real_time(now_ms));
        let seconds = i128::from(self.earliest_time()).saturating_sub(clock);
        (needs_clock && seconds > 0 && !self.starts_clock())
            .then_some(Cheat::IncreaseTime { seconds })
    }

    /// Returns the time from which an interval counts: the newest block's if it is ahead of the clock. If blocks have a
    /// fixed interval, only increases move it.
    fn time(&self, now_ms: u64) -> Option<u64> {
        if self.settings.block_timestamp_interval.is_some() {
            Some(self.increased_time())
        } else {
            Some(self.clock(now_ms)?.max(self.earliest_time()))
        }
    }

    /// Returns the newest block's time with the increases since.
    fn increased_time(&self) -> u64 {
        let newest = self.head.header.timestamp;
        self.head
            .increased_to
            .unwrap_or(newest)
            .max(self.earliest_time())
    }

    /// Returns the newest block's time, or the earlier time to which a client has set the chain back since.
    fn earliest_time(&self) -> u64 {
        let newest = self.head.header.timestamp;
        let set_to = self
            .head
            .increased_to
            .filter(|_| self.appendix.habits.time_goes_back);
        set_to.map_or(newest, |time| time.min(newest))
    }

    /// Returns the entry that keeps the clock running after a rollback to `target`, if the clock
    /// was set back to before that block.
    pub fn keeping_earlier_time(&self, target: &BlockRecord) -> Option<Extension> {
        let time = self.earliest_time();
        (self.appendix.habits.time_goes_back && time < target.header.timestamp)
            .then_some(Extension::KeepEarlierTime(time))
    }

    /// Returns the clock's offset for a dump, if a client has set the clock back. Other clocks
    /// follow from the dump's newest block.
    pub(crate) fn offset_if_set_back(&self) -> Option<i64> {
        let offset = self.settings.time_offset_seconds;
        let has_gone_back = self.appendix.times_ascend_from.is_some()
            && offset < 0
            && self.settings.block_timestamp_interval.is_none();
        let goes_back = self.earliest_time() < self.head.header.timestamp;
        i64::try_from(offset)
            .ok()
            .filter(|_| has_gone_back || goes_back)
    }

    /// Returns whether the next block may have a time before its parent's. It never leaves a hardfork that way.
    fn may_go_back_to(&self, timestamp: u64) -> bool {
        self.appendix.habits.time_goes_back
            && self.next_rules(timestamp) == self.next_rules(self.head.header.timestamp)
    }

    /// Applies an `evm_setTime` of the log, and returns the change of the clock's offset.
    pub(super) fn set_time(&mut self, timestamp: u64, now_ms: u64) -> Outcome {
        let after = offset(timestamp, now_ms);
        let before = std::mem::replace(&mut self.settings.time_offset_seconds, after);
        if self.appendix.habits.time_goes_back {
            self.settings.next_block_timestamp = None;
            Arc::make_mut(&mut self.head).increased_to = Some(timestamp);
        } else {
            self.limit_increase(timestamp);
        }
        Outcome::Seconds(after.saturating_sub(before))
    }

    /// Returns the time to which the clock moves when a client asks for `timestamp`. A clock behind the newest block
    /// would hold the time of all blocks until it has caught up.
    fn reachable_time(&self, timestamp: u64, now_ms: u64) -> u64 {
        let newest = self.head.header.timestamp;
        let earliest = self.clock(now_ms).map_or(newest, |clock| clock.min(newest));
        if timestamp >= earliest || self.may_go_back_to(timestamp) {
            return timestamp;
        }
        tracing::warn!(
            "the clock cannot go back to {timestamp}, because block {} has the timestamp {newest}; time continues from that block. \
             Revert to a snapshot, or start with `--like anvil` or `--like ganache`, which can go back within a hardfork",
            self.head.header.number
        );
        earliest
    }

    /// Returns the earliest time that cheats have set for the next block, if they have.
    pub(crate) fn earliest_next_timestamp(&self) -> Option<u64> {
        let earliest = self
            .settings
            .next_block_timestamp
            .or(self.head.increased_to);
        earliest.filter(|time| *time > self.head.header.timestamp)
    }

    /// Applies an increase of the log.
    pub(super) fn increase_time(&mut self, seconds: i128) -> Outcome {
        let offset = self.settings.time_offset_seconds.saturating_add(seconds);
        self.settings.time_offset_seconds = offset;
        let clock = self.settings.clock(self.last_entry.created_at_ms);
        let clock = clock.unwrap_or(u64::MAX);
        if seconds > 0 {
            self.record_increase(clock);
        } else {
            self.limit_increase(clock);
        }
        Outcome::Seconds(offset)
    }

    /// Records that the next block is at `timestamp` or later.
    pub(crate) fn record_increase(&mut self, timestamp: u64) {
        let head = Arc::make_mut(&mut self.head);
        head.increased_to = head.increased_to.max(Some(timestamp));
    }

    /// Cancels the part of an unused increase that lies after `timestamp`, to which the clock was set.
    fn limit_increase(&mut self, timestamp: u64) {
        if self.head.increased_to > Some(timestamp) {
            Arc::make_mut(&mut self.head).increased_to = Some(timestamp);
        }
    }

    /// Returns whether the next entry starts the clock at the genesis block's time.
    fn starts_clock(&self) -> bool {
        self.spec.dev.clock_from_genesis && self.version == self.housekeeping().timeless_until
    }

    /// Starts the clock at the genesis block's time, if the next entry does so.
    pub(crate) fn start_clock(&mut self, now_ms: u64) {
        if self.starts_clock() {
            let start = self.head.header.timestamp;
            self.settings.time_offset_seconds = offset(start, now_ms);
        }
    }

    /// Returns the timestamp of a block for calls and views. It never fails: at the end of the range it is the last
    /// possible timestamp. Blocks are mined at [`Chain::mining_timestamp`].
    pub fn next_timestamp(&self, now_ms: u64) -> u64 {
        self.checked_timestamp(now_ms).unwrap_or(u64::MAX)
    }

    /// Returns the timestamp of a block that is mined now, or an error if no block can follow the newest one.
    pub fn mining_timestamp(&self, now_ms: u64) -> Result<u64, Rejection> {
        self.check_room(1)?;
        self.checked_timestamp(now_ms)
            .ok_or_else(|| self.past_end())
    }

    /// Returns the timestamp of a block `seconds` after the chain's time, or after the newest block if `from_newest`.
    pub fn timestamp_after(
        &self,
        seconds: u64,
        from_newest: bool,
        now_ms: u64,
    ) -> Result<u64, Rejection> {
        self.check_room(1)?;
        let newest = self.head.header.timestamp;
        let start = if from_newest {
            Some(newest)
        } else {
            self.time(now_ms)
        };
        start
            .and_then(|start| start.checked_add(seconds))
            .filter(|_| newest < u64::MAX)
            .ok_or_else(|| self.past_end())
    }

    fn checked_timestamp(&self, now_ms: u64) -> Option<u64> {
        let (newest, settings) = (self.earliest_time(), &self.settings);
        let wanted = match (
            settings.next_block_timestamp,
            settings.block_timestamp_interval,
        ) {
            (Some(timestamp), _) if timestamp < newest && self.may_name_past(timestamp) => {
                return Some(timestamp);
            }
            (Some(timestamp), _) => timestamp,
            (None, Some(seconds)) if self.appendix.habits.time_goes_back => {
                self.increased_time().checked_add(seconds)?
            }
            (None, Some(seconds)) => newest.checked_add(seconds)?.max(self.increased_time()),
            (None, None) => self.clock(now_ms)?,
        };
        let later = newest.checked_add(1)?;
        let may_share = self.shares_seconds() || settings.next_block_timestamp == Some(newest);
        Some(wanted.max(if may_share { newest } else { later }))
    }

    /// Checks that `blocks` more blocks can be numbered. The highest number stays unused, because readers add one to
    /// the newest.
    pub fn check_room(&self, blocks: u64) -> Result<(), Rejection> {
        let number = self.head.header.number;
        if number
            .checked_add(blocks)
            .is_some_and(|last| last < u64::MAX)
        {
            return Ok(());
        }
        Err(Rejection::InvalidValue(format!(
            "block {number} cannot be followed by {blocks} more: block numbers end at {}",
            u64::MAX - 1
        )))
    }

    /// Returns the rejection of a block after the last possible timestamp.
    pub fn past_end(&self) -> Rejection {
        let newest = &self.head.header;
        Rejection::InvalidValue(format!(
            "the next block would be later than the last possible timestamp {}: block {} has timestamp {}; go back with `evm_revert` or `anvil_rollback`, or set an earlier time",
            u64::MAX,
            newest.number,
            newest.timestamp
        ))
    }

    fn may_name_past(&self, timestamp: u64) -> bool {
        self.habits().names_past_times && self.may_go_back_to(timestamp)
    }

    /// Checks that a client may set this timestamp for the next block.
    pub fn check_timestamp(&self, timestamp: u64) -> Result<(), Rejection> {
        let previous = self.earliest_time();
        if timestamp >= previous || self.may_name_past(timestamp) {
            return Ok(());
        }
        Err(Rejection::TimestampInPast {
            got: timestamp,
            previous,
        })
    }

    /// Checks a cheat on the leader, and replaces what depends on real time by values that are the same on every node.
    /// Returns the cheat for the log, and its outcome if applying the cheat does not produce it.
    pub fn resolve_cheat(
        &self,
        cheat: Cheat,
        now_ms: u64,
    ) -> Result<(Cheat, Option<Outcome>), Rejection> {
        match cheat {
            Cheat::IncreaseTime { seconds } => self.increased(seconds, now_ms),
            Cheat::SetTime { timestamp, now_ms } => {
                if self.settings.block_timestamp_interval.is_some()
                    && !self.appendix.habits.time_goes_back
                {
                    tracing::warn!(
                        "`evm_setTime` does not move blocks whose timestamps have a fixed step; use `evm_setNextBlockTimestamp`"
                    );
                }
                let timestamp = self.reachable_time(timestamp, now_ms);
                Ok((Cheat::SetTime { timestamp, now_ms }, None))
            }
            Cheat::Snapshot if self.snapshot_count() >= crate::SNAPSHOTS_MAX => {
                Err(Rejection::InvalidValue(
                    "another client took a snapshot at the same time; take this one again"
                        .to_owned(),
                ))
            }
            other => self.check_cheat(&other).map(|()| (other, None)),
        }
    }

    /// Returns an increase after which the next block is at least `seconds` later than the newest one.
    fn increased(&self, seconds: i128, now_ms: u64) -> Result<(Cheat, Option<Outcome>), Rejection> {
        let refuse = || {
            Rejection::InvalidValue(format!(
                "increasing time by {seconds} seconds leaves the range of the chain's clock, 0 to {}",
                u64::MAX
            ))
        };
        let settings = &self.settings;
        let fixed = settings
            .next_block_timestamp
            .or(settings.block_timestamp_interval);
        if seconds > 0 && fixed.is_some() {
            // With a fixed time or interval the clock does not matter, only the next block's own timestamp.
            let start = settings
                .next_block_timestamp
                .unwrap_or_else(|| self.increased_time());
            let timestamp = u64::try_from(seconds)
                .ok()
                .and_then(|seconds| start.checked_add(seconds))
                .ok_or_else(refuse)?;
            let named = settings
                .next_block_timestamp
                .filter(|_| self.habits().keeps_named_time);
            let timestamp = named.unwrap_or(timestamp);
            if self.habits().increase_adds_to_step
                && self.appendix.habits.time_goes_back
                && settings.next_block_timestamp.is_none()
            {
                let ahead = i128::from(timestamp) - i128::from(self.head.header.timestamp);
                return Ok((
                    Cheat::SetTime { timestamp, now_ms },
                    Some(Outcome::Seconds(ahead)),
                ));
            }
            // An increase below the interval must not make the block earlier.
            let timestamp = timestamp.max(self.next_timestamp(now_ms));
            let ahead = offset(timestamp, self.real_time(now_ms));
            let cheat = Cheat::SetNextBlockTimestamp { timestamp };
            return Ok((cheat, Some(Outcome::Seconds(ahead))));
        }
        let newest = i128::from(self.earliest_time());
        let clock = if self.starts_clock() {
            newest
        } else {
            settings.unbounded_clock(self.real_time(now_ms))
        };
        let start = if seconds > 0 {
            clock.max(newest)
        } else {
            clock.min(u64::MAX.into())
        };
        let shown = start.checked_add(seconds).ok_or_else(refuse)?;
        let shown = u64::try_from(shown).map_err(|_| refuse())?;
        let timestamp = self.reachable_time(shown, now_ms);
        if seconds < 0 && self.appendix.habits.time_goes_back {
            let outcome = Outcome::Seconds(offset(timestamp, now_ms));
            return Ok((Cheat::SetTime { timestamp, now_ms }, Some(outcome)));
        }
        let seconds = i128::from(timestamp) - clock;
        Ok((Cheat::IncreaseTime { seconds }, None))
    }
}

/// Returns the offset with which the clock shows `timestamp` at the real time `now_ms`.
pub(crate) fn offset(timestamp: u64, now_ms: u64) -> i128 {
    i128::from(timestamp) - i128::from(now_ms / 1000)
}
