//! Adapts the size of requests to a provider's limit: calls in a batch, or blocks in a log query.

/// The most successes after which a size that keeps being refused is tried again.
const PATIENCE_MAX: u32 = 64;

/// A size that is halved after a refusal, and doubled after successes. Each refusal raises the successes required.
#[derive(Clone, Debug)]
pub struct Portion {
    size: u64,
    most: u64,
    /// The last size that was refused.
    refused: u64,
    /// The successes since the size has changed.
    successes: u32,
    /// The number of successes after which the size grows.
    patience: u32,
}

impl Portion {
    /// Begins with the largest size.
    pub fn new(most: u64) -> Self {
        Self {
            size: most,
            most,
            refused: u64::MAX,
            successes: 0,
            patience: 1,
        }
    }

    /// Returns the size of the next request.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Records that a request of this size was refused.
    pub fn refused(&mut self, size: u64) {
        let half = (size / 2).max(1);
        if half < self.size {
            (self.size, self.refused, self.successes) = (half, size, 0);
            self.patience = (self.patience * 2).min(PATIENCE_MAX);
        }
    }

    /// Records that a request of this size succeeded.
    pub fn answered(&mut self, size: u64) {
        if size >= self.refused {
            self.patience = 1;
        }
        self.successes += 1;
        if self.successes >= self.patience {
            (self.size, self.successes) = (self.size.saturating_mul(2).min(self.most), 0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends 1,000 requests, and returns how many were refused.
    fn run(portion: &mut Portion, limit: u64) -> usize {
        let is_refused = |_: &u32| {
            let size = portion.size();
            if size > limit {
                portion.refused(size);
            } else {
                portion.answered(size);
            }
            size > limit
        };
        (0..1000).filter(is_refused).count()
    }

    #[test]
    fn a_limit_costs_few_requests_and_its_end_is_noticed() {
        let mut portion = Portion::new(100);
        assert!(run(&mut portion, 3) <= 25);
        assert_eq!(run(&mut portion, 100), 0);
        assert_eq!(portion.size(), 100);
    }
}
