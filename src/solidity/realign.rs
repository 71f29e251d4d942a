//! Checks that a source map fits its code, and realigns one that solc has shifted.
//!
//! Before 0.8.8, solc optimizes a contract that another one creates a second time, between writing its code and its map. So
//! the map is that of a code with the same jumps, and a few instructions more or less between them. The cheapest pairing of
//! instructions and entries undoes that. An instruction keeps a span only if all pairings that are nearly as cheap agree.

use crate::code_map::{Entry, Mapped, entries, mapped};
use std::{collections::HashSet, ops::Range};

const CODECOPY: u8 = 0x39;
const JUMP: u8 = 0x56;
const JUMPI: u8 = 0x57;
const JUMPDEST: u8 = 0x5b;
const RETURN: u8 = 0xf3;
const REVERT: u8 = 0xfd;
const INVALID: u8 = 0xfe;

/// The limits on the shift and on the entries of a map that is realigned. Uniswap's pool has 70 and 14,000.
const SHIFT_MAX: usize = 192;
const ENTRIES_MAX: usize = 65_536;
const WIDTH: usize = 2 * SHIFT_MAX + 1;

/// The costs of an instruction or an entry without a partner, of an unusual pair, and of a lost jump.
const GAP: u16 = 1;
const UNUSUAL: u16 = 4;
const LOST: u16 = 64;
/// By how much a pairing may be dearer than the cheapest, and still be possible.
const DOUBT: u16 = 1;

/// How a map fits a code.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Fit {
    Exact,
    /// It was shifted; this one fits.
    Realigned(String),
    None,
}

/// What the text of a span allows.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Text {
    /// A name, a number, a member, or an expression of these that has no jump.
    Straight,
    Check,
    Branching,
    Other,
}

impl Text {
    fn of(text: Option<&str>) -> Self {
        let Some(text) = text else {
            return Self::Other;
        };
        let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
        match text.split(|c| !is_word(c)).next() {
            Some("require" | "revert") => Self::Check,
            Some("if" | "for" | "while" | "do") => Self::Branching,
            Some("return" | "break" | "continue") => Self::Other,
            _ if text.contains(['(', '[', '{', '?', '/', '%', '&', '|']) => Self::Other,
            _ => Self::Straight,
        }
    }
}

struct Pairing<'a> {
    instructions: &'a [Mapped],
    entries: &'a [Entry],
    texts: Vec<Text>,
    /// The program counters at which functions begin.
    starts: HashSet<u32>,
}

/// Tells how a map fits a code. `text` returns the source with a number.
pub(crate) fn fit<'a>(code: &[u8], map: &str, text: impl Fn(u32) -> Option<&'a str>) -> Fit {
    let entries: Vec<_> = entries(map).collect();
    let mut instructions: Vec<_> = mapped(code, "").collect();
    let is_beyond =
        |(id, bytes): &(u32, Range<usize>)| text(*id).is_some_and(|text| bytes.end > text.len());
    if entries
        .iter()
        .filter_map(|entry| entry.span.as_ref())
        .any(is_beyond)
    {
        return Fit::None;
    }
    let opcode = |index: usize| {
        instructions
            .get(index)
            .map(|instruction| instruction.opcode)
    };
    let mut marks = entries
        .iter()
        .enumerate()
        .filter(|(_, entry)| entry.is_marked());
    let unaligned = if marks.all(|(index, _)| opcode(index) == Some(JUMP)) {
        Fit::Exact
    } else {
        Fit::None
    };
    // A shift behind the last marked jump shows only at the end.
    let ends_rightly =
        is_end(&instructions, entries.len()) || is_end(&instructions, entries.len() - 1);
    if (unaligned == Fit::Exact && ends_rightly) || entries.len() > ENTRIES_MAX {
        return unaligned;
    }
    let text = |entry: &Entry| {
        let (id, bytes) = entry.span.clone()?;
        text(id)?.get(bytes)
    };
    let written = immutables(&instructions);
    instructions.drain(written.clone());
    let mut pairing = Pairing {
        instructions: &instructions[..instructions.len().min(entries.len() + SHIFT_MAX)],
        entries: &entries,
        texts: entries.iter().map(text).map(Text::of).collect(),
        starts: HashSet::new(),
    };
    // A first pairing finds the calls, whose targets then guide the second.
    let calls = pairing.chosen().unwrap_or_default().into_iter().skip(1);
    let calls = calls
        .zip(pairing.instructions)
        .filter(|(entry, _)| entry.jump == b'i');
    pairing.starts = calls.filter_map(|(_, before)| before.pushed).collect();
    let Some(mut chosen) = pairing.chosen() else {
        return unaligned;
    };
    if written.start < chosen.len() {
        chosen.splice(
            written.start..written.start,
            written.map(|_| Entry {
                span: None,
                jump: b'-',
            }),
        );
    }
    let text = |Entry { span, jump }: &Entry| match span {
        Some((id, bytes)) => format!("{}:{}:{id}:{}", bytes.start, bytes.len(), char::from(*jump)),
        None => format!("-1:-1:-1:{}", char::from(*jump)),
    };
    Fit::Realigned(chosen.iter().map(text).collect::<Vec<_>>().join(";"))
}

