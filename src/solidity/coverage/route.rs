//! Chooses the way through a unit that agrees best with what was observed.
//!
//! Each step has a weight: positive if an instruction has shown it, negative if one should have, and zero if the
//! compiler has left it none. The heaviest way is taken to have run. So a step without instructions is decided by those
//! around it, and an instruction with a wrong span is outvoted. Steps on which such ways differ are undecided.

use super::{
    flow::{AGAIN, Kind, RETURN},
    program::Program,
};

/// The weight of a step whose instructions did not run.
pub(super) const MISSING: i64 = -1;
/// The weight of what cannot happen.
pub(super) const IMPOSSIBLE: i64 = -1 << 32;

/// What is known about the end of a pass through a unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// It left the unit.
    Left,
    /// Another iteration followed.
    Again,
    /// It left the unit, and a further iteration would have been observed.
    Last,
    /// The frame ended at or after the last step that was observed.
    Stopped,
    /// The frame ended in something that the last observed step had called.
    Waiting,
}

/// The heaviest ways through a unit.
#[derive(Debug, Default)]
#[allow(clippy::struct_excessive_bools)] // independent facts about several ways
pub(super) struct Route {
    /// The steps on any of them, in order, each with whether it is on all.
    pub(super) steps: Vec<(usize, bool)>,
    pub(super) weight: i64,
    /// Whether any of them leaves the unit.
    pub(super) can_leave: bool,
    /// Whether any leaves the function, and whether any does not.
    pub(super) can_return: bool,
    pub(super) can_stay: bool,
    /// Whether any goes on to another iteration.
    pub(super) can_repeat: bool,
}

impl Route {
    /// Returns the route, unless no way can have this end.
    pub(super) fn new(
        program: &Program,
        unit: usize,
        end: End,
        weight: impl Fn(usize) -> i64,
    ) -> Option<Self> {
        let is_cut = matches!(end, End::Stopped | End::Waiting);
        // For each step, the weight of the heaviest way from it, and of the rest after it.
        let mut best = vec![(IMPOSSIBLE, IMPOSSIBLE); program.steps[unit].end - unit];
        let onward = |best: &[(i64, i64)], next: usize| match next {
            _ if next < AGAIN => best.get(next - unit).map_or(IMPOSSIBLE, |(from, _)| *from),
            _ if end == End::Again && next != AGAIN => IMPOSSIBLE,
            AGAIN if end == End::Last => MISSING,
            _ => 0,
        };
        // Nothing fails between a fork and the first statement of its side.
        let stop = |index: usize| match program.steps[index].kind {
            Kind::Side if !program.steps[index].is_operand || weight(index) <= 0 => IMPOSSIBLE,
            _ if is_cut => 0,
            _ => IMPOSSIBLE,
        };
        for (index, step) in program.steps_of(unit).rev() {
            let ways = step.next.iter().map(|next| onward(&best, *next));
            let rest = ways.fold(stop(index), i64::max);
            best[index - unit] = (weight(index) + rest, rest);
        }
        let mut route = Self {
            weight: best[0].0,
            ..Self::default()
        };
        if route.weight <= IMPOSSIBLE / 2 {
            return None;
        }
        let mut is_reached = vec![false; best.len()];
        is_reached[0] = true;
        // The farthest target of the ways so far. A step that they do not pass over is on all of them.
        let mut farthest = unit;
        for (index, step) in program.steps_of(unit) {
            if !is_reached[index - unit] {
                continue;
            }
            route.steps.push((index, farthest == index));
            let rest = best[index - unit].1;
            if stop(index) == rest {
                (farthest, route.can_stay) = (usize::MAX, true);
                if end == End::Waiting {
                    continue;
                }
            }
            for &next in step
                .next
                .iter()
                .filter(|next| onward(&best, **next) == rest)
            {
                farthest = farthest.max(next);
                if next < AGAIN {
                    is_reached[next - unit] = true;
                } else {
                    route.can_leave = true;
                    route.can_return |= next == RETURN;
                    route.can_stay |= next != RETURN;
                    route.can_repeat |= next == AGAIN;
                }
            }
        }
        Some(route)
    }
}
