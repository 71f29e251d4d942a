//! Shortens the loops of a path, because equal rounds end in equal call stacks.
//!
//! Brent's algorithm finds the loops: it compares each stretch with one marked stretch, and moves
//! the mark at doubling distances. A recursion repeats its path too, but the EVM's stack grows.

use std::ops::RangeInclusive;

/// A path, as the stretches of code between its jumps.
pub(super) struct Rounds {
    path: Vec<RangeInclusive<u32>>,
    next: usize,
    mark: Mark,
}

#[derive(Default)]
struct Mark {
    index: usize,
    stack_height: usize,
    /// The number of stretches after which the mark moves.
    lifetime: usize,
}

impl Rounds {
    pub(super) fn new(path: Vec<RangeInclusive<u32>>) -> Self {
        Self {
            path,
            next: 0,
            mark: Mark::default(),
        }
    }

    /// Returns the next stretch with its index. Of equal rounds, the first and the last are kept.
    pub(super) fn next_stretch(
        &mut self,
        stack_height: usize,
    ) -> Option<(usize, RangeInclusive<u32>)> {
        let mut index = self.next;
        let round = &self.path[self.mark.index..index];
        if stack_height == self.mark.stack_height && !round.is_empty() {
            let later = self.path[index..].chunks_exact(round.len());
            let repeats = later.take_while(|later| *later == round).count();
            index += repeats.saturating_sub(1) * round.len();
        }

        if index > self.next || round.len() >= self.mark.lifetime {
            self.mark = Mark {
                index,
                stack_height,
                lifetime: 2 * round.len(),
            };
        }

        let stretch = self.path.get(index)?.clone();
        self.next = index + 1;
        Some((index, stretch))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the stretches that are followed if each adds `growth` words to the stack.
    fn followed(starts: &[u32], growth: usize) -> Vec<u32> {
        let mut rounds = Rounds::new(starts.iter().map(|pc| *pc..=*pc).collect());
        let stretches = (0..).map_while(|count| rounds.next_stretch(count * growth));
        stretches.map(|(index, _)| starts[index]).collect()
    }

    #[test]
    fn a_loop_loses_only_whole_rounds() {
        let path = |rounds| [&[1, 2], &[3, 4, 3, 5].repeat(rounds)[..], &[3, 4, 6]].concat();
        for rounds in [2, 3, 10, 5000] {
            let kept = followed(&path(rounds), 0);
            assert!((2..=4).any(|rounds| kept == path(rounds)), "{kept:?}");
        }
    }

    #[test]
    fn a_recursion_keeps_all_calls() {
        let path = [3, 4].repeat(100);
        assert_eq!(followed(&path, 1), path);
    }
}