/// Returns the instructions with which an init code writes its immutables. Older versions map all of one immutable as one.
fn immutables(instructions: &[Mapped]) -> Range<usize> {
    let blocks = instructions.split_inclusive(|instruction| {
        matches!(
            instruction.opcode,
            CODECOPY | JUMP | JUMPI | JUMPDEST | RETURN
        )
    });
    let mut start = 0_usize;
    for block in blocks {
        let follows_copy = start
            .checked_sub(1)
            .is_some_and(|before| instructions[before].opcode == CODECOPY);
        if follows_copy && block.last().is_some_and(|last| last.opcode == RETURN) {
            return start..start + block.len() - 1;
        }
        start += block.len();
    }
    0..0
}

/// Returns whether the mapped instructions can end before this one.
fn is_end(instructions: &[Mapped], index: usize) -> bool {
    let opcode = |index: usize| {
        instructions
            .get(index)
            .map(|instruction| instruction.opcode)
    };
    let ends_block = matches!(
        opcode(index.wrapping_sub(1)),
        Some(0x00 | JUMP | RETURN | REVERT..=0xff)
    );
    ends_block && matches!(opcode(index), None | Some(0x00 | INVALID))
}

impl Pairing<'_> {
    /// Returns the entry that an instruction has in a column of the band.
    fn entry(&self, index: usize, column: usize) -> Option<usize> {
        (index + column)
            .checked_sub(SHIFT_MAX)
            .filter(|entry| *entry < self.entries.len())
    }

    /// Returns the cost of giving an entry to an instruction.
    fn cost(&self, index: usize, entry: usize) -> u16 {
        let opcode = |index: usize| {
            self.instructions
                .get(index)
                .map(|instruction| instruction.opcode)
        };
        let before = index
            .checked_sub(1)
            .map(|before| &self.instructions[before]);
        let previous = entry.checked_sub(1).map(|previous| &self.entries[previous]);
        let (own, text) = (&self.entries[entry], self.texts[entry]);
        let continues = previous.is_some_and(|previous| previous.span == own.span);
        let is_direct = before.is_some_and(|before| before.pushed.is_some());
        let unusual = match self.instructions[index].opcode {
            JUMP if own.is_marked() => [
                false,
                is_direct && !continues,
                is_direct && own.jump == b'o',
            ],
            _ if own.is_marked() => return LOST,
            JUMP => [text == Text::Straight, !continues, !is_direct],
            JUMPI => {
                // The first instruction of a side belongs to a statement in it, but a check's `REVERT` to the check.
                let goes_on = self
                    .entries
                    .get(entry + 1)
                    .is_some_and(|next| next.span == own.span);
                let reverts =
                    opcode(index + 3) == Some(REVERT) || opcode(index + 1) == Some(INVALID);
                [
                    text == Text::Straight,
                    !continues,
                    (goes_on && text == Text::Branching)
                        || (!goes_on && (reverts || text == Text::Check)),
                ]
            }
            JUMPDEST if self.starts.contains(&self.instructions[index].pc) => [
                continues && own.span.is_some(),
                text == Text::Check,
                text == Text::Branching,
            ],
            JUMPDEST => {
                let follows_check =
                    before.is_some_and(|before| matches!(before.opcode, REVERT | INVALID));
                [text == Text::Straight, follows_check && !continues, false]
            }
            REVERT => [
                matches!(text, Text::Straight | Text::Branching),
                !continues,
                false,
            ],
            _ => [false; 3],
        };
        UNUSUAL * unusual.into_iter().map(u16::from).sum::<u16>()
    }

    /// Returns the cost of an entry that no instruction gets.
    fn skip(&self, entry: usize) -> u16 {
        if self.entries[entry].is_marked() {
            LOST
        } else {
            GAP
        }
    }

    /// Returns the cost of an instruction that shares the entry of the one before it.
    fn share(&self, index: usize) -> u16 {
        match self.instructions[index].opcode {
            JUMP | JUMPI | JUMPDEST | REVERT => 2 * UNUSUAL,
            _ => GAP,
        }
    }

    /// Returns for each instruction and column the least cost of the instructions up to that one.
    fn costs_before(&self) -> Vec<[u16; WIDTH]> {
        let mut rows: Vec<[u16; WIDTH]> = Vec::with_capacity(self.instructions.len());
        for index in 0..self.instructions.len() {
            let (mut row, mut skipping) = ([u16::MAX; WIDTH], u16::MAX);
            for (column, cell) in row.iter_mut().enumerate() {
                let Some(entry) = self.entry(index, column) else {
                    continue;
                };
                let last = |column: usize| rows.last().and_then(|last| last.get(column).copied());
                let start = if index + entry == 0 { 0 } else { u16::MAX };
                let reached = last(column).unwrap_or(start).min(skipping);
                let shared = last(column + 1)
                    .map_or(u16::MAX, |cost| cost.saturating_add(self.share(index)));
                *cell = reached.saturating_add(self.cost(index, entry)).min(shared);
                skipping = reached.saturating_add(self.skip(entry));
            }
            rows.push(row);
        }
        rows
    }

    /// Returns the entry of each instruction, unless the map is that of another code.
    fn chosen(&self) -> Option<Vec<Entry>> {
        let before = self.costs_before();
        let last_column = |index: usize| {
            (self.entries.len() - 1 + SHIFT_MAX)
                .checked_sub(index)
                .filter(|column| *column < WIDTH)
        };
        let ends = (0..before.len()).filter(|index| is_end(self.instructions, index + 1));
        let (least, last) = ends
            .filter_map(|index| Some((before[index][last_column(index)?], index)))
            .min()?;
        // A map of another code has an unusual pair at nearly each jump.
        let jumps = self.instructions[..=last]
            .iter()
            .filter(|instruction| matches!(instruction.opcode, JUMP | JUMPI | JUMPDEST));
        if usize::from(least) > 2 * jumps.count() + usize::from(LOST) {
            return None;
        }
        let mut after = [u16::MAX; WIDTH];
        after[last_column(last)?] = 0;
        let mut chosen = Vec::with_capacity(last + 1);
        for index in (0..=last).rev() {
            let possible = (0..WIDTH).filter(|column| {
                before[index][*column].saturating_add(after[*column]) <= least + DOUBT
            });
            chosen.push(self.agreed(
                index,
                possible.filter_map(|column| self.entry(index, column)),
            ));
            after = self.costs_from(index, &after);
        }
        chosen.reverse();
        Some(chosen)
    }

    /// Takes the least costs after an instruction, by its column, and returns those after the one before it.
    fn costs_from(&self, index: usize, after: &[u16; WIDTH]) -> [u16; WIDTH] {
        let (mut row, mut onward) = ([u16::MAX; WIDTH], u16::MAX);
        for column in (0..WIDTH).rev() {
            if let Some(entry) = self.entry(index, column) {
                let taken = after[column].saturating_add(self.cost(index, entry));
                onward = taken.min(onward.saturating_add(self.skip(entry)));
            }
            let shared = column.checked_sub(1).map_or(u16::MAX, |column| {
                after[column].saturating_add(self.share(index))
            });
            row[column] = onward.min(shared);
        }
        row
    }

    /// Returns the entry whose span contains those of all the others, or one without a span.
    fn agreed(&self, index: usize, possible: impl Iterator<Item = usize>) -> Entry {
        let possible: Vec<_> = possible.map(|entry| &self.entries[entry]).collect();
        let contains = |outer: &Entry, inner: &Entry| match (&outer.span, &inner.span) {
            (Some((id, outer)), Some((own, inner))) => {
                id == own && outer.start <= inner.start && inner.end <= outer.end
            }
            (_, inner) => inner.is_none(),
        };
        let widest = possible
            .iter()
            .find(|outer| possible.iter().all(|inner| contains(outer, inner)));
        let marked = possible
            .iter()
            .find(|entry| entry.is_marked() && self.instructions[index].opcode == JUMP);
        Entry {
            span: widest.and_then(|entry| entry.span.clone()),
            jump: marked.map_or(b'-', |entry| entry.jump),
        }
    }
}
