//! Finds out how many blocks a provider searches for logs in one request.
//!
//! A limit on the range stays the same, but one on the number of logs depends on the blocks. So the
//! size is found by bisection, and a larger one is tried again at growing intervals.

/// The largest number of pages after which a larger size is tried.
const PATIENCE_MAX: u64 = 256;

/// What is known about the size of pages, in blocks.
#[derive(Debug)]
pub(super) struct PageSize {
    /// The largest size that has worked lately; 0 if there is none.
    answered: u64,
    /// The smallest size above that one that has been refused lately.
    refused: Option<u64>,
    /// The number of pages after which the refusal is forgotten, and how many have passed.
    patience: u64,
    pages: u64,
}

impl PageSize {
    pub(super) fn new() -> Self {
        Self {
            answered: 0,
            refused: None,
            patience: 1,
            pages: 0,
        }
    }

    /// Returns the size of the next page.
    pub(super) fn next(&self) -> u64 {
        match self.refused {
            _ if self.is_settled() => self.answered,
            Some(refused) => self.answered.midpoint(refused).max(1),
            None if self.answered == 0 => u64::MAX,
            None => self.answered.saturating_mul(2),
        }
    }

    /// Returns whether the size is so close to the limit that no further trial pays off.
    pub(super) fn is_settled(&self) -> bool {
        self.answered > 0
            && self
                .refused
                .is_some_and(|refused| refused - self.answered <= self.answered / 8 + 1)
    }

    /// Returns whether the limit has shown at more than one place.
    pub(super) fn is_confirmed(&self) -> bool {
        self.is_settled() && self.patience > 1
    }

    pub(super) fn note_answer(&mut self, blocks: u64) {
        self.pages += u64::from(self.is_settled());
        self.answered = self.answered.max(blocks);
        if self.pages >= self.patience {
            (self.refused, self.pages) = (None, 0);
            self.patience = PATIENCE_MAX.min(self.patience * 4);
        }
    }

    pub(super) fn note_refusal(&mut self, blocks: u64) {
        if blocks <= self.answered {
            // These blocks have more logs than the earlier ones.
            *self = Self::new();
        }
        self.refused = Some(blocks);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn requests_for(blocks: u64, accepts: impl Fn(u64, u64) -> bool) -> usize {
        let (mut size, mut first, mut requests) = (PageSize::new(), 0, 0);
        while first < blocks {
            let page = size.next().min(blocks - first);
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
