//! Folds repeated requests into one line on a terminal.
//!
//! The first request of each name has its own line. Repetitions are counted in a line that stays open, and is written
//! again from its beginning. The cursor never moves up, so the output of other programs is not erased.

use super::style::{Mark, Style};
use std::{
    collections::VecDeque,
    fmt::Write as _,
    time::{Duration, Instant},
};

/// Returns to the beginning of the line, and clears it.
const LINE_ANEW: &str = "\r\u{1b}[2K";
/// The limit on the open line, characters. A line that wraps cannot be written again.
const WIDTH_MAX: usize = 79;
/// The limit on the different lines that are compared.
const NAMES_MAX: usize = 64;

/// The pause after which a failure is explained again. Pages poll more often than this.
const POLL_PERIOD_MAX: Duration = Duration::from_secs(15);

/// The keys of the failures that may still be polled, the oldest first.
#[derive(Debug, Default)]
pub(super) struct RecentFailures(VecDeque<(String, Instant)>);

impl RecentFailures {
    /// Records a failure, and returns whether it repeats a recent one.
    pub(super) fn repeats(&mut self, keys: &[String], now: Instant) -> bool {
        let is_repeated = self
            .0
            .iter()
            .any(|(key, time)| keys.contains(key) && now - *time < POLL_PERIOD_MAX);
        self.0.retain(|(key, _)| !keys.contains(key));
        self.0.extend(keys.iter().map(|key| (key.clone(), now)));
        self.0.drain(..self.0.len().saturating_sub(2 * NAMES_MAX));
        is_repeated
    }
}

/// The requests since the last other output.
#[derive(Debug, Default)]
pub(super) struct Folding {
    /// Each line with its repetitions in the open line.
    seen: Vec<(String, u64)>,
    style: Style,
}

impl Folding {
    pub(super) fn new(style: Style) -> Self {
        Self {
            seen: Vec::new(),
            style,
        }
    }

    /// Appends the line of a request, or counts it.
    pub(super) fn request(&mut self, line: &str, out: &mut Vec<u8>) {
        if let Some((_, count)) = self.seen.iter_mut().find(|(seen, _)| seen == line) {
            *count += 1;
            out.extend_from_slice(LINE_ANEW.as_bytes());
            out.extend_from_slice(self.style.mark(Mark::Faint, self.summary()).as_bytes());
            return;
        }
        self.close_line(out);
        if self.seen.len() < NAMES_MAX {
            self.seen.push((line.to_owned(), 0));
        }
        out.extend_from_slice(self.style.mark(Mark::Faint, line).as_bytes());
        out.push(b'\n');
    }

    /// Prepares for other output.
    pub(super) fn end(&mut self, out: &mut Vec<u8>) {
        self.close_line(out);
        self.seen.clear();
    }

    fn close_line(&mut self, out: &mut Vec<u8>) {
        let counts = self.seen.iter_mut().map(|(_, count)| std::mem::take(count));
        if counts.sum::<u64>() > 0 {
            out.push(b'\n');
        }
    }

    fn summary(&self) -> String {
        let mut text = String::from("again:");
        for (line, count) in self.seen.iter().filter(|(_, count)| *count > 0) {
            let _ = write!(text, " {line} ×{count},");
        }
        text.pop();
        if let Some((end, _)) = text.char_indices().nth(WIDTH_MAX - 1) {
            text.replace_range(end.., "…");
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alternating_polls_share_a_line_until_other_output() {
        let (mut folding, mut out) = (Folding::default(), Vec::new());
        for line in ["a", "b", "a", "b", "a", "c", "a"] {
            folding.request(line, &mut out);
        }
        folding.end(&mut out);
        folding.request("a", &mut out);
        let text = String::from_utf8_lossy(&out);
        let shown = text
            .lines()
            .filter_map(|line| line.rsplit(LINE_ANEW).next());
        assert_eq!(
            shown.collect::<Vec<_>>(),
            ["a", "b", "again: a ×2, b ×1", "c", "again: a ×1", "a"]
        );
    }

    #[test]
    fn the_open_line_does_not_wrap() {
        let (mut folding, long) = (Folding::default(), "x".repeat(100));
        folding.request(&long, &mut Vec::new());
        folding.request(&long, &mut Vec::new());
        assert_eq!(folding.summary().chars().count(), WIDTH_MAX);
    }
}
