//! Folds requests into few lines on a terminal.
//!
//! Requests are counted in a line that stays open, and is written again from its beginning. The
//! cursor never moves up, so the output of other programs is not erased. Only a request with a new
//! name begins a line, so a page that polls does not scroll the screen. In the compact style, new
//! names share a line, and familiar ones make room for later requests.

use super::style::{Mark, Style};
use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

/// Returns to the beginning of the line, and clears it.
const LINE_ANEW: &str = "\r\u{1b}[2K";
/// The limit on the open line, characters. A line that wraps cannot be written again.
const WIDTH_MAX: usize = 79;
const SEPARATOR: &str = ", ";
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

/// A request in the open line.
#[derive(Debug)]
struct Counted {
    line: String,
    /// The length of the line's beginning, which names the node and the chain.
    origin_bytes: usize,
    count: u64,
    /// Whether the screen shows this name for the first time.
    is_new: bool,
}

/// The requests of the open line, and the names that the screen has shown.
#[derive(Debug, Default)]
pub(super) struct Folding {
    seen: Vec<String>,
    open_line: Vec<Counted>,
    style: Style,
}

impl Folding {
    pub(super) fn new(style: Style) -> Self {
        Self {
            style,
            ..Self::default()
        }
    }

    /// Shows a request, whose line begins with `origin_bytes` that name the node and the chain.
    pub(super) fn request(&mut self, line: &str, origin_bytes: usize, out: &mut Vec<u8>) {
        let is_new = !self.seen.iter().any(|seen| seen == line);
        if is_new {
            if self.seen.len() < NAMES_MAX {
                self.seen.push(line.to_owned());
            }

            let kept = self.text_of(|_, open| open.is_new);
            let width = kept.chars().count() + SEPARATOR.len() + line.chars().count();
            if !self.style.is_compact() || width > WIDTH_MAX {
                self.close_line(out);
            }
            if !self.style.is_compact() {
                out.extend_from_slice(self.style.mark(Mark::Faint, line).as_bytes());
                return out.push(b'\n');
            }
        }

        match self.open_line.iter_mut().find(|open| open.line == line) {
            Some(open) => open.count += 1,
            None => self.open_line.push(Counted {
                line: line.to_owned(),
                origin_bytes,
                count: 1,
                is_new,
            }),
        }
        out.extend_from_slice(LINE_ANEW.as_bytes());
        out.extend_from_slice(self.style.mark(Mark::Faint, self.summary()).as_bytes());
    }

    /// Prepares for other output.
    pub(super) fn end(&mut self, out: &mut Vec<u8>) {
        self.close_line(out);
        if !self.style.is_compact() || self.seen.len() == NAMES_MAX {
            self.seen.clear();
        }
    }

    fn close_line(&mut self, out: &mut Vec<u8>) {
        if !self.open_line.is_empty() {
            self.open_line.clear();
            out.push(b'\n');
        }
    }

    /// Returns the open line. The compact style leaves out the earliest familiar requests.
    fn summary(&self) -> String {
        let fits = |text: &str| text.chars().count() <= WIDTH_MAX;
        let mut text = self.text_of(|_, _| true);
        for first_shown in 1..=self.open_line.len() {
            if fits(&text) || !self.style.is_compact() {
                break;
            }
            text = self.text_of(|index, open| open.is_new || index >= first_shown);
        }

        if fits(&text) {
            return text;
        }
        text.chars().take(WIDTH_MAX - 1).chain(['…']).collect()
    }

    /// Lists the requests that `is_shown` selects, after the number of the others.
    fn text_of(&self, is_shown: impl Fn(usize, &Counted) -> bool) -> String {
        let is_compact = self.style.is_compact();
        let mut items = Vec::new();
        let mut left_out = 0;
        let mut last_origin = None;
        for (index, open) in self.open_line.iter().enumerate() {
            if !is_shown(index, open) {
                left_out += open.count;
                continue;
            }

            let parts = open.line.split_at_checked(open.origin_bytes);
            let (origin, method) = parts.unwrap_or(("", &open.line));
            let repeats_origin = last_origin.replace(origin) == Some(origin);
            let name = if is_compact && repeats_origin {
                method
            } else {
                &open.line
            };
            items.push(match open.count {
                1 if is_compact => name.to_owned(),
                count => format!("{name} ×{count}"),
            });
        }

        let items = items.join(SEPARATOR);
        match left_out {
            _ if !is_compact => format!("again: {items}"),
            0 => items,
            count => format!("({count} more) {items}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alternating_polls_share_a_line_until_other_output() {
        let (mut folding, mut out) = (Folding::default(), Vec::new());
        for line in ["a", "b", "a", "b", "a", "c", "a"] {
            folding.request(line, 0, &mut out);
        }
        folding.end(&mut out);
        folding.request("a", 0, &mut out);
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
    fn in_the_compact_style_only_a_new_request_begins_a_line() {
        let style = Style::choose(crate::ColorChoice::Never, None, true).compact();
        let mut folding = Folding::new(style);
        let mut out = Vec::new();
        let long = format!("n2 {}", "x".repeat(63));
        for line in ["n1 a", "n1 b", "n1 a", "n2 a", &long] {
            folding.request(line, 3, &mut out);
        }
        folding.end(&mut out);
        for line in ["n1 a", "n1 b", "n1 b", "n2 a", &long] {
            folding.request(line, 3, &mut out);
        }

        let text = String::from_utf8_lossy(&out);
        let shown = text
            .lines()
            .filter_map(|line| line.rsplit(LINE_ANEW).next());
        let familiar = format!("(3 more) n2 a, {}", &long[3..]);
        assert_eq!(
            shown.collect::<Vec<_>>(),
            ["n1 a ×2, b, n2 a", &long, &familiar]
        );
    }

    #[test]
    fn the_open_line_does_not_wrap() {
        let (mut folding, long) = (Folding::default(), "x".repeat(100));
        folding.request(&long, 0, &mut Vec::new());
        folding.request(&long, 0, &mut Vec::new());
        assert_eq!(folding.summary().chars().count(), WIDTH_MAX);
    }
}
