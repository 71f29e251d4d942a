//! Finds out how many blocks a provider searches for logs in one request.
//!
//! A limit on the range stays the same, but one on the number of logs depends on the blocks. So the
//! size is found by bisection, and a larger one is tried again at growing intervals.

/// The largest number of pages after which a larger size is tried.
const PATIENCE_MAX: u64 = 256;
/// The number of pages that travel at once, when their size is known.
const PARALLEL_PAGES: usize = 8;

/// What is known about the size of pages, in blocks.
#[derive(Debug, Default)]
pub struct PageSize {
    /// The largest size that has worked lately; 0 if there is none.
    answered: u64,
    /// The smallest size above that one that has been refused lately.
    refused: Option<u64>,
    /// How often that size has been refused again at later blocks.
    confirmations: u32,
    /// The number of pages since the last refusal.
    pages: u64,
}

impl PageSize {
    /// Returns the first and the last block of each page to request now.
    pub fn next_pages(&self, first: u64, last: u64) -> Vec<(u64, u64)> {
        let patience = PATIENCE_MAX.min(4_u64.saturating_pow(self.confirmations));
        let (blocks, count) = match self.refused {
            Some(refused) if !self.is_settled() => (self.answered.midpoint(refused).max(1), 1),
            Some(refused) if self.pages >= patience => (refused, 1),
            Some(_) => (self.answered, PARALLEL_PAGES),
            None if self.answered == 0 => (u64::MAX, 1),
            None => (self.answered.saturating_mul(2), 1),
        };
        std::iter::successors(Some(first), |start| start.checked_add(blocks))
            .take(count)
            .take_while(|start| *start <= last)
            .map(|start| (start, start.saturating_add(blocks - 1).min(last)))
            .collect()
    }

    /// Returns whether the size is so close to the limit that no further trial pays off.
    fn is_settled(&self) -> bool {
        self.answered > 0
            && self
                .refused
                .is_some_and(|refused| refused - self.answered <= self.answered / 8 + 1)
    }

    /// Returns whether the limit has shown at more than one place.
    pub fn is_confirmed(&self) -> bool {
        self.confirmations > 0
    }

    /// Records that the provider has searched this many blocks at once.
    pub fn note_answer(&mut self, blocks: u64) {
        self.pages += u64::from(self.is_settled());
        if self.refused.is_some_and(|refused| blocks >= refused) {
            *self = Self::default();
        }
        self.answered = self.answered.max(blocks);
    }

    /// Records that this many blocks were too many.
    pub fn note_refusal(&mut self, blocks: u64) {
        if blocks <= self.answered {
            // These blocks have more logs than the earlier ones.
            *self = Self::default();
        }
        self.confirmations += u32::from(self.is_settled());
        (self.refused, self.pages) = (Some(blocks), 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn requests_for(blocks: u64, accepts: impl Fn(u64, u64) -> bool) -> usize {
        let (mut size, mut first, mut requests) = (PageSize::default(), 0, 0);
        while first < blocks {
            let page = size.next_pages(first, blocks - 1)[0].1 - first + 1;
            requests += 1;
            if accepts(first, page) {
                size.note_answer(page);
                first += page;
            } else {
                size.note_refusal(page);
            }
        }
        requests
    }

    #[test]
    fn a_limit_on_the_range_costs_few_more_requests_than_it_must() {
        assert!(requests_for(24_000_000, |_, page| page <= 10_000) < 2_400 * 9 / 8);
    }

    #[test]
    fn pages_grow_again_after_a_crowded_block() {
        let accepts = |first, page| page == 1 || !(first..first + page).contains(&500_000);
        assert!(requests_for(1_000_000, accepts) < 100);
    }
}
